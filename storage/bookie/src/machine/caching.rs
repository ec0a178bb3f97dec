//! Write caching: responses before the fsync, and the limbo that follows a power loss.
//!
//! A cached entry stays in flight until its fsync, like any other. So the index has only durable records.
//!
//! **Invariants**
//! - I1  `Written` is sent only for a ledger with a durable cached entry, so a restart finds all ledgers at risk.
//! - I2  after a power loss, each of them is fenced and gives no negative response. No entry is cached until their marks are durable.
//!
//! **Tests**  `tests/caching.rs`.

use super::index::Index;
use super::pending::{AppendOp, Waiter};
use super::{Bookie, Fx, respond};
use crate::disk::{AppendId, DiskOp};
use crate::layout::LimboMark;
use crate::options::BookieEffect;
use base::LedgerId;
use wire::bookie::{AddOutcome, BookieResponse};

/// Marks the ledgers at risk in memory (I2), and returns them. A durable fence or mark follows a ledger's last cached entry.
pub(super) fn mark_power_loss(index: &mut Index) -> Vec<LedgerId> {
    let at_risk =
        index.ledgers().filter(|(_, ledger)| ledger.cached && ledger.fence.is_none() && ledger.mark.is_none());
    let at_risk: Vec<LedgerId> = at_risk.map(|(id, _)| id).collect();
    for &ledger in &at_risk {
        index.apply_mark(ledger, LimboMark::POWER_LOSS, index.files.newest());
    }
    at_risk
}

impl Bookie {
    pub(super) fn on_written(&self, append: AppendId, fx: &mut Fx) {
        if let Some((AppendOp::Entry { ledger, entry, .. }, Waiter::Add { to, id })) = self.pending.get(append)
            && self.is_cached(ledger)
        {
            respond(to, BookieResponse::Added { id, ledger, entry, outcome: AddOutcome::Written }, fx); // I1
        }
    }

    pub(super) fn is_cached(&self, ledger: LedgerId) -> bool {
        self.index.get(ledger).is_some_and(|known| known.cached)
    }

    /// Starts the fsync of a ledger's cached entries, because a request waits for it.
    pub(super) fn sync(&self, ledger: LedgerId, fx: &mut Fx) {
        if self.is_cached(ledger) && self.pending.has_ledger(ledger) {
            fx.push(BookieEffect::Disk(DiskOp::Sync));
        }
    }
}
