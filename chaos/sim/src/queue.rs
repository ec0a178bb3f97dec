//! The event queue, ordered by time, then by scheduling order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Nanoseconds of simulated time since the start of a run.
pub type Time = u64;

/// One millisecond.
pub const MS: Time = 1_000_000;
/// One second.
pub const SECOND: Time = 1000 * MS;

/// Future events. They stay in their slots: only their instants are sorted.
#[derive(Debug)]
pub struct Queue<E> {
    /// Instant, sequence number, slot.
    due: BinaryHeap<Reverse<(Time, u64, usize)>>,
    events: Vec<Option<E>>,
    free: Vec<usize>,
    planned: u64,
}

impl<E> Default for Queue<E> {
    fn default() -> Self {
        Self { due: BinaryHeap::new(), events: Vec::new(), free: Vec::new(), planned: 0 }
    }
}

impl<E> Queue<E> {
    /// Schedules `event` for the instant `at`; events of the same instant run in scheduling order.
    pub fn schedule(&mut self, at: Time, event: E) {
        self.planned += 1;
        let slot = self.free.pop().unwrap_or(self.events.len());
        match self.events.get_mut(slot) {
            Some(empty) => *empty = Some(event),
            None => self.events.push(Some(event)),
        }
        self.due.push(Reverse((at, self.planned, slot)));
    }

    /// The next event and its instant.
    pub fn pop(&mut self) -> Option<(Time, E)> {
        let Reverse((at, _, slot)) = self.due.pop()?;
        self.free.push(slot);
        Some((at, self.events.get_mut(slot)?.take()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_of_one_instant_happen_in_the_order_of_planning() {
        let mut queue = Queue::default();
        for (at, name) in [(5, "c"), (3, "a"), (3, "b")] {
            queue.schedule(at, name);
        }
        let order: Vec<_> = std::iter::from_fn(|| queue.pop()).collect();
        assert_eq!(order, [(3, "a"), (3, "b"), (5, "c")]);
    }
}
