//! Caches of recently relayed entries, so that a body crosses a connection once however many regions it is for.
//!
//! A region that sends an entry to a neighbour, and then to others via that neighbour, sends only a reference the second time.
//! [`SentCache`] is what the sender assumes the neighbour has, [`ReceivedCache`] what it has. They need not agree: on a cache
//! miss the entry is requested again and sent in full.
//!
//! **Invariants**
//! - I1  each holds at most [`RECENT_BYTES`] plus one entry.

use base::{EntryData, Position, RegionName};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Cache size per connection: what arrives within one round trip of a fast link.
const RECENT_BYTES: usize = 16 << 20;
/// Overhead per entry.
const OVERHEAD_BYTES: usize = 256;

/// The newest entries, bounded by their bytes.
#[derive(Clone, Debug)]
struct BoundedCache<T> {
    by_position: BTreeMap<Position, T>,
    order: VecDeque<(Position, usize)>,
    bytes: usize,
}

impl<T> Default for BoundedCache<T> {
    fn default() -> Self {
        Self { by_position: BTreeMap::new(), order: VecDeque::new(), bytes: 0 }
    }
}

impl<T> BoundedCache<T> {
    fn insert(&mut self, name: Position, bytes: usize, value: T) {
        if self.by_position.insert(name, value).is_some() {
            return;
        }
        self.order.push_back((name, bytes + OVERHEAD_BYTES));
        self.bytes += bytes + OVERHEAD_BYTES;
        while self.bytes > RECENT_BYTES
            && self.order.len() > 1
            && let Some((oldest, bytes)) = self.order.pop_front()
        {
            self.by_position.remove(&oldest); // I1
            self.bytes -= bytes;
        }
    }
}

/// Entries sent to a neighbour, each with the regions for which a reference was sent since.
#[derive(Clone, Debug, Default)]
pub(crate) struct SentCache(BoundedCache<BTreeSet<RegionName>>);

impl SentCache {
    /// Whether a reference may replace the entry. Once per region only: a resend means that the reference missed.
    pub(crate) fn may_reference(&mut self, name: Position, to: &RegionName) -> bool {
        let Some(referenced) = self.0.by_position.get_mut(&name) else { return false };
        referenced.insert(to.clone())
    }

    pub(crate) fn contains(&self, name: Position) -> bool {
        self.0.by_position.contains_key(&name)
    }

    /// Records an entry that is sent to the neighbour in full.
    pub(crate) fn record(&mut self, name: Position, data: &EntryData) {
        if !self.contains(name) {
            self.0.insert(name, data.len(), BTreeSet::new());
        }
    }
}

/// Entries received from a neighbour.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReceivedCache(BoundedCache<EntryData>);

impl ReceivedCache {
    pub(crate) fn insert(&mut self, name: Position, data: &EntryData) {
        self.0.insert(name, data.len(), data.clone());
    }

    pub(crate) fn get(&self, name: Position) -> Option<EntryData> {
        self.0.by_position.get(&name).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;
    use bytes::Bytes;

    #[test]
    fn i1_the_oldest_entries_are_evicted_and_each_is_referenced_once_per_region() {
        let at = |entry| Position::new(LedgerId(3), entry);
        let data = EntryData::new(Bytes::new(), Bytes::from(vec![0; 1 << 20]));
        let mut kept = ReceivedCache::default();
        let mut sent = SentCache::default();
        let east = RegionName::parse("east").unwrap();
        for entry in 0..100 {
            kept.insert(at(entry), &data);
            sent.record(at(entry), &data);
        }
        assert!(kept.0.bytes <= RECENT_BYTES && kept.0.by_position.len() == kept.0.order.len());
        assert!(kept.get(at(0)).is_none() && kept.get(at(99)).is_some() && !sent.may_reference(at(0), &east));
        assert!(sent.may_reference(at(99), &east) && !sent.may_reference(at(99), &east));
    }
}
