//! When a voter may stand for election because the leader's process is gone, where the voters agree on no heir (`heir`).
//!
//! **What**  Raft's own timer counts from the leader's last word and ends at a random moment, so two voters may stand at once,
//! split the votes and wait another timeout. A process that is known to be gone needs no such guess: its voters stand one
//! after the other, in the order of their numbers, as soon as none of them is bound by the leader's lease any more.
//!
//! **Invariants**
//! - I1  a voter stands [`LEASE`] and [`SLACK`] after it heard that the leader's process is gone, and [`STAGGER`] later for each living voter
//!   with a smaller number. The order matters: of two candidates for one term openraft prefers the greater number, so one
//!   whose log is too short spoils nothing for the next.
//! - I2  it stands once for a leader that is gone; what comes after is left to raft's timer.
//! - I3  a leader that is connected again, or another one, ends it.
//!
//! **Not here**  Whether the voter reaches a majority (`reach`), has room to lead, and has really heard nothing: a leader whose
//! connection is refused in one direction may speak in the other (`standing`).

use base::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;

/// Openraft's lease (`ELECTION_MS_MAX`), which the leader's last word began.
pub(crate) const LEASE: Duration = Duration::from_millis(600);
/// For what the leader said last and is still on its way, and for the other voters' clocks.
const SLACK: Duration = Duration::from_millis(20);
/// An election that is won takes two syncs of a disk and a round trip.
pub(crate) const STAGGER: Duration = Duration::from_millis(150);

/// What the machine is shown.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ElectionInputs<'a> {
    pub(crate) me: NodeId,
    /// Whom the voter follows.
    pub(crate) leader: Option<NodeId>,
    pub(crate) term: u64,
    /// Nodes of which it is known that their processes have ended.
    pub(crate) exited: &'a BTreeSet<NodeId>,
    pub(crate) voters: &'a BTreeSet<NodeId>,
}

/// The machine. Times are since any fixed moment.
#[derive(Debug, Default)]
pub(crate) struct StaggeredElection {
    /// The leader that is gone, its term, and since when that is known.
    exited_leader: Option<(NodeId, u64, Duration)>,
    campaigned: bool,
}

/// What follows from it now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Campaign {
    /// Nothing: the leader lives, or the voter has stood.
    None,
    At(Duration),
    Now,
}

impl StaggeredElection {
    pub(crate) fn update(&mut self, now: Duration, inputs: ElectionInputs<'_>) -> Campaign {
        let ElectionInputs { me, leader, term, exited, voters } = inputs;
        let Some(leader) = leader.filter(|leader| exited.contains(leader) && voters.contains(&me)) else {
            *self = Self::default(); // I3
            return Campaign::None;
        };
        if self.exited_leader.is_none_or(|(known, of, _)| (known, of) != (leader, term)) {
            *self = Self { exited_leader: Some((leader, term, now)), campaigned: false };
        }
        let since = self.exited_leader.map_or(now, |(_, _, since)| since);
        if self.campaigned {
            return Campaign::None; // I2
        }
        let before = voters.iter().filter(|voter| **voter < me && !exited.contains(voter)).count();
        let at = since + LEASE + SLACK + STAGGER * u32::try_from(before).unwrap_or(u32::MAX); // I1
        self.campaigned = now >= at;
        if self.campaigned { Campaign::Now } else { Campaign::At(at) }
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

    /// Asks voter `me` of 1, 2 and 3 who follows `leader` in `term`.
    fn update(
        election: &mut StaggeredElection,
        now: Duration,
        me: u64,
        (leader, term): (u64, u64),
        exited: &[u64],
    ) -> Campaign {
        let (exited, voters) = (nodes(exited), nodes(&[1, 2, 3]));
        let leader = (leader != 0).then_some(NodeId(leader));
        election.update(now, ElectionInputs { me: NodeId(me), leader, term, exited: &exited, voters: &voters })
    }

    #[test]
    fn i1_live_voters_campaign_one_after_another() {
        for (leader, first, second) in [(1, 2, 3), (2, 1, 3), (3, 1, 2)] {
            let (mut one, mut two) = (StaggeredElection::default(), StaggeredElection::default());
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
        let (exited, voters) = (nodes(&[1]), nodes(&[1, 3]));
        let inputs =
            ElectionInputs { me: NodeId(2), leader: Some(NodeId(1)), term: 5, exited: &exited, voters: &voters };
        assert_eq!(StaggeredElection::default().update(T, inputs), Campaign::None);
    }
}
