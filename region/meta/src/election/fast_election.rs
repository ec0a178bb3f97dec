//! Fast election after a majority has seen the leader's process exit (ADR 0020).
//!
//! The leader lease stops a single confused voter from deposing the leader. Once most voters have seen its connections close,
//! there is no leader to protect: they compare logs, one campaigns, and the others vote although the lease has not expired.
//!
//! **Invariants**
//! - I1  a voter campaigns only when a majority, itself included, has lost the same leader in the same term and has no longer log
//!   than its own: a minority never raises the term.
//! - I2  of voters with the same pre-vote responses at most one campaigns: among those that could lead, the one with the longest
//!   log, then the highest id. None does once a later term has begun.
//! - I3  a voter ends a lease only for a leader that it has lost itself, and only for a candidate that can get its vote.
//!
//! **Out of scope**  Polling (`pre_vote`). The fallback without a majority (`staggered_election`). Safety: Raft counts the votes
//! and no read relies on a lease (`read_queue`), so a wrong pre-vote costs only an election.

use crate::network::messages::PreVoteResponse;
use crate::raft_types::LogId;
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};

impl PreVoteResponse {
    /// Whether the lease ends for a candidate of this term whose log ends here (I3).
    pub(crate) fn yields_to(&self, term: u64, last_log: Option<LogId>) -> bool {
        self.lost_leader.is_some() && term > self.term && last_log >= self.last_log
    }
}

/// Whether `me` should campaign now; `responses` includes its own.
pub(crate) fn should_campaign(
    me: NodeId,
    responses: &BTreeMap<NodeId, PreVoteResponse>,
    voters: &BTreeSet<NodeId>,
) -> bool {
    let Some(own) = responses.get(&me) else { return false };
    if own.lost_leader.is_none() {
        return false;
    }
    let from_voters: Vec<_> = responses.iter().filter(|(node, _)| voters.contains(node)).collect();

    // I2
    if from_voters.iter().any(|(_, other)| other.term > own.term) {
        return false;
    }
    let candidates = from_voters.iter().filter(|(_, other)| other.could_lead);
    let best = candidates.map(|(node, other)| (other.last_log, **node)).max();
    if best != Some((own.last_log, me)) {
        return false;
    }

    // I1. A voter that could not lead may have a longer log, and would refuse its vote.
    let supports = |other: &PreVoteResponse| {
        other.term == own.term && other.lost_leader == own.lost_leader && other.last_log <= own.last_log
    };
    let supporters = from_voters.iter().filter(|(_, other)| supports(other)).count();
    2 * supporters > voters.len()
}

#[cfg(test)]
mod tests {
    use super::should_campaign;
    use crate::network::messages::PreVoteResponse;
    use crate::raft_types::LogId;
    use base::NodeId;
    use openraft::CommittedLeaderId;

    /// The response of a voter that has lost node 1, the leader of term 5.
    fn lost_leader_at(index: u64) -> PreVoteResponse {
        let last_log = Some(LogId::new(CommittedLeaderId::new(5, 1), index));
        PreVoteResponse { term: 5, lost_leader: Some(NodeId(1)), last_log, could_lead: true }
    }

    /// The nodes that campaign among voters 1 to `voters`, given the responses of nodes 2, 3 and so on.
    fn candidates(voters: u64, from_voters: &[PreVoteResponse]) -> Vec<u64> {
        let responses = (2..).map(NodeId).zip(from_voters.iter().copied()).collect();
        let voters = (1..=voters).map(NodeId).collect();
        (1..10).filter(|node| should_campaign(NodeId(*node), &responses, &voters)).collect()
    }

    #[test]
    fn i1_a_minority_starts_no_election() {
        let content = PreVoteResponse { lost_leader: None, ..lost_leader_at(7) };
        assert!(candidates(3, &[lost_leader_at(7)]).is_empty(), "I1");
        assert!(candidates(3, &[content, lost_leader_at(7)]).is_empty(), "I1");
        assert!(candidates(3, &[content, lost_leader_at(7), lost_leader_at(7)]).is_empty(), "I1: node 4 has no vote");
        assert!(
            candidates(3, &[PreVoteResponse { term: 4, ..lost_leader_at(7) }, lost_leader_at(7)]).is_empty(),
            "I1: of another term"
        );
        assert!(candidates(5, &[content, content, lost_leader_at(7), lost_leader_at(7)]).is_empty(), "I1");
        assert_eq!(candidates(5, &[content, lost_leader_at(7), lost_leader_at(7), lost_leader_at(7)]), [5]);
    }

    #[test]
    fn i2_the_longest_log_campaigns_and_ties_go_to_the_highest_id() {
        assert_eq!(candidates(3, &[lost_leader_at(8), lost_leader_at(7)]), [2], "I2");
        assert_eq!(candidates(3, &[lost_leader_at(7), lost_leader_at(7)]), [3], "I2");
        let later = PreVoteResponse { term: 6, lost_leader: None, ..lost_leader_at(7) };
        assert!(
            candidates(5, &[later, lost_leader_at(7), lost_leader_at(7), lost_leader_at(7)]).is_empty(),
            "I2: an election is under way"
        );
    }

    #[test]
    fn i2_a_voter_that_could_not_lead_only_votes() {
        let full = |index| PreVoteResponse { could_lead: false, ..lost_leader_at(index) };
        assert_eq!(candidates(3, &[lost_leader_at(7), full(7)]), [2], "I2");
        assert!(candidates(3, &[lost_leader_at(7), full(8)]).is_empty(), "I1: it would refuse its vote");
    }

    #[test]
    fn i3_a_lease_ends_only_for_a_lost_leader_and_a_candidate_that_can_win() {
        let own = lost_leader_at(7);
        assert!(own.yields_to(6, own.last_log));
        assert!(!PreVoteResponse { lost_leader: None, ..own }.yields_to(6, own.last_log), "I3");
        assert!(!own.yields_to(5, own.last_log), "I3");
        assert!(!own.yields_to(6, lost_leader_at(6).last_log), "I3");
    }
}
