//! The one place that reads the clock.
//!
//! The wall time is the system clock's, unless that departs from the time that the region's nodes agree on (`clock_sync`).

use base::{Mono, Now};
use std::pin::Pin;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use tokio::time::Sleep;

/// A larger step of the system clock is not followed until other nodes confirm it.
pub(crate) const STEP_MAX_MS: u64 = 500;
const UNSET: i64 = i64::MIN;

/// A wall clock is described by its *epoch*: its Unix time in milliseconds at this clock's start. That is constant until it steps.
static PROCESS: LazyLock<Clock> = LazyLock::new(Clock::start);
/// Process-wide, like the system clock that it overrides.
static REGION_EPOCH: AtomicI64 = AtomicI64::new(UNSET);

/// Monotonic milliseconds; adding an epoch gives a wall time.
pub(crate) fn uptime_ms() -> i64 {
    millis(PROCESS.start.elapsed())
}

#[expect(clippy::disallowed_methods, reason = "the one place that reads the wall clock")]
pub(crate) fn system_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, millis)
}

/// `None` while there is no other node's clock to compare with.
pub(crate) fn region_epoch() -> Option<i64> {
    Some(REGION_EPOCH.load(Ordering::Relaxed)).filter(|epoch| *epoch != UNSET)
}

pub(crate) fn set_region_epoch(epoch: Option<i64>) {
    REGION_EPOCH.store(epoch.unwrap_or(UNSET), Ordering::Relaxed);
}

fn millis(duration: std::time::Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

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

    pub(crate) fn now(&self) -> Now {
        let instant = Self::start().start;
        let system = system_ms();
        let mono = u64::try_from(instant.duration_since(self.start).as_nanos()).unwrap_or(u64::MAX);
        let region = region_epoch().map(|epoch| epoch.saturating_add(millis(instant.duration_since(PROCESS.start))));
        let wall_ms = region.filter(|region| region.abs_diff(system) > STEP_MAX_MS).unwrap_or(system);
        Now { mono: Mono(mono), wall_ms: u64::try_from(wall_ms).unwrap_or(0) }
    }

    /// The monotonic part of [`Self::now`], which reads one clock instead of two.
    pub(crate) fn mono(&self) -> Mono {
        Mono(u64::try_from(Self::start().start.duration_since(self.start).as_nanos()).unwrap_or(u64::MAX))
    }

    /// The instant of a deadline, for timers.
    pub(crate) fn instant(&self, at: Mono) -> tokio::time::Instant {
        tokio::time::Instant::from_std(self.start + std::time::Duration::from_nanos(at.0.min(u64::MAX / 4)))
    }

    /// Sleeps until the deadline, or forever without one.
    pub(crate) async fn sleep_until(&self, at: Option<Mono>) {
        match at {
            Some(at) => tokio::time::sleep_until(self.instant(at)).await,
            None => std::future::pending().await,
        }
    }
}

/// A timer for deadlines that change with every message. A reset wakes the timer thread, so it only moves earlier.
pub(crate) struct DeadlineTimer {
    clock: Clock,
    timer: Pin<Box<Sleep>>,
    armed_for: Option<Mono>,
}

impl DeadlineTimer {
    pub(crate) fn new(clock: Clock) -> Self {
        Self { clock, timer: Box::pin(tokio::time::sleep_until(clock.instant(Mono::MAX))), armed_for: None }
    }

    /// Completes at the deadline, or at an earlier one from a previous call. Cancel-safe.
    pub(crate) async fn wait(&mut self, deadline: Option<Mono>) {
        let Some(at) = deadline else { return std::future::pending().await };
        if self.armed_for.is_none_or(|set| at < set) {
            self.timer.as_mut().reset(self.clock.instant(at));
            self.armed_for = Some(at);
        }
        self.timer.as_mut().await;
        self.armed_for = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use std::time::Duration;

    #[tokio::test]
    async fn the_timer_fires_once_at_the_earliest_deadline() {
        let clock = Clock::start();
        let mut timer = DeadlineTimer::new(clock);
        let soon = Mono(5_000_000);
        let late = Mono(0) + Duration::from_secs(3600);
        assert_eq!(timer.wait(Some(late)).now_or_never(), None);
        tokio::time::timeout(Duration::from_secs(60), timer.wait(Some(soon))).await.unwrap();
        assert!(clock.now().mono >= soon);
        assert_eq!([None, Some(late)].map(|deadline| timer.wait(deadline).now_or_never()), [None, None]);
    }
}
