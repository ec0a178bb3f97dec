//! Looks for delayed messages among the entries of earlier owners, before TTL or eviction removes them.
//!
//! This owner notices a delayed message when it is published. An earlier one may have left no index: it crashed before the first save,
//! ran an older version, or the ledgers were restored.
//!
//! **Tests**  `region/broker/src/topic_tests/delayed_backlog.rs`.

use crate::backlog::arrival_ms;
use crate::log::TopicLog;
use crate::log::requests::Requester;
use base::{Now, Position};
use entry::EntryView;
use managed::{Entry, Read, ReadId};

const READ_ENTRIES: u32 = 2_000;
const READ_BYTES: u64 = 1 << 20;

#[derive(Debug)]
pub(super) struct InheritedScan {
    /// No entry after `mark` up to `checked` is delayed.
    mark: Position,
    checked: Position,
    /// The scan pauses here.
    pub(super) target: Position,
    reading: Option<ReadId>,
    pub(super) has_found: bool,
}

impl InheritedScan {
    pub(super) fn new(mark: Position) -> Self {
        Self { mark, checked: mark, target: mark, reading: None, has_found: false }
    }

    /// `None` once the target is reached.
    pub(super) fn unchecked_after(&self, log: &TopicLog) -> Option<Position> {
        let chain = log.chain();
        (chain.entries_after(self.checked) > chain.entries_after(self.target)).then_some(self.checked)
    }

    /// Reads one slice of the backlog after `mark`. Returns whether it has checked one.
    pub(super) fn advance(&mut self, mark: Position, now: Now, log: &mut TopicLog) -> bool {
        if mark < self.mark {
            self.checked = mark;
            self.reading = None;
        }
        self.mark = mark;
        self.checked = self.checked.max(mark);
        let Some(after) = self.unchecked_after(log).filter(|_| self.reading.is_none()) else { return false };
        let from = log.chain().next(after);
        match log.read(Requester::Backlog, now, from, READ_ENTRIES, READ_BYTES) {
            Read::Ready(entries) => return self.check(&entries, log),
            Read::Pending(read) => self.reading = Some(read),
            Read::AtTail | Read::Busy => (),
        }
        false
    }

    /// Takes the result of a read if the scan started it. Returns whether it has checked a slice.
    pub(super) fn handle_read(&mut self, read: ReadId, entries: &[Entry], log: &TopicLog) -> bool {
        self.reading.take_if(|own| *own == read).is_some() && self.check(entries, log)
    }

    fn check(&mut self, entries: &[Entry], log: &TopicLog) -> bool {
        let Some(last) = entries.last() else { return false };
        self.has_found |= entries.iter().any(|entry| is_delayed(entry, log));
        if !self.has_found {
            self.checked = self.checked.max(last.position);
        }
        true
    }
}

/// Whether the entry was not due when it arrived.
pub(super) fn is_delayed(entry: &Entry, log: &TopicLog) -> bool {
    let deliver_at_ms = EntryView::of(&entry.data).ok().and_then(|view| view.deliver_at_ms);
    deliver_at_ms.is_some_and(|at| at > arrival_ms(entry, log).unwrap_or(0).cast_signed())
}
