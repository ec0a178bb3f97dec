//! The log device: preallocated files, one writer thread, and fdatasync before every acknowledgement.
//!
//! [`LogDevice`] executes a bookie's [`bookie::disk::DiskOp`]s on a directory of log files. `bookie::layout` plans the layout;
//! this crate has only the files and threads:
//!
//! - the *writer* takes the next group from `bookie::schedule`, writes it with direct I/O, calls fdatasync, and acknowledges;
//! - with write caching, the writer writes to the page cache instead, and the *syncer* calls fdatasync and acknowledges;
//! - the *files* thread keeps one preallocated file ready, recycles freed ones and monitors free space;
//! - *readers* read blocks through a bounded cache.
//!
//! **Out of scope**  The meaning of records and queue limits (`Bookie`), the directory lock (`server`).
//!
//! **Tests**  `tests/device.rs` on real files; `examples/throughput.rs` is a benchmark.

mod boot;
mod buffer_pool;
mod device;
mod direct;
mod error;
mod extents;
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
mod syncer;
mod writer;

pub use device::LogDevice;
pub use error::OpenError;
pub use options::DiskOptions;
