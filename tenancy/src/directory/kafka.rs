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
        let is_marked = parsed.is_some_and(|parsed| parsed.properties.contains_key(KAFKA_TOPIC));
        if !topic.is_persistent() || is_marked == self.has_kafka_property(topic, record) {
            return;
        }
        self.generation += 1;
        self.in_namespace(topic, |topics, (_, local)| match is_marked {
            true => topics.kafka.insert((local, record)),
            false => topics.kafka.remove(&(local, record)),
        });
    }

    fn has_kafka_property(&self, topic: &TopicName, record: Record) -> bool {
        let topics = self.topics.get(topic.namespace()).filter(|topics| !topics.kafka.is_empty());
        topics.is_some_and(|topics| topics.kafka.contains(&(topic.local().into(), record)))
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
        topic.is_persistent()
            && self.has_kafka_topics(topic.namespace())
            && (self.has_kafka_property(&topic.partitioned(), Record::Partitioned)
                || self.has_kafka_property(topic, Record::Topic))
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
        if let Some(raised) = own.retention.and_then(|own| self.raised_retention(topic, own)) {
            policies.storage.retention = raised;
        }
        policies
    }

    /// What applies instead of a topic's own retention, if a limit was copied from its namespace and that has risen since.
    ///
    /// It never falls with the namespace's, because an admin may have meant the same value for the topic.
    pub fn raised_retention(&self, topic: &TopicName, own: Retention) -> Option<Retention> {
        let kafka = self.kafka_log(topic)?;
        let inherited = self.namespace(topic.namespace())?.retention.filter(|policy| !policy.keeps_nothing())?;
        let raise = |own: Option<u64>, copied, inherited: Option<u64>| {
            if own == copied { Some(own?.max(inherited?)) } else { own }
        };
        let ms = raise(own.ms(), kafka.inherited_ms, inherited.ms());
        let bytes = raise(own.bytes(), kafka.inherited_bytes, inherited.bytes());
        ((ms, bytes) != (own.ms(), own.bytes())).then(|| Retention::exact(ms, bytes))
    }
}
