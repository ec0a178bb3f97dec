//! A shared reference to the in-memory log, for readers beside the log store.

use crate::raft_types::{Entry, LogId, RaftTypes, StorageError};
use crate::storage::mem_log::MemLog;
use openraft::{OptionalSend, RaftLogReader};
use std::fmt::Debug;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Maximum bytes of one read for replication.
const READ_BYTES_MAX: u64 = 4 << 20;
/// Maximum entries of one read for a follower with a full log; far less than a watcher's queue holds.
const READ_ENTRIES_MAX: u64 = 256;

/// Reads entries while the store goes on writing.
#[derive(Clone, Debug)]
pub(crate) struct SharedLog(pub(super) Arc<Mutex<MemLog>>);

impl RaftLogReader<RaftTypes> for SharedLog {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, StorageError> {
        Ok(self.lock().range(range))
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>, StorageError> {
        Ok(self.lock().range_limited(start, end, READ_BYTES_MAX))
    }
}

impl SharedLog {
    /// The last entry, or the purge mark when there is none.
    pub(crate) fn last(&self) -> Option<LogId> {
        self.lock().last()
    }

    /// The first entries of `from..=last`; `None` if some are purged, or the log does not contain `last`.
    pub(crate) fn entries_through(&self, from: u64, last: LogId) -> Option<Vec<Entry>> {
        let log = self.lock();
        let has_all = log.at(last.index) == Some(last) && log.purged().is_none_or(|purged| purged.index < from);
        let end = from.saturating_add(READ_ENTRIES_MAX).min(last.index + 1);
        has_all.then(|| log.range_limited(from, end, READ_BYTES_MAX))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, MemLog> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
