//! Dialing names with several addresses, on loopback.

use super::{ConnectionKind, NEXT_ADDRESS_AFTER, Shared, connect_any, dial, handshake_request, interleave_families};
use crate::identity::Identity;
use crate::peer::config::{Hello, PeerConfig, PeerLimits};
use crate::peer::endpoint::PeerEndpoint;
use crate::peer::event::{CallFuture, CallHandler};
use base::{NodeId, RegionName};
use bytes::Bytes;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

struct Echo;

impl CallHandler for Echo {
    fn handle_call(&self, _from: Option<NodeId>, bytes: Bytes) -> CallFuture<'_> {
        Box::pin(async move { Ok(bytes) })
    }
}

fn config(identity: &Identity, node: u64, limits: PeerLimits) -> PeerConfig {
    let region = RegionName::parse("eu").unwrap();
    let hello = Hello {
        region: region.clone(),
        node: Some(NodeId(node)),
        incarnation: 1,
        cookie: node,
        address: String::new(),
        relay_version: 0,
        supports_shards: true,
    };
    let bind = "127.0.0.1:0".parse().unwrap();
    PeerConfig { bind, region, identity: identity.clone(), encrypt_bulk: true, limits, hello }
}

/// Node 1, which dials, and node 2, which listens.
fn pair(limits: PeerLimits) -> (Shared, PeerEndpoint) {
    let dir = tempfile::tempdir().unwrap();
    let identity = Identity::load_or_create(&dir.path().join("identity"), &RegionName::parse("eu").unwrap()).unwrap();
    let listener = PeerEndpoint::open(config(&identity, 2, limits), Arc::new(Echo), |_| ()).unwrap();
    (Shared::new(config(&identity, 1, limits), Arc::new(Echo), Box::new(|_| ())).unwrap(), listener)
}

/// A listener whose connections the kernel accepts, but that never responds.
fn silent_listener(at: &str) -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind((at, 0)).unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

#[tokio::test]
async fn addresses_that_never_answer_do_not_hide_the_one_that_does() {
    // Each silent address gets the whole handshake timeout, and the test must finish long before that.
    let limits = PeerLimits { handshake_timeout: Duration::from_secs(600), ..PeerLimits::standard() };
    let (shared, listener) = pair(limits);
    let (_one, first) = silent_listener("127.0.0.2");
    let (_two, second) = silent_listener("127.0.0.3");
    let targets = [first, second, listener.local_addr()].into();
    let opening = handshake_request(&shared, ConnectionKind::Control, 1, Some(NodeId(2)));
    let dialled = connect_any(&shared, targets, &opening).await;
    assert_eq!(dialled.map(|dialled| dialled.hello.node).map_err(|error| error.reason), Ok(Some(NodeId(2))));
}

#[tokio::test]
async fn a_refusing_address_is_skipped_at_once_and_its_error_is_reported() {
    let limits = PeerLimits { handshake_timeout: NEXT_ADDRESS_AFTER * 2, ..PeerLimits::standard() };
    let (shared, _listener) = pair(limits);
    let (gone, refuses) = silent_listener("127.0.0.2");
    drop(gone);
    let (_silent, silent) = silent_listener("127.0.0.3");
    let opening = handshake_request(&shared, ConnectionKind::Control, 1, Some(NodeId(2)));
    let Err(error) = connect_any(&shared, [refuses, silent].into(), &opening).await else {
        panic!("the dial should be refused")
    };
    assert!(error.refused && error.reason.contains("is the node running"), "{error:?}");
    let Err(error) = dial(&shared, &silent.to_string(), &opening).await else { panic!("the dial should time out") };
    assert!(!error.refused && error.reason.contains("no answer within"), "{error:?}");
}

#[test]
fn address_families_are_interleaved() {
    let all = ["[::1]:1", "[::1]:2", "[::1]:3", "127.0.0.1:4", "127.0.0.1:5"].map(|at| at.parse().unwrap());
    let ports =
        |addresses: Vec<SocketAddr>| interleave_families(addresses).iter().map(SocketAddr::port).collect::<Vec<_>>();
    assert_eq!(ports(all.to_vec()), [1, 4, 2, 5, 3]);
    assert_eq!(ports(all.iter().rev().copied().collect()), [5, 3, 4, 2, 1]);
    assert_eq!(ports(Vec::new()), [0; 0]);
}
