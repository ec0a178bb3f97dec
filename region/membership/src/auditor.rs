//! Re-replication of under-replicated ledgers: BookKeeper's auditor and replication worker in one.
//!
//! The metadata leader scans all ledgers periodically and when membership changes. A ledger with a down bookie or a vacant
//! ensemble slot is under-replicated: it is counted in the metrics at once, and repaired once the node has been down for the
//! grace period or a bookie can fill the slot. An abandoned open ledger (its topic has been unused since its owner died) is
//! recovered first, as its next owner would do. All state is rebuilt by scanning, so a leader change only repeats work.
//!
//! A live bookie that lost entries reports the affected ledgers and is refilled from the other replicas. So are the bookies of a
//! ledger whose metadata says that a recovery closed it.
//!
//! **States**  following → waiting → listing (page by page) → repairing (ledger by ledger, fewest replicas first) → waiting.
//!
//! **Invariants**
//! - I1  only the leader lists or repairs; a repair in progress ends with its leadership.
//! - I2  a node that is down for less than the grace period is not replaced: it may return with all its data.
//! - I3  one ledger is repaired at a time, and the next starts only when the rate limit has covered the bytes of the previous
//!   one, so the limit holds across ledgers.
//! - I4  at most [`LEDGERS_MAX`] ledgers are queued; the next scan finds the rest.
//! - I5  a ledger is recovered only after its last fragment has been under-replicated for [`ABANDONED_AFTER`] with spare bookies
//!   available: a live writer would have changed its ensemble long before.
//! - I6  nothing is copied to a node that reports a full disk; a scan starts as soon as it has space again.
//! - I7  a ledger whose repair failed backs off exponentially while the others proceed.
//! - I8  a due scan runs before the next bookie is probed for missing entries, however many probes are pending.
//!
//! **Out of scope**  Copying one ledger and updating its metadata (`task`, `ledger::LedgerRepair`).
//!
//! **Tests**  `auditor/tests.rs`.

mod backoff;
mod limbo;
mod options;
mod refill;
mod scan;
mod task;
#[cfg(test)]
mod tests;
mod unchecked;

use crate::View;
use backoff::RepairBackoff;
use base::{Effects, LedgerId, Mono, NodeId, Now, OwnerId, RequestId, Rng, earliest};
use ledger::{Placement, RepairError, RepairWork, RequestIds, VACANT};
use limbo::Limbo;
use meta_api::{MetaRequest, MetaResponse};
pub use options::{AuditStats, AuditorOptions};
use refill::{ProbeResult, Refill, RefillTarget};
use scan::{DegradedLedger, ScanResult, read_page};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use task::{LedgerTask, TaskOutcome};
use tenancy::keys;
use unchecked::Unchecked;
use wire::bookie::{BookieRequest, BookieResponse};

/// Maximum ledgers queued between a scan and their repair.
const LEDGERS_MAX: usize = 10_000;
/// Ledgers per range request.
const PAGE_SIZE: u32 = 512;
/// Delay between a membership change and the scan, because changes come in bursts.
const DEBOUNCE: Duration = Duration::from_millis(200);
/// Rescan interval while ledgers are under-replicated; doubles after each scan that finds nothing repairable.
const RESCAN: Duration = Duration::from_secs(2);
/// Maximum doublings of `RESCAN`.
const RESCAN_DOUBLINGS_MAX: u32 = 5;
/// How long a ledger's last fragment may be under-replicated, with spare bookies available, before it counts as abandoned. A live
/// writer changes its ensemble within 10 s.
const ABANDONED_AFTER: Duration = Duration::from_secs(20);
/// Timeout of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// An effect of the auditor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditorEffect {
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    Bookie {
        to: NodeId,
        request: BookieRequest,
    },
    /// An alarm for operators.
    Alarm {
        text: String,
    },
}

#[derive(Debug)]
enum Phase {
    Waiting {
        due: Mono,
    },
    Listing {
        id: RequestId,
        deadline: Mono,
        scan: Box<ScanResult>,
    },
    /// Querying a bookie for the entries of a ledger that it is missing.
    Probing {
        refill: Box<Refill>,
    },
    Repairing {
        work: Option<Box<LedgerTask>>,
        resume: Mono,
    },
}

/// The auditor state machine of one node.
#[derive(Debug)]
pub struct Auditor {
    owner: OwnerId,
    options: AuditorOptions,
    leading: bool,
    /// The region has no other nodes, so there are no other replicas to scan for.
    single_node: bool,
    /// When this leader first saw each node down.
    down: BTreeMap<NodeId, Mono>,
    /// The nodes that were alive at the last change, and those that accept new replicas.
    alive: BTreeSet<NodeId>,
    writable: BTreeSet<NodeId>,
    phase: Phase,
    /// When the next scan is due; `None` until the results of the last one are processed.
    scan_at: Option<Mono>,
    /// Ledgers to repair, in order.
    queue: VecDeque<DegradedLedger>,
    backoff: RepairBackoff,
    limbo: Limbo,
    unchecked: Unchecked,
    /// The bookie and ledger being probed or refilled.
    refill_target: Option<RefillTarget>,
    /// Since when each open ledger has been under-replicated with spare bookies available.
    unsettled: BTreeMap<LedgerId, Mono>,
    /// A repair succeeded since the last scan.
    progressed: bool,
    /// Consecutive scans that found nothing repairable.
    idle_scans: u32,
    machine_seq: u32,
    seq: u64,
    stats: AuditStats,
}

impl Auditor {
    /// `owner` identifies its metadata and bookie requests.
    pub fn new(owner: OwnerId, options: AuditorOptions) -> Self {
        Self {
            owner,
            options,
            leading: false,
            single_node: false,
            down: BTreeMap::new(),
            alive: BTreeSet::new(),
            writable: BTreeSet::new(),
            phase: Phase::Waiting { due: Mono::default() },
            scan_at: None,
            queue: VecDeque::new(),
            backoff: RepairBackoff::default(),
            limbo: Limbo::default(),
            unchecked: Unchecked::default(),
            refill_target: None,
            unsettled: BTreeMap::new(),
            progressed: false,
            idle_scans: 0,
            machine_seq: 0,
            seq: 0,
            stats: AuditStats::default(),
        }
    }

    pub fn set_options(&mut self, options: AuditorOptions) {
        self.options = options;
    }

    /// Marks this as the region's only node: it leads from now on and only probes its own bookie.
    pub fn set_single_node(&mut self, now: Now, view: &View) {
        self.single_node = true;
        self.set_leading(now, true, view);
    }

    /// Whether this node leads the metadata.
    pub fn set_leading(&mut self, now: Now, leading: bool, view: &View) {
        if self.leading == leading {
            return;
        }
        self.leading = leading;
        self.queue.clear();
        self.down.clear();
        self.alive.clear();
        self.writable.clear();
        self.unsettled.clear();
        self.backoff = RepairBackoff::default();
        self.idle_scans = 0;
        (self.limbo, self.unchecked, self.refill_target) =
            (Limbo::new(now.mono + DEBOUNCE), Unchecked::default(), None);
        self.wait_until(now.mono + DEBOUNCE); // I1
        (self.stats.ledgers, self.stats.entries, self.stats.entries_below_ack_quorum) = (0, 0, 0);
        self.update_limbo_stats();
        self.handle_view(now, view);
    }

    /// Handles a change of the view or a node's load report.
    pub fn handle_view(&mut self, now: Now, view: &View) {
        if !self.leading {
            return;
        }
        let alive: BTreeSet<NodeId> = view.live_nodes().collect();
        for (node, ..) in view.nodes() {
            if alive.contains(&node) {
                self.down.remove(&node);
            } else {
                self.down.entry(node).or_insert(now.mono);
            }
        }
        self.down.retain(|node, _| view.node(*node).is_some());
        let writable: BTreeSet<NodeId> = writable_nodes(view).collect();
        if alive != self.alive || writable != self.writable {
            (self.alive, self.writable, self.idle_scans) = (alive, writable, 0);
            self.limbo.handle_alive(now, &self.alive);
            self.unchecked.handle_writable(now, &self.writable);
            self.backoff.reset();
            self.update_limbo_stats();
            let soon = earliest(self.scan_at, Some(now.mono + DEBOUNCE));
            self.scan_at = soon;
            if let (Phase::Waiting { due }, Some(soon)) = (&mut self.phase, soon) {
                *due = (*due).min(soon);
            }
        }
    }

    /// Handles a metadata response.
    pub fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        match &mut self.phase {
            Phase::Listing { id: asked, .. } if *asked == id => self.handle_page(now, response, view, fx),
            Phase::Repairing { work: Some(work), .. } if work.owns(id) => {
                let outcome = work.handle_meta(now, id, scan::outcome(response), fx);
                self.finish_work(now, outcome, fx);
            }
            Phase::Probing { refill } if refill.owns(id) => {
                let result = refill.handle_meta(now, id, response, fx);
                self.refill(now, result, view, fx);
            }
            Phase::Waiting { .. } | Phase::Listing { .. } | Phase::Probing { .. } | Phase::Repairing { .. } => (),
        }
    }

    /// Handles a bookie response.
    pub fn handle_bookie(
        &mut self,
        now: Now,
        from: NodeId,
        response: BookieResponse,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        match (&mut self.phase, response) {
            (_, BookieResponse::Limbo { id, status }) => {
                let Self { limbo, seq, owner, .. } = self;
                limbo.handle(now, id, status, || next_id(*owner, seq), fx);
                self.update_limbo_stats();
            }
            (Phase::Probing { refill }, response) if refill.owns(response.id()) => {
                let result = refill.handle_bookie(now, response, fx);
                self.refill(now, result, view, fx);
            }
            (Phase::Repairing { work: Some(work), .. }, response) => {
                let outcome = work.handle_bookie(now, from, response, fx);
                self.finish_work(now, outcome, fx);
            }
            (Phase::Waiting { .. } | Phase::Listing { .. } | Phase::Probing { .. } | Phase::Repairing { .. }, _) => (),
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        if !self.leading {
            return None;
        }
        earliest(Some(self.limbo.poll_at()), self.phase_deadline())
    }

    fn phase_deadline(&self) -> Option<Mono> {
        match &self.phase {
            Phase::Waiting { due } => earliest(Some(*due), earliest(self.limbo.due(), self.unchecked.due())),
            Phase::Listing { deadline, .. } => Some(*deadline),
            Phase::Probing { refill } => Some(refill.deadline),
            Phase::Repairing { work: Some(work), .. } => work.next_deadline(),
            Phase::Repairing { work: None, resume } => Some(*resume),
        }
    }

    pub fn on_deadline(&mut self, now: Now, view: &View, fx: &mut Effects<AuditorEffect>) {
        if !self.leading {
            return;
        }
        let Self { limbo, seq, owner, .. } = self;
        limbo.poll(now, &self.alive, || next_id(*owner, seq), fx);
        if self.phase_deadline().is_none_or(|due| now.mono < due) {
            return;
        }
        match &mut self.phase {
            Phase::Waiting { .. } => self.repair_next(now, view, fx),
            Phase::Probing { .. } => self.refill(now, Some(ProbeResult::NoResponse), view, fx),
            Phase::Listing { .. } => self.wait(now, RESCAN),
            Phase::Repairing { work: Some(work), .. } => {
                let outcome = work.on_deadline(now, fx);
                self.finish_work(now, outcome, fx);
            }
            Phase::Repairing { work: None, .. } => self.repair_next(now, view, fx),
        }
    }

    pub fn stats(&self) -> AuditStats {
        self.stats
    }

    // ---- scanning ----

    fn wait(&mut self, now: Now, pause: Duration) {
        self.wait_until(self.next_scan(now, pause));
    }

    fn wait_until(&mut self, due: Mono) {
        (self.scan_at, self.phase) = (Some(due), Phase::Waiting { due });
    }

    fn next_scan(&self, now: Now, pause: Duration) -> Mono {
        // Scan when a grace period ends.
        let expired = self.down.values().map(|since| *since + self.options.grace).filter(|at| *at > now.mono);
        let due = expired.fold(self.backoff.next(now), |first, at| earliest(first, Some(at)));
        earliest(due, Some(now.mono + pause)).unwrap_or(now.mono + pause)
    }

    fn request_page(&mut self, now: Now, scan: Box<ScanResult>, fx: &mut Effects<AuditorEffect>) {
        assert!(self.leading, "Auditor I1: only a leader lists");
        self.scan_at = None;
        let id = next_id(self.owner, &mut self.seq);
        let request =
            MetaRequest::Range { prefix: keys::LEDGERS.to_owned(), after: scan.after.clone(), limit: PAGE_SIZE };
        fx.push(AuditorEffect::Meta { id, request });
        self.phase = Phase::Listing { id, deadline: now.mono + REQUEST_TIMEOUT, scan };
    }

    fn handle_page(&mut self, now: Now, response: MetaResponse, view: &View, fx: &mut Effects<AuditorEffect>) {
        let MetaResponse::Range { items, more } = response else { return self.wait(now, RESCAN) };
        let Phase::Listing { scan, .. } = &mut self.phase else { return };
        let mut scan = std::mem::take(scan);
        read_page(&items, &self.alive, LEDGERS_MAX, &mut scan); // I4
        scan.after = items.into_iter().next_back().map(|(key, _)| key);
        if more && scan.after.is_some() {
            return self.request_page(now, scan, fx);
        }
        let stats = &mut self.stats;
        (stats.ledgers, stats.entries) = (scan.ledgers, scan.entries);
        stats.entries_below_ack_quorum = scan.entries_below_ack_quorum;
        self.unchecked.apply_scan(now, scan.unchecked);
        let lost = self.lost(now, view);
        let open: Vec<NodeId> = writable_nodes(view).collect(); // I6
        let mut degraded = scan.degraded;
        self.backoff.retain(&degraded.iter().map(|one| one.ledger).collect());
        self.update_limbo_stats();
        degraded.retain_mut(|one| {
            one.needs_recovery = one.is_unsettled(&lost, &open);
            one.needs_recovery || one.is_repairable(&lost, &open)
        });
        self.defer_to_writers(now, &mut degraded, &lost, &open);
        degraded.retain(|one| one.needs_recovery || self.backoff.is_due(now, one.ledger)); // I7
        degraded.sort_by_key(|one| (one.replicas_left, one.ledger));
        assert!(degraded.len() <= LEDGERS_MAX, "Auditor I4: {} ledgers", degraded.len());
        self.idle_scans = if degraded.is_empty() { (self.idle_scans + 1).min(RESCAN_DOUBLINGS_MAX) } else { 0 };
        (self.queue, self.progressed) = (degraded.into(), false);
        self.repair_next(now, view, fx);
    }

    /// Skips ledgers whose writers may still change the ensemble themselves (I5).
    fn defer_to_writers(&mut self, now: Now, degraded: &mut Vec<DegradedLedger>, lost: &LostBookies, open: &[NodeId]) {
        let seen: BTreeSet<LedgerId> = degraded.iter().filter(|one| one.needs_recovery).map(|one| one.ledger).collect();
        self.unsettled.retain(|ledger, _| seen.contains(ledger));
        degraded.retain_mut(|one| {
            if !one.needs_recovery {
                return true;
            }
            let since = *self.unsettled.entry(one.ledger).or_insert(now.mono);
            one.needs_recovery = since + ABANDONED_AFTER <= now.mono;
            one.needs_recovery || one.is_repairable(lost, open)
        });
    }

    /// The bookies to replace, as this leader sees it: down for the grace period (I2), or removed from the region.
    fn lost(&self, now: Now, view: &View) -> LostBookies {
        let expired = |since: &Mono| *since + self.options.grace <= now.mono;
        let kept = view.nodes().map(|(node, ..)| node).filter(|node| !self.down.get(node).is_some_and(expired));
        LostBookies { kept: kept.collect() }
    }

    // ---- repairing ----

    fn repair_next(&mut self, now: Now, view: &View, fx: &mut Effects<AuditorEffect>) {
        assert!(self.leading, "Auditor I1: only a leader repairs");
        let Some(next) = self.queue.pop_front() else {
            return self.idle(now, fx);
        };
        let kept = self.lost(now, view);
        let lost = next.bookies.iter().filter(|node| kept.is_lost(**node)).copied().collect();
        let ids = self.new_request_ids();
        let zones = view.zones_for_repair(next.metadata.metadata.bookies());
        let subject = (next.key, next.ledger, next.metadata);
        let (work, outcome) = if next.needs_recovery {
            LedgerTask::recover(ids, subject, placement(now, next.ledger, view).with_zones(zones), now, fx)
        } else {
            // Keep the same target until a repair fails, so that a partly filled bookie gets the rest.
            let rng = Rng::new(next.ledger.0 ^ u64::from(self.backoff.failures(next.ledger)));
            let placement = Placement::new(writable_nodes(view).collect(), rng).with_zones(zones); // I6
            LedgerTask::repair(ids, subject, RepairWork::Replace { lost, placement }, self.options.repair, now, fx)
        };
        self.phase = Phase::Repairing { work: Some(Box::new(work)), resume: now.mono };
        self.finish_work(now, outcome, fx);
    }

    fn new_request_ids(&mut self) -> RequestIds {
        self.machine_seq = self.machine_seq % 0x00ff_ffff + 1;
        RequestIds::new(self.owner, self.machine_seq)
    }

    /// Records the outcome, if any, of the current task and moves on to the next ledger.
    fn finish_work(&mut self, now: Now, outcome: Option<TaskOutcome>, fx: &mut Effects<AuditorEffect>) {
        let (Phase::Repairing { work: Some(work), .. }, Some(outcome)) = (&self.phase, outcome) else { return };
        let ((entries, bytes), ledger) = (work.copied(), work.ledger);
        let resume = work.throttled_until().max(now.mono); // I3
        let stats = &mut self.stats;
        stats.repaired_entries_total += entries;
        stats.repaired_bytes_total += bytes;
        match outcome {
            TaskOutcome::Closed => (),
            TaskOutcome::Repaired => stats.repaired_ledgers_total += 1,
            TaskOutcome::Failed(_) => stats.failed_repairs_total += 1,
        }
        match (outcome, self.refill_target) {
            (TaskOutcome::Failed(Some(error)), None) => self.repair_failed(now, ledger, error, fx),
            (TaskOutcome::Repaired, None) => self.backoff.done(ledger),
            (TaskOutcome::Failed(_) | TaskOutcome::Repaired | TaskOutcome::Closed, _) => (),
        }
        self.progressed |= !matches!(outcome, TaskOutcome::Failed(_));
        self.phase = Phase::Repairing { work: None, resume };
        self.end_refill(now, outcome, fx);
    }

    /// Backs off (I7), and raises one alarm if some entries are on no bookie.
    fn repair_failed(&mut self, now: Now, ledger: LedgerId, error: RepairError, fx: &mut Effects<AuditorEffect>) {
        let unreadable = matches!(error, RepairError::Unreadable { .. });
        if self.backoff.failed(now, ledger, unreadable) {
            fx.push(AuditorEffect::Alarm { text: format!("lost replicas cannot be restored: {error}") });
        }
        self.update_limbo_stats();
    }
}

/// Uses sub-machine number 0; repairs are numbered from 1.
fn next_id(owner: OwnerId, seq: &mut u64) -> RequestId {
    *seq += 1;
    RequestId::new(owner, *seq)
}

/// The nodes that accept new replicas: alive, not draining, and not known to have a full disk.
fn writable_nodes(view: &View) -> impl Iterator<Item = NodeId> {
    view.open_nodes().filter(|node| !view.is_full(*node))
}

fn placement(now: Now, ledger: LedgerId, view: &View) -> Placement {
    Placement::new(view.open_nodes().collect(), Rng::new(ledger.0 ^ now.wall_ms))
}

/// The lost bookies, stored as the complement: those that keep their ensemble slots.
struct LostBookies {
    kept: BTreeSet<NodeId>,
}

impl LostBookies {
    fn is_lost(&self, node: NodeId) -> bool {
        node != VACANT && !self.kept.contains(&node)
    }
}
