//! Parameters of a move, and the regions involved.

use base::{RegionId, RegionName};
use std::time::Duration;
use tenancy::PrimaryRecord;

/// How a namespace is to be moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveKind {
    /// Planned: the old primary is drained first.
    Switchover,
    /// The old primary is lost.
    Failover,
    /// A lost region is back: it catches up, is verified, and becomes the primary again.
    Failback,
}

/// The operator's parameters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovePlan {
    pub kind: MoveKind,
    pub to: RegionName,
    /// Report the steps without changing anything.
    pub is_dry_run: bool,
    /// Move although something is known to be missing there.
    pub accepts_loss: bool,
    /// Switch over despite unacknowledged messages: they are redelivered in the new primary.
    pub redelivers: bool,
    /// The longest time that clients may be paused.
    pub pause_max: Duration,
}

/// A region that replicates the namespace, with its state at the start of the move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveRegion {
    pub name: RegionName,
    pub number: RegionId,
    /// Its record, or why it is unreachable.
    pub record: Result<PrimaryRecord, String>,
}
