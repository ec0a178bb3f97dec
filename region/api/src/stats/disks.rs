//! The state of a node's log directories.

use serde::Serialize;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum DiskState {
    #[default]
    Online,
    /// It takes no entries.
    Full,
    Failed,
}

/// One log directory. All figures of a failed one are 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DiskStats {
    /// `None` on a node that has only the default directories.
    pub id: Option<String>,
    pub path: String,
    pub state: DiskState,
    /// Includes preallocated files.
    pub free_bytes: u64,
    pub size_bytes: u64,
    pub ledgers: u64,
    pub pending_bytes: u64,
    /// Bytes of entries since the node started, like `read_bytes`.
    pub written_bytes: u64,
    pub read_bytes: u64,
}
