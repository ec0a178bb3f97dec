//! The disks of one node: a [`Bookie`] for each, which ledger clients see as one bookie.
//!
//! A ledger is written to one disk. If that disk fails, the ledger is put in limbo on another one, where the auditor refills it.
//! A ledger with a limbo mark is fenced, and may have *parts* on several disks: its failed disk has returned, or its refill did not
//! fit. Each part serves its entries, and the *home*, the part with the newest mark, answers all other requests.
//!
//! **States**  per disk: online ⇄ full; → failed, until the process ends.
//!
//! **Invariants**
//! - I1  a ledger that may have lost records gets no negative response and takes no add until its marks are durable.
//! - I2  a ledger is served from several parts only once each has a mark. So an unmarked part on a disk that has never failed is
//!   the whole ledger.
//! - I3  every disk learns of a deletion, so that none accepts the ledger again.
//!
//! **Out of scope**  Recognizing disks and remembering their failures (`server::disks`).
//!
//! **Tests**  `set/tests.rs`; `chaos/sim` with whole regions.

mod interface;
mod marking;
mod online;
#[cfg(test)]
mod tests;

pub use interface::{DiskId, DiskInput, DiskOutput, DiskSetEffect, DiskStart, DiskStatus};

use crate::disk::DiskEvent;
use crate::machine::{Bookie, LedgerExistence, missing_in};
use crate::options::{BookieOptions, BookieStart, LedgerListing};
use base::{EntryId, FixedMap, LedgerId, Mono, NodeId, Now, earliest};
use interface::Fx;
use marking::Marking;
use online::OnlineDisks;
use std::collections::BTreeSet;
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse, EntryRange, LacOutcome, LimboStatus, ReadOutcome};

/// The cache of homes is cleared at this size.
const CACHED_HOMES_MAX: usize = 1 << 17;

/// The bookies of one node.
#[derive(Debug)]
pub struct DiskSet {
    disks: OnlineDisks,
    /// The id and path of every disk, online or not.
    names: Vec<(String, String)>,
    marking: Marking,
    /// Consumed by the first listing. A bookie that has always been alone measures its own losses, and has none.
    start: Option<(BookieStart, BTreeSet<DiskId>)>,
    /// Spares a writer's adds the search of all disks. Cleared whenever a home may change.
    homes: FixedMap<LedgerId, DiskId>,
}

impl From<Bookie> for DiskSet {
    fn from(bookie: Bookie) -> Self {
        Self::single(bookie, String::new())
    }
}

impl DiskSet {
    /// `options` apply to each disk, except `start`: [`BookieStart::MayHaveLost`] says that a disk is gone or outdated, and must be
    /// passed at every start until [`DiskOutput::LossesRecorded`].
    pub fn new(node: NodeId, options: BookieOptions, disks: Vec<DiskStart>) -> Self {
        let names = disks.iter().map(|disk| (disk.id.clone(), disk.path.clone())).collect();
        let have_failed = (0..disks.len()).filter(|at| disks[*at].has_failed).map(DiskId).collect();
        let start = Some((options.start, have_failed));
        let options = BookieOptions { start: BookieStart::Clean, ..options };
        let bookies = disks.into_iter().map(|disk| disk.log.map(|log| Bookie::new(node, options.clone(), log)));
        let disks = OnlineDisks::new(bookies.collect());
        Self { marking: Marking::new(&disks), disks, names, start, homes: FixedMap::default() }
    }

    /// The set of a node that has never had another disk.
    pub fn single(bookie: Bookie, path: String) -> Self {
        let disks = OnlineDisks::new(vec![Some(bookie)]);
        let names = vec![(String::new(), path)];
        Self { disks, names, marking: Marking::default(), start: None, homes: FixedMap::default() }
    }

    /// See [`Bookie::retain_ledgers`]. No request is served before the first call.
    pub fn retain_ledgers(&mut self, now: Now, listing: &LedgerListing, fx: &mut Fx) {
        if let Some((start, have_failed)) = self.start.take() {
            if start == BookieStart::MayHaveLost || self.disks.has_unmeasured_loss() {
                self.marking.add_unknown_loss(now, &listing.known, &have_failed, &self.disks);
            } else {
                self.marking.add_unmarked_parts(&self.disks); // I2
            }
            self.disks.run_all(fx, |bookie, _| bookie.member_mut().begin_measuring());
        }
        self.disks.run_all(fx, |bookie, fx| bookie.retain_ledgers(now, listing, fx));
    }

    /// See [`Bookie::handle_request`].
    pub fn handle_request(&mut self, now: Now, from: NodeId, request: BookieRequest, fx: &mut Fx) {
        let is_plain = self.names.len() == 1 && self.start.is_none() && self.marking.is_idle();
        match if is_plain { Ok(DiskId(0)) } else { self.route(now, &request, fx) } {
            Ok(disk) => self.disks.run(disk, fx, |bookie, fx| bookie.handle_request(now, from, request, fx)),
            Err(response) => fx.push(DiskSetEffect::Respond { to: from, response }),
        }
    }

    /// Handles an event of a device. Those of a failed one are ignored.
    pub fn handle_disk(&mut self, now: Now, disk: DiskId, event: DiskEvent, fx: &mut Fx) {
        self.disks.run(disk, fx, |bookie, fx| bookie.handle_disk(now, event, fx));
    }

    /// Takes a disk out of service, and puts its ledgers in limbo on the others.
    pub fn handle_failure(&mut self, now: Now, disk: DiskId, fx: &mut Fx) {
        if self.disks.iter().all(|(other, _)| other == disk) {
            return fx.push(DiskSetEffect::Disk(DiskOutput::Stop { disk }));
        }
        let Some(failed) = self.disks.get(disk) else { return };
        self.marking.add_failed_disk(now, failed.member());
        self.disks.run(disk, fx, |bookie, fx| bookie.member_mut().abort_requests(fx));
        self.disks.remove(disk);
    }

    /// See [`Bookie::handle_existence`].
    pub fn handle_existence(&mut self, ledger: LedgerId, existence: LedgerExistence, fx: &mut Fx) {
        self.disks.run_all(fx, |bookie, fx| bookie.handle_existence(ledger, existence, fx)); // I3
    }

    /// The ledgers that have records on an online disk.
    pub fn ledgers(&self) -> BTreeSet<LedgerId> {
        self.disks.ledgers().collect()
    }

    /// The lowest `limit` of [`Self::ledgers`] from `first` on.
    pub fn ledgers_from(&self, first: LedgerId, limit: usize) -> BTreeSet<LedgerId> {
        let of_disks = self.disks.iter().flat_map(|(_, bookie)| bookie.member().ledgers_from(first, limit));
        let sorted: BTreeSet<LedgerId> = of_disks.collect();
        sorted.into_iter().take(limit).collect()
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let marking = self.marking.is_due(&self.disks).then_some(Mono::default());
        self.disks.iter().map(|(_, bookie)| bookie.next_deadline()).fold(marking, earliest)
    }

    pub fn on_deadline(&mut self, now: Now, fx: &mut Fx) {
        if self.marking.is_due(&self.disks) {
            self.homes.clear();
            self.marking.advance(&mut self.disks, fx);
        }
        self.disks.run_all(fx, |bookie, fx| bookie.on_deadline(now, fx));
    }

    /// Whether adds are refused because every disk is nearly full.
    pub fn is_read_only(&self) -> bool {
        self.disks.iter().all(|(_, bookie)| bookie.is_read_only())
    }

    /// Whether any ledger is in limbo.
    pub fn may_lack_entries(&self) -> bool {
        match self.limbo_after(LedgerId(0)) {
            LimboStatus::Unmeasured => true,
            LimboStatus::Ledgers { ledgers, .. } => !ledgers.is_empty(),
        }
    }

    fn limbo_after(&self, after: LedgerId) -> LimboStatus {
        let is_measured = self.start.is_none() && self.marking.is_idle() && !self.disks.has_unmeasured_loss();
        if is_measured { self.disks.limbo_after(after) } else { LimboStatus::Unmeasured }
    }

    /// Bytes in use on the online disks, and the usage at which they refuse entries; `None` while the size of one is unknown.
    pub fn usage(&self) -> Option<(u64, u64)> {
        self.disks.iter().try_fold((0_u64, 0_u64), |(used, capacity), (_, bookie)| {
            let (free, total) = bookie.member().space().filter(|(_, total)| *total > 0)?;
            let capacity = capacity.saturating_add(total.saturating_sub(bookie.reserve_bytes()));
            Some((used.saturating_add(total.saturating_sub(free)), capacity))
        })
    }

    /// The state of every disk, in the order of their [`DiskId`]s.
    pub fn status(&self) -> impl Iterator<Item = DiskStatus<'_>> {
        let stats = |at| self.disks.get(DiskId(at)).map(Bookie::counters);
        self.names.iter().enumerate().map(move |(at, (id, path))| DiskStatus { id, path, stats: stats(at) })
    }

    /// See [`Bookie::missing`].
    pub fn missing(&self, ledger: LedgerId, requested: EntryRange) -> (Vec<EntryRange>, EntryId) {
        if self.is_blocked(ledger) || self.disks.has_unmeasured_loss() {
            return (Vec::new(), requested.first);
        }
        let bookies: Vec<&Bookie> = self.disks.iter().map(|(_, bookie)| bookie).collect();
        missing_in(&bookies, ledger, requested)
    }

    /// I1
    fn is_blocked(&self, ledger: LedgerId) -> bool {
        self.start.is_some() || self.marking.contains(ledger)
    }

    /// The disk that serves a request, or else the response.
    fn route(&mut self, now: Now, request: &BookieRequest, fx: &mut Fx) -> Result<DiskId, BookieResponse> {
        match *request {
            BookieRequest::Add { id, ledger, entry, recovery, .. } => {
                let routed =
                    if recovery { self.route_recovery_add(now, ledger, entry) } else { self.route_add(ledger) };
                routed.map_err(|outcome| BookieResponse::Added { id, ledger, entry, outcome })
            }
            BookieRequest::Read { id, ledger, .. } if self.is_blocked(ledger) => {
                Err(BookieResponse::Read { id, ledger, outcome: ReadOutcome::Unknown })
            }
            BookieRequest::Read { id, ledger, from, .. } => {
                let holders = || self.disks.parts(ledger).filter(|(_, part)| part.has_entry(ledger, from));
                let intact = holders().find(|(_, part)| !part.is_damaged(ledger, from));
                // Damaged replicas take turns, because one of them may be readable again.
                let best = intact.or_else(|| holders().nth((id.seq as usize).checked_rem(holders().count())?));
                Ok(best.map_or_else(|| marking::disk_for_absent_entry(ledger, &self.disks), |(disk, _)| disk))
            }
            BookieRequest::ReadLac { id, ledger, .. } if self.is_blocked(ledger) => {
                Err(BookieResponse::Lac { id, ledger, outcome: LacOutcome::Unknown })
            }
            BookieRequest::ReadLac { ledger, .. } => {
                let longest = self.disks.parts(ledger).max_by_key(|(_, part)| part.last_entry(ledger));
                Ok(longest.map_or_else(|| self.disks.home(ledger), |(disk, _)| disk))
            }
            BookieRequest::Sync { ledger, .. } => Ok(self.disks.home(ledger)),
            BookieRequest::Delete { ledger, .. } => {
                // The request then waits for the home's tombstone.
                let home = self.disks.home(ledger);
                self.disks.run_all(fx, |bookie, fx| bookie.member_mut().delete(ledger, fx)); // I3
                Ok(home)
            }
            BookieRequest::Repaired { id, ledger, .. } if self.is_blocked(ledger) => {
                Err(BookieResponse::Repaired { id, ledger, lifted: false })
            }
            BookieRequest::Repaired { ledger, .. } => Ok(self.disks.home(ledger)),
            BookieRequest::Limbo { id, after } => Err(BookieResponse::Limbo { id, status: self.limbo_after(after) }),
            BookieRequest::Missing { id, ledger, range } => {
                let (ranges, until) = self.missing(ledger, range);
                Err(BookieResponse::Missing { id, ledger, until, ranges })
            }
        }
    }

    fn route_add(&mut self, ledger: LedgerId) -> Result<DiskId, AddOutcome> {
        if self.is_blocked(ledger) {
            return Err(if self.start.is_some() { AddOutcome::Unknown } else { AddOutcome::Fenced });
        }
        let is_valid = |disk: &DiskId| self.disks.get(*disk).is_some_and(|bookie| bookie.member().holds(ledger));
        let home = self.homes.get(&ledger).copied().filter(is_valid).unwrap_or_else(|| {
            if self.homes.len() >= CACHED_HOMES_MAX {
                self.homes.clear();
            }
            let home = self.disks.home(ledger);
            self.homes.insert(ledger, home);
            home
        });
        // After `ReadOnly` the writer would look for another node. After `Fenced` the topic opens a ledger on a disk with space.
        if self.disks.is_full(home) && !self.is_read_only() { Err(AddOutcome::Fenced) } else { Ok(home) }
    }

    fn route_recovery_add(&mut self, now: Now, ledger: LedgerId, entry: EntryId) -> Result<DiskId, AddOutcome> {
        if self.is_blocked(ledger) {
            return Err(AddOutcome::Unknown);
        }
        let holders = self.disks.parts(ledger).filter(|(_, part)| part.has_entry(ledger, entry));
        if let Some((disk, _)) = holders.max_by_key(|(_, part)| part.is_damaged(ledger, entry)) {
            return Ok(disk);
        }
        let home = self.disks.home(ledger);
        if !self.disks.is_full(home) || self.is_read_only() {
            return Ok(home);
        }
        let with_space = self.disks.parts(ledger).map(|(disk, _)| disk).find(|disk| !self.disks.is_full(*disk));
        with_space.ok_or_else(|| {
            self.marking.add_overflow(now, ledger, &self.disks); // I2
            AddOutcome::Unknown
        })
    }
}
