//! The interface between a bookie and its log device: operations and completion events.
//!
//! Plain data. The real device (`disk`) and the simulated one (`sim`) both take [`DiskOp`]s in order and respond with
//! [`DiskEvent`]s. When an append completes, every earlier append of its ledger is durable. Only entries overtake the
//! records of other ledgers, and nothing overtakes the record of a loss (`schedule`).
//!
//! **Out of scope**  Grouping records on disk (`layout`), issuing the operations (`Bookie`).

pub use crate::layout::types::{AppendId, DiskReadError, FileId, Placement, Record, Selection};
use bytes::Bytes;

/// Identifies a read; assigned by the bookie, unique within the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReadId(pub u64);

/// A request to the device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskOp {
    /// Make the record durable, after every earlier append of its ledger.
    Append { id: AppendId, record: Record },
    /// Fsync the cached entries that were appended so far, without waiting for the interval.
    Sync,
    /// Read `len` bytes of a file; the result is shorter at the end of the written data. With `only`, return just the selected
    /// records of that range ([`crate::layout::RecordLocator::select`]).
    Read { id: ReadId, file: FileId, offset: u64, len: u32, only: Option<Box<Selection>> },
    /// Reclaim the file's space. The bookie no longer needs it, regardless of in-flight appends, so this may overtake appends.
    Free { file: FileId },
}

/// A completion or notification from the device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskEvent {
    /// These cached entries are in the page cache. `Appended` follows.
    Written {
        ids: Vec<AppendId>,
    },
    /// These records are durable (fdatasync returned); listed in log order.
    Appended {
        done: Vec<(AppendId, Placement)>,
    },
    Read {
        id: ReadId,
        outcome: Result<Bytes, DiskReadError>,
    },
    /// Space left for appends, and the size of the volume. Sent at open and after significant changes.
    Space {
        free_bytes: u64,
        total_bytes: u64,
    },
}
