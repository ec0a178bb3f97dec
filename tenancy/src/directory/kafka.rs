//! Topics that were created through Kafka's protocol, and their default policies.
//!
//! Kafka's consumers have no subscription that would retain messages or keep a topic in use.

use super::{Directory, TopicRecord};
use crate::effective::EffectivePolicies;
use crate::retention::Retention;
use crate::topic_policies::TopicPolicies;
use base::{NamespaceName, TopicName};

/// Property of a topic, or of its partitioned topic, that was created through Kafka's protocol. Such a topic is never deleted
/// for inactivity, and has [`KAFKA_RETENTION_MINUTES`] of retention unless a policy of the topic or namespace sets one.
pub const KAFKA_TOPIC: &str = "meridian.kafka";
/// Kafka's default: seven days.
pub const KAFKA_RETENTION_MINUTES: i32 = 7 * 24 * 60;

/// Kafka's default for `delete.retention.ms`: one day.
const TOMBSTONE_MS: u64 = 86_400_000;

/// The configs for compaction that have no Pulsar policy, from a topic's properties.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KafkaCleanup {
    /// `delete.retention.ms`.
    pub tombstone_ms: u64,
    /// `cleanup.policy=compact,delete`: the retention time also applies to the latest values.
    pub expires_values: bool,
    /// `retention.ms`, or 0. No younger value expires, because a change of configs writes the retention policy first.
    pub value_ms_min: u64,
}

impl KafkaCleanup {
    fn of(record: &TopicRecord) -> Self {
        let config = |name: &str| record.properties.get(name).map_or("", String::as_str);
        Self {
            tombstone_ms: config("kafka.delete.retention.ms").parse().unwrap_or(TOMBSTONE_MS),
            value_ms_min: config("kafka.retention.ms").parse().map_or(0, i64::cast_unsigned),
            expires_values: ["compact,delete", "delete,compact"].contains(&config("kafka.cleanup.policy")),
        }
    }
}

/// The kind of record that has the property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Record {
    Topic,
    Partitioned,
}

impl Directory {
    /// Tracks whether a changed record has [`KAFKA_TOPIC`].
    pub(super) fn apply_kafka_property(&mut self, topic: &TopicName, record: Record, value: Option<&[u8]>) {
        let parsed = value.and_then(|bytes| serde_json::from_slice::<TopicRecord>(bytes).ok());
        let cleanup =
            parsed.filter(|parsed| parsed.properties.contains_key(KAFKA_TOPIC)).as_ref().map(KafkaCleanup::of);
        if !topic.is_persistent() || cleanup == self.cleanup_in(topic, record) {
            return;
        }
        self.generation += 1;
        self.in_namespace(topic, |topics, (_, local)| match cleanup {
            Some(cleanup) => topics.kafka.insert((local, record), cleanup),
            None => topics.kafka.remove(&(local, record)),
        });
    }

    fn cleanup_in(&self, topic: &TopicName, record: Record) -> Option<KafkaCleanup> {
        let topics = self.topics.get(topic.namespace()).filter(|topics| !topics.kafka.is_empty())?;
        topics.kafka.get(&(topic.local().into(), record)).copied()
    }

    /// Whether any topic of the namespace has [`KAFKA_TOPIC`].
    pub fn has_kafka_topics(&self, namespace: &NamespaceName) -> bool {
        self.topics.get(namespace).is_some_and(|topics| !topics.kafka.is_empty())
    }

    /// Whether the namespace has a topic with [`KAFKA_TOPIC`], or a group coordinator.
    pub fn uses_kafka(&self, namespace: &NamespaceName) -> bool {
        let topics = self.topics.get(namespace);
        topics.is_some_and(|topics| {
            !topics.kafka.is_empty() || topics.persistent.contains_key(TopicName::GROUP_COORDINATOR)
        })
    }

    /// Whether the topic or its partitioned topic has [`KAFKA_TOPIC`].
    pub fn is_kafka_topic(&self, topic: &TopicName) -> bool {
        self.kafka_cleanup(topic).is_some()
    }

    /// `None` unless the topic or its partitioned topic has [`KAFKA_TOPIC`].
    pub fn kafka_cleanup(&self, topic: &TopicName) -> Option<KafkaCleanup> {
        if !topic.is_persistent() || !self.has_kafka_topics(topic.namespace()) {
            return None;
        }
        self.cleanup_in(&topic.partitioned(), Record::Partitioned).or_else(|| self.cleanup_in(topic, Record::Topic))
    }

    /// The retention of a topic if neither it nor its namespace sets one.
    pub fn default_retention(&self, topic: &TopicName) -> Retention {
        let kafka = Retention::new(KAFKA_RETENTION_MINUTES, -1);
        if self.is_kafka_topic(topic) { kafka } else { self.defaults.retention }
    }

    pub(super) fn with_kafka_defaults(
        &self,
        topic: &TopicName,
        own: &TopicPolicies,
        mut policies: EffectivePolicies,
    ) -> EffectivePolicies {
        if self.is_kafka_topic(topic) {
            policies.inactive_topics.delete_while_inactive = false;
            let set = own.retention.or_else(|| self.namespace(topic.namespace())?.retention);
            policies.storage.retention = set.unwrap_or_else(|| self.default_retention(topic));
        }
        policies
    }
}
