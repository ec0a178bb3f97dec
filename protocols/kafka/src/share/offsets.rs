//! Describes, moves and deletes the subscriptions of a share group. The admin API reaches the owners of their partitions.

use super::members;
use crate::errors::{self, Error};
use crate::layout::ITEMS_MAX;
use crate::scope::{self, Fallible, Scope, log_of, path_segment};
use crate::task::AdminMethod::{Delete, Get, Post, Put};
use crate::task::Task;
use api::group::{GroupError, GroupOp};
use api::share_group::ShareOp;
use base::TopicName;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::alter_share_group_offsets_request::AlterShareGroupOffsetsRequestTopic;
use kafka_protocol::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition as AlteredPartition, AlterShareGroupOffsetsResponseTopic as AlteredTopic,
};
use kafka_protocol::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as DeletedTopic;
use kafka_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup as WantedGroup;
use kafka_protocol::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as DescribedGroup,
    DescribeShareGroupOffsetsResponsePartition as DescribedPartition,
    DescribeShareGroupOffsetsResponseTopic as DescribedTopic,
};
use kafka_protocol::messages::{
    self, AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

const NO_OFFSET: i64 = -1;

/// A topic with its number of partitions and its id.
type Found = Result<(TopicName, u32, Uuid), Error>;

fn find(scope: &Scope, name: &str) -> Task<Found> {
    scope.existing(name).and_then(|(topic, count)| scope::topic_id(&topic).map(move |id| Ok((topic, count, id?))))
}

fn id_of(found: &Found) -> Uuid {
    found.as_ref().map(|(.., id)| *id).unwrap_or_default()
}

fn partition_of(found: &Found, index: i32) -> Result<TopicName, Error> {
    let (topic, count, _) = found.clone()?;
    log_of(&topic, count, index).map(|_| if count == 0 { topic } else { topic.with_partition(index.cast_unsigned()) })
}

/// The admin API decodes the name of a subscription twice.
fn path(group: &str, rest: &str) -> String {
    format!("/subscription/{}{rest}", path_segment(&path_segment(group)))
}

/// Turns one kind of error into the default value.
fn tolerate<T: Default>(result: Result<T, Error>, kind: Code) -> Result<T, Error> {
    result.or_else(|error| if error.kind == kind { Ok(T::default()) } else { Err(error) })
}

pub(crate) fn describe(
    scope: &Scope,
    request: DescribeShareGroupOffsetsRequest,
) -> Task<DescribeShareGroupOffsetsResponse> {
    let groups = BTreeMap::from_iter(request.groups.into_iter().map(|one| (one.group_id.clone(), one)));
    let partitions_max = ITEMS_MAX / groups.len().max(1);
    let groups = groups.into_iter().map(|(id, wanted)| {
        describe_group(scope.clone(), wanted, partitions_max).map(|topics| {
            let (code, message) = errors::fields(&topics);
            let group = DescribedGroup::default().with_group_id(id).with_topics(topics.unwrap_or_default());
            group.with_error_code(code).with_error_message(message)
        })
    });
    Task::all(groups).map(|groups| DescribeShareGroupOffsetsResponse::default().with_groups(groups))
}

fn describe_group(scope: Scope, wanted: WantedGroup, partitions_max: usize) -> Fallible<Vec<DescribedTopic>> {
    let WantedGroup { group_id, topics, .. } = wanted;
    members::load(&scope, &group_id).map(|group| tolerate(group, Code::GroupIdNotFound)).and_then(move |group| {
        let topics: Vec<_> = match topics {
            Some(topics) => topics.into_iter().map(|one| (one.topic_name, Some(one.partitions))).collect(),
            None => group.topics.into_iter().map(|name| (messages::TopicName(name.into()), None)).collect(),
        };
        Task::all(topics.iter().map(|(name, _)| find(&scope, name))).then(move |found| {
            if found.iter().flatten().map(|(_, count, _)| *count as usize).sum::<usize>() > partitions_max {
                let text = format!(
                    "the topics of a group have more than {partitions_max} partitions; name fewer groups or topics"
                );
                return Task::Done(Err(Error::new(Code::InvalidRequest, text)));
            }
            let topics = topics.into_iter().zip(found).map(|((name, indexes), found)| {
                let topic = DescribedTopic::default().with_topic_name(name).with_topic_id(id_of(&found));
                start_offsets(&scope, &group_id, &found, indexes).map(|partitions| topic.with_partitions(partitions))
            });
            Task::all(topics)
                .map(|topics| Ok(topics.into_iter().filter(|topic| !topic.partitions.is_empty()).collect()))
        })
    })
}

/// `indexes` is `None` for all partitions.
fn start_offsets(
    scope: &Scope,
    group: &str,
    found: &Found,
    indexes: Option<Vec<i32>>,
) -> Task<Vec<DescribedPartition>> {
    let count = match found {
        Ok((_, count, _)) => (*count).max(1).cast_signed(),
        // The response has no field for the error of a topic, so its first partition reports it.
        Err(error) => (error.kind != Code::UnknownTopicOrPartition).into(),
    };
    let target = path(group, "/offset");
    Task::all(indexes.unwrap_or_else(|| (0..count).collect()).into_iter().map(|index| {
        let read =
            partition_of(found, index).map(|log| scope.admin(Get, (&log, &target), &Value::Null, Code::InvalidRequest));
        read.unwrap_or_else(|error| Task::Done(Err(error))).map(move |offset| {
            let offset = tolerate(offset, Code::UnknownTopicOrPartition);
            let (code, message) = errors::fields(&offset);
            let partition = DescribedPartition::default().with_partition_index(index).with_leader_epoch(-1);
            let partition = partition.with_start_offset(offset.unwrap_or_default().as_i64().unwrap_or(NO_OFFSET));
            partition.with_error_code(code).with_error_message(message)
        })
    }))
}

pub(crate) fn alter(scope: &Scope, request: AlterShareGroupOffsetsRequest) -> Task<AlterShareGroupOffsetsResponse> {
    let scope = scope.clone();
    let AlterShareGroupOffsetsRequest { group_id, topics, .. } = request;
    let names = topics.iter().map(|one| one.topic_name.to_string()).filter(|name| scope.topic(name).is_ok()).collect();
    let altered = scope.share_group(&group_id, ShareOp::AddTopics(names)).and_then(move |_| {
        Task::all(topics.into_iter().map(|topic| alter_topic(scope.clone(), group_id.to_string(), topic))).map(Ok)
    });
    altered.map(|topics| {
        let (code, message) = errors::fields(&topics);
        let response = AlterShareGroupOffsetsResponse::default().with_error_code(code).with_error_message(message);
        response.with_responses(topics.unwrap_or_default())
    })
}

fn alter_topic(scope: Scope, group: String, wanted: AlterShareGroupOffsetsRequestTopic) -> Task<AlteredTopic> {
    find(&scope, &wanted.topic_name).then(move |found| {
        let partitions = wanted.partitions.into_iter().map(|one| {
            let moved =
                partition_of(&found, one.partition_index).map(|log| reset(&scope, &group, &log, one.start_offset));
            moved.unwrap_or_else(|error| Task::Done(Err(error))).map(move |moved| {
                let (code, message) = errors::fields(&moved);
                let partition = AlteredPartition::default().with_partition_index(one.partition_index);
                partition.with_error_code(code).with_error_message(message)
            })
        });
        let topic = AlteredTopic::default().with_topic_name(wanted.topic_name).with_topic_id(id_of(&found));
        Task::all(partitions).map(|partitions| topic.with_partitions(partitions))
    })
}

fn reset(scope: &Scope, group: &str, log: &TopicName, offset: i64) -> Fallible<Value> {
    if offset < 0 {
        return Task::Done(Err(Error::new(Code::InvalidRequest, format!("start offset {offset} is negative"))));
    }
    let create = scope.admin(Put, (log, &path(group, "?replicated=true")), &json!("earliest"), Code::InvalidRequest);
    let target = path(group, &format!("/offset/{offset}"));
    let [reset, again] = [(); 2].map(|()| scope.admin(Post, (log, &target), &Value::Null, Code::InvalidRequest));
    // An offset that is refused must leave no subscription behind. The creation is refused if another request was faster.
    reset.then(|result| match result {
        Err(error) if error.kind == Code::UnknownTopicOrPartition => {
            create.map(|created| tolerate(created, Code::InvalidRequest)).and_then(|_| again)
        }
        other => Task::Done(other),
    })
}

/// The topics of a group that has no members.
fn topics_if_empty(scope: &Scope, group: &str) -> Fallible<BTreeSet<String>> {
    members::load(scope, group).map(|group| match group? {
        group if group.members.is_empty() => Ok(group.topics),
        _ => Err(errors::of_share_group(GroupError::NotEmpty)),
    })
}

/// Fails while the subscription has consumers, also those of other protocols.
fn unsubscribe(scope: &Scope, group: &str, topic: &str) -> Fallible<Value> {
    let deleted = scope
        .topic(topic)
        .map(|topic| scope.admin(Delete, (&topic, &path(group, "")), &Value::Null, Code::NonEmptyGroup));
    deleted
        .unwrap_or_else(|error| Task::Done(Err(error)))
        .map(|deleted| tolerate(deleted, Code::UnknownTopicOrPartition))
}

pub(crate) fn delete(scope: &Scope, request: DeleteShareGroupOffsetsRequest) -> Task<DeleteShareGroupOffsetsResponse> {
    let scope = scope.clone();
    let DeleteShareGroupOffsetsRequest { group_id, topics, .. } = request;
    let deleted = topics_if_empty(&scope, &group_id).and_then(move |known| {
        let topics = BTreeSet::from_iter(topics.into_iter().map(|one| one.topic_name)).into_iter().map(|name| {
            let deleted = match known.contains(name.as_str()) {
                true => unsubscribe(&scope, &group_id, &name),
                false => {
                    Task::Done(Err(Error::new(Code::UnknownTopicOrPartition, "the group has no offsets in this topic")))
                }
            };
            find(&scope, &name).then(|found| {
                deleted.map(move |deleted| {
                    let (code, message) = errors::fields(&deleted);
                    let topic = DeletedTopic::default().with_topic_name(name).with_topic_id(id_of(&found));
                    topic.with_error_code(code).with_error_message(message)
                })
            })
        });
        Task::all(topics).then(move |topics| {
            let names = topics.iter().filter(|one| one.error_code == 0).map(|one| one.topic_name.to_string()).collect();
            scope.share_group(&group_id, ShareOp::RemoveTopics(names)).map(|removed| removed.map(|_| topics))
        })
    });
    deleted.map(|topics| {
        let (code, message) = errors::fields(&topics);
        let response = DeleteShareGroupOffsetsResponse::default().with_error_code(code).with_error_message(message);
        response.with_responses(topics.unwrap_or_default())
    })
}

/// Deletes a group of any kind, and returns the error code. A share group goes after its subscriptions, so a failure can be retried.
pub(crate) fn delete_group(scope: &Scope, group: &str) -> Task<i16> {
    let scope = scope.clone();
    let group = group.to_owned();
    scope.group(&group, GroupOp::Delete).then(move |outcome| {
        if outcome != Err(GroupError::NotFound) {
            return Task::Done(errors::group_code(&outcome));
        }
        let deleted = topics_if_empty(&scope, &group).and_then(move |topics| {
            let all = Task::all(topics.iter().map(|topic| unsubscribe(&scope, &group, topic)));
            all.map(Result::<Vec<_>, _>::from_iter).and_then(move |_| scope.share_group(&group, ShareOp::Delete))
        });
        deleted.map(|deleted| errors::fields(&deleted).0)
    })
}
