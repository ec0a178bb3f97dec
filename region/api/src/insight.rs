//! Diagnostics for dispatch and for single messages, beyond Pulsar's stats. Derived from existing topic state.
//!
//! **Out of scope**  Collecting them (`subscription::diagnostics`, `topic::admin::insight`), explaining them to the user (the CLI).

use crate::txn::OpenTxn;
use base::{Position, TxnId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a subscription's dispatcher waits for. Amounts are entries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DispatchStatus {
    /// The namespace's primary is another region, or a switchover is in progress.
    pub paused: bool,
    pub resetting: bool,
    pub terminated: bool,
    /// Without `unstable`.
    pub unread: u64,
    /// Entries from the first one of `open_transaction` on, which no consumer gets until it ends.
    pub unstable: u64,
    /// The topic's oldest open transaction, if `unstable` is not 0.
    pub open_transaction: Option<OpenTxn>,
    /// Sent and not acknowledged; Pulsar's stats report this for shared subscriptions only.
    pub in_flight: u64,
    /// A dispatch rate limit is currently throttling.
    pub rate_used_up: bool,
    /// When the next delayed message is due, Unix milliseconds.
    pub next_due: Option<u64>,
    /// The limit on delayed messages is reached, so no later entries are read.
    pub delayed_full: bool,
    /// The only consumer subscribed to a subset of the keys.
    pub some_keys_only: bool,
    /// Messages; 0 for no limit.
    pub unacked_max_per_consumer: u32,
    pub unacked_max_per_subscription: u32,
    /// Addresses of the connections whose outbound window is full.
    pub full_connections: Vec<String>,
    /// Address of the active consumer; consumer names need not be unique.
    pub active_address: Option<String>,
    /// The first entry that is not acknowledged.
    pub oldest: Option<(Position, DeliveryStatus)>,
}

/// An entry's delivery stage in one subscription.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DeliveryStage {
    #[default]
    Unread,
    Delayed,
    /// Waiting for redelivery, or its key's consumer cannot take it yet.
    Waiting,
    Delivered,
    /// Read for a consumer that receives only some keys or the compacted view.
    Offered,
    /// Also entries passed over by a skip, expiry, a filter, or a later start position.
    Acknowledged,
}

/// An entry's delivery status in one subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DeliveryStatus {
    pub stage: DeliveryStage,
    /// The consumer that holds it.
    pub consumer: Option<String>,
    pub address: Option<String>,
    pub redeliveries: u32,
    /// Set for a partly acknowledged batch.
    pub unacked_in_batch: Option<u32>,
    /// An open transaction that has acknowledged it, or a part of it; that is not redelivered unless it aborts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acknowledged_in: Option<TxnId>,
}

/// Whether another region has an entry, as far as this one knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ReplicationStatus {
    /// It was published there.
    Origin,
    Confirmed,
    Waiting,
    /// The message's replication list excludes that region.
    Excluded,
    /// Its origin region replicates it there, not this one.
    Unknown,
}

/// An entry's publish metadata. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PublishInfo {
    pub producer: String,
    pub sequence_id: u64,
    /// By the producer's clock.
    pub published_at: u64,
    /// By this region's clock.
    pub stored_at: u64,
    pub deliver_at: Option<u64>,
    pub messages: u32,
    pub bytes: u64,
    /// Its position in the origin region, if that is another region.
    pub origin_position: Option<Position>,
    pub origin_region: Option<String>,
}

/// Everything that one region knows of an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MessageTrace {
    /// Its position in this region.
    pub position: Position,
    pub publication: PublishInfo,
    pub regions: BTreeMap<String, ReplicationStatus>,
    pub subscriptions: BTreeMap<String, DeliveryStatus>,
}
