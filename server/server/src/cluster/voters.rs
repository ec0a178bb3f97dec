//! Raft membership management on the metadata leader: reads the nodes, and makes the changes that `membership::Members` asks for.
//!
//! **Out of scope**  Liveness (`cluster`), the membership change protocol (`meta`).

use super::handler::{list_alive, list_nodes};
use super::startup::LocalNode;
use super::{brokers, removal};
use crate::shard_set::ShardSet;
use crate::stop;
use base::NodeId;
use membership::{Members, NodeRecord, NodeRole, VoterChange, target_voters};
use meta::{MemberChange, MemberError, MetaHandle, MetaRole, MetaStatus};
use node::Input;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// No region is scaled down to fewer nodes.
pub(super) const SCALED_NODES_MIN: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// Waits until the region has the voters that its number of seed nodes calls for; it is not ready before that.
///
/// Only the first start of the first three nodes waits for more than three. Later, the list may name pods that are still to come, or
/// nodes that were removed. A recovered region does not wait, because its ledgers keep their number of replicas anyway.
pub(crate) async fn wait_for_voters(meta: &MetaHandle, seed_nodes: usize, me: LocalNode) {
    let is_founding = me.incarnation == 1 && me.node.0 <= SCALED_NODES_MIN as u64;
    let awaited_nodes = if is_founding { seed_nodes } else { seed_nodes.min(SCALED_NODES_MIN) };
    let mut ticks = tokio::time::interval(POLL_INTERVAL / 6);
    while meta.status().voters.len() < target_voters(awaited_nodes) && removal::last_recovery(meta).is_none() {
        ticks.tick().await;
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
    let nodes = Members::health_of(&records, &alive, |node| downs.is_lost(now, node, grace));
    Some(Members { leader: meta.status().node, nodes, voters, learners })
}

async fn apply(meta: &MetaHandle, change: VoterChange) -> Result<(), MemberError> {
    let change = match change {
        VoterChange::AddLearner(node) => MemberChange::AddLearner(node),
        VoterChange::Promote(node) => MemberChange::Promote(node),
        VoterChange::Demote(node) => {
            tracing::info!("node {node} is demoted to a metadata learner: there are enough voters");
            MemberChange::Demote(node)
        }
        VoterChange::Remove(node) => {
            tracing::info!("node {node} was removed from the region and leaves its metadata");
            MemberChange::Remove(node)
        }
    };
    meta.change_members(change).await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(ids: &[u64]) -> BTreeSet<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn grace_runs_from_when_a_node_was_first_seen_down_and_anew_when_it_came_back() {
        let mut downs = DownSince::default();
        let start = Instant::now();
        let grace = Duration::from_secs(10);
        let known = set(&[1, 2]);
        downs.update(start, &known, &set(&[1]));
        downs.update(start + grace / 2, &known, &set(&[1]));
        assert!(!downs.is_lost(start + grace / 2, NodeId(2), grace));
        assert!(downs.is_lost(start + grace, NodeId(2), grace));
        assert!(!downs.is_lost(start + grace, NodeId(1), grace));
        downs.update(start + grace, &known, &known);
        downs.update(start + grace, &known, &set(&[1]));
        assert!(!downs.is_lost(start + grace, NodeId(2), grace));
    }
}
