//! The read-only view of a cursor and its log that acknowledgement replication works on.

use crate::cursors::{AckedSet, OriginIndex};
use base::{LedgerId, Position};
use std::ops::Range;

/// Read access to the cursor and to its replica of the topic.
pub trait CursorView {
    fn index(&self) -> &OriginIndex;
    /// The ledgers from `first` on that hold entries, in order, with their last ones. A topic can have a million.
    fn ledgers_from(&self, first: LedgerId) -> impl DoubleEndedIterator<Item = (LedgerId, i64)>;
    /// Everything up to here is acknowledged.
    fn mark_delete(&self) -> Position;
    /// The mark-delete; if that precedes a ledger's first entry, the entry before it, even a trimmed one.
    fn last_passed(&self) -> Position {
        self.mark_delete()
    }
    /// The acks after the mark-delete within `page`; ranges may extend past its end.
    fn individual_acks(&self, page: Range<Position>) -> AckedSet;
    /// The exclusive end of a page of about `weight` that starts at `from`; [`Position::LATEST`] if the rest fits.
    fn page_end(&self, from: Position, pieces: usize) -> Position;
    /// Inclusive ranges of origin positions whose acks other regions must not get yet.
    fn withheld(&self) -> &[(Position, Position)] {
        &[]
    }
    /// Whether the log has this entry.
    fn contains(&self, position: Position) -> bool {
        last_entry_of(self, position.ledger).is_some_and(|last| position.entry.0 <= last)
    }
}

pub(crate) fn last_of(view: &impl CursorView) -> Position {
    view.ledgers_from(LedgerId(0)).next_back().map_or(Position::EARLIEST, |(ledger, last)| Position::new(ledger, last))
}

/// `None` if the ledger holds no entries here.
pub(crate) fn last_entry_of(view: &(impl CursorView + ?Sized), ledger: LedgerId) -> Option<i64> {
    view.ledgers_from(ledger).next().filter(|(id, _)| *id == ledger).map(|(_, last)| last)
}

/// The first local position that `base` does not cover; `None` if it covers the whole log.
pub fn first_after(base: &[Position], view: &impl CursorView) -> Option<Position> {
    view.index().first_above(base, last_of(view))
}
