//! Simulated connections between the nodes of a region, modelled on `peer`.
//!
//! Each node dials each other one and sends on that connection. Frames of one kind keep their order; during a partition they
//! wait, and they are lost when the connection closes. A connection closes after a second of silence on the dialler's clock, or
//! at once when a process exits; a dead process refuses connections. A partition is one-directional; one between two nodes that a
//! third one reaches is a bridge.
//!
//! **Invariants**
//! - I1  of the frames of a connection and kind a prefix arrives, in order and once.
//! - I2  a frame arrives only at the process that the connection was made to.

use super::nemesis::one_of;
use super::store::VOTERS_MAX;
use super::{Event, World};
use crate::host::ShardRef;
use crate::queue::{MS, SECOND, Time};
use base::NodeId;
use bytes::Bytes;
use node::{Input, RELAY_VERSION, RelayInput};
use std::collections::{BTreeMap, BTreeSet};
use wire::bookie::{BookieRequest, BookieResponse};
use wire::cluster::ClusterFrame;

/// How often a node pings the others.
const PING: Time = 200 * MS;
/// Silence after which a connection ends.
const SILENCE_MAX: Time = SECOND;

/// What nodes send to each other.
#[derive(Clone, Debug)]
pub(super) enum PeerFrame {
    Request(BookieRequest),
    Response(BookieResponse),
    Cluster(ClusterFrame),
    Relay(Bytes),
}

impl PeerFrame {
    fn kind(&self) -> usize {
        match self {
            Self::Request(_) => 0,
            Self::Response(_) => 1,
            Self::Cluster(_) => 2,
            Self::Relay(_) => 3,
        }
    }

    fn into_input(self, from: NodeId) -> Input {
        match self {
            Self::Request(request) => Input::PeerRequest { from, request },
            Self::Response(response) => Input::PeerResponse { from, response },
            Self::Cluster(frame) => Input::ClusterFrame { from, frame },
            Self::Relay(bytes) => Input::Relay(RelayInput::Frame { from, bytes }),
        }
    }
}

/// A frame, and the indexes of the shards that exchange it.
#[derive(Debug)]
pub(super) struct Envelope {
    from: usize,
    to: usize,
    frame: PeerFrame,
}

/// One node's connection to another.
#[derive(Debug, Default)]
struct Link {
    /// Number of the newest connection.
    conn: u64,
    alive: bool,
    /// The boot numbers of the two processes.
    boots: (u64, u64),
    /// The dialler was told last that it is up, or refused.
    up: bool,
    refused: bool,
    /// Since when nothing comes back.
    silent_since: Option<Time>,
    /// Until when frames of an ended connection still arrive.
    lingers_until: Time,
    try_at: Time,
    /// Kind → when its last frame arrives.
    free_at: [Time; 4],
    /// Frames that wait for the end of a cut, in the order of sending.
    held: BTreeMap<u64, Envelope>,
    sent: u64,
}

/// All links of all regions.
#[derive(Debug, Default)]
pub(super) struct Peers {
    links: BTreeMap<(usize, usize), Link>,
    /// Sender and receiver whose frames do not get through, and how many faults say so.
    cuts: BTreeMap<(usize, usize), u32>,
}

impl Peers {
    pub(super) fn is_cut(&self, from: usize, to: usize) -> bool {
        self.cuts.contains_key(&(from, to))
    }

    pub(super) fn has_cuts(&self) -> bool {
        !self.cuts.is_empty()
    }

    pub(super) fn cut(&mut self, pairs: &[(usize, usize)]) {
        pairs.iter().for_each(|pair| *self.cuts.entry(*pair).or_default() += 1);
    }

    pub(super) fn heal(&mut self, pairs: &[(usize, usize)]) {
        for pair in pairs {
            let left = self.cuts.remove(pair).unwrap_or(1) - 1;
            if left > 0 {
                self.cuts.insert(*pair, left);
            }
        }
    }
}

impl World {
    fn pairs(&self) -> Vec<(usize, usize)> {
        let all = 0..self.hosts.len();
        let same = |a: usize, b: usize| a != b && self.hosts[a].region == self.hosts[b].region;
        all.clone().flat_map(|a| all.clone().map(move |b| (a, b))).filter(|(a, b)| same(*a, *b)).collect()
    }

    fn peer_delay(&mut self) -> Time {
        1 + self.rng.peers.below(self.options.cluster.peer_delay.max(1))
    }

    /// Whether the frame is on its way.
    pub(super) fn send_to_peer(&mut self, by: ShardRef, to: NodeId, frame: PeerFrame) -> bool {
        let from = by.host;
        let frame = Envelope { from: by.shard, to: to.shard_index(), frame };
        let region = self.hosts[from].region;
        let Some(to) = self.hosts.iter().position(|host| host.region == region && host.node == to.node()) else {
            return false;
        };
        let at = self.now + self.peer_delay();
        let waits = self.peers.is_cut(from, to);
        let Some(link) = self.peers.links.get_mut(&(from, to)).filter(|link| link.alive && link.up) else {
            return false;
        };
        link.sent += 1;
        if waits || !link.held.is_empty() {
            link.held.insert(link.sent, frame);
            return true;
        }
        let free = &mut link.free_at[frame.frame.kind()];
        *free = at.max(*free); // I1
        let event = Event::PeerFrame { from, to, conn: link.conn, number: link.sent, frame: Box::new(frame) };
        self.queue.schedule(*free, event);
        true
    }

    pub(super) fn on_peer_frame(&mut self, from: usize, to: usize, conn: u64, number: u64, frame: Envelope) {
        let cut = self.peers.is_cut(from, to);
        let Some(link) = self.peers.links.get_mut(&(from, to)).filter(|link| link.conn == conn) else { return };
        let boot = link.boots.1;
        if link.alive && (cut || !link.held.is_empty()) {
            link.held.insert(number, frame);
        } else if link.alive || (!cut && self.now <= link.lingers_until) {
            let sender = self.hosts[from].node.shard(frame.from);
            self.feed(ShardRef { host: to, boot, shard: frame.to }, frame.frame.into_input(sender)); // I2
        }
    }

    pub(super) fn on_peer_tick(&mut self) {
        for (from, to) in self.pairs() {
            self.check_link(from, to);
        }
        self.queue.schedule(self.now + PING, Event::PeerTick);
    }

    fn check_link(&mut self, from: usize, to: usize) {
        let boot = self.hosts[from].boot;
        let to_boot = self.hosts[to].boot;
        let from_runs = self.hosts[from].process.is_some();
        let to_runs = self.hosts[to].process.is_some();
        let cut = self.peers.is_cut(from, to) || self.peers.is_cut(to, from);
        let from_wakes = self.hosts[from].is_awake();
        let to_wakes = self.hosts[to].is_awake();
        let link = self.peers.links.entry((from, to)).or_default();
        if !from_runs || link.boots.0 != boot {
            // The dialler died: what it sent last may arrive.
            let was_alive = link.alive;
            *link = Link { conn: link.conn, boots: (boot, 0), lingers_until: link.lingers_until, ..Link::default() };
            if was_alive {
                link.lingers_until = self.now;
            }
        }
        if !from_wakes {
            return;
        }
        if !link.alive {
            return self.dial_peer(from, to);
        }
        let dead = !to_runs || link.boots.1 != to_boot;
        let silent = cut || !to_wakes;
        if dead && !cut {
            return self.end_link(from, to);
        }
        if silent || dead {
            let since = *link.silent_since.get_or_insert(self.now);
            if self.hosts[from].waited(since, self.now) >= SILENCE_MAX {
                self.end_link(from, to);
            }
            return;
        }
        link.silent_since = None;
        self.release_held(from, to);
        // Only a leader acts on pings, and delivering all of them would dominate a run of fifty nodes.
        if self.hosts[from].node.0 <= VOTERS_MAX || self.is_voter(from) {
            self.feed(self.hosts[from].shard(0), Input::PeerActivity { node: self.hosts[to].node });
        }
    }

    /// The partition has healed.
    fn release_held(&mut self, from: usize, to: usize) {
        let at = self.now + self.peer_delay();
        let Some(link) = self.peers.links.get_mut(&(from, to)) else { return };
        for (number, frame) in std::mem::take(&mut link.held) {
            let free = &mut link.free_at[frame.frame.kind()];
            *free = at.max(*free);
            let event = Event::PeerFrame { from, to, conn: link.conn, number, frame: Box::new(frame) };
            self.queue.schedule(*free, event);
        }
    }

    /// The dialler notices that the connection is gone.
    fn end_link(&mut self, from: usize, to: usize) {
        let lingers = self.rng.peers.below(50 * MS);
        let pause = self.rng.peers.range(100 * MS, SECOND);
        let node = self.hosts[to].node;
        let Some(link) = self.peers.links.get_mut(&(from, to)) else { return };
        link.alive = false;
        link.held.clear();
        link.lingers_until = self.now + lingers;
        link.try_at = self.now + pause;
        if std::mem::take(&mut link.up) {
            self.feed_all(from, || Input::PeerDown { node, refused: false });
        }
    }

    /// Resets the dialler's connection; false if there is none, or the dialler is not running.
    pub(super) fn reset_link(&mut self, from: usize, to: usize) -> bool {
        let boot = self.hosts[from].boot;
        let node = self.hosts[to].node;
        let hears = self.hosts[from].is_awake();
        let link = self.peers.links.get_mut(&(from, to)).filter(|link| hears && link.alive && link.boots.0 == boot);
        let Some(link) = link else { return false };
        link.alive = false;
        link.up = false;
        link.refused = true;
        link.lingers_until = self.now + self.rng.peers.below(50 * MS);
        link.try_at = self.now;
        link.held.clear();
        self.feed_all(from, || Input::PeerDown { node, refused: true });
        true
    }

    fn dial_peer(&mut self, from: usize, to: usize) {
        let cut = self.peers.is_cut(from, to) || self.peers.is_cut(to, from);
        let to_host = &self.hosts[to];
        let node = to_host.node;
        let to_boot = to_host.boot;
        let boot = self.hosts[from].boot;
        let is_down = to_host.process.is_none() && !to_host.booting;
        let wakes = to_host.is_awake();
        let incarnation = to_host.process.as_ref().map_or(0, |process| process.incarnation);
        let pause = self.rng.peers.range(100 * MS, SECOND);
        let Some(link) = self.peers.links.get_mut(&(from, to)).filter(|link| link.try_at <= self.now) else { return };
        link.try_at = self.now + pause;
        if cut {
            return;
        }
        if is_down {
            if !std::mem::replace(&mut link.refused, true) {
                self.feed_all(from, || Input::PeerDown { node, refused: true });
            }
        } else if wakes {
            link.conn += 1;
            link.alive = true;
            link.up = true;
            link.refused = false;
            link.silent_since = None;
            link.boots = (boot, to_boot);
            link.free_at = [self.now; 4];
            self.feed_all(from, || Input::Relay(RelayInput::PeerUp { node, version: RELAY_VERSION }));
            self.feed_all(from, || Input::PeerUp { node, incarnation });
        }
    }

    /// Draws a partition: one isolated node, one direction, or two nodes of three.
    pub(super) fn draw_cut(&mut self) -> Vec<(usize, usize)> {
        let region = one_of(self.options.regions, &mut self.rng.nemesis);
        let mut hosts = self.hosts_of(region);
        let alone = usize::try_from(self.rng.nemesis.below(hosts.len() as u64)).unwrap_or(0);
        let alone = hosts.swap_remove(alone);
        let to_it: BTreeSet<(usize, usize)> = hosts.iter().map(|other| (*other, alone)).collect();
        let from_it: BTreeSet<(usize, usize)> = hosts.iter().map(|other| (alone, *other)).collect();
        match self.rng.nemesis.below(5) {
            0 => to_it.into_iter().collect(),
            1 => from_it.into_iter().collect(),
            2 => vec![(hosts[0], alone), (alone, hosts[0])],
            3 => vec![(hosts[0], alone)],
            _ => to_it.union(&from_it).copied().collect(),
        }
    }
}
