//! Which responses need a confirmation of ownership (ADR 0040): those that a node makes from its memory alone, and that the
//! next owner of the topic could contradict.
//!
//! A response that follows a durable write needs none, because a former owner is fenced. Neither does an error that only makes the
//! client look for the owner again.

use crate::admin_command::{AdminReply, FailureKind};
use crate::error::{BrokerError, ErrorCode};
use crate::event::ClientEvent;
use crate::group::GroupError;
use crate::producer_txn::{ProducerOutcome, ProducerReply};

impl ErrorCode {
    fn needs_confirmation(self) -> bool {
        !matches!(
            self.general(),
            Self::NotReady | Self::NodeUnavailable | Self::CoordinatorNotFound | Self::Unauthenticated
        )
    }
}

fn is_refusal<T>(outcome: &Result<T, BrokerError>) -> bool {
    outcome.as_ref().is_err_and(|(code, _)| code.needs_confirmation())
}

fn is_value_or_refusal<T>(outcome: &Result<T, BrokerError>) -> bool {
    outcome.is_ok() || is_refusal(outcome)
}

/// Whether the response of a transaction coordinator needs a confirmation.
pub fn producer_outcome_needs_confirmation(outcome: &ProducerOutcome) -> bool {
    !matches!(outcome, Ok(ProducerReply::Done(_))) && is_value_or_refusal(outcome)
}

impl ClientEvent {
    pub fn needs_confirmation(&self) -> bool {
        match self {
            Self::Success { .. } | Self::ProducerReady(_) | Self::LastMessage { .. } | Self::EndOfTopic { .. } => true,
            Self::Rejected { code, .. } | Self::SendError { code, .. } | Self::ConsumerRejected { code, .. } => {
                code.needs_confirmation()
            }
            Self::Acked { outcome, .. } => is_refusal(outcome),
            Self::Txn(response) => is_refusal(&response.result),
            Self::ConsumerStats { outcome, .. } => is_value_or_refusal(outcome),
            Self::Offsets(response) => is_value_or_refusal(&response.outcome),
            Self::ProducerTxn(response) => producer_outcome_needs_confirmation(&response.outcome),
            Self::Group(response) => !matches!(response.outcome, Err(GroupError::NotCoordinator | GroupError::Unavailable)),
            // Made from the metadata view, which is checked against the store before a client is refused.
            Self::Partitions { .. }
            | Self::Lookup { .. }
            | Self::Topics(_)
            | Self::NamespaceTopics { .. }
            | Self::LocalTopics { .. }
            | Self::WatchStarted { .. }
            | Self::WatchUpdate { .. }
            | Self::Layout { .. }
            | Self::Schema { .. }
            | Self::Nodes(_)
            | Self::FoundTopic(_)
            | Self::AuthorizedOperations { .. }
            // Durable.
            | Self::SendReceipt { .. }
            | Self::OffsetReceipt { .. }
            | Self::SchemaRegistered { .. }
            | Self::Entry(_)
            | Self::Stored(_)
            // About the connection or one of its handles.
            | Self::Connected
            | Self::SessionLifetime(_)
            | Self::ScramVerifiers(_)
            | Self::Ping
            | Self::Pong
            | Self::ConnectionError { .. }
            | Self::HandshakeAccepted { .. }
            | Self::AuthChallenge { .. }
            | Self::ProducerQueued { .. }
            | Self::ProducerClosed { .. }
            | Self::ConsumerClosed { .. }
            | Self::ActiveChanged { .. }
            | Self::Redirect { .. }
            | Self::RecordRules { .. }
            | Self::PublishThrottled(_)
            | Self::DispatchThrottled(_)
            | Self::StorageClass { .. }
            // A host confirms its ownership before it serves its clients.
            | Self::Service(_) => false,
            Self::Host(event) => **event == crate::hosted::HostEvent::OwnershipConfirmed,
        }
    }
}

impl AdminReply {
    /// Whether this reply of a topic or a service needs a confirmation.
    pub fn needs_confirmation(&self) -> bool {
        match self {
            Self::Done => false,
            Self::Failed(failure) => !matches!(failure.kind, FailureKind::Moved { .. } | FailureKind::Unavailable),
            _ => true,
        }
    }
}
