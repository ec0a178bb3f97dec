//! The leader's table of repair jobs: which worker runs which, and at what rate.
//!
//! A job goes to the node that receives the replicas, so that each entry crosses the network once. The leader's own worker runs
//! the jobs for nodes of older versions.
//!
//! **States**  of a job: waiting → running (renewed every second) → ended, or timed out.
//!
//! **Invariants**
//! - I1  a ledger has at most one running job, and a worker at most [`JOBS_PER_WORKER`].
//! - I2  the rates of the running jobs add up to at most the region's limit.
//! - I3  replacements start before refills, and each kind in the order of its arrival, as far as I1 allows.

use super::protocol::{Job, JobId, LEASE, Message, Outbox, WORKER_FORMAT};
use super::refill::RefillTarget;
use crate::View;
use base::{LedgerId, Mono, NodeId};
use ledger::{RepairWork, VACANT};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Enough to overlap the reads, transfers and writes of batches.
pub(super) const JOBS_PER_WORKER: usize = 4;
/// Waiting jobs of each kind: the look-ahead for finding work for idle workers.
const WAITING_MAX: usize = 128;
/// A rate limit is not divided into smaller parts, because each job may exceed its part by one batch.
const JOB_BYTES_PER_S_MIN: u64 = 16 << 20;
/// The most missing ranges in one message.
const RANGES_MAX: usize = 10_000;
const RENEW_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug)]
pub(super) struct Assignment {
    pub(super) ledger: LedgerId,
    /// `None` for a replacement.
    pub(super) refill: Option<RefillTarget>,
    worker: NodeId,
}

#[derive(Debug, Default)]
pub(super) struct Assignments {
    waiting: Vec<(Assignment, Box<Job>)>,
    /// With the time of the worker's last response.
    running: BTreeMap<JobId, (Assignment, Mono)>,
    renew_at: Mono,
    /// The rate that the running jobs were last given.
    job_rate: Option<u64>,
    seq: u64,
}

impl Assignments {
    pub(super) fn iter(&self) -> impl Iterator<Item = &Assignment> {
        self.waiting.iter().map(|(one, _)| one).chain(self.running.values().map(|(one, _)| one))
    }

    /// The ledgers in which bookies are being replaced.
    pub(super) fn replacements(&self) -> impl Iterator<Item = LedgerId> {
        self.iter().filter(|one| one.refill.is_none()).map(|one| one.ledger)
    }

    pub(super) fn accepts_replacement(&self) -> bool {
        self.waiting_replacements() < WAITING_MAX
    }

    pub(super) fn accepts_refill(&self) -> bool {
        self.waiting.len() - self.waiting_replacements() < WAITING_MAX
    }

    fn waiting_replacements(&self) -> usize {
        self.waiting.partition_point(|(one, _)| one.refill.is_none())
    }

    pub(super) fn push(&mut self, job: Job, refill: Option<RefillTarget>, view: &View) {
        let worker = preferred_worker(&job, view).unwrap_or_else(|| view.me());
        let index = if refill.is_some() { self.waiting.len() } else { self.waiting_replacements() }; // I3
        self.waiting.insert(index, (Assignment { ledger: job.ledger, refill, worker }, Box::new(job)));
    }

    /// Starts the jobs that have room, and renews the running ones when that is due or their rate changes.
    pub(super) fn dispatch(&mut self, now: Mono, limit: Option<u64>, view: &View, out: &mut Outbox) {
        if self.running.is_empty() {
            self.renew_at = now + RENEW_INTERVAL;
        }
        let starting = self.take_startable(limit, view);
        let bytes_per_s = limit.map(|limit| limit / (self.running.len() + starting.len()).max(1) as u64); // I2
        if std::mem::replace(&mut self.job_rate, bytes_per_s) != bytes_per_s || self.renew_at <= now {
            self.renew_at = now + RENEW_INTERVAL;
            out.extend(self.running.iter().map(|(&id, (one, _))| (one.worker, Message::Renew { id, bytes_per_s })));
        }
        for (one, job) in starting {
            self.seq += 1;
            let id = JobId { leader: view.me(), incarnation: view.incarnation(), seq: self.seq };
            let incarnation = worker_incarnation(one.worker, view).unwrap_or_default();
            self.running.insert(id, (one, now));
            out.push((one.worker, Message::Assign { id, incarnation, job, bytes_per_s }));
        }
    }

    fn take_startable(&mut self, limit: Option<u64>, view: &View) -> Vec<(Assignment, Box<Job>)> {
        let jobs_max = limit.map_or(u64::MAX, |limit| (limit / JOB_BYTES_PER_S_MIN).max(1));
        let mut ledgers: BTreeSet<LedgerId> = self.running.values().map(|(one, _)| one.ledger).collect();
        let mut jobs: BTreeMap<NodeId, usize> = BTreeMap::new();
        self.running.values().for_each(|(one, _)| *jobs.entry(one.worker).or_default() += 1);
        let starts = |(one, _): &mut (Assignment, Box<Job>)| {
            if worker_incarnation(one.worker, view).is_none() {
                one.worker = view.me();
            }
            let jobs = jobs.entry(one.worker).or_default();
            let has_room = *jobs < JOBS_PER_WORKER && (ledgers.len() as u64) < jobs_max;
            if !has_room || ledgers.contains(&one.ledger) {
                return false; // I1
            }
            ledgers.insert(one.ledger);
            *jobs += 1;
            true
        };
        self.waiting.extract_if(.., starts).collect()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.iter().next().map(|_| self.renew_at)
    }

    pub(super) fn record_response(&mut self, now: Mono, id: JobId) {
        self.running.entry(id).and_modify(|(_, responded)| *responded = now);
    }

    pub(super) fn end(&mut self, id: JobId) -> Option<Assignment> {
        self.running.remove(&id).map(|(one, _)| one)
    }

    /// Removes a job whose worker no longer responds.
    pub(super) fn pop_timed_out(&mut self, now: Mono) -> Option<Assignment> {
        let (&id, _) = self.running.iter().find(|(_, (_, responded))| *responded + 2 * LEASE <= now)?;
        self.end(id)
    }

    /// After a membership change: forgets the jobs of dead workers, and the waiting ones, whose plans are outdated.
    pub(super) fn retain_running_on(&mut self, alive: &BTreeSet<NodeId>) {
        self.waiting.clear();
        self.running.retain(|_, (one, _)| alive.contains(&one.worker));
    }
}

/// `None` if the node's version has no worker.
fn worker_incarnation(node: NodeId, view: &View) -> Option<u64> {
    if node == view.me() {
        return Some(view.incarnation());
    }
    view.node(node).filter(|record| record.newest_format >= Some(WORKER_FORMAT)).map(|record| record.incarnation)
}

/// The first bookie that the job writes to, if the job fits into a message.
fn preferred_worker(job: &Job, view: &View) -> Option<NodeId> {
    match job.repair_work(view) {
        RepairWork::Refill { bookie, missing, .. } => (missing.len() <= RANGES_MAX).then_some(bookie),
        RepairWork::Replace { lost, mut placement } => {
            let lost: Vec<NodeId> = lost.into_iter().collect();
            let ensembles = job.metadata.fragments.iter().map(|fragment| &fragment.bookies);
            let mut degraded =
                ensembles.filter(|bookies| bookies.iter().any(|node| *node == VACANT || lost.contains(node)));
            degraded.find_map(|bookies| placement.pick_replacement(bookies, &lost))
        }
    }
}
