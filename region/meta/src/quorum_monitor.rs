//! Whether this node reaches enough voters to decide anything.
//!
//! **What**  The process says which nodes it is connected with. A voter that cannot win an election does not stand for one:
//! each try would raise the term, and the first thing that the region would hear of it when the network heals is that its leader
//! must go. A node that has reached a majority and lost it is *apart*: others may decide without it.
//!
//! **States**  unknown (until a majority was reached once) → together ⇄ apart
//!
//! **Invariants**
//! - I1  a node that was never connected with a majority is not held back here: at a region's start all must stand.
//! - I2  a node is apart [`ISOLATED_AFTER`] after it lost the majority, and together as soon as it has it again.
//! - I3  it stands for election again [`CAMPAIGN_AFTER`] after it has it again: a leader that exists has shown itself by then.
//!
//! **Not here**  Detecting that a connection is dead (`peer`).

use base::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;

/// A connection that breaks and is made again at once is no reason to stop serving.
pub(crate) const ISOLATED_AFTER: Duration = Duration::from_millis(300);
/// Ten heartbeats.
pub(crate) const CAMPAIGN_AFTER: Duration = Duration::from_secs(1);

/// The machine. Times are since any fixed moment.
#[derive(Debug, Default)]
pub(crate) struct QuorumMonitor {
    had_majority: bool,
    /// Since when the majority is lost.
    lost_at: Option<Duration>,
    /// Since when it is there again.
    regained_at: Option<Duration>,
}

/// What follows from it now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct QuorumStatus {
    pub(crate) may_campaign: bool,
    pub(crate) isolated: bool,
    /// When to ask again, at the latest.
    pub(crate) recheck_at: Option<Duration>,
}

/// Whether `me` and the nodes it reaches hold a majority of the voters; a region without voters is one that is not known.
pub(crate) fn is_majority(me: NodeId, reached: &BTreeSet<NodeId>, voters: &BTreeSet<NodeId>) -> bool {
    let there = voters.iter().filter(|voter| **voter == me || reached.contains(voter)).count();
    there * 2 > voters.len()
}

impl QuorumMonitor {
    /// Takes over whether a majority is reached, and says what follows.
    pub(crate) fn update(&mut self, now: Duration, majority: bool) -> QuorumStatus {
        if majority {
            if self.lost_at.take().is_some() {
                self.regained_at = Some(now);
            }
            self.had_majority = true;
            let campaign_at = self.regained_at.map_or(Duration::ZERO, |back| back + CAMPAIGN_AFTER); // I3
            let may_campaign = now >= campaign_at;
            return QuorumStatus { may_campaign, isolated: false, recheck_at: (!may_campaign).then_some(campaign_at) };
        }
        if !self.had_majority {
            return QuorumStatus { may_campaign: true, isolated: false, recheck_at: None }; // I1
        }
        let isolated_at = *self.lost_at.get_or_insert(now) + ISOLATED_AFTER;
        let isolated = now >= isolated_at; // I2
        QuorumStatus { may_campaign: false, isolated, recheck_at: (!isolated).then_some(isolated_at) }
    }
}

#[cfg(test)]
mod tests {
    use super::{CAMPAIGN_AFTER, ISOLATED_AFTER, QuorumMonitor, QuorumStatus, is_majority};
    use base::NodeId;
    use std::collections::BTreeSet;
    use std::time::Duration;

    const T: Duration = Duration::from_secs(100);
    const CONNECTED: QuorumStatus = QuorumStatus { may_campaign: true, isolated: false, recheck_at: None };

    fn nodes(ids: &[u64]) -> BTreeSet<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn a_majority_counts_the_node_itself_only_when_it_votes() {
        let voters = nodes(&[1, 2, 3]);
        assert!(is_majority(NodeId(1), &nodes(&[2]), &voters));
        assert!(!is_majority(NodeId(1), &nodes(&[]), &voters));
        assert!(!is_majority(NodeId(1), &nodes(&[7, 8]), &voters), "they have no vote");
        assert!(!is_majority(NodeId(4), &nodes(&[1]), &voters), "it has none itself");
        assert!(is_majority(NodeId(4), &nodes(&[1, 3]), &voters));
        assert!(is_majority(NodeId(1), &nodes(&[]), &nodes(&[1])));
    }

    #[test]
    fn i1_a_node_that_never_had_a_majority_may_campaign() {
        assert_eq!(QuorumMonitor::default().update(T, false), CONNECTED, "I1");
    }

    #[test]
    fn i2_a_lost_majority_counts_after_a_moment_and_a_found_one_at_once() {
        let mut monitor = QuorumMonitor::default();
        assert_eq!(monitor.update(T, true), CONNECTED);
        let lost = monitor.update(T, false);
        assert_eq!(
            lost,
            QuorumStatus { may_campaign: false, isolated: false, recheck_at: Some(T + ISOLATED_AFTER) },
            "I2"
        );
        assert!(monitor.update(T + ISOLATED_AFTER, false).isolated, "I2");
        assert!(!monitor.update(T + ISOLATED_AFTER, true).isolated, "I2");
    }

    #[test]
    fn i3_a_reconnected_node_waits_for_the_leader_before_it_campaigns() {
        let mut monitor = QuorumMonitor::default();
        monitor.update(T, true);
        monitor.update(T, false);
        let back = monitor.update(T + ISOLATED_AFTER, true);
        assert_eq!((back.may_campaign, back.recheck_at), (false, Some(T + ISOLATED_AFTER + CAMPAIGN_AFTER)), "I3");
        assert_eq!(monitor.update(T + ISOLATED_AFTER + CAMPAIGN_AFTER, true), CONNECTED, "I3");
    }
}
