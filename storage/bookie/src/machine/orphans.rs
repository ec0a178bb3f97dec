//! Garbage collection of ledgers that were deleted while the bookie was down.
//!
//! **Invariants**
//! - I1  an orphan is deleted only if it was on this disk before the listing began, the listing does not contain it, and
//!   its id is below the bound that was read before the listing.
//!
//! **Out of scope**  Producing the listing (the server), and the orphans of a node that has peers (`node::orphans`).

use super::unverified::UnverifiedLedgers;
use super::{Bookie, Fx};
use crate::options::LedgerListing;
use base::{LedgerId, Now};

impl Bookie {
    /// With `deletes_unlisted`, deletes every ledger that was on disk at startup, has not been written to since, and is gone
    /// according to the listing. After a loss the bookie accepts no new ledgers until this call, which distinguishes them from
    /// old, possibly affected ones.
    pub fn retain_ledgers(&mut self, _now: Now, listing: &LedgerListing, fx: &mut Fx) {
        self.record_start(fx);
        self.measure_losses(&listing.known, fx);
        self.unverified = UnverifiedLedgers::from_listing(listing);
        if self.options.deletes_unlisted {
            let is_gone = |id: &LedgerId| listing.is_gone(*id) && !self.pending.has_ledger(*id);
            let is_untouched = |id: &LedgerId| self.index.get(*id).is_some_and(|ledger| ledger.untouched);
            let orphans: Vec<LedgerId> =
                self.index.ids_from(LedgerId(0)).filter(is_gone).filter(is_untouched).collect(); // I1
            for ledger in orphans {
                self.delete(ledger, None, fx);
            }
        }
        self.release_files(fx);
    }
}
