//! Two nodes' relays, connected by a transport that the test controls.

mod brokers;
mod messages;
mod references;
mod tunnels;

use super::link::{HEARTBEAT_INTERVAL, SILENCE_MAX, WINDOW_BYTES};
use super::message::{MESSAGE_BYTES_MAX, REQUEST_WINDOW_BYTES};
use super::origin::UNCREDITED_BYTES_MAX;
use super::owner::TURN_REQUESTS;
use super::{RELAY_VERSION, Reference, Relay, RelayEffect, RelayInput, RelayOutput, is_relayed};
use api::client::ConnInfo;
use api::event::{ClientEvent, OwnedDelivery};
use api::io::{ClientEffect, ClientInput, ConnId};
use api::publish::{MessagePublish, PublishKind};
use api::remote::{AuthenticatedClient, RemoteEvent, RemoteId, RemoteInput};
use api::request::{ClientRequest, PublishRequest};
use auth::{AuthMethod, Principal};
use base::{Effects, LedgerId, Mono, NodeId, Position};
use bytes::Bytes;
use std::collections::VecDeque;
use std::time::Duration;

const ORIGIN: NodeId = NodeId(0);
const OWNER: NodeId = NodeId(1);
const MIB: usize = 1 << 20;

fn client(role: &str) -> AuthenticatedClient {
    let info = ConnInfo {
        peer: "10.0.0.7:4000".to_owned(),
        tls_common_name: Some(role.to_owned()),
        tls: true,
        listener: None,
    };
    AuthenticatedClient {
        info,
        principal: Principal::new(role, AuthMethod::Tls),
        original: None,
        is_original_verified: false,
    }
}

fn remote(conn: u64) -> RemoteId {
    RemoteId { conn: ConnId(conn), index: 1 }
}

fn publish(sequence_id: u64, bytes: usize) -> ClientRequest {
    let kind = PublishKind::Message(MessagePublish::single(sequence_id, wire::stored::EntryFormat::Plain));
    ClientRequest::Publish(PublishRequest { producer_id: 0, body: vec![7; bytes].into(), kind })
}

fn entry(bytes: usize) -> ClientEvent {
    let position = Position::new(LedgerId(3), 4);
    let body = vec![7; bytes].into();
    let ack_set = vec![-1, 5];
    let origin = Some(base::RegionName::parse("west").unwrap());
    let delivery = OwnedDelivery { consumer_id: 1, position, partition: -1, redeliveries: 2, ack_set, origin, body };
    ClientEvent::Entry(Box::new(delivery))
}

struct Pair {
    now: Mono,
    /// By node id.
    relays: [Relay; 2],
    identity: Option<AuthenticatedClient>,
    /// Frames in flight, with their destination.
    frames: VecDeque<(NodeId, Bytes)>,
    /// What the owner's broker and the origin's clients have received.
    inputs: Vec<ClientInput>,
    events: Vec<(RemoteId, RemoteEvent)>,
    /// The owner's sessions that wait for a turn; `None` if they are served at once.
    ready: Option<Vec<ConnId>>,
    /// The bodies that the origin has to read.
    reads: Vec<Reference>,
    socket: Vec<ClientEffect>,
}

impl Pair {
    fn new() -> Self {
        let relays = [Relay::new(1), Relay::new(1)];
        let identity = Some(client("app"));
        let (frames, inputs, events, reads, socket) = Default::default();
        let mut pair = Self { now: Mono(0), relays, identity, frames, inputs, events, ready: None, reads, socket };
        pair.input(ORIGIN, RelayInput::PeerUp { node: OWNER, version: RELAY_VERSION });
        pair
    }

    fn on(&mut self, node: NodeId, act: impl FnOnce(&mut Relay, &mut Effects<RelayEffect>)) {
        let mut fx = Effects::new();
        act(&mut self.relays[node.0 as usize], &mut fx);
        for effect in fx.drain() {
            match effect {
                RelayEffect::Read(_, reference) => self.reads.push(reference),
                RelayEffect::Socket(effect) => self.socket.push(effect),
                RelayEffect::Broker(input) => self.inputs.push(input),
                RelayEffect::Output(RelayOutput::Client { id, event }) => self.events.push((id, event)),
                RelayEffect::Output(RelayOutput::Ready { conn }) => match &mut self.ready {
                    Some(ready) => ready.push(conn),
                    None => self.input(OWNER, RelayInput::Serve { conn }),
                },
                RelayEffect::Output(RelayOutput::Frame { to, chunks }) => {
                    self.frames.push_back((to, chunks.concat().into()));
                }
            }
        }
    }

    fn input(&mut self, node: NodeId, input: RelayInput) {
        let now = self.now;
        let identity = self.identity.clone();
        self.on(node, |relay, fx| relay.handle(now, input, |_| identity, fx));
    }

    fn send(&mut self, conn: u64, input: RemoteInput) {
        self.input(ORIGIN, RelayInput::Client { id: remote(conn), input });
    }

    fn request(&mut self, conn: u64, request: ClientRequest) {
        self.send(conn, RemoteInput::Request(request));
    }

    fn broker(&mut self, effect: ClientEffect) {
        let now = self.now;
        self.on(OWNER, |relay, fx| relay.handle_broker(now, effect, |_, _, at| Some((at, Default::default())), fx));
    }

    fn deliver(&mut self) {
        while let Some((to, bytes)) = self.frames.pop_front() {
            self.input(to, RelayInput::Frame { from: NodeId(1 - to.0), bytes });
        }
    }

    /// Opens a session, and returns its connection on the owner.
    fn open(&mut self, conn: u64) -> ConnId {
        self.send(conn, RemoteInput::Open(OWNER));
        self.deliver();
        match self.inputs.pop() {
            Some(ClientInput::RelayedClientOpened { conn, .. }) if is_relayed(conn) => conn,
            other => panic!("{other:?}"),
        }
    }

    /// Runs both nodes' timers, and leaves their frames in flight.
    fn advance(&mut self, time: Duration) {
        self.now = self.now + time;
        let now = self.now;
        for node in [ORIGIN, OWNER] {
            if self.relays[node.0 as usize].next_deadline().is_some_and(|at| at <= now) {
                self.on(node, |relay, fx| relay.on_deadline(now, fx));
            }
        }
    }

    /// The broker's inputs since the last call.
    fn take_inputs(&mut self) -> Vec<String> {
        let describe = |input| match input {
            ClientInput::Request {
                request: ClientRequest::Publish(PublishRequest { kind: PublishKind::Message(message), .. }),
                ..
            } => message.numbering.sequence_ids().first.to_string(),
            ClientInput::Written { bytes, .. } => format!("written {bytes}"),
            ClientInput::Closed { .. } => "closed".to_owned(),
            ClientInput::RelayedClientLost { .. } => "lost".to_owned(),
            other => panic!("{other:?}"),
        };
        self.inputs.drain(..).map(describe).collect()
    }

    fn take_events(&mut self) -> Vec<RemoteEvent> {
        self.events.drain(..).map(|(_, event)| event).collect()
    }

    #[track_caller]
    fn assert_ended(&mut self, text: &str) {
        let events = self.take_events();
        assert!(
            matches!(&events[..], [RemoteEvent::Ended(reason)] if reason.to_string().contains(text)),
            "Relay I2: {events:?}"
        );
    }
}

#[test]
fn requests_and_events_keep_their_order_and_the_close_comes_last() {
    let mut pair = Pair::new();
    let conn = pair.open(1);
    pair.broker(ClientEffect::Emit { conn, event: ClientEvent::Connected });
    pair.broker(ClientEffect::Emit { conn, event: entry(100) });
    pair.deliver();
    assert_eq!(pair.take_events(), [ClientEvent::Connected, entry(100)].map(RemoteEvent::Event));
    (0..3).for_each(|number| pair.request(1, publish(number, 10)));
    (0..2).for_each(|_| pair.send(1, RemoteInput::Consumed(10_000)));
    pair.on(ORIGIN, |relay, fx| relay.handle_closed(ConnId(1), fx));
    assert!(pair.events.is_empty(), "the owner has not confirmed the close");
    pair.deliver();
    assert_eq!(pair.take_inputs(), ["0", "1", "2", "written 20000", "closed"], "Relay I1");
    pair.assert_ended("disconnected");
    for _ in 0..2 {
        pair.advance(HEARTBEAT_INTERVAL);
        pair.deliver();
    }
    assert!(pair.relays.iter().all(|relay| relay.next_deadline().is_none()), "an unused link is dropped");
}

#[test]
fn a_paused_connection_pauses_its_client_and_no_other() {
    let mut pair = Pair::new();
    let conn = pair.open(1);
    pair.open(2);
    pair.broker(ClientEffect::PauseReads { conn });
    (0..2).for_each(|number| pair.request(1, publish(number, REQUEST_WINDOW_BYTES as usize / 2)));
    pair.request(2, publish(9, 10));
    pair.deliver();
    assert_eq!(pair.take_inputs(), ["9"], "OwnerSessions I1");
    assert_eq!(pair.take_events(), [RemoteEvent::Paused], "OriginSessions I1");
    pair.broker(ClientEffect::ResumeReads { conn });
    pair.deliver();
    assert_eq!(pair.take_inputs(), ["0", "1"]);
    assert_eq!(pair.take_events(), [RemoteEvent::Resumed]);
}

#[test]
fn requests_wait_for_their_turn_and_earn_no_credit_before() {
    let mut pair = Pair::new();
    let conn = pair.open(1);
    pair.ready = Some(Vec::new());
    (0..=TURN_REQUESTS as u64).for_each(|number| pair.request(1, publish(number, REQUEST_WINDOW_BYTES as usize / 32)));
    pair.send(1, RemoteInput::Consumed(20_000));
    pair.on(ORIGIN, |relay, fx| relay.handle_closed(ConnId(1), fx));
    pair.deliver();
    assert_eq!((pair.take_inputs().len(), pair.take_events()), (0, vec![RemoteEvent::Paused]));
    assert_eq!(pair.ready.replace(Vec::new()), Some(vec![conn]), "OwnerSessions I2");
    pair.input(OWNER, RelayInput::Serve { conn });
    assert_eq!(pair.take_inputs()[TURN_REQUESTS - 1..], ["31", "written 20000"]);
    assert_eq!(pair.ready.replace(Vec::new()), Some(vec![conn]));
    pair.input(OWNER, RelayInput::Serve { conn });
    assert_eq!((pair.take_inputs(), pair.ready), (vec!["32".to_owned(), "closed".to_owned()], Some(Vec::new())));
}

#[test]
fn a_client_that_ignores_the_pause_is_closed_after_its_accepted_requests() {
    let mut pair = Pair::new();
    let conn = pair.open(1);
    pair.broker(ClientEffect::PauseReads { conn });
    let accepted = UNCREDITED_BYTES_MAX / (8 << 20);
    (0..accepted + 2).for_each(|number| pair.request(1, publish(number, 8 * MIB)));
    pair.deliver();
    assert_eq!((pair.take_inputs().len(), pair.take_events()), (0, vec![RemoteEvent::Paused]));
    pair.broker(ClientEffect::ResumeReads { conn });
    pair.deliver();
    assert_eq!(pair.take_inputs().len() as u64, accepted + 1, "OriginSessions I1: and the close");
    pair.assert_ended("sends faster");
}

#[test]
fn a_link_limits_the_bytes_in_flight_and_its_sessions_take_turns() {
    let mut pair = Pair::new();
    let busy = pair.open(1);
    let quiet = pair.open(2);
    (0..20).for_each(|_| pair.broker(ClientEffect::Emit { conn: busy, event: entry(MIB) }));
    pair.broker(ClientEffect::Emit { conn: quiet, event: ClientEvent::Ping });
    let in_flight = pair.frames.len();
    assert_eq!(in_flight, WINDOW_BYTES as usize / MIB, "Links I1");
    pair.deliver();
    assert_eq!(pair.events.len(), 21, "Links I2: nothing was consumed");
    assert_eq!(pair.events[in_flight], (remote(2), RemoteEvent::Event(ClientEvent::Ping)));
}

#[test]
fn a_lost_or_corrupt_request_ends_the_session_on_both_nodes_and_a_new_one_works() {
    for is_corrupt in [false, true] {
        let mut pair = Pair::new();
        pair.open(1);
        (0..4).for_each(|number| pair.request(1, publish(number, 10)));
        let (to, bytes) = pair.frames.remove(1).unwrap();
        if is_corrupt {
            pair.frames.insert(1, (to, [&bytes[..bytes.len() - 1], &[8]].concat().into()));
        }
        pair.deliver();
        assert_eq!(pair.take_inputs(), ["0", "lost"], "Relay I1");
        pair.assert_ended("lost");
        pair.open(2);
        pair.request(2, publish(5, 10));
        pair.deliver();
        assert_eq!(pair.take_inputs(), ["5"]);
    }
}

#[test]
fn a_heartbeat_reveals_the_loss_of_the_last_event() {
    let mut pair = Pair::new();
    let conn = pair.open(1);
    pair.broker(ClientEffect::Emit { conn, event: entry(10) });
    pair.frames.clear();
    pair.advance(HEARTBEAT_INTERVAL);
    pair.deliver();
    pair.assert_ended("lost");
    assert_eq!(pair.take_inputs(), ["lost"]);
}

#[test]
fn a_connection_loss_that_only_one_node_sees_ends_the_session_on_both() {
    for (node, other) in [(ORIGIN, OWNER), (OWNER, ORIGIN)] {
        let mut pair = Pair::new();
        pair.open(1);
        pair.on(node, |relay, fx| relay.handle_peer_down(other, fx));
        assert_eq!(pair.inputs.len() + pair.events.len(), 1, "at once on that node");
        pair.advance(HEARTBEAT_INTERVAL);
        pair.deliver();
        pair.assert_ended("lost");
        assert_eq!(pair.take_inputs(), ["lost"], "Links I3");
    }
}

#[test]
fn an_idle_session_lasts_until_the_other_node_is_silent() {
    let mut pair = Pair::new();
    pair.open(1);
    for _ in 0..30 {
        pair.advance(HEARTBEAT_INTERVAL);
        pair.deliver();
    }
    assert!(pair.inputs.is_empty() && pair.events.is_empty());
    pair.advance(SILENCE_MAX);
    pair.assert_ended("does not respond");
    assert_eq!(pair.take_inputs(), ["lost"], "Links I3");
}

#[test]
fn a_restarted_origin_replaces_its_earlier_sessions() {
    let mut pair = Pair::new();
    let before = pair.open(1);
    pair.relays[0] = Relay::new(2);
    pair.input(ORIGIN, RelayInput::PeerUp { node: OWNER, version: RELAY_VERSION });
    assert_ne!(pair.open(1), before);
    assert!(matches!(pair.inputs[..], [ClientInput::RelayedClientLost { conn }] if conn == before));
}

#[test]
fn a_request_without_a_peer_form_ends_only_its_own_session() {
    let secret = ClientRequest::Authenticate(Box::default());
    for (request, reason) in [(secret, "not supported"), (publish(0, MESSAGE_BYTES_MAX), "too large")] {
        let mut pair = Pair::new();
        pair.open(1);
        pair.open(2);
        pair.request(1, request);
        pair.request(2, publish(9, 10));
        pair.deliver();
        assert_eq!(pair.take_inputs(), ["closed", "9"], "Relay I4");
        pair.assert_ended(reason);
    }
}

#[test]
fn nothing_is_sent_to_an_older_or_unreachable_node_or_for_an_unauthenticated_client() {
    let mut pair = Pair::new();
    pair.input(ORIGIN, RelayInput::PeerUp { node: OWNER, version: 0 });
    assert!(pair.relays[0].is_unsupported_by(OWNER) && !pair.relays[0].is_unsupported_by(NodeId(5)));
    pair.send(1, RemoteInput::Open(OWNER));
    pair.assert_ended("older version");
    pair.send(2, RemoteInput::Open(NodeId(5)));
    pair.assert_ended("not connected");
    pair.input(ORIGIN, RelayInput::PeerUp { node: OWNER, version: RELAY_VERSION });
    pair.identity = None;
    pair.send(3, RemoteInput::Open(OWNER));
    pair.assert_ended("not authenticated");
    pair.request(3, publish(0, 10));
    assert!(pair.frames.is_empty(), "Relay I3");
}
