//! A snapshot on its way to disk: a temporary file, whose state is verified and indexed while it is written.
//!
//! **Invariants**
//! - I1  the file is renamed into place only once it is complete and durable, so a restart finds the old or the new one.

use super::file::{self, StateInFile, StoredSnapshot};
use crate::error::IoFailure;
use crate::fatal::FatalSwitch;
use crate::raft_types::SnapshotMeta;
use crate::storage::wal::FileOptions;
use meta_api::{IndexedSnapshot, SnapshotError, SnapshotIndexer};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// File overhead beside the state, in bytes; enough unless a region has hundreds of members.
const HEADER_BYTES: u64 = 16 << 10;
/// A draft is fsynced in steps of this size, because an fsync of the log may have to wait for all that is unwritten. That takes
/// 5 ms at 400 MB/s, and the first message of a topic needs several such fsyncs.
const SYNC_BYTES: u64 = 2 << 20;
/// File extensions of local and received drafts. Both may exist at once.
pub(crate) const DRAFTS: [&str; 2] = ["new", "received"];

/// Where a snapshot comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Local,
    Received,
}

/// What all drafts of one node have in common.
#[derive(Clone, Debug)]
pub(super) struct Target {
    /// The snapshot file.
    pub(super) path: PathBuf,
    pub(super) options: FileOptions,
    pub(super) fatal: FatalSwitch,
}

/// Deleted on drop unless it was renamed.
#[derive(Debug)]
struct TempFile {
    path: PathBuf,
    file: Arc<File>,
    is_renamed: bool,
}

impl TempFile {
    fn write_at(&self, bytes: &[u8], offset: u64) -> Result<(), IoFailure> {
        self.file.write_all_at(bytes, offset).map_err(|source| self.write_error(source))
    }

    fn sync(&self) -> Result<(), IoFailure> {
        self.file.sync_all().map_err(|source| IoFailure::fsync_failed("write", self.path.clone(), source))
    }

    fn write_error(&self, source: io::Error) -> IoFailure {
        IoFailure { what: "write", path: self.path.clone(), source }
    }

    fn invalid_state(&self, error: SnapshotError) -> IoFailure {
        self.write_error(io::Error::new(io::ErrorKind::InvalidData, error))
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        if !self.is_renamed {
            // Free the space, which the log may need. If this fails, the next start removes the file.
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

/// A snapshot whose state is being appended. All methods block, and an error has the kind `InvalidData` if the state is invalid.
#[derive(Debug)]
pub(super) struct Draft {
    temp: TempFile,
    target: Target,
    meta: SnapshotMeta,
    header_len: u64,
    indexer: SnapshotIndexer,
    state_bytes: u64,
}

impl Draft {
    /// Creates the file with space for at least `state_bytes`, so that a full disk is detected early.
    pub(super) fn create(
        target: &Target,
        origin: Origin,
        meta: &SnapshotMeta,
        state_bytes: u64,
    ) -> Result<Self, IoFailure> {
        let path = target.path.with_extension(DRAFTS[usize::from(origin == Origin::Received)]);
        let failed = |source| IoFailure { what: "write", path: path.clone(), source };
        let header_len = file::header(meta, 0).map_err(failed)?.len() as u64;
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(true).open(&path).map_err(failed)?;
        let temp = TempFile { path: path.clone(), file: Arc::new(file), is_renamed: false };
        (target.options.allocate)(&temp.file, state_bytes + HEADER_BYTES).map_err(failed)?;
        let indexer = SnapshotIndexer::default();
        Ok(Self { temp, target: target.clone(), meta: meta.clone(), header_len, indexer, state_bytes: 0 })
    }

    pub(super) fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    /// Bytes of the state that were appended.
    pub(super) fn state_bytes(&self) -> u64 {
        self.state_bytes
    }

    pub(super) fn append(&mut self, bytes: &[u8]) -> Result<(), IoFailure> {
        self.indexer.push(bytes).map_err(|error| self.temp.invalid_state(error))?;
        self.temp.write_at(bytes, self.header_len + self.state_bytes)?;
        let steps_before = self.state_bytes / SYNC_BYTES;
        self.state_bytes += bytes.len() as u64;
        if self.state_bytes / SYNC_BYTES > steps_before {
            self.temp.sync()?;
        }
        Ok(())
    }

    /// Ends the state, and writes the header and the checksum.
    pub(super) fn complete(self) -> Result<CompleteDraft, IoFailure> {
        let Self { temp, target, meta, header_len, indexer, state_bytes } = self;
        let index = indexer.finish().map_err(|error| temp.invalid_state(error))?;
        let header = file::header(&meta, state_bytes).map_err(|source| temp.write_error(source))?;
        let checksum = file::checksum(&header, &index);
        let state_end = header_len + state_bytes;
        temp.write_at(&header, 0)?;
        temp.write_at(&checksum, state_end)?;
        temp.file.set_len(state_end + checksum.len() as u64).map_err(|source| temp.write_error(source))?;
        let file = Arc::clone(&temp.file);
        let source = StateInFile { file, offset: header_len, path: target.path, fatal: target.fatal };
        let stored = StoredSnapshot { meta, state: Arc::new(IndexedSnapshot::new(index, source)) };
        Ok(CompleteDraft { temp, stored })
    }
}

/// A snapshot that can be read, and needs no more space.
#[derive(Debug)]
pub(super) struct CompleteDraft {
    temp: TempFile,
    pub(super) stored: StoredSnapshot,
}

impl CompleteDraft {
    /// Makes the file durable and renames it. Blocks.
    pub(super) fn rename_to(mut self, path: &Path) -> Result<StoredSnapshot, IoFailure> {
        self.temp.sync()?; // I1
        let renamed = std::fs::rename(&self.temp.path, path);
        renamed.map_err(|source| IoFailure { what: "rename", path: self.temp.path.clone(), source })?;
        self.temp.is_renamed = true;
        Ok(self.stored)
    }
}
