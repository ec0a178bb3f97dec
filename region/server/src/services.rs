//! I/O for MQTT and AMQP (ADR 0031): one task for each connection, and one for each host.
//!
//! | module | job |
//! |---|---|
//! | `channel`, `websocket` | a client's byte stream, over TCP, TLS or WebSocket |
//! | `session` | a client's session on this node, and its path to the host |
//! | `admission`, `login` | the handshake, authentication and the search for the host |
//! | `connection` | moves an attached client's bytes |
//! | `hosts`, `host_task`, `host_clients` | the running hosts, and the execution of their effects |
//!
//! **Out of scope**  Who may connect, and where a host runs (`broker::session::services`).

mod admission;
mod channel;
mod connection;
mod host_clients;
mod host_task;
mod hosts;
mod login;
mod session;
mod websocket;

pub(crate) use hosts::Hosts;
pub(crate) use login::WebCredentials;

use crate::acceptor::AcceptedConn;
use crate::handshake_limiter::{HandshakeLimiter, HandshakeLimits, UnauthenticatedConn};
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming};
use crate::log_limiter::LogLimiter;
use admission::Admission;
use api::client::ConnInfo;
use api::io::ConnId;
use channel::{Channel, Io};
use futures_util::future::BoxFuture;
use host_task::HostContext;
use rustix::net::sockopt;
use service::Kind;
use session::Session;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore};

/// High enough for a fleet of devices that reconnects through one load balancer.
pub(crate) const HANDSHAKE_LIMITS: HandshakeLimits = HandshakeLimits { total_max: 8192, per_address_max: 4096 };
/// Handshakes that may buffer more than a few KiB at once.
const LARGE_HANDSHAKES_MAX: usize = 256;
/// TCP keepalive finds a dead client that has turned its protocol's heartbeat off. It starts late, to spare batteries.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(1800);

/// Serves the clients of one protocol.
#[derive(Debug)]
pub(crate) struct ServiceHandler {
    kind: Kind,
    hosts: Arc<Hosts>,
    last_conn_id: Arc<AtomicU64>,
    large_handshakes: Semaphore,
    /// HTTP counts a connection only until its first request.
    websocket_limiter: Arc<HandshakeLimiter>,
    log_limiter: LogLimiter,
}

/// A connection before its protocol's handshake.
struct Opened {
    channel: Channel,
    from: SocketAddr,
    info: ConnInfo,
    web: WebCredentials,
    pending: UnauthenticatedConn,
}

impl ServiceHandler {
    pub(crate) fn new(kind: Kind, hosts: &Arc<Hosts>, last_conn_id: &Arc<AtomicU64>) -> Arc<Self> {
        Arc::new(Self {
            kind,
            hosts: Arc::clone(hosts),
            last_conn_id: Arc::clone(last_conn_id),
            large_handshakes: Semaphore::new(LARGE_HANDSHAKES_MAX),
            websocket_limiter: HandshakeLimiter::new("mqtt-websocket", HANDSHAKE_LIMITS),
            log_limiter: LogLimiter::default(),
        })
    }

    /// Serves a connection that has been upgraded to WebSocket.
    pub(crate) async fn serve_websocket(&self, io: impl Io, from: SocketAddr, info: ConnInfo, web: WebCredentials) {
        let pending = self.websocket_limiter.admit(from.ip());
        self.run(Box::new(Opened { channel: Channel::websocket(io), from, info, web, pending })).await;
    }

    /// The steps before and after [`connection::run`] are boxed, so that an idle connection does not hold their state.
    async fn run(&self, opened: Box<Opened>) {
        let Opened { mut channel, from, info, web, pending } = *opened;
        let conn = ConnId(self.last_conn_id.fetch_add(1, Ordering::Relaxed) + 1);
        let HostContext { node, clock, .. } = &*self.hosts.context;
        let mut session = Session::new(conn, node.clone());
        let (evicted, mut pending) = (pending.evicted(), Some(pending));
        let admission = Admission::new(self.kind, &mut channel, &mut session, (info, web), &mut pending);
        let Some(admitted) = unless_evicted(&evicted, admission.run(&self.hosts, &self.large_handshakes)).await else {
            return Box::pin(session.close()).await;
        };
        let outcome = match admitted {
            Ok(input) => connection::run(&mut channel, &mut session, input, *clock).await,
            Err(error) => error,
        };
        if let Some(reason) = outcome
            && let Some(suppressed) = self.log_limiter.should_log(clock.now().mono, from.ip(), &reason)
        {
            let protocol = self.kind.name();
            tracing::warn!(client = %from, protocol, suppressed, reason = reason.as_str(), "closed a connection");
        }
        Box::pin(session.close()).await;
        unless_evicted(&evicted, channel.close()).await;
    }
}

impl ConnectionHandler for Arc<ServiceHandler> {
    fn serve(&self, incoming: Incoming) -> ConnectionFuture {
        let handler = Self::clone(self);
        Box::pin(async move {
            let Some(opened) = Box::pin(accept(incoming)).await else { return };
            handler.run(opened).await;
        })
    }
}

async fn accept(Incoming { stream, from, acceptor, pending }: Incoming) -> Option<Box<Opened>> {
    sockopt::set_tcp_keepidle(&stream, KEEPALIVE_IDLE).ok()?;
    sockopt::set_socket_keepalive(&stream, true).ok()?;
    let evicted = pending.evicted();
    let AcceptedConn { reader, tls, tls_common_name } =
        unless_evicted(&evicted, acceptor.accept(stream, from)).await??;
    let info = ConnInfo { peer: from.to_string(), tls_common_name, tls };
    Some(Box::new(Opened { channel: Channel::tcp(reader), from, info, web: WebCredentials::default(), pending }))
}

fn unless_evicted<'a, T>(evicted: &'a Notify, step: impl Future<Output = T> + Send + 'a) -> BoxFuture<'a, Option<T>> {
    Box::pin(async move {
        tokio::select! {
            outcome = step => Some(outcome),
            () = evicted.notified() => None,
        }
    })
}
