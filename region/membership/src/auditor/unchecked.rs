//! Verification of ledgers closed by a recovery: their bookies may be missing entries known only to the dead writer.
//!
//! Each bookie is probed and refilled from the others. When all are complete, the metadata is marked as checked.
//!
//! **States**  of a ledger: found → bookies probed one by one → cleared. Of a bookie: pending → complete; or failed → retried.
//!
//! **Invariants**
//! - I1  a bookie counts as complete only when it reports no missing entries itself.
//! - I2  at most [`LEDGERS_MAX`](super::LEDGERS_MAX) ledgers are tracked; a later scan finds the rest.
//!
//! **Out of scope**  Probing and copying (`refill`).

use super::LEDGERS_MAX;
use base::{Backoff, LedgerId, Mono, NodeId, Now, earliest};
use ledger::RepairError;
use std::collections::{BTreeMap, BTreeSet};

const RETRY: Backoff = Backoff::from_millis(5_000, 320_000);

#[derive(Clone, Copy, Debug)]
struct PendingProbe {
    at: Mono,
    failures: u32,
    /// No other bookie has the entries that this one is missing.
    unrecoverable: bool,
}

impl PendingProbe {
    fn new(at: Mono) -> Self {
        Self { at, failures: 0, unrecoverable: false }
    }
}

#[derive(Debug, Default)]
struct Check {
    /// The bookies still to be probed, and when.
    bookies: BTreeMap<NodeId, PendingProbe>,
    complete: BTreeSet<NodeId>,
}

/// The unchecked ledgers found by scans.
#[derive(Debug, Default)]
pub(super) struct Unchecked {
    ledgers: BTreeMap<LedgerId, Check>,
    /// Where the search for the next probe starts: earlier ledgers wait for bookies that are down.
    from: LedgerId,
    /// Cached time of the earliest probe of a writable bookie.
    due: Option<Mono>,
    /// Cached count of ledgers with entries that no bookie has.
    unrecoverable: u64,
}

impl Unchecked {
    /// Applies a scan result: the unchecked ledgers and their current bookies.
    pub(super) fn apply_scan(&mut self, now: Now, found: BTreeMap<LedgerId, BTreeSet<NodeId>>) {
        self.ledgers.retain(|ledger, _| found.contains_key(ledger));
        for (ledger, bookies) in found {
            let check = self.ledgers.entry(ledger).or_default();
            check.bookies.retain(|node, _| bookies.contains(node));
            if bookies.is_subset(&check.complete) {
                // The pending bookies left the ensemble. Probe again, because only a response clears the mark.
                check.complete.clear();
            }
            for node in bookies.difference(&check.complete) {
                check.bookies.entry(*node).or_insert_with(|| PendingProbe::new(now.mono));
            }
        }
        assert!(self.ledgers.len() <= LEDGERS_MAX, "Unchecked I2: {} ledgers", self.ledgers.len());
    }

    /// The number of unchecked ledgers, and of those with entries that no bookie has.
    pub(super) fn counts(&self) -> (u64, u64) {
        (self.ledgers.len() as u64, self.unrecoverable)
    }

    /// The time of the earliest probe, as of the last time that none was due.
    pub(super) fn due(&self) -> Option<Mono> {
        self.due
    }

    /// The next bookie and ledger to probe, and whether it is the ledger's last pending bookie. `busy` ledgers are skipped.
    pub(super) fn next(
        &mut self,
        now: Now,
        writable: &BTreeSet<NodeId>,
        busy: &BTreeSet<LedgerId>,
    ) -> Option<(NodeId, LedgerId, IsLastBookie)> {
        let probe = |(ledger, check): (&LedgerId, &Check)| {
            let mut probes = check.bookies.iter().filter(|_| !busy.contains(ledger));
            let (node, _) = probes.find(|(node, probe)| probe.at <= now.mono && writable.contains(node))?;
            Some((*node, *ledger, if check.bookies.len() == 1 { IsLastBookie::Yes } else { IsLastBookie::No }))
        };
        let mut behind = self.ledgers.range(self.from..);
        let found = behind.find_map(probe).or_else(|| self.ledgers.range(..self.from).find_map(probe));
        self.from = found.map_or(LedgerId(0), |(_, ledger, _)| ledger);
        if found.is_none() {
            self.recount(writable);
        }
        found
    }

    fn recount(&mut self, writable: &BTreeSet<NodeId>) {
        let unrecoverable =
            self.ledgers.values().filter(|check| check.bookies.values().any(|probe| probe.unrecoverable));
        self.unrecoverable = unrecoverable.count() as u64;
        let probes = self.ledgers.values().flat_map(|check| &check.bookies).filter(|(node, _)| writable.contains(node));
        self.due = probes.fold(None, |first, (_, probe)| earliest(first, Some(probe.at)));
    }

    /// Records that the bookie has all entries of the ledger (I1).
    pub(super) fn complete(&mut self, ledger: LedgerId, node: NodeId) {
        if let Some(check) = self.ledgers.get_mut(&ledger) {
            check.bookies.remove(&node);
            check.complete.insert(node);
        }
    }

    /// The ledger is deleted, or the metadata says that it was checked.
    pub(super) fn cleared(&mut self, ledger: LedgerId) {
        self.ledgers.remove(&ledger);
    }

    /// Schedules a retry. Returns true the first time that no other bookie has the missing entries.
    pub(super) fn failed(&mut self, now: Now, ledger: LedgerId, node: NodeId, error: Option<RepairError>) -> bool {
        let Some(check) = self.ledgers.get_mut(&ledger) else { return false };
        check.complete.remove(&node);
        let probe = check.bookies.entry(node).or_insert_with(|| PendingProbe::new(now.mono));
        probe.at = now.mono + RETRY.record_failure(&mut probe.failures);
        let before = std::mem::replace(&mut probe.unrecoverable, matches!(error, Some(RepairError::Unreadable { .. })));
        probe.unrecoverable && !before
    }

    /// Resets all backoffs after the set of writable nodes changed.
    pub(super) fn handle_writable(&mut self, now: Now, writable: &BTreeSet<NodeId>) {
        let probes = self.ledgers.values_mut().flat_map(|check| check.bookies.values_mut());
        for probe in probes {
            probe.at = now.mono;
            probe.failures = 0;
        }
        self.recount(writable);
    }
}

/// Whether a bookie is the last one of its ledger to be probed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IsLastBookie {
    Yes,
    No,
}
