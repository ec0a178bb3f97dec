//! Headers of both versions, and which connections may send them.

use super::header::parse;
use super::*;
use crate::acceptor::tests::{PULSAR, acceptor_with_timeout};
use base::RegionName;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

const V1: &[u8] = b"PROXY TCP4 192.0.2.7 198.51.100.1 4000 6650\r\n";
const V2: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc0\0\x02\x07\xc6\x33\x64\x01\x0f\xa0\x19\xfa";
const V2_LOCAL: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0";

fn client() -> SocketAddr {
    SocketAddr::from(([192, 0, 2, 7], 4000))
}

fn trusting(network: &str) -> ProxyProtocol {
    let metrics = ServerMetrics::new(&RegionName::parse("east").unwrap());
    ProxyProtocol::new(&[network.parse().unwrap()], &metrics).unwrap()
}

/// The client's end, the server's end, and the client's address.
async fn connect() -> (TcpStream, TcpStream, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    near.set_nodelay(true).unwrap();
    let (far, peer) = listener.accept().await.unwrap();
    (near, far, peer)
}

fn acceptor(timeout: Duration) -> Acceptor {
    acceptor_with_timeout(timeout, &PULSAR.protocol, None, None)
}

#[test]
fn every_prefix_of_a_header_is_incomplete() {
    let mapped = b"PROXY TCP6 ::ffff:192.0.2.7 ::1 4000 6650\r\n";
    let proxied = Some(client());
    for (header, client) in
        [(V1, proxied), (V2, proxied), (mapped, proxied), (b"PROXY UNKNOWN\r\n", None), (V2_LOCAL, None)]
    {
        for length in 0..header.len() {
            assert_eq!(parse(&header[..length]), Preamble::Incomplete, "{length} bytes of {header:?}");
        }
        assert_eq!(parse(&[header, b"GET /"].concat()), Preamble::Header { length: header.len(), client });
    }
}

#[test]
fn no_client_protocol_is_taken_for_a_header() {
    let starts: [&[u8]; 7] = [b"PO", b"PUT /", b"PROPFIND", b"\r\nGET /", b"AMQP", b"\x16\x03", b"\0"];
    for start in starts {
        assert_eq!(parse(start), Preamble::Absent, "{start:?}");
    }
}

#[test]
fn i3_a_malformed_or_oversized_header_is_invalid() {
    assert_eq!(parse(b"PROXY TCP4 host 198.51.100.1 4000 6650\r\n"), Preamble::Invalid);
    let mut oversized = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\xff\xff".to_vec();
    oversized.resize(HEADER_BYTES_MAX, 0);
    assert_eq!(parse(&oversized), Preamble::Invalid);
}

#[test]
fn an_ipv4_network_matches_the_peers_of_a_dual_stack_socket() {
    let protocol = trusting("10.0.0.0/8");
    assert!(protocol.trusts("::ffff:10.1.2.3".parse().unwrap()));
    assert!(!protocol.trusts("11.1.2.3".parse().unwrap()));
}

#[tokio::test]
async fn i2_a_header_in_pieces_is_consumed_and_the_rest_stays_in_the_socket() {
    let protocol = trusting("127.0.0.1/32");
    let acceptor = acceptor(Duration::from_secs(60));
    for header in [V1, V2, V2_LOCAL, b""] {
        let (mut near, mut far, peer) = connect().await;
        let send = async {
            for byte in [header, b"POST"].concat() {
                near.write_all(&[byte]).await.unwrap();
                tokio::task::yield_now().await;
            }
        };
        let (address, ()) = tokio::join!(protocol.client_address(&mut far, peer, &acceptor), send);
        let expected = if [V1, V2].contains(&header) { client() } else { peer };
        assert_eq!(address, Some(expected));

        let mut rest = [0; 4];
        far.read_exact(&mut rest).await.unwrap();
        assert_eq!(&rest, b"POST");
    }
    assert!(protocol.metrics.text().contains("header=\"proxied\"} 2"));
}

#[tokio::test]
async fn i1_a_header_from_an_untrusted_address_closes_the_connection() {
    let protocol = trusting("10.0.0.0/8");
    let (mut near, mut far, peer) = connect().await;
    near.write_all(V1).await.unwrap();
    assert_eq!(protocol.client_address(&mut far, peer, &acceptor(Duration::from_secs(60))).await, None);
    assert!(protocol.metrics.text().contains("header=\"untrusted\"} 1"));
}

#[tokio::test]
async fn i3_a_stalled_or_truncated_header_closes_the_connection() {
    let protocol = trusting("127.0.0.1/32");
    let (mut near, mut far, peer) = connect().await;
    near.write_all(&V1[..20]).await.unwrap();
    assert_eq!(protocol.client_address(&mut far, peer, &acceptor(Duration::from_millis(50))).await, None);

    near.shutdown().await.unwrap();
    assert_eq!(read_preamble(&mut far).await.unwrap(), Preamble::Incomplete);
}
