//! The origin's end of remote sessions.
//!
//! **States**  open → closing (until the owner confirms, so that a client that reconnects finds its names free) → ended.
//!
//! **Invariants**
//! - I1  a client is paused while [`REQUEST_WINDOW_BYTES`] of its requests are uncredited; at [`UNCREDITED_BYTES_MAX`] its session
//!   closes.
//!
//! **Tests**  `relay/tests.rs`.

use super::effect::RelayEffect;
use super::link::Links;
use super::message::{self, REQUEST_WINDOW_BYTES, ToOrigin, ToOwner};
use super::references::{HeldEvents, ToClient};
use api::io::{ClientEffect, ConnId};
use api::remote::{RemoteEvent, RemoteId, SessionEnd};
use base::{Effects, NodeId};
use bytes::Bytes;
use context::tenant_memory::GRAIN_BYTES;
use std::collections::BTreeMap;

/// Leaves room for the requests that a protocol has produced before it sees the pause.
pub(super) const UNCREDITED_BYTES_MAX: u64 = 64 << 20;
/// Consumed bytes are reported in steps that are smaller than the smallest outbound window of a broker.
const CONSUMED_STEP_BYTES: u64 = GRAIN_BYTES / 4;

#[derive(Debug)]
struct Session {
    owner: NodeId,
    uncredited: u64,
    /// Not yet reported to the owner.
    consumed: u64,
    /// The reason, once this node has closed the session.
    closing: Option<&'static str>,
    held: HeldEvents,
}

impl Session {
    /// Returns the message's size. Closes the session if the message cannot be encoded.
    fn send(&mut self, id: RemoteId, message: &ToOwner, links: &mut Links, fx: &mut Effects<RelayEffect>) -> u64 {
        links.send_to_owner(self.owner, id, message, fx).unwrap_or_else(|error| {
            self.close(id, error.reason(), links, fx);
            0
        })
    }

    fn close(&mut self, id: RemoteId, reason: &'static str, links: &mut Links, fx: &mut Effects<RelayEffect>) {
        if self.closing.is_none() {
            self.closing = Some(reason);
            self.send(id, &ToOwner::Close, links, fx);
        }
    }

    fn pass_on(&mut self, id: RemoteId, output: ToClient, fx: &mut Effects<RelayEffect>) {
        if self.held.is_empty() { fx.push(client_effect(id, output)) } else { self.held.push(output, None) }
    }

    /// Pauses or resumes the client when the value crosses the window (I1).
    fn set_uncredited(&mut self, id: RemoteId, bytes: u64, fx: &mut Effects<RelayEffect>) {
        match (self.uncredited >= REQUEST_WINDOW_BYTES, bytes >= REQUEST_WINDOW_BYTES) {
            (false, true) => fx.push(RelayEffect::client(id, RemoteEvent::Paused)),
            (true, false) => fx.push(RelayEffect::client(id, RemoteEvent::Resumed)),
            _ => (),
        }
        self.uncredited = bytes;
    }
}

fn client_effect(id: RemoteId, output: ToClient) -> RelayEffect {
    match output {
        ToClient::Event(event) => RelayEffect::client(id, RemoteEvent::Event(event)),
        ToClient::Frames(bytes) => RelayEffect::Socket(ClientEffect::Send { conn: id.conn, bytes }),
    }
}

/// The sessions of this node's clients on other nodes.
#[derive(Debug, Default)]
pub(super) struct OriginSessions(BTreeMap<RemoteId, Session>);

impl OriginSessions {
    pub(super) fn open(
        &mut self,
        id: RemoteId,
        owner: NodeId,
        opening: &ToOwner,
        links: &mut Links,
        fx: &mut Effects<RelayEffect>,
    ) {
        let mut session = Session { owner, uncredited: 0, consumed: 0, closing: None, held: HeldEvents::default() };
        session.send(id, opening, links, fx);
        assert!(self.0.insert(id, session).is_none(), "a protocol never reuses the index of {id:?}");
    }

    pub(super) fn has(&self, id: RemoteId) -> bool {
        self.0.contains_key(&id)
    }

    fn open_session(&mut self, id: RemoteId) -> Option<&mut Session> {
        self.0.get_mut(&id).filter(|session| session.closing.is_none())
    }

    pub(super) fn send_request(
        &mut self,
        id: RemoteId,
        request: &ToOwner,
        links: &mut Links,
        fx: &mut Effects<RelayEffect>,
    ) {
        let Some(session) = self.open_session(id) else { return };
        if session.uncredited >= UNCREDITED_BYTES_MAX {
            return session.close(id, "the client sends faster than the topic's owner accepts", links, fx);
        }
        let bytes = session.send(id, request, links, fx);
        session.set_uncredited(id, session.uncredited + bytes, fx);
    }

    pub(super) fn record_consumed(
        &mut self,
        id: RemoteId,
        bytes: u64,
        links: &mut Links,
        fx: &mut Effects<RelayEffect>,
    ) {
        let Some(session) = self.open_session(id) else { return };
        session.consumed += bytes;
        if session.consumed >= CONSUMED_STEP_BYTES {
            let consumed = std::mem::take(&mut session.consumed);
            session.send(id, &ToOwner::Consumed(consumed), links, fx);
        }
    }

    pub(super) fn receive(&mut self, content: &[u8], links: &mut Links, fx: &mut Effects<RelayEffect>) {
        let Some((id, message)) = message::decode(content) else { return };
        let Some(session) = self.0.get_mut(&id) else { return };
        match message {
            Ok(ToOrigin::Closed(reason)) => {
                let reason = session.closing.map_or(reason, str::to_owned);
                self.0.remove(&id);
                fx.push(RelayEffect::client(id, RemoteEvent::Ended(SessionEnd::Other(reason))));
            }
            _ if session.closing.is_some() => (),
            Ok(ToOrigin::Referenced { output, reference }) => {
                session.held.push(output, Some(reference.id));
                fx.push(RelayEffect::Read(id, *reference));
            }
            Ok(ToOrigin::Body { reference, body }) => self.handle_body(id, reference, Some(body), links, fx),
            Ok(ToOrigin::Event(event)) => session.pass_on(id, ToClient::Event(event), fx),
            Ok(ToOrigin::Frames(bytes)) => session.pass_on(id, ToClient::Frames(bytes), fx),
            Ok(ToOrigin::Authenticated) => fx.push(RelayEffect::Socket(ClientEffect::Authenticated { conn: id.conn })),
            Ok(ToOrigin::Credit(bytes)) => session.set_uncredited(id, session.uncredited.saturating_sub(bytes), fx),
            Err(error) => session.close(id, error.reason(), links, fx),
        }
    }

    pub(super) fn handle_body(
        &mut self,
        id: RemoteId,
        reference: u64,
        body: Option<Bytes>,
        links: &mut Links,
        fx: &mut Effects<RelayEffect>,
    ) {
        let Some(session) = self.open_session(id) else { return };
        let Some(body) = body else {
            session.send(id, &ToOwner::GetBody(reference), links, fx);
            return;
        };
        for output in session.held.fill(reference, body) {
            fx.push(client_effect(id, output));
        }
    }

    pub(super) fn close(&mut self, id: RemoteId, links: &mut Links, fx: &mut Effects<RelayEffect>) {
        if let Some(session) = self.0.get_mut(&id) {
            session.close(id, "the session is no longer needed", links, fx);
        }
    }

    pub(super) fn close_all_of(&mut self, conn: ConnId, links: &mut Links, fx: &mut Effects<RelayEffect>) {
        for (&id, session) in self.0.range_mut(RemoteId { conn, index: 0 }..=RemoteId { conn, index: usize::MAX }) {
            session.close(id, "the client has disconnected", links, fx);
        }
    }

    pub(super) fn has_sessions_on(&self, owner: NodeId) -> bool {
        self.0.values().any(|session| session.owner == owner)
    }

    pub(super) fn end_all_on(&mut self, owner: NodeId, reason: &str, fx: &mut Effects<RelayEffect>) {
        for (id, _) in self.0.extract_if(.., |_, session| session.owner == owner) {
            let reason = format!("node {}, which serves a part of the topic, is lost: {reason}", owner.0);
            fx.push(RelayEffect::client(id, RemoteEvent::Ended(SessionEnd::Other(reason))));
        }
    }
}
