//! Topics, their partitions, configs and first offsets.

use super::script::Script;
use crate::apps::connection::Failure;
use crate::apps::kafka::apis::text;
use crate::apps::kafka::client::{Client, Route};
use crate::apps::kafka::fetcher::list_offset;
use crate::apps::kafka::producer::produce_request;
use crate::apps::kafka::records;
use crate::history::apps::kafka::{OffsetQuery, Partition};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_topic_partitions_request::{Cursor, TopicRequest};
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest, DescribeConfigsRequest,
    DescribeTopicPartitionsRequest, IncrementalAlterConfigsRequest, MetadataRequest,
};

pub(crate) const TOPIC_RESOURCE: i8 = 2;
pub(crate) const GROUP_RESOURCE: i8 = 32;
const CONFIGS: &[(&str, &str)] = &[
    ("retention.ms", "864000000"),
    ("retention.bytes", "1073741824"),
    ("max.message.bytes", "100000"),
    ("cleanup.policy", "compact,delete"),
    ("min.cleanable.dirty.ratio", "0.25"),
    ("message.timestamp.type", "LogAppendTime"),
];

/// For a topic with unlimited retention.
pub(crate) fn create_request(name: &str, partitions: i32) -> CreateTopicsRequest {
    let retention = CreatableTopicConfig::default().with_name(text("retention.ms")).with_value(Some(text("-1")));
    let topic = CreatableTopic::default()
        .with_name(text(name))
        .with_num_partitions(partitions)
        .with_replication_factor(-1)
        .with_configs(vec![retention]);
    CreateTopicsRequest::default().with_topics(vec![topic])
}

pub(crate) fn set_configs_request(
    resource_type: i8,
    name: &str,
    configs: &[(&str, &str)],
) -> IncrementalAlterConfigsRequest {
    let configs = configs
        .iter()
        .map(|(key, value)| AlterableConfig::default().with_name(text(key)).with_value(Some(text(value))));
    let resource = AlterConfigsResource::default()
        .with_resource_type(resource_type)
        .with_resource_name(text(name))
        .with_configs(configs.collect());
    IncrementalAlterConfigsRequest::default().with_resources(vec![resource])
}

pub(super) async fn life_cycle(script: &mut Script) -> Result<(), Failure> {
    let name = script.name.clone();
    let controller = &Route::Controller;
    script.change(controller, &create_request(&name, 1)).await?;
    script.wait_for(vec![0], async |client| list_partitions(client, &name).await).await?;
    script.expect_refusal(controller, &create_request(&name, 1), Code::TopicAlreadyExists).await?;

    let grown = CreatePartitionsTopic::default().with_name(text(&name)).with_count(2).with_assignments(None);
    script.change(controller, &CreatePartitionsRequest::default().with_topics(vec![grown])).await?;
    script.wait_for(vec![0, 1], async |client| list_partitions(client, &name).await).await?;
    delete_records(script, &Partition::new(&name, 1)).await?;

    let (key, value) = script.context.pick(CONFIGS);
    let set = |value| set_configs_request(TOPIC_RESOURCE, &name, &[(key, value)]);
    script.change(controller, &set(value)).await?;
    script.expect_refusal(controller, &set("invalid"), Code::InvalidConfig).await?;
    script.wait_for(Some(value.to_owned()), async |client| read_config(client, &name, key).await).await?;

    // Without protection a deletion affects one region, to which the primary then cannot move back. A failover may undo it.
    let primary = script.context.layout.options.geo.primary;
    if primary.has_primary() && (!primary.protected || primary.failovers > 0 || primary.auto_failover.is_some()) {
        return Ok(());
    }
    script.change(controller, &DeleteTopicsRequest::default().with_topic_names(vec![text(&name)])).await?;
    script.wait_for(false, async |client| is_listed(client, &name).await).await?;
    if primary.protected {
        // Its successor has fewer partitions and no records, in whichever region is the primary by then.
        script.change(controller, &create_request(&name, 1)).await?;
        script.wait_for(vec![0], async |client| list_partitions(client, &name).await).await?;
        delete_records(script, &Partition::new(&name, 0)).await?;
    }
    Ok(())
}

async fn delete_records(script: &mut Script, partition: &Partition) -> Result<(), Failure> {
    let app = script.context.app.clone();
    let leader = &Route::Leader(partition.clone());
    let end = script.read(async |client| list_offset(client, leader, partition, OffsetQuery::Latest).await).await?;
    // After a failover, a new topic of exact copies starts above the offsets that the former primary may have used.
    let has_gap = script.context.layout.options.geo.primary.has_copies && app.operations().has_failover();
    let first = if has_gap { end.offset } else { 0 };
    script.expect("the end of a new partition", end.offset, first)?;
    let batch = records::encode(vec![records::plain_record("value".to_owned(), app.wall_ms().cast_signed()); 3]);
    script.change(leader, &produce_request(partition, batch)).await?;

    let delete_before = |offset| {
        let wanted = DeleteRecordsPartition::default().with_partition_index(partition.index).with_offset(offset);
        let topic = DeleteRecordsTopic::default().with_name(text(&partition.topic)).with_partitions(vec![wanted]);
        DeleteRecordsRequest::default().with_topics(vec![topic])
    };
    let offset = first + app.range(1, 3).cast_signed();
    script.expect_refusal(leader, &delete_before(first + 4), Code::OffsetOutOfRange).await?;
    let deleted = script.change(leader, &delete_before(offset)).await?;
    script.maybe_crash(deleted);
    let start = script.read(async |client| list_offset(client, leader, partition, OffsetQuery::Earliest).await).await?;
    script.expect("the first offset", start.offset, offset)
}

/// Reads pages of one partition.
async fn list_partitions(client: &mut Client, name: &str) -> Result<Vec<i32>, Failure> {
    let mut request = DescribeTopicPartitionsRequest::default()
        .with_topics(vec![TopicRequest::default().with_name(text(name))])
        .with_response_partition_limit(1);
    let mut indexes = Vec::new();
    loop {
        let page = client.try_call(&Route::Controller, &request, &[]).await?.body;
        indexes.extend(page.topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.partition_index));
        let Some(next) = page.next_cursor else { return Ok(indexes) };
        request.cursor =
            Some(Cursor::default().with_topic_name(next.topic_name).with_partition_index(next.partition_index));
    }
}

async fn read_config(client: &mut Client, name: &str, key: &str) -> Result<Option<String>, Failure> {
    let resource = DescribeConfigsResource::default()
        .with_resource_type(TOPIC_RESOURCE)
        .with_resource_name(text(name))
        .with_configuration_keys(Some(vec![text(key)]));
    let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
    let response = client.try_call(&Route::Controller, &request, &[]).await?;
    Ok(response.body.results[0].configs.first().and_then(|config| config.value.as_deref()).map(str::to_owned))
}

async fn is_listed(client: &mut Client, name: &str) -> Result<bool, Failure> {
    let response = client.try_call(&Route::Controller, &MetadataRequest::default().with_topics(None), &[]).await?;
    Ok(response.body.topics.iter().any(|topic| topic.name == Some(text(name))))
}
