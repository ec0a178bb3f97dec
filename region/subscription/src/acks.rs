//! The effects of client acknowledgements on consumers, counters and dispatch, before and after they are durable.
//!
//! **Invariants**
//! - I1  an entry leaves its consumer's pending entries only when its acknowledgement is durable.
//!
//! **Out of scope**  Validating and queueing acknowledgements (`acknowledger`).

mod transactional;

use super::cursor_ops::{AckReply, Op};
use super::{Dispatcher, MoveReply, Subscription};
use crate::acknowledger::AckOutcome;
use crate::env::{Env, cursor};
use crate::reset::ResetProgress;
use api::client::{ConsumerKey, SubType};
use api::event::{BrokerError, ClientEvent};
use api::io::ConnId;
use api::request::{AckRequest, AckedId, AckedIds};
use base::{Mono, Position};
use link::cursors::AckedSet;
use managed::{AckSet, CursorError, ManagedLedger};

impl Subscription {
    /// The local positions acknowledged here since the last call; none during a reset.
    pub fn take_new_acks(&mut self, ledger: &ManagedLedger) -> Option<AckedSet> {
        if self.reset.is_running() { None } else { self.merger.take_new_acks(self.cursor(), &self.acks.ops, ledger) }
    }

    /// Whether [`Self::merge`] can run now.
    pub fn can_merge(&self, now: Mono) -> bool {
        !self.reset.is_running() && self.merger.can_merge(now)
    }

    /// Handles a client's acknowledgement. A requested response is sent once it is durable. Acknowledgements from unknown
    /// consumers are dropped without a response.
    pub fn handle_ack(&mut self, key: ConsumerKey, ack: AckRequest, env: &mut Env<'_>) {
        let Some(consumer) = self.consumers.get_mut(key) else { return };
        consumer.meters.last_acked_ms = env.now.wall_ms;
        self.apply_ack(key, ack, env);
    }

    /// The acknowledgements of transactions.
    pub fn txn_acks(&mut self) -> transactional::TxnAcks<'_> {
        transactional::TxnAcks(self)
    }

    /// Handles an acknowledgement from a consumer that has just been removed.
    pub fn handle_late_ack(&mut self, conn: ConnId, ack: AckRequest, env: &mut Env<'_>) {
        self.apply_ack(ConsumerKey { conn, consumer_id: ack.consumer_id }, ack, env);
    }

    fn apply_ack(&mut self, key: ConsumerKey, ack: AckRequest, env: &mut Env<'_>) {
        self.meters.or_default().traffic.last_acked_ms = env.now.wall_ms;
        let conn = key.conn;
        let consumer_id = key.consumer_id;
        let reply = ack.request_id.map(|request_id| AckReply { conn, consumer_id, request_id });
        let outcome = match &ack.acked {
            AckedIds::Individual(ids) => {
                let (entries, outcome) = self.ack_each(ids, env);
                self.credit_entries(key, entries, env);
                outcome
            }
            AckedIds::Cumulative(id) if matches!(self.kind, Some(SubType::Exclusive | SubType::Failover)) => {
                self.acks.queue_up_to(id, env).map(|outcome| {
                    if let AckOutcome::Queued { entries } = outcome {
                        self.credit_entries(key, entries, env);
                    }
                })
            }
            // On Shared and Key_Shared it changes nothing and succeeds, as in Pulsar.
            AckedIds::Cumulative(_) => Ok(()),
        };
        match (outcome, &ack.acked) {
            (Ok(()), AckedIds::Individual(_)) => self.acks.ops.wait_each(reply),
            (Ok(()), AckedIds::Cumulative(_)) => self.acks.ops.wait_up_to(reply),
            (Err(failure), _) => {
                if let Some(reply) = reply {
                    reply.send(Some(failure), env);
                }
            }
        }
        self.acks.submit(env);
        self.acks.ops.respond_finished(env);
    }

    /// Acknowledges individual entries for a client without a consumer, and responds once that is durable.
    pub fn handle_ack_for(&mut self, ids: &[AckedId], reply: MoveReply, env: &mut Env<'_>) {
        self.meters.or_default().traffic.last_acked_ms = env.now.wall_ms;
        match self.ack_each(ids, env).1 {
            Ok(()) => self.acks.ops.wait_each_for(reply),
            Err(error) => reply.reject(error, env),
        }
        self.acks.submit(env);
        self.acks.ops.respond_finished(env);
    }

    /// Acknowledges individual entries and returns their count. An invalid id fails the response, but not the other ids.
    fn ack_each(&mut self, ids: &[AckedId], env: &Env<'_>) -> (u64, Result<(), BrokerError>) {
        let mut outcome = Ok(());
        let mut entries = 0;
        for id in ids {
            match self.acks.queue_one(id, env) {
                Ok(AckOutcome::AlreadyAcked) => self.settle(&[(id.position, None)], env),
                Ok(AckOutcome::Queued { entries: queued }) => entries += queued,
                Err(failure) => outcome = Err(failure),
            }
        }
        (entries, outcome)
    }

    /// Counts acks for Exclusive and Failover, which track no pending entries. Other types count them in `settle`.
    fn credit_entries(&mut self, key: ConsumerKey, entries: u64, env: &Env<'_>) {
        if let (Dispatcher::Single(_), Some(consumer)) = (&self.dispatcher, self.consumers.get_mut(key)) {
            let messages = entries * consumer.meters.messages_per_entry();
            consumer.meters.record_acked(env.now, messages);
            self.meters.or_default().traffic.record_acked(env.now, messages);
        }
    }

    /// Handles the completion of a cursor operation that this subscription started.
    pub fn handle_cursor_done(&mut self, ctx: u64, result: Result<(), CursorError>, env: &mut Env<'_>) {
        let finished = self.acks.ops.finish(ctx, result, env.now.mono);
        if let Some((op, Ok(()))) = &finished {
            self.merger.record_new_acks(op);
        }
        match finished {
            Some((Op::AckEach(acks), Ok(()))) => self.settle(&acks, env),
            Some((Op::Merge(acks), Ok(()))) => {
                self.merger.record_merged(None, self.cursor(), env);
                self.settle(&acks, env);
            }
            Some((Op::MergeUpTo(up_to), Ok(()))) => {
                self.acks.ops.compacted.if_used().into_iter().for_each(|acks| acks.ack_up_to(up_to, None));
                self.merger.record_merged(None, self.cursor(), env);
                self.handle_advanced(0, env);
            }
            Some((op @ (Op::Merge(_) | Op::MergeUpTo(_)), Err(_))) => {
                self.merger.record_merged(Some(op), self.cursor(), env)
            }
            Some((Op::Advance { expired, .. }, Ok(()))) => self.handle_advanced(expired, env),
            Some((Op::Reset { partial, .. }, Ok(()))) => {
                match self.reset.handle_moved(ctx, partial, &mut self.acks, env) {
                    ResetProgress::Continues => {}
                    ResetProgress::Done => self.end_reset(env),
                }
            }
            Some((Op::ResetPartial { .. }, _)) => match self.reset.store_properties(ctx, &mut self.acks, env) {
                ResetProgress::Continues => {}
                ResetProgress::Done => self.end_reset(env),
            },
            Some((Op::Reset { .. }, Err(_)) | (Op::SetProperties(_), _)) => self.end_reset(env),
            Some((Op::StoreCompacted, _)) => {}
            Some((Op::AckUpTo(..), Ok(())) | (Op::AckEach(_) | Op::AckUpTo(..) | Op::Advance { .. }, Err(_)))
            | None => {}
        }
        self.record_mark_delete(env);
        self.acks.ops.respond_finished(env);
        self.acks.submit(env);
        self.notify_end_of_topic(env);
        self.dispatch(env);
    }

    /// Releases durably acknowledged entries (I1).
    fn settle(&mut self, acks: &[(Position, Option<AckSet>)], env: &Env<'_>) {
        let (Dispatcher::Shared(shared), mut cx) = self.split() else { return };
        for (position, _) in acks {
            if let Some((key, messages)) = shared.settle(*position, &mut cx, env) {
                cx.record_acked(env.now, key, messages);
            }
        }
    }

    /// Records when the mark-delete position moved, and drops the redelivery counts that it covers.
    fn record_mark_delete(&mut self, env: &Env<'_>) {
        if let Some(now_at) = self.acks.take_moved_mark_delete(env) {
            self.meters.or_default().last_mark_delete_ms = env.now.wall_ms;
            self.redeliveries.forget_up_to(now_at);
            self.acks.ops.forget_skipped(now_at);
        }
    }

    /// Notifies consumers once a terminated topic has no backlog left.
    pub(super) fn notify_end_of_topic(&mut self, env: &mut Env<'_>) {
        let Some(cursor) = cursor(env, self.cursor()).filter(|_| self.terminated && !self.consumers.is_empty()) else {
            return;
        };
        if cursor.backlog_entries(env.ledger) > 0
            || self.acks.ops.compacted.is_behind(cursor.mark_delete(), env.compacted)
        {
            return;
        }
        for ConsumerKey { conn, consumer_id } in self.consumers.take_unaware_of_end() {
            env.out.emit(conn, ClientEvent::EndOfTopic { consumer_id });
        }
    }

    /// Ends a call: charges the filter's work and submits the acks of dropped and aborted entries.
    pub(super) fn acknowledge_dropped(&mut self, env: &mut Env<'_>) {
        self.filter.charge(&mut env.out.work);
        if self.filter.take_dropped() {
            self.acks.submit(env);
        }
        if env.txns.as_used().is_some() {
            self.drop_aborted(env);
        }
    }
}
