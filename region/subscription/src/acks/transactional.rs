//! Acknowledgements of transactions, and the acknowledgement of aborted entries.
//!
//! The topic's participant holds a transaction's acknowledgements until it ends. Dispatch treats them as acknowledged (`deliver`),
//! and they no longer count towards the limits on unacknowledged messages. But an entry stays pending with its consumer, and so
//! blocks its key as before.
//!
//! **Invariants**
//! - I1  a commit goes through the same operations as a plain acknowledgement.
//! - I2  aborted entries take at most half of the holes that a cursor may have, and none of a reader's.
//!
//! **Tests**  `region/broker/src/topic_tests/txn_acks.rs`.

use crate::cursor_ops::{OP_COST_MAX, Op, Slots};
use crate::env::{Env, cursor};
use crate::{Dispatcher, MoveReply, Subscription};
use api::client::{ConsumerKey, SubType};
use api::event::{BrokerError, ErrorCode};
use api::request::{AckRequest, AckedId, AckedIds};
use api::txn::Access;
use base::{Position, TxnId};
use managed::{Cursor, CursorKind, ManagedLedger};
use txn::participant::{TxnAck, intersect};

/// The pending acknowledgements of a topic whose tenant is short of memory.
const SHORT_ACKS_MAX: usize = 1_000;

/// Entries that a Shared consumer holds can always be acknowledged: dispatch limits them, and the commit frees their memory.
fn check_memory(sub: &Subscription, ack: &AckRequest, env: &Env<'_>) -> Result<(), BrokerError> {
    let (true, AckedIds::Individual(ids)) = (env.is_short_of_memory, &ack.acked) else { return Ok(()) };
    let is_held = |id: &AckedId| sub.dispatcher.shared().is_some_and(|own| own.pending.holder(id.position).is_some());
    if env.txns.acks().cost() + ids.len() <= SHORT_ACKS_MAX || ids.iter().all(is_held) {
        return Ok(());
    }
    let text = format!(
        "the tenant of subscription '{}' is above its memory limit, so open transactions may hold {SHORT_ACKS_MAX} \
         acknowledgements on its topic; commit or abort some, or acknowledge cumulatively",
        sub.name()
    );
    Err((ErrorCode::NotAllowed, text))
}

/// A transaction's use of a subscription.
#[derive(Debug)]
pub struct TxnAcks<'a>(pub(super) &'a mut Subscription);

impl TxnAcks<'_> {
    /// Handles an acknowledgement by `role` within a transaction. The topic responds once it is durable.
    ///
    /// # Errors
    /// The response to send; nothing changed.
    pub fn acknowledge(
        self,
        key: ConsumerKey,
        ack: &AckRequest,
        role: Option<&str>,
        env: &mut Env<'_>,
    ) -> Result<(), BrokerError> {
        let Self(sub) = self;
        check_memory(sub, ack, env)?;
        let ids = hold(sub, key, ack.txn.unwrap_or_default(), ack, role, env)?;
        sub.meters.or_default().traffic.last_acked_ms = env.now.wall_ms;
        sub.credit_entries(key, ids.len() as u64, env);
        if let (Dispatcher::Shared(shared), mut cx) = sub.split() {
            for id in ids {
                let left = cx.messages_left(env, id.position);
                if let Some((holder, less)) = shared.pending.shrink(id.position, left) {
                    cx.record_acked(env.now, holder, less.into());
                    shared.resume(holder);
                }
            }
            shared.dispatch(&mut cx, env);
            sub.acknowledge_dropped(env);
        }
        Ok(())
    }

    /// Applies the acknowledgements of a committed transaction (I1). False if the cursor does not have them all yet: the caller
    /// repeats the call after the subscription's next input.
    pub fn commit(self, acks: &[TxnAck], env: &mut Env<'_>) -> bool {
        let Self(sub) = self;
        if sub.reset.is_running() {
            return false;
        }
        let id = sub.cursor();
        let is_missing = |ack: &&TxnAck, env: &Env<'_>| cursor(env, id).is_some_and(|own| !has(own, ack, env.ledger));
        if let Some(compacted) = sub.acks.ops.compacted.if_used() {
            acks.iter().for_each(|ack| compacted.commit(ack, env.compacted));
        }
        for ack in acks.iter().filter(|ack| is_missing(ack, env)) {
            if ack.is_cumulative {
                sub.acks.ops.add_up_to(ack.position, ack.left.clone());
            } else if sub.acks.ops.add_each(ack.position, ack.left.clone()).is_err() {
                break;
            }
        }
        sub.acks.submit(env);
        sub.acks.ops.respond_finished(env);
        let is_done = !acks.iter().any(|ack| is_missing(&ack, env));
        if is_done {
            acks.iter().filter(|ack| ack.left.is_none()).for_each(|ack| drop(sub.acks.ops.take_skipped(ack)));
        }
        is_done
    }

    /// Redelivers the messages that an aborted transaction has acknowledged. An Exclusive or Failover subscription restarts from
    /// its oldest unacknowledged message at its next wake-up.
    pub fn abort(self, acks: &[TxnAck], env: &mut Env<'_>) {
        let Self(sub) = self;
        let skipped: Vec<(Position, Slots)> = acks.iter().flat_map(|ack| sub.acks.ops.take_skipped(ack)).collect();
        let is_by_key = sub.kind == Some(SubType::KeyShared);
        match sub.split() {
            (Dispatcher::Idle, _) => (),
            (Dispatcher::Single(single), cx) => {
                if acks.iter().any(|ack| ack.is_cumulative || ack.position < single.read_from()) {
                    single.rewind(&cx, env);
                }
            }
            (Dispatcher::Shared(shared), mut cx) => {
                for position in acks.iter().map(|ack| ack.position) {
                    if !cx.is_acked(env, position)
                        && let Some(entry) = shared.take_back(position)
                    {
                        cx.redeliveries.increment(position);
                        shared.enqueue(position, entry.slot);
                    }
                }
                for (position, slots) in skipped {
                    let is_known = shared.pending.holder(position).is_some() || shared.replay.slot(position).is_some();
                    if !is_known && position < shared.read_from() {
                        cx.redeliveries.increment(position);
                        shared.enqueue(position, if is_by_key { slots.by_key } else { slots.by_chunk });
                    }
                }
                shared.dispatch(&mut cx, env);
            }
        }
        sub.acknowledge_dropped(env);
    }
}

/// Passes the acknowledgement to the participant, and returns the entries that it names.
fn hold<'a>(
    sub: &Subscription,
    key: ConsumerKey,
    txn: TxnId,
    ack: &'a AckRequest,
    role: Option<&str>,
    env: &mut Env<'_>,
) -> Result<&'a [AckedId], BrokerError> {
    env.txns.check(txn, Access::Acknowledge, role).map_err(|(_, text)| (ErrorCode::TxnNotFound, text))?;
    let (ids, is_cumulative) = match &ack.acked {
        AckedIds::Individual(ids) => (ids.as_slice(), false),
        AckedIds::Cumulative(id) => (std::slice::from_ref(id), true),
    };
    if is_cumulative && !matches!(sub.kind, Some(SubType::Exclusive | SubType::Failover)) {
        let text = format!("subscription '{}' is shared and takes no cumulative acknowledgement", sub.name);
        return Err((ErrorCode::NotAllowed, text));
    }
    let Some(own) = env.ledger.cursor(sub.cursor()).filter(|_| !sub.reset.is_running()) else {
        return Err((ErrorCode::NotReady, "the subscription is being reset".to_owned()));
    };
    let mut acks = Vec::with_capacity(ids.len());
    for id in ids {
        if !own.is_acked(id.position) && !env.ledger.chain().contains(id.position) {
            return Err(crate::acknowledger::unknown_entry(id.position, env));
        }
        acks.push(TxnAck { position: id.position, left: crate::acknowledger::ack_set(id)?, is_cumulative });
    }
    let acked = |position| match env.ledger.chain().contains(position) {
        true => sub.acks.ops.remaining(own, position),
        false => sub.acks.ops.compacted.remaining_of_freed(position),
    };
    let cursor = (sub.cursor(), own.name());
    env.txns.or_default().acknowledge(txn, cursor, acks, acked, ack.request_id.map(|id| (key, id)))?;
    Ok(ids)
}

/// Whether the acknowledgement would not change the cursor.
fn has(cursor: &Cursor, ack: &TxnAck, ledger: &ManagedLedger) -> bool {
    let chain = ledger.chain();
    let position = ack.position;
    let is_covered = |left| intersect(Some(Clone::clone(left)), ack.left.clone()).as_ref() == Some(left);
    let has_entry = cursor.is_acked(position) || cursor.batch_ack(position).is_some_and(is_covered);
    let has_earlier = !ack.is_cumulative || chain.next(cursor.mark_delete()) >= position;
    !chain.contains(position) || (has_entry && has_earlier)
}

impl Subscription {
    /// Acknowledges the next aborted entries, so that they leave no backlog even without consumers. The completion continues it.
    pub(super) fn drop_aborted(&mut self, env: &mut Env<'_>) {
        self.acks.ops.cancel_sweep();
        let (Some(txns), Some(own)) = (env.txns.as_used(), env.ledger.cursor(self.cursor())) else { return };
        let chain = env.ledger.chain();
        let ops = &mut self.acks.ops;
        let is_held = self.is_read_only || self.reset.is_running() || ops.is_waiting() || !env.ledger.is_open();
        if txns.aborted().last().is_none_or(|last| last <= own.mark_delete()) || is_held {
            return;
        }
        if let Some(run) = txns.aborted().run_of(chain.next(own.mark_delete())) {
            return self.acks.start_move(Op::Advance { up_to: run.end(), expired: 0 }, MoveReply::Ignore, env);
        }
        if own.kind() == CursorKind::Volatile || own.holes() >= env.ledger.options().cursor_ranges_max / 2 {
            return; // I2
        }
        // Entries after the stable position may still become aborted.
        let from = ops.swept().max(own.mark_delete()).next();
        let end = txns.first_unstable().unwrap_or(Position::LATEST);
        let runs = txns.aborted().runs_from(from).flat_map(|run| {
            let first = if run.ledger == from.ledger { run.first.max(from.entry.0) } else { run.first };
            (first..=run.last).map(move |entry| Position::new(run.ledger, entry))
        });
        let slice: Vec<Position> = runs.take_while(|position| *position < end).take(OP_COST_MAX / 2).collect();
        let Some(&last) = slice.last() else { return };
        slice.iter().filter(|position| !own.is_acked(**position)).for_each(|position| ops.drop_entry(*position));
        ops.set_swept(last, (slice.len() == OP_COST_MAX / 2).then_some(env.now.mono));
        env.out.work.add(slice.len() as u64);
        self.acks.submit(env);
    }
}
