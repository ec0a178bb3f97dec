//! A reader of one run that requests its own blocks, and the merge of several.

use crate::delay::io::{READ_BYTES, Requests, Token};
use crate::delay::record::Record;
use crate::runs::{CorruptRun, Next, Run, RunReader};
use base::LedgerId;
use managed::{AttachmentRequest, AttachmentResponse};

/// The records of one run, ascending.
#[derive(Clone, Debug)]
pub(crate) struct Source {
    pub(crate) token: Token,
    /// `None` for records in memory.
    ledger: Option<LedgerId>,
    reader: RunReader<3>,
    /// The next record if its block is here, else a lower bound of it; `None` at the end.
    head: Option<Record>,
    is_reading: bool,
}

impl Source {
    pub(crate) fn of_run(ledger: LedgerId, run: &Run<3>, from: Record, requests: &mut Requests) -> Self {
        let from = run.first().map(Record::of_row).unwrap_or(from).max(from);
        Self::new(Some(ledger), RunReader::new(run, from.row()), from, requests)
    }

    pub(crate) fn of_records(sorted: impl Iterator<Item = Record>, requests: &mut Requests) -> Self {
        Self::new(None, RunReader::of_rows(sorted.map(Record::row).collect()), Record::FIRST, requests)
    }

    fn new(ledger: Option<LedgerId>, reader: RunReader<3>, from: Record, requests: &mut Requests) -> Self {
        let mut source = Self { token: requests.token(), ledger, reader, head: None, is_reading: false };
        source.set_head(from);
        source
    }

    fn set_head(&mut self, bound: Record) {
        self.head = match self.reader.peek() {
            Next::Row(row) => Some(Record::of_row(row)),
            Next::Starved { .. } => Some(bound),
            Next::End => None,
        };
    }

    /// No remaining record precedes this one; `None` at the end.
    pub(crate) fn head(&self) -> Option<Record> {
        self.head
    }

    /// The next record; `None` at the end, or until its block is read.
    pub(crate) fn pop(&mut self) -> Option<Record> {
        let Next::Row(row) = self.reader.pop() else { return None };
        let record = Record::of_row(row);
        self.set_head(record.next());
        Some(record)
    }

    /// Requests `blocks` more blocks once half of that many are left.
    pub(crate) fn read_ahead(&mut self, blocks: u32, requests: &mut Requests) {
        let wanted = self.reader.wanted();
        let is_low = self.reader.buffered_blocks() <= blocks as usize / 2 && !wanted.is_empty();
        if let Some(ledger) = self.ledger.filter(|_| is_low && !self.is_reading) {
            self.is_reading = true;
            let first = u64::from(wanted.start);
            let entries_max = blocks.min(wanted.end - wanted.start);
            requests.push(self.token, AttachmentRequest::Read { ledger, first, entries_max, bytes_max: READ_BYTES });
        }
    }

    /// Handles the response to its read; `None` if the read failed.
    pub(crate) fn handle(&mut self, response: Option<AttachmentResponse>) -> Result<(), CorruptRun> {
        self.is_reading = false;
        let Some(AttachmentResponse::Read { first, entries, .. }) = response else { return Ok(()) };
        for (number, data) in (first..).zip(entries) {
            self.reader.feed(u32::try_from(number).map_err(|_| CorruptRun)?, data.body)?;
        }
        if let Some(bound) = self.head {
            self.set_head(bound);
        }
        Ok(())
    }
}

/// The lowest record of all sources.
pub(crate) fn pop_lowest(sources: &mut [Source]) -> Next<Record> {
    let open = sources.iter().enumerate().filter_map(|(index, source)| Some((source.head()?, index)));
    let Some((_, source)) = open.min() else { return Next::End };
    sources[source].pop().map_or(Next::Starved { source }, Next::Row)
}
