//! The inputs, effects and status of a disk set.

use crate::disk::{DiskEvent, DiskOp};
use crate::layout::RecoveredLog;
use crate::options::{BookieStats, Damage};
use base::{Effects, LedgerId, NodeId};
use wire::bookie::BookieResponse;

pub(super) type Fx = Effects<DiskSetEffect>;

/// A disk's position in the list of this start. It is never stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DiskId(pub usize);

/// One disk at startup.
#[derive(Debug)]
pub struct DiskStart {
    /// For operators, like `path`.
    pub id: String,
    pub path: String,
    /// `None` if the disk is still out of service.
    pub log: Option<RecoveredLog>,
    /// The node has run without this disk at some time, so other disks may have newer records of its ledgers.
    pub has_failed: bool,
}

/// An input from the devices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskInput {
    Event {
        disk: DiskId,
        event: DiskEvent,
    },
    /// The device cannot write. Its [`DiskStart::has_failed`] is already durable.
    Failed {
        disk: DiskId,
    },
}

/// An effect for the owner of the devices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskOutput {
    Op {
        disk: DiskId,
        op: DiskOp,
    },
    /// The online disks have recorded every loss so far: the next start is clean, even without the `failed` disks.
    LossesRecorded {
        failed: Vec<DiskId>,
    },
    /// The node cannot continue without this failed disk: exit.
    Stop {
        disk: DiskId,
    },
}

/// The effects of [`crate::BookieEffect`], with their disks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskSetEffect {
    Respond { to: NodeId, response: BookieResponse },
    Disk(DiskOutput),
    CheckLedger { ledger: LedgerId },
    Damaged { disk: DiskId, damage: Damage },
}

/// The state of one disk.
#[derive(Clone, Copy, Debug)]
pub struct DiskStatus<'a> {
    /// Empty on a node that has only its default log directory.
    pub id: &'a str,
    pub path: &'a str,
    /// Its [`crate::Bookie::counters`]; `None` if it has failed.
    pub stats: Option<BookieStats>,
}
