//! Accepted and rejected connections.

use super::*;
use crate::protocols::HTTP;
pub(crate) use crate::protocols::PULSAR;
use net::tls::{ClientAuth, ClientTlsOptions, ServerTlsOptions, client_config};
use std::path::{Path, PathBuf};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use wire::frame::encode_command;
use wire::frame::{FrameLimits, FrameSplitter, decode_command};

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../net/fixtures").join(name)
}

/// A TLS configuration that requests client certificates issued by the fixture CA.
fn secure() -> ServerTls {
    let options = ServerTlsOptions {
        certificate: fixture("broker.pem"),
        key: fixture("broker.key"),
        client_trust: Some(fixture("ca.pem")),
        client_auth: ClientAuth::default(),
        ..ServerTlsOptions::default()
    };
    ServerTls::load(options, &mut Vec::new()).unwrap()
}

pub(crate) fn acceptor(protocol: &'static Protocol, tls: Option<ServerTls>, other_port: Option<u16>) -> Arc<Acceptor> {
    Arc::new(acceptor_with_timeout(HANDSHAKE_TIME_MAX, protocol, tls, other_port))
}

pub(crate) fn acceptor_with_timeout(
    timeout: Duration,
    protocol: &'static Protocol,
    tls: Option<ServerTls>,
    other_port: Option<u16>,
) -> Acceptor {
    let log_limiter = LogLimiter::default();
    let clock = Clock::start();
    let handshake_permits = Arc::new(Semaphore::new(1));
    Acceptor {
        listener: None,
        protocol,
        port: 1,
        tls,
        negotiable_tls: None,
        other_port,
        handshake_permits,
        timeout,
        log_limiter,
        clock,
    }
}

/// A TLS client that presents this certificate.
fn client(certificate: Option<&str>) -> TlsSide {
    let path = |end: &str| certificate.map(|name| fixture(&format!("{name}.{end}")));
    let trust = Some(fixture("ca.pem"));
    let options = ClientTlsOptions { trust, certificate: path("pem"), key: path("key"), ..ClientTlsOptions::default() };
    TlsSide::client(client_config(&options, &mut Vec::new()).unwrap(), "localhost".try_into().unwrap()).unwrap()
}

/// A client's socket, and the task that accepts it.
async fn connect(acceptor: &Arc<Acceptor>) -> (TcpStream, tokio::task::JoinHandle<Option<AcceptedConn>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (far, from) = listener.accept().await.unwrap();
    let acceptor = Arc::clone(acceptor);
    let let_in = async move { acceptor.accept(far, from).await };
    (near, tokio::runtime::Handle::current().spawn(let_in))
}

/// Both ends of a connection under TLS: the client's and the server's.
pub(crate) async fn secure_pair() -> (SocketReader, SocketReader) {
    let (near, accepted) = connect(&acceptor(&PULSAR.protocol, Some(secure()), None)).await;
    let near = Socket::open(near, client(None), BUFFER_LIMITS).await.unwrap();
    (near, accepted.await.unwrap().unwrap().reader)
}

/// The complete response to a client that sends these bytes first.
async fn response_to(acceptor: &Arc<Acceptor>, request: &[u8]) -> Vec<u8> {
    let (mut near, accepted) = connect(acceptor).await;
    near.write_all(request).await.unwrap();
    let mut response = Vec::new();
    near.read_to_end(&mut response).await.unwrap();
    drop(near);
    assert!(accepted.await.unwrap().is_none());
    response
}

#[tokio::test]
async fn a_client_is_known_by_the_certificate_that_it_shows() {
    let port = acceptor(&PULSAR.protocol, Some(secure()), None);
    for (certificate, name) in [(None, None), (Some("client"), Some("admin"))] {
        let (near, accepted) = connect(&port).await;
        let near = Socket::open(near, client(certificate), BUFFER_LIMITS).await.unwrap();
        let accepted = accepted.await.unwrap().unwrap();
        assert_eq!((accepted.tls, accepted.tls_common_name.as_deref()), (true, name));
        drop(near);
    }
}

#[tokio::test]
async fn an_untrusted_client_gets_an_unknown_ca_alert() {
    let port = acceptor(&PULSAR.protocol, Some(secure()), None);
    let (near, accepted) = connect(&port).await;
    let mut near = Socket::open(near, client(Some("curve")), BUFFER_LIMITS).await.unwrap();
    // The client's handshake has finished, so it starts sending.
    let _ = near.socket().write(&mut VecDeque::from([Bytes::from(vec![0; 100_000])])).await;
    let error = near.read(&mut bytes::BytesMut::with_capacity(100), 100).await.unwrap_err();
    assert!(tls_error(&error).is_some_and(|error| error.to_string().contains("UnknownCA")), "{error}");
    drop(near);
    assert!(accepted.await.unwrap().is_none());
}

#[tokio::test]
async fn a_plaintext_client_on_a_tls_port_gets_an_error_in_its_protocol() {
    let connect = encode_command(&wire::commands::ping());
    let response = response_to(&acceptor(&PULSAR.protocol, Some(secure()), Some(6650)), &connect).await;
    let frame = FrameSplitter::new(FrameLimits::HANDSHAKE).next(&mut response.as_slice().into()).unwrap().unwrap();
    let error = decode_command(&frame.command).unwrap().command;
    let text = "port 1 speaks TLS and the client does not: connect with pulsar+ssl://, or with pulsar:// to port 6650";
    assert!(format!("{error:?}").contains(text), "{error:?}");

    let response = response_to(&acceptor(&HTTP.protocol, Some(secure()), None), b"GET / HTTP/1.1\r\n\r\n").await;
    let response = String::from_utf8(response).unwrap();
    assert!(response.starts_with("HTTP/1.1 400 Bad Request\r\n"), "{response}");
    assert!(
        response.ends_with("\r\n\r\nport 1 speaks TLS and the client does not: connect with https://\n"),
        "{response}"
    );
}

#[tokio::test]
async fn a_client_that_begins_with_tls_at_a_plain_port_is_told_which_one_speaks_it() {
    let response = response_to(&acceptor(&HTTP.protocol, None, Some(8443)), &[22, 3, 1, 0, 5, 1]).await;
    let response = String::from_utf8(response).unwrap();
    assert!(
        response.contains("the client speaks TLS and port 1 does not: connect with https:// to port 8443"),
        "{response}"
    );
    let port = acceptor(&PULSAR.protocol, None, None);
    let text =
        "the client speaks TLS and port 1 does not: connect with pulsar://, or turn TLS on with brokerServicePortTls";
    assert_eq!(port.tls_unexpected_message(), text);
}

#[tokio::test]
async fn a_stalled_client_is_disconnected() {
    for (request, protocol, tls) in [
        (&b""[..], &PULSAR.protocol, Some(secure())),
        (&[22, 3, 1, 2, 0, 1, 0, 1][..], &PULSAR.protocol, Some(secure())),
        (&b""[..], &HTTP.protocol, None),
    ] {
        let acceptor = Arc::new(acceptor_with_timeout(Duration::from_millis(50), protocol, tls, None));
        let (mut near, accepted) = connect(&acceptor).await;
        near.write_all(request).await.unwrap();
        assert!(accepted.await.unwrap().is_none());
        assert_eq!(near.read(&mut [0]).await.unwrap_or(0), 0, "the connection is closed");
    }
}
