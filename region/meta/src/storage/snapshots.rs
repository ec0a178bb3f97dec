//! The snapshot file: the state machine as of one log entry.
//!
//! ```text
//! file = magic "MDNSNAP\x01", meta length u32, meta (JSON), state length u64, state (meta-api's bytes), CRC32C
//! ```
//!
//! A snapshot starts as a [`Draft`], a preallocated temporary file, so that a full disk is detected before Raft relies on the
//! snapshot.
//!
//! **Invariants**
//! - I1  the file is renamed into place only once it is complete and durable, so a restart finds the old or the new one.
//! - I2  [`SnapshotCoverage`] never exceeds what the renamed file holds.
//! - I3  while a received snapshot is being written no other is accepted: its draft would truncate the same file.
//!
//! **Out of scope**  When to take a snapshot (`compaction`), the encoding of the state (`meta-api`).

use crate::error::{IoFailure, OpenError};
use crate::raft_types::{LogId, SnapshotMeta};
use crate::storage::wal::{FileOptions, sync_dir};
use bytes::{Buf, BufMut};
use meta_api::MetaState;
use std::fs::File;
use std::io;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const MAGIC: &[u8; 8] = b"MDNSNAP\x01";
const CRC_LEN: usize = 4;
/// File overhead beside the state, in bytes; enough unless a region has hundreds of members.
const HEAD_BYTES: u64 = 16 << 10;
/// File extensions of local and received drafts. Both may exist at once.
pub(crate) const DRAFTS: [&str; 2] = ["new", "received"];

/// The snapshot file of one node.
#[derive(Debug)]
pub(crate) struct Snapshots {
    path: PathBuf,
    options: FileOptions,
    /// Held while a draft is renamed into place.
    rename_lock: Mutex<()>,
    current: Mutex<Current>,
    covered: SnapshotCoverage,
    /// Space for the snapshot that another voter is sending.
    incoming: Mutex<Incoming>,
    /// The last snapshot was deferred because the disk is full.
    lacks_space: AtomicBool,
}

/// What the file on disk holds.
#[derive(Debug, Default)]
struct Current {
    meta: Option<SnapshotMeta>,
    /// Its bytes as read when the node started: openraft asks for the snapshot once while it starts.
    unread: Option<StoredSnapshot>,
}

#[derive(Debug, Default)]
struct Incoming {
    draft: Option<Draft>,
    /// I3
    is_writing: bool,
    /// Size of the last snapshot rejected for lack of space.
    rejected_bytes: Option<u64>,
}

/// A snapshot as read from disk.
#[derive(Debug)]
pub(crate) struct StoredSnapshot {
    pub(crate) meta: SnapshotMeta,
    /// The bytes of [`MetaState::to_snapshot`].
    pub(crate) state: Vec<u8>,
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

/// A preallocated temporary file for one snapshot. Deleted on drop unless it was renamed.
#[derive(Debug)]
pub(crate) struct Draft {
    path: PathBuf,
    file: File,
    /// Number and checksum of the bytes in the file.
    written: u64,
    crc: u32,
    /// Where the state ends, as the head says.
    state_end: u64,
    is_renamed: bool,
}

impl Draft {
    /// Begins a snapshot with so many bytes of state, which are to be appended. Blocks.
    ///
    /// # Errors
    /// The failed write.
    pub(crate) fn begin(&mut self, meta: &SnapshotMeta, state_bytes: u64) -> Result<(), IoFailure> {
        let head = head(meta, state_bytes).map_err(|source| self.write_error(source))?;
        self.state_end = head.len() as u64 + state_bytes;
        self.append(&head)
    }

    /// Writes the next bytes. Blocks.
    ///
    /// # Errors
    /// The failed write.
    pub(crate) fn append(&mut self, bytes: &[u8]) -> Result<(), IoFailure> {
        self.crc = crc32c::crc32c_append(self.crc, bytes);
        self.written += bytes.len() as u64;
        self.file.write_all(bytes).map_err(|source| self.write_error(source))
    }

    fn end(&mut self) -> Result<(), IoFailure> {
        assert!(self.written == self.state_end, "Snapshots I1: a draft is complete before it is renamed");
        self.append(&self.crc.to_le_bytes())?;
        self.file.set_len(self.written).map_err(|source| self.write_error(source))
    }

    fn write_error(&self, source: io::Error) -> IoFailure {
        IoFailure { what: "write", path: self.path.clone(), source }
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.is_renamed {
            // Free the space, which the log may need. If this fails, the next start removes the file.
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

/// The result of reserving space for an incoming snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reservation {
    Granted,
    NoSpace,
    /// The previous snapshot is still being written (I3); the sender retries.
    Busy,
}

/// Where a snapshot comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Local,
    Received,
}

impl Snapshots {
    /// Finds the snapshot, if there is one, and the state that it holds.
    ///
    /// # Errors
    /// [`OpenError::Damaged`] when the file is not what was written.
    pub(crate) fn open(
        path: &Path,
        options: FileOptions,
    ) -> Result<(Self, Option<(SnapshotMeta, MetaState)>), OpenError> {
        let damaged = |offset, what| OpenError::Damaged { path: path.to_owned(), offset, what };
        let mut current = Current::default();
        let mut found = None;
        if let Some(bytes) = read_file(path)? {
            // The process may have crashed between the rename and the directory fsync.
            sync_dir(dir_of(path))?;
            let stored = decode(bytes).map_err(|(offset, what)| damaged(offset, what))?;
            let state = MetaState::from_snapshot(&stored.state).map_err(|error| damaged(0, error.to_string()))?;
            found = Some((stored.meta.clone(), state));
            current = Current { meta: Some(stored.meta.clone()), unread: Some(stored) };
        }
        let covered = SnapshotCoverage::default();
        covered.advance(current.meta.as_ref().and_then(|meta| meta.last_log_id));
        let snapshots = Self {
            path: path.to_owned(),
            options,
            rename_lock: Mutex::default(),
            current: Mutex::new(current),
            covered,
            incoming: Mutex::default(),
            lacks_space: AtomicBool::new(false),
        };
        Ok((snapshots, found))
    }

    /// Preallocates a draft for a snapshot with `bytes` of state. Blocks.
    ///
    /// # Errors
    /// The failed file operation, most likely because the disk is full.
    pub(crate) fn draft(&self, origin: Origin, bytes: u64) -> Result<Draft, IoFailure> {
        let path = self.path.with_extension(DRAFTS[usize::from(origin == Origin::Received)]);
        let failed = |source| IoFailure { what: "write", path: path.clone(), source };
        let file = File::create(&path).map_err(failed)?;
        let draft = Draft { path: path.clone(), file, written: 0, crc: 0, state_end: 0, is_renamed: false };
        (self.options.allocate)(&draft.file, bytes + HEAD_BYTES).map_err(failed)?;
        Ok(draft)
    }

    /// Fills the draft with a whole state and does [`Self::finish`].
    fn save(&self, mut draft: Draft, meta: &SnapshotMeta, state: &[u8]) -> Result<(), IoFailure> {
        draft.begin(meta, state.len() as u64)?;
        draft.append(state)?;
        self.finish(draft, meta)
    }

    /// Makes a filled draft the snapshot and forgets the one before; durable when this returns. Blocks.
    ///
    /// # Errors
    /// The failed file operation; the old snapshot is untouched then, unless its directory could not be synced.
    pub(crate) fn finish(&self, mut draft: Draft, meta: &SnapshotMeta) -> Result<(), IoFailure> {
        let _guard = lock(&self.rename_lock);
        if self.current().is_some_and(|current| current.last_log_id > meta.last_log_id) {
            return Ok(()); // A newer one was installed while this one was built.
        }
        draft.end()?;
        draft.file.sync_all().map_err(|source| IoFailure::fsync_failed("write", draft.path.clone(), source))?;
        let renamed = std::fs::rename(&draft.path, &self.path); // I1: it is whole and synced.
        renamed.map_err(|source| IoFailure { what: "rename", path: draft.path.clone(), source })?;
        draft.is_renamed = true;
        sync_dir(dir_of(&self.path))?;
        *lock(&self.current) = Current { meta: Some(meta.clone()), unread: None };
        self.covered.advance(meta.last_log_id); // I2
        Ok(())
    }

    /// Checks space for an incoming snapshot, of which `bytes` have arrived. Space is reserved at the last chunk, until
    /// [`Self::release`]; after a rejection, the retry is already checked at its first chunk. Blocks.
    pub(crate) fn reserve(&self, bytes: u64, is_first: bool, is_last: bool) -> Reservation {
        let mut incoming = lock(&self.incoming);
        if incoming.is_writing {
            return Reservation::Busy;
        }
        let wanted = match incoming.rejected_bytes.filter(|_| is_first) {
            _ if is_last => bytes,
            Some(refused) => refused,
            None => return Reservation::Granted,
        };
        incoming.draft = None;
        match self.draft(Origin::Received, wanted) {
            Ok(draft) => {
                incoming.rejected_bytes = None;
                incoming.draft = is_last.then_some(draft);
                Reservation::Granted
            }
            Err(failure) if failure.is_full() => {
                incoming.rejected_bytes = Some(wanted);
                self.record_deferred(&failure);
                Reservation::NoSpace
            }
            // Writing the snapshot will hit the same error and end the process.
            Err(_) => Reservation::Granted,
        }
    }

    /// Saves the snapshot of another voter in the space that was taken for it. Blocks.
    ///
    /// # Errors
    /// As with [`Self::draft`] and [`Self::finish`].
    pub(crate) fn install(&self, meta: &SnapshotMeta, state: &[u8]) -> Result<(), IoFailure> {
        let draft = self.begin_install();
        let bytes = u64::try_from(state.len()).unwrap_or(u64::MAX);
        let draft = draft.map_or_else(|| self.draft(Origin::Received, bytes), Ok);
        let saved = draft.and_then(|draft| self.save(draft, meta, state));
        lock(&self.incoming).is_writing = false;
        saved
    }

    fn begin_install(&self) -> Option<Draft> {
        let mut incoming = lock(&self.incoming);
        incoming.is_writing = true; // I3
        incoming.draft.take()
    }

    /// Frees the space reserved for a snapshot that was not installed.
    pub(crate) fn release(&self) {
        lock(&self.incoming).draft = None;
    }

    /// Records that a snapshot was deferred for lack of space; warns once.
    pub(crate) fn record_deferred(&self, failure: &IoFailure) {
        if !self.lacks_space.swap(true, Ordering::Relaxed) {
            tracing::warn!("{failure}; the metadata's snapshot waits, and its log grows, until there is space again");
        }
    }

    /// Records that a snapshot had enough space.
    pub(crate) fn record_success(&self) {
        if self.lacks_space.swap(false, Ordering::Relaxed) {
            tracing::info!("there is space for the metadata's snapshot again");
        }
    }

    pub(crate) fn lacks_space(&self) -> bool {
        self.lacks_space.load(Ordering::Relaxed)
    }

    /// What the snapshot on disk covers.
    pub(crate) fn current(&self) -> Option<SnapshotMeta> {
        lock(&self.current).meta.clone()
    }

    pub(crate) fn covered(&self) -> SnapshotCoverage {
        self.covered.clone()
    }

    /// Reads the snapshot from disk again. Blocks.
    ///
    /// # Errors
    /// [`OpenError`] when the file is unreadable or damaged by now.
    pub(crate) fn read(&self) -> Result<Option<StoredSnapshot>, OpenError> {
        if let Some(unread) = lock(&self.current).unread.take() {
            return Ok(Some(unread));
        }
        let Some(bytes) = read_file(&self.path)? else { return Ok(None) };
        let damaged = |(offset, what)| OpenError::Damaged { path: self.path.clone(), offset, what };
        decode(bytes).map(Some).map_err(damaged)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// What a restart would find.
    #[cfg(test)]
    pub(crate) fn reopened(&self) -> (Self, Option<(SnapshotMeta, MetaState)>) {
        Self::open(&self.path, self.options).expect("the snapshot reads back")
    }
}

/// Ignores poisoning: the guarded values are only ever assigned whole.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn dir_of(path: &Path) -> &Path {
    path.parent().unwrap_or_else(|| Path::new("."))
}

fn read_file(path: &Path) -> Result<Option<Vec<u8>>, IoFailure> {
    match files::retry_open(|| std::fs::read(path)) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(IoFailure { what: "read", path: path.to_owned(), source }),
    }
}

/// The file header for a state of `state_bytes`.
fn head(meta: &SnapshotMeta, state_bytes: u64) -> io::Result<Vec<u8>> {
    let meta = serde_json::to_vec(meta).map_err(io::Error::other)?;
    let mut head = Vec::with_capacity(meta.len() + 32);
    head.put_slice(MAGIC);
    head.put_u32_le(u32::try_from(meta.len()).map_err(io::Error::other)?);
    head.put_slice(&meta);
    head.put_u64_le(state_bytes);
    Ok(head)
}

/// Decodes in place, because the state may be large. The error gives the offset and a description.
fn decode(mut file: Vec<u8>) -> Result<StoredSnapshot, (u64, String)> {
    let cut = || (0, "it is shorter than a snapshot".to_owned());
    let (body, crc) = file.split_at_checked(file.len().saturating_sub(CRC_LEN)).ok_or_else(cut)?;
    let mut rest = body.strip_prefix(MAGIC).ok_or_else(|| (0, "it does not start like a snapshot".to_owned()))?;
    let crc = crc.try_into().map(u32::from_le_bytes).map_err(|_| cut())?;
    if crc32c::crc32c(body) != crc {
        return Err((0, format!("the checksum of its {} bytes does not fit", file.len())));
    }
    let meta_len = rest.try_get_u32_le().map_err(|_| cut())?;
    let (meta, mut rest) = rest.split_at_checked(usize::try_from(meta_len).unwrap_or(usize::MAX)).ok_or_else(cut)?;
    let meta = serde_json::from_slice(meta).map_err(|error| (0, format!("its description does not read: {error}")))?;
    let state_len = rest.try_get_u64_le().map_err(|_| cut())?;
    if u64::try_from(rest.len()) != Ok(state_len) {
        return Err(cut());
    }
    let state_at = body.len() - rest.len();
    file.truncate(file.len() - CRC_LEN);
    file.drain(..state_at);
    Ok(StoredSnapshot { meta, state: file })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft_types::LogId;
    use openraft::CommittedLeaderId;

    #[test]
    fn a_snapshot_that_comes_again_while_it_is_written_harms_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let (snapshots, _) = Snapshots::open(&dir.path().join("snapshot"), FileOptions::PRODUCTION).unwrap();
        let state = MetaState::new().to_snapshot();
        let bytes = u64::try_from(state.len()).unwrap();
        let last_log_id = Some(LogId::new(CommittedLeaderId::new(1, 1), 7));
        let meta = SnapshotMeta { last_log_id, ..SnapshotMeta::default() };
        assert_eq!(snapshots.reserve(bytes, true, true), Reservation::Granted);
        let draft = snapshots.begin_install().unwrap();
        assert_eq!(snapshots.reserve(bytes, true, true), Reservation::Busy, "I3");
        snapshots.release();
        snapshots.save(draft, &meta, &state).unwrap();
        assert_eq!(snapshots.reopened().0.current(), Some(meta.clone()));
        snapshots.install(&meta, &state).unwrap();
        assert_eq!(snapshots.reserve(bytes, true, true), Reservation::Granted);
    }
}
