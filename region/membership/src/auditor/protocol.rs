//! Messages between the leader and the repair workers, as JSON. Any of them may be lost.

use super::task::TaskOutcome;
use crate::View;
use base::{EntryId, LedgerId, NodeId, Rng};
use ledger::{LedgerMetadata, Placement, RepairWork};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::bookie::EntryRange;

/// A node has a repair worker if it reads this data format.
pub(super) const WORKER_FORMAT: u32 = 10;
/// A worker abandons a job that is not renewed for this long.
pub(super) const LEASE: Duration = Duration::from_secs(5);

/// Messages to send, with their receivers.
pub(super) type Outbox = Vec<(NodeId, Message)>;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// To one incarnation of a worker. `bytes_per_s`: the job's part of the region's rate limit, if there is one.
    Assign {
        id: JobId,
        incarnation: u64,
        job: Box<Job>,
        bytes_per_s: Option<u64>,
    },
    /// To a worker, which responds with `Running` or `Ended`.
    Renew {
        id: JobId,
        bytes_per_s: Option<u64>,
    },
    Running {
        id: JobId,
    },
    Ended {
        id: JobId,
        outcome: TaskOutcome,
    },
}

/// Unique among the jobs of all leaders and their incarnations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct JobId {
    pub(super) leader: NodeId,
    pub(super) incarnation: u64,
    pub(super) seq: u64,
}

/// The repair of one ledger.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Job {
    pub(super) ledger: LedgerId,
    pub(super) metadata: LedgerMetadata,
    pub(super) version: u64,
    pub(super) work: Work,
}

/// The serializable form of [`RepairWork`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Work {
    Replace { lost: BTreeSet<NodeId>, writable: Vec<NodeId>, seed: u64 },
    Refill { bookie: NodeId, loss: u32, missing: Vec<(EntryId, EntryId)> },
}

impl Job {
    pub(super) fn repair_work(&self, view: &View) -> RepairWork {
        match &self.work {
            Work::Replace { lost, writable, seed } => {
                let zones = view.zones_for_repair(self.metadata.bookies());
                let placement = Placement::new(writable.clone(), Rng::new(*seed)).with_zones(zones);
                RepairWork::Replace { lost: lost.clone(), placement }
            }
            Work::Refill { bookie, loss, missing } => {
                let missing = missing.iter().map(|&(first, end)| EntryRange { first, end }).collect();
                RepairWork::Refill { bookie: *bookie, loss: *loss, missing }
            }
        }
    }
}
