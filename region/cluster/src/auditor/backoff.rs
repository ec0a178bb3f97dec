//! When a ledger whose repair has failed is repaired again.
//!
//! **Invariants**
//! - I1  only ledgers that still lack copies are remembered, of those at most as many as the auditor has seen.

use base::{LedgerId, Mono, Now, earliest};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How soon a ledger is tried again; doubled each time …
const RETRY: Duration = Duration::from_secs(2);
/// … so often at most.
const DOUBLINGS_MAX: u32 = 8;

#[derive(Clone, Copy, Debug)]
struct RetryState {
    retry_at: Mono,
    failures: u32,
    unreadable: bool,
}

#[derive(Debug, Default)]
pub(super) struct RepairBackoff {
    ledgers: BTreeMap<LedgerId, RetryState>,
}

impl RepairBackoff {
    pub(super) fn is_due(&self, now: Now, ledger: LedgerId) -> bool {
        self.ledgers.get(&ledger).is_none_or(|state| state.retry_at <= now.mono)
    }

    /// How often it has failed in a row.
    pub(super) fn failures(&self, ledger: LedgerId) -> u32 {
        self.ledgers.get(&ledger).map_or(0, |state| state.failures)
    }

    /// When the first of those that wait may be tried.
    pub(super) fn next(&self, now: Now) -> Option<Mono> {
        let later = self.ledgers.values().map(|state| state.retry_at).filter(|at| *at > now.mono);
        later.fold(None, |first, at| earliest(first, Some(at)))
    }

    /// A repair failed. `unreadable`: no bookie has some of the entries. Whether that is new.
    pub(super) fn failed(&mut self, now: Now, ledger: LedgerId, unreadable: bool) -> bool {
        let new = RetryState { retry_at: now.mono, failures: 0, unreadable: false };
        let state = self.ledgers.entry(ledger).or_insert(new);
        state.retry_at = now.mono + RETRY * (1 << state.failures.min(DOUBLINGS_MAX));
        state.failures += 1;
        let before = std::mem::replace(&mut state.unreadable, unreadable);
        unreadable && !before
    }

    /// It was repaired.
    pub(super) fn done(&mut self, ledger: LedgerId) {
        self.ledgers.remove(&ledger);
    }

    /// Other nodes are there, or have space: what failed may be possible.
    pub(super) fn reset(&mut self) {
        self.ledgers.values_mut().for_each(|state| (state.retry_at, state.failures) = (Mono::default(), 0));
    }

    /// These lack copies now; the others need no repair any more (I1).
    pub(super) fn retain(&mut self, lacking: &BTreeSet<LedgerId>) {
        self.ledgers.retain(|ledger, _| lacking.contains(ledger));
    }

    /// Ledgers with entries that no bookie has.
    pub(super) fn unreadable(&self) -> u64 {
        self.ledgers.values().filter(|state| state.unreadable).count() as u64
    }
}
