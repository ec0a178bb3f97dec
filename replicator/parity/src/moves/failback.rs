//! Failback: before a recovered region becomes primary again, all regions catch up and are verified to be equal.

use super::driver::{MoveResponse, PrimaryMove, Stage};
use super::{DrainStatus, MoveBlocker, MoveOutcome};
use base::{Now, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;

/// The lag that is tolerated from a region with ongoing publishing.
const FLOW_MESSAGES_MAX: u64 = 2_000;
const FLOW_BYTES_MAX: u64 = 4 << 20;
/// First and longest interval between polls.
const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(1_000));

impl PrimaryMove {
    pub(super) fn handle_catch_up(&mut self, now: Now, responses: BTreeMap<RegionName, MoveResponse>) {
        let mut drains = BTreeMap::new();
        for (region, response) in responses {
            match response {
                MoveResponse::Drain(drain) => _ = drains.insert(region, drain),
                MoveResponse::Unreachable(reason) | MoveResponse::Rejected(reason) => {
                    return self.retry(now, &region, reason);
                }
                MoveResponse::Record(_)
                | MoveResponse::Conflict(_)
                | MoveResponse::Readiness(_)
                | MoveResponse::Received(_)
                | MoveResponse::Verified(_) => (),
            }
        }
        let waits = self.unsent(&drains);
        let blocker = drains.get(&self.source()).and_then(|drain| drain.divergence(&self.plan.to));
        if self.plan.is_dry_run {
            let to = &self.plan.to;
            let mut steps = vec![match waits.is_empty() {
                true => "every region has what the others have".to_owned(),
                false => format!("wait until every region has what the others have: {}", waits.join("; ")),
            }];
            steps.push("compare all topics and replicated subscriptions, and stop at the first difference".to_owned());
            steps.push(match self.is_primary(to) {
                true => format!("region {to} is the primary already: nothing moves"),
                false => format!("switch over from {} to {to}: see `meridian geo switchover --dry-run`", self.source()),
            });
            let from = self.latest.home.clone();
            let blockers = blocker.into_iter().collect();
            let missing = Vec::new();
            return self.finish(MoveOutcome::DryRun { from, steps, blockers, missing });
        }
        if let Some(blocker) = blocker {
            return self.finish(MoveOutcome::Rejected(blocker));
        }
        self.waits_for = waits.join("; ");
        if waits.is_empty() {
            self.reset_backoff();
            self.stage = Stage::Verifying;
        } else {
            self.back_off(now, POLL_INTERVAL.0, POLL_INTERVAL.1);
        }
    }

    /// Describes the backlogs that must drain first. A standby region without producers must have none.
    fn unsent(&self, drains: &BTreeMap<RegionName, DrainStatus>) -> Vec<String> {
        let mut waits = Vec::new();
        for (region, drain) in drains {
            let is_idle = self.latest.home.as_ref().is_some_and(|home| home != region) && drain.producers == 0;
            let (messages_max, bytes_max) = if is_idle { (0, 0) } else { (FLOW_MESSAGES_MAX, FLOW_BYTES_MAX) };
            let late = drain.behind.iter().filter(|(other, behind)| {
                self.unreachable_reason(other).is_none() && (behind.messages > messages_max || behind.bytes > bytes_max)
            });
            waits.extend(late.map(|(other, behind)| {
                let messages = crate::pluralize(behind.messages, "message");
                let bytes = crate::format_bytes(behind.bytes);
                format!("{messages} ({bytes}) from {region} to {other}")
            }));
            if is_idle && drain.untold > 0 {
                waits.push(format!("{} from {region}", super::switchover::describe_acks(drain.untold)));
            }
        }
        waits
    }

    pub(super) fn handle_verification(&mut self, now: Now, verification: Result<String, String>) {
        match verification {
            Ok(verification) => {
                self.verification = Some(verification);
                self.decide(now);
            }
            Err(what) => self.finish(MoveOutcome::Rejected(MoveBlocker::Mismatch { what })),
        }
    }
}
