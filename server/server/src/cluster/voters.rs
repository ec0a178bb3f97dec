//! Raft membership management on the metadata leader: adds learners, promotes them and removes former nodes.
//!
//! **Invariants**
//! - I1  the number of voters is that of [`target_voters`], which is odd: one more would tolerate no further failure.
//! - I2  only a node that has taken an incarnation becomes a voter, so a disk that may have voted records that.
//! - I3  a voter that is down stays a voter until its grace period is over, or another node has its address, and a replacement was
//!   promoted. If there are too many voters, one that is down is demoted first.
//! - I4  a broker stays a learner, and does not count toward the number of voters.
//!
//! **Out of scope**  Liveness (`cluster`), the membership change protocol (`meta`).

use super::brokers;
use super::handler::{list_alive, list_nodes};
use crate::shard_set::ShardSet;
use crate::stop;
use base::NodeId;
use membership::{NodeRecord, NodeRole, target_voters};
use meta::{MemberChange, MemberError, MetaHandle, MetaRole, MetaStatus};
use node::Input;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// The smallest even voter count that is reduced: with two voters, neither can be spared.
const VOTERS_EVEN: usize = 4;
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The leader's view of a registered node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct NodeHealth {
    /// It has taken an incarnation.
    started: bool,
    alive: bool,
    /// It has been down for longer than the voter grace period.
    lost: bool,
    /// It is down, and a live node has its address.
    has_successor: bool,
    is_broker: bool,
}

/// The members of the metadata and the nodes of the region.
#[derive(Debug)]
struct Members {
    me: NodeId,
    nodes: BTreeMap<NodeId, NodeHealth>,
    voters: BTreeSet<NodeId>,
    learners: BTreeSet<NodeId>,
}

/// Waits until the region has the voters that its number of seed nodes calls for; it is not ready before that.
pub(crate) async fn wait_for_voters(meta: &MetaHandle, seed_nodes: usize) {
    let mut ticks = tokio::time::interval(POLL_INTERVAL / 6);
    while meta.status().voters.len() < target_voters(seed_nodes) {
        ticks.tick().await;
    }
}

impl Members {
    /// The next change toward the target membership; `None` when there is nothing to do.
    fn next_change(&self) -> Option<MemberChange> {
        self.unregistered_member()
            .map(MemberChange::Remove)
            .or_else(|| self.newcomer().map(MemberChange::AddLearner))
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

    fn next_voter_change(&self) -> Option<MemberChange> {
        let known = |node: &NodeId| self.nodes.get(node).copied();
        let eligible =
            |node: &&NodeId| known(node).is_some_and(|known| known.started && known.alive && !known.is_broker); // I2
        let lost = self.voters.iter().find(|node| known(node).is_some_and(|known| known.lost || known.has_successor));
        let candidates = self.nodes.values().filter(|known| !known.is_broker && !known.has_successor).count(); // I4
        let voters = self.voters.len();
        let wanted = target_voters(candidates);
        if voters < wanted || voters == wanted && lost.is_some() {
            return self.learners.iter().find(eligible).map(|node| MemberChange::Promote(*node)); // I3
        }
        if voters > wanted && voters >= VOTERS_EVEN {
            let others = || self.voters.iter().filter(|node| **node != self.me);
            let down = || others().find(|node| !known(node).is_some_and(|known| known.alive)); // I3
            return lost.or_else(down).or_else(|| others().next_back()).map(|node| MemberChange::Demote(*node)); // I1
        }
        None
    }
}

/// When this leader first saw each node down, and the brokers that it has seen joining.
#[derive(Debug, Default)]
struct DownSince(BTreeMap<NodeId, Instant>, BTreeSet<NodeId>);

impl DownSince {
    fn update(&mut self, now: Instant, known: &BTreeSet<NodeId>, alive: &BTreeSet<NodeId>) {
        self.0.retain(|node, _| known.contains(node) && !alive.contains(node));
        self.1.retain(|node| known.contains(node));
        for node in known.difference(alive) {
            self.0.entry(*node).or_insert(now);
        }
    }

    /// The time that a broker took to join does not count once it has started.
    fn restart_if_started(&mut self, now: Instant, node: NodeId, record: &NodeRecord) {
        if !record.role.stores() && record.incarnation == 0 {
            self.1.insert(node);
        } else if self.1.remove(&node) {
            self.0.entry(node).and_modify(|since| *since = now);
        }
    }

    fn is_lost(&self, now: Instant, node: NodeId, grace: Duration) -> bool {
        self.0.get(&node).is_some_and(|since| now.duration_since(*since) >= grace)
    }
}

/// Reconciles the membership while the store runs, and notifies the shards of changes.
pub(crate) async fn manage_voters(meta: MetaHandle, shards: ShardSet, grace: Duration, node_role: NodeRole) {
    let mut ticks = tokio::time::interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut downs = DownSince::default();
    let mut notified = None;
    loop {
        ticks.tick().await;
        let MetaStatus { is_leader, voters, learners, role, node, .. } = meta.status();
        // The leader may disconnect a removed node before that node sees its record go.
        if role == MetaRole::Removed {
            stop::removed(node, node_role);
        }
        let now = Some((voters.clone(), learners.clone()));
        if notified != now {
            let input = |()| Input::Members { voters: voters.clone(), learners: learners.clone() };
            if shards.broadcast((), input).await.is_err() {
                return;
            }
            notified = now;
        }
        if !is_leader {
            downs = DownSince::default();
            continue;
        }
        let voters = voters.into_iter().collect();
        let learners = learners.into_iter().collect();
        let Some(members) = read_members(&meta, &mut downs, voters, learners, grace).await else { continue };
        if let Some(change) = members.next_change()
            && let Err(error) = apply(&meta, change).await
        {
            tracing::info!("metadata membership change postponed: {error}");
        }
    }
}

/// Reads the nodes and their liveness, and removes brokers that are gone; `None` when the metadata is unavailable.
async fn read_members(
    meta: &MetaHandle,
    downs: &mut DownSince,
    voters: BTreeSet<NodeId>,
    learners: BTreeSet<NodeId>,
    grace: Duration,
) -> Option<Members> {
    let records = list_nodes(meta).await.ok()?;
    let alive = list_alive(meta).await.ok()?;
    let now = Instant::now();
    downs.update(now, &records.keys().copied().collect(), &alive);
    for (node, record) in &records {
        downs.restart_if_started(now, *node, record);
        if brokers::grace(*node, &records).is_some_and(|grace| downs.is_lost(now, *node, grace)) {
            brokers::remove(meta, *node, record).await;
        }
    }
    let known = records.iter().map(|(node, record)| {
        let is_alive = alive.contains(node);
        let mut live = alive.iter().filter_map(|other| records.get(other));
        let health = NodeHealth {
            started: record.incarnation > 0,
            alive: is_alive,
            lost: downs.is_lost(now, *node, grace),
            has_successor: !is_alive && live.any(|other| other.shares_address_with(record)),
            is_broker: !record.role.stores(),
        };
        (*node, health)
    });
    Some(Members { me: meta.status().node, nodes: known.collect(), voters, learners })
}

async fn apply(meta: &MetaHandle, change: MemberChange) -> Result<(), MemberError> {
    match change {
        MemberChange::AddLearner(_) | MemberChange::Promote(_) => (),
        MemberChange::Demote(node) => {
            tracing::info!("node {node} is demoted to a metadata learner: there are enough voters")
        }
        MemberChange::Remove(node) => tracing::info!("node {node} was removed from the region and leaves its metadata"),
    }
    meta.change_members(change).await
}

#[cfg(test)]
mod tests;
