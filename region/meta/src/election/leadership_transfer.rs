//! Leadership transfer when this node's log is full and another voter's is not.
//!
//! Whether the region's metadata is writable depends only on the leader's log. A leader with a full disk stops accepting
//! requests, waits for its proposals, and stops sending heartbeats until another voter is elected; queued requests then go there.
//! If no voter has space it stays leader, so that it can still serve reads.
//!
//! **Invariants**
//! - I1  nothing is proposed and no read is confirmed during a transfer, so that no outcome is lost.
//!
//! **Out of scope**  A follower without space, which stores nothing but accepts heartbeats (`peer_handler`), does not campaign
//! (`role`), and applies the leader's entries in memory (`apply_ahead`).
//!
//! **Tests**  `leadership_transfer/tests.rs`; on real disks `chaos/live/python/full_metadata.py`.

use crate::election::leader_tracker::{LeaderAt, LeaderTracker};
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::raft_types::Raft;
use crate::storage::wal::WalSpace;
use base::NodeId;
use openraft::ServerState;
use std::time::Duration;
use tokio::sync::{Mutex, RwLock, RwLockReadGuard, watch};
use tokio::time::Instant;

/// Free log space that a node needs to lead or to campaign, in bytes.
pub(crate) const LEADER_SPACE_BYTES: u64 = 64 << 10;

/// How long one voter may take to report whether it has space.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the others may take to elect another leader.
const ELECTION_WAIT_MAX: Duration = Duration::from_secs(3);
/// Delay after a failed transfer.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Hands leadership to another voter when the local log is full.
pub(crate) struct LeadershipTransfer {
    raft: Raft,
    leader_tracker: LeaderTracker,
    space: WalSpace,
    /// When the last transfer failed; locked during a transfer.
    failed_at: Mutex<Option<Instant>>,
    /// Read-locked by each proposal in flight (I1).
    proposals: RwLock<()>,
    /// The log had no space for the last entries that the leader sent.
    is_behind: watch::Sender<bool>,
}

impl LeadershipTransfer {
    pub(crate) fn new(raft: Raft, leader_tracker: LeaderTracker, space: WalSpace) -> Self {
        let failed_at = Mutex::new(None);
        let proposals = RwLock::new(());
        Self { raft, leader_tracker, space, failed_at, proposals, is_behind: watch::Sender::new(false) }
    }

    /// Records whether the leader's last entries fit into the log.
    pub(crate) fn record_stored(&self, stored: bool) {
        crate::election::publish(&self.is_behind, !stored);
    }

    /// Whether Raft is stalled because the log has no space for the leader's entries.
    pub(crate) fn is_behind(&self) -> watch::Receiver<bool> {
        self.is_behind.subscribe()
    }

    pub(crate) fn space(&self) -> &WalSpace {
        &self.space
    }

    /// Blocks a transfer while the guard is held; `None` if this node is not the leader.
    pub(crate) async fn hold_leadership(&self) -> Option<RwLockReadGuard<'_, ()>> {
        // The lock comes first: a transfer that begins after the check must wait for this proposal.
        let guard = self.proposals.read().await;
        (self.leader_tracker.leader() == LeaderAt::Local).then_some(guard)
    }

    /// Transfers leadership to a voter with log space; returns whether this node is no longer the leader.
    pub(crate) async fn resign(&self) -> bool {
        let mut failed_at = self.failed_at.lock().await;
        if self.raft.server_metrics().borrow().state != ServerState::Leader {
            return true;
        }
        if failed_at.is_some_and(|at| at.elapsed() < RETRY_DELAY) {
            return false;
        }

        // Without a successor, stepping down would only stop the reads too.
        let has_left = if self.has_successor().await { self.step_down().await } else { false };
        *failed_at = if has_left { None } else { Some(Instant::now()) };
        has_left
    }

    async fn has_successor(&self) -> bool {
        let me = self.leader_tracker.node();
        let voters: Vec<u64> = {
            let metrics = self.raft.server_metrics();
            let metrics = metrics.borrow();
            metrics.membership_config.membership().voter_ids().collect()
        };
        for voter in voters.into_iter().map(NodeId).filter(|voter| *voter != me) {
            let request = self.leader_tracker.call(voter, PeerRequest::HasSpace);
            if let Ok(Ok(PeerResponse::HasSpace(true))) = tokio::time::timeout(RESPONSE_TIMEOUT, request).await {
                return true;
            }
        }
        false
    }

    /// Stops heartbeats until another node is elected.
    async fn step_down(&self) -> bool {
        tracing::warn!(
            node = self.leader_tracker.node().0,
            "the metadata log has no room: transferring leadership to another node"
        );

        // I1: new proposals stop first, and those in flight complete while this node still leads.
        self.leader_tracker.set_resigning(true);
        drop(self.proposals.write().await);

        self.raft.runtime_config().heartbeat(false);
        let mut metrics = self.raft.server_metrics();
        let deposed = metrics.wait_for(|metrics| metrics.state != ServerState::Leader);
        let left = matches!(tokio::time::timeout(ELECTION_WAIT_MAX, deposed).await, Ok(Ok(_)));

        // Also after a success, because this node may be elected again.
        self.raft.runtime_config().heartbeat(true);
        self.leader_tracker.set_resigning(false);
        tracing::info!(node = self.leader_tracker.node().0, left, "metadata leadership transfer ended");
        left
    }
}

#[cfg(test)]
mod tests;
