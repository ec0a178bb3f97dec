//! The lowest value that a position being persisted could have after a crash.
//!
//! A mark-delete or checkpoint position is on disk, in the in-flight record, or in operations not yet written; a crash may leave
//! any of the three. A reset lowers the bound; only durable records raise it.
//!
//! **Invariants**
//! - I1  `lowest` is at or below every value that a crash now could leave.

use base::Position;

/// One position at the three stages of being persisted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DurableMark {
    on_disk: Position,
    in_flight: Position,
    unwritten: Position,
}

impl DurableMark {
    /// Starts at a position that also holds after a crash.
    pub(crate) fn new(mark: Position) -> Self {
        Self { on_disk: mark, in_flight: mark, unwritten: mark }
    }

    /// Records that an unwritten operation lowered the position to `to`.
    pub(crate) fn lower(&mut self, to: Position) {
        self.unwritten = self.unwritten.min(to);
    }

    /// Called when a record with all operations so far, resulting in `mark`, is in flight.
    pub(crate) fn seal(&mut self, mark: Position) {
        assert!(self.unwritten <= mark, "DurableMark I1: {} is the lowest on the way to {mark}", self.unwritten);
        self.in_flight = self.unwritten;
        self.unwritten = mark;
    }

    /// Called when the in-flight record, resulting in `mark`, is durable.
    pub(crate) fn confirm(&mut self, mark: Position) {
        self.on_disk = mark;
        self.in_flight = mark;
    }

    pub(crate) fn lowest(self) -> Position {
        self.on_disk.min(self.in_flight).min(self.unwritten)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    #[test]
    fn a_lowered_position_counts_until_a_later_record_is_durable() {
        let at = |entry| Position::new(LedgerId(1), entry);
        let mut mark = DurableMark::new(at(5));
        mark.lower(at(2));
        mark.seal(at(7));
        assert_eq!(mark.lowest(), at(2), "the record may be lost or not");
        mark.lower(at(3));
        mark.confirm(at(7));
        assert_eq!(mark.lowest(), at(3));
        mark.seal(at(9));
        mark.confirm(at(9));
        assert_eq!(mark.lowest(), at(9));
    }
}
