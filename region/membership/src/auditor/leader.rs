//! The leader's part of the auditor: finds the ledgers to repair, and assigns them to workers.
//!
//! The metadata leader scans all ledgers periodically and when membership changes. A ledger with a down bookie or a vacant
//! ensemble slot is under-replicated: it is counted in the metrics at once, and repaired once the node has been down for the
//! grace period or a bookie can fill the slot. An abandoned open ledger (its topic has been unused since its owner died) is
//! recovered first, as its next owner would do. All state is rebuilt by scanning, so a leader change only repeats work.
//!
//! A live bookie that lost entries reports the affected ledgers and is refilled from the other replicas. So are the bookies of a
//! ledger whose metadata says that a recovery closed it.
//!
//! **States**  following → waiting → listing (page by page) → assigning (fewest replicas first), recovering or probing →
//! waiting. Assigned jobs run in every state.
//!
//! **Invariants**
//! - I1  only the leader lists or assigns; it stops renewing its jobs when it loses the leadership.
//! - I2  a node that is down for less than the grace period is not replaced: it may return with all its data. One whose address
//!   another node has taken gets no grace period.
//! - I3  a job ends only when the rate limit has covered its bytes, so the limit holds across ledgers.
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

mod probes;

use super::assignments::Assignments;
use super::backoff::RepairBackoff;
use super::limbo::Limbo;
use super::predecessors::{Completion, Predecessors};
use super::protocol::{Job, JobId, Outbox, Work};
use super::refill::{ProbeResult, Refill, RefillTarget};
use super::scan::{self, DegradedLedger, LostBookies, ScanResult, read_page};
use super::task::{LedgerTask, TaskOutcome};
use super::unchecked::Unchecked;
use super::{AuditStats, AuditorEffect, AuditorOptions, LEDGERS_MAX, MACHINES_MAX, REQUEST_TIMEOUT};
use crate::View;
use base::{Effects, LedgerId, Mono, NodeId, Now, OwnerId, RequestId, Rng, earliest};
use ledger::{Placement, RepairError, RequestIds, VersionedMetadata};
use meta_api::{MetaRequest, MetaResponse};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys;
use wire::bookie::BookieResponse;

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
/// Rescan interval while bookies are being replaced, which keeps the metrics current.
const PROGRESS_SCAN: Duration = Duration::from_secs(10);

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
    /// Closing an abandoned ledger, possibly for a refill.
    Recovering {
        work: Box<LedgerTask>,
        refill: Option<RefillTarget>,
    },
}

#[derive(Debug)]
pub(super) struct Leader {
    owner: OwnerId,
    pub(super) options: AuditorOptions,
    pub(super) leading: bool,
    /// The region has no other nodes, so there are no other replicas to scan for.
    single_node: bool,
    /// When this leader first saw each node down.
    down: BTreeMap<NodeId, Mono>,
    /// The nodes that were alive at the last change, and those that accept new replicas.
    alive: BTreeSet<NodeId>,
    writable: BTreeSet<NodeId>,
    leaving: BTreeSet<NodeId>,
    phase: Phase,
    /// When the next scan is due; `None` until the results of the last one are processed.
    scan_at: Option<Mono>,
    /// Ledgers to repair, in order.
    queue: VecDeque<DegradedLedger>,
    backoff: RepairBackoff,
    limbo: Limbo,
    unchecked: Unchecked,
    pub(super) assignments: Assignments,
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

impl Leader {
    /// `owner` identifies its metadata and bookie requests.
    pub(super) fn new(owner: OwnerId, options: AuditorOptions) -> Self {
        Self {
            owner,
            options,
            leading: false,
            single_node: false,
            down: BTreeMap::new(),
            alive: BTreeSet::new(),
            writable: BTreeSet::new(),
            leaving: BTreeSet::new(),
            phase: Phase::Waiting { due: Mono::default() },
            scan_at: None,
            queue: VecDeque::new(),
            backoff: RepairBackoff::default(),
            limbo: Limbo::default(),
            unchecked: Unchecked::default(),
            assignments: Assignments::default(),
            unsettled: BTreeMap::new(),
            progressed: false,
            idle_scans: 0,
            machine_seq: 0,
            seq: 0,
            stats: AuditStats::default(),
        }
    }

    /// Marks this as the region's only node: it leads from now on and only probes its own bookie.
    pub(super) fn set_single_node(&mut self, now: Now, view: &View) {
        self.single_node = true;
        self.set_leading(now, true, view);
    }

    /// Whether this node leads the metadata.
    pub(super) fn set_leading(&mut self, now: Now, leading: bool, view: &View) {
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
        self.assignments.retain_running_on(&self.alive);
        self.limbo = Limbo::new(now.mono + DEBOUNCE);
        self.unchecked = Unchecked::default();
        self.wait_until(now.mono + DEBOUNCE); // I1
        self.stats.ledgers = 0;
        self.stats.entries = 0;
        self.stats.entries_below_ack_quorum = 0;
        self.update_limbo_stats();
        self.handle_view(now, view);
    }

    /// Handles a change of the view or a node's load report.
    pub(super) fn handle_view(&mut self, now: Now, view: &View) {
        if !self.leading {
            return;
        }
        let alive: BTreeSet<NodeId> = view.live_nodes().filter(|node| view.role(*node).stores()).collect();
        for (node, ..) in view.bookies() {
            if alive.contains(&node) {
                self.down.remove(&node);
            } else {
                self.down.entry(node).or_insert(now.mono);
            }
        }
        self.down.retain(|node, _| view.node(*node).is_some());
        let writable: BTreeSet<NodeId> = writable_nodes(view).collect();
        let leaving = view.bookies().filter(|(_, record, _)| record.is_leaving).map(|(node, ..)| node).collect();
        if alive != self.alive || writable != self.writable || leaving != self.leaving {
            self.leaving = leaving;
            self.alive = alive;
            self.writable = writable;
            self.idle_scans = 0;
            self.limbo.handle_alive(now, &self.alive);
            self.unchecked.handle_writable(now, &self.writable);
            self.backoff.reset();
            self.assignments.retain_running_on(&self.alive);
            self.queue.clear();
            self.update_limbo_stats();
            let soon = earliest(self.scan_at, Some(now.mono + DEBOUNCE));
            self.scan_at = soon;
            if let (Phase::Waiting { due }, Some(soon)) = (&mut self.phase, soon) {
                *due = (*due).min(soon);
            }
        }
    }

    /// Handles a metadata response.
    pub(super) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        match &mut self.phase {
            Phase::Listing { id: asked, .. } if *asked == id => self.handle_page(now, response, view, fx),
            Phase::Recovering { work, .. } if work.owns(id) => {
                let outcome = work.handle_meta(now, id, scan::outcome(response), fx);
                self.finish_recovery(now, outcome, fx);
            }
            Phase::Probing { refill } if refill.owns(id) => {
                let result = refill.handle_meta(now, id, response, fx);
                self.refill(now, result, view, fx);
            }
            Phase::Waiting { .. } | Phase::Listing { .. } | Phase::Probing { .. } | Phase::Recovering { .. } => (),
        }
    }

    /// Handles a bookie response.
    pub(super) fn handle_bookie(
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
            (Phase::Recovering { work, .. }, response) => {
                let outcome = work.handle_bookie(now, from, response, fx);
                self.finish_recovery(now, outcome, fx);
            }
            (Phase::Waiting { .. } | Phase::Listing { .. } | Phase::Probing { .. }, _) => (),
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        if !self.leading {
            return None;
        }
        earliest(earliest(Some(self.limbo.poll_at()), self.assignments.next_deadline()), self.phase_deadline())
    }

    fn phase_deadline(&self) -> Option<Mono> {
        match &self.phase {
            // A due probe may be blocked by a job, so probes then follow the jobs' renewals and ends.
            Phase::Waiting { due } if self.assignments.next_deadline().is_some() => {
                earliest(Some(*due), self.assignments.next_deadline())
            }
            Phase::Waiting { due } => earliest(Some(*due), earliest(self.limbo.due(), self.unchecked.due())),
            Phase::Listing { deadline, .. } => Some(*deadline),
            Phase::Probing { refill } => Some(refill.deadline),
            Phase::Recovering { work, .. } => work.next_deadline(),
        }
    }

    pub(super) fn on_deadline(&mut self, now: Now, view: &View, out: &mut Outbox, fx: &mut Effects<AuditorEffect>) {
        if !self.leading {
            return;
        }
        let Self { limbo, seq, owner, .. } = self;
        limbo.poll(now, &self.alive, || next_id(*owner, seq), fx);
        while let Some(job) = self.assignments.pop_timed_out(now.mono) {
            self.record_outcome(now, job.ledger, job.refill, TaskOutcome::Failed(None), fx);
        }
        if self.phase_deadline().is_some_and(|due| due <= now.mono) {
            self.on_phase_deadline(now, view, fx);
        }
        self.dispatch(now, view, out);
    }

    /// Starts and renews jobs.
    pub(super) fn dispatch(&mut self, now: Now, view: &View, out: &mut Outbox) {
        self.assignments.dispatch(now.mono, self.options.bytes_per_s, view, out);
    }

    pub(super) fn end_job(&mut self, now: Now, id: JobId, outcome: TaskOutcome, fx: &mut Effects<AuditorEffect>) {
        if let Some(job) = self.assignments.end(id) {
            self.record_outcome(now, job.ledger, job.refill, outcome, fx);
        }
    }

    fn on_phase_deadline(&mut self, now: Now, view: &View, fx: &mut Effects<AuditorEffect>) {
        match &mut self.phase {
            Phase::Waiting { .. } => self.repair_next(now, view, fx),
            Phase::Probing { .. } => self.refill(now, Some(ProbeResult::NoResponse), view, fx),
            Phase::Listing { .. } => self.wait(now, RESCAN),
            Phase::Recovering { work, .. } => {
                let outcome = work.on_deadline(now, fx);
                self.finish_recovery(now, outcome, fx);
            }
        }
    }

    pub(super) fn stats(&self) -> AuditStats {
        self.stats
    }

    // ---- scanning ----

    fn wait(&mut self, now: Now, pause: Duration) {
        self.wait_until(self.next_scan(now, pause));
    }

    fn wait_until(&mut self, due: Mono) {
        self.scan_at = Some(due);
        self.phase = Phase::Waiting { due };
    }

    fn next_scan(&self, now: Now, pause: Duration) -> Mono {
        // Scan when a grace period ends.
        let expired = self.down.values().map(|since| *since + self.options.grace).filter(|at| *at > now.mono);
        let due = expired.fold(self.backoff.next(now), |first, at| earliest(first, Some(at)));
        earliest(due, Some(now.mono + pause)).unwrap_or(now.mono + pause)
    }

    fn request_page(&mut self, now: Now, mut scan: Box<ScanResult>, view: &View, fx: &mut Effects<AuditorEffect>) {
        assert!(self.leading, "Leader I1: only a leader lists");
        if scan.after.is_none() {
            self.scan_at = None;
            scan.assigned = self.assignments.replacements().collect();
            scan.predecessors = Predecessors::of(view);
        }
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
        let staying = self.alive.iter().copied().filter(|node| view.keeps_replicas(*node)).collect();
        read_page(&items, &staying, LEDGERS_MAX, &mut scan); // I4
        scan.after = items.into_iter().next_back().map(|(key, _)| key);
        if more && scan.after.is_some() {
            return self.request_page(now, scan, view, fx);
        }
        let stats = &mut self.stats;
        stats.ledgers = scan.ledgers;
        stats.entries = scan.entries;
        stats.entries_below_ack_quorum = scan.entries_below_ack_quorum;
        self.unchecked.apply_scan(now, scan.unchecked);
        // The next scan repeats a write that fails.
        let completions = scan.predecessors.completions();
        let has_completions = !completions.is_empty();
        for Completion { request, log_text } in completions {
            fx.push(AuditorEffect::Meta { id: next_id(self.owner, &mut self.seq), request });
            fx.push(AuditorEffect::Alarm { text: log_text });
        }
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
        // A ledger without a readable replica would keep a worker from those that it can repair.
        degraded.sort_by_key(|one| (one.is_unreadable(&self.alive), one.replicas_left, one.ledger));
        assert!(degraded.len() <= LEDGERS_MAX, "Leader I4: {} ledgers", degraded.len());
        let delays_successor = has_completions || (!scan.predecessors.is_empty() && !self.unsettled.is_empty());
        let is_idle = degraded.is_empty() && !delays_successor;
        self.idle_scans = if is_idle { (self.idle_scans + 1).min(RESCAN_DOUBLINGS_MAX) } else { 0 };
        degraded.retain(|one| !scan.assigned.contains(&one.ledger));
        self.queue = degraded.into();
        self.progressed = false;
        self.phase = Phase::Waiting { due: now.mono };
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

    /// The bookies to replace, as this leader sees it: down for the grace period or replaced (I2), being drained, or removed.
    fn lost(&self, now: Now, view: &View) -> LostBookies {
        let expired = |since: &Mono| *since + self.options.grace <= now.mono;
        let kept = view.nodes().map(|(node, ..)| node).filter(|node| !self.down.get(node).is_some_and(expired));
        let kept = kept.filter(|node| view.keeps_replicas(*node) && view.successor_of(*node).is_none());
        LostBookies { kept: kept.collect() }
    }

    // ---- repairing ----

    fn repair_next(&mut self, now: Now, view: &View, fx: &mut Effects<AuditorEffect>) {
        assert!(self.leading, "Leader I1: only a leader repairs");
        let kept = self.lost(now, view);
        while self.assignments.accepts_replacement()
            && let Some(next) = self.queue.pop_front()
        {
            if next.needs_recovery {
                return self.recover(now, (next.key, next.ledger, next.metadata), None, view, fx);
            }
            let lost = next.bookies.iter().filter(|node| kept.is_lost(**node)).copied().collect();
            // Keep the same target until a repair fails, so that a partly filled bookie gets the rest.
            let seed = next.ledger.0 ^ u64::from(self.backoff.failures(next.ledger));
            let work = Work::Replace { lost, writable: writable_nodes(view).collect(), seed }; // I6
            let VersionedMetadata { metadata, version } = next.metadata;
            self.assignments.push(Job { ledger: next.ledger, metadata, version, work }, None, view);
        }
        self.idle(now, view, fx); // I8
    }

    fn recover(
        &mut self,
        now: Now,
        subject: (String, LedgerId, VersionedMetadata),
        refill: Option<RefillTarget>,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        let (_, ledger, current) = &subject;
        let placement = Placement::new(view.open_bookies().collect(), Rng::new(ledger.0 ^ now.wall_ms));
        let placement = placement.with_zones(view.zones_for_repair(current.metadata.bookies()));
        let (work, outcome) = LedgerTask::recover(self.new_request_ids(), subject, placement, now, fx);
        self.phase = Phase::Recovering { work: Box::new(work), refill };
        self.finish_recovery(now, outcome, fx);
    }

    fn new_request_ids(&mut self) -> RequestIds {
        self.machine_seq = self.machine_seq % MACHINES_MAX + 1;
        RequestIds::new(self.owner, self.machine_seq)
    }

    fn finish_recovery(&mut self, now: Now, outcome: Option<TaskOutcome>, fx: &mut Effects<AuditorEffect>) {
        let (Phase::Recovering { work, refill }, Some(outcome)) = (&self.phase, outcome) else { return };
        self.record_outcome(now, work.ledger, *refill, outcome, fx);
        self.phase = Phase::Waiting { due: now.mono };
    }

    /// Records the end of a job or a recovery.
    fn record_outcome(
        &mut self,
        now: Now,
        ledger: LedgerId,
        refill: Option<RefillTarget>,
        outcome: TaskOutcome,
        fx: &mut Effects<AuditorEffect>,
    ) {
        let failed = matches!(outcome, TaskOutcome::Failed(_));
        self.stats.repaired_ledgers_total += u64::from(outcome == TaskOutcome::Repaired);
        self.stats.failed_repairs_total += u64::from(failed);
        self.progressed |= !failed;
        if let Phase::Waiting { due } = &mut self.phase {
            *due = now.mono;
        }
        match (outcome, refill) {
            (_, Some(target)) => return self.end_refill(now, target, outcome, fx),
            (TaskOutcome::Failed(Some(error)), None) => self.repair_failed(now, ledger, error, fx),
            (TaskOutcome::Repaired, None) => self.backoff.done(ledger),
            (TaskOutcome::Failed(None) | TaskOutcome::Closed, None) => (),
        }
        if self.queue.is_empty() && self.assignments.replacements().next().is_none() {
            let pause = if self.progressed { DEBOUNCE } else { RESCAN };
            self.scan_at = earliest(self.scan_at, Some(self.next_scan(now, pause)));
        }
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

/// Uses sub-machine number 0; probes and recoveries are numbered from 1.
fn next_id(owner: OwnerId, seq: &mut u64) -> RequestId {
    *seq += 1;
    RequestId::new(owner, *seq)
}

/// The nodes that accept new replicas: alive, not draining, and not known to have a full disk.
fn writable_nodes(view: &View) -> impl Iterator<Item = NodeId> {
    view.open_bookies().filter(|node| !view.is_full(*node))
}
