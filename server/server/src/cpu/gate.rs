//! The queue in which the heavy tenants of one thread pool take turns, by deficit round-robin.
//!
//! A tenant is *heavy* while its expensive steps use more than a quarter of a thread. Other tenants never wait here.

use base::Mono;
use context::scheduling::{SchedulingClass, Share};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tenancy::DeficitRoundRobin;
use tokio::sync::oneshot;

/// Tasks yield before this, unless a single piece of work takes longer.
const EXPENSIVE: Duration = Duration::from_millis(2);
/// An expensive step is paid off after this many times its length.
const DEBT_FACTOR: u32 = 4;
const HEAVY_DEBT: Duration = Duration::from_millis(200);
const DEBT_MAX: Duration = Duration::from_secs(2);
const QUANTUM_NS: u32 = 1_000_000;

pub(super) type Ticket = oneshot::Receiver<Turn>;

/// The permission to run one step. Dropping it starts the next.
#[derive(Debug)]
pub(super) struct Turn(Option<Arc<Gate>>);

impl Drop for Turn {
    fn drop(&mut self) {
        if let Some(gate) = self.0.take() {
            gate.pass_on();
        }
    }
}

#[derive(Debug)]
struct State {
    paid_at: BTreeMap<SchedulingClass, Mono>,
    waiting: DeficitRoundRobin<SchedulingClass, oneshot::Sender<Turn>>,
    turns: usize,
}

impl Default for State {
    fn default() -> Self {
        Self { paid_at: BTreeMap::new(), waiting: DeficitRoundRobin::new(QUANTUM_NS), turns: 0 }
    }
}

#[derive(Debug, Default)]
pub(super) struct Gate {
    state: Mutex<State>,
    is_engaged: AtomicBool,
}

impl Gate {
    /// False if no tenant is heavy. Takes no lock.
    pub(super) fn is_engaged(&self) -> bool {
        self.is_engaged.load(Ordering::Relaxed)
    }

    /// `None` unless the tenant is heavy.
    pub(super) fn enter(self: &Arc<Self>, now: Mono, share: Share, turns_max: usize) -> Option<Ticket> {
        let mut state = self.lock();
        let is_heavy = |paid_at: &Mono| *paid_at > now + HEAVY_DEBT;
        if !state.paid_at.get(&share.class).is_some_and(is_heavy) && !state.waiting.has_waiting(share.class) {
            self.is_engaged.store(state.turns > 0 || state.paid_at.values().any(is_heavy), Ordering::Relaxed);
            return None;
        }
        let (sender, ticket) = oneshot::channel();
        state.waiting.push(share.class, share.weight, sender);
        if state.turns < turns_max {
            state.turns += 1;
            drop(state);
            self.pass_on();
        }
        Some(ticket)
    }

    /// Charges a step, and then ends its turn if it had one.
    pub(super) fn charge(&self, start: Mono, class: SchedulingClass, used: Duration, turn: Option<Turn>) {
        if used >= EXPENSIVE {
            let mut state = self.lock();
            state.paid_at.retain(|_, paid_at| *paid_at > start);
            let paid_at = state.paid_at.entry(class).or_insert(start);
            *paid_at = (*paid_at + used * DEBT_FACTOR).min(start + used + DEBT_MAX);
            self.is_engaged.fetch_or(*paid_at > start + HEAVY_DEBT, Ordering::Relaxed);
        }
        if turn.is_some() {
            self.lock().waiting.charge(class, u64::try_from(used.as_nanos()).unwrap_or(u64::MAX));
        }
    }

    /// Gives a turn that is already counted to the next step that still waits.
    fn pass_on(self: &Arc<Self>) {
        loop {
            let mut state = self.lock();
            let Some((_, next)) = state.waiting.pop() else {
                state.turns -= 1;
                return;
            };
            drop(state);
            let Err(mut unused) = next.send(Turn(Some(Arc::clone(self)))) else { return };
            unused.0.take();
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Mono = Mono(0);

    /// Its class is its weight.
    fn share(weight: u32) -> Share {
        Share { class: SchedulingClass(weight.into()), weight }
    }

    fn with_heavy(weights: &[u32]) -> Arc<Gate> {
        let gate = Arc::<Gate>::default();
        weights.iter().for_each(|weight| gate.charge(NOW, share(*weight).class, HEAVY_DEBT, None));
        gate
    }

    #[test]
    fn only_a_heavy_tenant_waits_and_a_cancelled_step_keeps_no_turn() {
        let gate = with_heavy(&[1]);
        (0..10_000).for_each(|_| gate.charge(NOW, share(2).class, EXPENSIVE / 2, None));
        let [first, second, mut third] = [(); 3].map(|()| gate.enter(NOW, share(1), 1).unwrap());
        assert!(gate.enter(NOW, share(2), 1).is_none() && gate.is_engaged() && third.try_recv().is_err());
        drop((second, first));
        drop(third.try_recv().unwrap());
        assert!(gate.enter(NOW + DEBT_MAX, share(1), 1).is_none() && !gate.is_engaged());
    }

    #[test]
    fn heavy_tenants_share_by_weight_and_not_by_their_number_of_tasks() {
        let gate = with_heavy(&[1, 3]);
        let weights = [1; 500].into_iter().chain([3; 100]);
        let mut waiting: Vec<_> = weights.map(|weight| (weight, gate.enter(NOW, share(weight), 1).unwrap())).collect();
        let mut steps = [0_u32; 4];
        for _ in 0..80 {
            let next = waiting.iter_mut().find_map(|(weight, ticket)| Some((*weight, ticket.try_recv().ok()?)));
            let (weight, turn) = next.unwrap();
            gate.charge(NOW, share(weight).class, Duration::from_millis(30), Some(turn));
            steps[weight as usize] += 1;
        }
        assert!(steps[3].abs_diff(60) <= 1, "{steps:?}");
    }
}
