//! The cores and memory that this process may use: the host's, or less in a cgroup (v1 or v2).

use files::memory_bytes;
use std::path::Path;

/// The inputs of the default thread counts and memory budgets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Machine {
    pub cores: usize,
    /// `None`: `/proc` cannot be read.
    pub memory_bytes: Option<u64>,
}

impl Machine {
    pub fn detect() -> Self {
        // The standard library applies the affinity mask and the CPU quota of both cgroup versions.
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self { cores, memory_bytes: memory_bytes(Path::new("/")) }
    }
}
