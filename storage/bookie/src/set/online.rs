//! The bookies of the disks in service: which of them hold a ledger, and which one gets a new ledger.

use super::interface::{DiskId, DiskOutput, DiskSetEffect, Fx};
use crate::layout::LimboMark;
use crate::machine::{Bookie, Member, limbo_page};
use crate::options::BookieEffect;
use base::{Effects, LedgerId, Rng};
use std::collections::BTreeSet;
use wire::bookie::{LimboLedger, LimboStatus};

/// A disk with this many bytes waiting to be written gets half as many new ledgers as an idle one with the same free space.
const BUSY_BYTES: u64 = 256 << 10;

#[derive(Debug)]
pub(super) struct OnlineDisks {
    /// By [`DiskId`]; `None` for a failed disk. At least one is online.
    bookies: Vec<Option<Bookie>>,
    /// Empty between calls; kept to reuse its allocation.
    effects: Effects<BookieEffect>,
}

impl OnlineDisks {
    pub(super) fn new(bookies: Vec<Option<Bookie>>) -> Self {
        assert!(bookies.iter().any(Option::is_some), "DiskSet: a node starts with at least one disk");
        Self { bookies, effects: Effects::new() }
    }

    pub(super) fn get(&self, disk: DiskId) -> Option<&Bookie> {
        self.bookies[disk.0].as_ref()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (DiskId, &Bookie)> {
        self.bookies.iter().enumerate().filter_map(|(at, bookie)| Some((DiskId(at), bookie.as_ref()?)))
    }

    pub(super) fn remove(&mut self, disk: DiskId) {
        self.bookies[disk.0] = None;
    }

    pub(super) fn failed(&self) -> Vec<DiskId> {
        (0..self.bookies.len()).map(DiskId).filter(|disk| self.get(*disk).is_none()).collect()
    }

    pub(super) fn is_full(&self, disk: DiskId) -> bool {
        self.get(disk).is_some_and(Bookie::is_read_only)
    }

    pub(super) fn has_unmeasured_loss(&self) -> bool {
        self.iter().any(|(_, bookie)| bookie.member().has_unmeasured_loss())
    }

    /// Calls the bookie of a disk, unless that has failed.
    pub(super) fn run(&mut self, disk: DiskId, fx: &mut Fx, act: impl FnOnce(&mut Bookie, &mut Effects<BookieEffect>)) {
        let Some(bookie) = &mut self.bookies[disk.0] else { return };
        act(bookie, &mut self.effects);
        for effect in self.effects.drain() {
            fx.push(match effect {
                BookieEffect::Respond { to, response } => DiskSetEffect::Respond { to, response },
                BookieEffect::Disk(op) => DiskSetEffect::Disk(DiskOutput::Op { disk, op }),
                BookieEffect::CheckLedger { ledger } => DiskSetEffect::CheckLedger { ledger },
                BookieEffect::Damaged(damage) => DiskSetEffect::Damaged { disk, damage },
            });
        }
    }

    pub(super) fn run_all(&mut self, fx: &mut Fx, act: impl Fn(&mut Bookie, &mut Effects<BookieEffect>)) {
        for at in 0..self.bookies.len() {
            self.run(DiskId(at), fx, &act);
        }
    }

    /// The ledgers of all disks; one with several parts repeats.
    pub(super) fn ledgers(&self) -> impl Iterator<Item = LedgerId> {
        self.iter().flat_map(|(_, bookie)| bookie.member().ledgers())
    }

    pub(super) fn parts(&self, ledger: LedgerId) -> impl Iterator<Item = (DiskId, Member<'_>)> {
        self.iter().map(|(disk, bookie)| (disk, bookie.member())).filter(move |(_, part)| part.holds(ledger))
    }

    pub(super) fn newest_mark(&self, ledger: LedgerId) -> Option<LimboMark> {
        self.iter().filter_map(|(_, bookie)| bookie.member().mark(ledger)).max()
    }

    /// The part with the newest mark, or the disk for a ledger that has no part.
    pub(super) fn home(&self, ledger: LedgerId) -> DiskId {
        let newest = self.parts(ledger).max_by_key(|(_, part)| part.mark(ledger));
        newest.map_or_else(|| self.choose(ledger), |(disk, _)| disk)
    }

    /// Draws a disk, weighted by free space and load. Taking turns would put the data ledgers of all topics on one of two disks,
    /// and their cursor ledgers on the other.
    pub(super) fn choose(&self, ledger: LedgerId) -> DiskId {
        let rank = |bookie: &Bookie| (bookie.is_read_only(), bookie.member().has_unmeasured_loss());
        let best = self.iter().map(|(_, bookie)| rank(bookie)).min();
        let mut rng = Rng::new(ledger.0);
        let mut total = 0;
        let mut chosen = DiskId(0);
        for (disk, bookie) in self.iter().filter(|(_, bookie)| Some(rank(bookie)) == best) {
            let stats = bookie.counters();
            let free_mib = stats.free_bytes.saturating_sub(bookie.reserve_bytes()) >> 20;
            let weight = 1 + free_mib / (1 + stats.pending_bytes / BUSY_BYTES);
            total += weight;
            if rng.below(total) < weight {
                chosen = disk;
            }
        }
        chosen
    }

    /// A page of the ledgers that may lack entries.
    pub(super) fn limbo_after(&self, after: LedgerId) -> LimboStatus {
        let reported = self.iter().flat_map(|(_, bookie)| bookie.member().incomplete_ledgers());
        let reported: BTreeSet<LedgerId> = reported.filter(|ledger| *ledger > after).collect();
        limbo_page(reported.into_iter().filter_map(|ledger| {
            let loss = self.newest_mark(ledger).filter(|mark| !mark.repaired).map_or(0, LimboMark::reported_loss);
            let is_incomplete = loss > 0 || self.parts(ledger).any(|(_, part)| part.has_damage(ledger));
            is_incomplete.then_some(LimboLedger { ledger, loss })
        }))
    }
}
