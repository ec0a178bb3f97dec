//! Vote floor: protects log entries that this node acknowledged and then lost.
//!
//! A log may start after the end of its snapshot if an older version crashed while installing a received snapshot. The entries
//! that the node had acknowledged are gone, but the other voters count on them. So it restarts from what it has and replicates
//! everything from the leader again. Until its log is as long as it once was, it neither votes for a candidate with a shorter log
//! nor campaigns itself.
//!
//! **States**  active → lifted, permanently
//!
//! **Invariants**
//! - I1  while the floor is active, no candidate whose log ends below it gets this node's vote.
//! - I2  the floor survives restarts: the log stores it as its commit mark (`MemLog::vote_floor`).
//!
//! **Out of scope**  Detecting the loss (`log_recovery`).
//!
//! **Tests**  `log_recovery/tests.rs`.

use crate::raft_types::LogId;
use crate::storage::shared_log::SharedLog;
use crate::storage::snapshots::SnapshotCoverage;

/// The log position that a candidate must reach while this node recovers lost entries.
#[derive(Clone, Debug)]
pub(crate) struct VoteFloor {
    floor: Option<LogId>,
    log: SharedLog,
    covered: SnapshotCoverage,
}

impl VoteFloor {
    pub(crate) fn new(floor: Option<LogId>, log: SharedLog, covered: SnapshotCoverage) -> Self {
        Self { floor, log, covered }
    }

    pub(crate) fn is_active(&self) -> bool {
        self.floor.is_some_and(|promised| !self.covered.reaches(promised) && self.log.last() < Some(promised))
    }

    /// Whether a candidate whose log ends here must be denied this node's vote (I1).
    pub(crate) fn forbids(&self, candidate: Option<LogId>) -> bool {
        candidate < self.floor && self.is_active()
    }

    /// The last entry that the node had before the loss.
    pub(crate) fn floor(&self) -> Option<LogId> {
        self.floor
    }
}
