//! The positions that a log has, and their *ordinals*: their indexes among those positions.
//!
//! A Kafka offset is an entry of ledger 0.

use base::{LedgerId, Position};
use serde_json::Value;
use std::ops::Range;

/// Runs of consecutive positions: the first of each, and their ordinals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Spans(Vec<(Position, Range<u64>)>);

pub(crate) fn at_offset(offset: i64) -> Position {
    Position::new(LedgerId(0), offset)
}

pub(crate) fn advance(position: Position, count: u64) -> Position {
    Position::new(position.ledger, position.entry.0.saturating_add_unsigned(count))
}

/// The position after each `LEDGER:ENTRY` in a text of Pulsar's internal stats.
pub(crate) fn positions_after(text: &Value) -> impl Iterator<Item = Position> {
    let words = text.as_str().unwrap_or_default().split(|letter| !matches!(letter, '0'..='9' | ':' | '-'));
    words.filter_map(|word| {
        let (ledger, entry) = word.split_once(':')?;
        Some(advance(Position::new(LedgerId(ledger.parse().unwrap_or(0)), entry.parse().ok()?), 1))
    })
}

impl Spans {
    pub(crate) fn of_stats(internal_stats: &Value) -> Self {
        let mut spans = Self::default();
        let Some(end) = positions_after(&internal_stats["lastConfirmedEntry"]).next() else { return spans };
        for ledger in internal_stats["ledgers"].as_array().into_iter().flatten() {
            let Some(id) = ledger["ledgerId"].as_u64().map(LedgerId).filter(|id| *id <= end.ledger) else { continue };
            // Pulsar shows no entries for the open ledger.
            let count = if id == end.ledger { u64::try_from(end.entry.0).ok() } else { ledger["entries"].as_u64() };
            spans.push(Position::new(id, 0), count.unwrap_or(0));
        }
        spans
    }

    pub(crate) fn push(&mut self, first: Position, count: u64) {
        if count > 0 {
            self.0.push((first, self.len()..self.len().saturating_add(count)));
        }
    }

    pub(crate) fn len(&self) -> u64 {
        self.0.last().map_or(0, |(_, ordinals)| ordinals.end)
    }

    /// The number of positions before this one.
    pub(crate) fn ordinal(&self, position: Position) -> u64 {
        match self.0[..self.0.partition_point(|(first, _)| *first <= position)].last() {
            Some((first, ordinals)) if first.ledger == position.ledger => {
                ordinals.end.min(ordinals.start.saturating_add(position.entry.0.abs_diff(first.entry.0)))
            }
            earlier => earlier.map_or(0, |(_, ordinals)| ordinals.end),
        }
    }

    pub(crate) fn position(&self, ordinal: u64) -> Option<Position> {
        let (first, ordinals) = self.0.get(self.0.partition_point(|(_, ordinals)| ordinals.end <= ordinal))?;
        Some(advance(*first, ordinal - ordinals.start))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn internal_stats_give_positions_and_ordinals() {
        let at = |ledger, entry| Position::new(LedgerId(ledger), entry);
        let ledgers =
            [(3, 2), (4, 0), (7, 0), (9, 0)].map(|(id, entries)| json!({ "ledgerId": id, "entries": entries }));
        let spans = Spans::of_stats(&json!({ "lastConfirmedEntry": "7:0", "ledgers": ledgers }));
        assert!((0..9).filter_map(|ordinal| spans.position(ordinal)).eq([at(3, 0), at(3, 1), at(7, 0)]));
        assert_eq!([at(1, 5), at(3, 1), at(3, 9), at(7, 0), at(8, 0)].map(|one| spans.ordinal(one)), [0, 1, 2, 2, 3]);
        assert!(positions_after(&json!("[(3:-1..3:4], (3:6‥7:0]]")).eq([at(3, 0), at(3, 5), at(3, 7), at(7, 1)]));
    }
}
