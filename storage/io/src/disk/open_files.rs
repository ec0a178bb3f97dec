//! LRU cache of open log file descriptors.
//!
//! A terabyte log has more files than many systems let a process open, so files are opened on demand and the least recently used
//! one is closed. When the process or the system runs out of descriptors, the cache closes its own and then waits for others:
//! descriptor exhaustion is not a disk failure.
//!
//! **Invariants**
//! - I1  the cache holds at most [`OPEN_MAX`] open files; a caller's handle may outlive its eviction.

use crate::disk::log_files::LogFiles;
use bookie::disk::FileId;
use rustix::fs::{Advice, fadvise};
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Enough for sequential readers at several positions in the log.
const OPEN_MAX: usize = 64;

pub(crate) struct OpenFiles {
    files: LogFiles,
    table: Mutex<HandleTable>,
}

struct HandleTable {
    /// Every file of the log, with its handle while it is open.
    handles: BTreeMap<FileId, Option<Arc<File>>>,
    /// The open files, least recently used first.
    recent: VecDeque<FileId>,
    /// Read-ahead advice for files opened from now on.
    advice: Advice,
}

impl OpenFiles {
    pub(crate) fn new(files: LogFiles, table: impl IntoIterator<Item = FileId>, advice: Advice) -> Self {
        let handles = table.into_iter().map(|file| (file, None)).collect();
        Self { files, table: Mutex::new(HandleTable { handles, recent: VecDeque::new(), advice }) }
    }

    /// The file's handle, opened if necessary; `None` if the log has no such file.
    ///
    /// # Errors
    /// If it cannot be opened. Descriptor exhaustion is retried for a while first.
    pub(crate) fn get(&self, file: FileId) -> io::Result<Option<Arc<File>>> {
        let advice = {
            let mut table = self.lock();
            match table.handles.get(&file).cloned() {
                None => return Ok(None),
                Some(Some(handle)) => {
                    table.touch(file, Arc::clone(&handle));
                    return Ok(Some(handle));
                }
                Some(None) => table.advice,
            }
        };
        let opened = match self.open(file) {
            Err(_) if !self.lock().handles.contains_key(&file) => return Ok(None), // It was freed meanwhile.
            opened => Arc::new(opened?),
        };
        // Only a hint: without it reading is slower.
        let _ = fadvise(&opened, 0, None, advice);
        self.lock().touch(file, Arc::clone(&opened));
        Ok(Some(opened))
    }

    fn open(&self, file: FileId) -> io::Result<File> {
        let path = self.files.log_path(file);
        files::retry_open(|| {
            LogFiles::open(&path).inspect_err(|error| {
                if files::is_out_of_files(error) {
                    self.lock().close_all(); // Free descriptors for the retry.
                }
            })
        })
    }

    /// Whether the log has this file.
    pub(crate) fn has(&self, file: FileId) -> bool {
        self.lock().handles.contains_key(&file)
    }

    /// Registers a new log file.
    pub(crate) fn add(&self, file: FileId) {
        self.lock().handles.insert(file, None);
    }

    /// Unregisters a freed log file.
    pub(crate) fn remove(&self, file: FileId) {
        let mut table = self.lock();
        table.handles.remove(&file);
        table.recent.retain(|open| *open != file);
    }

    /// Files in the log, the prepared one included.
    pub(crate) fn count(&self) -> u64 {
        self.lock().handles.len() as u64
    }

    /// Sets the kernel's read-ahead advice for all files.
    pub(crate) fn advise(&self, advice: Advice) {
        let mut table = self.lock();
        table.close_all();
        table.advice = advice;
    }

    fn lock(&self) -> MutexGuard<'_, HandleTable> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl HandleTable {
    /// Caches the handle as most recently used, if the file still belongs to the log.
    fn touch(&mut self, file: FileId, handle: Arc<File>) {
        let Some(kept) = self.handles.get_mut(&file) else { return };
        *kept = Some(handle);
        self.recent.retain(|open| *open != file);
        self.recent.push_back(file);
        if self.recent.len() > OPEN_MAX {
            let oldest = self.recent.pop_front().and_then(|oldest| self.handles.get_mut(&oldest));
            oldest.into_iter().for_each(|handle| *handle = None);
        }
        assert!(self.recent.len() <= OPEN_MAX, "OpenFiles I1: {} are open", self.recent.len());
    }

    fn close_all(&mut self) {
        for file in self.recent.drain(..) {
            self.handles.entry(file).and_modify(|handle| *handle = None);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::FileExt;

    const MANY: u64 = 3 * OPEN_MAX as u64;

    fn log_of_many(dir: &std::path::Path) -> OpenFiles {
        let files = LogFiles::in_dir(dir, 64 << 10).unwrap();
        let ids = (1..=MANY).map(FileId);
        ids.clone().for_each(|id| std::fs::write(files.log_path(id), id.0.to_be_bytes()).unwrap());
        OpenFiles::new(files, ids, Advice::Normal)
    }

    fn held(open: &OpenFiles) -> usize {
        open.lock().handles.values().flatten().count()
    }

    #[test]
    fn i1_a_log_may_have_more_files_than_are_open() {
        let dir = tempfile::tempdir().unwrap();
        let open = log_of_many(dir.path());
        for id in (1..=MANY).chain(1..=MANY) {
            let mut read = [0; 8];
            open.get(FileId(id)).unwrap().unwrap().read_exact_at(&mut read, 0).unwrap();
            assert_eq!(u64::from_be_bytes(read), id);
            assert!(held(&open) <= OPEN_MAX, "OpenFiles I1");
        }
        assert_eq!((held(&open), open.count()), (OPEN_MAX, MANY));
    }

    #[test]
    fn a_frequently_used_file_stays_open() {
        let dir = tempfile::tempdir().unwrap();
        let open = log_of_many(dir.path());
        let first = open.get(FileId(1)).unwrap().unwrap();
        for id in 2..=MANY {
            open.get(FileId(id)).unwrap();
            assert!(Arc::ptr_eq(&first, &open.get(FileId(1)).unwrap().unwrap()), "opened anew beside {id}");
        }
    }

    #[test]
    fn a_freed_file_is_unknown_and_a_lost_one_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let open = log_of_many(dir.path());
        open.get(FileId(1)).unwrap();
        open.remove(FileId(1));
        assert!(open.get(FileId(1)).unwrap().is_none());
        assert_eq!(held(&open), 0);
        std::fs::remove_file(open.files.log_path(FileId(2))).unwrap();
        assert_eq!(open.get(FileId(2)).unwrap_err().kind(), io::ErrorKind::NotFound);
    }
}
