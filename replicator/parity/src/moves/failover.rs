//! Failover: takes over from a lost primary region and reports which messages may be missing.

use super::driver::{MoveQuery, MoveRequest, MoveResponse, PrimaryMove, Stage};
use super::readiness::{Obstacle, Severity, StateKind};
use super::{Backlog, DrainStatus, MoveBlocker, MoveOutcome, PossibleLoss, ReceivedStatus};
use crate::humanize::pluralize;
use base::{Now, RegionName};
use std::collections::BTreeMap;

/// What each region has received from the others.
type ReceivedByRegion = BTreeMap<RegionName, BTreeMap<RegionName, ReceivedStatus>>;

/// A standby that is being converted, or is rejoining, has given up its own progress and does not have the primary's yet.
fn unfinished_copy(to: &RegionName, from: &RegionName, status: &ReceivedStatus) -> Option<MoveBlocker> {
    let first = status.rejoining.first()?;
    let topics = pluralize(status.rejoining.len() as u64, "topic");
    let what = format!(
        "region {to} is still copying {topics} from region {from} again, first {first}. A failover now keeps the messages, but \
         can lose acknowledgements, committed offsets, MQTT sessions and AMQP queues for good"
    );
    let remedy = format!("if region {from} can return, start it and wait");
    Some(MoveBlocker::LeftBehind {
        obstacles: vec![Obstacle::new(StateKind::Subscriptions, Severity::Loss, what, remedy)],
    })
}

impl PrimaryMove {
    /// The old primary, if reachable, reports its backlog; the other regions report what they received.
    pub(super) fn assessment_requests(&self) -> Vec<MoveQuery> {
        let query = |region: &RegionName| {
            let request = if Some(region) == self.latest.home.as_ref() {
                MoveRequest::GetDrain
            } else {
                MoveRequest::GetReceived
            };
            MoveQuery { region: region.clone(), request }
        };
        self.reachable().map(|member| query(&member.name)).collect()
    }

    pub(super) fn handle_received(&mut self, now: Now, responses: BTreeMap<RegionName, MoveResponse>) {
        let mut received = ReceivedByRegion::new();
        let mut drain = None;
        let to = self.plan.to.clone();
        for (region, response) in responses {
            match response {
                MoveResponse::Received(report) => _ = received.insert(region, report),
                MoveResponse::Drain(report) => drain = Some(report),
                MoveResponse::Unreachable(reason) | MoveResponse::Rejected(reason) if region == to => {
                    return self.retry(now, &region, reason);
                }
                MoveResponse::Unreachable(reason) | MoveResponse::Rejected(reason) => {
                    self.mark_unreachable(&region, reason)
                }
                MoveResponse::Record(_)
                | MoveResponse::Conflict(_)
                | MoveResponse::Readiness(_)
                | MoveResponse::Verified(_) => (),
            }
        }
        self.missing = self.missing_at(&to, &received);
        let blockers = self.losses(&received, drain.as_ref());
        self.from = self.latest.home.clone();
        if self.plan.is_dry_run {
            let mut steps =
                vec![format!("region {to} becomes the primary at once, without the consent of other regions")];
            steps.push("other regions redirect their clients there, including a lost one once it is back".to_owned());
            let from = self.from.clone();
            let missing = std::mem::take(&mut self.missing);
            return self.finish(MoveOutcome::DryRun { from, steps, blockers, missing });
        }
        match blockers.first() {
            Some(first) if !self.plan.accepts_loss => self.finish(MoveOutcome::Rejected(first.clone())),
            _ => {
                self.accepted = blockers;
                self.paused_since = None;
                self.stage = Stage::TakingOver;
            }
        }
    }

    /// The possible loss from each unreachable region.
    fn missing_at(&self, to: &RegionName, received: &ReceivedByRegion) -> Vec<PossibleLoss> {
        let unreachable = self.regions.iter().filter(|member| member.record.is_err() && member.name != *to);
        let missing = unreachable.map(|member| {
            let report = received.get(to).and_then(|report| report.get(&member.name));
            let topics = report.map(|report| report.topics.iter()).into_iter().flatten();
            // A region that just failed still counts as connected for a while: use its last stored entry instead.
            let last_ms = topics.clone().filter_map(|topic| topic.stored_ms).max();
            let connected = report.is_some_and(|report| report.connected);
            let since_ms = report.and_then(|report| report.last_heard_ms);
            PossibleLoss {
                from: member.name.clone(),
                since_ms: if connected { last_ms } else { since_ms },
                topics: topics.map(|topic| (topic.topic.clone(), topic.up_to.clone(), topic.stored_ms)).collect(),
            }
        });
        missing.collect()
    }

    /// Known losses: the old primary still has the entries, or another region received more.
    fn losses(&self, received: &ReceivedByRegion, drain: Option<&DrainStatus>) -> Vec<MoveBlocker> {
        let to = &self.plan.to;
        let mut losses = Vec::new();
        let has_no_primary = self.latest.home.is_none() && self.regions.iter().all(|member| member.record.is_ok());
        if let Some(primary) = self.latest.home.clone().or_else(|| has_no_primary.then(|| self.source()))
            && self.unreachable_reason(&primary).is_none()
        {
            let backlog = drain.map_or_else(Backlog::default, |drain| drain.behind(to));
            losses.push(MoveBlocker::PrimaryAlive { primary, to: to.clone(), backlog });
        }
        let nothing = BTreeMap::new();
        let own = received.get(to).unwrap_or(&nothing);
        losses.extend(own.iter().filter_map(|(from, status)| unfinished_copy(to, from, status)));
        for (other, report) in received.iter().filter(|(region, _)| *region != to) {
            let behind: Vec<&str> = report
                .iter()
                .filter(|(origin, _)| *origin != to && self.unreachable_reason(origin).is_some())
                .flat_map(|(origin, there)| there.topics_ahead_of(own.get(origin)))
                .collect();
            if let Some(first) = behind.first() {
                let topics = behind.len() as u64;
                let first = (*first).to_owned();
                losses.push(MoveBlocker::Behind { to: to.clone(), other: other.clone(), topics, first });
            }
        }
        losses
    }
}
