//! Bridges of MQTT 3, with the packets that mosquitto sends.

use super::fixture::{Broker, clean, retained};
use service::ClientId;

const SUBSCRIBE_ALL: &[u8] = b"\x82\x06\0\x01\0\x01#\x01";
const SUBACK: &[u8] = b"\x90\x03\0\x01\x01";

fn exchange(broker: &mut Broker, client: ClientId, input: &[u8]) -> Vec<u8> {
    broker.host.send(client, input);
    broker.host.settle();
    broker.host.receive(client)
}

/// With a persistent session, a will and credentials. Returns the packets after CONNACK.
fn connect(broker: &mut Broker, protocol: &[u8]) -> (ClientId, Vec<u8>) {
    let body = [protocol, b"\xcc\0\x3c\0\x04edge\0\x01w\0\x010\0\x01u\0\x01p"].concat();
    let client = broker.host.connect(crate::handshake(), &[&[0x10, body.len() as u8], &body[..]].concat()).unwrap();
    let output = exchange(broker, client, b"");
    assert_eq!([output[0], output[3]], [0x20, 0]);
    (client, output[4..].to_vec())
}

#[test]
fn a_bridge_gets_no_echo_and_keeps_the_retain_flag_also_after_a_restart() {
    for protocol in [&b"\0\x04MQTT\x84"[..], b"\0\x06MQIsdp\x83"] {
        let mut broker = Broker::new();
        let (bridge, _) = connect(&mut broker, protocol);
        assert_eq!(exchange(&mut broker, bridge, SUBSCRIBE_ALL), SUBACK);
        assert_eq!(exchange(&mut broker, bridge, b"\x32\x06\0\x01a\0\x071"), b"\x40\x02\0\x07");
        broker.publish(retained("c", "2"));
        assert_eq!(exchange(&mut broker, bridge, b""), b"\x33\x06\0\x01c\0\x012");

        // The log is read again, and the bridge stays away until its will is published.
        broker.host.crash();
        broker.elapse(40);
        let watcher = broker.subscriber(clean("watcher"), "b");
        let (bridge, queued) = connect(&mut broker, protocol);
        assert_eq!((&queued[..], &broker.get("")["wills"]), (&b"\x33\x06\0\x01c\0\x012"[..], &1.into()));
        assert_eq!(exchange(&mut broker, bridge, b"\x30\x04\0\x01b3"), b"");
        assert_eq!(broker.payloads(watcher), ["3"]);
    }
}

#[test]
fn an_ordinary_client_with_credentials_is_no_bridge() {
    let mut broker = Broker::new();
    let (client, _) = connect(&mut broker, b"\0\x04MQTT\x04");
    assert_eq!(exchange(&mut broker, client, SUBSCRIBE_ALL), SUBACK);
    assert_eq!(exchange(&mut broker, client, b"\x31\x04\0\x01a1"), b"\x30\x04\0\x01a1");
}
