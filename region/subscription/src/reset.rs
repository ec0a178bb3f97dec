//! The steps of a cursor reset: move the cursor, acknowledge a part of the next batch, store the cursor's properties.
//!
//! The last two steps are optional. The response passes from each step to the next, so it is sent after the last one.
//!
//! **Out of scope**  Disconnecting consumers and restarting dispatch (`moves`).
//!
//! **Tests**  `tests_moves.rs`.

use crate::acknowledger::Acknowledger;
use crate::cursor_ops::Op;
use crate::env::Env;
use crate::reply::MoveReply;
use base::{Mono, Position};
use managed::AckSet;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a non-durable subscription waits for consumers after a reset. Clients reconnect within seconds.
const RECONNECT_MAX: Duration = Duration::from_secs(60);

/// Whether a reset has started another step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum ResetProgress {
    Continues,
    Done,
}

/// The state of a subscription's reset, and of the wait for its consumers afterwards.
#[derive(Debug, Default)]
pub struct CursorReset {
    is_running: bool,
    /// Until then, a non-durable subscription waits for the consumers that its reset disconnected.
    awaits_until: Option<Mono>,
    /// Boxed, because only replicated subscriptions have them.
    properties: Option<Box<ResetProperties>>,
}

/// Cursor properties to store once the reset has moved the cursor.
#[derive(Debug)]
struct ResetProperties(BTreeMap<String, String>);

impl CursorReset {
    /// Whether a reset is in progress.
    pub fn is_running(&self) -> bool {
        self.is_running
    }

    /// Sets the cursor properties to store with the next reset.
    pub fn set_properties(&mut self, properties: BTreeMap<String, String>) {
        self.properties = Some(Box::new(ResetProperties(properties)));
    }

    /// Starts moving the cursor.
    pub(crate) fn start(
        &mut self,
        to: Position,
        partial: Option<AckSet>,
        reply: MoveReply,
        acks: &mut Acknowledger,
        env: &mut Env<'_>,
    ) {
        self.is_running = true;
        // Resolve the entry now: expiry may advance the cursor before the reset completes.
        let partial = partial.map(|left| (env.ledger.chain().next(to), left));
        acks.start_move(Op::Reset { to, partial }, reply, env);
    }

    /// Starts the next step after operation `ctx` has moved the cursor.
    pub(crate) fn handle_moved(
        &mut self,
        ctx: u64,
        partial: Option<(Position, AckSet)>,
        acks: &mut Acknowledger,
        env: &mut Env<'_>,
    ) -> ResetProgress {
        let Some((next, left)) = partial.filter(|(next, _)| env.ledger.chain().contains(*next)) else {
            return self.store_properties(ctx, acks, env);
        };
        let left = (!left.is_empty()).then_some(left);
        acks.continue_with(ctx, Op::ResetPartial { next, left }, env);
        ResetProgress::Continues
    }

    /// Stores the reset's properties, if it has any, after operation `ctx`.
    pub(crate) fn store_properties(&mut self, ctx: u64, acks: &mut Acknowledger, env: &mut Env<'_>) -> ResetProgress {
        let Some(properties) = self.properties.take() else { return ResetProgress::Done };
        acks.continue_with(ctx, Op::SetProperties(properties.0), env);
        ResetProgress::Continues
    }

    /// Ends the reset, whether the cursor moved or the reset failed.
    pub(crate) fn finish(&mut self, awaits_consumers: bool, now: Mono) {
        *self = Self { awaits_until: awaits_consumers.then(|| now + RECONNECT_MAX), ..Self::default() };
    }

    /// Ends the wait for the disconnected consumers.
    pub(crate) fn handle_consumer_added(&mut self) {
        self.awaits_until = None;
    }

    /// Whether the consumers that a reset disconnected may still return.
    pub(crate) fn expects_consumers(&self, now: Mono) -> bool {
        self.is_running || self.awaits_until.is_some_and(|until| now < until)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.awaits_until
    }
}
