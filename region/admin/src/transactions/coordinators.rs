//! Endpoints for coordinators and the transactions that they know. A coordinator is addressed as its system topic.

use super::participants::{in_buffer, in_pending_ack};
use super::{READY, txn_id};
use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content, without_nulls};
use crate::topics::stats::render;
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use api::txn::{COORDINATORS, CoordinatorOp, CoordinatorStats, OpenTxn, TxnInfo, TxnStatus, coordinator_topic};
use base::{TopicName, TxnId};
use membership::Owner;
use serde_json::{Map, Value, json as object, to_vec};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum transactions that one coordinator lists, the oldest.
const LISTED_MAX: u32 = 1_000;
/// Maximum topics that one request asks for the positions of its transactions.
const DESCRIBED_TOPICS_MAX: usize = 1_000;

/// The state of transactions in their topics.
type Positions = BTreeMap<(TopicName, TxnId), OpenTxn>;

fn topic_of(coordinator: u64) -> Result<TopicName, ApiError> {
    let reason = || format!("there is no transaction coordinator {coordinator}: the ids are 0 to {}", COORDINATORS - 1);
    coordinator_topic(coordinator).ok_or_else(|| ApiError::new(404, reason()))
}

fn all_topics() -> Vec<TopicName> {
    (0..).map_while(coordinator_topic).collect()
}

/// The coordinator that the query selects, if any.
fn selected(call: &Call) -> Result<Option<TopicName>, ApiError> {
    let Some(text) = call.query_param("coordinatorId") else { return Ok(None) };
    topic_of(text.parse().map_err(|_| ApiError::bad_value("coordinatorId is a number, from 0"))?).map(Some)
}

/// Runs the operation on each coordinator, without redirecting the client.
fn ask(topics: Vec<TopicName>, op: TopicOp, then: impl FnOnce(Vec<AdminReply>) -> Next + Send + 'static) -> Next {
    let commands = topics.into_iter().map(|topic| command(topic, op.clone())).collect();
    Step::commands(commands, |_, replies| {
        let checked = replies.into_iter().map(|reply| match reply {
            AdminReply::Failed(failure) => Err(ApiError::from(failure)),
            reply => Ok(reply),
        });
        then(checked.collect::<Result<_, _>>()?)
    })
    .map(Step::without_redirect)
}

pub(crate) fn list(_context: &Context<'_>, _call: Call) -> Next {
    let finds = all_topics().into_iter().map(|topic| AdminCommand::FindOwner { topic });
    Step::commands(finds.collect(), |context, _| {
        let core = context.core;
        let show = |(id, topic): (usize, &TopicName)| {
            let urls = match core.owner_of(topic) {
                Owner::Local { .. } => Some(core.options.urls.clone()),
                Owner::Remote(node) => Some(core.urls_of(node)),
                Owner::Unowned => None,
            };
            object!({ "id": id, "brokerServiceUrl": urls.and_then(|urls| urls.plain.or(urls.tls)) })
        };
        Ok(Step::Reply(json(&all_topics().iter().enumerate().map(show).collect::<Value>())))
    })
}

pub(crate) fn stats(_context: &Context<'_>, call: Call) -> Next {
    let one = selected(&call)?;
    let is_one = one.is_some();
    ask(one.map_or_else(all_topics, |one| vec![one]), TopicOp::Coordinator(CoordinatorOp::Stats), move |replies| {
        let mut all = Map::new();
        for (id, reply) in replies.iter().enumerate() {
            let AdminReply::Coordinator(stats) = reply else { return Err(unexpected()) };
            all.insert(id.to_string(), show_stats(stats));
        }
        Ok(Step::Reply(if is_one { json(&all.get("0")) } else { json(&all) }))
    })
}

fn show_stats(stats: &CoordinatorStats) -> Value {
    object!({
        "state": READY,
        "leastSigBits": stats.last_sequence,
        "lowWaterMark": stats.low_watermark,
        "ongoingTxnSize": stats.unfinished,
        "recoverStartTime": 0,
        "recoverEndTime": 0,
    })
}

pub(crate) fn internal_stats(_context: &Context<'_>, call: Call) -> Next {
    let topic = topic_of(call.number("coordinator")?)?;
    let name = format!("{}/persistent/{}", topic.namespace(), topic.local());
    ask(vec![topic], TopicOp::InternalStats, move |mut replies| {
        let Some(AdminReply::Internal(stats)) = replies.pop() else { return Err(unexpected()) };
        let log = object!({ "managedLedgerName": name, "managedLedgerInternalStats": render::internal(&stats) });
        Ok(Step::Reply(json(&object!({ "transactionLogStats": log }))))
    })
}

pub(crate) fn scale(_context: &Context<'_>, _call: Call) -> Next {
    let reason = format!("a Meridian region always has {COORDINATORS} transaction coordinators: they cannot be scaled");
    Err(ApiError::new(501, reason))
}

pub(crate) fn abort(_context: &Context<'_>, call: Call) -> Next {
    let txn = txn_id(&call)?;
    let op = TopicOp::Coordinator(CoordinatorOp::Abort(txn));
    ask(vec![topic_of(txn.coordinator)?], op, |_| Ok(Step::Reply(no_content())))
}

pub(crate) fn metadata(_context: &Context<'_>, call: Call) -> Next {
    let txn = txn_id(&call)?;
    describe(&call, vec![topic_of(txn.coordinator)?], CoordinatorOp::Describe(txn), |all, positions| {
        all.first().map(|one| show(one, positions)).into()
    })
}

pub(crate) fn slow(_context: &Context<'_>, call: Call) -> Next {
    let op = CoordinatorOp::List { older_than_ms: call.number("time")?, limit: LISTED_MAX };
    describe(&call, selected(&call)?.map_or_else(all_topics, |one| vec![one]), op, |all, positions| {
        all.iter().map(|one| (one.txn.to_string(), show(one, positions))).collect()
    })
}

/// Gets transactions from the coordinators, and then their positions from the topics, unless the query has `positions=false`.
/// A topic that fails has no positions: the request is most needed when something is stuck.
fn describe(
    call: &Call,
    coordinators: Vec<TopicName>,
    op: CoordinatorOp,
    respond: fn(&[TxnInfo], &Positions) -> Value,
) -> Next {
    let topics_max = if call.query_param("positions") == Some("false") { 0 } else { DESCRIBED_TOPICS_MAX };
    ask(coordinators, TopicOp::Coordinator(op), move |replies| {
        let mut all = Vec::new();
        for reply in replies {
            let AdminReply::Transactions(more) = reply else { return Err(unexpected()) };
            all.extend(more);
        }
        let used = all.iter().flat_map(|one| one.produced.iter().chain(one.acked.iter().map(|(topic, _)| topic)));
        let topics: BTreeSet<TopicName> = used.filter(|_| topics_max > 0).cloned().collect();
        let commands = topics.iter().take(topics_max).map(|topic| command(topic.clone(), TopicOp::Transactions));
        Step::commands(commands.collect(), move |_, replies| {
            Step::report(move |_| {
                let mut positions = Positions::new();
                for (topic, reply) in topics.iter().zip(&replies) {
                    let AdminReply::Participant(stats) = reply else { continue };
                    positions.extend(stats.open.iter().map(|open| ((topic.clone(), open.txn), open.clone())));
                }
                to_vec(&respond(&all, &positions))
            })
        })
    })
}

/// As in Pulsar, `timeoutAt` is the length of the timeout.
fn show(info: &TxnInfo, positions: &Positions) -> Value {
    let open_in = |topic: &TopicName| positions.get(&(topic.clone(), info.txn));
    let produced: Map<_, _> =
        info.produced.iter().map(|topic| (topic.to_string(), in_buffer(open_in(topic)))).collect();
    let mut acked = object!({});
    for (topic, subscription) in &info.acked {
        acked[topic.to_string()][subscription.as_str()] = in_pending_ack(open_in(topic), subscription);
    }
    let status = match info.status {
        TxnStatus::Open => "OPEN",
        TxnStatus::Committing => "COMMITTING",
        TxnStatus::Aborting => "ABORTING",
        TxnStatus::Committed => "COMMITTED",
        TxnStatus::Aborted => "ABORTED",
    };
    without_nulls(object!({
        "txnId": info.txn.to_string(),
        "status": status,
        "owner": info.owner,
        "openTimestamp": info.opened_ms,
        "timeoutAt": info.deadline_ms.saturating_sub(info.opened_ms),
        "producedPartitions": produced,
        "ackedPartitions": acked,
    }))
}
