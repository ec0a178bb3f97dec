//! Transactions: requests of clients, messages between coordinators and topics, and admin operations.

use crate::commit_log::{self, CommitSignal};
use crate::error::ErrorCode;
use crate::producer_txn::{ProducerCall, ProducerEpoch, ProducerOutcome, ReplyTo};
use crate::txn_log::{self, LogSignal};
use base::{NamespaceName, Position, SubscriptionName, TopicName, TxnId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub use crate::txn_common::{Access, COORDINATORS, Outcome};

/// The partitioned topic whose partitions are the coordinators. Clients look it up to find them.
pub const COORDINATOR_TOPIC: &str = "persistent://pulsar/system/transaction_coordinator_assign";

/// The topic whose owner runs this coordinator; `None` if there is no such coordinator.
pub fn coordinator_topic(coordinator: u64) -> Option<TopicName> {
    let name = (coordinator < COORDINATORS as u64).then(|| format!("{COORDINATOR_TOPIC}-partition-{coordinator}"))?;
    TopicName::parse(&name).ok()
}

/// The coordinator that lives in this topic, if any.
pub fn coordinator_of(topic: &TopicName) -> Option<u64> {
    let index = u64::from(topic.partition().filter(|_| topic.is_coordinator())?);
    (coordinator_topic(index)? == *topic).then_some(index)
}

/// The coordinator of a transactional id. It stores the id, so this hash (FNV-1a) must never change.
pub fn coordinator_for(namespace: &NamespaceName, transactional_id: &str) -> u64 {
    let bytes = [namespace.tenant().as_str(), namespace.local(), transactional_id].into_iter().flat_map(str::bytes);
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
        % COORDINATORS as u64
}

/// Why transactions are refused while a region runs several versions.
pub const NEEDS_UPGRADE: &str =
    "transactions need a version that has them on every node of the region: finish the upgrade";

/// Why a coordinator's topic takes no producer, consumer or change.
pub fn reserved_for_coordinator(topic: &TopicName) -> String {
    format!("{topic} is the log of a transaction coordinator, which alone uses it; see `meridian admin transactions`")
}

/// A client's request to a coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnRequest {
    pub request_id: u64,
    /// `Connect` and `Begin` use only its coordinator.
    pub txn: TxnId,
    pub action: TxnAction,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TxnAction {
    /// Succeeds once the coordinator is ready on this node.
    Connect,
    Begin {
        timeout_ms: u64,
    },
    /// The transaction is going to publish to these topics.
    AddTopics(Vec<String>),
    /// It is going to acknowledge on these topics and subscriptions.
    AddSubscriptions(Vec<(String, String)>),
    /// `None`: the client named an outcome that does not exist.
    End(Option<Outcome>),
}

/// The kind of a [`TxnAction`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TxnActionKind {
    Connect,
    Begin,
    AddTopics,
    AddSubscriptions,
    End,
}

impl TxnAction {
    pub fn kind(&self) -> TxnActionKind {
        match self {
            Self::Connect => TxnActionKind::Connect,
            Self::Begin { .. } => TxnActionKind::Begin,
            Self::AddTopics(_) => TxnActionKind::AddTopics,
            Self::AddSubscriptions(_) => TxnActionKind::AddSubscriptions,
            Self::End(_) => TxnActionKind::End,
        }
    }
}

/// A one-way message between a transaction's coordinator and one of its topics. It may be lost, repeated or reordered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxnMessage {
    pub txn: TxnId,
    /// The participant; in a `Request` or `Response`, the coordinator's topic.
    pub topic: TopicName,
    /// The namespace whose transaction log sends or gets the message, in the place of the coordinator that `txn` names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<NamespaceName>,
    pub signal: Signal,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Signal {
    /// To the topic: accept this kind of access under the transaction.
    Register(Registration),
    /// To the coordinator: the registration is durable, or was refused for this reason.
    Registered { access: Access, refusal: Option<String> },
    /// To the topic: the durable decision.
    End(Outcome),
    /// To the coordinator: the topic has durably applied the decision, or does not know the transaction.
    Ended,
    /// To the coordinator: reply with `End` unless the transaction is open.
    Resolve,
    /// To the coordinator: a request of a transactional producer.
    Request(Box<ProducerCall>),
    /// To the node of that producer's connection.
    Response(ReplyTo, ProducerOutcome),
    /// Only in protected namespaces.
    Commit(Box<CommitSignal>),
    /// Only with a transaction log.
    Log(Box<LogSignal>),
}

impl Signal {
    /// Whether it needs a frame of its own.
    pub fn may_be_large(&self) -> bool {
        match self {
            Self::Commit(signal) => signal.may_be_large(),
            Self::Log(signal) => signal.may_be_large(),
            _ => false,
        }
    }
}

impl From<LogSignal> for Signal {
    fn from(signal: LogSignal) -> Self {
        Self::Log(Box::new(signal))
    }
}

impl From<CommitSignal> for Signal {
    fn from(signal: CommitSignal) -> Self {
        Self::Commit(Box::new(signal))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    pub access: Access,
    /// The role that began the transaction; `None` without authentication.
    pub owner: Option<String>,
    /// When the coordinator aborts it, in Unix milliseconds.
    pub deadline_ms: u64,
    /// Set if the client names the transaction by its producer id and epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub producer: Option<ProducerEpoch>,
}

impl TxnMessage {
    /// A producer's request to a region's coordinator, or to the transaction log of its namespace.
    pub fn request(coordinator: u64, namespace: &NamespaceName, call: ProducerCall) -> Option<Self> {
        let log = (coordinator == txn_log::COORDINATOR).then(|| namespace.clone());
        let topic = log.as_ref().map_or_else(|| coordinator_topic(coordinator), txn_log::topic)?;
        Some(Self { txn: TxnId { coordinator, sequence: 0 }, topic, log, signal: Signal::Request(Box::new(call)) })
    }

    pub fn is_for_coordinator(&self) -> bool {
        match &self.signal {
            Signal::Registered { .. } | Signal::Ended | Signal::Resolve | Signal::Request(_) => true,
            Signal::Register(_) | Signal::End(_) | Signal::Response(..) => false,
            Signal::Commit(signal) => matches!(**signal, CommitSignal::Described(_) | CommitSignal::Recorded),
            Signal::Log(signal) => signal.is_for_log() || matches!(**signal, LogSignal::Reply(..)),
        }
    }

    /// The topic whose owner gets the message.
    pub fn destination(&self) -> Option<TopicName> {
        match &self.signal {
            Signal::Log(signal) if matches!(**signal, LogSignal::Reply(..)) => coordinator_topic(self.txn.coordinator),
            _ if self.is_for_coordinator() => {
                self.log.as_ref().map_or_else(|| coordinator_topic(self.txn.coordinator), txn_log::topic)
            }
            Signal::Commit(signal) if matches!(**signal, CommitSignal::Applied(_) | CommitSignal::AwaitApplied(_)) => {
                commit_log::topic(self.topic.namespace())
            }
            _ => Some(self.topic.clone()),
        }
    }

    /// The reply of a topic that does not exist or cannot take part in transactions.
    pub fn refused(self, reason: &str) -> Option<Self> {
        let signal = match &self.signal {
            Signal::Register(wanted) => Signal::Registered { access: wanted.access, refusal: Some(reason.to_owned()) },
            Signal::End(_) => Signal::Ended,
            Signal::Commit(signal) => signal.refused()?.into(),
            Signal::Log(signal) => signal.refused()?.into(),
            Signal::Request(call) => {
                Signal::Response(call.reply_to, Err((ErrorCode::CoordinatorNotFound, reason.to_owned())))
            }
            Signal::Registered { .. } | Signal::Ended | Signal::Resolve | Signal::Response(..) => return None,
        };
        Some(Self { signal, ..self })
    }
}

/// An admin operation on a [`coordinator_topic`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CoordinatorOp {
    /// Replies with `AdminReply::Coordinator`.
    Stats,
    /// Replies with `AdminReply::Transactions`: the unfinished ones of at least this age, oldest first.
    List { older_than_ms: u64, limit: u32 },
    /// Replies with `AdminReply::Transactions` of one element.
    Describe(TxnId),
    /// Replies with `AdminReply::Done` once every topic has aborted it.
    Abort(TxnId),
}

/// A coordinator's figures. The totals count since it was loaded on this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoordinatorStats {
    /// The sequence number of the newest transaction.
    pub last_sequence: u64,
    /// Every transaction up to this sequence number is finished.
    pub low_watermark: u64,
    pub unfinished: u64,
    /// Age of the oldest unfinished transaction.
    pub oldest_age_ms: u64,
    pub created_total: u64,
    pub committed_total: u64,
    pub aborted_total: u64,
    /// Part of `aborted_total`.
    pub timed_out_total: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxnStatus {
    Open,
    Committing,
    Aborting,
    Committed,
    Aborted,
}

/// A transaction as its coordinator knows it. Of a finished one only the id and status are known.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxnInfo {
    pub txn: TxnId,
    pub status: TxnStatus,
    pub owner: Option<String>,
    /// Unix milliseconds.
    pub opened_ms: u64,
    pub deadline_ms: u64,
    pub produced: BTreeSet<TopicName>,
    pub acked: BTreeSet<(TopicName, SubscriptionName)>,
}

/// The transactions of one topic: the reply to `TopicOp::Transactions`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParticipantStats {
    /// The last position that consumers may read.
    pub stable: Position,
    pub open: Vec<OpenTxn>,
    /// Aborted transactions whose entries are still in the log.
    pub aborted: u64,
}

/// A transaction that is open on a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenTxn {
    pub txn: TxnId,
    pub owner: Option<String>,
    pub deadline_ms: u64,
    /// Its first entry, or after a restart a lower bound of it.
    pub first: Option<Position>,
    pub acks: Vec<PendingAcks>,
}

/// What an open transaction has acknowledged on one subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingAcks {
    pub subscription: SubscriptionName,
    pub cumulative: Option<Position>,
    /// The first 1,000.
    pub individual: Vec<Position>,
}
