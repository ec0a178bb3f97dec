//! Raft membership changes.
//!
//! The leader makes one change at a time; other nodes forward theirs to it. Changes are idempotent: each inspects the current
//! membership and does what is missing, including what an earlier leader left half done.
//!
//! **Invariants**
//! - I1  a voter change starts from a membership that is committed, applied here, and not joint.
//! - I2  a voter is demoted to learner before it is removed, so that it learns, if reachable, that its vote no longer counts.
//!
//! **Out of scope**  When to change (the server), how a node detects its own removal (`role`).
//!
//! **Tests**  `tests/membership.rs`.

use crate::election::leader_tracker::{LEADER_WAIT_MAX, LeaderAt, LeaderTracker};
use crate::network::member_change::{MemberChange, MemberError};
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::raft_types::{Membership, Raft};
use crate::state::applied::SharedApplied;
use base::NodeId;
use openraft::ChangeMembers;
use openraft::error::{ChangeMembershipError, ClientWriteError, RaftError};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::Instant;

/// Queue capacity; further callers wait to enqueue.
const PENDING_MAX: usize = 64;
/// How long a change is retried: it may have to outlast an election.
const CHANGE_WAIT_MAX: Duration = Duration::from_secs(10);
/// How long the leader waits for the quorums of one change.
const QUORUM_WAIT_MAX: Duration = LEADER_WAIT_MAX;

/// A learner that lags by more entries is not promoted, because it could delay commits.
const BEHIND_ENTRIES_MAX: u64 = 64;

type ChangeResult = Result<(), MemberError>;

/// Submits membership changes. Forwarded ones have their own queue; otherwise two nodes that each consider the other the leader
/// would deadlock.
#[derive(Clone, Debug)]
pub(crate) struct MemberSender {
    own: mpsc::Sender<PendingChange>,
    peers: mpsc::Sender<PendingChange>,
}

#[derive(Debug)]
struct PendingChange {
    change: MemberChange,
    done: oneshot::Sender<ChangeResult>,
}

/// Executes membership changes.
pub(crate) struct MemberWorker {
    parts: Arc<WorkerParts>,
    own: mpsc::Receiver<PendingChange>,
    peers: mpsc::Receiver<PendingChange>,
}

struct WorkerParts {
    raft: Raft,
    leader_tracker: LeaderTracker,
    applied: SharedApplied,
    /// Held for the duration of a change.
    change_lock: Mutex<()>,
}

impl MemberSender {
    /// Makes a change, here or at the leader.
    ///
    /// # Errors
    /// [`MemberError`].
    pub(crate) async fn change(&self, change: MemberChange) -> ChangeResult {
        submit(&self.own, change).await
    }

    /// Makes the change of another node, if this one leads.
    ///
    /// # Errors
    /// [`MemberError`].
    pub(crate) async fn change_for_peer(&self, change: MemberChange) -> ChangeResult {
        submit(&self.peers, change).await
    }
}

async fn submit(sender: &mpsc::Sender<PendingChange>, change: MemberChange) -> ChangeResult {
    let stopped = || unavailable("the metadata store has stopped");
    let (done, received) = oneshot::channel();
    sender.send(PendingChange { change, done }).await.map_err(|_| stopped())?;
    received.await.unwrap_or_else(|_| Err(stopped()))
}

impl MemberWorker {
    pub(crate) fn new(raft: Raft, leader_tracker: LeaderTracker, applied: SharedApplied) -> (MemberSender, Self) {
        let (own_sender, own) = mpsc::channel(PENDING_MAX);
        let (peers_sender, peers) = mpsc::channel(PENDING_MAX);
        let parts = Arc::new(WorkerParts { raft, leader_tracker, applied, change_lock: Mutex::new(()) });
        (MemberSender { own: own_sender, peers: peers_sender }, Self { parts, own, peers })
    }

    /// Runs until every sender is dropped.
    pub(crate) async fn run(self) {
        let Self { parts, mut own, mut peers } = self;
        let serve_own = async {
            while let Some(PendingChange { change, done }) = own.recv().await {
                let _ = done.send(parts.change_with_retry(change).await);
            }
        };
        let serve_peers = async {
            while let Some(PendingChange { change, done }) = peers.recv().await {
                let _ = done.send(parts.apply(change).await);
            }
        };
        tokio::join!(serve_own, serve_peers);
    }
}

impl WorkerParts {
    /// Retries until the change succeeds, is rejected, or times out.
    async fn change_with_retry(&self, change: MemberChange) -> ChangeResult {
        let since = Instant::now();
        loop {
            if let Some(reason) = self.leader_tracker.removal_reason() {
                // The requested change may have been this node's own removal.
                let is_done = change == MemberChange::Remove(self.leader_tracker.node());
                return if is_done { Ok(()) } else { Err(unavailable(&reason)) };
            }
            let outcome = match self.leader_tracker.leader() {
                LeaderAt::Local => self.apply(change).await,
                LeaderAt::Peer(leader) => self.send(leader, change).await,
                LeaderAt::Unknown => Err(unavailable("the metadata voters have no leader")),
            };
            match outcome {
                Err(error) if error.is_retryable() && since.elapsed() < CHANGE_WAIT_MAX => (),
                outcome => return outcome,
            }
            self.leader_tracker.wait_for_change().await;
        }
    }

    async fn send(&self, leader: NodeId, change: MemberChange) -> ChangeResult {
        match self.leader_tracker.call(leader, PeerRequest::Change(change)).await {
            Ok(PeerResponse::Change(outcome)) => outcome,
            Ok(PeerResponse::NotLeader) => Err(unavailable("the metadata voters have no leader")),
            Ok(_) => Err(unavailable(&format!("node {leader} sent an unexpected response"))),
            Err(error) => Err(unavailable(&error.to_string())),
        }
    }

    /// Makes the change as the leader.
    async fn apply(&self, change: MemberChange) -> ChangeResult {
        let _guard = self.change_lock.lock().await;
        let made = tokio::time::timeout(QUORUM_WAIT_MAX, self.apply_locked(change)).await;
        made.unwrap_or_else(|_elapsed| Err(unavailable("no quorum of the metadata voters answered in time")))
    }

    async fn apply_locked(&self, change: MemberChange) -> ChangeResult {
        let mut membership = self.committed_membership().await?;
        if membership.get_joint_config().len() > 1 {
            // An earlier leader left a joint configuration: finish the move to its new voter set.
            self.propose_voters(ChangeMembers::AddVoterIds(BTreeSet::new())).await?;
            membership = self.committed_membership().await?;
        }
        assert!(membership.get_joint_config().len() <= 1, "Members I1: a change never starts from a joint membership");
        match change {
            MemberChange::AddLearner(node) if membership.get_node(&node.0).is_some() => Ok(()),
            MemberChange::AddLearner(node) => {
                let added = self.raft.add_learner(node.0, openraft::EmptyNode {}, false).await;
                added.map(|_| ()).map_err(member_error)
            }
            MemberChange::Promote(node) => self.promote(node, &membership).await,
            MemberChange::Remove(node) => self.remove(node, &membership).await,
            MemberChange::Demote(node) => self.demote(node, &membership).await,
        }
    }

    /// The membership that is committed and applied (I1).
    async fn committed_membership(&self) -> Result<Membership, MemberError> {
        let ensured = self.raft.ensure_linearizable().await;
        ensured.map_err(|error| unavailable(&error.to_string()))?;
        Ok(self.applied.read().membership.membership().clone())
    }

    async fn promote(&self, node: NodeId, membership: &Membership) -> ChangeResult {
        if membership.voter_ids().any(|voter| voter == node.0) {
            return Ok(());
        }
        if membership.get_node(&node.0).is_none() {
            return Err(MemberError::NotLearner { node });
        }
        let entries = self.entries_behind(node);
        if entries > BEHIND_ENTRIES_MAX {
            return Err(MemberError::Behind { node, entries });
        }
        self.propose_voters(ChangeMembers::AddVoterIds(BTreeSet::from([node.0]))).await
    }

    /// How many entries the node's match index lags behind the leader's log.
    fn entries_behind(&self, node: NodeId) -> u64 {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let end = metrics.last_log_index.map_or(0, |last| last + 1);
        let known = metrics.replication.as_ref().and_then(|replication| replication.get(&node.0).copied().flatten());
        // A node that has never responded may not exist.
        known.map_or(u64::MAX, |known| end.saturating_sub(known.index + 1))
    }

    async fn remove(&self, node: NodeId, membership: &Membership) -> ChangeResult {
        if membership.get_node(&node.0).is_none() {
            return Ok(());
        }
        self.demote(node, membership).await?; // Members I2
        let removed = self.raft.change_membership(ChangeMembers::RemoveNodes(BTreeSet::from([node.0])), true).await;
        removed.map(|_| ()).map_err(member_error)
    }

    async fn demote(&self, node: NodeId, membership: &Membership) -> ChangeResult {
        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        if voters == BTreeSet::from([node.0]) {
            return Err(MemberError::LastVoter { node });
        }
        if !voters.contains(&node.0) {
            return Ok(());
        }
        self.propose_voters(ChangeMembers::RemoveVoters(BTreeSet::from([node.0]))).await
    }

    async fn propose_voters(&self, change: ChangeMembers<u64, openraft::EmptyNode>) -> ChangeResult {
        // Until the change is applied, this node may be outvoted without noticing.
        self.applied.write().expect_other_voters();
        let changed = self.raft.change_membership(change, true).await;
        changed.map(|_| ()).map_err(member_error)
    }
}

fn member_error(error: RaftError<u64, ClientWriteError<u64, openraft::EmptyNode>>) -> MemberError {
    match error {
        RaftError::APIError(ClientWriteError::ChangeMembershipError(ChangeMembershipError::LearnerNotFound(lost))) => {
            MemberError::NotLearner { node: NodeId(lost.node_id) }
        }
        other => unavailable(&other.to_string()),
    }
}

fn unavailable(reason: &str) -> MemberError {
    MemberError::Unavailable { reason: reason.to_owned() }
}
