//! openraft's log storage: keeps the entries in memory and passes their bytes to the WAL writer thread.
//!
//! **Invariants**  those of [`crate::storage::wal`] and [`crate::storage::mem_log`], and
//! - I1  memory and file see the same records in the same order.
//! - I2  entries are purged only once a snapshot on disk covers them. Openraft requests the purge while it installs a received
//!   snapshot; the purge waits until that is durable, so a restart finds the old snapshot and the whole log.
//!
//! **Out of scope**  The file format (`wal`), startup recovery (`log_recovery`), the applied state (`state_machine`).
//!
//! **Tests**  `log_store/tests.rs`: openraft's own suite, also with the file reopened around each call; every kill point.

use crate::error::OpenError;
use crate::fatal::FatalSwitch;
use crate::raft_types::{Entry, LogId, RaftTypes, StorageError, Vote};
use crate::storage::log_recovery::RecoveredLog;
use crate::storage::mem_log::NonContiguous;
use crate::storage::shared_log::SharedLog;
use crate::storage::snapshots::SnapshotCoverage;
use crate::storage::vote_floor::VoteFloor;
use crate::storage::wal::{BODY_BYTES, FileOptions, LogRecord, WalCounters, WalSpace, WalWriter};
use bytes::{Bytes, BytesMut};
use openraft::storage::{LogFlushed, LogState, RaftLogStorage};
use openraft::{AnyError, EntryPayload, OptionalSend, RaftLogReader, StorageIOError};
use std::fmt::Debug;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex};
use tokio::sync::oneshot;

/// The durable log of one node.
#[derive(Debug)]
pub(crate) struct LogStore {
    memory: SharedLog,
    writer: WalWriter,
    options: FileOptions,
    /// The newest commit mark, written lazily with the next record: it only saves work after a restart.
    committed_unwritten: Option<LogRecord>,
    covered: SnapshotCoverage,
    /// A purge that waits for its snapshot (I2).
    purge_pending: Option<LogId>,
    vote_floor: VoteFloor,
}

impl LogStore {
    /// Starts the writer thread for a recovered log.
    ///
    /// # Errors
    /// [`OpenError`] if the thread cannot be spawned.
    pub(crate) fn start(
        recovered: RecoveredLog,
        covered: SnapshotCoverage,
        fatal: FatalSwitch,
    ) -> Result<Self, OpenError> {
        let RecoveredLog { file, memory, options } = recovered;
        let floor = memory.vote_floor();
        let writer = WalWriter::start(file, fatal);
        let writer = writer.map_err(|error| OpenError::Raft { reason: format!("no thread for the log: {error}") })?;
        let memory = SharedLog(Arc::new(Mutex::new(memory)));
        let vote_floor = VoteFloor::new(floor, memory.clone(), covered.clone());
        let committed_unwritten = None;
        let purge_pending = None;
        Ok(Self { memory, writer, options, committed_unwritten, covered, purge_pending, vote_floor })
    }

    pub(crate) fn counters(&self) -> Arc<WalCounters> {
        self.writer.counters()
    }

    pub(crate) fn room(&self) -> WalSpace {
        self.writer.space()
    }

    pub(crate) fn vote_floor(&self) -> VoteFloor {
        self.vote_floor.clone()
    }

    /// Performs the pending purge once a snapshot covers it (I2).
    fn purge_when_covered(&mut self) {
        let Some(upto) = self.purge_pending.filter(|upto| self.covered.reaches(*upto)) else { return };
        self.purge_pending = None;
        let purged = self.memory.lock().purge(upto);
        // No fsync: a lost purge only leaves entries that the snapshot also holds.
        let mut body = BytesMut::new();
        LogRecord::Purged(upto).encode(&mut body);
        self.writer.append_unsynced(body.freeze());
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            drop(runtime.spawn_blocking(move || drop(purged)));
        }
        self.rewrite_when_mostly_dead();
    }

    /// Applies records in memory and returns their encoded group bodies.
    fn record(&mut self, records: impl Iterator<Item = LogRecord>) -> Result<Vec<Bytes>, NonContiguous> {
        let committed = self.committed_unwritten.take();
        let mut memory = self.memory.lock();
        let mut bodies = Vec::new();
        let mut body = BytesMut::new();
        // The mark is in memory already.
        committed.into_iter().for_each(|mark| mark.encode(&mut body));
        for record in records {
            let before = body.len();
            record.encode(&mut body);
            let bytes = u64::try_from(body.len() - before).unwrap_or(u64::MAX);
            memory.apply(record, bytes)?; // I1: in the order of the bodies.
            if body.len() >= BODY_BYTES {
                bodies.push(body.split().freeze());
            }
        }
        if !body.is_empty() {
            bodies.push(body.freeze());
        }
        Ok(bodies)
    }

    /// Records something and waits until it is durable.
    async fn record_durably(&mut self, record: LogRecord) -> Result<(), StorageError> {
        self.purge_when_covered();
        let bodies = self.record(std::iter::once(record)).map_err(storage_error)?;
        let (done, durable) = oneshot::channel();
        let done = move || {
            let _ = done.send(());
        };
        self.writer.append(bodies, Box::new(done));
        let stopped = |_| StorageIOError::write_logs(AnyError::error("the log's writer has stopped"));
        Ok(durable.await.map_err(stopped)?)
    }

    /// Rewrites the file once most of it is garbage.
    fn rewrite_when_mostly_dead(&mut self) {
        let used = self.writer.counters().used_bytes.load(std::sync::atomic::Ordering::Relaxed);
        let live = self.memory.lock().live_bytes();
        if used < self.options.rewrite_bytes_min || live.saturating_mul(2) > used {
            return;
        }
        self.committed_unwritten = None;
        self.writer.replace(self.memory.lock().to_records());
    }
}

impl RaftLogStorage<RaftTypes> for LogStore {
    type LogReader = SharedLog;

    async fn get_log_state(&mut self) -> Result<LogState<RaftTypes>, StorageError> {
        let memory = self.memory.lock();
        let purged = memory.purged();
        let last = memory.last();
        Ok(LogState { last_purged_log_id: purged.max(self.purge_pending), last_log_id: last.max(self.purge_pending) })
    }

    async fn get_log_reader(&mut self) -> SharedLog {
        self.memory.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        self.record_durably(LogRecord::Vote(*vote)).await
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.memory.lock().vote())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), StorageError> {
        if self.vote_floor.is_active() {
            return Ok(()); // The commit mark stores the vote floor.
        }
        let mark = LogRecord::Committed(committed);
        self.committed_unwritten = Some(mark.clone());
        let kept = self.memory.lock().apply(mark, 0);
        kept.map_err(storage_error)
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, StorageError> {
        if self.vote_floor.is_active() { Ok(None) } else { Ok(self.memory.lock().committed()) }
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<RaftTypes>) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        self.purge_when_covered();
        let marked = entries.into_iter().inspect(|entry| {
            if let EntryPayload::Normal(batch) = &entry.payload {
                batch.mark_logged();
            }
        });
        let bodies = self.record(marked.map(LogRecord::Entry)).map_err(storage_error)?;
        let bytes: usize = bodies.iter().map(Bytes::len).sum();
        self.writer.append(bodies, Box::new(move || callback.log_io_completed(Ok(()))));
        // While the disk works, and more than came, so that packing catches up.
        self.memory.lock().pack(2 * bytes);
        Ok(())
    }

    async fn truncate(&mut self, log_id: LogId) -> Result<(), StorageError> {
        self.record_durably(LogRecord::Truncate(log_id)).await
    }

    async fn purge(&mut self, log_id: LogId) -> Result<(), StorageError> {
        self.purge_pending = self.purge_pending.max(Some(log_id));
        self.purge_when_covered();
        Ok(())
    }
}

impl RaftLogReader<RaftTypes> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, StorageError> {
        self.memory.try_get_log_entries(range).await
    }
}

impl Drop for LogStore {
    fn drop(&mut self) {
        // Not needed for safety: this saves the next start a purge and rediscovering the commit index.
        self.purge_when_covered();
        if let Ok(bodies) = self.record(std::iter::empty()) {
            bodies.into_iter().for_each(|body| self.writer.append_unsynced(body));
        }
    }
}

/// Openraft violated its own log contract; this error stops it.
fn storage_error(error: NonContiguous) -> StorageError {
    StorageIOError::write_logs(AnyError::new(&error)).into()
}

#[cfg(test)]
mod tests;
