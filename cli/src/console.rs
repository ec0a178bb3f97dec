//! Console backend under `/ui`: static files, and the few operations that one node's admin API cannot provide.
//!
//! A browser talks to one address. Its requests for other nodes are proxied via `/ui/api/nodes/N/…`, and a switchover or
//! failover is driven here by the code of `meridian geo`.
//!
//! **Invariants**
//! - I1  forwarded requests carry only the user's own `Authorization`: the console has no permissions.
//! - I2  nothing is forwarded until this node's admin API has authorized the user, who names a node, never an address.
//! - I3  a page on another site cannot make a browser change anything here (CSRF).
//!
//! **Out of scope**  The pages (`console/` at the root), the metrics (`admin::console`).
//!
//! **Tests**  `chaos/live/python/console.py`.

mod files;
mod moves;

use axum::body::to_bytes;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use client::access::{Caller, ClientConfig, Credentials};
use client::admin::api::items;
use client::exit::Failure;
use client::http::HttpClient;
use futures_util::future::BoxFuture;
use net::tls::ClientTlsOptions;
use parity::MoveKind;
use serde_json::{Value, json};
use server::{ConsoleLogin, LoginError, PageRequest, Pages, ServerConfig};
use std::path::PathBuf;

const API: &str = "/admin/v2/meridian/console";
/// Path prefixes that may be forwarded to other nodes.
const FORWARDED_PREFIXES: [&str; 3] = ["admin/v2/", "topics/", "ui/api/health"];
/// Size limit for this node's `nodes` and `health` responses.
const RESPONSE_BYTES_MAX: usize = 1 << 20;
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

/// The console of one server.
#[derive(Debug)]
pub(crate) struct Console {
    data: PathBuf,
    /// TLS trust settings, without credentials.
    anonymous: Caller,
    login: Option<ConsoleLogin>,
}

/// The error is a response that ends the request early.
type HandlerResult<T = Response> = Result<T, Box<Response>>;

impl Pages for Console {
    fn handle(&self, request: PageRequest) -> BoxFuture<'_, Response> {
        Box::pin(async move {
            let mut response = self.route(&request).await.unwrap_or_else(|error| *error);
            let headers = response.headers_mut();
            headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
            headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
            headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
            headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
            response
        })
    }
}

impl Console {
    pub(crate) fn of(config: &ServerConfig) -> Result<Self, Failure> {
        let login = ConsoleLogin::of(config).map_err(|error| Failure::config(error.to_string()))?;
        let own = || config.generated_certificate_dir().map(|dir| dir.join("ca.pem"));
        let options = ClientTlsOptions { trust: config.tls.server_trust.clone().or_else(own), ..Default::default() };
        Ok(Self { data: config.data.clone(), anonymous: Caller::new(Credentials::Anonymous, options), login })
    }

    async fn route(&self, request: &PageRequest) -> HandlerResult {
        let Some(path) = request.path().strip_prefix("/ui/") else {
            return Ok(Redirect::temporary("ui/").into_response());
        };
        let of_node = path.strip_prefix("api/nodes/").and_then(|rest| rest.split_once('/'));
        // I3: this content type needs a CORS preflight, which the server never approves.
        let is_json = header_value(request, "content-type").is_some_and(|kind| kind.starts_with("application/json"));
        if !is_json && (request.method() != "GET" || of_node.is_some()) {
            return Err(reject(StatusCode::UNSUPPORTED_MEDIA_TYPE, "send Content-Type: application/json"));
        }
        match (request.method(), path, of_node) {
            (_, _, Some((node, rest))) => self.forward(request, node, rest).await,
            ("GET", "api/build", _) => Ok(reply(StatusCode::OK, &json!(files::build()))),
            ("GET", "api/health", _) => self.health(request).await,
            ("POST", "api/switchover", _) => self.move_primary(request, MoveKind::Switchover).await,
            ("POST", "api/failover", _) => self.move_primary(request, MoveKind::Failover).await,
            ("POST", "api/readiness", _) => self.check_readiness(request).await,
            ("GET", "api/openid", _) => Ok(reply(StatusCode::OK, &json!({ "isEnabled": self.login.is_some() }))),
            ("GET", "api/openid/authorization", _) => Ok(login_step(self.login()?.authorization().await)),
            ("POST", "api/openid/token", _) => Ok(login_step(self.login()?.exchange(&body_of(request)?).await)),
            ("GET", name, _) => files::serve(name, header_value(request, "if-none-match"))
                .ok_or_else(|| reject(StatusCode::NOT_FOUND, "the console has no such file: it begins at /ui/")),
            _ => Err(reject(StatusCode::METHOD_NOT_ALLOWED, "the console's files are read with GET")),
        }
    }

    fn login(&self) -> HandlerResult<&ConsoleLogin> {
        let reason = "single sign-on is off on this node: set [auth] openid_console_client_id";
        self.login.as_ref().ok_or_else(|| reject(StatusCode::NOT_FOUND, reason))
    }

    /// This node's health from the admin API, plus its disk usage.
    async fn health(&self, request: &PageRequest) -> HandlerResult {
        let mut health = read(request, "health").await?;
        let data = self.data.clone();
        if let Ok(Ok(disk)) = tokio::task::spawn_blocking(move || rustix::fs::statvfs(&data)).await {
            // Like `df`: blocks reserved for root are neither used nor free.
            let used = disk.f_blocks.saturating_sub(disk.f_bfree).saturating_mul(disk.f_frsize);
            let limit = used.saturating_add(disk.f_bavail.saturating_mul(disk.f_frsize));
            health["disk"] = json!({ "usage": used, "limit": limit });
        }
        Ok(reply(StatusCode::OK, &health))
    }

    /// Forwards a request to another node, following redirects.
    async fn forward(&self, request: &PageRequest, node: &str, path: &str) -> HandlerResult {
        if !FORWARDED_PREFIXES.iter().any(|start| path.starts_with(start)) {
            return Err(reject(StatusCode::NOT_FOUND, "only /admin/v2 and /topics are passed on to other nodes"));
        }
        let node = node.parse().map_err(|_| reject(StatusCode::NOT_FOUND, "a node is named by its number"))?;
        let access = self.access(request, Some(node)).await?;
        let body: Option<Value> = if request.body().is_empty() { None } else { Some(body_of(request)?) };
        let target = format!("/{path}?{}", request.query());
        let http = HttpClient::new(access.web, access.caller);
        let response = http.send(request.method(), &target, body.as_ref()).await.map_err(|failure| failed(&failure))?;
        let status = StatusCode::from_u16(response.status).unwrap_or(StatusCode::BAD_GATEWAY);
        Ok((status, [(header::CONTENT_TYPE, "application/json")], response.body).into_response())
    }

    async fn check_readiness(&self, request: &PageRequest) -> HandlerResult {
        let access = self.access(request, None).await?;
        let check: moves::Check = body_of(request)?;
        Ok(reply(StatusCode::OK, &check.run(access).await.map_err(|failure| failed(&failure))?))
    }

    async fn move_primary(&self, request: &PageRequest, kind: MoveKind) -> HandlerResult {
        let access = self.access(request, None).await?;
        let wanted: moves::Move = body_of(request)?;
        // A separate task, so that closing the page does not leave a move half done.
        let moving = tokio::runtime::Handle::current().spawn(wanted.run(access, kind));
        let outcome = moving.await.map_err(|_| reject(StatusCode::SERVICE_UNAVAILABLE, "the server is stopping"))?;
        Ok(reply(StatusCode::OK, &outcome.map_err(|failure| failed(&failure))?))
    }

    /// Client configuration for calling a node of this region (by default this one) as the user (I1, I2).
    async fn access(&self, request: &PageRequest, node: Option<u64>) -> HandlerResult<ClientConfig> {
        // Forwarding drops this header, which would give the request all the proxy's permissions.
        if request.headers.contains_key("x-original-principal") {
            return Err(reject(StatusCode::FORBIDDEN, "requests of a proxy (X-Original-Principal) are not passed on"));
        }
        let listing = read(request, "nodes").await?;
        let id = node.or_else(|| listing["here"].as_u64()).unwrap_or_default();
        let found = items(&listing["nodes"]).find(|node| node["id"] == id);
        let found = found.ok_or_else(|| reject(StatusCode::NOT_FOUND, &format!("the region has no node {id}")))?;
        let url = found["url"].as_str().ok_or_else(|| {
            reject(
                StatusCode::BAD_GATEWAY,
                &format!("node {id} has no port of the kind, HTTP or HTTPS, that you use here"),
            )
        })?;
        let mut caller = self.anonymous.clone();
        caller.auth = header_value(request, "authorization")
            .map_or(Credentials::Anonymous, |header| Credentials::Forwarded(header.to_owned()));
        ClientConfig::of_admin(url, caller).map_err(|failure| failed(&failure))
    }
}

/// Calls this node's admin API as the user; error responses are passed through.
async fn read(request: &PageRequest, what: &str) -> HandlerResult<Value> {
    let response = request.get(&format!("{API}/{what}")).await;
    if !response.status().is_success() {
        return Err(Box::new(response));
    }
    let body = to_bytes(response.into_body(), RESPONSE_BYTES_MAX).await.unwrap_or_default();
    serde_json::from_slice(&body)
        .map_err(|_| reject(StatusCode::INTERNAL_SERVER_ERROR, "this node's response is not JSON"))
}

fn login_step(outcome: Result<Value, LoginError>) -> Response {
    match outcome {
        Ok(body) => reply(StatusCode::OK, &body),
        Err(error @ LoginError::Refused(_)) => *reject(StatusCode::BAD_REQUEST, &error.to_string()),
        Err(error @ LoginError::Unavailable(_)) => *reject(StatusCode::BAD_GATEWAY, &error.to_string()),
    }
}

fn header_value<'a>(request: &'a PageRequest, name: &str) -> Option<&'a str> {
    request.headers.get(name).and_then(|value| value.to_str().ok())
}

fn body_of<T: serde::de::DeserializeOwned>(request: &PageRequest) -> HandlerResult<T> {
    serde_json::from_slice(request.body()).map_err(|error| {
        reject(StatusCode::BAD_REQUEST, &format!("the body cannot be read: {:.500}", error.to_string()))
    })
}

fn reply(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], body.to_string()).into_response()
}

fn reject(status: StatusCode, reason: &str) -> Box<Response> {
    Box::new(reply(status, &json!({ "reason": reason })))
}

fn failed(failure: &Failure) -> Box<Response> {
    // Here the remedy is a server setting, not a client flag.
    let reason = failure.reason().replace("--tls-trust-certs", "[tls] server_trust_certs_file");
    reject(if failure.is_unreachable() { StatusCode::BAD_GATEWAY } else { StatusCode::PRECONDITION_FAILED }, &reason)
}
