//! Tombstones of replicated subscriptions that were deleted in this region, with the generation that each had.
//!
//! Other regions may still have such a subscription. A tombstone keeps them from recreating it here, and gives the next
//! subscription of that name a higher generation. Tombstones are saved in the topic's checkpoint.
//!
//! **Invariants**
//! - I1  at most [`COUNT_MAX`] names totalling [`BYTES_MAX`] are kept; the oldest are dropped first.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

const COUNT_MAX: usize = 1_000;
pub(crate) const BYTES_MAX: usize = 128 << 10;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Tombstones {
    /// Oldest first. Older versions know only this key.
    #[serde(rename = "ended", skip_serializing_if = "VecDeque::is_empty")]
    names: VecDeque<String>,
    /// Only for names whose generation is not 0.
    #[serde(rename = "ended_generations", skip_serializing_if = "BTreeMap::is_empty")]
    generations: BTreeMap<String, u32>,
}

base::untouched!(Tombstones);

impl Tombstones {
    pub(crate) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// The generation that was deleted last under this name.
    pub(crate) fn generation(&self, name: &str) -> Option<u32> {
        self.names.iter().any(|known| known == name).then(|| self.generations.get(name).copied().unwrap_or(0))
    }

    /// The generation of a subscription that is created under this name now.
    pub(crate) fn next_generation(&self, name: &str) -> u32 {
        self.generation(name).map_or(0, |deleted| deleted.saturating_add(1))
    }

    pub(crate) fn insert(&mut self, name: &str, generation: u32) {
        self.names.retain(|known| known != name);
        self.names.push_back(name.to_owned());
        if generation > 0 {
            self.generations.insert(name.to_owned(), generation);
        }
        let mut bytes: usize = self.names.iter().map(String::len).sum();
        while (self.names.len() > COUNT_MAX || bytes > BYTES_MAX)
            && let Some(oldest) = self.names.pop_front()
        {
            bytes -= oldest.len();
            self.generations.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_the_oldest_tombstone_goes_first() {
        let mut tombstones = Tombstones::default();
        (0..=COUNT_MAX).rev().for_each(|number| tombstones.insert(&format!("{number:04}"), 2));
        assert_eq!((tombstones.generation("1000"), tombstones.generation("0000")), (None, Some(2)));
        tombstones.insert(&"x".repeat(BYTES_MAX - 4), 0);
        assert_eq!((tombstones.names.len(), tombstones.generations.len()), (2, 1));
    }

    #[test]
    fn names_saved_by_older_versions_are_of_the_first_generation() {
        let mut tombstones: Tombstones = serde_json::from_str(r#"{"ended":["s"]}"#).unwrap();
        assert_eq!((tombstones.next_generation("s"), tombstones.next_generation("t")), (1, 0));
        tombstones.insert("s", 1);
        assert_eq!(serde_json::to_string(&tombstones).unwrap(), r#"{"ended":["s"],"ended_generations":{"s":1}}"#);
    }
}
