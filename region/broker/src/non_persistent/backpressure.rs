//! How long publishers wait for consumers whose connections are full.
//!
//! **What**  A burst comes faster than any socket takes it. Without a pause most of it would be lost to a consumer that is quick enough
//! for all the rest. So its publisher is not read for a moment; but a consumer that is slow for good slows nobody down.
//!
//! **Invariants**
//! - I6  publishers of a topic wait [`BUDGET_MAX`] in a row at most, and over any longer time a [`REFILL_DIVISOR`]th of it.

use base::Mono;
use std::time::Duration;

/// The most that was saved up.
const BUDGET_MAX: Duration = Duration::from_millis(200);
/// Of the time that passes, this part is added.
const REFILL_DIVISOR: u32 = 20;
/// One pause: many sockets take a megabyte in it.
const PAUSE: Duration = Duration::from_millis(2);

/// What is left of a topic's patience.
#[derive(Debug)]
pub(super) struct WaitBudget {
    left: Duration,
    since: Mono,
}

impl WaitBudget {
    pub(super) fn new(now: Mono) -> Self {
        Self { left: BUDGET_MAX, since: now }
    }

    /// Until when a publisher waits now; `None` when it has waited enough.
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
