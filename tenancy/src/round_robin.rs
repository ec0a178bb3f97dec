//! Deficit round robin (DRR) across scheduling classes.
//!
//! Each class has a queue and a credit. It is served while it has credit, is charged the cost afterwards, and gains a quantum
//! times its weight each round. A newly active class goes before those already served, until its first quantum is spent.
//!
//! **Invariants**
//! - I1  the items of one class are served in FIFO order.
//! - I2  backlogged classes are served in proportion to their weights, up to one quantum and one item each.
//! - I3  a deficit outlasts an empty queue while others wait, so that submitting one item at a time gains nothing.
//!
//! **Out of scope**  The shared resource and its unit.
//!
//! **Tests**  `tests/round_robin.rs`.

use std::collections::{BTreeMap, VecDeque};

/// Maximum deficit in quanta: paying it off takes as many steps.
const DEBT_QUANTA_MAX: i64 = 1_000;

#[derive(Debug)]
struct Queue<T> {
    items: VecDeque<T>,
    /// Credit gained per round.
    weighted_quantum: i64,
    credit: i64,
}

/// Queued items, by scheduling class.
#[derive(Debug)]
pub struct DeficitRoundRobin<K, T> {
    quantum: i64,
    queues: BTreeMap<K, Queue<T>>,
    fresh: VecDeque<K>,
    served: VecDeque<K>,
    len: usize,
}

impl<K: Copy + Ord, T> DeficitRoundRobin<K, T> {
    /// `quantum` is what a class of weight 1 may spend per round.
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

    /// The next item. Its class must be [charged](Self::charge) before another is taken.
    pub fn pop(&mut self) -> Option<(K, T)> {
        loop {
            let is_fresh = !self.fresh.is_empty();
            let list = if is_fresh { &mut self.fresh } else { &mut self.served };
            let class = *list.front()?;
            let Some(queue) = self.queues.get_mut(&class) else {
                unreachable!("DeficitRoundRobin: a listed class has a queue")
            };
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

    /// Removes the overdue items from the front of every queue, regardless of the schedule.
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
