//! Explicit cursor moves: seek, reset, skip and expiry.
//!
//! **Invariants**
//! - I1  a reset disconnects every consumer before the cursor moves; nothing is sent until it has moved, and Success
//!   precedes anything that is sent afterwards.
//! - I2  at most one reset is in progress.

use super::cursor_ops::Op;
use super::{SubscribeError, Subscription, rejected};
use crate::backlog;
use crate::env::{Env, mark_delete};
use crate::reply::MoveReply;
use api::admin_command::{FailureKind, Force};
use api::client::{ConsumerKey, Durability};
use api::event::ErrorCode;
use base::{Mono, Position};
use cursors::IdMapping;
use managed::AckSet;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a non-durable subscription waits for consumers after a reset. Clients reconnect within seconds.
const RECONNECT_MAX: Duration = Duration::from_secs(60);

impl Subscription {
    /// Checks that this consumer may delete the subscription: it is the only one, or uses `force`.
    ///
    /// # Errors
    /// [`SubscribeError`] otherwise.
    pub fn can_unsubscribe(&self, key: ConsumerKey, force: Force) -> Result<(), SubscribeError> {
        if !self.consumers.contains(key) {
            return Err(rejected(ErrorCode::Invalid, "Consumer not found".to_owned()));
        }
        if self.consumers.len() > 1 && force == Force::No {
            let others = self.consumers.len() - 1;
            let text = format!(
                "subscription '{}' has {others} other connected consumers; close them or unsubscribe with force",
                self.name
            );
            return Err(rejected(ErrorCode::Invalid, text));
        }
        Ok(())
    }

    /// Disconnects every consumer, moves the mark-delete to `to` in either direction, then responds. With `partial`, only those
    /// messages of the entry after `to` remain unacknowledged. Consumers that connect meanwhile are served once the cursor has
    /// moved.
    pub fn begin_reset(&mut self, to: Position, partial: Option<AckSet>, reply: MoveReply, env: &mut Env<'_>) {
        if self.resetting {
            // I2
            let text = format!("subscription '{}' is being reset already; try again when that is done", self.name);
            return reply.respond(Some((FailureKind::Unavailable, text)), env);
        }
        self.disconnect_all(env); // I1
        self.ops.reject_queued(env);
        self.redeliveries.clear();
        self.ids.if_used().into_iter().for_each(IdMapping::forget_start);
        self.resetting = true;
        // Resolve the entry now: expiry may advance the cursor before the reset completes.
        let partial = partial.map(|left| (env.ledger.next_position(to), left));
        self.ops.start_move(self.op_target(), Op::Reset { to, partial }, reply, env);
    }

    /// The message ids that its consumers see.
    pub fn ids(&self) -> &IdMapping {
        &self.ids
    }

    pub fn ids_mut(&mut self) -> &mut IdMapping {
        &mut self.ids
    }

    /// Holds back delivery while the generation of its ids is being stored, or resumes it.
    pub fn wait_for_ids(&mut self, waits: bool, env: &mut Env<'_>) {
        if std::mem::replace(&mut self.awaits_ids, waits) && !waits {
            self.dispatch(env);
        }
    }

    /// Whether a reset is in progress: a non-durable subscription without consumers must then be kept.
    pub fn is_resetting(&self) -> bool {
        self.resetting
    }

    /// Whether no consumer is connected or expected back, so that a non-durable subscription can be deleted.
    pub fn is_abandoned(&self, now: Mono) -> bool {
        self.consumers.is_empty() && !self.resetting && self.awaits_until.is_none_or(|until| until <= now)
    }

    /// Acknowledges the next `entries` entries that are not acknowledged, or all when there are fewer.
    pub fn skip(&mut self, entries: u64, reply: MoveReply, env: &mut Env<'_>) {
        let up_to = match entries {
            0 => mark_delete(env, self.cursor),
            _ => backlog::nth_left(self.cursor, &self.ops, entries, env.ledger)
                .unwrap_or_else(|| env.ledger.last_confirmed()),
        };
        self.mark_delete_to(up_to, reply, env);
    }

    /// Acknowledges everything up to `position` because it is too old.
    pub fn expire_up_to(&mut self, position: Position, reply: MoveReply, env: &mut Env<'_>) {
        let position = position.min(env.ledger.last_confirmed());
        let expired = backlog::unacked_up_to(self.cursor, position, env.ledger);
        self.advance(position, expired, reply, env);
    }

    /// Acknowledges everything up to `position` on an operator's request.
    pub fn mark_delete_to(&mut self, position: Position, reply: MoveReply, env: &mut Env<'_>) {
        self.advance(position.min(env.ledger.last_confirmed()), 0, reply, env);
    }

    fn advance(&mut self, up_to: Position, expired: u64, reply: MoveReply, env: &mut Env<'_>) {
        self.ops.start_move(self.op_target(), Op::Advance { up_to, expired }, reply, env);
    }

    /// Handles a completed skip or expiry.
    pub(super) fn handle_advanced(&mut self, expired: u64, env: &mut Env<'_>) {
        let mark_delete = mark_delete(env, self.cursor);
        if expired > 0 {
            self.meters.expired.record(env.now.mono, expired);
            self.meters.expired_total += expired;
            self.meters.last_expired_ms = env.now.wall_ms;
        }
        if let super::Dispatcher::Shared(shared) = &mut self.dispatcher {
            shared.forget_up_to(mark_delete);
        }
    }

    /// The first half of a reset is done.
    pub(super) fn handle_reset(&mut self, ctx: u64, partial: Option<(Position, AckSet)>, env: &mut Env<'_>) {
        match partial.filter(|(next, _)| env.ledger.contains(*next)) {
            Some((next, left)) => {
                let waiters = self.ops.take_waiters(ctx);
                let left = (!left.is_empty()).then_some(left);
                self.ops.start(self.op_target(), Op::ResetPartial { next, left }, waiters, env);
            }
            None => self.store_reset_properties(ctx, env),
        }
    }

    /// Sets the cursor properties to store with the next reset.
    pub fn set_reset_properties(&mut self, properties: BTreeMap<String, String>) {
        self.reset_properties = Some(properties);
    }

    /// After the cursor has moved: stores the reset's properties, if any, or ends the reset.
    pub(super) fn store_reset_properties(&mut self, ctx: u64, env: &mut Env<'_>) {
        match self.reset_properties.take() {
            Some(properties) => {
                let waiters = self.ops.take_waiters(ctx);
                self.ops.start(self.op_target(), Op::SetProperties(properties), waiters, env);
            }
            None => self.end_reset(env),
        }
    }

    /// Ends a reset, whether the cursor moved or the reset failed.
    pub(super) fn end_reset(&mut self, env: &Env<'_>) {
        self.resetting = false;
        let is_left = self.durability == Durability::NonDurable && self.consumers.is_empty();
        self.awaits_until = is_left.then(|| env.now.mono + RECONNECT_MAX);
        self.reset_properties = None;
        self.merger.clear_new_acks(mark_delete(env, self.cursor));
        let (dispatcher, members) = self.split();
        match dispatcher {
            super::Dispatcher::Idle => {}
            super::Dispatcher::Single(single) => single.rewind(&members, env),
            super::Dispatcher::Shared(shared) => shared.restart(&members, env),
        }
    }
}
