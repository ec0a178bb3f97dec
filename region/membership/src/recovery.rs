//! The record of a region's latest recovery from a lost majority (ADR 0068).

use base::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// `/recovery`: which nodes belong to the recovered region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryRecord {
    pub survivors: BTreeSet<NodeId>,
    /// Nodes that join after the recovery have higher ids.
    pub last_former_node: NodeId,
}

impl RecoveryRecord {
    /// Whether the node belongs to the region as it was before, even if no survivor had heard of it.
    pub fn excludes(&self, node: NodeId) -> bool {
        node <= self.last_former_node && !self.survivors.contains(&node)
    }
}
