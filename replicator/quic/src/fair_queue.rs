//! Fair queueing by virtual time.
//!
//! The waiting key with the least service goes next. A key that returns starts at the current virtual time: it is served soon,
//! but has no saved credit. This is deficit round robin without rounds: after a large charge, the other keys catch up first.
//!
//! **Invariants**
//! - I1  of two keys that always wait, neither gets more than the other plus its own largest charge.

use std::collections::BTreeSet;

/// The waiting keys, ordered by service received.
#[derive(Debug)]
pub(crate) struct FairQueue<K> {
    waiting: BTreeSet<(u64, K)>,
    /// The service counter of the key that was served last.
    virtual_time: u64,
}

impl<K> Default for FairQueue<K> {
    fn default() -> Self {
        Self { waiting: BTreeSet::new(), virtual_time: 0 }
    }
}

impl<K: Copy + Ord> FairQueue<K> {
    /// Adds `key`; `served` is its service counter, which this queue updates.
    pub(crate) fn join(&mut self, key: K, served: &mut u64) {
        *served = (*served).max(self.virtual_time);
        self.waiting.insert((*served, key));
    }

    /// The waiting keys, next first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = K> {
        self.waiting.iter().map(|(_, key)| *key)
    }

    /// Charges `cost` to `key`, and removes it unless it still waits.
    pub(crate) fn charge(&mut self, key: K, served: &mut u64, cost: u64, still_waits: bool) {
        self.waiting.remove(&(*served, key));
        self.virtual_time = self.virtual_time.max(*served);
        *served += cost;
        if still_waits {
            self.waiting.insert((*served, key));
        }
    }

    /// Removes `key`.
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
        let least = served.iter().min().unwrap();
        let most = served.iter().max().unwrap();
        assert!(most - least <= 50_000, "{served:?}");
    }

    #[test]
    fn a_returning_key_is_next_and_has_no_saved_credit() {
        let mut queue = FairQueue::default();
        let mut busy = 0;
        let mut quiet = 0;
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
