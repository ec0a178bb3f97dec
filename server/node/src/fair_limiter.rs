//! A weighted fair concurrency limiter for topics' requests to FIFO resources: disk reads and the metadata store.
//!
//! Only a window of requests is in flight. The rest wait here, and tenants are served by weighted round robin.
//!
//! **Invariants**
//! - I1  a tenant with nothing in flight never waits.
//! - I2  no request waits much longer than `wait_max`, which is below the requesters' timeouts. A request without a response in
//!   that time no longer counts against the window.
//! - I3  `cost` and `by_class` are the sums of the requests in flight.
//!
//! **Out of scope**  A request's scheduling class, and whether several tenants are active (`context::scheduling`).

use base::{Mono, RequestId};
use context::scheduling::{SchedulingClass, Share};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::DeficitRoundRobin;

/// A request and its cost in the window.
#[derive(Debug)]
pub(crate) struct Ticket<T> {
    pub id: RequestId,
    pub cost: u64,
    pub since: Mono,
    pub request: T,
}

#[derive(Debug)]
pub(crate) struct FairLimiter<T> {
    window: u64,
    wait_max: Duration,
    waiting: DeficitRoundRobin<SchedulingClass, Ticket<T>>,
    in_flight: BTreeMap<RequestId, (SchedulingClass, u64, Mono)>,
    by_class: BTreeMap<SchedulingClass, u64>,
    cost: u64,
    check_at: Mono,
}

impl<T> FairLimiter<T> {
    pub(crate) fn new(window: u64, quantum: u32, wait_max: Duration) -> Self {
        let in_flight = BTreeMap::new();
        let by_class = BTreeMap::new();
        Self {
            window,
            wait_max,
            waiting: DeficitRoundRobin::new(quantum),
            in_flight,
            by_class,
            cost: 0,
            check_at: Mono(0),
        }
    }

    /// Returns the request if it may be sent now; otherwise queues it.
    pub(crate) fn admit(&mut self, Share { class, weight }: Share, ticket: Ticket<T>) -> Option<T> {
        let is_idle = !self.by_class.contains_key(&class) && !self.waiting.has_waiting(class); // I1
        if is_idle || (self.waiting.is_empty() && self.cost < self.window) {
            return Some(self.start(ticket.since, class, ticket));
        }
        if self.waiting.is_empty() {
            self.check_at = ticket.since + self.wait_max / 2;
        }
        self.waiting.push(class, weight, ticket);
        None
    }

    /// Completes a request; unknown ids are ignored.
    pub(crate) fn complete(&mut self, id: RequestId) {
        let Some((class, cost, _)) = self.in_flight.remove(&id) else { return };
        let Some(sum) = self.by_class.get_mut(&class) else {
            panic!("FairLimiter I3: every request in flight is counted")
        };
        *sum -= cost;
        self.cost -= cost;
        if *sum == 0 {
            self.by_class.remove(&class);
        }
    }

    /// The next queued request that may be sent.
    pub(crate) fn next(&mut self, now: Mono) -> Option<T> {
        if self.waiting.is_empty() || self.cost >= self.window {
            return None;
        }
        let (class, ticket) = self.waiting.pop()?;
        self.waiting.charge(class, ticket.cost);
        Some(self.start(now, class, ticket))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        (!self.waiting.is_empty()).then_some(self.check_at)
    }

    /// The overdue requests, which are sent regardless of the window (I2).
    pub(crate) fn on_deadline(&mut self, now: Mono) -> Vec<T> {
        if self.next_deadline().is_none_or(|at| at > now) {
            return Vec::new();
        }
        self.check_at = now + self.wait_max / 2;
        let wait_max = self.wait_max;
        let lost = self.in_flight.iter().filter(|(_, (.., since))| *since + wait_max <= now).map(|(id, _)| *id);
        lost.collect::<Vec<_>>().into_iter().for_each(|id| self.complete(id));
        let overdue = self.waiting.take_overdue(|ticket| ticket.since + wait_max <= now);
        overdue.into_iter().map(|(class, ticket)| self.start(now, class, ticket)).collect()
    }

    fn start(&mut self, now: Mono, class: SchedulingClass, Ticket { id, cost, request, .. }: Ticket<T>) -> T {
        self.complete(id); // A retry on another replica reuses the id.
        let cost = cost.max(1);
        self.in_flight.insert(id, (class, cost, now));
        *self.by_class.entry(class).or_default() += cost;
        self.cost += cost;
        request
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::OwnerId;

    const WAIT_MAX: Duration = Duration::from_millis(100);
    const NOISY: Share = Share { class: SchedulingClass::UNASSIGNED, weight: 1 };
    const HEAVY: Share = Share { class: SchedulingClass::ADMIN, weight: 3 };

    fn id(number: u64) -> RequestId {
        RequestId::new(OwnerId(1), number)
    }

    /// Returns the requests that were admitted at once.
    fn admit(limiter: &mut FairLimiter<u64>, share: Share, numbers: std::ops::Range<u64>) -> Vec<u64> {
        let ticket = |number| Ticket { id: id(number), cost: 1, since: Mono(0), request: number };
        numbers.filter_map(|number| limiter.admit(share, ticket(number))).collect()
    }

    #[test]
    fn a_flood_fills_the_window_another_tenant_passes_it_and_then_they_go_by_weight() {
        let mut limiter = FairLimiter::new(4, 1, WAIT_MAX);
        let mut in_flight = admit(&mut limiter, NOISY, 0..500);
        assert_eq!(in_flight, [0, 1, 2, 3]);
        assert_eq!(admit(&mut limiter, HEAVY, 1_000..1_500), [1_000], "FairLimiter I1");
        limiter.complete(id(1_000));
        for answered in 0..400 {
            limiter.complete(id(in_flight[answered]));
            in_flight.extend(limiter.next(Mono(0)));
            assert_eq!(limiter.next(Mono(0)), None);
        }
        assert_eq!(in_flight[4..].iter().filter(|number| **number >= 1_000).count(), 300);
    }

    #[test]
    fn without_responses_all_requests_start_after_the_maximum_wait() {
        let mut limiter = FairLimiter::new(2, 1, WAIT_MAX);
        admit(&mut limiter, NOISY, 0..5);
        let mut started = Vec::new();
        while let Some(at) = limiter.next_deadline() {
            assert!(at <= Mono(0) + WAIT_MAX, "FairLimiter I2");
            started.extend(limiter.on_deadline(at));
        }
        assert_eq!(started, [2, 3, 4]);
    }
}
