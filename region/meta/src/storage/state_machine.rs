//! openraft's state machine: the applied state in memory, with snapshots on disk.
//!
//! Applying touches no file, because the log is already durable. Startup loads the snapshot and reapplies the rest of the log.
//! Openraft applies entries and sends heartbeats on one thread, so work proportional to the state size is done in small steps or
//! on a blocking thread.
//!
//! **Out of scope**  Request semantics (`meta-api`), the snapshot file (`snapshots`).
//!
//! **Tests**  `log_store/tests.rs` runs openraft's suite on it.

use crate::error::{IoFailure, MetaFatal, OpenError};
use crate::fatal::FatalSwitch;
use crate::raft_types::{Entry, LogId, RaftTypes, SnapshotMeta, StorageError, StoredMembership, WriteResponses};
use crate::state::applied::SharedApplied;
use crate::storage::snapshots::{Origin, Snapshots};
use bytes::BytesMut;
use meta_api::{MetaState, SnapshotError};
use openraft::storage::{RaftStateMachine, Snapshot};
use openraft::{AnyError, OptionalSend, RaftSnapshotBuilder, StorageIOError};
use std::io::Cursor;
use std::sync::Arc;

/// Items of the state that are read at a time for a snapshot: some hundred microseconds.
const STEP_ITEMS: usize = 512;
/// Bytes of a snapshot that are gathered for one write.
const PART_BYTES: usize = 1 << 20;

/// The state machine that openraft drives.
#[derive(Debug, Clone)]
pub(crate) struct StateMachine {
    applied: SharedApplied,
    snapshots: Arc<Snapshots>,
    fatal: FatalSwitch,
}

/// A view of the state at one entry, on its way to disk.
pub(crate) struct SnapshotBuilder {
    meta: SnapshotMeta,
    view: u64,
    machine: StateMachine,
}

impl Drop for SnapshotBuilder {
    fn drop(&mut self) {
        drop(self.machine.applied.write().thaw(self.view));
    }
}

impl StateMachine {
    /// Starts from the snapshot, when there is one.
    pub(crate) fn new(snapshots: Snapshots, found: Option<(SnapshotMeta, MetaState)>, fatal: FatalSwitch) -> Self {
        let applied = SharedApplied::default();
        if let Some((meta, state)) = found {
            drop(applied.write().replace(state, meta.last_log_id, meta.last_membership, &[]));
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
        let (snapshots, found) = self.snapshots.reopened();
        Self::new(snapshots, found, self.fatal.clone())
    }

    pub(crate) fn snapshots(&self) -> Arc<Snapshots> {
        Arc::clone(&self.snapshots)
    }

    /// Runs file I/O on a blocking thread.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Snapshots) -> Result<T, IoFailure> + Send + 'static,
    ) -> Result<Result<T, IoFailure>, StorageError> {
        let snapshots = Arc::clone(&self.snapshots);
        let done = tokio::task::spawn_blocking(move || work(&snapshots)).await;
        Ok(done.map_err(|error| StorageIOError::write_snapshot(None, AnyError::new(&error)))?)
    }

    /// Like `on_disk`, for work that can be deferred; `None` if the disk is full.
    async fn on_disk_unless_full<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Snapshots) -> Result<T, IoFailure> + Send + 'static,
    ) -> Result<Option<T>, StorageError> {
        match self.on_disk(work).await? {
            Ok(done) => Ok(Some(done)),
            Err(failure) if failure.is_full() => {
                self.snapshots.record_deferred(&failure);
                Ok(None)
            }
            Err(failure) => Err(self.fail(failure)),
        }
    }

    /// Ends the process, and openraft.
    fn fail(&self, failure: IoFailure) -> StorageError {
        let error = StorageIOError::write_snapshot(None, AnyError::new(&failure));
        self.fatal.trip(failure.into());
        error.into()
    }

    async fn read(&self) -> Result<Option<Snapshot<RaftTypes>>, StorageError> {
        let snapshots = Arc::clone(&self.snapshots);
        let stored = tokio::task::spawn_blocking(move || snapshots.read()).await;
        let stored = stored.map_err(|error| StorageIOError::read_snapshot(None, AnyError::new(&error)))?;
        let stored = stored.map_err(|error: OpenError| {
            let cause = StorageIOError::read_snapshot(None, AnyError::new(&error));
            self.fatal.trip(MetaFatal::Raft { reason: error.to_string() });
            cause
        })?;
        Ok(stored.map(|stored| Snapshot { meta: stored.meta, snapshot: Box::new(Cursor::new(stored.state)) }))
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
        let _updating = self.applied.lock_updates().await;
        let mut applied = self.applied.write();
        Ok(entries.into_iter().map(|entry| applied.apply(&entry)).collect())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        let mut applied = self.applied.write();
        let snapshot_id = applied.last.map_or_else(|| "empty".to_owned(), |last| last.to_string());
        let meta = SnapshotMeta { last_log_id: applied.last, last_membership: applied.membership.clone(), snapshot_id };
        SnapshotBuilder { meta, view: applied.freeze(), machine: self.clone() }
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>, StorageError> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<(), StorageError> {
        let _updating = self.applied.lock_updates().await;
        let received = snapshot.into_inner();
        let applied = self.applied.clone();
        let read = tokio::task::spawn_blocking(move || {
            let state = MetaState::from_snapshot(&received)?;
            let events = applied.read().difference(&state);
            Ok::<_, SnapshotError>((received, state, events))
        });
        let signature = Some(meta.signature());
        let unread = |error: AnyError| StorageIOError::read_snapshot(signature.clone(), error);
        let read = read.await.map_err(|error| unread(AnyError::new(&error)))?;
        let (received, state, events) = read.map_err(|error| unread(AnyError::new(&error)))?;
        // Persist before use: a restart must not find older state than reads have returned.
        let saved = meta.clone();
        let saved = self.on_disk(move |snapshots| snapshots.install(&saved, &received));
        // Openraft relies on the snapshot from here on. Its space was reserved earlier.
        saved.await?.map_err(|failure| self.fail(failure))?;
        let before = self.applied.write().replace(state, meta.last_log_id, meta.last_membership.clone(), &events);
        // Dropping a large state is slow, so do it in the background.
        drop(tokio::task::spawn_blocking(move || drop((before, events))));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<RaftTypes>>, StorageError> {
        self.read().await
    }
}

impl RaftSnapshotBuilder<RaftTypes> for SnapshotBuilder {
    /// Writes the snapshot. Openraft needs only its metadata; replication reads the data from the file.
    async fn build_snapshot(&mut self) -> Result<Snapshot<RaftTypes>, StorageError> {
        let is_saved = self.build().await?;
        // Openraft ignores a snapshot that is no newer than the one it knows, and then purges nothing.
        let meta = if is_saved { self.meta.clone() } else { self.machine.snapshots.current().unwrap_or_default() };
        Ok(Snapshot { meta, snapshot: Box::default() })
    }
}

impl SnapshotBuilder {
    /// Returns whether the snapshot was written: it may be deferred for lack of space, or obsolete.
    async fn build(&mut self) -> Result<bool, StorageError> {
        let machine = &self.machine;
        let meta = self.meta.clone();
        let Some(bytes) = machine.applied.read().frozen_bytes(self.view) else { return Ok(false) };
        let draft = machine.on_disk_unless_full(move |snapshots| {
            let mut draft = snapshots.draft(Origin::Local, bytes)?;
            draft.begin(&meta, bytes).map(|()| draft)
        });
        let Some(mut draft) = draft.await? else { return Ok(false) };
        let mut part = BytesMut::new();
        let mut is_read = false;
        while !is_read {
            part.clear();
            while !is_read && part.len() < PART_BYTES {
                tokio::task::yield_now().await;
                let Some(was_all) = machine.applied.write().read_frozen(self.view, STEP_ITEMS, &mut part) else {
                    return Ok(false);
                };
                is_read = was_all;
            }
            let written = machine.on_disk_unless_full(move |_| draft.append(&part).map(|()| (draft, part)));
            let Some(written) = written.await? else { return Ok(false) };
            (draft, part) = written;
        }
        let meta = self.meta.clone();
        let saved = machine.on_disk_unless_full(move |snapshots| snapshots.finish(draft, &meta));
        let is_saved = saved.await?.is_some();
        if is_saved {
            machine.snapshots.record_success();
        }
        Ok(is_saved)
    }
}
