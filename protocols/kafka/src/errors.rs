//! Kafka's error codes for the errors of the broker, the group coordinator and the admin API.

use api::admin_command::FailureCause;
use api::event::{BrokerError, ErrorCode, Limit};
use api::group::GroupError;
use entry::EntryError;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::protocol::StrBytes;

/// Messages are for people. A string in a response of an old version has at most 32 KiB.
const MESSAGE_BYTES_MAX: usize = 2_000;

/// An error code with its message. Only some responses have a field for the message.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Error {
    pub kind: Code,
    pub text: String,
    pub origin: Origin,
}

/// The internal error behind a code. Several of them share a code, and some requests treat them differently.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Origin {
    Protocol,
    Broker(ErrorCode),
    Admin(FailureCause),
}

impl Error {
    pub(crate) fn new(kind: Code, text: impl Into<String>) -> Self {
        Self { kind, text: text.into(), origin: Origin::Protocol }
    }

    pub(crate) fn code(&self) -> i16 {
        self.kind.code()
    }
}

/// The error code and message fields of a response.
pub(crate) fn fields<T>(result: &Result<T, Error>) -> (i16, Option<StrBytes>) {
    let Err(Error { kind, text, .. }) = result else { return (0, None) };
    (kind.code(), Some(text[..text.floor_char_boundary(MESSAGE_BYTES_MAX)].to_owned().into()))
}

impl From<BrokerError> for Error {
    fn from((code, text): BrokerError) -> Self {
        let kind = match code {
            // Clients refresh their metadata, back off and retry.
            ErrorCode::NotReady
            | ErrorCode::NodeUnavailable
            | ErrorCode::ProducerBusy
            | ErrorCode::TooMany
            | ErrorCode::NotOwned
            | ErrorCode::LookupThrottled
            | ErrorCode::StorageSlow
            | ErrorCode::LimitReached(Limit::Producers) => Code::NotLeaderOrFollower,
            ErrorCode::Storage | ErrorCode::BacklogQuotaHold | ErrorCode::Failed => Code::KafkaStorageError,
            ErrorCode::TopicNotFound => Code::UnknownTopicOrPartition,
            ErrorCode::InvalidName => Code::InvalidTopicException,
            ErrorCode::Unauthenticated | ErrorCode::Unauthorized => Code::TopicAuthorizationFailed,
            ErrorCode::Checksum => Code::CorruptMessage,
            ErrorCode::Invalid => Code::InvalidRecord,
            ErrorCode::InvalidTimestamp => Code::InvalidTimestamp,
            ErrorCode::NotEnoughReplicas => Code::NotEnoughReplicas,
            ErrorCode::TooLarge => Code::MessageTooLarge,
            ErrorCode::OutOfOrderSequence => Code::OutOfOrderSequenceNumber,
            ErrorCode::ProducerFenced => Code::InvalidProducerEpoch,
            ErrorCode::NotAllowed
            | ErrorCode::SubscriptionNotFound
            | ErrorCode::ConsumerNotFound
            | ErrorCode::BacklogQuotaExceeded
            | ErrorCode::ConsumerBusy
            | ErrorCode::HashRangeConflict
            | ErrorCode::Terminated
            | ErrorCode::IncompatibleSchema
            | ErrorCode::CoordinatorNotFound
            | ErrorCode::TxnNotFound
            | ErrorCode::InvalidTxnStatus
            | ErrorCode::TxnConflict
            | ErrorCode::LimitReached(Limit::MessageSize | Limit::Subscriptions | Limit::Consumers) => {
                Code::PolicyViolation
            }
        };
        Self { kind, text, origin: Origin::Broker(code) }
    }
}

/// Java's client never retries after `SaslAuthenticationFailed`, not even with another broker. So only wrong credentials get it.
pub(crate) fn of_login((code, text): BrokerError) -> Error {
    let is_final = matches!(code, ErrorCode::Unauthenticated | ErrorCode::Unauthorized);
    Error::new(if is_final { Code::SaslAuthenticationFailed } else { Code::BrokerNotAvailable }, text)
}

/// The error of a transaction coordinator. Older versions of each request lack `PRODUCER_FENCED`.
pub(crate) fn of_txn_coordinator((code, text): BrokerError, knows_fenced: bool) -> Error {
    let kind = match code {
        ErrorCode::ProducerFenced if knows_fenced => Code::ProducerFenced,
        ErrorCode::ProducerFenced => Code::InvalidProducerEpoch,
        ErrorCode::TxnNotFound => Code::InvalidProducerIdMapping,
        ErrorCode::InvalidTxnStatus => Code::InvalidTxnState,
        ErrorCode::Unauthorized => Code::TransactionalIdAuthorizationFailed,
        ErrorCode::Invalid => Code::InvalidRequest,
        ErrorCode::NotAllowed
        | ErrorCode::BacklogQuotaExceeded
        | ErrorCode::LimitReached(Limit::MessageSize | Limit::Subscriptions) => Code::PolicyViolation,
        ErrorCode::CoordinatorNotFound => Code::NotCoordinator,
        ErrorCode::NotReady
        | ErrorCode::NodeUnavailable
        | ErrorCode::Storage
        | ErrorCode::InvalidName
        | ErrorCode::Checksum
        | ErrorCode::Unauthenticated
        | ErrorCode::TopicNotFound
        | ErrorCode::SubscriptionNotFound
        | ErrorCode::ConsumerNotFound
        | ErrorCode::ProducerBusy
        | ErrorCode::BacklogQuotaHold
        | ErrorCode::ConsumerBusy
        | ErrorCode::HashRangeConflict
        | ErrorCode::Terminated
        | ErrorCode::TooMany
        | ErrorCode::IncompatibleSchema
        | ErrorCode::TxnConflict
        | ErrorCode::OutOfOrderSequence
        | ErrorCode::TooLarge
        | ErrorCode::InvalidTimestamp
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::Failed
        | ErrorCode::NotOwned
        | ErrorCode::LookupThrottled
        | ErrorCode::StorageSlow
        | ErrorCode::LimitReached(Limit::Producers | Limit::Consumers) => Code::CoordinatorLoadInProgress,
    };
    Error { kind, text, origin: Origin::Broker(code) }
}

impl From<EntryError> for Error {
    fn from(error: EntryError) -> Self {
        let kind = match error {
            _ if error.is_over_limit() => Code::MessageTooLarge,
            EntryError::Malformed(_) => Code::CorruptMessage,
            EntryError::UnsupportedMagic(_) => Code::UnsupportedForMessageFormat,
            _ => Code::InvalidRecord,
        };
        Self::new(kind, error.to_string())
    }
}

pub(crate) fn of_share_group(error: GroupError) -> Error {
    let text = match error {
        GroupError::NotFound => "no share group has this name; a consumer group may have it",
        GroupError::NotEmpty => "the share group has members; stop them first",
        GroupError::Full => {
            "a share group has at most 1,000 members and 1,000 topics, a member 10,000 partitions, and a namespace 8 MiB of them, \
             within the quotas of its tenant"
        }
        GroupError::GroupUnauthorized => "the role needs consume on the namespace, or a place in the group's role list",
        GroupError::TopicUnauthorized => "the role needs consume on every topic of the share group",
        _ => "",
    };
    let kind = Code::try_from_code(group_code::<()>(&Err(error))).unwrap_or(Code::UnknownServerError);
    Error::new(kind, if text.is_empty() { kind.to_string() } else { text.to_owned() })
}

/// The error for a status of the admin API. `invalid` is the code for a request that it refuses.
pub(crate) fn of_status(status: u16, cause: FailureCause, invalid: Code, text: String) -> Error {
    let kind = match status {
        401 | 403 => Code::TopicAuthorizationFailed,
        404 => Code::UnknownTopicOrPartition,
        429 | 500.. => Code::RequestTimedOut,
        _ => invalid,
    };
    Error { kind, text, origin: Origin::Admin(cause) }
}

pub(crate) fn group_code<T>(result: &Result<T, GroupError>) -> i16 {
    let Err(error) = result else { return 0 };
    let kind = match error {
        GroupError::NotCoordinator => Code::NotCoordinator,
        GroupError::Unavailable => Code::CoordinatorNotAvailable,
        GroupError::GroupUnauthorized => Code::GroupAuthorizationFailed,
        GroupError::TopicUnauthorized => Code::TopicAuthorizationFailed,
        GroupError::UnknownPartition => Code::UnknownTopicOrPartition,
        GroupError::InvalidGroupId => Code::InvalidGroupId,
        GroupError::InvalidSessionTimeout => Code::InvalidSessionTimeout,
        GroupError::InconsistentProtocol => Code::InconsistentGroupProtocol,
        GroupError::MemberIdRequired(_) => Code::MemberIdRequired,
        GroupError::UnknownMember => Code::UnknownMemberId,
        GroupError::FencedInstance => Code::FencedInstanceId,
        GroupError::UnreleasedInstance => Code::UnreleasedInstanceId,
        GroupError::FencedEpoch => Code::FencedMemberEpoch,
        GroupError::StaleEpoch => Code::StaleMemberEpoch,
        GroupError::IllegalGeneration => Code::IllegalGeneration,
        GroupError::RebalanceInProgress => Code::RebalanceInProgress,
        GroupError::Full => Code::GroupMaxSizeReached,
        GroupError::MetadataTooLarge => Code::OffsetMetadataTooLarge,
        GroupError::FencedProducer => Code::InvalidProducerEpoch,
        GroupError::UnstableOffsets => Code::UnstableOffsetCommit,
        GroupError::NotEmpty => Code::NonEmptyGroup,
        GroupError::NotFound => Code::GroupIdNotFound,
        GroupError::Subscribed => Code::GroupSubscribedToTopic,
    };
    kind.code()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_error_has_its_kafka_code() {
        let table: &[(Code, &[ErrorCode])] = &[
            (
                Code::NotLeaderOrFollower,
                &[
                    ErrorCode::NotReady,
                    ErrorCode::NodeUnavailable,
                    ErrorCode::ProducerBusy,
                    ErrorCode::TooMany,
                    ErrorCode::NotOwned,
                    ErrorCode::LookupThrottled,
                    ErrorCode::StorageSlow,
                    ErrorCode::LimitReached(Limit::Producers),
                ],
            ),
            (Code::KafkaStorageError, &[ErrorCode::Storage, ErrorCode::BacklogQuotaHold, ErrorCode::Failed]),
            (Code::UnknownTopicOrPartition, &[ErrorCode::TopicNotFound]),
            (Code::InvalidTopicException, &[ErrorCode::InvalidName]),
            (Code::TopicAuthorizationFailed, &[ErrorCode::Unauthenticated, ErrorCode::Unauthorized]),
            (Code::CorruptMessage, &[ErrorCode::Checksum]),
            (Code::InvalidRecord, &[ErrorCode::Invalid]),
            (Code::InvalidTimestamp, &[ErrorCode::InvalidTimestamp]),
            (Code::NotEnoughReplicas, &[ErrorCode::NotEnoughReplicas]),
            (Code::MessageTooLarge, &[ErrorCode::TooLarge]),
            (Code::OutOfOrderSequenceNumber, &[ErrorCode::OutOfOrderSequence]),
            (Code::InvalidProducerEpoch, &[ErrorCode::ProducerFenced]),
            (
                Code::PolicyViolation,
                &[
                    ErrorCode::NotAllowed,
                    ErrorCode::SubscriptionNotFound,
                    ErrorCode::ConsumerNotFound,
                    ErrorCode::BacklogQuotaExceeded,
                    ErrorCode::ConsumerBusy,
                    ErrorCode::HashRangeConflict,
                    ErrorCode::Terminated,
                    ErrorCode::IncompatibleSchema,
                    ErrorCode::CoordinatorNotFound,
                    ErrorCode::TxnNotFound,
                    ErrorCode::InvalidTxnStatus,
                    ErrorCode::TxnConflict,
                    ErrorCode::LimitReached(Limit::MessageSize),
                    ErrorCode::LimitReached(Limit::Subscriptions),
                    ErrorCode::LimitReached(Limit::Consumers),
                ],
            ),
        ];
        for code in ErrorCode::ALL {
            let (expected, _) = table.iter().find(|(_, codes)| codes.contains(&code)).unwrap();
            assert_eq!(Error::from((code, String::new())).kind, *expected, "{code:?}");
        }
    }

    #[test]
    fn each_error_of_a_transaction_coordinator_has_its_kafka_code() {
        let table: &[(Code, &[ErrorCode])] = &[
            (Code::InvalidProducerEpoch, &[ErrorCode::ProducerFenced]),
            (Code::InvalidProducerIdMapping, &[ErrorCode::TxnNotFound]),
            (Code::InvalidTxnState, &[ErrorCode::InvalidTxnStatus]),
            (Code::TransactionalIdAuthorizationFailed, &[ErrorCode::Unauthorized]),
            (Code::InvalidRequest, &[ErrorCode::Invalid]),
            (
                Code::PolicyViolation,
                &[
                    ErrorCode::NotAllowed,
                    ErrorCode::BacklogQuotaExceeded,
                    ErrorCode::LimitReached(Limit::MessageSize),
                    ErrorCode::LimitReached(Limit::Subscriptions),
                ],
            ),
            (Code::NotCoordinator, &[ErrorCode::CoordinatorNotFound]),
            (
                Code::CoordinatorLoadInProgress,
                &[
                    ErrorCode::NotReady,
                    ErrorCode::NodeUnavailable,
                    ErrorCode::Storage,
                    ErrorCode::InvalidName,
                    ErrorCode::Checksum,
                    ErrorCode::Unauthenticated,
                    ErrorCode::TopicNotFound,
                    ErrorCode::SubscriptionNotFound,
                    ErrorCode::ConsumerNotFound,
                    ErrorCode::ProducerBusy,
                    ErrorCode::BacklogQuotaHold,
                    ErrorCode::ConsumerBusy,
                    ErrorCode::HashRangeConflict,
                    ErrorCode::Terminated,
                    ErrorCode::TooMany,
                    ErrorCode::IncompatibleSchema,
                    ErrorCode::TxnConflict,
                    ErrorCode::OutOfOrderSequence,
                    ErrorCode::TooLarge,
                    ErrorCode::InvalidTimestamp,
                    ErrorCode::NotEnoughReplicas,
                    ErrorCode::Failed,
                    ErrorCode::NotOwned,
                    ErrorCode::LookupThrottled,
                    ErrorCode::StorageSlow,
                    ErrorCode::LimitReached(Limit::Producers),
                    ErrorCode::LimitReached(Limit::Consumers),
                ],
            ),
        ];
        for code in ErrorCode::ALL {
            let (expected, _) = table.iter().find(|(_, codes)| codes.contains(&code)).unwrap();
            assert_eq!(of_txn_coordinator((code, String::new()), false).kind, *expected, "{code:?}");
        }
    }
}
