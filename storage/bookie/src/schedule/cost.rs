//! The observed cost of a group commit: a fixed time, plus a time per byte.

use std::time::Duration;

const SAMPLES: usize = 15;

/// The median of the latest samples, which occasional stalls do not move.
#[derive(Debug, Default)]
pub(super) struct MovingMedian {
    samples: [Duration; SAMPLES],
    len: usize,
}

impl MovingMedian {
    pub(super) fn record(&mut self, sample: Duration) {
        self.samples.rotate_right(1);
        self.samples[0] = sample;
        self.len = SAMPLES.min(self.len + 1);
    }

    pub(super) fn get(&self) -> Option<Duration> {
        let mut sorted = self.samples;
        sorted[..self.len].sort_unstable();
        sorted[..self.len].get(self.len / 2).copied()
    }
}

#[derive(Debug, Default)]
pub(super) struct CommitCost {
    fixed: MovingMedian,
    per_mib: MovingMedian,
}

impl CommitCost {
    pub(super) fn record_small(&mut self, took: Duration) {
        self.fixed.record(took);
    }

    pub(super) fn record_large(&mut self, bytes: u64, took: Duration) {
        let transfer = took.saturating_sub(self.fixed.get().unwrap_or_default());
        self.per_mib.record(transfer.mul_f64(f64::from(1 << 20) / bytes.max(1) as f64));
    }

    /// The bytes that the disk writes in the fixed time of one commit; 0 until both kinds of commit were seen.
    pub(super) fn bytes_per_fixed_time(&self) -> u64 {
        let (Some(fixed), Some(per_mib)) = (self.fixed.get(), self.per_mib.get()) else { return 0 };
        u64::try_from((fixed.as_nanos() << 20) / per_mib.as_nanos().max(1)).unwrap_or(u64::MAX)
    }
}
