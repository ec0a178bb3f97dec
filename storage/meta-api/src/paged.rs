//! A state that has only its recent changes in memory, and reads all other items from its latest snapshot (ADR 0071).
//!
//! The changes are in layers. Writes go to the newest one; the others are immutable, and shared with the forks of the state. A
//! fork is written as the next snapshot, which then replaces the old snapshot and the fork's layers.
//!
//! **Invariants**
//! - I1  a key has the value of the newest layer that mentions it, or else that of the snapshot.
//! - I2  a fork is not affected by what happens to the state later, and the reverse.
//! - I3  after a failed read, neither the state nor its forks give a response or a valid snapshot.
//!
//! **Out of scope**  When a snapshot is written (`meta::storage::compaction`).
//!
//! **Tests**  `paged/tests.rs`, against the state in memory, with tiny blocks and caches.

use crate::items::{Items, ReadError, scan_map};
use crate::snapshot::reader::IndexedSnapshot;
use crate::state::MetaState;
use crate::{MetaRequest, Versioned};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::{Arc, OnceLock};

/// A fork adds up to this many changes to the previous layer instead of making a new one, so that there are few layers.
const MERGED_CHANGES_MAX: usize = 4096;

/// `None` for a deleted key.
type Changes = BTreeMap<String, Option<Versioned>>;
type ChangeIter<'a> = Box<dyn Iterator<Item = (String, Option<Versioned>)> + Send + 'a>;

/// The state of a metadata node.
pub type PagedState = MetaState<PagedItems>;

#[derive(Debug)]
struct Layer {
    changes: Changes,
    /// The revision of the state when the layer ended.
    revision: u64,
}

/// A snapshot and the changes since then.
#[derive(Debug, Default)]
pub struct PagedItems {
    newest: Changes,
    /// Oldest first.
    layers: Vec<Arc<Layer>>,
    snapshot: Option<Arc<IndexedSnapshot>>,
    failure: Arc<OnceLock<ReadError>>,
}

/// Blocks that requests are about to need.
#[derive(Debug)]
pub struct Prefetch {
    snapshot: Arc<IndexedSnapshot>,
    blocks: BTreeSet<usize>,
}

impl Prefetch {
    /// Reads them into the cache. Blocks.
    pub fn run(self) {
        for number in self.blocks {
            // The request that needs the block gets the error again.
            let _ = self.snapshot.cached_block(number);
        }
    }
}

impl From<Arc<IndexedSnapshot>> for PagedState {
    fn from(snapshot: Arc<IndexedSnapshot>) -> Self {
        let revision = snapshot.revision();
        let len = snapshot.len();
        let bytes = snapshot.item_bytes();
        Self { items: PagedItems { snapshot: Some(snapshot), ..PagedItems::default() }, revision, len, bytes }
    }
}

impl PagedState {
    /// A copy that takes next to no time or memory (I2).
    #[must_use]
    pub fn fork(&mut self) -> Self {
        self.items.end_layer(self.revision);
        let PagedItems { newest: _, layers, snapshot, failure } = &self.items;
        let items = PagedItems {
            newest: Changes::new(),
            layers: layers.clone(),
            snapshot: snapshot.clone(),
            failure: Arc::clone(failure),
        };
        Self { items, revision: self.revision, len: self.len, bytes: self.bytes }
    }

    /// Reads from this snapshot of a fork from now on, unless the current one is newer. Returns what is no longer needed, because
    /// dropping it can take long.
    pub fn rebase(&mut self, snapshot: Arc<IndexedSnapshot>) -> PagedItems {
        let revision = snapshot.revision();
        assert!(revision <= self.revision, "PagedState: a fork is not ahead of its state");
        let items = &mut self.items;
        if items.snapshot.as_ref().is_some_and(|current| current.revision() > revision) {
            return PagedItems { snapshot: Some(snapshot), ..PagedItems::default() };
        }
        let covered = items.layers.partition_point(|layer| layer.revision <= revision);
        let layers = items.layers.drain(..covered).collect();
        PagedItems { layers, snapshot: items.snapshot.replace(snapshot), ..PagedItems::default() }
    }

    /// The reads for which the requests would wait, so that another thread can do them first. `None` if there are none.
    pub fn prefetch<'a>(&self, requests: impl IntoIterator<Item = &'a MetaRequest>) -> Option<Prefetch> {
        let snapshot = self.items.snapshot.as_ref()?;
        let keys = requests.into_iter().flat_map(MetaRequest::keys);
        let unchanged = keys.filter(|key| !self.items.all_changes().any(|changes| changes.contains_key(*key)));
        let blocks: BTreeSet<usize> = unchanged.filter_map(|key| snapshot.uncached_block_of(key)).collect();
        (!blocks.is_empty()).then(|| Prefetch { snapshot: Arc::clone(snapshot), blocks })
    }
}

impl PagedItems {
    fn end_layer(&mut self, revision: u64) {
        let changes = std::mem::take(&mut self.newest);
        if changes.is_empty() {
            return;
        }
        match self.layers.last_mut().and_then(Arc::get_mut) {
            Some(unshared) if changes.len() <= MERGED_CHANGES_MAX => {
                unshared.changes.extend(changes);
                unshared.revision = revision;
            }
            Some(_) | None => self.layers.push(Arc::new(Layer { changes, revision })),
        }
    }

    /// Oldest first.
    fn all_changes(&self) -> impl Iterator<Item = &Changes> {
        self.layers.iter().map(|layer| &layer.changes).chain([&self.newest])
    }

    /// The item as it would be without the newest layer.
    fn find_below(&self, key: &str) -> Option<Versioned> {
        if let Some(changed) = self.layers.iter().rev().find_map(|layer| layer.changes.get(key)) {
            return changed.clone();
        }
        self.record_failure(self.snapshot.as_ref()?.find(key))?
    }

    fn record_failure<T>(&self, read: Result<T, ReadError>) -> Option<T> {
        read.map_err(|error| self.failure.get_or_init(|| error)).ok()
    }
}

impl Items for PagedItems {
    fn find(&self, key: &str) -> Option<Versioned> {
        match self.newest.get(key) {
            Some(changed) => changed.clone(),
            None => self.find_below(key),
        }
    }

    fn scan<'a>(&'a self, prefix: &'a str, start: Bound<&'a str>) -> impl Iterator<Item = (String, Versioned)> {
        let stored = self.snapshot.iter().flat_map(move |snapshot| snapshot.scan(prefix, start));
        let stored = stored.map_while(|read| self.record_failure(read));
        let mut merged: ChangeIter<'a> = Box::new(stored.map(|(key, item)| (key, Some(item))));
        for changes in self.all_changes() {
            let mut changed = scan_map(changes, prefix, start).peekable();
            if changed.peek().is_some() {
                merged = Box::new(merge(merged, changed));
            }
        }
        merged.filter_map(|(key, item)| Some((key, item?)))
    }

    fn put(&mut self, key: &str, item: Versioned) -> Option<Versioned> {
        self.newest.insert(key.to_owned(), Some(item)).unwrap_or_else(|| self.find_below(key))
    }

    fn delete(&mut self, key: &str) -> Option<Versioned> {
        match self.find_below(key) {
            Some(below) => self.newest.insert(key.to_owned(), None).unwrap_or(Some(below)),
            // There is nothing to hide, so a key that is created and deleted leaves nothing behind.
            None => self.newest.remove(key).flatten(),
        }
    }

    fn failure(&self) -> Option<&ReadError> {
        self.failure.get()
    }
}

/// Merges two sorted sequences. Of a key that is in both, the newer entry is taken (I1).
fn merge<'a>(
    older: ChangeIter<'a>,
    newer: impl Iterator<Item = (&'a String, &'a Option<Versioned>)>,
) -> impl Iterator<Item = (String, Option<Versioned>)> {
    let mut older = older.peekable();
    let mut newer = newer.peekable();
    std::iter::from_fn(move || {
        let order = match (older.peek(), newer.peek()) {
            (Some((old, _)), Some((new, _))) => old.cmp(new),
            (Some(_), None) => Ordering::Less,
            (None, _) => Ordering::Greater,
        };
        match order {
            Ordering::Less => return older.next(),
            Ordering::Equal => drop(older.next()), // I1
            Ordering::Greater => (),
        }
        newer.next().map(|(key, item)| (key.clone(), item.clone()))
    })
}

#[cfg(test)]
mod tests;
