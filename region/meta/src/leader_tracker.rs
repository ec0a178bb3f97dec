//! Where the leader is, and waiting until that changes.

use crate::applied::SharedApplied;
use crate::chunking::PeerClient;
use crate::peer_messages::{PeerRequest, PeerResponse};
use crate::peers::{NO_TRANSPORT, PeerError};
use crate::raft_types::Raft;
use crate::role::MetaRole;
use base::NodeId;
use openraft::ServerState;
use openraft::metrics::RaftServerMetrics;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;

/// How long a request that could not be tried waits for news of the leader before it is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// How long a request that was certainly not proposed waits for a leader that takes it.
pub(crate) const LEADER_WAIT_MAX: Duration = Duration::from_secs(5);
/// Writes for the leader that have more bytes go in pieces of so many.
const CHUNK_BYTES: usize = 512 << 10;

/// The leader as this node knows it. It may be wrong: whoever is asked says so.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeaderAt {
    Local,
    Peer(NodeId),
    Unknown,
}

/// Finds the leader.
#[derive(Clone)]
pub(crate) struct LeaderTracker {
    node: u64,
    raft_metrics: watch::Receiver<RaftServerMetrics<u64, openraft::EmptyNode>>,
    client: Option<PeerClient>,
    role: watch::Receiver<MetaRole>,
    applied: SharedApplied,
    /// This node leads and is about to stop (`office`).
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

    /// While this is set a node that leads says that nobody does.
    pub(crate) fn set_resigning(&self, resigning: bool) {
        self.resigning.store(resigning, Ordering::Relaxed);
    }

    /// Whether this node decides alone: its applied state holds everything that was ever answered.
    pub(crate) fn is_sole_leader(&self) -> bool {
        self.applied.read().is_sole_leader(self.node)
    }

    /// Why nothing can be asked through this node any more.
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
                // Raft has stopped: there is none, and whoever asks must not spin.
                std::future::pending::<()>().await;
            }
        };
        let _ = tokio::time::timeout(RETRY_PAUSE, changed).await;
    }

    /// See [`crate::PeerTransport::has_hung_up`].
    pub(crate) fn has_hung_up(&self, node: NodeId) -> bool {
        self.client.as_ref().is_some_and(|client| client.has_hung_up(node))
    }

    /// Asks another node.
    ///
    /// # Errors
    /// [`PeerError`] when no answer came in time.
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

/// A leader that was removed, and has stepped down, still stands in its own vote.
pub(crate) fn leader_of(metrics: &RaftServerMetrics<u64, openraft::EmptyNode>, node: u64) -> LeaderAt {
    match metrics.current_leader {
        Some(leader) if leader != node => LeaderAt::Peer(NodeId(leader)),
        Some(_) if metrics.state == ServerState::Leader => LeaderAt::Local,
        Some(_) | None => LeaderAt::Unknown,
    }
}
