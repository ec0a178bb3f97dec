//! Tracking of ledgers in limbo: those of which a live bookie may have lost entries.
//!
//! All live bookies are polled for such ledgers every [`POLL_INTERVAL`]. The ledgers are refilled from other
//! bookies. A failed repair is retried later; if no other bookie has the entries either, one alarm is raised.
//!
//! **States**  of a ledger on a bookie: reported → being repaired → complete; or → failed → retried later.
//!
//! **Invariants**
//! - I1  at most [`LEDGERS_MAX`](super::LEDGERS_MAX) ledgers plus one page are tracked per bookie; the rest are reported again
//!   once these leave limbo.
//! - I2  no state is kept for a bookie that is down: it is polled again when it returns.
//!
//! **Out of scope**  Repairing one ledger (`refill`, `ledger::LedgerRepair`), detecting a loss (`bookie`).

use super::{AuditorEffect, LEDGERS_MAX};
use base::{Backoff, Effects, LedgerId, Mono, NodeId, Now, RequestId, earliest};
use ledger::RepairError;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::bookie::{BookieRequest, LimboLedger, LimboStatus};

/// How often bookies are polled.
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// Poll interval while a bookie does not yet know which ledgers its loss affects.
const REPOLL: Duration = Duration::from_secs(1);
const RETRY: Backoff = Backoff::from_millis(20_000, 640_000);

/// Retry state of one repair.
#[derive(Clone, Copy, Debug)]
struct RepairAttempt {
    since: Mono,
    retry_at: Mono,
    /// Failures so far.
    failures: u32,
    /// No other bookie had some of the entries.
    unrecoverable: bool,
}

#[derive(Debug, Default)]
pub(super) struct Limbo {
    poll_at: Mono,
    pending: BTreeMap<RequestId, (NodeId, Vec<LimboLedger>)>,
    reported: BTreeMap<NodeId, Vec<LimboLedger>>,
    attempts: BTreeMap<(NodeId, LedgerId), RepairAttempt>,
    next_bookie: NodeId,
    /// When the first ledger may be repaired.
    due: Option<Mono>,
}

impl Limbo {
    /// Creates an empty tracker that first polls at `poll_at`.
    pub(super) fn new(poll_at: Mono) -> Self {
        Self { poll_at, ..Self::default() }
    }

    pub(super) fn poll_at(&self) -> Mono {
        self.poll_at
    }

    pub(super) fn due(&self) -> Option<Mono> {
        self.due
    }

    /// How many ledgers are in limbo, and how many of them have an entry that no bookie has.
    pub(super) fn counts(&self) -> (u64, u64) {
        let unrecoverable = self.attempts.values().filter(|attempt| attempt.unrecoverable).count();
        (self.reported.values().map(|ledgers| ledgers.len() as u64).sum(), unrecoverable as u64)
    }

    /// Polls every live bookie, if a poll is due.
    pub(super) fn poll(
        &mut self,
        now: Now,
        alive: &BTreeSet<NodeId>,
        mut next_id: impl FnMut() -> RequestId,
        fx: &mut Effects<AuditorEffect>,
    ) {
        if now.mono < self.poll_at {
            return;
        }
        self.poll_at = now.mono + POLL_INTERVAL;
        self.pending.clear();
        for node in alive {
            let id = next_id();
            self.pending.insert(id, (*node, Vec::new()));
            fx.push(AuditorEffect::Bookie { to: *node, request: BookieRequest::Limbo { id, after: LedgerId(0) } });
        }
    }

    pub(super) fn handle(
        &mut self,
        now: Now,
        id: RequestId,
        found: LimboStatus,
        next_id: impl FnOnce() -> RequestId,
        fx: &mut Effects<AuditorEffect>,
    ) {
        let Some((node, mut known)) = self.pending.remove(&id) else { return };
        match found {
            LimboStatus::Unmeasured => self.poll_at = self.poll_at.min(now.mono + REPOLL),
            LimboStatus::Ledgers { ledgers, more } => {
                known.extend(ledgers);
                if let Some(last) = known.last().filter(|_| more && known.len() < LEDGERS_MAX) {
                    let id = next_id();
                    let after = last.ledger;
                    fx.push(AuditorEffect::Bookie { to: node, request: BookieRequest::Limbo { id, after } });
                    self.pending.insert(id, (node, known));
                    return;
                }
                let ids: BTreeSet<LedgerId> = known.iter().map(|one| one.ledger).collect();
                self.attempts.retain(|(of, ledger), _| *of != node || ids.contains(ledger));
                self.reported.insert(node, known); // I1
                self.update_due();
            }
        }
    }

    /// Handles a membership change: new nodes may have the missing entries, or may have lost some themselves.
    pub(super) fn handle_alive(&mut self, now: Now, alive: &BTreeSet<NodeId>) {
        self.reported.retain(|node, _| alive.contains(node)); // I2
        self.attempts.retain(|(node, _), _| alive.contains(node));
        self.attempts.values_mut().for_each(|attempt| attempt.retry_at = now.mono);
        self.poll_at = self.poll_at.min(now.mono + REPOLL);
        self.update_due();
    }

    /// The ledger to repair now, on which bookie, and when that was first tried. Bookies take turns, so that their workers run in
    /// parallel. `busy` ledgers are skipped.
    pub(super) fn next(&mut self, now: Now, busy: &BTreeSet<LedgerId>) -> Option<(NodeId, LimboLedger, Mono)> {
        if self.due.is_none_or(|due| now.mono < due) {
            return None;
        }
        let bookies = self.reported.range(self.next_bookie..).chain(self.reported.range(..self.next_bookie));
        let all = bookies.flat_map(|(node, ledgers)| ledgers.iter().map(|one| (*node, *one)));
        let mut idle = all.filter(|(_, one)| !busy.contains(&one.ledger));
        let (node, one) = idle.find(|(node, one)| retry_at(&self.attempts, *node, one.ledger) <= now.mono)?;
        self.next_bookie = NodeId(node.0.wrapping_add(1));
        let new = RepairAttempt { since: now.mono, retry_at: now.mono, failures: 0, unrecoverable: false };
        Some((node, one, self.attempts.entry((node, one.ledger)).or_insert(new).since))
    }

    /// The bookie has all entries of the ledger again.
    pub(super) fn lifted(&mut self, node: NodeId, ledger: LedgerId) {
        self.attempts.remove(&(node, ledger));
        if let Some(ledgers) = self.reported.get_mut(&node) {
            ledgers.retain(|one| one.ledger != ledger);
        }
        self.update_due();
    }

    /// Records that the ledger was not repaired: `error` occurred, the ledger is still being written, or its bookie did not
    /// respond. Returns true the first time that no other bookie has the entries, so the alarm is raised once.
    pub(super) fn failed(&mut self, now: Now, node: NodeId, ledger: LedgerId, error: Option<RepairError>) -> bool {
        let mut new = false;
        let unrecoverable = matches!(error, Some(RepairError::Unreadable { .. }));
        if let Some(attempt) = self.attempts.get_mut(&(node, ledger)) {
            attempt.retry_at = now.mono + RETRY.delay(attempt.failures);
            attempt.failures += u32::from(error.is_some());
            new = unrecoverable && !attempt.unrecoverable;
            attempt.unrecoverable = unrecoverable;
        }
        self.update_due();
        new
    }

    fn update_due(&mut self) {
        let all = self.reported.iter().flat_map(|(node, ledgers)| ledgers.iter().map(|one| (*node, one.ledger)));
        let due = all.map(|(node, ledger)| retry_at(&self.attempts, node, ledger));
        self.due = due.fold(None, |first, at| earliest(first, Some(at)));
    }
}

fn retry_at(attempt: &BTreeMap<(NodeId, LedgerId), RepairAttempt>, node: NodeId, ledger: LedgerId) -> Mono {
    attempt.get(&(node, ledger)).map_or_else(Mono::default, |attempt| attempt.retry_at)
}
