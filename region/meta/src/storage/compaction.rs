//! Snapshot trigger based on log bytes; openraft's own policy counts entries regardless of size.
//!
//! Checked by the write queue after each batch, and periodically on every node, because a follower's log grows without local
//! writes.

use crate::raft_types::Raft;
use crate::state::applied::SharedApplied;
use crate::storage::snapshots::Snapshots;
use crate::storage::wal::WalCounters;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// No snapshot is due before the log has grown by this much.
const SNAPSHOT_LOG_BYTES: u64 = 16 << 20;
/// The log may be so many times longer while a snapshot is sent, because its receiver needs all entries after it.
const SENDING_FACTOR: u64 = 4;
/// Retry delay for a snapshot deferred for lack of space.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// Bounds the log, and with it the startup time and the changes that are kept in memory.
pub(crate) struct Compaction {
    raft: Raft,
    wal: Arc<WalCounters>,
    applied: SharedApplied,
    snapshots: Arc<Snapshots>,
    log_bytes_max: u64,
    /// The log size when the last snapshot was triggered.
    triggered_at: AtomicU64,
    /// When the last snapshot was deferred.
    deferred_at: Mutex<Option<Instant>>,
}

impl Compaction {
    pub(crate) fn new(
        raft: Raft,
        wal: Arc<WalCounters>,
        applied: SharedApplied,
        snapshots: Arc<Snapshots>,
        log_bytes_max: u64,
    ) -> Self {
        Self {
            raft,
            wal,
            applied,
            snapshots,
            log_bytes_max,
            triggered_at: AtomicU64::new(0),
            deferred_at: Mutex::default(),
        }
    }

    pub(crate) async fn snapshot_if_due(&self) {
        let used = self.wal.used_bytes.load(Ordering::Relaxed);
        let mut triggered_at = self.triggered_at.load(Ordering::Relaxed);
        if used < triggered_at {
            // The log was rewritten.
            triggered_at = 0;
            self.triggered_at.store(0, Ordering::Relaxed);
        }
        if used - triggered_at < self.due_bytes() && !self.is_retry_due() {
            return;
        }
        self.triggered_at.store(used, Ordering::Relaxed);
        // An error means that Raft has stopped; the next write reports it.
        let _ = self.raft.trigger().snapshot().await;
    }

    /// The growth of the log at which a snapshot is due. If memory allows, that is half the state's size: each snapshot writes the
    /// whole state, but a log byte costs more at startup than a snapshot byte.
    fn due_bytes(&self) -> u64 {
        let factor = if self.snapshots.is_sending() { SENDING_FACTOR } else { 1 };
        let half_state = self.applied.read().state.bytes() / 2;
        half_state.min(self.log_bytes_max.saturating_mul(factor)).max(SNAPSHOT_LOG_BYTES)
    }

    /// Whether there was no space for the last snapshot, and some time has passed.
    fn is_retry_due(&self) -> bool {
        let mut deferred_at = self.deferred_at.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.snapshots.lacks_space() {
            *deferred_at = None;
            return false;
        }
        let since = *deferred_at.get_or_insert_with(Instant::now);
        let is_due = since.elapsed() >= RETRY_AFTER;
        if is_due {
            *deferred_at = None;
        }
        is_due
    }
}
