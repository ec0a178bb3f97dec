//! Turns transparent huge pages off under a small memory limit, and in a witness.
//!
//! The kernel keeps merging partly used ranges into huge pages, which would drive an idle node into such a limit. Otherwise they
//! must be on from the start: the log's write buffer is allocated early, and direct I/O from scattered pages can be half as fast.

use crate::ServerConfig;
use rustix::thread::disable_transparent_huge_pages;

const MEMORY_LIMIT_MIN: u64 = 1 << 30;

/// Does nothing for a node with a worker, which would inherit the setting.
pub fn configure(config: &ServerConfig) {
    if (config.is_witness || config.resources().memory_limit_bytes < MEMORY_LIMIT_MIN)
        && !config.worker.is_enabled()
        && let Err(error) = disable_transparent_huge_pages(true)
    {
        tracing::warn!("transparent huge pages stay enabled: {error}");
    }
}
