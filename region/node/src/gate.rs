//! Requests of topics on their way to something that serves first come, first served: disks that read, the metadata.
//!
//! **What**  Only a window of them is under way. The others wait here, and tenants take turns by their weights.
//!
//! **Invariants**
//! - I1  a tenant with nothing under way never waits.
//! - I2  nothing waits for much longer than the gate's patience, which is below the time-outs of those who ask. What got no answer in
//!   that time no longer fills the window.
//! - I3  `cost` and `by_payer` are the sums of what is under way.
//!
//! **Not here**  Who pays, and whether several tenants are at work (`broker::payers`).

use base::{Mono, RequestId};
use broker::payers::{Payer, Share};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::Turns;

/// A request, and what it takes of the window.
#[derive(Debug)]
pub(crate) struct Ticket<T> {
    pub id: RequestId,
    pub cost: u64,
    pub since: Mono,
    pub request: T,
}

#[derive(Debug)]
pub(crate) struct Gate<T> {
    window: u64,
    patience: Duration,
    waiting: Turns<Payer, Ticket<T>>,
    under_way: BTreeMap<RequestId, (Payer, u64, Mono)>,
    by_payer: BTreeMap<Payer, u64>,
    cost: u64,
    look_at: Mono,
}

impl<T> Gate<T> {
    pub(crate) fn new(window: u64, quantum: u32, patience: Duration) -> Self {
        let (under_way, by_payer) = (BTreeMap::new(), BTreeMap::new());
        Self { window, patience, waiting: Turns::new(quantum), under_way, by_payer, cost: 0, look_at: Mono(0) }
    }

    /// Gives the request back if it may go now.
    pub(crate) fn enter(&mut self, Share { payer, weight }: Share, ticket: Ticket<T>) -> Option<T> {
        let is_idle = !self.by_payer.contains_key(&payer) && !self.waiting.has_waiting(payer); // I1
        if is_idle || (self.waiting.is_empty() && self.cost < self.window) {
            return Some(self.let_go(ticket.since, payer, ticket));
        }
        if self.waiting.is_empty() {
            self.look_at = ticket.since + self.patience / 2;
        }
        self.waiting.push(payer, weight, ticket);
        None
    }

    /// Something was answered, of this gate or not.
    pub(crate) fn leave(&mut self, id: RequestId) {
        let Some((payer, cost, _)) = self.under_way.remove(&id) else { return };
        let Some(sum) = self.by_payer.get_mut(&payer) else { panic!("Gate I3: what is under way is in the sums") };
        *sum -= cost;
        self.cost -= cost;
        if *sum == 0 {
            self.by_payer.remove(&payer);
        }
    }

    /// The next that may go.
    pub(crate) fn next(&mut self, now: Mono) -> Option<T> {
        if self.waiting.is_empty() || self.cost >= self.window {
            return None;
        }
        let (payer, ticket) = self.waiting.pop()?;
        self.waiting.charge(payer, ticket.cost);
        Some(self.let_go(now, payer, ticket))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        (!self.waiting.is_empty()).then_some(self.look_at)
    }

    /// Those that go out of turn (I2).
    pub(crate) fn on_deadline(&mut self, now: Mono) -> Vec<T> {
        if self.next_deadline().is_none_or(|at| at > now) {
            return Vec::new();
        }
        self.look_at = now + self.patience / 2;
        let patience = self.patience;
        let lost = self.under_way.iter().filter(|(_, (.., since))| *since + patience <= now).map(|(id, _)| *id);
        lost.collect::<Vec<_>>().into_iter().for_each(|id| self.leave(id));
        let overdue = self.waiting.take_overdue(|ticket| ticket.since + patience <= now);
        overdue.into_iter().map(|(payer, ticket)| self.let_go(now, payer, ticket)).collect()
    }

    fn let_go(&mut self, now: Mono, payer: Payer, Ticket { id, cost, request, .. }: Ticket<T>) -> T {
        self.leave(id); // Another copy is asked under the same name.
        let cost = cost.max(1);
        self.under_way.insert(id, (payer, cost, now));
        *self.by_payer.entry(payer).or_default() += cost;
        self.cost += cost;
        request
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::OwnerId;

    const PATIENCE: Duration = Duration::from_millis(100);
    const NOISY: Share = Share { payer: Payer::NOBODY, weight: 1 };
    const HEAVY: Share = Share { payer: Payer::OPERATORS, weight: 3 };

    fn id(number: u64) -> RequestId {
        RequestId::new(OwnerId(1), number)
    }

    /// Those that went at once.
    fn enter(gate: &mut Gate<u64>, share: Share, numbers: std::ops::Range<u64>) -> Vec<u64> {
        let ticket = |number| Ticket { id: id(number), cost: 1, since: Mono(0), request: number };
        numbers.filter_map(|number| gate.enter(share, ticket(number))).collect()
    }

    #[test]
    fn a_flood_fills_the_window_another_tenant_passes_it_and_then_they_go_by_weight() {
        let mut gate = Gate::new(4, 1, PATIENCE);
        let mut under_way = enter(&mut gate, NOISY, 0..500);
        assert_eq!(under_way, [0, 1, 2, 3]);
        assert_eq!(enter(&mut gate, HEAVY, 1_000..1_500), [1_000], "Gate I1");
        gate.leave(id(1_000));
        for answered in 0..400 {
            gate.leave(id(under_way[answered]));
            under_way.extend(gate.next(Mono(0)));
            assert_eq!(gate.next(Mono(0)), None);
        }
        assert_eq!(under_way[4..].iter().filter(|number| **number >= 1_000).count(), 300);
    }

    #[test]
    fn without_answers_everything_goes_when_patience_ends() {
        let mut gate = Gate::new(2, 1, PATIENCE);
        enter(&mut gate, NOISY, 0..5);
        let mut went = Vec::new();
        while let Some(at) = gate.next_deadline() {
            assert!(at <= Mono(0) + PATIENCE, "Gate I2");
            went.extend(gate.on_deadline(at));
        }
        assert_eq!(went, [2, 3, 4]);
    }
}
