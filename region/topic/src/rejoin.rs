//! A standby that is no prefix of its primary's log sets its tail aside, cuts its log, and has the tail published (ADR 0065).
//!
//! **States**  Awaiting (the late transactions) → SettingAside → [the topic closes, and its log is cut] → Repairing → Sending → done.
//! A transaction log is Listing instead of Awaiting, and has no tail to send. A standby that lacks compacted values copies them last.
//!
//! **Invariants**
//! - I1  no entry is cut, and none of the primary's progress is followed, before the set has all of the tail.
//! - I2  the primary's link is accepted only when the primary has judged the tail. Until then the link's cursor keeps the entries that
//!   it needs for that.
//! - I3  an entry leaves the set only when this region's log has the published one, or an operator drops it.
//!
//! **Out of scope**  The stored form (`log::tail`), cutting (`managed`).
//!
//! **Tests**  `region/broker/src/topic_tests/copies/rejoin.rs`; the simulator's runs with `--copies`.

mod conflicts;
mod publishing;
mod sending;
mod set_aside;
mod to_primary;
mod values;
mod writer;

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{Completion, Ticket};
use crate::log::tail::TailState;
use crate::replication::copy::late_frames::{Request, Response};
use crate::replication::copy::value_frames;
use crate::replication::links::send;
use crate::transactions::recovery::{self, AwaitedLogs};
use api::admin_command::{AdminReply, FailureKind};
use api::io::AdminId;
use api::late::{LateOp, LateStatus};
use api::txn_log::{Committed, LogSignal, Pass};
use base::{Mono, NamespaceName, Position, RegionName, Tenure, earliest};
use link::copy::ends::{self, Comparison};
use publishing::{Publisher, Sender};
use sending::Sending;
use set_aside::{Plan, SetAside};
use std::collections::BTreeMap;
use std::time::Duration;
use values::{ValueCopy, ValueSource};
use wire::region::{CopyOffer, RegionFrame};

/// After a failure of storage.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The result of a step of a job.
enum Step {
    Continues,
    Done,
    Failed(String),
}

#[derive(Debug)]
enum Job {
    Awaiting(Plan, AwaitedLogs),
    Listing(Plan),
    SettingAside(Box<SetAside>),
    /// Waits for the derived state, and then for the set's.
    Repairing {
        ticket: Ticket,
        is_committing: bool,
    },
    Sending(Box<Sending>),
}

/// What the topic must do for the rejoin.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Demand {
    Nothing,
    /// Close, so that the log is cut, or opens with the primary's compacted log.
    Close,
    /// This transaction log must tell the topics of its records after this position, and then call [`Rejoin::handle_listed`].
    ListLate(Tenure, Position),
}

#[derive(Debug, Default)]
pub(crate) struct Rejoin {
    job: Option<Job>,
    /// No job starts before this time.
    paused_until: Option<Mono>,
    /// The set has entries that no primary has judged.
    has_unsent: bool,
    /// The failover after which a scan has found nothing to set aside.
    scanned: Tenure,
    /// The writes of late transactions, each with the response that follows it.
    storing: BTreeMap<Ticket, (NamespaceName, LogSignal)>,
    value_copy: Option<Box<ValueCopy>>,
    /// These two are in the primary.
    publisher: Publisher,
    value_source: ValueSource,
}

base::untouched!(Rejoin);

impl Rejoin {
    /// Called when a topic with a set becomes ready. `repair` is the write that follows the derived state of a log that was cut.
    pub(crate) fn open(&mut self, repair: Option<Ticket>, log: &TopicLog) {
        self.has_unsent = log.tail_state().has_unsent;
        self.job = repair.map(|ticket| Job::Repairing { ticket, is_committing: false });
    }

    /// Whether a standby must do anything before it accepts this offer.
    pub(crate) fn is_needed(offer: &CopyOffer, log: &TopicLog) -> bool {
        let is_diverged = ends::compare(&log.tenure_ends(), offer) != Comparison::Prefix;
        is_diverged || set_aside::window(offer, log).is_some() || values::are_missing(offer, log)
    }

    /// Called in a standby when the primary opens its link.
    ///
    /// # Errors
    /// The reason why the link must be opened again later.
    pub(crate) fn admit(
        &mut self,
        offer: &CopyOffer,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), String> {
        let state = log.tail_state();
        let failover = env.core.log_copies(log.name().namespace()).unwrap_or_default().failover;
        let cut = match ends::compare(&log.tenure_ends(), offer) {
            Comparison::Prefix => None,
            Comparison::Diverged { last_common } => Some(last_common),
        };
        let window = set_aside::window(offer, log).filter(|_| self.scanned.max(state.failover) < failover);
        if state.cut.is_some() || cut.is_some() || window.is_some() {
            let is_free = matches!(self.job, None | Some(Job::Sending(_)));
            if is_free && state.cut.is_none() && self.paused_until.is_none() {
                self.stop_job("the region sets a further tail aside", log, env);
                let plan = Plan { failover, cut, window, is_replica: log.is_replica() };
                self.job = Some(Self::first_job(plan, log, env));
            }
            return Err("the standby is setting aside the messages that the primary region lacks".to_owned()); // I1
        }

        let is_judged = matches!(&self.job, Some(Job::Sending(sending)) if sending.is_judged());
        if state.has_unsent && !is_judged {
            return Err("the standby is sending the messages that the primary region lacks".to_owned()); // I2
        }
        if values::are_missing(offer, log) || self.value_copy.is_some() {
            if self.value_copy.is_none() && self.paused_until.is_none() {
                self.value_copy = Some(Box::new(ValueCopy::new(env.now.mono)));
            }
            return Err("the standby is copying the compacted log".to_owned()); // `values` I1
        }
        log.forget_late_txns(env.now);
        Ok(())
    }

    fn first_job(plan: Plan, log: &TopicLog, env: &TopicEnv<'_>) -> Job {
        if log.name().is_txn_log() {
            return Job::Listing(plan);
        }
        if !set_aside::has_tail(log.name()) || plan.is_replica {
            return Job::SettingAside(Box::new(SetAside::new(plan, log)));
        }
        Job::Awaiting(plan, AwaitedLogs::new(Pass::Late(plan.failover), log, env.now.mono, env.core))
    }

    fn stop_job(&mut self, reason: &str, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        match self.job.take() {
            Some(Job::SettingAside(job)) => job.abandon(log, env.now),
            Some(Job::Sending(job)) => job.abandon(reason, log, env),
            Some(Job::Awaiting(..) | Job::Listing(_) | Job::Repairing { .. }) | None => (),
        }
    }

    /// The topic is gone.
    pub(crate) fn end(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        if let Some(Job::Sending(job)) = self.job.take() {
            job.fail_request(reason, env);
        }
    }

    // ---- inputs ----

    /// Stores the late transactions that a transaction log has found in its tail.
    pub(crate) fn handle_late_parts(
        &mut self,
        (from, pass, last): (NamespaceName, Pass, Position),
        parts: &[Committed],
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let stored = LogSignal::Stored(pass, last);
        if !log.is_copy_standby() || !set_aside::has_tail(log.name()) {
            return recovery::send(log.name(), &from, stored, env);
        }
        // After an error, the log repeats its request.
        if let Ok(ticket) = log.add_late_txns(env.now, parts.iter().map(|part| (part.txn, part.has_input))) {
            self.storing.insert(ticket, (from, stored));
        }
    }

    pub(crate) fn handle_complete(&mut self, from: &NamespaceName, pass: Pass) {
        if let Some(Job::Awaiting(_, logs)) = &mut self.job {
            logs.handle_complete(from, pass);
        }
    }

    pub(crate) fn handle_listed(&mut self, log: &TopicLog) {
        if let Some(Job::Listing(plan)) = self.job {
            self.job = Some(Job::SettingAside(Box::new(SetAside::new(plan, log))));
        }
    }

    pub(crate) fn handle_request(&mut self, (from, link): (&RegionName, u64), request: Request, path: &mut DataPath) {
        self.publisher.begin(Sender::Region(from.clone(), link), request, path);
    }

    pub(crate) fn handle_response(&mut self, response: Response) {
        if let Some(Job::Sending(job)) = &mut self.job {
            job.handle_response(response);
        }
    }

    pub(crate) fn handle_value_request(
        &mut self,
        from: (&RegionName, u64),
        request: value_frames::Request,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        self.value_source.handle_request(from, request, path, env);
    }

    pub(crate) fn handle_values(&mut self, response: value_frames::Response, log: &mut TopicLog, env: &TopicEnv<'_>) {
        if let Some(copy) = self.value_copy.as_mut().filter(|_| log.is_ready()) {
            copy.handle_response(response, log, env);
        }
    }

    pub(crate) fn handle_admin(&mut self, id: AdminId, op: LateOp, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let TailState { held, has_unsent, .. } = log.tail_state();
        let is_selected = match op {
            LateOp::List => false,
            LateOp::Publish(reason) | LateOp::Drop(reason) => {
                held.keys().any(|own| reason.is_none_or(|reason| reason == *own))
            }
        };
        if !is_selected {
            let status = LateStatus { is_publishing: has_unsent || self.job.is_some(), held, removed: 0 };
            return reply(env.out, id, AdminReply::Late(Box::new(status)));
        }
        if has_unsent || self.job.is_some() {
            let reason =
                format!("the late messages of {} are being published or dropped: try again afterwards", log.name());
            return fail(env.out, id, FailureKind::Unavailable, reason);
        }
        self.job = Some(Job::Sending(Box::new(Sending::new(Some((id, op)), log))));
    }

    pub(crate) fn complete(&mut self, done: Completion, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let ticket = done.ticket();
        if let Some((from, stored)) = self.storing.remove(&ticket) {
            if matches!(done, Completion::Cursor { result: Ok(()), .. }) {
                recovery::send(log.name(), &from, stored, env);
            }
            return;
        }
        if let Some(copy) = self.value_copy.as_mut().filter(|copy| copy.awaits(ticket)) {
            return copy.complete(done);
        }
        if self.value_source.awaits(ticket) {
            return self.value_source.complete(done, log, env);
        }
        if self.publisher.awaits(ticket) {
            return self.publisher.complete(done, log, env);
        }
        match &mut self.job {
            Some(Job::SettingAside(job)) => job.complete(done, log, env),
            Some(Job::Sending(job)) => job.complete(done, log),
            Some(Job::Repairing { ticket: awaited, is_committing }) if *awaited == ticket => {
                let is_committed = *is_committing && matches!(done, Completion::Attachment { result: Ok(_), .. });
                if is_committed {
                    self.job = None;
                } else if *is_committing {
                    self.paused_until = Some(env.now.mono + RETRY_INTERVAL);
                } else if matches!(done, Completion::Cursor { result: Ok(()), .. }) {
                    self.end_repair(log, env);
                }
            }
            Some(Job::Awaiting(..) | Job::Listing(_) | Job::Repairing { .. }) | None => (),
        }
    }

    fn end_repair(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let ledgers = log.tail_ledgers().into_iter().map(|(ledger, _)| ledger).collect();
        let ticket = log.commit_tail(env.now, ledgers, &TailState { cut: None, ..log.tail_state() });
        self.job = Some(Job::Repairing { ticket, is_committing: true });
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.job.is_none() && !self.has_unsent && self.storing.is_empty() && self.value_copy.is_none()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let of_job = match &self.job {
            Some(Job::Awaiting(_, logs)) => logs.next_deadline(),
            Some(Job::SettingAside(job)) => job.next_deadline(),
            Some(Job::Sending(job)) => job.next_deadline(),
            Some(Job::Listing(_) | Job::Repairing { .. }) | None => None,
        };
        let of_values = self.value_copy.as_ref().and_then(|copy| copy.next_deadline());
        [of_job, of_values, self.paused_until, self.publisher.next_deadline()].into_iter().fold(None, earliest)
    }

    // ---- after every input ----

    /// # Errors
    /// The reason why the caller must abort the topic.
    pub(crate) fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) -> Result<Demand, String> {
        let has_paused = self.paused_until.take_if(|until| *until <= env.now.mono).is_some();
        if has_paused && matches!(self.job, Some(Job::Repairing { .. })) {
            self.end_repair(&mut path.log, env);
        }
        let has_values = self.advance_value_copy(path, env);
        if has_values {
            return Ok(Demand::Close);
        }
        loop {
            let demand = self.advance_job(path, env);
            match self.publisher.advance(path, env)? {
                Some((Sender::Local, response)) => self.handle_response(response),
                Some((Sender::Region(to, link), response)) => {
                    send(env.out, &to, RegionFrame::AckSyncReply { link, payload: response.encode() });
                    return Ok(demand);
                }
                None => return Ok(demand),
            }
        }
    }

    /// True once the log has the primary's compacted log.
    fn advance_value_copy(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) -> bool {
        let Some(mut copy) = self.value_copy.take() else { return false };
        match copy.advance(path, env) {
            Step::Done => return true,
            Step::Continues => self.value_copy = Some(copy),
            Step::Failed(reason) => {
                env.out.alarm(format!("the compacted log of {} cannot be stored now: {reason}", path.log.name()));
                copy.abandon(&mut path.log, env);
                self.paused_until = Some(env.now.mono + RETRY_INTERVAL);
            }
        }
        false
    }

    fn advance_job(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) -> Demand {
        loop {
            let step = match &mut self.job {
                None if self.has_unsent && self.paused_until.is_none() => {
                    self.job = Some(Job::Sending(Box::new(Sending::new(None, &path.log))));
                    continue;
                }
                None | Some(Job::Repairing { .. }) => return Demand::Nothing,
                Some(Job::Listing(plan)) => {
                    return Demand::ListLate(plan.failover, plan.cut.unwrap_or(Position::LATEST));
                }
                Some(Job::Awaiting(plan, logs)) if logs.is_done() => {
                    self.job = Some(Job::SettingAside(Box::new(SetAside::new(*plan, &path.log))));
                    continue;
                }
                Some(Job::Awaiting(_, logs)) => {
                    logs.ask_if_due(path.log.name(), env);
                    return Demand::Nothing;
                }
                Some(Job::SettingAside(job)) => job.advance(&mut path.log, env),
                Some(Job::Sending(job)) => job.advance(path, &mut self.publisher, env),
            };

            let log = &mut path.log;
            match step {
                Step::Continues => return Demand::Nothing,
                Step::Failed(reason) => {
                    env.out
                        .alarm(format!("the late messages of {} cannot be stored or read now: {reason}", log.name()));
                    self.stop_job(&reason, log, env);
                    self.paused_until = Some(env.now.mono + RETRY_INTERVAL);
                }
                Step::Done => {
                    if let Some(Job::SettingAside(job)) = self.job.take() {
                        self.scanned = job.plan().failover;
                    }
                    let state = log.tail_state();
                    self.has_unsent = state.has_unsent && state.cut.is_none();
                    if let Some(cut) = state.cut {
                        log.cut_at_close(cut.last);
                        return Demand::Close;
                    }
                }
            }
        }
    }
}
