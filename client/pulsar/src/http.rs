//! HTTP client for the admin API and the playground's control port: authentication, server failover, redirects.
//!
//! If the address that a node advertises is unreachable, the server of the user's admin URL forwards the requests to that node.
//!
//! Requests never go through a proxy: `HTTP_PROXY` is usually set to reach the internet, not a region's nodes.

mod form;
mod warning;

pub use form::Form;

use crate::access::{Caller, DIRECT_CONNECT_TIMEOUT, Security, WebUrl};
use crate::cause::Cause;
use crate::exit::Failure;
use crate::stream::explain_tls;
use bytes::Bytes;
use net::http_client::http::header::{AUTHORIZATION, CONTENT_TYPE};
use net::http_client::http::uri::PathAndQuery;
use net::http_client::http::{Request, Response};
use net::http_client::{Client, Config, ErrorKind, Proxies, Tls};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// Default response timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(35);
/// The largest file that is uploaded or downloaded.
pub const TRANSFER_BYTES_MAX: usize = 128 << 20;
/// Default response timeout of a transfer, during which a worker may compile a function.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(600);
const REDIRECTS_MAX: usize = 5;
/// Well below the time after which servers and load balancers close an idle connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);
const FORWARD_PREFIX: &str = "/admin/v2/meridian/forward/";
/// Set on the response of the node that a forwarded request has named.
const FORWARDED: &str = "x-meridian-forwarded";
/// Everything but RFC 3986's unreserved characters.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// A complete HTTP response.
#[derive(Debug)]
pub struct HttpResponse {
    pub status: u16,
    pub body: Vec<u8>,
    pub headers: Vec<(String, String)>,
}

impl HttpResponse {
    pub fn header(&self, wanted: &str) -> Option<&str> {
        self.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value.as_str())
    }

    /// The texts of all `Warning` headers.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let headers = self.headers.iter().filter(|(name, _)| name.eq_ignore_ascii_case("warning"));
        headers.flat_map(|(_, value)| warning::texts(value))
    }

    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// The body as JSON; null when it is empty or something else.
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or(Value::Null)
    }

    /// The error message of a failed response.
    pub fn reason(&self) -> String {
        match self.json().get("reason").and_then(Value::as_str) {
            Some(reason) => format!("{} (HTTP {})", reason, self.status),
            None => format!("HTTP {} {}", self.status, String::from_utf8_lossy(&self.body)),
        }
    }

    /// What a failed response says beyond its status.
    pub fn cause(&self) -> Option<Cause> {
        Cause::of_http(self.status, self.json().get("reason")?.as_str()?)
    }

    /// Whether the server lacks the route, and not only the object.
    pub fn is_unknown_path(&self) -> bool {
        matches!(self.cause(), Some(Cause::UnknownPath | Cause::UnknownMeridianPath))
    }

    /// A failed response as the failure of a command.
    pub fn failure(&self) -> Failure {
        Failure::refused(self.reason()).with_status(self.status).with_cause(self.cause())
    }
}

impl From<Response<Bytes>> for HttpResponse {
    fn from(response: Response<Bytes>) -> Self {
        let (head, body) = response.into_parts();
        let headers = head.headers.iter();
        let headers = headers.map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into()));
        Self { status: head.status.as_u16(), body: body.into(), headers: headers.collect() }
    }
}

/// A client for one admin URL and one set of credentials.
#[derive(Clone, Debug)]
pub struct HttpClient {
    url: WebUrl,
    /// The user's admin URL. It differs from `url` in a client for another node of the same region.
    entry: WebUrl,
    caller: Caller,
    client: Client,
}

/// Why a request got no response.
enum SendError {
    /// No server accepted a connection, so the request was not sent.
    NotConnected(Failure),
    Other(Failure),
}

impl From<SendError> for Failure {
    fn from(error: SendError) -> Self {
        let (SendError::NotConnected(failure) | SendError::Other(failure)) = error;
        failure
    }
}

/// The parts of a request that stay the same across redirects.
#[derive(Clone, Copy)]
struct RequestParts<'a> {
    method: &'a str,
    content_type: &'a str,
    body: &'a Bytes,
}

impl HttpClient {
    pub fn new(url: WebUrl, caller: Caller) -> Self {
        let timeout = caller.timeout.unwrap_or(REQUEST_TIMEOUT);
        let owner = caller.clone();
        let client = Client::new(Config {
            tls: Tls { config: Arc::new(move || owner.tls()), explain: explain_tls },
            proxies: Proxies::default(),
            connect_timeout: timeout,
            response_timeout: timeout,
            idle_timeout: None,
            response_bytes_max: RESPONSE_BYTES_MAX,
        });
        Self { entry: url.clone(), url, caller, client }
    }

    /// A client for another node of the same region, at the address that the node advertises.
    #[must_use]
    pub fn for_node(&self, url: WebUrl) -> Self {
        Self { url, ..self.clone() }
    }

    /// Keeps connections for further requests.
    pub fn with_keep_alive(self) -> Self {
        Self {
            client: Client::new(Config { idle_timeout: Some(IDLE_TIMEOUT), ..self.client.config().clone() }),
            ..self
        }
    }

    /// A client without credentials, e.g. for a playground's control port.
    ///
    /// # Errors
    /// If `url` is invalid.
    pub fn anonymous(url: &str) -> Result<Self, Failure> {
        Ok(Self::new(WebUrl::parse(url)?, Caller::anonymous()))
    }

    /// Sends one request to the first reachable server, and follows redirects. `path` starts with `/` and is already encoded.
    ///
    /// # Errors
    /// Exit code 69 if no server is reachable or the response cannot be read.
    pub async fn send(&self, method: &str, path: &str, body: Option<&Value>) -> Result<HttpResponse, Failure> {
        let body = body.map(Value::to_string).unwrap_or_default().into();
        self.follow(path, RequestParts { method, content_type: "application/json", body: &body }).await
    }

    /// Like [`Self::send`], with the limits for uploading a form or downloading a file.
    pub async fn transfer(&self, method: &str, path: &str, form: Option<&Form>) -> Result<HttpResponse, Failure> {
        let client = Client::new(Config {
            response_timeout: self.caller.timeout.unwrap_or(TRANSFER_TIMEOUT),
            response_bytes_max: TRANSFER_BYTES_MAX,
            ..self.client.config().clone()
        });
        let (content_type, body) = &form.map(Form::encode).unwrap_or_default();
        Self { client, ..self.clone() }.follow(path, RequestParts { method, content_type, body }).await
    }

    async fn follow(&self, path: &str, parts: RequestParts<'_>) -> Result<HttpResponse, Failure> {
        let mut url = self.url.clone();
        let mut path = path.to_owned();
        for _ in 0..REDIRECTS_MAX {
            let response = if url == self.entry {
                self.send_once(&self.client, &url, &path, parts).await?
            } else {
                Box::pin(self.send_or_forward(&url, &path, parts)).await?
            };
            let Some(location) =
                response.header("location").filter(|_| matches!(response.status, 301 | 302 | 307 | 308))
            else {
                return Ok(response);
            };
            if location.starts_with('/') {
                location.clone_into(&mut path);
                continue;
            }
            let (server, rest) =
                split(location).ok_or_else(|| Failure::refused(format!("a redirect to '{location}'")))?;
            let next = WebUrl::parse(server)?;
            if url.security == Security::Tls && next.security == Security::Plaintext {
                let reason = format!(
                    "the server redirects this request to {location}, in plaintext: use that address directly \
                         if that is intended"
                );
                return Err(Failure::refused(reason));
            }
            url = next;
            path = rest.to_owned();
        }
        Err(Failure::refused(format!("{} {path}: more than {REDIRECTS_MAX} redirects", parts.method)))
    }

    /// Sends a request to an advertised address directly if possible, and otherwise through the entry.
    async fn send_or_forward(
        &self,
        url: &WebUrl,
        path: &str,
        parts: RequestParts<'_>,
    ) -> Result<HttpResponse, Failure> {
        let address = url.servers.join(",");
        if !self.caller.forwarded.contains(&address) {
            let config = self.client.config();
            let connect_timeout = config.connect_timeout.min(DIRECT_CONNECT_TIMEOUT);
            let impatient = Client::new(Config { connect_timeout, ..config.clone() });
            match self.send_once(&impatient, url, path, parts).await {
                Err(SendError::NotConnected(_)) => (),
                result => return Ok(result?),
            }
        }

        let forward_path = format!("{FORWARD_PREFIX}{}{path}", encode(&address));
        let result = self.send_once(&self.client, &self.entry, &forward_path, parts).await;
        let was_forwarded = result.as_ref().is_ok_and(|response| response.header(FORWARDED).is_some());
        self.caller.forwarded.record(&address, was_forwarded);
        match result {
            Ok(response) if was_forwarded => Ok(response),
            Ok(response) if response.status == 502 => Err(Failure::unreachable(format!(
                "{} {}://{address}{path}: the address is unreachable, and the node of the admin URL {}",
                parts.method,
                url.scheme(),
                response.reason()
            ))),
            Ok(response) if response.status != 404 => Ok(response),
            Err(SendError::Other(failure)) => Err(failure),
            // The entry is older or gone, or the address belongs to another region. The node may also just be slow.
            Ok(_) | Err(SendError::NotConnected(_)) => Ok(self.send_once(&self.client, url, path, parts).await?),
        }
    }

    async fn send_once(
        &self,
        client: &Client,
        url: &WebUrl,
        path: &str,
        RequestParts { method, content_type, body }: RequestParts<'_>,
    ) -> Result<HttpResponse, SendError> {
        if let Err(error) = path.parse::<PathAndQuery>() {
            return Err(SendError::Other(Failure::refused(format!("{method} {path}: {error}"))));
        }
        let mut last = SendError::Other(Failure::unreachable("no server is named"));
        for server in &url.servers {
            let target = format!("{}://{server}{path}", url.scheme());
            let unreachable =
                |error: &dyn std::fmt::Display| Failure::unreachable(format!("{method} {target}: {error}"));
            let mut request = Request::builder().method(method).uri(&target);
            let authorization = self.caller.auth.header().map_err(|error| SendError::Other(Failure::config(error)))?;
            if let Some(header) = authorization {
                request = request.header(AUTHORIZATION, header);
            }
            if !body.is_empty() || matches!(method, "PUT" | "POST") {
                request = request.header(CONTENT_TYPE, content_type);
            }
            let sent = match request.body(body.clone()) {
                Ok(request) => client.send(request).await,
                Err(error) => {
                    last = SendError::Other(unreachable(&error));
                    continue;
                }
            };
            last = match sent {
                Ok(response) => return Ok(response.into()),
                Err(error) => match error.kind() {
                    // A local configuration error would recur with every server.
                    ErrorKind::Config => return Err(SendError::Other(Failure::config(error))),
                    ErrorKind::Connect => {
                        SendError::NotConnected(unreachable(&format!("{error}; is the server running there?")))
                    }
                    ErrorKind::Resolve => SendError::NotConnected(unreachable(&error)),
                    ErrorKind::Handshake => SendError::Other(unreachable(&error)),
                    // The request may have been executed, so no other server gets it.
                    ErrorKind::Timeout | ErrorKind::Interrupted | ErrorKind::TooLarge => {
                        return Err(SendError::Other(unreachable(&error)));
                    }
                },
            };
        }
        Err(last)
    }
}

/// Splits `https://host:port/path` into origin and path.
fn split(url: &str) -> Option<(&str, &str)> {
    let host = url.find("://")? + 3;
    let path = url[host..].find('/').map_or(url.len(), |at| host + at);
    Some((&url[..path], if path == url.len() { "/" } else { &url[path..] }))
}

/// Encodes one segment of a path or a value of a query.
pub fn encode(text: &str) -> String {
    encode_bytes(text.as_bytes())
}

pub fn encode_bytes(bytes: &[u8]) -> String {
    percent_encode(bytes, RESERVED).to_string()
}

#[cfg(test)]
mod tests;
