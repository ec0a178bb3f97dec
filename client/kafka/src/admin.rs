//! Reads a cluster's topics, configs, offsets and groups. It creates nothing.

use crate::address::Address;
use crate::apis::{Api, TopicIds, name};
use crate::cluster::{Cluster, Route};
use crate::error::{Error, check};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{
    ApiVersionsRequest, DescribeConfigsRequest, ListGroupsRequest, ListOffsetsRequest, MetadataRequest,
    OffsetFetchRequest,
};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

const TOPIC_RESOURCE: i8 = 2;
const DYNAMIC_TOPIC_CONFIG: i8 = 1;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    pub topic: Arc<str>,
    pub index: i32,
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "partition {} of topic {}", self.index, self.topic)
    }
}

#[derive(Debug, Default)]
pub struct Metadata {
    pub brokers: Vec<Address>,
    /// Every partition, with its leader if it has one.
    pub partitions: BTreeMap<Partition, Option<Address>>,
}

impl Metadata {
    pub fn leader(&self, partition: &Partition) -> Result<&Address, Error> {
        let leader = self.partitions.get(partition).and_then(Option::as_ref);
        leader.ok_or_else(|| Error::Unavailable(format!("{partition} has no leader; check Kafka's brokers")))
    }
}

fn metadata_request(topics: Option<&[String]>) -> MetadataRequest {
    let named = |topic: &String| MetadataRequestTopic::default().with_name(Some(name(topic)));
    let request = MetadataRequest::default().with_topics(topics.map(|topics| topics.iter().map(named).collect()));
    request.with_allow_auto_topic_creation(false)
}

/// By name. A recreated topic has a new ID; before Kafka 2.8, topics have none.
pub async fn topic_ids(cluster: &Cluster, topics: &[String]) -> Result<BTreeMap<String, String>, Error> {
    let apis = cluster.request(Route::Any, &ApiVersionsRequest::default(), "the cluster").await?.api_keys;
    if !apis.iter().any(|api| api.api_key == TopicIds::KEY as i16 && api.max_version >= TopicIds::VERSION) {
        return Ok(BTreeMap::new());
    }
    let response = cluster.request(Route::Any, &TopicIds(metadata_request(Some(topics))), "topics").await?;
    let found = response.topics.into_iter().filter(|topic| !topic.topic_id.is_nil());
    Ok(found.filter_map(|topic| Some((topic.name?.as_str().to_owned(), topic.topic_id.to_string()))).collect())
}

/// Of these topics, which must exist, or of all but Kafka's internal ones.
pub async fn metadata(cluster: &Cluster, topics: Option<&[String]>) -> Result<Metadata, Error> {
    let response = cluster.request(Route::Any, &metadata_request(topics), "topics").await?;
    let brokers = response.brokers.iter().map(|one| Ok((one.node_id.0, Address::new(&one.host, one.port)?)));
    let brokers = brokers.collect::<Result<BTreeMap<_, _>, Error>>()?;
    let mut partitions = BTreeMap::new();
    for found in response.topics.iter().filter(|found| topics.is_some() || !found.is_internal) {
        let topic: Arc<str> = format!("{:.249}", found.name.as_ref().map_or("", |name| name.as_str())).into();
        check(found.error_code, format_args!("topic {topic}"))?;
        for one in &found.partitions {
            let partition = Partition { topic: Arc::clone(&topic), index: one.partition_index };
            partitions.insert(partition, brokers.get(&one.leader_id.0).cloned());
        }
    }
    Ok(Metadata { brokers: brokers.into_values().collect(), partitions })
}

#[derive(Debug)]
pub struct TopicConfig {
    pub value: String,
    /// It is set on the topic, and not inherited from the broker.
    pub is_own: bool,
}

pub async fn configs(cluster: &Cluster, topic: &str) -> Result<BTreeMap<String, TopicConfig>, Error> {
    let resource =
        DescribeConfigsResource::default().with_resource_type(TOPIC_RESOURCE).with_resource_name(name(topic));
    let request = DescribeConfigsRequest::default().with_resources(vec![resource.with_configuration_keys(None)]);
    let response = cluster.request(Route::Any, &request, &format!("topic {topic}")).await?;
    let configs = response.results.into_iter().flat_map(|result| result.configs).filter_map(|one| {
        let is_own = one.config_source == DYNAMIC_TOPIC_CONFIG;
        Some((one.name.to_string(), TopicConfig { value: one.value?.to_string(), is_own }))
    });
    Ok(configs.collect())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    Start,
    /// The end for a `read_committed` consumer.
    LastStable,
    HighWatermark,
}

pub async fn offset(cluster: &Cluster, leader: &Address, partition: &Partition, bound: Bound) -> Result<i64, Error> {
    let wanted = ListOffsetsPartition::default().with_partition_index(partition.index);
    let wanted = wanted.with_timestamp(if bound == Bound::Start { -2 } else { -1 });
    let request = ListOffsetsRequest::default()
        .with_replica_id((-1).into())
        .with_isolation_level((bound == Bound::LastStable).into())
        .with_topics(vec![ListOffsetsTopic::default().with_name(name(&partition.topic)).with_partitions(vec![wanted])]);
    let response = cluster.request(Route::Broker(leader), &request, "offsets").await?;
    let found = response.topics.first().and_then(|topic| topic.partitions.first());
    check(found.map_or(0, |found| found.error_code), partition)?;
    let offset = found.map(|found| found.offset).filter(|offset| *offset >= 0);
    offset.ok_or_else(|| Error::Unavailable(format!("{leader} returned no offset for {partition}")))
}

/// The groups that a broker coordinates, each with its protocol type.
pub async fn groups(cluster: &Cluster, broker: &Address) -> Result<Vec<(String, String)>, Error> {
    let response = cluster.request(Route::Broker(broker), &ListGroupsRequest::default(), &broker.to_string()).await?;
    Ok(response.groups.iter().map(|group| (group.group_id.to_string(), group.protocol_type.to_string())).collect())
}

#[derive(Clone, Debug)]
pub struct Commit {
    pub partition: Partition,
    pub offset: i64,
    pub metadata: String,
}

/// All commits of a group; or that in one partition, once no transaction is changing it.
pub async fn commits(cluster: &Cluster, group: &str, stable: Option<&Partition>) -> Result<Vec<Commit>, Error> {
    let topics = stable.map(|one| {
        vec![OffsetFetchRequestTopic::default().with_name(name(&one.topic)).with_partition_indexes(vec![one.index])]
    });
    let request = OffsetFetchRequest::default().with_group_id(name(group)).with_require_stable(stable.is_some());
    let mut commits = Vec::new();
    for found in
        cluster.request(Route::Group(group), &request.with_topics(topics), &format!("group {group}")).await?.topics
    {
        let topic: Arc<str> = found.name.as_str().into();
        commits.extend(found.partitions.iter().filter(|one| one.committed_offset >= 0).map(|one| Commit {
            partition: Partition { topic: Arc::clone(&topic), index: one.partition_index },
            offset: one.committed_offset,
            metadata: one.metadata.as_deref().unwrap_or_default().to_owned(),
        }));
    }
    Ok(commits)
}
