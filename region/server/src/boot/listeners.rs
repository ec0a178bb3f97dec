//! TCP listeners for clients: bound before anything else starts, served once startup is complete.

use crate::acceptor::{Acceptor, CONCURRENT_KEY_EXCHANGES, HANDSHAKE_TIME_MAX};
use crate::boot_error::{BootError, io_error};
use crate::clock::Clock;
use crate::config::ServerConfig;
use crate::handshake_limiter::HandshakeLimiter;
use crate::limits::FdBudget;
use crate::listener::{Listener, Ports};
use crate::log_limiter::LogLimiter;
use crate::protocols::{HandlerContext, PROTOCOLS, Registration, enabled_ports};
use crate::task;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use tls::ServerTls;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// Connections that wait to be accepted, as when all clients reconnect. Linux caps it at `net.core.somaxconn`.
const BACKLOG: i32 = 4096;

/// Ports that are bound and not served yet.
pub(super) struct Listeners {
    /// By their keys in `ports`.
    sockets: BTreeMap<&'static str, TcpListener>,
    pub(super) ports: Ports,
}

impl Listeners {
    /// Binds every enabled port.
    ///
    /// # Errors
    /// Names the port that is in use, and its flag.
    pub(super) async fn open(config: &ServerConfig) -> Result<Self, BootError> {
        let (mut sockets, mut ports) = (BTreeMap::new(), Vec::new());
        for (port, number) in enabled_ports(config) {
            let (address, purpose, flag) = (SocketAddr::new(config.bind, number), port.purpose, port.flag);
            let text =
                format!("listen on {address} for {purpose} ({flag}); is another server running? choose another port");
            let bound = TcpListener::bind(address).await.and_then(|socket| {
                rustix::net::listen(&socket, BACKLOG)?;
                Ok((socket.local_addr()?, socket))
            });
            let (address, socket) = bound.map_err(io_error(text))?;
            sockets.insert(port.ready_key, socket);
            ports.push((port.ready_key, address));
        }
        Ok(Self { sockets, ports: Ports(ports) })
    }

    /// Serves every port for the life of the process, and returns their addresses. `tls` is set if any port needs it.
    pub(super) fn serve(mut self, tls: Option<&ServerTls>, context: &HandlerContext) -> Ports {
        let handshake_permits = Arc::new(Semaphore::new(CONCURRENT_KEY_EXCHANGES));
        let number = |key| self.ports.get(key).map(|address| address.port());
        for Registration { protocol, handshake_limits, tls_config, handler } in PROTOCOLS {
            let (limiter, handler) = (HandshakeLimiter::new(protocol.plain.name, *handshake_limits), handler(context));
            let negotiable_tls = tls.map(tls_config);
            let encrypted = tls.map(|tls| (&protocol.tls, &protocol.plain, Some(tls_config(tls))));
            for (own, other, tls) in [(&protocol.plain, &protocol.tls, None)].into_iter().chain(encrypted) {
                let Some((socket, port)) = self.sockets.remove(own.ready_key).zip(number(own.ready_key)) else {
                    continue;
                };
                let acceptor = Arc::new(Acceptor {
                    protocol,
                    port,
                    tls,
                    negotiable_tls: negotiable_tls.clone(),
                    other_port: number(other.ready_key),
                    handshake_permits: Arc::clone(&handshake_permits),
                    timeout: HANDSHAKE_TIME_MAX,
                    log_limiter: LogLimiter::default(),
                    clock: Clock::start(),
                });
                let (limiter, handler) = (Arc::clone(&limiter), Arc::clone(&handler));
                let pool = handler.pool().unwrap_or(&context.pool).clone();
                let listener = Listener { socket, acceptor, budget: FdBudget::new(own.name), limiter, handler };
                task::spawn(&pool, own.name, listener.run(pool.clone()));
            }
        }
        self.ports
    }
}
