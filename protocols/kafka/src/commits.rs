//! The committed offsets of consumer groups, translated for the namespace's coordinator.

use crate::epochs;
use crate::errors::group_code;
use crate::groups::{item_codes, member};
use crate::scope::{NAME_BYTES_MAX, Scope};
use crate::task::Task;
use api::group::{CommittedOffset, GroupError, GroupOp, GroupReply, Isolation, Member, Partition};
use kafka_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use kafka_protocol::messages::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use kafka_protocol::messages::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest,
    OffsetFetchResponse, TopicName,
};
use std::collections::{BTreeMap, BTreeSet};

const NO_OFFSET: i64 = -1;

/// A name that is too long for a topic is not copied for each of its partitions.
pub(crate) fn partition(topic: &str, index: i32) -> Partition {
    Partition { topic: if topic.len() > NAME_BYTES_MAX { "" } else { topic }.to_owned(), index }
}

pub(crate) fn commit(scope: &Scope, request: OffsetCommitRequest) -> Task<OffsetCommitResponse> {
    let retention_ms = u64::try_from(request.retention_time_ms).unwrap_or(0);
    let offsets = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|one| {
            let metadata = one.committed_metadata.as_deref().unwrap_or("").to_owned();
            let offset = one.committed_offset;
            let leader_epoch = Some(one.committed_leader_epoch);
            (
                partition(&topic.name, one.partition_index),
                CommittedOffset { offset, metadata, leader_epoch, region: None, retention_ms },
            )
        })
    });
    let op = GroupOp::Commit {
        member: member(&request.member_id, request.group_instance_id.as_ref()),
        generation: request.generation_id_or_member_epoch,
        offsets: offsets.collect(),
    };
    let count = op.items();
    scope.group(&request.group_id, op).map(move |outcome| {
        let mut codes = item_codes(&outcome, count).into_iter();
        let topics = request.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().zip(&mut codes).map(|(one, code)| {
                OffsetCommitResponsePartition::default().with_partition_index(one.partition_index).with_error_code(code)
            });
            OffsetCommitResponseTopic::default().with_partitions(partitions.collect()).with_name(topic.name)
        });
        OffsetCommitResponse::default().with_topics(topics.collect())
    })
}

/// Since version 8, a request names several groups.
pub(crate) fn fetch_groups(scope: &Scope, request: OffsetFetchRequest, version: i16) -> Task<OffsetFetchResponse> {
    // Without duplicates, the response is no larger than the namespace's offsets.
    let groups: BTreeMap<_, _> = request.groups.into_iter().map(|group| (group.group_id.clone(), group)).collect();
    let groups = groups.into_iter().map(|(id, group)| {
        // A client without an epoch is no member, and may read.
        let sender =
            group.member_id.filter(|_| group.member_epoch >= 0).map(|id| (member(&id, None), group.member_epoch));
        let topics = group.topics.map(|topics| {
            let topics = topics.into_iter().map(|topic| {
                OffsetFetchRequestTopic::default().with_name(topic.name).with_partition_indexes(topic.partition_indexes)
            });
            topics.collect()
        });
        let one = OffsetFetchRequest::default().with_group_id(id.clone()).with_topics(topics);
        fetch(sender, scope, &one.with_require_stable(request.require_stable), version)
            .map(|found| as_group(found).with_group_id(id))
    });
    Task::all(groups).map(|groups| OffsetFetchResponse::default().with_groups(groups))
}

fn as_group(response: OffsetFetchResponse) -> OffsetFetchResponseGroup {
    let topics = response.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|one| {
            OffsetFetchResponsePartitions::default()
                .with_partition_index(one.partition_index)
                .with_committed_offset(one.committed_offset)
                .with_committed_leader_epoch(one.committed_leader_epoch)
                .with_metadata(one.metadata)
                .with_error_code(one.error_code)
        });
        OffsetFetchResponseTopics::default().with_name(topic.name).with_partitions(partitions.collect())
    });
    OffsetFetchResponseGroup::default().with_error_code(response.error_code).with_topics(topics.collect())
}

pub(crate) fn fetch(
    member: Option<(Member, i32)>,
    scope: &Scope,
    request: &OffsetFetchRequest,
    version: i16,
) -> Task<OffsetFetchResponse> {
    let wanted: Option<BTreeSet<Partition>> = request.topics.as_ref().map(|topics| {
        let named = topics.iter().flat_map(|topic| topic.partition_indexes.iter().map(move |index| (topic, *index)));
        named.map(|(topic, index)| partition(&topic.name, index)).collect()
    });
    let op = GroupOp::FetchOffsets { partitions: wanted.clone().map(Vec::from_iter), member };
    let requires_stable = request.require_stable && !base::seeded::is_active("KafkaUnstableOffsetsFetched");
    let isolation = if requires_stable { Isolation::Stable } else { Isolation::None };
    epochs::translated(scope, scope.group_with(isolation, &request.group_id, op)).map(move |outcome| {
        // Clients expect this error for partitions. If they name none, they get another one that they retry.
        let is_unstable = outcome == Err(GroupError::UnstableOffsets);
        let outcome = if is_unstable && wanted.is_none() { Err(GroupError::Unavailable) } else { outcome };
        let code = group_code(&outcome);
        // Version 1 has no error code for the whole request.
        if code != 0 && version >= 2 && outcome != Err(GroupError::UnstableOffsets) {
            return OffsetFetchResponse::default().with_error_code(code);
        }
        let none = CommittedOffset { offset: NO_OFFSET, ..CommittedOffset::default() };
        let mut offsets: BTreeMap<_, _> = wanted.into_iter().flatten().map(|one| (one, none.clone())).collect();
        if let Ok(GroupReply::Offsets(found)) = outcome {
            offsets.extend(found);
        }
        let mut topics: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for (Partition { topic, index }, CommittedOffset { offset, metadata, leader_epoch, .. }) in offsets {
            let one = OffsetFetchResponsePartition::default().with_partition_index(index).with_error_code(code);
            let one = one.with_committed_leader_epoch(leader_epoch.unwrap_or(-1));
            topics
                .entry(topic)
                .or_default()
                .push(one.with_committed_offset(offset).with_metadata(Some(metadata.into())));
        }
        let topics = topics.into_iter().map(|(name, partitions)| {
            OffsetFetchResponseTopic::default().with_name(TopicName(name.into())).with_partitions(partitions)
        });
        OffsetFetchResponse::default().with_topics(topics.collect())
    })
}

pub(crate) fn delete(scope: &Scope, request: OffsetDeleteRequest) -> Task<OffsetDeleteResponse> {
    let named = request.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |one| (topic, one)));
    let op = GroupOp::DeleteOffsets(named.map(|(topic, one)| partition(&topic.name, one.partition_index)).collect());
    let count = op.items();
    scope.group(&request.group_id, op).map(move |outcome| {
        let mut codes = item_codes(&outcome, count).into_iter();
        let topics = request.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().zip(&mut codes).map(|(one, code)| {
                OffsetDeleteResponsePartition::default().with_partition_index(one.partition_index).with_error_code(code)
            });
            OffsetDeleteResponseTopic::default().with_partitions(partitions.collect()).with_name(topic.name)
        });
        OffsetDeleteResponse::default().with_error_code(group_code(&outcome)).with_topics(topics.collect())
    })
}
