//! Deterministic simulator of one ledger, for tests: a writer, up to three recoveries and two concurrent repairs, bookies, a
//! metadata store, and an unreliable network and disks.
//!
//! Each run is determined by one seed: [`Plan`] draws the options and faults, and [`World`] executes and checks them. A run has a
//! fault phase and a healed phase; then bookies are lost permanently and repaired, and the whole ledger is read back. Any
//! [`Bookies`] implementation works: [`ModelBookies`] here, real bookies on simulated disks in `sim`.
//!
//! **States**  faults → healed → closed → bookies lost → repaired → read back
//!
//! **Invariants** checked (see `check`): B1–B8 of the crate, by external observation; R1–R4 of `repair`.
//!
//! **Out of scope**  Ledger chains (`managed`), whole regions.

#![expect(clippy::unwrap_used, reason = "test code: a panic fails the test")]

mod bookie;
mod bookies;
mod check;
mod clients;
mod faults;
mod plan;
mod read_back;
mod repair;
mod store;

use crate::{LedgerMetadata, LedgerReader, LedgerWriter, MetadataOutcome, Placement, RequestIds, VersionedMetadata};
use base::{EntryId, LedgerId, Mono, NodeId, Now, OwnerId, RequestId};
use bookies::BookieAction;
use check::{Checker, check_end};
use clients::Recoverer;
use plan::{Fault, WRITER};
use repair::Repairer;
use std::collections::{BTreeMap, BTreeSet};
use store::ModelStore;
use wire::bookie::{BookieRequest, BookieResponse};

pub use bookies::{Bookies, ModelBookies, SimContext};
pub use check::Violation;
pub use plan::Plan;

/// The names of this crate's seeded bugs, for [`base::seeded`].
pub const SEEDED_BUGS: [&str; 18] = [
    "Ledger(AckBelowAckQuorum)",
    "Ledger(AnyAnswerCountsAsAck)",
    "Ledger(ConfirmOutOfOrder)",
    "Ledger(LacCountsReplacedBookies)",
    "Ledger(FenceCoverageShort)",
    "Ledger(RecoveryReadWithoutFence)",
    "Ledger(RecoveryFromMinusOne)",
    "Ledger(UnknownCountedNegative)",
    "Ledger(CloseBeforeWriteBack)",
    "Ledger(RecoveryReadsItsOwnEnsemble)",
    "Ledger(RecoveryAdvancesLac)",
    "Ledger(EnsembleStartsAtLac)",
    "Ledger(EnsembleBeforeCas)",
    "Ledger(EnsembleWithoutResend)",
    "Ledger(WriterOverwritesRecovery)",
    "Ledger(LimboDenies)",
    "Ledger(RepairSwapsEarly)",
    "Ledger(RepairOfOpenFragment)",
];

/// The ledger of every run.
pub const LEDGER: LedgerId = LedgerId(1);
/// Simulated time that a healed world gets to finish everything.
const LIVENESS_US: u64 = 60_000_000;

#[derive(Clone, Debug)]
enum Event<E> {
    ToBookie { client: usize, to: NodeId, request: BookieRequest },
    OfBookie { node: NodeId, event: E },
    ToClient { client: usize, from: NodeId, response: BookieResponse },
    ReadStore { client: usize, id: RequestId },
    CasStore { client: usize, id: RequestId, version: u64, metadata: LedgerMetadata },
    FromStore { client: usize, id: RequestId, outcome: MetadataOutcome },
    Tick { client: usize },
    Add,
    Takeover { client: usize },
    Recover { client: usize, metadata: VersionedMetadata },
    Repair { client: usize },
    KillRepair { client: usize },
    Fault(Fault),
    Heal,
}

/// One run.
#[derive(Debug)]
pub struct World<B: Bookies> {
    plan: Plan,
    now: u64,
    seq: u64,
    queue: BTreeMap<(u64, u64), Event<B::Event>>,
    ticks: BTreeMap<usize, u64>,
    bookies: B,
    /// Events queued for frozen bookies.
    frozen_bookies: BTreeMap<NodeId, Vec<Event<B::Event>>>,
    /// Permanently lost bookies.
    lost: BTreeSet<NodeId>,
    store: ModelStore,
    writer: LedgerWriter,
    writer_ended: bool,
    recoverers: Vec<Recoverer>,
    repairers: Vec<Repairer>,
    reader: Option<LedgerReader>,
    read_next: EntryId,
    cuts: BTreeSet<(usize, NodeId)>,
    /// Events queued for the writer while it is frozen.
    frozen: Option<Vec<Event<B::Event>>>,
    healed: bool,
    added: u64,
    checker: Checker,
    trace: Option<Vec<String>>,
}

impl<B: Bookies> World<B> {
    /// `trace`: whether to record the events.
    pub fn new(mut plan: Plan, bookies: B, trace: bool) -> Self {
        let mut placement = Placement::new(plan.nodes().collect(), plan.rng.fork("writer"));
        let ensemble = placement.pick_ensemble(plan.replication.ensemble()).unwrap();
        let metadata = LedgerMetadata::new(plan.replication, ensemble, 0).unwrap();
        let current = VersionedMetadata { metadata, version: 1 };
        let ids = RequestIds::new(OwnerId(0), 1);
        let writer = LedgerWriter::new(ids, LEDGER, current.clone(), plan.writer, placement);
        let recoverers = plan.takeovers.iter().map(|_| Recoverer::default()).collect();
        let faults = std::mem::take(&mut plan.faults);
        let takeovers = std::mem::take(&mut plan.takeovers);
        let mut world = Self {
            now: 0,
            seq: 0,
            queue: BTreeMap::new(),
            ticks: BTreeMap::new(),
            bookies,
            frozen_bookies: BTreeMap::new(),
            lost: BTreeSet::new(),
            store: ModelStore { current, ignores_versions: plan.store_ignores_versions },
            writer,
            writer_ended: false,
            recoverers,
            repairers: Vec::new(),
            reader: None,
            read_next: EntryId(0),
            cuts: BTreeSet::new(),
            frozen: None,
            healed: false,
            added: 0,
            checker: Checker::default(),
            trace: trace.then(Vec::new),
            plan,
        };
        world.push(0, Event::Add);
        for (at, client) in takeovers.into_iter().zip(1..) {
            world.push(at, Event::Takeover { client });
        }
        faults.into_iter().for_each(|(at, fault)| world.push(at, Event::Fault(fault)));
        world.push(world.plan.heal_at, Event::Heal);
        world.plan_repairs();
        world
    }

    pub fn into_trace(self) -> Vec<String> {
        self.trace.unwrap_or_default()
    }

    /// Runs all phases: faults, healing, close or recovery, late actions of the old writer, repairs, reading back.
    ///
    /// # Errors
    /// The violated invariant.
    pub fn run(&mut self) -> Result<(), Violation> {
        for node in self.plan.nodes() {
            self.with_bookies(|bookies, cx| bookies.start(node, cx))?;
        }
        let end = self.plan.heal_at + LIVENESS_US;
        while !(self.healed && self.is_finished()) {
            self.step(end)?;
        }
        let quiet = self.now + 500_000;
        self.push(quiet, Event::Heal);
        while self.now < quiet {
            self.step(quiet)?;
        }
        self.lose_and_repair()?;
        self.read_back()
    }

    fn is_finished(&self) -> bool {
        let recovered = self.recoverers.iter().all(|recoverer| recoverer.done);
        let repaired = self.repairers.iter().all(|repairer| repairer.done);
        repaired && recovered && (self.writer_ended || !self.recoverers.is_empty()) && self.store.closed_at().is_some()
    }

    fn step(&mut self, end: u64) -> Result<(), Violation> {
        let Some(((at, _), event)) = self.queue.pop_first() else {
            return Err("liveness: nothing is left to happen".to_owned());
        };
        if at > end {
            return Err(format!("liveness: not finished {}s after healing", LIVENESS_US / 1_000_000));
        }
        self.now = at;
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{at:>9} {event:?}"));
        }
        if let (Some(frozen), true) = (&mut self.frozen, event_client(&event) == Some(WRITER)) {
            frozen.push(event);
            return Ok(());
        }
        let bookie = match &event {
            Event::ToBookie { to: node, .. } | Event::OfBookie { node, .. } => self.frozen_bookies.get_mut(node),
            _ => None,
        };
        if let Some(frozen) = bookie {
            frozen.push(event);
            return Ok(());
        }
        self.dispatch(event)
    }

    fn dispatch(&mut self, event: Event<B::Event>) -> Result<(), Violation> {
        match event {
            Event::ToBookie { client, to, request } => {
                return self.with_bookies(|bookies, cx| bookies.handle_request(to, client, request, cx));
            }
            Event::OfBookie { node, event } => {
                return self.with_bookies(|bookies, cx| bookies.handle(node, event, cx));
            }
            Event::ToClient { client, from, response } => return self.deliver(client, from, response),
            Event::ReadStore { client, id } => self.respond_from_store(client, id, self.store.read()),
            Event::CasStore { client, id, version, metadata } => {
                let before = self.store.current.metadata.clone();
                let outcome = self.store.cas(version, metadata)?;
                self.check_repaired(&before)?;
                if let (None, Some(end)) = (before.closed(), self.store.closed_at()) {
                    self.checker.check_closed(end)?;
                    self.check_replicas(&self.store.current.metadata, 0..=end.0)?;
                    if self.recoverers.len() == 1 && !self.plan.wipes {
                        check_end(&before, end, &self.bookies)?;
                    }
                }
                self.respond_from_store(client, id, outcome);
            }
            Event::FromStore { client, id, outcome } => return self.deliver_metadata(client, id, outcome),
            Event::Tick { client } => return self.tick(client),
            Event::Add => return self.add(),
            Event::Takeover { client } => {
                let metadata = self.store.current.clone();
                let delay = self.delay();
                self.push(self.now + delay, Event::Recover { client, metadata });
            }
            Event::Recover { client, metadata } => return self.start_recovery(client, metadata),
            Event::Repair { client } => return self.start_repair(client),
            Event::KillRepair { client } => self.kill_repair(client),
            Event::Fault(fault) if !self.healed => return self.apply(fault),
            Event::Fault(_) => (),
            Event::Heal => return self.heal(),
        }
        Ok(())
    }

    // Bookies and network.

    /// Runs one bookie step and executes the resulting actions.
    fn with_bookies(
        &mut self,
        act: impl FnOnce(&mut B, &mut SimContext<'_, B::Event>) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        let rng = &mut self.plan.rng;
        let sync_max = self.plan.sync_max;
        let mut cx = SimContext { now: self.now, rng, sync_max, actions: Vec::new() };
        act(&mut self.bookies, &mut cx)?;
        for action in cx.actions {
            match action {
                BookieAction::Respond { client, from, response } => {
                    self.send(client, from, Event::ToClient { client, from, response });
                }
                BookieAction::Schedule { at, node, event } => self.push(at, Event::OfBookie { node, event }),
            }
        }
        Ok(())
    }

    fn send(&mut self, client: usize, node: NodeId, event: Event<B::Event>) {
        let lossy = !self.healed;
        if lossy && (self.cuts.contains(&(client, node)) || self.plan.rng.percent(self.plan.drop_percent)) {
            return;
        }
        if lossy && self.plan.rng.percent(self.plan.duplicate_percent) {
            let delay = self.delay();
            self.push(self.now + delay, event.clone());
        }
        let slow = !self.healed && self.plan.slow_links.contains(&(client, node));
        let delay = self.delay() * if slow { 8 } else { 1 };
        self.push(self.now + delay, event);
    }

    fn respond_from_store(&mut self, client: usize, id: RequestId, outcome: MetadataOutcome) {
        let outcome = if self.drops_store_message() { MetadataOutcome::Unavailable } else { outcome };
        let delay = self.delay();
        self.push(self.now + delay, Event::FromStore { client, id, outcome });
    }

    fn send_to_store(&mut self, client: usize, id: RequestId, event: Event<B::Event>) {
        let delay = self.delay();
        if self.drops_store_message() {
            let outcome = MetadataOutcome::Unavailable;
            self.push(self.now + delay, Event::FromStore { client, id, outcome });
            if self.plan.rng.percent(50) {
                return; // Lost. Otherwise the request is applied although the client got `Unavailable`.
            }
        }
        let delay = self.delay();
        self.push(self.now + delay, event);
    }

    fn drops_store_message(&mut self) -> bool {
        !self.healed && self.plan.rng.percent(self.plan.store_loss_percent)
    }

    fn delay(&mut self) -> u64 {
        1 + self.plan.rng.below(if self.healed { 300 } else { self.plan.delay_max })
    }

    fn push(&mut self, at: u64, event: Event<B::Event>) {
        self.seq += 1;
        self.queue.insert((at, self.seq), event);
    }

    fn now(&self) -> Now {
        Now { mono: Mono(self.now * 1_000), wall_ms: self.now / 1_000 }
    }
}

/// The client that an event is addressed to.
fn event_client<E>(event: &Event<E>) -> Option<usize> {
    match event {
        Event::ToClient { client, .. } | Event::FromStore { client, .. } | Event::Tick { client } => Some(*client),
        Event::Add => Some(WRITER),
        Event::ToBookie { .. }
        | Event::OfBookie { .. }
        | Event::ReadStore { .. }
        | Event::CasStore { .. }
        | Event::Takeover { .. }
        | Event::Recover { .. }
        | Event::Repair { .. }
        | Event::KillRepair { .. }
        | Event::Fault(_)
        | Event::Heal => None,
    }
}
