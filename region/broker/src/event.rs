//! What the broker tells a client, in no protocol's words.
//!
//! **What**  Topics and subscriptions answer in facts. The session of a protocol turns them into what its clients read: Pulsar's
//! into frames (`session::speech`); others get the facts themselves (`ClientEffect::Emit`).
//!
//! **Not here**  What clients ask ([`crate::ask`]), bytes of any protocol.

use crate::admin_command::MessageIdView;
use base::{Position, RegionName};
use bytes::Bytes;
use managed::Entry;
pub use wire::commands::BrokerUrls;

/// Why something cannot be. Each protocol has its own codes for these.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCode {
    /// Not now, or not here: look the topic up again and come back.
    NotReady,
    /// This node serves nothing now, or not by this address: leave it for another one.
    NodeUnavailable,
    /// Storage has no room or does not answer.
    Storage,
    /// This broker, topic or policy has no such thing.
    NotAllowed,
    /// The request contradicts itself, or names what is not there.
    Invalid,
    /// A topic, namespace or tenant cannot be called that.
    InvalidName,
    /// The bytes arrived damaged.
    Checksum,
    /// Nobody has proven who asks.
    Unauthenticated,
    /// The role lacks the right.
    Unauthorized,
    TopicNotFound,
    SubscriptionNotFound,
    ConsumerNotFound,
    /// The name or the place belongs to another producer.
    ProducerBusy,
    /// Another producer took over for good.
    ProducerFenced,
    /// The backlog is over its quota, and the producer is to wait …
    BacklogQuotaHold,
    /// … or to fail.
    BacklogQuotaExceeded,
    /// Other consumers have the subscription.
    ConsumerBusy,
    /// The keys that the consumer wants cannot be had.
    HashRangeConflict,
    /// The topic takes no more messages.
    Terminated,
    /// Over a limit.
    TooMany,
    /// The schema does not fit the topic's.
    IncompatibleSchema,
    /// None of the above.
    Failed,
}

/// Why not, and in words that name the object, the rule and the remedy.
pub type BrokerError = (ErrorCode, String);

/// What a client hears. Numbers are those that it gave when it asked.
#[derive(Clone, Debug, PartialEq)]
pub enum ClientEvent {
    /// Its credentials are proven.
    Connected,
    /// Is it still there? Whatever it asks next says so, [`crate::ask::Ask::Here`] if nothing else.
    Ping,
    /// What it asked for is done; a consumer that asked to join has joined.
    Success {
        request_id: u64,
    },
    Rejected {
        request_id: u64,
        code: ErrorCode,
        text: String,
    },
    /// Something is wrong that no request asked for.
    ConnectionError {
        code: ErrorCode,
        text: String,
    },
    /// How many partitions a topic has; 0 when it has none.
    Partitions {
        request_id: u64,
        outcome: Result<u32, BrokerError>,
    },
    /// Which node serves a topic.
    Lookup {
        request_id: u64,
        outcome: Result<LookupResult, BrokerError>,
    },
    /// The full names of the topics that match a pattern, each partition separately.
    Topics(Result<Vec<String>, BrokerError>),

    ProducerReady(Box<ProducerReady>),
    /// It waits to become the only producer; `ProducerReady` follows.
    ProducerQueued {
        request_id: u64,
        name: String,
    },
    /// A message is durable. `position` is `None` when it had been stored before.
    SendReceipt {
        producer_id: u64,
        sequence_id: u64,
        highest_sequence_id: Option<u64>,
        position: Option<Position>,
    },
    /// `sequence_id` is the highest of the refused message.
    SendError {
        producer_id: u64,
        sequence_id: u64,
        code: ErrorCode,
        text: String,
    },
    /// The broker ended it: the client looks the topic up again.
    ProducerClosed {
        producer_id: u64,
    },

    /// It was not let in.
    ConsumerRejected {
        request_id: u64,
        consumer_id: u64,
        code: ErrorCode,
        text: String,
    },
    Entry(Box<OwnedDelivery>),
    /// An acknowledgement is durable, or failed.
    Acked {
        consumer_id: u64,
        request_id: u64,
        outcome: Result<(), BrokerError>,
    },
    /// Whether this one of several failover consumers gets the messages.
    ActiveChanged {
        consumer_id: u64,
        is_active: bool,
    },
    /// What a consumer asked for: the last message of its topic, and up to where its subscription has acknowledged everything.
    LastMessage {
        request_id: u64,
        last: MessageIdView,
        acknowledged: Position,
    },
    /// The topic is terminated, and everything in it is acknowledged.
    EndOfTopic {
        consumer_id: u64,
    },
    /// The broker ended it: the client looks the topic up again.
    ConsumerClosed {
        consumer_id: u64,
    },
    /// Its next lookups are for brokers of other regions. That it is closed is said apart.
    Redirect {
        handle: Redirected,
        urls: BrokerUrls,
    },
}

/// What is served in another region from now on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Redirected {
    Producer(u64),
    Consumer(u64),
}

/// The node that serves a topic, and where clients reach it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LookupResult {
    /// It is the one that answers.
    pub is_local: bool,
    /// Clients come back by the address that they used: nobody said whether they can reach the others.
    pub keep_address: bool,
    /// It is of another region, and clients ask there again.
    pub region: Option<Box<RegionName>>,
    pub urls: BrokerUrls,
    /// `http://host:port` and `https://host:port`, where they are open.
    pub http_url: Option<String>,
    pub https_url: Option<String>,
}

/// A producer may send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerReady {
    pub request_id: u64,
    pub name: String,
    /// The highest stored under this name, as far as deduplication knows it.
    pub last_sequence_id: Option<u64>,
    pub schema_version: Option<u64>,
    pub topic_epoch: Option<u64>,
}

/// One entry on its way to a consumer: a message or a batch, as its producer sent it.
#[derive(Clone, Debug)]
pub struct Delivery<'a> {
    pub consumer_id: u64,
    pub entry: &'a Entry,
    /// The message id that the consumer sees: the entry's position, unless the consumer has moved between regions.
    pub id: Position,
    /// −1 when the topic is no partition.
    pub partition: i32,
    pub redeliveries: u32,
    /// What the consumer was charged for it: as many as it has messages that are sent.
    pub permits: u32,
    /// Which messages of a batch are not acknowledged, 64 to a word; empty for all.
    pub ack_set: Vec<i64>,
    /// As the consumer gave it when it joined.
    pub epoch: Option<u64>,
    /// The region where it was published, if that is another one.
    pub origin: Option<&'a RegionName>,
}

/// A [`Delivery`] that outlives the moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnedDelivery {
    pub consumer_id: u64,
    pub position: Position,
    pub partition: i32,
    pub redeliveries: u32,
    pub ack_set: Vec<i64>,
    pub origin: Option<RegionName>,
    /// Metadata and payload, in Pulsar's format (`wire::payload`).
    pub body: Bytes,
}

impl From<Delivery<'_>> for OwnedDelivery {
    fn from(delivery: Delivery<'_>) -> Self {
        Self {
            consumer_id: delivery.consumer_id,
            position: delivery.id,
            partition: delivery.partition,
            redeliveries: delivery.redeliveries,
            ack_set: delivery.ack_set,
            origin: delivery.origin.cloned(),
            body: delivery.entry.data.body.clone(),
        }
    }
}

/// What a fact counts for besides its body.
const EVENT_OVERHEAD_BYTES: u64 = 64;

impl ClientEvent {
    /// What it counts for in the window of a connection: `ClientInput::Written` gives as much back.
    pub fn bytes(&self) -> u64 {
        match self {
            Self::Entry(entry) => EVENT_OVERHEAD_BYTES + entry.body.len() as u64,
            _ => EVENT_OVERHEAD_BYTES,
        }
    }
}
