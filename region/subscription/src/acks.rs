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
                self.waive_host_acks(key, ids, env);
                let (entries, outcome) = self.ack_each(ids, env);
                self.credit_entries(key, entries, env);
                outcome
            }
            AckedIds::Cumulative(id) if matches!(self.kind, Some(SubType::Exclusive | SubType::Failover)) => {
                self.ack_up_to(key, id, env)
            }
            // On Shared and Key_Shared it changes nothing and succeeds, as in Pulsar.
            AckedIds::Cumulative(_) => Ok(()),
        };

        // Even an acknowledgement that changes nothing waits: the one that covers it may not be durable yet (`cursor_ops` I1).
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

    /// A host reports its deliveries itself. The entries that it has read from a previous owner would otherwise count as owed.
    fn waive_host_acks(&self, key: ConsumerKey, ids: &[AckedId], env: &mut Env<'_>) {
        if !self.consumers.get(key).is_some_and(|consumer| consumer.spec.meters_deliveries()) {
            return;
        }
        let cursor = self.acks.target().cursor;
        for id in ids {
            if env.ledger.chain().contains(id.position) {
                env.outflow.or_default().record_dropped(cursor, id.position);
            }
        }
    }

    /// Acknowledges individual entries for a client without a consumer, and responds once that is durable.
    pub fn handle_ack_for(&mut self, ids: &[AckedId], reply: MoveReply, env: &mut Env<'_>) {
        self.meters.or_default().traffic.last_acked_ms = env.now.wall_ms;
        let (_, outcome) = self.ack_each(ids, env);
        match outcome {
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

    fn ack_up_to(&mut self, key: ConsumerKey, id: &AckedId, env: &Env<'_>) -> Result<(), BrokerError> {
        let outcome = self.acks.queue_up_to(id, env)?;
        if let AckOutcome::Queued { entries } = outcome {
            self.credit_entries(key, entries, env);
        }
        Ok(())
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
        self.is_read_only |= matches!(result, Err(CursorError::Copied { .. }));
        match self.acks.ops.finish(ctx, result, env.now.mono) {
            Some((op, Ok(()))) => self.handle_durable(ctx, op, env),
            Some((op, Err(_))) => self.handle_failed_op(ctx, op, env),
            None => (),
        }
        self.record_mark_delete(env);

        // A reset that continues has taken its waiters along by now, so they are not answered early.
        self.acks.ops.respond_finished(env);
        // The operation has made room for the next one.
        self.acks.submit(env);

        self.notify_end_of_topic(env);
        // Consumers may be below their limits of unacknowledged messages again, and keys may be free.
        self.dispatch(env);
    }

    fn handle_durable(&mut self, ctx: u64, op: Op, env: &mut Env<'_>) {
        self.merger.record_new_acks(&op);
        match op {
            Op::AckEach(acks) => self.settle(&acks, env),
            // Only Exclusive and Failover acknowledge cumulatively, and they track no pending entries.
            Op::AckUpTo(..) => (),
            Op::Merge(acks) => {
                self.merger.record_merged(None, self.cursor(), env);
                self.settle(&acks, env);
            }
            Op::MergeUpTo(up_to) => {
                if let Some(compacted) = self.acks.ops.compacted.if_used() {
                    compacted.ack_up_to(up_to, None);
                }
                self.merger.record_merged(None, self.cursor(), env);
                self.handle_advanced(0, env);
            }
            Op::Advance { expired, .. } => self.handle_advanced(expired, env),
            Op::Reset { partial, .. } => {
                let progress = self.reset.handle_moved(ctx, partial, &mut self.acks, env);
                self.follow_reset(progress, env);
            }
            Op::ResetPartial { .. } => {
                let progress = self.reset.store_properties(ctx, &mut self.acks, env);
                self.follow_reset(progress, env);
            }
            Op::SetProperties(_) => self.end_reset(env),
            Op::StoreCompacted => (),
        }
    }

    fn handle_failed_op(&mut self, ctx: u64, op: Op, env: &mut Env<'_>) {
        match op {
            Op::Merge(_) | Op::MergeUpTo(_) => self.merger.record_merged(Some(op), self.cursor(), env),
            // The first half has moved the cursor, so the reset goes on.
            Op::ResetPartial { .. } => {
                let progress = self.reset.store_properties(ctx, &mut self.acks, env);
                self.follow_reset(progress, env);
            }
            Op::Reset { .. } | Op::SetProperties(_) => self.end_reset(env),
            // The entries stay pending (I1), and the waiters get the error.
            Op::AckEach(_) | Op::AckUpTo(..) | Op::Advance { .. } | Op::StoreCompacted => (),
        }
    }

    fn follow_reset(&mut self, progress: ResetProgress, env: &mut Env<'_>) {
        match progress {
            ResetProgress::Continues => (),
            ResetProgress::Done => self.end_reset(env),
        }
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
        if !self.terminated || self.consumers.is_empty() {
            return;
        }
        let Some(cursor) = cursor(env, self.cursor()) else { return };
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
        let has_dropped = self.filter.take_dropped();
        if has_dropped {
            self.acks.submit(env);
        }
        if env.txns.as_used().is_some() {
            self.drop_aborted(env);
        }
    }
}
