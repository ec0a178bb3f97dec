//! The client against scripted servers and proxies on loopback.

use super::*;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

fn config() -> Config {
    Config {
        tls: Tls::loaded(Err("no CA".to_owned()), ToString::to_string),
        proxies: Proxies::default(),
        connect_timeout: Duration::from_secs(60),
        response_timeout: Duration::from_secs(60),
        idle_timeout: Some(Duration::from_secs(60)),
        response_bytes_max: 100,
    }
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

/// Reads the head of a request, sends `response`, and returns the head.
async fn reply(stream: &mut (impl AsyncRead + AsyncWrite + Unpin), response: &str) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap());
    }
    stream.write_all(response.as_bytes()).await.unwrap();
    stream.flush().await.unwrap();
    String::from_utf8(head).unwrap()
}

async fn send(client: &Client, method: &str, url: &str) -> Result<Bytes, Error> {
    let request = Request::builder().method(method).uri(url).body(Bytes::new()).unwrap();
    client.send(request).await.map(Response::into_body)
}

/// The outcome of a GET to a server that sends `response`, and then closes the connection or keeps it open.
async fn get(response: &str, closes: bool) -> Result<Bytes, Error> {
    let (listener, address) = listen().await;
    let client = Client::new(config());
    let server = async {
        let mut stream = listener.accept().await.unwrap().0;
        assert!(reply(&mut stream, response).await.starts_with("GET /?a=1 HTTP/1.1\r\n"));
        (!closes).then_some(stream)
    };
    let url = format!("http://{address}?a=1");
    tokio::join!(send(&client, "GET", &url), server).0
}

#[tokio::test]
async fn interim_responses_and_trailers_do_not_wait_for_the_connection_to_close() {
    assert_eq!(get(&format!("HTTP/1.1 100 Continue\r\n\r\n{OK}"), false).await.unwrap(), "ok");
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\no\r\n1;x=y\r\nk\r\n0\r\nA: b\r\n\r\n";
    assert_eq!(get(chunked, false).await.unwrap(), "ok");
    assert_eq!(get("HTTP/1.0 200 OK\r\n\r\nok", true).await.unwrap(), "ok");
}

#[tokio::test]
async fn malformed_and_truncated_responses_are_errors() {
    for response in [
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\nab\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1ffffffffffffffff\r\nab",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab",
        "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab",
        "HTTP/1.1 200 OK\r\n",
        "nonsense\r\n\r\n",
        "",
    ] {
        assert_eq!(get(response, true).await.unwrap_err().kind(), ErrorKind::Interrupted, "{response}");
    }
}

#[tokio::test]
async fn i1_size_and_time_are_limited() {
    let body = "x".repeat(100);
    assert_eq!(get(&format!("HTTP/1.1 200 OK\r\n\r\n{body}"), true).await.unwrap(), body);
    for response in [format!("HTTP/1.1 200 OK\r\n\r\n{body}x"), "HTTP/1.1 200 OK\r\nContent-Length: 101\r\n\r\n".into()]
    {
        let error = get(&response, false).await.unwrap_err();
        assert_eq!((error.kind(), error.status()), (ErrorKind::TooLarge, Some(http::StatusCode::OK)));
    }
    let (_silent, address) = listen().await;
    let client = Client::new(Config { response_timeout: Duration::from_millis(20), ..config() });
    let error = send(&client, "GET", &format!("http://{address}")).await.unwrap_err();
    assert_eq!((error.kind(), error.to_string().as_str()), (ErrorKind::Timeout, "no answer within 20 ms"));
    assert_eq!(send(&client, "GET", &format!("https://{address}")).await.unwrap_err().kind(), ErrorKind::Config);
}

#[test]
fn a_malformed_port_does_not_become_the_default_port() {
    for url in ["http://localhost:99999", "http://localhost:x", "ftp://localhost", "http://me@localhost:1", "/path"] {
        assert!(!url.parse().is_ok_and(|url| origin(&url).is_ok()), "{url}");
    }
    assert_eq!(origin(&"https://[::1]/a?b".parse().unwrap()).unwrap(), "https://[::1]/");
}

#[tokio::test]
async fn only_a_get_is_repeated_when_a_pooled_connection_closes() {
    let (listener, address) = listen().await;
    let client = Client::new(config());
    let server = async {
        let mut methods = Vec::new();
        for _ in 0..2 {
            let mut stream = listener.accept().await.unwrap().0;
            for response in [OK, ""] {
                methods.push(reply(&mut stream, response).await[..3].to_owned());
            }
        }
        methods
    };
    let requests = async {
        let url = format!("http://{address}");
        assert_eq!(send(&client, "PUT", &url).await.unwrap(), "ok");
        assert_eq!(send(&client, "GET", &url).await.unwrap(), "ok");
        assert_eq!(send(&client, "PUT", &url).await.unwrap_err().kind(), ErrorKind::Interrupted);
    };
    assert_eq!(tokio::join!(server, requests).0, ["PUT", "GET", "GET", "PUT"]);
}

fn proxied(address: &str) -> Config {
    let variable = |name: &str| name.starts_with("HTTP").then(|| format!("http://ann:canary@{address}"));
    Config { proxies: Proxies::from_variables(variable, &mut Vec::new()), ..config() }
}

const PROXY_LOGIN: &str = "Proxy-Authorization: Basic YW5uOmNhbmFyeQ==\r\n";

#[tokio::test]
async fn plaintext_goes_to_the_proxy_in_absolute_form() {
    let (listener, address) = listen().await;
    let client = Client::new(proxied(&address));
    let proxy = async { reply(&mut listener.accept().await.unwrap().0, OK).await };
    let (body, head) = tokio::join!(send(&client, "POST", "http://s3.invalid:9000/a?b"), proxy);
    assert_eq!(body.unwrap(), "ok");
    for part in ["POST http://s3.invalid:9000/a?b HTTP/1.1", "Host: s3.invalid:9000", "Content-Length: 0", PROXY_LOGIN]
    {
        assert!(head.contains(part), "{head}");
    }
}

/// Settings of a server named `s3.invalid`, and of a client that trusts it.
fn tls() -> (TlsAcceptor, Tls) {
    let made = rcgen::generate_simple_self_signed(["s3.invalid".to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
    let provider = Arc::new(crate::crypto::provider());
    let server = rustls::ServerConfig::builder_with_provider(Arc::clone(&provider));
    let server = server.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let server = server.with_single_cert(vec![made.cert.der().clone()], key).unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(made.cert.der().clone()).unwrap();
    let client = rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let client = client.with_root_certificates(roots).with_no_client_auth();
    (Arc::new(server).into(), Tls::loaded(Ok(Arc::new(client)), ToString::to_string))
}

#[tokio::test]
async fn tls_is_tunnelled_and_the_server_never_sees_the_proxy_login() {
    let (listener, address) = listen().await;
    let (acceptor, tls) = tls();
    let client = Client::new(Config { tls, ..proxied(&address) });
    let proxy = async {
        let mut stream = listener.accept().await.unwrap().0;
        let connect = reply(&mut stream, "HTTP/1.1 200 Connection established\r\n\r\n").await;
        // The body ends with the TCP connection, without close_notify.
        (connect, reply(&mut acceptor.accept(stream).await.unwrap(), "HTTP/1.1 200 OK\r\n\r\nok").await)
    };
    let (body, (connect, head)) = tokio::join!(send(&client, "GET", "https://s3.invalid/a"), proxy);
    assert_eq!(body.unwrap(), "ok");
    assert!(connect.starts_with("CONNECT s3.invalid:443 HTTP/1.1\r\n") && connect.contains(PROXY_LOGIN), "{connect}");
    assert!(head.starts_with("GET /a HTTP/1.1\r\n") && !head.contains("Proxy"), "{head}");

    let proxy = async { reply(&mut listener.accept().await.unwrap().0, "HTTP/1.1 407 No\r\n\r\n").await };
    let error = tokio::join!(send(&client, "GET", "https://s3.invalid/canary"), proxy).0.unwrap_err().to_string();
    assert!(error.contains("proxy authorization required") && error.contains(&address), "{error}");
    assert!(!error.contains("canary"), "I2: {error}");
}
