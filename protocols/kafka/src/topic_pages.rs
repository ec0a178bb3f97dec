//! DescribeTopicPartitions: the topics of Metadata, in pages.

use crate::metadata;
use crate::scope::{Fallible, Scope};
use crate::task::Task;
use kafka_protocol::messages::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use kafka_protocol::messages::{DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, MetadataRequest};
use kafka_protocol::protocol::Message;

/// In one response; Kafka's default.
const PARTITIONS_MAX: usize = 2_000;

pub(crate) fn describe(
    scope: &Scope,
    request: DescribeTopicPartitionsRequest,
) -> Fallible<DescribeTopicPartitionsResponse> {
    let limit = usize::try_from(request.response_partition_limit).unwrap_or(0).clamp(1, PARTITIONS_MAX);
    let scope = scope.clone();
    let start = request.cursor.unwrap_or_default();
    let wants_all = request.topics.is_empty();
    let names = match wants_all {
        true => metadata::topic_names(&scope),
        false => Task::Done(Ok(request.topics.into_iter().map(|topic| topic.name.0).collect())),
    };
    names.and_then(move |mut names: std::collections::BTreeSet<_>| {
        // Every topic has a partition, so no later topic fits on this page.
        let mut names = names.split_off(&start.topic_name.0).into_iter();
        let wanted =
            names.by_ref().take(limit).map(|name| MetadataRequestTopic::default().with_name(Some(name.into())));
        let query = MetadataRequest::default()
            .with_topics(Some(wanted.collect()))
            .with_allow_auto_topic_creation(false)
            .with_include_topic_authorized_operations(true);
        let next = names.next().map(|name| Cursor::default().with_topic_name(name.into()));
        metadata::metadata(&scope, query, MetadataRequest::VERSIONS.max).map(move |mut found| {
            found.topics.retain(|topic| !wants_all || metadata::is_listed(topic));
            if let Some(first) = found.topics.first_mut().filter(|first| first.name.as_ref() == Some(&start.topic_name))
            {
                first.partitions.retain(|one| one.partition_index >= start.partition_index);
            }
            Ok(page(found.topics, limit, next))
        })
    })
}

/// `next` is the cursor if all of the topics fit.
fn page(topics: Vec<MetadataResponseTopic>, mut room: usize, next: Option<Cursor>) -> DescribeTopicPartitionsResponse {
    let mut response = DescribeTopicPartitionsResponse::default();
    for topic in topics {
        let name = topic.name.unwrap_or_default();
        let count = topic.partitions.len();
        let left_out = topic.partitions.get(room).map(|one| one.partition_index);
        if room > 0 || count == 0 {
            let described = DescribeTopicPartitionsResponseTopic::default()
                .with_error_code(topic.error_code)
                .with_name(Some(name.clone()))
                .with_topic_id(topic.topic_id)
                .with_topic_authorized_operations(topic.topic_authorized_operations)
                .with_partitions(topic.partitions.into_iter().take(room).map(partition).collect());
            response.topics.push(described);
        }
        if let Some(index) = left_out {
            return response
                .with_next_cursor(Some(Cursor::default().with_topic_name(name).with_partition_index(index)));
        }
        room -= count;
    }
    response.with_next_cursor(next)
}

fn partition(found: MetadataResponsePartition) -> DescribeTopicPartitionsResponsePartition {
    DescribeTopicPartitionsResponsePartition::default()
        .with_partition_index(found.partition_index)
        .with_leader_id(found.leader_id)
        .with_leader_epoch(found.leader_epoch)
        .with_replica_nodes(found.replica_nodes)
        .with_isr_nodes(found.isr_nodes)
        .with_eligible_leader_replicas(Some(Vec::new()))
        .with_last_known_elr(Some(Vec::new()))
}
