//! Startup errors and fatal errors of the metadata store.

use std::io;
use std::path::PathBuf;

/// A file operation that failed.
#[derive(Debug, thiserror::Error)]
#[error("cannot {what} {path}: {why}", path = path.display(), why = files::explain(source))]
pub struct IoFailure {
    pub what: &'static str,
    pub path: PathBuf,
    pub source: io::Error,
}

impl IoFailure {
    /// A failed fsync. Never retryable, even on a full disk: the kernel drops the pages that it could not write, and the next
    /// fsync would succeed without them.
    pub(crate) fn fsync_failed(what: &'static str, path: PathBuf, source: io::Error) -> Self {
        Self { what, path, source: io::Error::other(source) }
    }

    /// Whether the only problem is a full disk or exhausted file descriptors.
    pub fn is_full(&self) -> bool {
        files::is_full(&self.source) || files::is_out_of_files(&self.source)
    }
}

/// The store did not open; nothing on disk was changed.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error(transparent)]
    Io(#[from] IoFailure),
    /// Previously durable data is corrupt.
    #[error(
        "the metadata file {path} is damaged at byte {offset}: {what}. Nothing was changed. With a majority of the \
         other voters alive, wipe its directory, remove the node from the region and let it join again as a new node, \
         under a new id; a single voter needs its backup of that directory",
        path = path.display()
    )]
    Damaged { path: PathBuf, offset: u64, what: String },
    /// The directory belongs to another node, or its files do not belong together.
    #[error("the metadata directory {path} does not fit this node: {what}. Point the node at its own directory",
        path = path.display())]
    Foreign { path: PathBuf, what: String },
    #[error("this metadata node shares its region with others and has no transport to them: configure one")]
    NoTransport,
    #[error("the raft node of the metadata store did not start: {reason}")]
    Raft { reason: String },
}

/// An error that must end the process. All acknowledged writes are durable, and the store serves no more requests.
#[derive(Debug, thiserror::Error)]
pub enum MetaFatal {
    #[error("{0}; the state of the disk is unknown, so the process exits: check the disk and start again")]
    Io(#[from] IoFailure),
    #[error("the raft node of the metadata store stopped: {reason}")]
    Raft { reason: String },
}

#[cfg(test)]
mod tests {
    use super::IoFailure;
    use rustix::io::Errno;
    use std::io;

    #[test]
    fn quota_and_descriptor_limits_count_as_full_and_a_failed_fsync_never_does() {
        let failure = |errno: Errno| IoFailure { what: "create", path: "snapshot.new".into(), source: errno.into() };
        for errno in [Errno::NOSPC, Errno::DQUOT, Errno::FBIG, Errno::MFILE, Errno::NFILE] {
            assert!(failure(errno).is_full(), "{errno}");
            let source: io::Error = errno.into();
            assert!(!IoFailure::fsync_failed("sync", "log".into(), source).is_full(), "{errno}");
        }
        assert!(!failure(Errno::IO).is_full());
        assert!(failure(Errno::MFILE).to_string().contains("ulimit -n"));
    }
}
