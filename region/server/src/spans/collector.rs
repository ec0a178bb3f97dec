//! One connection to a collector, made when it is needed and kept while it works. Redirects are not followed.

use crate::config::TracesConfig;
use crate::task;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{CONTENT_TYPE, HOST, RETRY_AFTER, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use std::fmt::Display;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;

/// For one request with its connection, as OpenTelemetry's exporters have it.
const TIME_MAX: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = 64 << 10;
/// What a collector may ask to be left in peace for.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(30);
/// After these OTLP has a request sent again.
const PASSING: [StatusCode; 4] = [
    StatusCode::TOO_MANY_REQUESTS,
    StatusCode::BAD_GATEWAY,
    StatusCode::SERVICE_UNAVAILABLE,
    StatusCode::GATEWAY_TIMEOUT,
];

type Connection = SendRequest<Full<Bytes>>;

pub(super) struct Collector {
    config: TracesConfig,
    pool: Handle,
    kept: Option<Connection>,
}

/// Why a request was not taken.
#[derive(Debug)]
pub(super) struct Refusal {
    pub(super) why: String,
    /// Another try may succeed, after this time.
    pub(super) may_pass: bool,
    pub(super) after: Duration,
}

fn lost(why: impl Display) -> Refusal {
    Refusal { why: why.to_string(), may_pass: true, after: Duration::ZERO }
}

impl Collector {
    pub(super) fn new(config: TracesConfig, pool: Handle) -> Self {
        Self { config, pool, kept: None }
    }

    /// Host and port: the rest of its address may hold a secret.
    pub(super) fn name(&self) -> &str {
        self.config.url.authority().map_or("", |authority| authority.as_str())
    }

    /// The body of its answer.
    pub(super) async fn post(&mut self, body: Bytes) -> Result<Bytes, Refusal> {
        let late = |_| lost(format!("no answer within {} s", TIME_MAX.as_secs()));
        tokio::time::timeout(TIME_MAX, self.exchange(body)).await.map_err(late)?
    }

    async fn exchange(&mut self, body: Bytes) -> Result<Bytes, Refusal> {
        let mut kept = self.kept.take();
        if let Some(connection) = &mut kept
            && connection.ready().await.is_err()
        {
            kept = None; // The collector has closed it meanwhile.
        }
        let mut connection = match kept {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        let mut request = Request::post(self.config.url.path_and_query().map_or("/", |path| path.as_str()))
            .header(HOST, self.name())
            .header(CONTENT_TYPE, "application/x-protobuf")
            .header(USER_AGENT, "meridian")
            .body(Full::new(body))
            .map_err(lost)?;
        request.headers_mut().extend(self.config.headers.clone());
        let (head, answer) = connection.send_request(request).await.map_err(lost)?.into_parts();
        let answer = Limited::new(answer, ANSWER_BYTES_MAX).collect().await.ok();
        self.kept = answer.is_some().then_some(connection);
        if head.status.is_success() {
            return Ok(answer.map(|answer| answer.to_bytes()).unwrap_or_default());
        }
        let seconds = head.headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
        let after = Duration::from_secs(seconds.unwrap_or(0)).min(RETRY_AFTER_MAX);
        Err(Refusal { why: format!("it answers {}", head.status), may_pass: PASSING.contains(&head.status), after })
    }

    async fn connect(&self) -> Result<Connection, Refusal> {
        let TracesConfig { url, tls, .. } = &self.config;
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let port = url.port_u16().unwrap_or_else(|| if tls.is_some() { 443 } else { 80 });
        let stream = TcpStream::connect((host, port)).await.map_err(lost)?;
        stream.set_nodelay(true).map_err(lost)?;
        let Some(tls) = tls else { return self.speak(stream).await };
        let name = ServerName::try_from(host.to_owned()).map_err(lost)?;
        self.speak(TlsConnector::from(tls.clone()).connect(name, stream).await.map_err(lost)?).await
    }

    async fn speak(&self, stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Result<Connection, Refusal> {
        let (connection, driver) = http1::handshake(TokioIo::new(stream)).await.map_err(lost)?;
        task::spawn(&self.pool, "collector", async {
            // Whatever ends it, the next request hears of it.
            let _ = driver.await;
        });
        Ok(connection)
    }
}
