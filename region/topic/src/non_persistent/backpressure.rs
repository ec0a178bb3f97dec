//! Bounded backpressure on publishers while a consumer's connection is full.
//!
//! A burst arrives faster than any socket drains, so without a pause even a fast consumer would lose most of it. The broker
//! therefore stops reading from the publisher briefly. The budget keeps a permanently slow consumer from slowing publishers down.
//!
//! **Invariants**
//! - I6  a topic's publishers wait at most [`BUDGET_MAX`] at a stretch, and 1/[`REFILL_DIVISOR`] of the time in the long run.

use base::Mono;
use std::time::Duration;

/// The largest budget that can accumulate.
const BUDGET_MAX: Duration = Duration::from_millis(200);
/// The budget refills by the elapsed time divided by this.
const REFILL_DIVISOR: u32 = 20;
/// Length of one pause; many sockets drain a megabyte in this time.
const PAUSE: Duration = Duration::from_millis(2);

/// The remaining time for which a topic's publishers may be paused.
#[derive(Debug)]
pub(super) struct WaitBudget {
    left: Duration,
    since: Mono,
}

impl WaitBudget {
    pub(super) fn new(now: Mono) -> Self {
        Self { left: BUDGET_MAX, since: now }
    }

    /// Returns the end of the next pause; `None` if the budget is used up.
    pub(super) fn take(&mut self, now: Mono) -> Option<Mono> {
        self.left = (self.left + now.since(self.since) / REFILL_DIVISOR).min(BUDGET_MAX); // I6
        self.since = now;
        self.left = self.left.checked_sub(PAUSE)?;
        Some(now + PAUSE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i6_waiting_is_bounded_in_a_row_and_over_time() {
        let mut now = Mono(1);
        let mut budget = WaitBudget::new(now);
        let mut waited = Duration::ZERO;
        let mut first = None;
        while now < Mono(1) + Duration::from_secs(10) {
            match budget.take(now) {
                Some(until) => {
                    waited += until.since(now);
                    now = until;
                }
                None => {
                    first.get_or_insert(waited);
                    now = now + Duration::from_micros(100);
                }
            }
        }
        assert!(first.unwrap() < BUDGET_MAX * 11 / 10, "I6: {first:?}");
        assert!(waited < BUDGET_MAX + Duration::from_secs(10) / REFILL_DIVISOR + PAUSE, "I6: {waited:?}");
    }
}
