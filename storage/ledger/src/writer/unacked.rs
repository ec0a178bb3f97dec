//! The confirmed entries that one bookie of the ensemble has not acknowledged.
//!
//! Stored as runs of entries. A slow bookie's run slides forward, a dead bookie's run grows at its end, and a lost add leaves a
//! separate run behind.
//!
//! **Invariants**
//! - I1  no acknowledged entry is in a run: its replica may be part of the ack quorum and must stay in the metadata.
//! - I2  at most [`RUNS_MAX`] runs are kept. Further ones are dropped; only a check of the bookies finds them.

use base::EntryId;
use std::collections::VecDeque;

const RUNS_MAX: usize = 64;

/// Runs in ascending order, each with its first and last entry.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct UnackedRuns {
    runs: VecDeque<(EntryId, EntryId)>,
}

impl UnackedRuns {
    /// Adds a confirmed `entry`, which is above all earlier ones. `previous` is this slot's preceding entry in the striping;
    /// entries between the two belong only to other slots.
    pub(super) fn insert(&mut self, previous: EntryId, entry: EntryId) {
        let adjoins = |last: &EntryId| *last >= previous;
        if let Some((_, last)) = self.runs.back_mut().filter(|(_, last)| adjoins(last)) {
            *last = entry;
        } else if self.runs.len() < RUNS_MAX {
            self.runs.push_back((entry, entry)); // I2
        }
        assert!(self.runs.len() <= RUNS_MAX, "UnackedRuns I2: {} runs", self.runs.len());
    }

    /// Removes an acknowledged entry.
    pub(super) fn remove(&mut self, entry: EntryId) {
        let index = self.runs.partition_point(|(_, last)| *last < entry);
        let Some((first, last)) = self.runs.get(index).copied().filter(|(first, _)| *first <= entry) else { return };
        match (first == entry, last == entry) {
            (true, true) => drop(self.runs.remove(index)),
            (true, false) => self.runs[index].0 = entry.next(),
            (false, true) => self.runs[index].1 = entry.previous(),
            (false, false) => {
                self.runs[index].1 = entry.previous();
                self.runs.insert(index + 1, (entry.next(), last));
                self.runs.truncate(RUNS_MAX);
            }
        }
        let named = self.runs.iter().any(|(first, last)| (*first..=*last).contains(&entry));
        assert!(!named, "UnackedRuns I1: {entry} was acked");
    }

    pub(super) fn runs(&self) -> impl Iterator<Item = (EntryId, EntryId)> {
        self.runs.iter().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert_eq, proptest};
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn i1_runs_contain_exactly_the_confirmed_unacked_entries(steps in vec((any::<bool>(), 0..40_i64), 0..90)) {
            let mut unacked = UnackedRuns::default();
            let mut model = BTreeSet::new();
            let mut next = 0;
            for (confirmed, entry) in steps {
                if confirmed {
                    next += 1 + entry % 2;
                    unacked.insert(EntryId(next - 1), EntryId(next));
                    model.insert(next);
                } else {
                    unacked.remove(EntryId(entry));
                    model.remove(&entry);
                }
            }
            let listed: BTreeSet<i64> = unacked.runs().flat_map(|(first, last)| first.0..=last.0).collect();
            prop_assert_eq!(listed, model, "Owed I1");
        }
    }

    #[test]
    fn i2_runs_are_bounded() {
        let mut unacked = UnackedRuns::default();
        (0..1_000).step_by(2).for_each(|entry| unacked.insert(EntryId(entry - 1), EntryId(entry)));
        assert_eq!(unacked.runs().count(), RUNS_MAX, "UnackedRuns I2");
    }

    #[test]
    fn a_striped_slot_has_one_run_for_what_it_missed_in_a_row() {
        let mut unacked = UnackedRuns::default();
        for (previous, entry) in [(-2, 0), (0, 1), (1, 3), (3, 4), (4, 6), (6, 7)] {
            unacked.insert(EntryId(previous), EntryId(entry));
        }
        assert_eq!(unacked.runs().collect::<Vec<_>>(), [(EntryId(0), EntryId(7))]);
    }
}
