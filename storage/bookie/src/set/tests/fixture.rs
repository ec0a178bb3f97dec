//! A disk set with its devices, and the state that a server keeps about them.

use super::*;
use crate::layout::LayoutOptions;
use crate::memory_disk::{Files, MemoryDisk};
use base::{EntryData, OwnerId, RequestId};
use bytes::Bytes;
use wire::bookie::LimboLedger;

const LAYOUT: LayoutOptions = LayoutOptions { file_bytes: 64 << 10, group_bytes_max: 16 << 10 };
pub(super) const ID: RequestId = RequestId { owner: OwnerId(1), seq: 1 };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Health {
    Online,
    /// The next start needs the disk.
    Failed,
    Retired,
    /// Retired, and absent at a start with a loss.
    Outdated,
}

pub(super) struct TestDisk {
    pub(super) device: MemoryDisk,
    pub(super) health: Health,
    has_failed: bool,
}

pub(super) struct TestNode {
    pub(super) set: DiskSet,
    pub(super) disks: Vec<TestDisk>,
    pub(super) responses: Vec<BookieResponse>,
    pub(super) is_stopped: bool,
    known: BTreeSet<LedgerId>,
    start: BookieStart,
    starts: u64,
}

impl TestNode {
    pub(super) fn new(disks: usize) -> Self {
        let device = || MemoryDisk::open(Files::new(), LAYOUT, 1).0;
        let mut node = Self {
            set: Bookie::new(NodeId(1), BookieOptions::standard(), Default::default()).into(),
            disks: (0..disks)
                .map(|_| TestDisk { device: device(), health: Health::Online, has_failed: false })
                .collect(),
            responses: Vec::new(),
            is_stopped: false,
            known: BTreeSet::new(),
            start: BookieStart::Clean,
            starts: 0,
        };
        node.restart();
        node
    }

    /// Crashes and starts.
    pub(super) fn restart(&mut self) {
        self.starts += 1;
        let mut starts = Vec::new();
        for disk in &mut self.disks {
            let (device, log) = MemoryDisk::open(std::mem::take(&mut disk.device.files), LAYOUT, self.starts * 1000);
            disk.device = device;
            if disk.health == Health::Failed {
                disk.health = Health::Online;
            }
            let log = (disk.health == Health::Online).then_some(log);
            starts.push(DiskStart { id: String::new(), path: String::new(), log, has_failed: disk.has_failed });
        }
        let is_damaged = starts.iter().flat_map(|disk| &disk.log).any(|log| !log.lost.is_empty());
        if is_damaged || self.start == BookieStart::MayHaveLost {
            let absent = self.disks.iter_mut().filter(|disk| disk.health == Health::Retired);
            absent.for_each(|disk| disk.health = Health::Outdated);
        }
        let options = BookieOptions {
            start: self.start,
            scrub_pass: None,
            reserve_bytes: 1,
            unpacked_ledgers_max: 1,
            ..BookieOptions::standard()
        };
        self.set = DiskSet::new(NodeId(1), options, starts);
        self.is_stopped = false;
        let listing = LedgerListing { known: self.known.clone(), below: LedgerId(0) };
        self.run(|set, now, fx| set.retain_ledgers(now, &listing, fx));
        (0..self.disks.len()).for_each(|disk| self.set_free(disk, 1 << 30));
    }

    /// Gives a disk up for an empty one or an old copy. A restart must follow.
    pub(super) fn replace(&mut self, disk: usize, files: Files) {
        let disk = &mut self.disks[disk];
        if matches!(disk.health, Health::Online | Health::Failed) || !files.is_empty() {
            self.start = BookieStart::MayHaveLost;
        }
        disk.health = Health::Online;
        disk.has_failed = !files.is_empty();
        disk.device.files = files;
    }

    pub(super) fn fail(&mut self, disk: usize) {
        if self.disks[disk].health == Health::Online {
            self.disks[disk].health = Health::Failed;
            self.disks[disk].has_failed = true;
        }
        self.run(|set, now, fx| set.handle_failure(now, DiskId(disk), fx));
    }

    pub(super) fn set_free(&mut self, disk: usize, free_bytes: u64) {
        let event = DiskEvent::Space { free_bytes, total_bytes: 1 << 40 };
        self.run(|set, now, fx| set.handle_disk(now, DiskId(disk), event, fx));
    }

    fn run(&mut self, act: impl FnOnce(&mut DiskSet, Now, &mut Fx)) {
        let mut fx = Fx::new();
        act(&mut self.set, Now::default(), &mut fx);
        for effect in fx.take() {
            match effect {
                DiskSetEffect::Respond { response, .. } => self.responses.push(response),
                DiskSetEffect::Disk(DiskOutput::Op { disk, op }) => self.disks[disk.0].device.submit(op),
                DiskSetEffect::Disk(DiskOutput::Stop { .. }) => self.is_stopped = true,
                DiskSetEffect::Disk(DiskOutput::LossesRecorded { failed }) => {
                    self.start = BookieStart::Clean;
                    for DiskId(disk) in failed {
                        if self.disks[disk].health == Health::Failed {
                            self.disks[disk].health = Health::Retired;
                        }
                    }
                }
                DiskSetEffect::Damaged { .. } => (),
                DiskSetEffect::CheckLedger { .. } => unreachable!("all ledgers are newer than the listing"),
            }
        }
    }

    /// Runs the timers and one operation of a device, even a failed one. Returns whether anything happened.
    pub(super) fn step(&mut self, disk: usize) -> bool {
        let is_due = self.set.marking.is_due(&self.set.disks);
        self.run(|set, now, fx| set.on_deadline(now, fx));
        let device = &mut self.disks[disk].device;
        let Some(event) = device.read_one().or_else(|| device.write_one()) else { return is_due };
        self.run(|set, now, fx| set.handle_disk(now, DiskId(disk), event, fx));
        true
    }

    pub(super) fn settle(&mut self) {
        while (0..self.disks.len()).any(|disk| self.step(disk)) {}
    }

    pub(super) fn home(&self, ledger: u64) -> usize {
        self.set.disks.home(LedgerId(ledger)).0
    }

    fn send(&mut self, request: BookieRequest) {
        self.run(|set, now, fx| set.handle_request(now, NodeId(9), request, fx));
    }

    pub(super) fn send_add(&mut self, ledger: u64, entry: i64, recovery: bool) {
        let ledger = LedgerId(ledger);
        let entry = EntryId(entry);
        let data = EntryData::new(Bytes::new(), Bytes::from_static(&[7; 1000]));
        self.known.insert(ledger);
        self.send(BookieRequest::Add { id: ID, ledger, entry, lac: entry.previous(), recovery, cached: false, data });
    }

    pub(super) fn send_fence(&mut self, ledger: u64) {
        self.known.insert(LedgerId(ledger));
        self.send(BookieRequest::ReadLac { id: ID, ledger: LedgerId(ledger), fence: true });
    }

    pub(super) fn send_read(&mut self, ledger: u64, entry: i64) {
        let ledger = LedgerId(ledger);
        let from = EntryId(entry);
        self.send(BookieRequest::Read { id: ID, ledger, from, entries_max: 1, bytes_max: 1 << 20, fence: false });
    }

    fn response(&mut self) -> BookieResponse {
        self.settle();
        self.responses.last().cloned().unwrap()
    }

    pub(super) fn call(&mut self, request: BookieRequest) -> BookieResponse {
        self.settle();
        self.send(request);
        self.response()
    }

    pub(super) fn add(&mut self, ledger: u64, entry: i64, recovery: bool) -> AddOutcome {
        self.send_add(ledger, entry, recovery);
        let BookieResponse::Added { outcome, .. } = self.response() else { panic!("the add has no response") };
        outcome
    }

    pub(super) fn read(&mut self, ledger: u64, entry: i64) -> ReadOutcome {
        self.send_read(ledger, entry);
        let BookieResponse::Read { outcome, .. } = self.response() else { panic!("the read has no response") };
        outcome
    }

    pub(super) fn missing(&self, ledger: u64, end: i64) -> Vec<i64> {
        let (ranges, until) = self.set.missing(LedgerId(ledger), EntryRange { first: EntryId(0), end: EntryId(end) });
        assert_eq!(until, EntryId(end));
        ranges.iter().flat_map(|range| range.first.0..range.end.0).collect()
    }

    fn losses(&mut self) -> Vec<LimboLedger> {
        match self.call(BookieRequest::Limbo { id: ID, after: LedgerId(0) }) {
            BookieResponse::Limbo { status: LimboStatus::Ledgers { ledgers, .. }, .. } => ledgers,
            other => panic!("the loss is not measured: {other:?}"),
        }
    }

    pub(super) fn limbo(&mut self) -> Vec<u64> {
        self.losses().iter().map(|one| one.ledger.0).collect()
    }

    /// Reports a ledger as repaired.
    pub(super) fn lift(&mut self, ledger: u64) {
        let loss = self.losses().iter().find(|one| one.ledger.0 == ledger).map_or(0, |one| one.loss);
        let response = self.call(BookieRequest::Repaired { id: ID, ledger: LedgerId(ledger), loss });
        assert!(matches!(response, BookieResponse::Repaired { lifted: true, .. }));
    }
}
