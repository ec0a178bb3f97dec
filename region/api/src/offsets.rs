//! Access to a topic by offset, for protocols whose clients keep their own position.
//!
//! An offset is a message's index in its topic: never reused, and dense unless it is replicated. Such a client finds the position of
//! an offset with an [`OffsetsRequest`], and reads from there as a non-durable consumer with [`BY_OFFSET`] in its metadata.

use crate::error::BrokerError;
use base::{EntryData, Position};
pub use tenancy::{KAFKA_RETENTION_MINUTES, KAFKA_TOPIC};

/// Ends the error for a request that no longer waits for its topic. The topic has not moved, so an immediate retry is useless.
pub const SLOW_STORAGE: &str = "its storage is slow or unavailable; try again, and check it with `meridian doctor`";

/// Prefix of the topic properties that hold Kafka's configs.
pub const KAFKA_CONFIG_PREFIX: &str = "kafka.";
/// The topic property that counts their changes, so that regions keep the newest ones.
pub const KAFKA_CONFIG_VERSION: &str = "meridian.kafka.version";

/// Consumer metadata key: the consumer gets [`crate::event::ClientEvent::Stored`] in place of `Entry`.
pub const BY_OFFSET: &str = "meridian.by-offset";

/// Metadata key of a non-durable Exclusive consumer with [`BY_OFFSET`]: it also gets the entries of open transactions, and those after
/// them. The last message id includes them too.
pub const READ_UNCOMMITTED: &str = "meridian.read-uncommitted";

/// Consumer metadata key: the offset at which a client resumes. The consumer is refused if it could skip messages because that
/// offset is another region's.
pub const RESUMES_AT: &str = "meridian.resumes-at";

/// Gets a persistent topic's offsets from its owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetsRequest {
    pub request_id: u64,
    pub topic: String,
    pub query: OffsetQuery,
    /// Create a missing topic with [`KAFKA_TOPIC`], if the namespace allows it.
    pub create: bool,
}

/// What to find besides the bounds of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetQuery {
    /// Nothing. Needs the permission to look the topic up; the others need `consume`.
    Bounds,
    /// Like `Bounds`, but the end follows the messages of open transactions.
    DurableBounds,
    /// The idempotent producers. Needs the same permission as `Bounds`.
    Producers,
    /// The entry that holds this offset, also if it follows an open transaction.
    Offset(u64),
    /// The first record with at least this timestamp, in Unix milliseconds.
    Time(u64),
    /// The first record with the largest timestamp.
    LargestTime,
    /// Like `Time`, or without a timestamp like `LargestTime`, but up to the end of `DurableBounds`.
    DurableTime(Option<u64>),
    /// Durably raises the start to this offset, or to the end. `start_after` is `None` if the offset is beyond the end. Needs the
    /// permission to truncate the topic.
    DeleteBefore(Option<u64>),
    /// Lowers the end of the bounds to the last offset at which a consumer with this leader epoch may continue.
    EpochEnd(i32),
}

/// The offsets of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogBounds {
    /// The first offset that a consumer can read. Only compaction, aborted transactions and replication leave gaps after it.
    pub start: u64,
    /// The offset after the last durable message, or the first offset of the oldest open transaction.
    pub end: u64,
}

/// The response to an [`OffsetsRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetsResponse {
    pub request_id: u64,
    pub outcome: Result<Offsets, BrokerError>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offsets {
    pub bounds: LogBounds,
    /// The offset after the last durable message, also if a transaction is open.
    pub durable_end: u64,
    /// For `Producers`.
    pub producers: Vec<ProducerInfo>,
    /// For `Offset` from `start` to `durable_end`: a consumer that starts after this position gets every readable message from that
    /// offset on, and few before it.
    pub start_after: Option<Position>,
    /// For `Time`; `None` if no entry is that late.
    pub found: Option<TimedOffset>,
    /// For the admin API's `DurableBounds`: the start of a gap at the end of the log.
    pub trailing_gap: Option<u64>,
    /// The offsets that failovers have skipped. Set with `trailing_gap`.
    pub skipped: Vec<std::ops::Range<u64>>,
    pub epochs: crate::leader_epoch::LeaderEpochs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimedOffset {
    pub offset: u64,
    /// Unix milliseconds.
    pub time_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerInfo {
    pub producer: crate::producer_txn::ProducerEpoch,
    pub last_sequence: u32,
    pub is_in_transaction: bool,
}

/// An entry with its head, which has its format and offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredDelivery {
    pub consumer_id: u64,
    pub position: Position,
    pub data: EntryData,
    /// Permits that the consumer was charged.
    pub permits: u32,
    pub redeliveries: u32,
    /// Bitset of the batch's messages that compaction has kept, 64 per word; empty for all. The others must not be delivered.
    pub live: Vec<i64>,
    /// [`LogBounds::start`] when the entry was sent: a consumer that expects a lower offset has missed records. A durable
    /// subscription keeps its records, so its start rises only by [`OffsetQuery::DeleteBefore`].
    pub log_start: u64,
    /// Kafka's `cleanup.policy` compacts the topic, so an empty value that another protocol has published deletes its key.
    pub is_compacted: bool,
}
