//! Endpoints for the transactions of a topic (Pulsar's transaction buffer) and of a subscription (its pending ack store).

use super::{READY, txn_id};
use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{existing, single};
use crate::http::response::{ApiError, json, without_nulls};
use api::admin_command::{AdminReply, TopicOp};
use api::log_command::{CursorLayout, LogLayout, LogOp};
use api::txn::{OpenTxn, ParticipantStats, PendingAcks};
use base::{LedgerId, Position, SubscriptionName};
use serde_json::{Value, json as object};

/// Responds with `show` applied to the transactions of the topic in the path.
fn of_topic(
    context: &Context<'_>,
    call: &Call,
    show: impl FnOnce(&ParticipantStats) -> Value + Send + 'static,
) -> Next {
    existing(context, call)?;
    Step::command(command(single(context, call)?, TopicOp::Transactions), |_, reply| match reply {
        AdminReply::Participant(stats) => Ok(Step::Reply(json(&show(&stats)))),
        _ => Err(unexpected()),
    })
    .map(Step::without_redirect)
}

/// A subscription with the log and the transactions of its topic.
struct SubscriptionState<'a> {
    name: &'a SubscriptionName,
    cursor: &'a CursorLayout,
    log: &'a LogLayout,
    open: &'a [OpenTxn],
}

impl SubscriptionState<'_> {
    fn pending(&self) -> impl Iterator<Item = &PendingAcks> {
        self.open.iter().filter_map(|open| acks_of(open, self.name))
    }

    fn position_state(&self, position: Position) -> &'static str {
        let ledger = self.log.ledgers.iter().find(|ledger| ledger.id == position.ledger);
        let is_stored = ledger.is_some_and(|ledger| (0..ledger.entries.cast_signed()).contains(&position.entry.0));
        if position <= self.cursor.mark_delete {
            "MarkDelete"
        } else if !is_stored {
            "InvalidPosition"
        } else if self.pending().any(|acks| acks.cumulative >= Some(position) || acks.individual.contains(&position)) {
            "PendingAck"
        } else {
            "NotInPendingAck"
        }
    }
}

/// Like [`of_topic`], for the durable subscription in the path.
fn of_subscription(
    context: &Context<'_>,
    call: &Call,
    show: impl FnOnce(SubscriptionState<'_>) -> Value + Send + 'static,
) -> Next {
    existing(context, call)?;
    let topic = single(context, call)?;
    let name = call.subscription()?;
    let commands = [TopicOp::Transactions, TopicOp::Log(LogOp::Shape)].map(|op| command(topic.clone(), op));
    Step::commands(commands.into(), move |_, replies| match &replies[..] {
        [AdminReply::Participant(stats), AdminReply::Shape(log)] => {
            let missing = || ApiError::new(404, format!("topic {topic} has no durable subscription {name}"));
            let cursor = log.cursors.get(name.as_str()).ok_or_else(missing)?;
            Ok(Step::Reply(json(&show(SubscriptionState { name: &name, cursor, log, open: &stats.open }))))
        }
        [AdminReply::Failed(failure), _] | [_, AdminReply::Failed(failure)] => Err(failure.clone().into()),
        _ => Err(unexpected()),
    })
    .map(Step::without_redirect)
}

fn acks_of<'a>(open: &'a OpenTxn, subscription: &SubscriptionName) -> Option<&'a PendingAcks> {
    open.acks.iter().find(|acks| acks.subscription == *subscription)
}

/// A topic knows only its open transactions, so `aborted` is always false.
pub(super) fn in_buffer(open: Option<&OpenTxn>) -> Value {
    let first = open.and_then(|open| open.first);
    without_nulls(object!({ "startPosition": first.map(|first| first.to_string()), "aborted": false }))
}

pub(super) fn in_pending_ack(open: Option<&OpenTxn>, subscription: &SubscriptionName) -> Value {
    let cumulative = open.and_then(|open| acks_of(open, subscription)?.cumulative);
    without_nulls(object!({ "cumulativeAckPosition": cumulative.map(|position| position.to_string()) }))
}

pub(crate) fn buffer_stats(context: &Context<'_>, call: Call) -> Next {
    of_topic(context, &call, |stats| {
        object!({
            "state": READY,
            "maxReadPosition": stats.stable.to_string(),
            "ongoingTxnSize": stats.open.iter().filter(|open| open.first.is_some()).count(),
            "totalAbortedTransactions": stats.aborted,
            "lastSnapshotTimestamps": 0,
            "recoverStartTime": 0,
            "recoverEndTime": 0,
        })
    })
}

pub(crate) fn txn_in_buffer(context: &Context<'_>, call: Call) -> Next {
    let txn = txn_id(&call)?;
    of_topic(context, &call, move |stats| in_buffer(stats.open.iter().find(|open| open.txn == txn)))
}

pub(crate) fn pending_ack_stats(context: &Context<'_>, call: Call) -> Next {
    of_subscription(context, &call, |state| {
        let ongoing = state.pending().count();
        object!({ "state": READY, "ongoingTxnSize": ongoing, "recoverStartTime": 0, "recoverEndTime": 0 })
    })
}

pub(crate) fn txn_in_pending_ack(context: &Context<'_>, call: Call) -> Next {
    let txn = txn_id(&call)?;
    of_subscription(context, &call, move |state| {
        in_pending_ack(state.open.iter().find(|open| open.txn == txn), state.name)
    })
}

/// A batch counts as pending if any of its messages is.
pub(crate) fn position_in_pending_ack(context: &Context<'_>, call: Call) -> Next {
    let position = Position::new(LedgerId(call.number("ledger")?), call.number("entry")?);
    of_subscription(context, &call, move |state| object!({ "state": state.position_state(position) }))
}

pub(crate) fn internal_stats(_context: &Context<'_>, _call: Call) -> Next {
    let reason = "Meridian has no separate logs for transaction snapshots and pending acknowledgements: they are in the \
                  topic's cursor ledger, which its internalStats show";
    Err(ApiError::new(501, reason))
}
