//! Frees ledgers in the middle of the chain, so that an entry that stays unacknowledged pins only its own ledger.
//!
//! **States**  idle → candidates found (a barrier waits until their acknowledgements are durable) → committed by the trimmer.
//!
//! **Invariants**
//! - I1  a ledger is freed only when every durable cursor has durably acknowledged all of it, and neither retention, the
//!   checkpoint nor a holder keeps it.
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

/// Finds the ledgers to free.
#[derive(Debug, Default)]
pub(crate) struct Freeing {
    /// Nothing has changed since the last search was scheduled.
    is_current: bool,
    due: Option<Mono>,
    candidates: Vec<LedgerId>,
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
        if !std::mem::replace(&mut self.is_current, true) {
            self.due = earliest(self.due, Some(now.mono + SEARCH_DELAY));
        }
        if cursors.barrier.is_idle() && self.due.take_if(|due| *due <= now.mono).is_some() {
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
        let (durable, mut ledgers) = (std::mem::take(&mut self.candidates), self.search(now, held, chain, cursors, cx));
        ledgers.retain(|ledger| durable.binary_search(ledger).is_ok());
        ledgers
    }

    /// The ledgers that could be freed if all acknowledgements were durable.
    fn search(&mut self, now: Now, held: Position, chain: &Chain, cursors: &Cursors, cx: &Context) -> Vec<LedgerId> {
        let Some((slowest, _)) = cursors.slowest_durable().next() else { return Vec::new() };
        let (mut found, mut blocker) = (Vec::new(), None);
        for info in chain.ledgers_from(slowest.ledger) {
            let (Some(last), Some(closed_ms)) = (chain.last_of(info.ledger), info.closed_ms) else { break };
            if last > held || last == chain.last_confirmed() || found.len() == LEDGERS_MAX {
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
            found.push(info.ledger);
        }
        found
    }
}
