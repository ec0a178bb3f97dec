//! What consumer groups need of the directory: the incarnations of topics, and the exceptions for their coordinator's topic.

use super::{Directory, NamespaceTopics, functions};
use crate::effective::EffectivePolicies;
use crate::service::Kind;
use base::TopicName;
use serde::Deserialize;
use std::num::NonZeroU64;

/// The fields of a topic's record that differ when it is created again.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Creation {
    created_ms: u64,
    incarnation: u64,
    identity: Option<NonZeroU64>,
}

/// A topic's [`Directory::incarnation`], given those fields. An exact copy has `identity`, which is the primary's value.
pub fn topic_identity(created_ms: u64, incarnation: u64, identity: Option<NonZeroU64>) -> u64 {
    identity.map_or_else(|| (created_ms ^ incarnation).max(1), NonZeroU64::get)
}

pub(super) fn incarnation_of(record: &[u8]) -> u64 {
    let Creation { created_ms, incarnation, identity } = serde_json::from_slice(record).unwrap_or_default();
    topic_identity(created_ms, incarnation, identity)
}

impl NamespaceTopics {
    /// Without the group coordinator's topic, the logs of transactions, the catalog and code of functions and the state of services, which belong to the
    /// namespace itself.
    pub(super) fn count(&self) -> usize {
        let own = [
            TopicName::GROUP_COORDINATOR,
            TopicName::COMMIT_LOG,
            TopicName::TXN_LOG,
            functions::CATALOG,
            functions::CODE,
        ];
        let own = own.into_iter().chain(Kind::ALL.map(Kind::state_topic)).chain([crate::service::MQTT_PEERS_TOPIC]);
        let own = own.filter(|name| self.persistent.contains_key(name));
        self.persistent.len() + self.non_persistent.len() - own.count() - self.shard_indexes().count()
    }
}

impl Directory {
    /// A number other than 0 that distinguishes a topic, or a partition, from a deleted one of the same name.
    pub fn incarnation(&self, topic: &TopicName) -> Option<u64> {
        self.topics.get(topic.namespace())?.of(topic.domain()).incarnation(topic.local())
    }
}

/// No policy for messages applies to the logs of transactions and groups. The coordinators' tables belong to one region, unless the
/// standbys are exact copies. A commit waits for those like a receipt.
pub(super) fn with_log_rules(topic: &TopicName, mut policies: EffectivePolicies, is_copied: bool) -> EffectivePolicies {
    if !topic.is_group_coordinator() && !topic.records_transactions() {
        return policies;
    }
    if !is_copied && !topic.is_commit_log() {
        policies.replication_clusters.clear();
    }
    if !is_copied || !topic.is_txn_log() {
        policies.geo_durability = crate::geo_durability::GeoDurability::Async;
    }
    policies.deduplication_enabled = false;
    policies.inactive_topics.delete_while_inactive = false;
    (policies.backlog_by_age, policies.backlog_by_bytes) = Default::default();
    let storage = &mut policies.storage;
    storage.retention = crate::retention::Retention::default();
    storage.compaction_threshold_bytes = None;
    storage.message_ttl_s = None;
    storage.subscription_expiration_minutes = None;
    policies
}
