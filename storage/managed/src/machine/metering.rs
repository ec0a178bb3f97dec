//! Support for usage metering: holds back trimming until entries are metered, and persists the owner's totals atomically with the
//! acknowledgements that they count.

use super::ManagedLedger;
use crate::TrimHolder;
use crate::context::Fx;
use crate::store::Change;
use base::{LedgerId, Now, Position};

impl ManagedLedger {
    /// Prevents trimming after `position`, until this holder's next call; [`Position::LATEST`] releases the hold. Not durable.
    pub fn hold_trim(&mut self, now: Now, holder: TrimHolder, position: Position, fx: &mut Fx) {
        if self.trimmer.hold(holder, position) {
            self.trim_now(now, fx);
        }
    }

    /// Sets the exact size of a closed ledger. Recovery reads only the tail and therefore estimates it.
    pub fn correct_bytes(&mut self, now: Now, ledger: LedgerId, bytes: u64, fx: &mut Fx) {
        let is_wrong = self.chain.info(ledger).is_some_and(|info| info.closed_ms.is_some() && info.bytes != bytes);
        let found = self.store.record().ledger(ledger);
        let Some(mut record) = found.filter(|_| is_wrong && self.is_open()).cloned() else { return };
        record.bytes = record.bytes - record.plain_bytes() + bytes;
        self.chain.resize(ledger, bytes);
        self.store.change(Change::EndLedger { record });
        self.settle(now, fx);
    }

    /// Holds back cursor records until [`Self::release_records`].
    pub fn hold_records(&mut self) {
        self.cursors.hold_records();
    }

    /// Resumes writing cursor records. `annotation` replaces the previous one, in the same record as the operations since
    /// [`Self::hold_records`]; it is ignored if the log is not open.
    pub fn release_records(&mut self, now: Now, annotation: Option<String>, fx: &mut Fx) {
        self.cursors.release_records(annotation.filter(|_| self.is_open()), &self.chain);
        self.settle(now, fx);
    }
}
