//! The repair rate of one worker, from the queueing delay of its batches.
//!
//! A batch passes a source's disk, the network, two node threads and the target's disk. If any of them has no capacity to spare,
//! the batch waits there and the rate falls. Otherwise it rises.
//!
//! **Invariants**
//! - I1  the rate is at least [`BYTES_PER_S_MIN`]: no load stops a repair.

use base::Mono;
use std::time::Duration;

const BYTES_PER_S_MIN: u64 = 16 << 20;
const BYTES_PER_S_MAX: u64 = 4 << 30;
/// A batch is late if it takes twice as long as the fastest one, plus this.
const DELAY_MAX: Duration = Duration::from_millis(10);
/// Assumed until a batch is faster, so that a standing queue is not mistaken for a slow disk.
const FASTEST_MAX: Duration = Duration::from_millis(25);
/// Smaller batches say nothing about the time that a full one needs.
const FULL_BATCH_BYTES: u64 = 512 << 10;
/// Measurements older than this are discarded.
const IDLE_MAX: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct AdaptiveRate {
    bytes_per_s: u64,
    fastest: Duration,
    measured_at: Mono,
}

impl AdaptiveRate {
    pub(super) fn new() -> Self {
        Self { bytes_per_s: 2 * BYTES_PER_S_MIN, fastest: FASTEST_MAX, measured_at: Mono(0) }
    }

    pub(super) fn bytes_per_s(&self) -> u64 {
        self.bytes_per_s
    }

    pub(super) fn record_batch(&mut self, now: Mono, bytes: u64, took: Duration) {
        if self.measured_at + IDLE_MAX < now {
            *self = Self::new();
        }
        self.measured_at = now;
        if bytes >= FULL_BATCH_BYTES {
            self.fastest = self.fastest.min(took);
        }
        // A batch exceeds 1 MiB only if it is one large entry.
        let took = took / u32::try_from(bytes >> 20).unwrap_or(u32::MAX).max(1);
        let rate = self.bytes_per_s;
        let rate = if took > 2 * self.fastest + DELAY_MAX { rate - rate / 8 } else { rate + rate / 16 };
        self.bytes_per_s = rate.clamp(BYTES_PER_S_MIN, BYTES_PER_S_MAX); // I1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_follows_spare_capacity_but_never_stops() {
        for unloaded in [2, 40].map(Duration::from_millis) {
            let mut rate = AdaptiveRate::new();
            for spare in [800 << 20, 100 << 20, 0, 400 << 20] {
                for _ in 0..100 {
                    let queued = Duration::from_millis(if rate.bytes_per_s() > spare { 50 } else { 0 });
                    rate.record_batch(Mono(0), 1 << 20, unloaded + queued);
                }
                let expected = spare.max(BYTES_PER_S_MIN);
                assert!(rate.bytes_per_s().abs_diff(expected) <= expected / 8, "{rate:?} with {spare} to spare");
            }
        }
    }
}
