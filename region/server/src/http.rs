//! HTTP and HTTPS: every request becomes plain data, for the admin API or for a session that publishes or reads.

mod client;
mod desk;
mod ending;
pub(crate) mod inbox;
mod keep_alive;
mod lines;
pub(crate) mod pages;
mod relay;
mod shares;
mod socket;
mod spelling;
mod vanished;

use crate::boot::listeners::accept;
use crate::conn::ConnContext;
use crate::door::{Door, Visitor};
use crate::entrance::{Entrance, EntranceLimits, Guest};
use crate::limits::Places;
use crate::numbers::{Encoding, ShellNumbers};
use crate::shard::{NodeHandle, ShardInput};
use crate::task;
use admin::{HttpBody, HttpRequest, HttpResponse, Method, Scheme};
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::map_response;
use axum::response::Response;
use desk::Desk;
use ending::Ending;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use hyper_util::service::TowerToHyperService;
use keep_alive::HeadTimer;
use pages::{Pages, Visit};
use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};
use transport::Stream;

/// Largest request body, in bytes: more than any policy needs.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Largest request head, in bytes: a token of 32 KiB and the usual 16 KiB.
const HEAD_BYTES_MAX: usize = 48 * 1024;
/// Longest that the head of a connection's first request may take. Later ones have more time (`keep_alive`).
const HEAD_TIME_MAX: Duration = Duration::from_secs(10);
/// Longest that the body of a request may take.
const BODY_TIME_MAX: Duration = Duration::from_secs(10);
/// For whom a proxy asks, as Pulsar's proxy writes it.
const ORIGINAL_PRINCIPAL: &str = "x-original-principal";
/// Longest that an answer may take.
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// Connections served at once; further ones wait to be accepted.
const CONNECTIONS_MAX: usize = 8192;
/// Connections without a whole request yet: they never take all places.
const HTTP_GUESTS: EntranceLimits = EntranceLimits { guests_max: CONNECTIONS_MAX / 4, per_address_max: 512 };

/// What both ports share.
#[derive(Clone)]
pub(crate) struct Web {
    node: NodeHandle,
    numbers: ShellNumbers,
    pool: Handle,
    entrance: Arc<Entrance>,
    room: Arc<Semaphore>,
    desk: Desk,
    pages: Option<Arc<dyn Pages>>,
}

impl Web {
    /// `conns` numbers the clients of all ports.
    pub(crate) fn new(context: &ConnContext, conns: Arc<AtomicU64>, numbers: ShellNumbers, pool: Handle) -> Self {
        let room = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        let (node, desk) = (context.node.clone(), Desk::new(context, conns, pool.clone()));
        Self { node, numbers, pool, entrance: Entrance::new("http", HTTP_GUESTS), room, desk, pages: None }
    }

    /// The same, with somebody who answers under `/ui`.
    pub(crate) fn with_pages(self, pages: Option<Arc<dyn Pages>>) -> Self {
        Self { pages, ..self }
    }
}

/// What the requests of one connection share.
#[derive(Clone)]
struct Peer {
    node: NodeHandle,
    numbers: ShellNumbers,
    /// Where it is connected here.
    here: SocketAddr,
    address: SocketAddr,
    /// Until the first request is here.
    guest: Arc<Mutex<Option<Guest>>>,
    scheme: Scheme,
    tls_common_name: Option<String>,
    desk: Desk,
    pages: Option<Arc<dyn Pages>>,
}

/// Serves one port as long as the server runs.
pub(crate) async fn serve(listener: TcpListener, door: Arc<Door>, places: Places, web: Web) {
    loop {
        let Ok(permit) = Arc::clone(&web.room).acquire_owned().await else { return };
        let (stream, from) = accept(&listener, &places).await;
        let (guest, door, own) = (web.entrance.admit(from.ip()), Arc::clone(&door), web.clone());
        task::spawn(&web.pool, "http-connection", async move {
            let leave = guest.leave();
            tokio::select! {
                () = serve_connection(stream, from, &door, own, guest) => (),
                () = leave.notified() => tracing::debug!("HTTP connection closed: the oldest of too many without a request"),
            }
            drop(permit);
        });
    }
}

async fn serve_connection(stream: TcpStream, from: SocketAddr, door: &Door, web: Web, guest: Guest) {
    if let Err(error) = desk::watch_peer(&stream) {
        tracing::debug!("an HTTP client that dies may not be noticed: {error}");
    }
    let Ok(here) = stream.local_addr() else { return };
    let Some(Visitor { reader, tls, tls_common_name }) = door.let_in(stream, from).await else { return };
    let scheme = if tls { Scheme::Https } else { Scheme::Http };
    let (node, numbers, guest) = (web.node, web.numbers, Arc::new(Mutex::new(Some(guest))));
    let peer =
        Peer { node, numbers, here, address: from, guest, scheme, tls_common_name, desk: web.desk, pages: web.pages };
    let app = Router::new().fallback(handle).layer(map_response(keep_alive::announce)).with_state(peer);
    let mut builder = Builder::new(TokioExecutor::new()).http1_only();
    let timer = HeadTimer::new(keep_alive::IDLE_TIME_MAX, web.room);
    builder.http1().timer(timer).header_read_timeout(HEAD_TIME_MAX).max_buf_size(HEAD_BYTES_MAX);
    let service = TowerToHyperService::new(app);
    if let Err(error) =
        builder.serve_connection_with_upgrades(TokioIo::new(Ending::new(Stream::new(reader))), service).await
    {
        tracing::debug!("HTTP connection ended: {error}");
    }
}

async fn handle(State(peer): State<Peer>, request: Request) -> Response {
    let request = match peer.desk.take(&peer, request).await {
        Ok(response) => return response,
        Err(request) => request,
    };
    let Peer { node, numbers, address, guest, scheme, tls_common_name, pages, .. } = peer;
    let (parts, body) = request.into_parts();
    let Some(method) = method_of(&parts.method) else {
        return plain(StatusCode::METHOD_NOT_ALLOWED, "use GET, PUT, POST or DELETE");
    };
    let body = match tokio::time::timeout(BODY_TIME_MAX, to_bytes(body, BODY_BYTES_MAX)).await {
        Ok(Ok(body)) => body,
        Ok(Err(_)) => return plain(StatusCode::PAYLOAD_TOO_LARGE, "a request body has at most 1 MiB"),
        Err(_) => return plain(StatusCode::REQUEST_TIMEOUT, "the request body did not arrive within 10 s"),
    };
    drop(guest.lock().unwrap_or_else(PoisonError::into_inner).take());
    // Pulsar's proxy adds its header behind one that its client made up.
    if parts.headers.get_all(ORIGINAL_PRINCIPAL).iter().nth(1).is_some() {
        return plain(StatusCode::BAD_REQUEST, "X-Original-Principal is there twice: only the proxy may send it");
    }
    let text = |name: &str| text_of(&parts.headers, name);
    let (authorization, original_principal) = (text(header::AUTHORIZATION.as_str()), text(ORIGINAL_PRINCIPAL));
    let host = parts.uri.authority().map(|authority| authority.as_str()).or_else(|| text(header::HOST.as_str()));
    let request = HttpRequest {
        scheme,
        method,
        path: parts.uri.path().to_owned(),
        query: parts.uri.query().unwrap_or_default().to_owned(),
        peer: address.to_string(),
        host: host.map(str::to_owned),
        authorization: authorization.map(str::to_owned),
        original_principal: original_principal.map(str::to_owned),
        tls_common_name,
        body,
    };
    match pages.filter(|_| pages::is_theirs(&request.path)) {
        Some(pages) => pages.answer(Visit::new(request, parts.headers, node, numbers)).await,
        None => ask(&node, &numbers, request, Encoding::accepted_by(&parts.headers)).await,
    }
}

/// Has the admin API answer.
async fn ask(node: &NodeHandle, numbers: &ShellNumbers, request: HttpRequest, encoding: Encoding) -> Response {
    let (reply, answer) = oneshot::channel();
    if node.send(ShardInput::Http { request, reply }).await.is_err() {
        return plain(StatusCode::SERVICE_UNAVAILABLE, "the server is stopping");
    }
    match tokio::time::timeout(ANSWER_MAX, answer).await {
        Ok(Ok(response)) => spelling::as_pulsar(render(response.unpacked(), numbers, encoding).await).await,
        Ok(Err(_)) => plain(StatusCode::SERVICE_UNAVAILABLE, "the request was dropped; try again"),
        Err(_) => plain(StatusCode::GATEWAY_TIMEOUT, "no answer within 30 s; the outcome is unknown"),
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

fn plain(status: StatusCode, reason: &str) -> Response {
    let body = serde_json::json!({ "reason": reason }).to_string();
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, header::HeaderValue::from_static("application/json"));
    response
}

async fn render(answer: HttpResponse, numbers: &ShellNumbers, encoding: Encoding) -> Response {
    let mut response = Response::builder().status(answer.status).header(header::CONTENT_TYPE, answer.content_type);
    for (name, value) in &answer.headers {
        response = response.header(name, value);
    }
    if matches!(answer.body, HttpBody::Metrics(_)) {
        response = response.header(header::VARY, "Accept-Encoding");
        if encoding == Encoding::Gzip {
            response = response.header(header::CONTENT_ENCODING, "gzip");
        }
    }
    let Some(body) = numbers.body(answer.body, encoding).await else {
        return plain(StatusCode::SERVICE_UNAVAILABLE, "too many are reading the metrics: try again in a moment");
    };
    response.body(body).unwrap_or_else(|_| {
        plain(StatusCode::INTERNAL_SERVER_ERROR, "the answer holds a header that HTTP cannot carry")
    })
}
