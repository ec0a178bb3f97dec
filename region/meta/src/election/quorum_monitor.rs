//! Quorum monitoring: whether this node is connected to a majority of the voters.
//!
//! The process reports its connected peers. A voter that cannot win an election does not campaign: each attempt would raise the
//! term and depose the leader when the partition heals. A node that had a majority and lost it is *isolated*: the others may
//! commit without it.
//!
//! **States**  unknown (until a majority was first reached) → connected ⇄ isolated
//!
//! **Invariants**
//! - I1  a node that never had a majority is not held back: when a region starts, all must be able to campaign.
//! - I2  a node is isolated [`ISOLATED_AFTER`] after it lost the majority, and connected as soon as it regains it.
//! - I3  it may campaign [`CAMPAIGN_AFTER`] after regaining it: an existing leader has sent a heartbeat by then.
//!
//! **Out of scope**  Detecting dead connections (`peer`).

use base::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;

/// Grace period, so that a quick reconnect does not interrupt service.
pub(crate) const ISOLATED_AFTER: Duration = Duration::from_millis(300);
/// Ten heartbeats.
pub(crate) const CAMPAIGN_AFTER: Duration = Duration::from_secs(1);

/// The state machine. Times are relative to an arbitrary epoch.
#[derive(Debug, Default)]
pub(crate) struct QuorumMonitor {
    had_majority: bool,
    /// When the majority was lost.
    lost_at: Option<Duration>,
    /// When the majority was regained.
    regained_at: Option<Duration>,
}

/// The result of an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct QuorumStatus {
    pub(crate) may_campaign: bool,
    pub(crate) isolated: bool,
    /// The latest time for the next update.
    pub(crate) recheck_at: Option<Duration>,
}

/// Whether `me` and the nodes it reaches are a majority of the voters; false if the voters are unknown (empty).
pub(crate) fn is_majority(me: NodeId, reached: &BTreeSet<NodeId>, voters: &BTreeSet<NodeId>) -> bool {
    let there = voters.iter().filter(|voter| **voter == me || reached.contains(voter)).count();
    there * 2 > voters.len()
}

impl QuorumMonitor {
    /// Records whether a majority is reachable, and returns the resulting status.
    pub(crate) fn update(&mut self, now: Duration, majority: bool) -> QuorumStatus {
        if majority {
            if self.lost_at.is_some() {
                self.lost_at = None;
                self.regained_at = Some(now);
            }
            self.had_majority = true;
            let campaign_at = self.regained_at.map_or(Duration::ZERO, |back| back + CAMPAIGN_AFTER); // I3
            let may_campaign = now >= campaign_at;
            return QuorumStatus { may_campaign, isolated: false, recheck_at: (!may_campaign).then_some(campaign_at) };
        }

        if !self.had_majority {
            debug_assert!(self.lost_at.is_none(), "only a majority that was reached can be lost");
            return QuorumStatus { may_campaign: true, isolated: false, recheck_at: None }; // I1
        }

        let lost_at = *self.lost_at.get_or_insert(now);
        let isolated_at = lost_at + ISOLATED_AFTER;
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
