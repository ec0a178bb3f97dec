//! The message model that all protocols share (`docs/reference/message-model.md`).

use base::Position;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// The properties that mean the same in every protocol.
pub mod property {
    pub const CONTENT_TYPE: &str = "content-type";
    pub const CONTENT_ENCODING: &str = "content-encoding";
    pub const MESSAGE_ID: &str = "message-id";
    pub const CORRELATION_ID: &str = "correlation-id";
    /// In place of [`CORRELATION_ID`], for bytes that are not UTF-8.
    pub const CORRELATION_ID_BASE64: &str = "correlation-id-base64";
    pub const REPLY_TO: &str = "reply-to";
    pub const PRIORITY: &str = "priority";
    /// Milliseconds from the publish time until the message expires.
    pub const TTL: &str = "ttl-ms";
    /// Precedes the name of a CloudEvents attribute, as in Kafka's binding.
    pub const CLOUD_EVENTS_PREFIX: &str = "ce_";
    /// Precedes what only one protocol needs, as in `meridian.mqtt.qos`. MQTT and AMQP clients neither see nor set these.
    pub const INTERNAL_PREFIX: &str = "meridian.";
    /// Marks a further copy of a client's message, or one that a service has forwarded. Usage does not count it as published.
    pub const COPY: &str = "meridian.copy";
    /// The broker's mark of a message that a lost region has sent after a failover.
    const LATE: &str = "meridian.late";

    /// Whether MQTT and AMQP consumers do not get the property.
    pub fn is_internal(name: &str) -> bool {
        name.starts_with(INTERNAL_PREFIX) && name != LATE
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    pub key: Option<String>,
    /// In order; a name may repeat.
    pub properties: Vec<(String, String)>,
    pub payload: Bytes,
    /// Unix milliseconds, like the next field.
    pub event_time_ms: Option<u64>,
    /// Consumers in [`crate::Mode::Queue`] get the message no earlier.
    pub deliver_at_ms: Option<u64>,
}

impl Message {
    /// The last value of a property.
    pub fn property(&self, name: &str) -> Option<&str> {
        self.properties.iter().rfind(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    /// Roughly the memory that it takes.
    pub fn size(&self) -> usize {
        let properties = self.properties.iter().map(|pair| size_of_val(pair) + pair.0.len() + pair.1.len());
        size_of::<Self>() + self.key.as_ref().map_or(0, String::len) + properties.sum::<usize>() + self.payload.len()
    }
}

/// Grows within a partition. It is valid in one region, and not after a restore from a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MessageId {
    /// 0 in a topic without partitions.
    pub partition: u32,
    pub position: Position,
    /// In a batch.
    pub index: u32,
}

/// How its producer numbered an entry. Unlike a [`MessageId`], it survives a restore. Each run of a service is a new producer
/// whose sequence ids are the tickets of its publishes; other producers may repeat a stamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    /// The FNV-1a hash of the producer's name.
    pub producer: u64,
    pub sequence_id: u64,
}

impl Stamp {
    pub fn new(producer_name: &str, sequence_id: u64) -> Self {
        let add = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        Self { producer: producer_name.bytes().fold(0xcbf2_9ce4_8422_2325, add), sequence_id }
    }
}

/// A message from a topic: decompressed, out of its batch, and with its chunks joined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Received {
    pub id: MessageId,
    pub stamp: Stamp,
    /// Its payload may be a slice of a whole batch: copy it to keep it for long.
    pub message: Message,
    /// Unix milliseconds.
    pub publish_time_ms: u64,
    /// When this region stored it, in Unix milliseconds. A scan always has it.
    pub stored_ms: Option<u64>,
    /// It was published in another region.
    pub is_replicated: bool,
    /// This run of the service published it.
    pub is_own: bool,
    /// Some run of a service of this kind published it, going by the name of its producer. A scan knows only this run.
    pub is_from_service: bool,
    /// One of several shards of this service published it since the primary region last moved. False in a scan.
    pub is_from_peer: bool,
    /// The consumer had read past it before a reconnect, as after a reset of the cursor, so it may have had it already.
    pub is_rewound: bool,
    /// Its index in the partition. A scan always has it.
    pub offset: Option<u64>,
}
