//! Decides which ledgers of a disk set need limbo marks, and writes them in batches.
//!
//! **Invariants**
//! - I1  a loss gets a higher number than every mark on the disks, so that a stale part never becomes the home.
//! - I2  [`WHOLE_ON_FAILED_DISK`] is only given to a ledger without marks; any further loss replaces it.
//! - I3  a loss counts as recorded only when all its marks are durable on disks that are still online.

use super::interface::{DiskId, DiskOutput, DiskSetEffect, Fx};
use super::online::OnlineDisks;
use crate::layout::LimboMark;
use crate::machine::Member;
use base::{LedgerId, Now};
use std::collections::{BTreeMap, BTreeSet};

/// The ledger lacks only what its failed disk has, so it leaves limbo if that disk returns.
const WHOLE_ON_FAILED_DISK: LimboMark = LimboMark { loss: 1, repaired: false };
/// Ledgers marked in one step.
const BATCH_MAX: usize = 4096;

/// The disk that answers a read of an entry that no part has. A failed disk that has returned knows what it had fsynced.
pub(super) fn disk_for_absent_entry(ledger: LedgerId, disks: &OnlineDisks) -> DiskId {
    let returned = disks.parts(ledger).find(|(_, part)| part.has_lost_only_cache(ledger));
    let returned = returned.filter(|_| disks.newest_mark(ledger) == Some(WHOLE_ON_FAILED_DISK));
    returned.map_or_else(|| disks.home(ledger), |(disk, _)| disk)
}

#[derive(Debug, Default)]
pub(super) struct Marking {
    queued: BTreeMap<LedgerId, LimboMark>,
    in_flight: BTreeMap<LedgerId, LimboMark>,
    last_loss: u32,
    has_unrecorded_loss: bool,
}

impl Marking {
    pub(super) fn new(disks: &OnlineDisks) -> Self {
        let newest = disks.iter().flat_map(|(_, bookie)| bookie.member().marks()).map(|(_, mark)| mark).max();
        Self { last_loss: newest.unwrap_or(WHOLE_ON_FAILED_DISK).loss, ..Self::default() }
    }

    pub(super) fn contains(&self, ledger: LedgerId) -> bool {
        self.queued.contains_key(&ledger) || self.in_flight.contains_key(&ledger)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.queued.is_empty() && self.in_flight.is_empty() && !self.has_unrecorded_loss
    }

    /// Marks decide where ledgers are refilled, so they wait until the free space of every disk is known.
    pub(super) fn is_due(&self, disks: &OnlineDisks) -> bool {
        let is_ready = |member: Member<'_>| member.space().is_some() && !member.is_marking();
        !self.is_idle() && disks.iter().all(|(_, bookie)| is_ready(bookie.member()))
    }

    /// After a loss of unknown extent, suspects every ledger that is not provably whole.
    pub(super) fn add_unknown_loss(
        &mut self,
        now: Now,
        known: &BTreeSet<LedgerId>,
        have_failed: &BTreeSet<DiskId>,
        disks: &OnlineDisks,
    ) {
        let mark = LimboMark { loss: self.next_loss(now), repaired: false };
        for ledger in known.iter().copied().chain(disks.ledgers()) {
            let mut parts = disks.parts(ledger);
            let is_whole = parts.next().is_some_and(|(disk, part)| {
                (part.mark(ledger).is_none() || part.has_lost_only_cache(ledger))
                    && !part.has_unmeasured_loss()
                    && !have_failed.contains(&disk)
            });
            if !is_whole || parts.next().is_some() {
                self.queued.insert(ledger, mark);
            }
        }
        self.has_unrecorded_loss = true;
    }

    /// At a clean start, extends marks to the parts that lack one, such as those of a disk that has returned.
    pub(super) fn add_unmarked_parts(&mut self, disks: &OnlineDisks) {
        for (ledger, _) in disks.iter().flat_map(|(_, bookie)| bookie.member().marks()) {
            if disks.parts(ledger).any(|(_, part)| part.mark(ledger).is_none())
                && let Some(mark) = disks.newest_mark(ledger)
            {
                let repaired = mark.repaired || mark == WHOLE_ON_FAILED_DISK;
                self.queued.insert(ledger, LimboMark { repaired, ..mark });
            }
        }
    }

    /// Suspects the ledgers of a disk that has just failed. Its index is still in memory.
    pub(super) fn add_failed_disk(&mut self, now: Now, failed: Member<'_>) {
        let mark = LimboMark { loss: self.next_loss(now), repaired: false };
        for (ledger, unconfirmed) in std::mem::take(&mut self.in_flight) {
            self.queued.insert(ledger, unconfirmed); // I3
        }
        for ledger in failed.ledgers().collect::<BTreeSet<_>>() {
            let is_first = failed.mark(ledger).is_none() && !self.contains(ledger);
            self.queued.insert(ledger, if is_first { WHOLE_ON_FAILED_DISK } else { mark }); // I2
        }
        self.has_unrecorded_loss = true;
    }

    /// Gives a ledger whose disks are full a part on another one. It neither enters nor leaves limbo.
    pub(super) fn add_overflow(&mut self, now: Now, ledger: LedgerId, disks: &OnlineDisks) {
        let mark = disks.newest_mark(ledger).unwrap_or_else(|| LimboMark { loss: self.next_loss(now), repaired: true });
        self.queued.insert(ledger, mark);
    }

    /// Completes the batch in flight and starts the next; call when [`Marking::is_due`].
    pub(super) fn advance(&mut self, disks: &mut OnlineDisks, fx: &mut Fx) {
        self.in_flight = std::iter::from_fn(|| self.queued.pop_first()).take(BATCH_MAX).collect();
        for (&ledger, &mark) in &self.in_flight {
            let mut targets: BTreeSet<DiskId> = disks.parts(ledger).map(|(disk, _)| disk).collect();
            if targets.iter().all(|disk| disks.is_full(*disk)) {
                targets.insert(disks.choose(ledger));
            }
            for disk in targets {
                disks.run(disk, fx, |bookie, fx| bookie.member_mut().write_mark(ledger, mark, fx));
            }
        }
        if self.in_flight.is_empty() && self.has_unrecorded_loss {
            self.has_unrecorded_loss = false;
            disks.run_all(fx, |bookie, fx| bookie.member_mut().finish_measuring(fx)); // I3
            fx.push(DiskSetEffect::Disk(DiskOutput::LossesRecorded { failed: disks.failed() }));
        }
    }

    /// The clock keeps the numbers of a lost disk from being used again, while a `Repaired` with one of them may be in transit.
    fn next_loss(&mut self, now: Now) -> u32 {
        let seconds = u32::try_from(now.wall_ms / 1000).unwrap_or(0) & LimboMark::LOSS_MASK;
        self.last_loss = seconds.max(self.last_loss + 1); // I1
        self.last_loss
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::{FileIndex, RecordView, StoredIndex, mark_record};

    #[test]
    fn a_loss_number_is_the_same_in_memory_in_a_record_and_in_a_footer() {
        let loss = Marking::default().next_loss(Now { wall_ms: 1_800_000_000_000, ..Now::default() });
        for written in [loss, 1_800_000_000] {
            let record = mark_record(LedgerId(1), LimboMark { loss: written, repaired: false });
            let mut index = FileIndex::default();
            index.apply(&RecordView::decode(&record.header).unwrap(), 0);
            assert_eq!(index.ledgers[&LedgerId(1)].mark.unwrap().loss, loss);
            assert!(StoredIndex::from(&index).ledgers().eq(index.ledgers), "I1");
        }
    }
}
