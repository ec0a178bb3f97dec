//! Session registry for publishing and consuming over HTTP: each request gets a session and a broker connection id.
//!
//! **Invariants**
//! - I1  a tenant has at most [`TENANT_CLIENTS_MAX`] clients that read or publish, so that connections remain for others.
//! - I2  a tenant's in-flight request bodies take at most [`TENANT_BODY_BYTES_MAX`].
//!
//! **Out of scope**  The HTTP and WebSocket protocols themselves (`web`).

use super::client::Client;
use super::dead_peers::{AddressPair, DeadPeerDetector};
use super::shares::{Permit, Shares};
use super::{BODY_TIME_MAX, ConnState, ORIGINAL_PRINCIPAL, error_response, ndjson, text_of, websocket};
use crate::clock::Clock;
use crate::cpu::Pool;
use crate::node_handle::NodeGone;
use crate::shard_set::ShardSet;
use crate::task;
use admin::Scheme;
use api::client::ConnInfo;
use api::io::ConnId;
use axum::body::{Body, to_bytes};
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::{FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use base::TenantName;
use bytes::Bytes;
use http_protocol::{JsonResponse, RequestParams, SessionEnd, Verb};
use node::tasks::http::{HttpTask, SessionEvent};
use rustix::net::sockopt;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;
use wire::frame::FrameLimits;

/// Readers, WebSockets and requests with a body of one tenant. All tenants together may have 1.5 times as many.
const TENANT_CLIENTS_MAX: u64 = 4096;
/// Bytes of one tenant's bodies that are being read or published. All tenants together may have 1.5 times as many.
const TENANT_BODY_BYTES_MAX: u64 = 64 << 20;
/// Allowance for a message's properties and other fields.
const METADATA_BYTES_MAX: usize = 64 * 1024;
/// Idle time before TCP keepalive probes start. On Linux, [`USER_TIMEOUT`] overrides the probe count.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(30);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_PROBES: u32 = 3;
/// `TCP_USER_TIMEOUT`: closes a peer that reads nothing for this long. `dead_peers` detects unreachable ones sooner.
const USER_TIMEOUT: Duration = Duration::from_secs(300);

/// State shared by all HTTP and WebSocket sessions.
#[derive(Clone, Debug)]
pub(super) struct SessionRegistry {
    shards: ShardSet,
    pool: Handle,
    clock: Clock,
    /// Connection id counter, shared with Pulsar connections.
    conns: Arc<AtomicU64>,
    message_bytes_max: usize,
    clients: Arc<Shares>,
    bodies: Arc<Shares>,
    dead_peers: Arc<DeadPeerDetector>,
}

/// A request that a session handles.
struct SessionRequest {
    conn: ConnId,
    info: ConnInfo,
    ends: AddressPair,
    request: http_protocol::Request,
    params: RequestParams,
    body: Body,
    upgrade: Option<WebSocketUpgrade>,
    reply: oneshot::Sender<Response>,
}

/// Enables TCP keepalive, to detect a dead client on an idle connection.
pub(super) fn enable_keepalive(stream: &TcpStream) -> io::Result<()> {
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, KEEPALIVE_IDLE)?;
    sockopt::set_tcp_keepintvl(stream, KEEPALIVE_INTERVAL)?;
    sockopt::set_tcp_keepcnt(stream, KEEPALIVE_PROBES)?;
    sockopt::set_tcp_user_timeout(stream, u32::try_from(USER_TIMEOUT.as_millis()).unwrap_or(u32::MAX))?;
    Ok(())
}

impl SessionRegistry {
    pub(super) fn new(shards: &ShardSet, message_bytes_max: u32, conns: Arc<AtomicU64>, pool: Handle) -> Self {
        Self {
            shards: shards.clone(),
            pool,
            clock: Clock::start(),
            conns,
            message_bytes_max: message_bytes_max as usize,
            clients: Shares::new(TENANT_CLIENTS_MAX),
            bodies: Shares::new(TENANT_BODY_BYTES_MAX),
            dead_peers: Arc::default(),
        }
    }

    /// Handles a request that publishes or consumes; returns any other request.
    #[expect(clippy::result_large_err, reason = "a box would cost every admin request an allocation")]
    pub(super) async fn try_handle(&self, peer: &ConnState, request: Request) -> Result<Response, Request> {
        let conn = ConnId(self.conns.fetch_add(1, Ordering::Relaxed) + 1);
        let head = read_head(peer, conn, &request);
        let params = match http_protocol::route(&head) {
            None => return Err(request),
            Some(Err(result)) => return Ok(render(result)),
            Some(Ok(params)) => params,
        };
        if request.headers().get_all(ORIGINAL_PRINCIPAL).iter().nth(1).is_some() {
            let reason = "X-Original-Principal is there twice: only the proxy may send it";
            return Ok(error_response(StatusCode::BAD_REQUEST, reason));
        }
        let (mut parts, body) = request.into_parts();
        let upgrade = match self.upgrade(&params, &mut parts).await {
            Ok(upgrade) => upgrade,
            Err(response) => return Ok(response),
        };
        let tls = peer.scheme == Scheme::Https;
        let info = ConnInfo {
            peer: peer.address.to_string(),
            tls_common_name: peer.tls_common_name.clone(),
            tls,
            listener: peer.acceptor.listener.clone(),
        };
        let (reply, result) = oneshot::channel();
        let session_request =
            SessionRequest { conn, info, ends: peer.ends, request: head, params, body, upgrade, reply };
        // A separate task, because it must clean up after this connection closes.
        let registry = self.clone();
        let pending = Arc::clone(&peer.pending);
        task::spawn(&self.pool, "http-client", async move {
            let on_ready = || drop(pending.lock().unwrap_or_else(PoisonError::into_inner).take());
            // The node is gone only when the process exits.
            let _ = registry.serve(session_request, on_ready).await;
        });
        Ok(result.await.unwrap_or_else(|_| error_response(StatusCode::SERVICE_UNAVAILABLE, "the server is stopping")))
    }

    /// The WebSocket upgrade, if the request needs one.
    async fn upgrade(&self, params: &RequestParams, parts: &mut Parts) -> Result<Option<WebSocketUpgrade>, Response> {
        if !params.is_socket() {
            return Ok(None);
        }
        let upgrade = WebSocketUpgrade::from_request_parts(parts, &()).await;
        let upgrade = upgrade.map_err(|rejection| {
            error_response(rejection.into_response().status(), "this is not a valid WebSocket handshake (version 13)")
        })?;
        // A slightly oversized message gets an error; a much larger one breaks the connection.
        let bytes_max = 2 * self.body_bytes_max();
        Ok(Some(upgrade.max_message_size(bytes_max).max_frame_size(bytes_max)))
    }

    /// Limits for frames from other nodes.
    fn limits(&self) -> FrameLimits {
        FrameLimits::connected(u32::try_from(self.message_bytes_max).unwrap_or(u32::MAX))
    }

    /// The size of the largest message in Base64, with its metadata.
    fn body_bytes_max(&self) -> usize {
        self.message_bytes_max.div_ceil(3) * 4 + METADATA_BYTES_MAX
    }

    async fn serve(&self, session_request: SessionRequest, on_ready: impl FnOnce()) -> Result<(), NodeGone> {
        let SessionRequest { conn, info, ends, request, params, body, upgrade, mut reply } = session_request;
        let has_body = params.has_body();
        let tenant = params.tenant().clone();
        let task = HttpTask::open(self.clock.now(), conn, info, &request, params);
        let cpu = &self.shards.first().cpu;
        let inbox = Arc::clone(task.inbox());
        let mut client = Client::open(task, self.shards.pick().1, self.clock, self.limits()).await?;
        let event = tokio::select! {
            event = client.next_event() => event?,
            () = reply.closed(), if !has_body => {
                client.close().await;
                return Ok(());
            }
        };
        on_ready();
        // The session has authorized the client for a topic of this tenant, unless it ends here.
        match (event, self.clients.try_take(&tenant, 1)) {
            (SessionEvent::End(end), _) => {
                client.disconnect_before_close().await;
                let _ = reply.send(end_response(end)); // The client may have gone.
            }
            (_, None) => {
                let reason =
                    format!("tenant {tenant} has used up its share of this node's HTTP clients: try again later");
                let _ = reply.send(error_response(StatusCode::SERVICE_UNAVAILABLE, &reason)); // I1
            }
            (SessionEvent::ReadBody, Some(_permit)) => {
                let served = Box::pin(self.serve_post(&mut client, &tenant, body, reply));
                cpu.run_task(Pool::Io, self.clock, &inbox, served).await?;
            }
            (SessionEvent::Begin, Some(_permit)) => {
                let served = async {
                    match upgrade {
                        Some(upgrade) => websocket::serve(&mut client, upgrade, self.body_bytes_max(), reply).await,
                        None => ndjson::serve(&mut client, reply).await,
                    }
                };
                tokio::select! {
                    served = cpu.run_task(Pool::Io, self.clock, &inbox, Box::pin(served)) => served?,
                    () = self.dead_peers.wait(self.clock, ends) => tracing::debug!("{} is unreachable", ends.1),
                }
            }
        }
        client.close().await;
        Ok(())
    }

    /// Serves a request with a body and one response. A complete body is processed even if the client disconnects without
    /// waiting.
    async fn serve_post(
        &self,
        client: &mut Client,
        tenant: &TenantName,
        body: Body,
        reply: oneshot::Sender<Response>,
    ) -> Result<(), NodeGone> {
        let (body, _permit) = match self.read_body(tenant, body).await {
            Ok(read) => read,
            Err(response) => {
                let _ = reply.send(response);
                return Ok(());
            }
        };
        client.handle_body(body);
        loop {
            if let SessionEvent::End(end) = client.next_event().await? {
                client.disconnect_before_close().await;
                let _ = reply.send(end_response(end));
                return Ok(());
            }
        }
    }

    /// Reads the whole body, and returns it with its memory permit (I2).
    async fn read_body(&self, tenant: &TenantName, body: Body) -> Result<(Bytes, Permit), Response> {
        let bytes_max = self.body_bytes_max();
        let announced = hyper::body::Body::size_hint(&body).upper().and_then(|bytes| usize::try_from(bytes).ok());
        let too_large = || {
            let reason = format!("a request body has at most {bytes_max} bytes: send fewer messages at a time");
            error_response(StatusCode::PAYLOAD_TOO_LARGE, &reason)
        };
        if announced.is_some_and(|bytes| bytes > bytes_max) {
            return Err(too_large());
        }
        let bytes = announced.unwrap_or(bytes_max) as u64;
        let Ok(permit) = timeout(BODY_TIME_MAX, self.bodies.take(tenant, bytes)).await else {
            let reason = format!(
                "tenant {tenant} has used up its share of this node's memory for request bodies: try again in a moment"
            );
            return Err(error_response(StatusCode::SERVICE_UNAVAILABLE, &reason));
        };
        match timeout(BODY_TIME_MAX, to_bytes(body, bytes_max)).await {
            Ok(Ok(body)) => Ok((body, permit)),
            Ok(Err(_)) => Err(too_large()),
            Err(_) => Err(error_response(StatusCode::REQUEST_TIMEOUT, "the request body did not arrive within 10 s")),
        }
    }
}

pub(super) fn read_head(peer: &ConnState, conn: ConnId, request: &Request) -> http_protocol::Request {
    let text = |name: &str| text_of(request.headers(), name).map(str::to_owned);
    let verb = match request.method().as_str() {
        "GET" => Verb::Get,
        "POST" => Verb::Post,
        _ => Verb::Other,
    };
    let event_headers = request.headers().iter().filter_map(|(name, value)| {
        Some((name.as_str().strip_prefix("ce-")?.to_owned(), String::from_utf8_lossy(value.as_bytes()).into_owned()))
    });
    http_protocol::Request {
        client: format!("{}-{}", conn.0, peer.address),
        verb,
        path: request.uri().path().to_owned(),
        query: request.uri().query().unwrap_or_default().to_owned(),
        tls: peer.scheme == Scheme::Https,
        has_certificate: peer.tls_common_name.is_some(),
        is_upgrade: text(header::UPGRADE.as_str()).is_some_and(|word| word.eq_ignore_ascii_case("websocket")),
        origin: text(header::ORIGIN.as_str()),
        host: request.uri().authority().map(|host| host.to_string()).or_else(|| text(header::HOST.as_str())),
        fetch_site: text("sec-fetch-site"),
        authorization: websocket::authorization(request.headers()).or_else(|| text(header::AUTHORIZATION.as_str())),
        original_principal: text(ORIGINAL_PRINCIPAL),
        content_type: text(header::CONTENT_TYPE.as_str()),
        event_headers: event_headers.collect(),
    }
}

fn end_response(end: SessionEnd) -> Response {
    match end {
        SessionEnd::Response(result) => render(result),
        SessionEnd::Close { reason, .. } => error_response(StatusCode::SERVICE_UNAVAILABLE, &reason),
    }
}

fn render(result: JsonResponse) -> Response {
    let mut response = Response::builder().status(result.status).header(header::CONTENT_TYPE, "application/json");
    for (name, value) in result.headers {
        response = response.header(name, value);
    }
    response.body(Body::from(result.body)).unwrap_or_else(|_| {
        error_response(StatusCode::INTERNAL_SERVER_ERROR, "the response contains an invalid HTTP header")
    })
}
