//! The owner's end of remote sessions: each is one connection of this node's broker.
//!
//! **Invariants**
//! - I1  while the broker pauses a connection, its requests and its close wait in order and earn no credit, as in a socket that is
//!   not read.
//! - I2  a session's work reaches the broker only in [`OwnerSessions::serve`], so that the node thread schedules it like a local
//!   client's. At most one [`RelayOutput::Ready`] of a session is outstanding.
//!
//! **Tests**  `relay/tests.rs`.

use super::effect::{RelayEffect, RelayOutput};
use super::link::Links;
use super::message::{self, REQUEST_WINDOW_BYTES, ToOrigin, ToOwner, is_tunnel};
use super::references::{RetainedBodies, ToClient};
use api::client::{CLIENT_ZONE, ConnInfo, ConsumerKey};
use api::io::{ClientEffect, ClientInput, ConnId};
use api::remote::RemoteId;
use api::request::ClientRequest;
use base::{Effects, Mono, NodeId, Position};
use broker::EntrySource;
use std::collections::{BTreeMap, VecDeque};

/// Connection ids from here on are remote sessions; listeners count up from 1.
const FIRST_CONN: u64 = 1 << 63;
/// Requests that a session passes to the broker before another tenant may run.
pub(super) const TURN_REQUESTS: usize = 32;

/// Whether a connection of the broker is a client of another node.
pub(crate) fn is_relayed(conn: ConnId) -> bool {
    conn.0 >= FIRST_CONN
}

#[derive(Debug)]
struct Session {
    origin: NodeId,
    id: RemoteId,
    is_paused: bool,
    /// Requests that the broker has not taken yet, with their encoded sizes.
    held: VecDeque<(ClientInput, u64)>,
    /// The origin has closed the session, after the requests in `held`.
    is_closing: bool,
    /// Credit that the origin has not been sent yet.
    credit: u64,
    /// Bytes that the client has consumed, and that the broker has not been told of yet.
    consumed: u64,
    is_scheduled: bool,
    bodies: RetainedBodies,
}

impl Session {
    /// Asks for a turn, if there is work that the broker may take (I1, I2).
    fn schedule(&mut self, conn: ConnId, fx: &mut Effects<RelayEffect>) {
        let has_requests = !self.is_paused && (self.is_closing || !self.held.is_empty());
        if (has_requests || self.consumed > 0) && !self.is_scheduled {
            self.is_scheduled = true;
            fx.push(RelayEffect::Output(RelayOutput::Ready { conn }));
        }
    }
}

/// The sessions of other nodes' clients on this node.
#[derive(Debug, Default)]
pub(super) struct OwnerSessions {
    by_conn: BTreeMap<ConnId, Session>,
    conns: BTreeMap<(NodeId, RemoteId), ConnId>,
    opened: u64,
}

impl OwnerSessions {
    pub(super) fn receive(
        &mut self,
        now: Mono,
        origin: NodeId,
        content: &[u8],
        links: &mut Links,
        fx: &mut Effects<RelayEffect>,
    ) {
        let Some((id, message)) = message::decode(content) else { return };
        let Some(&conn) = self.conns.get(&(origin, id)) else {
            let reason = match message {
                Ok(ToOwner::Open(client)) => {
                    let conn = self.insert(origin, id);
                    return fx.push(RelayEffect::Broker(ClientInput::RelayedClientOpened { conn, client }));
                }
                Ok(ToOwner::OpenTunnel { info, listener }) => {
                    let conn = self.insert(origin, id);
                    let info = ConnInfo { listener: listener.map(Into::into), ..info };
                    return fx.push(RelayEffect::Broker(ClientInput::Opened { conn, info }));
                }
                Ok(
                    ToOwner::Request(_)
                    | ToOwner::Frame(_)
                    | ToOwner::Buffered(_)
                    | ToOwner::Consumed(_)
                    | ToOwner::GetBody(_),
                ) => return,
                Ok(ToOwner::Close) => "the session is closed",
                Err(error) => error.reason(),
            };
            // Cannot fail: the reason is short.
            let _ = links.send_to_origin(origin, id, &ToOrigin::Closed(reason.to_owned()), fx);
            return;
        };
        let Some(session) = self.by_conn.get_mut(&conn) else { return };
        match message {
            Ok(ToOwner::Request(request)) => {
                if let ClientRequest::Subscribe(subscribe) = &request {
                    session.bodies.is_enabled |= subscribe.metadata.contains_key(CLIENT_ZONE);
                }
                session.held.push_back((ClientInput::Request { conn, request }, content.len() as u64));
            }
            Ok(ToOwner::Frame(frame)) => {
                session.bodies.is_enabled = true;
                session.held.push_back((ClientInput::Frames { conn, frames: vec![frame] }, content.len() as u64));
            }
            Ok(ToOwner::Buffered(bytes)) => {
                session.held.push_back((ClientInput::Buffered { conn, bytes }, content.len() as u64));
            }
            Ok(ToOwner::Close) => session.is_closing = true,
            Ok(ToOwner::Consumed(bytes)) => {
                session.bodies.record_consumed(bytes);
                session.consumed = session.consumed.saturating_add(bytes);
            }
            Ok(ToOwner::GetBody(reference)) => {
                return match session.bodies.fall_back(now, reference) {
                    Some(body) => self.send(conn, &ToOrigin::Body { reference, body }, links, fx),
                    None => self.close(conn, "a message was requested after it was consumed", links, fx),
                };
            }
            Ok(ToOwner::Open(_) | ToOwner::OpenTunnel { .. }) => {
                return self.close(conn, "the session was opened twice", links, fx);
            }
            Err(error) => return self.close(conn, error.reason(), links, fx),
        }
        session.schedule(conn, fx);
    }

    fn insert(&mut self, origin: NodeId, id: RemoteId) -> ConnId {
        let conn = ConnId(FIRST_CONN + self.opened);
        self.opened += 1;
        self.conns.insert((origin, id), conn);
        let (is_paused, is_closing, is_scheduled, held, bodies) = Default::default();
        self.by_conn.insert(
            conn,
            Session { origin, id, is_paused, held, is_closing, credit: 0, consumed: 0, is_scheduled, bodies },
        );
        conn
    }

    /// Takes one turn of a session: passes its work to the broker, but no request while that has paused the connection (I1).
    pub(super) fn serve(&mut self, conn: ConnId, links: &mut Links, fx: &mut Effects<RelayEffect>) {
        let Some(session) = self.by_conn.get_mut(&conn) else { return };
        session.is_scheduled = false;
        let count = if session.is_paused { 0 } else { session.held.len().min(TURN_REQUESTS) };
        let mut batch = Vec::new();
        for (input, bytes) in session.held.drain(..count) {
            session.credit += bytes;
            match input {
                ClientInput::Frames { frames, .. } => batch.extend(frames),
                request => fx.push(RelayEffect::Broker(request)),
            }
        }
        if !batch.is_empty() {
            fx.push(RelayEffect::Broker(ClientInput::Frames { conn, frames: batch }));
        }
        if session.consumed > 0 {
            fx.push(RelayEffect::Broker(ClientInput::Written { conn, bytes: std::mem::take(&mut session.consumed) }));
        }
        if session.is_closing && session.held.is_empty() && !session.is_paused {
            return self.close(conn, "the client has disconnected", links, fx);
        }
        session.schedule(conn, fx);
        if session.credit >= REQUEST_WINDOW_BYTES / 4 {
            let credit = ToOrigin::Credit(std::mem::take(&mut session.credit));
            self.send(conn, &credit, links, fx);
        }
    }

    pub(super) fn handle_broker(
        &mut self,
        now: Mono,
        effect: ClientEffect,
        locate: impl FnOnce(NodeId, ConsumerKey, Position) -> Option<(Position, EntrySource)>,
        links: &mut Links,
        fx: &mut Effects<RelayEffect>,
    ) {
        let (conn, mut output) = match effect {
            ClientEffect::Emit { conn, event } => (conn, ToClient::Event(event)),
            ClientEffect::Send { conn, bytes } => (conn, ToClient::Frames(bytes)),
            ClientEffect::Close { conn, reason } => return self.close(conn, &reason, links, fx),
            ClientEffect::PauseReads { conn } | ClientEffect::ResumeReads { conn } => {
                let Some(session) = self.by_conn.get_mut(&conn) else { return };
                session.is_paused = matches!(effect, ClientEffect::PauseReads { .. });
                return session.schedule(conn, fx);
            }
            ClientEffect::Authenticated { conn } if self.by_conn.get(&conn).is_some_and(|own| is_tunnel(own.id)) => {
                return self.send(conn, &ToOrigin::Authenticated, links, fx);
            }
            ClientEffect::Authenticated { .. } | ClientEffect::StartHost { .. } | ClientEffect::ForgetHost { .. } => {
                return;
            }
        };
        let Some(Session { origin, bodies, .. }) = self.by_conn.get_mut(&conn) else { return };
        let locate = |consumer_id, position| locate(*origin, ConsumerKey { conn, consumer_id }, position);
        let reference = bodies.take_body(now, &mut output, locate);
        let message = match (output, reference) {
            (output, Some(reference)) => ToOrigin::Referenced { output, reference: Box::new(reference) },
            (ToClient::Event(event), None) => ToOrigin::Event(event),
            (ToClient::Frames(bytes), None) => ToOrigin::Frames(bytes),
        };
        self.send(conn, &message, links, fx);
    }

    fn send(&mut self, conn: ConnId, message: &ToOrigin, links: &mut Links, fx: &mut Effects<RelayEffect>) {
        let Some(session) = self.by_conn.get(&conn) else { return };
        if let Err(error) = links.send_to_origin(session.origin, session.id, message, fx) {
            self.close(conn, error.reason(), links, fx);
        }
    }

    fn close(&mut self, conn: ConnId, reason: &str, links: &mut Links, fx: &mut Effects<RelayEffect>) {
        self.send(conn, &ToOrigin::Closed(reason.to_owned()), links, fx);
        if let Some(session) = self.by_conn.remove(&conn) {
            self.conns.remove(&(session.origin, session.id));
            fx.push(RelayEffect::Broker(ClientInput::Closed { conn }));
        }
    }

    pub(super) fn end_all_from(&mut self, origin: NodeId, fx: &mut Effects<RelayEffect>) {
        for (_, conn) in self.conns.extract_if(.., |(node, _), _| *node == origin) {
            let has_closed = self.by_conn.remove(&conn).is_some_and(|session| session.is_closing);
            let input = if has_closed { ClientInput::Closed { conn } } else { ClientInput::RelayedClientLost { conn } };
            fx.push(RelayEffect::Broker(input));
        }
    }
}
