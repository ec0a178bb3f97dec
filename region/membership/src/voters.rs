//! Which of a region's nodes vote on its metadata: the next change toward that membership.
//!
//! **Invariants**
//! - I1  the number of voters is that of [`target_voters`], which is odd: one more would tolerate no further failure.
//! - I2  only a node that has taken an incarnation becomes a voter, so a disk that may have voted records that.
//! - I3  a voter that is down stays a voter until its grace period is over, or another node has its address, and a replacement was
//!   promoted. If there are too many voters, one that is down is demoted first.
//! - I4  a broker stays a learner, and does not count toward the number of voters.
//! - I5  a node that is leaving the region does not count either, and gives its vote to one that stays.
//!
//! **Out of scope**  Making the changes (`server::cluster::voters`, `meta`).

use crate::NodeRecord;
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// Five voters tolerate two failures, which is enough in practice; more would slow every write.
const VOTERS_MAX: usize = 5;
/// The smallest even voter count that is reduced: with two voters, neither can be spared.
const VOTERS_EVEN: usize = 4;

/// The number of voters for a region with this many storage nodes. It is odd, because one more would tolerate no further failure.
pub fn target_voters(nodes: usize) -> usize {
    let most = nodes.min(VOTERS_MAX);
    if most.is_multiple_of(2) { most.saturating_sub(1) } else { most }
}

/// One change of the metadata's Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoterChange {
    AddLearner(NodeId),
    Promote(NodeId),
    Demote(NodeId),
    Remove(NodeId),
}

/// The leader's view of a registered node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeHealth {
    /// It has taken an incarnation.
    started: bool,
    alive: bool,
    /// It has been down for longer than the voter grace period.
    lost: bool,
    /// It is down, and a live node has its address.
    has_successor: bool,
    is_broker: bool,
    is_leaving: bool,
}

impl NodeHealth {
    /// Whether it counts toward the number of voters (I4, I5).
    fn is_candidate(self) -> bool {
        !self.is_broker && !self.has_successor && !self.is_leaving
    }
}

/// The members of the metadata and the nodes of the region.
#[derive(Debug)]
pub struct Members {
    pub leader: NodeId,
    pub nodes: BTreeMap<NodeId, NodeHealth>,
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
}

impl Members {
    /// `is_lost` tells whether a node has been down for longer than the voter grace period.
    pub fn health_of(
        records: &BTreeMap<NodeId, NodeRecord>,
        alive: &BTreeSet<NodeId>,
        is_lost: impl Fn(NodeId) -> bool,
    ) -> BTreeMap<NodeId, NodeHealth> {
        let health = |node: NodeId, record: &NodeRecord| {
            let is_alive = alive.contains(&node);
            let mut live = alive.iter().filter_map(|other| records.get(other));
            NodeHealth {
                started: record.incarnation > 0,
                alive: is_alive,
                lost: is_lost(node),
                has_successor: !is_alive && live.any(|other| other.shares_address_with(record)),
                is_broker: !record.role.stores(),
                is_leaving: record.is_leaving,
            }
        };
        records.iter().map(|(node, record)| (*node, health(*node, record))).collect()
    }

    /// The next change toward the target membership; `None` when there is nothing to do.
    pub fn next_change(&self) -> Option<VoterChange> {
        self.unregistered_member()
            .map(VoterChange::Remove)
            .or_else(|| self.newcomer().map(VoterChange::AddLearner))
            .or_else(|| self.next_voter_change())
    }

    /// A Raft member that is no longer registered in the region.
    fn unregistered_member(&self) -> Option<NodeId> {
        let gone = |node: &&NodeId| !self.nodes.contains_key(node);
        let learner = self.learners.iter().find(gone);
        learner.or_else(|| self.voters.iter().find(gone).filter(|_| self.voters.len() > 1)).copied()
    }

    fn newcomer(&self) -> Option<NodeId> {
        let is_new = |node: &&NodeId| !self.voters.contains(node) && !self.learners.contains(node);
        self.nodes.keys().find(is_new).copied()
    }

    fn next_voter_change(&self) -> Option<VoterChange> {
        let known = |node: &NodeId| self.nodes.get(node).copied();
        let eligible =
            |node: &&NodeId| known(node).is_some_and(|known| known.started && known.alive && known.is_candidate()); // I2
        let lost = self.voters.iter().find(|node| known(node).is_some_and(|known| known.lost || known.has_successor));
        let leaving = self.voters.iter().find(|node| known(node).is_some_and(|known| known.is_leaving)); // I5
        let candidates = self.nodes.values().filter(|known| known.is_candidate()).count();
        let voters = self.voters.len();
        let wanted = target_voters(candidates);
        if voters < wanted || voters == wanted && lost.or(leaving).is_some() {
            return self.learners.iter().find(eligible).map(|node| VoterChange::Promote(*node)); // I3
        }
        if voters > wanted && voters >= VOTERS_EVEN {
            let others = || self.voters.iter().filter(|node| **node != self.leader);
            let down = || others().find(|node| !known(node).is_some_and(|known| known.alive)); // I3
            let surplus = lost.or_else(down).or(leaving).or_else(|| others().next_back());
            return surplus.map(|node| VoterChange::Demote(*node)); // I1
        }
        None
    }
}

#[cfg(test)]
mod tests;
