//! State machine that moves one namespace's primary to another region.
//!
//! **States**
//! ```text
//! switchover  Checking ─▶ Prechecking ─▶ (Claiming ─▶) Leaving ─▶ Draining ─▶ (Confirming ─▶) Promoting ─▶ Propagating ─▶ ended
//! failback    CatchingUp ─▶ Verifying ─▶ Checking …                └─timeout─▶ RollingBack ─▶ ended
//! failover    AssessingLoss ─▶ TakingOver ─▶ Propagating ─▶ ended
//! any of them, when a response was lost or a record is newer than the one seen ─▶ Reading ─▶ from the beginning
//! ```
//!
//! **Invariants**
//! - M1  the new primary is promoted only when it has everything from the old one; otherwise the move is rolled back.
//! - M2  every write is conditional on the record seen: of two concurrent moves one is rejected and reports the other.
//! - M3  clients are never left unserved: a move that aborts after leaving restores the old primary, and if that write
//!   is lost the old primary restores itself.
//! - M4  it terminates: lost or rejected requests are retried at most [`TRIES_MAX`] times.
//!
//! **Tests**  `tests/moves.rs`.

use super::readiness::{Obstacle, Readiness};
use super::{
    DrainStatus, MoveBlocker, MoveKind, MoveOutcome, MovePlan, MoveProgress, MoveRegion, PossibleLoss, ReceivedStatus,
};
use base::{Mono, Now, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{PrimaryPhase, PrimaryRecord};

/// Maximum retries after lost responses and conflicts.
const TRIES_MAX: u32 = 8;

/// A request to a region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MoveRequest {
    GetRecord,
    GetDrain,
    GetReceived,
    GetReadiness,
    /// Like `GetReadiness`, without querying topics.
    GetInventory,
    /// Compare the data of all regions; the driver queries each of them.
    Verify,
    Leave {
        to: RegionName,
        seconds: u64,
        seen: (u64, u64),
    },
    SetPrimary {
        primary: RegionName,
        seen: (u64, u64),
    },
    TakeOver {
        primary: RegionName,
        seen: (u64, u64),
    },
    PutRecord(Box<PrimaryRecord>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveQuery {
    pub region: RegionName,
    pub request: MoveRequest,
}

/// A region's response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MoveResponse {
    /// Its record; after a write, the new one.
    Record(PrimaryRecord),
    /// The write was rejected because the record has changed.
    Conflict(PrimaryRecord),
    Drain(DrainStatus),
    Readiness(Box<Readiness>),
    Received(BTreeMap<RegionName, ReceivedStatus>),
    /// A summary of the verification, or the first difference.
    Verified(Result<String, String>),
    /// The request was rejected for this reason.
    Rejected(String),
    /// No response, for this reason: the outcome of a write is unknown.
    Unreachable(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Reading,
    CatchingUp,
    Verifying,
    Checking,
    Prechecking,
    /// A namespace without a primary first gets the source region as its primary.
    Claiming(RegionName),
    Leaving(RegionName),
    Draining(RegionName),
    /// Only in a protected namespace.
    Confirming(RegionName),
    Promoting(RegionName),
    RollingBack(RegionName, MoveBlocker),
    AssessingLoss,
    TakingOver,
    Propagating,
}

/// One switchover, failover or failback.
#[derive(Debug)]
pub struct PrimaryMove {
    pub(super) plan: MovePlan,
    pub(super) regions: Vec<MoveRegion>,
    /// The newest record of all regions.
    pub(super) latest: PrimaryRecord,
    pub(super) stage: Stage,
    responses: BTreeMap<RegionName, MoveResponse>,
    tries: u32,
    /// When clients were paused.
    pub(super) paused_since: Option<Mono>,
    /// The next requests wait until this instant.
    delay_until: Option<Mono>,
    /// The current backoff.
    delay: Duration,
    /// The primary when the move began, and the region being left.
    initial_primary: Option<RegionName>,
    pub(super) from: Option<RegionName>,
    /// Whether this move changed the record; if not, the target was already primary.
    pub(super) has_moved: bool,
    pub(super) redelivered: u64,
    pub(super) missing: Vec<PossibleLoss>,
    pub(super) accepted: Vec<MoveBlocker>,
    /// What the comparison of the regions found, and when it began.
    pub(super) unaccepted: Option<MoveBlocker>,
    pub(super) warnings: Vec<Obstacle>,
    pub(super) checking_since: Option<Mono>,
    pub(super) verification: Option<String>,
    pub(super) waits_for: String,
    outcome: Option<MoveOutcome>,
}

impl PrimaryMove {
    /// Starts a move among the regions that replicate the namespace.
    pub fn new(now: Now, plan: MovePlan, regions: Vec<MoveRegion>) -> Self {
        let mut this = Self {
            plan,
            regions,
            latest: PrimaryRecord::default(),
            stage: Stage::Reading,
            responses: BTreeMap::new(),
            tries: 0,
            paused_since: None,
            delay_until: None,
            delay: Duration::ZERO,
            initial_primary: None,
            from: None,
            has_moved: false,
            redelivered: 0,
            missing: Vec::new(),
            accepted: Vec::new(),
            unaccepted: None,
            warnings: Vec::new(),
            checking_since: None,
            verification: None,
            waits_for: String::new(),
            outcome: None,
        };
        this.select_latest();
        this.initial_primary.clone_from(&this.latest.home);
        this.decide(now);
        this
    }

    pub fn outcome(&self) -> Option<&MoveOutcome> {
        self.outcome.as_ref()
    }

    /// The requests to send now, at most one per region; empty once there is an outcome.
    pub fn requests(&self) -> Vec<MoveQuery> {
        if self.outcome.is_some() {
            return Vec::new();
        }
        let unanswered = |query: &MoveQuery| !self.responses.contains_key(&query.region);
        self.stage_requests().into_iter().filter(unanswered).collect()
    }

    fn stage_requests(&self) -> Vec<MoveQuery> {
        let one = |region: &RegionName, request| vec![MoveQuery { region: region.clone(), request }];
        let each = |request: MoveRequest| -> Vec<MoveQuery> {
            self.reachable().map(|member| MoveQuery { region: member.name.clone(), request: request.clone() }).collect()
        };
        let both = |request: MoveRequest| [one(&self.source(), request.clone()), one(&self.plan.to, request)].concat();
        let to = self.plan.to.clone();
        let seen = (self.latest.term, self.latest.step); // M2
        match &self.stage {
            Stage::Reading => each(MoveRequest::GetRecord),
            Stage::CatchingUp => each(MoveRequest::GetDrain),
            Stage::Verifying => one(&to, MoveRequest::Verify),
            Stage::Checking => both(MoveRequest::GetReadiness),
            Stage::Confirming(_) => both(MoveRequest::GetInventory),
            Stage::Prechecking => one(&self.source(), MoveRequest::GetDrain),
            Stage::Claiming(home) | Stage::RollingBack(home, _) => {
                one(home, MoveRequest::SetPrimary { primary: home.clone(), seen })
            }
            Stage::Leaving(home) => one(home, MoveRequest::Leave { to, seconds: self.leave_seconds(), seen }),
            Stage::Draining(home) => one(home, MoveRequest::GetDrain),
            Stage::Promoting(home) => one(home, MoveRequest::SetPrimary { primary: to, seen }),
            Stage::AssessingLoss => self.assessment_requests(),
            Stage::TakingOver => one(&to, MoveRequest::TakeOver { primary: to.clone(), seen }),
            Stage::Propagating => {
                let behind =
                    self.reachable().filter(|member| member.record.as_ref().is_ok_and(|home| *home != self.latest));
                let put = |member: &MoveRegion| MoveQuery {
                    region: member.name.clone(),
                    request: MoveRequest::PutRecord(Box::new(self.latest.clone())),
                };
                behind.map(put).collect()
            }
        }
    }

    /// How long to wait before the next requests.
    pub fn delay(&self, now: Mono) -> Duration {
        self.delay_until.map_or(Duration::ZERO, |until| until.since(now))
    }

    /// Handles the response to one of [`PrimaryMove::requests`].
    pub fn handle_response(&mut self, now: Now, region: &RegionName, response: MoveResponse) {
        if !self.requests().iter().any(|query| query.region == *region) {
            return; // A response from an earlier stage.
        }
        self.responses.insert(region.clone(), response);
        if self.requests().is_empty() {
            self.delay_until = None;
            let responses = std::mem::take(&mut self.responses);
            self.advance(now, responses);
        }
    }

    pub fn progress(&self) -> MoveProgress {
        let step = match &self.stage {
            Stage::Reading | Stage::Checking | Stage::Prechecking => "looking",
            Stage::CatchingUp => "catching up",
            Stage::Verifying => "comparing",
            Stage::Claiming(_) | Stage::Leaving(_) => "leaving",
            Stage::Draining(_) | Stage::Confirming(_) => "draining",
            Stage::Promoting(_) | Stage::Propagating => "arriving",
            Stage::RollingBack(..) => "going back",
            Stage::AssessingLoss => "checking what has arrived",
            Stage::TakingOver => "taking over",
        };
        MoveProgress { step, waits_for: self.waits_for.clone() }
    }

    // ---- records ----

    pub(super) fn reachable(&self) -> impl Iterator<Item = &MoveRegion> {
        self.regions.iter().filter(|member| member.record.is_ok())
    }

    pub(super) fn region(&self, name: &RegionName) -> Option<&MoveRegion> {
        self.regions.iter().find(|member| member.name == *name)
    }

    /// Why a region is unreachable, if it is.
    pub(super) fn unreachable_reason(&self, name: &RegionName) -> Option<String> {
        match self.region(name).map(|member| &member.record) {
            Some(Ok(_)) => None,
            Some(Err(reason)) => Some(reason.clone()),
            None => Some("the namespace is not replicated there any more".to_owned()),
        }
    }

    /// Whether a region is the serving primary according to the newest record.
    pub(super) fn is_primary(&self, region: &RegionName) -> bool {
        self.latest.phase == PrimaryPhase::Settled && self.latest.home.as_ref() == Some(region)
    }

    /// Finds the newest record.
    fn select_latest(&mut self) {
        let number = |name: &RegionName| self.region(name).map(|member| member.number);
        let newer = |best: PrimaryRecord, home: &PrimaryRecord| {
            if home.is_newer_than(&best, number) { home.clone() } else { best }
        };
        self.latest =
            self.reachable().filter_map(|member| member.record.as_ref().ok()).fold(PrimaryRecord::default(), newer);
    }

    /// Updates a region's record.
    pub(super) fn set_record(&mut self, region: &RegionName, home: PrimaryRecord) {
        if let Some(member) = self.regions.iter_mut().find(|member| member.name == *region) {
            member.record = Ok(home);
        }
        self.select_latest();
    }

    pub(super) fn mark_unreachable(&mut self, region: &RegionName, reason: String) {
        if let Some(member) = self.regions.iter_mut().find(|member| member.name == *region) {
            member.record = Err(reason);
        }
    }

    /// The blocker that names the author of the current record.
    pub(super) fn concurrent_move(&self, now: Now) -> MoveBlocker {
        MoveBlocker::ConcurrentMove {
            by: self.latest.by.clone().unwrap_or_default(),
            ago_ms: now.wall_ms.saturating_sub(self.latest.changed_ms.unwrap_or(now.wall_ms)),
            primary: self.latest.home.clone(),
            to: self.latest.to.clone().filter(|_| self.latest.phase == PrimaryPhase::Leaving),
        }
    }

    // ---- transitions ----

    /// Chooses the next stage from the records.
    pub(super) fn decide(&mut self, now: Now) {
        let to = self.plan.to.clone();
        if self.region(&to).is_none() {
            return self.finish(MoveOutcome::Rejected(MoveBlocker::NotReplicated { to }));
        }
        if self.regions.len() < 2 {
            return self.finish(MoveOutcome::Rejected(MoveBlocker::SingleRegion { primary: to }));
        }
        if let Some(reason) = self.unreachable_reason(&to) {
            return self.finish(MoveOutcome::Rejected(MoveBlocker::Unreachable {
                region: to,
                reason,
                is_primary: false,
            }));
        }
        let is_there = self.is_primary(&to);
        let home = &self.latest.home;
        if !is_there && *home != self.initial_primary && *home != self.from {
            return self.finish(MoveOutcome::Rejected(self.concurrent_move(now))); // M2
        }
        match self.plan.kind {
            MoveKind::Failback if self.verification.is_none() => self.stage = Stage::CatchingUp,
            _ if is_there => self.propagate(now),
            MoveKind::Failover => self.stage = Stage::AssessingLoss,
            MoveKind::Switchover | MoveKind::Failback => self.begin_switchover(now),
        }
    }

    /// Called when all requests have a response.
    fn advance(&mut self, now: Now, mut responses: BTreeMap<RegionName, MoveResponse>) {
        match self.stage.clone() {
            Stage::Reading => self.handle_records(now, responses),
            Stage::CatchingUp => self.handle_catch_up(now, responses),
            Stage::Checking => self.handle_readiness(now, &responses),
            Stage::Confirming(primary) => self.handle_confirmation(now, primary, &responses),
            Stage::AssessingLoss => self.handle_received(now, responses),
            Stage::Propagating => self.handle_propagated(now, responses),
            stage => {
                let Some((region, response)) = responses.pop_first() else { return };
                match (stage, response) {
                    // M3: with any response. After a conflict or a timeout, the old primary has resumed or will.
                    (Stage::RollingBack(_, obstacle), _) => self.finish(MoveOutcome::Rejected(obstacle)),
                    (_, MoveResponse::Conflict(home)) => {
                        self.set_record(&region, home);
                        self.retry(now, &region, "its primary region record keeps changing".to_owned());
                    }
                    (Stage::Verifying, MoveResponse::Verified(verification)) => {
                        self.handle_verification(now, verification)
                    }
                    (Stage::Prechecking, MoveResponse::Drain(drain)) => self.handle_precheck(now, &drain),
                    (Stage::Draining(home), MoveResponse::Drain(drain)) => self.handle_drain(now, home, &drain),
                    (stage, MoveResponse::Record(home)) => self.handle_written(now, stage, &region, home),
                    (Stage::Draining(home) | Stage::Promoting(home), MoveResponse::Rejected(reason)) => {
                        self.stage = Stage::RollingBack(home, MoveBlocker::Rejected { region, reason });
                    }
                    (_, MoveResponse::Rejected(reason)) => {
                        self.finish(MoveOutcome::Rejected(MoveBlocker::Rejected { region, reason }))
                    }
                    (_, MoveResponse::Unreachable(reason)) => self.retry(now, &region, reason),
                    _ => self.retry(now, &region, "its response does not match the request".to_owned()),
                }
            }
        }
    }

    /// A write succeeded.
    fn handle_written(&mut self, now: Now, stage: Stage, region: &RegionName, home: PrimaryRecord) {
        self.has_moved = true;
        self.set_record(region, home);
        match stage {
            Stage::Claiming(home) => self.stage = Stage::Leaving(home),
            Stage::Leaving(home) => self.stage = Stage::Draining(home),
            _ => self.propagate(now),
        }
    }

    /// Rereads the records after a lost response or a conflict (M4).
    pub(super) fn retry(&mut self, now: Now, region: &RegionName, reason: String) {
        self.tries += 1;
        if self.tries > TRIES_MAX {
            let is_primary = self.latest.home.as_ref() == Some(region);
            return self.finish(MoveOutcome::Rejected(MoveBlocker::Unreachable {
                region: region.clone(),
                reason,
                is_primary,
            }));
        }
        self.stage = Stage::Reading;
        self.back_off(now, Duration::from_millis(20), Duration::from_millis(500));
    }

    fn handle_records(&mut self, now: Now, responses: BTreeMap<RegionName, MoveResponse>) {
        let is_needed = |region: &RegionName| {
            *region == self.plan.to
                || self.plan.kind != MoveKind::Failover && self.latest.home.as_ref().is_none_or(|home| home == region)
        };
        let lost = responses.iter().find_map(|(region, response)| match response {
            MoveResponse::Unreachable(reason) | MoveResponse::Rejected(reason) if is_needed(region) => {
                Some((region.clone(), reason.clone()))
            }
            _ => None,
        });
        for (region, response) in responses {
            match response {
                MoveResponse::Record(home) | MoveResponse::Conflict(home) => self.set_record(&region, home),
                // The move continues without this region.
                MoveResponse::Unreachable(reason) | MoveResponse::Rejected(reason) if lost.is_none() => {
                    self.mark_unreachable(&region, reason)
                }
                _ => (),
            }
        }
        self.select_latest();
        match lost {
            Some((region, reason)) => self.retry(now, &region, reason),
            None => self.decide(now),
        }
    }

    /// Sends the newest record to all regions.
    pub(super) fn propagate(&mut self, now: Now) {
        self.stage = Stage::Propagating;
        if self.stage_requests().is_empty() {
            self.complete(now);
        }
    }

    fn handle_propagated(&mut self, now: Now, responses: BTreeMap<RegionName, MoveResponse>) {
        let mut lost = None;
        for (region, response) in responses {
            match response {
                MoveResponse::Record(home) | MoveResponse::Conflict(home) => self.set_record(&region, home),
                MoveResponse::Unreachable(reason) | MoveResponse::Rejected(reason) if region == self.plan.to => {
                    lost = Some((region, reason))
                }
                // Replication delivers the record later.
                _ => (),
            }
        }
        match lost {
            Some((region, reason)) => self.retry(now, &region, reason),
            None if self.is_primary(&self.plan.to) => self.complete(now),
            None => self.finish(MoveOutcome::Rejected(self.concurrent_move(now))),
        }
    }

    /// The new primary is serving.
    fn complete(&mut self, now: Now) {
        let verification = self.verification.take();
        if !self.has_moved {
            let by = self.latest.by.clone().unwrap_or_default();
            let since_ms = self.latest.changed_ms;
            return self.finish(MoveOutcome::AlreadyPrimary { by, since_ms, verification });
        }
        let missing = std::mem::take(&mut self.missing);
        let accepted = std::mem::take(&mut self.accepted);
        let pause = self.paused_since.map_or(Duration::ZERO, |since| now.mono.since(since));
        let from = self.from.clone();
        let redelivered = self.redelivered;
        self.finish(MoveOutcome::Moved { from, pause, redelivered, missing, accepted, verification });
    }

    pub(super) fn finish(&mut self, outcome: MoveOutcome) {
        self.outcome = Some(outcome);
    }

    /// Delays the next requests, longer each time.
    pub(super) fn back_off(&mut self, now: Now, first: Duration, longest: Duration) {
        self.delay = (self.delay * 3 / 2).clamp(first, longest);
        self.delay_until = Some(now.mono + self.delay);
    }

    pub(super) fn reset_backoff(&mut self) {
        self.delay = Duration::ZERO;
        self.delay_until = None;
    }
}
