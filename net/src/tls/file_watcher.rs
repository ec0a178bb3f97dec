//! Change detection and reload for a set of files.
//!
//! **Invariants**
//! - I1  each invalid state of the files is reported once.
//! - I2  the first failure after a change is not reported: certificate and key are rarely replaced at the same moment.
//! - I3  a failed load is retried: a certificate may not be valid yet, or a file briefly unreadable.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The ctime, inode, device and size of each file.
type FileVersions = Vec<Option<[i128; 4]>>;

/// Watches files that are loaded together.
#[derive(Debug)]
pub struct FileWatcher {
    files: Vec<PathBuf>,
    loaded: FileVersions,
    /// The state that failed to load, and whether that was reported.
    failed: Option<(FileVersions, bool)>,
}

/// The result of a poll.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReloadOutcome<T, E> {
    /// Nothing to report.
    Unchanged,
    Changed(T),
    /// They changed and cannot be used.
    Failed(E),
}

impl FileWatcher {
    /// Call before the first read of the files, so that no change is missed.
    pub fn new(files: Vec<PathBuf>) -> Self {
        let loaded = versions(&files);
        Self { files, loaded, failed: None }
    }

    /// Calls `read` until it has succeeded for the files as they are (I3). Costs a few system calls otherwise.
    pub fn poll<T, E>(&mut self, read: impl FnOnce() -> Result<T, E>) -> ReloadOutcome<T, E> {
        let current = versions(&self.files);
        let reported = self
            .failed
            .as_ref()
            .filter(|(failed_versions, _)| *failed_versions == current)
            .map(|(_, reported)| *reported);
        if current == self.loaded {
            return ReloadOutcome::Unchanged;
        }
        match read() {
            Ok(value) => {
                self.loaded = current;
                self.failed = None;
                ReloadOutcome::Changed(value)
            }
            Err(error) => {
                self.failed = Some((current, reported.is_some()));
                if reported == Some(false) { ReloadOutcome::Failed(error) } else { ReloadOutcome::Unchanged } // I1, I2
            }
        }
    }
}

fn versions(files: &[PathBuf]) -> FileVersions {
    files.iter().map(|file| version(file)).collect()
}

/// Follows symlinks, which tools such as cert-manager repoint.
fn version(file: &Path) -> Option<[i128; 4]> {
    let data = std::fs::metadata(file).ok()?;
    // Unlike mtime, ctime cannot be set back by `cp -p` or `tar`.
    let changed = i128::from(data.ctime()) * 1_000_000_000 + i128::from(data.ctime_nsec());
    Some([changed, i128::from(data.ino()), i128::from(data.dev()), i128::from(data.size())])
}
