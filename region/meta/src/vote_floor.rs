//! What this node has promised to the other voters and does not hold any more.
//!
//! **What**  A log may begin behind what the snapshot beside it covers: a process of an older version died while it installed
//! the snapshot of another voter. What the node had acknowledged before is gone, and the others count on it. So it begins
//! anew from what it has, and takes everything from the leader again. Until its log reaches as far as it once did, it helps
//! nobody to the lead whose log does not, and does not stand for election itself.
//!
//! **States**  open → settled, for good
//!
//! **Invariants**
//! - I1  as long as the debt is open, no candidate gets this node's vote whose log ends before what was promised.
//! - I2  it outlives the process: the log keeps the end of what was promised as its commit mark (`MemLog::floor`).
//!
//! **Not here**  Finding it out (`log_recovery`).
//!
//! **Tests**  `found_log/tests.rs`.

use crate::log_store::SharedLog;
use crate::raft_types::LogId;
use crate::snapshots::SnapshotCoverage;

/// See the module.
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

    /// Whether a candidate whose log ends here must not have this node's vote (I1).
    pub(crate) fn forbids(&self, candidate: Option<LogId>) -> bool {
        candidate < self.floor && self.is_active()
    }

    /// The last entry that the node had.
    pub(crate) fn floor(&self) -> Option<LogId> {
        self.floor
    }
}
