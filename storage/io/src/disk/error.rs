//! Errors from opening a log.

use bookie::layout::RecoverError;
use std::io;
use std::path::{Path, PathBuf};

/// An error opening a log.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("the log options are not usable: {0}")]
    Options(&'static str),
    #[error("cannot {what} {}", path.display())]
    Io { what: &'static str, path: PathBuf, source: io::Error },
    #[error(transparent)]
    Format(#[from] RecoverError),
}

impl OpenError {
    /// For `map_err`: adds the operation and the path.
    pub(crate) fn io(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_path_buf();
        move |source| Self::Io { what, path, source }
    }
}
