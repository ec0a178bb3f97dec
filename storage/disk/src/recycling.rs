//! The pool of freed log files, which are recycled or deleted gradually.
//!
//! On a file system with online discard, deleting a whole file stalls all writes and hence all receipts. Files beyond the pool's
//! size are therefore truncated in steps. A file can still be recycled until its truncation starts.
//!
//! **Invariants**
//! - I1  at most [`SURPLUS_FILES_MAX`] files wait for deletion, and none while space is low.

use crate::log_files::LogFiles;
use bookie::disk::FileId;
use std::io;

/// Bytes truncated per step.
const STEP_BYTES: u64 = 512 << 10;
const SURPLUS_FILES_MAX: usize = 64;

/// Freed files that wait to be recycled or deleted.
#[derive(Debug)]
pub(crate) struct RecyclePool {
    intact: Vec<FileId>,
    kept_max: usize,
    shrinking: Option<FileId>,
}

impl RecyclePool {
    pub(crate) fn new(intact: Vec<FileId>, kept_max: usize) -> Self {
        Self { intact, kept_max, shrinking: None }
    }

    pub(crate) fn push(&mut self, file: FileId) {
        self.intact.push(file);
    }

    /// Takes a file for recycling.
    pub(crate) fn pop(&mut self) -> Option<FileId> {
        self.intact.pop()
    }

    /// The number of recyclable files.
    pub(crate) fn count(&self) -> u64 {
        self.intact.len() as u64
    }

    pub(crate) fn has_surplus(&self) -> bool {
        self.shrinking.is_some() || self.intact.len() > self.kept_max
    }

    /// Truncates the surplus by one step, or deletes all of it if `low_space`.
    pub(crate) fn release_surplus(&mut self, files: &LogFiles, low_space: bool) -> Result<(), (FileId, io::Error)> {
        while self.has_surplus() {
            let file = self.shrinking.take().unwrap_or_else(|| self.intact.remove(0));
            let has_time = !low_space && self.intact.len() <= self.kept_max + SURPLUS_FILES_MAX; // I1
            // A file that cannot be truncated, e.g. for lack of a descriptor, can still be deleted.
            if has_time && files.truncate_free(file, STEP_BYTES).is_ok_and(|left| left > 0) {
                self.shrinking = Some(file);
                break;
            }
            files.delete_free(file).map_err(|error| (file, error))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_surplus_is_truncated_gradually_unless_it_is_too_large_or_space_is_low() {
        let dir = tempfile::tempdir().unwrap();
        let files = LogFiles::in_dir(dir.path(), 4 * STEP_BYTES).unwrap();
        let mut freed = RecyclePool::new(Vec::new(), 2);
        for file in (0..SURPLUS_FILES_MAX as u64 + 10).map(FileId) {
            std::fs::File::create(files.log_path(file)).unwrap().set_len(4 * STEP_BYTES).unwrap();
            files.mark_free(file).unwrap();
            freed.push(file);
        }
        let mut steps_left = |low_space| {
            freed.release_surplus(&files, low_space).unwrap();
            files.list().unwrap().free.values().map(|path| path.metadata().unwrap().len() / STEP_BYTES).sum::<u64>()
        };
        let bound = (SURPLUS_FILES_MAX as u64 + 2) * 4;
        assert_eq!([false; 4].map(&mut steps_left), [bound + 3, bound + 2, bound + 1, bound - 1], "I1");
        assert_eq!([true, false].map(&mut steps_left), [8, 8], "I1: the pool stays");
    }
}
