//! TCP listeners for clients: bound before anything else starts, served once startup is complete.

use crate::acceptor::{Acceptor, HANDSHAKE_TIME_MAX, PortSpec};
use crate::boot_error::{BootError, io_error};
use crate::clock::Clock;
use crate::config::{BIND_SETTING, ServerConfig};
use crate::handshake_limiter::HandshakeLimiter;
use crate::limits::FdBudget;
use crate::listener::{ConnectionHandler, Listener, Ports};
use crate::log_limiter::LogLimiter;
use crate::metrics::ServerMetrics;
use crate::protocols::{
    HTTP, HandlerContext, PROTOCOLS, Registration, SHARD_PORTS_SETTING, enabled_ports, shard_ports,
};
use crate::proxy_protocol::ProxyProtocol;
use crate::task;
use crate::view_sync::ViewSync;
use net::tls::ServerTls;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// Connections that wait to be accepted, as when all clients reconnect. Linux caps it at `net.core.somaxconn`.
const BACKLOG: i32 = 4096;

/// Ports that are bound and not served yet.
pub(super) struct Listeners {
    sockets: Vec<BoundPort>,
    /// The ordinary ports, by shard.
    pub(super) ports: Vec<Ports>,
}

struct BoundPort {
    socket: TcpListener,
    address: SocketAddr,
    spec: &'static PortSpec,
    shard: usize,
    /// The advertised listener that it belongs to.
    listener: Option<Arc<str>>,
}

impl BoundPort {
    async fn open(address: SocketAddr, spec: &'static PortSpec, shard: usize, flag: &str) -> Result<Self, BootError> {
        let purpose = spec.purpose;
        let action =
            format!("listen on {address} for {purpose} ({flag}); is another server running? choose another port");
        Self::bind(address, spec, shard).await.map_err(io_error(action))
    }

    async fn bind(address: SocketAddr, spec: &'static PortSpec, shard: usize) -> std::io::Result<Self> {
        let socket = TcpListener::bind(address).await?;
        // The socket already listens, with a shorter backlog.
        rustix::net::listen(&socket, BACKLOG)?;
        let address = socket.local_addr()?;
        Ok(Self { socket, address, spec, shard, listener: None })
    }
}

impl Listeners {
    /// Binds every enabled port.
    ///
    /// # Errors
    /// Names the port that is in use, and its flag.
    pub(super) async fn open(config: &ServerConfig) -> Result<Self, BootError> {
        let shard_count = config.resources().shards;
        let mut wanted: Vec<_> = enabled_ports(config).map(|(port, number)| (0, port, number, port.flag)).collect();
        for shard in 1..shard_count {
            for (port, number) in shard_ports(config, shard)? {
                wanted.push((shard, port, number, SHARD_PORTS_SETTING));
            }
        }

        // The ports of advertised listeners come first, so that a free port that is picked below is none of them.
        let mut sockets = Vec::new();
        for (address, port) in config.bound_listeners() {
            let bound = BoundPort::open(address, port.spec, port.shard, BIND_SETTING).await?;
            sockets.push(BoundPort { listener: Some(port.name.into()), ..bound });
        }

        let mut ports = vec![Ports(Vec::new()); shard_count];
        for (shard, port, number, flag) in wanted {
            let bound = BoundPort::open(SocketAddr::new(config.bind, number), port, shard, flag).await?;
            ports[shard].0.push((port.ready_key, bound.address));
            sockets.push(bound);
        }
        Ok(Self { sockets, ports })
    }

    /// Second accept loops for the ordinary HTTP ports, which stay bound when these are dropped.
    ///
    /// # Errors
    /// If the process has no free file descriptor.
    pub(super) fn duplicate_http(
        &self,
        config: &ServerConfig,
        tls: Option<&ServerTls>,
        handler: Arc<dyn ConnectionHandler>,
    ) -> std::io::Result<Vec<Listener>> {
        let Registration { protocol, handshake_limits, tls_config, .. } = &HTTP;
        let mut listeners = Vec::new();
        for (spec, tls) in [(&protocol.plain, None), (&protocol.tls, tls.map(tls_config))] {
            let is_wanted = |port: &&BoundPort| port.spec.ready_key == spec.ready_key && port.listener.is_none();
            let Some(port) = self.sockets.iter().find(is_wanted) else { continue };
            let acceptor = Acceptor {
                protocol,
                port: port.address.port(),
                listener: None,
                tls,
                negotiable_tls: None,
                other_port: None,
                handshake_permits: Arc::new(Semaphore::new(1)),
                timeout: HANDSHAKE_TIME_MAX,
                log_limiter: LogLimiter::default(),
                clock: Clock::start(),
            };
            listeners.push(Listener {
                socket: TcpListener::from_std(port.socket.as_fd().try_clone_to_owned()?.into())?,
                shard: 0,
                acceptor: Arc::new(acceptor),
                budget: FdBudget::new(spec.name),
                limiter: HandshakeLimiter::new(protocol.plain.name, *handshake_limits),
                handler: Arc::clone(&handler),
                view: ViewSync::default(),
                proxy_protocol: ProxyProtocol::new(&config.trusted_proxies, &ServerMetrics::new(&config.region))
                    .map(Arc::new),
            });
        }
        Ok(listeners)
    }

    /// Serves every port for the life of the process, and returns their addresses. `tls` is set if any port needs it.
    pub(super) fn serve(mut self, tls: Option<&ServerTls>, context: &HandlerContext) -> Vec<Ports> {
        // Half of the pool stays free for established connections.
        let handshakes_max = (context.pool.metrics().num_workers() / 2).max(1);
        let handshake_permits = Arc::new(Semaphore::new(handshakes_max));

        for Registration { protocol, handshake_limits, tls_config, handler } in PROTOCOLS {
            // All ports of a protocol share its limiter and its handler.
            let limiter = HandshakeLimiter::new(protocol.plain.name, *handshake_limits);
            let handler = handler(context);
            let pool = handler.pool().unwrap_or(&context.pool).clone();
            let negotiable_tls = tls.map(tls_config);

            let mut variants = vec![(&protocol.plain, &protocol.tls, None)];
            if let Some(tls) = tls {
                variants.push((&protocol.tls, &protocol.plain, Some(tls_config(tls))));
            }
            for (own, other, tls) in variants {
                let sockets = self.sockets.extract_if(.., |port| port.spec.ready_key == own.ready_key);
                for BoundPort { socket, address, shard, listener, .. } in sockets {
                    // Only an ordinary port has a counterpart in `self.ports`.
                    let other_port = if listener.is_none() { self.ports[shard].get(other.ready_key) } else { None };
                    let acceptor = Arc::new(Acceptor {
                        protocol,
                        port: address.port(),
                        listener,
                        tls: tls.clone(),
                        negotiable_tls: negotiable_tls.clone(),
                        other_port: other_port.map(|address| address.port()),
                        handshake_permits: Arc::clone(&handshake_permits),
                        timeout: HANDSHAKE_TIME_MAX,
                        log_limiter: LogLimiter::default(),
                        clock: Clock::start(),
                    });
                    let listener = Listener {
                        socket,
                        shard,
                        acceptor,
                        budget: FdBudget::new(own.name),
                        limiter: Arc::clone(&limiter),
                        handler: Arc::clone(&handler),
                        view: context.view.clone(),
                        proxy_protocol: context.proxy_protocol.clone(),
                    };
                    task::spawn(&pool, own.name, listener.run(pool.clone()));
                }
            }
        }
        self.ports
    }
}
