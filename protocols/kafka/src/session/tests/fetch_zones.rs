//! Fetches with a rack at node 1 in zone `a`. Node 2 is in zone `b`.

use super::share::delivery_after;
use super::*;
use crate::LOCAL;
use api::admin_command::MessageIdView;
use api::event::{LookupResult, RelayTarget};
use api::nodes::{NodeAddresses, NodeList};
use api::offsets::{LogBounds, OffsetQuery, Offsets, OffsetsResponse};
use api::remote::RemoteInput;
use base::{LedgerId, NodeId, Position, RegionId};

/// The error code, the read replica, and the offset of the first batch.
type Outcome = (i16, i32, Option<u64>);
const SERVED: Outcome = (0, -1, Some(0));
const REDIRECTED: Outcome = (0, 2, None);

/// A partition with one record.
struct Fixture {
    session: Session,
    now: Mono,
    owner: NodeId,
    has_zone_reads: bool,
    /// Above 1, the offsets after the record follow an open transaction, and are not delivered.
    durable_end: u64,
    remotes: Vec<usize>,
}

impl Fixture {
    fn owned_by(owner: u64) -> Self {
        Self {
            session: active(),
            now: NOW,
            owner: NodeId(owner),
            has_zone_reads: true,
            durable_end: 1,
            remotes: Vec::new(),
        }
    }

    /// Version 11, without a session.
    fn fetch(&mut self, rack: u8, offset: i64) -> Option<Outcome> {
        let mut body = Vec::new();
        [-1, 500, 1, 1 << 20].into_iter().for_each(|field| body.put_i32(field));
        body.put_slice(b"\0\0\0\0\0\xff\xff\xff\xff\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\xff\xff\xff\xff");
        [offset, -1].into_iter().for_each(|field| body.put_i64(field));
        body.put_slice(&[0, 1, 0, 0, 0, 0, 0, 0, 0, 1, rack]);
        let frame = frame(ApiKey::Fetch, 11, &body);
        self.session.input().0.put_u32(frame.len().try_into().unwrap());
        self.session.input().0.put_slice(&frame);
        self.run()
    }

    fn run(&mut self) -> Option<Outcome> {
        let mut written = Vec::<u8>::new();
        loop {
            let (effects, has_more) = self.session.advance(self.now, true);
            if effects.is_empty() && !has_more {
                let code = written.get(33..)?.get_i16();
                return Some((code, (&written[63..]).get_i32(), (&written[71..]).try_get_u64().ok()));
            }
            for effect in effects {
                match effect {
                    Effect::Write(bytes) => written.extend(bytes),
                    Effect::Request(request) => self.respond(LOCAL, request),
                    Effect::Remote(session, RemoteInput::Request(request)) => self.respond(session, request),
                    Effect::Remote(session, RemoteInput::Open(_)) => self.remotes.push(session),
                    Effect::Remote(session, RemoteInput::Close) => self.remotes.retain(|own| *own != session),
                    _ => (),
                }
            }
        }
    }

    fn respond(&mut self, session: usize, request: ClientRequest) {
        let is_local = self.owner == NodeId(1);
        let event = match request {
            ClientRequest::GetPartitions { request_id, .. } => {
                ClientEvent::Partitions { is_kafka: false, request_id, outcome: Ok(1) }
            }
            ClientRequest::ListNodes { request_id, .. } => ClientEvent::Nodes(Box::new(self.nodes(request_id))),
            ClientRequest::Lookup { request_id, .. } => {
                let (keep_address, region, urls, http_url, https_url) = Default::default();
                let relay_to = RelayTarget::new(self.owner).filter(|_| !is_local);
                let outcome = Ok(LookupResult { is_local, keep_address, region, urls, http_url, https_url, relay_to });
                ClientEvent::Lookup { request_id, outcome }
            }
            ClientRequest::Offsets(call) if session == LOCAL && !is_local => {
                ClientEvent::Rejected { request_id: call.request_id, code: ErrorCode::NotReady, text: String::new() }
            }
            ClientRequest::Offsets(call) => {
                let start_after = matches!(call.query, OffsetQuery::Offset(0 | 1)).then_some(Position::EARLIEST);
                let bounds = LogBounds { start: 0, end: 1 };
                let (producers, epochs) = Default::default();
                let outcome = Ok(Offsets {
                    bounds,
                    durable_end: self.durable_end,
                    producers,
                    start_after,
                    found: None,
                    trailing_gap: None,
                    skipped: Vec::new(),
                    epochs,
                });
                ClientEvent::Offsets(Box::new(OffsetsResponse { request_id: call.request_id, outcome }))
            }
            ClientRequest::Subscribe(call) => ClientEvent::Success { request_id: call.request_id },
            ClientRequest::GetLastMessageId { request_id, .. } => {
                let last = MessageIdView { position: Position::new(LedgerId(1), 0), partition: 0, batch_index: -1 };
                ClientEvent::LastMessage { request_id, last, acknowledged: Position::EARLIEST }
            }
            ClientRequest::Flow { consumer_id, messages: 1 } => delivery_after(0, consumer_id, 0),
            _ => return,
        };
        match session {
            LOCAL => self.session.handle_event(self.now, event),
            _ => self.session.handle_remote_event(self.now, session, event),
        }
    }

    fn nodes(&self, request_id: u64) -> NodeList {
        let node = |id, zone: &str| NodeAddresses {
            id: NodeId(id),
            urls: Default::default(),
            kafka: Some("host:9092".to_owned()),
            kafka_tls: None,
            zone: Some(zone.to_owned()),
            has_zone_reads: self.has_zone_reads,
        };
        NodeList {
            has_txn_log: false,
            request_id,
            region: RegionId(1),
            own_region: RegionId(1),
            announcement_age: None,
            extra: Vec::new(),
            former: Default::default(),
            leader_epoch: 0,
            owner_epochs: Default::default(),
            own: NodeId(1),
            keep_address: false,
            nodes: vec![node(1, "a"), node(2, "b")],
            owners: Default::default(),
        }
    }
}

#[test]
fn the_leader_redirects_only_valid_offsets_and_only_to_a_usable_broker_of_another_zone() {
    assert_eq!(Fixture::owned_by(1).fetch(b'b', 0), Some(REDIRECTED));
    assert_eq!(Fixture::owned_by(1).fetch(b'b', 5), Some((1, -1, None)), "I2");
    assert_eq!(Fixture::owned_by(1).fetch(b'a', 0), Some(SERVED));
    assert_eq!(Fixture::owned_by(1).fetch(b'x', 0), Some(SERVED));
    assert_eq!(Fixture { has_zone_reads: false, ..Fixture::owned_by(1) }.fetch(b'b', 0), Some(SERVED));
}

#[test]
fn a_client_that_returns_is_served_and_redirected_again_later() {
    let mut leader = Fixture::owned_by(1);
    assert_eq!(leader.fetch(b'b', 0), Some(REDIRECTED));
    assert_eq!(leader.fetch(b'b', 0), Some(SERVED), "I1");
    leader.now = leader.now + Duration::from_secs(30);
    assert_eq!(leader.fetch(b'b', 1), Some(REDIRECTED));
}

#[test]
fn a_follower_serves_its_own_zone_and_replaces_a_lost_session() {
    let mut follower = Fixture::owned_by(2);
    let not_leader = Some((6, -1, None));
    assert_eq!(follower.fetch(b'b', 0), not_leader);
    assert_eq!(follower.fetch(b'a', 0), Some(SERVED));
    assert_eq!(follower.fetch(b'a', 1), None);
    follower.session.handle_remote_ended(follower.remotes[0]);
    assert_eq!(follower.run(), not_leader);
    assert_eq!(follower.fetch(b'a', 0), Some(SERVED));
    assert!(matches!(follower.remotes[..], [first, second] if first < second));
    follower.now = follower.now + Duration::from_secs(30);
    assert_eq!((follower.run(), follower.remotes.len()), (None, 1), "the unused session is closed");
}

#[test]
fn a_follower_skips_no_offset_after_an_open_transaction() {
    let mut follower = Fixture { durable_end: 3, ..Fixture::owned_by(2) };
    assert_eq!(follower.fetch(b'a', 0), None);
    follower.now = follower.now + Duration::from_secs(1);
    assert_eq!(follower.run(), Some(SERVED));
    assert_eq!(follower.fetch(b'a', 1), Some((6, -1, None)), "reader I4");
}
