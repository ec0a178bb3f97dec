//! Limits on acknowledgement holes, and the warnings about them.
//!
//! At `cursor_ranges_max` holes, dispatch pauses for entries after the last acknowledged one. Consumers may still hold messages
//! then, so acknowledgements are accepted up to [`REJECT_FACTOR`] times as many holes. Delayed messages leave holes by design, so
//! on their topics the limits apply to the memory that the holes take ([`Cursor::weight`]).
//!
//! **Invariants**
//! - I1  entries before the last acknowledged one are always dispatched, so that the holes can be filled.
//! - I2  an acknowledgement that adds no hole is never rejected because of these limits.
//! - I3  every rejected acknowledgement is counted, and logged within [`WARN_EVERY`] of the next activity.
//!
//! **Tests**  `tests_holes.rs`.

use super::cursor_ops::CursorOps;
use crate::env::SHORT_ENTRIES_MAX;
use api::event::{BrokerError, ErrorCode};
use base::{Mono, Position};
use managed::{Cursor, CursorId, ManagedLedger};
use std::time::Duration;
use txn::participant::Remaining;

const REJECT_FACTOR: usize = 2;
/// The shortest time between two warnings of one subscription.
pub(crate) const WARN_EVERY: Duration = Duration::from_secs(60);

/// The cursor, if it has reached `factor` times the limit.
fn at_limit(ledger: &ManagedLedger, id: CursorId, factor: usize) -> Option<&Cursor> {
    let size = |cursor: &Cursor| if ledger.options().has_dense_holes { cursor.weight() } else { cursor.holes() };
    ledger.cursor(id).filter(|cursor| size(cursor) >= ledger.options().cursor_ranges_max * factor)
}

/// Whether dispatch of new entries is paused.
pub(super) fn is_paused(ledger: &ManagedLedger, id: CursorId) -> bool {
    at_limit(ledger, id, 1).is_some()
}

/// Whether the first entry at or after `position` must wait for holes to be filled (I1).
pub(super) fn holds_back(ledger: &ManagedLedger, id: CursorId, position: Position, is_short_of_memory: bool) -> bool {
    let large = || is_short_of_memory.then(|| ledger.cursor(id))?.filter(|cursor| cursor.weight() >= SHORT_ENTRIES_MAX);
    at_limit(ledger, id, 1)
        .or_else(large)
        .is_some_and(|cursor| ledger.chain().next(position.previous()) > cursor.last_acked())
}

/// Rejects the acknowledgement of an entry, or of a part of it, that would add a hole to a cursor with no room for one (I2).
pub(super) fn admit(
    ledger: &ManagedLedger,
    id: CursorId,
    ops: &CursorOps,
    position: Position,
    is_partial: bool,
) -> Result<(), BrokerError> {
    let Some(cursor) = at_limit(ledger, id, REJECT_FACTOR) else { return Ok(()) };
    let is_acked = |at: Position| cursor.is_acked(at) || ops.remaining_after_pending(at) == Remaining::Nothing;
    let is_known = is_acked(position)
        || cursor.batch_ack(position).is_some()
        || ops.remaining_after_pending(position) != Remaining::All;
    let is_oldest = ledger.chain().next(cursor.mark_delete()) == position;
    let joins = || is_oldest || is_acked(ledger.chain().previous(position)) || is_acked(ledger.chain().next(position));
    if is_known || (!is_partial && joins()) {
        return Ok(());
    }
    let name = cursor.name();
    let max = ledger.options().cursor_ranges_max * REJECT_FACTOR;
    let reason = format!(
        "entry {position} was not acknowledged: subscription '{name}' has {max} holes in its acknowledgements, which is the \
         limit; acknowledge older messages first"
    );
    Err((ErrorCode::TooMany, reason))
}

/// Rate-limited warning state of one subscription.
#[derive(Debug, Default)]
pub(super) struct AckWarnings {
    /// Acknowledgements rejected since the topic was loaded.
    pub(super) rejected_total: u64,
    /// The reason of the first rejection that is not logged yet.
    rejection: Option<String>,
    is_pause_logged: bool,
    quiet_until: Option<Mono>,
}

impl AckWarnings {
    /// I3
    pub(super) fn record_rejected(&mut self, (_, reason): &BrokerError) {
        self.rejected_total += 1;
        self.rejection.get_or_insert_with(|| reason.clone());
    }

    /// The warning that is due, if any; it continues a sentence that names the subscription.
    pub(super) fn take(&mut self, now: Mono, ledger: &ManagedLedger, id: CursorId) -> Option<String> {
        let paused = at_limit(ledger, id, 1);
        self.is_pause_logged &= paused.is_some();
        if self.quiet_until.is_some_and(|until| now < until) {
            return None;
        }
        let warning = match paused.filter(|_| !self.is_pause_logged) {
            Some(cursor) => {
                self.is_pause_logged = true;
                let holes = cursor.holes();
                let max = ledger.options().cursor_ranges_max;
                format!(
                    "has {holes} holes in its acknowledgements, and the limit is {max}: it gets no new messages until older \
                     ones are acknowledged, skipped or expired"
                )
            }
            None => format!("has rejected {} acknowledgements: {}", self.rejected_total, self.rejection.take()?),
        };
        self.quiet_until = Some(now + WARN_EVERY);
        Some(warning)
    }
}
