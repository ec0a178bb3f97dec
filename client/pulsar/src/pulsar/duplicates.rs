//! What a consumer remembers to recognise entries whose messages it has already returned.

use super::Position;
use super::encode::in_log;
use std::collections::{BTreeMap, VecDeque};

const COMPLETED_MAX: usize = 1000;
/// Bounds the memory, since producers choose the UUIDs.
const UUID_BYTES_MAX: usize = 1024;
/// Beyond it, the oldest entries are forgotten, and may be returned again after a reconnect.
const RANGES_MAX: usize = 10_000;

/// A partition's index and a UUID.
type ChunkKey = (usize, String);

/// The latest chunked messages that were completed, each with the entry that completed it.
#[derive(Default)]
pub(super) struct CompletedMessages(VecDeque<(ChunkKey, Position)>);

impl CompletedMessages {
    pub(super) fn insert(&mut self, key: ChunkKey, (ledger, entry): Position) {
        if key.1.len() <= UUID_BYTES_MAX {
            self.0.truncate(COMPLETED_MAX - 1);
            self.0.push_front((key, in_log(ledger, entry)));
        }
    }

    pub(super) fn remove(&mut self, key: &ChunkKey) {
        self.0.retain(|(completed, _)| completed != key);
    }

    /// Whether the entries before this one hold the whole message, so that a redelivery does not need this one.
    pub(super) fn is_complete_before(&self, key: &ChunkKey, (ledger, entry): Position) -> bool {
        self.0.iter().any(|(completed, last)| completed == key && *last < in_log(ledger, entry))
    }
}

/// A set of entries of one partition, as the first and the last position of each consecutive run.
#[derive(Default)]
pub(super) struct EntryRanges(BTreeMap<Position, Position>);

impl EntryRanges {
    pub(super) fn contains(&self, (ledger, entry): Position) -> bool {
        let position = in_log(ledger, entry);
        self.0.range(..=position).next_back().is_some_and(|(_, last)| position <= *last)
    }

    pub(super) fn insert(&mut self, (ledger, entry): Position) {
        let position = in_log(ledger, entry);
        match self.0.range_mut(..=position).next_back() {
            Some((_, last)) if position <= (last.0, last.1.saturating_add(1)) => *last = position.max(*last),
            _ => drop(self.0.insert(position, position)),
        }
        if self.0.len() > RANGES_MAX {
            self.0.pop_first();
        }
    }

    /// Forgets the entries up to a mark-delete position, whose ledger or entry may be -1.
    pub(super) fn remove_up_to(&mut self, (ledger, entry): Position) {
        if ledger != u64::MAX {
            let (ledger, entry) = in_log(ledger, entry);
            self.0.retain(|_, last| *last >= (ledger, entry.wrapping_add(1)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{EntryRanges, RANGES_MAX};

    #[test]
    fn only_the_latest_ranges_are_kept() {
        let mut ranges = EntryRanges::default();
        (0..=RANGES_MAX as u64).for_each(|number| ranges.insert((1, 2 * number)));
        assert_eq!([0, 1, 2].map(|entry| ranges.contains((1, entry))), [false, false, true]);
    }
}
