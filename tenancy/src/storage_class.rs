//! The storage class policy (ADR 0055).

use serde::{Deserialize, Serialize};

/// Where a topic writes new messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StorageClass {
    /// Replicated on the disks of the region's nodes.
    #[default]
    Disk,
    /// In the object store only.
    Object,
}

impl StorageClass {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Object => "object",
        }
    }
}
