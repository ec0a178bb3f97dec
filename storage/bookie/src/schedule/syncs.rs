//! The groups that are in the page cache, and when to fsync them.
//!
//! **Invariants**
//! - I1  an fsync is due at most one interval after a write, and at once for any record that is not a cached entry.
//! - I2  no group is written while [`UNSYNCED_BYTES_MAX`] are unsynced, or the scheduler's bound beside a quiet topic with fsync.

use crate::layout::{SyncRule, WritePlan};
use base::{Mono, earliest};
use std::time::Duration;

const UNSYNCED_BYTES_MAX: u64 = 32 << 20;
/// An fsync starts at this fraction (1/n) of the limit, so that writes go on while it runs.
const LIMIT_PARTS: u64 = 8;

/// The unsynced plans of one log, in the order of their writes.
#[derive(Debug, Default)]
pub struct SyncQueue {
    interval: Duration,
    waiting: Vec<WritePlan>,
    waiting_bytes: u64,
    due: Option<Mono>,
    /// The first offset and the bytes of the running fsync.
    syncing: Option<(u64, u64)>,
    /// 0 after a barrier or a probe.
    bytes_max: u64,
}

impl SyncQueue {
    pub fn new(interval: Duration) -> Self {
        Self { interval, ..Self::default() }
    }

    /// Adds a plan that was written. `bound` is [`super::AppendScheduler::unsynced_bytes_max`].
    pub fn push(&mut self, now: Mono, plan: WritePlan, bound: Option<u64>) {
        self.bytes_max = match plan.sync {
            SyncRule::Barrier => 0,
            _ => bound.unwrap_or(u64::MAX).min(UNSYNCED_BYTES_MAX),
        };
        self.waiting_bytes += plan.len();
        let may_wait = plan.sync == SyncRule::Deferred && self.waiting_bytes < self.bytes_max / LIMIT_PARTS;
        self.due = earliest(self.due, Some(if may_wait { now + self.interval } else { now })); // I1
        self.waiting.push(WritePlan { buffers: Vec::new(), slice: None, ..plan });
    }

    /// Makes the fsync of all plans so far due.
    pub fn expedite(&mut self, now: Mono) {
        self.due = self.due.map(|due| due.min(now));
    }

    /// When the next fsync is to start; `None` while one runs.
    pub fn due(&self) -> Option<Mono> {
        self.due.filter(|_| self.syncing.is_none())
    }

    /// Starts an fsync if one is due, and returns its plans without their buffers.
    pub fn begin_sync(&mut self, now: Mono) -> Option<Vec<WritePlan>> {
        self.due().filter(|due| *due <= now)?;
        self.syncing = Some((self.unsynced_from()?, std::mem::take(&mut self.waiting_bytes)));
        self.due = None;
        Some(std::mem::take(&mut self.waiting))
    }

    /// Called when the plans are durable and reported.
    pub fn end_sync(&mut self) {
        self.syncing = None;
    }

    /// The offset of the first plan that is not durable.
    pub fn unsynced_from(&self) -> Option<u64> {
        self.syncing.map(|(offset, _)| offset).or_else(|| self.waiting.first().map(|plan| plan.offset))
    }

    /// Whether the next plan must wait for an fsync (I2).
    pub fn is_full(&self) -> bool {
        self.waiting_bytes + self.syncing.map_or(0, |(_, bytes)| bytes) >= self.bytes_max.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::FileId;

    fn plan(offset: u64, len: usize, sync: SyncRule) -> WritePlan {
        let (slice, placements, freed, cached) = Default::default();
        let buffers = vec![vec![0; len].into()];
        WritePlan { file: FileId(1), offset, buffers, slice, end: offset + len as u64, placements, freed, cached, sync }
    }

    #[test]
    fn i1_only_cached_entries_wait_for_the_interval() {
        let mut queue = SyncQueue::new(Duration::from_nanos(100));
        queue.push(Mono(1), plan(10, 10, SyncRule::Deferred), None);
        queue.push(Mono(2), plan(20, 10, SyncRule::Deferred), None);
        assert_eq!((queue.due(), queue.begin_sync(Mono(3))), (Some(Mono(101)), None));
        queue.push(Mono(4), plan(30, 10, SyncRule::Immediate), None);
        assert_eq!(queue.begin_sync(Mono(4)).unwrap().len(), 3);
        queue.push(Mono(5), plan(40, 10, SyncRule::Deferred), None);
        assert_eq!((queue.due(), queue.unsynced_from(), queue.is_full()), (None, Some(10), false));
        queue.end_sync();
        assert_eq!((queue.due(), queue.unsynced_from()), (Some(Mono(105)), Some(40)));
    }

    #[test]
    fn i2_writes_wait_at_the_limit_and_after_a_barrier() {
        for (len, sync, bound) in [
            (32 << 20, SyncRule::Deferred, None),
            (1 << 20, SyncRule::Deferred, Some(1 << 20)),
            (1, SyncRule::Barrier, None),
        ] {
            let mut queue = SyncQueue::new(Duration::from_secs(1));
            queue.push(Mono(1), plan(0, len, sync), bound);
            assert!(queue.begin_sync(Mono(1)).is_some() && queue.is_full());
            queue.end_sync();
            assert!(!queue.is_full());
        }
    }
}
