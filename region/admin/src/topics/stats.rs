//! Stats and internal stats of a topic or its partitions.
//!
//! **Out of scope**  Counting (`api::stats`), the JSON format (`render`).

pub(crate) mod render;

use crate::handler::call::Call;
use crate::handler::commands::{command, for_each, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use crate::topics::{existing_partitions, metadata, not_partitioned};
use api::admin_command::{AdminReply, FailureKind, TopicOp};
use api::stats::{BacklogAgeScope, InternalStats, TopicStats};
use base::{LedgerId, TopicName};
use ledger::LedgerMetadata;
use meta_api::{MetaRequest, MetaResponse};
use render::StatsOptions;
use serde_json::{Map, Value, json, to_vec};
use std::collections::BTreeMap;

/// Maximum ledgers, the newest, whose metadata one request fetches.
const DESCRIBED_MAX: usize = 1000;

pub(crate) fn stats(context: &Context<'_>, call: Call) -> Next {
    let options = StatsOptions::of(&call);
    query_stats(vec![unpartitioned(context, &call, "stats")?], options.dated, move |mut replies| match replies.pop() {
        Some(AdminReply::Stats(stats)) => Step::report(move |_| to_vec(&render::topic(&stats, options))),
        Some(AdminReply::Failed(failure)) => Err(failure.into()),
        _ => Err(unexpected()),
    })
}

pub(crate) fn partitioned_stats(context: &Context<'_>, call: Call) -> Next {
    let options = StatsOptions::of(&call);
    let (names, metadata) = partitions(context, &call)?;
    let created_ms = context.directory().partitioned(&call.topic()?).and_then(|record| record.created_ms);
    query_stats(names.clone(), options.dated, move |replies| {
        let parts =
            by_name(&names, replies, |reply| if let AdminReply::Stats(stats) = reply { Some(stats) } else { None })?;
        Step::report(move |_| {
            let mut sum = TopicStats::sum(parts.values().map(|stats| &**stats));
            // A partition is created at its first use, so the oldest one may be much younger than its topic.
            sum.topic_creation_time_stamp = created_ms.unwrap_or(sum.topic_creation_time_stamp);
            let mut whole = render::topic(&sum, options);
            let each = parts.iter().filter(|_| options.per_partition);
            whole["metadata"] = metadata.clone();
            whole["partitions"] = each.map(|(name, stats)| (name.clone(), render::topic(stats, options))).collect();
            to_vec(&whole)
        })
    })
}

pub(crate) fn internal_stats(context: &Context<'_>, call: Call) -> Next {
    let topic = unpartitioned(context, &call, "internalStats")?;
    Step::command(command(topic, TopicOp::InternalStats), move |_, reply| {
        let AdminReply::Internal(stats) = reply else { return Err(unexpected()) };
        let left = if call.flag("metadata") { stats.ledgers.len().min(DESCRIBED_MAX) } else { 0 };
        describe_ledgers(stats, left)
    })
}

pub(crate) fn partitioned_internal_stats(context: &Context<'_>, call: Call) -> Next {
    let (names, metadata) = partitions(context, &call)?;
    Step::commands(for_each(&names, &TopicOp::InternalStats), move |_, replies| {
        let parts =
            by_name(&names, replies, |reply| if let AdminReply::Internal(stats) = reply { Some(stats) } else { None })?;
        Step::report(move |_| {
            let each: Map<_, _> = parts.iter().map(|(name, stats)| (name.clone(), render::internal(stats))).collect();
            to_vec(&json!({ "metadata": metadata, "partitions": each }))
        })
    })
}

fn unpartitioned(context: &Context<'_>, call: &Call, endpoint: &str) -> Result<TopicName, ApiError> {
    let topic = call.topic_in_known_namespace(context)?;
    if context.directory().partitions(&topic).is_some_and(|count| count > 0) {
        return Err(ApiError::new(
            404,
            format!("Topic {topic} not found: it is partitioned, ask for partitioned-{endpoint}"),
        ));
    }
    Ok(topic)
}

/// The existing partitions and the partitioned topic's metadata.
fn partitions(context: &Context<'_>, call: &Call) -> Result<(Vec<TopicName>, Value), ApiError> {
    let topic = call.topic_in_known_namespace(context)?;
    if topic.partition().is_some() {
        let whole = topic.partitioned();
        return Err(ApiError::bad_value(format!(
            "Partitioned Topic Name should not contain '-partition-': ask for {whole}"
        )));
    }
    let record = context.directory().partitioned(&topic).ok_or_else(|| not_partitioned(&topic))?;
    Ok((existing_partitions(context, &topic, record.partitions), metadata(record)))
}

fn query_stats(
    names: Vec<TopicName>,
    dated: BacklogAgeScope,
    then: impl FnOnce(Vec<AdminReply>) -> Next + Send + 'static,
) -> Next {
    let commands = move |op: TopicOp| names.iter().map(|name| command(name.clone(), op.clone())).collect();
    Step::commands(commands(TopicOp::DatedStats(dated)), move |_, replies| {
        // A node of an older version does not know this operation: fall back to stats without timestamps.
        if replies
            .iter()
            .any(|reply| matches!(reply, AdminReply::Failed(failure) if failure.kind == FailureKind::Internal))
        {
            return Step::commands(commands(TopicOp::Stats), |_, replies| then(replies));
        }
        then(replies)
    })
}

/// The replies by partition name, skipping partitions deleted meanwhile.
fn by_name<T>(
    names: &[TopicName],
    replies: Vec<AdminReply>,
    open: fn(AdminReply) -> Option<T>,
) -> Result<BTreeMap<String, T>, ApiError> {
    let results = names.iter().zip(replies).filter_map(|(name, reply)| match reply {
        AdminReply::Failed(failure) if failure.kind == FailureKind::NotFound => None,
        AdminReply::Failed(failure) => Some(Err(failure.into())),
        reply => Some(open(reply).map(|results| (name.to_string(), results)).ok_or_else(unexpected)),
    });
    results.collect()
}

/// Fetches the metadata of the last `left` ledgers, then responds.
fn describe_ledgers(mut stats: Box<InternalStats>, left: usize) -> Next {
    let index = stats.ledgers.len() - left;
    let Some(ledger) = stats.ledgers.get(index).map(|ledger| LedgerId(ledger.ledger_id.unsigned_abs())) else {
        return Step::report(move |_| to_vec(&render::internal(&stats)));
    };
    Step::meta(MetaRequest::Get { key: ledger.key() }, move |context, response| {
        let MetaResponse::Value(found) = response else {
            let reason =
                format!("the metadata of ledger {ledger} cannot be read now: try again, or without metadata=true");
            return Err(ApiError::new(503, reason));
        };
        // A ledger that was trimmed meanwhile has no metadata.
        if let Some(record) = found.and_then(|found| serde_json::from_slice::<LedgerMetadata>(&found.value).ok()) {
            let view = context.core.cluster.view();
            let mut bookies = record.fragments.iter().flat_map(|fragment| &fragment.bookies);
            stats.ledgers[index].under_replicated =
                view.is_some_and(|view| bookies.any(|node| !node.is_journal() && view.alive(*node).is_none()));
            stats.ledgers[index].metadata = Some(render::ledger(&record));
        }
        describe_ledgers(stats, left - 1)
    })
}
