//! I/O for MQTT and AMQP (ADR 0031): one task for each connection, and one for each host.
//!
//! | module | job |
//! |---|---|
//! | `channel`, `websocket` | a client's byte stream, over TCP, TLS or WebSocket |
//! | `admission`, `connection` | a client before and after it is attached to its host |
//! | `hosts`, `host_task` | the running hosts |
//!
//! **Out of scope**  The state machines of these tasks (`node::tasks::service`).

mod admission;
mod channel;
mod connection;
mod host_task;
mod hosts;
mod websocket;

pub(crate) use hosts::Hosts;

use crate::acceptor::AcceptedConn;
use crate::handshake_limiter::{HandshakeLimiter, HandshakeLimits, UnauthenticatedConn};
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming};
use crate::log_limiter::LogLimiter;
use crate::task;
use api::client::ConnInfo;
use api::io::ConnId;
use channel::{Channel, Io};
use connection::{Closed, ConnectionIo};
use node::tasks::service::{Admission, Session, WebCredentials};
use rustix::net::sockopt;
use service::Kind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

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
    pub(crate) async fn serve_websocket(
        self: Arc<Self>,
        io: impl Io,
        from: SocketAddr,
        info: ConnInfo,
        web: WebCredentials,
    ) {
        let pending = self.websocket_limiter.admit(from.ip());
        self.admit(Channel::websocket(io), from, info, web, pending).await;
    }

    async fn serve_tcp(self: Arc<Self>, Incoming { stream, from, acceptor, pending, .. }: Incoming) {
        if let Err(error) = sockopt::set_tcp_keepidle(&stream, KEEPALIVE_IDLE)
            .and_then(|()| sockopt::set_socket_keepalive(&stream, true))
        {
            tracing::debug!("cannot enable TCP keepalive: {error}");
        }
        let evicted = pending.evicted();
        let accepted = tokio::select! {
            accepted = acceptor.accept(stream, from) => accepted,
            () = evicted.notified() => None,
        };
        let Some(AcceptedConn { reader, tls, tls_common_name }) = accepted else { return };
        let info = ConnInfo { peer: from.to_string(), tls_common_name, tls, listener: None };
        self.admit(Channel::tcp(reader), from, info, WebCredentials::default(), pending).await;
    }

    /// An attached client continues in a new task, which is much smaller than this one.
    async fn admit(
        self: Arc<Self>,
        channel: Channel,
        from: SocketAddr,
        info: ConnInfo,
        web: WebCredentials,
        pending: UnauthenticatedConn,
    ) {
        let conn = ConnId(self.last_conn_id.fetch_add(1, Ordering::Relaxed) + 1);
        let hosts = &self.hosts;
        let clock = self.hosts.context.clock;
        let session = Session::new(conn, hosts.shards.pick().0);
        let mut admission = Admission::new(clock.now().mono, self.kind, session, hosts.shard_ids(), info, web);
        let mut io = ConnectionIo { conn, channel, shards: hosts.shards.clone(), local_host: None };
        let evicted = pending.evicted();
        let mut pending = Some(pending);
        let find_host = |shard, host| hosts.get(shard, host);
        let outcome = tokio::select! {
            outcome = admission::run(&mut admission, &mut io, clock, find_host, &self.large_handshakes, &mut pending) => outcome,
            () = evicted.notified() => return io.close_session(&admission.into_session()).await,
        };
        let mut session = admission.into_session();
        match outcome {
            Ok(()) => task::spawn_unnamed(&hosts.pool.clone(), async move {
                let mut is_stopping = session.is_forwarded().then(|| self.hosts.is_stopping.subscribe());
                self.log_error(from, io.run(&mut session, is_stopping.as_mut(), clock).await);
                Box::pin(io.close_session(&session)).await;
                Box::pin(io.channel.close()).await;
            }),
            Err(closed) => {
                self.log_error(from, closed);
                io.close_session(&session).await;
                tokio::select! {
                    () = io.channel.close() => (),
                    () = evicted.notified() => (),
                }
            }
        }
    }

    fn log_error(&self, from: SocketAddr, Closed(error): Closed) {
        if let Some(reason) = error.as_deref()
            && let Some(suppressed) =
                self.log_limiter.should_log(self.hosts.context.clock.now().mono, from.ip(), reason)
        {
            tracing::warn!(client = %from, protocol = self.kind.name(), suppressed, reason, "closed a connection");
        }
    }
}

impl ConnectionHandler for Arc<ServiceHandler> {
    fn serve(&self, incoming: Incoming) -> ConnectionFuture {
        Box::pin(Self::clone(self).serve_tcp(incoming))
    }

    fn pool(&self) -> Option<&Handle> {
        Some(&self.hosts.pool)
    }
}
