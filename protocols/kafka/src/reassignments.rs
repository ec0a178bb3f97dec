//! AlterPartitionReassignments, which changes the number of a topic's replicas.
//!
//! Tools compare that number with the replication factor that they requested. If it differs and cannot be changed, Terraform's
//! provider deletes the topic and creates it again.

use crate::configs::settings::Changes;
use crate::configs::store;
use crate::errors::{self, Error};
use crate::placement::Placement;
use crate::scope::{self, Fallible, Scope};
use crate::task::Task;
use api::topic_configs::KAFKA_REPLICAS_MAX;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use kafka_protocol::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
};
use std::collections::BTreeSet;

/// A change is complete with its response.
pub(crate) fn list_reassignments(_: &ListPartitionReassignmentsRequest) -> Task<ListPartitionReassignmentsResponse> {
    Task::Done(ListPartitionReassignmentsResponse::default().with_error_message(None))
}

pub(crate) fn reassign(
    scope: &Scope,
    request: AlterPartitionReassignmentsRequest,
) -> Fallible<AlterPartitionReassignmentsResponse> {
    let indexes = |topic: &ReassignableTopic| topic.partitions.iter().map(|one| one.partition_index).collect();
    let selected = request.topics.iter().map(|topic| (topic.name.clone(), indexes(topic))).collect();
    let scope = scope.clone();
    Placement::load(&scope, Some(selected)).and_then(move |placement| apply(&scope, request.topics, &placement).map(Ok))
}

fn apply(
    scope: &Scope,
    topics: Vec<ReassignableTopic>,
    placement: &Placement,
) -> Task<AlterPartitionReassignmentsResponse> {
    let topics = topics.into_iter().map(|topic| {
        reassign_topic(scope, &topic, placement).map(move |changed| {
            let (code, message) = errors::fields(&changed);
            let partitions = topic.partitions.iter().map(|one| {
                let response = ReassignablePartitionResponse::default().with_partition_index(one.partition_index);
                response.with_error_code(code).with_error_message(message.clone())
            });
            ReassignableTopicResponse::default().with_partitions(partitions.collect()).with_name(topic.name)
        })
    });
    Task::all(topics)
        .map(|topics| AlterPartitionReassignmentsResponse::default().with_error_message(None).with_responses(topics))
}

/// A plan that repeats the present replicas is already complete.
fn reassign_topic(scope: &Scope, topic: &ReassignableTopic, placement: &Placement) -> Fallible<()> {
    let is_in_place = topic.partitions.iter().all(|one| {
        placement.replicas(&topic.name, one.partition_index).is_ok_and(|own| one.replicas.as_deref() == Some(own))
    });
    if is_in_place { Task::Done(Ok(())) } else { change_factor(scope, &topic.name, topic.partitions.clone()) }
}

fn change_factor(scope: &Scope, name: &str, wanted: Vec<ReassignablePartition>) -> Fallible<()> {
    let scope = scope.clone();
    scope.existing(name).and_then(|(topic, _)| scope::known_topic(&topic)).and_then(move |found| {
        let factor = new_factor(&wanted, found.info.count(), found.replicas.factor);
        Task::Done(factor)
            .and_then(move |factor| store::apply(&scope, &found.name, Changes::default().with_replicas(factor)))
    })
}

fn new_factor(wanted: &[ReassignablePartition], partitions: u32, present: usize) -> Result<usize, Error> {
    let counts: Option<BTreeSet<_>> = wanted.iter().map(|one| Some(one.replicas.as_ref()?.len())).collect();
    let counts = counts.ok_or_else(|| Error::new(Code::NoReassignmentInProgress, "no reassignment is in progress"))?;
    let named: BTreeSet<_> = wanted.iter().map(|one| i64::from(one.partition_index)).collect();
    let rule = match Vec::from_iter(counts)[..] {
        [count] if count == present => "replicas are placed automatically; only their number can be changed".to_owned(),
        [count] if named.into_iter().eq(0..partitions.into()) && (1..=KAFKA_REPLICAS_MAX.into()).contains(&count) => {
            return Ok(count);
        }
        _ => format!("give every partition of the topic the same number of replicas, from 1 to {KAFKA_REPLICAS_MAX}"),
    };
    Err(Error::new(Code::InvalidReplicaAssignment, rule))
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_protocol::messages::BrokerId;

    #[test]
    fn a_reassignment_must_change_the_number_of_replicas_of_all_partitions() {
        let factor = |counts: &[usize]| {
            let partition = |(index, count): (i32, &usize)| {
                let replicas = Some(vec![BrokerId(1); *count]);
                ReassignablePartition::default().with_partition_index(index).with_replicas(replicas)
            };
            new_factor(&Vec::from_iter((0..).zip(counts).map(partition)), 2, 1).ok()
        };
        assert_eq!(factor(&[3, 3]), Some(3));
        for refused in [&[1, 1][..], &[3], &[3, 2], &[0, 0], &[3, 3, 3], &[17, 17], &[]] {
            assert_eq!(factor(refused), None, "{refused:?}");
        }
    }
}
