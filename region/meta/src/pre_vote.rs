//! Pre-vote after the leader's process exits: polls the other voters, and campaigns if this node is the best candidate.
//!
//! Voters notice the exit within moments of each other, so the poll repeats, at most until the leader's lease has expired anyway.
//! Nodes of older versions do not respond to it.
//!
//! **Out of scope**  The decision (`fast_election`), voting (`peer_handler`).
//!
//! **Tests**  `tests/voters.rs`.

use crate::fast_election::{PreVoteResponse, should_campaign};
use crate::handle::HandleParts;
use crate::leader_tracker::LeaderAt;
use crate::leadership_transfer::LEADER_SPACE_BYTES;
use crate::peer_messages::{PeerRequest, PeerResponse};
use crate::staggered_election::LEASE;
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Delay between two pre-vote rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(5);
/// A voter that takes longer is left out of the round.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(200);

/// Runs a pre-vote whenever peer connectivity changes, until dropped.
pub(crate) async fn run(parts: Arc<HandleParts>) {
    let mut reached = parts.connectivity.subscribe();
    while reached.changed().await.is_ok() {
        if timeout(LEASE, wins_pre_vote(&parts)).await == Ok(true) {
            tracing::info!(node = parts.node.0, "a majority saw the leader exit: starting an election");
            // An error means that Raft has stopped, which its metrics report.
            let _ = parts.raft.trigger().elect().await;
        }
    }
}

/// This node's pre-vote response; `None` if Raft has stopped.
pub(crate) async fn local_pre_vote(parts: &HandleParts) -> Option<PreVoteResponse> {
    let could_lead = !parts.vote_floor.is_active() && parts.transfer.space().ensure(LEADER_SPACE_BYTES).await;
    // This call queues behind the leader's last append, so `last_log` includes it.
    let vote = parts.raft.with_raft_state(|state| *state.vote_ref()).await.ok()?;
    let leader = vote.leader_id().voted_for().filter(|_| vote.is_committed()).map(NodeId);
    let last_log = parts.raft.data_metrics().borrow().last_log;
    // A leader that refuses our connections may still be connected to us.
    let lost_leader = leader.filter(|leader| is_gone(parts, *leader) && parts.leader_tracker.has_hung_up(*leader));
    Some(PreVoteResponse { term: vote.leader_id().term, lost_leader, last_log, could_lead })
}

fn is_gone(parts: &HandleParts, node: NodeId) -> bool {
    parts.connectivity.borrow().as_ref().is_some_and(|reached| reached.exited.contains(&node))
}

/// Polls while this node is a voter and its leader has exited.
async fn wins_pre_vote(parts: &HandleParts) -> bool {
    loop {
        let membership = Arc::clone(&parts.raft.server_metrics().borrow().membership_config);
        let voters: BTreeSet<NodeId> = membership.membership().voter_ids().map(NodeId).collect();
        let lost_leader = matches!(parts.leader_tracker.leader(), LeaderAt::Peer(leader) if is_gone(parts, leader));
        if !lost_leader || !voters.contains(&parts.node) {
            return false;
        }
        let mut responses = poll_voters(parts, &voters).await;
        // Take our own response last: this node may have voted meanwhile.
        responses.extend(local_pre_vote(parts).await.map(|own| (parts.node, own)));
        if should_campaign(parts.node, &responses, &voters) {
            return true;
        }
        tokio::time::sleep(ROUND_INTERVAL).await;
    }
}

async fn poll_voters(parts: &HandleParts, voters: &BTreeSet<NodeId>) -> BTreeMap<NodeId, PreVoteResponse> {
    let mut requests = JoinSet::new();
    for voter in voters.iter().copied().filter(|voter| *voter != parts.node && !is_gone(parts, *voter)) {
        let leader_tracker = parts.leader_tracker.clone();
        requests.spawn(async move {
            let response = timeout(RESPONSE_TIMEOUT, leader_tracker.call(voter, PeerRequest::PreVote)).await;
            if let Ok(Ok(PeerResponse::PreVote(pre_vote))) = response { Some((voter, pre_vote)) } else { None }
        });
    }
    requests.join_all().await.into_iter().flatten().collect()
}
