//! Metric families per topic, subscription, consumer or remote region: name, help text and accessor.
//!
//! **Tests**  `tests.rs`.

use super::number;
use api::stats::{
    CachingMetrics, CompactionMetrics, Counters, DelayMetrics, OffloadMetrics, ReplicatorStats, SubscriptionMetrics,
    TopicMetrics, TransactionCounts,
};

/// One metric family; its series differ only in labels and values.
pub(super) struct Column<T> {
    pub name: &'static str,
    pub help: &'static str,
    pub value: fn(&T) -> f64,
    /// Aggregates two values.
    pub merge: fn(f64, f64) -> f64,
}

pub(super) const fn sum<T>(name: &'static str, help: &'static str, value: fn(&T) -> f64) -> Column<T> {
    Column { name, help, value, merge: |one, other| one + other }
}

const fn max<T>(name: &'static str, help: &'static str, value: fn(&T) -> f64) -> Column<T> {
    Column { name, help, value, merge: f64::max }
}

const LATENCY: &str = "Entries of the last minute in this write latency bucket, in ms (not cumulative).";
const SIZE: &str = "Entries of the last minute in this size bucket (not cumulative).";

#[rustfmt::skip]
pub(super) const TOPIC: &[Column<TopicMetrics>] = &[
    sum("pulsar_subscriptions_count", "Subscriptions, including readers.", |own| number(own.subscription_count())),
    sum("pulsar_producers_count", "Connected producers.", |own| number(own.producers)),
    sum("pulsar_consumers_count", "Connected consumers.", |own| number(own.consumers())),
    sum("pulsar_rate_in", "Messages per second from producers and other regions.", |own| own.traffic.msg_rate_in),
    sum("pulsar_rate_out", "Messages per second to consumers.", |own| own.traffic.msg_rate_out),
    sum("pulsar_throughput_in", "Bytes per second from producers and other regions.", |own| own.traffic.msg_throughput_in),
    sum("pulsar_throughput_out", "Bytes per second to consumers.", |own| own.traffic.msg_throughput_out),
    sum("pulsar_storage_size", "Bytes of one replica of the log.", |own| number(own.storage.storage_size)),
    sum("pulsar_storage_backlog_size", "Backlog bytes of the slowest subscription.", |own| number(own.storage.backlog_size)),
    sum("pulsar_storage_offloaded_size", "The part of pulsar_storage_size that is in tiered storage.",
        |own| number(own.storage.offloaded_storage_size)),
    max("pulsar_storage_backlog_quota_limit", "Backlog quota in bytes, or -1.",
        |own| own.storage.backlog_quota_limit_size as f64),
    max("pulsar_storage_backlog_quota_limit_time", "Backlog quota in seconds, or -1.",
        |own| own.storage.backlog_quota_limit_time as f64),
    sum("pulsar_storage_write_rate", "Entries written per second.", |own| own.entries.write_rate),
    sum("pulsar_storage_read_rate", "Entries read per second.", |own| own.entries.read_rate),
    sum("pulsar_storage_read_latency_count", "Entries read in the last minute.", |own| number(own.entries.reads)),
    sum("pulsar_storage_write_latency_le_0_5", LATENCY, |own| number(own.entries.write_latency[0])),
    sum("pulsar_storage_write_latency_le_1", LATENCY, |own| number(own.entries.write_latency[1])),
    sum("pulsar_storage_write_latency_le_5", LATENCY, |own| number(own.entries.write_latency[2])),
    sum("pulsar_storage_write_latency_le_10", LATENCY, |own| number(own.entries.write_latency[3])),
    sum("pulsar_storage_write_latency_le_20", LATENCY, |own| number(own.entries.write_latency[4])),
    sum("pulsar_storage_write_latency_le_50", LATENCY, |own| number(own.entries.write_latency[5])),
    sum("pulsar_storage_write_latency_le_100", LATENCY, |own| number(own.entries.write_latency[6])),
    sum("pulsar_storage_write_latency_le_200", LATENCY, |own| number(own.entries.write_latency[7])),
    sum("pulsar_storage_write_latency_le_1000", LATENCY, |own| number(own.entries.write_latency[8])),
    sum("pulsar_storage_write_latency_overflow", LATENCY, |own| number(own.entries.write_latency[9])),
    sum("pulsar_storage_write_latency_count", "Entries written in the last minute.",
        |own| number(own.entries.write_latency.iter().sum())),
    sum("pulsar_entry_size_le_128", SIZE, |own| number(own.entries.size[0])),
    sum("pulsar_entry_size_le_512", SIZE, |own| number(own.entries.size[1])),
    sum("pulsar_entry_size_le_1_kb", SIZE, |own| number(own.entries.size[2])),
    sum("pulsar_entry_size_le_2_kb", SIZE, |own| number(own.entries.size[3])),
    sum("pulsar_entry_size_le_4_kb", SIZE, |own| number(own.entries.size[4])),
    sum("pulsar_entry_size_le_16_kb", SIZE, |own| number(own.entries.size[5])),
    sum("pulsar_entry_size_le_100_kb", SIZE, |own| number(own.entries.size[6])),
    sum("pulsar_entry_size_le_1_mb", SIZE, |own| number(own.entries.size[7])),
    sum("pulsar_entry_size_overflow", SIZE, |own| number(own.entries.size[8])),
    sum("pulsar_entry_size_count", "Entries written in the last minute.", |own| number(own.entries.size.iter().sum())),
    max("meridian_publishing_held", "1 while producers wait for other regions.", |own| f64::from(own.is_publishing_held)),
];

/// Dashboards distinguish it from the replication backlog by `remote_cluster="local"`.
#[rustfmt::skip]
pub(super) const BACKLOG: &[Column<TopicMetrics>] = &[
    sum("pulsar_msg_backlog", "Unacknowledged entries, summed over subscriptions.", |own| number(own.backlog())),
];

#[rustfmt::skip]
pub(super) const COUNTERS: &[Column<Counters>] = &[
    sum("pulsar_in_messages_total", "Messages from producers and other regions.", |own| number(own.messages_in)),
    sum("pulsar_in_bytes_total", "Bytes from producers and other regions.", |own| number(own.bytes_in)),
    sum("pulsar_out_messages_total", "Messages to consumers.", |own| number(own.messages_out)),
    sum("pulsar_out_bytes_total", "Bytes to consumers.", |own| number(own.bytes_out)),
    sum("pulsar_publish_rate_limit_times", "Publishes that had to wait for a rate limit.", |own| number(own.rate_limited)),
];

#[rustfmt::skip]
pub(super) const TRANSACTIONS: &[Column<TransactionCounts>] = &[
    sum("pulsar_txn_tb_active_total", "Open transactions.", |own| number(own.ongoing_txn_count)),
    sum("pulsar_txn_tb_committed_total", "Committed transactions.", |own| number(own.committed_txn_count)),
    sum("pulsar_txn_tb_aborted_total", "Aborted transactions.", |own| number(own.aborted_txn_count)),
    sum("meridian_txn_hidden_entries", "Entries of a lost region's incomplete transactions.", |own| number(own.hidden_txn_entries)),
];

#[rustfmt::skip]
pub(super) const COMPACTION: &[Column<CompactionMetrics>] = &[
    sum("pulsar_compaction_succeed_count", "Compactions that succeeded.", |own| number(own.succeeded)),
    sum("pulsar_compaction_failed_count", "Compactions that failed.", |own| number(own.failed)),
    sum("pulsar_compaction_removed_event_count", "Messages that compactions removed.", |own| number(own.removed_messages)),
    max("pulsar_compaction_duration_time_in_mills", "Duration of the last compaction.", |own| number(own.last_duration_ms)),
    sum("pulsar_compaction_compacted_entries_count", "Entries of the compacted log.", |own| number(own.entries)),
    sum("pulsar_compaction_compacted_entries_size", "Bytes of the compacted log.", |own| number(own.bytes)),
    sum("meridian_key_index_memory_bytes", "Memory of the key index.", |own| number(own.index_memory_bytes)),
];

#[rustfmt::skip]
pub(super) const CACHING: &[Column<CachingMetrics>] = &[
    sum("meridian_unsynced_entries", "Acknowledged entries that are not fsynced yet.", |own| number(own.unsynced_entries)),
    sum("meridian_topics_truncated", "Topics loaded after a power loss that may have shortened them.", |own| f64::from(own.was_truncated)),
];

#[rustfmt::skip]
pub(super) const LATE: &[Column<u64>] = &[
    sum("meridian_late_messages_held", "Messages of a former primary that wait for an operator.", |own| number(*own)),
];

#[rustfmt::skip]
pub(super) const DELAYS: &[Column<DelayMetrics>] = &[
    sum("meridian_delayed_messages", "Messages that are not due yet.", |own| number(own.pending)),
    sum("pulsar_delayed_message_index_size_bytes", "Memory of the index of delayed messages.", |own| number(own.index_memory_bytes)),
];

#[rustfmt::skip]
pub(super) const OFFLOAD: &[Column<OffloadMetrics>] = &[
    sum("brk_ledgeroffloader_offload_rate", "Bytes per second that are offloaded.", |own| own.upload_rate),
    sum("brk_ledgeroffloader_offload_error", "Failed uploads and verifications of ledgers.", |own| number(own.errors)),
    sum("brk_ledgeroffloader_read_offload_rate", "Bytes per second that are read from tiered storage.", |own| own.read_rate),
    sum("brk_ledgeroffloader_read_bytes", "Bytes that were read from tiered storage.", |own| number(own.read_bytes)),
    sum("brk_ledgeroffloader_read_offload_error", "Failed reads from tiered storage.", |own| number(own.read_errors)),
];

#[rustfmt::skip]
pub(super) const SUBSCRIPTION: &[Column<SubscriptionMetrics>] = &[
    sum("pulsar_subscription_back_log", "Unacknowledged entries.", |own| number(own.backlog.msg_backlog)),
    sum("pulsar_subscription_back_log_no_delayed", "Unacknowledged entries that are due.",
        |own| number(own.backlog.msg_backlog_no_delayed)),
    sum("pulsar_subscription_delayed", "Entries awaiting delayed delivery.", |own| number(own.backlog.msg_delayed)),
    sum("pulsar_subscription_in_replay", "Entries awaiting redelivery.", |own| number(own.backlog.msg_in_replay)),
    sum("pulsar_subscription_retrying_hashes_count", "Key hashes blocked by a failed message.",
        |own| number(own.retrying.retrying_hashes_count)),
    sum("pulsar_subscription_retrying_positions_count", "Failed entries that block keys.",
        |own| number(own.retrying.retrying_positions_count)),
    sum("pulsar_subscription_unacked_messages", "Messages delivered and not acknowledged.", |own| number(own.backlog.unacked_messages)),
    sum("pulsar_subscription_msg_rate_out", "Messages per second to consumers.", |own| own.traffic.msg_rate_out),
    sum("pulsar_subscription_msg_rate_redeliver", "Messages redelivered per second.", |own| own.traffic.msg_rate_redeliver),
    sum("pulsar_subscription_msg_throughput_out", "Bytes per second to consumers.", |own| own.traffic.msg_throughput_out),
    sum("pulsar_subscription_msg_drop_rate", "Non-persistent messages dropped per second.", |own| own.drop_rate),
    sum("pulsar_subscription_consumers_count", "Connected consumers.", |own| own.consumers.len() as f64),
    max("pulsar_subscription_blocked_on_unacked_messages", "1 at the limit of unacknowledged messages.",
        |own| f64::from(own.backlog.blocked_subscription_on_unacked_msgs)),
    max("pulsar_subscription_blocked_on_ack_holes", "1 while too many holes in the acknowledgements pause dispatch.",
        |own| f64::from(own.backlog.blocked_subscription_on_ack_holes)),
    sum("pulsar_subscription_ack_holes", "Holes in the acknowledgements.", |own| number(own.backlog.ack_holes)),
    sum("pulsar_subscription_rejected_acks", "Acknowledgements that a limit has rejected since the topic was loaded.",
        |own| number(own.backlog.rejected_ack_count)),
];

#[rustfmt::skip]
pub(super) const CONSUMER: &[Column<f64>] = &[
    sum("pulsar_consumer_msg_rate_redeliver", "Messages redelivered per second.", |own| *own),
];

#[rustfmt::skip]
pub(super) const REPLICATION: &[Column<ReplicatorStats>] = &[
    sum("pulsar_replication_rate_in", "Messages per second from the region.", |own| own.msg_rate_in),
    sum("pulsar_replication_rate_out", "Messages per second to the region.", |own| own.msg_rate_out),
    sum("pulsar_replication_throughput_in", "Bytes per second from the region.", |own| own.msg_throughput_in),
    sum("pulsar_replication_throughput_out", "Bytes per second to the region.", |own| own.msg_throughput_out),
    sum("pulsar_replication_backlog", "Messages not yet replicated to the region.", |own| number(own.replication_backlog)),
    max("pulsar_replication_delay_in_seconds", "Age of the oldest unreplicated message.",
        |own| number(own.replication_delay_in_seconds)),
    sum("pulsar_replication_connected_count", "Connected replication links.", |own| f64::from(own.connected)),
];

/// By tenant, by namespace and by topic.
#[rustfmt::skip]
pub(super) const LAG: &[Column<ReplicatorStats>] = &[
    sum("meridian_replication_lag_messages", "Messages not yet replicated to the region.", |own| number(own.replication_backlog)),
    max("meridian_replication_lag_seconds", "Age of the oldest unreplicated message.",
        |own| number(own.replication_delay_in_seconds)),
];

#[rustfmt::skip]
pub(super) const REPAIRS: &[Column<u64>] = &[
    sum("meridian_replication_link_repairs_total", "Stalled replication links that were reopened.", |own| number(*own)),
];

#[rustfmt::skip]
pub(super) const DROPS: &[Column<u64>] = &[
    sum("meridian_dropped_messages_total", "Non-persistent messages that were dropped.", |own| number(*own)),
];
