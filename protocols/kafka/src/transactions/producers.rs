//! DescribeProducers: the idempotent producers that a partition remembers.

use crate::errors::{self, Error};
use crate::scope::{self, Scope, log_of};
use crate::task::Task;
use api::offsets::{OffsetQuery, ProducerInfo};
use kafka_protocol::messages::describe_producers_response::{PartitionResponse, ProducerState, TopicResponse};
use kafka_protocol::messages::{DescribeProducersRequest, DescribeProducersResponse, ProducerId};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) fn describe(scope: &Scope, request: DescribeProducersRequest) -> Task<DescribeProducersResponse> {
    // Without duplicates, the response grows no faster than the partitions' state.
    let mut wanted: BTreeMap<_, BTreeSet<i32>> = BTreeMap::new();
    for topic in request.topics {
        wanted.entry(topic.name).or_default().extend(topic.partition_indexes);
    }
    let topics = wanted.into_iter().map(|(name, indexes)| {
        let found = scope.existing(&name).then(|found| {
            let log = |index| found.clone().and_then(|(topic, count)| log_of(&topic, count, index));
            Task::all(indexes.into_iter().map(|index| partition(log(index), index)))
        });
        found.map(|partitions| TopicResponse::default().with_name(name).with_partitions(partitions))
    });
    Task::all(topics).map(|topics| DescribeProducersResponse::default().with_topics(topics))
}

fn partition(log: Result<String, Error>, index: i32) -> Task<PartitionResponse> {
    Task::Done(log).and_then(|log| scope::offsets(log, OffsetQuery::Producers)).map(move |outcome| {
        let (code, message) = errors::fields(&outcome);
        let response =
            PartitionResponse::default().with_partition_index(index).with_error_code(code).with_error_message(message);
        let Ok(offsets) = outcome else { return response };
        response.with_active_producers(offsets.producers.iter().map(|one| state(one, offsets.bounds.end)).collect())
    })
}

/// Only the oldest open transaction's first offset is known. It is a lower bound for the others.
fn state(info: &ProducerInfo, stable_end: u64) -> ProducerState {
    ProducerState::default()
        .with_producer_id(ProducerId(info.producer.id.cast_signed()))
        .with_producer_epoch(info.producer.epoch.into())
        .with_last_sequence(info.last_sequence.cast_signed())
        .with_coordinator_epoch(-1)
        .with_current_txn_start_offset(if info.is_in_transaction { stable_end.cast_signed() } else { -1 })
}
