//! Protocol-independent events that the broker sends to clients.
//!
//! Topics and subscriptions respond with events. A [`crate::protocol::WireProtocol`] encodes them as frames; other protocols
//! receive the events directly (`ClientEffect::Emit`).
//!
//! **Out of scope**  Client requests ([`crate::request`]), wire formats.

pub use crate::error::{BrokerError, ErrorCode, Limit};
use crate::position::MessageIdView;
use crate::stats::ConsumerStats;
use crate::txn::TxnActionKind;
use base::{Entry, NodeId, Position, RegionName, TopicName, TxnId};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;
pub use wire::commands::BrokerUrls;
use wire::pulsar::Schema;

/// An event sent to a client. Ids are those that the client chose in its request.
#[derive(Clone, Debug, PartialEq)]
pub enum ClientEvent {
    /// Authentication succeeded, or the renewal of credentials that name a namespace.
    Connected,
    /// Precedes `Connected` if such credentials expire after this time. The client is not challenged, and must renew them by then.
    SessionLifetime(Duration),
    /// Keep-alive probe. Any request counts as a response; an idle client sends [`crate::request::ClientRequest::Pong`].
    Ping,
    /// The request succeeded; for a subscribe, the consumer has joined.
    Success {
        request_id: u64,
    },
    Rejected {
        request_id: u64,
        code: ErrorCode,
        text: String,
    },
    /// An error that is not tied to a request.
    ConnectionError {
        code: ErrorCode,
        text: String,
    },
    /// A topic's partition count; 0 if it is not partitioned.
    Partitions {
        request_id: u64,
        outcome: Result<u32, BrokerError>,
        /// A Kafka client created the topic, so its producers route keys by Kafka's partitioner.
        is_kafka: bool,
    },
    /// The node that owns a topic.
    Lookup {
        request_id: u64,
        outcome: Result<LookupResult, BrokerError>,
    },
    /// The full names of the topics that match a pattern, each partition separately.
    Topics(Result<Vec<String>, BrokerError>),

    ProducerReady(Box<ProducerReady>),
    /// The producer is waiting for exclusive access; `ProducerReady` follows.
    ProducerQueued {
        request_id: u64,
        name: String,
    },
    /// A message is durable. `position` is `None` for a duplicate.
    SendReceipt {
        producer_id: u64,
        sequence_id: u64,
        highest_sequence_id: Option<u64>,
        position: Option<Position>,
    },
    /// `sequence_id` is the highest of the rejected message.
    SendError {
        producer_id: u64,
        sequence_id: u64,
        code: ErrorCode,
        text: String,
    },
    /// The broker closed the producer; the client repeats the lookup.
    ProducerClosed {
        producer_id: u64,
    },

    /// The subscribe request failed.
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
    /// Whether this consumer is the active one of a Failover subscription.
    ActiveChanged {
        consumer_id: u64,
        is_active: bool,
    },
    /// The last message id of the consumer's topic, and its subscription's mark-delete position.
    LastMessage {
        request_id: u64,
        last: MessageIdView,
        acknowledged: Position,
    },
    /// The topic is terminated, and everything in it is acknowledged.
    EndOfTopic {
        consumer_id: u64,
    },
    /// The broker closed the consumer; the client repeats the lookup.
    ConsumerClosed {
        consumer_id: u64,
    },
    /// Redirects the client to another region. A separate event closes it.
    Redirect {
        handle: Redirected,
        urls: BrokerUrls,
    },

    /// The response to `GetScramVerifiers`; `None` if no such user can log in with SCRAM.
    ScramVerifiers(Option<auth::ScramVerifiers>),
    /// The response to `Connect`.
    HandshakeAccepted {
        server_version: String,
        message_bytes_max: u32,
        supports_ordered_nack: bool,
    },
    /// The client's credentials have expired; it must send `RenewCredentials`.
    AuthChallenge {
        server_version: String,
        method: String,
    },
    /// Keep-alive response.
    Pong,
    ConsumerStats {
        request_id: u64,
        outcome: Result<Box<ConsumerReport>, BrokerError>,
    },
    /// The response to `ListNamespace`. `names` is `None` if the client's list is current.
    NamespaceTopics {
        request_id: u64,
        names: Option<Vec<String>>,
        hash: String,
        is_filtered: bool,
    },
    /// The same for [`crate::request::ListingStyle::LocalTopics`]. The set is moved, because a copy would take a long step.
    LocalTopics {
        request_id: u64,
        names: BTreeSet<Arc<str>>,
        is_filtered: bool,
    },
    /// The response to `WatchTopics`. `names` is empty if the client's list is current.
    WatchStarted {
        request_id: u64,
        watcher_id: u64,
        names: Vec<String>,
        hash: String,
    },
    /// Changes to a watched list. `hash` is empty if more changes follow at once.
    WatchUpdate {
        watcher_id: u64,
        new: Vec<String>,
        deleted: Vec<String>,
        hash: String,
    },
    /// A watched topic's layout. An error ends the watch.
    Layout {
        session_id: u64,
        outcome: Result<Box<TopicLayout>, BrokerError>,
    },
    /// A schema and its version; `None` for unstructured bytes.
    Schema {
        request_id: u64,
        outcome: Result<(Box<Schema>, Option<u64>), BrokerError>,
    },
    /// The version of a registered schema; `None` for unstructured bytes.
    SchemaRegistered {
        request_id: u64,
        outcome: Result<Option<u64>, BrokerError>,
    },
    Txn(Box<TxnResponse>),
    ProducerTxn(Box<crate::producer_txn::ProducerTxnResponse>),

    Nodes(Box<crate::nodes::NodeList>),
    FoundTopic(Box<crate::topic_id::FoundTopic>),
    AuthorizedOperations {
        request_id: u64,
        operations: Vec<crate::acl::AclOperation>,
    },
    Offsets(Box<crate::offsets::OffsetsResponse>),
    /// In place of `SendReceipt` for a message in Kafka's format from an API client. `offset` is that of its first record; `None`
    /// for a duplicate whose offset is forgotten.
    OffsetReceipt {
        producer_id: u64,
        offset: Option<u64>,
        /// The timestamp that the topic has given the records, if it uses `LogAppendTime`; `None` for a duplicate.
        append_ms: Option<u64>,
    },
    /// Precedes the `SendError` of a Kafka batch with a record that breaks these rules. The topic does not decompress the batch to
    /// find that record.
    RecordRules {
        producer_id: u64,
        rules: Box<entry::kafka::RecordRules>,
    },
    /// A quota delays this client's batches in Kafka's format.
    PublishThrottled(Duration),
    /// A quota delays this client's next `Stored`.
    DispatchThrottled(Duration),
    /// The producer's messages now have the storage class `object`, which needs more of them in flight, or no longer have it.
    StorageClass {
        producer_id: u64,
        is_object: bool,
    },
    Stored(Box<crate::offsets::StoredDelivery>),
    Group(Box<crate::group::GroupResponse>),
    Service(crate::hosted::ServiceEvent),
    Host(Box<crate::hosted::HostEvent>),
}

/// The response to a [`crate::txn::TxnRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnResponse {
    pub request_id: u64,
    pub kind: TxnActionKind,
    /// After `Begin`, the new transaction.
    pub txn: TxnId,
    pub result: Result<(), BrokerError>,
}

/// How a topic is divided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicLayout {
    pub topic: TopicName,
    /// 0 if it is not partitioned.
    pub partitions: u32,
}

/// A consumer's stats, with those of its subscription.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerReport {
    pub stats: ConsumerStats,
    pub sub_type: &'static str,
    /// Messages per second.
    pub expired_rate: f64,
    /// Entries.
    pub backlog: u64,
}

/// The producer or consumer that is redirected to another region.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Redirected {
    Producer(u64),
    Consumer(u64),
}

/// The node that owns a topic, and its client addresses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LookupResult {
    /// The responding node is the owner.
    pub is_local: bool,
    /// Clients keep the address they used, because the URLs are not known to be reachable.
    pub keep_address: bool,
    /// Set if the node is in another region; clients repeat the lookup there.
    pub region: Option<Box<RegionName>>,
    pub urls: BrokerUrls,
    /// `http://host:port` and `https://host:port`, where they are open.
    pub http_url: Option<String>,
    pub https_url: Option<String>,
    /// The owner, if it is another node of this region that accepts remote sessions ([`crate::remote`]).
    pub relay_to: Option<RelayTarget>,
}

/// A producer may send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerReady {
    pub request_id: u64,
    pub name: String,
    /// The highest sequence id stored for this producer name, as known to deduplication.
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
    /// Permits charged to the consumer: the number of messages sent.
    pub permits: u32,
    /// Bitset of the batch's unacknowledged messages, 64 per word; empty for all.
    pub ack_set: Vec<i64>,
    /// The consumer epoch given at subscribe.
    pub epoch: Option<u64>,
    /// The region where it was published, if that is another one.
    pub origin: Option<&'a RegionName>,
}

/// An owned [`Delivery`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnedDelivery {
    pub consumer_id: u64,
    pub position: Position,
    pub partition: i32,
    pub redeliveries: u32,
    pub ack_set: Vec<i64>,
    pub origin: Option<RegionName>,
    /// Metadata and payload, in Pulsar's format (`wire::payload`) unless the consumer asked for the stored format.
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

/// Fixed size charged for an event, in addition to its body.
const EVENT_OVERHEAD_BYTES: u64 = 64;

impl ClientEvent {
    /// The request that this event answers; `None` also for the responses that only Pulsar clients get.
    pub fn request_id(&self) -> Option<u64> {
        match self {
            Self::Success { request_id }
            | Self::Rejected { request_id, .. }
            | Self::ConsumerRejected { request_id, .. }
            | Self::Partitions { request_id, .. }
            | Self::Lookup { request_id, .. }
            | Self::Acked { request_id, .. }
            | Self::ConsumerStats { request_id, .. }
            | Self::LastMessage { request_id, .. }
            | Self::AuthorizedOperations { request_id, .. }
            | Self::LocalTopics { request_id, .. }
            | Self::NamespaceTopics { request_id, .. } => Some(*request_id),
            Self::ProducerReady(ready) => Some(ready.request_id),
            Self::FoundTopic(found) => Some(found.request_id),
            Self::ProducerTxn(response) => Some(response.request_id),
            Self::Nodes(list) => Some(list.request_id),
            Self::Offsets(response) => Some(response.request_id),
            Self::Group(response) => Some(response.request_id),
            _ => None,
        }
    }

    /// The body of a delivery.
    pub fn body(&self) -> Option<&Bytes> {
        match self {
            Self::Entry(entry) => Some(&entry.body),
            Self::Stored(entry) => Some(&entry.data.body),
            _ => None,
        }
    }

    /// The size charged to the connection's window; `ClientInput::Written` releases the same amount.
    pub fn bytes(&self) -> u64 {
        match self {
            Self::Entry(entry) => EVENT_OVERHEAD_BYTES + entry.body.len() as u64,
            Self::Stored(entry) => EVENT_OVERHEAD_BYTES + entry.data.body.len() as u64,
            Self::Service(_) | Self::Host(_) => 0,
            _ => EVENT_OVERHEAD_BYTES,
        }
    }
}

/// The id of a node that accepts remote sessions. Four bytes, so that it does not enlarge every [`ClientEvent`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RelayTarget(NonZeroU32);

impl RelayTarget {
    /// Node ids count up from 1, so all of them fit.
    pub fn new(node: NodeId) -> Option<Self> {
        NonZeroU32::new(node.0.try_into().ok()?).map(Self)
    }

    pub fn node(self) -> NodeId {
        NodeId(self.0.get().into())
    }
}
