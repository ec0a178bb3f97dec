//! References in place of bodies.

use super::{MIB, ORIGIN, OWNER, Pair, entry, remote};
use crate::relay::references::{BODY_BYTES_MIN, FALLBACK_TIME};
use crate::relay::{RELAY_VERSION, RelayInput};
use api::client::CLIENT_ZONE;
use api::event::ClientEvent;
use api::io::{ClientEffect, ConnId};
use api::remote::{RemoteEvent, RemoteInput};
use api::request::{ClientRequest, SubscribeRequest};

/// A session from an origin of this version, whose consumer has this key in its metadata.
fn subscribed(version: u32, key: &str) -> (Pair, ConnId) {
    let mut pair = Pair::new();
    pair.input(OWNER, RelayInput::PeerUp { node: ORIGIN, version });
    let conn = pair.open(1);
    let metadata = [(key.to_owned(), "a".to_owned())].into();
    pair.request(1, ClientRequest::Subscribe(Box::new(SubscribeRequest { metadata, ..Default::default() })));
    pair.deliver();
    (pair, conn)
}

/// Returns the bytes between the nodes.
fn emit(pair: &mut Pair, conn: ConnId, event: ClientEvent) -> usize {
    pair.broker(ClientEffect::Emit { conn, event });
    let bytes = pair.frames.iter().map(|(_, frame)| frame.len()).sum();
    pair.deliver();
    bytes
}

fn finish_read(pair: &mut Pair, index: usize, succeeds: bool) {
    let reference = pair.reads[index].clone();
    let body = succeeds.then(|| vec![7; reference.length as usize].into());
    pair.on(ORIGIN, |relay, fx| relay.handle_body(remote(1), reference.id, body, fx));
    pair.deliver();
}

#[test]
fn events_keep_their_order_wherever_and_whenever_their_bodies_are_read() {
    let (mut pair, conn) = subscribed(RELAY_VERSION, CLIENT_ZONE);
    let events = [entry(5_000), ClientEvent::Ping, entry(6_000), entry(10), entry(7_000)];
    for event in events.clone() {
        assert!(emit(&mut pair, conn, event) < 300);
    }
    finish_read(&mut pair, 2, true);
    finish_read(&mut pair, 1, false);
    assert_eq!(pair.take_events(), [], "I2");
    finish_read(&mut pair, 0, true);
    assert_eq!(pair.take_events(), events.map(RemoteEvent::Event));
}

#[test]
fn older_nodes_clients_without_a_zone_and_small_messages_get_bodies() {
    let least = BODY_BYTES_MIN as usize;
    for (version, key, bytes) in [(1, CLIENT_ZONE, least), (2, "other", least), (2, CLIENT_ZONE, least - 1)] {
        let (mut pair, conn) = subscribed(version, key);
        emit(&mut pair, conn, entry(bytes));
        assert_eq!(pair.take_events(), [RemoteEvent::Event(entry(bytes))]);
    }
}

#[test]
fn a_failed_read_suspends_references_for_a_while() {
    let (mut pair, conn) = subscribed(RELAY_VERSION, CLIENT_ZONE);
    emit(&mut pair, conn, entry(5_000));
    finish_read(&mut pair, 0, false);
    assert!(emit(&mut pair, conn, entry(5_000)) > 5_000);
    pair.now = pair.now + FALLBACK_TIME;
    assert!(emit(&mut pair, conn, entry(5_000)) < 300);
}

#[test]
fn the_owner_keeps_exactly_the_bodies_that_are_not_consumed() {
    let (mut pair, conn) = subscribed(RELAY_VERSION, CLIENT_ZONE);
    emit(&mut pair, conn, entry(MIB));
    emit(&mut pair, conn, entry(MIB));
    finish_read(&mut pair, 0, true);
    pair.send(1, RemoteInput::Consumed(entry(MIB).bytes()));
    finish_read(&mut pair, 1, false);
    assert!(pair.take_events() == [entry(MIB), entry(MIB)].map(RemoteEvent::Event), "I1");
    finish_read(&mut pair, 0, false);
    pair.assert_ended("after it was consumed");
}
