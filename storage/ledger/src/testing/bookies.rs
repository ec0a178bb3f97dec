//! Who keeps the entries of a simulated ledger, and what the simulator asks of them.

use super::bookie::ModelBookie;
use super::{Plan, Violation};
use crate::{Seeded, SeededBug};
use base::{EntryData, EntryId, Mono, NodeId, Now, Rng};
use std::collections::BTreeMap;
use std::fmt::Debug;
use wire::bookie::{BookieRequest, BookieResponse};

/// The bookies of a [`World`](super::World).
pub trait Bookies {
    /// What happens inside of a bookie in its own time.
    type Event: Clone + Debug;

    fn is_up(&self, node: NodeId) -> bool;

    /// Whether it takes nothing from the ledger's writer any more.
    fn is_fenced(&self, node: NodeId) -> bool;

    /// What it has stored durably, be it before its disk was wiped.
    fn entry(&self, node: NodeId, entry: EntryId) -> Option<&EntryData>;

    /// Starts a bookie that is down.
    ///
    /// # Errors
    /// What it must never do; so for all that bookies do.
    fn start(&mut self, node: NodeId, turn: &mut SimContext<'_, Self::Event>) -> Result<(), Violation>;

    fn crash(&mut self, node: NodeId, turn: &mut SimContext<'_, Self::Event>);

    /// The disk of a bookie that is down is lost: it will start empty, and in limbo.
    fn wipe(&mut self, node: NodeId);

    /// The node is lost with all that it held, and never starts again.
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

    /// Something that it planned happens.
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

/// What a bookie wants.
#[derive(Debug)]
pub(super) enum BookieAction<E> {
    Respond { client: usize, from: NodeId, response: BookieResponse },
    Schedule { at: u64, node: NodeId, event: E },
}

/// The moment in which a bookie does something.
#[derive(Debug)]
pub struct SimContext<'a, E> {
    /// Microseconds of simulated time.
    pub now: u64,
    pub rng: &'a mut Rng,
    pub(super) sync_max: u64,
    pub(super) actions: Vec<BookieAction<E>>,
}

impl<E> SimContext<'_, E> {
    /// The time as machines are told it.
    pub fn clock(&self) -> Now {
        Now { mono: Mono(self.now * 1_000), wall_ms: self.now / 1_000 }
    }

    /// When a disk is done with what begins now.
    pub fn disk_done_at(&mut self) -> u64 {
        self.now + 1 + self.rng.below(self.sync_max)
    }

    /// Has [`Bookies::handle`] called.
    pub fn schedule(&mut self, at: u64, node: NodeId, event: E) {
        self.actions.push(BookieAction::Schedule { at, node, event });
    }

    pub fn respond(&mut self, client: usize, from: NodeId, response: BookieResponse) {
        self.actions.push(BookieAction::Respond { client, from, response });
    }
}

/// Bookies as they should be, without disks.
#[derive(Debug)]
pub struct ModelBookies {
    bookies: BTreeMap<NodeId, ModelBookie>,
    /// Whether a bookie without its disk denies what it may have had.
    denies: bool,
}

impl ModelBookies {
    pub fn new(plan: &Plan) -> Self {
        let bookies = plan.nodes().map(|node| (node, ModelBookie::default())).collect();
        Self { bookies, denies: plan.seeded() == Seeded::with(SeededBug::LimboDenies) }
    }

    fn down(&mut self, node: NodeId) -> Option<&mut ModelBookie> {
        self.bookies.get_mut(&node).filter(|bookie| !bookie.up)
    }
}

impl Bookies for ModelBookies {
    /// The oldest write of this life is durable.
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
