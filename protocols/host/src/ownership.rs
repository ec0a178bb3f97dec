//! Holds the input of clients until the broker has confirmed that this host has not been replaced (ADR 0040).
//!
//! A confirmation covers the input that came before its request, and all input for [`LEASE`] after the request. It is renewed
//! early, so that steady traffic never waits.
//!
//! **Invariants**
//! - I1  input that arrives after a pause is not served on the strength of a request from before the pause.
//! - I2  input stays in order.

use base::Mono;
use std::collections::VecDeque;
use std::time::Duration;

/// No node is declared down for its silence sooner than this after a majority has heard from it.
const LEASE: Duration = Duration::from_millis(400);
const RENEW_AFTER: Duration = Duration::from_millis(100);

pub(crate) struct OwnershipGate<T> {
    /// With their times of arrival.
    held: VecDeque<(Mono, T)>,
    /// When the last confirmed request was sent.
    confirmed_at: Option<Mono>,
    /// When the request in flight was sent.
    requested_at: Option<Mono>,
    last_input_at: Option<Mono>,
}

impl<T> Default for OwnershipGate<T> {
    fn default() -> Self {
        Self { held: VecDeque::new(), confirmed_at: None, requested_at: None, last_input_at: None }
    }
}

impl<T> OwnershipGate<T> {
    pub(crate) fn push(&mut self, now: Mono, input: T) {
        self.held.push_back((now, input));
        self.last_input_at = Some(now);
    }

    /// The next input that may be served.
    pub(crate) fn pop(&mut self) -> Option<T> {
        let until = self.confirmed_at? + LEASE;
        self.held.pop_front_if(|(arrived, _)| *arrived < until).map(|(_, input)| input) // I1, I2
    }

    /// All input, for a host that stops.
    pub(crate) fn drain(&mut self) -> impl Iterator<Item = T> {
        self.held.drain(..).map(|(_, input)| input)
    }

    /// Whether a confirmation must be requested now.
    pub(crate) fn take_request(&mut self, now: Mono) -> bool {
        let is_old = |input_at| self.confirmed_at.is_none_or(|confirmed| input_at >= confirmed + RENEW_AFTER);
        let is_due = self.requested_at.is_none() && self.last_input_at.is_some_and(is_old);
        if is_due {
            self.requested_at = Some(now);
        }
        is_due
    }

    pub(crate) fn confirm(&mut self) {
        self.confirmed_at = self.requested_at.take().or(self.confirmed_at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Mono {
        Mono(0) + Duration::from_millis(ms)
    }

    fn served(gate: &mut OwnershipGate<u64>) -> Vec<u64> {
        std::iter::from_fn(|| gate.pop()).collect()
    }

    #[test]
    fn i1_i2_input_after_a_pause_waits_for_a_new_confirmation() {
        let mut gate = OwnershipGate::default();
        gate.push(at(0), 1);
        assert!(gate.take_request(at(0)) && gate.pop().is_none());
        // The process is paused before it reads the confirmation.
        gate.push(at(5_000), 2);
        gate.confirm();
        assert_eq!(served(&mut gate), [1]);
        assert!(gate.take_request(at(5_000)) && !gate.take_request(at(5_001)));
        gate.push(at(5_002), 3);
        gate.confirm();
        assert_eq!(served(&mut gate), [2, 3]);
    }

    #[test]
    fn steady_input_never_waits_and_an_idle_host_sends_no_request() {
        let mut gate = OwnershipGate::default();
        gate.push(at(0), 0);
        gate.take_request(at(0));
        let mut requests = 0;
        for step in 1..=100 {
            gate.confirm();
            gate.push(at(step * 10), step);
            assert_eq!(served(&mut gate).last(), Some(&step));
            requests += u32::from(gate.take_request(at(step * 10)));
        }
        gate.confirm();
        assert_eq!((requests, gate.take_request(at(60_000))), (10, false));
    }
}
