//! Messages about a protected namespace's commit log, which makes transactions whole in its standbys (ADR 0043).

use base::{NamespaceName, Position, TopicName, TxnId};
use serde::{Deserialize, Serialize};

/// The encoded acknowledgements and offsets of one commit record. The rest crosses like other progress.
pub const PROGRESS_BYTES_MAX: usize = 1 << 20;

pub fn topic(namespace: &NamespaceName) -> Option<TopicName> {
    TopicName::new(base::Domain::Persistent, namespace.clone(), TopicName::COMMIT_LOG).ok()
}

/// Why a commit log takes no producer, consumer or change.
pub fn reserved(topic: &TopicName) -> String {
    format!("{topic} records the transactions of a protected namespace for its standbys; use another name")
}

/// One topic's part of a committed transaction. Positions are those of the primary region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Part {
    /// The transaction's last entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last: Option<Position>,
    /// Every committed transaction with an entry up to here has an earlier record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decided: Option<Position>,
    /// In Base64: the acknowledgements of each subscription, or the offsets of groups.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub progress: Vec<String>,
}

impl Part {
    pub fn progress_bytes(&self) -> usize {
        self.progress.iter().map(String::len).sum()
    }
}

/// The parts of a transaction, each with the local name of its topic.
pub type Parts = Vec<(String, Part)>;

/// The first four precede the end of a transaction in the primary region. The others are exchanged in a standby.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommitSignal {
    /// To the topic: the transaction is committed, and takes nothing more.
    Describe,
    /// To the coordinator.
    Described(Part),
    /// To the commit log.
    Record(Parts),
    /// To the coordinator: the record is durable.
    Recorded,
    /// To the topic: its parts of the records up to this position of the commit log.
    Apply(Position, Vec<(TxnId, Part)>),
    /// To the commit log: they are durable.
    Applied(Position),
    /// To the commit log, after the failover with this term: reply once every record is applied.
    AwaitApplied(u64),
    /// To the topic.
    AllApplied(u64),
}

impl CommitSignal {
    pub fn may_be_large(&self) -> bool {
        matches!(self, Self::Record(_) | Self::Apply(..))
            || matches!(self, Self::Described(part) if !part.progress.is_empty())
    }

    /// The reply of a topic that does not exist.
    pub(crate) fn refused(&self) -> Option<Self> {
        match self {
            Self::Describe => Some(Self::Described(Part::default())),
            Self::Record(_) => Some(Self::Recorded),
            Self::Apply(last, _) => Some(Self::Applied(*last)),
            Self::AwaitApplied(term) => Some(Self::AllApplied(*term)),
            Self::Described(_) | Self::Recorded | Self::Applied(_) | Self::AllApplied(_) => None,
        }
    }
}
