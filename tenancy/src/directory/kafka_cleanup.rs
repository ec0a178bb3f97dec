//! Kafka's topic configs for compaction that have no Pulsar policy.

use std::collections::BTreeMap;

/// Kafka's default for `delete.retention.ms`: one day.
pub const KAFKA_TOMBSTONE_MS: u64 = 86_400_000;

/// Kafka's `cleanup.policy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanupPolicy {
    Delete,
    Compact,
    /// Retention also applies to the latest values.
    CompactAndDelete,
}

/// The configs of one topic, with their defaults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KafkaCleanup {
    /// What a client has set. The compaction threshold decides whether the topic is compacted.
    pub policy: CleanupPolicy,
    /// The policy is not just the default.
    pub is_policy_set: bool,
    /// `delete.retention.ms`.
    pub tombstone_ms: u64,
    /// `min.compaction.lag.ms`.
    pub min_lag_ms: u64,
    /// `max.compaction.lag.ms`.
    pub max_lag_ms: u64,
    /// `min.cleanable.dirty.ratio`, in millionths.
    pub dirty_ppm: u32,
    /// `segment.ms`.
    pub segment_ms: u64,
    /// `segment.bytes`.
    pub segment_bytes: u64,
}

impl KafkaCleanup {
    pub(super) fn of(properties: &BTreeMap<String, String>) -> Self {
        let config = |name: &str| properties.get(&format!("kafka.{name}")).map_or("", String::as_str);
        let number = |name: &str, default: u64| config(name).parse().unwrap_or(default);
        let policy = match ["compact", "delete"].map(|word| config("cleanup.policy").contains(word)) {
            [true, true] => CleanupPolicy::CompactAndDelete,
            [true, false] => CleanupPolicy::Compact,
            [false, _] => CleanupPolicy::Delete,
        };
        // A threshold that no Kafka client has set starts runs as in Pulsar, so Kafka's default triggers do not apply.
        let (dirty_ratio, segment_ms) = match policy {
            CleanupPolicy::Delete => (0.0, u64::MAX),
            CleanupPolicy::Compact | CleanupPolicy::CompactAndDelete => (0.5, 7 * 86_400_000),
        };
        let own_ratio: Option<f64> =
            config("min.cleanable.dirty.ratio").parse().ok().filter(|ratio| (0.0..=1.0).contains(ratio));
        Self {
            policy,
            is_policy_set: !config("cleanup.policy").is_empty(),
            tombstone_ms: number("delete.retention.ms", KAFKA_TOMBSTONE_MS),
            min_lag_ms: number("min.compaction.lag.ms", 0),
            max_lag_ms: number("max.compaction.lag.ms", u64::MAX),
            dirty_ppm: (own_ratio.unwrap_or(dirty_ratio) * 1e6) as u32,
            segment_ms: number("segment.ms", segment_ms),
            segment_bytes: number("segment.bytes", u64::MAX),
        }
    }
}

impl Default for KafkaCleanup {
    fn default() -> Self {
        Self::of(&BTreeMap::new())
    }
}
