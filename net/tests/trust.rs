//! Mutual authentication of nodes; each rejection names the rule and the remedy.

use crate::node;
use crate::node::{Echo, Region, TIMEOUT, limits};
use base::{NodeId, RegionName};
use bytes::Bytes;
use net::identity::Identity;
use net::peer::{CallError, Hello, OpenError, PeerConfig, PeerEndpoint, PeerLimits};
use rcgen::{BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose};
use std::path::Path;
use std::sync::Arc;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

#[tokio::test]
async fn a_certificate_of_another_authority_is_refused_with_the_remedy() {
    let own = Region::new("eu");
    let foreign = Region::new("eu");
    let mut a = own.start(1);
    let b = foreign.start(2);
    a.dial(&[(2, b.address())]);
    let (reason, refused) = a.until_down(2).await;
    assert!(reason.contains("is not signed by the CA of region eu"), "{reason}");
    assert!(reason.contains("copy the directory of a member"), "{reason}");
    assert!(!refused, "the port is open");
    let asked = b.endpoint.call_address(&a.address().to_string(), Bytes::new(), TIMEOUT).await;
    assert!(matches!(asked, Err(CallError::Unreachable { refused: false, untrusted: true, .. })), "{asked:?}");
}

/// Writes a region's certificate under a CA that several regions share.
fn issue(dir: &Path, region: &RegionName, ca: &str, issuer: &Issuer<'_, KeyPair>) -> Identity {
    let mut params = CertificateParams::new(vec![net::identity::region_host(region)]).unwrap();
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate().unwrap();
    let cert = params.signed_by(&key, issuer).unwrap();
    std::fs::create_dir_all(dir).unwrap();
    for (name, text) in [("ca.pem", ca), ("cert.pem", &cert.pem()), ("key.pem", &key.serialize_pem())] {
        std::fs::write(dir.join(name), text).unwrap();
    }
    Identity::load_or_create(dir, region).unwrap()
}

#[tokio::test]
async fn another_region_under_the_same_authority_is_refused_by_name() {
    let mut params = CertificateParams::new(Vec::default()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let key = KeyPair::generate().unwrap();
    let ca = params.self_signed(&key).unwrap().pem();
    let issuer = Issuer::new(params, key);
    let dir = tempfile::tempdir().unwrap();
    let start = |name: &str, node: u64| {
        let region = RegionName::parse(name).unwrap();
        let identity = issue(&dir.path().join(name), &region, &ca, &issuer);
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
        let (tx, events) = tokio::sync::mpsc::channel(1000);
        let config = PeerConfig { bind, region, identity, encrypt_bulk: true, limits: limits(), hello };
        let endpoint = PeerEndpoint::open(config, Arc::new(Echo), move |event| drop(tx.try_send(event))).unwrap();
        node::Node { endpoint, events }
    };
    let mut a = start("eu", 1);
    let b = start("us", 2);
    a.dial(&[(2, b.address())]);
    let (reason, _) = a.until_down(2).await;
    assert!(reason.contains("the certificate presented is of another region than eu"), "{reason}");
}

#[tokio::test]
async fn a_node_id_with_another_cookie_is_rejected_in_both_directions() {
    let region = Region::new("eu");
    let mut a = region.start(1);
    let mut b = region.start(2);
    // Node 1 rejects the node that it dials.
    a.endpoint.expect_cookie(NodeId(2), 7);
    a.dial(&[(2, b.address())]);
    let (reason, _) = a.until_down(2).await;
    assert!(reason.contains("node 2 joined with cookie"), "{reason}");
    assert!(reason.contains("start it with the disk of node 2"), "{reason}");
    // It also rejects that node's inbound connection, and sends the reason.
    b.dial(&[(1, a.address())]);
    let (reason, _) = b.until_down(1).await;
    assert!(reason.contains("the other node refused: node 2 joined with cookie"), "{reason}");
    // The expectation was wrong: the next attempts succeed.
    a.endpoint.expect_cookie(NodeId(2), region.hello(2).cookie);
    a.until_up(2).await;
    b.until_up(1).await;
    // A new expected cookie also applies to established connections.
    a.endpoint.expect_cookie(NodeId(2), 8);
    assert!(a.until_down(2).await.0.contains("node 2 joined with cookie"));
    b.until_down(1).await;
}

#[tokio::test]
async fn a_node_that_is_not_the_one_dialled_is_refused() {
    let region = Region::new("eu");
    let mut a = region.start(1);
    let b = region.start(2);
    a.dial(&[(3, b.address())]);
    let (reason, _) = a.until_down(3).await;
    assert!(reason.contains("node 3 was dialled and node 2 at node-2:1 answered: correct the address"), "{reason}");
    assert!(reason.contains("remove-node 3"), "{reason}");
}

#[tokio::test]
async fn pending_handshakes_are_limited_in_number_and_time() {
    let region = Region::new("eu");
    let few = PeerLimits { handshakes_max: 2, handshake_timeout: std::time::Duration::from_millis(500), ..limits() };
    let b = region.start_with(region.hello(2), "127.0.0.1:0".parse().unwrap(), few, Arc::new(Echo));
    let mut silent = Vec::new();
    for _ in 0..3 {
        silent.push(TcpStream::connect(b.address()).await.unwrap());
    }
    // The third is closed because the first two hold the permits; those two time out.
    for stream in silent.iter_mut().rev() {
        let ended = tokio::time::timeout(TIMEOUT, stream.read(&mut [0; 1])).await.unwrap();
        assert!(matches!(ended, Ok(0) | Err(_)));
    }
    let mut a = region.start(1);
    a.dial(&[(2, b.address())]);
    a.until_up(2).await;
}

#[tokio::test]
async fn an_endpoint_that_could_not_work_is_not_opened() {
    let region = Region::new("eu");
    let open = |hello: Hello, limits: PeerLimits| {
        let bind = "127.0.0.1:0".parse().unwrap();
        let name = region.name.clone();
        let config =
            PeerConfig { bind, region: name, identity: region.identity.clone(), encrypt_bulk: true, limits, hello };
        PeerEndpoint::open(config, Arc::new(Echo), |_| ()).unwrap_err()
    };
    let other = Hello { region: RegionName::parse("us").unwrap(), ..region.hello(1) };
    assert!(matches!(open(other, limits()), OpenError::Region { .. }));
    let slow = PeerLimits { ping_interval: limits().silence_max, ..limits() };
    assert!(matches!(open(region.hello(1), slow), OpenError::Limits { .. }));
}
