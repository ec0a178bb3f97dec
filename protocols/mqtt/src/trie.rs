//! An index of topic filters by level. A search costs the same however many other filters there are.

use crate::limits::Budget;
use base::FixedMap;
use std::collections::{BTreeMap, HashMap};
use std::ops::{Bound, RangeBounds};

/// Roughly the memory of a node.
pub(crate) const NODE_BYTES: usize = 192;
const FEW_MAX: usize = 4;
const ROOT: u64 = 0;

struct Node<T> {
    /// Includes `+` and `#`.
    children: Children,
    /// The lowest subscriber. Most filters have no other, and so allocate no map.
    first: Option<(u64, T)>,
    others: BTreeMap<u64, T>,
}

impl<T> Default for Node<T> {
    fn default() -> Self {
        Self { children: Children::Few(Vec::new()), first: None, others: BTreeMap::new() }
    }
}

impl<T> Node<T> {
    fn insert(&mut self, subscriber: u64, value: T) {
        if self.first.as_ref().is_some_and(|(first, _)| *first < subscriber) {
            self.others.insert(subscriber, value);
        } else {
            self.others.extend(self.first.replace((subscriber, value)).filter(|(old, _)| *old != subscriber));
        }
    }

    fn remove(&mut self, subscriber: u64) -> Option<T> {
        let Some((_, value)) = self.first.take_if(|(first, _)| *first == subscriber) else {
            return self.others.remove(&subscriber);
        };
        self.first = self.others.pop_first();
        Some(value)
    }

    fn values(&self, from: Bound<u64>) -> impl Iterator<Item = (&u64, &T)> {
        let range = (from, Bound::Unbounded);
        let first = self.first.as_ref().filter(|(first, _)| range.contains(first));
        first.map(|(first, value)| (first, value)).into_iter().chain(self.others.range(range))
    }
}

/// Node ids by level. A short list needs less memory than a map, and no hashing.
enum Children {
    Few(Vec<(Box<str>, u64)>),
    /// Never iterated, so the random hasher has no visible effect.
    Many(HashMap<Box<str>, u64>),
}

impl Children {
    fn get(&self, level: &str) -> Option<&u64> {
        match self {
            Self::Few(list) => list.iter().find(|(own, _)| **own == *level).map(|(_, id)| id),
            Self::Many(map) => map.get(level),
        }
    }

    fn add(&mut self, level: &str, id: u64) {
        match self {
            Self::Few(list) if list.len() < FEW_MAX => {
                list.reserve_exact(1);
                list.push((level.into(), id));
            }
            Self::Few(list) => *self = Self::Many(list.drain(..).chain([(level.into(), id)]).collect()),
            Self::Many(map) => _ = map.insert(level.into(), id),
        }
    }

    fn remove(&mut self, level: &str) {
        match self {
            Self::Few(list) => list.retain(|(own, _)| **own != *level),
            Self::Many(map) => {
                map.remove(level);
                if map.len() < map.capacity() / 8 {
                    map.shrink_to_fit();
                }
            }
        }
    }

    fn is_empty(&self) -> bool {
        match self {
            Self::Few(list) => list.is_empty(),
            Self::Many(map) => map.is_empty(),
        }
    }
}

pub(crate) struct Trie<T> {
    /// Ids are not reused, so the trie may change during a search.
    nodes: FixedMap<u64, Box<Node<T>>>,
    last_id: u64,
}

impl<T> Default for Trie<T> {
    fn default() -> Self {
        Self { nodes: FixedMap::default(), last_id: ROOT }
    }
}

enum Visit {
    /// Match the name from this offset.
    Children(usize),
    /// Report the subscribers from this bound.
    Values(Bound<u64>),
}

/// The nodes that a search has yet to visit.
#[derive(Default)]
pub(crate) struct Search(Vec<(u64, Visit)>);

impl Search {
    pub(crate) fn start(&mut self) {
        self.0.push((ROOT, Visit::Children(0)));
    }

    pub(crate) fn is_done(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T> Trie<T> {
    pub(crate) fn has_first_level(&self, level: &str) -> bool {
        self.nodes.get(&ROOT).is_some_and(|root| root.children.get(level).is_some())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.nodes.len() * NODE_BYTES
    }

    pub(crate) fn insert(&mut self, filter: &str, subscriber: u64, value: T) {
        let mut id = ROOT;
        for level in filter.split('/') {
            let children = &mut self.nodes.entry(id).or_default().children;
            id = children.get(level).copied().unwrap_or_else(|| {
                self.last_id += 1;
                children.add(level, self.last_id);
                self.last_id
            });
        }
        self.nodes.entry(id).or_default().insert(subscriber, value);
    }

    pub(crate) fn remove(&mut self, filter: &str, subscriber: u64) -> Option<T> {
        let mut id = ROOT;
        let mut path = Vec::new();
        for level in filter.split('/') {
            path.push((id, level));
            id = *self.nodes.get(&id)?.children.get(level)?;
        }
        let value = self.nodes.get_mut(&id)?.remove(subscriber);
        while self.nodes.get(&id).is_some_and(|node| node.first.is_none() && node.children.is_empty()) {
            self.nodes.remove(&id);
            let Some((parent, level)) = path.pop() else { break };
            self.nodes.get_mut(&parent)?.children.remove(level);
            id = parent;
        }
        value
    }

    /// Continues to report the filters that match a topic name.
    pub(crate) fn search(&self, search: &mut Search, name: &str, budget: &mut Budget, mut found: impl FnMut(u64, &T)) {
        while budget.remains()
            && let Some((id, visit)) = search.0.pop()
        {
            let Some(node) = self.nodes.get(&id) else { continue };
            match visit {
                Visit::Children(offset) => {
                    let wildcard = |level| node.children.get(level).filter(|_| id != ROOT || !name.starts_with('$'));
                    search.0.extend(wildcard("#").map(|child| (*child, Visit::Values(Bound::Unbounded))));
                    let Some(level) = name.get(offset..).and_then(|rest| rest.split('/').next()) else {
                        search.0.push((id, Visit::Values(Bound::Unbounded)));
                        continue;
                    };
                    budget.spend_on_bytes(level.len());
                    let children = node.children.get(level).into_iter().chain(wildcard("+"));
                    search.0.extend(children.map(|child| (*child, Visit::Children(offset + level.len() + 1))));
                }
                Visit::Values(from) => {
                    for (subscriber, value) in node.values(from) {
                        found(*subscriber, value);
                        budget.spend(1);
                        if !budget.remains() {
                            search.0.push((id, Visit::Values(Bound::Excluded(*subscriber))));
                            break;
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topic;
    use base::Rng;

    /// The subscribers that match, and the number of slices that `repeats` searches take.
    fn matches(trie: &Trie<()>, name: &str, repeats: usize) -> (Vec<u64>, usize) {
        let mut search = Search::default();
        let mut found = Vec::new();
        let mut slices = 0;
        (0..repeats).for_each(|_| search.start());
        while !search.is_done() {
            trie.search(&mut search, name, &mut Budget::slice(), |subscriber, ()| found.push(subscriber));
            slices += 1;
        }
        found.sort_unstable();
        (found, slices)
    }

    #[test]
    fn a_search_finds_exactly_the_matching_filters_and_removal_frees_every_node() {
        let mut rng = Rng::new(1);
        let mut path =
            |levels: &[&str]| (0..rng.range(1, 4)).map(|_| *rng.pick(levels).unwrap()).collect::<Vec<_>>().join("/");
        let filters = (0..400).map(|id| (id, path(&["a", "$b", "", "+", "#"])));
        let filters: Vec<_> = filters.filter(|(_, filter)| topic::check_filter(filter).is_ok()).collect();
        let mut trie = Trie::default();
        filters.iter().rev().chain(&filters).for_each(|(id, filter)| trie.insert(filter, *id, ()));
        for _ in 0..200 {
            let name = path(&["a", "$b", "", "é"]);
            let expected = filters.iter().filter(|(_, filter)| topic::covers(filter, &name)).map(|(id, _)| *id);
            assert_eq!(matches(&trie, &name, 1).0, expected.collect::<Vec<_>>(), "{name}");
        }
        assert!(filters.iter().all(|(id, filter)| trie.remove(filter, *id).is_some()));
        assert_eq!(trie.bytes(), 0);
    }

    #[test]
    fn a_search_takes_the_same_steps_with_1_000_and_100_000_filters() {
        let [few, many] = [1000, 100_000].map(|count| {
            let mut trie = Trie::default();
            (0..count).for_each(|id| trie.insert(&format!("+/{id}"), id, ()));
            matches(&trie, "devices/7", 10_000)
        });
        assert_eq!(few, many);
    }

    #[test]
    fn a_large_fan_out_is_sliced() {
        let mut trie = Trie::default();
        (0..20_000).for_each(|id| trie.insert("a", id, ()));
        assert_eq!(matches(&trie, "a", 1), ((0..20_000).collect(), 3));
    }
}
