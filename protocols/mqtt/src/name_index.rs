//! An inverted index of topic names, which finds those that a filter can match.
//!
//! A *term* is the text of a level at its depth, or the number of levels. The names of each term are sorted, so a search skips from
//! one term to the next, and takes about as many steps as its rarest term has names. The levels before the first wildcard need no
//! term, because they are a prefix.

use crate::limits::NAMESPACE_INDEX_BYTES_MAX;
use crate::topic;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// Deeper levels have no term.
const DEPTH_MAX: usize = 16;
const ENTRY_BYTES: usize = 48;

/// A hash. A collision only adds candidates.
pub(crate) type Term = u64;
/// The only term of the names that were added at the limit of memory. They are candidates of every search.
const UNINDEXED: Term = 0;

fn term(depth: usize, level: Option<&str>) -> Term {
    let mut hasher = DefaultHasher::new();
    (depth, level).hash(&mut hasher);
    hasher.finish() | 1
}

/// The terms that every match of a filter has. Those of a name include them.
pub(crate) fn filter_terms(filter: &str) -> Vec<Term> {
    let levels = filter.split('/').enumerate().take(DEPTH_MAX).skip_while(|(_, level)| *level != "+");
    let literals = levels.filter(|(_, level)| !matches!(*level, "+" | "#"));
    let count = (!filter.ends_with('#')).then(|| term(topic::levels(filter), None));
    literals.map(|(depth, level)| term(depth, Some(level))).chain(count).collect()
}

fn name_terms(name: &str) -> impl Iterator<Item = Term> {
    let levels = name.split('/').enumerate().take(DEPTH_MAX).skip(1);
    levels.map(|(depth, level)| term(depth, Some(level))).chain([term(topic::levels(name), None)])
}

/// Roughly the memory of a name with all its terms.
fn indexed_bytes(name: &str) -> usize {
    name.len() + (1 + topic::levels(name).min(DEPTH_MAX)) * ENTRY_BYTES
}

pub(crate) struct NameIndex {
    entries: BTreeSet<(Term, Arc<str>)>,
    free_bytes: usize,
}

impl Default for NameIndex {
    fn default() -> Self {
        Self { entries: BTreeSet::new(), free_bytes: NAMESPACE_INDEX_BYTES_MAX }
    }
}

impl NameIndex {
    pub(crate) fn bytes(&self) -> usize {
        NAMESPACE_INDEX_BYTES_MAX - self.free_bytes
    }

    /// Requires that the name is not in it.
    pub(crate) fn insert(&mut self, name: &str) {
        let shared = Arc::<str>::from(name);
        if let Some(free_bytes) = self.free_bytes.checked_sub(indexed_bytes(name)) {
            self.free_bytes = free_bytes;
            self.entries.extend(name_terms(name).map(|term| (term, shared.clone())));
        } else {
            self.entries.insert((UNINDEXED, shared));
        }
    }

    /// Requires that the name is in it.
    pub(crate) fn remove(&mut self, name: &str) {
        let shared = Arc::<str>::from(name);
        if !self.entries.remove(&(UNINDEXED, shared.clone())) {
            self.free_bytes += indexed_bytes(name);
            for term in name_terms(name) {
                self.entries.remove(&(term, shared.clone()));
            }
        }
    }

    fn seek(&self, term: Term, from: Arc<str>) -> Option<Arc<str>> {
        self.entries.range((term, from)..).next().filter(|(own, _)| *own == term).map(|(_, name)| name.clone())
    }

    /// A name from `from` on, such that none between the two has all the terms. Requires at least one term.
    pub(crate) fn candidate(&self, terms: &[Term], from: &str) -> Option<Arc<str>> {
        let from = Arc::<str>::from(from);
        let indexed = terms.iter().try_fold(from.clone(), |from, term| self.seek(*term, from));
        indexed.into_iter().chain(self.seek(UNINDEXED, from)).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_beyond_the_limit_of_memory_are_still_found() {
        let mut index = NameIndex { free_bytes: indexed_bytes("b/x"), ..NameIndex::default() };
        let names = ["b/x", "a/x", "c/x"];
        let terms = filter_terms("+/x");
        names.iter().for_each(|name| index.insert(name));
        let found = ["a", "b", "c"].map(|from| index.candidate(&terms, from).unwrap().to_string());
        assert_eq!((found, index.entries.len()), (["a/x", "b/x", "c/x"].map(String::from), 4));
        names.iter().for_each(|name| index.remove(name));
        assert_eq!((index.entries.len(), index.free_bytes), (0, indexed_bytes("b/x")));
    }
}
