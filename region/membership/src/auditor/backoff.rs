//! Exponential backoff for failed ledger repairs.
//!
//! **Invariants**
//! - I1  only ledgers that are still under-replicated are tracked, at most as many as the auditor has seen.

use base::{Backoff, LedgerId, Mono, Now, earliest};
use std::collections::{BTreeMap, BTreeSet};

const RETRY: Backoff = Backoff::from_millis(2_000, 512_000);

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

    /// Consecutive failures of this ledger's repair.
    pub(super) fn failures(&self, ledger: LedgerId) -> u32 {
        self.ledgers.get(&ledger).map_or(0, |state| state.failures)
    }

    /// The earliest future retry time.
    pub(super) fn next(&self, now: Now) -> Option<Mono> {
        let later = self.ledgers.values().map(|state| state.retry_at).filter(|at| *at > now.mono);
        later.fold(None, |first, at| earliest(first, Some(at)))
    }

    /// Records a failure. `unreadable`: some entries are on no bookie. Returns whether that is new.
    pub(super) fn failed(&mut self, now: Now, ledger: LedgerId, unreadable: bool) -> bool {
        let new = RetryState { retry_at: now.mono, failures: 0, unreadable: false };
        let state = self.ledgers.entry(ledger).or_insert(new);
        state.retry_at = now.mono + RETRY.record_failure(&mut state.failures);
        let before = std::mem::replace(&mut state.unreadable, unreadable);
        unreadable && !before
    }

    /// Records a successful repair.
    pub(super) fn done(&mut self, ledger: LedgerId) {
        self.ledgers.remove(&ledger);
    }

    /// Resets all backoffs after nodes joined or gained space.
    pub(super) fn reset(&mut self) {
        for state in self.ledgers.values_mut() {
            state.retry_at = Mono::default();
            state.failures = 0;
        }
    }

    /// Keeps only the ledgers that are still under-replicated (I1).
    pub(super) fn retain(&mut self, lacking: &BTreeSet<LedgerId>) {
        self.ledgers.retain(|ledger, _| lacking.contains(ledger));
    }

    /// Ledgers with entries that no bookie has.
    pub(super) fn unreadable(&self) -> u64 {
        self.ledgers.values().filter(|state| state.unreadable).count() as u64
    }
}
