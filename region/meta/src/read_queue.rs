//! Where concurrent reads share one proof that the applied state is current.
//!
//! **What**  The leader proves with one heartbeat to a quorum that it still leads, and its log says how far a read must
//! see. Another node asks the leader for that, waits until it has applied as much, and reads from its own state. Reads
//! that arrive while a proof is under way share the next one.
//!
//! **Invariants**
//! - I1  a proof that answers a read began after the read was asked.
//! - I2  no read of another node waits for an answer of another node: two that ask each other, as may be when the lead
//!   changes, would wait for each other.
//!
//! **Not here**  A node that decides alone needs no proof (`applied`) and does not come here.
//!
//! **Tests**  `tests/voters.rs`.

use crate::leader_tracker::{LEADER_WAIT_MAX, LeaderAt, LeaderTracker};
use crate::leadership_transfer::LeadershipTransfer;
use crate::peer_messages::{PeerRequest, PeerResponse};
use crate::raft_types::{LogId, Raft};
use openraft::error::RaftError;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// Reads that wait for their proof; more wait at the door.
const PENDING_MAX: usize = 4096;
/// How long a read waits until this node has applied what it must see.
const APPLY_WAIT_MAX: Duration = LEADER_WAIT_MAX;

/// The door for readers.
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

/// How far a read must see, or why that cannot be told.
type ReadIndexResult = Result<Option<LogId>, ReadIndexError>;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReadIndexError {
    #[error("the metadata voters have no leader")]
    NotLeader,
    #[error("this node's metadata log has no room for what the leader has: free some space on its disk")]
    Behind,
    #[error("{0}")]
    Unavailable(String),
}

/// Proves for all readers that wait, one proof at a time for those here and one for those of other nodes.
pub(crate) struct ReadQueue {
    own: mpsc::Receiver<PendingRead>,
    peers: mpsc::Receiver<PendingRead>,
    indexer: Arc<ReadIndexer>,
}

struct ReadIndexer {
    raft: Raft,
    leader_tracker: LeaderTracker,
    transfer: Arc<LeadershipTransfer>,
}

impl ReadSender {
    /// Returns when the applied state holds every write that was answered before the call, by any node.
    ///
    /// # Errors
    /// [`ReadIndexError`].
    pub(crate) async fn ensure_current(&self) -> Result<(), ReadIndexError> {
        Self::queue(&self.own, false).await.map(|_| ())
    }

    /// The same at the leader for another node, which waits for nobody but this one.
    ///
    /// # Errors
    /// [`ReadIndexError`].
    pub(crate) async fn current_for_peer(&self) -> Result<(), ReadIndexError> {
        let read_index = self.read_index().await?;
        self.indexer.wait_for(read_index).await.map(|_| ())
    }

    /// How far a read of another node must see.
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
    ) -> (ReadSender, Self) {
        let ((own_sender, own), (peers_sender, peers)) = (mpsc::channel(PENDING_MAX), mpsc::channel(PENDING_MAX));
        let indexer = Arc::new(ReadIndexer { raft, leader_tracker, transfer });
        let sender = ReadSender { own: own_sender, peers: peers_sender, indexer: Arc::clone(&indexer) };
        (sender, Self { own, peers, indexer })
    }

    /// Serves until every door is gone.
    pub(crate) async fn run(self) {
        let Self { own, peers, indexer } = self;
        tokio::join!(indexer.run(own), indexer.run(peers)); // I2
    }
}

impl ReadIndexer {
    async fn run(&self, mut queue: mpsc::Receiver<PendingRead>) {
        let mut reads = Vec::new();
        while queue.recv_many(&mut reads, PENDING_MAX).await > 0 {
            // ReadQueue I1: whoever comes from here on waits for the next proof.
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

    /// Proves that this node leads, and tells where its log is committed.
    async fn confirm_leadership(&self) -> ReadIndexResult {
        match self.raft.get_read_log_id().await {
            Ok((read_index, _applied)) => Ok(read_index),
            Err(RaftError::APIError(error)) => Err(ReadIndexError::Unavailable(error.to_string())),
            Err(RaftError::Fatal(error)) => Err(ReadIndexError::Unavailable(error.to_string())),
        }
    }

    async fn fetch_read_index(&self, leader: base::NodeId) -> ReadIndexResult {
        match self.leader_tracker.call(leader, PeerRequest::ReadIndex).await {
            Ok(PeerResponse::ReadIndex(read_index)) => Ok(read_index),
            Ok(PeerResponse::NotLeader) => Err(ReadIndexError::NotLeader),
            Ok(_) => Err(ReadIndexError::Unavailable(format!("node {leader} answered something else"))),
            Err(error) => Err(ReadIndexError::Unavailable(error.to_string())),
        }
    }

    /// Returns when this node has applied as much, or will not as long as its log has no room.
    async fn wait_for(&self, read_index: Option<LogId>) -> ReadIndexResult {
        let index = read_index.map(|log_id| log_id.index);
        let wait = self.raft.wait(Some(APPLY_WAIT_MAX));
        let mut behind = self.transfer.is_behind();
        tokio::select! {
            biased;
            waited = wait.applied_index_at_least(index, "a read is current") => {
                let lags = || format!("this node has not applied what the leader has within {APPLY_WAIT_MAX:?}");
                waited.map(|_| read_index).map_err(|_| ReadIndexError::Unavailable(lags()))
            }
            Ok(_) = behind.wait_for(|behind| *behind), if self.leader_tracker.leader() != LeaderAt::Local => Err(ReadIndexError::Behind),
        }
    }

    /// Answers those who have waited long enough, and other nodes, which ask again themselves.
    fn fail_expired(reads: Vec<PendingRead>, reason: &ReadIndexError) -> Vec<PendingRead> {
        complete_some(reads, |read| {
            let is_over = read.is_peer || read.since.elapsed() >= LEADER_WAIT_MAX;
            is_over.then(|| Err(reason.clone()))
        })
    }
}

/// Answers whoever gets one and gives back the others.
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
