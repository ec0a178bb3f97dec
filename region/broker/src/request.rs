//! What a client wants of the broker, in no protocol's words.
//!
//! **What**  Every protocol asks for the same things. Pulsar's session makes these of its commands; other protocols bring them as
//! `ClientInput::ClientRequest`. Rights, quotas, limits and ownership are decided about asks, so they hold for everybody.
//!
//! The client chooses the numbers: `request_id` comes back with the answer, `producer_id` and `consumer_id` name what it has.
//!
//! **Not here**  The answers ([`crate::fact`]).

use crate::admin_command::{Force, StartAt};
use crate::subscription::{Durability, KeySharedSpec, SubType};
use base::{Domain, NamespaceName, Position};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt;
use wire::pulsar::Schema;

/// One thing that a client wants.
#[derive(Debug)]
pub enum ClientRequest {
    /// Says who it is; must come first.
    Authenticate(Box<Credentials>),
    /// Nothing: it lives.
    Pong,
    /// How many partitions a topic has. `create`: one that is missing is created where the namespace allows it.
    GetPartitions {
        request_id: u64,
        topic: String,
        create: bool,
    },
    /// Which node serves a topic.
    Lookup {
        request_id: u64,
        topic: String,
    },
    ListTopics(Box<ListTopicsRequest>),
    CreateProducer(Box<CreateProducer>),
    Publish(PublishRequest),
    CloseProducer {
        request_id: u64,
        producer_id: u64,
    },
    Subscribe(Box<SubscribeRequest>),
    /// The consumer is ready for so many more messages.
    Flow {
        consumer_id: u64,
        messages: u32,
    },
    Ack(AckRequest),
    /// Acknowledges without a consumer: for clients that come back with what they have read.
    AckSubscription(Box<AckSubscriptionRequest>),
    Redeliver(RedeliverRequest),
    OrderedNack(OrderedNackRequest),
    Seek(SeekRequest),
    CloseConsumer {
        request_id: u64,
        consumer_id: u64,
    },
    /// Ends the subscription with its consumer.
    Unsubscribe {
        request_id: u64,
        consumer_id: u64,
        force: Force,
    },
}

/// How somebody proves who it is.
#[derive(Clone, Default)]
pub struct Credentials {
    /// `token`, `basic`, `tls` …; empty when none are given.
    pub method: String,
    pub data: Bytes,
    /// For whom a proxy asks …
    pub original_principal: Option<String>,
    /// … and how that one proved it.
    pub original_method: Option<String>,
    pub original_data: Option<String>,
}

impl fmt::Debug for Credentials {
    /// Without the secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("method", &self.method).finish_non_exhaustive()
    }
}

/// Lists the topics of a namespace that match a pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListTopicsRequest {
    pub namespace: NamespaceName,
    pub domain: Domain,
    /// A regular expression for `tenant/namespace/topic`, without a partition suffix.
    pub pattern: String,
}

/// Who may produce beside a producer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AccessMode {
    #[default]
    Shared,
    /// Nobody, or it is refused.
    Exclusive,
    /// Nobody: it waits until it is alone.
    WaitForExclusive,
    /// Nobody: it takes the others' places.
    ExclusiveWithFencing,
}

/// A client wants to produce.
#[derive(Clone, Debug, Default)]
pub struct CreateProducer {
    pub request_id: u64,
    pub producer_id: u64,
    pub topic: String,
    /// `None`: the broker chooses one.
    pub name: Option<String>,
    /// Counts the attempts of one producer; the higher one takes the place of the lower.
    pub epoch: u64,
    pub access: AccessMode,
    pub topic_epoch: Option<u64>,
    pub metadata: BTreeMap<String, String>,
    pub schema: Option<Schema>,
    /// Created with the topic's first producer.
    pub initial_subscription: Option<String>,
    pub encrypted: bool,
}

/// One message or batch to be stored.
#[derive(Clone, Debug)]
pub struct PublishRequest {
    pub producer_id: u64,
    pub sequence_id: u64,
    /// Of a batch.
    pub highest_sequence_id: Option<u64>,
    /// Metadata and payload, in Pulsar's format (`wire::payload::build_body`).
    pub body: Bytes,
}

/// In a consumer's metadata: it joins a subscription that exists, and makes none. Nodes say so to each other in Pulsar's protocol,
/// which has no word for it.
pub const ONLY_EXISTING: &str = "meridian.only-existing";

/// In the metadata of a non-durable Exclusive consumer: it reads for a backup. If its role is a super user, it is exempt from the
/// tenant's limits and not billed; for any other role the key has no effect.
pub const BACKUP_READER: &str = "meridian.backup";

/// A client wants to consume.
#[derive(Clone, Debug)]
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
    /// Echoed in what it is sent.
    pub epoch: Option<u64>,
    pub metadata: BTreeMap<String, String>,
    /// Where a new subscription starts.
    pub start: StartAt,
    /// Of a new subscription.
    pub properties: BTreeMap<String, String>,
    /// What is acknowledged is to count in other regions too. `false` leaves it as it is.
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
    /// Which messages of a batch remain, 64 to a word; empty: none.
    pub ack_set: Vec<i64>,
}

/// What is acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AckedIds {
    Individual(Vec<AckedId>),
    /// Everything up to this one.
    Cumulative(AckedId),
}

#[derive(Clone, Debug)]
pub struct AckRequest {
    pub consumer_id: u64,
    /// `None`: no answer is wanted.
    pub request_id: Option<u64>,
    pub acked: AckedIds,
}

/// Somebody acknowledges messages for a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckSubscriptionRequest {
    pub request_id: u64,
    pub topic: String,
    pub subscription: String,
    pub ids: Vec<AckedId>,
}

/// A consumer gives entries back, to be delivered again.
#[derive(Clone, Debug)]
pub struct RedeliverRequest {
    pub consumer_id: u64,
    /// Empty: all that it has not acknowledged.
    pub positions: Vec<Position>,
    pub epoch: Option<u64>,
}

/// A Key_Shared consumer could not process some entries, and will give them back later. No later message of their keys is
/// delivered until they are acknowledged.
#[derive(Clone, Debug)]
pub struct OrderedNackRequest {
    pub consumer_id: u64,
    pub failed: Vec<Position>,
    /// Entries that it got and did not begin.
    pub returned: Vec<Position>,
}

/// A subscription is to go on from elsewhere.
#[derive(Clone, Debug)]
pub struct SeekRequest {
    pub request_id: u64,
    pub consumer_id: u64,
    pub to: StartAt,
    /// Which messages of the batch at `to` remain, 64 to a word; empty: all.
    pub ack_set: Vec<i64>,
}
