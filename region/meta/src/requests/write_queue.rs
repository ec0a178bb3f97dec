//! Write batching: concurrent writes become one Raft entry.
//!
//! Writes queue here while an entry is being made durable; then they all form the next entry or, if another node leads, one
//! message to it. So the disk sets the batch size, and a lone write is not delayed.
//!
//! **Invariants**
//! - I1  a node's writes, except leader-only ones, are proposed in submission order; each gets its own response.
//! - I2  each of the two queues (own writes; forwarded and leader-only writes) is bounded by [`PENDING_MAX`] writes and
//!   [`PENDING_KIB_MAX`] KiB; further callers wait to enqueue.
//! - I3  nothing is proposed that the log has no space for: leadership is transferred (`leadership_transfer`) or the write is
//!   rejected, and the process keeps running.
//! - I4  a write is retried only while it is certainly in no log: no write is ever proposed twice.
//! - I5  a forwarded write is never forwarded again: only its sender knows whether it may be retried. Nor is a leader-only write,
//!   which is void under another leader. Neither waits for another node's response: during a leader change, two nodes that
//!   forward to each other would deadlock.
//!
//! **Out of scope**  Applying (`applied`), durability (`wal`), snapshots (`compaction`), finding the leader (`leader_tracker`).
//!
//! **Tests**  `write_queue/tests.rs` for the full disk, `tests/store.rs` for ordering and batching, `tests/forwarding.rs` for I4.

use crate::election::leader_tracker::{LEADER_WAIT_MAX, LeaderAt, LeaderTracker};
use crate::election::leadership_transfer::LeadershipTransfer;
use crate::error::MetaFatal;
use crate::fatal::FatalSwitch;
use crate::network::messages::{PeerRequest, PeerResponse, WriteOutcome};
use crate::raft_types::{ENTRY_OVERHEAD, Raft, WriteBatch};
use crate::requests::admission::AdmissionControl;
use crate::storage::compaction::Compaction;
use base::NodeId;
use meta_api::{MetaRequest, MetaResponse};
use openraft::error::{ClientWriteError, RaftError};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::Instant;

/// Maximum queued writes.
const PENDING_MAX: usize = 16384;
/// Maximum KiB of queued writes; the largest legal write takes half of it.
const PENDING_KIB_MAX: u32 = 32 << 10;
/// Maximum writes per entry: half the queue, so that the next batch fills while this one is in flight.
const BATCH_WRITES_MAX: usize = PENDING_MAX / 2;
/// An entry is closed when it has this many bytes.
const BATCH_BYTES_MAX: u64 = 4 << 20;
/// How long a proposed write waits for a quorum. A sole voter never waits; several may be partitioned.
const QUORUM_WAIT_MAX: Duration = Duration::from_secs(5);

/// Submits writes to the queue.
#[derive(Clone, Debug)]
pub(crate) struct WriteSender {
    own: BoundedSender,
    /// Forwarded and leader-only writes, which are proposed here or not at all.
    local: BoundedSender,
}

/// The sending side of one queue, bounded by count and bytes.
#[derive(Clone, Debug)]
struct BoundedSender {
    queue: mpsc::Sender<PendingWrite>,
    space: Arc<Semaphore>,
}

#[derive(Debug)]
struct PendingWrite {
    request: MetaRequest,
    bytes: u64,
    waiter: Waiter,
    _space: OwnedSemaphorePermit,
}

/// The caller waiting for a write's outcome.
#[derive(Debug)]
struct Waiter {
    outcome: oneshot::Sender<WriteOutcome>,
    /// The write is proposed here or not at all (I5).
    local_only: bool,
    since: Instant,
}

/// A batch of writes and their waiters.
struct Batch {
    requests: Vec<MetaRequest>,
    waiters: Vec<Waiter>,
}

/// Write queue counters.
#[derive(Debug, Default)]
pub(crate) struct WriteCounters {
    pub(crate) writes: AtomicU64,
    pub(crate) batches: AtomicU64,
}

/// Takes writes off the queues, one entry of each at a time.
pub(crate) struct WriteQueue {
    own: mpsc::Receiver<PendingWrite>,
    local: mpsc::Receiver<PendingWrite>,
    parts: WriteQueueParts,
}

/// The dependencies of [`WriteQueue`].
pub(crate) struct WriteQueueParts {
    pub(crate) raft: Raft,
    pub(crate) leader_tracker: LeaderTracker,
    pub(crate) transfer: Arc<LeadershipTransfer>,
    pub(crate) compaction: Arc<Compaction>,
    pub(crate) counters: Arc<WriteCounters>,
    pub(crate) admission: AdmissionControl,
    pub(crate) fatal: FatalSwitch,
}

impl WriteSender {
    /// Queues a write and waits for its response.
    pub(crate) async fn write(&self, request: MetaRequest) -> MetaResponse {
        let Some(outcome) = self.own.queue(request, false).await else {
            return unavailable("nothing was written: the metadata store has stopped");
        };
        match outcome.await {
            Ok(WriteOutcome::Completed(response)) => response,
            Ok(WriteOutcome::NotProposed) => unavailable("nothing was written: no leader took it"),
            Err(_) => stopped(),
        }
    }

    /// Queues a write that is proposed here or not at all, and waits for its response.
    pub(crate) async fn write_as_leader(&self, request: MetaRequest) -> MetaResponse {
        let outcome = self.local.queue(request, true).await;
        let outcome = match outcome {
            Some(outcome) => outcome.await.unwrap_or_else(|_| WriteOutcome::Completed(stopped())),
            None => WriteOutcome::NotProposed,
        };
        match outcome {
            WriteOutcome::Completed(response) => response,
            WriteOutcome::NotProposed => unavailable("nothing was written: this node does not lead the metadata"),
        }
    }

    /// Queues the writes of another node, if this one leads, and waits for all outcomes.
    pub(crate) async fn write_for_peer(&self, requests: Vec<MetaRequest>) -> Vec<WriteOutcome> {
        let mut queued = Vec::with_capacity(requests.len());
        for request in requests {
            queued.push(self.local.queue(request, true).await);
        }
        let mut outcomes = Vec::with_capacity(queued.len());
        for outcome in queued {
            outcomes.push(match outcome {
                // The store stopped before the write was taken off the queue, or while it was proposed.
                Some(outcome) => outcome.await.unwrap_or_else(|_| WriteOutcome::Completed(stopped())),
                None => WriteOutcome::NotProposed,
            });
        }
        outcomes
    }
}

impl BoundedSender {
    fn new() -> (Self, mpsc::Receiver<PendingWrite>) {
        let (queue, received) = mpsc::channel(PENDING_MAX); // I2
        let space = Arc::new(Semaphore::new(usize::try_from(PENDING_KIB_MAX).unwrap_or(usize::MAX)));
        (Self { queue, space }, received)
    }

    /// `None` when the store has stopped.
    async fn queue(&self, request: MetaRequest, local_only: bool) -> Option<oneshot::Receiver<WriteOutcome>> {
        let bytes = u64::try_from(request.encoded_len()).unwrap_or(u64::MAX);
        let kib = u32::try_from(bytes.div_ceil(1 << 10)).unwrap_or(u32::MAX).clamp(1, PENDING_KIB_MAX);
        let space = Arc::clone(&self.space).acquire_many_owned(kib).await.ok()?;
        let (outcome, received) = oneshot::channel();
        let waiter = Waiter { outcome, local_only, since: Instant::now() };
        self.queue.send(PendingWrite { request, bytes, waiter, _space: space }).await.ok()?;
        Some(received)
    }
}

impl WriteQueue {
    pub(crate) fn new(parts: WriteQueueParts) -> (WriteSender, Self) {
        let (own_sender, own) = BoundedSender::new();
        let (local_sender, local) = BoundedSender::new();
        (WriteSender { own: own_sender, local: local_sender }, Self { own, local, parts })
    }

    /// Runs until every sender is dropped or Raft has stopped.
    pub(crate) async fn run(self) {
        let Self { own, local, parts } = self;
        tokio::select! {
            () = parts.run(own) => (),
            () = parts.run(local) => (), // I5
        }
    }
}

impl WriteQueueParts {
    async fn run(&self, mut queue: mpsc::Receiver<PendingWrite>) {
        while let Some(first) = queue.recv().await {
            let batch = Batch::take(first, &mut queue);
            if let Err(stopped) = self.serve(batch).await {
                self.fatal.trip(stopped);
                return;
            }
            self.compaction.snapshot_if_due().await;
        }
    }

    /// Proposes or forwards the batch until every write in it has an outcome.
    async fn serve(&self, mut batch: Batch) -> Result<(), MetaFatal> {
        loop {
            batch = match self.leader_tracker.leader() {
                _ if self.leader_tracker.removal_reason().is_some() => batch,
                LeaderAt::Local => self.propose(batch).await?,
                LeaderAt::Peer(leader) => self.forward(leader, batch.forwardable()).await,
                LeaderAt::Unknown => batch,
            };
            batch = batch.without_expired(self.leader_tracker.removal_reason());
            if batch.waiters.is_empty() {
                return Ok(());
            }
            self.leader_tracker.wait_for_change().await;
        }
    }

    /// Proposes the batch as one entry; returns the writes that were certainly not proposed (I4).
    async fn propose(&self, batch: Batch) -> Result<Batch, MetaFatal> {
        let plan = self.admission.plan(&batch.requests).await;
        let Batch { mut requests, waiters } = batch.without_rejected(plan.rejections);
        if waiters.is_empty() {
            return Ok(Batch::empty());
        }
        let bytes: u64 = requests.iter().map(|request| len_u64(request.encoded_len()) + 4).sum();
        if !self.transfer.space().ensure(bytes + ENTRY_OVERHEAD).await {
            // I3
            if self.transfer.resign().await {
                return Ok(Batch { requests, waiters });
            }
            fail_all(waiters, "the disk is full: nothing was written, free some space");
            return Ok(Batch::empty());
        }
        let Some(_lead) = self.transfer.hold_leadership().await else { return Ok(Batch { requests, waiters }) };
        self.counters.batches.fetch_add(1, Ordering::Relaxed);
        self.counters.writes.fetch_add(len_u64(waiters.len()), Ordering::Relaxed);
        let markers = usize::from(plan.needs_marker);
        requests.splice(..0, plan.needs_marker.then(MetaRequest::admitted_marker));
        let entry = WriteBatch::new(requests);
        let proposed = self.raft.client_write(entry.clone());
        match tokio::time::timeout(QUORUM_WAIT_MAX, proposed).await {
            // An entry has no responses if it was fetched from the next leader (`apply_ahead`).
            Ok(Ok(response)) if !response.data.0.is_empty() => {
                complete_each(waiters, response.data.0.into_iter().skip(markers).map(WriteOutcome::Completed));
                Ok(Batch::empty())
            }
            Ok(Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_)))) if !entry.is_logged() => {
                Ok(Batch { requests: entry.into_requests().split_off(markers), waiters })
            }
            Ok(Ok(_) | Err(RaftError::APIError(_))) => {
                fail_all(waiters, "the outcome is unknown: this node lost its leadership while it wrote");
                Ok(Batch::empty())
            }
            Ok(Err(RaftError::Fatal(error))) => Err(MetaFatal::Raft { reason: error.to_string() }),
            Err(_elapsed) => {
                fail_all(waiters, "the outcome is unknown: no quorum of the metadata voters answered in time");
                Ok(Batch::empty())
            }
        }
    }

    /// Forwards the batch to the leader once; returns the writes that were certainly not proposed (I4).
    async fn forward(&self, leader: NodeId, batch: Batch) -> Batch {
        let Batch { requests, waiters } = batch;
        if waiters.is_empty() {
            return Batch::empty();
        }
        let sent = WriteBatch::new(requests);
        match self.leader_tracker.call(leader, PeerRequest::Write(sent.clone())).await {
            Ok(PeerResponse::Write(outcomes)) if outcomes.len() == waiters.len() => {
                let outcomes = outcomes.into_iter().zip(sent.into_requests()).zip(waiters);
                let mut rest = Batch::empty();
                for ((outcome, request), waiter) in outcomes {
                    match outcome {
                        WriteOutcome::Completed(_) => drop(waiter.outcome.send(outcome)),
                        WriteOutcome::NotProposed => rest.put(request, waiter),
                    }
                }
                rest
            }
            Err(error) if !error.sent => Batch { requests: sent.into_requests(), waiters },
            Ok(_) => {
                fail_all(waiters, &format!("the outcome is unknown: node {leader} sent an unexpected response"));
                Batch::empty()
            }
            Err(error) => {
                fail_all(waiters, &format!("the outcome is unknown: {error}"));
                Batch::empty()
            }
        }
    }
}

impl Batch {
    /// Batches the first write with those queued after it, in order (I1).
    fn take(first: PendingWrite, queue: &mut mpsc::Receiver<PendingWrite>) -> Self {
        let mut bytes = first.bytes;
        let mut batch = Self::empty();
        batch.push(first);
        while batch.requests.len() < BATCH_WRITES_MAX && bytes < BATCH_BYTES_MAX {
            let Ok(next) = queue.try_recv() else { break };
            bytes += next.bytes;
            batch.push(next);
        }
        batch
    }

    fn empty() -> Self {
        Self { requests: Vec::new(), waiters: Vec::new() }
    }

    /// Releases the write's queue permit: the batch's own bound applies from here.
    fn push(&mut self, write: PendingWrite) {
        self.put(write.request, write.waiter);
    }

    fn put(&mut self, request: MetaRequest, waiter: Waiter) {
        self.requests.push(request);
        self.waiters.push(waiter);
    }

    /// Completes local-only writes as not proposed, and returns the rest (I5).
    fn forwardable(self) -> Self {
        self.without(|waiter| if waiter.local_only { Some(WriteOutcome::NotProposed) } else { None })
    }

    /// Fails the writes that should no longer wait for a leader, and returns the rest.
    fn without_expired(self, removal: Option<String>) -> Self {
        self.without(|waiter| match &removal {
            _ if waiter.local_only => Some(WriteOutcome::NotProposed),
            Some(reason) => Some(WriteOutcome::Completed(unavailable(&format!("nothing was written: {reason}")))),
            None if waiter.since.elapsed() < LEADER_WAIT_MAX => None,
            None => {
                Some(WriteOutcome::Completed(unavailable("nothing was written: the metadata voters have no leader")))
            }
        })
    }

    /// Fails the writes that admission control rejected, and returns the rest.
    fn without_rejected(self, mut rejections: BTreeMap<usize, String>) -> Self {
        if rejections.is_empty() {
            return self;
        }
        let mut reasons = (0..).map(|index| rejections.remove(&index));
        self.without(|_| {
            reasons.next().flatten().map(|reason| WriteOutcome::Completed(MetaResponse::Refused { reason }))
        })
    }

    fn without(self, mut outcome: impl FnMut(&Waiter) -> Option<WriteOutcome>) -> Self {
        let mut rest = Self::empty();
        for (request, waiter) in self.requests.into_iter().zip(self.waiters) {
            match outcome(&waiter) {
                // The caller may have stopped waiting.
                Some(outcome) => drop(waiter.outcome.send(outcome)),
                None => rest.put(request, waiter),
            }
        }
        rest
    }
}

fn complete_each(waiters: Vec<Waiter>, outcomes: impl ExactSizeIterator<Item = WriteOutcome>) {
    assert!(outcomes.len() == waiters.len(), "WriteQueue I1: each write gets its own response");
    waiters.into_iter().zip(outcomes).for_each(|(waiter, outcome)| drop(waiter.outcome.send(outcome)));
}

fn fail_all(waiters: Vec<Waiter>, reason: &str) {
    for waiter in waiters {
        let _ = waiter.outcome.send(WriteOutcome::Completed(unavailable(reason)));
    }
}

fn unavailable(reason: &str) -> MetaResponse {
    MetaResponse::Unavailable { reason: reason.to_owned() }
}

fn stopped() -> MetaResponse {
    unavailable("the outcome is unknown: the metadata store has stopped")
}

fn len_u64(len: usize) -> u64 {
    u64::try_from(len).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
