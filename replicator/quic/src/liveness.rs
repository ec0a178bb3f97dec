//! Whether a connection lives: does anything come, and is what was asked answered.
//!
//! **What**  Both sides send something every second. Silence for three seconds means that the path or an address has changed: it is
//! time to dial beside the connection, which costs nothing if that recovers. A side that is heard and answers nothing for
//! [`RESPONSE_TIMEOUT`] is hung, or hears us no longer: the connection is made anew.
//!
//! **Invariants**
//! - I1  links open anew after five seconds, and that is answered by whoever works: a topic in trouble never costs the connection.

use std::sync::Mutex;
use std::sync::PoisonError;
use std::time::Duration;
use tokio::time::Instant;
use wire::region::RegionFrame;

/// How often a connection is looked at.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// After so many looks in a row at which nothing new had come, it is silent.
const SILENT_CHECKS: u32 = 6;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Since when something of links is unanswered.
#[derive(Debug, Default)]
pub(crate) struct ResponseTimer(Mutex<Option<Instant>>);

impl ResponseTimer {
    /// A frame of a link leaves.
    pub(crate) fn record_sent(&self, now: Instant, frame: &RegionFrame) {
        let mut since = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match frame {
            RegionFrame::Open { .. } | RegionFrame::OpenBackfill { .. } | RegionFrame::Entry { .. } => {
                since.get_or_insert(now);
            }
            // What was sent before on this link is answered no more, and links that wait ask again soon.
            RegionFrame::Close { .. } => *since = None,
            _ => (),
        }
    }

    /// A frame came. Only what the peer itself is asked counts as a question, but every answer shows that it works.
    pub(crate) fn record_received(&self, frame: &RegionFrame) {
        let frame = if let RegionFrame::Relay { frame, .. } = frame { frame } else { frame };
        // I1: a link that opens anew is such a question.
        if let RegionFrame::Opened { .. }
        | RegionFrame::Refused { .. }
        | RegionFrame::Ack { .. }
        | RegionFrame::Rewind { .. } = frame
        {
            *self.0.lock().unwrap_or_else(PoisonError::into_inner) = None;
        }
    }

    /// For how long nothing was answered, once that is too long.
    pub(crate) fn is_hung(&self, now: Instant) -> Option<Duration> {
        let since = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        since.map(|since| now.duration_since(since)).filter(|waited| *waited >= RESPONSE_TIMEOUT)
    }
}

/// Whether something comes, by a count that grows with all that does. Looks are counted and not time: what a process slept
/// through is no silence.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SilenceDetector {
    count: u64,
    idle_checks: u32,
}

impl SilenceDetector {
    pub(crate) fn sample(&mut self, count: u64) {
        *self = if count == self.count {
            Self { idle_checks: self.idle_checks + 1, ..*self }
        } else {
            Self { count, idle_checks: 0 }
        };
    }

    pub(crate) fn is_silent(self) -> bool {
        self.idle_checks >= SILENT_CHECKS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Position;

    #[test]
    fn one_response_resets_the_timer_which_runs_from_the_first_request() {
        let (timer, start) = (ResponseTimer::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        let open = RegionFrame::Open { link: 1, topic: base::TopicName::parse("persistent://a/b/c").unwrap() };
        timer.record_sent(start, &open);
        timer.record_sent(after(6), &open);
        assert_eq!((timer.is_hung(after(9)), timer.is_hung(after(11))), (None, Some(Duration::from_secs(11))));
        timer.record_received(&RegionFrame::Policy {
            key: String::new(),
            version: 1,
            writer: base::RegionId(1),
            value: None,
        });
        assert!(timer.is_hung(after(11)).is_some(), "a policy answers nothing");
        timer.record_received(&RegionFrame::Ack { link: 1, position: Position::EARLIEST, credit_bytes: 1 });
        assert_eq!(timer.is_hung(after(60)), None);
        timer.record_sent(after(60), &open);
        timer.record_sent(after(61), &RegionFrame::Close { link: 1, reason: String::new() });
        assert_eq!(timer.is_hung(after(90)), None, "nobody answers on a closed link");
    }

    #[test]
    fn a_connection_is_silent_after_consecutive_idle_checks() {
        let mut detector = SilenceDetector::default();
        detector.sample(7);
        (1..SILENT_CHECKS).for_each(|_| detector.sample(7));
        assert!(!detector.is_silent());
        detector.sample(7);
        assert!(detector.is_silent());
        detector.sample(8);
        assert!(!detector.is_silent());
    }
}
