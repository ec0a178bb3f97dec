//! The removal of a whole log: first its metadata, then its replicas. A long log is trimmed in steps before that.
//!
//! **Out of scope**  The requests to bookies (`deletion`), failing pending operations (`machine`).
//!
//! **Tests**  `machine/tests/log.rs`, `machine/tests/paging.rs`.

use crate::chain::Chain;
use crate::deletion::{LedgerDeletions, LedgerReplicas};
use crate::store::{Change, RecordStore};
use crate::trimmer::Trimmer;
use base::NodeId;
use meta_api::Write;

/// Maximum ledgers deleted in the same transaction as the record; any more are trimmed first.
const REMOVED_TOGETHER_MAX: usize = 500;

/// A removal in progress.
#[derive(Debug)]
pub(crate) struct Removal {
    /// The ledgers whose replicas are deleted after the metadata.
    to_delete: Vec<LedgerReplicas>,
    /// The owner's writes for the transaction that deletes the record.
    writes: Vec<Write>,
}

impl Removal {
    pub(crate) fn new(to_delete: Vec<LedgerReplicas>, writes: Vec<Write>) -> Self {
        Self { to_delete, writes }
    }

    /// Handles a committed change of the record. Returns the ledgers whose replicas can now be deleted.
    pub(crate) fn handle_change(&mut self, change: Change, trimmer: &mut Trimmer) -> Vec<LedgerReplicas> {
        match change {
            Change::StartLedger { ledger, metadata, .. }
            | Change::FirstCursorLedger { ledger, metadata }
            | Change::NextCursorLedger { ledger, metadata } => {
                self.to_delete.push((ledger, metadata.bookies().into_iter().collect()));
                Vec::new()
            }
            Change::Remove(_) => std::mem::take(&mut self.to_delete),
            Change::Trim { .. } | Change::Free { .. } => trimmer.finish(),
            Change::Cut { removed, .. } => removed,
            Change::TakeOver
            | Change::Attached(_)
            | Change::Offload(_)
            | Change::EndLedger { .. }
            | Change::MarkTruncated
            | Change::AddLoss(_)
            | Change::SwitchCursorLedger
            | Change::DropNextCursorLedger => Vec::new(),
        }
    }

    /// Requests the next commit. Returns true once the last replica deletions on `available` bookies have finished or timed
    /// out. A bookie that is down garbage-collects its replicas later.
    pub(crate) fn advance(
        &mut self,
        chain: &Chain,
        store: &mut RecordStore,
        trimmer: &mut Trimmer,
        deletions: &LedgerDeletions,
        available: &[NodeId],
    ) -> bool {
        if !store.is_idle() || deletions.is_full() {
            return false;
        }
        if self.to_delete.is_empty() && store.is_removed() {
            return !deletions.awaits_any_of(available);
        }
        // An offloaded ledger takes two writes.
        let together_max = REMOVED_TOGETHER_MAX / if store.record().marks.is_some() { 2 } else { 1 };
        let oldest: Vec<_> = store.record().all_ledgers().take(together_max + 1).collect();
        if oldest.len() > together_max {
            trimmer.begin(oldest[together_max / 2].last_position(), chain, store);
        } else {
            self.to_delete.extend(oldest.iter().map(|ledger| store.record().replicas(ledger)));
            self.to_delete.sort_unstable();
            self.to_delete.dedup();
            store.change(Change::Remove(self.writes.clone()));
        }
        false
    }
}
