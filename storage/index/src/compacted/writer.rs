//! Writes a new compacted log to an uncommitted ledger. The caller commits it, together with its key index.
//!
//! **States**  Empty → Creating → Appending → Closing → Closed. A log without entries needs no ledger.

use crate::compacted::block::Block;
use crate::compacted::index::{PAGE_ROWS, Row, encode_page};
use crate::compacted::summary::{KafkaState, Summary};
use crate::compacted::{Response, Submit};
use base::{EntryData, LedgerId, Position};
use managed::{AttachmentError, AttachmentRequest, AttachmentResponse, SetCommit, SetName};
use std::collections::{BTreeMap, VecDeque};

/// Bytes of appends that may be in flight.
const WINDOW_BYTES: usize = 4 << 20;

/// The commit that removes a topic's compacted log.
pub fn removal() -> SetCommit {
    SetCommit { set: SetName::Compacted, ledgers: Vec::new(), state: bytes::Bytes::new() }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Empty,
    Creating,
    Appending(LedgerId),
    Closing,
    Closed(LedgerId),
}

/// The writer of one compacted log.
#[derive(Debug)]
pub struct Writer {
    stage: Stage,
    summary: Summary,
    rows: Vec<Row>,
    is_finished: bool,
    queue: VecDeque<EntryData>,
    /// The bytes of each request in flight, by its context.
    in_flight: BTreeMap<u64, usize>,
    bytes_in_flight: usize,
}

impl Default for Writer {
    fn default() -> Self {
        Self::new()
    }
}

impl Writer {
    pub fn new() -> Self {
        Self {
            stage: Stage::Empty,
            summary: Summary::EMPTY,
            rows: Vec::new(),
            is_finished: false,
            queue: VecDeque::new(),
            in_flight: BTreeMap::new(),
            bytes_in_flight: 0,
        }
    }

    /// Appends blocks.
    ///
    /// # Panics
    /// If their positions do not ascend, or after [`Self::finish`].
    pub fn push(&mut self, blocks: Vec<Block>, submit: Submit<'_>) {
        for block in blocks {
            let before = self.rows.last();
            assert!(!self.is_finished && before.is_none_or(|row| row.last < block.first), "compacted blocks ascend");
            let summary = &mut self.summary;
            summary.entries += block.entries;
            summary.messages += block.messages;
            summary.bytes += size(&block.data) as u64;
            summary.blocks += 1;
            summary.first.get_or_insert(block.first);
            summary.last = Some(block.last);
            let last_ms = before.map_or(0, |row| row.last_ms).max(block.last_ms);
            self.rows.push(Row { last: block.last.0, last_ms, entries: summary.entries });
            self.queue.push_back(block.data);
        }
        self.pump(submit);
    }

    /// Whether the caller should push more blocks before the next response.
    pub fn has_room(&self) -> bool {
        self.queue.is_empty() && self.bytes_in_flight < WINDOW_BYTES
    }

    /// Appends the index and closes the ledger. `horizon` is the last position that the run has covered.
    ///
    /// # Panics
    /// If an entry lies beyond the horizon.
    pub fn finish(&mut self, horizon: Position, submit: Submit<'_>) {
        assert!(self.summary.last.is_none_or(|(last, _)| last <= horizon), "compacted entries end at the horizon");
        self.summary.horizon = horizon;
        self.is_finished = true;
        self.queue.extend(std::mem::take(&mut self.rows).chunks(PAGE_ROWS).map(encode_page));
        self.pump(submit);
    }

    /// Sets [`Summary::kafka`] for the commit.
    pub fn set_kafka_state(&mut self, state: Option<KafkaState>) {
        self.summary.kafka = state;
    }

    /// Handles the response to one of its requests.
    ///
    /// # Errors
    /// The log cannot be written; the caller drops the writer and discards its ledger.
    pub fn handle(&mut self, ctx: u64, response: Response, submit: Submit<'_>) -> Result<(), AttachmentError> {
        let Some(bytes) = self.in_flight.remove(&ctx) else { return Ok(()) };
        self.bytes_in_flight -= bytes;
        match response? {
            AttachmentResponse::Created { ledger } => self.stage = Stage::Appending(ledger),
            AttachmentResponse::Closed { ledger, .. } => self.stage = Stage::Closed(ledger),
            _ => (),
        }
        self.pump(submit);
        Ok(())
    }

    /// The commit that makes this the topic's compacted log, once all of it is durable.
    pub fn commit(&self) -> Option<SetCommit> {
        let ledgers = match self.stage {
            Stage::Empty if self.is_finished => Vec::new(),
            Stage::Closed(ledger) => vec![ledger],
            _ => return None,
        };
        Some(SetCommit { set: SetName::Compacted, ledgers, state: self.summary.encode() })
    }

    fn pump(&mut self, submit: Submit<'_>) {
        if self.stage == Stage::Empty && !self.queue.is_empty() {
            self.stage = Stage::Creating;
            self.in_flight.insert(submit(AttachmentRequest::Create { set: SetName::Compacted }), 0);
        }
        let Stage::Appending(ledger) = self.stage else { return };
        while self.bytes_in_flight < WINDOW_BYTES
            && let Some(data) = self.queue.pop_front()
        {
            let bytes = size(&data);
            self.bytes_in_flight += bytes;
            self.in_flight.insert(submit(AttachmentRequest::Append { ledger, data }), bytes);
        }
        if self.is_finished && self.queue.is_empty() {
            self.stage = Stage::Closing;
            self.in_flight.insert(submit(AttachmentRequest::Close { ledger }), 0);
        }
    }
}

fn size(data: &EntryData) -> usize {
    data.head.len() + data.body.len()
}
