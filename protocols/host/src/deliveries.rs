//! Counts the deliveries to a service's clients, and paces them to the dispatch rates that they share: those of the namespace, the
//! tenant, the resource group and the node.
//!
//! The broker neither bills nor charges the host's reads to these rates, because a read may lead to any number of deliveries. The
//! host's own limiter keeps the rate smooth. The broker's limiters also count other protocols, namespaces and nodes, so the host
//! waits for their debt too.
//!
//! **Invariants**
//! - I1  no client is admitted while a rate is in debt, however many clients there are.
//! - I2  while clients wait, only those with a turn are admitted. Turns go to the clients whose last delivery is oldest.
//! - I3  a client that was refused gets a turn.
//! - I4  a message that an older owner has billed when the host read it is not billed again.

use api::hosted::HostRequest;
use api::usage::Amount;
use base::Mono;
use service::ClientId;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::{Rate, RateLimiter};

/// A shorter wait is not worth a wake-up.
pub(crate) const WAIT_MIN: Duration = Duration::from_millis(2);
/// Bounds the work of one round of turns.
const TURNS_MAX: usize = 1_024;

#[derive(Default)]
pub(crate) struct DeliveryMeter {
    /// `None` without a rate.
    limiter: Option<RateLimiter>,
    /// Set while a rate is in debt.
    paused_until: Option<Mono>,
    /// The number of each client's last delivery under a rate.
    last_deliveries: BTreeMap<ClientId, u64>,
    deliveries: u64,
    /// By last delivery. A service asks through a shared reference, and the refusal itself queues the client (I3).
    waiting: RefCell<BTreeSet<(u64, ClientId)>>,
    /// The clients that have got a turn since the last pause.
    turns: BTreeSet<ClientId>,
    unreported: Amount,
    /// A client was refused since the last report.
    was_throttled: Cell<bool>,
}

impl DeliveryMeter {
    /// Shortens the pause to what the new rate requires.
    pub(crate) fn set_rate(&mut self, now: Mono, rate: Rate) {
        self.paused_until = None;
        if rate.is_none() {
            self.limiter = None;
            return;
        }
        let limiter = self.limiter.get_or_insert_with(|| RateLimiter::new(now, rate));
        limiter.reconfigure(now, rate);
        let until = limiter.wait_until(now);
        self.pause(now, until);
    }

    /// A rate is in debt until this time.
    pub(crate) fn pause(&mut self, now: Mono, until: Mono) {
        if until >= now + WAIT_MIN {
            self.paused_until = self.paused_until.max(Some(until));
            self.turns.clear();
        }
    }

    pub(crate) fn paused_until(&self) -> Option<Mono> {
        self.paused_until
    }

    /// I1, I2
    pub(crate) fn must_wait(&self, id: ClientId) -> bool {
        let others_wait = !self.waiting.borrow().is_empty();
        self.paused_until.is_some() || (others_wait && !self.turns.contains(&id))
    }

    /// Whether the client may get a message now. If not, [`Self::take_turns`] returns it later.
    pub(crate) fn admit(&self, id: ClientId) -> bool {
        if !self.must_wait(id) {
            return true;
        }
        self.waiting.borrow_mut().insert(self.place_of(id));
        self.was_throttled.set(true);
        false
    }

    /// Whether a rate is in debt, or any client waits or has just got its turn.
    pub(crate) fn is_throttling(&self) -> bool {
        self.paused_until.is_some() || !self.waiting.borrow().is_empty() || !self.turns.is_empty()
    }

    fn place_of(&self, id: ClientId) -> (u64, ClientId) {
        (self.last_deliveries.get(&id).copied().unwrap_or(0), id)
    }

    pub(crate) fn charge(&mut self, now: Mono, id: ClientId, bytes: u64) {
        self.unreported += Amount(1, bytes);
        let Some(limiter) = &mut self.limiter else { return };
        let until = limiter.charge(now, 1, bytes);
        self.pause(now, until);

        // A request that was admitted earlier may complete while its client waits.
        let place = self.place_of(id);
        let was_waiting = self.waiting.get_mut().remove(&place);
        self.deliveries += 1;
        self.last_deliveries.insert(id, self.deliveries);
        if was_waiting {
            self.waiting.get_mut().insert((self.deliveries, id)); // I3
        }
    }

    /// A new client counts as just served, so that reconnecting gains no turn.
    pub(crate) fn add(&mut self, id: ClientId) {
        if self.limiter.is_some() {
            self.last_deliveries.insert(id, self.deliveries);
        }
    }

    pub(crate) fn remove(&mut self, id: ClientId) {
        let place = self.place_of(id);
        self.waiting.get_mut().remove(&place);
        self.turns.remove(&id);
        self.last_deliveries.remove(&id);
    }

    /// The clients to wake now. The first round after a pause has one, and the rounds double until the rate is used up again.
    pub(crate) fn take_turns(&mut self, now: Mono) -> Vec<ClientId> {
        self.paused_until.take_if(|until| *until <= now);
        let waiting = self.waiting.get_mut();
        if waiting.is_empty() {
            self.turns.clear();
        }
        if self.paused_until.is_some() {
            return Vec::new();
        }
        let count = TURNS_MAX.min(self.turns.len() + 1);
        let woken: Vec<_> = std::iter::from_fn(|| waiting.pop_first()).take(count).map(|(_, id)| id).collect();
        self.turns.extend(&woken);
        woken
    }

    /// When to call [`Self::take_turns`].
    pub(crate) fn next_deadline(&self, now: Mono) -> Option<Mono> {
        let has_waiters = !self.waiting.borrow().is_empty();
        has_waiters.then(|| self.paused_until.unwrap_or(now))
    }

    /// The report of the deliveries since the last call, without those that `prepaid` covers (I4).
    pub(crate) fn take_charge(&mut self, prepaid: &mut Amount) -> Option<HostRequest> {
        let delivered = std::mem::take(&mut self.unreported);
        let covered = Amount(delivered.0.min(prepaid.0), delivered.1.min(prepaid.1));
        *prepaid = *prepaid - covered;
        let amount = delivered - covered;
        if amount == Amount::default() {
            return None;
        }
        let was_throttled = self.was_throttled.take();
        Some(HostRequest::ChargeDeliveries { amount, was_throttled })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Mono = Mono(0);
    const SECOND: Duration = Duration::from_secs(1);

    fn limited(messages_per_s: u64) -> DeliveryMeter {
        let mut meter = DeliveryMeter::default();
        meter.set_rate(START, Rate::messages_per_s(messages_per_s));
        meter
    }

    /// Serves clients with these backlogs until all are empty. Returns the time and the client of each delivery.
    fn drain(meter: &mut DeliveryMeter, mut backlogs: Vec<u64>) -> Vec<(Mono, u64)> {
        let mut now = START;
        let mut woken: Vec<_> = (0..backlogs.len() as u64).map(ClientId).collect();
        let mut delivered = Vec::new();
        loop {
            for id in woken {
                let backlog = &mut backlogs[id.0 as usize];
                while *backlog > 0 && meter.admit(id) {
                    *backlog -= 1;
                    meter.charge(now, id, 10);
                    delivered.push((now, id.0));
                }
            }
            let Some(deadline) = meter.next_deadline(now) else { return delivered };
            now = deadline;
            woken = meter.take_turns(now);
        }
    }

    #[test]
    fn i1_many_clients_get_no_more_than_the_rate() {
        for rate in [10, 10_000] {
            let delivered = drain(&mut limited(rate), vec![1; 3 * rate as usize]);
            assert_eq!(delivered.len() as u64, 3 * rate, "DeliveryMeter I3");
            let in_first_second = delivered.iter().filter(|(at, _)| *at < START + SECOND).count() as u64;
            assert!((rate..=rate + rate / 100).contains(&in_first_second), "{in_first_second} at {rate}");
        }
    }

    #[test]
    fn i2_a_long_backlog_does_not_delay_a_short_one() {
        let delivered = drain(&mut limited(10), vec![4, 2, 1]);
        let clients: Vec<_> = delivered.into_iter().map(|(_, id)| id).collect();
        assert_eq!(clients, [0, 1, 2, 0, 1, 0, 0]);
    }

    #[test]
    fn i2_a_client_that_has_not_waited_does_not_take_the_turn_of_another_client() {
        let mut meter = limited(1);
        meter.charge(START, ClientId(1), 10);
        assert_eq!([1, 2].map(|id| meter.admit(ClientId(id))), [false, false]);
        assert_eq!(meter.take_turns(START + SECOND), [ClientId(2)]);
        assert_eq!([3, 2].map(|id| meter.admit(ClientId(id))), [false, true]);
    }

    #[test]
    fn i2_a_new_connection_waits_behind_the_clients_that_were_served_earlier() {
        let mut meter = limited(1);
        meter.charge(START, ClientId(1), 10);
        meter.charge(START, ClientId(2), 10);
        meter.remove(ClientId(2));
        meter.add(ClientId(3));
        assert_eq!([3, 1].map(|id| meter.admit(ClientId(id))), [false, false]);
        assert_eq!(meter.take_turns(START + 2 * SECOND), [ClientId(1)]);
    }

    #[test]
    fn throttling_lasts_from_a_delivery_through_the_next_turn() {
        let mut meter = limited(1);
        meter.charge(START, ClientId(1), 10);
        assert!(meter.is_throttling(), "also while the client's socket is full, and it asks for nothing");
        assert!(!meter.admit(ClientId(1)));
        assert_eq!(meter.take_turns(START + SECOND), [ClientId(1)]);
        assert!(meter.is_throttling());
        assert!(meter.take_turns(START + SECOND).is_empty());
        assert!(!meter.is_throttling());
    }

    #[test]
    fn traffic_elsewhere_lengthens_a_pause_and_a_lifted_rate_ends_it() {
        let mut meter = limited(10);
        meter.charge(START, ClientId(1), 10);
        meter.pause(START, START + 60 * SECOND);
        assert_eq!([1, 2].map(|id| meter.admit(ClientId(id))), [false, false]);
        assert_eq!(meter.next_deadline(START), Some(START + 60 * SECOND));
        meter.remove(ClientId(2));
        meter.set_rate(START, Rate::NONE);
        assert_eq!(meter.take_turns(START), [ClientId(1)]);
        assert_eq!(meter.next_deadline(START), None);
    }

    #[test]
    fn deliveries_without_a_rate_are_reported_once() {
        let mut meter = DeliveryMeter::default();
        drain(&mut meter, vec![2, 1]);
        let charge = meter.take_charge(&mut Amount::default());
        assert!(matches!(charge, Some(HostRequest::ChargeDeliveries { amount: Amount(3, 30), was_throttled: false })));
        assert!(meter.take_charge(&mut Amount::default()).is_none());
    }
}
