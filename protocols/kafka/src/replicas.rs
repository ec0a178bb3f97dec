//! The replicas that a partition shows, and AlterPartitionReassignments, which changes their number.
//!
//! Tools compare that number with the replication factor that they requested. If it differs and cannot be changed, Terraform's
//! provider deletes the topic and creates it again.

use crate::configs::settings::Changes;
use crate::configs::store;
use crate::errors::{self, Error};
use crate::scope::{self, Fallible, Scope};
use crate::task::Task;
use api::topic_configs::KAFKA_REPLICAS_MAX;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::alter_partition_reassignments_request::ReassignablePartition;
use kafka_protocol::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, BrokerId,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use std::collections::BTreeSet;

/// The leader, and the brokers that follow it. If there are too few they repeat, because clients expect to know every id.
pub(crate) fn nodes(leader: BrokerId, brokers: impl Iterator<Item = BrokerId> + Clone, count: usize) -> Vec<BrokerId> {
    let (later, earlier) = (brokers.clone().filter(|id| *id > leader), brokers.filter(|id| *id < leader));
    std::iter::once(leader).chain(later).chain(earlier).cycle().take(count).collect()
}

/// A change is complete with its response.
pub(crate) fn list_reassignments(_: &ListPartitionReassignmentsRequest) -> Task<ListPartitionReassignmentsResponse> {
    Task::Done(ListPartitionReassignmentsResponse::default().with_error_message(None))
}

pub(crate) fn reassign(
    scope: &Scope,
    request: AlterPartitionReassignmentsRequest,
) -> Task<AlterPartitionReassignmentsResponse> {
    let topics = request.topics.into_iter().map(|topic| {
        change_factor(scope, &topic.name, topic.partitions.clone()).map(move |changed| {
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
    use api::topic_id::Replicas;

    #[test]
    fn replicas_start_with_the_leader_and_are_in_sync_while_their_nodes_are_up() {
        type Brokers = &'static [i32];
        let cases: [(usize, usize, Brokers, Brokers, usize); 5] = [
            (3, 1, &[2], &[2, 2, 2], 3),
            (1, 3, &[1, 2, 3], &[2], 1),
            (3, 3, &[1, 2, 3], &[2, 3, 1], 3),
            (3, 3, &[1, 2], &[2, 1, 2], 2),
            (2, 3, &[1, 2], &[2, 1], 2),
        ];
        for (factor, region, up, listed, in_sync) in cases {
            let found = nodes(BrokerId(2), up.iter().copied().map(BrokerId), factor);
            assert_eq!(Vec::from_iter(found.iter().map(|id| id.0)), listed);
            assert_eq!(Replicas::new(factor, region, up.len()).in_sync, in_sync);
        }
    }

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
