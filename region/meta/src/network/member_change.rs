//! Membership changes and their errors, as callers and peers see them.

use base::{ErrorClass, NodeId};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Suggested retry delay for a failed change.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// A change of the membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    AddLearner(NodeId),
    Promote(NodeId),
    Remove(NodeId),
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
    pub fn class(&self) -> ErrorClass {
        match self {
            Self::NotLearner { .. } | Self::LastVoter { .. } => ErrorClass::Reject,
            Self::Behind { .. } | Self::Unavailable { .. } => ErrorClass::Retry { after: RETRY_AFTER },
        }
    }

    pub(crate) fn is_retryable(&self) -> bool {
        matches!(self, Self::Behind { .. } | Self::Unavailable { .. })
    }
}
