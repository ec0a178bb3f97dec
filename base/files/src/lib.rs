//! File system helpers for the data directory: error classification and durable directory creation.
//!
//! [`is_full`] and [`is_out_of_files`] distinguish recoverable resource limits from a failed disk; only the latter may terminate
//! the process. [`retry_open`] waits for descriptors. [`create_dir_durable`] survives power loss.
//! [`memory_bytes`] reads the memory limit of the server or the worker.
//!
//! **Out of scope**  How to react to an error, which the caller decides.

mod dir;
mod error;
mod memory;
mod retry;

pub use dir::{create_dir_durable, sync_dir};
pub use error::{explain, is_full, is_out_of_files};
pub use memory::{memory_bytes, proc_bytes};
pub use retry::retry_open;
