//! The repair worker of one node: runs the jobs that the leader assigns to it.
//!
//! **States**  of a job: copying → waiting until the rate limit has covered its last batch → reported.
//!
//! **Invariants**
//! - I1  a job ends with its lease, or when another leader assigns a job. Stopping is safe at any point (`LedgerRepair` I4).

use super::protocol::{Job, JobId, LEASE, Message, Outbox};
use super::rate::AdaptiveRate;
use super::task::{LedgerTask, TaskOutcome};
use super::{AuditStats, AuditorEffect, MACHINES_MAX};
use crate::View;
use base::{Effects, Mono, Now, OwnerId, RequestId};
use ledger::{RepairOptions, RequestIds, VersionedMetadata};

#[derive(Debug)]
struct RunningJob {
    id: JobId,
    task: LedgerTask,
    outcome: Option<TaskOutcome>,
    lease_end: Mono,
    /// The rate that the leader has set, if any.
    bytes_per_s: Option<u64>,
}

#[derive(Debug)]
pub(super) struct Worker {
    owner: OwnerId,
    pub(super) options: RepairOptions,
    jobs: Vec<RunningJob>,
    rate: AdaptiveRate,
    machine_seq: u32,
    /// Entries and bytes copied since the process started.
    copied: (u64, u64),
}

impl Worker {
    pub(super) fn new(owner: OwnerId, options: RepairOptions) -> Self {
        Self { owner, options, jobs: Vec::new(), rate: AdaptiveRate::new(), machine_seq: 0, copied: (0, 0) }
    }

    pub(super) fn start(
        &mut self,
        now: Now,
        id: JobId,
        job: Job,
        bytes_per_s: Option<u64>,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        self.jobs.retain(|other| other.id.leader == id.leader && other.task.ledger != job.ledger); // I1
        self.machine_seq = self.machine_seq % MACHINES_MAX + 1;
        let ids = RequestIds::new(self.owner, MACHINES_MAX + self.machine_seq);
        let work = job.repair_work(view);
        let subject =
            (job.ledger.key(), job.ledger, VersionedMetadata { metadata: job.metadata, version: job.version });
        let (task, outcome) = LedgerTask::repair(ids, subject, work, self.options, now, fx);
        self.jobs.push(RunningJob { id, task, outcome, lease_end: now.mono + LEASE, bytes_per_s });
    }

    /// Extends a job's lease, and returns the response.
    pub(super) fn renew(&mut self, now: Mono, id: JobId, bytes_per_s: Option<u64>) -> Message {
        let Some(job) = self.jobs.iter_mut().find(|job| job.id == id) else {
            return Message::Ended { id, outcome: TaskOutcome::Failed(None) };
        };
        job.lease_end = now + LEASE;
        job.bytes_per_s = bytes_per_s;
        Message::Running { id }
    }

    pub(super) fn abandon_jobs(&mut self) {
        self.jobs.clear();
    }

    pub(super) fn owns(&self, id: RequestId) -> bool {
        self.jobs.iter().any(|job| job.task.owns(id))
    }

    /// Lets `handle` pass a response to the task that sent request `id`.
    pub(super) fn handle_response(
        &mut self,
        now: Mono,
        id: RequestId,
        handle: impl FnOnce(&mut LedgerTask) -> Option<TaskOutcome>,
    ) {
        let share = self.share();
        let Some(job) = self.jobs.iter_mut().find(|job| job.task.owns(id) && job.outcome.is_none()) else { return };
        if let Some(throttle) = job.task.throttle() {
            throttle.set_rate(job.bytes_per_s.unwrap_or(share));
        }
        let before = job.task.copied();
        job.outcome = handle(&mut job.task);
        let after = job.task.copied();
        self.copied = (self.copied.0 + after.0 - before.0, self.copied.1 + after.1 - before.1);
        if let Some((bytes, took)) = job.task.throttle().and_then(|throttle| throttle.take_completed_batch()) {
            self.rate.record_batch(now, bytes, took);
        }
    }

    /// One job's part of the adaptive rate.
    fn share(&self) -> u64 {
        self.rate.bytes_per_s() / self.jobs.len().max(1) as u64
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let step =
            |job: &RunningJob| job.outcome.map(|_| job.task.throttled_until()).or_else(|| job.task.next_deadline());
        self.jobs.iter().flat_map(|job| [step(job), Some(job.lease_end)]).flatten().min()
    }

    pub(super) fn on_deadline(&mut self, now: Now, out: &mut Outbox, fx: &mut Effects<AuditorEffect>) {
        self.jobs.retain(|job| now.mono < job.lease_end); // I1
        self.jobs.retain_mut(|job| {
            if job.outcome.is_none() && job.task.next_deadline().is_some_and(|at| at <= now.mono) {
                job.outcome = job.task.on_deadline(now, fx);
            }
            let ended = job.outcome.filter(|_| job.task.throttled_until() <= now.mono);
            out.extend(ended.map(|outcome| (job.id.leader, Message::Ended { id: job.id, outcome })));
            ended.is_none()
        });
    }

    /// Adds the worker's fields to the leader's.
    pub(super) fn stats(&self, leader: AuditStats) -> AuditStats {
        let share = self.share();
        AuditStats {
            repaired_entries_total: self.copied.0,
            repaired_bytes_total: self.copied.1,
            repairs_running: self.jobs.len() as u64,
            repair_bytes_per_s_max: self
                .jobs
                .iter()
                .map(|job| job.bytes_per_s.unwrap_or(share))
                .fold(0, u64::saturating_add),
            ..leader
        }
    }
}
