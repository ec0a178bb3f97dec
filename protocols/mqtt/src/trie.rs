//! An index of topic filters by level. A search costs the same however many other filters there are.

use crate::limits::Budget;
use base::FixedMap;
use std::collections::{BTreeMap, HashMap};
use std::ops::Bound;

/// Roughly the memory of a node.
pub(crate) const NODE_BYTES: usize = 192;
const ROOT: u64 = 0;

struct Node<T> {
    /// Includes `+` and `#`. Never iterated, so the random hasher has no visible effect.
    children: HashMap<Box<str>, u64>,
    /// By subscriber.
    values: BTreeMap<u64, T>,
}

impl<T> Default for Node<T> {
    fn default() -> Self {
        Self { children: HashMap::new(), values: BTreeMap::new() }
    }
}

pub(crate) struct Trie<T> {
    /// Ids are not reused, so the trie may change during a search.
    nodes: FixedMap<u64, Node<T>>,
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
    pub(crate) fn bytes(&self) -> usize {
        self.nodes.len() * NODE_BYTES
    }

    pub(crate) fn insert(&mut self, filter: &str, subscriber: u64, value: T) {
        let mut id = ROOT;
        for level in filter.split('/') {
            id = *self.nodes.entry(id).or_default().children.entry(level.into()).or_insert_with(|| {
                self.last_id += 1;
                self.last_id
            });
        }
        self.nodes.entry(id).or_default().values.insert(subscriber, value);
    }

    pub(crate) fn remove(&mut self, filter: &str, subscriber: u64) -> Option<T> {
        let (mut id, mut path) = (ROOT, Vec::new());
        for level in filter.split('/') {
            path.push((id, level));
            id = *self.nodes.get(&id)?.children.get(level)?;
        }
        let value = self.nodes.get_mut(&id)?.values.remove(&subscriber);
        while self.nodes.get(&id).is_some_and(|node| node.values.is_empty() && node.children.is_empty()) {
            self.nodes.remove(&id);
            let Some((parent, level)) = path.pop() else { break };
            let children = &mut self.nodes.get_mut(&parent)?.children;
            children.remove(level);
            if children.len() < children.capacity() / 8 {
                children.shrink_to_fit();
            }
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
                    for (subscriber, value) in node.values.range((from, Bound::Unbounded)) {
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
        let (mut search, mut found, mut slices) = (Search::default(), Vec::new(), 0);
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
        filters.iter().for_each(|(id, filter)| trie.insert(filter, *id, ()));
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
