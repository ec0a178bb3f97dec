//! Leader tracking: the current Raft leader, waiting for a change, and requests to peers.

use crate::network::chunking::PeerClient;
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::network::transport::{NO_TRANSPORT, PeerError};
use crate::raft_types::Raft;
use crate::state::applied::SharedApplied;
use base::NodeId;
use openraft::ServerState;
use openraft::metrics::RaftServerMetrics;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;

/// How long a request that could not be sent waits for a leader change before it is retried.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// How long a request that was certainly not proposed waits for a leader to accept it.
pub(crate) const LEADER_WAIT_MAX: Duration = Duration::from_secs(5);
/// Larger forwarded writes are sent in chunks of this size.
const CHUNK_BYTES: usize = 512 << 10;

/// The leader as this node knows it. May be stale; the addressed node then rejects the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeaderAt {
    Local,
    Peer(NodeId),
    Unknown,
}

/// Tracks the Raft leader.
#[derive(Clone)]
pub(crate) struct LeaderTracker {
    node: u64,
    raft_metrics: watch::Receiver<RaftServerMetrics<u64, openraft::EmptyNode>>,
    client: Option<PeerClient>,
    role: watch::Receiver<MetaRole>,
    applied: SharedApplied,
    /// This node is the leader and is stepping down (`leadership_transfer`).
    resigning: Arc<AtomicBool>,
}

impl LeaderTracker {
    pub(crate) fn new(
        node: NodeId,
        raft: &Raft,
        client: Option<PeerClient>,
        role: watch::Receiver<MetaRole>,
        applied: SharedApplied,
    ) -> Self {
        let resigning = Arc::default();
        Self { node: node.0, raft_metrics: raft.server_metrics(), client, role, applied, resigning }
    }

    pub(crate) fn node(&self) -> NodeId {
        NodeId(self.node)
    }

    pub(crate) fn leader(&self) -> LeaderAt {
        match leader_of(&self.raft_metrics.borrow(), self.node) {
            LeaderAt::Local if self.resigning.load(Ordering::Relaxed) => LeaderAt::Unknown,
            leader => leader,
        }
    }

    /// While set, a leader reports the leader as unknown.
    pub(crate) fn set_resigning(&self, resigning: bool) {
        self.resigning.store(resigning, Ordering::Relaxed);
    }

    /// Whether this node is the sole voter and has applied every acknowledged write.
    pub(crate) fn is_sole_leader(&self) -> bool {
        self.applied.read().is_sole_leader(self.node)
    }

    /// The error text for all requests once this node has been removed from the region.
    pub(crate) fn removal_reason(&self) -> Option<String> {
        let removed = *self.role.borrow() == MetaRole::Removed;
        removed.then(|| format!("node {} was removed from the metadata of its region", self.node))
    }

    /// Returns when the leader may have changed, or after a pause.
    pub(crate) async fn wait_for_change(&self) {
        let mut metrics = self.raft_metrics.clone();
        metrics.borrow_and_update();
        let changed = async {
            if metrics.changed().await.is_err() {
                // Raft has stopped: wait for the timeout, so that callers do not spin.
                std::future::pending::<()>().await;
            }
        };
        let _ = tokio::time::timeout(RETRY_PAUSE, changed).await;
    }

    /// See [`crate::PeerTransport::has_hung_up`].
    pub(crate) fn has_hung_up(&self, node: NodeId) -> bool {
        self.client.as_ref().is_some_and(|client| client.has_hung_up(node))
    }

    /// Sends a request to another node.
    ///
    /// # Errors
    /// [`PeerError`] if no response came in time.
    pub(crate) async fn call(&self, to: NodeId, request: PeerRequest) -> Result<PeerResponse, PeerError> {
        let Some(client) = &self.client else { return Err(PeerError::not_sent(to, NO_TRANSPORT)) };
        match &request {
            PeerRequest::Write(batch) if batch.bytes() > CHUNK_BYTES => {
                client.call_chunked(to, request, None, CHUNK_BYTES).await
            }
            _ => client.call(to, request).await,
        }
    }
}

/// Checks the server state too, because a removed leader that stepped down is still named in its own vote.
pub(crate) fn leader_of(metrics: &RaftServerMetrics<u64, openraft::EmptyNode>, node: u64) -> LeaderAt {
    match metrics.current_leader {
        Some(leader) if leader != node => LeaderAt::Peer(NodeId(leader)),
        Some(_) if metrics.state == ServerState::Leader => LeaderAt::Local,
        Some(_) | None => LeaderAt::Unknown,
    }
}

/// A node's role in the Raft membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetaRole {
    /// Not added yet, as far as it knows.
    Joining,
    /// It has all data and no vote.
    Learner,
    Voter,
    /// No longer a member. Its directory is useless: it would rejoin under a new id.
    Removed,
}

impl fmt::Display for MetaRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Joining => "joining",
            Self::Learner => "learner",
            Self::Voter => "voter",
            Self::Removed => "removed",
        })
    }
}
