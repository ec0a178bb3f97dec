//! The limits that the system sets to this process: open files, and the size of a file.
//!
//! **What**  [`prepare`] raises the limit of open files as far as this process may. When there are too many all the same,
//! connections are refused first ([`FdBudget`]), so that storage and the other nodes always find a descriptor.
//!
//! **Invariants**
//! - I1  a connection stays only while [`reserve_of`] descriptors are free beside it.

use crate::clock::Clock;
use base::Mono;
use disk::DiskOptions;
use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;
use std::os::fd::AsRawFd;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// Descriptors that connections of clients never take: for log files, metadata, other nodes and regions.
const RESERVE_MAX: u64 = 256;
/// Between two log lines about the same want.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
/// Between two attempts to accept a connection for which there is no descriptor: others must close first.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

const REMEDY: &str = "raise LimitNOFILE= of its systemd unit, --ulimit nofile= of its container, or ulimit -n";

/// A limit with which no server can run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "this process may make files of at most {limit} bytes, and the message log has files of {needed}: raise ulimit -f, or \
     LimitFSIZE= of its systemd unit"
)]
pub struct FileSizeLimitError {
    limit: u64,
    needed: u64,
}

/// Raises the limit of open files as far as this process may.
///
/// # Errors
/// When files may not be as large as the server's.
pub fn prepare() -> Result<(), FileSizeLimitError> {
    let files = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: files.maximum, maximum: files.maximum };
    match setrlimit(Resource::Nofile, raised) {
        Ok(()) => tracing::debug!(from = ?files.current, to = ?files.maximum, "the limit of open files"),
        Err(error) => tracing::warn!(limit = ?files.current, "the limit of open files cannot be raised: {error}"),
    }
    let needed = DiskOptions::standard().file_bytes;
    match getrlimit(Resource::Fsize).current {
        Some(limit) if limit < needed => Err(FileSizeLimitError { limit, needed }),
        Some(_) | None => Ok(()),
    }
}

/// How many descriptors are kept from connections of clients.
fn reserve_of(limit: u64) -> u64 {
    RESERVE_MAX.min(limit / 4)
}

/// Whether a descriptor with this number leaves the reserve alone. The system gives the lowest free number: as many are in use.
fn fits(number: u64, limit: u64) -> bool {
    number < limit - reserve_of(limit)
}

/// The connections of one listener, as far as there are descriptors for them.
#[derive(Debug)]
pub(crate) struct FdBudget {
    listener: &'static str,
    clock: Clock,
    log_throttle: Mutex<LogThrottle>,
}

/// What the log was told, and what it was not.
#[derive(Debug, Default)]
struct LogThrottle {
    last: Option<Mono>,
    unlogged: u64,
}

impl LogThrottle {
    /// Counts one more; the number to tell, when it is time to.
    fn count(&mut self, now: Mono) -> Option<u64> {
        self.unlogged += 1;
        let wait = u64::try_from(LOG_INTERVAL.as_nanos()).unwrap_or(u64::MAX);
        if self.last.is_some_and(|last| now.0.saturating_sub(last.0) < wait) {
            return None;
        }
        self.last = Some(now);
        Some(std::mem::take(&mut self.unlogged))
    }
}

impl FdBudget {
    pub(crate) fn new(listener: &'static str) -> Self {
        Self { listener, clock: Clock::start(), log_throttle: Mutex::default() }
    }

    /// Whether a connection that was accepted just now may stay (I1). Otherwise drop it: the log says why.
    pub(crate) fn admits(&self, connection: &impl AsRawFd) -> bool {
        // Asked anew each time, because it can be changed from outside while the server runs.
        let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        let fits = fits(u64::try_from(connection.as_raw_fd()).unwrap_or(0), limit);
        if !fits && let Some(refused) = self.count() {
            let (listener, reserve) = (self.listener, reserve_of(limit));
            tracing::warn!(
                listener,
                refused,
                "new connections are refused: this process may have {limit} files open, and keeps {reserve} of them for \
                 storage and other nodes; {REMEDY}"
            );
        }
        fits
    }

    /// After a connection could not be accepted: waits as long as that helps.
    pub(crate) async fn back_off(&self, error: &io::Error) {
        if error.raw_os_error() == Some(Errno::CONNABORTED.raw_os_error()) {
            return; // Its peer has gone; the next one may be there.
        }
        if let Some(failed) = self.count() {
            let (listener, reason) = (self.listener, files::explain(error));
            tracing::warn!(listener, failed, "connections cannot be accepted and wait: {reason}");
        }
        tokio::time::sleep(ACCEPT_PAUSE).await;
    }

    fn count(&self) -> Option<u64> {
        self.log_throttle.lock().unwrap_or_else(PoisonError::into_inner).count(self.clock.now().mono)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_connections_leave_a_reserve_whatever_the_limit() {
        assert!(fits(767, 1024) && !fits(768, 1024));
        assert!(fits(1_048_319, 1 << 20) && !fits(1_048_320, 1 << 20));
        assert!(fits(47, 64) && !fits(48, 64), "a small limit is shared");
        assert!(fits(50_000, u64::MAX), "without a limit");
    }

    #[test]
    fn a_flood_of_rejections_is_logged_periodically_with_its_count() {
        let (mut throttle, second) = (LogThrottle::default(), 1_000_000_000);
        assert_eq!(throttle.count(Mono(second)), Some(1));
        assert!((0..99).all(|_| throttle.count(Mono(2 * second)).is_none()));
        assert_eq!(throttle.count(Mono(11 * second)), Some(100));
    }
}
