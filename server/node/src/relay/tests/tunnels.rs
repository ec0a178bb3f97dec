//! Sessions that carry the frames of a Pulsar connection.

use super::{ORIGIN, OWNER, Pair, client};
use crate::relay::{RELAY_VERSION, RelayInput, tunnel_of};
use api::client::ConnInfo;
use api::io::{ClientEffect, ClientInput, ConnId, Outgoing};
use base::{LedgerId, Mono, NodeId, Position};
use bytes::{Bytes, BytesMut};
use wire::commands;
use wire::frame::{RawFrame, encode_message_start};

const CLIENT: ConnId = ConnId(1);

fn open(pair: &mut Pair) {
    let info = ConnInfo { listener: Some("a".into()), ..client("app").info };
    let frames = vec![RawFrame { command: "connect".into(), payload: None }];
    pair.on(ORIGIN, |relay, fx| relay.open_tunnel(Mono(0), CLIENT, OWNER, info, fx));
    pair.on(ORIGIN, |relay, fx| relay.send_frames(CLIENT, frames, fx));
}

#[test]
fn the_owner_handles_the_handshake_and_frames_wait_behind_a_missing_body() {
    let mut pair = Pair::new();
    pair.input(OWNER, RelayInput::PeerUp { node: ORIGIN, version: RELAY_VERSION });
    open(&mut pair);
    pair.deliver();
    let [ClientInput::Opened { conn, info }, ClientInput::Frames { .. }] = &pair.inputs[..] else {
        panic!("{:?}", pair.inputs)
    };
    assert_eq!((info.listener.as_deref(), info.tls_common_name.as_deref()), (Some("a"), Some("app")));

    let conn = *conn;
    let position = Position::new(LedgerId(3), 4);
    let body = Bytes::from(vec![7; 5_000]);
    let mut header = BytesMut::new();
    let command = commands::message(1, commands::message_id(position), 0, Vec::new(), None, 1);
    encode_message_start(&command, body.len(), &mut header);
    pair.broker(ClientEffect::Authenticated { conn });
    pair.broker(ClientEffect::Send { conn, bytes: Outgoing::Two(header.freeze(), body.clone()) });
    pair.broker(ClientEffect::Send { conn, bytes: Outgoing::One("ping".into()) });
    assert!(pair.frames.iter().all(|(_, frame)| frame.len() < 200));
    pair.deliver();
    assert!(matches!(pair.socket[..], [ClientEffect::Authenticated { conn: CLIENT }]));

    let reference = pair.reads.remove(0);
    let stored = [&[1, 2][..], &body[..]].concat();
    assert_eq!((reference.position, reference.find_in(&stored)), (position, Some(&body[..])));
    pair.on(ORIGIN, |relay, fx| relay.handle_body(tunnel_of(CLIENT), reference.id, None, fx));
    pair.deliver();
    let [_, ClientEffect::Send { bytes: Outgoing::Two(_, sent), .. }, _] = &pair.socket[..] else {
        panic!("{:?}", pair.socket)
    };
    assert_eq!(*sent, body);
}

#[test]
fn no_lookup_names_a_proxy_while_a_node_without_zone_reads_is_connected() {
    let mut pair = Pair::new();
    pair.input(ORIGIN, RelayInput::PeerUp { node: NodeId(5), version: RELAY_VERSION });
    assert_eq!(pair.relays[0].zone_peers().len(), 2);
    pair.input(ORIGIN, RelayInput::PeerUp { node: OWNER, version: 1 });
    assert!(pair.relays[0].zone_peers().is_empty());
}

#[test]
fn a_tunnel_needs_remote_sessions_but_no_zone_reads() {
    let mut pair = Pair::new();
    pair.input(ORIGIN, RelayInput::PeerUp { node: OWNER, version: 1 });
    open(&mut pair);
    pair.deliver();
    assert!(matches!(pair.inputs[..], [ClientInput::Opened { .. }, ClientInput::Frames { .. }]));

    let mut pair = Pair::new();
    pair.input(ORIGIN, RelayInput::PeerUp { node: OWNER, version: 0 });
    open(&mut pair);
    pair.assert_ended("not connected");
    assert!(pair.frames.is_empty(), "Relay I3");
}

#[test]
fn the_owner_is_told_of_a_partly_received_frame() {
    let mut pair = Pair::new();
    open(&mut pair);
    pair.on(ORIGIN, |relay, fx| relay.report_buffered(CLIENT, 4096, fx));
    pair.deliver();
    assert!(matches!(pair.inputs.last(), Some(ClientInput::Buffered { bytes: 4096, .. })));
}
