//! Kafka's topic configs for a topic's log that have no Pulsar policy. They are properties of the topic, however it was created.

use super::kafka::{KAFKA_TOPIC, Record};
use super::kafka_cleanup::KafkaCleanup;
use super::{Directory, TopicRecord};
use base::TopicName;
use std::collections::BTreeMap;

/// Prefix of the topic properties that hold Kafka's configs.
pub const KAFKA_CONFIG_PREFIX: &str = "kafka.";
/// The property with the replication factor that a Kafka client has requested.
pub const KAFKA_REPLICATION_FACTOR: &str = "kafka.replication.factor";
/// The property that lists, with commas, the configs that a Kafka client has set and whose values are in the topic's policies.
pub const KAFKA_POLICY_CONFIGS: &str = "kafka.configs.in.policies";
/// Before `retention.ms` or `retention.bytes`: the property with the value that was copied from the namespace into the topic's policy,
/// when a client set only the other one.
pub const KAFKA_INHERITED_PREFIX: &str = "kafka.inherited.";
/// A larger replication factor counts as this one.
pub const KAFKA_REPLICAS_MAX: u16 = 16;

/// The configs of a topic that a Kafka client has created or configured. `None` is unset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KafkaLog {
    pub cleanup: KafkaCleanup,
    pub segment_ms: Option<u64>,
    pub segment_bytes: Option<u64>,
    /// `message.timestamp.type=LogAppendTime`.
    pub uses_append_time: bool,
    /// `message.timestamp.before.max.ms`.
    pub before_ms_max: Option<u64>,
    /// `message.timestamp.after.max.ms`.
    pub after_ms_max: Option<u64>,
    /// `max.message.bytes` is set, so `maxMessageSize` limits whole batches.
    pub limits_batches: bool,
    /// The replication factor; `min_insync` if none was requested.
    pub replicas: u16,
    /// `min.insync.replicas`. As in Kafka, it is at most the replication factor.
    pub min_insync: u16,
    pub write_caching: Option<bool>,
    pub flush_messages: Option<u64>,
    pub flush_ms: Option<u64>,
    /// See [`KAFKA_INHERITED_PREFIX`].
    pub inherited_ms: Option<u64>,
    pub inherited_bytes: Option<u64>,
}

pub(super) type KafkaLogs = BTreeMap<(Box<str>, Record), KafkaLog>;

impl KafkaLog {
    /// `None` if no property is Kafka's.
    pub fn of(properties: &BTreeMap<String, String>) -> Option<Self> {
        properties.keys().find(|name| *name == KAFKA_TOPIC || name.starts_with(KAFKA_CONFIG_PREFIX))?;
        let text = |name: &str| properties.get(name).map_or("", String::as_str);
        let number = |name: &str| text(name).parse::<u64>().ok();
        let count = |name| Some(u16::try_from(number(name)?).unwrap_or(u16::MAX).clamp(1, KAFKA_REPLICAS_MAX));
        let min_insync = count("kafka.min.insync.replicas").unwrap_or(1);
        let replicas = count(KAFKA_REPLICATION_FACTOR).unwrap_or(min_insync);
        Some(Self {
            cleanup: KafkaCleanup::of(properties),
            segment_ms: number("kafka.segment.ms"),
            segment_bytes: number("kafka.segment.bytes"),
            uses_append_time: text("kafka.message.timestamp.type") == "LogAppendTime",
            before_ms_max: number("kafka.message.timestamp.before.max.ms"),
            after_ms_max: number("kafka.message.timestamp.after.max.ms"),
            limits_batches: text(KAFKA_POLICY_CONFIGS).split(',').any(|name| name == "max.message.bytes"),
            replicas,
            min_insync: min_insync.min(replicas),
            write_caching: text("kafka.write.caching").parse().ok(),
            flush_messages: number("kafka.flush.messages"),
            flush_ms: number("kafka.flush.ms"),
            inherited_ms: number("kafka.inherited.retention.ms"),
            inherited_bytes: number("kafka.inherited.retention.bytes"),
        })
    }
}

impl Directory {
    /// Tracks the configs in a changed record.
    pub(super) fn apply_kafka_log(&mut self, topic: &TopicName, record: Record, value: Option<&[u8]>) {
        let parsed = value.and_then(|bytes| serde_json::from_slice::<TopicRecord>(bytes).ok());
        let configs = parsed.and_then(|parsed| KafkaLog::of(&parsed.properties));
        if !topic.is_persistent() || configs == in_record(self, topic, record) {
            return;
        }
        self.generation += 1;
        self.in_namespace(topic, |topics, (_, local)| match configs {
            Some(configs) => topics.kafka_logs.insert((local, record), configs),
            None => topics.kafka_logs.remove(&(local, record)),
        });
    }

    /// The configs of a topic, or of the partitioned topic that it is a partition of.
    pub fn kafka_log(&self, topic: &TopicName) -> Option<KafkaLog> {
        self.topics.get(topic.namespace()).filter(|topics| topic.is_persistent() && !topics.kafka_logs.is_empty())?;
        in_record(self, &topic.partitioned(), Record::Partitioned).or_else(|| in_record(self, topic, Record::Topic))
    }
}

fn in_record(directory: &Directory, topic: &TopicName, record: Record) -> Option<KafkaLog> {
    let topics = directory.topics.get(topic.namespace()).filter(|topics| !topics.kafka_logs.is_empty())?;
    topics.kafka_logs.get(&(topic.local().into(), record)).copied()
}
