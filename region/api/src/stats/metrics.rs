//! A topic's raw metrics, for pages about all topics. Cheap to collect, because they contain no client details.

use super::{
    EntryStats, ReplicatorStats, RetryingStats, SubscriptionBacklog, SubscriptionTraffic, TopicStorage, TopicTraffic,
    TransactionCounts,
};
use crate::stats::drops::DropReason;
use base::storage_stats::{CollectorStats, JournalStats, LedgerActivity, UploaderStats};
use base::{SubscriptionName, TopicName};

/// The per-topic detail of `/metrics`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetricsOptions {
    /// If off, every namespace is aggregated.
    pub topic_level: bool,
    /// Number of topic and namespace series beyond which the largest namespaces are aggregated; 0 for no limit.
    pub series_max: usize,
}

impl Default for MetricsOptions {
    fn default() -> Self {
        Self { topic_level: true, series_max: 1_000_000 }
    }
}

/// One topic, or the sum of several evicted ones.
#[derive(Clone, Debug)]
pub struct TopicMetrics {
    pub name: TopicName,
    pub source: MetricsSource,
    pub traffic: TopicTraffic,
    pub storage: TopicStorage,
    pub entries: EntryStats,
    pub producers: u64,
    pub is_publishing_held: bool,
    pub cache_bytes: u64,
    pub ledger_work: LedgerActivity,
    /// `None` if it uses none of them.
    pub features: Option<Box<FeatureMetrics>>,
    pub subscriptions: Vec<SubscriptionMetrics>,
    /// By remote region.
    pub replication: Vec<(String, ReplicatorStats)>,
    /// Since it was loaded.
    pub counters: Counters,
    /// Totals of all topics that its namespace has had on this node, as of their last collection.
    pub namespace_counters: Counters,
}

/// Where the figures of a [`TopicMetrics`] come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricsSource {
    Loaded,
    /// The summary of an evicted topic. It has no traffic and no clients.
    Summary,
    /// The summaries of evicted topics that are too many to list. Only the namespace of the name has a meaning, and one internal
    /// subscription has the backlog of all.
    Sum {
        topics: u64,
        subscriptions: u64,
    },
}

/// The features that most topics do not use; each is `None` while unused. Totals count since the topic was loaded.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FeatureMetrics {
    pub transactions: Option<TransactionCounts>,
    pub compaction: Option<CompactionMetrics>,
    pub delays: Option<DelayMetrics>,
    pub offload: Option<OffloadMetrics>,
    pub caching: Option<CachingMetrics>,
    /// The late messages that wait for an operator.
    pub held_late_messages: Option<u64>,
}

/// Write caching.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CachingMetrics {
    pub unsynced_entries: u64,
    /// The topic was loaded after a power loss that may have shortened it.
    pub was_truncated: bool,
}

/// Uploads to tiered storage, and reads from it. Rates are in bytes per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct OffloadMetrics {
    pub upload_rate: f64,
    pub errors: u64,
    pub read_rate: f64,
    pub read_bytes: u64,
    pub read_errors: u64,
    pub pending_bytes: u64,
    /// The last upload or verification failed.
    pub is_failing: bool,
}

/// A node's work for tiered storage, over all topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OffloaderStats {
    pub uploader: UploaderStats,
    pub collector: CollectorStats,
    pub journal: JournalStats,
    /// Topics of the storage class `object` whose writes are overdue.
    pub stalled_topics: u64,
}

/// Compaction runs, the compacted log and the key index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompactionMetrics {
    pub succeeded: u64,
    pub failed: u64,
    pub removed_messages: u64,
    pub last_duration_ms: u64,
    pub entries: u64,
    pub bytes: u64,
    pub index_memory_bytes: u64,
}

/// The index of delayed messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DelayMetrics {
    /// Messages that are not due yet.
    pub pending: u64,
    pub index_memory_bytes: u64,
}

/// One subscription.
#[derive(Clone, Debug)]
pub struct SubscriptionMetrics {
    pub name: SubscriptionName,
    pub traffic: SubscriptionTraffic,
    pub backlog: SubscriptionBacklog,
    pub retrying: RetryingStats,
    pub drop_rate: f64,
    /// Each consumer's name and redelivery rate, in messages per second.
    pub consumers: Vec<(String, f64)>,
    /// Meridian itself reads through it, for a Kafka fetch, an AMQP stream or a backup.
    pub is_internal: bool,
}

/// Monotonic counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    pub messages_in: u64,
    pub bytes_in: u64,
    pub messages_out: u64,
    pub bytes_out: u64,
    pub rate_limited: u64,
    pub link_repairs: u64,
    /// In the order of [`DropReason::ALL`].
    pub drops: [u64; DropReason::ALL.len()],
}

impl TopicMetrics {
    /// A topic with this traffic and nothing else.
    pub fn new(name: TopicName, traffic: TopicTraffic) -> Self {
        let counters = Counters {
            messages_in: traffic.msg_in_counter,
            bytes_in: traffic.bytes_in_counter,
            messages_out: traffic.msg_out_counter,
            bytes_out: traffic.bytes_out_counter,
            rate_limited: traffic.publish_rate_limited_times,
            ..Counters::default()
        };
        Self {
            name,
            source: MetricsSource::Loaded,
            traffic,
            storage: TopicStorage::default(),
            entries: EntryStats::default(),
            producers: 0,
            is_publishing_held: false,
            cache_bytes: 0,
            ledger_work: LedgerActivity::default(),
            features: None,
            subscriptions: Vec::new(),
            replication: Vec::new(),
            counters,
            namespace_counters: Counters::default(),
        }
    }

    /// Whether the figures are those of one topic, which has the name.
    pub fn is_one_topic(&self) -> bool {
        !matches!(self.source, MetricsSource::Sum { .. })
    }

    pub fn topic_count(&self) -> u64 {
        match self.source {
            MetricsSource::Loaded | MetricsSource::Summary => 1,
            MetricsSource::Sum { topics, .. } => topics,
        }
    }

    pub fn subscription_count(&self) -> u64 {
        match self.source {
            MetricsSource::Loaded | MetricsSource::Summary => self.subscriptions.len() as u64,
            MetricsSource::Sum { subscriptions, .. } => subscriptions,
        }
    }

    pub fn consumers(&self) -> u64 {
        self.subscriptions.iter().map(|sub| sub.consumers.len() as u64).sum()
    }

    /// Entries that are not acknowledged, once for each subscription.
    pub fn backlog(&self) -> u64 {
        self.subscriptions.iter().map(|sub| sub.backlog.msg_backlog).sum()
    }
}

impl SubscriptionMetrics {
    /// A subscription with this traffic and nothing else.
    pub fn new(name: SubscriptionName, traffic: SubscriptionTraffic) -> Self {
        let (backlog, retrying) = Default::default();
        Self { name, traffic, backlog, retrying, drop_rate: 0.0, consumers: Vec::new(), is_internal: false }
    }
}

impl Counters {
    /// Adds the increase from `before` to `now`.
    pub fn add_growth(&mut self, before: &Self, now: &Self) {
        self.messages_in += now.messages_in.saturating_sub(before.messages_in);
        self.bytes_in += now.bytes_in.saturating_sub(before.bytes_in);
        self.messages_out += now.messages_out.saturating_sub(before.messages_out);
        self.bytes_out += now.bytes_out.saturating_sub(before.bytes_out);
        self.rate_limited += now.rate_limited.saturating_sub(before.rate_limited);
        self.link_repairs += now.link_repairs.saturating_sub(before.link_repairs);
        for ((sum, before), now) in self.drops.iter_mut().zip(before.drops).zip(now.drops) {
            *sum += now.saturating_sub(before);
        }
    }
}
