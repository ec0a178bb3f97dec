//! Streams the blocks of sorted runs to and from ledgers of the set `Keys`, with bounded buffers.

use crate::keys::host::{Error, Io, Task};
use crate::runs::Merge;
use base::{EntryData, LedgerId};
use bytes::Bytes;
use managed::{AttachmentRequest, AttachmentResponse, SetName};
use std::collections::VecDeque;

const APPEND_WINDOW_BYTES: usize = 2 << 20;
/// Read ahead for all sources of a merge together, within the bounds for one source.
const READ_AHEAD_BYTES: u32 = 4 << 20;
const READ_BYTES_MIN: u32 = 8 << 10;
const READ_BYTES_MAX: u32 = 256 << 10;

/// Writes blocks to a new ledger, which it creates at the first block.
#[derive(Debug, Default)]
pub(crate) struct Appender {
    ledger: Option<LedgerId>,
    queue: VecDeque<Bytes>,
    /// Contexts and sizes, oldest first.
    in_flight: VecDeque<(u64, usize)>,
    bytes_in_flight: usize,
    is_closing: bool,
}

impl Appender {
    /// `None` while nothing was written.
    pub(crate) fn ledger(&self) -> Option<LedgerId> {
        self.ledger
    }

    pub(crate) fn push(&mut self, blocks: Vec<Bytes>) {
        self.queue.extend(blocks);
    }

    /// Sends what the window allows. True if there is room for more blocks.
    pub(crate) fn poll(&mut self, task: Task, io: &mut Io<'_>) -> Result<bool, Error> {
        while let Some(&(ctx, bytes)) = self.in_flight.front()
            && let Some(response) = io.take_response(ctx)
        {
            self.in_flight.pop_front();
            self.bytes_in_flight -= bytes;
            if let AttachmentResponse::Created { ledger } = response? {
                self.ledger = Some(ledger);
            }
        }
        if self.ledger.is_none() && self.in_flight.is_empty() && !self.queue.is_empty() {
            self.in_flight.push_back((io.submit(task, AttachmentRequest::Create { set: SetName::Keys }), 0));
        }
        while let Some(ledger) = self.ledger
            && self.bytes_in_flight < APPEND_WINDOW_BYTES
            && let Some(block) = self.queue.pop_front()
        {
            let bytes = block.len();
            let data = EntryData::new(Bytes::new(), block);
            self.bytes_in_flight += bytes;
            self.in_flight.push_back((io.submit(task, AttachmentRequest::Append { ledger, data }), bytes));
        }
        Ok(self.queue.is_empty())
    }

    /// Writes the rest and closes the ledger. True once that is durable.
    pub(crate) fn poll_close(&mut self, task: Task, io: &mut Io<'_>) -> Result<bool, Error> {
        if self.poll(task, io)?
            && !self.is_closing
            && let Some(ledger) = self.ledger
        {
            self.is_closing = true;
            self.in_flight.push_back((io.submit(task, AttachmentRequest::Close { ledger }), 0));
        }
        Ok(self.queue.is_empty() && self.in_flight.is_empty())
    }
}

/// Reads blocks for the first sources of a merge. Its further sources are in memory.
#[derive(Debug, Default)]
pub(crate) struct Feeder {
    /// Per source: its ledger, and the entry id of its first block.
    sources: Vec<(LedgerId, u32)>,
    /// Sources and contexts.
    reads: VecDeque<(usize, u64)>,
}

impl Feeder {
    pub(crate) fn new(sources: Vec<(LedgerId, u32)>) -> Self {
        Self { sources, reads: VecDeque::new() }
    }

    /// True once every source has blocks buffered or none left.
    pub(crate) fn poll<const N: usize>(
        &mut self,
        merge: &mut Merge<N>,
        task: Task,
        io: &mut Io<'_>,
    ) -> Result<bool, Error> {
        while let Some(&(source, ctx)) = self.reads.front() {
            let Some(blocks) = io.take_blocks(ctx)? else { return Ok(false) };
            self.reads.pop_front();
            io.charge(blocks.iter().map(Bytes::len).sum());
            let reader = merge.source_mut(source);
            reader.wanted().zip(blocks).try_for_each(|(number, block)| reader.feed(number, block))?;
        }
        let bytes = (READ_AHEAD_BYTES / self.sources.len().max(1) as u32).clamp(READ_BYTES_MIN, READ_BYTES_MAX);
        for (source, (reader, (ledger, base))) in merge.sources().iter().zip(&self.sources).enumerate() {
            let wanted = reader.wanted();
            if reader.buffered_blocks() < 2 && !wanted.is_empty() {
                let ctx = io.read_blocks(task, *ledger, base + wanted.start, wanted.len() as u32, bytes);
                self.reads.push_back((source, ctx));
            }
        }
        Ok(self.reads.is_empty())
    }
}
