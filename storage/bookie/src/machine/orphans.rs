//! Garbage collection of ledgers that were deleted while the bookie was down.
//!
//! **Invariants**
//! - I1  an orphan is deleted only if it was on this disk before the listing began, the listing does not contain it, and
//!   its id is below the bound that was read before the listing.
//! - I2  it is deleted only after `orphan_grace`, and not if it was written to or fenced meanwhile.
//!
//! **Out of scope**  Producing the listing (the node).

use super::unverified::UnverifiedLedgers;
use super::{Bookie, Fx};
use crate::options::LedgerListing;
use base::{LedgerId, Mono, Now};

#[derive(Debug, Default)]
pub(super) struct Orphans {
    due: Mono,
    ledgers: Vec<LedgerId>,
}

impl Orphans {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        (!self.ledgers.is_empty()).then_some(self.due)
    }
}

impl Bookie {
    /// Deletes, after `orphan_grace`, every ledger that was on disk at startup, has not been written to since, and is gone
    /// according to the listing. After a loss the bookie accepts no new ledgers until this call, which distinguishes them from
    /// old, possibly affected ones. A later listing replaces an earlier one.
    pub fn retain_ledgers(&mut self, now: Now, listing: &LedgerListing, fx: &mut Fx) {
        self.record_start(fx);
        self.measure_losses(&listing.known, fx);
        self.unverified = UnverifiedLedgers::from_listing(listing);
        let gone = |id: LedgerId| listing.is_gone(id);
        let ledgers = self.index.ledgers().filter(|(id, l)| l.untouched && gone(*id)).map(|(id, _)| id).collect();
        self.orphans = Orphans { due: now.mono + self.options.orphan_grace, ledgers };
        self.delete_orphans(now, fx);
        self.release_files(fx);
    }

    /// Deletes the orphans once their grace period has passed.
    pub(super) fn delete_orphans(&mut self, now: Now, fx: &mut Fx) {
        if self.orphans.next_deadline().is_none_or(|due| now.mono < due) {
            return;
        }
        for ledger in std::mem::take(&mut self.orphans.ledgers) {
            let untouched = self.index.get(ledger).is_some_and(|ledger| ledger.untouched);
            if untouched && !self.pending.has_ledger(ledger) && !self.unverified.is_checking(ledger) {
                self.delete(ledger, None, fx); // I1, I2
            }
        }
    }
}
