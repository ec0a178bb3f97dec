//! Pulsar's error codes.

use api::event::{ErrorCode, Limit};
use wire::pulsar::ServerError;

/// Maps an error code to Pulsar's.
pub(crate) fn server_error(code: ErrorCode) -> ServerError {
    match code {
        ErrorCode::NotReady
        | ErrorCode::NodeUnavailable
        | ErrorCode::NotOwned
        | ErrorCode::LookupThrottled
        | ErrorCode::StorageSlow => ServerError::ServiceNotReady,
        ErrorCode::Storage | ErrorCode::NotEnoughReplicas => ServerError::PersistenceError,
        ErrorCode::NotAllowed
        | ErrorCode::OutOfOrderSequence
        | ErrorCode::TooLarge
        | ErrorCode::InvalidTimestamp
        | ErrorCode::LimitReached(Limit::MessageSize | Limit::Subscriptions) => ServerError::NotAllowedError,
        ErrorCode::Invalid => ServerError::MetadataError,
        ErrorCode::InvalidName => ServerError::InvalidTopicName,
        ErrorCode::Checksum => ServerError::ChecksumError,
        ErrorCode::Unauthenticated => ServerError::AuthenticationError,
        ErrorCode::Unauthorized => ServerError::AuthorizationError,
        ErrorCode::TopicNotFound => ServerError::TopicNotFound,
        ErrorCode::SubscriptionNotFound => ServerError::SubscriptionNotFound,
        ErrorCode::ConsumerNotFound => ServerError::ConsumerNotFound,
        ErrorCode::ProducerBusy | ErrorCode::LimitReached(Limit::Producers) => ServerError::ProducerBusy,
        ErrorCode::ProducerFenced => ServerError::ProducerFenced,
        ErrorCode::BacklogQuotaHold => ServerError::ProducerBlockedQuotaExceededError,
        ErrorCode::BacklogQuotaExceeded => ServerError::ProducerBlockedQuotaExceededException,
        ErrorCode::ConsumerBusy | ErrorCode::LimitReached(Limit::Consumers) => ServerError::ConsumerBusy,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_error_has_its_pulsar_code() {
        let table: &[(ServerError, &[ErrorCode])] = &[
            (
                ServerError::ServiceNotReady,
                &[
                    ErrorCode::NotReady,
                    ErrorCode::NodeUnavailable,
                    ErrorCode::NotOwned,
                    ErrorCode::LookupThrottled,
                    ErrorCode::StorageSlow,
                ],
            ),
            (ServerError::PersistenceError, &[ErrorCode::Storage, ErrorCode::NotEnoughReplicas]),
            (
                ServerError::NotAllowedError,
                &[
                    ErrorCode::NotAllowed,
                    ErrorCode::OutOfOrderSequence,
                    ErrorCode::TooLarge,
                    ErrorCode::InvalidTimestamp,
                    ErrorCode::LimitReached(Limit::MessageSize),
                    ErrorCode::LimitReached(Limit::Subscriptions),
                ],
            ),
            (ServerError::MetadataError, &[ErrorCode::Invalid]),
            (ServerError::InvalidTopicName, &[ErrorCode::InvalidName]),
            (ServerError::ChecksumError, &[ErrorCode::Checksum]),
            (ServerError::AuthenticationError, &[ErrorCode::Unauthenticated]),
            (ServerError::AuthorizationError, &[ErrorCode::Unauthorized]),
            (ServerError::TopicNotFound, &[ErrorCode::TopicNotFound]),
            (ServerError::SubscriptionNotFound, &[ErrorCode::SubscriptionNotFound]),
            (ServerError::ConsumerNotFound, &[ErrorCode::ConsumerNotFound]),
            (ServerError::ProducerBusy, &[ErrorCode::ProducerBusy, ErrorCode::LimitReached(Limit::Producers)]),
            (ServerError::ProducerFenced, &[ErrorCode::ProducerFenced]),
            (ServerError::ProducerBlockedQuotaExceededError, &[ErrorCode::BacklogQuotaHold]),
            (ServerError::ProducerBlockedQuotaExceededException, &[ErrorCode::BacklogQuotaExceeded]),
            (ServerError::ConsumerBusy, &[ErrorCode::ConsumerBusy, ErrorCode::LimitReached(Limit::Consumers)]),
            (ServerError::ConsumerAssignError, &[ErrorCode::HashRangeConflict]),
            (ServerError::TopicTerminatedError, &[ErrorCode::Terminated]),
            (ServerError::TooManyRequests, &[ErrorCode::TooMany]),
            (ServerError::IncompatibleSchema, &[ErrorCode::IncompatibleSchema]),
            (ServerError::TransactionCoordinatorNotFound, &[ErrorCode::CoordinatorNotFound]),
            (ServerError::TransactionNotFound, &[ErrorCode::TxnNotFound]),
            (ServerError::InvalidTxnStatus, &[ErrorCode::InvalidTxnStatus]),
            (ServerError::TransactionConflict, &[ErrorCode::TxnConflict]),
            (ServerError::UnknownError, &[ErrorCode::Failed]),
        ];
        for code in ErrorCode::ALL {
            let (expected, _) = table.iter().find(|(_, codes)| codes.contains(&code)).unwrap();
            assert_eq!(server_error(code), *expected, "{code:?}");
        }
    }
}
