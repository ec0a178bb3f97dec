//! Whether a node can serve clients, and whether it has replaced another one (ADR 0066).
//!
//! **Invariants** (numbers of `view`)
//! - I7  a fault counts against a node only while another node that does the same work is free of it. So a fault of the whole region
//!   makes no node unready, and moves no bundle.
//!
//! **Out of scope**  Finding the faults (`node::route::faults`), moving bundles away (`controller`).
//!
//! **Tests**  `readiness/tests.rs` checks I7.

use super::View;
use crate::target_voters;
use base::NodeId;
use std::collections::BTreeSet;

/// Something that a node's role needs, and that the node lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NodeFault {
    #[error("it lacks a master key that the region uses: give it the [encryption] settings of the other nodes")]
    Keys,
    #[error(
        "it cannot use the object store, which other nodes can: give it their [offload] settings and credentials; \
         `meridian doctor --running` shows the store's error"
    )]
    Store,
    #[error("its disk is full: free space on its volume, or consume or delete topics")]
    Disk,
}

/// Why a node should get no clients. The texts name no tenant or address, because probes need no credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotReady {
    #[error("it does not reach the majority of its region: start the other nodes, or repair the network")]
    Isolated,
    #[error("the region does not count it as up")]
    Down,
    #[error("it is stopping")]
    Stopping,
    #[error(transparent)]
    Fault(NodeFault),
    #[error(
        "it is copying the entries of node {0}, which had its address; if that does not end, `meridian doctor --running` \
         shows why"
    )]
    Replacing(NodeId),
    #[error("it is catching up with the metadata, to become a voter")]
    AwaitsVote,
}

impl View {
    /// Whether a node has a fault, whatever the other nodes have.
    pub(crate) fn has_fault(&self, node: NodeId, fault: NodeFault) -> bool {
        let Some(record) = self.node(node.node()) else { return false };
        match fault {
            NodeFault::Keys => record.faults.keys && record.role.serves(),
            NodeFault::Store => record.faults.store,
            NodeFault::Disk => record.role.stores() && self.is_full(node),
        }
    }

    /// I7
    fn has_own_fault(&self, node: NodeId, fault: NodeFault) -> bool {
        let does_same_work = |other: &NodeId| match fault {
            NodeFault::Keys | NodeFault::Store => self.role(*other).serves() == self.role(node).serves(),
            NodeFault::Disk => self.role(*other).stores(),
        };
        self.has_fault(node, fault)
            && self.open_nodes().filter(does_same_work).any(|other| !self.has_fault(other, fault))
    }

    /// Whether some topics would fail on this node and work on another. A full disk does not count: other nodes store the entries.
    pub(crate) fn is_unfit_to_serve(&self, node: NodeId) -> bool {
        self.has_own_fault(node, NodeFault::Keys) || self.has_own_fault(node, NodeFault::Store)
    }

    /// The live node that has taken the address of this one, which is down.
    pub fn successor_of(&self, node: NodeId) -> Option<NodeId> {
        let record = self.node(node).filter(|_| self.alive(node).is_none())?;
        self.live_nodes().find(|other| self.node(*other).is_some_and(|other| other.shares_address_with(record)))
    }

    /// # Errors
    /// Why the node should get no clients now.
    pub fn readiness(&self, node: NodeId, voters: &BTreeSet<NodeId>) -> Result<(), NotReady> {
        let is_own = node == self.me.node();
        if is_own && self.isolated {
            return Err(NotReady::Isolated);
        }
        let record = self.node(node).ok_or(NotReady::Down)?;
        let incarnation = if is_own { self.incarnation } else { record.incarnation };
        if self.alive(node).is_none_or(|(alive, _)| alive != incarnation) {
            return Err(NotReady::Down);
        }
        if record.draining {
            return Err(NotReady::Stopping);
        }

        let faults = [NodeFault::Keys, NodeFault::Store, NodeFault::Disk];
        if let Some(fault) = faults.into_iter().find(|fault| self.has_own_fault(node, *fault)) {
            return Err(NotReady::Fault(fault));
        }

        // A disruption budget lets the next node go once this one is ready, so it must first restore what its predecessor had.
        let mut predecessors = self.bookies().filter(|(other, ..)| self.successor_of(*other) == Some(node));
        if let Some((predecessor, ..)) = predecessors.find(|(_, record, _)| !record.is_replaced) {
            return Err(NotReady::Replacing(predecessor));
        }
        if record.role.stores() && !record.is_leaving && !voters.contains(&node) && self.lacks_voter(voters) {
            return Err(NotReady::AwaitsVote);
        }
        Ok(())
    }

    /// Whether the region has a free seat, or a voter that was removed or replaced.
    fn lacks_voter(&self, voters: &BTreeSet<NodeId>) -> bool {
        let staying =
            self.bookies().filter(|(node, record, _)| !record.is_leaving && self.successor_of(*node).is_none());
        let candidates: BTreeSet<NodeId> = staying.map(|(node, ..)| node).collect();
        voters.intersection(&candidates).count() < target_voters(candidates.len())
    }
}

#[cfg(test)]
mod tests;
