//! The log device: preallocated files, one writer thread, fdatasync before any answer.
//!
//! **What**  [`LogDevice`] executes a bookie's [`bookie::disk::DiskOp`]s on a directory of log files. The layout is planned by
//! `bookie::layout`; here are only files and threads:
//!
//! - the *writer* takes everything queued as one group, writes it past the page cache, calls fdatasync, and answers;
//! - the *files* thread keeps one prepared file ready, recycles freed ones and watches the space;
//! - *readers* read blocks through a bounded cache.
//!
//! **Not here**  What records mean, how much may be queued (`Bookie` bounds it), the lock on the directory (`server`).
//!
//! **Tests**  `tests/device.rs` on real files; `examples/throughput.rs` measures.

mod buffer_pool;
mod device;
mod direct;
mod error;
mod log_files;
mod open_files;
mod options;
mod preallocation;
mod preparer;
mod read_history;
mod reader;
mod recovery;
mod recycling;
mod shared;
mod writer;

pub use device::LogDevice;
pub use error::OpenError;
pub use options::DiskOptions;
