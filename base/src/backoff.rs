//! Exponential backoff, the retry policy of all components.

use crate::rng::Rng;
use std::time::Duration;

/// A delay that doubles with each consecutive failure, up to a maximum. The caller counts the failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    max: Duration,
}

impl Backoff {
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max }
    }

    pub const fn from_millis(first: u64, max: u64) -> Self {
        Self::new(Duration::from_millis(first), Duration::from_millis(max))
    }

    /// The delay after a failure that follows `earlier_failures` others.
    pub fn delay(self, earlier_failures: u32) -> Duration {
        self.first.saturating_mul(2_u32.saturating_pow(earlier_failures)).min(self.max)
    }

    /// Counts a failure, and returns the delay after it.
    pub fn record_failure(self, failures: &mut u32) -> Duration {
        let delay = self.delay(*failures);
        *failures = failures.saturating_add(1);
        delay
    }

    /// 50 to 150% of [`Self::delay`], so that callers that failed together do not retry together.
    pub fn jittered(self, earlier_failures: u32, rng: &mut Rng) -> Duration {
        let percent = u32::try_from(rng.range(50, 150)).unwrap_or(100);
        self.delay(earlier_failures).saturating_mul(percent) / 100
    }
}

#[cfg(test)]
mod tests {
    use super::{Backoff, Duration, Rng};
    use std::collections::BTreeSet;

    const BACKOFF: Backoff = Backoff::from_millis(100, 500);

    #[test]
    fn the_delay_doubles_up_to_the_maximum() {
        let mut failures = 0;
        let delays = [(); 5].map(|()| BACKOFF.record_failure(&mut failures).as_millis());
        assert_eq!(delays, [100, 200, 400, 500, 500]);
    }

    #[test]
    fn any_number_of_failures_gives_the_maximum() {
        for mut failures in [31, 32, 64, u32::MAX] {
            assert_eq!(BACKOFF.record_failure(&mut failures), Duration::from_millis(500));
        }
    }

    #[test]
    fn jitter_spreads_delays_around_the_exact_one() {
        let mut rng = Rng::new(1);
        let delays: BTreeSet<_> = (0..1000).map(|_| BACKOFF.jittered(1, &mut rng).as_millis()).collect();
        assert!(delays.len() > 50 && delays.iter().all(|delay| (100..=300).contains(delay)), "{delays:?}");
    }
}
