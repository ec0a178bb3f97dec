//! HTTP client tests against scripted responses, in plaintext and over TLS.

use super::{HttpClient, encode, split};
use crate::access::{Caller, WebUrl};
use net::tls::{ServerTls, ServerTlsOptions, ensure_certificates};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

#[tokio::test]
async fn error_reasons_are_parsed_and_a_huge_chunk_size_fails() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = client(&format!("http://{}", listener.local_addr().unwrap()), None);
    let get = async |response: &str| {
        let serve = async { reply(listener.accept().await.unwrap().0, response.to_owned()).await };
        tokio::join!(client.send("GET", "/", None), serve).0
    };
    let plain = get("HTTP/1.1 409 Conflict\r\nContent-Type: application/json\r\n\r\n{\"reason\":\"x\"}").await.unwrap();
    assert_eq!((plain.status, plain.is_success(), plain.reason()), (409, false, "x (HTTP 409)".to_owned()));
    let huge = get("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\na\r\n0\r\n\r\n").await;
    assert!(huge.unwrap_err().is_unreachable());
    // A peek returns a message's properties in one header.
    let properties = "p".repeat(1 << 20);
    let peeked = get(&format!("HTTP/1.1 200 OK\r\nX-Pulsar-PROPERTY: {properties}\r\n\r\n")).await.unwrap();
    assert!(peeked.header("X-Pulsar-Property") == Some(&properties));
}

#[tokio::test]
async fn a_name_that_does_not_resolve_is_not_blamed_on_the_server() {
    // The resolver refuses an empty label without a query.
    let failure = client("http://empty..label:8080", None).send("GET", "/", None).await.unwrap_err();
    assert!(failure.is_unreachable() && failure.to_string().ends_with("or use an IP address"), "{failure}");
}

#[test]
fn segments_are_percent_encoded() {
    assert_eq!(encode("a b/c~ü"), "a%20b%2Fc~%C3%BC");
}

/// A TLS server's settings, and its CA file.
fn server(dir: &Path) -> (ServerTls, PathBuf) {
    let names: BTreeSet<String> = ["localhost", "127.0.0.1"].map(str::to_owned).into();
    let own = ensure_certificates(dir, &names).unwrap();
    let options = ServerTlsOptions { certificate: own.server.clone(), key: own.server, ..ServerTlsOptions::default() };
    (ServerTls::load(options, &mut Vec::new()).unwrap(), own.trust)
}

/// Reads one request, sends one response, and returns the request.
async fn reply(mut stream: impl AsyncRead + AsyncWrite + Unpin, response: String) -> String {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(stream.read_u8().await.unwrap());
    }
    stream.write_all(response.as_bytes()).await.unwrap();
    stream.shutdown().await.unwrap();
    String::from_utf8(request).unwrap()
}

fn ok_response(body: &str) -> String {
    format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

fn client(url: &str, trust: Option<PathBuf>) -> HttpClient {
    HttpClient::new(WebUrl::parse(url).unwrap(), Caller::with_token("secret", trust))
}

#[tokio::test]
async fn a_redirect_from_plaintext_to_tls_keeps_the_credentials() {
    let dir = tempfile::tempdir().unwrap();
    let (tls, trust) = server(dir.path());
    let plain = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let secure = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let first = plain.local_addr().unwrap();
    let second = secure.local_addr().unwrap();
    let client = client(&format!("http://{first}"), Some(trust));
    let servers = async {
        let moved =
            format!("HTTP/1.1 307 Temporary Redirect\r\nLocation: https://localhost:{}/b?c=1\r\n\r\n", second.port());
        reply(plain.accept().await.unwrap().0, moved).await;
        let stream = TlsAcceptor::from(tls.config()).accept(secure.accept().await.unwrap().0).await.unwrap();
        reply(stream, ok_response("[1]")).await
    };
    let (result, request) = tokio::join!(client.send("GET", "/a", None), servers);
    assert_eq!(result.unwrap().body, b"[1]");
    assert!(
        request.starts_with("GET /b?c=1 HTTP/1.1\r\n") && request.contains("Authorization: Bearer secret\r\n"),
        "{request}"
    );
}

#[tokio::test]
async fn a_redirect_from_tls_to_plaintext_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let (tls, trust) = server(dir.path());
    let secure = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = client(&format!("https://{}", secure.local_addr().unwrap()), Some(trust));
    let serve = async {
        let stream = TlsAcceptor::from(tls.config()).accept(secure.accept().await.unwrap().0).await.unwrap();
        reply(stream, "HTTP/1.1 307 Temporary Redirect\r\nLocation: http://localhost:1/b\r\n\r\n".to_owned()).await
    };
    let (result, _) = tokio::join!(client.send("GET", "/a", None), serve);
    assert!(
        result
            .unwrap_err()
            .reason()
            .starts_with("the server redirects this request to http://localhost:1/b, in plaintext")
    );
}

#[tokio::test]
async fn a_server_that_is_not_trusted_or_speaks_no_tls_is_named_with_the_remedy() {
    let dir = tempfile::tempdir().unwrap();
    let other = tempfile::tempdir().unwrap();
    let (tls, _) = server(dir.path());
    let (_, foreign) = server(other.path());
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = client(&format!("https://{}", listener.local_addr().unwrap()), Some(foreign));
    let (result, _) = tokio::join!(client.send("GET", "/", None), async {
        TlsAcceptor::from(tls.config()).accept(listener.accept().await.unwrap().0).await.unwrap_err()
    });
    let reason = result.unwrap_err().reason().to_owned();
    assert!(reason.contains("the server's certificate is signed by an unknown CA"), "{reason}");
    let (result, ()) = tokio::join!(client.send("GET", "/", None), async {
        let mut stream = listener.accept().await.unwrap().0;
        stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.unwrap();
    });
    let reason = result.unwrap_err().reason().to_owned();
    assert!(reason.contains("the server does not speak TLS on this port"), "{reason}");
}

#[test]
fn a_redirect_url_splits_into_origin_and_path() {
    assert_eq!(split("https://a:1/b/c?d=https://e"), Some(("https://a:1", "/b/c?d=https://e")));
    assert_eq!(split("http://a"), Some(("http://a", "/")));
    assert_eq!(split("elsewhere"), None);
}

#[tokio::test]
async fn a_kept_connection_takes_the_next_request_and_a_closed_one_is_replaced() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = client(&format!("http://{}", listener.local_addr().unwrap()), None).with_keep_alive();
    let serve = async {
        let mut first = listener.accept().await.unwrap().0;
        for response in ["204 No Content\r\n\r\n", "200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n"] {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(first.read_u8().await.unwrap());
            }
            first.write_all(format!("HTTP/1.1 {response}").as_bytes()).await.unwrap();
        }
        reply(first, ok_response("b")).await;
        reply(listener.accept().await.unwrap().0, ok_response("c")).await;
    };
    tokio::join!(serve, async {
        for body in ["", "a", "b", "c"] {
            assert_eq!(client.send("GET", "/", None).await.unwrap().body, body.as_bytes());
        }
    });
}
