//! Linearizable reads with batched ReadIndex.
//!
//! The leader confirms its leadership with one heartbeat round to a quorum, and its log gives the read index. Another node
//! requests that index from the leader, waits until it has applied that far, and reads its own state. Reads that arrive while a
//! ReadIndex is in flight share the next one.
//!
//! **Invariants**
//! - I1  the ReadIndex that serves a read started after the read was submitted.
//! - I2  a peer's read never waits for a response from another node: during a leader change, two nodes that query each other
//!   would deadlock.
//! - I3  a read index is not below the last entry at startup. A restarted leader resumes its term, and its stored commit index
//!   can lack writes that it has acknowledged.
//!
//! **Out of scope**  A sole voter, which needs no ReadIndex (`applied`).
//!
//! **Tests**  `tests/voters.rs`.

use crate::apply_ahead::ApplyAhead;
use crate::election::leader_tracker::{LEADER_WAIT_MAX, LeaderAt, LeaderTracker};
use crate::election::leadership_transfer::LeadershipTransfer;
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::raft_types::{LogId, Raft};
use openraft::error::RaftError;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// Queue capacity; further readers wait to enqueue.
const PENDING_MAX: usize = 4096;
/// How long a read waits for this node to apply up to the read index.
const APPLY_WAIT_MAX: Duration = LEADER_WAIT_MAX;

/// Submits reads to the queue.
#[derive(Clone)]
pub(crate) struct ReadSender {
    own: mpsc::Sender<PendingRead>,
    peers: mpsc::Sender<PendingRead>,
    indexer: Arc<ReadIndexer>,
}

#[derive(Debug)]
struct PendingRead {
    reply: oneshot::Sender<ReadIndexResult>,
    is_peer: bool,
    since: Instant,
}

/// The read index, or why it is unavailable.
type ReadIndexResult = Result<Option<LogId>, ReadIndexError>;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReadIndexError {
    #[error("the metadata voters have no leader")]
    NotLeader,
    #[error("this node's metadata log has no space for the leader's entries: free some space on its disk")]
    Behind,
    #[error("{0}")]
    Unavailable(String),
}

/// Runs ReadIndex for all pending reads: one at a time for local reads, and one for those of peers.
pub(crate) struct ReadQueue {
    own: mpsc::Receiver<PendingRead>,
    peers: mpsc::Receiver<PendingRead>,
    indexer: Arc<ReadIndexer>,
}

struct ReadIndexer {
    raft: Raft,
    leader_tracker: LeaderTracker,
    transfer: Arc<LeadershipTransfer>,
    apply_ahead: Arc<ApplyAhead>,
    last_at_start: Option<LogId>,
}

impl ReadSender {
    /// Waits until the applied state contains every write that any node acknowledged before the call.
    ///
    /// # Errors
    /// [`ReadIndexError`].
    pub(crate) async fn ensure_current(&self) -> Result<(), ReadIndexError> {
        Self::queue(&self.own, false).await.map(|_| ())
    }

    /// Like `ensure_current`, on the leader for a forwarded read; never forwards again.
    ///
    /// # Errors
    /// [`ReadIndexError`].
    pub(crate) async fn current_for_peer(&self) -> Result<(), ReadIndexError> {
        let read_index = self.read_index().await?;
        self.indexer.wait_for(read_index).await.map(|_| ())
    }

    /// The read index for a peer's read.
    ///
    /// # Errors
    /// [`ReadIndexError`].
    pub(crate) async fn read_index(&self) -> ReadIndexResult {
        Self::queue(&self.peers, true).await
    }

    async fn queue(queue: &mpsc::Sender<PendingRead>, is_peer: bool) -> ReadIndexResult {
        let stopped = || ReadIndexError::Unavailable("the metadata store has stopped".to_owned());
        let (reply, received) = oneshot::channel();
        let read = PendingRead { reply, is_peer, since: Instant::now() };
        queue.send(read).await.map_err(|_| stopped())?;
        received.await.unwrap_or_else(|_| Err(stopped()))
    }
}

impl ReadQueue {
    pub(crate) fn new(
        raft: Raft,
        leader_tracker: LeaderTracker,
        transfer: Arc<LeadershipTransfer>,
        apply_ahead: Arc<ApplyAhead>,
        last_at_start: Option<LogId>,
    ) -> (ReadSender, Self) {
        let (own_sender, own) = mpsc::channel(PENDING_MAX);
        let (peers_sender, peers) = mpsc::channel(PENDING_MAX);
        let indexer = Arc::new(ReadIndexer { raft, leader_tracker, transfer, apply_ahead, last_at_start });
        let sender = ReadSender { own: own_sender, peers: peers_sender, indexer: Arc::clone(&indexer) };
        (sender, Self { own, peers, indexer })
    }

    /// Runs until every sender is dropped.
    pub(crate) async fn run(self) {
        let Self { own, peers, indexer } = self;
        tokio::join!(indexer.run(own), indexer.run(peers)); // I2
    }
}

impl ReadIndexer {
    async fn run(&self, mut queue: mpsc::Receiver<PendingRead>) {
        let mut reads = Vec::new();
        while queue.recv_many(&mut reads, PENDING_MAX).await > 0 {
            // ReadQueue I1: reads that arrive from here on wait for the next ReadIndex.
            self.serve(std::mem::take(&mut reads)).await;
        }
    }

    async fn serve(&self, mut reads: Vec<PendingRead>) {
        while !reads.is_empty() {
            if let Some(reason) = self.leader_tracker.removal_reason() {
                complete_some(reads, |_| Some(Err(ReadIndexError::Unavailable(reason.clone()))));
                return;
            }
            let leader = self.leader_tracker.leader();
            if leader != LeaderAt::Local {
                reads = complete_some(reads, |read| read.is_peer.then_some(Err(ReadIndexError::NotLeader)));
            }
            let result = match leader {
                LeaderAt::Local => self.confirm_leadership().await,
                LeaderAt::Peer(leader) if !reads.is_empty() => self.fetch_read_index(leader).await,
                LeaderAt::Peer(_) | LeaderAt::Unknown => Err(ReadIndexError::NotLeader),
            };
            match result {
                Ok(read_index) => {
                    reads = complete_some(reads, |read| read.is_peer.then_some(Ok(read_index)));
                    let applied = if reads.is_empty() { Ok(read_index) } else { self.wait_for(read_index).await };
                    reads = complete_some(reads, |_| Some(applied.clone()));
                }
                Err(cause) => {
                    reads = Self::fail_expired(reads, &cause);
                    if !reads.is_empty() {
                        self.leader_tracker.wait_for_change().await;
                    }
                }
            }
        }
    }

    /// Confirms leadership with a quorum and returns the read index.
    async fn confirm_leadership(&self) -> ReadIndexResult {
        match self.raft.get_read_log_id().await {
            Ok((read_index, _applied)) => Ok(read_index.max(self.last_at_start)), // I3
            Err(RaftError::APIError(error)) => Err(ReadIndexError::Unavailable(error.to_string())),
            Err(RaftError::Fatal(error)) => Err(ReadIndexError::Unavailable(error.to_string())),
        }
    }

    async fn fetch_read_index(&self, leader: base::NodeId) -> ReadIndexResult {
        match self.leader_tracker.call(leader, PeerRequest::ReadIndex).await {
            Ok(PeerResponse::ReadIndex(read_index)) => Ok(read_index),
            Ok(PeerResponse::NotLeader) => Err(ReadIndexError::NotLeader),
            Ok(_) => Err(ReadIndexError::Unavailable(format!("node {leader} sent an unexpected response"))),
            Err(error) => Err(ReadIndexError::Unavailable(error.to_string())),
        }
    }

    /// Waits until the read index is applied, by Raft or, if the log is full, ahead of it.
    async fn wait_for(&self, read_index: Option<LogId>) -> ReadIndexResult {
        let index = read_index.map(|log_id| log_id.index);
        let wait = self.raft.wait(Some(APPLY_WAIT_MAX));
        let mut behind = self.transfer.is_behind();
        let ahead = async {
            let is_behind = behind.wait_for(|behind| *behind).await.is_ok();
            is_behind && self.apply_ahead.advance_to(index).await
        };
        tokio::select! {
            biased;
            waited = wait.applied_index_at_least(index, "a read is current") => {
                let lags = || format!("this node has not caught up with the leader within {APPLY_WAIT_MAX:?}");
                waited.map(|_| read_index).map_err(|_| ReadIndexError::Unavailable(lags()))
            }
            is_applied = ahead, if self.leader_tracker.leader() != LeaderAt::Local => {
                if is_applied { Ok(read_index) } else { Err(ReadIndexError::Behind) }
            }
        }
    }

    /// Fails the reads that have timed out, and those of peers, which retry themselves.
    fn fail_expired(reads: Vec<PendingRead>, reason: &ReadIndexError) -> Vec<PendingRead> {
        complete_some(reads, |read| {
            let is_over = read.is_peer || read.since.elapsed() >= LEADER_WAIT_MAX;
            is_over.then(|| Err(reason.clone()))
        })
    }
}

/// Completes the reads for which there is a result, and returns the rest.
fn complete_some(
    reads: Vec<PendingRead>,
    result_of: impl Fn(&PendingRead) -> Option<ReadIndexResult>,
) -> Vec<PendingRead> {
    let mut rest = Vec::new();
    for read in reads {
        match result_of(&read) {
            Some(result) => drop(read.reply.send(result)),
            None => rest.push(read),
        }
    }
    rest
}
