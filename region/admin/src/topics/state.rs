//! Topic endpoints for message ids, termination and compaction.

use crate::HttpResponse;
use crate::geo::protection::require_primary;
use crate::handler::call::Call;
use crate::handler::commands::{check_all, command, query_each, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{parts, single, unpartitioned};
use crate::http::response::{ApiError, json, no_content};
use crate::topics::create_missing;
use crate::topics::message_id::message_id;
use api::admin_command::{AdminReply, FailureKind, TopicOp};
use api::log_command::{LogOp, RunState};
use base::TopicName;
use serde_json::json as object;
use std::collections::BTreeMap;

/// Runs an operation that returns a message id.
fn query_message_id(topic: TopicName, op: TopicOp) -> Next {
    Step::command(command(topic, op), |_, reply| match reply {
        AdminReply::MessageId(view) => Ok(Step::Reply(json(&message_id(view)))),
        _ => Err(unexpected()),
    })
}

pub(crate) fn last_message_id(context: &Context<'_>, call: Call) -> Next {
    query_message_id(unpartitioned(context, &call)?, TopicOp::LastMessageId)
}

pub(crate) fn message_id_at(context: &Context<'_>, call: Call) -> Next {
    let publish_time_ms = call.number("time")?;
    query_message_id(single(context, &call)?, TopicOp::FirstAt { publish_time_ms })
}

pub(crate) fn message_id_by_index(context: &Context<'_>, call: Call) -> Next {
    let index = call.query.get("index").and_then(|text| text.parse().ok());
    let index = index.ok_or_else(|| ApiError::new(404, "Invalid message index: write ?index= and a number, from 0"))?;
    query_message_id(single(context, &call)?, TopicOp::Log(LogOp::FindIndex(index)))
}

/// The offset here of a Kafka consumer that is at `offset` of `partition` in the region with the number `region`.
pub(crate) fn translated_offset(context: &Context<'_>, call: Call) -> Next {
    fn number<N: std::str::FromStr>(call: &Call, name: &str) -> Result<N, ApiError> {
        let parsed = call.query_param(name).and_then(|text| text.parse().ok());
        parsed.ok_or_else(|| {
            ApiError::new(400, format!("query parameter {name} is missing or out of range; pass a number"))
        })
    }
    let mut topic = call.topic_in_known_namespace(context)?;
    if context.directory().partitions(&topic).is_some() {
        topic = topic.with_partition(number(&call, "partition")?);
    }
    let op = TopicOp::TranslateOffset(base::RegionId(number(&call, "region")?), number(&call, "offset")?);
    Step::command(command(topic, op), |_, reply| match reply {
        AdminReply::Translated { offset, leader_epoch } => {
            Ok(Step::Reply(json(&object!({ "offset": offset, "leaderEpoch": leader_epoch }))))
        }
        _ => Err(unexpected()),
    })
}

pub(crate) fn terminate(context: &Context<'_>, call: Call) -> Next {
    require_primary(context, &call)?;
    query_message_id(single(context, &call)?, TopicOp::Terminate)
}

/// Terminates every partition. Missing ones are created first, or a later producer would create them unterminated.
pub(crate) fn terminate_partitions(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    let count = context.directory().partitions(&topic).ok_or_else(|| {
        let reason = format!("{topic} is not partitioned: terminate it with POST …/{}/terminate", topic.local());
        ApiError::new(405, reason)
    })?;
    require_primary(context, &call)?;
    let all: Vec<TopicName> = (0..count).map(|index| topic.with_partition(index)).collect();
    create_missing(context, &topic, count, move |_| {
        query_each(all, &TopicOp::Terminate, |_, replies| {
            let mut last = BTreeMap::new();
            for (name, reply) in replies {
                let AdminReply::MessageId(view) = reply else { return Err(unexpected()) };
                last.insert(name.partition().unwrap_or_default(), message_id(view));
            }
            Ok(Step::Reply(json(&last)))
        })
    })
}

/// Begins to compact a topic, or each of its partitions.
pub(crate) fn compact(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    let topics = match context.directory().partitions(&topic) {
        // Also those that were never used, which must keep their values from now on.
        Some(_) => parts(context, &call)?,
        None => return Step::command(command(topic, TopicOp::Compact), |_, _| Ok(Step::Reply(no_content()))),
    };
    query_each(topics, &TopicOp::Compact, |_, _| Ok(Step::Reply(no_content())))
}

/// Compacts new partitions if only an admin's request has compacted the first one, so that they keep their values too.
pub(crate) fn compact_like(
    context: &Context<'_>,
    first: TopicName,
    added: Vec<TopicName>,
    response: HttpResponse,
) -> Next {
    let directory = context.directory();
    let has_threshold = directory.effective(&first).is_some_and(|own| own.storage.compaction_threshold_bytes.is_some());
    if has_threshold || added.is_empty() || !first.is_persistent() || !directory.has_topic(&first) {
        return Ok(Step::Reply(response));
    }
    Step::command(command(first, TopicOp::Compaction), move |_, reply| {
        if matches!(reply, AdminReply::Compaction(RunState::NotRun)) {
            return Ok(Step::Reply(response));
        }
        Step::commands(added.into_iter().map(|topic| command(topic, TopicOp::Compact)).collect(), |_, replies| {
            check_all(replies, Some(FailureKind::AlreadyExists))?;
            Ok(Step::Reply(response))
        })
    })
}

pub(crate) fn compaction(context: &Context<'_>, call: Call) -> Next {
    Step::command(command(unpartitioned(context, &call)?, TopicOp::Compaction), |_, reply| {
        let AdminReply::Compaction(status) = reply else { return Err(unexpected()) };
        let (status, last_error) = status.status_and_error();
        Ok(Step::Reply(json(&object!({ "status": status, "lastError": last_error }))))
    })
}
