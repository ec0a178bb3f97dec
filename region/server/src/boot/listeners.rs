//! TCP listeners for clients: bound before anything else starts, served once startup is complete.

use super::{BootError, io_error};
use crate::acceptor::{Acceptor, CONCURRENT_KEY_EXCHANGES, HANDSHAKE_TIME_MAX, Protocol};
use crate::clock::Clock;
use crate::config::ServerConfig;
use crate::conn::{ConnContext, NewConn};
use crate::handshake_limiter::{HandshakeLimiter, HandshakeLimits};
use crate::http::HttpContext;
use crate::http::pages::Pages;
use crate::limits::FdBudget;
use crate::log_limiter::LogLimiter;
use crate::metrics::ServerMetrics;
use crate::{conn, http, task};
use api::io::ConnId;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tls::ServerTls;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// Limits on unauthenticated connections; high enough for all clients reconnecting after a restart.
const PULSAR_HANDSHAKE_LIMITS: HandshakeLimits = HandshakeLimits { total_max: 4096, per_address_max: 1024 };

/// Where this process listens; `None` for a port that is off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    pub pulsar: Option<SocketAddr>,
    pub pulsar_tls: Option<SocketAddr>,
    pub http: Option<SocketAddr>,
    pub https: Option<SocketAddr>,
}

impl fmt::Display for Ports {
    /// The format of the ready line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pulsar, pulsar_tls, http, https } = self;
        for (name, address) in [("pulsar", pulsar), ("http", http), ("pulsar_tls", pulsar_tls), ("https", https)] {
            if let Some(address) = address {
                write!(f, " {name}={address}")?;
            }
        }
        Ok(())
    }
}

/// Ports that are bound and not served yet.
pub(super) struct Listeners {
    pulsar: Option<TcpListener>,
    pulsar_tls: Option<TcpListener>,
    http: Option<TcpListener>,
    https: Option<TcpListener>,
    pub(super) ports: Ports,
    pages: Option<Arc<dyn Pages>>,
}

impl Listeners {
    /// Binds every enabled port.
    ///
    /// # Errors
    /// Names the port that is in use, and its flag.
    pub(super) async fn open(config: &ServerConfig, pages: Option<Arc<dyn Pages>>) -> Result<Self, BootError> {
        let bind = |port: Option<u16>, what: &'static str| async move {
            let Some(port) = port else { return Ok((None, None)) };
            let address = SocketAddr::new(config.bind, port);
            let text = format!("listen on {address} for {what}; is another server running? choose another port");
            let listener = TcpListener::bind(address).await;
            let bound = listener.and_then(|listener| Ok((Some(listener.local_addr()?), Some(listener))));
            bound.map_err(io_error(text))
        };
        let (pulsar, for_pulsar) = bind(config.pulsar_port, "Pulsar clients (--pulsar-port)").await?;
        let (pulsar_tls, for_pulsar_tls) =
            bind(config.tls.pulsar_port, "Pulsar clients under TLS (--pulsar-tls-port)").await?;
        let (http, for_http) = bind(config.http_port, "HTTP (--http-port)").await?;
        let (https, for_https) = bind(config.tls.https_port, "HTTPS (--https-port)").await?;
        let ports = Ports { pulsar, pulsar_tls, http, https };
        Ok(Self { pulsar: for_pulsar, pulsar_tls: for_pulsar_tls, http: for_http, https: for_https, ports, pages })
    }

    /// Serves every port for the life of the process. `tls` is set if any port needs it.
    pub(super) fn serve(
        self,
        tls: Option<&ServerTls>,
        connections: ConnContext,
        metrics: ServerMetrics,
        pool: &Handle,
    ) {
        let ports = self.ports;
        let permits = Arc::new(Semaphore::new(CONCURRENT_KEY_EXCHANGES));
        let acceptor = |protocol, own: Option<SocketAddr>, other: Option<SocketAddr>, tls| {
            let (port, other_port) = (own.map_or(0, |own| own.port()), other.map(|other| other.port()));
            let (timeout, log_limiter, clock) = (HANDSHAKE_TIME_MAX, LogLimiter::default(), Clock::start());
            Arc::new(Acceptor {
                protocol,
                port,
                tls,
                other_port,
                handshake_permits: Arc::clone(&permits),
                timeout,
                log_limiter,
                clock,
            })
        };
        let last_conn_id = Arc::new(AtomicU64::new(0));
        let web =
            HttpContext::new(&connections, Arc::clone(&last_conn_id), metrics, pool.clone()).with_pages(self.pages);
        if let Some(listener) = self.http {
            let acceptor = acceptor(Protocol::Http, ports.http, ports.https, None);
            task::spawn(pool, "http", http::serve(listener, acceptor, FdBudget::new("http"), web.clone()));
        }
        if let (Some(listener), Some(tls)) = (self.https, tls) {
            let acceptor = acceptor(Protocol::Http, ports.https, ports.http, Some(tls.for_web()));
            task::spawn(pool, "https", http::serve(listener, acceptor, FdBudget::new("https"), web));
        }
        let pulsar =
            Arc::new(PulsarShared { limiter: HandshakeLimiter::new("pulsar", PULSAR_HANDSHAKE_LIMITS), last_conn_id });
        if let Some(listener) = self.pulsar {
            let acceptor = acceptor(Protocol::Pulsar, ports.pulsar, ports.pulsar_tls, None);
            let shared = (Arc::clone(&pulsar), connections.clone());
            task::spawn(pool, "pulsar", serve(listener, acceptor, FdBudget::new("pulsar"), shared, pool.clone()));
        }
        if let (Some(listener), Some(tls)) = (self.pulsar_tls, tls) {
            let acceptor = acceptor(Protocol::Pulsar, ports.pulsar_tls, ports.pulsar, Some(tls.clone()));
            let shared = (pulsar, connections);
            task::spawn(
                pool,
                "pulsar-tls",
                serve(listener, acceptor, FdBudget::new("pulsar-tls"), shared, pool.clone()),
            );
        }
    }
}

/// State shared by the plaintext and TLS Pulsar listeners.
struct PulsarShared {
    limiter: Arc<HandshakeLimiter>,
    /// Connection id counter, shared with HTTP clients.
    last_conn_id: Arc<AtomicU64>,
}

async fn serve(
    listener: TcpListener,
    acceptor: Arc<Acceptor>,
    budget: FdBudget,
    (pulsar, context): (Arc<PulsarShared>, ConnContext),
    pool: Handle,
) {
    loop {
        let (stream, from) = accept(&listener, &budget).await;
        let conn = ConnId(pulsar.last_conn_id.fetch_add(1, Ordering::Relaxed) + 1);
        let (new_conn, pending) =
            (NewConn { conn, from, acceptor: Arc::clone(&acceptor) }, pulsar.limiter.admit(from.ip()));
        task::spawn(&pool, "connection", conn::serve(stream, new_conn, pending, context.clone()));
    }
}

/// Accepts the next connection that fits within the file descriptor budget.
pub(crate) async fn accept(listener: &TcpListener, budget: &FdBudget) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) if !budget.admits(&stream) => (),
            Ok(accepted) => return accepted,
            Err(error) => budget.back_off(&error).await,
        }
    }
}
