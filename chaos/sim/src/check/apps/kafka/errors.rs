//! No client gets an error that would stop a real one.

use super::evidence::Evidence;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::ApiKey;

pub(super) fn check_retriable(evidence: &Evidence<'_>) -> Vec<String> {
    let fatal = evidence.history.errors.iter().filter(|error| !is_retried(error.api, error.code));
    fatal.map(|error| format!("real clients do not recover from {error:?}")).collect()
}

/// For some requests, clients know only a few of the errors that the protocol calls retriable.
fn is_retried(api: ApiKey, code: Code) -> bool {
    let is_of_coordinator =
        matches!(code, Code::NotCoordinator | Code::CoordinatorNotAvailable | Code::CoordinatorLoadInProgress);
    match api {
        ApiKey::JoinGroup
        | ApiKey::SyncGroup
        | ApiKey::Heartbeat
        | ApiKey::ConsumerGroupHeartbeat
        | ApiKey::ShareGroupHeartbeat => is_of_coordinator,
        ApiKey::OffsetFetch => is_of_coordinator || code == Code::UnstableOffsetCommit,
        ApiKey::Fetch => matches!(
            code,
            Code::NotLeaderOrFollower
                | Code::KafkaStorageError
                | Code::UnknownTopicOrPartition
                | Code::FetchSessionIdNotFound
                | Code::InvalidFetchSessionEpoch
        ),
        _ => code.is_retriable() && code != Code::CorruptMessage,
    }
}
