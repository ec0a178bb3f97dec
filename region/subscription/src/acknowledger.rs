//! Validates and queues the changes to a subscription's cursor: client acknowledgements, skips and expiry.
//!
//! **Invariants**
//! - I1  an id that matches no entry of this topic acknowledges nothing and gets an error that names it.
//!
//! **Out of scope**  Ordering and retries (`cursor_ops`); the effects on consumers and dispatch (`acks`, `moves`).
//!
//! **Tests**  `tests_acks.rs`, `tests_holes.rs`, `tests_moves.rs`.

use crate::backlog;
use crate::cursor_ops::{CursorOps, Op, OpTarget};
use crate::env::{Env, mark_delete};
use crate::holes::{self, AckWarnings};
use crate::reply::MoveReply;
use api::event::{BrokerError, ErrorCode};
use api::request::AckedId;
use base::{Mono, Position};
use managed::{AckSet, ManagedLedger};
use wire::payload::BATCH_MESSAGES_MAX;

/// Ack set words needed for the largest batch.
const ACK_WORDS_MAX: usize = BATCH_MESSAGES_MAX.div_ceil(64) as usize;

/// What happened to a valid acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AckOutcome {
    /// It is at or before the mark-delete position, or trimmed.
    AlreadyAcked,
    /// It is queued for the cursor, and covers this many entries.
    Queued { entries: u64 },
}

/// The part of a subscription that writes to its cursor.
#[derive(Debug)]
pub struct Acknowledger {
    target: OpTarget,
    pub(crate) ops: CursorOps,
    warnings: Option<Box<AckWarnings>>,
    mark_delete_seen: Position,
}

impl Acknowledger {
    pub(crate) fn new(target: OpTarget) -> Self {
        Self { target, ops: CursorOps::default(), warnings: None, mark_delete_seen: Position::EARLIEST }
    }

    pub(crate) fn target(&self) -> OpTarget {
        self.target
    }

    /// Checks an individual acknowledgement (I1) and queues it.
    pub(crate) fn queue_one(&mut self, id: &AckedId, env: &Env<'_>) -> Result<AckOutcome, BrokerError> {
        let position = id.position;
        if let Some(compacted) = self.ops.compacted.if_used() {
            let is_compacted = compacted.ack_one(position, ack_set(id)?, env.compacted)?;
            // An entry that the log has too is acknowledged in both.
            if is_compacted && !env.ledger.chain().contains(position) {
                return Ok(AckOutcome::Queued { entries: 1 });
            }
        }

        if position <= mark_delete(env, self.target.cursor) || env.ledger.chain().is_dropped(position) {
            return Ok(AckOutcome::AlreadyAcked);
        }
        if !env.ledger.chain().contains(position) {
            return Err(unknown_entry(position, env));
        }

        let left = ack_set(id)?;
        if let Err(rejection) = self.queue_within_limits(position, left, env) {
            self.warnings.get_or_insert_default().record_rejected(&rejection);
            return Err(rejection);
        }
        Ok(AckOutcome::Queued { entries: 1 })
    }

    /// Fails if the cursor has too many holes, or too many acknowledgements wait for storage.
    fn queue_within_limits(
        &mut self,
        position: Position,
        left: Option<AckSet>,
        env: &Env<'_>,
    ) -> Result<(), BrokerError> {
        holes::admit(env.ledger, self.target.cursor, &self.ops, position, left.is_some())?;
        self.ops.add_each(position, left).map_err(|full| (ErrorCode::TooMany, full.to_string()))
    }

    /// Checks a cumulative acknowledgement (I1) and queues it.
    pub(crate) fn queue_up_to(&mut self, id: &AckedId, env: &Env<'_>) -> Result<AckOutcome, BrokerError> {
        let position = id.position;
        let before = mark_delete(env, self.target.cursor);
        if let Some(compacted) = self.ops.compacted.if_used()
            && position <= env.ledger.chain().last_confirmed()
        {
            compacted.ack_up_to(position, ack_set(id)?);
        }
        if position <= before {
            return Ok(AckOutcome::AlreadyAcked);
        }

        let (up_to, left) = if env.ledger.chain().contains(position) {
            (position, ack_set(id)?)
        } else if position < env.ledger.chain().last_confirmed() {
            (env.ledger.chain().previous(position), None) // Between two ledgers: the last entry before it.
        } else {
            return Err(unknown_entry(position, env));
        };
        let entries = env.ledger.chain().entries_after(before).saturating_sub(env.ledger.chain().entries_after(up_to));
        self.ops.add_up_to(up_to, left);
        Ok(AckOutcome::Queued { entries })
    }

    /// Starts the queued operations, as far as the limits allow.
    pub(crate) fn submit(&mut self, env: &mut Env<'_>) {
        self.ops.submit(self.target, env);
    }

    /// Acknowledges the next `entries` entries that are not acknowledged, or all when there are fewer.
    pub fn skip(&mut self, entries: u64, reply: MoveReply, env: &mut Env<'_>) {
        let up_to = match entries {
            0 => mark_delete(env, self.target.cursor),
            _ => backlog::nth_left(self.target.cursor, &self.ops, entries, env.ledger)
                .unwrap_or_else(|| env.ledger.chain().last_confirmed()),
        };
        self.mark_delete_to(up_to, reply, env);
    }

    /// Acknowledges everything up to `position` because it is too old.
    pub fn expire_up_to(&mut self, position: Position, reply: MoveReply, env: &mut Env<'_>) {
        let position = position.min(env.ledger.chain().last_confirmed());
        let expired = backlog::unacked_up_to(self.target.cursor, position, env.ledger);
        self.advance(position, expired, reply, env);
    }

    /// Acknowledges everything up to `position` on an operator's request.
    pub fn mark_delete_to(&mut self, position: Position, reply: MoveReply, env: &mut Env<'_>) {
        self.advance(position.min(env.ledger.chain().last_confirmed()), 0, reply, env);
    }

    fn advance(&mut self, up_to: Position, expired: u64, reply: MoveReply, env: &mut Env<'_>) {
        // The position before the first entry cannot be acknowledged, and a cursor in an earlier, empty ledger is already there.
        let mark = mark_delete(env, self.target.cursor);
        let chain = env.ledger.chain();
        let up_to = if chain.clamp(mark) == up_to { mark.min(up_to) } else { up_to };
        self.start_move(Op::Advance { up_to, expired }, reply, env);
    }

    /// Starts a reset, skip or expiry.
    pub(crate) fn start_move(&mut self, op: Op, reply: MoveReply, env: &mut Env<'_>) {
        self.ops.start_move(self.target, op, reply, env);
    }

    /// Starts `next`, which takes over the pending responses of the completed operation `ctx`.
    pub(crate) fn continue_with(&mut self, ctx: u64, next: Op, env: &mut Env<'_>) {
        let waiters = self.ops.take_waiters(ctx);
        self.ops.start(self.target, next, waiters, env);
    }

    /// The mark-delete position, if it has moved since the last call.
    pub(crate) fn take_moved_mark_delete(&mut self, env: &Env<'_>) -> Option<Position> {
        let current = mark_delete(env, self.target.cursor);
        if current == self.mark_delete_seen {
            return None;
        }
        self.mark_delete_seen = current;
        Some(current)
    }

    /// A warning for the log about a pause or about rejected acknowledgements, if one is due.
    pub fn take_warning(&mut self, now: Mono, ledger: &ManagedLedger) -> Option<String> {
        if self.warnings.is_none() && !holes::is_paused(ledger, self.target.cursor) {
            return None;
        }
        self.warnings.get_or_insert_default().take(now, ledger, self.target.cursor)
    }

    /// Acknowledgements rejected because of a limit since the topic was loaded.
    pub(crate) fn rejected_total(&self) -> u64 {
        self.warnings.as_ref().map_or(0, |warnings| warnings.rejected_total)
    }

    /// Frees memory that only a busy subscription needs.
    pub fn shrink(&mut self) {
        self.ops.shrink();
    }
}

/// The unacknowledged rest of a batch; `None` if there is none.
pub(crate) fn ack_set(id: &AckedId) -> Result<Option<AckSet>, BrokerError> {
    if id.ack_set.len() > ACK_WORDS_MAX {
        let text =
            format!("an ack set of {} words is longer than any batch: at most {ACK_WORDS_MAX}", id.ack_set.len());
        return Err((ErrorCode::Invalid, text));
    }
    Ok(Some(AckSet::from_wire(&id.ack_set)).filter(|left| !left.is_empty()))
}

pub(crate) fn unknown_entry(position: Position, env: &Env<'_>) -> BrokerError {
    let first = env.ledger.chain().first();
    let last = env.ledger.chain().last_confirmed();
    let text = format!(
        "entry {position} does not exist in this topic, which holds {first} to {last}; it was not acknowledged"
    );
    (ErrorCode::Invalid, text)
}
