//! Simulation of one ledger over real bookies on simulated disks, from one seed.
//!
//! [`run`] runs one seed of the ledger crate's own simulator ([`ledger::testing`]). This module supplies its bookies: each is a
//! [`Bookie`] on a [`SimDisk`], crashes with torn writes, freezes, and may lose its disk and come back in limbo.
//!
//! **Invariants**  those of [`ledger::testing`]; besides, the same seed and bug give the same run.
//!
//! **Out of scope**  Whole regions (`world`), chains of ledgers (`managed`).
//!
//! **Tests**  `tests/seeds.rs`: hundreds of seeds pass. `tests/seeded_bugs.rs`: each of the ledger crate's seeded bugs is caught.

use crate::bugs::Bug;
use crate::disk::{DiskImage, SimDisk};
use crate::injector::BugInjector;
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, RequestId};
use bookie::disk::{DiskEvent, DiskOp};
use bookie::layout::LayoutOptions;
use bookie::{Bookie, BookieEffect, BookieOptions, BookieStart, LedgerListing};
use ledger::testing::{Bookies, LEDGER, Plan, Violation, World};
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse, LacOutcome, ReadOutcome};

/// Node ids of clients start here.
const CLIENTS_FROM: u64 = 100;
/// A disk with room, and a full one.
const FREE_BYTES: [u64; 2] = [100 << 30, 0];
const LAYOUT: LayoutOptions = LayoutOptions { file_bytes: 64 << 10, group_bytes_max: 1 << 20 };

type Turn<'a> = ledger::testing::SimContext<'a, Event>;

/// Plays one seed.
///
/// # Errors
/// What was broken.
pub fn run(seed: u64, bug: Option<&'static str>) -> Result<(), String> {
    base::seeded::with(bug, || play(plan(seed), None))
}

/// Whether a single ledger can expose this cluster bug.
pub fn supports(bug: Bug) -> bool {
    matches!(bug, Bug::FenceLost | Bug::LedgerWithoutCompare)
}

/// Runs one seed with a cluster bug.
///
/// # Errors
/// The violation.
pub fn run_with_bug(seed: u64, bug: Bug) -> Result<(), String> {
    let plan = plan(seed);
    play(if bug == Bug::LedgerWithoutCompare { plan.with_unchecked_versions() } else { plan }, Some(bug))
}

fn plan(seed: u64) -> Plan {
    Plan::draw(seed).with_frozen_bookies(seed)
}

fn play(plan: Plan, bug: Option<Bug>) -> Result<(), String> {
    let hosts = Hosts::new(&plan, bug);
    let played = catch_unwind(AssertUnwindSafe(|| World::new(plan, hosts, false).run()));
    match played {
        Ok(outcome) => outcome,
        Err(panic) => Err(panic.downcast_ref::<String>().cloned().unwrap_or_else(|| "an assertion failed".to_owned())),
    }
}

/// An event inside a bookie, for the process with this boot number.
#[derive(Clone, Debug)]
enum Event {
    Written(u64),
    Read(u64, DiskOp),
    Timer(u64),
}

/// One bookie, running or not.
#[derive(Default)]
struct Host {
    image: DiskImage,
    /// The disk was lost, and the bookie has not recorded that durably yet.
    wiped: bool,
    lost: bool,
    running: Option<(Bookie, SimDisk)>,
    /// Counts the starts of the process.
    boot: u64,
    /// Fencing requests without a response yet.
    fences: BTreeSet<RequestId>,
    /// Whether it answered one.
    is_fenced: bool,
    /// Entries that it was asked to add.
    adds: BTreeMap<EntryId, EntryData>,
    /// The first entry of each `Missing` request.
    missing_from: BTreeMap<RequestId, EntryId>,
    /// Entries that it reported as stored.
    stored: BTreeMap<EntryId, EntryData>,
}

impl Host {
    /// Records what a response reveals. An entry whose add was never confirmed because of a crash shows up in later `Read` or
    /// `Missing` responses.
    fn observe(&mut self, response: &BookieResponse) {
        let fences = self.fences.remove(&response.id());
        let answered = match response {
            BookieResponse::Added { entry, outcome, .. } => {
                let asked = self.adds.get(entry).filter(|_| *outcome == AddOutcome::Stored);
                self.stored.extend(asked.map(|data| (*entry, data.clone())));
                false
            }
            BookieResponse::Missing { id, until, ranges, .. } => {
                let first = self.missing_from.get(id).copied().unwrap_or(*until);
                let lacks = |entry: &EntryId| ranges.iter().any(|gap| (gap.first..gap.end).contains(entry));
                let held = self.adds.range(first..first.max(*until)).filter(|(entry, _)| !lacks(entry));
                self.stored.extend(held.map(|(entry, data)| (*entry, data.clone())));
                false
            }
            BookieResponse::Read { outcome, .. } => {
                if let ReadOutcome::Entries(found) = outcome {
                    self.stored.extend(found.iter().map(|found| (found.entry, found.data.clone())));
                }
                *outcome != ReadOutcome::Unknown
            }
            BookieResponse::Lac { outcome, .. } => *outcome != LacOutcome::Unknown,
            BookieResponse::Deleted { .. } | BookieResponse::Repaired { .. } | BookieResponse::Limbo { .. } => false,
        };
        self.is_fenced |= fences && answered;
    }

    fn begin_write(&mut self, node: NodeId, turn: &mut Turn<'_>) {
        let Some((_, disk)) = self.running.as_mut() else { return };
        if disk.begin_write(turn.clock().mono).is_some() {
            let at = turn.disk_done_at();
            turn.schedule(at, node, Event::Written(self.boot));
        }
    }

    fn arm(&self, node: NodeId, turn: &mut Turn<'_>) {
        let Some(Mono(at)) = self.running.as_ref().and_then(|(bookie, _)| bookie.next_deadline()) else { return };
        turn.schedule(at.div_ceil(1000).max(turn.now + 1), node, Event::Timer(self.boot));
    }
}

/// The bookies of one ledger.
struct Hosts {
    hosts: BTreeMap<NodeId, Host>,
    /// Whether a wiped bookie responds "no such entry" for entries that it may have had.
    denies: bool,
    /// A seeded bug in the transport, not in the state machines.
    bug: Option<Bug>,
}

impl Hosts {
    fn new(plan: &Plan, bug: Option<Bug>) -> Self {
        let hosts = plan.nodes().map(|node| (node, Host::default())).collect();
        Self { hosts, denies: base::seeded::is_active("Ledger(LimboDenies)"), bug }
    }

    fn with_bookie(
        &mut self,
        node: NodeId,
        turn: &mut Turn<'_>,
        act: impl FnOnce(&mut Bookie, &mut SimDisk, &mut Effects<BookieEffect>),
    ) -> Result<(), Violation> {
        let Some(host) = self.hosts.get_mut(&node) else { return Ok(()) };
        let Some((bookie, disk)) = host.running.as_mut() else { return Ok(()) };
        let mut fx = Effects::new();
        act(bookie, disk, &mut fx);
        for effect in fx.take() {
            match effect {
                BookieEffect::Respond { to, response } => {
                    host.observe(&response);
                    turn.respond(usize::try_from(to.0 - CLIENTS_FROM).unwrap_or(usize::MAX), node, response);
                }
                BookieEffect::Disk(op @ DiskOp::Read { .. }) => {
                    let at = turn.disk_done_at();
                    turn.schedule(at, node, Event::Read(host.boot, op));
                }
                BookieEffect::Damaged(damage) => return Err(format!("bookie {node}: {damage}")),
                BookieEffect::CheckLedger { ledger } => {
                    return Err(format!("bookie {node} doubts {ledger}, which is listed"));
                }
                BookieEffect::Disk(op) => {
                    host.running.iter_mut().for_each(|(_, disk)| disk.submit(turn.clock().mono, op.clone()))
                }
            }
        }
        host.begin_write(node, turn);
        host.arm(node, turn);
        Ok(())
    }
}

impl Bookies for Hosts {
    type Event = Event;

    fn is_up(&self, node: NodeId) -> bool {
        self.hosts[&node].running.is_some()
    }

    fn is_fenced(&self, node: NodeId) -> bool {
        self.hosts[&node].is_fenced
    }

    fn entry(&self, node: NodeId, entry: EntryId) -> Option<&EntryData> {
        self.hosts[&node].stored.get(&entry)
    }

    fn start(&mut self, node: NodeId, turn: &mut Turn<'_>) -> Result<(), Violation> {
        let down = self.hosts.get_mut(&node).filter(|host| host.running.is_none() && !host.lost);
        let Some(host) = down else { return Ok(()) };
        let start = if host.wiped && !self.denies { BookieStart::MayHaveLost } else { BookieStart::Clean };
        let (disk, log) = SimDisk::open(std::mem::take(&mut host.image), LAYOUT, None)
            .map_err(|error| format!("bookie {node} does not open: {error}"))?;
        let bookie = Bookie::new(node, BookieOptions { scrub_pass: None, start, ..BookieOptions::standard() }, log);
        host.boot += 1;
        host.running = Some((bookie, disk));
        self.set_read_only(node, false, turn)?;
        let now = turn.clock();
        let below = LedgerId(LEDGER.0 + 1);
        let listing = LedgerListing { known: BTreeSet::from([LEDGER]), below };
        self.with_bookie(node, turn, |bookie, _, fx| bookie.retain_ledgers(now, &listing, fx))
    }

    fn crash(&mut self, node: NodeId, turn: &mut Turn<'_>) {
        let Some(host) = self.hosts.get_mut(&node) else { return };
        if let Some((bookie, disk)) = host.running.take() {
            host.wiped &= !bookie.start_is_recorded();
            host.image = disk.crash(turn.rng);
            host.fences.clear();
        }
    }

    fn wipe(&mut self, node: NodeId) {
        if let Some(host) = self.hosts.get_mut(&node).filter(|host| host.running.is_none()) {
            host.image = DiskImage::default();
            host.wiped = true;
        }
    }

    fn lose(&mut self, node: NodeId) {
        self.hosts.insert(node, Host { lost: true, ..Host::default() });
    }

    fn set_read_only(&mut self, node: NodeId, is: bool, turn: &mut Turn<'_>) -> Result<(), Violation> {
        let now = turn.clock();
        let space = DiskEvent::Space { free_bytes: FREE_BYTES[usize::from(is)], total_bytes: FREE_BYTES[0] };
        self.with_bookie(node, turn, |bookie, _, fx| bookie.handle_disk(now, space, fx))
    }

    fn handle_request(
        &mut self,
        node: NodeId,
        client: usize,
        request: BookieRequest,
        turn: &mut Turn<'_>,
    ) -> Result<(), Violation> {
        let request = BugInjector::new(self.bug).to_bookie(request);
        if let Some(host) = self.hosts.get_mut(&node).filter(|host| host.running.is_some()) {
            match &request {
                BookieRequest::Read { id, fence: true, .. } | BookieRequest::ReadLac { id, fence: true, .. } => {
                    host.fences.insert(*id);
                }
                BookieRequest::Add { entry, data, .. } => drop(host.adds.insert(*entry, data.clone())),
                BookieRequest::Missing { id, range, .. } => drop(host.missing_from.insert(*id, range.first)),
                _ => (),
            }
        }
        let now = turn.clock();
        let from = NodeId(CLIENTS_FROM + client as u64);
        self.with_bookie(node, turn, |bookie, _, fx| bookie.handle_request(now, from, request, fx))
    }

    fn handle(&mut self, node: NodeId, event: Event, turn: &mut Turn<'_>) -> Result<(), Violation> {
        let (Event::Written(boot) | Event::Read(boot, _) | Event::Timer(boot)) = event;
        if self.hosts[&node].boot != boot {
            return Ok(());
        }
        let now = turn.clock();
        self.with_bookie(node, turn, |bookie, disk, fx| {
            let done = match event {
                Event::Written(_) => disk.finish_write(),
                Event::Read(_, op) => disk.read(&op),
                Event::Timer(_) if bookie.next_deadline().is_some_and(|at| at <= now.mono) => {
                    return bookie.on_deadline(now, fx);
                }
                Event::Timer(_) => None,
            };
            if let Some(event) = done {
                bookie.handle_disk(now, event, fx);
            }
        })
    }
}
