//! The IDs of the latest webhooks. They are stored as a ring of positions: `SLOT` has `SEQUENCE ID`.

use crate::framework::Positions;
use std::collections::{BTreeSet, VecDeque};

pub(crate) struct RecentIds {
    capacity: u64,
    next_sequence: u64,
    order: VecDeque<String>,
    ids: BTreeSet<String>,
}

impl RecentIds {
    pub(crate) fn load(positions: &Positions, capacity: u64) -> Self {
        let stored = positions.values().filter_map(|value| value.split_once(' '));
        let stored: BTreeSet<(u64, &str)> =
            stored.filter_map(|(sequence, id)| Some((sequence.parse().ok()?, id))).collect();
        let mut recent = Self { capacity, next_sequence: 0, order: VecDeque::new(), ids: BTreeSet::new() };
        for (sequence, id) in stored {
            recent.add(id);
            recent.next_sequence = sequence.wrapping_add(1);
        }
        recent
    }

    /// The position that stores the ID; `None` for a duplicate.
    pub(crate) fn add(&mut self, id: &str) -> Option<(String, String)> {
        if !self.ids.insert(id.to_owned()) {
            return None;
        }
        self.order.push_back(id.to_owned());
        if self.order.len() as u64 > self.capacity {
            self.ids.remove(&self.order.pop_front()?);
        }
        let sequence = self.next_sequence;
        self.next_sequence = sequence.wrapping_add(1);
        Some(((sequence % self.capacity).to_string(), format!("{sequence} {id}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_ids_survive_a_restart_in_bounded_space() {
        let mut positions = Positions::new();
        let is_new = ["a", "b", "a", "c", "b", "a", "c"].map(|id| {
            let position = RecentIds::load(&positions, 2).add(id);
            positions.extend(position.clone());
            position.is_some()
        });
        assert_eq!((is_new, positions.len()), ([true, true, false, true, false, true, false], 2));
    }
}
