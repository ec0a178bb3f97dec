//! Deleting for this region alone.
//!
//! **What**  A topic or namespace that is deleted here lives on in other regions, which would bring it back: their links open it,
//! their records create it. So the deletion leaves a mark in the same transaction, and while that is there both are refused, links
//! for good. Whoever creates or uses the name here removes it in the transaction that creates: the topic is another copy then, and
//! other regions send it what they have.
//!
//! **Not here**  What marks there are (`tenancy::Deleted`), what a link does that is refused (`topic::unwanted`).

use crate::context::BrokerContext;
use base::{NamespaceName, Now, RegionId, TopicName};
use meta_api::Write;
use tenancy::{Tombstone, keys};

fn delete(keys: impl IntoIterator<Item = String>) -> Vec<Write> {
    keys.into_iter().map(|key| Write::Delete { key }).collect()
}

fn put(key: String, tombstone: &Tombstone) -> Write {
    // Numbers always serialise.
    Write::Put { key, value: serde_json::to_vec(tombstone).unwrap_or_default().into() }
}

impl BrokerContext {
    /// Whether a topic lives in other regions too.
    pub(crate) fn is_replicated(&self, topic: &TopicName) -> bool {
        let own = self.directory.cluster_name();
        let policies = self.directory.effective(topic);
        policies.is_some_and(|policies| policies.replication_clusters.iter().any(|region| region != own))
    }

    /// The number of this region when a topic lives in other regions too, for versions of its schema.
    pub fn region_if_replicated(&self, topic: &TopicName) -> Option<RegionId> {
        self.is_replicated(topic).then_some(self.options.region)
    }

    /// What a deletion writes besides; of a partitioned topic, before its partitions are deleted.
    pub fn tombstone_topic(&self, now: Now, topic: &TopicName, partitions: Option<u32>) -> Vec<Write> {
        let deleted = self.directory.tombstones();
        if !self.is_replicated(topic) || (partitions.is_none() && deleted.covers(topic)) {
            return Vec::new();
        }
        let tombstone = Tombstone { deleted_ms: now.wall_ms, partitions, version: None };
        let mut writes = delete(deleted.evicted_for_topic(topic.namespace()));
        writes.push(put(keys::deleted_topic_key(topic), &tombstone));
        writes
    }

    /// The same for a namespace.
    pub fn tombstone_namespace(&self, now: Now, namespace: &NamespaceName) -> Vec<Write> {
        let own = self.directory.cluster_name();
        let record = self.directory.namespace_record(namespace);
        let Some(record) = record.filter(|record| record.policies.replication_clusters.iter().any(|name| name != own))
        else {
            return Vec::new();
        };
        let tombstone = Tombstone { deleted_ms: now.wall_ms, partitions: None, version: Some(record.version) };
        let mut writes = delete(self.directory.tombstones().evicted_for_namespace());
        writes.push(put(keys::deleted_namespace_key(namespace), &tombstone));
        writes
    }

    /// What a creation writes besides.
    pub fn clear_topic_tombstone(&self, topic: &TopicName) -> Vec<Write> {
        delete(self.directory.tombstones().cleared_by(topic))
    }

    /// The same for a namespace.
    pub fn clear_namespace_tombstone(&self, namespace: &NamespaceName) -> Vec<Write> {
        let marked = self.directory.tombstones().namespace(namespace);
        delete(marked.map(|_| keys::deleted_namespace_key(namespace)))
    }

    /// Why other regions may not bring this topic back, if it was deleted here and is not there again.
    pub(crate) fn deletion_reason(&self, topic: &TopicName) -> Option<String> {
        let (directory, own) = (&self.directory, self.directory.cluster_name());
        if directory.tombstones().namespace(topic.namespace()).is_some()
            && directory.namespace_record(topic.namespace()).is_none()
        {
            return Some(format!(
                "namespace {} was deleted in region {own}; it is replicated again when it is created there",
                topic.namespace()
            ));
        }
        let is_gone = directory.tombstones().covers(topic) && !directory.has_topic(topic);
        is_gone
            .then(|| format!("it was deleted in region {own}; it is replicated again when it is created or used there"))
    }
}
