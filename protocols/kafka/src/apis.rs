//! The supported APIs: their versions, and the fields of their requests for [`crate::layout`].
//!
//! Produce and Fetch end at the last versions that name topics, because an id can differ between regions.

use crate::layout::Field::{self, Array, Data, Fixed, Optional, Since, Struct, Text, Until};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use kafka_protocol::messages::update_features_response::UpdatableFeatureResult;
use kafka_protocol::messages::{ApiKey, ApiVersionsResponse, UpdateFeaturesRequest, UpdateFeaturesResponse};
use std::ops::RangeInclusive;

pub(crate) struct Api {
    pub key: ApiKey,
    pub versions: RangeInclusive<i16>,
    pub fields: &'static [Field],
}

const fn api(key: ApiKey, versions: RangeInclusive<i16>, fields: &'static [Field]) -> Api {
    Api { key, versions, fields }
}

const TEXTS: Field = Array(&Text);
const INTS: Field = Array(&Fixed(4));
const NAMED_DATA: Field = Array(&Struct(&[Text, Data]));
const TOPIC_INDEXES: Field = Array(&Struct(&[Text, INTS]));
/// The acknowledge types, an array of bytes, are checked as data, so that they do not count as items.
const SHARE_ACKS: Field = Array(&Struct(&[Fixed(16), Array(&Struct(&[Fixed(4), Array(&Struct(&[Fixed(16), Data]))]))]));
const CONFIGS: Field = Array(&Struct(&[Text, Text]));
const ACL: &[Field] = &[Fixed(1), Text, Fixed(1), Text, Text, Fixed(2)];

/// An array of topics, each with an array of partitions that have these fields.
macro_rules! by_partition {
    ($($field:expr),*) => { Array(&Struct(&[Text, Array(&Struct(&[$($field),*]))])) };
}

#[rustfmt::skip]
pub(crate) static APIS: &[Api] = &[
    api(ApiKey::Produce, 3..=12, &[Text, Fixed(6), by_partition![Fixed(4), Data]]),
    api(ApiKey::Fetch, 4..=12, &[
        Fixed(17),
        Since(7, &Fixed(8)),
        by_partition![Fixed(4), Since(9, &Fixed(4)), Fixed(8), Since(12, &Fixed(4)), Since(5, &Fixed(8)), Fixed(4)],
        Since(7, &TOPIC_INDEXES),
        Since(11, &Text),
    ]),
    api(ApiKey::ListOffsets, 1..=7, &[Fixed(4), Since(2, &Fixed(1)), by_partition![Fixed(12), Since(4, &Fixed(4))]]),
    api(ApiKey::Metadata, 0..=12, &[
        Array(&Struct(&[Since(10, &Fixed(16)), Text])),
        Since(4, &Fixed(1)),
        Since(8, &Until(10, &Fixed(1))),
        Since(8, &Fixed(1)),
    ]),
    api(ApiKey::DeleteRecords, 0..=2, &[by_partition![Fixed(12)], Fixed(4)]),
    api(ApiKey::OffsetCommit, 2..=9, &[
        Text, Fixed(4), Text, Since(7, &Text), Until(4, &Fixed(8)),
        by_partition![Fixed(12), Since(6, &Fixed(4)), Text],
    ]),
    api(ApiKey::OffsetFetch, 1..=9, &[
        Until(7, &Text), Until(7, &TOPIC_INDEXES),
        Since(8, &Array(&Struct(&[Text, Since(9, &Text), Since(9, &Fixed(4)), TOPIC_INDEXES]))),
        Since(7, &Fixed(1)),
    ]),
    api(ApiKey::FindCoordinator, 0..=4, &[Until(3, &Text), Since(1, &Fixed(1)), Since(4, &TEXTS)]),
    api(ApiKey::JoinGroup, 0..=9, &[
        Text, Fixed(4), Since(1, &Fixed(4)), Text, Since(5, &Text), Text, NAMED_DATA, Since(8, &Text),
    ]),
    api(ApiKey::Heartbeat, 0..=4, &[Text, Fixed(4), Text, Since(3, &Text)]),
    api(ApiKey::LeaveGroup, 0..=5, &[Text, Until(2, &Text), Since(3, &Array(&Struct(&[Text, Text, Since(5, &Text)])))]),
    api(ApiKey::SyncGroup, 0..=5, &[Text, Fixed(4), Text, Since(3, &Text), Since(5, &Text), Since(5, &Text), NAMED_DATA]),
    api(ApiKey::DescribeGroups, 0..=6, &[TEXTS, Since(3, &Fixed(1))]),
    api(ApiKey::ListGroups, 0..=5, &[Since(4, &TEXTS), Since(5, &TEXTS)]),
    api(ApiKey::SaslHandshake, 0..=1, &[Text]),
    api(ApiKey::ApiVersions, 0..=4, &[Since(3, &Text), Since(3, &Text)]),
    api(ApiKey::CreateTopics, 2..=7, &[
        Array(&Struct(&[Text, Fixed(6), Array(&Struct(&[Fixed(4), INTS])), CONFIGS])),
        Fixed(5),
    ]),
    api(ApiKey::DeleteTopics, 1..=6, &[Since(6, &Array(&Struct(&[Text, Fixed(16)]))), Until(5, &TEXTS), Fixed(4)]),
    api(ApiKey::InitProducerId, 0..=5, &[Text, Fixed(4), Since(3, &Fixed(10))]),
    api(ApiKey::AddPartitionsToTxn, 0..=3, &[Text, Fixed(10), TOPIC_INDEXES]),
    api(ApiKey::AddOffsetsToTxn, 0..=4, &[Text, Fixed(10), Text]),
    api(ApiKey::EndTxn, 0..=5, &[Text, Fixed(11)]),
    api(ApiKey::TxnOffsetCommit, 0..=5, &[
        Text, Text, Fixed(10), Since(3, &Fixed(4)), Since(3, &Text), Since(3, &Text),
        by_partition![Fixed(12), Since(2, &Fixed(4)), Text],
    ]),
    api(ApiKey::DescribeProducers, 0..=0, &[TOPIC_INDEXES]),
    api(ApiKey::DescribeTransactions, 0..=0, &[TEXTS]),
    api(ApiKey::ListTransactions, 0..=1, &[TEXTS, Array(&Fixed(8)), Since(1, &Fixed(8))]),
    api(ApiKey::OffsetForLeaderEpoch, 2..=4, &[Since(3, &Fixed(4)), by_partition![Fixed(12)]]),
    api(ApiKey::DescribeAcls, 1..=3, ACL),
    api(ApiKey::CreateAcls, 1..=3, &[Array(&Struct(ACL))]),
    api(ApiKey::DeleteAcls, 1..=3, &[Array(&Struct(ACL))]),
    api(ApiKey::DescribeConfigs, 1..=4, &[Array(&Struct(&[Fixed(1), Text, TEXTS])), Fixed(1), Since(3, &Fixed(1))]),
    api(ApiKey::AlterConfigs, 0..=2, &[Array(&Struct(&[Fixed(1), Text, CONFIGS])), Fixed(1)]),
    api(ApiKey::AlterReplicaLogDirs, 1..=2, &[Array(&Struct(&[Text, TOPIC_INDEXES]))]),
    api(ApiKey::DescribeLogDirs, 1..=4, &[TOPIC_INDEXES]),
    api(ApiKey::SaslAuthenticate, 0..=2, &[Data]),
    api(ApiKey::CreatePartitions, 0..=3, &[Array(&Struct(&[Text, Fixed(4), Array(&Struct(&[INTS]))])), Fixed(5)]),
    api(ApiKey::DeleteGroups, 0..=2, &[TEXTS]),
    api(ApiKey::ElectLeaders, 0..=2, &[Since(1, &Fixed(1)), TOPIC_INDEXES, Fixed(4)]),
    api(ApiKey::IncrementalAlterConfigs, 0..=1, &[
        Array(&Struct(&[Fixed(1), Text, Array(&Struct(&[Text, Fixed(1), Text]))])),
        Fixed(1),
    ]),
    api(ApiKey::AlterPartitionReassignments, 0..=0, &[Fixed(4), by_partition![Fixed(4), INTS]]),
    api(ApiKey::ListPartitionReassignments, 0..=0, &[Fixed(4), TOPIC_INDEXES]),
    api(ApiKey::OffsetDelete, 0..=0, &[Text, by_partition![Fixed(4)]]),
    api(ApiKey::DescribeUserScramCredentials, 0..=0, &[Array(&Struct(&[Text]))]),
    api(ApiKey::AlterUserScramCredentials, 0..=0, &[
        Array(&Struct(&[Text, Fixed(1)])),
        Array(&Struct(&[Text, Fixed(5), Data, Data])),
    ]),
    api(ApiKey::DescribeClientQuotas, 0..=1, &[Array(&Struct(&[Text, Fixed(1), Text])), Fixed(1)]),
    api(ApiKey::AlterClientQuotas, 0..=1, &[Array(&Struct(&[CONFIGS, Array(&Struct(&[Text, Fixed(9)]))])), Fixed(1)]),
    api(ApiKey::DescribeQuorum, 0..=2, &[by_partition![Fixed(4)]]),
    api(ApiKey::UpdateFeatures, 0..=2, &[Fixed(4), Array(&Struct(&[Text, Fixed(3)])), Since(1, &Fixed(1))]),
    api(ApiKey::DescribeCluster, 0..=2, &[Fixed(1), Since(1, &Fixed(1)), Since(2, &Fixed(1))]),
    api(ApiKey::ConsumerGroupHeartbeat, 0..=1, &[
        Text, Text, Fixed(4), Text, Text, Fixed(4), TEXTS, Since(1, &Text), Text, Array(&Struct(&[Fixed(16), INTS])),
    ]),
    api(ApiKey::ConsumerGroupDescribe, 0..=1, &[TEXTS, Fixed(1)]),
    api(ApiKey::ListConfigResources, 0..=1, &[Since(1, &Array(&Fixed(1)))]),
    api(ApiKey::DescribeTopicPartitions, 0..=0, &[Array(&Struct(&[Text])), Fixed(4), Optional(&Struct(&[Text, Fixed(4)]))]),
    api(ApiKey::ShareGroupHeartbeat, 1..=1, &[Text, Text, Fixed(4), Text, TEXTS]),
    api(ApiKey::ShareGroupDescribe, 1..=1, &[TEXTS, Fixed(1)]),
    api(ApiKey::ShareFetch, 1..=2, &[
        Text, Text, Fixed(24), Since(2, &Fixed(2)), SHARE_ACKS, Array(&Struct(&[Fixed(16), INTS])),
    ]),
    api(ApiKey::ShareAcknowledge, 1..=2, &[Text, Text, Fixed(4), Since(2, &Fixed(1)), SHARE_ACKS]),
    api(ApiKey::DescribeShareGroupOffsets, 0..=0, &[Array(&Struct(&[Text, TOPIC_INDEXES]))]),
    api(ApiKey::AlterShareGroupOffsets, 0..=0, &[Text, by_partition![Fixed(12)]]),
    api(ApiKey::DeleteShareGroupOffsets, 0..=0, &[Text, Array(&Struct(&[Text]))]),
];

/// The finalized features and their levels.
const FEATURES: &[(&str, i16)] = &[("group.version", 1), ("share.version", 1), ("transaction.version", 2)];

pub(crate) fn find(key: i16) -> Option<&'static Api> {
    APIS.iter().find(|api| api.key as i16 == key)
}

pub(crate) fn versions() -> ApiVersionsResponse {
    let version = |api: &Api| {
        // Older versions of librdkafka compress only if Produce starts at version 0. Kafka does the same.
        let min = if api.key == ApiKey::Produce { 0 } else { *api.versions.start() };
        ApiVersion::default().with_api_key(api.key as i16).with_min_version(min).with_max_version(*api.versions.end())
    };
    // Older clients reject a minimum version of 0.
    let supported = FEATURES.iter().map(|&(name, level)| {
        SupportedFeatureKey::default().with_name(name.into()).with_min_version(1).with_max_version(level)
    });
    let finalized = FEATURES.iter().map(|&(name, level)| {
        FinalizedFeatureKey::default()
            .with_name(name.into())
            .with_min_version_level(level)
            .with_max_version_level(level)
    });
    ApiVersionsResponse::default()
        .with_api_keys(APIS.iter().map(version).collect())
        .with_supported_features(supported.collect())
        .with_finalized_features_epoch(1)
        .with_finalized_features(finalized.collect())
}

/// The levels are fixed, so only a request for the present ones succeeds.
pub(crate) fn update_features(request: UpdateFeaturesRequest) -> UpdateFeaturesResponse {
    let response = UpdateFeaturesResponse::default();
    let updates = request.feature_updates;
    if let Some(other) = updates.iter().find(|one| !FEATURES.contains(&(one.feature.as_str(), one.max_version_level))) {
        let name = other.feature.as_str();
        let text = format!("feature '{name:.100}' cannot be changed: its level follows the version of Meridian");
        return response.with_error_code(Code::InvalidUpdateVersion.code()).with_error_message(Some(text.into()));
    }
    let results = updates.into_iter().map(|one| UpdatableFeatureResult::default().with_feature(one.feature));
    response.with_error_message(None).with_results(results.collect())
}
