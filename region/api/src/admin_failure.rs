//! The errors of admin commands.

use crate::error::{ErrorCode, Limit};
use base::{TopicName, error_text};
use serde::{Deserialize, Serialize};
use tenancy::accounts::{GrowthRefusal, StateLimit};

/// Why a command failed, with a message that is only for the operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "PeerFailure")]
pub struct AdminFailure {
    pub kind: FailureKind,
    pub reason: String,
    pub cause: FailureCause,
}

/// The class of a failure; the HTTP side gives it a status code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailureKind {
    NotFound,
    AlreadyExists,
    /// A precondition failed, for example because consumers are connected.
    Precondition,
    /// Not possible for this kind of topic.
    NotAllowed,
    /// Over a limit.
    TooMany,
    /// Try again.
    Unavailable,
    /// Nothing was done: another node owns the topic as of this metadata revision.
    Moved {
        revision: u64,
    },
    Internal,
}

/// Distinguishes failures that have the same HTTP status, for the protocols that call the admin API inside the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailureCause {
    TopicExists,
    /// A new topic cannot have the requested maximum message size or storage class.
    UnsupportedPolicy,
    /// A limit of the tenant, a namespace or a role.
    LimitReached,
    /// The node is at its memory limit, and the tenant is among its largest.
    MemoryPressure,
    /// The request has no effect, because the server enforces no permissions.
    AuthorizationDisabled,
    TenantSuspended,
    /// Another region is the primary of the namespace.
    PrimaryElsewhere,
    /// The owner's reply is too large to be forwarded between nodes.
    ResponseTooLarge,
    /// No caller needs more than the status. A cause that only a newer node knows is decoded as this one.
    #[serde(other)]
    Other,
}

/// A failure as another node sends it. An older node neither writes nor reads `cause`.
#[derive(Deserialize)]
struct PeerFailure {
    kind: FailureKind,
    reason: String,
    cause: Option<FailureCause>,
}

impl From<PeerFailure> for AdminFailure {
    fn from(PeerFailure { kind, reason, cause }: PeerFailure) -> Self {
        let cause = cause.unwrap_or_else(|| cause_from_older_node(kind, &reason));
        Self { kind, reason, cause }
    }
}

/// The other causes arise on the node that has received the HTTP request.
fn cause_from_older_node(kind: FailureKind, reason: &str) -> FailureCause {
    match kind {
        FailureKind::TooMany if error_text::is_response_too_large(reason) => FailureCause::ResponseTooLarge,
        FailureKind::Unavailable if error_text::is_tenant_suspended(reason) => FailureCause::TenantSuspended,
        FailureKind::Unavailable if error_text::is_primary_elsewhere(reason) => FailureCause::PrimaryElsewhere,
        _ => FailureCause::Other,
    }
}

impl AdminFailure {
    pub fn new(kind: FailureKind, reason: impl Into<String>) -> Self {
        Self { kind, reason: reason.into(), cause: FailureCause::Other }
    }

    pub fn with_cause(self, cause: FailureCause) -> Self {
        Self { cause, ..self }
    }

    pub fn limit_reached(reason: String) -> Self {
        Self::new(FailureKind::Precondition, reason).with_cause(FailureCause::LimitReached)
    }

    /// Rejects an unforced deletion because another region would never receive these messages.
    pub fn not_replicated(topic: &TopicName, region: &str, messages: u64) -> Self {
        let reason = format!(
            "Delete forbidden: region {region} lacks {messages} messages of topic {topic}; wait for it, take it out of the \
             replication clusters, or use force"
        );
        Self::new(FailureKind::Precondition, reason)
    }
}

impl From<GrowthRefusal> for AdminFailure {
    fn from(refusal: GrowthRefusal) -> Self {
        let cause = match refusal.limit {
            StateLimit::Storage | StateLimit::Memory => FailureCause::LimitReached,
            StateLimit::Pressure => FailureCause::MemoryPressure,
        };
        Self::new(FailureKind::Precondition, refusal.text).with_cause(cause)
    }
}

impl From<ErrorCode> for FailureKind {
    fn from(code: ErrorCode) -> Self {
        match code {
            ErrorCode::TopicNotFound | ErrorCode::SubscriptionNotFound | ErrorCode::ConsumerNotFound => Self::NotFound,
            ErrorCode::NotReady
            | ErrorCode::NodeUnavailable
            | ErrorCode::Storage
            | ErrorCode::NotOwned
            | ErrorCode::LookupThrottled
            | ErrorCode::StorageSlow => Self::Unavailable,
            ErrorCode::NotAllowed | ErrorCode::LimitReached(Limit::MessageSize | Limit::Subscriptions) => {
                Self::NotAllowed
            }
            ErrorCode::ProducerBusy
            | ErrorCode::ConsumerBusy
            | ErrorCode::Terminated
            | ErrorCode::LimitReached(Limit::Producers | Limit::Consumers) => Self::Precondition,
            ErrorCode::TooMany => Self::TooMany,
            ErrorCode::Invalid
            | ErrorCode::InvalidName
            | ErrorCode::Checksum
            | ErrorCode::Unauthenticated
            | ErrorCode::Unauthorized
            | ErrorCode::ProducerFenced
            | ErrorCode::BacklogQuotaHold
            | ErrorCode::BacklogQuotaExceeded
            | ErrorCode::HashRangeConflict
            | ErrorCode::IncompatibleSchema
            | ErrorCode::CoordinatorNotFound
            | ErrorCode::TxnNotFound
            | ErrorCode::InvalidTxnStatus
            | ErrorCode::TxnConflict
            | ErrorCode::OutOfOrderSequence
            | ErrorCode::TooLarge
            | ErrorCode::InvalidTimestamp
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::Failed => Self::Internal,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_client_error_has_its_failure_kind() {
        let table: &[(FailureKind, &[ErrorCode])] = &[
            (
                FailureKind::NotFound,
                &[ErrorCode::TopicNotFound, ErrorCode::SubscriptionNotFound, ErrorCode::ConsumerNotFound],
            ),
            (
                FailureKind::Unavailable,
                &[
                    ErrorCode::NotReady,
                    ErrorCode::NodeUnavailable,
                    ErrorCode::Storage,
                    ErrorCode::NotOwned,
                    ErrorCode::LookupThrottled,
                    ErrorCode::StorageSlow,
                ],
            ),
            (
                FailureKind::NotAllowed,
                &[
                    ErrorCode::NotAllowed,
                    ErrorCode::LimitReached(Limit::MessageSize),
                    ErrorCode::LimitReached(Limit::Subscriptions),
                ],
            ),
            (
                FailureKind::Precondition,
                &[
                    ErrorCode::ProducerBusy,
                    ErrorCode::ConsumerBusy,
                    ErrorCode::Terminated,
                    ErrorCode::LimitReached(Limit::Producers),
                    ErrorCode::LimitReached(Limit::Consumers),
                ],
            ),
            (FailureKind::TooMany, &[ErrorCode::TooMany]),
            (
                FailureKind::Internal,
                &[
                    ErrorCode::Invalid,
                    ErrorCode::InvalidName,
                    ErrorCode::Checksum,
                    ErrorCode::Unauthenticated,
                    ErrorCode::Unauthorized,
                    ErrorCode::ProducerFenced,
                    ErrorCode::BacklogQuotaHold,
                    ErrorCode::BacklogQuotaExceeded,
                    ErrorCode::HashRangeConflict,
                    ErrorCode::IncompatibleSchema,
                    ErrorCode::CoordinatorNotFound,
                    ErrorCode::TxnNotFound,
                    ErrorCode::InvalidTxnStatus,
                    ErrorCode::TxnConflict,
                    ErrorCode::OutOfOrderSequence,
                    ErrorCode::TooLarge,
                    ErrorCode::InvalidTimestamp,
                    ErrorCode::NotEnoughReplicas,
                    ErrorCode::Failed,
                ],
            ),
        ];
        for code in ErrorCode::ALL {
            let (expected, _) = table.iter().find(|(_, codes)| codes.contains(&code)).unwrap();
            assert_eq!(FailureKind::from(code), *expected, "{code:?}");
        }
    }

    #[test]
    fn only_an_older_node_has_its_text_read() {
        let cases = [
            ("TooMany", "the response has 9 bytes, above the forwarding limit of 8", FailureCause::ResponseTooLarge),
            ("Unavailable", "tenant acme is suspended; a super user ends that", FailureCause::TenantSuspended),
            ("Unavailable", "namespace acme/orders has its primary in region west", FailureCause::PrimaryElsewhere),
            ("Unavailable", "try again", FailureCause::Other),
        ];
        for (kind, reason, cause) in cases {
            let fields = format!(r#""kind":"{kind}","reason":"{reason}""#);
            let decode = |rest: &str| serde_json::from_str::<AdminFailure>(&format!("{{{fields}{rest}}}")).unwrap();

            let older = decode("");
            assert_eq!(older.cause, cause);
            assert_eq!(serde_json::to_string(&older).unwrap(), format!(r#"{{{fields},"cause":"{cause:?}"}}"#));

            assert_eq!(decode(r#","cause":"LimitReached""#).cause, FailureCause::LimitReached);
            assert_eq!(decode(r#","cause":"Other""#).cause, FailureCause::Other);
            assert_eq!(decode(r#","cause":"OfNewerNode""#).cause, FailureCause::Other);
        }
    }
}
