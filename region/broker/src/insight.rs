//! What operators are told of dispatch and of one message, beyond Pulsar's stats. All of it is read from what topics keep anyway.
//!
//! **Not here**  Looking (`subscription::insight`, `topic::insight`), what it means for a person (the command line).

use base::Position;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a subscription's dispatcher waits for. Amounts are entries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DispatchStatus {
    /// Its namespace is served in another region, or is on its way there.
    pub paused: bool,
    pub resetting: bool,
    pub terminated: bool,
    pub unread: u64,
    /// Sent and not acknowledged; stats tell that of shared subscriptions only.
    pub in_flight: u64,
    /// A dispatch rate is used up in this moment.
    pub rate_used_up: bool,
    /// When the next delayed message is due, Unix milliseconds.
    pub next_due: Option<u64>,
    /// So many are delayed that nothing behind them is read.
    pub delayed_full: bool,
    /// Its only consumer asked for some keys alone.
    pub some_keys_only: bool,
    /// Messages; 0 for no limit.
    pub unacked_max_per_consumer: u32,
    pub unacked_max_per_subscription: u32,
    /// Addresses of the connections that take nothing more.
    pub full_connections: Vec<String>,
    /// That of the consumer that gets everything: names may be the same.
    pub active_address: Option<String>,
    /// The first entry that is not acknowledged.
    pub oldest: Option<(Position, DeliveryStatus)>,
}

/// How far an entry has come in one subscription.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DeliveryStage {
    #[default]
    Unread,
    Delayed,
    /// It came back, or its key's consumer cannot take it yet.
    Waiting,
    Delivered,
    /// Read for a consumer that is sent some keys or the newest values only.
    Offered,
    /// Or passed over: by a skip, by expiry, by a filter, or by a later start.
    Acknowledged,
}

/// An entry in one subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DeliveryStatus {
    pub stage: DeliveryStage,
    /// With whom it lies.
    pub consumer: Option<String>,
    pub address: Option<String>,
    pub redeliveries: u32,
    /// Of a batch that is acknowledged in part.
    pub unacked_in_batch: Option<u32>,
}

/// Whether another region has an entry, as far as this one knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ReplicationStatus {
    /// It was published there.
    Origin,
    Confirmed,
    Waiting,
    /// The message names other regions.
    Excluded,
    /// Its origin sends it there, not this region.
    Unknown,
}

/// What an entry says of itself. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PublishInfo {
    pub producer: String,
    pub sequence_id: u64,
    /// By the producer's clock.
    pub published_at: u64,
    /// By this region's.
    pub stored_at: u64,
    pub deliver_at: Option<u64>,
    pub messages: u32,
    pub bytes: u64,
    /// Where it stands in the region in which it was published, if that is another one.
    pub origin_position: Option<Position>,
    pub origin_region: Option<String>,
}

/// Everything that one region knows of an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MessageTrace {
    /// Where it stands here.
    pub position: Position,
    pub publication: PublishInfo,
    pub regions: BTreeMap<String, ReplicationStatus>,
    pub subscriptions: BTreeMap<String, DeliveryStatus>,
}
