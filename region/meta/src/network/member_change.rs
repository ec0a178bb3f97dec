//! Membership changes and their errors, as callers and peers see them.

use base::NodeId;
use serde::{Deserialize, Serialize};

/// A change of the membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    /// Adds a learner, to which the leader starts replicating. No-op if the node is already a member.
    AddLearner(NodeId),
    /// Promotes a learner to voter, waiting up to ten seconds for it to catch up. No-op for a voter.
    Promote(NodeId),
    /// Removes a node, which may be the leader or this node. No-op if it is not a member.
    Remove(NodeId),
    /// Demotes a voter to learner. No-op if the node is not a voter.
    Demote(NodeId),
}

/// Why a membership change failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum MemberError {
    #[error("node {node} is not in the region's metadata: add it as a learner first")]
    NotLearner { node: NodeId },
    #[error("node {node} lacks {entries} entries of the metadata log: it gets a vote when it has caught up")]
    Behind { node: NodeId, entries: u64 },
    #[error("node {node} is the only metadata voter: promote another one before it is removed")]
    LastVoter { node: NodeId },
    #[error("the membership of the metadata was not changed, or only partly; try again: {reason}")]
    Unavailable { reason: String },
}

impl MemberError {
    pub(crate) fn is_retryable(&self) -> bool {
        matches!(self, Self::Behind { .. } | Self::Unavailable { .. })
    }
}
