//! Redelivery timers for entries that were negatively acknowledged or not acknowledged in time.
//!
//! **Invariants**
//! - I1  at most [`TRACKED_MAX`] entries are tracked; beyond that, the one due first is redelivered immediately.

use base::{Mono, Position};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum entries that wait for redelivery.
const TRACKED_MAX: usize = 10_000;

/// A consumer id and an entry's position.
pub(crate) type EntryKey = (u64, Position);

/// The scheduled redeliveries.
#[derive(Debug, Default)]
pub(crate) struct RedeliveryTracker {
    by_time: BTreeSet<(Mono, EntryKey)>,
    times: BTreeMap<EntryKey, Mono>,
}

impl RedeliveryTracker {
    /// Schedules or reschedules a redelivery. Returns an entry to redeliver now if the limit is exceeded (I1).
    pub(crate) fn schedule(&mut self, key: EntryKey, at: Mono) -> Option<EntryKey> {
        self.cancel(key);
        self.times.insert(key, at);
        self.by_time.insert((at, key));
        if self.times.len() <= TRACKED_MAX {
            return None;
        }
        let (_, first) = self.by_time.pop_first()?;
        self.times.remove(&first);
        assert!(self.times.len() <= TRACKED_MAX, "RedeliveryTracker I1: {} entries", self.times.len());
        Some(first)
    }

    pub(crate) fn cancel(&mut self, key: EntryKey) {
        if let Some(at) = self.times.remove(&key) {
            self.by_time.remove(&(at, key));
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.by_time.first().map(|(at, _)| *at)
    }

    /// The entries that are due, by consumer.
    pub(crate) fn take_due(&mut self, now: Mono) -> BTreeMap<u64, Vec<Position>> {
        let mut due: BTreeMap<u64, Vec<Position>> = BTreeMap::new();
        while let Some((_, (consumer, position))) = self.by_time.first().copied().filter(|(at, _)| *at <= now) {
            self.cancel((consumer, position));
            due.entry(consumer).or_default().push(position);
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    #[test]
    fn due_entries_are_redelivered_once_and_the_last_schedule_wins() {
        let mut tracker = RedeliveryTracker::default();
        let at = |entry| Position::new(LedgerId(1), entry);
        for entry in 0..4 {
            assert_eq!(tracker.schedule((0, at(entry)), Mono(10)), None);
        }
        tracker.schedule((0, at(1)), Mono(20));
        tracker.cancel((0, at(2)));
        assert_eq!(tracker.next_deadline(), Some(Mono(10)));
        assert_eq!(tracker.take_due(Mono(10)), BTreeMap::from([(0, vec![at(0), at(3)])]));
        assert_eq!(tracker.take_due(Mono(20)), BTreeMap::from([(0, vec![at(1)])]));
        assert_eq!(tracker.next_deadline(), None);
    }

    #[test]
    fn i1_excess_entries_are_redelivered_early() {
        let mut tracker = RedeliveryTracker::default();
        let early = (0..=TRACKED_MAX as i64).filter_map(|entry| {
            tracker.schedule((0, Position::new(LedgerId(1), entry)), Mono(u64::try_from(entry).unwrap()))
        });
        assert_eq!(early.collect::<Vec<_>>(), [(0, Position::new(LedgerId(1), 0))], "RedeliveryTracker I1");
    }
}
