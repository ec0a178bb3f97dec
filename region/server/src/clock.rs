//! The one place that reads the clock.

use base::{Mono, Now};
use std::pin::Pin;
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use tokio::time::Sleep;

/// Monotonic time counts from the moment the clock was made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    start: Instant,
}

impl Clock {
    #[expect(clippy::disallowed_methods, reason = "the one place that reads the monotonic clock")]
    pub(crate) fn start() -> Self {
        Self { start: Instant::now() }
    }

    #[expect(clippy::disallowed_methods, reason = "the one place that reads the wall clock")]
    pub(crate) fn now(&self) -> Now {
        let mono = u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX);
        let wall_ms = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis());
        Now { mono: Mono(mono), wall_ms: u64::try_from(wall_ms).unwrap_or(u64::MAX) }
    }

    /// The instant of a deadline, for timers.
    pub(crate) fn instant(&self, at: Mono) -> tokio::time::Instant {
        tokio::time::Instant::from_std(self.start + std::time::Duration::from_nanos(at.0.min(u64::MAX / 4)))
    }

    /// Ends at a deadline; never without one.
    pub(crate) async fn sleep_until(&self, at: Option<Mono>) {
        match at {
            Some(at) => tokio::time::sleep_until(self.instant(at)).await,
            None => std::future::pending().await,
        }
    }
}

/// A timer for deadlines that change with every message. Setting a timer wakes its thread, so it is set only to ring sooner.
pub(crate) struct Alarm {
    clock: Clock,
    timer: Pin<Box<Sleep>>,
    set: Option<Mono>,
}

impl Alarm {
    pub(crate) fn new(clock: Clock) -> Self {
        Self { clock, timer: Box::pin(tokio::time::sleep_until(clock.instant(Mono::MAX))), set: None }
    }

    /// Ends at the deadline, or at one that was asked for before and is earlier. May be cancelled.
    pub(crate) async fn ring_by(&mut self, deadline: Option<Mono>) {
        let Some(at) = deadline else { return std::future::pending().await };
        if self.set.is_none_or(|set| at < set) {
            self.timer.as_mut().reset(self.clock.instant(at));
            self.set = Some(at);
        }
        self.timer.as_mut().await;
        self.set = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use std::time::Duration;

    #[tokio::test]
    async fn an_alarm_rings_by_the_earliest_deadline_that_it_was_given_and_once() {
        let clock = Clock::start();
        let mut alarm = Alarm::new(clock);
        let (soon, late) = (Mono(5_000_000), Mono(0) + Duration::from_secs(3600));
        assert_eq!(alarm.ring_by(Some(late)).now_or_never(), None);
        tokio::time::timeout(Duration::from_secs(60), alarm.ring_by(Some(soon))).await.unwrap();
        assert!(clock.now().mono >= soon);
        assert_eq!([None, Some(late)].map(|deadline| alarm.ring_by(deadline).now_or_never()), [None, None]);
    }
}
