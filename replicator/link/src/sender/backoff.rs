//! Retry backoff and stall detection.

use crate::LinkOptions;
use base::{Backoff, Mono, Rng};
use std::time::Duration;

/// Doublings of the stall timeout without progress: a saturated path needs time to drain, not more retransmissions.
const STALL_DOUBLINGS_MAX: u32 = 6;

#[derive(Debug)]
pub(crate) struct RetryTimers {
    rng: Rng,
    failures: u32,
    stalls: u32,
    progress_at: Mono,
}

impl RetryTimers {
    pub(crate) fn new(rng: Rng) -> Self {
        Self { rng, failures: 0, stalls: 0, progress_at: Mono(0) }
    }

    /// The remote made something durable.
    pub(crate) fn record_progress(&mut self, now: Mono) {
        *self = Self { rng: self.rng.clone(), failures: 0, stalls: 0, progress_at: now };
    }

    /// Restarts the stall timer: an attempt begins, or work arrives on an idle link.
    pub(crate) fn restart_clock(&mut self, now: Mono) {
        self.progress_at = now;
    }

    /// The time since the stall timer started.
    pub(crate) fn idle(&self, now: Mono) -> Duration {
        now.since(self.progress_at)
    }

    pub(crate) fn record_stall(&mut self) {
        self.stalls = (self.stalls + 1).min(STALL_DOUBLINGS_MAX);
    }

    pub(crate) fn stall_at(&self, options: &LinkOptions) -> Mono {
        self.progress_at + options.stall_timeout * (1 << self.stalls)
    }

    /// The pause after one more failure: doubled each time up to the maximum, with ± 50 % jitter.
    pub(crate) fn next_pause(&mut self, options: &LinkOptions) -> Duration {
        let pause = Backoff::new(options.backoff_min, options.backoff_max).jittered(self.failures, &mut self.rng);
        self.failures = self.failures.saturating_add(1);
        pause
    }
}
