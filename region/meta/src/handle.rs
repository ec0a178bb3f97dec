//! The client handle of the metadata store.

pub(crate) mod forced_membership;
mod peer_handler;
pub(crate) mod status;

use crate::apply_ahead::ApplyAhead;
use crate::election::leader_tracker::{LeaderAt, LeaderTracker, MetaRole};
use crate::election::leadership_transfer::LeadershipTransfer;
use crate::election::pre_vote::PreVote;
use crate::election::role::{Connectivity, Leadership};
use crate::handle::peer_handler::handle_request;
use crate::handle::status::{MetaStatus, status};
use crate::network::chunking::Reassembler;
use crate::network::member_change::{MemberChange, MemberError};
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::network::transport::PeerError;
use crate::raft_types::Raft;
use crate::requests::members::MemberSender;
use crate::requests::read_queue::{ReadIndexError, ReadSender};
use crate::requests::write_queue::{WriteCounters, WriteSender};
use crate::state::applied::SharedApplied;
use crate::state::watch::{Watch, WatchClosed, WatchItems};
use crate::storage::shared_log::SharedLog;
use crate::storage::snapshots::Snapshots;
use crate::storage::vote_floor::VoteFloor;
use crate::storage::wal::WalCounters;
use base::NodeId;
use meta_api::{MetaRequest, MetaResponse};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::watch;

/// A cheap clone through which the store is used, from any thread and any runtime.
#[derive(Clone)]
pub struct MetaHandle {
    pub(crate) parts: Arc<HandleParts>,
}

/// What all clones share.
pub(crate) struct HandleParts {
    pub(crate) node: NodeId,
    pub(crate) raft: Raft,
    pub(crate) applied: SharedApplied,
    pub(crate) log: SharedLog,
    pub(crate) apply_ahead: Arc<ApplyAhead>,
    pub(crate) leader_tracker: LeaderTracker,
    pub(crate) write_sender: WriteSender,
    pub(crate) reads: ReadSender,
    pub(crate) members: MemberSender,
    pub(crate) role: watch::Receiver<MetaRole>,
    pub(crate) leadership: watch::Receiver<Leadership>,
    pub(crate) connectivity: watch::Sender<Option<Connectivity>>,
    /// Whether the election hold-off after startup has ended (`rejoin`).
    pub(crate) has_rejoined: watch::Sender<bool>,
    pub(crate) writes: Arc<WriteCounters>,
    pub(crate) wal: Arc<WalCounters>,
    pub(crate) transfer: Arc<LeadershipTransfer>,
    pub(crate) snapshots: Arc<Snapshots>,
    pub(crate) vote_floor: VoteFloor,
    pub(crate) pre_vote: PreVote,
    pub(crate) reassembler: Reassembler,
}

/// Counters and sizes of the store at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetaMetrics {
    pub revision: u64,
    pub keys: u64,
    /// Bytes of all keys and values.
    pub state_bytes: u64,
    /// Bytes of the log file that hold records, live or not.
    pub log_bytes: u64,
    /// Bytes that the log can still take without asking the disk for space.
    pub log_free_bytes: u64,
    pub writes_total: u64,
    pub batches_total: u64,
    pub fsyncs_total: u64,
    pub watchers: u64,
}

impl MetaHandle {
    /// Serves one request, on any node of the region. Concurrent writes share one log record and one fsync, or one message to the
    /// leader; a read costs no fsync, and no message on a sole voter.
    ///
    /// A node whose log has no space for the leader's entries applies them in memory, or else forwards its reads to the leader.
    ///
    /// A request that was certainly not attempted waits up to five seconds for a leader. An `Unavailable` response to a write
    /// says whether nothing was written or the outcome is unknown; a write is never applied twice.
    ///
    /// Dropping the future does not cancel a write.
    pub async fn request(&self, request: MetaRequest) -> MetaResponse {
        if let Some(reason) = request.limit_violation() {
            return MetaResponse::Refused { reason };
        }
        if request.is_write() {
            return self.parts.write_sender.write(request).await;
        }
        match self.ensure_current().await {
            Ok(()) => {
                self.parts.applied.prefetch(|state| state.prefetch([&request])).await;
                self.parts.read(&request)
            }
            Err(ReadIndexError::Behind) => self.read_at_leader(request).await,
            Err(cause) => MetaResponse::Unavailable { reason: cause.to_string() },
        }
    }

    /// Serves a read from what this node has applied. It needs no majority, and may be stale.
    pub fn read_local(&self, request: &MetaRequest) -> MetaResponse {
        self.parts.read(request)
    }

    /// Proposes a write only if this node is the leader: it is never forwarded, and does not queue behind this node's forwarded
    /// writes. `Unavailable` on any other node.
    pub async fn write_as_leader(&self, request: MetaRequest) -> MetaResponse {
        match request.limit_violation() {
            Some(reason) => MetaResponse::Refused { reason },
            None => self.parts.write_sender.write_as_leader(request).await,
        }
    }

    async fn read_at_leader(&self, request: MetaRequest) -> MetaResponse {
        let leader_tracker = &self.parts.leader_tracker;
        let result = match leader_tracker.leader() {
            LeaderAt::Peer(leader) => {
                leader_tracker.call(leader, PeerRequest::Read(request)).await.map_err(|e| e.to_string())
            }
            LeaderAt::Local | LeaderAt::Unknown => Ok(PeerResponse::NotLeader),
        };
        match result {
            Ok(PeerResponse::Read(response)) => response,
            Ok(_) => MetaResponse::Unavailable { reason: ReadIndexError::NotLeader.to_string() },
            Err(reason) => MetaResponse::Unavailable { reason },
        }
    }

    /// The current keys under the prefixes, and all later changes to them.
    ///
    /// # Errors
    /// [`WatchClosed`] if the store has stopped, cannot confirm that it is current, lags because its log is full, or has too many
    /// watchers.
    pub async fn watch(&self, prefixes: &[&str]) -> Result<Watch, WatchClosed> {
        self.watch_large(prefixes, &[]).await.map(|(watch, _)| watch)
    }

    /// Like [`Self::watch`] of both lists, which must not overlap. The current keys under the `large` prefixes are returned
    /// separately, and are not loaded into memory.
    ///
    /// # Errors
    /// As with [`Self::watch`].
    pub async fn watch_large(&self, prefixes: &[&str], large: &[&str]) -> Result<(Watch, WatchItems), WatchClosed> {
        self.ensure_current().await.map_err(|reason| match reason {
            ReadIndexError::Behind => WatchClosed::Behind,
            ReadIndexError::NotLeader | ReadIndexError::Unavailable(_) => WatchClosed::Stopped,
        })?;
        let updating = self.parts.applied.lock_updates().await;
        let (mut state, events) = self.parts.applied.write().watch(&[prefixes, large].concat())?;
        drop(updating);
        let items = WatchItems::new(state.fork(), prefixes).read().collect::<Result<_, _>>()?;
        Ok((Watch { items, revision: state.revision(), events }, WatchItems::new(state, large)))
    }

    /// Waits until every write that any node has acknowledged is queued for the watchers. Returns whether that is confirmed.
    pub async fn catch_up(&self) -> bool {
        self.ensure_current().await.is_ok()
    }

    /// Handles a request from another node. The transport must deliver each request at most once.
    ///
    /// # Errors
    /// [`PeerError`] if this node cannot respond; the outcome of the request is then unknown.
    pub async fn handle_peer_request(&self, request: PeerRequest) -> Result<PeerResponse, PeerError> {
        handle_request(&self.parts, request).await
    }

    /// Reports which peers are connected and which have exited. A voter that reaches no majority does not campaign, and reports
    /// [`Leadership::isolated`]; one whose leader has exited campaigns as early as it may. If this is never called, no
    /// restriction applies.
    pub fn set_connectivity(&self, nodes: Connectivity) {
        self.parts.connectivity.send_if_modified(|known| known.replace(nodes.clone()).as_ref() != Some(&nodes));
    }

    /// Changes the membership, on any node of the region.
    ///
    /// # Errors
    /// [`MemberError`]; a change with an unknown outcome may be retried on any node.
    pub async fn change_members(&self, change: MemberChange) -> Result<(), MemberError> {
        self.parts.members.change(change).await
    }

    pub fn status(&self) -> MetaStatus {
        status(&self.parts)
    }

    /// Watches the current leader. The channel closes when the store stops.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.parts.leadership.clone()
    }

    /// Watches this node's Raft role. The channel closes when the store stops.
    pub fn role(&self) -> watch::Receiver<MetaRole> {
        self.parts.role.clone()
    }

    pub fn metrics(&self) -> MetaMetrics {
        let writes = &self.parts.writes;
        let wal = &self.parts.wal;
        let applied = self.parts.applied.read();
        MetaMetrics {
            revision: applied.state.revision(),
            keys: u64::try_from(applied.state.len()).unwrap_or(u64::MAX),
            state_bytes: applied.state.bytes(),
            log_bytes: wal.used_bytes.load(Ordering::Relaxed),
            log_free_bytes: wal.free_bytes.load(Ordering::Relaxed),
            writes_total: writes.writes.load(Ordering::Relaxed),
            batches_total: writes.batches.load(Ordering::Relaxed),
            fsyncs_total: wal.fsyncs.load(Ordering::Relaxed),
            watchers: u64::try_from(applied.watchers()).unwrap_or(u64::MAX),
        }
    }

    /// Waits until the applied state contains every write that any node has acknowledged.
    async fn ensure_current(&self) -> Result<(), ReadIndexError> {
        if self.parts.leader_tracker.is_sole_leader() {
            return Ok(());
        }
        self.parts.reads.ensure_current().await
    }
}

impl HandleParts {
    /// Serves a read from the applied state.
    pub(crate) fn read(&self, request: &MetaRequest) -> MetaResponse {
        let response = self.applied.read().state.read(request);
        response.unwrap_or_else(|| MetaResponse::Refused { reason: "not a read".to_owned() })
    }
}

impl std::fmt::Debug for MetaHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MetaHandle").field("node", &self.parts.node).field("metrics", &self.metrics()).finish()
    }
}
