//! The on-disk log format and index recovery. Free of I/O, and shared by the real and the simulated device.
//!
//! The log is a sequence of fixed-size files. A file is a sequence of groups ([`group`]: one write, one fdatasync), and a group
//! is a sequence of records ([`record`]). A file starts with the list of files in use and, once full, ends with its index
//! ([`FileIndex`]) as a footer. [`GroupWriter`] plans writes, [`recover`] opens a log, and [`RecordScanner`] parses a block that
//! was read.
//!
//! **Torn or corrupt**  A group is written only after its predecessor is durable. A bad group at the very end is therefore an
//! unacknowledged torn write and is truncated. A bad group followed by another from the same file incarnation was once complete,
//! so it is corrupt. If the checksum over its record headers matches, the damage is confined to known entries, which read as
//! `Unknown`. Otherwise unidentified records are lost and the bookie enters limbo: it serves what it has and gives no negative
//! responses.
//!
//! With write caching, a group names the bytes before it that were not durable yet, and proves only the others (`caching`).
//!
//! **Out of scope**  Corruption in the very last group, which looks like a torn write. Other replicas repair it.
//!
//! **Tests**  `layout/tests` (random records, truncation and bit flips at every granularity).

mod caching;
mod check;
mod collect;
mod files_list;
mod group;
mod index;
mod read_ahead;
mod record;
mod recover;
mod scan;
mod select;
mod sliced;
pub(crate) mod types;
mod writer;

pub use caching::{BootTag, SyncRule};
pub(crate) use check::{GroupCheck, check_group};
pub(crate) use collect::entry_data;
pub use collect::{Collected, RecordScanner, ScanStep, collect};
pub use group::{GROUP_ALIGN, GROUP_HEADER_BYTES};
pub use index::{CHUNK_BYTES, FileIndex, FileRun, LedgerInFile, StoredIndex};
pub use read_ahead::LogBytes;
pub use record::{
    LimboMark, Loss, RECORD_HEADER_BYTES, RecordHeader, RecordKind, RecordView, delete_record, entry_record,
    fence_record, loss_record, mark_record, relocated_record, with_cached,
};
pub use recover::{LostRange, RecoverError, RecoveredFile, RecoveredLog, Recovery, recover};
pub use scan::{DamageReport, ScanOutcome, TornTail, scan};
pub use select::RecordLocator;
pub use writer::{GroupWriter, NextWrite, WritePlan};

/// File and group size limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LayoutOptions {
    /// Size of a new log file, bytes: a multiple of 4 KiB from 64 KiB to below 4 GiB. Files of another size stay readable.
    pub file_bytes: u64,
    /// Maximum bytes of records per group (a larger record gets a group of its own).
    pub group_bytes_max: u64,
}

impl LayoutOptions {
    /// Largest record that every file has room for, bytes.
    pub fn record_bytes_max(&self) -> u64 {
        self.file_bytes / 2
    }

    /// Largest entry (head and body) that every file has room for, bytes.
    pub fn entry_bytes_max(&self) -> u64 {
        self.record_bytes_max() - RECORD_HEADER_BYTES as u64
    }
}

/// The location of a sealed file's footer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FooterRef {
    pub offset: u64,
    /// Bytes of the whole group.
    pub len: u64,
}

#[cfg(test)]
mod tests;
