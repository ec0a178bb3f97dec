//! The write-ahead log of one metadata node: votes, entries, truncations and purges, as one stream in one file.
//!
//! One stream, because votes and entries must reach the disk in the order in which they were written. One file, because garbage
//! is removed by a rewrite and a rename, so there is no set of segments that could be incomplete.
//!
//! ```text
//! file   = header, group*, zeros        the zeros are written ahead, so that an fsync need not grow the file
//! group  = head, body, padding to 8     head: seq, durable_seq, stream, offset, previous group's checksum, checksum
//! body   = record*                      vote | committed | purged | truncate | entry
//! ```
//!
//! **Invariants**
//! - I1  group numbers are consecutive; each group records its predecessor's checksum and its own file offset.
//! - I2  `durable_seq` of a group is the last group that an fsync had confirmed when this one was written.
//! - I3  nothing is reported durable before its fdatasync has returned; after a failed write or fsync nothing is.
//! - I4  only zeros follow the last group.
//! - I5  before a group is durable the file has grown by a whole step after it: a file that ends within a step of durable groups
//!   was truncated.
//! - I6  a group is written only where the file's length is already durable, and never up to its end: a group that reaches the
//!   end was truncated. A header flag says whether this holds: files of older versions lack it until rewritten.
//!
//! **Torn or damaged**  An unreadable group is a torn tail and is discarded, unless a later readable group shows through I2 that
//! it had been durable: then acknowledged data is lost and the file is rejected. So that the last durable group has such a
//! witness too, the writer appends an empty group after it, without an fsync.
//!
//! **Tests**  `wal/tests.rs`: golden bytes, every truncation, every flipped bit; `log_store/tests.rs` on real files.

mod file;
mod group;
mod record;
mod scan;
mod writer;

pub(crate) use file::{FileOptions, LogFile, NEW, OpenedLog, StoredRecord, sync_dir};
pub(crate) use record::LogRecord;
pub(crate) use writer::{BODY_BYTES, WalCounters, WalSpace, WalWriter};

#[cfg(test)]
pub(crate) use {group::FILE_HEADER_LEN, scan::scan};

#[cfg(test)]
mod tests;
