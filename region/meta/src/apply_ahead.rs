//! Keeps the applied state of a follower current while its log is full, so that it does not act on old policies.
//!
//! The follower fetches committed entries from the leader and applies them in memory, ahead of Raft. If the leader has purged
//! them, it is already sending its snapshot, which is then kept in memory too, unless it is too large. When there is space again,
//! Raft stores the same entries, and `applied` skips them.
//!
//! **Invariants**
//! - I1  only committed entries are served.
//! - I2  nothing is acknowledged to Raft: the follower counts toward no quorum for what it has only in memory.
//! - I3  all chunks of one snapshot transfer go either here or to Raft.
//!
//! **Tests**  `election/leadership_transfer/tests.rs`, `state/applied/tests.rs`; on real disks
//! `chaos/live/python/full_metadata.py`.

use crate::election::leader_tracker::{LeaderAt, LeaderTracker};
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::raft_types::{Entry, SnapshotChunk, SnapshotMeta};
use crate::state::applied::SharedApplied;
use crate::storage::shared_log::SharedLog;
use meta_api::{IndexedSnapshot, PagedState};
use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{Mutex, watch};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A snapshot in memory may be so many times larger than the log may be.
const SNAPSHOT_FACTOR: u64 = 4;

pub(crate) struct ApplyAhead {
    applied: SharedApplied,
    log: SharedLog,
    leader_tracker: LeaderTracker,
    /// The snapshot transfer that bypasses Raft, with the bytes received. Set until the next transfer begins (I3).
    snapshot: Mutex<Option<(SnapshotMeta, Vec<u8>)>>,
    snapshot_bytes_max: u64,
    /// A snapshot did not fit in memory, so no other is tried while the disk stays full.
    is_too_large: AtomicBool,
}

impl ApplyAhead {
    pub(crate) fn new(
        applied: SharedApplied,
        log: SharedLog,
        leader_tracker: LeaderTracker,
        log_bytes_max: u64,
    ) -> Arc<Self> {
        let snapshot_bytes_max = log_bytes_max.saturating_mul(SNAPSHOT_FACTOR);
        let is_too_large = AtomicBool::new(false);
        Arc::new(Self { applied, log, leader_tracker, snapshot: Mutex::default(), snapshot_bytes_max, is_too_large })
    }

    /// Polls the leader whenever the log is full.
    pub(crate) async fn run(self: Arc<Self>, mut is_behind: watch::Receiver<bool>) {
        while is_behind.wait_for(|behind| *behind).await.is_ok() {
            if self.fetch().await.is_none_or(|count| count == 0) {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Applies entries up to a committed index. Returns false if the leader does not provide them.
    pub(crate) async fn advance_to(&self, index: Option<u64>) -> bool {
        while Some(self.applied.read().next_index()) <= index {
            if self.fetch().await.is_none() {
                return false;
            }
            tokio::task::yield_now().await;
        }
        true
    }

    /// Applies the leader's next entries, and returns how many it sent.
    async fn fetch(&self) -> Option<usize> {
        let LeaderAt::Peer(leader) = self.leader_tracker.leader() else { return None };
        let from = self.applied.read().next_index();
        let response = self.leader_tracker.call(leader, PeerRequest::Committed { from }).await;
        let Ok(PeerResponse::Committed(Some(entries))) = response else { return None };
        let _updating = self.applied.lock_updates().await;
        entries.iter().for_each(|entry| self.applied.write().apply_ahead(entry));
        Some(entries.len())
    }

    /// Serves another node's fetch.
    pub(crate) fn committed_entries(&self, from: u64) -> Option<Vec<Entry>> {
        let last = self.applied.read().last?;
        self.log.entries_through(from, last) // I1
    }

    /// Takes a chunk of a snapshot that is needed and has no space on disk. Returns whether the leader should send the next
    /// chunk, or `None` if the transfer is Raft's.
    pub(crate) async fn take_chunk(&self, chunk: &SnapshotChunk, is_full: bool) -> Option<bool> {
        let mut snapshot = self.snapshot.lock().await;
        if chunk.offset == 0 {
            let was_too_large = self.is_too_large.fetch_and(is_full, Ordering::Relaxed);
            let is_needed = is_full && !was_too_large && chunk.meta.last_log_id > self.applied.read().last;
            *snapshot = is_needed.then(|| (chunk.meta.clone(), Vec::new()));
        }
        let (meta, bytes) = snapshot.as_mut()?;
        if *meta != chunk.meta || usize::try_from(chunk.offset) != Ok(bytes.len()) {
            return Some(false);
        }
        if chunk.offset > self.snapshot_bytes_max {
            tracing::warn!("the leader's metadata snapshot fits neither on disk nor in memory: free space on the disk");
            self.is_too_large.store(true, Ordering::Relaxed);
            *bytes = Vec::new();
            return Some(false);
        }
        bytes.extend_from_slice(&chunk.data);
        if chunk.done {
            self.load(meta.clone(), std::mem::take(bytes)).await;
        }
        Some(!chunk.done) // I2
    }

    async fn load(&self, meta: SnapshotMeta, bytes: Vec<u8>) {
        let applied = self.applied.clone();
        let updating = self.applied.lock_updates().await;
        let load = move || -> Result<(), Box<dyn Error + Send + Sync>> {
            let state = PagedState::from(Arc::new(IndexedSnapshot::from_bytes(bytes.into())?));
            let events = applied.difference(&state)?;
            let unused = applied.write().replace_ahead(state, meta, &events);
            drop((updating, unused));
            Ok(())
        };
        // After a failure the leader sends the snapshot again.
        if let Ok(Err(error)) = tokio::task::spawn_blocking(load).await {
            tracing::warn!("cannot read the leader's metadata snapshot: {error}");
        }
    }
}
