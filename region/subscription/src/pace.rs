//! Dispatch pacing: adaptive read sizes, and when to resume after a pause.
//!
//! **Invariants**
//! - I1  one read requests 1 to [`READ_ENTRIES_MAX`] entries and at most [`READ_BYTES_MAX`] bytes (but at least one
//!   entry); nothing read is kept beyond the call that handles it, so a subscription buffers no data.
//! - I2  one call sends at most about [`CALL_ENTRIES_MAX`] entries, then yields and resumes immediately.

use crate::env::Env;
use api::io::ConnId;
use base::{ErrorClass, Mono, earliest};
use context::outbox::WINDOW_BYTES;
use managed::ReadError;
use std::time::Duration;

/// Maximum entries per read.
pub(crate) const READ_ENTRIES_MAX: u32 = 128;
/// Maximum bytes per read.
pub(crate) const READ_BYTES_MAX: u64 = 1 << 20;
/// Read size when a connection's window is nearly full.
const READ_BYTES_MIN: u64 = 16 << 10;
/// Entries that one call may send.
pub const CALL_ENTRIES_MAX: u32 = 1024;
/// How long to wait when the log is too busy to read.
const BUSY_WAIT: Duration = Duration::from_millis(20);

/// Adaptive read size and the reasons to wait.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// Entries of the next read.
    entries: u32,
    /// When to retry after a failed or rejected read.
    retry_at: Option<Mono>,
    /// When to resume after throttling or yielding.
    resume_at: Option<Mono>,
}

impl Pace {
    pub(super) fn new() -> Self {
        Self { entries: READ_ENTRIES_MAX, retry_at: None, resume_at: None }
    }

    /// When to dispatch again without any other cause.
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.retry_at, self.resume_at)
    }

    /// Starts a call. Clears expired deadlines, so that none of them fires repeatedly.
    pub(super) fn begin(&mut self, now: Mono) {
        self.resume_at = None;
        self.retry_at = self.retry_at.filter(|at| *at > now);
    }

    /// Returns whether dispatch may continue now. If a rate limit forbids it, reports the throttling and records when to resume.
    pub(super) fn check_limit(&mut self, env: &mut Env<'_>) -> bool {
        self.resume_at = env.limit.blocked_until(env.now.mono);
        if self.resume_at.is_some() {
            env.limit.record_throttled();
            return false;
        }
        self.retry_at.is_none()
    }

    /// Entries to read when `permits` messages may be sent.
    pub(super) fn entries(&self, permits: i64) -> u32 {
        let permits = u32::try_from(permits.max(1)).unwrap_or(READ_ENTRIES_MAX);
        self.entries.min(permits).clamp(1, READ_ENTRIES_MAX) // I1
    }

    /// `sent` of `read` entries could be used; adapts the size of the next read.
    pub(super) fn adapt(&mut self, read: usize, sent: usize) {
        let sent = u32::try_from(sent).unwrap_or(READ_ENTRIES_MAX);
        if (sent as usize) < read {
            self.entries = sent.clamp(1, READ_ENTRIES_MAX);
        } else {
            self.entries = (self.entries * 2).min(READ_ENTRIES_MAX);
        }
    }

    /// Backs off because the log is busy.
    pub(super) fn wait_for_log(&mut self, now: Mono) {
        self.retry_at = Some(now + BUSY_WAIT);
    }

    /// Backs off after a failed read.
    pub(super) fn wait_after(&mut self, error: &ReadError, now: Mono) {
        let after = match error.class() {
            ErrorClass::Retry { after } => after,
            ErrorClass::Reject | ErrorClass::Fatal => BUSY_WAIT,
        };
        self.retry_at = Some(now + after);
    }

    /// Yields because this call's budget is spent (I2).
    pub(super) fn yield_now(&mut self, now: Mono) {
        self.resume_at = Some(now);
    }
}

/// Takes `entries` from the number that the current call may still handle (I2).
pub(crate) fn spend(left: &mut u32, entries: usize) {
    *left = left.saturating_sub(u32::try_from(entries).unwrap_or(u32::MAX));
}

/// Bytes that fit into the window of a connection, for the size of a read.
pub(crate) fn window(env: &Env<'_>, conn: ConnId) -> u64 {
    WINDOW_BYTES.saturating_sub(env.out.outstanding(conn)).clamp(READ_BYTES_MIN, READ_BYTES_MAX)
}
