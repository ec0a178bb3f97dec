//! Support for usage metering: holds back trimming until entries are metered, and persists the owner's totals atomically with the
//! acknowledgements that they count.

use super::ManagedLedger;
use crate::annotation::{ANNOTATION_CURSOR, Annotation};
use crate::context::Fx;
use crate::pending_ops::Waiter;
use crate::store::Change;
use base::{LedgerId, Now, Position};
use std::time::Duration;

impl ManagedLedger {
    /// Prevents trimming after `position`, until the next call.
    pub fn keep_after(&mut self, now: Now, position: Position, fx: &mut Fx) {
        if std::mem::replace(&mut self.kept_after, position) != position {
            self.trim_now(now, fx);
        }
    }

    /// Sets the age at which a fully consumed current ledger is rolled over.
    pub fn set_consumed_age(&mut self, now: Now, age: Duration, fx: &mut Fx) {
        self.cx.set_options(|options| options.consumed_age_min = age);
        self.trim_now(now, fx);
    }

    /// The bytes of one ledger; 0 when it is trimmed.
    pub fn bytes_of(&self, ledger: LedgerId) -> u64 {
        self.chain.info(ledger).map_or(0, |info| info.bytes)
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
        self.holds_records = true;
    }

    /// Resumes writing cursor records. `annotation` replaces the previous one, in the same record as the operations since
    /// [`Self::hold_records`]; it is ignored if the log is not open.
    pub fn release_records(&mut self, now: Now, annotation: Option<String>, fx: &mut Fx) {
        self.holds_records = false;
        if let Some(op) = annotation.filter(|_| self.is_open()).map(Annotation::op) {
            self.cursors.apply(&self.chain, &op);
            self.cursor_log.submit(ANNOTATION_CURSOR, &[op], Waiter::Annotation);
        }
        self.settle(now, fx);
    }

    /// The annotation that the next owner would recover.
    pub fn durable_annotation(&self) -> Option<&str> {
        self.cursors.annotation().map(Annotation::durable).filter(|text| !text.is_empty())
    }

    /// The version of the metadata record as last committed. It changes with every takeover.
    pub fn record_version(&self) -> u64 {
        self.store.version().unwrap_or(0)
    }

    /// Whether no change of the metadata record is queued or in flight.
    pub fn is_record_idle(&self) -> bool {
        self.store.is_idle()
    }

    /// Whether every owner of this log has metered it.
    pub fn is_metered(&self) -> bool {
        self.store.record().metered
    }

    /// The cursor ledger, if it is closed.
    pub fn sealed_cursor_ledger(&self) -> Option<LedgerId> {
        self.cursor_log.sealed_ledger()
    }
}
