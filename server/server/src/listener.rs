//! The accept loop of a client port, and the interface of a protocol's connection handler.
//!
//! **Out of scope**  Which protocols exist (`protocols`), binding their ports (`boot::listeners`).

use crate::acceptor::Acceptor;
use crate::handshake_limiter::{HandshakeLimiter, UnauthenticatedConn};
use crate::limits::FdBudget;
use crate::proxy_protocol::ProxyProtocol;
use crate::task;
use crate::view_sync::ViewSync;
use std::fmt;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// Where this process listens, by key in the ready line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ports(pub Vec<(&'static str, SocketAddr)>);

impl Ports {
    /// The address for a key such as `pulsar_tls`; `None` if that port is off.
    pub fn get(&self, key: &str) -> Option<SocketAddr> {
        self.0.iter().find(|(own, _)| *own == key).map(|(_, address)| *address)
    }
}

impl fmt::Display for Ports {
    /// The format of the ready line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|(key, address)| write!(f, " {key}={address}"))
    }
}

/// A new TCP connection, before its TLS handshake.
#[derive(Debug)]
pub(crate) struct Incoming {
    pub stream: TcpStream,
    /// The client's address. Behind a trusted proxy, it differs from the socket's peer.
    pub from: SocketAddr,
    /// The shard that its port belongs to.
    pub shard: usize,
    /// Performs the handshake of its port.
    pub acceptor: Arc<Acceptor>,
    /// Drop it when the client has authenticated, and close the connection if it is evicted before.
    pub pending: UnauthenticatedConn,
}

pub(crate) type ConnectionFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Serves the connections of one protocol, on both of its ports.
pub(crate) trait ConnectionHandler: Send + Sync {
    /// Serves a connection until it closes.
    fn serve(&self, incoming: Incoming) -> ConnectionFuture;

    /// Whether the handler waits for a current metadata view itself. Otherwise the listener does, once per connection.
    fn syncs_view(&self) -> bool {
        false
    }

    /// If set, these threads serve the connections instead of the I/O pool.
    fn pool(&self) -> Option<&Handle> {
        None
    }

    /// If set, each connection holds one permit, and further ones wait to be accepted.
    fn connection_slots(&self) -> Option<Arc<Semaphore>> {
        None
    }
}

/// One bound port, ready to be served.
pub(crate) struct Listener {
    pub socket: TcpListener,
    pub shard: usize,
    pub acceptor: Arc<Acceptor>,
    pub budget: FdBudget,
    /// Shared by both ports of the protocol, like the handler.
    pub limiter: Arc<HandshakeLimiter>,
    pub handler: Arc<dyn ConnectionHandler>,
    pub view: ViewSync,
    /// `None` if no proxy is trusted.
    pub proxy_protocol: Option<Arc<ProxyProtocol>>,
}

impl Listener {
    /// Serves the port for the life of the process.
    pub(crate) async fn run(self, pool: Handle) {
        let listener = Arc::new(self);
        loop {
            let slot = match listener.handler.connection_slots() {
                // The semaphore is never closed.
                Some(slots) => slots.acquire_owned().await.ok(),
                None => None,
            };
            let (stream, peer) = listener.accept().await;
            let pending = match &listener.proxy_protocol {
                Some(protocol) if protocol.trusts(peer.ip()) => listener.limiter.admit_from_proxy(),
                _ => listener.limiter.admit(peer.ip()),
            };
            let acceptor = Arc::clone(&listener.acceptor);
            let incoming = Incoming { stream, from: peer, shard: listener.shard, acceptor, pending };
            let listener = Arc::clone(&listener);
            task::spawn(&pool, "connection", async move {
                listener.serve(incoming).await;
                drop(slot);
            });
        }
    }

    /// Runs in the connection's own task, so that a slow peer does not delay the accept loop.
    async fn serve(&self, incoming: Incoming) {
        let Some(incoming) = Box::pin(self.identify_client(incoming)).await else { return };
        if !self.handler.syncs_view() {
            self.view.wait().await;
        }
        self.handler.serve(incoming).await;
    }

    /// Replaces a proxy's address with that of its client. `None`: close the connection.
    async fn identify_client(&self, mut incoming: Incoming) -> Option<Incoming> {
        let Some(protocol) = &self.proxy_protocol else { return Some(incoming) };
        let evicted = incoming.pending.evicted();
        let client = tokio::select! {
            client = protocol.client_address(&mut incoming.stream, incoming.from, &self.acceptor) => client?,
            () = evicted.notified() => return None,
        };
        // Released first, so that the connection does not count twice.
        drop(incoming.pending);
        let pending = self.limiter.admit(client.ip());
        Some(Incoming { from: client, pending, ..incoming })
    }

    /// Accepts the next connection that fits within the file descriptor budget.
    async fn accept(&self) -> (TcpStream, SocketAddr) {
        loop {
            match self.socket.accept().await {
                Ok((stream, _)) if !self.budget.admits(&stream) => (),
                Ok(accepted) => return accepted,
                Err(error) => self.budget.back_off(&error).await,
            }
        }
    }
}
