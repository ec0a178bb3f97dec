//! Startup errors and their exit codes.

use crate::config::ConfigError;
use crate::stop;
use std::path::PathBuf;

/// Why a server did not start.
#[derive(Debug, thiserror::Error)]
pub enum BootError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("another server is running on the data directory {}: stop it, or choose another directory with --data", .0.display())]
    Busy(PathBuf),
    #[error("cannot {what}: {source}")]
    Io {
        what: String,
        #[source]
        source: std::io::Error,
    },
    #[error("{0}")]
    Storage(String),
}

impl BootError {
    /// The exit code, as docs/reference/exit-codes.md lists it.
    pub fn exit_code(&self) -> i32 {
        match self {
            Self::Config(_) => 78,
            Self::Busy(_) => 75,
            Self::Io { .. } | Self::Storage(_) => stop::EXIT_IO,
        }
    }
}

pub(crate) fn io_error(what: impl Into<String>) -> impl FnOnce(std::io::Error) -> BootError {
    let what = what.into();
    move |source| BootError::Io { what, source }
}
