//! Tombstones for topics and namespaces deleted in this region that other regions may still have.
//!
//! A deletion applies to one region. Replication links and records from other regions must not undo it; creating or using the
//! name again in this region does, and removes the tombstone.
//!
//! **Invariants**
//! - I1  at most [`TOMBSTONES_MAX`] topics per namespace, and as many namespaces, are kept: a new tombstone evicts the oldest.
//!
//! **Out of scope**  Writing tombstones, in one transaction with the deletion (`broker::deleted`).

use crate::keys::{deleted_namespace_key, deleted_topic_key};
use base::{NamespaceName, TopicName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Maximum tombstones for the topics of one namespace, and for namespaces.
const TOMBSTONES_MAX: usize = 10_000;
/// Maximum partition tombstones removed with their topic's: what fits into one transaction.
const TXN_KEYS_MAX: usize = 500;

/// The metadata record of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Tombstone {
    /// Unix milliseconds.
    pub deleted_ms: u64,
    /// The topic's partition count, restored when it is recreated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partitions: Option<u32>,
    /// Version of the namespace's record; a recreated namespace continues from it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
}

/// All tombstones of the region.
#[derive(Debug, Default)]
pub struct Tombstones {
    namespaces: BTreeMap<NamespaceName, Tombstone>,
    topics: BTreeMap<NamespaceName, BTreeMap<TopicName, Tombstone>>,
}

/// The name with the oldest tombstone, if the map is full.
fn oldest<K>(marks: &BTreeMap<K, Tombstone>) -> Option<&K> {
    let is_full = marks.len() >= TOMBSTONES_MAX;
    marks.iter().filter(|_| is_full).min_by_key(|(_, mark)| mark.deleted_ms).map(|(name, _)| name)
}

impl Tombstones {
    pub(crate) fn set_namespace(&mut self, name: NamespaceName, mark: Option<Tombstone>) {
        match mark {
            Some(mark) => self.namespaces.insert(name, mark),
            None => self.namespaces.remove(&name),
        };
    }

    pub(crate) fn set_topic(&mut self, name: TopicName, mark: Option<Tombstone>) {
        let marks = self.topics.entry(name.namespace().clone()).or_default();
        let namespace = name.namespace().clone();
        match mark {
            Some(mark) => marks.insert(name, mark),
            None => marks.remove(&name),
        };
        if marks.is_empty() {
            self.topics.remove(&namespace);
        }
    }

    pub fn namespace(&self, name: &NamespaceName) -> Option<&Tombstone> {
        self.namespaces.get(name)
    }

    /// The topic's own tombstone.
    pub fn topic(&self, name: &TopicName) -> Option<&Tombstone> {
        self.topics.get(name.namespace())?.get(name)
    }

    /// Whether the topic was deleted, by itself or with all partitions.
    pub fn covers(&self, name: &TopicName) -> bool {
        self.topic(name).is_some() || (name.partition().is_some() && self.was_partitioned(&name.partitioned()))
    }

    /// Whether a partitioned topic of this name was deleted. Deleting a non-partitioned one says nothing about partitions.
    pub fn was_partitioned(&self, name: &TopicName) -> bool {
        self.topic(name).is_some_and(|mark| mark.partitions.is_some())
    }

    /// The tombstones of a namespace's topics, by name.
    pub fn topics_of(&self, namespace: &NamespaceName) -> impl Iterator<Item = (&TopicName, &Tombstone)> {
        self.topics.get(namespace).into_iter().flatten()
    }

    /// Keys of the tombstones to remove when the topic is recreated: its own and those of its partitions.
    pub fn cleared_by(&self, name: &TopicName) -> Vec<String> {
        let marks = self.topics.get(name.namespace());
        let concerned = marks
            .into_iter()
            .flat_map(|marks| marks.keys())
            .filter(|marked| *marked == name || (marked.partition().is_some() && marked.partitioned() == *name));
        concerned.take(TXN_KEYS_MAX).map(deleted_topic_key).collect()
    }

    /// Key of the tombstone to evict for another one in this namespace (I1).
    pub fn evicted_for_topic(&self, namespace: &NamespaceName) -> Option<String> {
        oldest(self.topics.get(namespace)?).map(deleted_topic_key)
    }

    /// Key of the tombstone to evict for another namespace (I1).
    pub fn evicted_for_namespace(&self) -> Option<String> {
        oldest(&self.namespaces).map(deleted_namespace_key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(name: &str) -> TopicName {
        TopicName::parse(&format!("persistent://acme/orders/{name}")).unwrap()
    }

    fn tombstone(deleted_ms: u64) -> Option<Tombstone> {
        Some(Tombstone { deleted_ms, ..Tombstone::default() })
    }

    #[test]
    fn a_partitioned_topic_covers_its_partitions_and_clears_their_tombstones() {
        let mut deleted = Tombstones::default();
        deleted.set_topic(topic("t"), tombstone(1));
        assert!(!deleted.covers(&topic("t-partition-0")), "the deleted topic had no partitions");
        deleted.set_topic(topic("t"), Some(Tombstone { partitions: Some(4), ..Tombstone::default() }));
        deleted.set_topic(topic("t-partition-3"), tombstone(1));
        deleted.set_topic(topic("u-partition-1"), tombstone(1));
        assert!(deleted.covers(&topic("t-partition-0")) && !deleted.covers(&topic("u")));
        assert_eq!(deleted.cleared_by(&topic("t")).len(), 2);
        assert_eq!(deleted.cleared_by(&topic("u-partition-1")), [deleted_topic_key(&topic("u-partition-1"))]);
        deleted.set_topic(topic("t"), None);
        assert!(deleted.covers(&topic("t-partition-3")) && !deleted.covers(&topic("t-partition-0")));
    }

    #[test]
    fn the_oldest_tombstone_is_evicted() {
        let mut deleted = Tombstones::default();
        let namespace = topic("t").namespace().clone();
        for at in 0..TOMBSTONES_MAX {
            assert_eq!(deleted.evicted_for_topic(&namespace), None, "I1");
            deleted.set_topic(topic(&format!("t{at}")), tombstone(u64::try_from(TOMBSTONES_MAX - at).unwrap()));
        }
        let last = topic(&format!("t{}", TOMBSTONES_MAX - 1));
        assert_eq!(deleted.evicted_for_topic(&namespace), Some(deleted_topic_key(&last)), "I1");
    }
}
