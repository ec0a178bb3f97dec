//! Startup and shutdown of a metadata node.
//!
//! The `meta-raft` thread runs a dedicated runtime for all of openraft; `meta-wal` writes the log. Callers keep their own
//! runtime, so a busy one does not delay Raft's timers.

use crate::apply_ahead::ApplyAhead;
use crate::election::leader_tracker::{LeaderTracker, MetaRole};
use crate::election::leadership_transfer::LeadershipTransfer;
use crate::election::pre_vote::PreVote;
use crate::election::role::{Leadership, RoleTask, RoleTaskParts};
use crate::error::{MetaFatal, OpenError};
use crate::fatal::FatalSwitch;
use crate::handle::{HandleParts, MetaHandle};
use crate::network::chunking::{PeerClient, Reassembler};
use crate::network::messages::{INSTALL_WAIT_MAX, SNAPSHOT_CHUNK_BYTES};
use crate::network::peers::PeerNetwork;
use crate::options::{MetaOptions, Start};
use crate::raft_types::{HEARTBEAT_MS, Raft};
use crate::requests::admission::AdmissionControl;
use crate::requests::members::MemberWorker;
use crate::requests::read_queue::ReadQueue;
use crate::requests::write_queue::{WriteCounters, WriteQueue, WriteQueueParts};
use crate::state::applied::SharedApplied;
use crate::storage::compaction::Compaction;
use crate::storage::directory::open_directory;
use crate::storage::log_recovery::Peers;
use crate::storage::vote_floor::VoteFloor;
use crate::storage::wal::FileOptions;
use openraft::storage::RaftLogStorage;
use openraft::{RaftMetrics, ServerState, SnapshotPolicy};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;

/// Election timeout in milliseconds. Openraft adds a lease of the maximum after a leader is lost, so a new one is elected within
/// a second and a half.
const ELECTION_MS_MIN: u64 = 300;
const ELECTION_MS_MAX: u64 = 600;
/// Entries kept in the log after a snapshot, so that a briefly absent voter does not need the snapshot.
const ENTRIES_KEPT_FOR_PEERS: u64 = 256;
/// Startup timeout for a sole voter to become leader.
const READY_WAIT_MAX: Duration = Duration::from_secs(60);

/// A running metadata node. Dropping it stops the node as well, without waiting for the end.
#[derive(Debug)]
pub struct MetaStore {
    handle: MetaHandle,
    stop: oneshot::Sender<()>,
    ended: oneshot::Receiver<()>,
}

impl MetaStore {
    /// Opens the directory, creating it if absent. Returns when a sole voter can serve requests, or when any other node has
    /// started contacting its peers. `fatal` is called at most once, from a thread of the store, and is expected to end the
    /// process.
    ///
    /// # Errors
    /// [`OpenError`] if the directory is damaged, foreign or unreadable, or the options are contradictory.
    pub async fn open(
        dir: &Path,
        options: MetaOptions,
        fatal: impl FnOnce(MetaFatal) + Send + 'static,
    ) -> Result<Self, OpenError> {
        Self::open_with(dir, options, FileOptions::PRODUCTION, fatal).await
    }

    pub(crate) async fn open_with(
        dir: &Path,
        options: MetaOptions,
        file_options: FileOptions,
        fatal: impl FnOnce(MetaFatal) + Send + 'static,
    ) -> Result<Self, OpenError> {
        if options.start == Start::Join && options.transport.is_none() {
            return Err(OpenError::NoTransport);
        }
        let (opened, outcome) = oneshot::channel();
        let (stop, stopped) = oneshot::channel();
        let (end, ended) = oneshot::channel();
        let files = Files { dir: dir.to_owned(), options: file_options, fatal: FatalSwitch::new(fatal) };
        let run = move || {
            // A startup failure is signalled by dropping `opened` with the closure.
            let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
            if let Ok(runtime) = runtime {
                runtime.block_on(run_node(files, options, opened, stopped));
            }
            drop(end);
        };
        let thread = std::thread::Builder::new().name("meta-raft".to_owned()).spawn(run);
        thread.map_err(|error| OpenError::Raft { reason: format!("no thread: {error}") })?;
        let lost = |_| OpenError::Raft { reason: "its thread ended while it started".to_owned() };
        let handle = outcome.await.map_err(lost)??;
        Ok(Self { handle, stop, ended })
    }

    pub fn handle(&self) -> MetaHandle {
        self.handle.clone()
    }

    /// Stops the node and waits until its files are closed. Pending requests end as unavailable.
    pub async fn close(self) {
        let Self { handle, stop, ended } = self;
        drop((handle, stop));
        let _ = ended.await;
    }
}

/// Where the node's files are, and what to do when they fail.
struct Files {
    dir: PathBuf,
    options: FileOptions,
    fatal: FatalSwitch,
}

/// Runs the node from opening its files to shutdown.
async fn run_node(
    files: Files,
    options: MetaOptions,
    opened: oneshot::Sender<Result<MetaHandle, OpenError>>,
    stopped: oneshot::Receiver<()>,
) {
    let fatal = files.fatal.clone();
    let (handle, tasks) = match start(files, options).await {
        Ok(started) => started,
        Err(error) => return drop(opened.send(Err(error))),
    };
    let Tasks { writes, reads, members, role } = tasks;
    let parts = &handle.parts;
    let raft = parts.raft.clone();
    let applied = parts.applied.clone();
    // Dropping the set aborts these tasks, even if callers are still waiting.
    let mut background = JoinSet::new();
    background.spawn(reads.run());
    background.spawn(members.run());
    background.spawn(role.run());
    background.spawn(Arc::clone(&parts.apply_ahead).run(parts.transfer.is_behind()));
    background.spawn(crate::election::rejoin::run(
        parts.node,
        raft.clone(),
        parts.leader_tracker.clone(),
        parts.has_rejoined.clone(),
    ));
    background.spawn(parts.pre_vote.clone().run());
    if opened.send(Ok(handle)).is_ok() {
        tokio::select! {
            () = writes.run() => (),
            _ = stopped => (),
            cause = failure(&raft) => fatal.trip(cause),
        }
    }
    drop(background);
    // An error means that the Raft task panicked; shut down regardless.
    let _ = raft.shutdown().await;
    applied.write().close_watchers();
}

/// Returns the cause when Raft stops unexpectedly; the node would otherwise look alive without participating.
async fn failure(raft: &Raft) -> MetaFatal {
    let mut metrics = raft.server_metrics();
    // Its sender lives as long as raft does.
    while metrics.changed().await.is_ok() {}
    let ended = raft.metrics().borrow().running_state.clone();
    let reason = ended.map_or_else(|error| error.to_string(), |()| "its task has ended".to_owned());
    MetaFatal::Raft { reason }
}

/// What runs on the store's thread beside raft.
struct Tasks {
    writes: WriteQueue,
    reads: ReadQueue,
    members: MemberWorker,
    role: RoleTask,
}

/// Prepares a node that is not the region's only voter.
fn expect_peers(raft: &Raft, applied: &SharedApplied, vote_floor: &VoteFloor, peers: Peers) -> Result<(), OpenError> {
    if matches!(peers, Peers::None) {
        return Err(OpenError::NoTransport);
    }
    let last = raft.data_metrics().borrow().last_log;
    let mut applied = applied.write();
    applied.expect_other_voters();
    applied.set_last_at_start(last.max(vote_floor.floor()));
    Ok(())
}

async fn start(files: Files, options: MetaOptions) -> Result<(MetaHandle, Tasks), OpenError> {
    let MetaOptions { node, start, transport, admission, raised_limit, log_bytes_max } = options;
    let peers = if transport.is_some() { Peers::Reachable } else { Peers::None };
    let (mut log, machine) = open_directory(&files.dir, node.0, files.options, peers, &files.fatal)?;
    let last = log.get_log_state().await.map_err(raft_error)?.last_log_id;
    let wal = log.counters();
    let space = log.room();
    let vote_floor = log.vote_floor();
    let applied = machine.applied();
    let snapshots = machine.snapshots();
    let log_reader = log.get_log_reader().await;
    let config = Arc::new(raft_config(transport.is_some()));
    let client = transport.clone().map(|transport| PeerClient::new(node, transport));
    let raft = Raft::new(node.0, config, PeerNetwork(client.clone()), log, machine).await.map_err(raft_error)?;
    let is_sole = !vote_floor.is_active() && bootstrap(&raft, node.0, start).await?;
    if !is_sole {
        expect_peers(&raft, &applied, &vote_floor, peers)?;
    }
    let counters = Arc::new(WriteCounters::default());
    let (role_tx, role) = watch::channel(MetaRole::Joining);
    let (leads, leadership) = watch::channel(Leadership::default());
    let leader_tracker = LeaderTracker::new(node, &raft, client, role.clone(), applied.clone());
    let transfer = Arc::new(LeadershipTransfer::new(raft.clone(), leader_tracker.clone(), space.clone()));
    let compaction =
        Compaction::new(raft.clone(), Arc::clone(&wal), applied.clone(), Arc::clone(&snapshots), log_bytes_max);
    let compaction = Arc::new(compaction);
    let (write_sender, writes) = WriteQueue::new(WriteQueueParts {
        raft: raft.clone(),
        leader_tracker: leader_tracker.clone(),
        transfer: Arc::clone(&transfer),
        compaction: Arc::clone(&compaction),
        counters: Arc::clone(&counters),
        admission: AdmissionControl::new(admission, raised_limit, applied.clone(), leader_tracker.clone()),
        fatal: files.fatal,
    });
    let apply_ahead = ApplyAhead::new(applied.clone(), log_reader.clone(), leader_tracker.clone(), log_bytes_max);
    let (read_sender, reads) =
        ReadQueue::new(raft.clone(), leader_tracker.clone(), Arc::clone(&transfer), Arc::clone(&apply_ahead), last);
    let (member_sender, members) = MemberWorker::new(raft.clone(), leader_tracker.clone(), applied.clone());
    let (connectivity, connectivity_rx) = watch::channel(None);
    let pre_vote = PreVote {
        node,
        raft: raft.clone(),
        leader_tracker: leader_tracker.clone(),
        connectivity: connectivity.subscribe(),
        space: space.clone(),
        vote_floor: vote_floor.clone(),
    };
    let has_rejoined = watch::Sender::new(is_sole);
    let floor = vote_floor.clone();
    let rejoined = has_rejoined.subscribe();
    let background = RoleTaskParts { transport, compaction, space, vote_floor: floor, has_rejoined: rejoined };
    let mut role_tx = RoleTask::new(node, raft.clone(), applied.clone(), background, (role_tx, leads), connectivity_rx);
    role_tx.publish();
    let parts = HandleParts {
        node,
        raft,
        applied,
        log: log_reader,
        apply_ahead,
        leader_tracker,
        write_sender,
        reads: read_sender,
        members: member_sender,
        role,
        leadership,
        connectivity,
        has_rejoined,
        writes: counters,
        wal,
        transfer,
        snapshots,
        vote_floor,
        pre_vote,
        reassembler: Reassembler::default(),
    };
    Ok((MetaHandle { parts: Arc::new(parts) }, Tasks { writes, reads, members, role: role_tx }))
}

fn raft_config(has_peers: bool) -> openraft::Config {
    openraft::Config {
        cluster_name: "meridian-meta".to_owned(),
        heartbeat_interval: HEARTBEAT_MS,
        election_timeout_min: ELECTION_MS_MIN,
        election_timeout_max: ELECTION_MS_MAX,
        // `RoleTask` enables elections.
        enable_elect: false,
        // `PeerConnection` applies shorter timeouts.
        install_snapshot_timeout: u64::try_from(INSTALL_WAIT_MAX.as_millis()).unwrap_or(u64::MAX),
        snapshot_max_chunk_size: SNAPSHOT_CHUNK_BYTES,
        // `Compaction` triggers snapshots.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: if has_peers { ENTRIES_KEPT_FOR_PEERS } else { 0 },
        ..openraft::Config::default()
    }
}

/// Initializes the region's metadata if requested and the directory is empty. A sole voter then waits until it is leader and has
/// applied its whole log. Returns whether this node is the sole voter.
async fn bootstrap(raft: &Raft, me: u64, start: Start) -> Result<bool, OpenError> {
    let is_sole = if raft.is_initialized().await.map_err(raft_error)? {
        let is_sole = is_sole_voter(&raft.metrics().borrow(), me);
        let vote = raft.with_raft_state(|state| *state.vote_ref()).await.map_err(raft_error)?;
        let was_leader = vote.is_committed() && vote.leader_id().node_id == me;
        if is_sole && !was_leader {
            // The last process ended before it had won its first election as the only voter.
            raft.trigger().elect().await.map_err(raft_error)?;
        }
        is_sole
    } else if start == Start::Bootstrap {
        raft.initialize(BTreeSet::from([me])).await.map_err(raft_error)?;
        true
    } else {
        false
    };
    if !is_sole {
        return Ok(false);
    }
    let leads = |metrics: &RaftMetrics<u64, openraft::EmptyNode>| {
        metrics.state == ServerState::Leader && metrics.last_applied.map(|last| last.index) == metrics.last_log_index
    };
    let waited = raft.wait(Some(READY_WAIT_MAX)).metrics(leads, "the sole voter leads and has applied its log").await;
    waited.map(|_| true).map_err(raft_error)
}

fn is_sole_voter(metrics: &RaftMetrics<u64, openraft::EmptyNode>, me: u64) -> bool {
    let mut voters = metrics.membership_config.membership().voter_ids();
    voters.next() == Some(me) && voters.next().is_none()
}

fn raft_error(error: impl std::fmt::Display) -> OpenError {
    OpenError::Raft { reason: error.to_string() }
}

#[cfg(test)]
mod tests;
