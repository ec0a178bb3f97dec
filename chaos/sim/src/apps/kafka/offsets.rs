//! Commits and fetches a group's offsets in [`EVENTS`].

use super::apis::{Release, text};
use super::client::{Client, Route};
use super::context::EVENTS;
use super::records::Position;
use crate::apps::connection::Failure;
use crate::history::apps::kafka::{CommitNumber, FetchedOffset, Partition};
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::{OffsetCommitRequest, OffsetFetchRequest};
use kafka_protocol::protocol::StrBytes;

/// An offset to commit.
pub(super) struct NewOffset {
    pub(super) index: i32,
    pub(super) position: Position,
    pub(super) number: CommitNumber,
}

/// A fetched offset, with its leader epoch.
pub(super) struct Committed {
    pub(super) fetched: FetchedOffset,
    pub(super) epoch: i32,
}

/// A request that names no member.
pub(super) fn commit_request(group: &str, offsets: &[NewOffset]) -> OffsetCommitRequest {
    let partitions = offsets.iter().map(|new| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(new.index)
            .with_committed_offset(new.position.offset)
            .with_committed_leader_epoch(new.position.epoch)
            .with_committed_metadata(Some(new.number.to_string().into()))
    });
    let topic = OffsetCommitRequestTopic::default().with_name(text(EVENTS)).with_partitions(partitions.collect());
    OffsetCommitRequest::default().with_group_id(text(group)).with_topics(vec![topic])
}

/// Requires stable offsets, if the client can.
pub(super) async fn fetch_committed(
    client: &mut Client,
    group: &str,
    indexes: Vec<i32>,
) -> Result<Vec<Committed>, Failure> {
    let request = OffsetFetchRequest::default().with_require_stable(!client.is(Release::Old));
    let request = if client.is(Release::Newest) {
        let topic = OffsetFetchRequestTopics::default().with_name(text(EVENTS)).with_partition_indexes(indexes);
        request.with_groups(vec![
            OffsetFetchRequestGroup::default().with_group_id(text(group)).with_topics(Some(vec![topic])),
        ])
    } else {
        let topic = OffsetFetchRequestTopic::default().with_name(text(EVENTS)).with_partition_indexes(indexes);
        request.with_group_id(text(group)).with_topics(Some(vec![topic]))
    };
    let response = client.try_call(&Route::GroupCoordinator(group.to_owned()), &request, &[]).await?;
    let mut found = Vec::new();
    let mut add = |index, offset, epoch, metadata: &Option<StrBytes>| {
        let partition = Partition::new(EVENTS, index);
        let commit = metadata.as_ref().and_then(|text| text.parse().ok());
        let fetched = FetchedOffset { group: group.to_owned(), partition, trip: response.trip, offset, commit };
        found.push(Committed { fetched, epoch });
    };
    for one in response.body.topics.iter().flat_map(|topic| &topic.partitions) {
        add(one.partition_index, one.committed_offset, one.committed_leader_epoch, &one.metadata);
    }
    for one in response.body.groups.iter().flat_map(|group| &group.topics).flat_map(|topic| &topic.partitions) {
        add(one.partition_index, one.committed_offset, one.committed_leader_epoch, &one.metadata);
    }
    Ok(found)
}
