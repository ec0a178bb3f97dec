//! Keeps a process that has just started out of elections until it hears a leader, or finds that there is none.
//!
//! **What**  A node that comes back at another address reaches the others at once, and they reach it only when its name resolves
//! anew. It would stand for election all that time, and its term would depose the leader when they meet. So it asks first.
//!
//! **Invariants**
//! - I1  but for its first rounds it is held back only while it could not win: a leader proves its office, or no majority answers.
//! - I2  once it has arrived nothing here holds it back again.
//!
//! **Tests**  `tests/voters.rs`.

use crate::compass::Compass;
use crate::handle::HandleParts;
use crate::peer_messages::{PeerRequest, PeerResponse};
use crate::reach::is_majority;
use base::NodeId;
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Between two rounds of questions.
const ASK_AGAIN: Duration = Duration::from_millis(100);
/// Rounds in a row that find no leader: in one, its connection may not be made yet, or its proof be late.
const LEADERLESS_ROUNDS: u32 = 5;
/// Longer than raft waits for a vote.
const ANSWER_WAIT_MAX: Duration = Duration::from_millis(500);
/// Longer than a leader takes to connect again.
const TELL_AFTER: Duration = Duration::from_secs(3);

/// Ends when the node has arrived (I2).
pub(crate) async fn run(parts: Arc<HandleParts>) {
    let mut tell_at = Some(Instant::now() + TELL_AFTER);
    let mut leaderless = 0;
    while !*parts.has_arrived.borrow() {
        let membership = Arc::clone(&parts.raft.server_metrics().borrow().membership_config);
        let voters: BTreeSet<NodeId> = membership.membership().voter_ids().map(NodeId).collect();
        let others = voters.iter().filter(|voter| **voter != parts.node);
        let said: Vec<_> =
            join_all(others.map(|voter| ask(&parts.compass, *voter))).await.into_iter().flatten().collect();
        let answered = said.iter().map(|(voter, _)| *voter).collect();
        let leader = said.iter().find(|(_, leads)| *leads).map(|(leader, _)| leader);
        leaderless = if leader.is_none() && is_majority(parts.node, &answered, &voters) { leaderless + 1 } else { 0 };
        if leaderless == LEADERLESS_ROUNDS {
            return arrive(&parts); // I1
        }
        if let Some(leader) = leader
            && tell_at.take_if(|at| *at <= Instant::now()).is_some()
        {
            tracing::warn!(
                "node {leader} leads the metadata and does not reach this node: the others must be able to connect to its \
                 advertised address. If that is a name and the node has moved, this ends when the name resolves anew"
            );
        }
        sleep(ASK_AGAIN).await;
    }
}

/// From now on the node stands for election like any other.
pub(crate) fn arrive(parts: &HandleParts) {
    parts.has_arrived.send_if_modified(|has| !std::mem::replace(has, true));
}

/// The voter if it is there, and whether it leads.
async fn ask(compass: &Compass, voter: NodeId) -> Option<(NodeId, bool)> {
    let answer = |request| async move { timeout(ANSWER_WAIT_MAX, compass.ask(voter, request)).await.ok()?.ok() };
    match answer(PeerRequest::ReadIndex).await {
        Some(said) => Some((voter, matches!(said, PeerResponse::ReadIndex(_)))),
        // A leader without a majority gives no proof, but would give its vote.
        None => answer(PeerRequest::Membership).await.map(|_| (voter, false)),
    }
}
