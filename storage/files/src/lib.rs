//! What every file of a data folder needs: errors told apart, folders that outlast a power cut.
//!
//! **What**  [`is_full`] and [`is_out_of_files`] tell what passes by itself, or by somebody's hand, from a disk that failed:
//! only the latter may end a process. [`patiently`] waits for descriptors. [`create_dir_durable`] makes a folder whose name lasts.
//!
//! **Not here**  What follows from an error: who writes decides.

mod dir;
mod error;
mod retry;

pub use dir::{create_dir_durable, sync_dir};
pub use error::{explain, is_full, is_out_of_files};
pub use retry::retry_open;
