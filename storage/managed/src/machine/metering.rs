//! Support for usage metering: holds back trimming until entries are metered, and persists the owner's totals atomically with the
//! acknowledgements that they count.

use super::ManagedLedger;
use crate::context::Fx;
use crate::store::Change;
use crate::{LedgerRecord, TrimHolder};
use base::{Now, Position};

impl ManagedLedger {
    /// Prevents trimming after `position`, until this holder's next call; [`Position::LATEST`] releases the hold. Not durable.
    pub fn hold_trim(&mut self, now: Now, holder: TrimHolder, position: Position, fx: &mut Fx) {
        if self.trimmer.hold(holder, position) {
            self.trim_now(now, fx);
        }
    }

    /// Sets the exact size of the closed ledger that ends at `end`, if there is one. Recovery reads only the tail and therefore estimates
    /// it. In a copy, `bytes` includes the earlier parts of that position's ledger, and later parts may follow.
    pub fn correct_bytes(&mut self, now: Now, end: Position, bytes: u64, fx: &mut Fx) {
        let parts = || self.store.record().parts_of(end.ledger);
        let closed = parts().find(|part| part.closed_ms.is_some() && part.entries > 0 && part.last_position() == end);
        let Some(part) = closed.filter(|_| self.is_open()) else { return };
        let earlier_parts = parts().take_while(|earlier| earlier.id != part.id);
        let earlier_bytes: u64 = earlier_parts.map(LedgerRecord::plain_bytes).sum();
        let estimate = part.plain_bytes();
        let Some(own_bytes) = bytes.checked_sub(earlier_bytes).filter(|own| *own != estimate) else { return };
        let record = LedgerRecord { bytes: part.bytes - estimate + own_bytes, ..part.clone() };
        self.chain.resize(end.ledger, self.chain.bytes_of(end.ledger).saturating_sub(estimate) + own_bytes);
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
