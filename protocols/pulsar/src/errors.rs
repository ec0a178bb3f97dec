//! Pulsar's error codes.

use api::event::ErrorCode;
use wire::pulsar::ServerError;

/// Maps an error code to Pulsar's.
pub(crate) fn server_error(code: ErrorCode) -> ServerError {
    match code {
        ErrorCode::NotReady | ErrorCode::NodeUnavailable => ServerError::ServiceNotReady,
        ErrorCode::Storage | ErrorCode::NotEnoughReplicas => ServerError::PersistenceError,
        ErrorCode::NotAllowed | ErrorCode::OutOfOrderSequence | ErrorCode::InvalidTimestamp | ErrorCode::TooLarge => {
            ServerError::NotAllowedError
        }
        ErrorCode::Invalid => ServerError::MetadataError,
        ErrorCode::InvalidName => ServerError::InvalidTopicName,
        ErrorCode::Checksum => ServerError::ChecksumError,
        ErrorCode::Unauthenticated => ServerError::AuthenticationError,
        ErrorCode::Unauthorized => ServerError::AuthorizationError,
        ErrorCode::TopicNotFound => ServerError::TopicNotFound,
        ErrorCode::SubscriptionNotFound => ServerError::SubscriptionNotFound,
        ErrorCode::ConsumerNotFound => ServerError::ConsumerNotFound,
        ErrorCode::ProducerBusy => ServerError::ProducerBusy,
        ErrorCode::ProducerFenced => ServerError::ProducerFenced,
        ErrorCode::BacklogQuotaHold => ServerError::ProducerBlockedQuotaExceededError,
        ErrorCode::BacklogQuotaExceeded => ServerError::ProducerBlockedQuotaExceededException,
        ErrorCode::ConsumerBusy => ServerError::ConsumerBusy,
        ErrorCode::HashRangeConflict => ServerError::ConsumerAssignError,
        ErrorCode::Terminated => ServerError::TopicTerminatedError,
        ErrorCode::TooMany => ServerError::TooManyRequests,
        ErrorCode::IncompatibleSchema => ServerError::IncompatibleSchema,
        ErrorCode::CoordinatorNotFound => ServerError::TransactionCoordinatorNotFound,
        ErrorCode::TxnNotFound => ServerError::TransactionNotFound,
        ErrorCode::InvalidTxnStatus => ServerError::InvalidTxnStatus,
        ErrorCode::TxnConflict => ServerError::TransactionConflict,
        ErrorCode::Failed => ServerError::UnknownError,
    }
}
