//! The comparisons of the two regions in a planned move: of everything before clients are paused, and of deletions afterwards.

use super::MoveBlocker;
use super::driver::{MoveResponse, PrimaryMove, Stage};
use super::readiness::{Inventory, Obstacle, Severity, StateKind};
use super::switchover::{HANDOVER_TIME, POLL_INTERVAL};
use base::{Now, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a move waits for obstacles that replication may remove.
const RESOLVE_TIME: Duration = Duration::from_secs(3);
const RESOLVE_INTERVAL: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(500));

type Responses = BTreeMap<RegionName, MoveResponse>;

impl PrimaryMove {
    /// The obstacles between the two regions; `None` if a request is repeated.
    fn compare(&mut self, now: Now, responses: &Responses) -> Option<Vec<Obstacle>> {
        if let (Some(MoveResponse::Readiness(source)), Some(MoveResponse::Readiness(target))) =
            (responses.get(&self.source()), responses.get(&self.plan.to))
        {
            return Some(source.obstacles(target));
        }
        let mut unchecked = Vec::new();
        for (region, response) in responses {
            match response {
                MoveResponse::Unreachable(reason) => {
                    self.retry(now, region, reason.clone());
                    return None;
                }
                MoveResponse::Rejected(reason) => {
                    let what = format!(
                        "only messages and acknowledgements are checked, because region {region} responded: {reason}"
                    );
                    let remedy = format!("upgrade every node of region {region}");
                    unchecked.push(Obstacle::new(StateKind::Version, Severity::Outage, what, remedy));
                }
                _ => (),
            }
        }
        Some(unchecked)
    }

    /// Why the target cannot become the primary, whatever the operator accepts.
    fn unfit_target(&self, responses: &Responses) -> Option<String> {
        let to = &self.plan.to;
        let MoveResponse::Readiness(target) = responses.get(to)? else { return None };
        let Inventory { region, namespace } = &target.inventory;
        if namespace.is_emptied {
            return Some(Obstacle::emptied(to, namespace.has_copies).to_string());
        }
        // It may have restarted on old disks, while the primary still relies on what the former process has confirmed.
        let source = self.source();
        (namespace.has_copies && !region.connected.contains(&source))
            .then(|| format!("region {to} is not connected to region {source}"))
    }

    /// Sorts the obstacles into those that stop the move, those that the operator has accepted, and warnings.
    pub(super) fn handle_readiness(&mut self, now: Now, responses: &Responses) {
        let Some(mut obstacles) = self.compare(now, responses) else { return };
        obstacles.retain(|obstacle| obstacle.severity != Severity::Blocked); // The precheck reports these.
        let (serious, warnings): (Vec<_>, _) =
            obstacles.into_iter().partition(|obstacle| obstacle.needs_consent(self.latest.protected));
        let may_wait = self.checking_since.is_some_and(|since| now.mono.since(since) < RESOLVE_TIME);
        if let Some(first) = serious.first().filter(|_| may_wait && serious.iter().all(|one| one.may_resolve)) {
            self.waits_for = first.to_string();
            return self.back_off(now, RESOLVE_INTERVAL.0, RESOLVE_INTERVAL.1);
        }
        let unfit = self.unfit_target(responses);
        if let Some(reason) = unfit.as_ref().filter(|_| may_wait) {
            self.waits_for.clone_from(reason);
            return self.back_off(now, RESOLVE_INTERVAL.0, RESOLVE_INTERVAL.1);
        }
        let blocker = (!serious.is_empty()).then_some(MoveBlocker::LeftBehind { obstacles: serious });
        (self.accepted, self.unaccepted) =
            if self.plan.accepts_loss { (blocker.into_iter().collect(), None) } else { (Vec::new(), blocker) };
        if let Some(reason) = unfit {
            self.unaccepted = Some(MoveBlocker::Rejected { region: self.plan.to.clone(), reason });
        }
        self.warnings = warnings;
        self.reset_backoff();
        self.stage = Stage::Prechecking;
    }

    pub(super) fn after_drain(&self, primary: RegionName) -> Stage {
        if self.latest.protected && !self.plan.accepts_loss {
            Stage::Confirming(primary)
        } else {
            Stage::Promoting(primary)
        }
    }

    /// A topic may have been deleted since the first comparison, and the new primary would undo that.
    pub(super) fn handle_confirmation(&mut self, now: Now, primary: RegionName, responses: &Responses) {
        let Some(mut obstacles) = self.compare(now, responses) else { return };
        obstacles.retain(|obstacle| obstacle.kind == StateKind::Deletions);
        let paused = self.paused_since.map_or(Duration::ZERO, |since| now.mono.since(since));
        if !obstacles.is_empty() && paused + HANDOVER_TIME < self.plan.pause_max {
            return self.back_off(now, POLL_INTERVAL.0, POLL_INTERVAL.1);
        }
        self.reset_backoff();
        self.stage = match obstacles.is_empty() {
            true => Stage::Promoting(primary),
            false => Stage::RollingBack(primary, MoveBlocker::LeftBehind { obstacles }),
        };
    }

    /// What a planned move leaves behind without being refused.
    pub fn warnings(&self) -> &[Obstacle] {
        &self.warnings
    }
}
