//! Explicit cursor moves: seek, reset, skip and expiry.
//!
//! **Invariants**
//! - I1  a reset disconnects every consumer before the cursor moves; nothing is sent until it has moved, and Success
//!   precedes anything that is sent afterwards.
//! - I2  at most one reset is in progress.

use super::cursor_ops::Op;
use super::deliver::mark_delete;
use super::{SubscribeError, Subscription, rejected};
use crate::env::Env;
use api::admin_command::{AdminFailure, AdminReply, FailureKind, Force};
use api::client::{ConsumerKey, Durability};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::{AdminId, BrokerEffect, ConnId};
use base::{ErrorClass, Mono, Position};
use context::outbox::Outbox;
use cursors::IdMapping;
use managed::{AckSet, CursorError, ManagedLedger};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a non-durable subscription waits for consumers after a reset. Clients reconnect within seconds.
const RECONNECT_MAX: Duration = Duration::from_secs(60);

/// The requester of a cursor move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveReply {
    /// A client command, which gets Success or Error.
    Client {
        conn: ConnId,
        request_id: u64,
    },
    /// An Unsubscribe command. The consumer is removed in any case, so on failure the client must also be notified of that, or it
    /// would wait for messages forever.
    Unsubscribe {
        key: ConsumerKey,
        request_id: u64,
    },
    /// An admin command, which gets [`BrokerEffect::Admin`].
    Admin(AdminId),
    Ignore,
}

impl MoveReply {
    /// Responds with success or the cursor error.
    pub(super) fn send(self, failure: Option<&CursorError>, env: &mut Env<'_>) {
        let kind = |failure: &CursorError| match failure.class() {
            ErrorClass::Retry { .. } => FailureKind::Unavailable,
            ErrorClass::Reject => FailureKind::Precondition,
            ErrorClass::Fatal => FailureKind::Internal,
        };
        self.respond(failure.map(|failure| (kind(failure), failure.to_string())), env);
    }

    /// Rejects a client's command.
    pub(super) fn reject(self, error: BrokerError, env: &mut Env<'_>) {
        if let Self::Client { conn, request_id } = self {
            env.out.reject(conn, request_id, error);
        }
    }

    pub(super) fn respond(self, failure: Option<(FailureKind, String)>, env: &mut Env<'_>) {
        match (self, failure) {
            (Self::Client { conn, request_id }, None) => env.out.emit(conn, ClientEvent::Success { request_id }),
            (Self::Client { conn, request_id }, Some((_, text))) => {
                let text = format!("Error when resetting subscription: {text}");
                env.out.reject(conn, request_id, (ErrorCode::Failed, text));
            }
            (Self::Unsubscribe { key, request_id }, failure) => {
                respond_unsubscribe(key, request_id, failure.map(|(_, text)| text), env.out);
            }
            (Self::Admin(id), None) => env.out.effect(BrokerEffect::Admin { id, reply: AdminReply::Done }),
            (Self::Admin(id), Some((kind, text))) => {
                let reply = AdminReply::Failed(AdminFailure::new(kind, text));
                env.out.effect(BrokerEffect::Admin { id, reply });
            }
            (Self::Ignore, _) => {}
        }
    }
}

/// Responds to an Unsubscribe command.
pub fn respond_unsubscribe(key: ConsumerKey, request_id: u64, failure: Option<String>, out: &mut Outbox) {
    let ConsumerKey { conn, consumer_id } = key;
    match failure {
        None => out.emit(conn, ClientEvent::Success { request_id }),
        Some(text) => {
            out.reject(conn, request_id, (ErrorCode::Failed, text));
            out.emit(conn, ClientEvent::ConsumerClosed { consumer_id });
        }
    }
}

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
            _ => self.nth_left(entries, env.ledger).unwrap_or_else(|| env.ledger.last_confirmed()),
        };
        self.mark_delete_to(up_to, reply, env);
    }

    /// Acknowledges everything up to `position` because it is too old.
    pub fn expire_up_to(&mut self, position: Position, reply: MoveReply, env: &mut Env<'_>) {
        let position = position.min(env.ledger.last_confirmed());
        let expired = self.unacked_up_to(position, env.ledger);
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
        self.clear_new_acks(mark_delete(env, self.cursor));
        let (dispatcher, members) = self.split();
        match dispatcher {
            super::Dispatcher::Idle => {}
            super::Dispatcher::Single(single) => single.rewind(&members, env),
            super::Dispatcher::Shared(shared) => shared.restart(&members, env),
        }
    }

    /// The `nth` (from 1) unacknowledged entry, counting queued acknowledgements as applied.
    fn nth_left(&self, nth: u64, ledger: &ManagedLedger) -> Option<Position> {
        let cursor = ledger.cursor(self.cursor)?;
        let mut passed = 0;
        loop {
            let found = self.nth_unacked(nth + passed, ledger)?;
            let (up_to, each) = self.ops.queued();
            let up_to = up_to.unwrap_or(Position::EARLIEST).min(found);
            let each = each.take_while(|position| *position <= found).filter(|position| *position > up_to);
            let waiting = self.unacked_up_to(up_to, ledger) + each.filter(|one| !cursor.is_acked(*one)).count() as u64;
            if waiting == passed {
                return Some(found);
            }
            passed = waiting; // Monotonic and bounded by the queue, so the loop ends.
        }
    }

    /// The `nth` (from 1) entry that is not acknowledged.
    pub fn nth_unacked(&self, nth: u64, ledger: &ManagedLedger) -> Option<Position> {
        let cursor = ledger.cursor(self.cursor)?;
        let mut left = nth.checked_sub(1)?;
        let mut at = ledger.next_position(cursor.mark_delete());
        for (acked_in, first, last) in cursor.individually_acked() {
            let gap_end = Position::new(acked_in, first);
            let gap =
                if at.ledger == acked_in { first.abs_diff(at.entry.0) } else { entries_between(at, gap_end, ledger) };
            if left < gap {
                return ledger.position_at(at, left);
            }
            left -= gap;
            at = Position::new(acked_in, last).next();
        }
        ledger.position_at(at, left)
    }

    /// Entries up to `position` that are not acknowledged.
    fn unacked_up_to(&self, position: Position, ledger: &ManagedLedger) -> u64 {
        let Some(cursor) = ledger.cursor(self.cursor) else { return 0 };
        let all = entries_between(cursor.mark_delete().next(), position.next(), ledger);
        all.saturating_sub(cursor.acked_up_to(position))
    }
}

/// Entries at or after `from` and before `to`.
fn entries_between(from: Position, to: Position, ledger: &ManagedLedger) -> u64 {
    ledger.entries_after(from.previous()).saturating_sub(ledger.entries_after(to.previous()))
}
