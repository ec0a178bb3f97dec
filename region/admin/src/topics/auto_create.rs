//! Topic auto-creation for admin requests, following the namespace policy.

use crate::HttpResponse;
use crate::handler::commands::{check_all, command};
use crate::handler::record::{Edit, decode, edit_record_then, get_record, no_namespace, put_json, require_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::exists;
use crate::http::response::{ApiError, json};
use crate::topics::{check_limits, metadata};
use api::admin_command::{FailureKind, TopicOp};
use base::TopicName;
use meta_api::Compare;
use std::collections::BTreeMap;
use tenancy::{PartitionedRecord, keys};

/// The kind of topic to auto-create.
pub(crate) enum Kind {
    Plain,
    Partitioned(u32),
}

/// `None` if auto-creation is disabled.
pub(crate) fn rule(context: &Context<'_>, topic: &TopicName) -> Option<Kind> {
    let directory = context.directory();
    let creation = directory.effective_of_namespace(topic.namespace())?.auto_topic_creation;
    // A topic that was deleted here is recreated with the partition count that other regions still have.
    let before = directory.tombstones().topic(topic).and_then(|deleted| deleted.partitions);
    let is_partitioned = creation.topic_type.as_deref() == Some("partitioned");
    let fresh =
        is_partitioned.then(|| creation.partitions().unwrap_or(1).clamp(1, directory.defaults().partitions_max()));
    let kind = before.or(fresh).filter(|_| topic.partition().is_none()).map_or(Kind::Plain, Kind::Partitioned);
    let is_reserved = topic.is_group_coordinator()
        || topic.records_transactions()
        || tenancy::FunctionTopic::of(topic).is_some()
        || tenancy::ServiceTopic::of(topic).is_some();
    (creation.allow_auto_topic_creation && !is_reserved).then_some(kind)
}

/// Continues once the topic exists.
pub(crate) fn create(
    context: &Context<'_>,
    topic: TopicName,
    is_permitted: bool,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    require_namespace(context, topic.namespace())?;
    catch_up(context, topic.clone(), move |context| match rule(context, &topic).filter(|_| is_permitted) {
        _ if exists(context, &topic) => then(context),
        Some(Kind::Partitioned(count)) => create_partitioned(topic.clone(), count, move |_, _| {
            Step::wait(move |core| core.directory.partitions(&topic).is_some(), then)
        }),
        Some(Kind::Plain) => {
            check_limits(context, &topic, 1)?;
            let creation = command(topic.clone(), TopicOp::Create { properties: BTreeMap::new() });
            Step::commands(vec![creation], move |_, replies| {
                check_all(replies, Some(FailureKind::AlreadyExists))?;
                Step::wait(move |core| core.directory.has_topic(&topic), then)
            })
        }
        None => {
            Err(ApiError::bad_value(format!("Topic does not exist and cannot be auto-created: create {topic} first")))
        }
    })
}

/// Continues once this node knows whether the topic exists: another node may have just created it.
pub(crate) fn catch_up(
    context: &Context<'_>,
    topic: TopicName,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    if exists(context, &topic) {
        return then(context);
    }
    when_visible(keys::partitioned_key(&topic.partitioned()), move |_| when_visible(keys::topic_key(&topic), then))
}

fn when_visible(key: String, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
    get_record(key, move |context, found| match found {
        Some(found) => Step::at_revision(found.version, then),
        None => then(context),
    })
}

/// Writes the record unless it already exists; `then` gets a response with the stored record.
pub(crate) fn create_partitioned(
    topic: TopicName,
    partitions: u32,
    then: impl FnOnce(&Context<'_>, HttpResponse) -> Next + Send + 'static,
) -> Next {
    let key = keys::partitioned_key(&topic);
    let edit = move |context: &Context<'_>, found: Option<&[u8]>| {
        let key = keys::partitioned_key(&topic);
        if let Some(bytes) = found {
            let response = json(&metadata(&decode(bytes, &key)?));
            return Ok(Edit { compare: Vec::new(), writes: Vec::new(), response });
        }
        check_limits(context, &topic, partitions as usize)?;
        let taken = ApiError::new(409, format!("This topic already exists: {topic}"));
        let compare = vec![
            (Compare::Exists { key: keys::namespace_key(topic.namespace()) }, no_namespace(context, topic.namespace())),
            (Compare::Absent { key: keys::topic_key(&topic) }, taken),
        ];
        let record =
            PartitionedRecord { partitions, created_ms: Some(context.now.wall_ms), ..PartitionedRecord::default() };
        let mut writes = vec![put_json(key, &record)?];
        writes.extend(context.core.clear_topic_tombstone(&topic));
        Ok(Edit { compare, writes, response: json(&metadata(&record)) })
    };
    edit_record_then(key, edit, then)
}
