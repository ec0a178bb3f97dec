//! What is wanted, and of whom.

use base::{RegionId, RegionName};
use std::time::Duration;
use tenancy::PrimaryRecord;

/// How a namespace is to be moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveKind {
    /// Planned: the old home is left in order.
    Switchover,
    /// The old home is lost.
    Failover,
    /// A region that was lost is back: it gets what it lacks, is compared, and becomes the home again.
    Failback,
}

/// What whoever drives it has decided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovePlan {
    pub kind: MoveKind,
    pub to: RegionName,
    /// Look only.
    pub is_dry_run: bool,
    /// Fail over although something is known to be missing there.
    pub accepts_loss: bool,
    /// Leave although something that was delivered is not acknowledged: it comes again in the new home.
    pub redelivers: bool,
    /// How long nobody may be served.
    pub pause_max: Duration,
}

/// A region among which the namespace is replicated, as it was found when the move began.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveRegion {
    pub name: RegionName,
    pub number: RegionId,
    /// Its record, or why it does not answer.
    pub record: Result<PrimaryRecord, String>,
}
