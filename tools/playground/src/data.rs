//! The playground's data directory: locked by one playground at a time, and emptied unless it is kept.
//!
//! **Invariants**
//! - I1  a directory without the playground's marker file is never emptied.

use client::exit::Failure;
use rustix::fs::{FlockOperation, flock};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Marks a directory as a playground's.
const MARKER: &str = ".meridian-playground";

/// What happens to the content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keep {
    All,
    Nothing,
}

/// The locked directory.
#[derive(Debug)]
pub(super) struct DataDir {
    path: PathBuf,
    keep: Keep,
    _lock: File,
}

impl DataDir {
    /// Locks a directory, creating it if missing and emptying it unless it is kept.
    ///
    /// # Errors
    /// If it contains other files, or another playground is using it.
    pub(super) fn acquire(path: &Path, keep: Keep) -> Result<Self, Failure> {
        let failed = |error: io::Error| Failure::io(format!("cannot use the directory {}", path.display()), error);
        fs::create_dir_all(path).map_err(failed)?;
        let path = path.canonicalize().map_err(failed)?;
        let marker = path.join(MARKER);
        let foreign = !marker.exists() && fs::read_dir(&path).map_err(failed)?.next().is_some();
        if foreign {
            let reason =
                format!("{} contains other files: give the playground its own directory with --data", path.display());
            return Err(Failure::config(reason)); // I1
        }
        let lock = File::options().create(true).truncate(false).write(true).open(&marker).map_err(failed)?;
        if flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err() {
            let reason = format!("another playground is running on {}: stop it, or use another --data", path.display());
            return Err(Failure::with_code(75, reason));
        }
        let dir = Self { path, keep, _lock: lock };
        if keep == Keep::Nothing {
            dir.empty().map_err(failed)?;
        }
        Ok(dir)
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    fn empty(&self) -> io::Result<()> {
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            match entry.file_type()?.is_dir() {
                true => fs::remove_dir_all(entry.path())?,
                false if entry.file_name() == MARKER => (),
                false => fs::remove_file(entry.path())?,
            }
        }
        Ok(())
    }

    /// Removes the contents unless they are kept.
    pub(super) fn release(self) {
        if self.keep == Keep::All {
            return;
        }
        // Remove the marker last, then the directory if it is empty. The next run cleans up any leftovers.
        let _ = self
            .empty()
            .and_then(|()| fs::remove_file(self.path.join(MARKER)))
            .and_then(|()| fs::remove_dir(&self.path));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_with_other_files_is_left_alone() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("thesis.txt"), "x").unwrap();
        assert!(DataDir::acquire(dir.path(), Keep::Nothing).is_err());
        assert!(dir.path().join("thesis.txt").exists());
    }

    #[test]
    fn content_is_kept_only_on_request_and_the_directory_is_locked() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("p");
        let first = DataDir::acquire(&path, Keep::All).unwrap();
        fs::create_dir(path.join("east-0")).unwrap();
        assert!(DataDir::acquire(&path, Keep::All).is_err());
        first.release();
        let second = DataDir::acquire(&path, Keep::All).unwrap();
        assert!(path.join("east-0").exists());
        drop(second);
        let third = DataDir::acquire(&path, Keep::Nothing).unwrap();
        assert!(!path.join("east-0").exists());
        third.release();
        assert!(!path.exists());
    }
}
