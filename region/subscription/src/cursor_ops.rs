//! The pipeline of cursor operations: in-flight writes, queued acknowledgements and their waiters.
//!
//! At most [`ACK_OPS_MAX`] acknowledgement operations are in flight; later acks are merged into the next one. Merging is sound
//! because acks commute: an acknowledged entry stays acknowledged, and a batch's ack sets intersect.
//!
//! **Invariants**
//! - I1  a response is sent only when its operation and all earlier ones are durable or have failed. So an
//!   acknowledgement that changes nothing waits for the one that already covers it.
//! - I2  queued and in-flight acknowledgements cost at most [`ACK_COST_MAX`].
//! - I3  an operation rejected by a busy log is retried, and its response waits.
//! - I4  resets, skips and expiries reach the log in request order, even if retried: none undoes a later one.
//!
//! **Out of scope**  The effect of a completed operation on consumers (`acks`, `moves`).

mod transactional;

pub(crate) use transactional::Slots;

use crate::compacted_acks::{CompactedAcks, CursorWrite};
use crate::env::{Env, SubId, cursor, mark_delete};
use crate::outflow::LogAccess;
use crate::reply::MoveReply;
use api::admin_command::FailureKind;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use base::lazy_box::LazyBox;
use base::{ErrorClass, Mono, Position, SubscriptionName};
use managed::{AckSet, CursorError, CursorId};
use std::collections::BTreeMap;
use std::time::Duration;
use txn::participant::{Remaining, intersect};

/// Maximum acknowledgement operations in flight.
pub(crate) const ACK_OPS_MAX: usize = 8;
/// Maximum positions plus ack set words that are queued or in flight.
pub(super) const ACK_COST_MAX: usize = 400_000;
/// The same limit for one operation (at least one position), and the holes that one cumulative ack may pass. All [`ACK_OPS_MAX`]
/// operations can start in one step.
pub(crate) const OP_COST_MAX: usize = 4_000;
/// Maximum cursor moves waiting for a busy log; further ones fail.
const DEFERRED_MAX: usize = 16;
/// An operation that completes as soon as all earlier ones have.
const NOOP: Op = Op::AckEach(Vec::new());
/// How long to wait after the log was busy.
const BUSY_WAIT: Duration = Duration::from_millis(100);

/// The subscription and cursor that an operation applies to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpTarget {
    pub sub: SubId,
    pub cursor: CursorId,
}

/// The client request to respond to when an acknowledgement completes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AckReply {
    pub conn: ConnId,
    pub consumer_id: u64,
    pub request_id: u64,
}

/// A requester waiting for an operation's outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Waiter {
    Ack(AckReply),
    Move(MoveReply),
}

/// One operation on the cursor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Op {
    AckEach(Vec<(Position, Option<AckSet>)>),
    AckUpTo(Position, Option<AckSet>),
    /// A skip or expiry: acknowledges everything up to a position. `expired` of those entries count as expired.
    Advance {
        up_to: Position,
        expired: u64,
    },
    /// Sets the mark-delete position. `partial` is the next entry, with the ack set to leave unacknowledged.
    Reset {
        to: Position,
        partial: Option<(Position, AckSet)>,
    },
    /// The second half of a reset with `partial`.
    ResetPartial {
        next: Position,
        left: Option<AckSet>,
    },
    /// The last step of a reset that other regions follow: stores its cursor properties.
    SetProperties(BTreeMap<String, String>),
    /// Stores the position in the compacted log.
    StoreCompacted,
    /// Individual acknowledgements from other regions.
    Merge(Vec<(Position, Option<AckSet>)>),
    /// A cumulative acknowledgement from other regions.
    MergeUpTo(Position),
}

#[derive(Debug)]
pub(crate) struct InFlight {
    op: Op,
    waiters: Vec<Waiter>,
    outcome: Option<Result<(), CursorError>>,
}

/// Acknowledgements merged while others are in flight.
#[derive(Debug, Default)]
struct QueuedAcks {
    each: BTreeMap<Position, Option<AckSet>>,
    each_waiters: Vec<Waiter>,
    up_to: Option<(Position, Option<AckSet>)>,
    up_to_waiters: Vec<Waiter>,
}

impl QueuedAcks {
    fn each_is_empty(&self) -> bool {
        self.each.is_empty() && self.each_waiters.is_empty()
    }

    fn up_to_is_empty(&self) -> bool {
        self.up_to.is_none() && self.up_to_waiters.is_empty()
    }
}

/// All pending cursor operations of a subscription.
#[derive(Debug, Default)]
pub(crate) struct CursorOps {
    /// Keyed by context, which increases.
    in_flight: BTreeMap<u64, InFlight>,
    queued: QueuedAcks,
    /// Cursor moves to retry because the log was busy, oldest first.
    deferred: Vec<(Op, Vec<Waiter>)>,
    /// Total cost of queued and in-flight acknowledgements.
    cost: usize,
    retry_at: Option<Mono>,
    /// Queued entries that no consumer received; they do not count as usage.
    dropped: Vec<Position>,
    pub(crate) compacted: LazyBox<CompactedAcks>,
    txn: Option<Box<transactional::TxnState>>,
}

/// Too many acknowledgements wait for storage (I2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{ACK_COST_MAX} acknowledgements of this subscription wait for storage; this one was dropped, acknowledge again later"
)]
pub(super) struct TooManyAcks;

pub(crate) fn cost(set: Option<&AckSet>) -> usize {
    1 + set.map_or(0, |set| set.to_wire().len())
}

impl Op {
    fn cost(&self) -> usize {
        match self {
            Self::AckEach(acks) => acks.iter().map(|(_, left)| cost(left.as_ref())).sum(),
            // At most one merge is in flight, and it has its own size limit.
            _ => 0,
        }
    }
}

impl CursorOps {
    /// Queues an individual acknowledgement; `left` is the unacknowledged rest of a batch.
    ///
    /// # Errors
    /// [`TooManyAcks`]: nothing changed.
    pub(super) fn add_each(&mut self, position: Position, left: Option<AckSet>) -> Result<(), TooManyAcks> {
        if self.cost + cost(left.as_ref()) > ACK_COST_MAX {
            return Err(TooManyAcks);
        }
        self.merge_each(position, left);
        Ok(())
    }

    /// Acknowledges an entry that will not be delivered. Callers pause while [`Self::is_congested`], so the bound (I2) is
    /// exceeded by at most one call's drops.
    pub(super) fn drop_entry(&mut self, position: Position) {
        self.dropped.push(position);
        self.merge_each(position, None);
    }

    /// Whether more than half of the ack budget is used.
    pub(super) fn is_congested(&self) -> bool {
        self.cost > ACK_COST_MAX / 2
    }

    fn merge_each(&mut self, position: Position, left: Option<AckSet>) {
        let merged = match self.queued.each.remove(&position) {
            Some(before) => {
                self.cost -= cost(before.as_ref());
                intersect(before, left)
            }
            None => left,
        };
        self.cost += cost(merged.as_ref());
        self.queued.each.insert(position, merged);
    }

    /// The messages of an entry that no queued or in-flight ack covers. In-flight
    /// acks count because the cursor is unaware of one that a busy log rejects. Those are retried while the topic is open (I3),
    /// so an entry skipped on this basis is eventually acknowledged.
    pub(super) fn remaining_after_pending(&self, position: Position) -> Remaining {
        let in_flight = self.in_flight.values().filter(|in_flight| in_flight.outcome.is_none());
        let in_flight = in_flight.map(|in_flight| match &in_flight.op {
            Op::AckEach(acks) => match acks.binary_search_by_key(&position, |(acked, _)| *acked) {
                Ok(found) => Remaining::after_ack(acks[found].1.as_ref()),
                Err(_) => Remaining::All,
            },
            Op::AckUpTo(last, left) => Remaining::after_cumulative_ack(position, *last, left.as_ref()),
            _ => Remaining::All,
        });
        let each = self.queued.each.get(&position).map(|left| Remaining::after_ack(left.as_ref()));
        let up_to = self.queued.up_to.as_ref();
        let up_to = up_to.map(|(last, left)| Remaining::after_cumulative_ack(position, *last, left.as_ref()));
        in_flight.chain(each).chain(up_to).fold(Remaining::All, Remaining::intersect)
    }

    /// The entries that queued acks cover completely: a cumulative position, and individual positions.
    pub(super) fn queued(&self) -> (Option<Position>, impl Iterator<Item = Position> + '_) {
        let up_to = self.queued.up_to.as_ref();
        let up_to = up_to.map(|(last, left)| if left.is_none() { *last } else { last.previous() });
        (up_to, self.queued.each.iter().filter(|(_, left)| left.is_none()).map(|(position, _)| *position))
    }

    /// Queues a cumulative acknowledgement up to `position`, of which `left` remains.
    pub(super) fn add_up_to(&mut self, position: Position, left: Option<AckSet>) {
        let merged = match self.queued.up_to.take() {
            Some((before, set)) if before > position => (before, set),
            Some((before, set)) if before == position => (position, intersect(set, left)),
            Some(_) | None => (position, left),
        };
        self.queued.up_to = Some(merged);
    }

    /// Registers a response for when everything added so far by [`Self::add_each`] is durable.
    pub(super) fn wait_each(&mut self, reply: Option<AckReply>) {
        self.queued.each_waiters.extend(reply.map(Waiter::Ack));
    }

    /// Like [`Self::wait_each`], for a client without a consumer.
    pub(super) fn wait_each_for(&mut self, reply: MoveReply) {
        self.queued.each_waiters.push(Waiter::Move(reply));
    }

    /// Registers a response for when everything added so far by [`Self::add_up_to`] is durable.
    pub(super) fn wait_up_to(&mut self, reply: Option<AckReply>) {
        self.queued.up_to_waiters.extend(reply.map(Waiter::Ack));
    }

    /// Begins an operation.
    pub(super) fn start(&mut self, at: OpTarget, op: Op, waiters: Vec<Waiter>, env: &mut Env<'_>) {
        let ctx = env.requests.context(at.sub);
        let is_newest = self.in_flight.last_key_value().is_none_or(|(last, _)| *last < ctx);
        assert!(is_newest, "CursorOps I1: contexts increase");

        // An acknowledgement counts its entries as usage, so those that no consumer received get the size zero before it.
        let cursor = at.cursor;
        for position in std::mem::take(&mut self.dropped) {
            env.outflow.or_default().record_dropped(cursor, position);
        }

        let now = env.now;
        let ledger = &mut *env.ledger;
        let fx = &mut *env.ledger_fx;
        let mut outcome = None;
        match &op {
            // It needs no write, but its waiters queue behind the earlier operations (I1).
            Op::AckEach(acks) if acks.is_empty() => outcome = Some(Ok(())),
            // Only the acknowledgements of this region's clients count as usage.
            Op::AckEach(acks) => env.outflow.or_default().ack_each(LogAccess { now, ledger, fx }, cursor, acks, ctx),
            Op::AckUpTo(position, left) => {
                let log = LogAccess { now, ledger, fx };
                env.outflow.or_default().ack_up_to(log, cursor, *position, left.clone(), ctx);
            }
            Op::Advance { up_to, .. } => ledger.ack_up_to(now, cursor, *up_to, None, ctx, fx),
            Op::Reset { to, .. } => ledger.reset_cursor(now, cursor, *to, ctx, fx),
            Op::ResetPartial { next, left } => ledger.ack_each(now, cursor, &[(*next, left.clone())], ctx, fx),
            Op::SetProperties(all) => ledger.set_cursor_properties(now, cursor, self.compacted.added_to(all), ctx, fx),
            Op::StoreCompacted => {
                let all = ledger.cursor(cursor).map(|cursor| self.compacted.added_to(cursor.properties()));
                ledger.set_cursor_properties(now, cursor, all.unwrap_or_default(), ctx, fx);
            }
            Op::Merge(acks) => ledger.ack_each(now, cursor, acks, ctx, fx),
            Op::MergeUpTo(position) => ledger.ack_up_to(now, cursor, *position, None, ctx, fx),
        }
        self.in_flight.insert(ctx, InFlight { op, waiters, outcome });
    }

    /// Starts a reset, skip or expiry, behind any deferred ones (I4).
    pub(super) fn start_move(&mut self, at: OpTarget, op: Op, reply: MoveReply, env: &mut Env<'_>) {
        let waiters = vec![Waiter::Move(reply)];
        if self.deferred.is_empty() {
            self.start(at, op, waiters, env);
        } else if self.deferred.len() < DEFERRED_MAX || matches!(op, Op::Reset { .. }) {
            self.deferred.push((op, waiters)); // There is one reset at a time.
        } else {
            let text = format!("{DEFERRED_MAX} operations on this subscription wait for storage; try again later");
            reply.respond(Some((FailureKind::Unavailable, text)), env);
        }
    }

    /// Starts queued operations, as far as the limits allow.
    pub(super) fn submit(&mut self, at: OpTarget, env: &mut Env<'_>) {
        if self.retry_at.is_some_and(|at| at > env.now.mono) {
            return;
        }
        self.retry_at = None;

        // Moves that a busy log has rejected go first, in their order (I4).
        for (op, waiters) in std::mem::take(&mut self.deferred) {
            self.start(at, op, waiters, env);
        }

        if self.compacted.as_used().is_some() && self.unfinished() < ACK_OPS_MAX {
            let writes = self.compacted.or_default().settle(at.sub, at.cursor, env);
            for write in writes.into_iter().flatten() {
                let op = match write {
                    CursorWrite::Property => Op::StoreCompacted,
                    CursorWrite::Advance(up_to) => Op::Advance { up_to, expired: 0 },
                };
                self.start(at, op, Vec::new(), env);
            }
        }

        // The cumulative acknowledgement goes before the individual ones, because `submit_each` drops those that it has passed.
        if !self.queued.up_to_is_empty() && self.unfinished() < ACK_OPS_MAX {
            self.submit_up_to(at, env);
        }
        while !self.queued.each_is_empty() && self.unfinished() < ACK_OPS_MAX {
            self.submit_each(at, env);
        }
    }

    /// Starts the queued cumulative acknowledgement, or its first part if it passes many holes.
    fn submit_up_to(&mut self, at: OpTarget, env: &mut Env<'_>) {
        if let Some((last, _)) = &self.queued.up_to
            && let Some(part) = first_part(*last, at.cursor, env)
        {
            // The acknowledgement stays queued with its waiters, until its last part starts.
            self.start(at, Op::AckUpTo(part, None), Vec::new(), env);
            return;
        }

        let waiters = std::mem::take(&mut self.queued.up_to_waiters);
        let op = match self.queued.up_to.take() {
            Some((position, left)) => Op::AckUpTo(position, left),
            None => NOOP,
        };
        self.start(at, op, waiters, env);
    }

    /// Starts one operation with the lowest queued positions. Waiters attach to the operation that empties the queue.
    fn submit_each(&mut self, at: OpTarget, env: &mut Env<'_>) {
        let mark_delete = mark_delete(env, at.cursor);
        let mut acks = Vec::new();
        let mut budget = OP_COST_MAX;
        while let Some((position, left)) = self.queued.each.pop_first() {
            let cost = cost(left.as_ref());
            if position > mark_delete && env.ledger.chain().contains(position) {
                acks.push((position, left));
                budget = budget.saturating_sub(cost);
            } else {
                self.cost -= cost; // Nothing is left to acknowledge: it was passed or trimmed meanwhile.
            }
            if budget == 0 {
                break;
            }
        }
        let all = self.queued.each.is_empty();
        let waiters = if all { std::mem::take(&mut self.queued.each_waiters) } else { Vec::new() };
        self.start(at, Op::AckEach(acks), waiters, env);
    }

    /// Records an operation's outcome. Returns `None` if the operation is unknown or will be retried.
    pub(super) fn finish(
        &mut self,
        ctx: u64,
        result: Result<(), CursorError>,
        now: Mono,
    ) -> Option<(Op, Result<(), CursorError>)> {
        let in_flight = self.in_flight.get_mut(&ctx)?;
        if in_flight.outcome.is_some() {
            return None;
        }
        let op = std::mem::replace(&mut in_flight.op, NOOP);

        // Acknowledgements merge into the queue, which has its own limit (I2). Other operations need a place among the deferred.
        let is_ack = matches!(op, Op::AckEach(_) | Op::AckUpTo(..));
        let can_retry = is_ack || self.deferred.len() < DEFERRED_MAX;
        if matches!(result, Err(CursorError::Busy { .. })) && can_retry {
            let waiters = std::mem::take(&mut in_flight.waiters);
            self.in_flight.remove(&ctx);
            self.requeue(op, waiters, now);
            return None;
        }

        // It stays in `in_flight` until the earlier operations have finished too (I1).
        in_flight.outcome = Some(result.clone());
        self.cost -= op.cost();
        Some((op, result))
    }

    /// I3: requeues an operation that a busy log rejected; its cost stays counted.
    fn requeue(&mut self, op: Op, waiters: Vec<Waiter>, now: Mono) {
        self.retry_at = Some(now + BUSY_WAIT);
        self.cost -= op.cost();
        match op {
            Op::AckEach(acks) => {
                for (position, left) in acks {
                    self.merge_each(position, left);
                }
                self.queued.each_waiters.extend(waiters);
            }
            Op::AckUpTo(position, left) => {
                self.add_up_to(position, left);
                self.queued.up_to_waiters.extend(waiters);
            }
            other => self.deferred.push((other, waiters)),
        }
    }

    /// Sends every response that is due (I1; I6 of the subscription).
    pub(super) fn respond_finished(&mut self, env: &mut Env<'_>) {
        while let Some(first) = self.in_flight.first_entry().filter(|first| first.get().outcome.is_some()) {
            let finished = first.remove();
            let outcome = finished.outcome.unwrap_or(Ok(()));
            for waiter in finished.waiters {
                match waiter {
                    Waiter::Ack(reply) => reply.send(outcome.as_ref().err().map(ack_error), env),
                    Waiter::Move(reply) => reply.send(outcome.as_ref().err(), env),
                }
            }
        }
    }

    /// Takes the waiters of an operation that continues as another.
    pub(super) fn take_waiters(&mut self, ctx: u64) -> Vec<Waiter> {
        self.in_flight.get_mut(&ctx).map(|in_flight| std::mem::take(&mut in_flight.waiters)).unwrap_or_default()
    }

    /// Rejects queued acknowledgements before a reset, so that they cannot affect the cursor's new state.
    pub(super) fn reject_queued(&mut self, env: &mut Env<'_>) {
        self.txn = None;
        let queued = std::mem::take(&mut self.queued);
        self.cost -= queued.each.values().map(|left| cost(left.as_ref())).sum::<usize>();
        for waiter in queued.each_waiters.into_iter().chain(queued.up_to_waiters) {
            let error = (ErrorCode::NotReady, "the subscription is being reset".to_owned());
            match waiter {
                Waiter::Ack(reply) => reply.send(Some(error), env),
                Waiter::Move(reply) => reply.reject(error, env),
            }
        }
    }

    /// Fails all waiters because the subscription is deleted.
    pub(super) fn reject_all(&mut self, name: &SubscriptionName, env: &mut Env<'_>) {
        let Self { in_flight, queued, deferred, .. } = std::mem::take(self);
        let in_flight = in_flight.into_values().flat_map(|in_flight| in_flight.waiters);
        let queued = queued.each_waiters.into_iter().chain(queued.up_to_waiters);
        let deferred = deferred.into_iter().flat_map(|(_, waiters)| waiters);
        for waiter in in_flight.chain(queued).chain(deferred) {
            let text = format!("subscription '{name}' was deleted meanwhile");
            match waiter {
                Waiter::Ack(reply) => reply.send(Some((ErrorCode::NotReady, text)), env),
                Waiter::Move(reply) => reply.respond(Some((FailureKind::NotFound, text)), env),
            }
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let compacted = self.compacted.as_used().and_then(CompactedAcks::next_deadline);
        let compacted = compacted.filter(|_| self.unfinished() < ACK_OPS_MAX);
        base::earliest(self.retry_at.or(compacted), self.txn.as_ref().and_then(|txn| txn.sweep_at))
    }

    /// Frees the node that an emptied `BTreeMap` retains.
    pub(crate) fn shrink(&mut self) {
        if self.in_flight.is_empty() {
            self.in_flight.clear();
        }
    }

    /// Whether nothing is queued or in flight.
    pub(super) fn is_idle(&self) -> bool {
        let is_waiting = !self.queued.each_is_empty() || !self.queued.up_to_is_empty() || !self.deferred.is_empty();
        self.in_flight.is_empty() && !is_waiting
    }

    fn unfinished(&self) -> usize {
        self.in_flight.values().filter(|in_flight| in_flight.outcome.is_none()).count()
    }
}

/// Where to split a cumulative acknowledgement up to `last`, so that one operation passes at most [`OP_COST_MAX`] holes.
fn first_part(last: Position, id: CursorId, env: &Env<'_>) -> Option<Position> {
    let cursor = cursor(env, id)?;
    if cursor.holes() <= OP_COST_MAX {
        return None;
    }
    let chain = env.ledger.chain();
    let first = cursor.mark_delete();
    let passed = chain.entries_after(first).saturating_sub(chain.entries_after(last));
    if passed <= OP_COST_MAX as u64 {
        return None;
    }
    let end = cursor.page_end(first, OP_COST_MAX);
    if end < last { Some(chain.previous(end)) } else { None }
}

impl AckReply {
    /// Sends the acknowledgement response.
    pub(super) fn send(self, failure: Option<BrokerError>, env: &mut Env<'_>) {
        let Self { conn, consumer_id, request_id } = self;
        env.out.emit(conn, ClientEvent::Acked { consumer_id, request_id, outcome: failure.map_or(Ok(()), Err) });
    }
}

fn ack_error(error: &CursorError) -> BrokerError {
    let code = match error.class() {
        _ if matches!(error, CursorError::Unknown { .. }) => ErrorCode::Storage,
        ErrorClass::Reject => ErrorCode::Invalid,
        ErrorClass::Retry { .. } => ErrorCode::NotReady,
        ErrorClass::Fatal => ErrorCode::Storage,
    };
    (code, error.to_string())
}
