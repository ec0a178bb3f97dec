//! The leaders and replicas of selected partitions, as Metadata shows them to the caller; and ElectLeaders.

use crate::metadata;
use crate::scope::{Fallible, Scope};
use crate::task::Task;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::metadata_response::MetadataResponsePartition;
use kafka_protocol::messages::{BrokerId, ElectLeadersRequest, ElectLeadersResponse, MetadataRequest, TopicName};
use kafka_protocol::protocol::Message;
use std::collections::{BTreeMap, BTreeSet};

const PREFERRED_ELECTION: i8 = 0;

/// Each partition by its index, or why it is not shown.
type Partitions = BTreeMap<i32, Result<MetadataResponsePartition, Code>>;

pub(crate) struct Placement {
    /// The responding broker.
    pub own: BrokerId,
    pub topics: BTreeMap<TopicName, Partitions>,
}

impl Placement {
    /// `None` selects all partitions that the caller may describe.
    pub(crate) fn load(scope: &Scope, selected: Option<Vec<(TopicName, Vec<i32>)>>) -> Fallible<Self> {
        let is_selective = selected.is_some();
        let mut wanted = BTreeMap::<TopicName, BTreeSet<i32>>::new();
        selected.into_iter().flatten().for_each(|(name, indexes)| wanted.entry(name).or_default().extend(indexes));
        let scope = scope.clone();
        let names = if is_selective {
            Task::Done(Ok(wanted.keys().map(|name| name.0.clone()).collect()))
        } else {
            metadata::topic_names(&scope)
        };
        let found = names.and_then(move |names| {
            let topics = names.into_iter().map(|name| MetadataRequestTopic::default().with_name(Some(name.into())));
            let query =
                MetadataRequest::default().with_topics(Some(topics.collect())).with_allow_auto_topic_creation(false);
            metadata::metadata(&scope, query, MetadataRequest::VERSIONS.max).map(Ok)
        });
        found.map(move |found| {
            let mut found = found?;
            found.topics.retain(|topic| is_selective || metadata::is_listed(topic));
            let topics = found.topics.into_iter().map(|topic| {
                let name = topic.name.unwrap_or_default();
                let mut all: Partitions =
                    topic.partitions.into_iter().map(|one| (one.partition_index, Ok(one))).collect();
                let Some(indexes) = wanted.get(&name) else { return (name, all) };
                let missing = Code::try_from_code(topic.error_code).unwrap_or(Code::UnknownTopicOrPartition);
                (name, indexes.iter().map(|index| (*index, all.remove(index).unwrap_or(Err(missing)))).collect())
            });
            Ok(Self { own: found.controller_id, topics: topics.collect() })
        })
    }

    pub(crate) fn replicas(&self, topic: &TopicName, index: i32) -> Result<&[BrokerId], Code> {
        let found = self.topics.get(topic).and_then(|own| own.get(&index)).ok_or(Code::UnknownTopicOrPartition)?;
        found.as_ref().map(|one| one.replica_nodes.as_slice()).map_err(|code| *code)
    }
}

/// The leader is always the preferred replica, and the lookup has given a partition without one its owner, if it can have any.
pub(crate) fn elect(scope: &Scope, request: ElectLeadersRequest) -> Fallible<ElectLeadersResponse> {
    let leaderless = match request.election_type {
        PREFERRED_ELECTION => Code::PreferredLeaderNotAvailable,
        _ => Code::EligibleLeadersNotAvailable,
    };
    let is_selective = request.topic_partitions.is_some();
    let selected = request.topic_partitions.map(|all| all.into_iter().map(|one| (one.topic, one.partitions)).collect());
    Placement::load(scope, selected).map(move |placement| {
        let topics = placement?.topics.into_iter().map(|(name, partitions)| {
            let results = partitions.into_iter().filter_map(|(index, found)| {
                let code = match found {
                    // As in Kafka, an election of all partitions reports only those that need one.
                    Ok(found) if found.error_code == 0 => is_selective.then_some(Code::ElectionNotNeeded)?,
                    Ok(_) => leaderless,
                    Err(code) => code,
                };
                Some(
                    PartitionResult::default()
                        .with_partition_id(index)
                        .with_error_code(code.code())
                        .with_error_message(None),
                )
            });
            ReplicaElectionResult::default().with_topic(name).with_partition_result(results.collect())
        });
        Ok(ElectLeadersResponse::default().with_replica_election_results(topics.collect()))
    })
}
