//! The rate limit of one repair, and the timing of its batches.

use base::Mono;
use std::time::Duration;

/// Spaces the reads of a repair. Its owner may change the rate at any time.
#[derive(Debug, Default)]
pub struct RepairThrottle {
    bytes_per_s: u64,
    /// No read starts before this.
    pub(super) until: Mono,
    /// When the read of the current batch was sent, and the bytes that it returned.
    batch: (Mono, u64),
    completed: Option<(u64, Duration)>,
}

impl RepairThrottle {
    pub(super) fn new(now: Mono, bytes_per_s: u64) -> Self {
        Self { bytes_per_s, until: now, ..Self::default() }
    }

    /// Applies from the next batch on.
    pub fn set_rate(&mut self, bytes_per_s: u64) {
        self.bytes_per_s = bytes_per_s;
    }

    /// The size of the batch that completed since the last call, and the time from its read until it was durable.
    pub fn take_completed_batch(&mut self) -> Option<(u64, Duration)> {
        self.completed.take()
    }

    pub(super) fn begin_batch(&mut self, now: Mono) {
        self.batch = (now, 0);
    }

    pub(super) fn charge(&mut self, now: Mono, bytes: u64) {
        let transfer = Duration::from_nanos(bytes.saturating_mul(1_000_000_000) / self.bytes_per_s.max(1));
        self.until = self.until.max(now) + transfer;
        self.batch.1 = bytes;
    }

    pub(super) fn end_batch(&mut self, now: Mono) {
        self.completed = Some((self.batch.1, now.since(self.batch.0)));
    }
}
