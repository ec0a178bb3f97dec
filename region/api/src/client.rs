//! Identities and settings of producers and consumers.

pub use crate::conn::{ConnId, ConnInfo};
use crate::event::{ClientEvent, ErrorCode};
use entry::with_head::Heads;
use std::collections::BTreeMap;

pub use tenancy::SubType;

/// Identifies a consumer: its connection and the id that the client chose on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConsumerKey {
    pub conn: ConnId,
    pub consumer_id: u64,
}

/// A consumer's subscribe parameters.
#[derive(Clone, Debug)]
pub struct ConsumerSpec {
    pub key: ConsumerKey,
    pub name: String,
    /// Request id of the Subscribe command.
    pub request_id: u64,
    pub sub_type: SubType,
    /// 0 is served first.
    pub priority_level: i32,
    /// Distance from the topic to the consumer's name on the Failover hash ring (`elect`).
    pub distance: u32,
    /// Only used for Key_Shared, where `None` means [`KeySharedSpec::default`].
    pub key_shared: Option<KeySharedSpec>,
    /// The client's consumer epoch, echoed in its messages.
    pub epoch: Option<u64>,
    /// Read only the newest message per key, as far as the topic is compacted.
    pub read_compacted: bool,
    /// The consumer reads for a super user's backup: tenant limits and billing do not apply.
    pub is_backup: bool,
    /// The consumer is the host of a service. It acts for many clients, and limits their unacknowledged messages itself.
    pub is_host: bool,
    pub metadata: BTreeMap<String, String>,
    /// Decoded from `metadata`.
    pub options: ConsumerOptions,
    /// `ip:port` of the peer.
    pub address: String,
    pub client_version: String,
    /// Unix milliseconds.
    pub connected_since_ms: u64,
}

/// What a consumer's metadata keys request. Each key's constant describes its effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConsumerOptions {
    /// It creates no subscription.
    pub only_existing: bool,
    /// It reads the compacted log in place of deleted ledgers.
    pub with_compacted: bool,
    /// It gets entries as they are stored, not converted to Pulsar's format.
    pub stored_format: bool,
    /// It says that it reads for a backup. The session decides whether it gets the exemption ([`ConsumerSpec::is_backup`]).
    pub claims_backup: bool,
    /// It keeps its own position, as an offset.
    pub by_offset: bool,
    /// It does not wait for open transactions.
    pub reads_uncommitted: bool,
    /// It belongs to one of Kafka's share groups.
    pub is_share_consumer: bool,
    pub heads: Heads,
    /// The offset at which its client resumes.
    pub resumes_at: Option<u64>,
    /// Counts only for a host; see [`ConsumerSpec::mqtt_shards`].
    pub mqtt_shards: Option<u8>,
    /// Counts only for a host; see [`ConsumerSpec::meters_deliveries`].
    pub meters_deliveries: bool,
}

/// What a producer's metadata keys request. Each key's constant describes its effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProducerOptions {
    /// It creates no topic.
    pub only_existing: bool,
    /// Its messages are stored under their publish times.
    pub is_importer: bool,
    /// It chooses the offsets of its messages.
    pub keeps_offsets: bool,
    /// Its receipts follow the fsync, also with write caching.
    pub awaits_fsync: bool,
    /// It stays open at the storage quota. Counts only for a host.
    pub checks_storage_quota: bool,
    /// The session sets it for a service's host, whose copies of a message are not billed as published.
    pub is_host: bool,
}

/// In the metadata of a host's producer: at the tenant's storage quota, the host itself refuses all messages but deletions.
pub const CHECKS_STORAGE_QUOTA: &str = "meridian.checks-storage-quota";

/// In the metadata of a host's consumer: it reads for one of this many MQTT shards.
pub const MQTT_SHARDS: &str = "meridian.mqtt-shards";

/// In the metadata of a host's consumer: the host reports and paces the deliveries to its clients. So its reads and acknowledgements
/// are not billed, and only the rates of the topic and the subscription apply to them.
pub const METERS_DELIVERIES: &str = "meridian.meters-deliveries";

/// In the metadata of a consumer: the zone that its client is in (ADR 0057).
pub const CLIENT_ZONE: &str = "meridian.zone";

impl ConsumerSpec {
    /// See [`MQTT_SHARDS`].
    pub fn mqtt_shards(&self) -> Option<u8> {
        self.options.mqtt_shards.filter(|_| self.is_host)
    }

    /// See [`METERS_DELIVERIES`]. A host of an older version does so only as one of several MQTT shards.
    pub fn meters_deliveries(&self) -> bool {
        self.is_host && (self.options.meters_deliveries || self.options.mqtt_shards.is_some())
    }

    /// The event that rejects this consumer.
    pub fn rejection(&self, code: ErrorCode, text: &str) -> ClientEvent {
        let request_id = self.request_id;
        let consumer_id = self.key.consumer_id;
        ClientEvent::ConsumerRejected { request_id, consumer_id, code, text: text.to_owned() }
    }
}

/// A Key_Shared consumer's policy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeySharedSpec {
    pub mode: KeySharedMode,
    pub order: KeyOrder,
}

/// How hash slots are assigned to consumers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KeySharedMode {
    /// The broker splits the slots among the consumers.
    #[default]
    AutoSplit,
    /// The consumer names its slots, as inclusive `(start, end)` of 0–65535, exactly as the client sent them.
    Sticky(Vec<(i32, i32)>),
}

/// Whether a key stays in order when its consumer changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KeyOrder {
    /// A key's next message waits until the former owner has acknowledged or released the earlier ones.
    #[default]
    Strict,
    /// `allowOutOfOrderDelivery`.
    Relaxed,
}

/// Whether the subscription outlives its consumers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Durability {
    #[default]
    Durable,
    NonDurable,
}

/// One producer of one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProducerKey {
    pub conn: ConnId,
    pub producer_id: u64,
}

/// Producers and consumers that one connection may have.
pub const HANDLES_MAX: usize = 10_000;
