//! What the key indexes and compaction runs of a node's topics share: a read rate, memory, and slots for runs.
//!
//! **Invariants**
//! - I1  at most [`RUNS_MAX`] compactions run at a time, and waiting ones start in order of arrival.
//! - I2  the allowances converge on [`MEMORY_BYTES`] in total, beyond a minimum per index and a full allowance for each run.

use base::{Mono, OwnerId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const RUNS_MAX: usize = 2;
/// A waiting topic tries again after this time for each topic before it.
const QUEUE_POLL: Duration = Duration::from_millis(20);
const QUEUE_POLL_MAX: Duration = Duration::from_secs(2);
/// Bytes that are read or decompressed to build indexes and compact.
const BYTES_PER_SECOND: u64 = 128 << 20;
const BURST: Duration = Duration::from_millis(100);
/// For all memtables and lookup caches.
const MEMORY_BYTES: usize = 128 << 20;
const ALLOWANCE_MIN: usize = 256 << 10;
const ALLOWANCE_MAX: usize = 16 << 20;

/// The node-wide limits of key indexes and compaction.
#[derive(Debug, Default)]
pub struct KeyIndexLimits {
    /// Replaces [`MEMORY_BYTES`].
    pub memory_bytes: Option<usize>,
    running: Vec<OwnerId>,
    tickets: BTreeMap<OwnerId, u64>,
    queue: BTreeSet<u64>,
    /// When the bytes charged so far are paid off.
    paid_at: Mono,
    used: BTreeMap<OwnerId, usize>,
    used_total: usize,
}

impl KeyIndexLimits {
    /// Takes a slot for a run, until [`Self::end_run`].
    ///
    /// # Errors
    /// The topic is queued, and should try again at that time (I1).
    pub fn admit_run(&mut self, now: Mono, slot: OwnerId) -> Result<(), Mono> {
        let ticket = *self.tickets.entry(slot).or_insert_with(|| self.queue.last().map_or(0, |last| last + 1));
        self.queue.insert(ticket);
        if self.running.len() + self.queue.range(..ticket).take(RUNS_MAX).count() >= RUNS_MAX {
            let ahead = u32::try_from(ticket - self.queue.first().unwrap_or(&ticket)).unwrap_or(u32::MAX);
            return Err(now + QUEUE_POLL.saturating_mul(ahead.max(1)).min(QUEUE_POLL_MAX));
        }
        self.end_run(slot);
        self.running.push(slot);
        Ok(())
    }

    /// Frees a topic's slot or its place in the queue.
    pub fn end_run(&mut self, slot: OwnerId) {
        self.running.retain(|running| *running != slot);
        if let Some(ticket) = self.tickets.remove(&slot) {
            self.queue.remove(&ticket);
        }
    }

    /// Counts work that was done, and returns when the topic may do more.
    pub fn charge(&mut self, now: Mono, bytes: u64) -> Mono {
        self.paid_at =
            self.paid_at.max(now) + Duration::from_micros(bytes.saturating_mul(1_000_000) / BYTES_PER_SECOND);
        now + self.paid_at.since(now).saturating_sub(BURST)
    }

    /// Records what a topic's index uses, and returns what it may use: an equal share, or what the others leave (I2).
    pub fn allowance(&mut self, slot: OwnerId, used: usize) -> usize {
        let others = self.used_total - self.used.insert(slot, used).unwrap_or(0);
        self.used_total = others + used;
        let total = self.memory_bytes.unwrap_or(MEMORY_BYTES);
        let share = (total / self.used.len()).max(total.saturating_sub(others));
        if self.running.contains(&slot) { ALLOWANCE_MAX } else { share.clamp(ALLOWANCE_MIN, ALLOWANCE_MAX) }
    }

    /// A topic's index has left memory.
    pub fn remove(&mut self, slot: OwnerId) {
        self.end_run(slot);
        self.used_total -= self.used.remove(&slot).unwrap_or(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_limited_and_start_in_order() {
        let mut limits = KeyIndexLimits::default();
        let admit = |limits: &mut KeyIndexLimits, slot| limits.admit_run(Mono(0), OwnerId(slot)).is_ok();
        assert_eq!([1, 2, 3, 4, 5].map(|slot| admit(&mut limits, slot)), [true, true, false, false, false], "I1");
        limits.end_run(OwnerId(1));
        assert_eq!([1, 4, 3].map(|slot| admit(&mut limits, slot)), [false, false, true]);
        [2, 4].into_iter().for_each(|slot| limits.remove(OwnerId(slot)));
        assert_eq!([1, 5].map(|slot| admit(&mut limits, slot)), [false, true]);
    }

    #[test]
    fn indexes_that_use_all_they_may_stay_within_the_total() {
        let mut limits = KeyIndexLimits::default();
        let mut used = [0; 100];
        for _ in 0..3 {
            for (used, slot) in used.iter_mut().zip(0..) {
                *used = limits.allowance(OwnerId(slot), *used);
                limits.allowance(OwnerId(slot), *used);
            }
        }
        assert!(used.iter().sum::<usize>() <= MEMORY_BYTES, "I2");
        (1..100).for_each(|slot| limits.remove(OwnerId(slot)));
        assert_eq!(limits.allowance(OwnerId(0), 0), ALLOWANCE_MAX);
    }

    #[test]
    fn work_beyond_the_burst_waits() {
        let mut limits = KeyIndexLimits::default();
        assert_eq!(limits.charge(Mono(0), 1 << 20), Mono(0));
        assert_eq!(limits.charge(Mono(0), 127 << 20).since(Mono(0)).as_millis(), 899);
    }
}
