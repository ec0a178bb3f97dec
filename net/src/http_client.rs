//! The HTTP/1.1 client for all outgoing requests: admin calls, object stores, token issuers and trace collectors.
//!
//! [`Client::send`] sends one request and returns the whole response. Connections are polled by the request that uses them, so
//! the client spawns no tasks, and dropping a request closes its connection.
//!
//! **Invariants**
//! - I1  connecting, waiting for a response and the size of a response are bounded.
//! - I2  no error contains a path, a query, a header or a proxy's password: they may hold secrets.
//! - I3  only a GET is ever sent twice, and only when a pooled connection turns out to be closed.
//!
//! **Out of scope**  Redirects, retries and authentication (the callers); which certificates to trust (`tls`).

mod connect;
mod connection;
mod error;
mod proxy;
#[cfg(test)]
mod tests;

pub use error::{Error, ErrorKind};
pub use hyper::http;
pub use proxy::Proxies;

use bytes::Bytes;
use connection::{Connection, Pool};
use http::header::{CONNECTION, CONTENT_LENGTH, HOST, PROXY_AUTHORIZATION, USER_AGENT};
use http::uri::Scheme;
use http::{HeaderValue, Method, Request, Response, Uri};
use hyper_util::client::proxy::matcher::Intercept;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A server may reject a larger request before it has read the body, which leaves the connection unusable.
const SMALL_BODY_BYTES: usize = 16 << 10;

/// TLS settings for `https` URLs.
#[derive(Clone)]
pub struct Tls {
    /// Called for each new TLS connection, so a client that only uses plaintext needs no certificates.
    pub config: Arc<dyn Fn() -> Result<Arc<rustls::ClientConfig>, String> + Send + Sync>,
    /// Turns a TLS error into a message that names the caller's settings.
    pub explain: fn(&rustls::Error) -> String,
}

impl Tls {
    /// Settings that are already loaded, or the reason why they could not be.
    pub fn loaded(config: Result<Arc<rustls::ClientConfig>, String>, explain: fn(&rustls::Error) -> String) -> Self {
        Self { config: Arc::new(move || config.clone()), explain }
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls").finish_non_exhaustive()
    }
}

/// Settings of a [`Client`].
#[derive(Clone, Debug)]
pub struct Config {
    pub tls: Tls,
    pub proxies: Proxies,
    /// Covers name resolution, TCP, the proxy tunnel and the TLS handshake.
    pub connect_timeout: Duration,
    /// From the first byte of the request to the last byte of the response.
    pub response_timeout: Duration,
    /// How long an unused connection may be reused. `None` closes each connection after one request.
    pub idle_timeout: Option<Duration>,
    /// Limit on the body of a response, and on its head.
    pub response_bytes_max: usize,
}

/// Clones share their connections.
#[derive(Clone, Debug)]
pub struct Client {
    config: Arc<Config>,
    pool: Arc<Pool>,
}

impl Client {
    pub fn new(config: Config) -> Self {
        Self { config: Arc::new(config), pool: Arc::default() }
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Sends a request with an absolute URL. Any status counts as a response.
    ///
    /// # Errors
    /// When no complete response arrives within the limits.
    pub async fn send(&self, request: Request<Bytes>) -> Result<Response<Bytes>, Error> {
        let proxy = self.config.proxies.select(request.uri());
        let sent = Box::pin(self.send_via(request, proxy.as_ref())).await;
        sent.map_err(|error| error.via(proxy.as_ref().map(Intercept::uri)))
    }

    async fn send_via(&self, mut request: Request<Bytes>, proxy: Option<&Intercept>) -> Result<Response<Bytes>, Error> {
        let origin = origin(request.uri())?;
        self.prepare(&mut request, proxy)?;
        if let Some(connection) = self.pool.take(&origin).await {
            match self.exchange(connection, &origin, &request).await {
                Err(error) if request.method() == Method::GET && error.kind() == ErrorKind::Interrupted => (), // I3
                done => return done,
            }
        }
        let connection = connect::open(&self.config, &origin, proxy).await?;
        self.exchange(connection, &origin, &request).await
    }

    /// Adds the headers of the transport, and puts the request target in the form that the next hop expects.
    fn prepare(&self, request: &mut Request<Bytes>, proxy: Option<&Intercept>) -> Result<(), Error> {
        let uri = request.uri().clone();
        let length = request.body().len();
        let has_body = length > 0 || matches!(*request.method(), Method::POST | Method::PUT);
        let host = HeaderValue::from_str(uri.authority().map_or("", |authority| authority.as_str()));
        let headers = request.headers_mut();
        headers.entry(HOST).or_insert(host.map_err(|_| Error::invalid_url())?);
        headers.entry(USER_AGENT).or_insert_with(|| HeaderValue::from_static("meridian"));
        if has_body {
            headers.insert(CONTENT_LENGTH, length.into());
        }
        if self.config.idle_timeout.is_none() {
            headers.insert(CONNECTION, HeaderValue::from_static("close"));
        }
        if let Some(proxy) = proxy.filter(|_| uri.scheme() == Some(&Scheme::HTTP)) {
            headers.extend(proxy.basic_auth().map(|login| (PROXY_AUTHORIZATION, login.clone())));
        } else {
            let target = uri.query().map_or_else(|| uri.path().to_owned(), |query| format!("{}?{query}", uri.path()));
            *request.uri_mut() = target.parse().map_err(|_| Error::invalid_url())?;
        }
        Ok(())
    }

    async fn exchange(
        &self,
        mut connection: Connection,
        origin: &Uri,
        request: &Request<Bytes>,
    ) -> Result<Response<Bytes>, Error> {
        let limit = self.config.response_timeout;
        let response = tokio::time::timeout(limit, connection.exchange(request.clone(), &self.config)).await;
        let response = response.map_err(|_| Error::timeout(ErrorKind::Timeout, "answer", limit))??;
        if let Some(idle_timeout) = self.config.idle_timeout
            && (response.status().is_success() || request.body().len() <= SMALL_BODY_BYTES)
        {
            self.pool.put(origin.clone(), connection, idle_timeout);
        }
        Ok(response)
    }
}

/// Scheme, host and port.
fn origin(uri: &Uri) -> Result<Uri, Error> {
    let (Some(scheme @ ("http" | "https")), Some(authority)) = (uri.scheme_str(), uri.authority()) else {
        return Err(Error::invalid_url());
    };
    // `Uri` treats a malformed port as absent, which would send the request to the default port.
    if authority.as_str().contains('@') || (authority.port().is_none() && authority.host() != authority.as_str()) {
        return Err(Error::invalid_url());
    }
    format!("{scheme}://{authority}/").parse().map_err(|_| Error::invalid_url())
}
