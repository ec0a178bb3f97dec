//! Topic endpoints: create, add partitions, delete, unload.
//!
//! **Invariants**
//! - I1  a partitioned and a non-partitioned topic never share a name: creating either is conditional on the other's
//!   absence.
//! - I2  the partition count only grows, and new partitions get the first one's subscriptions at their earliest
//!   position, so a disconnected consumer misses nothing.

pub(crate) mod auto_create;
pub(crate) mod delayed;
pub(crate) mod entry;
pub(crate) mod key_lookup;
pub(crate) mod list;
pub(crate) mod log;
pub(crate) mod lookup;
pub(crate) mod lost_data;
pub(crate) mod message_id;
pub(crate) mod offload;
pub(crate) mod properties;
pub(crate) mod restore;
pub(crate) mod schemas;
pub(crate) mod sizes;
pub(crate) mod start_offset;
pub(crate) mod state;
pub(crate) mod stats;
pub(crate) mod subscriptions;
pub(crate) mod unsupported;

use crate::HttpResponse;
use crate::geo::protection::require_deletable;
use crate::handler::access::may_auto_create;
use crate::handler::call::{Call, integer};
use crate::handler::commands::{check_all, command, query_each};
use crate::handler::record::{
    Edit, decode, edit_record, edit_record_then, meta_error, put_json, require_namespace, transact,
};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{exists, is_partition, not_found};
use crate::http::response::{ApiError, json, no_content};
use crate::policies::permissions::remove_grants;
use crate::topics::auto_create::Kind;
use api::admin_command::{AdminFailure, AdminReply, FailureCause, FailureKind, Force, TopicOp};
use base::TopicName;
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use serde_json::{Value, json as object};
use std::collections::BTreeMap;
use tenancy::{PartitionedRecord, keys};

/// Maximum partitions per topic.
const PARTITIONS_MAX: u32 = 10_000;

fn force(call: &Call) -> Force {
    if call.flag("force") { Force::Yes } else { Force::No }
}

// ── Creation

fn properties(call: &Call, value: Value) -> Result<BTreeMap<String, String>, ApiError> {
    // Where properties are optional, clients send nothing, null or an arbitrary value.
    let properties =
        if value.is_object() { crate::handler::call::read(value, "map of properties")? } else { BTreeMap::new() };
    crate::topics::unsupported::warn_of_shadow(call, &properties);
    Ok(properties)
}

pub(crate) fn create(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    if context.directory().partitions(&topic).is_some() {
        let reason = format!("This topic already exists: {topic} is partitioned");
        return Err(ApiError::new(409, reason).with_cause(FailureCause::TopicExists));
    }
    if topic.partition().is_none() && context.directory().has_topic(&topic.with_partition(0)) {
        let text = format!(
            "{topic}-partition-0 is a separate topic: restart clients that used {topic} as a partitioned topic, and read what \
             they published there"
        );
        call.warnings.add("leftover partition", text);
    }
    let op = TopicOp::Create { properties: properties(&call, call.value())? };
    check_limits(context, &topic, 1)?;
    Step::command(command(topic.clone(), op), move |_, _| {
        Step::reply_when(move |core| core.directory.has_topic(&topic), no_content())
    })
}

/// Reserves room for the topic with `count` partitions in the namespace and tenant limits, and checks that a partition index is in range.
pub(crate) fn check_limits(context: &Context<'_>, topic: &TopicName, count: usize) -> Result<(), ApiError> {
    if context.core.is_surplus_partition(topic) {
        let reason =
            format!("Can't create topic {topic}: {} has fewer partitions; raise their number", topic.partitioned());
        return Err(ApiError::bad_value(reason));
    }
    if tenancy::ServiceTopic::is_internal(topic) {
        return Ok(());
    }
    let more = context.core.check_topic_quota(context.now.mono, topic, count)?;
    if more > 0 {
        context.core.new_topics.hold_briefly(context.now.mono, topic.tenant(), topic.clone(), more);
    }
    Ok(())
}

/// Reads `4`, `"4"` or `{"partitions":4,"properties":{…}}`.
fn partitions_of(call: &Call) -> Result<PartitionedRecord, ApiError> {
    let body = call.value();
    let (count, properties) = match &body {
        Value::Object(map) => (
            map.get("partitions").and_then(integer),
            properties(call, map.get("properties").cloned().unwrap_or_default())?,
        ),
        other => (integer(other), BTreeMap::new()),
    };
    let count = count.ok_or_else(|| ApiError::bad_value("the body must be the number of partitions"))?;
    match u32::try_from(count) {
        Ok(partitions @ 1..=PARTITIONS_MAX) => {
            Ok(PartitionedRecord { partitions, properties, ..PartitionedRecord::default() })
        }
        Ok(_) | Err(_) => Err(ApiError::new(
            406,
            format!("Number of partitions should be more than 0 and at most {PARTITIONS_MAX}, not {count}"),
        )),
    }
}

fn base_name(context: &Context<'_>, call: &Call) -> Result<TopicName, ApiError> {
    let topic = call.topic()?;
    if topic.partition().is_none() {
        return call.topic_in_known_namespace(context);
    }
    let reason = format!("Partitioned Topic Name should not contain '-partition-': {topic}; use the name without it");
    Err(ApiError::bad_value(reason))
}

pub(crate) fn create_partitioned(context: &Context<'_>, call: Call) -> Next {
    let topic = base_name(context, &call)?;
    let record = PartitionedRecord { created_ms: Some(context.now.wall_ms), ..partitions_of(&call)? };
    crate::cluster::settings::check_partitions(context, record.partitions)?;
    let policies = crate::policies::topic_policies::initial(context, &call, &topic)?;
    let key = keys::partitioned_key(&topic);
    edit_record(key.clone(), move |context, found| {
        let exists =
            || ApiError::new(409, format!("This topic already exists: {topic}")).with_cause(FailureCause::TopicExists);
        if found.is_some() || context.directory().has_topic(&topic) {
            return Err(exists());
        }
        let no_namespace = crate::handler::record::no_namespace(context, topic.namespace());
        let compare = vec![
            (Compare::Exists { key: keys::namespace_key(topic.namespace()) }, no_namespace),
            (Compare::Absent { key: keys::topic_key(&topic) }, exists()), // I1
        ];
        if context.directory().generations().of(&topic).is_pending {
            return Err(ApiError::new(503, format!("the previous topic {topic} is still being deleted: try again")));
        }
        check_limits(context, &topic, record.partitions as usize)?;
        let mut writes = vec![put_json(key.clone(), &record)?];
        writes.extend(context.core.clear_topic_tombstone(&topic));
        writes.extend(policies.clone());
        Ok(Edit { compare, writes, response: no_content() })
    })
}

pub(crate) fn grow_partitions(context: &Context<'_>, call: Call) -> Next {
    let topic = base_name(context, &call)?;
    let before = context.directory().partitions(&topic).ok_or_else(|| {
        ApiError::new(
            409,
            format!("Topic {topic} is not the partitioned topic: only one that has partitions gets more"),
        )
    })?;
    let wanted = partitions_of(&call)?.partitions;
    crate::cluster::settings::check_partitions(context, wanted)?;
    crate::topics::subscriptions::of_first_partition(context, &topic.clone(), move |_, found| {
        let added: Vec<_> = (before..wanted).map(|index| topic.with_partition(index)).collect();
        let first = topic.with_partition(0);
        write_growth(topic, wanted, move |_, response| {
            crate::topics::subscriptions::copy_to_partitions(added.clone(), found, move |context| {
                state::compact_like(context, first, added, response)
            })
        })
    })
}

fn write_growth(
    topic: TopicName,
    wanted: u32,
    then: impl FnOnce(&Context<'_>, HttpResponse) -> Next + Send + 'static,
) -> Next {
    let key = keys::partitioned_key(&topic);
    let edit = move |context: &Context<'_>, found: Option<&[u8]>| {
        let key = keys::partitioned_key(&topic);
        let bytes = found.ok_or_else(|| not_partitioned(&topic))?;
        let mut record: PartitionedRecord = decode(bytes, &key)?;
        if wanted < record.partitions {
            let reason = format!(
                "Desired partitions {wanted} of {topic} can't be less than the current partitions {}",
                record.partitions
            );
            return Err(ApiError::new(422, reason)); // I2
        }
        if wanted == record.partitions {
            return Ok(Edit { compare: Vec::new(), writes: Vec::new(), response: no_content() });
        }
        check_limits(context, &topic, wanted as usize)?;
        record.partitions = wanted;
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key, &record)?], response: no_content() })
    };
    edit_record_then(key, edit, then)
}

/// Creates the partitions that do not exist yet.
pub(crate) fn create_missed(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    let count = context.directory().partitions(&topic).ok_or_else(|| not_partitioned(&topic))?;
    create_missing(context, &topic, count, |_| Ok(Step::Reply(no_content())))
}

/// Continues once every partition exists as a topic.
pub(crate) fn create_missing(
    context: &Context<'_>,
    topic: &TopicName,
    count: u32,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    let missing = (0..count).map(|index| topic.with_partition(index));
    let missing = missing.filter(|name| !context.directory().has_topic(name));
    let commands = missing.map(|name| command(name, TopicOp::Create { properties: BTreeMap::new() })).collect();
    Step::commands(commands, |context, replies| {
        // A client may have created one meanwhile.
        check_all(replies, Some(FailureKind::AlreadyExists))?;
        then(context)
    })
}

pub(crate) fn not_partitioned(topic: &TopicName) -> ApiError {
    ApiError::new(404, format!("Partitioned Topic not found: {topic}"))
}

pub(crate) fn partitions(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    let directory = context.directory();
    if let Some(record) = directory.partitioned(&topic) {
        return Ok(Step::Reply(json(&metadata(record))));
    }
    let nothing = PartitionedRecord::default();
    // The coordinators have no record: their topics are created at their first use.
    if topic.is_coordinator() && directory.defaults().transactions {
        if !context.core.is_format_6_enabled() {
            return Err(ApiError::new(412, api::txn::NEEDS_UPGRADE));
        }
        let partitions = if topic.partition().is_none() { api::txn::COORDINATORS } else { 0 };
        return Ok(Step::Reply(json(&object!({ "partitions": partitions, "deleted": false }))));
    }
    if directory.has_topic(&topic) || is_partition(context, &topic) {
        return Ok(Step::Reply(json(&metadata(&nothing))));
    }
    require_namespace(context, topic.namespace())?;
    match auto_create::rule(context, &topic)
        .filter(|_| call.flag("checkAllowAutoCreation") && may_auto_create(context, &call))
    {
        Some(Kind::Partitioned(count)) => {
            auto_create::create_partitioned(topic, count, |_, response| Ok(Step::Reply(response)))
        }
        Some(Kind::Plain) => Ok(Step::Reply(json(&metadata(&nothing)))),
        None => Err(not_found(&topic)),
    }
}

pub(crate) fn metadata(record: &PartitionedRecord) -> Value {
    let mut value = object!({ "partitions": record.partitions, "deleted": false });
    if !record.properties.is_empty()
        && let Some(map) = value.as_object_mut()
    {
        map.insert("properties".to_owned(), object!(record.properties));
    }
    value
}

// ── Deletion

pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    // Replication by older versions could create both kinds under one name: then this deletes the non-partitioned one.
    let is_partitioned = context.directory().partitions(&topic).is_some();
    if is_partitioned && !context.directory().has_topic(&topic) {
        let reason = format!("{topic} is a partitioned topic: delete it with DELETE …/{}/partitions", topic.local());
        return Err(ApiError::new(409, reason));
    }
    if !topic.is_persistent() && !exists(context, &topic) {
        // It may just have been removed automatically, and it held no data.
        return Ok(Step::Reply(no_content()));
    }
    let is_plain = topic.is_persistent() && !topic.is_system() && topic.partition().is_none() && !is_partitioned;
    if call.flag("retire") && is_plain && may_outlive_queue(context, &topic) {
        return crate::policies::topic_policies::edit(context, &call, |_, record| {
            record.policies.is_retired = Some(true);
            Ok(())
        });
    }
    require_deletable(context, &call)?;
    let revision = context.core.revision();
    Step::command(command(topic.clone(), TopicOp::Delete { force: force(&call) }), move |context, _| {
        when_deletion_is_visible(context, topic.clone(), move |context| match is_partitioned {
            true => Ok(Step::Reply(no_content())),
            false => schemas::purge_for_topic(context, &topic.clone(), revision, |context| {
                remove_grants(context, vec![topic])
            }),
        })
    })
}

/// Continues once this node has applied a committed deletion. It may never see the topic absent, if a client recreates it.
fn when_deletion_is_visible(
    context: &Context<'_>,
    topic: TopicName,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    if !context.directory().has_topic(&topic) {
        return then(context);
    }
    let compare = vec![Compare::Absent { key: keys::topic_key(&topic) }];
    Step::meta(MetaRequest::Txn { compare, writes: Vec::new() }, move |_, response| {
        let revision = match response {
            MetaResponse::Committed { revision } => revision,
            MetaResponse::Conflict { actual: Some(recreated), .. } => recreated.version,
            other => return Err(meta_error(&keys::topic_key(&topic), other)),
        };
        Step::wait(move |core| !core.directory.has_topic(&topic) || core.revision() >= revision, then)
    })
}

/// Whether another region, a retention policy or a Kafka group may still need the topic of a deleted queue.
fn may_outlive_queue(context: &Context<'_>, topic: &TopicName) -> bool {
    let directory = context.directory();
    let has_retention = directory.effective(topic).is_some_and(|policies| !policies.storage.retention.keeps_nothing());
    let may_have_readers = has_retention || directory.uses_kafka(topic.namespace());
    context.core.is_replicated(topic) || (may_have_readers && !tenancy::is_temporary_topic(topic))
}

/// Partitions that exist as topics already.
pub(crate) fn existing_partitions(context: &Context<'_>, topic: &TopicName, count: u32) -> Vec<TopicName> {
    (0..count).map(|index| topic.with_partition(index)).filter(|name| context.directory().has_topic(name)).collect()
}

pub(crate) fn delete_partitioned(context: &Context<'_>, call: Call) -> Next {
    let topic = base_name(context, &call)?;
    let count = context.directory().partitions(&topic).ok_or_else(|| match context.directory().has_topic(&topic) {
        true => ApiError::new(409, format!("{topic} is a non-partitioned topic: delete it without /partitions")),
        false => not_partitioned(&topic),
    })?;
    require_deletable(context, &call)?;
    let existing = existing_partitions(context, &topic, count);
    let force = force(&call);
    if force == Force::Yes {
        return delete_partitions(context, topic, existing);
    }
    // Check all partitions before deleting any, so that a rejection leaves nothing half done.
    query_each(existing.clone(), &TopicOp::Stats, move |context, replies| {
        let all = replies.iter().filter_map(|(_, reply)| match reply {
            AdminReply::Stats(stats) => Some(&**stats),
            _ => None,
        });
        let has_consumers =
            all.clone().flat_map(|stats| stats.subscriptions.values()).any(|sub| !sub.consumers.is_empty());
        if has_consumers || all.clone().any(|stats| !stats.publishers.is_empty()) {
            let reason = format!("Topic {topic} has active producers/subscriptions; close them or use force");
            return Err(ApiError::bad_value(reason));
        }
        if all.clone().any(|stats| stats.transactions.ongoing_txn_count > 0) {
            let reason = format!("Topic {topic} takes part in an open transaction; wait for it or use force");
            return Err(ApiError::bad_value(reason));
        }
        let mut links = all.flat_map(|stats| &stats.replication);
        if let Some((region, link)) = links.find(|(_, link)| link.replication_backlog > 0) {
            return Err(AdminFailure::not_replicated(&topic, region, link.replication_backlog).into());
        }
        delete_partitions(context, topic, existing)
    })
}

/// Marks the topic first, so that no other region brings a partition back while the others are deleted.
fn delete_partitions(context: &Context<'_>, topic: TopicName, existing: Vec<TopicName>) -> Next {
    let count = context.directory().partitions(&topic);
    let marks = context.core.tombstone_topic(context.now, &topic, count);
    if marks.is_empty() {
        return delete_each(topic, existing);
    }
    let there = vec![Compare::Exists { key: keys::partitioned_key(&topic) }];
    transact(there, marks, not_partitioned(&topic), move |_| delete_each(topic, existing))
}

fn delete_each(topic: TopicName, existing: Vec<TopicName>) -> Next {
    query_each(existing.clone(), &TopicOp::Delete { force: Force::Yes }, move |context, _| {
        let count = context.directory().partitions(&topic).unwrap_or(0);
        let key = keys::partitioned_key(&topic);
        let mut writes =
            vec![Write::Delete { key: key.clone() }, Write::Delete { key: keys::topic_policies_key(&topic) }];
        writes.extend(context.core.schema_deletions(&topic));
        writes.extend(context.core.mirror_deletion(context.now, &topic));
        let request = MetaRequest::Txn { compare: vec![Compare::Exists { key }], writes };
        Step::meta(request, move |_, response| match response {
            MetaResponse::Committed { revision } => {
                Step::at_revision(revision, move |context| delete_leftovers(context, topic, count, existing, revision))
            }
            MetaResponse::Conflict { .. } => Err(not_partitioned(&topic)),
            other => Err(meta_error("the transaction", other)),
        })
    })
}

/// Follows the deletion, at `revision`, of the record of a topic with `count` partitions.
fn delete_leftovers(
    context: &Context<'_>,
    topic: TopicName,
    count: u32,
    mut deleted: Vec<TopicName>,
    revision: u64,
) -> Next {
    // Until the record was gone, clients could reconnect and recreate their partitions. By now they may also have
    // recreated the topic, with fewer.
    let mut recreated = existing_partitions(context, &topic, count);
    recreated.retain(|name| !context.core.is_existing_partition(name) && context.core.is_deleted_everywhere(name));
    deleted.push(topic.clone());
    let finish = move |context: &Context<'_>| {
        schemas::purge_for_topic(context, &topic, revision, |context| remove_grants(context, deleted))
    };
    if recreated.is_empty() {
        return finish(context);
    }
    query_each(recreated, &TopicOp::Delete { force: Force::Yes }, |context, _| finish(context))
}

pub(crate) fn unload(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    let names = match context.directory().partitions(&topic) {
        Some(count) => existing_partitions(context, &topic, count),
        None if context.directory().has_topic(&topic) || is_partition(context, &topic) => vec![topic],
        None => return Err(not_found(&topic)),
    };
    query_each(names, &TopicOp::Unload, |_, _| Ok(Step::Reply(no_content())))
}
