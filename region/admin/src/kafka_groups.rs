//! Kafka's groups: listing, description and deletion. The node that gets the request asks the coordinator, and then the owners
//! of the partitions.
//!
//! A caller sees and changes only what it could as a Kafka client: the groups that it may use, on the topics that it may consume.
//!
//! **Tests**  `chaos/live/python/kafka/operations.py`.

pub(crate) mod lag;
pub(crate) mod reset;
pub(crate) mod translate;

use crate::handler::access::is_operator;
use crate::handler::call::{Call, Identity};
use crate::handler::commands::{check_deleted, command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use api::group_admin::{GroupPage, GroupStatus, KafkaOp, KafkaReply, Selection, legacy_topic};
use base::{Domain, NamespaceName, SubscriptionName, TopicName};
use lag::{Detail, Survey};
use serde_json::json as object;
use std::time::Duration;
use tenancy::{Object, Operation, authorize};
use wire::stored::EntryFormat;

/// How long a request waits for the owners of partitions, before it shows them as unavailable.
const PARTITIONS_TIME_MAX: Duration = Duration::from_secs(4);

pub(crate) fn kafka_command(topic: TopicName, op: KafkaOp) -> AdminCommand {
    command(topic, TopicOp::Kafka(Box::new(op)))
}

/// Whether a coordinator may have groups. Asking one that has none would create its topic.
pub(crate) fn has_groups(context: &Context<'_>, coordinator: &TopicName) -> bool {
    let directory = context.directory();
    let has_legacy = || legacy_topic(coordinator.namespace()).is_some_and(|old| directory.has_topic(&old));
    directory.has_topic(coordinator) || (has_legacy() && context.core.check_format(EntryFormat::Kafka).is_ok())
}

/// The number of a topic's partitions; 0 if it does not exist.
fn partition_count(context: &Context<'_>, namespace: &NamespaceName, topic: &str) -> i32 {
    let Ok(topic) = TopicName::new(Domain::Persistent, namespace.clone(), topic) else { return 0 };
    context.directory().topic_info(&topic).map_or(0, |info| info.count().try_into().unwrap_or(0))
}

/// The log of a partition that exists.
pub(crate) fn log_of(
    context: &Context<'_>,
    namespace: &NamespaceName,
    topic: &str,
    partition: i32,
) -> Option<TopicName> {
    let topic = TopicName::new(Domain::Persistent, namespace.clone(), topic).ok()?;
    let index = partition.try_into().ok()?;
    match context.directory().partitions(&topic) {
        Some(count) => (index < count).then(|| topic.with_partition(index)),
        None => (index == 0 && context.directory().has_topic(&topic)).then_some(topic),
    }
}

pub(crate) fn check_group(context: &Context<'_>, call: &Call, topic: &TopicName, group: &str) -> Result<(), ApiError> {
    // Operators also see the groups of a suspended tenant.
    if is_operator(context, call) {
        return Ok(());
    }
    let core = context.core;
    let caller = call.identity.as_ref().map(Identity::caller);
    let group = SubscriptionName::parse(group)?;
    let on = Object::Subscription(topic, &group);
    let operation = if call.pattern.ends_with("/offsets") { Operation::Consume } else { Operation::DescribeGroup };
    authorize(&core.directory, caller, &core.authorization, operation, on)
        .map_err(|denied| ApiError::new(403, denied.to_string()))
}

fn inspect(
    context: &Context<'_>,
    call: Call,
    selection: Selection,
    then: impl FnOnce(&Context<'_>, Call, GroupPage) -> Next + Send + 'static,
) -> Next {
    let coordinator = call.group_coordinator()?;
    if context.directory().namespace(coordinator.namespace()).is_none() {
        return Err(ApiError::new(404, format!("Namespace does not exist: {}", coordinator.namespace())));
    }
    let next = match has_groups(context, &coordinator) {
        true => Step::command(kafka_command(coordinator, KafkaOp::Inspect(selection)), |context, reply| match reply {
            AdminReply::Kafka(KafkaReply::Groups(page)) => translate::offsets(context, call, page, then),
            _ => Err(unexpected()),
        }),
        false => then(context, call, GroupPage::default()),
    };
    next.map(Step::without_redirect)
}

/// Continues with the group of the path, if it exists.
fn with_group(
    context: &Context<'_>,
    call: Call,
    then: impl FnOnce(&Context<'_>, Call, Option<GroupStatus>) -> Next + Send + 'static,
) -> Next {
    let selection = Selection::One(call.param("group").to_owned());
    inspect(context, call, selection, |context, call, mut page| then(context, call, page.groups.pop()))
}

fn not_found(call: &Call) -> ApiError {
    let group = call.param("group");
    let namespace = format!("{}/{}", call.param("tenant"), call.param("namespace"));
    ApiError::new(404, format!("group {group} does not exist; see `meridian admin kafka-groups list {namespace}`"))
}

fn require_empty(GroupStatus { name, member_count, .. }: &GroupStatus) -> Result<(), ApiError> {
    match member_count {
        0 => Ok(()),
        _ => Err(ApiError::new(412, format!("group {name} has members; stop its consumers first"))),
    }
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let selection = Selection::After(call.query_param("after").unwrap_or_default().to_owned());
    inspect(context, call, selection, |context, call, GroupPage { groups, left_out }| {
        let next = groups.last().filter(|_| left_out > 0).map(|last| last.name.clone());
        let coordinator = call.group_coordinator()?;
        let mut survey = Survey::default();
        let is_allowed = |topic: &TopicName, group: &str| check_group(context, &call, topic, group).is_ok();
        for group in groups.into_iter().filter(|group| is_allowed(&coordinator, &group.name)) {
            survey.add(context, coordinator.namespace(), group, is_allowed);
        }
        let detail = if call.query_param("lag") == Some("false") { Detail::Commits } else { Detail::Lag };
        survey.run(context, detail, PARTITIONS_TIME_MAX, |_, groups| {
            let groups: Vec<_> = groups.into_iter().map(|(_, group)| group).collect();
            Step::report(move |_| serde_json::to_vec(&object!({ "groups": groups, "next": next })))
        })
    })
}

pub(crate) fn describe(context: &Context<'_>, call: Call) -> Next {
    with_group(context, call, |context, call, group| {
        let group = group.ok_or_else(|| not_found(&call))?;
        let mut survey = Survey::default();
        survey
            .add(context, &call.namespace()?, group, |topic, group| check_group(context, &call, topic, group).is_ok());
        survey.run(context, Detail::Transactions, PARTITIONS_TIME_MAX, |_, mut groups| {
            let (_, group) = groups.pop().ok_or_else(unexpected)?;
            Step::report(move |_| serde_json::to_vec(&group))
        })
    })
}

pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    with_group(context, call, |context, call, group| {
        let group = group.ok_or_else(|| not_found(&call))?;
        let namespace = call.namespace()?;
        require_empty(&group)?;
        let is_share = group.shared_topics.is_some();
        let mut unsubscribes = Vec::new();
        for (log, _) in lag::partitions(context, &namespace, &group) {
            check_group(context, &call, &log, &group.name)?;
            if is_share && context.directory().has_topic(&log) {
                unsubscribes.push(command(log, TopicOp::DeleteSubscription { name: call.group()?, force: Force::No }));
            }
        }
        let delete = kafka_command(call.group_coordinator()?, KafkaOp::Delete { group: group.name, is_share });
        Step::commands(unsubscribes, |_, replies| {
            check_deleted(replies)?;
            Step::command(delete, |_, _| Ok(Step::Reply(no_content())))
        })
    })
}

pub(crate) fn locate(_context: &Context<'_>, call: Call) -> Next {
    let op = KafkaOp::Locate { offset: call.number("offset")? };
    Step::command(kafka_command(call.topic()?, op), |_, reply| match reply {
        AdminReply::Kafka(KafkaReply::Located(found)) => Ok(Step::Reply(json(&found))),
        _ => Err(unexpected()),
    })
}

/// Raises the bounds of a restored or migrated partition.
pub(crate) fn import_bounds(_context: &Context<'_>, call: Call) -> Next {
    let std::ops::Range { start, end } = call.required("start and end offset")?;
    Step::command(kafka_command(call.topic()?, KafkaOp::ImportBounds { start, end }), |_, reply| match reply {
        AdminReply::Kafka(KafkaReply::Offsets { start, end, .. }) => Ok(Step::Reply(json(&(start..end)))),
        _ => Err(unexpected()),
    })
}

/// Kafka's `DeleteRecords`, for a restore.
pub(crate) fn delete_records(context: &Context<'_>, call: Call) -> Next {
    crate::geo::protection::require_primary(context, &call)?;
    let offset = call.number("offset")?;
    Step::command(kafka_command(call.topic()?, KafkaOp::DeleteBefore { offset }), move |_, reply| match reply {
        AdminReply::Kafka(KafkaReply::Offsets { end, .. }) if offset > end => {
            Err(ApiError::new(412, format!("offset {offset} is after the end of the partition; use at most {end}")))
        }
        AdminReply::Kafka(KafkaReply::Offsets { start, .. }) => {
            Ok(Step::Reply(json(&serde_json::json!({ "startOffset": start }))))
        }
        _ => Err(unexpected()),
    })
}
