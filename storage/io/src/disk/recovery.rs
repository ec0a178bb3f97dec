//! Log recovery on real files.

use crate::disk::error::OpenError;
use crate::disk::log_files::{Listing, read_block};
use crate::disk::open_files::OpenFiles;
use crate::disk::options::DiskOptions;
use bookie::disk::{DiskReadError, FileId};
use bookie::layout::{LogBytes, Recovery, recover};
use bytes::Bytes;
use rustix::fs::SeekFrom;
use rustix::io::Errno;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::sync::Arc;

/// A file that could not be opened: its content is unknown, not lost.
type OpenFailure = RefCell<Option<(FileId, io::Error)>>;

struct FileBytes<'a> {
    open: &'a OpenFiles,
    file: FileId,
    size: u64,
    open_failure: &'a OpenFailure,
}

impl FileBytes<'_> {
    fn handle(&self) -> Result<Arc<File>, DiskReadError> {
        match self.open.get(self.file) {
            Ok(handle) => handle.ok_or(DiskReadError::NoSuchFile),
            Err(error) => {
                *self.open_failure.borrow_mut() = Some((self.file, error));
                Err(DiskReadError::Unreadable)
            }
        }
    }
}

impl LogBytes for FileBytes<'_> {
    fn size(&self) -> u64 {
        self.size
    }

    fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskReadError> {
        read_block(&*self.handle()?, offset, len).map_err(|_| DiskReadError::Unreadable)
    }

    fn next_written(&self, offset: u64) -> u64 {
        let Ok(handle) = self.handle() else { return offset };
        match rustix::fs::seek(&*handle, SeekFrom::Data(offset)) {
            Ok(found) => found,
            Err(Errno::NXIO) => self.size, // Nothing but unwritten space up to the end.
            Err(_) => offset,
        }
    }
}

/// Recovers the log. `open` must not read ahead: zero pages cached for unwritten space would make it look written.
///
/// # Errors
/// When a file cannot be opened, or a newer version wrote it.
pub(crate) fn recover_log(options: &DiskOptions, listing: &Listing, open: &OpenFiles) -> Result<Recovery, OpenError> {
    let open_failure = OpenFailure::default();
    let mut found = BTreeMap::new();
    for (&file, path) in &listing.log {
        let size = std::fs::metadata(path).map_err(OpenError::io("inspect", path))?.len();
        found.insert(file, FileBytes { open, file, size, open_failure: &open_failure });
    }
    let sources: BTreeMap<FileId, &dyn LogBytes> = found.iter().map(|(id, b)| (*id, b as &dyn LogBytes)).collect();
    let recovery = recover(&sources, options.layout());
    match open_failure.take() {
        // Takes precedence over format errors, since the file was never read.
        Some((file, error)) => Err(OpenError::io("open", &listing.log[&file])(error)),
        None => Ok(recovery?),
    }
}
