//! Pre-vote after the leader's process exits: polls the other voters, and campaigns if this node is the best candidate.
//!
//! Voters notice the exit within moments of each other, so the poll repeats, at most until the leader's lease has expired anyway.
//! Nodes of older versions do not respond to it.
//!
//! **Out of scope**  The decision (`fast_election`), voting (`peer_handler`).
//!
//! **Tests**  `tests/voters.rs`.

use crate::election::fast_election::should_campaign;
use crate::election::leader_tracker::{LeaderAt, LeaderTracker};
use crate::election::leadership_transfer::LEADER_SPACE_BYTES;
use crate::election::role::Connectivity;
use crate::election::staggered_election::LEASE;
use crate::network::messages::{PeerRequest, PeerResponse, PreVoteResponse};
use crate::raft_types::Raft;
use crate::storage::vote_floor::VoteFloor;
use crate::storage::wal::WalSpace;
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Delay between two pre-vote rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(5);
/// A voter that takes longer is left out of the round.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(200);

/// This node's side of the pre-vote, as a candidate and as a voter.
#[derive(Clone)]
pub(crate) struct PreVote {
    pub(crate) node: NodeId,
    pub(crate) raft: Raft,
    pub(crate) leader_tracker: LeaderTracker,
    pub(crate) connectivity: watch::Receiver<Option<Connectivity>>,
    pub(crate) space: WalSpace,
    pub(crate) vote_floor: VoteFloor,
}

impl PreVote {
    /// Runs a pre-vote whenever peer connectivity changes, until dropped.
    pub(crate) async fn run(self) {
        let mut reached = self.connectivity.clone();
        while reached.changed().await.is_ok() {
            // After the lease, `staggered_election` and Raft's own timer take over.
            let has_won = timeout(LEASE, self.wins()).await == Ok(true);
            if has_won {
                tracing::info!(node = self.node.0, "a majority saw the leader exit: starting an election");
                // An error means that Raft has stopped, which its metrics report.
                let _ = self.raft.trigger().elect().await;
            }
        }
    }

    /// This node's pre-vote response; `None` if Raft has stopped.
    pub(crate) async fn local_response(&self) -> Option<PreVoteResponse> {
        let could_lead = !self.vote_floor.is_active() && self.space.ensure(LEADER_SPACE_BYTES).await;
        // This call queues behind the leader's last append, so `last_log` includes it.
        let vote = self.raft.with_raft_state(|state| *state.vote_ref()).await.ok()?;
        let leader = vote.leader_id().voted_for().filter(|_| vote.is_committed()).map(NodeId);
        let last_log = self.raft.data_metrics().borrow().last_log;
        // A leader that refuses our connections may still be connected to us.
        let lost_leader = leader.filter(|leader| self.is_gone(*leader) && self.leader_tracker.has_hung_up(*leader));
        Some(PreVoteResponse { term: vote.leader_id().term, lost_leader, last_log, could_lead })
    }

    fn is_gone(&self, node: NodeId) -> bool {
        self.connectivity.borrow().as_ref().is_some_and(|reached| reached.exited.contains(&node))
    }

    /// Polls while this node is a voter and its leader has exited.
    async fn wins(&self) -> bool {
        loop {
            let membership = Arc::clone(&self.raft.server_metrics().borrow().membership_config);
            let voters: BTreeSet<NodeId> = membership.membership().voter_ids().map(NodeId).collect();
            let lost_leader = matches!(self.leader_tracker.leader(), LeaderAt::Peer(leader) if self.is_gone(leader));
            if !lost_leader || !voters.contains(&self.node) {
                return false;
            }

            let mut responses = self.poll_voters(&voters).await;
            // Take our own response last: this node may have voted meanwhile.
            if let Some(own) = self.local_response().await {
                responses.insert(self.node, own);
            }
            if should_campaign(self.node, &responses, &voters) {
                return true;
            }
            tokio::time::sleep(ROUND_INTERVAL).await;
        }
    }

    async fn poll_voters(&self, voters: &BTreeSet<NodeId>) -> BTreeMap<NodeId, PreVoteResponse> {
        let mut requests = JoinSet::new();
        for voter in voters.iter().copied().filter(|voter| *voter != self.node && !self.is_gone(*voter)) {
            let leader_tracker = self.leader_tracker.clone();
            requests.spawn(async move {
                let response = timeout(RESPONSE_TIMEOUT, leader_tracker.call(voter, PeerRequest::PreVote)).await;
                if let Ok(Ok(PeerResponse::PreVote(pre_vote))) = response { Some((voter, pre_vote)) } else { None }
            });
        }
        requests.join_all().await.into_iter().flatten().collect()
    }
}
