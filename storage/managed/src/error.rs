//! Error types, one enum per operation.

use base::{ErrorClass, LedgerId, Position};
use std::time::Duration;

const RETRY_AFTER: Duration = Duration::from_millis(500);

/// An error opening a managed ledger.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    #[error("managed ledger '{name}' does not exist")]
    NotFound { name: String },
    #[error("metadata of managed ledger '{name}' is unavailable: {reason}")]
    Metadata { name: String, reason: String },
    #[error("ledger {ledger} of '{name}' cannot be recovered now: {reason}")]
    Recovery { name: String, ledger: LedgerId, reason: String },
    #[error("another node opened managed ledger '{name}' at the same time")]
    Superseded { name: String },
    #[error("metadata record of managed ledger '{name}' is damaged: {reason}; restore it from a backup")]
    Damaged { name: String, reason: String },
}

impl OpenError {
    pub fn class(&self) -> ErrorClass {
        match self {
            Self::NotFound { .. } => ErrorClass::Reject,
            Self::Metadata { .. } | Self::Recovery { .. } | Self::Superseded { .. } => {
                ErrorClass::Retry { after: RETRY_AFTER }
            }
            Self::Damaged { .. } => ErrorClass::Fatal,
        }
    }
}

/// A rejected add; nothing was written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddRejected {
    #[error("the managed ledger is not open for writing ({state}); open it again")]
    NotOpen { state: &'static str },
    #[error(
        "{pending} adds of {bytes} bytes are still unconfirmed, the limits are {pending_max} and {bytes_max}; slow \
         down"
    )]
    Busy { pending: usize, bytes: u64, pending_max: usize, bytes_max: u64 },
    #[error("the copy of entry {position} does not follow {last}, the last entry of the log")]
    OutOfOrder { position: Position, last: Position },
    #[error("a log cannot take copies and entries of its own at the same time; wait until the earlier adds are stored")]
    Mixed,
}

/// A failed read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("no replica of entry {position} could be read now: {reason}")]
    Unavailable { position: Position, reason: String },
    #[error("the managed ledger was closed or fenced while reading {position}")]
    Stopped { position: Position },
}

impl ReadError {
    pub fn class(&self) -> ErrorClass {
        match self {
            Self::Unavailable { .. } | Self::Stopped { .. } => ErrorClass::Retry { after: RETRY_AFTER },
        }
    }
}

/// A failed cursor operation. Nothing was changed, unless the variant says otherwise.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CursorError {
    #[error("cursor {id} does not exist")]
    NoSuchCursor { id: u64 },
    #[error("cursor '{name}': entry {position} does not exist; the log holds {first} to {last}")]
    NoSuchEntry { name: String, position: Position, first: Position, last: Position },
    #[error("cursor '{name}' exists already")]
    NameTaken { name: String },
    #[error("'{name}' is a copy of the primary region's subscription; send the request to that region")]
    Copied { name: String },
    #[error("the log is not a copy of another region's")]
    NotACopy,
    #[error("the update of the primary region's cursors cannot be read: {reason}")]
    UnreadableUpdate { reason: String },
    #[error("{pending} cursor operations are pending, the limit is {pending_max} or 1 MiB; wait for them to complete")]
    Busy { pending: usize, pending_max: usize },
    #[error(
        "the managed ledger has {cursors_max} cursors, which is its limit; delete one first, or raise [limits] topic_subscriptions"
    )]
    TooManyCursors { cursors_max: usize },
    #[error("{what} of {size} exceeds the limit of {size_max}")]
    TooLarge { what: &'static str, size: usize, size_max: usize },
    #[error("the managed ledger is {state}; nothing was changed, open it again")]
    NotOpen { state: &'static str },
    #[error("the managed ledger was {state} meanwhile; whether the operation is durable is unknown")]
    Unknown { state: &'static str },
}

impl CursorError {
    pub fn class(&self) -> ErrorClass {
        match self {
            Self::NoSuchCursor { .. }
            | Self::NoSuchEntry { .. }
            | Self::NameTaken { .. }
            | Self::Copied { .. }
            | Self::NotACopy
            | Self::UnreadableUpdate { .. }
            | Self::TooLarge { .. }
            | Self::TooManyCursors { .. } => ErrorClass::Reject,
            Self::Busy { .. } | Self::NotOpen { .. } | Self::Unknown { .. } => ErrorClass::Retry { after: RETRY_AFTER },
        }
    }
}

/// A failed deletion. The managed ledger is unchanged unless another owner changed it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteError {
    #[error("metadata is unavailable: {reason}")]
    Metadata { reason: String },
    #[error("another node owns the managed ledger now; send the request to that node")]
    Superseded,
    #[error("the managed ledger is {state}; open it again")]
    NotOpen { state: &'static str },
}
