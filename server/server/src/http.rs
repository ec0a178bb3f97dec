//! The HTTP and HTTPS listeners, which pass requests to the admin API or to a publishing or consuming session.

mod client;
mod dead_peers;
mod deferred_eof;
pub(crate) mod forwarding;
mod header_case;
mod iceberg;
mod keep_alive;
mod legacy_relay;
mod mqtt_upgrade;
mod ndjson;
pub(crate) mod pages;
mod pulsar_upgrade;
mod rabbitmq;
mod recovery;
mod schema_registry;
mod sessions;
mod shares;
pub(crate) mod waiting;
mod websocket;
pub(crate) mod worker_calls;

use crate::acceptor::{AcceptedConn, Acceptor};
use crate::cluster::recovery::RegionRecovery;
use crate::conn::PulsarHandler;
use crate::handshake_limiter::UnauthenticatedConn;
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming, Ports};
use crate::metrics::{Encoding, ServerMetrics};
use crate::node_handle::{NodeHandle, ShardInput};
use crate::services::ServiceHandler;
use crate::shard_set::ShardSet;
use crate::tiered::StoreHandle;
use crate::view_sync::ViewSync;
use admin::{HttpBody, HttpRequest, HttpResponse, Method, Scheme, WorkerCall};
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::map_response;
use axum::response::{IntoResponse, Response};
use dead_peers::AddressPair;
use deferred_eof::DeferredEof;
use forwarding::Forwarder;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use hyper_util::service::TowerToHyperService;
use keep_alive::HeadTimer;
use net::transport::Stream;
use pages::{PageRequest, Pages};
use sessions::SessionRegistry;
use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};

/// Largest request body, in bytes: more than any policy needs.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Largest request head, in bytes: a token of 32 KiB and the usual 16 KiB.
const HEAD_BYTES_MAX: usize = 48 * 1024;
/// Timeout for the head of a connection's first request. Later requests get more time (`keep_alive`).
const HEAD_TIME_MAX: Duration = Duration::from_secs(10);
/// Timeout for a request body.
const BODY_TIME_MAX: Duration = Duration::from_secs(10);
/// The header in which Pulsar's proxy names the original principal.
const ORIGINAL_PRINCIPAL: &str = "x-original-principal";
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// Chooses an advertised listener, whatever the port is.
const LISTENER_NAME: &str = "x-pulsar-listenername";
/// The body of the redirect from `/`, for a client that does not follow it.
const ROOT_TEXT: &str = "Meridian's console is at /ui/, and the description of its HTTP API at /openapi.json\n";
/// Connections served at once; further ones wait to be accepted.
pub(crate) const CONNECTIONS_MAX: usize = 8192;

/// Serves the connections of the HTTP and HTTPS listeners.
#[derive(Clone)]
pub(crate) struct HttpHandler {
    view: ViewSync,
    node: NodeHandle,
    renderer: Renderer,
    free_connections: Arc<Semaphore>,
    sessions: SessionRegistry,
    delegates: Delegates,
    /// Set on the ports of RabbitMQ's management API, which serve nothing else.
    rabbitmq: Option<Arc<rabbitmq::Management>>,
}

/// The handlers of the paths that belong neither to the admin API nor to a session.
#[derive(Clone)]
pub(crate) struct Delegates {
    /// Handles the paths under `/ui`.
    pub pages: Option<Arc<dyn Pages>>,
    pub forwarder: Arc<Forwarder>,
    /// `None` if MQTT is off.
    pub mqtt: Option<Arc<ServiceHandler>>,
    /// For upgrades on the HTTP port. `None` if the plaintext Pulsar port is off.
    pub pulsar: Option<Arc<PulsarHandler>>,
    /// For upgrades on the HTTPS port. `None` if the Pulsar TLS port is off.
    pub pulsar_tls: Option<Arc<PulsarHandler>>,
}

impl HttpHandler {
    /// `conns` is the connection id counter of all ports.
    pub(crate) fn new(
        (shards, view): (&ShardSet, ViewSync),
        message_bytes_max: u32,
        conns: Arc<AtomicU64>,
        renderer: Renderer,
        pool: Handle,
        delegates: Delegates,
    ) -> Self {
        let node = shards.first().clone();
        let sessions = SessionRegistry::new(shards, message_bytes_max, conns, pool);
        let free_connections = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        Self { view, node, renderer, free_connections, sessions, delegates, rabbitmq: None }
    }

    pub(crate) fn for_rabbitmq(self, ports: Ports) -> Self {
        Self { rabbitmq: Some(rabbitmq::Management::new(ports)), ..self }
    }
}

impl ConnectionHandler for HttpHandler {
    fn serve(&self, incoming: Incoming) -> ConnectionFuture {
        let handler = self.clone();
        let evicted = incoming.pending.evicted();
        Box::pin(async move {
            tokio::select! {
                () = serve_connection(handler, incoming) => (),
                () = evicted.notified() => tracing::debug!("HTTP connection closed: the oldest of too many without a request"),
            }
        })
    }

    fn syncs_view(&self) -> bool {
        true
    }

    fn connection_slots(&self) -> Option<Arc<Semaphore>> {
        Some(Arc::clone(&self.free_connections))
    }
}

/// The sources of the response bodies that the admin API leaves to the I/O layer.
#[derive(Clone, Debug)]
pub(crate) struct Renderer {
    pub metrics: ServerMetrics,
    pub store: StoreHandle,
    pub workers: Arc<worker_calls::WorkerCalls>,
    /// `None` on a standalone node.
    pub recovery: Option<Arc<RegionRecovery>>,
}

/// State shared by the requests of one connection.
#[derive(Clone)]
struct ConnState {
    handler: HttpHandler,
    /// The two ends of the socket. Behind a proxy, the remote one is not the client.
    ends: AddressPair,
    /// The client's address.
    address: SocketAddr,
    /// Held until the first request is complete.
    pending: Arc<Mutex<Option<UnauthenticatedConn>>>,
    scheme: Scheme,
    tls_common_name: Option<String>,
    /// Of the connection's port.
    acceptor: Arc<Acceptor>,
}

async fn serve_connection(handler: HttpHandler, Incoming { stream, from, acceptor, pending, .. }: Incoming) {
    if let Err(error) = sessions::enable_keepalive(&stream) {
        tracing::debug!("cannot enable TCP keepalive for an HTTP client: {error}");
    }
    let (Ok(local), Ok(remote)) = (stream.local_addr(), stream.peer_addr()) else { return };
    let Some(AcceptedConn { reader, tls, tls_common_name }) = acceptor.accept(stream, from).await else { return };
    let scheme = if tls { Scheme::Https } else { Scheme::Http };
    let timer = HeadTimer::new(keep_alive::IDLE_TIME_MAX, Arc::clone(&handler.free_connections));
    let pending = Arc::new(Mutex::new(Some(pending)));
    let state = ConnState { handler, ends: (local, remote), address: from, pending, scheme, tls_common_name, acceptor };
    let app = Router::new().fallback(handle).layer(map_response(keep_alive::announce)).with_state(state);
    let mut builder = Builder::new(TokioExecutor::new()).http1_only();
    builder.http1().timer(timer).header_read_timeout(HEAD_TIME_MAX).max_buf_size(HEAD_BYTES_MAX);
    let service = TowerToHyperService::new(app);
    if let Err(error) =
        builder.serve_connection_with_upgrades(TokioIo::new(DeferredEof::new(Stream::new(reader))), service).await
    {
        tracing::debug!("HTTP connection ended: {error}");
    }
}

/// Probes and metrics report on this node alone. Messages wait once per connection, as on the other ports.
fn needs_current_view(state: &ConnState, path: &str) -> bool {
    if path.starts_with("/topics/") {
        return state.pending.lock().unwrap_or_else(PoisonError::into_inner).is_some();
    }
    !path.starts_with("/readyz/primary/")
        && !matches!(
            path.trim_end_matches('/'),
            "/livez" | "/readyz" | "/status.html" | "/metrics" | "/admin/v2/brokers/ready"
        )
}

async fn handle(State(state): State<ConnState>, request: Request) -> Response {
    if needs_current_view(&state, request.uri().path()) {
        state.handler.view.wait().await;
    }
    if let Some(management) = state.handler.rabbitmq.clone() {
        return Box::pin(rabbitmq::respond(management, state, request)).await;
    }
    if iceberg::is_catalog_path(request.uri().path()) {
        return Box::pin(iceberg::adapt(request, |request| respond(state, request))).await;
    }
    let is_for_registry = schema_registry::endpoint_of(request.uri().path()).is_some();
    let response = respond(state, request).await;
    if is_for_registry { schema_registry::convert(response).await } else { response }
}

async fn respond(state: ConnState, request: Request) -> Response {
    if request.uri().path() == mqtt_upgrade::PATH {
        return mqtt_upgrade::respond(state, request);
    }
    if request.uri().path() == pulsar_upgrade::PATH {
        return pulsar_upgrade::respond(state, request);
    }
    let request = match state.handler.sessions.try_handle(&state, request).await {
        Ok(response) => return response,
        Err(request) => request,
    };
    let ConnState { handler, address, pending, scheme, tls_common_name, acceptor, .. } = state;
    let HttpHandler { node, renderer, delegates: Delegates { pages, forwarder, .. }, .. } = handler;
    let (parts, body) = request.into_parts();
    let Some(method) = method_of(&parts.method) else {
        return error_response(StatusCode::METHOD_NOT_ALLOWED, "use GET, PUT, POST or DELETE");
    };
    let (body, deferred) =
        if WorkerCall::defers_body(parts.uri.path()) { (Body::empty(), Some(body)) } else { (body, None) };
    let body = match tokio::time::timeout(BODY_TIME_MAX, to_bytes(body, BODY_BYTES_MAX)).await {
        Ok(Ok(body)) => body,
        Ok(Err(_)) => return error_response(StatusCode::PAYLOAD_TOO_LARGE, "a request body has at most 1 MiB"),
        Err(_) => return error_response(StatusCode::REQUEST_TIMEOUT, "the request body did not arrive within 10 s"),
    };
    drop(pending.lock().unwrap_or_else(PoisonError::into_inner).take());
    // Pulsar's proxy appends its header after any that its client forged.
    if parts.headers.get_all(ORIGINAL_PRINCIPAL).iter().nth(1).is_some() {
        return error_response(
            StatusCode::BAD_REQUEST,
            "X-Original-Principal is there twice: only the proxy may send it",
        );
    }
    let text = |name: &str| text_of(&parts.headers, name);
    if parts.uri.path() == "/" && method == Method::Get && pages.is_some() {
        // Relative, so that it also works below a proxy's path prefix.
        return (StatusCode::TEMPORARY_REDIRECT, [(header::LOCATION, "ui/")], ROOT_TEXT).into_response();
    }
    let authorization = text(header::AUTHORIZATION.as_str());
    let original_principal = text(ORIGINAL_PRINCIPAL);
    let host = parts.uri.authority().map(|authority| authority.as_str()).or_else(|| text(header::HOST.as_str()));
    let mut request = HttpRequest {
        scheme,
        method,
        path: parts.uri.path().to_owned(),
        query: parts.uri.query().unwrap_or_default().to_owned(),
        peer: address.to_string(),
        host: host.map(str::to_owned),
        listener: text(LISTENER_NAME)
            .filter(|name| !name.is_empty())
            .or(acceptor.listener.as_deref())
            .map(str::to_owned),
        authorization: authorization.map(str::to_owned),
        original_principal: original_principal.map(str::to_owned),
        tls_common_name,
        body,
    };
    if let Err(reason) = schema_registry::select_namespace(&mut request, &parts.headers) {
        return error_response(StatusCode::UNAUTHORIZED, &reason);
    }
    if request.path.starts_with(forwarding::PREFIX) {
        return Box::pin(forwarder.forward(request)).await;
    }
    match pages.filter(|_| pages::is_console_path(&request.path)) {
        Some(pages) => pages.handle(PageRequest::new(request, parts.headers, node, renderer)).await,
        None => {
            let mut original = Request::from_parts(parts, deferred.unwrap_or_else(|| request.body.clone().into()));
            original.extensions_mut().insert(address.ip());
            let response = call_admin(&node, &renderer, request, &mut original).await;
            worker_calls::discard_body(original).await;
            response
        }
    }
}

/// Sends a request to the admin API and waits for its response. A worker gets the `original`, with its body.
pub(crate) async fn call_admin(
    node: &NodeHandle,
    renderer: &Renderer,
    request: HttpRequest,
    original: &mut Request,
) -> Response {
    let encoding = Encoding::accepted_by(original.headers());
    let (reply, admin_response) = oneshot::channel();
    if node.send(ShardInput::Http { request, reply }).await.is_err() {
        return error_response(StatusCode::SERVICE_UNAVAILABLE, "the server is stopping");
    }
    match tokio::time::timeout(RESPONSE_TIMEOUT, admin_response).await {
        Ok(Ok(HttpResponse { body: HttpBody::Worker(call), .. })) => renderer.workers.complete(*call, original).await,
        Ok(Ok(HttpResponse { body: HttpBody::Recovery(request), .. })) => {
            recovery::respond(renderer.recovery.as_ref(), request).await
        }
        Ok(Ok(response)) => header_case::apply(render(response.decompressed(), renderer, encoding).await).await,
        Ok(Err(_)) => error_response(StatusCode::SERVICE_UNAVAILABLE, "the request was dropped; try again"),
        Err(_) => error_response(StatusCode::GATEWAY_TIMEOUT, "no answer within 30 s; the outcome is unknown"),
    }
}

fn text_of<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

fn method_of(method: &axum::http::Method) -> Option<Method> {
    match method.as_str() {
        "GET" | "HEAD" => Some(Method::Get),
        "PUT" => Some(Method::Put),
        "POST" => Some(Method::Post),
        "DELETE" => Some(Method::Delete),
        _ => None,
    }
}

fn error_response(status: StatusCode, reason: &str) -> Response {
    let body = serde_json::json!({ "reason": reason }).to_string();
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}

async fn render(admin_response: HttpResponse, renderer: &Renderer, encoding: Encoding) -> Response {
    let mut response =
        Response::builder().status(admin_response.status).header(header::CONTENT_TYPE, admin_response.content_type);
    for (name, value) in &admin_response.headers {
        response = response.header(name, value);
    }
    if matches!(admin_response.body, HttpBody::Metrics(_)) {
        response = response.header(header::VARY, "Accept-Encoding");
        if encoding == Encoding::Gzip {
            response = response.header(header::CONTENT_ENCODING, "gzip");
        }
    }
    let body = match admin_response.body {
        HttpBody::StoreCheck => {
            Some(Body::from(serde_json::json!({ "store": renderer.store.check().await }).to_string()))
        }
        body => renderer.metrics.body(body, encoding).await,
    };
    let Some(body) = body else {
        return error_response(
            StatusCode::SERVICE_UNAVAILABLE,
            "too many concurrent metrics requests: try again in a moment",
        );
    };
    response.body(body).unwrap_or_else(|_| {
        error_response(StatusCode::INTERNAL_SERVER_ERROR, "the response contains an invalid HTTP header")
    })
}
