//! Asks the other voters whether they miss the leader too, and stands for election when that makes this one the heir.
//!
//! **What**  Voters learn of a death within moments of each other, so the question is repeated, at most until the lease has run out
//! by itself. A node of a version that does not know the question gives no testimony.
//!
//! **Not here**  The decision (`heir`), voting (`answers`).
//!
//! **Tests**  `tests/voters.rs`.

use crate::compass::LeaderAt;
use crate::handle::HandleParts;
use crate::heir::{Testimony, is_heir};
use crate::office::LEADER_ROOM_BYTES;
use crate::peer_messages::{PeerRequest, PeerResponse};
use crate::succession::LEASE;
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Between two rounds of questions.
const ASK_AGAIN: Duration = Duration::from_millis(5);
/// A voter that takes longer is left out of the round.
const ANSWER_WAIT_MAX: Duration = Duration::from_millis(200);

/// Canvasses whenever the process has news of other nodes, until it is dropped.
pub(crate) async fn run(parts: Arc<HandleParts>) {
    let mut reached = parts.reached.subscribe();
    while reached.changed().await.is_ok() {
        if timeout(LEASE, becomes_heir(&parts)).await == Ok(true) {
            tracing::info!(node = parts.node.0, "most voters say that the leader is gone: standing for election");
            // The error would say that raft has stopped, which its metrics tell.
            let _ = parts.raft.trigger().elect().await;
        }
    }
}

/// What this node says; `None` when raft has stopped.
pub(crate) async fn testify(parts: &HandleParts) -> Option<Testimony> {
    let could_lead = !parts.debt.is_open() && parts.office.room().ensure(LEADER_ROOM_BYTES).await;
    // Raft answers behind what the leader sent last, so that this counts as part of the log.
    let vote = parts.raft.with_raft_state(|state| *state.vote_ref()).await.ok()?;
    let leader = vote.leader_id().voted_for().filter(|_| vote.is_committed()).map(NodeId);
    let last_log = parts.raft.data_metrics().borrow().last_log;
    // A leader that is refused in one direction may speak in the other.
    let misses = leader.filter(|leader| is_gone(parts, *leader) && parts.compass.has_hung_up(*leader));
    Some(Testimony { term: vote.leader_id().term, misses, last_log, could_lead })
}

fn is_gone(parts: &HandleParts, node: NodeId) -> bool {
    parts.reached.borrow().as_ref().is_some_and(|reached| reached.gone.contains(&node))
}

/// Asks as long as this node has a vote and follows a leader that is gone.
async fn becomes_heir(parts: &HandleParts) -> bool {
    loop {
        let membership = Arc::clone(&parts.raft.server_metrics().borrow().membership_config);
        let voters: BTreeSet<NodeId> = membership.membership().voter_ids().map(NodeId).collect();
        let misses = matches!(parts.compass.leader(), LeaderAt::Peer(leader) if is_gone(parts, leader));
        if !misses || !voters.contains(&parts.node) {
            return false;
        }
        let mut heard = ask_others(parts, &voters).await;
        // Its own comes last: it may have voted meanwhile.
        heard.extend(testify(parts).await.map(|own| (parts.node, own)));
        if is_heir(parts.node, &heard, &voters) {
            return true;
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
}

async fn ask_others(parts: &HandleParts, voters: &BTreeSet<NodeId>) -> BTreeMap<NodeId, Testimony> {
    let mut asked = JoinSet::new();
    for voter in voters.iter().copied().filter(|voter| *voter != parts.node && !is_gone(parts, *voter)) {
        let compass = parts.compass.clone();
        asked.spawn(async move {
            let answer = timeout(ANSWER_WAIT_MAX, compass.ask(voter, PeerRequest::Testimony)).await;
            if let Ok(Ok(PeerResponse::Testimony(said))) = answer { Some((voter, said)) } else { None }
        });
    }
    asked.join_all().await.into_iter().flatten().collect()
}
