//! The leader's work between scans: probing bookies for missing entries, and assigning their refills.

use super::{ABANDONED_AFTER, DEBOUNCE, Leader, PROGRESS_SCAN, Phase, RESCAN, RESCAN_DOUBLINGS_MAX};
use crate::View;
use crate::auditor::AuditorEffect;
use crate::auditor::protocol::{Job, Work};
use crate::auditor::refill::{ProbeResult, Refill, RefillReason, RefillTarget};
use crate::auditor::task::TaskOutcome;
use crate::auditor::unchecked::IsLastBookie;
use base::{Effects, LedgerId, NodeId, Now};
use ledger::{RepairError, VersionedMetadata};

impl Leader {
    /// Runs when no queued ledger can be assigned: probes bookies for missing entries until the next scan.
    pub(super) fn idle(&mut self, now: Now, view: &View, fx: &mut Effects<AuditorEffect>) {
        // Ledgers of a dead owner are recovered, and then marked unchecked, shortly afterwards.
        let pause = match (self.progressed, self.stats.ledgers) {
            _ if self.assignments.replacements().next().is_some() => PROGRESS_SCAN,
            (true, _) => DEBOUNCE,
            (false, 0) if self.idle_scans == RESCAN_DOUBLINGS_MAX => self.options.scan_interval,
            (false, _) => RESCAN * (1 << self.idle_scans),
        };
        let scan_at = self.scan_at.unwrap_or_else(|| self.next_scan(now, pause));
        if scan_at <= now.mono && !self.single_node {
            return self.request_page(now, Box::default(), view, fx); // I8
        }
        self.scan_at = Some(scan_at).filter(|at| *at > now.mono);
        if let Some(target) = self.next_target(now) {
            let ids = self.new_request_ids();
            self.phase = Phase::Probing { refill: Box::new(Refill::start(ids, target, now, fx)) };
            return;
        }
        self.wait_until(self.scan_at.unwrap_or_else(|| self.next_scan(now, pause)));
    }

    /// The next bookie to probe: one that reported a loss, or else one of a recovered ledger.
    fn next_target(&mut self, now: Now) -> Option<RefillTarget> {
        if !self.assignments.accepts_refill() {
            return None;
        }
        let busy = self.assignments.iter().map(|one| one.ledger).collect();
        let named = self.limbo.next(now, &busy);
        let named = named.map(|(node, found, since)| RefillTarget {
            node,
            ledger: found.ledger,
            reason: RefillReason::Limbo { loss: found.loss, since },
        });
        named.or_else(|| {
            let (node, ledger, last) = self.unchecked.next(now, &self.writable, &busy)?; // I6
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
        let target @ RefillTarget { node, ledger, reason } = refill.target;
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
            self.phase = Phase::Waiting { due: now.mono };
            return;
        }
        self.phase = Phase::Waiting { due: now.mono };
        match result {
            ProbeResult::Deleted | ProbeResult::Checked => {
                self.unchecked.cleared(ledger);
                self.end_refill(now, target, TaskOutcome::Repaired, fx);
            }
            ProbeResult::NoResponse => self.end_refill(now, target, TaskOutcome::Failed(None), fx),
            ProbeResult::Open(current) => {
                // I5: a recorded loss fences its bookie, so a live writer has already replaced it.
                let named = current.metadata.last_fragment().bookies.contains(&node);
                if loss == 0 || !named || now.mono < since + ABANDONED_AFTER {
                    return self.end_refill(now, target, TaskOutcome::Failed(None), fx);
                }
                self.recover(now, (ledger.key(), ledger, current), Some(target), view, fx);
            }
            ProbeResult::Missing(VersionedMetadata { metadata, version }, missing) => {
                let missing = missing.iter().map(|range| (range.first, range.end)).collect();
                let work = Work::Refill { bookie: node, loss, missing };
                self.assignments.push(Job { ledger, metadata, version, work }, Some(target), view);
            }
        }
    }

    /// Records the outcome of a refill.
    pub(super) fn end_refill(
        &mut self,
        now: Now,
        target: RefillTarget,
        outcome: TaskOutcome,
        fx: &mut Effects<AuditorEffect>,
    ) {
        let RefillTarget { node, ledger, reason } = target;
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
