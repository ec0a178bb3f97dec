//! Messages about the *transaction log*: the coordinator of a namespace whose standbys are exact copies (ADR 0065).

use crate::txn_common::{Access, COORDINATORS, Outcome};
use base::{NamespaceName, Position, RegionId, SubscriptionName, Tenure, TopicName, TxnId};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The coordinator in the id of a transaction that a transaction log has begun itself.
pub const COORDINATOR: u64 = COORDINATORS as u64;

pub fn topic(namespace: &NamespaceName) -> Option<TopicName> {
    TopicName::new(base::Domain::Persistent, namespace.clone(), TopicName::TXN_LOG).ok()
}

/// Bytes that are Base64 in JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Encoded(pub Vec<u8>);

impl Serialize for Encoded {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&STANDARD_NO_PAD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Encoded {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        STANDARD_NO_PAD.decode(String::deserialize(deserializer)?).map(Self).map_err(serde::de::Error::custom)
    }
}

/// What a transaction has acknowledged on one topic. It is empty for a topic that was not prepared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Part {
    /// The topic counts its preparations from 1.
    pub number: u64,
    /// By the name of the subscription.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub acks: Vec<(String, Encoded)>,
    /// Of Kafka's groups: the key and the value of each row.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub offsets: Vec<(Encoded, Encoded)>,
}

impl Part {
    pub fn has_input(&self) -> bool {
        !self.acks.is_empty() || !self.offsets.is_empty()
    }
}

/// One topic's part of a redo record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Committed {
    pub txn: TxnId,
    /// The transaction has acknowledgements or offsets on any topic.
    pub has_input: bool,
    pub part: Part,
}

/// A transaction that a region's coordinator has begun, and a transaction log decides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delegation {
    pub owner: Option<String>,
    /// The receiver counts it from the arrival, because its clock may differ. The sender keeps the earlier deadline.
    pub timeout_ms: u64,
    /// The namespace's tenure when it was delegated.
    pub tenure: Tenure,
}

/// From a region's coordinator to a transaction log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DelegatedRequest {
    /// Adds the message's topic, or a subscription of it.
    Add(Option<SubscriptionName>),
    End(Outcome),
    /// The response to [`DelegatedReply::Adopt`].
    Adopted,
}

/// From a transaction log to a region's coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DelegatedReply {
    Registered {
        access: Access,
        refusal: Option<String>,
    },
    /// All topics of the transaction log have applied this outcome.
    Decided(Outcome),
    /// The transaction began in another region, and its client may end it here.
    Adopt(Delegation),
}

/// One pass of a transaction log over its redo records, for the topics of one namespace in the same region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Pass {
    /// In the primary, after the failover that began this tenure.
    Redo(Tenure),
    /// In a standby, over the records that the primary lacks since that failover.
    Late(Tenure),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LogSignal {
    /// To the topic: take nothing more under the transaction.
    Prepare,
    /// To the log. `None`: the transaction is not open on the topic.
    Prepared(Option<Part>),
    /// To the log, from the coordinator in this region.
    Delegated(RegionId, Delegation, DelegatedRequest),
    /// To the coordinator in this region.
    Reply(RegionId, DelegatedReply),
    /// To the log: reply with `Complete` once the topic has stored its parts.
    Await(Pass),
    /// To the topic: its parts of the records up to this position.
    Parts(Pass, Position, Vec<Committed>),
    /// To the log.
    Stored(Pass, Position),
    /// To the topic.
    Complete(Pass),
    /// To the topic, in reply to `Resolve`: the transaction is open, or its commit is under way.
    NotAborted,
}

impl LogSignal {
    pub(crate) fn is_for_log(&self) -> bool {
        matches!(self, Self::Prepared(_) | Self::Delegated(..) | Self::Await(_) | Self::Stored(..))
    }

    /// Whether it belongs to a [`Pass`], and so stays in its region.
    pub fn is_of_pass(&self) -> bool {
        matches!(self, Self::Await(_) | Self::Parts(..) | Self::Stored(..) | Self::Complete(_))
    }

    pub(crate) fn may_be_large(&self) -> bool {
        matches!(self, Self::Parts(..)) || matches!(self, Self::Prepared(Some(part)) if part.has_input())
    }

    /// The reply of a topic or log that does not exist.
    pub(crate) fn refused(&self) -> Option<Self> {
        match self {
            Self::Prepare => Some(Self::Prepared(Some(Part::default()))),
            Self::Delegated(from, ..) => Some(Self::Reply(*from, DelegatedReply::Decided(Outcome::Abort))),
            Self::Await(pass) => Some(Self::Complete(*pass)),
            Self::Parts(pass, last, _) => Some(Self::Stored(*pass, *last)),
            Self::Prepared(_) | Self::Reply(..) | Self::Stored(..) | Self::Complete(_) | Self::NotAborted => None,
        }
    }
}
