//! Bookie tests on an in-memory disk: individual rules, damage, space, and random histories against a model.

mod caching;
mod damage;
mod interleaved;
mod limbo;
mod model;
mod orphans;
mod rules;
mod scrub;
mod space;

use super::*;
use crate::layout::LayoutOptions;
use crate::memory_disk::{Files, MemoryDisk};
use crate::options::{BookieStart, LedgerListing};
use base::OwnerId;
use bytes::Bytes;
use std::time::Duration;
use wire::bookie::{EntryRange, LimboLedger, LimboStatus, ReadOutcome, StoredEntry};

const LAYOUT: LayoutOptions = LayoutOptions { file_bytes: 128 << 10, group_bytes_max: 32 << 10 };
const CLIENT: NodeId = NodeId(9);

fn options() -> BookieOptions {
    BookieOptions {
        pending_bytes_max: 1 << 20,
        pending_read_bytes_max: 1 << 20,
        entry_bytes_max: 60 << 10,
        reserve_bytes: 0,
        clean_below_percent: 50,
        clean_bytes_per_s: 1 << 20,
        scrub_pass: None,
        start: BookieStart::Clean,
        deletes_unlisted: true,
        unclean_recovery: false,
        unpacked_ledgers_max: 1,
    }
}

/// Content is derived from the ids, so that a phantom or misplaced entry is detected.
fn data(ledger: u64, entry: i64, len: usize) -> EntryData {
    let seed = ledger.wrapping_mul(131).wrapping_add(entry.unsigned_abs()) | 1;
    let body: Vec<u8> =
        (0..len as u64).map(|i| (seed.wrapping_mul(0x9e37_79b9).wrapping_add(i * 13) >> 4) as u8).collect();
    EntryData::new(Bytes::copy_from_slice(&seed.to_le_bytes()), Bytes::from(body))
}

fn stored(ledger: u64, entry: i64, len: usize) -> StoredEntry {
    StoredEntry { entry: EntryId(entry), lac: EntryId(entry - 1), data: data(ledger, entry, len) }
}

struct TestBookie {
    bookie: Bookie,
    disk: MemoryDisk,
    now: Now,
    responses: Vec<BookieResponse>,
    damage: Vec<crate::options::Damage>,
    /// Ledgers with a pending metadata lookup.
    lookups: Vec<LedgerId>,
    /// Whether `settle` completes lookups with `Exists`, as for ledgers newer than the listing.
    auto_lookup: bool,
    seq: u64,
}

impl TestBookie {
    fn new() -> Self {
        Self::with(options(), LAYOUT, Files::new())
    }

    fn with(options: BookieOptions, layout: LayoutOptions, files: Files) -> Self {
        let (disk, log) = MemoryDisk::open(files, layout, 1);
        let bookie = Bookie::new(NodeId(1), options, log);
        Self {
            bookie,
            disk,
            now: Now::default(),
            responses: Vec::new(),
            damage: Vec::new(),
            lookups: Vec::new(),
            auto_lookup: true,
            seq: 0,
        }
    }

    fn id(&mut self) -> RequestId {
        self.seq += 1;
        RequestId::new(OwnerId(1), self.seq)
    }

    fn perform(&mut self, fx: &mut Fx) {
        for effect in fx.take() {
            match effect {
                BookieEffect::Respond { to, response } => {
                    assert_eq!(to, CLIENT);
                    self.responses.push(response);
                }
                BookieEffect::Disk(op) => self.disk.submit(op),
                BookieEffect::Damaged(damage) => self.damage.push(damage),
                BookieEffect::CheckLedger { ledger } => self.lookups.push(ledger),
            }
        }
    }

    fn send(&mut self, request: BookieRequest) -> RequestId {
        let id = request.id();
        let mut fx = Fx::new();
        self.bookie.handle_request(self.now, CLIENT, request, &mut fx);
        self.perform(&mut fx);
        id
    }

    fn event(&mut self, event: Option<DiskEvent>) -> bool {
        let Some(event) = event else { return false };
        let mut fx = Fx::new();
        self.bookie.handle_disk(self.now, event, &mut fx);
        self.perform(&mut fx);
        true
    }

    fn write_one(&mut self) -> bool {
        let event = self.disk.write_one();
        self.event(event)
    }

    fn read_one(&mut self) -> bool {
        let event = self.disk.read_one();
        self.event(event)
    }

    fn settle(&mut self) {
        while self.write_one()
            || self.read_one()
            || (self.auto_lookup && self.complete_lookups(LedgerExistence::Exists))
        {}
    }

    /// Advances time through the next `steps` deadlines.
    fn clean(&mut self, steps: usize) {
        for _ in 0..steps {
            self.tick();
            self.settle();
        }
    }

    fn tick(&mut self) {
        if let Some(at) = self.bookie.next_deadline() {
            self.now.mono = self.now.mono.max(at);
            let mut fx = Fx::new();
            self.bookie.on_deadline(self.now, &mut fx);
            self.perform(&mut fx);
        }
    }

    fn crash(self) -> Self {
        self.crash_into(BookieStart::Clean)
    }

    /// Simulates `kill -9` and a restart with `start`.
    fn crash_into(self, start: BookieStart) -> Self {
        let options = BookieOptions { start, ..self.bookie.options.clone() };
        let (disk, log) = self.disk.crash();
        let bookie = Bookie::new(NodeId(1), options, log);
        Self {
            bookie,
            disk,
            now: self.now,
            responses: Vec::new(),
            damage: Vec::new(),
            lookups: Vec::new(),
            auto_lookup: true,
            seq: self.seq,
        }
    }

    fn retain(&mut self, known: &[u64]) {
        let listing = LedgerListing { known: known.iter().map(|id| LedgerId(*id)).collect(), below: LedgerId(1000) };
        let mut fx = Fx::new();
        self.bookie.retain_ledgers(self.now, &listing, &mut fx);
        self.perform(&mut fx);
        self.settle();
    }

    /// Completes the pending metadata lookups; returns whether there were any.
    fn complete_lookups(&mut self, existence: LedgerExistence) -> bool {
        let lookups = std::mem::take(&mut self.lookups);
        for ledger in &lookups {
            let mut fx = Fx::new();
            self.bookie.handle_existence(*ledger, existence, &mut fx);
            self.perform(&mut fx);
        }
        !lookups.is_empty()
    }

    fn response(&self, id: RequestId) -> Option<&BookieResponse> {
        self.responses.iter().find(|answer| answer.id() == id)
    }

    fn send_add(&mut self, ledger: u64, entry: i64, len: usize) -> RequestId {
        let id = self.id();
        let data = data(ledger, entry, len);
        let ledger = LedgerId(ledger);
        let lac = EntryId(entry - 1);
        let entry = EntryId(entry);
        self.send(BookieRequest::Add { id, ledger, entry, lac, recovery: false, cached: false, data })
    }

    fn send_recovery_add(&mut self, ledger: u64, entry: i64, len: usize) -> RequestId {
        let id = self.id();
        let data = data(ledger, entry, len);
        let ledger = LedgerId(ledger);
        let lac = EntryId(entry - 1);
        let entry = EntryId(entry);
        self.send(BookieRequest::Add { id, ledger, entry, lac, recovery: true, cached: false, data })
    }

    fn send_read(&mut self, ledger: u64, from: i64, entries_max: u32, fence: bool) -> RequestId {
        let id = self.id();
        let ledger = LedgerId(ledger);
        let from = EntryId(from);
        self.send(BookieRequest::Read { id, ledger, from, entries_max, bytes_max: 1 << 20, fence })
    }

    fn added(&self, id: RequestId) -> Option<AddOutcome> {
        self.response(id).map(|response| match response {
            BookieResponse::Added { outcome, .. } => *outcome,
            other => panic!("an add was answered by {other:?}"),
        })
    }

    fn read_outcome(&self, id: RequestId) -> Option<ReadOutcome> {
        self.response(id).map(|response| match response {
            BookieResponse::Read { outcome, .. } => outcome.clone(),
            other => panic!("a read was answered by {other:?}"),
        })
    }

    fn add(&mut self, ledger: u64, entry: i64, len: usize) -> AddOutcome {
        let id = self.send_add(ledger, entry, len);
        self.settle();
        self.added(id).unwrap()
    }

    fn read(&mut self, ledger: u64, from: i64, entries_max: u32) -> ReadOutcome {
        let id = self.send_read(ledger, from, entries_max, false);
        self.settle();
        self.read_outcome(id).unwrap()
    }

    fn lac(&mut self, ledger: u64, fence: bool) -> LacOutcome {
        let id = self.id();
        self.send(BookieRequest::ReadLac { id, ledger: LedgerId(ledger), fence });
        self.settle();
        match self.response(id) {
            Some(BookieResponse::Lac { outcome, .. }) => *outcome,
            other => panic!("a LAC read was answered by {other:?}"),
        }
    }

    /// Reports a ledger as repaired; returns whether it left limbo.
    fn repaired(&mut self, ledger: u64) -> bool {
        let loss = self.limbo().into_iter().find(|one| one.ledger.0 == ledger).map_or(0, |one| one.loss);
        self.repaired_of(ledger, loss)
    }

    fn repaired_of(&mut self, ledger: u64, loss: u32) -> bool {
        let id = self.id();
        self.send(BookieRequest::Repaired { id, ledger: LedgerId(ledger), loss });
        self.settle();
        match self.response(id) {
            Some(BookieResponse::Repaired { lifted, .. }) => *lifted,
            other => panic!("a repair was answered by {other:?}"),
        }
    }

    /// The ledgers that the bookie reports as in limbo; empty while the loss is unmeasured.
    fn limbo(&mut self) -> Vec<LimboLedger> {
        let mut all = Vec::new();
        let mut after = LedgerId(0);
        loop {
            let id = self.id();
            self.send(BookieRequest::Limbo { id, after });
            match self.response(id) {
                Some(BookieResponse::Limbo { status: LimboStatus::Ledgers { ledgers, more }, .. }) => {
                    all.extend(ledgers.clone());
                    match ledgers.last().filter(|_| *more) {
                        Some(last) => after = last.ledger,
                        None => return all,
                    }
                }
                Some(BookieResponse::Limbo { status: LimboStatus::Unmeasured, .. }) => return Vec::new(),
                other => panic!("a Limbo request was answered by {other:?}"),
            }
        }
    }

    /// The missing entries in `0..end`, and the entry id up to which the list is complete.
    fn missing(&mut self, ledger: u64, end: i64) -> (Vec<(i64, i64)>, i64) {
        let id = self.id();
        let range = EntryRange { first: EntryId(0), end: EntryId(end) };
        self.send(BookieRequest::Missing { id, ledger: LedgerId(ledger), range });
        match self.response(id) {
            Some(BookieResponse::Missing { until, ranges, .. }) => {
                (ranges.iter().map(|range| (range.first.0, range.end.0)).collect(), until.0)
            }
            other => panic!("a Missing request was answered by {other:?}"),
        }
    }

    fn delete(&mut self, ledger: u64) {
        let id = self.id();
        self.send(BookieRequest::Delete { id, ledger: LedgerId(ledger) });
        self.settle();
        assert!(self.response(id).is_some());
    }
}
