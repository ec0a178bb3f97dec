//! Offsets from another region: OffsetForLeaderEpoch for running consumers, and the translation of committed offsets.

use crate::scope::{self, Fallible, Scope, log_of};
use crate::task::{AdminMethod, Task};
use api::group::{CommittedOffset, GroupError, GroupReply, Partition};
use api::offsets::OffsetQuery;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use kafka_protocol::messages::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};
use serde_json::Value;

/// After a batch's base offset and length. The checksum does not cover it.
const EPOCH_FIELD: std::ops::Range<usize> = 12..16;

/// Sets the leader epoch of the batch that starts here, if there is one.
pub(crate) fn stamp(batch: &mut [u8], epoch: i32) {
    if let Some(field) = batch.get_mut(EPOCH_FIELD) {
        field.copy_from_slice(&epoch.to_be_bytes());
    }
}

pub(crate) fn end_offsets(scope: &Scope, request: OffsetForLeaderEpochRequest) -> Task<OffsetForLeaderEpochResponse> {
    let topics = request.topics.into_iter().map(|wanted| {
        let partitions = scope.existing(&wanted.topic).then(|found| {
            Task::all(wanted.partitions.into_iter().map(|one| {
                let log = found.clone().and_then(|(topic, count)| log_of(&topic, count, one.partition));
                let ended =
                    Task::Done(log).and_then(move |log| scope::offsets(log, OffsetQuery::EpochEnd(one.leader_epoch)));
                ended.map(move |offsets| {
                    let response = EpochEndOffset::default().with_partition(one.partition);
                    match offsets.map(|offsets| (offsets.bounds.end, offsets.epochs)) {
                        Ok((end, epochs)) => {
                            response.with_end_offset(end.cast_signed()).with_leader_epoch(epochs.at(end))
                        }
                        Err(error) => response.with_error_code(error.code()),
                    }
                })
            }))
        });
        partitions.map(|all| OffsetForLeaderTopicResult::default().with_topic(wanted.topic).with_partitions(all))
    });
    Task::all(topics).map(|topics| OffsetForLeaderEpochResponse::default().with_topics(topics))
}

type Outcome = Result<GroupReply, GroupError>;

/// Replaces the offsets of other regions in the coordinator's reply. If a partition is unavailable, the client retries.
pub(crate) fn translated(scope: &Scope, fetched: Task<Outcome>) -> Task<Outcome> {
    let scope = scope.clone();
    fetched.then(move |outcome| match outcome {
        Ok(GroupReply::Offsets(found)) if found.iter().any(|(_, committed)| committed.region.is_some()) => {
            let all = Task::all(found.into_iter().map(|(partition, committed)| {
                translate(&scope, &partition, committed).map(|own| own.map(|own| (partition, own)))
            }));
            all.map(|all| {
                all.into_iter().collect::<Result<_, _>>().map(GroupReply::Offsets).or(Err(GroupError::Unavailable))
            })
        }
        other => Task::Done(other),
    })
}

/// Uses the admin API, which reaches a partition on any node.
fn translate(scope: &Scope, partition: &Partition, committed: CommittedOffset) -> Fallible<CommittedOffset> {
    let Some(region) = committed.region.filter(|_| committed.offset >= 0) else { return Task::Done(Ok(committed)) };
    let target =
        format!("/translatedOffset?partition={}&region={}&offset={}", partition.index, region.0, committed.offset);
    let call = |topic| scope.admin(AdminMethod::Get, (&topic, &target), &Value::Null, Code::InvalidRequest);
    scope.topic(&partition.topic).map_or_else(|error| Task::Done(Err(error)), call).map(move |reply| {
        let reply = reply?;
        let offset = reply["offset"].as_i64().ok_or_else(|| scope::rejection(None))?;
        let offset = if base::seeded::is_active("KafkaOffsetNotTranslated") { committed.offset } else { offset };
        let leader_epoch = reply["leaderEpoch"].as_i64().and_then(|epoch| epoch.try_into().ok());
        Ok(CommittedOffset { offset, leader_epoch, region: None, ..committed })
    })
}
