//! Who decides which nodes are alive, and who serves the bundles of dead ones: the node that leads the metadata (ADR 0009).
//!
//! **What**  Told of connections to other nodes and of its own leadership, the controller compares what it hears with what
//! the view shows, and corrects the difference by compare-and-put. Every decision starts from the view again, so that a lost
//! answer, a conflict or another controller costs a repetition and nothing else.
//!
//! **States**  following ⇄ leading
//!
//! **Invariants**
//! - I1  only a leader asks for anything; what it asks for is not done once it leads no more (`MetaHandle::decide`).
//! - I2  a node is declared down when nobody listens at its address, when it has started again, or when nothing came from it for
//!   [`FAILURE_TIMEOUT`]. A leader that is new, or stood still itself, has heard nobody meanwhile: it listens for [`OBSERVED_MIN`]
//!   before it believes a silence, and for all of [`FAILURE_TIMEOUT`] to a node of which this process never heard.
//! - I3  a bundle is assigned only when its record names an owner that does not count as alive.
//! - I4  at most [`WRITES_MAX`] writes are under way, one for each key.
//!
//! **Not here**  Moving bundles for balance (`balance`), for a node that ends, or an unload. Elections (`meta`).
//!
//! **Tests**  `controller/tests.rs`: two that both believe to lead, on one store, in random order.

use crate::view::Chooser;
use crate::{AliveRecord, BundleId, View};
use base::{Effects, Mono, NodeId, Now, OwnerId, RequestId, earliest};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::keys;

/// Silence after which a node counts as down.
pub const FAILURE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a new leader listens before it believes that a node is silent: two of the connections' pings.
const OBSERVED_MIN: Duration = Duration::from_millis(400);
/// How often a leader is woken, so that it notices when it stood still.
const TICK: Duration = Duration::from_millis(100);
/// A leader that was not woken for so long stood still: it was frozen, or its processor was busy with others.
const STALL_MIN: Duration = Duration::from_millis(300);
/// Writes under way at once.
const WRITES_MAX: usize = 64;
/// How long a key is left alone after a write of it failed: the view is behind, or the metadata has no leader.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// What a controller is told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ControllerInput {
    /// Who leads the metadata.
    Leadership { leader: Option<NodeId>, term: u64 },
    /// A connection with this start of a node exists.
    PeerUp { node: NodeId, incarnation: u64 },
    /// The connection ended; `refused`: nobody listens at the node's address.
    PeerDown { node: NodeId, refused: bool },
    /// The node sent something.
    PeerActivity { node: NodeId },
    /// The view changed.
    ViewChanged,
    /// An answer to one of its requests.
    Meta { id: RequestId, response: MetaResponse },
}

/// A request to the metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerEffect {
    pub id: RequestId,
    pub request: MetaRequest,
}

/// What this node has heard of another one.
#[derive(Clone, Copy, Debug, Default)]
struct Peer {
    /// Which start of the node is connected.
    up: Option<u64>,
    last_seen: Option<Mono>,
    refused: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Liveness {
    /// This start of it runs.
    Up(u64),
    Down,
    /// It is not connected, and not silent for long enough.
    Undecided,
}

/// Why a key is not written now.
#[derive(Clone, Copy, Debug)]
enum Blocked {
    /// Its write is under way.
    InFlight(u64),
    /// It was written in this revision, which the view does not show yet.
    AwaitingView(u64),
    Until(Mono),
}

/// Why a key is left alone for now, and which node gets its bundle by the write that is under way.
#[derive(Clone, Debug)]
struct Block {
    reason: Blocked,
    assigned: Option<(BundleId, NodeId)>,
}

/// The machine of one node.
#[derive(Debug)]
pub struct Controller {
    me: NodeId,
    owner: OwnerId,
    term: u64,
    /// Since when this node leads and has not stood still.
    leading: Option<Mono>,
    /// When the controller last did anything.
    last_run: Mono,
    peers: BTreeMap<NodeId, Peer>,
    blocks: BTreeMap<String, Block>,
    /// When the next decision is due by itself.
    due: Option<Mono>,
    seq: u64,
}

impl Controller {
    /// `owner` names its metadata requests.
    pub fn new(me: NodeId, owner: OwnerId) -> Self {
        let (peers, blocks) = (BTreeMap::new(), BTreeMap::new());
        Self { me, owner, term: 0, leading: None, last_run: Mono(0), peers, blocks, due: None, seq: 0 }
    }

    /// Handles one input with the view as it is now.
    pub fn handle(&mut self, now: Now, input: ControllerInput, view: &View, fx: &mut Effects<ControllerEffect>) {
        self.detect_stall(now);
        match input {
            ControllerInput::Leadership { leader, term } => self.handle_leadership(now, leader, term),
            ControllerInput::PeerUp { node, incarnation } => {
                let peer = Peer { up: Some(incarnation), last_seen: Some(now.mono), refused: false };
                self.peers.insert(node, peer);
            }
            ControllerInput::PeerDown { node, refused } => {
                let peer = self.peers.entry(node).or_default();
                (peer.up, peer.refused) = (None, refused);
            }
            ControllerInput::PeerActivity { node } => {
                self.peers.entry(node).or_default().last_seen = Some(now.mono);
                if view.alive(node).is_some() {
                    return; // Only a silence would change something, and the deadline judges that.
                }
            }
            ControllerInput::ViewChanged => (),
            ControllerInput::Meta { id, response } => self.handle_meta(now, id, &response),
        }
        self.decide(now, view, fx);
        self.due = self.deadline(now, view);
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    fn deadline(&self, now: Now, view: &View) -> Option<Mono> {
        let since = self.leading?;
        let pauses = self.blocks.values().filter_map(|block| match block.reason {
            Blocked::Until(at) => Some(at),
            Blocked::InFlight(_) | Blocked::AwaitingView(_) => None,
        });
        let silences = view.nodes().filter(|(node, ..)| *node != self.me && view.alive(*node).is_some());
        // A deadline that has passed has led to a write already: look again after a pause, not in a busy loop.
        let later = |at: Mono| if at <= now.mono { now.mono + RETRY_DELAY } else { at };
        let silences = silences.map(|(node, ..)| later(self.silent_since(node, since) + FAILURE_TIMEOUT));
        let waits = now.mono < since + FAILURE_TIMEOUT && !self.all_nodes_decided(now, since, view);
        let waits = waits && view.orphans().next().is_some();
        let settled = waits.then(|| since + FAILURE_TIMEOUT);
        let tick = Some(self.last_run + TICK);
        pauses.chain(silences).chain(settled).fold(tick, |at, other| earliest(at, Some(other)))
    }

    pub fn on_deadline(&mut self, now: Now, view: &View, fx: &mut Effects<ControllerEffect>) {
        self.detect_stall(now);
        self.decide(now, view, fx);
        self.due = self.deadline(now, view);
    }

    pub fn is_leading(&self) -> bool {
        self.leading.is_some()
    }

    /// A leader that stood still has missed what others said, and begins to listen anew (I2).
    fn detect_stall(&mut self, now: Now) {
        if now.mono >= self.last_run + STALL_MIN
            && let Some(since) = &mut self.leading
        {
            *since = now.mono;
        }
        self.last_run = now.mono;
    }

    fn handle_leadership(&mut self, now: Now, leader: Option<NodeId>, term: u64) {
        if term < self.term {
            return;
        }
        let leads = leader == Some(self.me);
        if !leads || term > self.term || self.leading.is_none() {
            self.leading = leads.then_some(now.mono);
            self.blocks.clear();
        }
        self.term = term;
    }

    fn handle_meta(&mut self, now: Now, id: RequestId, response: &MetaResponse) {
        let asked = |block: &&mut Block| matches!(block.reason, Blocked::InFlight(seq) if seq == id.seq);
        let Some(block) = self.blocks.values_mut().find(asked) else { return };
        block.reason = match response {
            MetaResponse::Committed { revision } => Blocked::AwaitingView(*revision),
            _ => Blocked::Until(now.mono + RETRY_DELAY),
        };
    }

    // ---- decisions ----

    fn decide(&mut self, now: Now, view: &View, fx: &mut Effects<ControllerEffect>) {
        let Some(since) = self.leading else { return }; // I1
        self.blocks.retain(|_, block| match block.reason {
            Blocked::InFlight(_) => true,
            Blocked::AwaitingView(revision) => view.revision() < revision,
            Blocked::Until(at) => now.mono < at,
        });
        for (node, record, version) in view.nodes() {
            let liveness = self.liveness(now, node, since, view);
            let alive = view.alive(node).map(|(incarnation, _)| incarnation);
            let restarted = alive.is_some_and(|alive| alive < record.incarnation);
            match (liveness, alive) {
                (Liveness::Up(start), alive) if start == record.incarnation && alive != Some(start) => {
                    self.declare_up(node, start, version, view, fx);
                }
                (Liveness::Down, Some(_)) => self.declare_down(node, view, fx),
                (_, Some(_)) if restarted => self.declare_down(node, view, fx),
                _ => (),
            }
        }
        if now.mono >= since + FAILURE_TIMEOUT || self.all_nodes_decided(now, since, view) {
            self.assign_orphans(view, fx);
        }
    }

    /// From when on a node's silence counts (I2).
    fn silent_since(&self, node: NodeId, since: Mono) -> Mono {
        let earliest = since - (FAILURE_TIMEOUT - OBSERVED_MIN);
        self.peers.get(&node).and_then(|peer| peer.last_seen).map_or(since, |last_seen| last_seen.max(earliest))
    }

    /// Whether each node that can take bundles is known to be up or down. Before that, those seen first would get all bundles of a
    /// dead node.
    fn all_nodes_decided(&self, now: Now, since: Mono, view: &View) -> bool {
        view.nodes().all(|(node, record, _)| {
            let is_there = view.alive(node).is_some_and(|(incarnation, _)| incarnation == record.incarnation);
            let was_there = self.peers.get(&node).is_some_and(|peer| peer.last_seen.is_some());
            record.draining || is_there || (was_there && self.liveness(now, node, since, view) == Liveness::Down)
        })
    }

    fn liveness(&self, now: Now, node: NodeId, since: Mono, view: &View) -> Liveness {
        if node == self.me {
            return Liveness::Up(view.incarnation());
        }
        let peer = self.peers.get(&node).copied().unwrap_or_default();
        if peer.refused || now.mono >= self.silent_since(node, since) + FAILURE_TIMEOUT {
            return Liveness::Down; // I2
        }
        peer.up.map_or(Liveness::Undecided, Liveness::Up)
    }

    fn declare_up(
        &mut self,
        node: NodeId,
        incarnation: u64,
        version: u64,
        view: &View,
        fx: &mut Effects<ControllerEffect>,
    ) {
        let key = keys::alive_key(node);
        let known = Compare::Version { key: keys::node_key(node), version };
        let compare = vec![alive_unchanged(&key, view.alive(node)), known];
        let writes = vec![Write::Put { key: key.clone(), value: AliveRecord { incarnation }.encode() }];
        self.submit(key, MetaRequest::Txn { compare, writes }, None, fx);
    }

    fn declare_down(&mut self, node: NodeId, view: &View, fx: &mut Effects<ControllerEffect>) {
        let key = keys::alive_key(node);
        let compare = vec![alive_unchanged(&key, view.alive(node))];
        self.submit(key.clone(), MetaRequest::Txn { compare, writes: vec![Write::Delete { key }] }, None, fx);
    }

    fn assign_orphans(&mut self, view: &View, fx: &mut Effects<ControllerEffect>) {
        if view.is_isolated() {
            return;
        }
        let mut chooser = None;
        for bundle in view.orphans().filter(|bundle| !view.allowed(&bundle.0).is_empty()) {
            let key = keys::owner_key(&bundle.0, bundle.1);
            if self.blocks.len() >= WRITES_MAX {
                return;
            }
            if self.blocks.contains_key(&key) {
                continue;
            }
            let chooser = chooser.get_or_insert_with(|| self.chooser(view));
            let Some(assignment) = chooser.choose(&bundle.0).and_then(|node| view.assign_to(bundle, node)) else {
                continue;
            };
            let node = assignment.record.node;
            chooser.add(bundle, node);
            self.submit(key, assignment.request, Some((bundle.clone(), node)), fx);
        }
    }

    /// What the nodes serve, with what they were promised.
    fn chooser<'a>(&self, view: &'a View) -> Chooser<'a> {
        let mut chooser = Chooser::new(view);
        for (bundle, node) in self.blocks.values().filter_map(|block| block.assigned.as_ref()) {
            chooser.add(bundle, *node);
        }
        chooser
    }

    fn submit(
        &mut self,
        key: String,
        request: MetaRequest,
        assigned: Option<(BundleId, NodeId)>,
        fx: &mut Effects<ControllerEffect>,
    ) {
        if self.blocks.len() >= WRITES_MAX || self.blocks.contains_key(&key) {
            return; // I4
        }
        assert!(self.leading.is_some(), "Controller I1: only a leader asks for anything");
        self.seq += 1;
        self.blocks.insert(key, Block { reason: Blocked::InFlight(self.seq), assigned });
        fx.push(ControllerEffect { id: RequestId::new(self.owner, self.seq), request });
    }
}

/// The condition that `/alive/NODE` is as the view shows it.
fn alive_unchanged(key: &str, alive: Option<(u64, u64)>) -> Compare {
    match alive {
        Some((_, version)) => Compare::Version { key: key.to_owned(), version },
        None => Compare::Absent { key: key.to_owned() },
    }
}

#[cfg(test)]
mod tests;
