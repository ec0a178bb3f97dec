//! What consumer groups need of the directory: the incarnations of topics, and the exceptions for their coordinator's topic.

use super::{Directory, NamespaceTopics, functions};
use crate::effective::EffectivePolicies;
use crate::service::Kind;
use base::TopicName;
use serde::Deserialize;

/// The fields of a topic's record that differ when it is created again.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Creation {
    created_ms: u64,
    incarnation: u64,
}

pub(super) fn incarnation_of(record: &[u8]) -> u64 {
    let Creation { created_ms, incarnation } = serde_json::from_slice(record).unwrap_or_default();
    (created_ms ^ incarnation).max(1)
}

impl NamespaceTopics {
    /// Without the group coordinator's topic, the commit log, the catalog and code of functions and the state of services, which belong to the
    /// namespace itself.
    pub(super) fn count(&self) -> usize {
        let own = [TopicName::GROUP_COORDINATOR, TopicName::COMMIT_LOG, functions::CATALOG, functions::CODE];
        let own = own.into_iter().chain(Kind::ALL.map(Kind::state_topic)).chain([crate::service::MQTT_PEERS_TOPIC]);
        let own = own.filter(|name| self.persistent.contains_key(*name));
        self.persistent.len() + self.non_persistent.len() - own.count() - self.shard_indexes().count()
    }
}

impl Directory {
    /// A number other than 0 that distinguishes a topic, or a partition, from a deleted one of the same name.
    pub fn incarnation(&self, topic: &TopicName) -> Option<u64> {
        self.topics.get(topic.namespace())?.of(topic.domain()).get(topic.local()).copied()
    }
}

/// No policy for messages applies to the commit log, or to the group coordinator's log, which holds a table of this region.
pub(super) fn with_log_rules(topic: &TopicName, mut policies: EffectivePolicies) -> EffectivePolicies {
    if topic.is_group_coordinator() {
        policies.replication_clusters.clear();
    } else if !topic.is_commit_log() {
        return policies;
    }
    policies.geo_durability = crate::geo_durability::GeoDurability::Async;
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
