//! Tombstones for topics and namespaces deleted in this region only.
//!
//! Other regions still have the topic or namespace, and their links and records would recreate it. So the deletion writes a
//! tombstone in the same transaction; while it exists both are rejected, links permanently. Creating or using the name here
//! removes the tombstone in the creating transaction. The topic is then a new replica, and other regions send it what they have.
//!
//! In a protected namespace, the primary region raises the name's generation instead, and the standbys follow (`tenancy::Generation`).
//!
//! **Out of scope**  Tombstone storage (`tenancy::Deleted`), the behaviour of a rejected link (`topic::replication::links::declined`).

use crate::BrokerContext;
use api::event::{BrokerError, ErrorCode};
use base::{NamespaceName, Now, RegionId, RegionName, TopicName};
use meta_api::Compare;
use meta_api::Write;
use tenancy::{Generation, Policies, Tombstone, keys};
use wire::region::StatedGeneration;

pub fn delete(keys: impl IntoIterator<Item = String>) -> Vec<Write> {
    keys.into_iter().map(|key| Write::Delete { key }).collect()
}

pub fn put(key: String, tombstone: &Tombstone) -> Write {
    // Numbers always serialise.
    Write::Put { key, value: serde_json::to_vec(tombstone).unwrap_or_default().into() }
}

impl BrokerContext {
    /// Whether a topic is replicated to other regions.
    pub fn is_replicated(&self, topic: &TopicName) -> bool {
        let own = self.directory.cluster_name();
        let policies = self.directory.effective(topic);
        policies.is_some_and(|policies| policies.replication_clusters.iter().any(|region| region != own))
    }

    /// Whether the topic's schemas outlive it, because other partitions, other regions or the other domain use them too.
    pub fn shares_schemas(&self, topic: &TopicName) -> bool {
        topic.partition().is_some() || self.is_replicated(topic) || self.directory.exists_in_other_domain(topic)
    }

    /// Erases a topic's schemas, unless they are shared or too many for one transaction. It belongs in the transaction that
    /// deletes the topic's record: after that, a client may recreate the topic and rely on the versions that it finds.
    pub fn schema_deletions(&self, topic: &TopicName) -> Vec<Write> {
        const VERSIONS_MAX: usize = 1_000;
        let versions =
            self.schemas.versions(topic).filter(|all| all.len() <= VERSIONS_MAX && !self.shares_schemas(topic));
        versions
            .into_iter()
            .flatten()
            .map(|(version, _)| Write::Delete { key: keys::schema_version_key(topic, *version) })
            .collect()
    }

    /// This region's id if the topic is replicated; used for schema versions.
    pub fn region_if_replicated(&self, topic: &TopicName) -> Option<RegionId> {
        self.is_replicated(topic).then_some(self.options.region)
    }

    /// The writes by which standby regions follow a deletion; none unless this is the primary region of a protected namespace.
    pub fn mirror_deletion(&self, now: Now, topic: &TopicName) -> Vec<Write> {
        let current = self.directory.generations().of(topic);
        let is_primary = self.directory.protected_primary(topic.namespace()) == Some(self.directory.cluster_name());
        // A pending deletion is that of a former primary, and has its generation.
        if !is_primary || current.is_pending || !self.is_replicated(topic) {
            return Vec::new();
        }
        let term = self.directory.primary(topic.namespace()).map_or(0, |record| record.term);
        self.store_generation(topic, current.after_deletion(now.wall_ms, term))
    }

    pub fn store_generation(&self, topic: &TopicName, generation: Generation) -> Vec<Write> {
        let evicted = self.directory.evicted_generation(topic.namespace()).filter(|name| *name != topic);
        let mut writes = delete(evicted.map(keys::generation_key));
        // Numbers always serialise.
        let value = serde_json::to_vec(&generation).unwrap_or_default().into();
        writes.push(Write::Put { key: keys::generation_key(topic), value });
        writes
    }

    /// The generation that this region states for a topic's links and records.
    pub fn stated_generation(&self, topic: &TopicName) -> StatedGeneration {
        match self.directory.generations().of(topic) {
            Generation { is_pending: true, .. } => StatedGeneration::Deleting,
            Generation { number, .. } if self.directory.is_protected(topic.namespace()) => {
                StatedGeneration::Live(number)
            }
            Generation { .. } => StatedGeneration::FIRST,
        }
    }

    /// # Errors
    /// This region has yet to delete its replica of the topic, as the primary has.
    pub fn require_current(&self, topic: &TopicName) -> Result<(), BrokerError> {
        if self.directory.generations().pending().contains(topic) {
            let reason = format!("topic {topic} is being deleted, as in the primary region: try again");
            return Err((ErrorCode::NotReady, reason));
        }
        Ok(())
    }

    /// Whether the region gets the generations of the topic's name. One that only the topic's own policy names does not.
    pub fn shares_generations(&self, topic: &TopicName, region: &RegionName) -> bool {
        let is_member = |policies: &Policies| policies.replication_clusters.contains(region);
        self.directory.namespace(topic.namespace()).is_some_and(is_member)
            || !self.directory.effective(topic).is_some_and(|own| own.replication_clusters.contains(region))
    }

    /// The condition for creating a topic in a protected namespace: this node's view must have the name's last deletion.
    pub fn generation_guard(&self, topic: &TopicName) -> Option<Compare> {
        let key = self.directory.is_protected(topic.namespace()).then(|| keys::generation_key(topic))?;
        let version = self.version_of(&key);
        Some(Compare::unchanged(key, version))
    }

    /// The tombstone writes for a topic deletion. For a partitioned topic they precede the deletion of its partitions.
    pub fn tombstone_topic(&self, now: Now, topic: &TopicName, partitions: Option<u32>) -> Vec<Write> {
        let deleted = self.directory.tombstones();
        let is_mirrored =
            self.directory.is_protected(topic.namespace()) || self.directory.generations().of(topic).is_pending;
        if is_mirrored || !self.is_replicated(topic) || (partitions.is_none() && deleted.covers(topic)) {
            return Vec::new();
        }
        let tombstone = Tombstone { deleted_ms: now.wall_ms, partitions, version: None };
        let mut writes = delete(deleted.evicted_for_topic(topic.namespace()));
        writes.push(put(keys::deleted_topic_key(topic), &tombstone));
        writes
    }

    /// A namespace of this name that existed at a metadata revision up to the result has been deleted; 0 if none is known. A view
    /// that lags, or a damaged record, only lowers the result.
    pub fn deleted_up_to(&self, namespace: &NamespaceName) -> u64 {
        match self.version_of(&keys::namespace_key(namespace)) {
            Some(_) => self.directory.namespace_record(namespace).map_or(0, |record| record.created_after),
            None => self.revision(),
        }
    }

    /// The tombstone writes for a namespace deletion.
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

    /// The writes that remove tombstones when a topic is created.
    pub fn clear_topic_tombstone(&self, topic: &TopicName) -> Vec<Write> {
        delete(self.directory.tombstones().cleared_by(topic))
    }

    /// The writes that remove the tombstone when a namespace is created.
    pub fn clear_namespace_tombstone(&self, namespace: &NamespaceName) -> Vec<Write> {
        let marked = self.directory.tombstones().namespace(namespace);
        delete(marked.map(|_| keys::deleted_namespace_key(namespace)))
    }

    /// Whether clients must not auto-create this partition because its topic was deleted: consumers of the topic would not
    /// receive its messages. A topic with a tombstone is exempt, since its next client recreates it with all partitions.
    pub fn is_deleted_partition(&self, topic: &TopicName) -> bool {
        let directory = &self.directory;
        directory.was_partition(topic)
            && !directory.has_topic(topic)
            && !directory.tombstones().was_partitioned(&topic.partitioned())
            && self.is_deleted_everywhere(topic)
    }

    /// Whether a deletion of the topic leaves no replica in another region.
    pub fn is_deleted_everywhere(&self, topic: &TopicName) -> bool {
        !self.is_replicated(topic) || self.directory.is_protected(topic.namespace())
    }

    /// Whether this region mirrors a protected namespace of another one. Its own earlier deletions do not count then.
    pub fn is_mirror_of(&self, namespace: &NamespaceName) -> bool {
        self.directory.protected_primary(namespace).is_some_and(|primary| primary != self.directory.cluster_name())
    }

    /// Whether clients must not auto-create this partition because its topic has no partitions: consumers of the topic would
    /// not receive its messages.
    pub fn is_partition_of_plain_topic(&self, topic: &TopicName) -> bool {
        topic.partition().is_some()
            && self.directory.has_topic(&topic.partitioned())
            && !self.directory.has_topic(topic)
    }

    /// The reason for rejecting replication of this topic, if it was deleted here and not recreated.
    pub fn deletion_reason(&self, topic: &TopicName) -> Option<String> {
        let directory = &self.directory;
        let own = self.directory.cluster_name();
        if directory.tombstones().namespace(topic.namespace()).is_some()
            && directory.namespace_record(topic.namespace()).is_none()
        {
            return Some(format!(
                "namespace {} was deleted in region {own}; it is replicated again when it is created there",
                topic.namespace()
            ));
        }
        let is_gone = directory.tombstones().covers(topic)
            && !directory.has_topic(topic)
            && !self.is_mirror_of(topic.namespace());
        is_gone
            .then(|| format!("it was deleted in region {own}; it is replicated again when it is created or used there"))
    }
}
