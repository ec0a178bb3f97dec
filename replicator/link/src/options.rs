//! Link limits and timeouts.

use base::EntryData;
use std::time::Duration;

/// Overhead per entry (frame header, list nodes). Bounds the number of empty entries in flight.
const ENTRY_OVERHEAD_BYTES: u64 = 64;

/// What one entry takes from the credit window, in bytes. Both sides count alike.
pub fn entry_cost(data: &EntryData) -> u64 {
    data.len() as u64 + ENTRY_OVERHEAD_BYTES
}

/// Limits and times of a [`crate::LinkSender`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkOptions {
    /// Maximum unacknowledged bytes in flight, by [`entry_cost`]; the receiver's credit may lower it.
    pub window_bytes_max: u64,
    /// Of those, the maximum bytes waiting in the connection's send queue, plus one entry. On a fast connection the limit grows
    /// up to `read_bytes_max`.
    pub queued_bytes_max: u64,
    /// Maximum entries per read.
    pub read_entries_max: u32,
    /// Maximum bytes per read.
    pub read_bytes_max: u64,
    /// An `Open` without a response for this long is retried.
    pub open_timeout: Duration,
    /// With pending work and no progress for this long, the link raises an alarm and reopens.
    pub stall_timeout: Duration,
    /// First pause before opening again; it doubles up to `backoff_max`, each time with ± 50 % jitter.
    pub backoff_min: Duration,
    pub backoff_max: Duration,
    /// Retry delay after a non-retryable rejection or a halt: the cause may be gone by then.
    pub halted_retry: Duration,
    /// Minimum interval between cursor reports while streaming. Entries acknowledged since the last report are resent after a
    /// crash, and the remote drops them as duplicates.
    pub report_every: Duration,
}

impl LinkOptions {
    /// Production defaults.
    pub fn standard() -> Self {
        Self {
            window_bytes_max: 16 << 20,
            queued_bytes_max: 256 << 10,
            read_entries_max: 256,
            read_bytes_max: 2 << 20,
            open_timeout: Duration::from_secs(5),
            stall_timeout: Duration::from_secs(5),
            backoff_min: Duration::from_millis(100),
            backoff_max: Duration::from_secs(5),
            halted_retry: Duration::from_secs(30),
            report_every: Duration::from_millis(100),
        }
    }
}

/// Limits of a [`crate::LinkReceiver`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReceiverOptions {
    /// Credit given to the sender, in bytes of [`entry_cost`]: the maximum unacknowledged in flight.
    pub credit_bytes: u64,
    /// Delay before requesting an entry again after the topic rejected it.
    pub refused_retry: Duration,
}

impl ReceiverOptions {
    /// Production defaults.
    pub fn standard() -> Self {
        Self { credit_bytes: 16 << 20, refused_retry: Duration::from_millis(50) }
    }
}
