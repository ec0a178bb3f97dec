//! Frees ledgers in the middle of the chain, so that an entry that stays unacknowledged pins only its own ledger.
//!
//! While a mark-delete stands still, the current ledger is rolled over as early as a consumed one, so that the pinned ledger is small.
//!
//! **States**  idle → candidates found (a barrier waits until their acknowledgements are durable) → committed by the trimmer.
//!
//! **Invariants**
//! - I1  a ledger is freed only when every durable cursor has durably acknowledged all of it, and neither retention, the
//!   checkpoint, a holder nor a volatile cursor keeps it.
//! - I2  the last ledger with entries is never freed, because it defines the end of the log.
//! - I3  a ledger and its acknowledgements leave memory only after the commit. Otherwise a cursor snapshot could omit the
//!   acknowledgements of a ledger that a crash brings back.
//!
//! **Out of scope**  The oldest ledgers (`trim`), the commit (`trimmer`).
//!
//! **Tests**  `machine/tests/freeing.rs` checks I1, I2 and I3.

use crate::chain::Chain;
use crate::context::{Context, is_due};
use crate::cursors::Cursors;
use crate::trim::{LEDGERS_MAX, retained};
use crate::{Cursor, FreeRule};
use base::{LedgerId, Mono, Now, Position, earliest};
use std::time::Duration;

/// The delay between a change and the search that it causes, which visits every ledger.
const SEARCH_DELAY: Duration = Duration::from_secs(1);
/// A search does not wait once the current ledger has grown by this much, so that pinned ledgers are small at any publish rate.
const SEARCH_BYTES: u64 = 32 << 20;
/// The delay of the next search while a volatile cursor keeps a ledger: its moves cause none.
const VOLATILE_DELAY: Duration = Duration::from_secs(10);
/// The current ledger counts as consumed while at most one of this many entries is unacknowledged.
const CONSUMED_PARTS: u64 = 4;

/// Finds the ledgers to free.
#[derive(Debug, Default)]
pub(crate) struct Freeing {
    /// Nothing has changed since the last search was scheduled.
    is_current: bool,
    due: Option<Mono>,
    candidates: Vec<LedgerId>,
    /// The slowest mark-delete at the last search.
    searched_mark: Option<Position>,
    /// The current ledger and its size at the last search.
    searched_size: (LedgerId, u64),
    /// The current ledger should be rolled over.
    pub(crate) wants_rollover: bool,
}

/// The slowest durable cursor, if it has acknowledged entries out of order. Otherwise there is nothing to free.
pub(crate) fn slowest_with_holes(cursors: &Cursors) -> Option<&Cursor> {
    cursors.get(cursors.slowest_durable().next()?.1).filter(|cursor| cursor.range_count() > 0)
}

impl Freeing {
    /// Called when acknowledgements, holds, the retention or the chain have changed.
    pub(crate) fn recheck(&mut self) {
        self.is_current = false;
    }

    pub(crate) fn due(&self) -> Option<Mono> {
        self.due
    }

    /// Called instead of [`Self::advance`] while that is not possible.
    pub(crate) fn postpone(&mut self, now: Now) {
        if is_due(self.due, now) {
            self.due = Some(now.mono + SEARCH_DELAY);
        }
    }

    /// Returns the ledgers to free now, in ascending order. Entries after `held` must be kept.
    pub(crate) fn advance(
        &mut self,
        now: Now,
        held: Position,
        chain: &Chain,
        cursors: &mut Cursors,
        cx: &Context,
    ) -> Vec<LedgerId> {
        if !self.is_current && slowest_with_holes(cursors).is_some() {
            self.is_current = true;
            let delay = if self.growth(chain) >= SEARCH_BYTES { Duration::ZERO } else { SEARCH_DELAY };
            self.due = earliest(self.due, Some(now.mono + delay));
        }
        if cursors.barrier.is_idle() && self.due.take_if(|due| *due <= now.mono).is_some() {
            let mark = slowest_with_holes(cursors).map(Cursor::mark_delete);
            let is_stuck = std::mem::replace(&mut self.searched_mark, mark) == mark && mark.is_some();
            self.wants_rollover = is_stuck && is_current_consumed(now, chain, cursors, cx);
            self.searched_size = current_size(chain);
            self.candidates = self.search(now, held, chain, cursors, cx);
            if !self.candidates.is_empty() {
                cursors.raise_barrier();
            }
        }
        self.postpone(now);
        if cx.free_rule != FreeRule::Acknowledged || !cursors.barrier.take_passed() {
            return Vec::new();
        }
        // Holds and retention may have changed meanwhile (I1).
        let durable = std::mem::take(&mut self.candidates);
        let mut ledgers = self.search(now, held, chain, cursors, cx);
        ledgers.retain(|ledger| durable.binary_search(ledger).is_ok());
        ledgers
    }

    /// The bytes that the current ledger has gained since the last search.
    fn growth(&self, chain: &Chain) -> u64 {
        let (ledger, bytes) = current_size(chain);
        let (searched, searched_bytes) = self.searched_size;
        if ledger == searched { bytes.saturating_sub(searched_bytes) } else { bytes }
    }

    /// The ledgers that could be freed if all acknowledgements were durable.
    fn search(&mut self, now: Now, held: Position, chain: &Chain, cursors: &Cursors, cx: &Context) -> Vec<LedgerId> {
        let Some(slowest) = slowest_with_holes(cursors) else { return Vec::new() };
        let mut found = Vec::new();
        let mut blocker = None;
        let last_acked = slowest.last_acked();
        for info in chain.ledgers_from(slowest.mark_delete().ledger) {
            let (Some(last), Some(closed_ms)) = (chain.last_of(info.ledger), info.closed_ms) else { break };
            if last > held.min(last_acked) || last == chain.last_confirmed() || found.len() == LEDGERS_MAX {
                break; // I1, I2
            }
            // The cursor that needed the previous ledger probably needs this one too.
            let needs = |cursor: &&Cursor| !cursor.has_passed(last);
            blocker = blocker.filter(needs).or_else(|| cursors.set().durable().map(|(_, cursor)| cursor).find(needs));
            if blocker.is_some() {
                continue;
            }
            if let Some(wait) = retained(&[cx.options.retention], chain.bytes_after(last), closed_ms, now) {
                self.due = earliest(self.due, wait.map(|wait| now.mono + wait));
                break;
            }
            if cursors.iter().any(|(_, cursor)| needs(&cursor)) {
                self.due = earliest(self.due, Some(now.mono + VOLATILE_DELAY));
                break;
            }
            found.push(info.ledger);
        }
        found
    }
}

fn current_size(chain: &Chain) -> (LedgerId, u64) {
    chain.newest().map(|newest| (newest.ledger, newest.bytes)).unwrap_or_default()
}

/// Whether the current ledger is large, and only a few unacknowledged entries keep it.
fn is_current_consumed(now: Now, chain: &Chain, cursors: &Cursors, cx: &Context) -> bool {
    let Some(current) = chain.newest().filter(|newest| newest.closed_ms.is_none()) else { return false };
    let unacked = |cursor: &Cursor| current.entries.saturating_sub(cursor.acked_in(current.ledger));
    current.bytes >= cx.options.consumed_bytes_min
        && retained(&[cx.options.retention], 0, now.wall_ms, now).is_none()
        && cursors.set().durable().all(|(_, cursor)| unacked(cursor) <= current.entries / CONSUMED_PARTS)
}
