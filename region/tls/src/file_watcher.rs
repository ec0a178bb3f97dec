//! Files that are read again when they change.
//!
//! **Invariants**
//! - I1  of one state of the files that cannot be used it is told once.
//! - I2  the first failure after a change is kept to ourselves: certificate and key are rarely replaced at the same moment.
//! - I3  what was refused is tried again: a certificate may not be valid yet, a file not readable for a moment.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// When and where the content of every file was written.
type FileVersions = Vec<Option<[i128; 4]>>;

/// Some files that belong together, and what was seen of them.
#[derive(Debug)]
pub struct FileWatcher {
    files: Vec<PathBuf>,
    loaded: FileVersions,
    /// A state that could not be used, and whether that was told.
    failed: Option<(FileVersions, bool)>,
}

/// What a look at the files found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReloadOutcome<T, E> {
    /// Nothing to tell.
    Unchanged,
    Changed(T),
    /// They changed and cannot be used.
    Failed(E),
}

impl FileWatcher {
    /// Begins before the files are read for the first time, so that no change is missed.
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
                (self.loaded, self.failed) = (current, None);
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

/// Links are followed: tools such as cert-manager change where they lead.
fn version(file: &Path) -> Option<[i128; 4]> {
    let data = std::fs::metadata(file).ok()?;
    // The time of the last change of any kind cannot be set back, as `cp -p` and `tar` do with that of the content.
    let changed = i128::from(data.ctime()) * 1_000_000_000 + i128::from(data.ctime_nsec());
    Some([changed, i128::from(data.ino()), i128::from(data.dev()), i128::from(data.size())])
}
