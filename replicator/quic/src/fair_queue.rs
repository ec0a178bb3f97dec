//! Whose turn it is, when several want more than there is.
//!
//! **What**  Of those that wait, whoever has been served least goes next. Who comes back begins where those in turn stand: it is
//! served soon, and has saved up nothing. This is deficit round-robin without rounds: a large turn is paid for by all that the
//! others get meanwhile.
//!
//! **Invariants**
//! - I1  of two that wait all the time, neither gets more than the other and its own largest turn.

use std::collections::BTreeSet;

/// The order of those that wait.
#[derive(Debug)]
pub(crate) struct FairQueue<K> {
    waiting: BTreeSet<(u64, K)>,
    /// Where the last one stood that was served.
    virtual_time: u64,
}

impl<K> Default for FairQueue<K> {
    fn default() -> Self {
        Self { waiting: BTreeSet::new(), virtual_time: 0 }
    }
}

impl<K: Copy + Ord> FairQueue<K> {
    /// `key` waits, and `served` is what it was served, as this keeps it.
    pub(crate) fn join(&mut self, key: K, served: &mut u64) {
        *served = (*served).max(self.virtual_time);
        self.waiting.insert((*served, key));
    }

    /// Those that wait, in their order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = K> {
        self.waiting.iter().map(|(_, key)| *key)
    }

    /// Notes that `key` was served `cost` more, and whether it still waits.
    pub(crate) fn charge(&mut self, key: K, served: &mut u64, cost: u64, still_waits: bool) {
        self.waiting.remove(&(*served, key));
        self.virtual_time = self.virtual_time.max(*served);
        *served += cost;
        if still_waits {
            self.waiting.insert((*served, key));
        }
    }

    /// `key` waits no longer.
    pub(crate) fn leave(&mut self, key: K, served: u64) {
        self.waiting.remove(&(served, key));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_backlogged_keys_get_equal_service_regardless_of_cost() {
        let mut queue = FairQueue::default();
        let costs = [1_000, 7, 50_000];
        let mut served = [0; 3];
        for (key, served) in served.iter_mut().enumerate() {
            queue.join(key, served);
        }
        for _ in 0..100_000 {
            let key = queue.iter().next().unwrap();
            queue.charge(key, &mut served[key], costs[key], true);
        }
        let (least, most) = (served.iter().min().unwrap(), served.iter().max().unwrap());
        assert!(most - least <= 50_000, "{served:?}");
    }

    #[test]
    fn a_returning_key_is_next_and_has_no_saved_credit() {
        let mut queue = FairQueue::default();
        let (mut busy, mut quiet) = (0, 0);
        queue.join('b', &mut busy);
        for _ in 0..1_000 {
            queue.charge('b', &mut busy, 100, true);
        }
        queue.join('q', &mut quiet);
        assert_eq!(queue.iter().next(), Some('q'));
        queue.charge('q', &mut quiet, 300, true);
        assert_eq!(queue.iter().next(), Some('b'));
        assert!(quiet > busy && quiet <= busy + 300);
    }
}
