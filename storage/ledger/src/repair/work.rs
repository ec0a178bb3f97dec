//! Repair tasks, options and events.

use super::RepairError;
use crate::{Placement, VACANT};
use base::{EntryId, NodeId};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::bookie::EntryRange;

/// What is to be repaired.
#[derive(Clone, Debug)]
pub enum RepairWork {
    /// These bookies are lost: the placement policy picks others for their slots and for vacant ones.
    Replace { lost: BTreeSet<NodeId>, placement: Placement },
    /// This bookie is back but is missing these entries (in order). It receives those that belong to its slots and is then
    /// notified that `loss` is repaired. Only for closed ledgers.
    Refill { bookie: NodeId, loss: u32, missing: Vec<EntryRange> },
}

impl RepairWork {
    pub(super) fn affects(&self, node: NodeId) -> bool {
        match self {
            Self::Replace { lost, .. } => node == VACANT || lost.contains(&node),
            Self::Refill { bookie, .. } => *bookie == node,
        }
    }

    /// Whether any of the entries `first..end` may need copying.
    pub(super) fn has_missing_within(&self, first: EntryId, end: EntryId) -> bool {
        match self {
            Self::Replace { .. } => true,
            Self::Refill { missing, .. } => missing.iter().any(|range| range.first < end && range.end > first),
        }
    }
}

/// Limits and timeouts of a repair.
#[derive(Clone, Copy, Debug)]
pub struct RepairOptions {
    /// Timeout after which a request is resent.
    pub request_timeout: Duration,
    /// As in [`ReaderOptions`].
    pub speculate_after: Duration,
    /// Consecutive timeouts without progress after which the repair fails. An entry is skipped after this many failed reads, and
    /// from then on any unreadable entry is skipped immediately.
    pub attempts_max: u32,
    /// Bytes of entries read at once (at least one entry); as much is held in memory.
    pub batch_bytes: u32,
    /// How fast entries are copied, bytes per second; at least 1.
    pub bytes_per_s: u64,
}

impl RepairOptions {
    /// Server defaults: 5 s per request, batches of 1 MiB, 16 MiB/s.
    pub fn standard() -> Self {
        Self {
            request_timeout: Duration::from_secs(5),
            speculate_after: Duration::from_millis(200),
            attempts_max: 6,
            batch_bytes: 1 << 20,
            bytes_per_s: 16 << 20,
        }
    }
}

/// The final event of a repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepairEvent {
    /// No settled fragment lists a lost bookie any more, or the refilled bookie is complete. `entries` and `bytes` count the
    /// replicas written. `unsettled`: the last fragment still lists one, which its writer or a recovery must replace.
    Done {
        entries: u64,
        bytes: u64,
        unsettled: bool,
    },
    /// The ledger was deleted meanwhile. Entries already copied are orphans on the target bookies.
    Deleted,
    Failed(RepairError),
}
