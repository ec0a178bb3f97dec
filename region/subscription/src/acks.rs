//! Client acknowledgements: validation, submission to the cursor, and the follow-up once they are durable.
//!
//! **Invariants**
//! - I1  an entry leaves its consumer's pending entries only when its acknowledgement is durable.
//! - I2  an id that matches no entry of this topic acknowledges nothing and gets an error that names it.

use super::cursor_ops::{AckReply, Op};
use super::{Dispatcher, MoveReply, Subscription, holes};
use crate::env::{Env, cursor, mark_delete};
use api::client::{ConsumerKey, SubType};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::{AckRequest, AckedId, AckedIds};
use base::{Mono, Position};
use cursors::AckedSet;
use managed::{AckSet, CursorError, CursorId, ManagedLedger};
use wire::payload::BATCH_MESSAGES_MAX;

/// Ack set words needed for the largest batch.
const ACK_WORDS_MAX: usize = BATCH_MESSAGES_MAX.div_ceil(64) as usize;

/// What an acknowledged message id resolves to.
#[derive(Clone, Debug, PartialEq, Eq)]
enum AckTarget {
    /// At or before the mark-delete position, or trimmed.
    AlreadyAcked,
    /// An entry, and the messages of it that remain unacknowledged.
    Entry(Position, Option<AckSet>),
}

impl Subscription {
    /// Enables or disables the replication of acknowledgements.
    pub fn set_replicated(&mut self, replicated: bool, ledger: &ManagedLedger) {
        self.merger.set_replicated(replicated, self.cursor, ledger);
    }

    pub fn is_replicated(&self) -> bool {
        self.merger.is_replicated()
    }

    /// The local positions acknowledged here since the last call; none during a reset.
    pub fn take_new_acks(&mut self, ledger: &ManagedLedger) -> Option<AckedSet> {
        if self.resetting { None } else { self.merger.take_new_acks(self.cursor, &self.ops, ledger) }
    }

    /// Whether [`Self::merge`] can run now.
    pub fn can_merge(&self, now: Mono) -> bool {
        !self.resetting && self.merger.can_merge(now)
    }

    /// Applies remote acknowledgements, which ends delivery of those entries. Returns the rest to merge later.
    pub fn merge(&mut self, positions: AckedSet, env: &mut Env<'_>) -> AckedSet {
        self.merger.merge(positions, self.op_target(), &mut self.ops, env)
    }

    /// Handles a client's acknowledgement. A requested response is sent once it is durable. Acknowledgements from unknown
    /// consumers are dropped without a response.
    pub fn handle_ack(&mut self, key: ConsumerKey, ack: AckRequest, env: &mut Env<'_>) {
        let Some(consumer) = self.consumers.get_mut(key) else { return };
        consumer.meters.last_acked_ms = env.now.wall_ms;
        self.apply_ack(key, ack, env);
    }

    /// Handles an acknowledgement from a consumer that has just been removed.
    pub fn handle_late_ack(&mut self, conn: ConnId, ack: AckRequest, env: &mut Env<'_>) {
        self.apply_ack(ConsumerKey { conn, consumer_id: ack.consumer_id }, ack, env);
    }

    fn apply_ack(&mut self, key: ConsumerKey, ack: AckRequest, env: &mut Env<'_>) {
        self.meters.traffic.last_acked_ms = env.now.wall_ms;
        let (conn, consumer_id) = (key.conn, key.consumer_id);
        let reply = ack.request_id.map(|request_id| AckReply { conn, consumer_id, request_id });
        let outcome = match &ack.acked {
            AckedIds::Individual(ids) => {
                let (entries, outcome) = self.ack_each(ids, env);
                self.credit_entries(key, entries, env);
                outcome
            }
            AckedIds::Cumulative(id) => self.ack_up_to(key, id, env),
        };
        match (outcome, &ack.acked) {
            (Ok(()), AckedIds::Individual(_)) => self.ops.wait_each(reply),
            (Ok(()), AckedIds::Cumulative(_)) => self.ops.wait_up_to(reply),
            (Err(failure), _) => {
                if let Some(reply) = reply {
                    reply.send(Some(failure), env);
                }
            }
        }
        self.ops.submit(self.op_target(), env);
        self.ops.respond_finished(env);
    }

    /// Acknowledges individual entries for a client without a consumer, and responds once that is durable.
    pub fn handle_ack_for(&mut self, ids: &[AckedId], reply: MoveReply, env: &mut Env<'_>) {
        self.meters.traffic.last_acked_ms = env.now.wall_ms;
        match self.ack_each(ids, env).1 {
            Ok(()) => self.ops.wait_each_for(reply),
            Err(error) => reply.reject(error, env),
        }
        self.ops.submit(self.op_target(), env);
        self.ops.respond_finished(env);
    }

    /// Acknowledges individual entries and returns their count. An invalid id fails the response, but not the other ids.
    fn ack_each(&mut self, ids: &[AckedId], env: &Env<'_>) -> (u64, Result<(), BrokerError>) {
        let mut outcome = Ok(());
        let mut entries = 0;
        for id in ids {
            match resolve_id(self.cursor, id, env) {
                Ok(AckTarget::AlreadyAcked) => self.settle(&[(id.position, None)], env),
                Ok(AckTarget::Entry(position, left)) => match self.queue_ack(position, left, env) {
                    Ok(()) => entries += 1,
                    Err(rejection) => {
                        self.ack_warnings.get_or_insert_default().record_rejected(&rejection);
                        outcome = Err(rejection);
                    }
                },
                Err(failure) => outcome = Err(failure),
            }
        }
        (entries, outcome)
    }

    fn queue_ack(&mut self, position: Position, left: Option<AckSet>, env: &Env<'_>) -> Result<(), BrokerError> {
        holes::admit(env.ledger, self.cursor, &self.ops, position, left.is_some())?;
        self.ops.add_each(position, left).map_err(|full| (ErrorCode::TooMany, full.to_string()))
    }

    /// A warning for the log about a pause or about rejected acknowledgements, if one is due.
    pub fn take_ack_warning(&mut self, now: Mono, ledger: &ManagedLedger) -> Option<String> {
        if self.ack_warnings.is_none() && !holes::is_paused(ledger, self.cursor) {
            return None;
        }
        self.ack_warnings.get_or_insert_default().take(now, ledger, self.cursor)
    }

    /// Cumulative acknowledgement. On Shared and Key_Shared it changes nothing and succeeds, as in Pulsar.
    fn ack_up_to(&mut self, key: ConsumerKey, id: &AckedId, env: &Env<'_>) -> Result<(), BrokerError> {
        if !matches!(self.kind, Some(SubType::Exclusive | SubType::Failover)) {
            return Ok(());
        }
        let target = id.position;
        let before = mark_delete(env, self.cursor);
        let (up_to, left) = if target <= before {
            return Ok(());
        } else if env.ledger.contains(target) {
            (target, ack_set(id)?)
        } else if target < env.ledger.last_confirmed() {
            (env.ledger.previous_position(target), None) // Between two ledgers: the last entry before it.
        } else {
            return Err(unknown_entry(target, env));
        };
        let entries = env.ledger.entries_after(before).saturating_sub(env.ledger.entries_after(up_to));
        self.ops.add_up_to(up_to, left);
        self.credit_entries(key, entries, env);
        Ok(())
    }

    /// Counts acks for Exclusive and Failover, which track no pending entries. Other types count them in `settle`.
    fn credit_entries(&mut self, key: ConsumerKey, entries: u64, env: &Env<'_>) {
        if let (Dispatcher::Single(_), Some(consumer)) = (&self.dispatcher, self.consumers.get_mut(key)) {
            let messages = entries * consumer.meters.messages_per_entry();
            consumer.meters.record_acked(env.now, messages);
            self.meters.traffic.record_acked(env.now, messages);
        }
    }

    /// Handles the completion of a cursor operation that this subscription started.
    pub fn handle_cursor_done(&mut self, ctx: u64, result: Result<(), CursorError>, env: &mut Env<'_>) {
        let finished = self.ops.finish(ctx, result, env.now.mono);
        if let Some((op, Ok(()))) = &finished {
            self.merger.record_new_acks(op);
        }
        match finished {
            Some((Op::AckEach(acks), Ok(()))) => self.settle(&acks, env),
            Some((Op::Merge(acks), Ok(()))) => {
                self.merger.record_merged(None, self.cursor, env);
                self.settle(&acks, env);
            }
            Some((Op::MergeUpTo(_), Ok(()))) => {
                self.merger.record_merged(None, self.cursor, env);
                self.handle_advanced(0, env);
            }
            Some((op @ (Op::Merge(_) | Op::MergeUpTo(_)), Err(_))) => {
                self.merger.record_merged(Some(op), self.cursor, env)
            }
            Some((Op::Advance { expired, .. }, Ok(()))) => self.handle_advanced(expired, env),
            Some((Op::Reset { partial, .. }, Ok(()))) => self.handle_reset(ctx, partial, env),
            Some((Op::ResetPartial { .. }, _)) => self.store_reset_properties(ctx, env),
            Some((Op::Reset { .. }, Err(_)) | (Op::SetProperties(_), _)) => self.end_reset(env),
            Some((Op::AckUpTo(..), Ok(())) | (Op::AckEach(_) | Op::AckUpTo(..) | Op::Advance { .. }, Err(_)))
            | None => {}
        }
        self.record_mark_delete(env);
        self.ops.respond_finished(env);
        self.ops.submit(self.op_target(), env);
        self.notify_end_of_topic(env);
        self.dispatch(env);
    }

    /// Releases durably acknowledged entries (I1).
    fn settle(&mut self, acks: &[(Position, Option<AckSet>)], env: &Env<'_>) {
        let (Dispatcher::Shared(shared), mut members) = self.split() else { return };
        for (position, _) in acks {
            if let Some((key, messages)) = shared.settle(*position, &mut members, env) {
                members.meters.traffic.record_acked(env.now, messages);
                if let Some(consumer) = members.consumers.get_mut(key) {
                    consumer.meters.record_acked(env.now, messages);
                }
            }
        }
    }

    /// Records when the mark-delete position moved, and drops the redelivery counts that it covers.
    fn record_mark_delete(&mut self, env: &Env<'_>) {
        let now_at = mark_delete(env, self.cursor);
        if now_at != self.mark_delete_seen {
            self.mark_delete_seen = now_at;
            self.meters.last_mark_delete_ms = env.now.wall_ms;
            self.redeliveries.forget_up_to(now_at);
        }
    }

    /// Notifies consumers once a terminated topic has no backlog left.
    pub(super) fn notify_end_of_topic(&mut self, env: &mut Env<'_>) {
        let Some(cursor) = cursor(env, self.cursor).filter(|_| self.terminated && !self.consumers.is_empty()) else {
            return;
        };
        if cursor.backlog_entries(env.ledger) > 0 {
            return;
        }
        for ConsumerKey { conn, consumer_id } in self.consumers.take_unaware_of_end() {
            env.out.emit(conn, ClientEvent::EndOfTopic { consumer_id });
        }
    }

    /// Ends a call: charges the filter's work and submits the acks of dropped entries.
    pub(super) fn acknowledge_dropped(&mut self, env: &mut Env<'_>) {
        self.filter.charge(&mut env.out.work);
        if self.filter.take_dropped() {
            self.ops.submit(self.op_target(), env);
        }
    }
}

/// The unacknowledged rest of a batch; `None` if there is none.
fn ack_set(id: &AckedId) -> Result<Option<AckSet>, BrokerError> {
    if id.ack_set.len() > ACK_WORDS_MAX {
        let text =
            format!("an ack set of {} words is longer than any batch: at most {ACK_WORDS_MAX}", id.ack_set.len());
        return Err((ErrorCode::Invalid, text));
    }
    Ok(Some(AckSet::from_wire(&id.ack_set)).filter(|left| !left.is_empty()))
}

fn unknown_entry(position: Position, env: &Env<'_>) -> BrokerError {
    let (first, last) = (env.ledger.first_position(), env.ledger.last_confirmed());
    let text = format!(
        "entry {position} does not exist in this topic, which holds {first} to {last}; it was not acknowledged"
    );
    (ErrorCode::Invalid, text)
}

/// Checks one id (I2).
fn resolve_id(cursor: CursorId, id: &AckedId, env: &Env<'_>) -> Result<AckTarget, BrokerError> {
    let position = id.position;
    if position <= mark_delete(env, cursor) || position < env.ledger.first_position() {
        return Ok(AckTarget::AlreadyAcked);
    }
    if !env.ledger.contains(position) {
        return Err(unknown_entry(position, env));
    }
    Ok(AckTarget::Entry(position, ack_set(id)?))
}
