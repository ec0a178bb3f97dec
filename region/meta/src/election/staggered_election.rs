//! Staggered election after the leader's process exits: the fallback when `fast_election` finds no candidate.
//!
//! Raft's own timer runs from the leader's last message and fires at a random moment, so two voters may campaign at once, split
//! the vote and wait another timeout. If the process is known to have exited, the voters instead campaign one after another, in
//! id order, as soon as the leader's lease has expired on all of them.
//!
//! **Invariants**
//! - I1  a voter campaigns [`LEASE`] plus [`SLACK`] after it learned of the exit, plus [`STAGGER`] for each live voter with a
//!   lower id. The order matters: of two candidates for one term openraft prefers the higher id, so one whose log is too short
//!   does not block the next.
//! - I2  it campaigns once per exited leader; after that, Raft's timer takes over.
//! - I3  a reconnected or new leader cancels the campaign.
//!
//! **Out of scope**  Whether the voter reaches a majority (`quorum_monitor`), has log space, and has really heard nothing: a
//! leader that refuses connections may still be connected in the other direction (`role`).

use base::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;

/// Openraft's leader lease (`ELECTION_MS_MAX`), counted from the leader's last message.
pub(crate) const LEASE: Duration = Duration::from_millis(600);
/// Margin for leader messages still in transit, and for the other voters' clocks.
const SLACK: Duration = Duration::from_millis(20);
/// A successful election takes two fsyncs and a round trip.
pub(crate) const STAGGER: Duration = Duration::from_millis(150);

/// The inputs of one update.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ElectionInputs<'a> {
    pub(crate) me: NodeId,
    /// The voter's current leader.
    pub(crate) leader: Option<NodeId>,
    pub(crate) term: u64,
    /// Nodes whose processes are known to have exited.
    pub(crate) exited: &'a BTreeSet<NodeId>,
    pub(crate) voters: &'a BTreeSet<NodeId>,
}

/// The state machine. Times are relative to an arbitrary epoch.
#[derive(Debug, Default)]
pub(crate) struct StaggeredElection {
    exit: Option<LeaderExit>,
}

#[derive(Clone, Copy, Debug)]
struct LeaderExit {
    leader: NodeId,
    term: u64,
    known_since: Duration,
    has_campaigned: bool,
}

/// When to campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Campaign {
    /// The leader is alive, or the voter has already campaigned.
    None,
    At(Duration),
    Now,
}

impl StaggeredElection {
    pub(crate) fn update(&mut self, now: Duration, inputs: ElectionInputs<'_>) -> Campaign {
        let ElectionInputs { me, leader, term, exited, voters } = inputs;
        let exited_leader = leader.filter(|leader| exited.contains(leader) && voters.contains(&me));
        let Some(leader) = exited_leader else {
            self.exit = None; // I3
            return Campaign::None;
        };

        // The term counts too, because the same node may have led again and exited again.
        if self.exit.is_some_and(|exit| exit.leader != leader || exit.term != term) {
            self.exit = None;
        }
        let exit = self.exit.get_or_insert(LeaderExit { leader, term, known_since: now, has_campaigned: false });
        if exit.has_campaigned {
            return Campaign::None; // I2
        }

        // I1
        let earlier_voters = voters.iter().filter(|voter| **voter < me && !exited.contains(voter)).count();
        let at = exit.known_since + LEASE + SLACK + STAGGER * u32::try_from(earlier_voters).unwrap_or(u32::MAX);
        if now < at {
            return Campaign::At(at);
        }
        exit.has_campaigned = true;
        Campaign::Now
    }
}

#[cfg(test)]
mod tests {
    use super::{Campaign, ElectionInputs, LEASE, SLACK, STAGGER, StaggeredElection};
    use base::NodeId;
    use std::collections::BTreeSet;
    use std::time::Duration;

    const T: Duration = Duration::from_secs(100);
    const FIRST: Duration = LEASE.saturating_add(SLACK);

    fn nodes(ids: &[u64]) -> BTreeSet<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    /// Updates voter `me` of 1, 2 and 3, which follows `leader` in `term`.
    fn update(
        election: &mut StaggeredElection,
        now: Duration,
        me: u64,
        (leader, term): (u64, u64),
        exited: &[u64],
    ) -> Campaign {
        let exited = nodes(exited);
        let voters = nodes(&[1, 2, 3]);
        let leader = (leader != 0).then_some(NodeId(leader));
        election.update(now, ElectionInputs { me: NodeId(me), leader, term, exited: &exited, voters: &voters })
    }

    #[test]
    fn i1_live_voters_campaign_one_after_another() {
        for (leader, first, second) in [(1, 2, 3), (2, 1, 3), (3, 1, 2)] {
            let mut one = StaggeredElection::default();
            let mut two = StaggeredElection::default();
            assert_eq!(update(&mut one, T, first, (leader, 5), &[leader]), Campaign::At(T + FIRST), "I1");
            assert_eq!(update(&mut two, T, second, (leader, 5), &[leader]), Campaign::At(T + FIRST + STAGGER), "I1");
            assert_eq!(update(&mut one, T + FIRST, first, (leader, 5), &[leader]), Campaign::Now, "I1");
        }
    }

    #[test]
    fn i1_the_delay_counts_from_the_first_report_and_skips_exited_voters() {
        let mut election = StaggeredElection::default();
        assert_eq!(update(&mut election, T, 3, (2, 5), &[2]), Campaign::At(T + FIRST + STAGGER));
        let later = T + Duration::from_millis(400);
        assert_eq!(update(&mut election, later, 3, (2, 5), &[1, 2]), Campaign::At(T + FIRST), "I1");
    }

    #[test]
    fn i2_a_voter_campaigns_once_per_exited_leader() {
        let mut election = StaggeredElection::default();
        update(&mut election, T, 2, (1, 5), &[1]);
        assert_eq!(update(&mut election, T + FIRST, 2, (1, 5), &[1]), Campaign::Now);
        assert_eq!(update(&mut election, T + FIRST * 9, 2, (1, 5), &[1]), Campaign::None, "I2");
        // The same node led again and is gone again.
        let again = T + FIRST * 10;
        assert_eq!(update(&mut election, again, 2, (1, 7), &[1]), Campaign::At(again + FIRST), "I2");
    }

    #[test]
    fn i3_a_leader_that_is_back_or_another_one_ends_it() {
        let mut election = StaggeredElection::default();
        update(&mut election, T, 2, (1, 5), &[1]);
        assert_eq!(update(&mut election, T + FIRST, 2, (1, 5), &[]), Campaign::None, "I3");
        let again = T + FIRST * 2;
        assert_eq!(update(&mut election, again, 2, (1, 5), &[1]), Campaign::At(again + FIRST), "I3: it is a new time");
        assert_eq!(update(&mut election, again + FIRST, 2, (3, 6), &[1]), Campaign::None, "I3");
        assert_eq!(
            update(&mut election, again + FIRST, 2, (0, 6), &[1]),
            Campaign::None,
            "I3: an election is under way"
        );
    }

    #[test]
    fn a_learner_never_campaigns() {
        let exited = nodes(&[1]);
        let voters = nodes(&[1, 3]);
        let inputs =
            ElectionInputs { me: NodeId(2), leader: Some(NodeId(1)), term: 5, exited: &exited, voters: &voters };
        assert_eq!(StaggeredElection::default().update(T, inputs), Campaign::None);
    }
}
