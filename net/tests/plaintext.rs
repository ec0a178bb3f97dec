//! Plaintext bulk connections: only if both nodes opt in, and only for data frames.

use crate::node::{Echo, Node, Region, Relay, TIMEOUT, limits};
use base::NodeId;
use bytes::Bytes;
use net::peer::{FrameKind, Hello, SendOutcome};
use std::sync::Arc;

const FRAME: &[u8] = b"what a bookie is to keep";
const CALL: &[u8] = b"what the metadata is to know";

/// A node that dials another through a relay that records the traffic.
async fn tapped(encrypted: [bool; 2]) -> (Region, Node, Node, Relay) {
    let mut region = Region::new("eu");
    region.encrypt_bulk = encrypted[0];
    let mut a = region.start(1);
    region.encrypt_bulk = encrypted[1];
    let b = region.start(2);
    let relay = Relay::to(b.address()).await;
    a.dial(&[(2, relay.address)]);
    a.until_up(2).await;
    (region, a, b, relay)
}

fn has_seen(relay: &Relay, needle: &[u8]) -> bool {
    relay.seen.lock().unwrap().windows(needle.len()).any(|seen| seen == needle)
}

/// Frames of all sizes, each with the marker somewhere in it.
async fn exchange(a: &Node, b: &mut Node) {
    let sizes = [0, 1, 1024, 8191, 16_384, 32_768, 131_072, 1_000_000];
    let frame = |number: usize| {
        let filler = Bytes::from(vec![number as u8; sizes[number % sizes.len()]]);
        vec![Bytes::from(number.to_be_bytes().to_vec()), filler.clone(), Bytes::from_static(FRAME), filler]
    };
    for number in 0..100 {
        assert_eq!(a.endpoint.send(NodeId(2), FrameKind::BookieRequest, frame(number)), SendOutcome::Queued);
    }
    assert_eq!(a.endpoint.call(NodeId(2), Bytes::from_static(CALL), TIMEOUT).await.unwrap(), CALL);
    for number in 0..100 {
        let (from, kind, bytes) = b.until_frame().await;
        assert_eq!((from, kind), (NodeId(1), FrameKind::BookieRequest));
        assert_eq!(bytes, frame(number).concat(), "frame {number}");
    }
}

#[tokio::test]
async fn frames_are_plaintext_only_if_both_nodes_opt_in_and_calls_never() {
    for encrypted in [[true, true], [true, false], [false, true], [false, false]] {
        let (_region, a, mut b, relay) = tapped(encrypted).await;
        exchange(&a, &mut b).await;
        assert_eq!(has_seen(&relay, FRAME), encrypted == [false, false], "{encrypted:?}");
        assert!(!has_seen(&relay, CALL), "{encrypted:?}");
    }
}

#[tokio::test]
async fn a_plaintext_node_is_reconnected_after_a_restart() {
    let (region, mut a, b, relay) = tapped([false, false]).await;
    drop((b, relay));
    a.until_down(2).await;
    let hello = Hello { incarnation: 2, ..region.hello(2) };
    let mut b = region.start_with(hello.clone(), "127.0.0.1:0".parse().unwrap(), limits(), Arc::new(Echo));
    let relay = Relay::to(b.address()).await;
    a.dial(&[(2, relay.address)]);
    assert_eq!(a.until_up(2).await, hello);
    exchange(&a, &mut b).await;
    assert!(has_seen(&relay, FRAME));
}

#[tokio::test]
async fn a_plaintext_node_still_needs_the_region_certificates() {
    let mut own = Region::new("eu");
    let mut foreign = Region::new("eu");
    own.encrypt_bulk = false;
    foreign.encrypt_bulk = false;
    let mut a = own.start(1);
    let b = foreign.start(2);
    a.dial(&[(2, b.address())]);
    let (reason, _) = a.until_down(2).await;
    assert!(reason.contains("is not signed by the CA of region eu"), "{reason}");
}
