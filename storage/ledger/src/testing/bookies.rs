//! The simulator's interface to bookies, and its model implementation.

use super::bookie::ModelBookie;
use super::{Plan, Violation};
use base::{EntryData, EntryId, Mono, NodeId, Now, Rng};
use std::collections::BTreeMap;
use std::fmt::Debug;
use wire::bookie::{BookieRequest, BookieResponse};

/// The bookies of a [`World`](super::World).
pub trait Bookies {
    /// A bookie's internal scheduled event.
    type Event: Clone + Debug;

    fn is_up(&self, node: NodeId) -> bool;

    /// Whether it rejects adds from the ledger's writer.
    fn is_fenced(&self, node: NodeId) -> bool;

    /// An entry that it stored durably, even if its disk was wiped since.
    fn entry(&self, node: NodeId, entry: EntryId) -> Option<&EntryData>;

    /// Starts a bookie that is down.
    ///
    /// # Errors
    /// If the bookie violates an invariant.
    fn start(&mut self, node: NodeId, turn: &mut SimContext<'_, Self::Event>) -> Result<(), Violation>;

    fn crash(&mut self, node: NodeId, turn: &mut SimContext<'_, Self::Event>);

    /// Wipes the disk of a stopped bookie, which will restart empty and in limbo.
    fn wipe(&mut self, node: NodeId);

    /// Loses the node and all its data permanently.
    fn lose(&mut self, node: NodeId);

    /// # Errors
    /// As [`Bookies::start`].
    fn set_read_only(
        &mut self,
        node: NodeId,
        is: bool,
        turn: &mut SimContext<'_, Self::Event>,
    ) -> Result<(), Violation>;

    /// # Errors
    /// As [`Bookies::start`].
    fn handle_request(
        &mut self,
        node: NodeId,
        client: usize,
        request: BookieRequest,
        turn: &mut SimContext<'_, Self::Event>,
    ) -> Result<(), Violation>;

    /// Handles an event that the bookie scheduled.
    ///
    /// # Errors
    /// As [`Bookies::start`].
    fn handle(
        &mut self,
        node: NodeId,
        event: Self::Event,
        turn: &mut SimContext<'_, Self::Event>,
    ) -> Result<(), Violation>;
}

/// An action that a bookie requests from the simulator.
#[derive(Debug)]
pub(super) enum BookieAction<E> {
    Respond { client: usize, from: NodeId, response: BookieResponse },
    Schedule { at: u64, node: NodeId, event: E },
}

/// The context of one bookie step: time, randomness and the resulting actions.
#[derive(Debug)]
pub struct SimContext<'a, E> {
    /// Microseconds of simulated time.
    pub now: u64,
    pub rng: &'a mut Rng,
    pub(super) sync_max: u64,
    pub(super) actions: Vec<BookieAction<E>>,
}

impl<E> SimContext<'_, E> {
    /// The current time as passed to state machines.
    pub fn clock(&self) -> Now {
        Now { mono: Mono(self.now * 1_000), wall_ms: self.now / 1_000 }
    }

    /// The completion time of a disk operation that starts now.
    pub fn disk_done_at(&mut self) -> u64 {
        self.now + 1 + self.rng.below(self.sync_max)
    }

    /// Schedules a call of [`Bookies::handle`].
    pub fn schedule(&mut self, at: u64, node: NodeId, event: E) {
        self.actions.push(BookieAction::Schedule { at, node, event });
    }

    pub fn respond(&mut self, client: usize, from: NodeId, response: BookieResponse) {
        self.actions.push(BookieAction::Respond { client, from, response });
    }
}

/// Correct bookies without disks.
#[derive(Debug)]
pub struct ModelBookies {
    bookies: BTreeMap<NodeId, ModelBookie>,
    /// Whether a wiped bookie denies entries that it may have had (a seeded bug).
    denies: bool,
}

impl ModelBookies {
    pub fn new(plan: &Plan) -> Self {
        let bookies = plan.nodes().map(|node| (node, ModelBookie::default())).collect();
        // Seeded bug (B8): a bookie that may have lost data denies what it does not have.
        Self { bookies, denies: base::seeded::is_active("Ledger(LimboDenies)") }
    }

    fn down(&mut self, node: NodeId) -> Option<&mut ModelBookie> {
        self.bookies.get_mut(&node).filter(|bookie| !bookie.up)
    }
}

impl Bookies for ModelBookies {
    /// Completion of the oldest journal write of this incarnation.
    type Event = u64;

    fn is_up(&self, node: NodeId) -> bool {
        self.bookies[&node].up
    }

    fn is_fenced(&self, node: NodeId) -> bool {
        self.bookies[&node].is_fenced()
    }

    fn entry(&self, node: NodeId, entry: EntryId) -> Option<&EntryData> {
        self.bookies[&node].stored(entry)
    }

    fn start(&mut self, node: NodeId, _: &mut SimContext<'_, u64>) -> Result<(), Violation> {
        self.down(node).into_iter().for_each(|bookie| bookie.up = true);
        Ok(())
    }

    fn crash(&mut self, node: NodeId, cx: &mut SimContext<'_, u64>) {
        let journal = u64::try_from(self.bookies[&node].journal_len()).unwrap();
        let durable = usize::try_from(cx.rng.below(journal + 1)).unwrap();
        if let Some(bookie) = self.bookies.get_mut(&node).filter(|bookie| bookie.up) {
            bookie.crash(durable);
        }
    }

    fn wipe(&mut self, node: NodeId) {
        let limbo = !self.denies;
        self.down(node).into_iter().for_each(|bookie| bookie.wipe(limbo));
    }

    fn lose(&mut self, node: NodeId) {
        self.bookies.get_mut(&node).into_iter().for_each(ModelBookie::lose);
    }

    fn set_read_only(&mut self, node: NodeId, read_only: bool, _: &mut SimContext<'_, u64>) -> Result<(), Violation> {
        self.bookies.get_mut(&node).into_iter().for_each(|bookie| bookie.read_only = read_only);
        Ok(())
    }

    fn handle_request(
        &mut self,
        node: NodeId,
        client: usize,
        request: BookieRequest,
        cx: &mut SimContext<'_, u64>,
    ) -> Result<(), Violation> {
        let synced = cx.disk_done_at();
        if let Some(bookie) = self.bookies.get_mut(&node).filter(|bookie| bookie.up) {
            match bookie.handle(request) {
                Some(response) => cx.respond(client, node, response),
                None => cx.schedule(synced, node, bookie.incarnation),
            }
        }
        Ok(())
    }

    fn handle(&mut self, node: NodeId, incarnation: u64, cx: &mut SimContext<'_, u64>) -> Result<(), Violation> {
        let bookie = self.bookies.get_mut(&node).filter(|bookie| bookie.incarnation == incarnation);
        if let Some((owner, response)) = bookie.and_then(ModelBookie::complete) {
            cx.respond(usize::try_from(owner.0).unwrap(), node, response);
        }
        Ok(())
    }
}
