//! The requests that the client sends, each in one version that Kafka supports from 2.5 on, except [`TopicIds`].

use kafka_protocol::messages::{self, ApiKey};
use kafka_protocol::protocol::{Decodable, Encodable};

pub(crate) trait Api: Sync {
    const KEY: ApiKey;
    const VERSION: i16;
    /// Of the response after its correlation id; see [`crate::layout`].
    const LAYOUT: &'static str;
    type Response: Decodable + Send;

    fn body(&self) -> &impl Encodable;

    /// The error code that fails the whole request, or 0.
    fn error_code(response: &Self::Response) -> i16;
}

macro_rules! apis {
    ($($key:ident $version:literal $request:ident $response:ident $layout:literal |$it:pat_param| $codes:expr;)*) => {$(
        impl Api for messages::$request {
            const KEY: ApiKey = ApiKey::$key;
            const VERSION: i16 = $version;
            const LAYOUT: &'static str = $layout;
            type Response = messages::$response;

            fn body(&self) -> &impl Encodable {
                self
            }

            fn error_code($it: &Self::Response) -> i16 {
                IntoIterator::into_iter($codes).find(|code: &i16| *code != 0).unwrap_or(0)
            }
        }
    )*};
}

apis! {
    ApiVersions 0 ApiVersionsRequest ApiVersionsResponse "2[222]" |it| [it.error_code];
    SaslHandshake 1 SaslHandshakeRequest SaslHandshakeResponse "2[s]" |it| [it.error_code];
    SaslAuthenticate 1 SaslAuthenticateRequest SaslAuthenticateResponse "2sb8" |it| [it.error_code];
    Metadata 4 MetadataRequest MetadataResponse "4[4s4s]s4[2s1[244ii]]" |_| [];
    DescribeConfigs 2 DescribeConfigsRequest DescribeConfigsResponse "4[2s1s[ss111[ss1]]]"
        |it| it.results.iter().map(|one| one.error_code);
    ListOffsets 2 ListOffsetsRequest ListOffsetsResponse "4[s[4288]]" |_| [];
    Fetch 11 FetchRequest FetchResponse "424[s[42888[88]4b]]" |it| [it.error_code];
    FindCoordinator 1 FindCoordinatorRequest FindCoordinatorResponse "42s4s4" |it| [it.error_code];
    ListGroups 2 ListGroupsRequest ListGroupsResponse "42[ss]" |it| [it.error_code];
    OffsetFetch 7 OffsetFetchRequest OffsetFetchResponse "t4[s[484s2t]t]2t"
        |it| it.topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.error_code).chain([it.error_code]);
    InitProducerId 1 InitProducerIdRequest InitProducerIdResponse "4282" |it| [it.error_code];
    AddPartitionsToTxn 1 AddPartitionsToTxnRequest AddPartitionsToTxnResponse "4[s[42]]"
        |it| it.results_by_topic_v3_and_below.iter().flat_map(|topic| &topic.results_by_partition).map(|one| one.partition_error_code);
    Produce 7 ProduceRequest ProduceResponse "[s[42888]]4"
        |it| it.responses.iter().flat_map(|topic| &topic.partition_responses).map(|one| one.error_code);
    AddOffsetsToTxn 1 AddOffsetsToTxnRequest AddOffsetsToTxnResponse "42" |it| [it.error_code];
    TxnOffsetCommit 2 TxnOffsetCommitRequest TxnOffsetCommitResponse "4[s[42]]"
        |it| it.topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.error_code);
    EndTxn 1 EndTxnRequest EndTxnResponse "42" |it| [it.error_code];
}

/// The first version of Metadata with topic IDs.
pub(crate) struct TopicIds(pub(crate) messages::MetadataRequest);

impl Api for TopicIds {
    const KEY: ApiKey = ApiKey::Metadata;
    const VERSION: i16 = 10;
    const LAYOUT: &'static str = "t4[4s4st]s4[2s881[2444iiit]4t]4t";
    type Response = messages::MetadataResponse;

    fn body(&self) -> &impl Encodable {
        &self.0
    }

    fn error_code(response: &Self::Response) -> i16 {
        response.topics.iter().map(|topic| topic.error_code).find(|code| *code != 0).unwrap_or(0)
    }
}

/// A text as any of the protocol's string types.
pub(crate) fn name<T: From<kafka_protocol::protocol::StrBytes>>(text: &str) -> T {
    T::from(text.to_owned().into())
}
