//! Log recovery at startup: replays the log and aligns it with the snapshot.
//!
//! A process may crash at any point while it installs a received snapshot:
//!
//! ```text
//! the log ends before the snapshot's last entry,    crashed before the purge: the remaining log is discarded
//! or has a different entry at that index            and continues after the snapshot
//! the log starts after the snapshot ends            an older version purged first: see `vote_floor`
//! ```
//!
//! **Out of scope**  Replaying records (`mem_log`), openraft's traits (`log_store`).
//!
//! **Tests**  `log_recovery/tests.rs`.

use crate::error::{IoFailure, OpenError};
use crate::raft_types::LogId;
use crate::storage::mem_log::MemLog;
use crate::storage::wal::{FileOptions, LogFile, LogRecord, OpenedLog, StoredRecord};
use bytes::BytesMut;
use std::path::Path;

/// Whether the node can fetch lost entries from other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Peers {
    None,
    Reachable,
}

/// A log that was read and is not yet in use.
#[derive(Debug)]
pub(crate) struct RecoveredLog {
    pub(crate) file: LogFile,
    pub(crate) memory: MemLog,
    pub(crate) options: FileOptions,
}

/// Why a log cannot be aligned with the snapshot.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AlignError {
    #[error(transparent)]
    Io(#[from] IoFailure),
    #[error("{0}")]
    Gap(String),
}

impl RecoveredLog {
    /// Replays the log file.
    ///
    /// # Errors
    /// [`OpenError`] when the file is damaged or cannot be read.
    pub(crate) fn read(path: &Path, options: FileOptions) -> Result<Self, OpenError> {
        let OpenedLog { file, records, torn_bytes } = LogFile::open(path, options)?;
        if torn_bytes > 0 {
            tracing::info!(torn_bytes, path = %path.display(), "cut an unfinished write from the metadata log");
        }
        let mut memory = MemLog::default();
        for StoredRecord { record, offset, bytes } in records {
            let damaged = |what: String| OpenError::Damaged { path: path.to_owned(), offset, what };
            memory.apply(record, bytes).map_err(|error| damaged(error.to_string()))?;
        }
        Ok(Self { file, memory, options })
    }

    /// Makes the log continue where the snapshot ends.
    ///
    /// # Errors
    /// [`AlignError`] if the entries between the two are lost.
    pub(crate) fn align_with_snapshot(&mut self, snapshot: Option<LogId>, peers: Peers) -> Result<(), AlignError> {
        let index = |log_id: Option<LogId>| log_id.map(|log_id| log_id.index);
        if index(self.memory.purged()) > index(snapshot) {
            return self.reset_with_vote_floor(snapshot, peers);
        }
        match snapshot {
            Some(last) if self.memory.at(last.index) != Some(last) => {
                let first = self.memory.first().map(LogRecord::Truncate);
                Ok(self.append_records(first.into_iter().chain([LogRecord::Purged(last)]))?)
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Appends records without an fsync: the next start would derive them again.
    fn append_records(&mut self, records: impl Iterator<Item = LogRecord>) -> Result<(), IoFailure> {
        let mut body = BytesMut::new();
        for record in records {
            record.encode(&mut body);
            self.memory.apply(record, 0).expect("RecoveredLog: truncations and purges always apply");
        }
        self.file.append(&[body.freeze()])
    }

    /// Resets the log, keeping only the vote and the vote floor (`vote_floor`).
    fn reset_with_vote_floor(&mut self, snapshot: Option<LogId>, peers: Peers) -> Result<(), AlignError> {
        let vote = self.memory.vote();
        let floor = self.memory.last();
        let from = floor.map_or(0, |last| last.index);
        let gap = format!("the log starts behind entry {from}, and no snapshot covers the earlier entries");
        // A former leader may have held entries that no other node has.
        let me = self.file.node();
        let Some(vote) = vote.filter(|vote| vote.leader_id().node_id != me && peers == Peers::Reachable) else {
            return Err(AlignError::Gap(gap));
        };
        if self.memory.purged() != floor {
            return Err(AlignError::Gap(gap));
        }
        let purged = snapshot.map(LogRecord::Purged);
        let records = [Some(LogRecord::Vote(vote)), purged, Some(LogRecord::Committed(floor))];
        let mut body = BytesMut::new();
        let mut memory = MemLog::default();
        for record in records.into_iter().flatten() {
            record.encode(&mut body);
            memory.apply(record, 0).expect("RecoveredLog: marks always apply");
        }
        self.file.replace(&[body.freeze()])?;
        self.memory = memory;
        tracing::warn!(
            "{gap}: this node fetches the metadata from the other voters again, and cannot become leader until then"
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests;
