//! Internal statistics for operators: the ledger operations in progress.

use super::{ManagedLedger, Phase};
use base::storage_stats::LedgerActivity;

impl ManagedLedger {
    pub fn activity(&self) -> LedgerActivity {
        let (creates_data, closes_data) = self.appender.creates_and_closes();
        let (creates_cursors, closes_cursors) = self.cursors.log.creates_and_closes();
        let opens = matches!(self.phase, Phase::Opening(_));
        let deletions = self.deletions.len();
        LedgerActivity { opens, creates_data, closes_data, creates_cursors, closes_cursors, deletions }
    }
}
