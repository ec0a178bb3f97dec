//! The snapshot file: the state machine as of one log entry. The applied state reads its unchanged items from it (ADR 0071).
//!
//! **Invariants**
//! - I1  [`SnapshotCoverage`] never exceeds what the renamed file holds.
//!
//! **Out of scope**  When to take a snapshot (`compaction`), the encoding of the state (`meta-api`).
//!
//! **Tests**  `snapshots/tests.rs`, `directory/tests.rs`.

mod draft;
mod file;
mod incoming;

pub(crate) use draft::DRAFTS;
pub(crate) use file::StoredSnapshot;
pub(crate) use incoming::ChunkOutcome;

use crate::error::{IoFailure, OpenError};
use crate::fatal::FatalSwitch;
use crate::raft_types::{LogId, RaftTypes, SnapshotChunk, SnapshotMeta};
use crate::snapshot_data::SnapshotData;
use crate::storage::wal::{FileOptions, sync_dir};
use draft::{CompleteDraft, Draft, Origin, Target};
use incoming::Incoming;
use meta_api::{IndexedSnapshot, PagedState};
use openraft::Snapshot;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The snapshot file of one node.
#[derive(Debug)]
pub(crate) struct Snapshots {
    target: Target,
    /// Held while a draft is renamed into place.
    rename_lock: Mutex<()>,
    current: Mutex<Option<StoredSnapshot>>,
    covered: SnapshotCoverage,
    incoming: Mutex<Incoming>,
    /// Each transfer to another node has a reference.
    outgoing: Arc<()>,
    /// The last snapshot was deferred because the disk is full.
    lacks_space: AtomicBool,
}

/// The last index in the snapshot on disk, readable without a lock while another is written.
#[derive(Clone, Debug, Default)]
pub(crate) struct SnapshotCoverage(Arc<AtomicU64>);

impl SnapshotCoverage {
    pub(crate) fn reaches(&self, log_id: LogId) -> bool {
        log_id.index < self.0.load(Ordering::Acquire)
    }

    fn advance(&self, last: Option<LogId>) {
        self.0.fetch_max(last.map_or(0, |last| last.index + 1), Ordering::AcqRel);
    }

    /// For a log without snapshots.
    #[cfg(test)]
    pub(crate) fn everything() -> Self {
        Self(Arc::new(AtomicU64::new(u64::MAX)))
    }
}

/// Why a chunk of another voter's snapshot was not stored.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ChunkError {
    NoSpace,
    Failed(String),
}

impl Snapshots {
    /// Verifies the snapshot, if there is one. A read of it that fails later trips `fatal`.
    ///
    /// # Errors
    /// [`OpenError::Damaged`] when the file is not what was written.
    pub(crate) fn open(path: &Path, options: FileOptions, fatal: &FatalSwitch) -> Result<Self, OpenError> {
        let covered = SnapshotCoverage::default();
        let current = file::open(path, fatal)?;
        if let Some(current) = &current {
            // The process may have crashed between the rename and the directory fsync.
            sync_dir(dir_of(path))?;
            covered.advance(current.meta.last_log_id);
        }
        Ok(Self {
            target: Target { path: path.to_owned(), options, fatal: fatal.clone() },
            rename_lock: Mutex::default(),
            current: Mutex::new(current),
            covered,
            incoming: Mutex::default(),
            outgoing: Arc::default(),
            lacks_space: AtomicBool::new(false),
        })
    }

    /// Makes a state the snapshot, unless a newer one was installed meanwhile. Gives up when `is_wanted` returns false. Blocks.
    ///
    /// # Errors
    /// The failed file operation; the old snapshot is untouched then, unless its directory could not be synced.
    pub(crate) fn save(
        &self,
        meta: &SnapshotMeta,
        state: &PagedState,
        is_wanted: impl Fn() -> bool,
    ) -> Result<Option<Arc<IndexedSnapshot>>, IoFailure> {
        let mut draft = Draft::create(&self.target, Origin::Local, meta, state.snapshot_bytes())?;
        let append = |part: &[u8]| if is_wanted() { draft.append(part).map_err(Some) } else { Err(None) };
        if let Err(failure) = state.write_snapshot(append) {
            return failure.map_or(Ok(None), Err);
        }
        let saved = self.make_current(draft.complete()?)?;
        self.record_success();
        self.discard_unneeded();
        Ok(saved)
    }

    /// Stores a chunk of another voter's snapshot. Blocks.
    ///
    /// # Errors
    /// [`ChunkError`]; the sender has to start again.
    pub(crate) fn receive(&self, chunk: &SnapshotChunk) -> Result<ChunkOutcome, ChunkError> {
        let outcome = lock(&self.incoming).receive(&self.target, chunk);
        outcome.map_err(|failure| {
            if failure.is_full() {
                self.record_deferred(&failure);
                return ChunkError::NoSpace;
            }
            let reason = failure.to_string();
            if failure.source.kind() != io::ErrorKind::InvalidData {
                self.target.fatal.trip(failure.into());
            }
            ChunkError::Failed(reason)
        })
    }

    /// Makes the snapshot that was received last the current one; `None` if there is none. Blocks.
    ///
    /// # Errors
    /// As with [`Self::save`], but it needs no space.
    pub(crate) fn install(&self) -> Result<Option<Arc<IndexedSnapshot>>, IoFailure> {
        let Some(draft) = lock(&self.incoming).take_complete() else { return Ok(None) };
        let state = Arc::clone(&draft.stored.state);
        self.make_current(draft)?;
        self.record_success();
        Ok(Some(state))
    }

    /// Frees the space of a received snapshot that will not be installed. Blocks.
    pub(crate) fn discard_unneeded(&self) {
        let covered = self.current().and_then(|meta| meta.last_log_id);
        lock(&self.incoming).discard_unneeded(covered);
    }

    /// Durable when this returns. `None` if the current snapshot is newer.
    fn make_current(&self, draft: CompleteDraft) -> Result<Option<Arc<IndexedSnapshot>>, IoFailure> {
        let _guard = lock(&self.rename_lock);
        let last = draft.stored.meta.last_log_id;
        if self.current().is_some_and(|current| current.last_log_id > last) {
            return Ok(None);
        }
        let stored = draft.rename_to(self.path())?;
        sync_dir(dir_of(self.path()))?;
        let state = Arc::clone(&stored.state);
        // Closing the old file can take long, so it is dropped outside the lock.
        let _replaced = lock(&self.current).replace(stored);
        self.covered.advance(last); // I1
        Ok(Some(state))
    }

    /// Records that a snapshot was deferred for lack of space; warns once.
    pub(crate) fn record_deferred(&self, failure: &IoFailure) {
        if !self.lacks_space.swap(true, Ordering::Relaxed) {
            tracing::warn!("{failure}; the metadata's snapshot waits, and its log grows, until there is space again");
        }
    }

    /// Records that a snapshot had enough space.
    fn record_success(&self) {
        if self.lacks_space.swap(false, Ordering::Relaxed) {
            tracing::info!("there is space for the metadata's snapshot again");
        }
    }

    pub(crate) fn lacks_space(&self) -> bool {
        self.lacks_space.load(Ordering::Relaxed)
    }

    /// What the snapshot on disk covers.
    pub(crate) fn current(&self) -> Option<SnapshotMeta> {
        lock(&self.current).as_ref().map(|current| current.meta.clone())
    }

    pub(crate) fn stored(&self) -> Option<StoredSnapshot> {
        lock(&self.current).clone()
    }

    /// The snapshot on disk, for openraft to send.
    pub(crate) fn to_send(&self) -> Option<Snapshot<RaftTypes>> {
        let StoredSnapshot { meta, state } = self.stored()?;
        Some(Snapshot { meta, snapshot: Box::new(SnapshotData::new(state, &self.outgoing)) })
    }

    pub(crate) fn is_sending(&self) -> bool {
        Arc::strong_count(&self.outgoing) > 1
    }

    pub(crate) fn covered(&self) -> SnapshotCoverage {
        self.covered.clone()
    }

    pub(crate) fn path(&self) -> &Path {
        &self.target.path
    }

    /// What a restart would find.
    #[cfg(test)]
    pub(crate) fn reopened(&self) -> Self {
        Self::open(self.path(), self.target.options, &self.target.fatal).expect("the snapshot reads back")
    }
}

/// Ignores poisoning: the guarded values are only ever assigned whole.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn dir_of(path: &Path) -> &Path {
    path.parent().unwrap_or_else(|| Path::new("."))
}

#[cfg(test)]
pub(crate) mod tests;
