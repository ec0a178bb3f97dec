//! The metadata record of a directory that serves as a bucket.

use base::NodeId;
use serde::{Deserialize, Serialize};

/// Names an empty subdirectory, by which the nodes recognize the directory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DirectoryMarker {
    pub name: String,
    pub creator: Option<NodeId>,
    /// Another node has seen it.
    pub is_shared: bool,
    /// Another node has not found it. This has no meaning once it is shared.
    #[serde(default)]
    pub is_missing_elsewhere: bool,
}
