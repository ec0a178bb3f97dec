//! The tail cache: recent entries in memory, for tailing readers.
//!
//! A ring of the newest confirmed entries. The oldest are evicted first, so entries that all active readers have passed go before
//! those that they still need.
//!
//! Fresh memory is the largest cost of caching, so the ring grows only as far as its readers need. New entries replace consumed
//! ones, and the ring exceeds its budget only by a lag that a reader has had.
//!
//! **Invariants**
//! - I1  the ring is consecutive in the log: entry `i` of the ring has rank `first_rank + i`.
//! - I2  `bytes` is the sum of the costs of the entries held, and stays within the last budget or the readers' lag.
//!
//! **Out of scope**  Read-ahead blocks (`blocks`), the process-wide budget (the owner sets ours).

use crate::Entry;
use base::lazy_box::LazyBox;
use std::collections::VecDeque;
use wire::stored::StoredHead;

/// Memory that an entry takes besides its bytes.
const ENTRY_OVERHEAD_BYTES: u64 = 160;
/// No lag makes the ring longer than this, because an eviction frees all entries in one step.
const LAG_ENTRIES_MAX: usize = 32 << 10;
/// A smaller ring keeps its consumed entries.
const REPLACED_BYTES_MIN: u64 = 64 << 10;

/// What an entry costs in memory, in bytes. A body that is a slice of a larger buffer keeps all of it alive: owners copy
/// small payloads out of large buffers before they add them.
pub(crate) fn cost(entry: &Entry) -> u64 {
    entry.data.len() as u64 + ENTRY_OVERHEAD_BYTES
}

/// Takes entries until either limit is reached; always at least one.
pub(crate) fn take_within<'a>(
    entries: impl Iterator<Item = &'a Entry>,
    entries_max: u32,
    bytes_max: u64,
) -> Vec<Entry> {
    let mut bytes = 0;
    let within = |entry: &&Entry| {
        let first = bytes == 0;
        bytes += (entry.data.len() as u64).max(1);
        first || bytes <= bytes_max
    };
    entries.take(usize::try_from(entries_max.max(1)).unwrap_or(usize::MAX)).take_while(within).cloned().collect()
}

/// The tail ring.
#[derive(Debug, Default)]
pub(crate) struct EntryCache {
    ring: VecDeque<Entry>,
    first_rank: u64,
    bytes: u64,
    history: LazyBox<History>,
    counts: CacheCounts,
}

/// What was served from memory, and evicted from the ring.
#[derive(Debug, Default)]
pub(crate) struct CacheCounts {
    pub(crate) hit_bytes: u64,
    pub(crate) hit_entries: u32,
    pub(crate) evicted_entries: u32,
}

/// Not allocated for a small, idle topic.
#[derive(Debug, Default)]
struct History {
    /// The size that would have served the readers. It shrinks while it is too small.
    lag_bytes: u64,
    /// The rank after the last read of a consumer.
    consumed_to: u64,
    /// The largest size that [`EntryCache::replace_consumed`] has left.
    settled_bytes: u64,
}

base::untouched!(History);

impl EntryCache {
    /// Appends the entry with this rank, then evicts down to `budget` bytes.
    pub(crate) fn push(&mut self, rank: u64, entry: Entry, budget: u64) {
        if self.ring.is_empty() {
            self.first_rank = rank;
        }
        assert!(rank == self.first_rank + self.ring.len() as u64, "EntryCache I1: rank {rank} continues the ring");
        self.bytes += cost(&entry);
        self.ring.push_back(entry);
        self.fit(budget);
    }

    /// Evicts down to `budget` bytes, or to the readers' lag.
    pub(crate) fn fit(&mut self, budget: u64) {
        let before = self.bytes;
        while self.bytes > budget && (self.bytes > self.history.lag_bytes || self.ring.len() > LAG_ENTRIES_MAX) {
            self.pop();
        }
        if let Some(history) = self.history.if_used().filter(|history| self.first_rank > history.consumed_to) {
            history.lag_bytes = history.lag_bytes.saturating_sub((before - self.bytes) / 4);
        }
        self.release_if_empty();
    }

    /// A consumer has missed the ring by reading this far behind the tail. The ring may grow a quarter beyond that, up to `bytes_max`.
    pub(crate) fn record_lag(&mut self, entries: u64, bytes: u64, bytes_max: u64) {
        let lag = bytes + entries * ENTRY_OVERHEAD_BYTES;
        if lag <= bytes_max {
            self.history.or_default().lag_bytes = self.history.lag_bytes.max(bytes_max.min(lag + lag / 4));
        }
    }

    pub(crate) fn record_consumed(&mut self, end_rank: u64) {
        if self.bytes > REPLACED_BYTES_MIN {
            self.history.or_default().consumed_to = end_rank;
        }
    }

    /// Evicts consumed entries, so that the ring is no larger than it had to be before.
    pub(crate) fn replace_consumed(&mut self) {
        if self.bytes > REPLACED_BYTES_MIN {
            self.evict_before(self.history.consumed_to, self.history.settled_bytes.max(REPLACED_BYTES_MIN));
            self.history.or_default().settled_bytes = self.history.settled_bytes.max(self.bytes);
        }
    }

    /// Entries from this rank on, or `None` when the ring does not hold it.
    pub(crate) fn get(&self, rank: u64, entries_max: u32, bytes_max: u64) -> Option<Vec<Entry>> {
        let index = usize::try_from(rank.checked_sub(self.first_rank)?).ok()?;
        if index >= self.ring.len() {
            return None;
        }
        Some(take_within(self.ring.range(index..), entries_max, bytes_max))
    }

    /// The entry with the message of this index.
    pub(crate) fn find_index(&self, index: u64) -> Option<&Entry> {
        let head = |entry: &Entry| StoredHead::decode(&entry.data.head).ok();
        let at = self.ring.partition_point(|entry| head(entry).is_some_and(|head| head.index < index));
        self.ring.get(at).filter(|entry| head(entry).is_some_and(|head| head.first_index() <= index))
    }

    pub(crate) fn holds(&self, rank: u64) -> bool {
        rank >= self.first_rank && rank - self.first_rank < self.ring.len() as u64
    }

    /// Evicts the oldest entries until at most `bytes` are held, whatever the readers' lag.
    pub(crate) fn evict_to(&mut self, bytes: u64) {
        if let Some(history) = self.history.if_used().filter(|_| self.bytes > bytes) {
            history.lag_bytes = 0;
            history.settled_bytes = 0;
        }
        self.fit(bytes);
    }

    /// Evicts entries before `rank` until at most `bytes` are held.
    pub(crate) fn evict_before(&mut self, rank: u64, bytes: u64) {
        while self.first_rank < rank && self.bytes > bytes {
            self.pop();
        }
        self.release_if_empty();
    }

    fn pop(&mut self) {
        let Some(entry) = self.ring.pop_front() else { panic!("EntryCache I2: {} bytes of no entry", self.bytes) };
        self.first_rank += 1;
        self.counts.evicted_entries = self.counts.evicted_entries.saturating_add(1);
        self.bytes -= cost(&entry);
    }

    /// An idle topic keeps no large empty ring.
    fn release_if_empty(&mut self) {
        if self.ring.is_empty() && self.ring.capacity() > 8 {
            self.ring = VecDeque::new();
        }
    }

    /// Shrinks the allocation of a mostly empty ring.
    pub(crate) fn shrink(&mut self) {
        if self.ring.len() <= self.ring.capacity() / 4 {
            self.ring.shrink_to_fit();
        }
    }

    pub(crate) fn count_hit(&mut self, entry: &Entry) {
        self.counts.hit_entries = self.counts.hit_entries.saturating_add(1);
        self.counts.hit_bytes += entry.data.len() as u64;
    }

    /// The counts since the last call.
    pub(crate) fn take_counts(&mut self) -> CacheCounts {
        std::mem::take(&mut self.counts)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{EntryData, LedgerId, Position};
    use bytes::Bytes;

    fn entry(n: i64) -> Entry {
        let data = EntryData::new(Bytes::new(), Bytes::from(vec![0; 100]));
        Entry { position: Position::new(LedgerId(1), n), data }
    }

    #[test]
    fn the_oldest_entries_leave_first_and_the_budget_holds() {
        let mut cache = EntryCache::default();
        let budget = 3 * cost(&entry(0));
        (0..10).for_each(|n| cache.push(n + 5, entry(i64::try_from(n).unwrap()), budget));
        assert_eq!(cache.bytes(), budget);
        assert!(cache.get(11, 9, u64::MAX).is_none() && !cache.holds(11) && !cache.holds(15));
        let positions = |rank, entries, bytes| -> Vec<i64> {
            cache.get(rank, entries, bytes).unwrap().iter().map(|e| e.position.entry.0).collect()
        };
        assert_eq!(positions(12, 9, u64::MAX), [7, 8, 9]);
        assert_eq!(positions(13, 1, u64::MAX), [8]);
        assert_eq!(positions(12, 9, 250), [7, 8]);
        assert_eq!(positions(12, 9, 0), [7], "the first entry comes whatever the bound");
    }

    #[test]
    fn new_entries_replace_only_consumed_ones() {
        let mut cache = EntryCache::default();
        let add = |cache: &mut EntryCache, ranks: std::ops::Range<u64>| {
            ranks.for_each(|rank| cache.push(rank, entry(0), u64::MAX));
            cache.replace_consumed();
            cache.first_rank
        };
        assert_eq!(add(&mut cache, 0..1000), 0);
        cache.record_consumed(600);
        assert_eq!(add(&mut cache, 1000..1100), 100);
        assert_eq!(add(&mut cache, 1100..3000), 600);
    }

    #[test]
    fn the_ring_grows_to_a_lag_within_the_limit_and_shrinks_when_that_does_not_help() {
        let mut cache = EntryCache::default();
        let size = cost(&entry(0));
        let add = |cache: &mut EntryCache, ranks: std::ops::Range<u64>| {
            ranks.for_each(|rank| cache.push(rank, entry(0), 10 * size));
            cache.ring.len()
        };
        cache.record_lag(201, 20_100, 200 * size);
        assert_eq!(add(&mut cache, 0..100), 10);
        cache.record_lag(100, 10_000, 200 * size);
        assert_eq!(add(&mut cache, 100..200), 110);
        assert_eq!(add(&mut cache, 200..1000), 10);
        cache.record_lag(100, 10_000, 200 * size);
        cache.evict_to(0);
        assert_eq!(add(&mut cache, 1000..1100), 10, "memory is short");
    }

    #[test]
    fn entries_that_every_reader_passed_can_be_evicted() {
        let mut cache = EntryCache::default();
        (0..10).for_each(|n| cache.push(n, entry(i64::try_from(n).unwrap()), u64::MAX));
        cache.evict_before(8, 0);
        assert!(!cache.holds(7) && cache.holds(8));
        cache.evict_before(99, 0);
        assert_eq!(cache.bytes(), 0);
        cache.push(10, entry(10), u64::MAX);
        assert!(cache.holds(10));
    }
}
