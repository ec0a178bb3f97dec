//! Where a [`MetaState`](crate::MetaState) keeps its keys and values.

use crate::Versioned;
use std::collections::BTreeMap;
use std::ops::Bound;

/// Stored items could not be read, or have changed since they were verified.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the {len} bytes at offset {offset} of the metadata snapshot cannot be read: {reason}")]
pub struct ReadError {
    pub offset: u64,
    pub len: usize,
    pub reason: String,
}

/// A sorted map of keys to versioned values.
///
/// A read that fails finds nothing, and sets [`Items::failure`] for good. So check that before you use a result.
pub trait Items {
    fn find(&self, key: &str) -> Option<Versioned>;

    /// The items from `start` on, for as long as their keys have the prefix.
    fn scan<'a>(&'a self, prefix: &'a str, start: Bound<&'a str>) -> impl Iterator<Item = (String, Versioned)>;

    /// Returns the previous item.
    fn put(&mut self, key: &str, item: Versioned) -> Option<Versioned>;

    /// Returns the previous item.
    fn delete(&mut self, key: &str) -> Option<Versioned>;

    /// The first read that has failed.
    fn failure(&self) -> Option<&ReadError>;
}

/// All items in memory, for the simulator and for tests.
pub type MemoryItems = BTreeMap<String, Versioned>;

impl Items for MemoryItems {
    fn find(&self, key: &str) -> Option<Versioned> {
        self.get(key).cloned()
    }

    fn scan<'a>(&'a self, prefix: &'a str, start: Bound<&'a str>) -> impl Iterator<Item = (String, Versioned)> {
        scan_map(self, prefix, start).map(|(key, item)| (key.clone(), item.clone()))
    }

    fn put(&mut self, key: &str, item: Versioned) -> Option<Versioned> {
        self.insert(key.to_owned(), item)
    }

    fn delete(&mut self, key: &str) -> Option<Versioned> {
        self.remove(key)
    }

    fn failure(&self) -> Option<&ReadError> {
        None
    }
}

/// The entries from `start` on, for as long as their keys have the prefix.
pub(crate) fn scan_map<'a, V>(
    map: &'a BTreeMap<String, V>,
    prefix: &'a str,
    start: Bound<&'a str>,
) -> impl Iterator<Item = (&'a String, &'a V)> {
    map.range::<str, _>((start, Bound::Unbounded)).take_while(move |(key, _)| key.starts_with(prefix))
}
