//! Protocol-independent client requests.
//!
//! A [`crate::protocol::WireProtocol`] decodes frames into these; other protocols submit them as `ClientInput::Request`. Permissions, quotas,
//! limits and ownership are checked on requests, so they apply to every protocol.
//!
//! The client chooses the ids: `request_id` is echoed in the response; `producer_id` and `consumer_id` name its handles.
//!
//! **Out of scope**  The responses ([`crate::event`]).

use crate::admin_command::{Force, StartAt};
use crate::client::{Durability, KeySharedSpec, SubType};
use crate::client_library::ClientLibrary;
pub use crate::conn::Credentials;
pub use crate::publish::PublishRequest;
use base::{Domain, NamespaceName, Position, TxnId};
use std::collections::BTreeMap;
use wire::pulsar::Schema;

/// A request from a client.
#[derive(Debug)]
pub enum ClientRequest {
    /// For a protocol that runs a SCRAM exchange; the only request that may precede `Authenticate`.
    GetScramVerifiers {
        user: String,
        hash: auth::ScramHash,
    },
    /// Presents credentials.
    Authenticate(Box<Credentials>),
    /// Keep-alive response.
    Pong,
    /// Gets a topic's partition count. `create`: create a missing topic if the namespace allows it.
    GetPartitions {
        request_id: u64,
        topic: String,
        create: bool,
    },
    /// Finds the node that owns a topic.
    Lookup {
        request_id: u64,
        topic: String,
    },
    /// A `Lookup` for the addresses of an advertised listener.
    LookupInListener {
        request_id: u64,
        topic: String,
        listener: String,
    },
    ListTopics(Box<ListTopicsRequest>),
    CreateProducer(Box<CreateProducer>),
    Publish(PublishRequest),
    CloseProducer {
        request_id: u64,
        producer_id: u64,
    },
    Subscribe(Box<SubscribeRequest>),
    /// Grants permits for this many more messages.
    Flow {
        consumer_id: u64,
        messages: u32,
    },
    Ack(AckRequest),
    /// Acknowledges without a consumer, for clients that read and acknowledge in separate requests.
    AckSubscription(Box<AckSubscriptionRequest>),
    Redeliver(RedeliverRequest),
    OrderedNack(OrderedNackRequest),
    Seek(SeekRequest),
    CloseConsumer {
        request_id: u64,
        consumer_id: u64,
    },
    /// Deletes the subscription and closes its consumer.
    Unsubscribe {
        request_id: u64,
        consumer_id: u64,
        force: Force,
    },
    /// The handshake of a wire protocol, in place of `Authenticate`.
    Connect(Box<ConnectRequest>),
    /// Replaces the credentials, usually after a challenge. The method and the role cannot change.
    RenewCredentials(Box<Credentials>),
    /// Keep-alive probe.
    Ping,
    GetLastMessageId {
        request_id: u64,
        consumer_id: u64,
    },
    GetConsumerStats {
        request_id: u64,
        consumer_id: u64,
    },
    ListNamespace(Box<ListNamespaceRequest>),
    WatchTopics(Box<WatchTopicsRequest>),
    CloseWatcher {
        request_id: u64,
        watcher_id: u64,
    },
    /// Subscribes to a topic's layout: its partitions now and after every change. `create`: as in `GetPartitions`.
    WatchLayout {
        session_id: u64,
        topic: String,
        create: bool,
    },
    CloseLayout {
        session_id: u64,
    },
    GetSchema(Box<GetSchemaRequest>),
    RegisterSchema {
        request_id: u64,
        topic: String,
        schema: Box<Schema>,
    },
    Txn(Box<crate::txn::TxnRequest>),
    ProducerTxn(Box<crate::producer_txn::ProducerTxnRequest>),
    ListNodes {
        request_id: u64,
        namespace: base::NamespaceName,
    },
    /// Like `GetPartitions` with `create`, but a missing topic is created at once, as a partitioned topic with
    /// [`crate::offsets::KAFKA_TOPIC`]. Kafka's clients expect that it exists on every node, and that it can get more partitions.
    CreateIfMissing {
        request_id: u64,
        topic: String,
    },
    Offsets(Box<crate::offsets::OffsetsRequest>),
    Group(Box<crate::group::GroupRequest>),
    FindTopic {
        request_id: u64,
        query: Box<crate::topic_id::TopicQuery>,
    },
    GetAuthorizedOperations(Box<crate::authorized_operations::AuthorizedOperationsRequest>),
    Service(Box<crate::hosted::ServiceRequest>),
    Host(Box<crate::hosted::HostRequest>),
}

/// Authenticates a connection and negotiates its protocol version.
#[derive(Clone, Debug)]
pub struct ConnectRequest {
    pub credentials: Credentials,
    /// The client can be challenged for new credentials.
    pub supports_refresh: bool,
    /// The newest protocol version that both sides speak.
    pub version: i32,
    pub library: ClientLibrary,
    pub client_version: String,
    /// The broker that the client wants a proxy to forward this connection to.
    pub target_broker: Option<String>,
    /// The client says that it is a proxy.
    pub is_proxy: bool,
}

/// The names in the response to a [`ListNamespaceRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListingStyle {
    /// Full names, one for each partition. They must fit in one frame.
    Partitions,
    /// Names without their tenant and namespace, one for each topic, without a limit. The pattern applies to these names.
    LocalTopics,
}

/// Lists the topics of a namespace for a client that can filter them itself.
#[derive(Clone, Debug)]
pub struct ListNamespaceRequest {
    pub request_id: u64,
    pub namespace: String,
    pub domains: &'static [Domain],
    /// Ignored if the broker cannot evaluate it.
    pub pattern: Option<String>,
    pub style: ListingStyle,
    /// The hash of the list that the client has.
    pub known_hash: Option<String>,
}

/// Subscribes to the topics of a namespace that match a pattern.
#[derive(Clone, Debug)]
pub struct WatchTopicsRequest {
    pub request_id: u64,
    pub watcher_id: u64,
    pub namespace: String,
    pub pattern: String,
    /// The hash of the list that the client has.
    pub known_hash: Option<String>,
}

/// Reads one of a topic's schemas.
#[derive(Clone, Debug)]
pub struct GetSchemaRequest {
    pub request_id: u64,
    pub topic: String,
    pub version: SchemaSelector,
}

/// The schema version that a client wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SchemaSelector {
    Latest,
    Version(u64),
    /// The version of unstructured bytes, which belongs to no topic.
    Unstructured,
    /// Not a version; reported only to an authorized client.
    Malformed,
}

/// Lists the topics of a namespace that match a pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListTopicsRequest {
    pub namespace: NamespaceName,
    pub domain: Domain,
    /// A regular expression for `tenant/namespace/topic`, without a partition suffix.
    pub pattern: String,
}

/// Pulsar's producer access mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AccessMode {
    #[default]
    Shared,
    /// Fails if the topic has another producer.
    Exclusive,
    /// Waits until the topic has no other producer.
    WaitForExclusive,
    /// Fences the topic's other producers.
    ExclusiveWithFencing,
}

/// Creates a producer.
#[derive(Clone, Debug, Default)]
pub struct CreateProducer {
    pub request_id: u64,
    pub producer_id: u64,
    pub topic: String,
    /// `None`: the broker chooses one.
    pub name: Option<String>,
    /// The producer's connection attempt; a higher epoch replaces a lower one.
    pub epoch: u64,
    pub access: AccessMode,
    pub topic_epoch: Option<u64>,
    pub metadata: BTreeMap<String, String>,
    pub schema: Option<Schema>,
    /// Created with the topic's first producer.
    pub initial_subscription: Option<String>,
    pub encrypted: bool,
}

/// Metadata key: a consumer creates no subscription, and a producer no topic. Pulsar's protocol, which relays HTTP clients
/// to and from older nodes, has no field for this.
pub const ONLY_EXISTING: &str = "meridian.only-existing";

/// Consumer metadata key: on an Exclusive subscription, read the compacted log in place of deleted ledgers.
pub const WITH_COMPACTED: &str = "meridian.with-compacted";

/// Consumer metadata key: deliver entries of other formats than Pulsar's as they are stored (`entry::tagged`), not converted.
pub const STORED_FORMAT: &str = "meridian.stored-format";

/// In the metadata of a non-durable Exclusive consumer: it reads for a backup. If its role is a super user, it is exempt from the
/// tenant's limits and not billed; for any other role the key has no effect.
pub const BACKUP_READER: &str = "meridian.backup";

/// In the metadata of a connection's first consumer: the role whose quotas apply to the connection. Only a super user can name one.
pub const QUOTA_ROLE: &str = "meridian.quota-role";

/// In the metadata of a producer: it copies old messages, for a restore or a migration. They are stored under their publish times,
/// as far as those are in order and in the past, so that a seek by time finds them.
pub const IMPORTER: &str = "meridian.import";

/// In the metadata of a producer that may update the topic: it chooses the offsets ([`crate::publish::ImportOffsets`]).
pub const KEEPS_OFFSETS: &str = "meridian.keep-offsets";

/// In the metadata of a producer: its receipts follow the fsync, also with write caching.
pub const AWAITS_FSYNC: &str = "meridian.fsync";

/// The start of the client version of every release of the worker. It implies [`AWAITS_FSYNC`].
pub const WORKER_CLIENT: &str = "Meridian-Worker";

/// Creates a consumer.
#[derive(Clone, Debug, Default)]
pub struct SubscribeRequest {
    pub request_id: u64,
    pub consumer_id: u64,
    pub topic: String,
    pub subscription: String,
    pub sub_type: SubType,
    pub durability: Durability,
    pub consumer_name: String,
    /// 0 is served first.
    pub priority_level: i32,
    pub key_shared: Option<KeySharedSpec>,
    /// The consumer epoch, echoed in every delivery.
    pub epoch: Option<u64>,
    pub metadata: BTreeMap<String, String>,
    /// Where a new subscription starts.
    pub start: StartAt,
    /// Properties of a new subscription.
    pub properties: BTreeMap<String, String>,
    /// Enables replication of the subscription's acknowledgements. `false` leaves the setting unchanged.
    pub replicated: bool,
    pub schema: Option<Schema>,
    pub read_compacted: bool,
    /// Whether a missing topic may be created.
    pub create_topic: bool,
}

/// A message id in an acknowledgement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckedId {
    pub position: Position,
    /// Bitset of the batch's unacknowledged messages, 64 per word; empty if none remain.
    pub ack_set: Vec<i64>,
}

/// The messages that an acknowledgement covers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AckedIds {
    Individual(Vec<AckedId>),
    /// Everything up to and including this id.
    Cumulative(AckedId),
}

#[derive(Clone, Debug)]
pub struct AckRequest {
    pub consumer_id: u64,
    /// `None`: the client wants no response.
    pub request_id: Option<u64>,
    pub acked: AckedIds,
    pub txn: Option<TxnId>,
}

/// Acknowledges messages of a subscription without a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckSubscriptionRequest {
    pub request_id: u64,
    pub topic: String,
    pub subscription: String,
    pub ids: Vec<AckedId>,
}

/// Requests redelivery of a consumer's entries.
#[derive(Clone, Debug)]
pub struct RedeliverRequest {
    pub consumer_id: u64,
    pub entries: Redelivery,
    pub epoch: Option<u64>,
}

/// Which of a consumer's unacknowledged entries are redelivered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Redelivery {
    All,
    /// At least one.
    Only(Vec<Position>),
}

/// Pulsar's command and the frame between nodes both have a list, which is empty for all entries.
impl Redelivery {
    pub fn from_list(positions: Vec<Position>) -> Self {
        if positions.is_empty() { Self::All } else { Self::Only(positions) }
    }

    pub fn into_list(self) -> Vec<Position> {
        match self {
            Self::All => Vec::new(),
            Self::Only(positions) => {
                debug_assert!(!positions.is_empty(), "an empty list would redeliver all entries");
                positions
            }
        }
    }
}

/// A Key_Shared consumer failed to process some entries and will request their redelivery later. No later message with their keys
/// is delivered until they are acknowledged.
#[derive(Clone, Debug)]
pub struct OrderedNackRequest {
    pub consumer_id: u64,
    pub failed: Vec<Position>,
    /// Entries that it received but did not start to process.
    pub returned: Vec<Position>,
}

/// Moves a subscription's cursor.
#[derive(Clone, Debug)]
pub struct SeekRequest {
    pub request_id: u64,
    pub consumer_id: u64,
    pub to: StartAt,
    /// Bitset of the messages to deliver from the batch at `to`, 64 per word; empty for all.
    pub ack_set: Vec<i64>,
}
