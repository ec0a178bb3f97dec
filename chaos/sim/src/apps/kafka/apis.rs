//! The requests that the clients send: their versions, and where their responses have error codes.

use kafka_protocol::messages::{self, ApiKey};
use kafka_protocol::protocol::{Request, StrBytes};
use std::fmt::Debug;

/// Selects the version of each request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Release {
    /// No leader epochs, fetch sessions or static members.
    Old,
    /// Adds partitions to a transaction explicitly, and keeps its producer epoch.
    Recent,
    Newest,
}

pub(super) trait Api: Request<Response: Debug> + Debug {
    const API: ApiKey;

    fn version(release: Release) -> i16;

    /// The first error code in the response, or 0. The partitions of fetches and of Metadata are left to the caller.
    fn error_code(response: &Self::Response) -> i16;
}

/// Any of the codec's string types.
pub(super) fn text<T: From<StrBytes>>(text: &str) -> T {
    StrBytes::from(text.to_owned()).into()
}

/// Returns from the function with the first error code at a path, whose inner fields are arrays.
macro_rules! return_error_at {
    ($value:ident, $code:ident) => {
        if $value.$code != 0 {
            return $value.$code;
        }
    };
    ($value:ident, $array:ident . $($rest:ident).+) => {
        for item in &$value.$array {
            return_error_at!(item, $($rest).+);
        }
    };
}

/// Each row has the key, the request, its version in each [`Release`], and the paths of its error codes.
macro_rules! apis {
    ($($key:ident $request:ident $versions:tt $($($field:ident).+),+;)*) => {$(
        impl Api for messages::$request {
            const API: ApiKey = ApiKey::$key;

            fn version(release: Release) -> i16 {
                $versions[release as usize]
            }

            fn error_code(response: &Self::Response) -> i16 {
                $(return_error_at!(response, $($field).+);)+
                0
            }
        }
    )*};
}

apis! {
    ApiVersions ApiVersionsRequest [0, 3, 4] error_code;
    SaslHandshake SaslHandshakeRequest [1, 1, 1] error_code;
    SaslAuthenticate SaslAuthenticateRequest [0, 1, 2] error_code;
    Metadata MetadataRequest [4, 12, 12] error_code;
    FindCoordinator FindCoordinatorRequest [1, 2, 4] error_code, coordinators.error_code;

    Produce ProduceRequest [3, 9, 12] responses.partition_responses.error_code;
    Fetch FetchRequest [5, 11, 12] error_code;
    ListOffsets ListOffsetsRequest [2, 5, 7] topics.partitions.error_code;
    OffsetForLeaderEpoch OffsetForLeaderEpochRequest [2, 2, 4] topics.partitions.error_code;

    InitProducerId InitProducerIdRequest [0, 4, 5] error_code;
    AddPartitionsToTxn AddPartitionsToTxnRequest [0, 3, 3] results_by_topic_v3_and_below.results_by_partition.partition_error_code;
    AddOffsetsToTxn AddOffsetsToTxnRequest [0, 3, 4] error_code;
    TxnOffsetCommit TxnOffsetCommitRequest [0, 3, 5] topics.partitions.error_code;
    EndTxn EndTxnRequest [0, 3, 5] error_code;

    JoinGroup JoinGroupRequest [2, 5, 9] error_code;
    SyncGroup SyncGroupRequest [1, 3, 5] error_code;
    Heartbeat HeartbeatRequest [1, 3, 4] error_code;
    LeaveGroup LeaveGroupRequest [1, 3, 5] error_code, members.error_code;
    ConsumerGroupHeartbeat ConsumerGroupHeartbeatRequest [1, 1, 1] error_code;
    OffsetCommit OffsetCommitRequest [3, 8, 9] topics.partitions.error_code;
    OffsetFetch OffsetFetchRequest [1, 7, 9] error_code, topics.partitions.error_code, groups.error_code, groups.topics.partitions.error_code;

    ShareGroupHeartbeat ShareGroupHeartbeatRequest [1, 1, 1] error_code;
    ShareFetch ShareFetchRequest [1, 1, 1] error_code;
    ShareAcknowledge ShareAcknowledgeRequest [1, 1, 1] error_code;
    ShareGroupDescribe ShareGroupDescribeRequest [1, 1, 1] groups.error_code;
    DescribeShareGroupOffsets DescribeShareGroupOffsetsRequest [0, 0, 0] groups.error_code, groups.topics.partitions.error_code;
    AlterShareGroupOffsets AlterShareGroupOffsetsRequest [0, 0, 0] error_code, responses.partitions.error_code;
    DeleteShareGroupOffsets DeleteShareGroupOffsetsRequest [0, 0, 0] error_code, responses.error_code;

    CreateTopics CreateTopicsRequest [2, 4, 7] topics.error_code;
    CreatePartitions CreatePartitionsRequest [0, 2, 3] results.error_code;
    DeleteTopics DeleteTopicsRequest [1, 4, 5] responses.error_code;
    DeleteRecords DeleteRecordsRequest [0, 1, 2] topics.partitions.error_code;
    DescribeTopicPartitions DescribeTopicPartitionsRequest [0, 0, 0] topics.error_code;
    DescribeConfigs DescribeConfigsRequest [1, 2, 4] results.error_code;
    IncrementalAlterConfigs IncrementalAlterConfigsRequest [0, 1, 1] responses.error_code;
    DescribeGroups DescribeGroupsRequest [1, 4, 5] groups.error_code;
    ConsumerGroupDescribe ConsumerGroupDescribeRequest [0, 0, 1] groups.error_code;
    ListGroups ListGroupsRequest [1, 4, 5] error_code;
    DeleteGroups DeleteGroupsRequest [0, 1, 2] results.error_code;
    OffsetDelete OffsetDeleteRequest [0, 0, 0] error_code, topics.partitions.error_code;
    DescribeTransactions DescribeTransactionsRequest [0, 0, 0] transaction_states.error_code;
    ListTransactions ListTransactionsRequest [0, 0, 1] error_code;
    DescribeProducers DescribeProducersRequest [0, 0, 0] topics.partitions.error_code;
}
