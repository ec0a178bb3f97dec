//! The log directory: file naming, recycling and positional reads.
//!
//! | name | what it is |
//! |---|---|
//! | `log-<id>` | a log file in use |
//! | `free-<id>` | a freed file with stale content, or a zero-filled spare one, kept for reuse |
//! | `new-<id>` | a file being preallocated, or left over from a crash |

use bookie::disk::FileId;
use bytes::Bytes;
use rustix::io::retry_on_intr;
use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The files found in a directory.
#[derive(Debug, Default)]
pub(crate) struct Listing {
    pub(crate) log: BTreeMap<FileId, PathBuf>,
    pub(crate) free: BTreeMap<FileId, PathBuf>,
    pub(crate) unfinished: Vec<PathBuf>,
}

/// A directory of log files.
#[derive(Clone, Debug)]
pub(crate) struct LogFiles {
    dir: PathBuf,
    /// Kept open so that the directory can be fsynced even when no descriptors are available.
    dir_handle: Arc<File>,
    file_bytes: u64,
}

impl LogFiles {
    /// Opens an existing log directory.
    ///
    /// # Errors
    /// If it cannot be read.
    pub(crate) fn in_dir(dir: &Path, file_bytes: u64) -> io::Result<Self> {
        Ok(Self { dir: dir.to_path_buf(), dir_handle: Arc::new(File::open(dir)?), file_bytes })
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(crate) fn log_path(&self, file: FileId) -> PathBuf {
        self.dir.join(format!("log-{:010}", file.0))
    }

    /// The path of a file that is being preallocated.
    pub(crate) fn new_path(&self, file: FileId) -> PathBuf {
        self.dir.join(format!("new-{:010}", file.0))
    }

    pub(crate) fn file_bytes(&self) -> u64 {
        self.file_bytes
    }

    pub(crate) fn free_path(&self, file: FileId) -> PathBuf {
        self.dir.join(format!("free-{:010}", file.0))
    }

    pub(crate) fn list(&self) -> io::Result<Listing> {
        let mut listing = Listing::default();
        for item in std::fs::read_dir(&self.dir)? {
            let path = item?.path();
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            let id = |prefix: &str| name.strip_prefix(prefix).and_then(|id| id.parse().ok()).map(FileId);
            if let Some(file) = id("log-") {
                listing.log.insert(file, path);
            } else if let Some(file) = id("free-") {
                listing.free.insert(file, path);
            } else if id("new-").is_some() {
                listing.unfinished.push(path);
            }
        }
        Ok(listing)
    }

    pub(crate) fn open(path: &Path) -> io::Result<File> {
        OpenOptions::new().read(true).write(true).open(path)
    }

    /// Renames a freed file to `log-<file>`. Deletes it and returns `None` if it has the wrong size or the disk is full.
    pub(crate) fn reuse(&self, freed: FileId, file: FileId) -> io::Result<Option<File>> {
        let path = self.free_path(freed);
        let opened = Self::open(&path)?;
        if opened.metadata()?.len() != self.file_bytes {
            std::fs::remove_file(&path)?;
            return Ok(None);
        }
        match std::fs::rename(&path, self.log_path(file)) {
            // Even a rename can need space; delete the file to reclaim some.
            Err(error) if files::is_full(&error) => {
                std::fs::remove_file(&path)?;
                return Ok(None);
            }
            renamed => renamed?,
        }
        self.sync_dir()?;
        Ok(Some(opened))
    }

    /// Renames a log file to `free-<id>`. A crash may undo this; the log's own file list is authoritative.
    /// Even a rename can need space: on a full disk, deletes the file and returns `None`.
    pub(crate) fn mark_free(&self, file: FileId) -> io::Result<Option<FileId>> {
        match std::fs::rename(self.log_path(file), self.free_path(file)) {
            Err(error) if files::is_full(&error) => self.delete(file).map(|()| None),
            renamed => renamed.map(|()| Some(file)),
        }
    }

    /// Deletes a log file.
    pub(crate) fn delete(&self, file: FileId) -> io::Result<()> {
        std::fs::remove_file(self.log_path(file))
    }

    /// Truncates a freed file by `bytes`; returns its remaining size.
    pub(crate) fn truncate_free(&self, file: FileId, bytes: u64) -> io::Result<u64> {
        let opened = Self::open(&self.free_path(file))?;
        let left = opened.metadata()?.len().saturating_sub(bytes);
        opened.set_len(left).map(|()| left)
    }

    pub(crate) fn delete_free(&self, file: FileId) -> io::Result<()> {
        std::fs::remove_file(self.free_path(file))
    }

    pub(crate) fn sync_dir(&self) -> io::Result<()> {
        self.dir_handle.sync_all()
    }

    /// Free and total bytes of the volume.
    pub(crate) fn volume_space(&self) -> io::Result<(u64, u64)> {
        let stat = retry_on_intr(|| rustix::fs::fstatvfs(&self.dir_handle))?;
        Ok((stat.f_bavail.saturating_mul(stat.f_frsize), stat.f_blocks.saturating_mul(stat.f_frsize)))
    }
}

/// Reads `len` bytes at `offset`; fewer only at the end of the file.
pub(crate) fn read_block(file: &File, offset: u64, len: usize) -> io::Result<Bytes> {
    let mut block = Vec::with_capacity(len);
    while block.len() < len {
        let at = offset + block.len() as u64;
        match rustix::io::pread(file, rustix::buffer::spare_capacity(&mut block), at) {
            Ok(0) => break,
            Ok(_) | Err(rustix::io::Errno::INTR) => (),
            Err(error) => return Err(error.into()),
        }
    }
    block.truncate(len);
    Ok(block.into())
}
