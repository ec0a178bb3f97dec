//! Uploads the ledgers that this node's logs offload, and verifies them before their replicas are deleted.
//!
//! **Invariants**
//! - I1  every request gets one response, unless a later request for the same ledger has replaced it.
//! - I2  at most [`UPLOADS_MAX`] uploads run, each with two parts in memory at most.
//! - I3  after a failed write, a bucket gets no other upload until its backoff is over.
//!
//! **Out of scope**  The order of uploads (`queue`), one upload (`upload`), deleting objects (`collector`).
//!
//! **Tests**  `uploader/tests.rs`.

mod commit;
mod env;
mod queue;
mod source;
#[cfg(test)]
mod tests;
mod upload;
mod verification;

pub use env::UploaderEffect;
pub use queue::PART_BYTES;

use crate::call::Event;
pub use base::storage_stats::UploaderStats;
use base::{Backoff, Effects, LedgerId, Mono, NodeId, Now, OwnerId, RequestId, earliest};
use env::{Env, Ids, Outcome, Task};
use meta_api::MetaResponse;
use offload::{Job, OffloadResult, StoreError, StoreResult, Upload};
use queue::Queue;
use std::collections::{BTreeMap, VecDeque};
use upload::RunningUpload;
use verification::Verification;
use wire::bookie::BookieResponse;

const UPLOADS_MAX: usize = 3;
const VERIFICATIONS_MAX: usize = 2;
const BUCKET_RETRY: Backoff = Backoff::from_millis(1_000, 30_000);

#[derive(Debug)]
struct FailingBucket {
    until: Mono,
    failures: u32,
    error: StoreError,
}

/// The uploads and verifications of one node.
#[derive(Debug)]
pub struct Uploader {
    ids: Ids,
    /// Node and incarnation, which make an upload's id unique.
    process: String,
    started: u64,
    /// The request to respond to, for each ledger that has a task.
    waiting: BTreeMap<LedgerId, RequestId>,
    queue: Queue,
    uploads: Vec<RunningUpload>,
    unverified: VecDeque<Job>,
    verifications: Vec<Verification>,
    backoffs: BTreeMap<String, FailingBucket>,
    stats: UploaderStats,
}

type Fx = Effects<UploaderEffect>;

impl Uploader {
    pub fn new(owner: OwnerId, node: NodeId, incarnation: u64) -> Self {
        Self {
            ids: Ids::new(owner, node),
            process: format!("{}-{incarnation}", node.0),
            started: 0,
            waiting: BTreeMap::new(),
            queue: Queue::default(),
            uploads: Vec::new(),
            unverified: VecDeque::new(),
            verifications: Vec::new(),
            backoffs: BTreeMap::new(),
            stats: UploaderStats::default(),
        }
    }

    /// Handles [`offload::OffloadRequest::Upload`].
    pub fn upload(&mut self, now: Now, id: RequestId, job: Job, fx: &mut Fx) {
        if self.waiting.insert(job.description.ledger, id).is_none() {
            self.queue.push(now.mono, Task::new(job));
        }
        self.start_due(now, fx);
    }

    /// Handles [`offload::OffloadRequest::Verify`].
    pub fn verify(&mut self, now: Now, id: RequestId, job: Job, fx: &mut Fx) {
        if self.waiting.insert(job.description.ledger, id).is_none() {
            self.unverified.push_back(job);
        }
        self.start_due(now, fx);
    }

    pub fn handle_meta(&mut self, now: Now, id: RequestId, response: MetaResponse, fx: &mut Fx) {
        self.handle(now, Event::Meta(id, response), fx);
    }

    pub fn handle_bookie(&mut self, now: Now, from: NodeId, response: BookieResponse, fx: &mut Fx) {
        self.handle(now, Event::Bookie(from, response), fx);
    }

    pub fn handle_store(&mut self, now: Now, id: RequestId, result: StoreResult, fx: &mut Fx) {
        self.handle(now, Event::Store(id, result), fx);
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let uploads = self.uploads.iter().filter_map(RunningUpload::next_deadline);
        let running = uploads.chain(self.verifications.iter().filter_map(Verification::next_deadline)).min();
        earliest(running, self.queue.next_deadline().filter(|_| self.uploads.len() < UPLOADS_MAX))
    }

    pub fn on_deadline(&mut self, now: Now, fx: &mut Fx) {
        self.handle(now, Event::Deadline, fx);
    }

    pub fn stats(&self) -> UploaderStats {
        UploaderStats { waiting_ledgers: self.waiting.len() as u64, ..self.stats }
    }

    /// Offers an event to the few running procedures; each ignores what it did not request.
    fn handle(&mut self, now: Now, event: Event, fx: &mut Fx) {
        let mut env = Env { now, ids: &mut self.ids, fx, outcomes: Vec::new() };
        self.uploads.retain_mut(|upload| upload.handle(&event, &mut env));
        self.verifications.retain_mut(|verification| verification.handle(&event, &mut env));
        for outcome in env.outcomes {
            self.handle_outcome(now, outcome, fx);
        }
        self.start_due(now, fx);
    }

    fn handle_outcome(&mut self, now: Now, outcome: Outcome, fx: &mut Fx) {
        match outcome {
            Outcome::Done(ledger, result) => self.respond(ledger, result, fx),
            Outcome::Committed { bucket, ledgers, bytes } => {
                self.backoffs.remove(&bucket);
                self.stats.uploaded_ledgers += ledgers;
                self.stats.uploaded_bytes += bytes;
            }
            Outcome::Again(task) => self.queue.push(now.mono, task),
            Outcome::Damaged(task, problem) => {
                self.stats.damaged_ledgers += 1;
                let ledger = task.job.description.ledger;
                let text = format!("ledger {ledger} is uploaded again from its bookies, so nothing is lost: {problem}");
                fx.push(UploaderEffect::Alarm { text });
                self.queue.push(now.mono, task);
            }
            Outcome::WriteFailed { bucket, .. } if self.backoffs.get(&bucket).is_some_and(|b| now.mono < b.until) => (),
            Outcome::WriteFailed { bucket, error } => {
                let text = format!("offloading fails, and the ledgers stay on the bookies: {error}");
                fx.push(UploaderEffect::Alarm { text });
                let mut failures = self.backoffs.get(&bucket).map_or(0, |last| last.failures);
                let until = now.mono + BUCKET_RETRY.record_failure(&mut failures);
                self.backoffs.insert(bucket, FailingBucket { until, failures, error });
            }
        }
    }

    fn respond(&mut self, ledger: LedgerId, result: OffloadResult, fx: &mut Fx) {
        self.stats.failed_ledgers += u64::from(result.is_err());
        self.stats.verified_ledgers += u64::from(matches!(result, Ok(offload::OffloadResponse::Verified { .. })));
        if let Some(id) = self.waiting.remove(&ledger) {
            fx.push(UploaderEffect::Respond { id, result }); // I1
        }
    }

    fn start_due(&mut self, now: Now, fx: &mut Fx) {
        // I2
        while self.uploads.len() < UPLOADS_MAX
            && let Some((destination, tasks)) = self.queue.pop(now.mono)
        {
            if let Some(backoff) = self.backoffs.get(&destination.bucket).filter(|backoff| now.mono < backoff.until) {
                let error = backoff.error.clone(); // I3
                tasks.iter().for_each(|task| self.respond(task.job.description.ledger, Err(error.clone()), fx));
                continue;
            }
            self.started += 1;
            let name = format!("{}{:013}-{}-{}", destination.directory, now.wall_ms, self.process, self.started);
            let upload = Upload { bucket: destination.bucket.clone(), name, parts: 0 };
            let mut env = Env { now, ids: &mut self.ids, fx, outcomes: Vec::new() };
            self.uploads.push(RunningUpload::start(upload, tasks, &mut env));
        }
        while self.verifications.len() < VERIFICATIONS_MAX
            && let Some(job) = self.unverified.pop_front()
        {
            let mut env = Env { now, ids: &mut self.ids, fx, outcomes: Vec::new() };
            self.verifications.push(Verification::start(job, &mut env));
        }
    }
}
