//! Remote sessions (`api::remote`): client requests and events between the node that a client is connected to (the *origin*) and
//! the node that owns its topic (the *owner*), over the peer transport.
//!
//! The owner's broker sees an ordinary client whose principal the origin has authenticated. Events count against that broker's
//! outbound window until the client has consumed them, and requests are limited by credit. All sessions from one origin to one
//! owner share a `link`. Between zones, `references` take the place of message bodies.
//!
//! A *tunnel* is a session that carries the frames of a Pulsar connection, including its handshake.
//!
//! **Invariants**
//! - I1  a session's requests and events arrive in order and without gaps. After any loss the session ends on both nodes.
//! - I2  every session that a protocol opens gets exactly one `RemoteEvent::Ended`, as its last event.
//! - I3  no frame is sent to a node that has neither announced [`RELAY_VERSION`] nor sent one itself: an older node would close the
//!   connection.
//! - I4  credentials never leave the origin, except in a tunnel, whose client has addressed them to the owner.
//!
//! **Out of scope**  Finding the owner and reconnecting (the protocol), permissions and quotas (the owner's broker).
//!
//! **Tests**  `relay/tests.rs`.

mod codec;
mod effect;
mod error_code;
mod link;
mod message;
mod origin;
mod owner;
mod publish;
mod references;
#[cfg(test)]
mod tests;

pub(crate) use effect::RelayEffect;
pub use effect::RelayOutput;
pub(crate) use message::{is_tunnel, tunnel_of};
pub(crate) use owner::is_relayed;
pub(crate) use references::Reference;

use api::client::{ConnInfo, ConsumerKey};
use api::io::{ClientEffect, ConnId};
use api::remote::{AuthenticatedClient, RemoteEvent, RemoteId, RemoteInput, SessionEnd};
use base::{Effects, Mono, NodeId, Position};
use broker::EntrySource;
use bytes::Bytes;
use link::{Frame, LinkKey, Links, Role};
use message::ToOwner;
use origin::OriginSessions;
use owner::OwnerSessions;
use std::collections::{BTreeMap, BTreeSet};
use wire::frame::RawFrame;

/// The version of the relay protocol, which nodes announce when they connect. Nodes without it announce 0.
pub const RELAY_VERSION: u32 = 2;
/// The first version with references, and with the requests and events of a Kafka fetch.
const ZONE_READS_VERSION: u32 = 2;

/// The version that a node announces. Without zone reads it is an older one, so that other nodes send it no zone's clients and no
/// references.
pub fn relay_version(has_zone_reads: bool) -> u32 {
    if has_zone_reads { RELAY_VERSION } else { ZONE_READS_VERSION - 1 }
}

/// An input of the relay.
#[derive(Debug)]
pub enum RelayInput {
    Client {
        id: RemoteId,
        input: RemoteInput,
    },
    Frame {
        from: NodeId,
        bytes: Bytes,
    },
    /// The turn of a session that was [`RelayOutput::Ready`].
    Serve {
        conn: ConnId,
    },
    /// A connection to a node with this [`RELAY_VERSION`] was established.
    PeerUp {
        node: NodeId,
        version: u32,
    },
}

/// Both ends of this node's remote sessions.
#[derive(Debug)]
pub(crate) struct Relay {
    /// The versions of the connected nodes.
    versions: BTreeMap<NodeId, u32>,
    links: Links,
    origin: OriginSessions,
    owner: OwnerSessions,
}

impl Relay {
    pub(crate) fn new(incarnation: u64) -> Self {
        let origin = OriginSessions::default();
        let owner = OwnerSessions::default();
        Self { versions: BTreeMap::new(), links: Links::new(incarnation), origin, owner }
    }

    /// Allows sessions on the other shards of this process.
    pub(crate) fn with_own_node(mut self, me: NodeId) -> Self {
        self.versions.insert(me.node(), RELAY_VERSION);
        self
    }

    /// Whether a node is known to run a version without remote sessions.
    pub(crate) fn is_unsupported_by(&self, node: NodeId) -> bool {
        self.versions.get(&node.node()) == Some(&0)
    }

    /// Whether a node is connected, and can serve this node's topics in its zone.
    pub(crate) fn has_zone_reads(&self, node: NodeId) -> bool {
        self.versions.get(&node.node()) >= Some(&ZONE_READS_VERSION)
    }

    /// The connected nodes, or none while one of them lacks zone reads: a client's service URL may lead to that one.
    pub(crate) fn zone_peers(&self) -> BTreeSet<NodeId> {
        let nodes = self.versions.keys().map(|node| self.has_zone_reads(*node).then_some(*node));
        nodes.collect::<Option<_>>().unwrap_or_default()
    }

    pub(crate) fn open_tunnel(
        &mut self,
        now: Mono,
        conn: ConnId,
        owner: NodeId,
        mut info: ConnInfo,
        fx: &mut Effects<RelayEffect>,
    ) {
        // A node that has remote sessions but no tunnels closes the session.
        if self.versions.get(&owner.node()).is_none_or(|version| *version == 0) {
            return fx.push(RelayEffect::client(tunnel_of(conn), RemoteEvent::Ended(SessionEnd::NotConnected(owner)))); // I2, I3
        }
        let listener = info.listener.take().as_deref().map(str::to_owned);
        self.links.connect(now, owner);
        self.origin.open(tunnel_of(conn), owner, &ToOwner::OpenTunnel { info, listener }, &mut self.links, fx);
    }

    pub(crate) fn has_tunnel(&self, conn: ConnId) -> bool {
        self.origin.has(tunnel_of(conn))
    }

    pub(crate) fn send_frames(&mut self, conn: ConnId, frames: Vec<RawFrame>, fx: &mut Effects<RelayEffect>) {
        for frame in frames {
            self.origin.send_request(tunnel_of(conn), &ToOwner::Frame(frame), &mut self.links, fx);
        }
    }

    pub(crate) fn report_buffered(&mut self, conn: ConnId, bytes: usize, fx: &mut Effects<RelayEffect>) {
        self.origin.send_request(tunnel_of(conn), &ToOwner::Buffered(bytes), &mut self.links, fx);
    }

    /// `identify` returns the identity of a local connection.
    pub(crate) fn handle(
        &mut self,
        now: Mono,
        input: RelayInput,
        identify: impl FnOnce(ConnId) -> Option<AuthenticatedClient>,
        fx: &mut Effects<RelayEffect>,
    ) {
        match input {
            RelayInput::Client { id, input: RemoteInput::Open(node) } => {
                self.open(now, id, node, identify(id.conn), fx)
            }
            RelayInput::Client { id, input: RemoteInput::Request(request) } => {
                self.origin.send_request(id, &ToOwner::Request(request), &mut self.links, fx);
            }
            RelayInput::Client { id, input: RemoteInput::Consumed(bytes) } => {
                self.origin.record_consumed(id, bytes, &mut self.links, fx);
            }
            RelayInput::Client { id, input: RemoteInput::Close } => self.origin.close(id, &mut self.links, fx),
            RelayInput::Frame { from, bytes } => self.handle_frame(now, from, &bytes, fx),
            RelayInput::Serve { conn } => self.owner.serve(conn, &mut self.links, fx),
            RelayInput::PeerUp { node, version } => {
                self.handle_peer_down(node, fx);
                self.versions.insert(node, version);
            }
        }
    }

    fn open(
        &mut self,
        now: Mono,
        id: RemoteId,
        node: NodeId,
        client: Option<AuthenticatedClient>,
        fx: &mut Effects<RelayEffect>,
    ) {
        let reason = match (client, self.versions.get(&node.node())) {
            (None, _) => SessionEnd::Other("the client is not authenticated".to_owned()),
            (_, None) => SessionEnd::NotConnected(node),
            (_, Some(0)) => {
                SessionEnd::Other(format!("node {} runs an older version without remote sessions", node.0)) // I3
            }
            (Some(client), Some(_)) => {
                self.links.connect(now, node);
                return self.origin.open(id, node, &ToOwner::Open(Box::new(client)), &mut self.links, fx);
            }
        };
        fx.push(RelayEffect::client(id, RemoteEvent::Ended(reason))); // I2
    }

    fn handle_frame(&mut self, now: Mono, from: NodeId, bytes: &[u8], fx: &mut Effects<RelayEffect>) {
        // A corrupt frame counts as lost, which the next frame reveals.
        let Ok(frame) = Frame::decode(bytes) else { return };
        let key = (from, frame.receiver());
        let received = self.links.receive(now, from, &frame, fx);
        if let Some(reason) = received.ended {
            self.end_sessions(key, reason, fx);
        }
        if received.has_message {
            match frame.receiver() {
                Role::Origin => self.origin.receive(frame.content, &mut self.links, fx),
                Role::Owner => self.owner.receive(now, from, frame.content, &mut self.links, fx),
            }
        }
    }

    /// Handles the broker's effect on a connection that [`is_relayed`]. `locate` returns the source of a delivered entry, if the
    /// given origin is to read it itself.
    pub(crate) fn handle_broker(
        &mut self,
        now: Mono,
        effect: ClientEffect,
        locate: impl FnOnce(NodeId, ConsumerKey, Position) -> Option<(Position, EntrySource)>,
        fx: &mut Effects<RelayEffect>,
    ) {
        let locate = |origin: NodeId, consumer, position| {
            self.versions.get(&origin.node()).filter(|version| **version >= ZONE_READS_VERSION)?;
            locate(origin, consumer, position)
        };
        self.owner.handle_broker(now, effect, locate, &mut self.links, fx);
    }

    /// Takes the result of a [`RelayEffect::Read`]. Without a body, the owner has to send it.
    pub(crate) fn handle_body(
        &mut self,
        id: RemoteId,
        reference: u64,
        body: Option<Bytes>,
        fx: &mut Effects<RelayEffect>,
    ) {
        self.origin.handle_body(id, reference, body, &mut self.links, fx);
    }

    /// Closes the remote sessions of a local connection.
    pub(crate) fn handle_closed(&mut self, conn: ConnId, fx: &mut Effects<RelayEffect>) {
        self.origin.close_all_of(conn, &mut self.links, fx);
    }

    pub(crate) fn handle_peer_down(&mut self, node: NodeId, fx: &mut Effects<RelayEffect>) {
        self.versions.remove(&node);
        for key in self.links.remove_node(node) {
            self.end_sessions(key, "the connection was lost", fx);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.links.next_deadline()
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, fx: &mut Effects<RelayEffect>) {
        let origin = &self.origin;
        let is_unused = |(node, role)| role == Role::Origin && !origin.has_sessions_on(node);
        for key in self.links.on_deadline(now, is_unused, fx) {
            self.end_sessions(key, "it does not respond", fx);
        }
    }

    /// Ends the sessions of a link that has failed (I1).
    fn end_sessions(&mut self, (node, role): LinkKey, reason: &str, fx: &mut Effects<RelayEffect>) {
        match role {
            Role::Origin => self.origin.end_all_on(node, reason, fx),
            Role::Owner => self.owner.end_all_from(node, fx),
        }
    }
}
