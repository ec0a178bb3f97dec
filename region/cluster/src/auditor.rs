//! Gives entries back the copies that lost nodes took away: BookKeeper's auditor and its replication worker in one.
//!
//! **What**  The node that leads the metadata looks through all ledgers when nodes came or went, and from time to time. What
//! names a bookie that is down, or a vacant seat, lacks copies: that is counted for operators at once, and repaired when the
//! node has been down for the grace period, or when a bookie can take the seat. A ledger that nobody writes any more although it
//! was never closed (its topic is not in use since its owner died) is recovered first, as its next owner would. Everything is
//! found again by looking, so that a change of leader costs a repetition and nothing else.
//!
//! A bookie that is up and has lost entries names its ledgers; it gets from the other copies what it lacks of them. So do the
//! bookies of a ledger that a recovery closed, which its metadata names.
//!
//! **States**  following → waiting → listing (page by page) → repairing (ledger by ledger, fewest copies first) → waiting.
//!
//! **Invariants**
//! - I1  only a leader lists or repairs; a repair that is under way ends with its leadership.
//! - I2  a node that is down for less than the grace period is not replaced: it may come back with all that it had.
//! - I3  one ledger is repaired at a time, and the next one begins only when the bytes of the one before are paid for, so
//!   that the rate holds over any number of ledgers.
//! - I4  at most [`LEDGERS_MAX`] ledgers are remembered; the others are found by the next look.
//! - I5  a ledger is ended only when it has lacked copies in its last fragment for [`ABANDONED_AFTER`] although others could take
//!   them: a writer that lives would have changed its ensemble long before.
//! - I6  nothing is copied to a node whose disk is full, as it says; when it has space again, it is looked at at once.
//! - I7  a ledger whose repair failed waits, longer each time, while the others go on.
//! - I8  a look that is due comes before the next bookie is asked what it lacks, however many are to be asked.
//!
//! **Not here**  The copying and the compare-and-put of one ledger (`work`, `ledger::LedgerRepair`).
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

/// Ledgers remembered between a look and their repair.
const LEDGERS_MAX: usize = 10_000;
/// Ledgers asked for at once.
const PAGE_SIZE: u32 = 512;
/// Pause between a change of the nodes and the look at the ledgers: changes come in groups.
const DEBOUNCE: Duration = Duration::from_millis(200);
/// How soon the auditor looks again while something lacks copies; doubled each time that nothing could be done about it …
const RESCAN: Duration = Duration::from_secs(2);
/// … so often at most.
const RESCAN_DOUBLINGS_MAX: u32 = 5;
/// How long a ledger's last fragment may lack copies that others could take before it counts as written by nobody: a writer
/// changes its ensemble within 10 s.
const ABANDONED_AFTER: Duration = Duration::from_secs(20);
/// How long a page may take.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// One thing to do.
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
    /// An operator must hear this.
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
    /// A bookie is asked what it lacks of a ledger.
    Probing {
        refill: Box<Refill>,
    },
    Repairing {
        work: Option<Box<LedgerTask>>,
        resume: Mono,
    },
}

/// The machine of one node.
#[derive(Debug)]
pub struct Auditor {
    owner: OwnerId,
    options: AuditorOptions,
    leading: bool,
    /// There are no other nodes, so no copies elsewhere to look for.
    single_node: bool,
    /// Since when nodes are down, as this leader knows it.
    down: BTreeMap<NodeId, Mono>,
    /// The nodes that were alive at the last change, and those of them that take copies.
    alive: BTreeSet<NodeId>,
    writable: BTreeSet<NodeId>,
    phase: Phase,
    /// When the next look is due; not known before what the last one found is repaired.
    scan_at: Option<Mono>,
    /// What is to be repaired, in this order.
    queue: VecDeque<DegradedLedger>,
    backoff: RepairBackoff,
    limbo: Limbo,
    unchecked: Unchecked,
    /// The bookie that is asked, or gets what it lacks.
    refill_target: Option<RefillTarget>,
    /// Since when ledgers that are not closed lack copies that others could take.
    unsettled: BTreeMap<LedgerId, Mono>,
    /// Something was repaired since the last look.
    progressed: bool,
    /// Looks in a row that found nothing that can be repaired now.
    idle_scans: u32,
    machine_seq: u32,
    seq: u64,
    stats: AuditStats,
}

impl Auditor {
    /// `owner` names its requests to the metadata and to bookies.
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

    /// The region has this node only: it leads from now on, and only asks its own bookie.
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

    /// The view changed, or a node said how it is.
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

    /// The answer to a metadata request of this machine.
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

    /// A bookie's answer to this machine.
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

    // ---- looking ----

    fn wait(&mut self, now: Now, pause: Duration) {
        self.wait_until(self.next_scan(now, pause));
    }

    fn wait_until(&mut self, due: Mono) {
        (self.scan_at, self.phase) = (Some(due), Phase::Waiting { due });
    }

    fn next_scan(&self, now: Now, pause: Duration) -> Mono {
        // The end of a grace period is a reason to look.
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

    /// Takes the ledgers out whose writers may still change their ensembles themselves (I5).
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

    /// The bookies whose places others take: down for the grace period (I2), or no longer of the region, as this leader
    /// sees it.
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
            // The same choice until it fails: who has got a part of it already gets the rest.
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

    /// Goes on with the next ledger when the work on this one has ended.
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

    /// I7. What no bookie has is said once.
    fn repair_failed(&mut self, now: Now, ledger: LedgerId, error: RepairError, fx: &mut Effects<AuditorEffect>) {
        let unreadable = matches!(error, RepairError::Unreadable { .. });
        if self.backoff.failed(now, ledger, unreadable) {
            fx.push(AuditorEffect::Alarm { text: format!("lost copies cannot be made again: {error}") });
        }
        self.update_limbo_stats();
    }
}

/// Machine 0; repairs have numbers from 1 on.
fn next_id(owner: OwnerId, seq: &mut u64) -> RequestId {
    *seq += 1;
    RequestId::new(owner, *seq)
}

/// The nodes that take copies: alive, not draining, and not known to have a full disk.
fn writable_nodes(view: &View) -> impl Iterator<Item = NodeId> {
    view.open_nodes().filter(|node| !view.is_full(*node))
}

fn placement(now: Now, ledger: LedgerId, view: &View) -> Placement {
    Placement::new(view.open_nodes().collect(), Rng::new(ledger.0 ^ now.wall_ms))
}

/// Who keeps a place in ledgers.
struct LostBookies {
    kept: BTreeSet<NodeId>,
}

impl LostBookies {
    fn is_lost(&self, node: NodeId) -> bool {
        node != VACANT && !self.kept.contains(&node)
    }
}
