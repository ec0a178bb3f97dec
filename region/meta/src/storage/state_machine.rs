//! openraft's state machine: a snapshot on disk, and the changes since then in memory.
//!
//! Applying writes no file, because the log is already durable. Startup indexes the snapshot and reapplies the rest of the log.
//! Openraft applies entries and sends heartbeats on one thread, so work proportional to the state size is done on a blocking
//! thread.
//!
//! **Out of scope**  Request semantics (`meta-api`), the snapshot file (`snapshots`).
//!
//! **Tests**  `log_store/tests.rs` runs openraft's suite on it.

use crate::error::IoFailure;
use crate::fatal::FatalSwitch;
use crate::raft_types::{Entry, LogId, RaftTypes, SnapshotMeta, StorageError, StoredMembership, WriteResponses};
use crate::snapshot_data::SnapshotData;
use crate::state::applied::SharedApplied;
use crate::storage::snapshots::{Snapshots, StoredSnapshot};
use meta_api::{MetaRequest, PagedState};
use openraft::storage::{RaftStateMachine, Snapshot};
use openraft::{AnyError, EntryPayload, OptionalSend, RaftSnapshotBuilder, StorageIOError};
use std::sync::Arc;

/// The state machine that openraft drives.
#[derive(Debug, Clone)]
pub(crate) struct StateMachine {
    applied: SharedApplied,
    snapshots: Arc<Snapshots>,
    fatal: FatalSwitch,
}

/// The state at one entry, on its way to disk.
pub(crate) struct SnapshotBuilder {
    meta: SnapshotMeta,
    state: Option<PagedState>,
    machine: StateMachine,
}

impl StateMachine {
    /// Starts from the snapshot, when there is one.
    pub(crate) fn new(snapshots: Snapshots, fatal: FatalSwitch) -> Self {
        let applied = SharedApplied::default();
        if let Some(StoredSnapshot { meta, state }) = snapshots.stored() {
            drop(applied.write().replace(state.into(), meta.last_log_id, meta.last_membership, &[]));
        }
        Self { applied, snapshots: Arc::new(snapshots), fatal }
    }

    pub(crate) fn applied(&self) -> SharedApplied {
        self.applied.clone()
    }

    /// What the snapshot on disk covers.
    #[cfg(test)]
    pub(crate) fn snapshot_meta(&self) -> Option<SnapshotMeta> {
        self.snapshots.current()
    }

    /// The state machine that a restart would find.
    #[cfg(test)]
    pub(crate) fn reopened(&self) -> Self {
        Self::new(self.snapshots.reopened(), self.fatal.clone())
    }

    pub(crate) fn snapshots(&self) -> Arc<Snapshots> {
        Arc::clone(&self.snapshots)
    }

    /// Runs file I/O on a blocking thread.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, StorageError> {
        let machine = self.clone();
        let done = tokio::task::spawn_blocking(move || work(&machine)).await;
        done.map_err(|error| StorageIOError::write_snapshot(None, AnyError::new(&error)))?
    }

    /// Writes a snapshot, and reads from it from then on. It may be deferred for lack of space, or be obsolete. Blocks.
    fn save(&self, meta: &SnapshotMeta, state: &PagedState, is_wanted: impl Fn() -> bool) -> Result<(), StorageError> {
        match self.snapshots.save(meta, state, is_wanted) {
            Ok(Some(snapshot)) => {
                // Dropped outside the lock.
                let _unneeded = self.applied.write().state.rebase(snapshot);
            }
            Ok(None) => (),
            Err(failure) if failure.is_full() => self.snapshots.record_deferred(&failure),
            Err(failure) => return Err(self.fail(failure)),
        }
        Ok(())
    }

    /// Replaces the state with the snapshot that was received. Blocks.
    fn install(&self, meta: SnapshotMeta) -> Result<(), StorageError> {
        let unreadable = |error| StorageIOError::read_snapshot(Some(meta.signature()), error);
        // Persist before use: a restart must not find older state than reads have returned.
        let installed = self.snapshots.install().map_err(|failure| self.fail(failure))?;
        let state = PagedState::from(installed.ok_or_else(|| unreadable(AnyError::error("it was not received")))?);
        let events = self.applied.difference(&state).map_err(|error| unreadable(AnyError::new(&error)))?;
        // Dropped outside the lock.
        let _replaced = self.applied.write().replace(state, meta.last_log_id, meta.last_membership, &events);
        Ok(())
    }

    /// Ends the process, and openraft.
    fn fail(&self, failure: IoFailure) -> StorageError {
        let error = StorageIOError::write_snapshot(None, AnyError::new(&failure));
        self.fatal.trip(failure.into());
        error.into()
    }
}

fn requests_of(entry: &Entry) -> &[MetaRequest] {
    match &entry.payload {
        EntryPayload::Normal(batch) => batch.requests(),
        EntryPayload::Blank | EntryPayload::Membership(_) => &[],
    }
}

impl RaftStateMachine<RaftTypes> for StateMachine {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), StorageError> {
        let applied = self.applied.read();
        Ok((applied.last, applied.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<WriteResponses>, StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        self.applied.prefetch(|state| state.prefetch(entries.iter().flat_map(requests_of))).await;
        let _updating = self.applied.lock_updates().await;
        let mut applied = self.applied.write();
        Ok(entries.iter().map(|entry| applied.apply(entry)).collect())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        let mut applied = self.applied.write();
        let snapshot_id = applied.last.map_or_else(|| "empty".to_owned(), |last| last.to_string());
        let meta = SnapshotMeta { last_log_id: applied.last, last_membership: applied.membership.clone(), snapshot_id };
        SnapshotBuilder { meta, state: applied.fork_for_snapshot(), machine: self.clone() }
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<SnapshotData>, StorageError> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, data: Box<SnapshotData>) -> Result<(), StorageError> {
        let updating = self.applied.lock_updates().await;
        let meta = meta.clone();
        let install = move |machine: &Self| {
            // No other snapshot is received while `data` exists.
            let _held = (updating, data);
            machine.install(meta)
        };
        self.on_disk(install).await
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<RaftTypes>>, StorageError> {
        Ok(self.snapshots.to_send())
    }
}

impl RaftSnapshotBuilder<RaftTypes> for SnapshotBuilder {
    /// Writes the snapshot. Openraft needs only its metadata; replication reads the data from the file.
    async fn build_snapshot(&mut self) -> Result<Snapshot<RaftTypes>, StorageError> {
        if let Some(state) = self.state.take() {
            // A shutdown drops this future, and then waits for the blocking thread.
            let running = Arc::new(());
            let waiter = Arc::downgrade(&running);
            let meta = self.meta.clone();
            self.machine.on_disk(move |machine| machine.save(&meta, &state, || waiter.strong_count() > 0)).await?;
        }
        // Openraft ignores a snapshot that is no newer than the one it knows, and then purges nothing.
        let meta = self.machine.snapshots.current().unwrap_or_default();
        Ok(Snapshot { meta, snapshot: Box::default() })
    }
}
