//! When to take a snapshot: by the bytes of the log, for openraft would count entries of any size.
//!
//! **What**  The write queue asks after each of its batches, and every node now and then, for what fills the log of a
//! node that does not lead comes from the leader.

use crate::applied::SharedApplied;
use crate::raft_types::Raft;
use crate::snapshots::Snapshots;
use crate::wal::WalCounters;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// A snapshot is due when the log has grown by this, and by half of what the state takes: a byte of the log costs a start more than
/// a byte of the snapshot.
const SNAPSHOT_LOG_BYTES: u64 = 16 << 20;
/// A snapshot that was put off for lack of space is tried again after so long.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// Bounds the log, and with it the time that a start takes, in proportion to the state.
pub(crate) struct Compaction {
    raft: Raft,
    wal: Arc<WalCounters>,
    applied: SharedApplied,
    snapshots: Arc<Snapshots>,
    /// Where the log ended when the last snapshot was asked for.
    asked_at: AtomicU64,
    /// When it was put off.
    put_off: Mutex<Option<Instant>>,
}

impl Compaction {
    pub(crate) fn new(raft: Raft, wal: Arc<WalCounters>, applied: SharedApplied, snapshots: Arc<Snapshots>) -> Self {
        Self { raft, wal, applied, snapshots, asked_at: AtomicU64::new(0), put_off: Mutex::default() }
    }

    pub(crate) async fn ask_when_due(&self) {
        let used = self.wal.used_bytes.load(Ordering::Relaxed);
        let mut asked_at = self.asked_at.load(Ordering::Relaxed);
        if used < asked_at {
            // The log was rewritten.
            asked_at = 0;
            self.asked_at.store(0, Ordering::Relaxed);
        }
        let due = SNAPSHOT_LOG_BYTES.max(self.applied.read().state.bytes() / 2);
        if used - asked_at < due && !self.is_worth_a_retry() {
            return;
        }
        self.asked_at.store(used, Ordering::Relaxed);
        // An error means that raft has stopped; the next write meets it.
        let _ = self.raft.trigger().snapshot().await;
    }
    /// Whether there was no space for the last snapshot, and some time has passed.
    fn is_worth_a_retry(&self) -> bool {
        let mut put_off = self.put_off.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.snapshots.lacks_space() {
            *put_off = None;
            return false;
        }
        let since = *put_off.get_or_insert_with(Instant::now);
        let is_due = since.elapsed() >= RETRY_AFTER;
        if is_due {
            *put_off = None;
        }
        is_due
    }
}
