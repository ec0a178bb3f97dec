//! Failure detection, and reassignment of the bundles of dead or unfit nodes, run on the metadata leader (ADR 0009).
//!
//! The controller is notified of peer connections and of leadership. It compares what it observes with the view and reconciles
//! the difference by compare-and-put. Every decision starts from the view again, so a lost response, a conflict or a second
//! controller only repeats work.
//!
//! **States**  following ⇄ leading
//!
//! **Invariants**
//! - I1  only the leader sends requests, and they are not applied once it has lost leadership (`MetaHandle::decide`).
//! - I2  a node is declared down when it refuses connections, has restarted, or has been silent for [`FAILURE_TIMEOUT`]. A new or
//!   stalled leader has missed traffic: it observes for [`OBSERVED_MIN`] before it trusts a silence, and for the full
//!   [`FAILURE_TIMEOUT`] if this process never heard from the node.
//! - I3  a bundle is assigned only when its record names an owner that does not count as alive.
//! - I4  at most [`WRITES_MAX`] writes are in flight, one per key.
//! - I5  a live node loses its bundles once it has been unfit to serve for [`UNFIT_MAX`], and only to a node that is fit.
//!
//! **Out of scope**  Moving bundles for load (`balance`), shutdown or unload. Elections (`meta`).
//!
//! **Tests**  `controller/tests.rs`: two controllers that both consider themselves leader, on one store, in random order.

use crate::view::Chooser;
use crate::{AliveRecord, BundleId, View};
use base::{Effects, Mono, NodeId, Now, OwnerId, RequestId, earliest};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::keys;

/// Silence after which a node counts as down.
pub const FAILURE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a new leader observes before it considers a node silent: two connection pings.
const OBSERVED_MIN: Duration = Duration::from_millis(400);
/// How often the leader wakes up, to detect its own stalls.
const TICK: Duration = Duration::from_millis(100);
/// A longer gap between wake-ups is a stall: the process was frozen or starved of CPU.
const STALL_MIN: Duration = Duration::from_millis(300);
/// Longer than the other nodes need to repeat their checks of the object store. Its outage would otherwise move bundles to the node
/// that notices it last.
const UNFIT_MAX: Duration = Duration::from_secs(20);
/// Maximum writes in flight.
const WRITES_MAX: usize = 64;
/// Delay before a key is written again after a failure: the view is stale, or the metadata has no leader.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// An input of the controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ControllerInput {
    /// The current metadata leader.
    Leadership { leader: Option<NodeId>, term: u64 },
    /// A connection to this incarnation of a node is established.
    PeerUp { node: NodeId, incarnation: u64 },
    /// The connection ended; `refused`: the node's address refuses connections.
    PeerDown { node: NodeId, refused: bool },
    /// The node sent something.
    PeerActivity { node: NodeId },
    /// The view changed.
    ViewChanged,
    /// A response to one of the controller's requests.
    Meta { id: RequestId, response: MetaResponse },
}

/// A request to the metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerEffect {
    pub id: RequestId,
    pub request: MetaRequest,
}

/// What this node has observed of a peer.
#[derive(Clone, Copy, Debug, Default)]
struct Peer {
    /// The connected incarnation.
    up: Option<u64>,
    last_seen: Option<Mono>,
    refused: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Liveness {
    /// This incarnation is running.
    Up(u64),
    Down,
    /// It is not connected, and not silent for long enough.
    Undecided,
}

/// Why a key is not written now.
#[derive(Clone, Copy, Debug)]
enum Blocked {
    /// A write with this sequence number is in flight.
    InFlight(u64),
    /// It was written in this revision, which the view does not show yet.
    AwaitingView(u64),
    Until(Mono),
}

/// Why a key is blocked, and the bundle assignment that its in-flight write makes.
#[derive(Clone, Debug)]
struct Block {
    reason: Blocked,
    assigned: Option<(BundleId, NodeId)>,
}

/// The controller state machine of one node.
#[derive(Debug)]
pub struct Controller {
    me: NodeId,
    owner: OwnerId,
    term: u64,
    /// Since when this node has been leader without a stall.
    leading: Option<Mono>,
    /// When the controller last ran.
    last_run: Mono,
    peers: BTreeMap<NodeId, Peer>,
    blocks: BTreeMap<String, Block>,
    /// When this leader first saw each node unfit to serve (I5).
    unfit_since: BTreeMap<NodeId, Mono>,
    /// The next timer deadline.
    due: Option<Mono>,
    seq: u64,
}

impl Controller {
    /// `owner` identifies its metadata requests.
    pub fn new(me: NodeId, owner: OwnerId) -> Self {
        Self {
            me,
            owner,
            term: 0,
            leading: None,
            last_run: Mono(0),
            peers: BTreeMap::new(),
            blocks: BTreeMap::new(),
            unfit_since: BTreeMap::new(),
            due: None,
            seq: 0,
        }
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
                peer.up = None;
                peer.refused = refused;
            }
            ControllerInput::PeerActivity { node } => {
                self.peers.entry(node).or_default().last_seen = Some(now.mono);
                if view.alive(node).is_some() {
                    return; // Only silence would change anything, and the deadline handles that.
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
        // An expired deadline has already caused a write: check again after a delay, not in a busy loop.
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

    /// A stalled leader has missed its peers' traffic, so it restarts its observation period (I2).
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
            self.unfit_since.clear();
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
        self.relieve_unfit_nodes(now, view, fx);
    }

    /// From when on a node's silence counts (I2).
    fn silent_since(&self, node: NodeId, since: Mono) -> Mono {
        let earliest = since - (FAILURE_TIMEOUT - OBSERVED_MIN);
        self.peers.get(&node).and_then(|peer| peer.last_seen).map_or(since, |last_seen| last_seen.max(earliest))
    }

    /// Whether every node that can take bundles is known to be up or down. Assigning earlier would give all bundles of a dead
    /// node to the nodes seen first.
    fn all_nodes_decided(&self, now: Now, since: Mono, view: &View) -> bool {
        view.nodes().all(|(node, record, _)| {
            let is_alive = view.alive(node).is_some_and(|(incarnation, _)| incarnation == record.incarnation);
            // A node that has just started may be about to pass its first check of the object store.
            let is_there = is_alive && !view.is_unfit_to_serve(node);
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

    /// I5. A node with a full disk keeps its bundles, because it may never see the request (`balance` I2).
    fn relieve_unfit_nodes(&mut self, now: Now, view: &View, fx: &mut Effects<ControllerEffect>) {
        let before = std::mem::take(&mut self.unfit_since);
        let unfit = view.open_brokers().filter(|node| view.is_unfit_to_serve(*node) && !view.is_full(*node));
        self.unfit_since = unfit.map(|node| (node, before.get(&node).copied().unwrap_or(now.mono))).collect();
        let overdue = self.unfit_since.iter().filter(|(_, since)| **since + UNFIT_MAX <= now.mono);
        let overdue: Vec<NodeId> = overdue.map(|(node, _)| *node).collect();
        if view.is_isolated() {
            return;
        }

        let mut chooser = None;
        for (bundle, _) in overdue.into_iter().flat_map(|node| view.bundles_on(node)) {
            let key = keys::owner_key(&bundle.0, bundle.1);
            if self.blocks.len() >= WRITES_MAX {
                return;
            }
            if self.blocks.contains_key(&key) || view.is_moving(bundle) {
                continue;
            }
            let chooser = chooser.get_or_insert_with(|| self.chooser(view));
            let Some(to) = chooser.choose(&bundle.0).filter(|to| !view.is_unfit_to_serve(*to)) else { continue };
            let Some(request) = view.move_bundle(bundle, to) else { continue };
            chooser.add(bundle, to);
            self.submit(key, request, Some((bundle.clone(), to)), fx);
        }
    }

    /// A chooser that includes the assignments in flight.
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
        assert!(self.leading.is_some(), "Controller I1: only a leader sends requests");
        self.seq += 1;
        self.blocks.insert(key, Block { reason: Blocked::InFlight(self.seq), assigned });
        fx.push(ControllerEffect { id: RequestId::new(self.owner, self.seq), request });
    }
}

/// The condition that `/alive/NODE` is as the view shows it.
fn alive_unchanged(key: &str, alive: Option<(u64, u64)>) -> Compare {
    Compare::unchanged(key.to_owned(), alive.map(|(_, version)| version))
}

#[cfg(test)]
mod tests;
