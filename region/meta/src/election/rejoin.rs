//! Election hold-off after startup, until the node hears from a leader or finds that there is none.
//!
//! A node that restarts at a new address reaches the others at once, but they reach it only after its name resolves again. It
//! would campaign all that time, and its higher term would then depose the leader. So it probes the voters first.
//!
//! **Invariants**
//! - I1  after its first rounds, it is held back only while it could not win: a leader confirms its leadership, or no majority
//!   responds.
//! - I2  once it has rejoined, this module never holds it back again.
//!
//! **Tests**  `tests/voters.rs`.

use crate::election::leader_tracker::LeaderTracker;
use crate::election::quorum_monitor::is_majority;
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::raft_types::Raft;
use base::NodeId;
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// Delay between two probe rounds.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// Consecutive leaderless rounds required: in a single one, the leader may be unconnected or slow to confirm.
const LEADERLESS_ROUNDS: u32 = 5;
/// Longer than Raft waits for a vote.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);
/// Longer than a leader takes to connect again.
const WARN_AFTER: Duration = Duration::from_secs(3);

/// Probes the voters until the node has rejoined (I2).
pub(crate) async fn run(node: NodeId, raft: Raft, leader_tracker: LeaderTracker, has_rejoined: watch::Sender<bool>) {
    let mut warn_at = Some(Instant::now() + WARN_AFTER);
    let mut leaderless = 0;
    while !*has_rejoined.borrow() {
        let membership = Arc::clone(&raft.server_metrics().borrow().membership_config);
        let voters: BTreeSet<NodeId> = membership.membership().voter_ids().map(NodeId).collect();
        let others = voters.iter().filter(|voter| **voter != node);
        let probes = others.map(|voter| probe(&leader_tracker, *voter));
        let replies: Vec<_> = join_all(probes).await.into_iter().flatten().collect();
        let responded = replies.iter().map(|reply| reply.voter).collect();
        let leader = replies.iter().find(|reply| reply.is_leader).map(|reply| reply.voter);

        // I1. Without a majority, the leader may be among the voters that have not responded.
        if leader.is_none() && is_majority(node, &responded, &voters) {
            leaderless += 1;
        } else {
            leaderless = 0;
        }
        if leaderless == LEADERLESS_ROUNDS {
            return mark_rejoined(&has_rejoined);
        }

        if let Some(leader) = leader
            && warn_at.is_some_and(|at| at <= Instant::now())
        {
            warn_at = None;
            tracing::warn!(
                "node {leader} leads the metadata and does not reach this node: the others must be able to connect to its \
                 advertised address. If that is a name and the node has moved, this ends when the name resolves anew"
            );
        }
        sleep(PROBE_INTERVAL).await;
    }
}

/// Allows the node to campaign from now on.
pub(crate) fn mark_rejoined(has_rejoined: &watch::Sender<bool>) {
    crate::election::publish(has_rejoined, true);
}

struct ProbeReply {
    voter: NodeId,
    is_leader: bool,
}

/// `None` if the voter does not respond.
async fn probe(leader_tracker: &LeaderTracker, voter: NodeId) -> Option<ProbeReply> {
    let send = |request| async move { timeout(PROBE_TIMEOUT, leader_tracker.call(voter, request)).await.ok()?.ok() };
    if let Some(response) = send(PeerRequest::ReadIndex).await {
        return Some(ProbeReply { voter, is_leader: matches!(response, PeerResponse::ReadIndex(_)) });
    }
    // A leader without a quorum cannot serve a ReadIndex, but would grant its vote.
    send(PeerRequest::Membership).await?;
    Some(ProbeReply { voter, is_leader: false })
}
