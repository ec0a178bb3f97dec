//! The interface between a bookie and its log device: operations and completion events.
//!
//! Plain data. The real device (`disk`) and the simulated one (`sim`) both take [`DiskOp`]s in order and respond with
//! [`DiskEvent`]s. Appends are ordered: when one completes, every append submitted before it is durable.
//!
//! **Out of scope**  Grouping records on disk (`layout`), issuing the operations (`Bookie`).

use crate::layout::{FileRun, RecordHeader};
use base::{EntryId, LedgerId};
use bytes::Bytes;
use std::ops::Range;

/// Identifies an append; assigned by the bookie, unique within the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AppendId(pub u64);

/// Identifies a read; assigned by the bookie, unique within the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReadId(pub u64);

/// Identifies a log file. Ids only increase and are never reused, so the id doubles as a generation number: every group header
/// repeats it, and stale content in a recycled file is never mistaken for new.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileId(pub u64);

/// The location of a record on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Placement {
    pub file: FileId,
    /// Bytes from the start of the file to the record's header.
    pub offset: u64,
    /// Bytes of the whole record, header included.
    pub len: u32,
}

/// A record to append; built by [`crate::layout`], opaque to the device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub header: RecordHeader,
    pub head: Bytes,
    pub body: Bytes,
}

impl Record {
    /// Bytes on disk, header included.
    pub fn len(&self) -> usize {
        self.header.len() + self.head.len() + self.body.len()
    }

    /// Always false: a record has at least its header.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The records to read from a range that also contains other ledgers' records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    pub ledger: LedgerId,
    pub entries: Range<EntryId>,
    /// The runs that contain them, in entry order.
    pub runs: Vec<FileRun>,
}

/// A request to the device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskOp {
    /// Make the record durable, after every append submitted before it.
    Append { id: AppendId, record: Record },
    /// Read `len` bytes of a file; the result is shorter at the end of the written data. With `only`, return just the selected
    /// records of that range ([`crate::layout::RecordLocator::select`]).
    Read { id: ReadId, file: FileId, offset: u64, len: u32, only: Option<Box<Selection>> },
    /// Reclaim the file's space. The bookie no longer needs it, regardless of in-flight appends, so this may overtake appends.
    Free { file: FileId },
}

/// A completion or notification from the device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskEvent {
    /// These records are durable (fdatasync returned); listed in submission order.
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

/// A failed read. No variant implies that an entry does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DiskReadError {
    /// The file was freed or never existed.
    #[error("the log file is gone")]
    NoSuchFile,
    /// The device returned an I/O error.
    #[error("the medium could not be read")]
    Unreadable,
}
