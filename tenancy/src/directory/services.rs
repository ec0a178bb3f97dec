//! The system topics of the MQTT and AMQP services (ADR 0031): their names, and the policies that do not apply to them.

use super::{Directory, NamespaceTopics};
use crate::effective::EffectivePolicies;
use crate::geo_durability::GeoDurability;
use crate::retention::Retention;
use crate::service::{Kind, MQTT_PEERS_TOPIC, SHARD_TOPIC_PREFIX, Shard, parse_index};
use base::{Domain, NamespaceName, TopicName};

/// A namespace has this property while its services are restored. They do not run then, and their topics keep every entry.
pub const RESTORING_SERVICES: &str = "meridian.restore.services";

/// A system topic of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceTopic {
    /// The log of its table.
    State(Kind),
    /// Messages that have no ordinary topic.
    Data(Kind),
    /// The messages between the MQTT shards of one region (ADR 0052).
    Peers,
}

impl ServiceTopic {
    /// `None` for any other topic.
    pub fn of(topic: &TopicName) -> Option<Self> {
        Kind::ALL.into_iter().find_map(|kind| match topic.local().strip_prefix(kind.state_topic())? {
            _ if !topic.is_persistent() => None,
            "" => Some(Self::State(kind)),
            _ if index_in(topic.local()).is_some() => Some(Self::State(kind)),
            _ if topic.local() == MQTT_PEERS_TOPIC => Some(Self::Peers),
            rest => rest.starts_with('_').then_some(Self::Data(kind)),
        })
    }

    pub fn is_state(topic: &TopicName) -> bool {
        matches!(Self::of(topic), Some(Self::State(_)))
    }

    /// Whether it has only a service's own records, to which the tenant's quotas do not apply.
    pub fn is_internal(topic: &TopicName) -> bool {
        matches!(Self::of(topic), Some(Self::State(_) | Self::Peers))
    }

    pub fn is_peers(topic: &TopicName) -> bool {
        Self::of(topic) == Some(Self::Peers)
    }

    /// The index of the shard that a state topic belongs to; 0 for any other topic.
    pub fn shard_index(topic: &TopicName) -> u8 {
        index_in(topic.local()).filter(|_| topic.is_persistent()).unwrap_or(0)
    }

    pub fn state_of_shard(kind: Kind, namespace: &NamespaceName, index: u8) -> Option<TopicName> {
        TopicName::new(Domain::Persistent, namespace.clone(), &Shard::state_topic(kind, index)).ok()
    }

    /// The name of a namespace's state topic, which is that of shard 0.
    pub fn state(kind: Kind, namespace: &NamespaceName) -> Option<TopicName> {
        TopicName::new(Domain::Persistent, namespace.clone(), kind.state_topic()).ok()
    }
}

/// Whether the server keeps its own state in this topic: that of a service, of groups or of transactions. The records count as the
/// tenant's stored bytes, but not as its traffic.
pub fn is_state_log(topic: &TopicName) -> bool {
    ServiceTopic::is_internal(topic) || topic.is_group_coordinator() || topic.records_transactions()
}

fn index_in(state_topic: &str) -> Option<u8> {
    parse_index(state_topic.strip_prefix(SHARD_TOPIC_PREFIX)?)
}

impl NamespaceTopics {
    /// The indexes of the MQTT shards, other than 0, that have a state topic.
    pub(super) fn shard_indexes(&self) -> impl Iterator<Item = u8> {
        let from = self.persistent.names_from(SHARD_TOPIC_PREFIX);
        from.map_while(|name| name.strip_prefix(SHARD_TOPIC_PREFIX).map(parse_index)).flatten()
    }
}

impl Directory {
    /// Whether the namespace uses this protocol.
    pub fn has_state_topic(&self, kind: Kind, namespace: &NamespaceName) -> bool {
        self.topics.get(namespace).is_some_and(|topics| {
            topics.persistent.contains_key(kind.state_topic())
                || (kind == Kind::Mqtt && topics.shard_indexes().next().is_some())
        })
    }

    /// The number of MQTT shards that the existing state topics need.
    pub fn stored_mqtt_shards(&self, namespace: &NamespaceName) -> u8 {
        let highest = self.topics.get(namespace).and_then(|topics| topics.shard_indexes().max());
        highest.map_or(1, |index| (index + 1).next_power_of_two())
    }

    /// The number of MQTT shards: that of the policy, unless the state topics need more.
    pub fn mqtt_shards(&self, namespace: &NamespaceName) -> u8 {
        let policy = self.namespace(namespace).and_then(|policies| policies.mqtt_shards);
        policy.filter(|count| Shard::is_valid_count(*count)).unwrap_or(1).max(self.stored_mqtt_shards(namespace))
    }

    pub fn is_restoring_services(&self, namespace: &NamespaceName) -> bool {
        self.namespace(namespace).is_some_and(|policies| policies.properties.contains_key(RESTORING_SERVICES))
    }

    /// Only the service removes entries from its topics. They have one writer, so they are replicated only with a primary region.
    pub(super) fn with_service_rules(&self, topic: &TopicName, policies: EffectivePolicies) -> EffectivePolicies {
        let Some(own) = ServiceTopic::of(topic) else { return self.with_queue_rules(topic, policies) };
        let backlog_quotas = (policies.backlog_by_age, policies.backlog_by_bytes);
        let mut policies = self.without_restrictions(policies);
        match own {
            ServiceTopic::State(_) | ServiceTopic::Peers => {
                policies.geo_durability = GeoDurability::Async;
                (policies.rates.topic_dispatch, policies.rates.subscription_dispatch) = Default::default();
            }
            ServiceTopic::Data(_) => (policies.backlog_by_age, policies.backlog_by_bytes) = backlog_quotas,
        }
        let primary = self.primary(topic.namespace()).and_then(|record| record.home.as_ref());
        if own == ServiceTopic::Peers || !primary.is_some_and(|primary| policies.replication_clusters.contains(primary))
        {
            policies.replication_clusters.retain(|region| *region == self.cluster);
            policies.geo_durability = GeoDurability::Async;
        }
        let storage = &mut policies.storage;
        let is_held = self.is_restoring_services(topic.namespace());
        storage.retention = if is_held { Retention::new(-1, -1) } else { Retention::default() };
        storage.compaction_threshold_bytes = None;
        storage.subscription_expiration_minutes = None;
        policies
    }
}
