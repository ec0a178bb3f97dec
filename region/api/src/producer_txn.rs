//! Transactions of producers that have a transactional id, as in Kafka's protocol.
//!
//! Such a client never learns a transaction's id. It names its transactional id and its [`ProducerEpoch`], and the coordinator
//! maps them to the one transaction that the producer may have open.

use crate::error::BrokerError;
use crate::group::Partition;
pub use crate::group::ProducerEpoch;
use base::{NamespaceName, NodeId, SubscriptionName, TopicName};
use serde::{Deserialize, Serialize};

pub const TRANSACTIONAL_ID_BYTES_MAX: usize = 512;
/// An idle transactional id is forgotten after this time. It is Kafka's default: seven days.
pub const ID_EXPIRY_MS: u64 = 7 * 24 * 3_600_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerTxnRequest {
    pub request_id: u64,
    pub namespace: NamespaceName,
    pub transactional_id: String,
    pub op: ProducerOp<Addition>,
}

/// What a client adds to its transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Addition {
    Partition(Partition),
    /// The offsets of this consumer group.
    Group(String),
}

/// `M` is an [`Addition`] until the broker has authorized it, and then a topic with an optional subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProducerOp<M> {
    /// Aborts the open transaction and starts a new epoch. A running producer names its `current` one.
    Init {
        timeout_ms: u64,
        current: Option<ProducerEpoch>,
    },
    /// Begins a transaction if none is open. Only an implicit request may go to another node than the coordinator's. It is
    /// forwarded, and gets no response if a message is lost.
    Add {
        producer: ProducerEpoch,
        members: Vec<M>,
        is_implicit: bool,
    },
    End {
        producer: ProducerEpoch,
        commits: bool,
        bumps_epoch: bool,
    },
    Describe,
    /// A page of the namespace's transactional ids on one coordinator, without their topics. It starts at the request's id, and is
    /// never sent to another node.
    List {
        coordinator: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerTxnResponse {
    pub request_id: u64,
    pub outcome: ProducerOutcome,
}

/// | error | meaning |
/// |---|---|
/// | `ProducerFenced` | the epoch is old, or its transaction was aborted by a time-out or an operator |
/// | `TxnNotFound` | the transactional id is unknown, or has another producer id |
/// | `InvalidTxnStatus` | no transaction is open, or it has ended with the other outcome |
/// | `TxnConflict` | the request may be a delayed one for an earlier transaction: repeat it on a new connection |
/// | `CoordinatorNotFound`, `TooMany`, `Storage` | retriable |
pub type ProducerOutcome = Result<ProducerReply, BrokerError>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProducerReply {
    /// With the epoch that the producer uses from now on.
    Done(ProducerEpoch),
    /// Nothing was added, because of these errors, in the request's order.
    NotAdded(Vec<Option<BrokerError>>),
    Ids(Vec<TransactionalIdInfo>),
    /// The listing continues at the id `next`, also after an empty page.
    Listed {
        ids: Vec<TransactionalIdInfo>,
        next: Option<String>,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransactionalIdInfo {
    pub transactional_id: String,
    pub producer: ProducerEpoch,
    /// Kafka's name for it, such as `Ongoing`.
    pub state: String,
    pub timeout_ms: u64,
    /// Of an unfinished transaction: its start in Unix milliseconds, and its age.
    pub opened: Option<(u64, u64)>,
    pub topics: Vec<TopicName>,
}

/// The request that waits for a response, on any node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplyTo {
    pub node: NodeId,
    /// The number of a connection of that node.
    pub conn: u64,
    pub request_id: u64,
}

/// An authorized request on its way to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProducerCall {
    pub reply_to: ReplyTo,
    pub namespace: NamespaceName,
    /// A metadata revision at which the namespace existed. Older versions send none.
    #[serde(default)]
    pub revision: Option<u64>,
    pub transactional_id: String,
    /// `None` where authorization is off.
    pub role: Option<String>,
    /// It may see the transactional ids of other roles, and take them over.
    pub is_privileged: bool,
    pub op: ProducerOp<(TopicName, Option<SubscriptionName>)>,
    /// Set if a region's coordinator has passed the request on to the namespace's transaction log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<Box<Handover>>,
}

impl ProducerCall {
    pub fn is_implicit(&self) -> bool {
        matches!(self.op, ProducerOp::Add { is_implicit: true, .. })
    }
}

/// What a region's coordinator knows of a transactional id from before its namespace had a transaction log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    /// Its stored row, if it has one.
    pub row: Option<String>,
}
