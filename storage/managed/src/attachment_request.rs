//! Requests for attached ledgers, with their responses, errors and limits.

use crate::record::attached::SetName;
use base::{EntryData, LedgerId};
use bytes::Bytes;

/// Maximum committed ledgers of one set.
pub const SET_LEDGERS_MAX: usize = 32;
/// Maximum uncommitted ledgers of one set.
pub const UNCOMMITTED_LEDGERS_MAX: usize = 64;
/// Maximum size of a set's state, in bytes.
pub const SET_STATE_BYTES_MAX: usize = 4096;

/// A request of [`crate::ManagedLedger::attachment`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AttachmentRequest {
    /// Creates an open, uncommitted ledger.
    Create { set: SetName },
    /// Entry ids count from 0 in request order. A failure fails all pending requests of the ledger and deletes it.
    Append { ledger: LedgerId, data: EntryData },
    /// Completes after the pending appends. Only a closed ledger can be read or committed.
    Close { ledger: LedgerId },
    /// Reads at least one entry, and possibly fewer than the limits allow.
    Read { ledger: LedgerId, first: u64, entries_max: u32, bytes_max: u32 },
    /// Replaces sets atomically and deletes the ledgers that they no longer list. A failure changes nothing.
    Commit { sets: Vec<SetCommit> },
    /// Deletes an uncommitted ledger, if it still exists.
    Discard { ledger: LedgerId },
}

/// The new content of a set. Without ledgers and state, the set is removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetCommit {
    pub set: SetName,
    /// Closed ledgers of this set, new or already committed.
    pub ledgers: Vec<LedgerId>,
    /// Stored in the metadata store without encryption.
    pub state: Bytes,
}

/// The result of a successful [`AttachmentRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AttachmentResponse {
    Created { ledger: LedgerId },
    Appended { ledger: LedgerId, entry: u64 },
    Closed { ledger: LedgerId, entries: u64, bytes: u64 },
    Read { ledger: LedgerId, first: u64, entries: Vec<EntryData> },
    Committed,
    Discarded,
}

/// A failed [`AttachmentRequest`]. The log itself is unaffected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AttachmentError {
    #[error("the managed ledger is {state}; open it again")]
    NotOpen { state: &'static str },
    #[error("attached ledger {ledger} does not exist; it may have been replaced")]
    NoSuchLedger { ledger: LedgerId },
    #[error("invalid request for an attached ledger: {reason}")]
    Invalid { reason: String },
    #[error("too many requests for attached ledgers are pending; wait for them to complete")]
    Busy,
    #[error("storage is unavailable: {reason}")]
    Unavailable { reason: String },
}

impl AttachmentError {
    pub(crate) fn invalid(reason: impl Into<String>) -> Self {
        Self::Invalid { reason: reason.into() }
    }

    pub(crate) fn unavailable(reason: impl Into<String>) -> Self {
        Self::Unavailable { reason: reason.into() }
    }
}
