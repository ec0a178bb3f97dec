//! The effects of explicit cursor moves (seek, reset, skip and expiry) on consumers and dispatch.
//!
//! **Invariants**
//! - I1  a reset disconnects every consumer before the cursor moves; nothing is sent until it has moved, and Success
//!   precedes anything that is sent afterwards.
//! - I2  at most one reset is in progress.
//!
//! **Out of scope**  The cursor operations of a reset (`reset`), and of a skip or expiry (`acknowledger`).

use super::Subscription;
use crate::compacted_acks::FreedAcks;
use crate::env::{Env, mark_delete};
use crate::reply::MoveReply;
use api::admin_command::FailureKind;
use api::client::Durability;
use base::{Mono, Position};
use link::cursors::IdMapping;
use managed::{AckSet, CursorKind};

impl Subscription {
    /// Disconnects every consumer, moves the mark-delete to `to` in either direction, then responds. With `partial`, only those
    /// messages of the entry after `to` remain unacknowledged. Consumers that connect meanwhile are served once the cursor has
    /// moved. `to` may lie before the first ledger, in the compacted log.
    pub fn begin_reset(&mut self, to: Position, partial: Option<AckSet>, reply: MoveReply, env: &mut Env<'_>) {
        if self.reset.is_running() {
            // I2
            let text = format!("subscription '{}' is being reset already; try again when that is done", self.name);
            return reply.respond(Some((FailureKind::Unavailable, text)), env);
        }
        self.disconnect_all(env); // I1
        self.acks.ops.reject_queued(env);
        self.redeliveries.clear();
        self.ids.if_used().into_iter().for_each(IdMapping::forget_start);
        let partial = self.reset_freed(to, partial, env);
        self.reset.start(to, partial, reply, &mut self.acks, env);
    }

    /// Moves the position in the compacted log. Returns `partial` if it is for an entry that the cursor tracks.
    fn reset_freed(&mut self, to: Position, mut partial: Option<AckSet>, env: &mut Env<'_>) -> Option<AckSet> {
        let is_used = self.acks.ops.compacted.as_used().is_some();
        let is_freed = to < env.ledger.chain().dropped_up_to() && !env.ledger.chain().contains(to.next());
        let of_freed = partial.take_if(|_| is_freed && env.compacted.horizon() > Some(to));
        let freed = match self.durability {
            Durability::Durable => FreedAcks::after(to, CursorKind::Durable, env.compacted),
            Durability::NonDurable => FreedAcks::after(to, CursorKind::Volatile, env.compacted).filter(|_| is_used),
        };
        if is_used || freed.is_some() {
            self.acks.ops.compacted.or_default().reset(freed.map(|freed| freed.with_partial(to.next(), of_freed)));
            self.acks.submit(env);
        }
        partial
    }

    /// Holds back delivery while the generation of its ids is being stored, or resumes it.
    pub fn wait_for_ids(&mut self, waits: bool, env: &mut Env<'_>) {
        if std::mem::replace(&mut self.awaits_ids, waits) && !waits {
            self.dispatch(env);
        }
    }

    /// Whether no consumer is connected or expected back, so that a non-durable subscription can be deleted.
    pub fn is_abandoned(&self, now: Mono) -> bool {
        self.consumers.is_empty() && !self.reset.expects_consumers(now)
    }

    /// Handles a completed skip or expiry.
    pub(super) fn handle_advanced(&mut self, expired: u64, env: &mut Env<'_>) {
        let mark_delete = mark_delete(env, self.cursor());
        if expired > 0 {
            self.meters.or_default().record_expired(env.now, expired);
        }
        if let super::Dispatcher::Shared(shared) = &mut self.dispatcher {
            shared.forget_up_to(mark_delete);
        }
    }

    /// Ends a reset, whether the cursor moved or the reset failed.
    pub(super) fn end_reset(&mut self, env: &Env<'_>) {
        let is_left = self.durability == Durability::NonDurable && self.consumers.is_empty();
        self.reset.finish(is_left, env.now.mono);
        self.merger.clear_new_acks(mark_delete(env, self.cursor()));
        let (dispatcher, cx) = self.split();
        match dispatcher {
            super::Dispatcher::Idle => {}
            super::Dispatcher::Single(single) => single.rewind(&cx, env),
            super::Dispatcher::Shared(shared) => shared.restart(&cx, env),
        }
    }
}
