//! Translates positions of the source by binary search over the target's entries, remembering those that it has read.
//!
//! The result is in *units*: the target's offsets for Kafka, and the ordinals of its entries for Pulsar.

use base::Position;
use std::collections::BTreeMap;

/// An entry of the target.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Anchor {
    pub(crate) ordinal: u64,
    /// Its first unit, and the number of its units.
    pub(crate) unit: u64,
    pub(crate) width: u64,
}

/// By position in the source.
pub(crate) type Anchors = BTreeMap<Position, Anchor>;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Search {
    /// The number of units that precede the position.
    Found(u64),
    /// Add the entry with this ordinal, and search again.
    Read(u64),
}

/// `anchors` must have the last entry.
pub(crate) fn search(anchors: &Anchors, position: Position) -> Search {
    let after = anchors.range(position..).next();
    let Some((start, before)) = anchors.range(..=position).next_back() else {
        return if after.is_some_and(|(_, after)| after.ordinal > 0) { Search::Read(0) } else { Search::Found(0) };
    };
    let distance = |to: Position| if to.ledger == start.ledger { to.entry.0.abs_diff(start.entry.0) } else { u64::MAX };
    match after {
        // Nothing was left out between the two.
        Some((end, after)) if distance(*end) == after.unit.abs_diff(before.unit) => {
            Search::Found(before.unit + distance(position))
        }
        Some((_, after)) if after.ordinal > before.ordinal + 1 => Search::Read(before.ordinal.midpoint(after.ordinal)),
        _ => Search::Found(before.unit + distance(position).min(before.width)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spans::advance;
    use base::LedgerId;

    /// Tries every position with every subset of eight batches in two ledgers.
    #[test]
    fn a_position_maps_to_the_number_of_copied_units_before_it() {
        let at = |number: u64| advance(Position::new(LedgerId(number / 8), 0), number % 8);
        for (copied, number) in (1..256).flat_map(|copied| (0..18).map(move |number| (copied, number))) {
            let is_copied = |number: &u64| (copied >> (number / 2)) & 1 == 1;
            let starts: Vec<_> = (0..16).step_by(2).filter(is_copied).collect();
            let mut anchors = Anchors::new();
            let mut step = Search::Read(starts.len() as u64 - 1);
            while let Search::Read(ordinal) = step {
                let anchor = Anchor { ordinal, unit: 2 * ordinal, width: 2 };
                assert!(anchors.insert(at(starts[ordinal as usize]), anchor).is_none());
                step = search(&anchors, at(number));
            }
            assert_eq!(step, Search::Found((0..number).filter(is_copied).count() as u64), "{copied:b} {number}");
        }
    }
}
