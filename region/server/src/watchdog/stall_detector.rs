//! Whether a process that should beat stands still.
//!
//! **Invariants**
//! - I1  without a beat for the limit, of which the judge was awake all the time, the verdict is that it stands still.
//! - I2  time that the judge itself did not see counts for nothing: what stopped it may have stopped the other one too.

use base::Mono;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Liveness {
    Running,
    Stalled,
}

/// The judge of one process.
#[derive(Debug)]
pub(super) struct StallDetector {
    limit: Duration,
    last_check: Mono,
    /// Time without a beat that was seen.
    silent: Duration,
}

impl StallDetector {
    pub(super) fn new(now: Mono, limit: Duration) -> Self {
        Self { limit, last_check: now, silent: Duration::ZERO }
    }

    /// To be told several times per limit whether something was heard since the last time.
    pub(super) fn check(&mut self, now: Mono, got_heartbeat: bool) -> Liveness {
        let since = Duration::from_nanos(now.0.saturating_sub(self.last_check.0));
        self.last_check = now;
        if got_heartbeat || since > self.limit / 2 {
            self.silent = Duration::ZERO; // I2
            return Liveness::Running;
        }
        self.silent += since;
        if self.silent < self.limit { Liveness::Running } else { Liveness::Stalled } // I1
    }
}

#[cfg(test)]
mod tests {
    use super::{Liveness, StallDetector};
    use base::Mono;
    use std::time::Duration;

    const LIMIT: Duration = Duration::from_millis(500);

    fn at(ms: u64) -> Mono {
        Mono(ms * 1_000_000)
    }

    #[test]
    fn i1_a_process_without_heartbeats_for_the_limit_is_stalled() {
        let mut detector = StallDetector::new(at(0), LIMIT);
        assert_eq!(detector.check(at(50), true), Liveness::Running);
        for ms in (100..550).step_by(50) {
            assert_eq!(detector.check(at(ms), false), Liveness::Running, "{ms}");
        }
        assert_eq!(detector.check(at(550), false), Liveness::Stalled);
    }

    #[test]
    fn i1_any_heartbeat_resets_the_timer() {
        let mut detector = StallDetector::new(at(0), LIMIT);
        for round in 0..10 {
            for ms in (50..500).step_by(50) {
                assert_eq!(detector.check(at(round * 500 + ms), false), Liveness::Running);
            }
            assert_eq!(detector.check(at(round * 500 + 500), true), Liveness::Running);
        }
    }

    #[test]
    fn i2_a_pause_of_the_detector_is_not_a_stall() {
        let mut detector = StallDetector::new(at(0), LIMIT);
        for ms in (50..500).step_by(50) {
            detector.check(at(ms), false);
        }
        assert_eq!(detector.check(at(60_000), false), Liveness::Running);
        assert_eq!(detector.check(at(60_050), false), Liveness::Running, "it begins to count again");
        for ms in (60_100..60_500).step_by(50) {
            assert_eq!(detector.check(at(ms), false), Liveness::Running, "{ms}");
        }
        assert_eq!(detector.check(at(60_500), false), Liveness::Stalled);
    }
}
