//! Reconnection tests: a connection recovers automatically, and there is only ever one.

use crate::region;
use crate::region::{Region, Relay, connected, entry, limits};
use quic::QuicEvent;
use std::time::Duration;
use tokio::time::Instant;

#[tokio::test]
async fn the_connection_comes_back_after_the_peer_restarts() {
    let (a, mut ra, mut b, rb) = connected(limits()).await;
    let address = rb.address();
    rb.endpoint.close().await;
    assert!(ra.until_down().await.contains("region us closed"));
    let mut rb = b.start_at(address, limits());
    rb.endpoint.set_peers(vec![a.as_peer(None)]);
    ra.until_up().await;
    ra.endpoint.send(&b.name, 0, 1, entry(1, 1, 10)).unwrap();
    assert_eq!(rb.until_frame().await, entry(1, 1, 10));
}

#[tokio::test]
async fn a_path_that_goes_silent_is_noticed_and_the_connection_comes_back_when_it_heals() {
    let mut a = Region::new("eu", 1);
    let mut b = Region::new("us", 2);
    let mut ra = a.start(limits());
    let mut rb = b.start(limits());
    let relay = Relay::to(rb.address()).await;
    rb.endpoint.set_peers(vec![a.as_peer(None)]);
    ra.endpoint.set_peers(vec![b.as_peer(Some(relay.address))]);
    ra.until_up().await;
    rb.until_up().await;
    relay.set_open(false);
    assert!(ra.until_down().await.contains("does not answer"));
    assert!(rb.until_down().await.contains("does not answer"));
    relay.set_open(true);
    ra.until_up().await;
    rb.until_up().await;
    ra.endpoint.send(&b.name, 0, 1, entry(1, 1, 10)).unwrap();
    assert_eq!(rb.until_frame().await, entry(1, 1, 10));
}

/// The peer dies silently and comes back under another address; the old connection still looks alive here.
#[tokio::test]
async fn a_restarted_peer_that_dials_replaces_its_dead_connection_at_once() {
    let mut a = Region::new("eu", 1);
    let mut b = Region::new("us", 2);
    let patient = quic::QuicLimits { idle_timeout: std::time::Duration::from_secs(60), ..limits() };
    let mut ra = a.start(patient);
    let mut rb = b.start(patient);
    let relay = Relay::to(ra.address()).await;
    ra.endpoint.set_peers(vec![b.as_peer(None)]);
    rb.endpoint.set_peers(vec![a.as_peer(Some(relay.address))]);
    ra.until_up().await;
    relay.set_open(false);
    drop(rb);
    rb = b.start(patient);
    rb.endpoint.set_peers(vec![a.as_peer(Some(ra.address()))]);
    assert!(ra.until_down().await.contains("replaces this one"));
    ra.until_up().await;
    rb.until_up().await;
}

#[tokio::test]
async fn regions_that_dial_each_other_settle_on_one_connection() {
    let mut a = Region::new("eu", 1);
    let mut b = Region::new("us", 2);
    for _ in 0..5 {
        let mut ra = a.start(limits());
        let mut rb = b.start(limits());
        ra.endpoint.set_peers(vec![b.as_peer(Some(rb.address()))]);
        rb.endpoint.set_peers(vec![a.as_peer(Some(ra.address()))]);
        // Whatever crossed, in the end a frame of each side's latest connection reaches the other.
        let mut got_a = false;
        let mut got_b = false;
        let mut up_a = 0;
        let mut up_b = 0;
        while !(got_a && got_b) {
            tokio::select! {
                event = ra.next() => settle(event, &ra, &b, &mut up_a, &mut got_a),
                event = rb.next() => settle(event, &rb, &a, &mut up_b, &mut got_b),
            }
        }
        assert_eq!((up_a, up_b), (1, 1));
        assert!(ra.endpoint.status()[0].connected && rb.endpoint.status()[0].connected);
    }
}

fn settle(event: QuicEvent, running: &region::Running, other: &Region, up: &mut i32, got: &mut bool) {
    match event {
        QuicEvent::Up { .. } => {
            *up += 1;
            running.endpoint.send(&other.name, 0, 0, entry(1, 1, 1)).unwrap();
        }
        QuicEvent::Down { .. } => *up -= 1,
        QuicEvent::Frame { .. } => *got = true,
        QuicEvent::Writable { .. } | QuicEvent::Dequeued { .. } => (),
        QuicEvent::HungReset { .. } | QuicEvent::Unreachable { .. } => (),
    }
}

#[tokio::test]
async fn a_peer_without_an_address_is_waited_for() {
    let mut a = Region::new("eu", 1);
    let mut b = Region::new("us", 2);
    let mut ra = a.start(limits());
    let rb = b.start(limits());
    ra.endpoint.set_peers(vec![b.as_peer(None)]);
    rb.endpoint.set_peers(vec![a.as_peer(Some(ra.address()))]);
    ra.until_up().await;
}

#[tokio::test]
async fn an_address_without_a_listener_is_unreachable_and_retried() {
    let mut a = Region::new("eu", 1);
    let mut b = Region::new("us", 2);
    let quick = quic::QuicLimits { handshake_timeout: std::time::Duration::from_millis(500), ..limits() };
    let rb = b.start(quick);
    let address = rb.address();
    rb.endpoint.close().await;
    let mut ra = a.start(quick);
    ra.endpoint.set_peers(vec![b.as_peer(Some(address))]);
    assert!(ra.until_unreachable().await.contains("does not answer"));
    let rb = b.start_at(address, quick);
    rb.endpoint.set_peers(vec![a.as_peer(None)]);
    ra.until_up().await;
}

/// Limits whose idle timeout never fires in these tests.
fn long_idle_timeout() -> quic::QuicLimits {
    quic::QuicLimits { idle_timeout: Duration::from_secs(120), ..limits() }
}

#[tokio::test]
async fn a_connection_survives_nat_rebinding() {
    let mut a = Region::new("eu", 1);
    let mut b = Region::new("us", 2);
    let mut ra = a.start(long_idle_timeout());
    let mut rb = b.start(long_idle_timeout());
    let relay = Relay::to(rb.address()).await;
    rb.endpoint.set_peers(vec![a.as_peer(None)]);
    ra.endpoint.set_peers(vec![b.as_peer(Some(relay.address))]);
    ra.until_up().await;
    rb.until_up().await;
    let before = rb.endpoint.status()[0].remote_address;
    relay.rebind();
    // `until_frame` fails when the connection ends.
    ra.endpoint.send(&b.name, 0, 1, entry(1, 1, 10)).unwrap();
    assert_eq!(rb.until_frame().await, entry(1, 1, 10));
    rb.endpoint.send(&a.name, 0, 1, entry(1, 2, 10)).unwrap();
    assert_eq!(ra.until_frame().await, entry(1, 2, 10));
    assert_ne!(rb.endpoint.status()[0].remote_address, before);
}

#[tokio::test]
async fn a_region_that_moved_is_found_under_its_new_address_within_seconds() {
    let mut a = Region::new("eu", 1);
    let mut b = Region::new("us", 2);
    let mut ra = a.start(long_idle_timeout());
    let mut rb = b.start(long_idle_timeout());
    // What its name resolves to: the old address, and the new one, which leads nowhere at first.
    let old = Relay::to(rb.address()).await;
    let new = Relay::to(rb.address()).await;
    new.set_open(false);
    rb.endpoint.set_peers(vec![a.as_peer(None)]);
    let mut peer = b.as_peer(Some(old.address));
    peer.urls.push(new.address.into());
    ra.endpoint.set_peers(vec![peer]);
    ra.until_up().await;
    rb.until_up().await;
    old.set_open(false);
    new.set_open(true);
    let moved = Instant::now();
    assert!(ra.until_down().await.contains("another connection replaces this one"));
    ra.until_up().await;
    assert!(moved.elapsed() < Duration::from_secs(15), "{:?}", moved.elapsed());
    ra.endpoint.send(&b.name, 0, 1, entry(1, 1, 10)).unwrap();
    rb.until_up().await;
    assert_eq!(rb.until_frame().await, entry(1, 1, 10));
}

#[tokio::test]
async fn a_peer_that_is_alive_but_sends_no_responses_is_reconnected() {
    let (_a, mut ra, b, mut rb) = connected(long_idle_timeout()).await;
    ra.endpoint.send(&b.name, 0, 1, entry(1, 1, 10)).unwrap();
    assert_eq!(rb.until_frame().await, entry(1, 1, 10));
    let asked = Instant::now();
    let reason = ra.until_down().await;
    assert!(reason.contains("region us has not responded for 1"), "{reason}");
    assert!(asked.elapsed() < Duration::from_secs(15), "{:?}", asked.elapsed());
    assert!(matches!(ra.next().await, QuicEvent::HungReset { .. }));
    ra.until_up().await;
}

#[tokio::test]
async fn a_lane_connects_and_restarts_without_disturbing_the_others() {
    let (_a, mut ra, b, mut rb) = connected(limits()).await;
    rb.endpoint.set_lane(1, true);
    ra.endpoint.set_lane(1, true);
    ra.endpoint.set_lane(2, true);
    assert!(matches!(ra.next().await, QuicEvent::Up { .. }));
    ra.endpoint.set_lane(1, false);
    ra.endpoint.set_lane(1, true);
    assert!(matches!(ra.next().await, QuicEvent::Down { .. }));
    assert!(matches!(ra.next().await, QuicEvent::Up { .. }));
    rb.until_down().await;
    let lanes: Vec<_> = ra.endpoint.status().iter().map(|status| (status.lane, status.connected)).collect();
    assert_eq!(lanes, [(0, true), (1, true), (2, false)]);
    for lane in [0, 1] {
        ra.endpoint.send(&b.name, lane, 1, entry(1, 1, 10)).unwrap();
        assert_eq!(rb.until_frame().await, entry(1, 1, 10));
    }
}
