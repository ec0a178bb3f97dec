//! Probe for the entries of one ledger that a bookie is missing: reads the metadata, then queries the bookie.
//!
//! **States**  reading the metadata → querying missing entries (range by range) → result; for the last bookie of a recovered
//! ledger: → marking the ledger as checked in the metadata.
//!
//! **Invariants**
//! - I1  at most [`RANGES_MAX`] missing ranges are kept; all later entries count as missing.
//!
//! **Out of scope**  Copying entries (`task`).

use super::task::{LedgerTask, TaskOutcome};
use super::unchecked::IsLastBookie;
use super::{
    ABANDONED_AFTER, Auditor, AuditorEffect, DEBOUNCE, Phase, REQUEST_TIMEOUT, RESCAN, RESCAN_DOUBLINGS_MAX, placement,
    scan,
};
use crate::View;
use base::{Effects, EntryId, LedgerId, Mono, NodeId, Now, RequestId};
use ledger::{MetadataOutcome, RepairError, RepairWork, RequestIds, VersionedMetadata};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use wire::bookie::{BookieRequest, BookieResponse, EntryRange};

/// Maximum missing ranges kept.
const RANGES_MAX: usize = 100_000;

/// A bookie that may be missing entries of a ledger.
#[derive(Clone, Copy, Debug)]
pub(super) struct RefillTarget {
    pub(super) node: NodeId,
    pub(super) ledger: LedgerId,
    pub(super) reason: RefillReason,
}

/// Why entries may be missing.
#[derive(Clone, Copy, Debug)]
pub(super) enum RefillReason {
    /// The bookie reported loss number `loss`; the repair was first attempted at `since`.
    Limbo { loss: u32, since: Mono },
    /// The ledger was closed by a recovery.
    Unchecked(IsLastBookie),
}

/// The result of a probe.
#[derive(Debug)]
pub(super) enum ProbeResult {
    /// The ledger is deleted; a delete request was sent to the bookie.
    Deleted,
    /// The metadata says that the ledger was checked.
    Checked,
    /// The ledger is still being written, or was never closed.
    Open(VersionedMetadata),
    /// The ranges that the bookie is missing, possibly none.
    Missing(VersionedMetadata, Vec<EntryRange>),
    NoResponse,
}

#[derive(Debug)]
pub(super) struct Refill {
    ids: RequestIds,
    target: RefillTarget,
    pending: RequestId,
    pub(super) deadline: Mono,
    metadata: Option<VersionedMetadata>,
    /// Start of the range requested last.
    first: EntryId,
    end: EntryId,
    ranges: Vec<EntryRange>,
}

impl Refill {
    pub(super) fn start(mut ids: RequestIds, target: RefillTarget, now: Now, fx: &mut Effects<AuditorEffect>) -> Self {
        let (pending, deadline, first, end) = (ids.allocate(), now.mono + REQUEST_TIMEOUT, EntryId(0), EntryId(0));
        fx.push(AuditorEffect::Meta { id: pending, request: MetaRequest::Get { key: target.ledger.key() } });
        Self { ids, target, pending, deadline, metadata: None, first, end, ranges: Vec::new() }
    }

    /// Marks the complete ledger as checked in the metadata, unless the metadata has changed.
    fn mark_checked(&mut self, now: Now, current: &VersionedMetadata, fx: &mut Effects<AuditorEffect>) {
        (self.pending, self.deadline) = (self.ids.allocate(), now.mono + REQUEST_TIMEOUT);
        let (key, value) = (self.target.ledger.key(), scan::encode(&current.metadata.checked()));
        let compare = vec![Compare::Version { key: key.clone(), version: current.version }];
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] };
        fx.push(AuditorEffect::Meta { id: self.pending, request });
    }

    pub(super) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        fx: &mut Effects<AuditorEffect>,
    ) -> Option<ProbeResult> {
        if id != self.pending || self.metadata.is_some() {
            return None;
        }
        match scan::outcome(response) {
            MetadataOutcome::Current(None) => {
                let (id, ledger) = (self.ids.allocate(), self.target.ledger);
                fx.push(AuditorEffect::Bookie { to: self.target.node, request: BookieRequest::Delete { id, ledger } });
                Some(ProbeResult::Deleted)
            }
            MetadataOutcome::Current(Some(current)) => {
                let Some((last, _)) = current.metadata.closed() else { return Some(ProbeResult::Open(current)) };
                let here =
                    current.metadata.fragments.iter().any(|fragment| fragment.bookies.contains(&self.target.node));
                if !here || last < EntryId(0) {
                    return Some(ProbeResult::Missing(current, Vec::new()));
                }
                (self.end, self.metadata) = (last.next(), Some(current));
                self.request_missing(now, EntryId(0), fx);
                None
            }
            MetadataOutcome::Committed { .. } => Some(ProbeResult::Checked),
            MetadataOutcome::Conflict { .. } | MetadataOutcome::Unavailable => Some(ProbeResult::NoResponse),
        }
    }

    pub(super) fn handle_bookie(
        &mut self,
        now: Now,
        response: BookieResponse,
        fx: &mut Effects<AuditorEffect>,
    ) -> Option<ProbeResult> {
        let BookieResponse::Missing { id, until, ranges, .. } = response else { return None };
        if id != self.pending {
            return None;
        }
        if until <= self.first && until < self.end {
            return Some(ProbeResult::NoResponse); // The bookie does not yet know the extent of its loss.
        }
        self.ranges.extend(ranges);
        if until < self.end && self.ranges.len() >= RANGES_MAX {
            self.ranges.push(EntryRange { first: until, end: self.end }); // I1
        } else if until < self.end {
            self.request_missing(now, until, fx);
            return None;
        }
        self.metadata.take().map(|metadata| ProbeResult::Missing(metadata, std::mem::take(&mut self.ranges)))
    }

    fn request_missing(&mut self, now: Now, first: EntryId, fx: &mut Effects<AuditorEffect>) {
        (self.pending, self.deadline, self.first) = (self.ids.allocate(), now.mono + REQUEST_TIMEOUT, first);
        let range = EntryRange { first, end: self.end };
        let request = BookieRequest::Missing { id: self.pending, ledger: self.target.ledger, range };
        fx.push(AuditorEffect::Bookie { to: self.target.node, request });
    }

    pub(super) fn owns(&self, id: RequestId) -> bool {
        self.ids.owns(id)
    }
}

impl Auditor {
    /// Runs when the repair queue is empty: probes bookies for missing entries until the next scan.
    pub(super) fn idle(&mut self, now: Now, fx: &mut Effects<AuditorEffect>) {
        // Ledgers of a dead owner are recovered, and then marked unchecked, shortly afterwards.
        let pause = match (self.progressed, self.stats.ledgers) {
            (true, _) => DEBOUNCE,
            (false, 0) if self.idle_scans == RESCAN_DOUBLINGS_MAX => self.options.scan_interval,
            (false, _) => RESCAN * (1 << self.idle_scans),
        };
        let scan_at = self.scan_at.unwrap_or_else(|| self.next_scan(now, pause));
        if scan_at <= now.mono && !self.single_node {
            return self.request_page(now, Box::default(), fx); // I8
        }
        self.scan_at = Some(scan_at).filter(|at| *at > now.mono);
        if let Some(target) = self.next_target(now) {
            let ids = self.new_request_ids();
            self.refill_target = Some(target);
            self.phase = Phase::Probing { refill: Box::new(Refill::start(ids, target, now, fx)) };
            return;
        }
        self.wait_until(self.scan_at.unwrap_or_else(|| self.next_scan(now, pause)));
    }

    /// The next bookie to probe: one that reported a loss, or else one of a recovered ledger.
    fn next_target(&mut self, now: Now) -> Option<RefillTarget> {
        let named = self.limbo.next(now);
        let named = named.map(|(node, found, since)| RefillTarget {
            node,
            ledger: found.ledger,
            reason: RefillReason::Limbo { loss: found.loss, since },
        });
        named.or_else(|| {
            let (node, ledger, last) = self.unchecked.next(now, &self.writable)?; // I6
            Some(RefillTarget { node, ledger, reason: RefillReason::Unchecked(last) })
        })
    }

    /// Acts on the result of a probe, if there is one.
    pub(super) fn refill(
        &mut self,
        now: Now,
        result: Option<ProbeResult>,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        let (Phase::Probing { refill }, Some(result)) = (&mut self.phase, result) else { return };
        let RefillTarget { node, ledger, reason } = refill.target;
        let (loss, since) = match reason {
            RefillReason::Limbo { loss, since } => (loss, since),
            RefillReason::Unchecked(_) => (0, now.mono),
        };
        if let (RefillReason::Unchecked(last), ProbeResult::Missing(current, missing)) = (reason, &result)
            && !missing.iter().any(|range| current.metadata.is_assigned(node, *range))
        {
            self.unchecked.complete(ledger, node); // Unchecked I1
            if last == IsLastBookie::Yes {
                return refill.mark_checked(now, current, fx);
            }
            self.refill_target = None;
            self.phase = Phase::Repairing { work: None, resume: now.mono };
            return;
        }
        let (key, options) = (ledger.key(), self.options.repair);
        self.phase = Phase::Repairing { work: None, resume: now.mono };
        let (work, outcome) = match result {
            ProbeResult::Deleted | ProbeResult::Checked => {
                self.unchecked.cleared(ledger);
                return self.end_refill(now, TaskOutcome::Repaired, fx);
            }
            ProbeResult::NoResponse => return self.end_refill(now, TaskOutcome::Failed(None), fx),
            ProbeResult::Open(current) => {
                // I5: a recorded loss fences its bookie, so a live writer has already replaced it.
                let named = current.metadata.last_fragment().bookies.contains(&node);
                if loss == 0 || !named || now.mono < since + ABANDONED_AFTER {
                    return self.end_refill(now, TaskOutcome::Failed(None), fx);
                }
                let placement =
                    placement(now, ledger, view).with_zones(view.zones_for_repair(current.metadata.bookies()));
                LedgerTask::recover(self.new_request_ids(), (key, ledger, current), placement, now, fx)
            }
            ProbeResult::Missing(current, missing) => {
                let work = RepairWork::Refill { bookie: node, loss, missing };
                LedgerTask::repair(self.new_request_ids(), (key, ledger, current), work, options, now, fx)
            }
        };
        self.phase = Phase::Repairing { work: Some(Box::new(work)), resume: now.mono };
        self.finish_work(now, outcome, fx);
    }

    /// Records the outcome of the task if it was a refill.
    pub(super) fn end_refill(&mut self, now: Now, outcome: TaskOutcome, fx: &mut Effects<AuditorEffect>) {
        let Some(RefillTarget { node, ledger, reason }) = self.refill_target.take() else { return };
        match (outcome, reason) {
            (TaskOutcome::Repaired, RefillReason::Limbo { .. }) => self.limbo.lifted(node, ledger),
            (TaskOutcome::Repaired, RefillReason::Unchecked(_)) => (), // The bookie is probed once more.
            (TaskOutcome::Closed, _) => (),                            // Next time it can be refilled.
            (TaskOutcome::Failed(error), reason) => {
                let unrecoverable = error.filter(|error| matches!(error, RepairError::Unreadable { .. }));
                let first = match reason {
                    RefillReason::Limbo { .. } => self.limbo.failed(now, node, ledger, error),
                    RefillReason::Unchecked(_) => self.unchecked.failed(now, ledger, node, error),
                };
                if first {
                    fx.push(AuditorEffect::Alarm { text: data_loss_alarm(node, ledger, unrecoverable) });
                }
            }
        }
        self.update_limbo_stats();
    }

    pub(super) fn update_limbo_stats(&mut self) {
        let (unchecked, unrecoverable) = self.unchecked.counts();
        self.stats.ledgers_unchecked = unchecked;
        let (in_limbo, without_copies) = self.limbo.counts();
        self.stats.ledgers_in_limbo = in_limbo;
        self.stats.ledgers_without_copies = without_copies + unrecoverable + self.backoff.unreadable();
    }
}

fn data_loss_alarm(node: NodeId, ledger: LedgerId, error: Option<RepairError>) -> String {
    let detail = error.map_or_else(String::new, |error| format!(" ({error})"));
    format!(
        "ledger {ledger} has lost entries on bookie {node}, and no other bookie has them{detail}; they are answered \
         as unknown until they are restored: start the nodes that hold replicas, or restore the log files of bookie \
         {node} from a backup; if they are gone for good, delete the topic of this ledger"
    )
}
