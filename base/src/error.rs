//! Error classification: reject, retry or fatal.

use std::time::Duration;

/// How the caller should handle an error; decided where the error originates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorClass {
    /// The caller's fault: the same request will fail again. Maps to a protocol error of the caller's protocol.
    Reject,
    /// Transient: the same request may succeed later.
    Retry { after: Duration },
    /// This process or this topic must stop (failed fsync, corrupt own metadata, broken invariant).
    Fatal,
}
