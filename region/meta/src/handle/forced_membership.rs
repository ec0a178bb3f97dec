//! Makes this node the only voter without a quorum, after the region has lost its majority for good (ADR 0068).
//!
//! The node passes Raft the entries of a leader that does not exist, in a much later term. It then elects itself, and so commits
//! its whole log. Neither the process nor the other survivors restart.
//!
//! **Invariants**
//! - I1  the changes follow exactly the log that they were computed from.
//! - I2  the membership is the last entry, so after a crash the node is the only voter only if it has all changes.
//!
//! **Out of scope**  Choosing the node, and refusing the messages of former members (the server).
//!
//! **Tests**  `tests/forced_membership.rs`.

use crate::handle::peer_handler::handle_request;
use crate::handle::{HandleParts, MetaHandle};
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::raft_types::{Entry, LogId, Membership, Vote, WriteBatch};
use crate::state::applied::Applied;
use base::NodeId;
use meta_api::{MetaRequest, PagedState};
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
use openraft::{CommittedLeaderId, EntryPayload};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// No node has this id.
const ABSENT_LEADER: u64 = 0;
/// More elections than the former members can have held without this node.
const SKIPPED_TERMS: u64 = 1 << 20;
const ELECTION_WAIT_MAX: Duration = Duration::from_secs(15);

/// The end of a node's log. Of several nodes, the one with the highest has every entry that any of them knows to be committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogEnd(Option<LogId>);

/// The metadata that results from a node's whole log, including the entries that it does not know to be committed.
#[derive(Debug)]
pub struct LoggedState {
    pub state: PagedState,
    end: LogEnd,
}

impl MetaHandle {
    pub fn log_end(&self) -> LogEnd {
        LogEnd(self.parts.log.last())
    }

    /// Whether these nodes are a majority of the voters: during a change of the membership, of both the old and the new ones.
    pub fn could_elect(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let membership = Arc::clone(&self.parts.raft.server_metrics().borrow().membership_config);
        let is_majority =
            |voters: &BTreeSet<u64>| 2 * nodes.iter().filter(|node| voters.contains(&node.0)).count() > voters.len();
        let voter_sets = membership.membership().get_joint_config();
        !voter_sets.is_empty() && voter_sets.iter().all(is_majority)
    }

    /// Applies the rest of the log to a fork of the state, so call it where blocking is allowed.
    ///
    /// # Errors
    /// If the log lacks entries that are applied.
    pub fn logged_state(&self) -> Result<LoggedState, String> {
        let mut copy = Applied::default();
        {
            let mut applied = self.parts.applied.write();
            copy.replace(applied.state.fork(), applied.last, applied.membership.clone(), &[]);
        }
        let rest = self.parts.log.lock().range(copy.next_index()..);
        for entry in &rest {
            copy.apply(entry);
        }
        let end = self.log_end();
        if LogEnd(copy.last) != end {
            return Err("its metadata log is incomplete or changing: free space on its disk, and try again".to_owned());
        }
        Ok(LoggedState { state: copy.state, end })
    }

    /// Appends `changes` and a membership in which this node is the only voter, and returns once it has committed them.
    ///
    /// # Errors
    /// If the log has changed since `from`, or has no space. After a timeout, the election may still succeed.
    pub async fn force_membership(
        &self,
        from: &LoggedState,
        changes: Vec<MetaRequest>,
        learners: &BTreeSet<NodeId>,
    ) -> Result<(), String> {
        if let Some(failure) = from.state.failure() {
            return Err(failure.to_string());
        }
        let parts = &self.parts;
        let me = parts.node.0;
        let term = parts.raft.metrics().borrow().current_term + SKIPPED_TERMS;

        // From now on, Raft refuses the entries of earlier leaders (I1).
        append(parts, term, None, Vec::new()).await?;
        if self.log_end() != from.end {
            return Err("its metadata has changed meanwhile: try again".to_owned());
        }

        let admitted = |request| WriteBatch::new(vec![MetaRequest::admitted_marker(), request]);
        let mut payloads: Vec<_> = changes.into_iter().map(admitted).map(EntryPayload::Normal).collect();
        let members: BTreeSet<u64> = learners.iter().map(|node| node.0).chain([me]).collect();
        payloads.push(EntryPayload::Membership(Membership::new(vec![BTreeSet::from([me])], members))); // I2

        let LogEnd(last) = from.end;
        let indexes = last.map_or(0, |last| last.index + 1)..;
        let log_id = |index| LogId::new(CommittedLeaderId::new(term, ABSENT_LEADER), index);
        let entries: Vec<Entry> =
            indexes.zip(payloads).map(|(index, payload)| Entry { log_id: log_id(index), payload }).collect();
        let last_index = entries.last().map(|entry| entry.log_id.index);
        append(parts, term, last, entries).await?;

        parts.raft.trigger().elect().await.map_err(|error| error.to_string())?;
        let wait = parts.raft.wait(Some(ELECTION_WAIT_MAX));
        let applied = wait.applied_index_at_least(last_index, "the only voter has applied its log").await;
        applied.map(drop).map_err(|error| error.to_string())
    }
}

async fn append(parts: &HandleParts, term: u64, prev_log_id: Option<LogId>, entries: Vec<Entry>) -> Result<(), String> {
    let vote = Vote::new_committed(term, ABSENT_LEADER);
    let request = AppendEntriesRequest { vote, prev_log_id, entries, leader_commit: None };
    match handle_request(parts, PeerRequest::Append(request)).await.map_err(|error| error.to_string())? {
        PeerResponse::Append(AppendEntriesResponse::Success) => Ok(()),
        _ => Err("another node has been elected meanwhile".to_owned()),
    }
}
