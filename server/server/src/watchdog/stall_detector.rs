//! Detection of a stalled process from missing heartbeats.
//!
//! **Invariants**
//! - I1  the process is stalled after the limit passes without a heartbeat while the detector itself kept running.
//! - I2  time during which the detector was paused does not count: the same cause may have paused the process.

use base::Mono;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Liveness {
    Running,
    Stalled,
}

/// The detector for one process.
#[derive(Debug)]
pub(super) struct StallDetector {
    limit: Duration,
    last_check: Mono,
    /// Observed time without a heartbeat.
    silent: Duration,
}

impl StallDetector {
    pub(super) fn new(now: Mono, limit: Duration) -> Self {
        Self { limit, last_check: now, silent: Duration::ZERO }
    }

    /// Call several times per limit, with whether a heartbeat arrived since the last call.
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
