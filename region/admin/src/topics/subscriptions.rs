//! Subscription endpoints: list, create, seek, delete. On a partitioned topic most apply to every partition.

use crate::handler::access::may_auto_create;
use crate::handler::call::{Call, integer, read};
use crate::handler::commands::{check_all, command, failure_of, for_each, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{parts, single};
use crate::http::response::{ApiError, json, no_content};
use crate::topics::message_id::{start_after, start_at, within_batch};
use api::admin_command::{AdminCommand, AdminReply, FailureKind, Force, StartAt, TopicOp};
use api::log_command::LogOp;
use api::properties::mark_replicated;
use base::{Domain, SubscriptionName, TopicName};
use selector::check_rule;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Runs `op` on the topic or on every partition, and returns the first failure.
pub(crate) fn on_parts(context: &Context<'_>, call: &Call, op: &TopicOp) -> Next {
    Step::commands(for_each(&parts(context, call)?, op), |_, replies| {
        check_all(replies, None)?;
        Ok(Step::Reply(no_content()))
    })
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    Step::commands(for_each(&parts(context, &call)?, &TopicOp::Subscriptions), |_, replies| {
        let mut all = BTreeSet::new();
        for reply in replies {
            let AdminReply::Names(names) = reply else { return Err(failure_of(reply)) };
            all.extend(names);
        }
        Ok(Step::Reply(json(&all)))
    })
}

pub(crate) fn create(context: &Context<'_>, call: Call) -> Next {
    let body = call.value();
    let mut properties: BTreeMap<String, String> = match body.get("properties") {
        Some(Value::Null) | None => BTreeMap::new(),
        Some(map) => read(map.clone(), "map of properties")?,
    };
    check_rule(&properties).map_err(|text| ApiError::new(400, text))?;
    if call.flag("replicated") {
        mark_replicated(&mut properties);
    }
    let op = TopicOp::CreateSubscription { name: call.subscription()?, start: start_at(&body)?, properties };
    crate::topics::auto_create::create(context, call.topic()?, may_auto_create(context, &call), move |context| {
        create_on(&parts(context, &call)?, &op)
    })
}

fn create_on(parts: &[TopicName], op: &TopicOp) -> Next {
    Step::commands(for_each(parts, op), |_, replies| {
        // On a partitioned topic this fills in the missing ones: `AlreadyExists` is an error only if all partitions report it.
        let all_exist = replies
            .iter()
            .all(|reply| matches!(reply, AdminReply::Failed(failure) if failure.kind == FailureKind::AlreadyExists));
        check_all(replies, (!all_exist).then_some(FailureKind::AlreadyExists))?;
        Ok(Step::Reply(no_content()))
    })
}

/// A subscription that new partitions inherit.
pub(crate) struct InheritedSub {
    name: SubscriptionName,
    properties: BTreeMap<String, String>,
    replicated: bool,
}

/// The durable subscriptions of the first partition, taken as representative of all.
pub(crate) fn of_first_partition(
    context: &Context<'_>,
    topic: &TopicName,
    then: impl FnOnce(&Context<'_>, Vec<InheritedSub>) -> Next + Send + 'static,
) -> Next {
    let first = topic.with_partition(0);
    if !context.directory().has_topic(&first) {
        return then(context, Vec::new());
    }
    Step::command(command(first, TopicOp::Stats), move |context, reply| {
        let AdminReply::Stats(stats) = reply else { return Err(unexpected()) };
        let durable = stats.subscriptions.into_iter().filter(|(_, stats)| stats.is_durable);
        let inherited = durable.map(|(name, stats)| {
            let name = SubscriptionName::parse(&name)?;
            Ok(InheritedSub { name, properties: stats.subscription_properties, replicated: stats.is_replicated })
        });
        then(context, inherited.collect::<Result<_, ApiError>>()?)
    })
}

/// Creates subscriptions at the earliest position of new partitions, then continues.
pub(crate) fn copy_to_partitions(
    topics: Vec<TopicName>,
    inherited: Vec<InheritedSub>,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    let on_all = |op: &dyn Fn(&InheritedSub) -> Option<TopicOp>| -> Vec<AdminCommand> {
        let ops: Vec<TopicOp> = inherited.iter().filter_map(op).collect();
        topics.iter().flat_map(|topic| ops.iter().map(|op| command(topic.clone(), op.clone()))).collect()
    };
    let creations = on_all(&|one| {
        let name = one.name.clone();
        let properties = one.properties.clone();
        Some(TopicOp::CreateSubscription { name, start: StartAt::Earliest, properties })
    });
    let marks = on_all(&|one| one.replicated.then(|| TopicOp::SetReplicated { name: one.name.clone(), on: true }));
    let step = Step::commands(creations, move |_, replies| {
        // Consumers may have created them already.
        check_all(replies, Some(FailureKind::AlreadyExists))?;
        Step::commands(marks, move |context, replies| {
            check_all(replies, None)?;
            then(context)
        })
    })?;
    // The number of partitions is already stored: a redirected request would find none to add.
    Ok(Step::NoRedirect(Box::new(step)))
}

pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    let force = if call.flag("force") { Force::Yes } else { Force::No };
    let op = TopicOp::DeleteSubscription { name: call.subscription()?, force };
    Step::commands(for_each(&parts(context, &call)?, &op), |_, replies| {
        // Partitions without the subscription count as done, so that a partly failed deletion can be retried.
        let is_missing = |reply: &_| matches!(reply, AdminReply::Failed(it) if it.kind == FailureKind::NotFound);
        let exists = !replies.iter().all(is_missing);
        check_all(replies, exists.then_some(FailureKind::NotFound))?;
        Ok(Step::Reply(no_content()))
    })
}

pub(crate) fn skip_all(context: &Context<'_>, call: Call) -> Next {
    on_parts(context, &call, &TopicOp::SkipAll { name: call.subscription()? })
}

pub(crate) fn skip(context: &Context<'_>, call: Call) -> Next {
    let entries = call.number("count")?;
    let topic = single(context, &call)?;
    let op = TopicOp::Skip { name: call.subscription()?, entries };
    Step::command(command(topic, op), |_, _| Ok(Step::Reply(no_content())))
}

pub(crate) fn expire(context: &Context<'_>, call: Call) -> Next {
    let older_than_s = call.number("seconds")?;
    on_parts(context, &call, &TopicOp::Expire { name: Some(call.subscription()?), older_than_s })
}

pub(crate) fn expire_to_id(context: &Context<'_>, call: Call) -> Next {
    let topic = single(context, &call)?;
    let body = call.value();
    let partition = body.get("partitionIndex").and_then(integer).filter(|index| *index >= 0);
    if let Some(index) = partition.filter(|index| topic.partition().map(i64::from) != Some(*index)) {
        return Err(ApiError::bad_value(format!(
            "Invalid parameter for expire message by position: the id is of partition {index}, which {topic} is not"
        )));
    }
    let op = LogOp::ExpireBefore { name: call.subscription()?, place: start_after(&body)? };
    Step::command(command(topic, TopicOp::Log(op)), |_, _| Ok(Step::Reply(no_content())))
}

pub(crate) fn expire_all(context: &Context<'_>, call: Call) -> Next {
    let older_than_s = call.number("seconds")?;
    on_parts(context, &call, &TopicOp::Expire { name: None, older_than_s })
}

pub(crate) fn reset_to_time(context: &Context<'_>, call: Call) -> Next {
    let time = call.number::<i128>("time")?.max(0).try_into().unwrap_or(u64::MAX);
    if call.domain() == Domain::NonPersistent {
        return Ok(Step::Reply(no_content())); // As with a client seek: delivery continues with the next message.
    }
    on_parts(context, &call, &TopicOp::Reset { name: call.subscription()?, to: StartAt::Time(time) })
}

pub(crate) fn reset_to_id(context: &Context<'_>, call: Call) -> Next {
    let body = call.value();
    let name = call.subscription()?;
    let to = crate::topics::message_id::required_start(&body)?;
    let topic = single(context, &call)?;
    let op = match within_batch(&body, to) {
        Some((position, passed)) => TopicOp::Log(LogOp::ResetInBatch { name, position, passed }),
        None => TopicOp::Reset { name, to },
    };
    Step::command(command(topic, op), |_, _| Ok(Step::Reply(no_content())))
}

/// The properties that clients gave the subscription; partitions have the same.
pub(crate) fn properties(context: &Context<'_>, call: Call) -> Next {
    let parts = parts(context, &call)?;
    let name = call.subscription()?;
    let topic = call.topic()?;
    let commands = parts.into_iter().take(1).map(|topic| command(topic, TopicOp::Stats)).collect();
    Step::commands(commands, move |_, replies| match replies.into_iter().next() {
        Some(AdminReply::Stats(stats)) => match stats.subscriptions.get(name.as_str()) {
            Some(subscription) => Ok(Step::Reply(json(&subscription.subscription_properties))),
            None => Err(ApiError::new(404, format!("Subscription {name} not found for topic {topic}"))),
        },
        Some(AdminReply::Failed(failure)) => Err(failure.into()),
        _ => Err(unexpected()),
    })
}

pub(crate) fn set_properties(context: &Context<'_>, call: Call) -> Next {
    let properties: BTreeMap<String, String> = call.optional("map of properties")?.unwrap_or_default();
    check_rule(&properties).map_err(|text| ApiError::new(400, text))?;
    on_parts(context, &call, &TopicOp::SetSubscriptionProperties { name: call.subscription()?, properties })
}

pub(crate) fn set_replicated(context: &Context<'_>, call: Call) -> Next {
    let on = call.required("flag")?;
    on_parts(context, &call, &TopicOp::SetReplicated { name: call.subscription()?, on })
}

/// Topic or partition → whether the subscription is replicated.
pub(crate) fn is_replicated(context: &Context<'_>, call: Call) -> Next {
    let parts = parts(context, &call)?;
    let name = call.subscription()?;
    Step::commands(for_each(&parts, &TopicOp::Stats), move |_, replies| {
        let mut all = BTreeMap::new();
        for (topic, reply) in parts.iter().zip(replies) {
            let AdminReply::Stats(stats) = reply else { return Err(failure_of(reply)) };
            let missing = || ApiError::new(404, format!("Subscription {name} not found on topic {topic}"));
            all.insert(topic.to_string(), stats.subscriptions.get(name.as_str()).ok_or_else(missing)?.is_replicated);
        }
        Ok(Step::Reply(json(&all)))
    })
}
