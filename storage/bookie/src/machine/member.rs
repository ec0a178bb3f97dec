//! A bookie as a member of a [`crate::DiskSet`]: what the set may know of it, and do to it.

use super::pending::{AppendOp, Waiter};
use super::{Bookie, Fx, LedgerExistence, respond};
use crate::layout::LimboMark;
use base::{EntryId, LedgerId};
use std::collections::BTreeSet;
use wire::bookie::{AddOutcome, BookieResponse};

#[derive(Clone, Copy)]
pub(crate) struct Member<'a>(pub(super) &'a Bookie);

impl<'a> Member<'a> {
    /// Whether the ledger has records here, durable or in flight, or adds that wait for the metadata.
    pub(crate) fn holds(self, ledger: LedgerId) -> bool {
        let Bookie { index, pending, unverified, .. } = self.0;
        index.get(ledger).is_some()
            || pending.has_ledger(ledger)
            || pending.delete(ledger).is_some()
            || unverified.is_checking(ledger)
    }

    /// The ledgers with records that are durable or in flight; some repeat.
    pub(crate) fn ledgers(self) -> impl Iterator<Item = LedgerId> + 'a {
        self.ledgers_from(LedgerId(0), usize::MAX)
    }

    /// Like [`Self::ledgers`], but only those from `first` on, and of the durable ones only the lowest `limit`.
    pub(crate) fn ledgers_from(self, first: LedgerId, limit: usize) -> impl Iterator<Item = LedgerId> + 'a {
        let in_flight = self.0.pending.ledgers().filter(move |ledger| *ledger >= first);
        self.0.index.ids_from(first).take(limit).chain(in_flight)
    }

    pub(crate) fn mark(self, ledger: LedgerId) -> Option<LimboMark> {
        self.0.index.mark(ledger)
    }

    /// Whether the ledger was written here, and lacks only what was not fsynced at a power loss.
    pub(crate) fn has_lost_only_cache(self, ledger: LedgerId) -> bool {
        self.0.is_cached(ledger) && self.mark(ledger) == Some(LimboMark::POWER_LOSS)
    }

    pub(crate) fn marks(self) -> impl Iterator<Item = (LedgerId, LimboMark)> + 'a {
        self.0.index.ledgers().filter_map(|(id, ledger)| Some((id, ledger.mark?.0)))
    }

    pub(crate) fn is_marking(self) -> bool {
        self.0.limbo.marks_in_flight > 0
    }

    /// Whether the entry is indexed or in flight.
    pub(crate) fn has_entry(self, ledger: LedgerId, entry: EntryId) -> bool {
        self.0.index.get(ledger).is_some_and(|known| known.runs.from(entry).is_some())
            || self.0.pending.entry(ledger, entry).is_some()
    }

    pub(crate) fn last_entry(self, ledger: LedgerId) -> Option<EntryId> {
        self.0.index.get(ledger).map(|known| known.runs.last())
    }

    pub(crate) fn is_damaged(self, ledger: LedgerId, entry: EntryId) -> bool {
        self.0.damaged.contains(ledger, entry)
    }

    pub(crate) fn has_damage(self, ledger: LedgerId) -> bool {
        self.0.damaged.has_ledger(ledger)
    }

    pub(crate) fn incomplete_ledgers(self) -> BTreeSet<LedgerId> {
        self.0.incomplete_ledgers()
    }

    pub(crate) fn has_unmeasured_loss(self) -> bool {
        self.0.limbo.is_global()
    }

    /// Free and total bytes, once the device has reported them.
    pub(crate) fn space(self) -> Option<(u64, u64)> {
        self.0.space
    }
}

pub(crate) struct MemberMut<'a>(pub(super) &'a mut Bookie);

impl MemberMut<'_> {
    /// Leaves the marks for this disk's losses to the set, which knows the ledgers of the other disks.
    pub(crate) fn begin_measuring(self) {
        self.0.limbo.measuring = self.0.limbo.is_global();
    }

    pub(crate) fn finish_measuring(self, fx: &mut Fx) {
        self.0.record_measured(fx);
    }

    pub(crate) fn write_mark(self, ledger: LedgerId, mark: LimboMark, fx: &mut Fx) {
        if !self.0.index.was_deleted(ledger) {
            self.0.append_mark(ledger, mark, None, fx);
        }
    }

    pub(crate) fn delete(self, ledger: LedgerId, fx: &mut Fx) {
        self.0.delete(ledger, None, fx);
    }

    /// Responds to the requests that wait for the failed device. The bookie must be dropped afterwards.
    pub(crate) fn abort_requests(self, fx: &mut Fx) {
        let bookie = self.0;
        for (op, waiter) in std::mem::take(&mut bookie.pending).into_waiters() {
            match (op, waiter) {
                (AppendOp::Entry { ledger, entry, .. }, Waiter::Add { to, id }) => {
                    respond(to, BookieResponse::Added { id, ledger, entry, outcome: AddOutcome::Unknown }, fx);
                }
                _ => bookie.reject_overloaded(waiter, fx),
            }
        }
        std::mem::take(&mut bookie.reads).abort(fx);
        for ledger in bookie.unverified.checking() {
            bookie.handle_existence(ledger, LedgerExistence::Unknown, fx);
        }
    }
}
