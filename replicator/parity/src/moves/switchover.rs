//! Switchover: drains the old primary region until the new one has everything (M1).

use super::driver::{PrimaryMove, Stage};
use super::{DrainStatus, MoveBlocker, MoveOutcome};
use base::{Now, RegionName};
use std::time::Duration;
use tenancy::{PrimaryPhase, Publishers};

/// The part of the pause that is reserved for promoting the new primary and redirecting clients.
pub(super) const HANDOVER_TIME: Duration = Duration::from_millis(600);
/// The old primary resumes this long after the planned end of the pause, and at most `LEAVE_SECONDS_MAX` after its start.
const GRACE_SECONDS: u64 = 3;
const LEAVE_SECONDS_MAX: u64 = 10;
/// First and longest interval between drain status polls.
pub(super) const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(100));

/// Describes pending acks, which are counted by subscription.
pub(super) fn describe_acks(unsynced: u64) -> String {
    format!("acknowledgements of {}", crate::pluralize(unsynced, "subscription"))
}

impl PrimaryMove {
    /// The region to drain: the primary, or without one, another reachable region.
    pub(super) fn source(&self) -> RegionName {
        let to = &self.plan.to;
        let other = || self.reachable().map(|place| &place.name).find(|name| *name != to);
        self.latest.home.as_ref().or_else(other).unwrap_or(to).clone()
    }

    pub(super) fn leave_seconds(&self) -> u64 {
        let rounded_up = self.plan.pause_max.as_secs() + u64::from(self.plan.pause_max.subsec_nanos() > 0);
        (rounded_up + GRACE_SECONDS).min(LEAVE_SECONDS_MAX)
    }

    pub(super) fn begin_switchover(&mut self, now: Now) {
        let primary = self.source();
        let to = self.plan.to.clone();
        if let Some(reason) = self.unreachable_reason(&primary) {
            return self.finish(MoveOutcome::Rejected(MoveBlocker::Unreachable {
                region: primary,
                reason,
                is_primary: true,
            }));
        }
        if self.latest.phase == PrimaryPhase::Settled {
            self.from = Some(primary);
            self.reset_backoff();
            self.checking_since = Some(now.mono);
            self.stage = Stage::Checking;
        } else if self.latest.to.as_ref() != Some(&to) {
            self.finish(MoveOutcome::Rejected(self.concurrent_move(now)));
        } else if self.plan.is_dry_run {
            let steps = vec![format!("resume the switchover in progress from region {primary} to {to}")];
            self.finish(MoveOutcome::DryRun { from: Some(primary), steps, blockers: Vec::new(), missing: Vec::new() });
        } else {
            // Another run was interrupted or is in progress: whichever promotes first completes both.
            self.from = Some(primary.clone());
            self.has_moved = true;
            self.paused_since.get_or_insert(now.mono);
            self.stage = Stage::Draining(primary);
        }
    }

    /// Checks the drain status before clients are paused.
    pub(super) fn handle_precheck(&mut self, now: Now, drain: &DrainStatus) {
        let primary = self.source();
        let to = self.plan.to.clone();
        let obstacle = drain.divergence(&to).or_else(|| drain.excessive_lag(&primary, &to));
        let obstacle = obstacle.or_else(|| self.unaccepted.take());
        if self.plan.is_dry_run {
            let blockers = obstacle.into_iter().collect();
            let steps = self.switchover_steps(&primary, drain);
            let from = Some(primary);
            let missing = Vec::new();
            return self.finish(MoveOutcome::DryRun { from, steps, blockers, missing });
        }
        if let Some(obstacle) = obstacle {
            return self.finish(MoveOutcome::Rejected(obstacle));
        }
        self.paused_since = Some(now.mono);
        self.stage = if self.latest.home.is_none() { Stage::Claiming(primary) } else { Stage::Leaving(primary) };
    }

    fn switchover_steps(&self, primary: &RegionName, drain: &DrainStatus) -> Vec<String> {
        let to = &self.plan.to;
        let mut steps = Vec::new();
        if self.latest.home.is_none() {
            steps.push(format!(
                "it has no primary region yet, every region serves it: region {primary} becomes its primary"
            ));
        }
        let topics = crate::pluralize(drain.topics, "topic");
        let producers = crate::pluralize(drain.producers, "producer");
        let pause = crate::format_duration(u64::try_from(self.plan.pause_max.as_millis()).unwrap_or(u64::MAX));
        steps.push(format!("{topics} with {producers} pause in {primary}, {pause} at the most"));
        let unacked = crate::pluralize(drain.unacked, "message");
        let behind = drain.behind(to).messages;
        steps.push(format!(
            "drain: {unacked} to be acknowledged, {} and {} to reach {to}",
            crate::pluralize(behind, "message"),
            describe_acks(drain.untold)
        ));
        steps.push(format!("region {to} becomes the primary, and clients are redirected there"));
        steps
    }

    /// Checks the drain status while clients are paused.
    pub(super) fn handle_drain(&mut self, now: Now, primary: RegionName, drain: &DrainStatus) {
        let to = self.plan.to.clone();
        // A topic that the precheck had to load may have learned the other region's state only since.
        if let Some(obstacle) = drain.divergence(&to) {
            self.reset_backoff();
            self.stage = Stage::RollingBack(primary, obstacle);
            return;
        }
        // If every region may publish, messages keep flowing: later ones are delivered in the new primary.
        let all_publish = self.latest.publishers == Publishers::Everywhere;
        let messages = if all_publish { 0 } else { drain.behind(&to).messages };
        let is_sent = messages == 0 && drain.untold == 0;
        // A node that has not seen the move yet still has producers.
        let is_done = drain.unacked == 0 && (all_publish || drain.publishing == 0 && drain.producers == 0);
        if is_sent && is_done {
            self.reset_backoff();
            self.stage = self.after_drain(primary); // M1
            return;
        }
        self.waits_for = drain.waits_for.first().cloned().unwrap_or_else(|| {
            format!("{} and {} for {to}", crate::pluralize(messages, "message"), describe_acks(drain.untold))
        });
        let paused = self.paused_since.map_or(Duration::ZERO, |since| now.mono.since(since));
        if paused + HANDOVER_TIME < self.plan.pause_max {
            return self.back_off(now, POLL_INTERVAL.0, POLL_INTERVAL.1);
        }
        self.reset_backoff();
        self.stage = if !is_sent {
            Stage::RollingBack(
                primary.clone(),
                MoveBlocker::Undrained { primary, to, messages, unsynced: drain.untold },
            )
        } else if self.plan.redelivers {
            self.redelivered = drain.unacked;
            self.after_drain(primary)
        } else {
            let unacked = drain.unacked;
            let waits_for = drain.waits_for.clone();
            Stage::RollingBack(primary.clone(), MoveBlocker::Unacked { primary, unacked, waits_for })
        };
    }
}
