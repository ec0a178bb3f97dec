//! Whether a process that should beat stands still.
//!
//! **Invariants**
//! - I1  without a beat for the limit, of which the judge was awake all the time, the verdict is that it stands still.
//! - I2  time that the judge itself did not see counts for nothing: what stopped it may have stopped the other one too.
//! - I3  a process that the system shows as stopped for [`STOPPED_MAX`] stands still: no load makes it look so. That does not hold for
//!   one limit after the judge stood still itself, when both are being woken, nor under a limit above [`HASTY_LIMIT_MAX`].

use base::Mono;
use std::time::Duration;

/// From one look to the next.
const STOPPED_MAX: Duration = Duration::from_millis(15);
/// The default limit. Whoever sets a longer one wants a node to outlast stops of that length.
const HASTY_LIMIT_MAX: Duration = Duration::from_millis(500);

/// What one look shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sign {
    Beat,
    Silence,
    /// No beat, and the system says that a signal has stopped the process.
    Stopped,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Runs,
    StandsStill,
}

/// The judge of one process.
#[derive(Debug)]
pub(super) struct Judge {
    limit: Duration,
    looked: Mono,
    /// Time without a beat that was seen.
    silent: Duration,
    /// Since when each look has shown it stopped.
    stopped: Option<Mono>,
    /// Before this a stop is only a silence (I3).
    wary_until: Mono,
}

impl Judge {
    pub(super) fn new(now: Mono, limit: Duration) -> Self {
        Self { limit, looked: now, silent: Duration::ZERO, stopped: None, wary_until: now }
    }

    /// How long the process may be stopped; it is to be looked at that often.
    pub(super) fn stopped_max(&self) -> Duration {
        if self.limit <= HASTY_LIMIT_MAX { STOPPED_MAX } else { self.limit }
    }

    /// To be told several times per limit what there was since the last time.
    pub(super) fn look(&mut self, now: Mono, sign: Sign) -> Verdict {
        let since = Duration::from_nanos(now.0.saturating_sub(self.looked.0));
        self.looked = now;
        let slept = since > self.limit / 2;
        if slept {
            self.wary_until = now + self.limit;
        }
        self.stopped = self.stopped.or(Some(now)).filter(|_| sign == Sign::Stopped && now >= self.wary_until);
        if self.stopped.is_some_and(|stopped| now >= stopped + self.stopped_max()) {
            return Verdict::StandsStill; // I3
        }
        if sign == Sign::Beat || slept {
            self.silent = Duration::ZERO; // I2
            return Verdict::Runs;
        }
        self.silent += since;
        if self.silent < self.limit { Verdict::Runs } else { Verdict::StandsStill } // I1
    }
}

#[cfg(test)]
mod tests {
    use super::{Judge, Sign, Verdict};
    use base::Mono;
    use std::time::Duration;

    const LIMIT: Duration = Duration::from_millis(500);

    fn at(ms: u64) -> Mono {
        Mono(ms * 1_000_000)
    }

    #[test]
    fn i1_a_process_that_is_silent_for_the_limit_stands_still() {
        let mut judge = Judge::new(at(0), LIMIT);
        assert_eq!(judge.look(at(50), Sign::Beat), Verdict::Runs);
        for ms in (100..550).step_by(50) {
            assert_eq!(judge.look(at(ms), Sign::Silence), Verdict::Runs, "{ms}");
        }
        assert_eq!(judge.look(at(550), Sign::Silence), Verdict::StandsStill);
    }

    #[test]
    fn i1_any_beat_begins_anew() {
        let mut judge = Judge::new(at(0), LIMIT);
        for round in 0..10 {
            for ms in (50..500).step_by(50) {
                assert_eq!(judge.look(at(round * 500 + ms), Sign::Silence), Verdict::Runs);
            }
            assert_eq!(judge.look(at(round * 500 + 500), Sign::Beat), Verdict::Runs);
        }
    }

    #[test]
    fn i3_a_process_that_two_looks_in_a_row_show_stopped_stands_still() {
        let mut judge = Judge::new(at(0), LIMIT);
        for (ms, sign) in [(15, Sign::Stopped), (30, Sign::Silence), (45, Sign::Stopped)] {
            assert_eq!(judge.look(at(ms), sign), Verdict::Runs, "{ms}");
        }
        assert_eq!(judge.look(at(60), Sign::Stopped), Verdict::StandsStill, "I3");
    }

    #[test]
    fn i3_a_process_that_is_woken_after_its_judge_has_the_whole_limit() {
        let mut judge = Judge::new(at(0), LIMIT);
        judge.look(at(5_000), Sign::Beat);
        for ms in (5_020..5_500).step_by(20) {
            assert_eq!(judge.look(at(ms), Sign::Stopped), Verdict::Runs, "I3: {ms}");
        }
        assert_eq!(judge.look(at(5_500), Sign::Stopped), Verdict::StandsStill);
    }

    #[test]
    fn i3_a_longer_limit_holds_for_stops_too() {
        let mut judge = Judge::new(at(0), LIMIT * 4);
        for ms in (200..2_000).step_by(200) {
            assert_eq!(judge.look(at(ms), Sign::Stopped), Verdict::Runs, "I3: {ms}");
        }
        assert_eq!(judge.look(at(2_000), Sign::Stopped), Verdict::StandsStill);
    }

    #[test]
    fn i2_a_judge_that_was_stopped_itself_blames_nobody() {
        let mut judge = Judge::new(at(0), LIMIT);
        for ms in (50..500).step_by(50) {
            judge.look(at(ms), Sign::Silence);
        }
        assert_eq!(judge.look(at(60_000), Sign::Silence), Verdict::Runs);
        assert_eq!(judge.look(at(60_050), Sign::Silence), Verdict::Runs, "it begins to count again");
        for ms in (60_100..60_500).step_by(50) {
            assert_eq!(judge.look(at(ms), Sign::Silence), Verdict::Runs, "{ms}");
        }
        assert_eq!(judge.look(at(60_500), Sign::Silence), Verdict::StandsStill);
    }
}
