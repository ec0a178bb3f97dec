//! Exponential backoff with jitter.

use crate::Error;
use base::Backoff;
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;
use tokio::time::Instant;

const FIRST_PAUSE: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(15);
/// An endpoint that has never responded is more likely mistyped than down.
const FIRST_CONTACT: Duration = Duration::from_secs(6);
/// A request is reported as slow at this failure count.
const REPORTED_FAILURE: u32 = 5;

/// How transient errors are retried.
#[derive(Clone, Copy, Debug)]
pub struct RetryPolicy {
    /// No attempt starts later than this after a request first failed.
    pub duration: Duration,
    /// Called once for a request that keeps failing.
    pub report: fn(&Error),
}

/// The retries of one request.
pub(crate) struct Retries {
    policy: RetryPolicy,
    failures: u32,
    first_failure: Option<Instant>,
}

impl RetryPolicy {
    pub(crate) fn start(self) -> Retries {
        Retries { policy: self, failures: 0, first_failure: None }
    }
}

impl Retries {
    /// The pause before the next attempt, or `None` to give up.
    pub(crate) fn after(&mut self, error: &Error, has_connected: bool) -> Option<Duration> {
        let elapsed = self.first_failure.get_or_insert_with(Instant::now).elapsed();
        self.pause(elapsed, has_connected).filter(|_| error.is_transient()).inspect(|_| {
            if self.failures == REPORTED_FAILURE && has_connected {
                (self.policy.report)(error);
            }
        })
    }

    fn pause(&mut self, elapsed: Duration, has_connected: bool) -> Option<Duration> {
        let limit = if has_connected { self.policy.duration } else { self.policy.duration.min(FIRST_CONTACT) };
        let remaining = limit.checked_sub(elapsed).filter(|remaining| !remaining.is_zero())?;
        let ceiling = Backoff::new(FIRST_PAUSE, PAUSE_MAX).delay(self.failures);
        let percent = 50 + (RandomState::new().hash_one(self.failures) % 51) as u32;
        self.failures += 1;
        Some((ceiling * percent / 100).min(remaining))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pauses(has_connected: bool) -> Vec<Duration> {
        let mut backoff = RetryPolicy { duration: Duration::from_secs(300), report: |_| () }.start();
        let mut pauses = Vec::new();
        while let Some(pause) = backoff.pause(pauses.iter().sum(), has_connected) {
            pauses.push(pause);
        }
        pauses
    }

    #[test]
    fn retries_last_for_minutes_unless_the_endpoint_has_never_responded() {
        let long = pauses(true);
        assert_eq!(long.iter().sum::<Duration>(), Duration::from_secs(300));
        assert!(long.len() < 50 && long[0] <= FIRST_PAUSE && long.iter().all(|pause| *pause <= PAUSE_MAX));
        assert_ne!(long, pauses(true), "the pauses have jitter");
        assert_eq!(pauses(false).iter().sum::<Duration>(), FIRST_CONTACT);
    }
}
