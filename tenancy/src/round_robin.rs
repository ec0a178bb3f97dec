//! Deficit round-robin: who of several payers is served next.
//!
//! **What**  Each payer has a queue and a credit. It is served while it has credit, pays afterwards what that cost, and gets a quantum
//! times its weight in each round. A payer that was away goes before those that were served already, until its first quantum is spent.
//!
//! **Invariants**
//! - I1  what one payer queued is served in that order.
//! - I2  payers that always have more get through in proportion to their weights, up to a quantum and one item each.
//! - I3  a debt outlasts an empty queue while others wait, so that asking one at a time gains nothing.
//!
//! **Not here**  What is shared, and in which unit.
//!
//! **Tests**  `tests/turns.rs`.

use std::collections::{BTreeMap, VecDeque};

/// A debt is at most so many quanta: paying it off takes as many steps.
const DEBT_QUANTA_MAX: i64 = 1_000;

#[derive(Debug)]
struct Queue<T> {
    items: VecDeque<T>,
    /// What it gets in a round.
    weighted_quantum: i64,
    credit: i64,
}

/// Items that wait, by payer.
#[derive(Debug)]
pub struct DeficitRoundRobin<K, T> {
    quantum: i64,
    queues: BTreeMap<K, Queue<T>>,
    fresh: VecDeque<K>,
    served: VecDeque<K>,
    len: usize,
}

impl<K: Copy + Ord, T> DeficitRoundRobin<K, T> {
    /// `quantum` is what a payer of weight 1 may spend in a round.
    pub fn new(quantum: u32) -> Self {
        let quantum = i64::from(quantum.max(1));
        Self { quantum, queues: BTreeMap::new(), fresh: VecDeque::new(), served: VecDeque::new(), len: 0 }
    }

    pub fn push(&mut self, class: K, weight: u32, item: T) {
        let weighted_quantum = self.quantum.saturating_mul(weight.max(1).into());
        let queue = self.queues.entry(class).or_insert_with(|| {
            self.fresh.push_back(class);
            Queue { items: VecDeque::new(), weighted_quantum, credit: weighted_quantum }
        });
        queue.weighted_quantum = weighted_quantum;
        queue.items.push_back(item); // I1
        self.len += 1;
    }

    /// The next item; its payer is to be [charged](Self::charge) before another is taken.
    pub fn pop(&mut self) -> Option<(K, T)> {
        loop {
            let is_fresh = !self.fresh.is_empty();
            let list = if is_fresh { &mut self.fresh } else { &mut self.served };
            let class = *list.front()?;
            let Some(queue) = self.queues.get_mut(&class) else { unreachable!("Turns: who is listed has a queue") };
            let is_in_debt = queue.credit <= 0;
            if is_in_debt {
                queue.credit += queue.weighted_quantum; // I2
            } else if let Some(item) = queue.items.pop_front() {
                self.len -= 1;
                return Some((class, item));
            }
            list.pop_front();
            if is_in_debt || is_fresh {
                self.served.push_back(class); // I3
            } else {
                self.queues.remove(&class);
            }
        }
    }

    pub fn charge(&mut self, class: K, cost: u64) {
        if let Some(queue) = self.queues.get_mut(&class) {
            let credit = queue.credit.saturating_sub_unsigned(cost);
            queue.credit = credit.max(-self.quantum * DEBT_QUANTA_MAX);
        }
    }

    /// Takes from the front of every queue what has waited too long, out of turn.
    pub fn take_overdue(&mut self, is_overdue: impl Fn(&T) -> bool) -> Vec<(K, T)> {
        let mut overdue = Vec::new();
        for (class, queue) in &mut self.queues {
            let count = queue.items.iter().take_while(|item| is_overdue(item)).count();
            overdue.extend(queue.items.drain(..count).map(|item| (*class, item)));
        }
        self.len -= overdue.len();
        overdue
    }

    pub fn has_waiting(&self, class: K) -> bool {
        self.queues.get(&class).is_some_and(|queue| !queue.items.is_empty())
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }
}
