//! The types that the layout shares with the device interface, which re-exports them (`disk`).

use super::{FileRun, RecordHeader};
use base::{EntryId, LedgerId};
use bytes::Bytes;
use std::ops::Range;

/// Identifies an append; assigned by the bookie, unique within the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AppendId(pub u64);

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
