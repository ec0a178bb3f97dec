//! View of a cursor and its log for the ack merging state machines (`cursors`).

use crate::log::foreign_ids::last_entry;
use base::{LedgerId, Position};
use link::cursors::{AckedSet, CursorView, OriginIndex};
use managed::{Cursor, ManagedLedger};

/// A cursor with its log; without a cursor, only the log.
pub(crate) struct LocalCursor<'a> {
    pub(crate) ledger: &'a ManagedLedger,
    pub(crate) names: &'a OriginIndex,
    pub(crate) cursor: Option<&'a Cursor>,
    pub(crate) txns: &'a txn::participant::Replicated,
}

impl LocalCursor<'_> {
    /// The subscription's position while it lies among the entries that only the compacted log has.
    pub(crate) fn freed_mark(&self) -> Option<Position> {
        let mark = subscription::FreedAcks::mark_of(self.cursor?.properties())?;
        (mark < self.ledger.chain().dropped_up_to()).then_some(mark)
    }
}

impl CursorView for LocalCursor<'_> {
    fn index(&self) -> &OriginIndex {
        self.names
    }

    fn ledgers_from(&self, first: LedgerId) -> impl DoubleEndedIterator<Item = (LedgerId, i64)> {
        self.ledger.chain().ledgers_from(first).filter(|info| info.entries > 0).map(last_entry)
    }

    fn mark_delete(&self) -> Position {
        self.freed_mark().or_else(|| self.cursor.map(Cursor::mark_delete)).unwrap_or(Position::EARLIEST)
    }

    fn last_passed(&self) -> Position {
        let mark = self.mark_delete();
        let chain = self.ledger.chain();
        let last = if mark.entry.0 < 0 { chain.clamp(mark) } else { mark };
        if last.entry.0 < 0 { self.ledger.store().trimmed_up_to().min(mark) } else { last }
    }

    fn withheld(&self) -> &[(Position, Position)] {
        self.txns.withheld_acks(self.mark_delete())
    }

    fn page_end(&self, from: Position, pieces: usize) -> Position {
        self.cursor.map_or(Position::LATEST, |cursor| cursor.page_end(from, pieces))
    }

    fn individual_acks(&self, page: std::ops::Range<Position>) -> AckedSet {
        let mut acked = AckedSet::default();
        let Some(cursor) = self.cursor else { return acked };
        cursor.acked_within(page.clone()).for_each(|(ledger, start, end)| acked.insert(ledger, start, end));
        cursor.batch_acks_within(page).for_each(|(position, left)| acked.insert_partial(position, left.to_wire()));
        acked
    }
}
