//! Preallocation of one log file: `fallocate`, then zero-filling in steps.
//!
//! **States**  `new-*` (allocated) → partly zeroed → `log-*` (renamed, durable). If dropped earlier, the file is removed.
//!
//! **Invariants**
//! - I1  if `fallocate` is unsupported, the file is zero-filled to its end: a log file never grows.
//! - I2  a file is renamed into the log only when its full size is durable.

use crate::disk::direct::{self, AlignedBuffer};
use crate::disk::log_files::LogFiles;
use bookie::disk::FileId;
use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::retry_on_intr;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::Arc;

/// Zeros are written and fsynced in steps of this size, so that the writer's own fsyncs stay short.
const STEP_BYTES: u64 = 256 << 10;

/// A file that is being prepared.
#[derive(Debug)]
pub(crate) struct Preallocation {
    pub(crate) file: FileId,
    handle: Arc<File>,
    direct: Option<File>,
    zeros: AlignedBuffer,
    path: PathBuf,
    bytes: u64,
    zeroed_bytes: u64,
    allocated: bool,
    renamed: bool,
}

impl Preallocation {
    /// Allocates the file.
    ///
    /// # Errors
    /// I/O errors, including no space or descriptors ([`files::is_zeroed`], [`files::is_out_of_files`]). No file is left behind.
    pub(crate) fn begin(files: &LogFiles, file: FileId) -> io::Result<Self> {
        let path = files.new_path(file);
        let bytes = files.file_bytes();
        let made = OpenOptions::new().read(true).write(true).create(true).truncate(true).open(&path)?;
        let mut new = Self {
            file,
            handle: Arc::new(made),
            direct: None,
            zeros: AlignedBuffer::new(),
            path,
            bytes,
            zeroed_bytes: 0,
            allocated: false,
            renamed: false,
        };
        let allocate = || fallocate(&new.handle, FallocateFlags::empty(), 0, bytes);
        new.allocated = match retry_on_intr(allocate) {
            Ok(()) => true,
            Err(rustix::io::Errno::OPNOTSUPP) => false,
            Err(error) => return Err(error.into()),
        };
        new.direct = match direct::open(&new.path) {
            Err(error) if files::is_out_of_files(&error) => None, // Fall back to buffered writes.
            opened => opened?,
        };
        Ok(new)
    }

    pub(crate) fn zeroed_bytes(&self) -> u64 {
        self.zeroed_bytes
    }

    pub(crate) fn is_zeroed(&self) -> bool {
        self.zeroed_bytes >= self.bytes
    }

    /// Whether the rest may stay unwritten.
    pub(crate) fn may_stop(&self) -> bool {
        self.allocated // I1
    }

    /// Writes and fsyncs the next step of zeros.
    ///
    /// # Errors
    /// If the write or fsync fails.
    pub(crate) fn step(&mut self) -> io::Result<()> {
        let step = usize::try_from((self.bytes - self.zeroed_bytes).min(STEP_BYTES)).unwrap_or(0);
        let zeros = self.zeros.zeros(step);
        match self.direct.as_ref().map(|direct| direct.write_all_at(zeros, self.zeroed_bytes)) {
            Some(Err(error)) if !direct::is_unsupported(&error) => return Err(error),
            Some(Ok(())) => (),
            Some(Err(_)) | None => self.handle.write_all_at(zeros, self.zeroed_bytes)?,
        }
        self.handle.sync_data()?;
        self.zeroed_bytes += step as u64;
        Ok(())
    }

    /// Renames the zero-filled file into the pool.
    ///
    /// # Errors
    /// If the rename fails.
    pub(crate) fn finish_spare(mut self, files: &LogFiles) -> io::Result<FileId> {
        std::fs::rename(&self.path, files.free_path(self.file))?;
        self.renamed = true;
        Ok(self.file)
    }

    /// Durably renames the file into the log.
    ///
    /// # Errors
    /// If the rename or an fsync fails.
    pub(crate) fn finish(mut self, files: &LogFiles) -> io::Result<Arc<File>> {
        assert!(self.is_zeroed() || self.may_stop(), "Preallocation I1: {} of {} bytes", self.zeroed_bytes, self.bytes);
        self.handle.sync_all()?;
        std::fs::rename(&self.path, files.log_path(self.file))?; // I2: it has its full size.
        self.renamed = true;
        files.sync_dir()?;
        Ok(Arc::clone(&self.handle))
    }
}

impl Drop for Preallocation {
    fn drop(&mut self) {
        if !self.renamed {
            // Best effort: at the next start it is removed as unfinished.
            let _ = std::fs::remove_file(&self.path);
        }
    }
}
