//! Stats of topics, producers, subscriptions and consumers, with exactly the JSON keys that Pulsar's tools read.
//!
//! Plain serde structs, their sums over a topic's partitions, and the [`RateMeter`] that feeds their rates.
//!
//! **Out of scope**  Counting (topics, producers, subscriptions), HTTP (`admin`).

mod balance;
mod broker;
mod disks;
pub mod drops;
mod internal;
mod metrics;
mod rate;
mod sum;
#[cfg(test)]
mod tests;
mod window;

pub use balance::{BalanceCounts, Outcomes};
pub use broker::{BrokerStats, CacheStats, PrimaryStats};
pub use disks::{DiskState, DiskStats};
pub use internal::{CursorInternals, InternalStats, LedgerInternals};
pub use metrics::{
    CachingMetrics, CompactionMetrics, Counters, DelayMetrics, FeatureMetrics, MetricsOptions, MetricsSource,
    OffloadMetrics, OffloaderStats, SubscriptionMetrics, TopicMetrics,
};
pub use rate::{RATE_WINDOW, RateMeter, iso_time};
pub use window::{LATENCY_BOUNDS_US, SIZE_BOUNDS, WindowCounts};

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The subscriptions whose oldest unacknowledged message is read for its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BacklogAgeScope {
    /// The slowest durable subscription, which gives the age of the topic's backlog.
    Slowest,
    /// Also every subscription, for its earliest publish time.
    Each,
    /// Every subscription that a client uses, for its [`SubscriptionLag`].
    Lag,
}

/// Stats of one topic or partition.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TopicStats {
    #[serde(flatten)]
    pub traffic: TopicTraffic,
    #[serde(flatten)]
    pub storage: TopicStorage,
    #[serde(flatten)]
    pub transactions: TransactionCounts,
    /// Entries that are not durable yet; only the list of all topics of a node has a key for it.
    #[serde(skip)]
    pub pending_adds: usize,
    /// Always an array, even without producers.
    pub publishers: Vec<PublisherStats>,
    pub subscriptions: BTreeMap<String, SubscriptionStats>,
    /// By remote region.
    pub replication: BTreeMap<String, ReplicatorStats>,
    /// The namespace's primary region, if it has one. Not in Pulsar.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub home: Option<String>,
    /// `Enabled`, `Disabled`, …
    pub deduplication_status: String,
    /// Why receipts are held, and the remedy. Not in Pulsar.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publishing_held: Option<String>,
    /// Where new messages go; absent for the disks. Not in Pulsar.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub storage_class: Option<tenancy::StorageClass>,
    pub compaction: CompactionStats,
    pub owner_broker: Option<String>,
    pub topic_epoch: Option<u64>,
    /// Drop counts; non-persistent topics only.
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<crate::stats::drops::DropStats>,
    /// Unix milliseconds.
    pub topic_creation_time_stamp: u64,
    /// Unix milliseconds.
    pub last_publish_time_stamp: u64,
}

/// Messages and bytes in and out of a topic. Rates are per second, throughput in bytes per second.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TopicTraffic {
    pub msg_rate_in: f64,
    pub msg_throughput_in: f64,
    pub msg_rate_out: f64,
    pub msg_throughput_out: f64,
    pub bytes_in_counter: u64,
    pub msg_in_counter: u64,
    pub system_topic_bytes_in_counter: u64,
    pub bytes_out_counter: u64,
    pub msg_out_counter: u64,
    pub bytes_out_internal_counter: u64,
    /// Bytes.
    pub average_msg_size: f64,
    /// Whether a chunked message was published.
    pub msg_chunk_published: bool,
    pub publish_rate_limited_times: u64,
    pub waiting_publishers: u64,
}

/// A topic's storage. Sizes in bytes, −1 where there is no limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TopicStorage {
    pub storage_size: u64,
    pub backlog_size: u64,
    pub offloaded_storage_size: u64,
    pub last_offload_ledger_id: u64,
    pub last_offload_success_time_stamp: u64,
    pub last_offload_failure_time_stamp: u64,
    pub backlog_quota_limit_size: i64,
    /// Seconds.
    pub backlog_quota_limit_time: i64,
    /// −1: no backlog or not known.
    pub oldest_backlog_message_age_seconds: i64,
    pub oldest_backlog_message_subscription_name: Option<String>,
    /// Unix milliseconds.
    pub earliest_msg_publish_time_in_backlogs: u64,
    pub non_contiguous_deleted_messages_ranges: u64,
    pub non_contiguous_deleted_messages_ranges_serialized_size: u64,
    pub delayed_message_index_size_in_bytes: u64,
}

/// Entries written to and read from a topic's log: rates per second, and counts of about the last [`RATE_WINDOW`].
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct EntryStats {
    pub write_rate: f64,
    pub read_rate: f64,
    pub reads: u64,
    /// By [`LATENCY_BOUNDS_US`], from the arrival of an entry until it is durable; the last is overflow.
    pub write_latency: [u64; 10],
    /// By [`SIZE_BOUNDS`]; the last is overflow.
    pub size: [u64; 9],
}

/// Transactions of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TransactionCounts {
    pub ongoing_txn_count: u64,
    pub aborted_txn_count: u64,
    pub committed_txn_count: u64,
    /// Entries of a lost region's incomplete transactions, which are delivered when it returns.
    #[serde(skip_serializing_if = "is_zero")]
    pub hidden_txn_entries: u64,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The last compaction of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct CompactionStats {
    pub last_compaction_removed_event_count: u64,
    pub last_compaction_succeed_timestamp: u64,
    pub last_compaction_failed_timestamp: u64,
    pub last_compaction_duration_time_in_mills: u64,
}

/// One producer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PublisherStats {
    /// `Shared`, `Exclusive`, `ExclusiveWithFencing` or `WaitForExclusive`.
    pub access_mode: String,
    pub msg_rate_in: f64,
    pub msg_throughput_in: f64,
    pub average_msg_size: f64,
    pub chunked_message_rate: f64,
    pub producer_id: u64,
    pub supports_partial_producer: bool,
    pub producer_name: String,
    /// `/ip:port`.
    pub address: String,
    /// As [`iso_time`] writes it.
    pub connected_since: String,
    /// Without spaces.
    pub client_version: String,
    pub metadata: BTreeMap<String, String>,
    /// Drop counts; non-persistent topics only.
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<crate::stats::drops::DropStats>,
}

/// One subscription.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SubscriptionStats {
    #[serde(flatten)]
    pub traffic: SubscriptionTraffic,
    #[serde(flatten)]
    pub backlog: SubscriptionBacklog,
    #[serde(flatten)]
    pub times: SubscriptionTimes,
    #[serde(flatten)]
    pub draining: DrainingStats,
    #[serde(flatten)]
    pub retrying: RetryingStats,
    #[serde(flatten)]
    pub filters: FilterStats,
    /// `Exclusive`, `Shared`, `Failover`, `Key_Shared`; `None` while no consumer ever connected.
    #[serde(rename = "type")]
    pub sub_type: Option<String>,
    pub active_consumer_name: Option<String>,
    pub consumers: Vec<ConsumerStats>,
    pub is_durable: bool,
    pub is_replicated: bool,
    pub allow_out_of_order_delivery: bool,
    pub key_shared_mode: Option<String>,
    pub consumers_after_mark_delete_position: BTreeMap<String, String>,
    pub subscription_properties: BTreeMap<String, String>,
    /// Same as `is_durable`, under the second name that tools read.
    pub durable: bool,
    /// Same as `is_replicated`.
    pub replicated: bool,
    /// Drop counts; non-persistent topics only.
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<crate::stats::drops::DropStats>,
    /// Only for [`BacklogAgeScope::Lag`]. Not in Pulsar.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lag: Option<SubscriptionLag>,
}

/// How far a subscription is behind. Delayed messages count once they are due.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SubscriptionLag {
    /// Each message of a batch counts. Batches that were acknowledged out of order are taken to have the average size.
    pub messages: u64,
    /// Since when the oldest of them waits, in Unix milliseconds. `None` if it was not read in time; a batch then counts once.
    pub since_ms: Option<u64>,
}

/// What a subscription sent and got acknowledged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SubscriptionTraffic {
    pub msg_rate_out: f64,
    pub msg_throughput_out: f64,
    pub bytes_out_counter: u64,
    pub msg_out_counter: u64,
    pub msg_rate_redeliver: f64,
    pub message_ack_rate: f64,
    pub chunked_message_rate: f64,
    pub msg_rate_expired: f64,
    /// During about the last [`RATE_WINDOW`].
    pub msg_expired: u64,
    pub total_msg_expired: u64,
}

/// What a subscription still has to deliver or to get acknowledged. Backlogs count entries.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SubscriptionBacklog {
    pub msg_backlog: u64,
    /// Bytes.
    pub backlog_size: u64,
    /// Unix milliseconds.
    pub earliest_msg_publish_time_in_backlog: u64,
    pub msg_backlog_no_delayed: u64,
    pub blocked_subscription_on_unacked_msgs: bool,
    /// New messages are not dispatched because `ack_holes` is at its limit; the flag above is set as well.
    pub blocked_subscription_on_ack_holes: bool,
    /// Acknowledged ranges after the first unacknowledged message, and the weight of partly acknowledged batches.
    pub ack_holes: u64,
    /// Acknowledgements that a limit has rejected since the topic was loaded.
    pub rejected_ack_count: u64,
    pub msg_delayed: u64,
    pub msg_in_replay: u64,
    pub unacked_messages: u64,
    pub non_contiguous_deleted_messages_ranges: u64,
    pub non_contiguous_deleted_messages_ranges_serialized_size: u64,
    pub delayed_message_index_size_in_bytes: u64,
}

/// When things last happened, Unix milliseconds, 0 for never.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SubscriptionTimes {
    pub last_expire_timestamp: u64,
    pub last_consumed_flow_timestamp: u64,
    pub last_consumed_timestamp: u64,
    pub last_acked_timestamp: u64,
    pub last_mark_delete_advanced_timestamp: u64,
}

/// Key_Shared: hashes whose messages are still unacknowledged at their previous owner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DrainingStats {
    pub draining_hashes_count: u64,
    pub draining_hashes_cleared_total: u64,
    pub draining_hashes_unacked_messages: u64,
}

/// One draining hash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DrainingHash {
    pub hash: u16,
    #[serde(rename = "unackMsgs")]
    pub unacked_messages: u64,
    /// New entries that had to wait for it.
    pub blocked_attempts: u64,
}

/// Key_Shared: messages that a consumer failed on and that are not acknowledged, and the hashes whose later ones wait for them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RetryingStats {
    pub retrying_hashes_count: u64,
    pub retrying_positions_count: u64,
}

/// What a subscription's entry filter did, in messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct FilterStats {
    pub filter_processed_msg_count: u64,
    pub filter_accepted_msg_count: u64,
    pub filter_rejected_msg_count: u64,
    pub filter_rescheduled_msg_count: u64,
}

/// One consumer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ConsumerStats {
    #[serde(flatten)]
    pub traffic: ConsumerTraffic,
    #[serde(flatten)]
    pub draining: DrainingStats,
    pub consumer_name: String,
    /// May be negative by one batch.
    pub available_permits: i64,
    pub unacked_messages: u64,
    pub avg_messages_per_entry: u64,
    pub blocked_consumer_on_unacked_msgs: bool,
    pub read_position_when_joining: Option<String>,
    /// `/ip:port`.
    pub address: String,
    /// As [`iso_time`] writes it.
    pub connected_since: String,
    /// Without spaces.
    pub client_version: String,
    pub last_acked_timestamp: u64,
    pub last_consumed_timestamp: u64,
    pub last_consumed_flow_timestamp: u64,
    pub first_messages_sent_timestamp: u64,
    pub first_consumed_flow_timestamp: u64,
    /// `[start, end]`, both inclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_hash_ranges: Option<Vec<String>>,
    /// `key_hash_ranges` as pairs of numbers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_hash_range_arrays: Option<Vec<(u16, u16)>>,
    /// Hashes that now belong to others and wait for what this consumer has not acknowledged.
    pub draining_hashes: Vec<DrainingHash>,
    pub metadata: BTreeMap<String, String>,
}

/// What one consumer got and acknowledged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ConsumerTraffic {
    pub msg_rate_out: f64,
    pub msg_throughput_out: f64,
    pub bytes_out_counter: u64,
    pub msg_out_counter: u64,
    pub msg_rate_redeliver: f64,
    pub message_ack_rate: f64,
    pub chunked_message_rate: f64,
}

/// A topic's replication with one remote region, in both directions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReplicatorStats {
    pub msg_rate_in: f64,
    pub msg_throughput_in: f64,
    pub msg_rate_out: f64,
    pub msg_throughput_out: f64,
    pub msg_rate_expired: f64,
    pub msg_in_count: u64,
    pub bytes_in_count: u64,
    pub msg_out_count: u64,
    pub bytes_out_count: u64,
    /// Nothing expires on its way to another region.
    pub msg_expired_count: u64,
    /// Entries not yet acknowledged by the remote region.
    pub replication_backlog: u64,
    pub connected: bool,
    pub replication_delay_in_seconds: u64,
    pub inbound_connection: Option<String>,
    pub inbound_connected_since: Option<String>,
    pub outbound_connection: Option<String>,
    pub outbound_connected_since: Option<String>,
    /// How often the link was reopened because it stalled; for metrics.
    #[serde(skip)]
    pub link_repairs: u64,
    /// Set for a single topic, but not in sums over partitions.
    #[serde(flatten)]
    pub watch: Option<ReplicatorWatch>,
    /// Messages that the region missed; non-persistent topics only.
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<crate::stats::drops::DropStats>,
}

/// The state of a topic's replication to a region. Times are Unix milliseconds, of events since the topic was loaded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReplicatorWatch {
    /// `STARTED`, `STARTING`, `DISCONNECTED` or `TERMINATED`.
    pub replicator_state: Option<String>,
    /// `READY`, `CONNECTING`, `CLOSED`, `FAILED` or `TERMINATED`.
    pub producer_state: Option<String>,
    /// `None` while it is not known yet.
    pub replicator_health: Option<ReplicatorHealth>,
    pub last_cursor_read_started_at: Option<u64>,
    pub last_send_started_at: Option<u64>,
    pub last_replication_succeeded_at: Option<u64>,
}

/// A replicator's health.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicatorHealth {
    pub healthy: bool,
    /// The problem and the remedy.
    pub message: Option<String>,
}
