//! Key fetching from a local test issuer that may be slow, down or malformed.

use super::{DOCUMENT_BYTES_MAX, IssuerClient, Issuers, fetch};
use crate::config::IssuersConfig;
use ::auth::{FetchedKeys, IssuerError, OpenIdConfig};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

const KEYS: &str = r#"{"keys": [{"kty": "EC", "crv": "P-256", "kid": "a", "x": "D5BJ4jK9VeaR_kgUWq1YlqxjzKX5F8OR8Xxlw41mML8",
    "y": "lJulCK_ezUTdSbDStwqko9zRxfWVCfwysM15vwR5-oo"}]}"#;

/// The issuer's response to the `count`th request, for `path`.
type Responder = fn(own: &str, path: &str, count: usize) -> Option<String>;

fn json(body: &str) -> Option<String> {
    Some(format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len()))
}

/// The responses of a working issuer.
fn good(own: &str, path: &str, _count: usize) -> Option<String> {
    match path {
        "/.well-known/openid-configuration" => {
            json(&format!(r#"{{"issuer": "{own}", "jwks_uri": "{own}/keys?all=1"}}"#))
        }
        "/keys?all=1" => json(KEYS),
        _ => Some("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n".to_owned()),
    }
}

struct TestIssuer {
    url: String,
    requests: Arc<AtomicUsize>,
}

impl TestIssuer {
    async fn start(responder: Responder, tls: Option<TlsAcceptor>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://localhost:{}", listener.local_addr().unwrap().port());
        let requests = Arc::new(AtomicUsize::new(0));
        let own = url.clone();
        let count = Arc::clone(&requests);
        crate::task::spawn(&Handle::current(), "test-issuer", async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                match &tls {
                    None => serve_request(stream, responder, &own, &count).await,
                    // A client that does not trust the certificate leaves here.
                    Some(tls) => {
                        if let Ok(stream) = tls.accept(stream).await {
                            serve_request(stream, responder, &own, &count).await;
                        }
                    }
                }
            }
        });
        Self { url, requests }
    }

    fn requests(&self) -> usize {
        self.requests.load(Ordering::SeqCst)
    }
}

/// Answers one request; one without an answer is kept open for as long as the client stays.
async fn serve_request<S: AsyncRead + AsyncWrite + Unpin>(
    mut stream: S,
    responder: Responder,
    own: &str,
    requests: &AtomicUsize,
) {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        if stream.read_buf(&mut request).await.unwrap_or(0) == 0 {
            return;
        }
    }
    let request = String::from_utf8(request).unwrap();
    let count = requests.fetch_add(1, Ordering::SeqCst);
    let path = request.split(' ').nth(1).unwrap();
    // As kube-apiserver 1.34 does.
    let is_unacceptable = path == "/openid/v1/jwks" && !request.contains("application/jwk-set+json");
    let refusal = || "HTTP/1.1 406 Not Acceptable\r\nContent-Length: 0\r\n\r\n".to_owned();
    match is_unacceptable.then(refusal).or_else(|| responder(own, path, count)) {
        // The client may close before the end.
        Some(text) => drop(stream.write_all(text.as_bytes()).await),
        None => drop(stream.read_buf(&mut Vec::new()).await),
    }
    let _ = stream.shutdown().await;
}

fn config(issuer: &str, read_ms: u64) -> IssuersConfig {
    let set = |text: &str| [text.to_owned()].into();
    let rules = OpenIdConfig { require_https: false, ..OpenIdConfig::new(set(issuer), set("meridian")) };
    IssuersConfig { rules, read_ms, ..IssuersConfig::default() }
}

fn client(trust: Option<&Path>, read_ms: u64) -> IssuerClient {
    let options = IssuersConfig { trust: trust.map(Path::to_path_buf), ..config("http://localhost", read_ms) };
    IssuerClient::new(&options).unwrap()
}

async fn fetched(responder: Responder) -> FetchedKeys {
    fetch(&client(None, 10_000), &TestIssuer::start(responder, None).await.url).await
}

/// A trust file, and a server's settings with a certificate for `host`.
fn certificates(host: &str) -> (tempfile::TempDir, std::path::PathBuf, TlsAcceptor) {
    let dir = tempfile::tempdir().unwrap();
    let authority_key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(Vec::<String>::new()).unwrap();
    // Two authorities of the same name would be taken for one with a broken signature.
    params.distinguished_name.push(DnType::CommonName, dir.path().display().to_string());
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = params.self_signed(&authority_key).unwrap();
    let key = KeyPair::generate().unwrap();
    let issuer = Issuer::from_params(&params, &authority_key);
    let certificate = CertificateParams::new(vec![host.to_owned()]).unwrap().signed_by(&key, &issuer).unwrap();
    let trust = dir.path().join("authority.pem");
    std::fs::write(&trust, authority.pem()).unwrap();
    let chain = vec![CertificateDer::from(certificate.der().to_vec())];
    let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
    let server = ServerConfig::builder_with_provider(Arc::new(net::crypto::provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(chain, key)
        .unwrap();
    (dir, trust, TlsAcceptor::from(Arc::new(server)))
}

fn error_text(fetched: FetchedKeys) -> String {
    fetched.map(|keys| keys.count()).unwrap_err().to_string()
}

#[tokio::test]
async fn the_keys_of_an_issuer_are_found_by_its_configuration() {
    assert_eq!(fetched(good).await.unwrap().count(), 1);
}

#[tokio::test]
async fn an_https_issuer_needs_a_trusted_certificate() {
    let (_dir, trust, server) = certificates("localhost");
    let issuer = TestIssuer::start(good, Some(server)).await;
    assert_eq!(fetch(&client(Some(&trust), 10_000), &issuer.url).await.unwrap().count(), 1);
    let (_other_dir, other, _) = certificates("localhost");
    let refused = error_text(fetch(&client(Some(&other), 10_000), &issuer.url).await);
    assert!(refused.contains("signed by an unknown CA"), "{refused}");

    let (_dir, trust, server) = certificates("elsewhere.example");
    let issuer = TestIssuer::start(good, Some(server)).await;
    let refused = error_text(fetch(&client(Some(&trust), 10_000), &issuer.url).await);
    assert!(refused.contains("elsewhere.example"), "the host's name is verified: {refused}");
}

#[tokio::test]
async fn kubernetes_serves_its_keys_and_a_refusal_names_the_role_to_bind() {
    let kubernetes: Responder = |own, path, _| match path {
        "/openid/v1/jwks" => json(KEYS),
        _ => json(&format!(r#"{{"issuer": "{own}", "jwks_uri": "{own}/openid/v1/jwks"}}"#)),
    };
    assert_eq!(fetched(kubernetes).await.unwrap().count(), 1);
    let closed: Responder = |_, _, _| Some("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n".to_owned());
    assert!(error_text(fetched(closed).await).contains("system:service-account-issuer-discovery"));
}

#[tokio::test]
async fn a_redirect_is_not_followed() {
    let elsewhere: Responder = |own, _, _| {
        Some(format!(
            "HTTP/1.1 302 Found\r\nLocation: {own}/.well-known/openid-configuration\r\nContent-Length: 0\r\n\r\n"
        ))
    };
    let refused = error_text(fetched(elsewhere).await);
    assert!(refused.contains("redirects are not followed"), "{refused}");
}

#[tokio::test]
async fn nonsense_and_endless_answers_are_refused_with_their_cause() {
    assert_eq!(fetched(|_, _, _| json("<html>welcome</html>")).await.unwrap_err(), IssuerError::BadDiscovery);
    let no_keys: Responder =
        |own, path, count| if path.starts_with("/keys") { json("{}") } else { good(own, path, count) };
    assert_eq!(fetched(no_keys).await.unwrap_err(), IssuerError::BadKeys);
    let large: Responder = |_, _, _| json(&"[".repeat(10 << 20));
    assert!(error_text(fetched(large).await).contains(&DOCUMENT_BYTES_MAX.to_string()));
    let endless_head: Responder = |_, _, _| Some(format!("HTTP/1.1 200 OK\r\nx: {}", "x".repeat(10 << 20)));
    assert!(fetched(endless_head).await.is_err());
    let other: Responder = |_, path, count| good("http://localhost:1", path, count);
    assert!(matches!(fetched(other).await.unwrap_err(), IssuerError::OtherIssuer { .. }));
    let broken: Responder = |_, _, _| Some("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{".to_owned());
    assert!(error_text(fetched(broken).await).contains("was cut off"));
    let gone: Responder = |_, _, _| Some("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n".to_owned());
    assert!(error_text(fetched(gone).await).contains("503"));
}

#[tokio::test]
async fn a_silent_or_unreachable_issuer_fails_the_fetch() {
    let silent = TestIssuer::start(|_, _, _| None, None).await;
    let refused = error_text(fetch(&client(None, 50), &silent.url).await);
    assert!(refused.contains("no complete response within 50 ms"), "{refused}");
    // A port that was just released has no listener.
    let port = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().port();
    let refused = error_text(fetch(&client(None, 10_000), &format!("http://127.0.0.1:{port}")).await);
    assert!(refused.contains("refused"), "{refused}");
}

#[tokio::test]
async fn keys_are_fetched_at_startup_and_on_demand() {
    let issuer = TestIssuer::start(good, None).await;
    let (sender, mut results) = mpsc::channel(8);
    let options = config(&issuer.url, 10_000);
    let deliver = move |issuer: String, fetched: FetchedKeys| {
        let sender = sender.clone();
        async move { sender.send((issuer, fetched)).await.unwrap() }
    };
    let issuers = Issuers::spawn_all(&Handle::current(), IssuerClient::new(&options).unwrap(), &options, deliver);
    let (name, keys) = results.recv().await.unwrap();
    assert_eq!((name.as_str(), keys.unwrap().count(), issuer.requests()), (issuer.url.as_str(), 1, 2));
    issuers.refresh("https://elsewhere.example");
    issuers.refresh(&issuer.url);
    assert!(results.recv().await.unwrap().1.is_ok());
    assert_eq!(issuer.requests(), 4);
    let more = tokio::time::timeout(Duration::from_millis(50), results.recv()).await;
    assert!(more.is_err(), "no further refresh was requested");
}
