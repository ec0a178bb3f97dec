//! Whether the region can do without a node (ADR 0066).
//!
//! **Invariants**
//! - I1  after a permitted stop, a majority of the voters is up and not stopping.
//! - I2  after a permitted stop, each entry of the node has as many replicas as its ack quorum, or all of its other replicas.
//! - I3  of two checks that count on each other's node, only one can commit its [`StopCheck::conditions`] and mark its node as draining.
//!
//! **Out of scope**  Listing the ledgers, and stopping (`admin::cluster::stopping`).
//!
//! **Tests**  `stop_check/tests.rs` checks I1, I2 and I3.

use crate::View;
use base::{LedgerId, NodeId};
use ledger::{LedgerMetadata, UnderReplication};
use meta_api::Compare;
use std::collections::BTreeSet;
use tenancy::keys;

/// Fewer storage nodes can never do without one of them.
const TOLERANT_NODES_MIN: usize = 3;

/// Why a node must keep running.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StopObstacle {
    #[error(
        "a region with fewer than {TOLERANT_NODES_MIN} storage nodes is unavailable without one of them: add nodes"
    )]
    SmallRegion,
    #[error(
        "the metadata would have no majority, with {remaining} of {voters} voters: start or replace the nodes that \
         `meridian admin cluster status` does not show as up"
    )]
    NoMajority { remaining: usize, voters: usize },
    #[error(
        "publishing needs {needed} nodes that take entries, and {remaining} would remain: free space on the full disks, \
         or add a node"
    )]
    TooFewBookies { remaining: usize, needed: usize },
    #[error(
        "entries of ledger {ledger} would have {remaining} of the {needed} replicas that they need: they are being copied, unless \
         `meridian doctor --running` reports a node that is down or full"
    )]
    TooFewReplicas { ledger: LedgerId, remaining: u32, needed: u32 },
    #[error("no other node could serve its topics: start another broker")]
    LastBroker,
    #[error("the replicas of ledger {0} are being checked after a crash")]
    Unchecked(LedgerId),
}

/// A check that has found enough other nodes. Every ledger must also pass [`Self::check_ledger`].
#[derive(Clone, Debug)]
pub struct StopCheck {
    node: NodeId,
    /// The other nodes whose replicas count.
    holders: BTreeSet<NodeId>,
    conditions: Vec<Compare>,
}

impl StopCheck {
    /// `ack_quorum` is that of the region's default policy.
    ///
    /// # Errors
    /// If the other nodes are too few.
    pub fn new(view: &View, voters: &BTreeSet<NodeId>, ack_quorum: usize, node: NodeId) -> Result<Self, StopObstacle> {
        let is_running = |other: &NodeId| {
            let alive = view.alive(*other).map(|(incarnation, _)| incarnation);
            view.node(*other).is_some_and(|record| record.role.stores() && alive == Some(record.incarnation))
        };
        let others: BTreeSet<NodeId> = view.open_nodes().filter(|other| *other != node).filter(is_running).collect();
        if view.role(node).stores() && view.bookies().count() < TOLERANT_NODES_MIN {
            return Err(StopObstacle::SmallRegion);
        }

        let remaining = voters.intersection(&others).count();
        if 2 * remaining <= voters.len() {
            return Err(StopObstacle::NoMajority { remaining, voters: voters.len() }); // I1
        }

        // A region that refuses messages already loses nothing by this stop, which may be the way to a larger disk.
        let writable: Vec<NodeId> = view.open_bookies().filter(|other| !view.is_full(*other)).collect();
        if writable.contains(&node) && writable.len() == ack_quorum {
            return Err(StopObstacle::TooFewBookies { remaining: ack_quorum - 1, needed: ack_quorum });
        }

        let mut conditions = Vec::new();
        for (other, _, version) in view.bookies().filter(|(other, ..)| others.contains(other)) {
            let alive_version = view.alive(other).map(|(_, version)| version);
            conditions.push(Compare::Version { key: keys::node_key(other), version }); // I3
            conditions.push(Compare::unchanged(keys::alive_key(other), alive_version));
        }
        let is_complete = |other: &NodeId| view.node(*other).is_some_and(|record| !record.faults.entries);
        Ok(Self { node, holders: others.into_iter().filter(is_complete).collect(), conditions })
    }

    /// # Errors
    /// If the ledger has entries on the node that would have too few replicas (I2).
    pub fn check_ledger(&self, ledger: LedgerId, metadata: &LedgerMetadata) -> Result<(), StopObstacle> {
        let replication = metadata.replication;
        // A policy that needs all of its replicas must not keep every node from stopping.
        let needed = replication.ack_quorum().min(replication.write_quorum() - 1);
        let report = UnderReplication::find([(ledger, metadata)], &self.holders);
        let Some(worst) = report.fragments.iter().find(|fragment| fragment.lost.contains(&self.node)) else {
            return Ok(());
        };
        if worst.replicas_left < needed {
            return Err(StopObstacle::TooFewReplicas { ledger, remaining: worst.replicas_left, needed });
        }
        if metadata.unchecked && needed > 0 {
            return Err(StopObstacle::Unchecked(ledger));
        }
        Ok(())
    }

    /// The conditions that the nodes on which this check counts have not changed (I3).
    pub fn conditions(&self) -> &[Compare] {
        &self.conditions
    }
}

#[cfg(test)]
mod tests;
