//! The original positions of the late messages that a log has published (ADR 0065).
//!
//! Each late entry names the position before its original one, so consecutive entries make one range in any order of arrival.

use base::Position;
use serde::{Deserialize, Serialize};
use wire::stored::LateOrigin;

/// Beyond this number the lowest range is forgotten, which [`LateRanges::has_room`] allows only for an earlier tenure.
const RANGES_MAX: usize = if cfg!(test) { 3 } else { 32_768 };

/// Disjoint and ascending. Each has the positions after its first, up to its second.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LateRanges(Vec<(Position, Position)>);

base::untouched!(LateRanges);

impl LateRanges {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, original: Position) -> bool {
        let index = self.0.partition_point(|(_, last)| *last < original);
        self.0.get(index).is_some_and(|(after, _)| *after < original)
    }

    /// Whether this entry and `pending` others can be added without forgetting one of its own tenure.
    pub(crate) fn has_room(&self, original: Position, pending: usize) -> bool {
        let excess = (self.0.len() + pending + 1).saturating_sub(RANGES_MAX);
        let last_forgotten = excess.checked_sub(1).and_then(|index| self.0.get(index));
        last_forgotten.is_none_or(|(_, last)| last.ledger.tenure() < original.ledger.tenure())
    }

    pub(super) fn insert(&mut self, LateOrigin { previous, position }: LateOrigin) {
        let first = self.0.partition_point(|(_, last)| *last < previous);
        let end = self.0.partition_point(|(after, _)| *after <= position);
        let touched = self.0[first..end].iter();
        let merged = touched.fold((previous, position), |(after, last), own| (after.min(own.0), last.max(own.1)));
        self.0.splice(first..end, [merged]);
        if self.0.len() > RANGES_MAX {
            self.0.remove(0);
        }
    }

    /// Adds the primary's ranges. True if that has changed anything.
    pub(super) fn adopt(&mut self, other: &Self) -> bool {
        let before = self.clone();
        for &(previous, position) in &other.0 {
            self.insert(LateOrigin { previous, position });
        }
        *self != before
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    fn at(entry: i64) -> Position {
        Position::new(LedgerId(7), entry)
    }

    #[test]
    fn neighbours_merge_in_any_order_and_a_held_position_stays_outside() {
        let mut ranges = LateRanges::default();
        for entry in [5, 3, 8, 4] {
            ranges.insert(LateOrigin { previous: at(entry - 1), position: at(entry) });
        }
        assert_eq!(ranges.0, [(at(2), at(5)), (at(7), at(8))]);
        let contained: Vec<i64> = (0..10).filter(|entry| ranges.contains(at(*entry))).collect();
        assert_eq!(contained, [3, 4, 5, 8]);

        assert!(ranges.has_room(at(10), 0) && !ranges.has_room(at(10), 1));
        for entry in [10, 12] {
            ranges.insert(LateOrigin { previous: at(entry - 1), position: at(entry) });
        }
        assert!(!ranges.contains(at(4)) && ranges.contains(at(8)));
    }
}
