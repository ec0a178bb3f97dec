//! The accept loop of a client port, and the interface of a protocol's connection handler.
//!
//! **Out of scope**  Which protocols exist (`protocols`), binding their ports (`boot::listeners`).

use crate::acceptor::Acceptor;
use crate::handshake_limiter::{HandshakeLimiter, UnauthenticatedConn};
use crate::limits::FdBudget;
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
}

impl Listener {
    /// Serves the port for the life of the process.
    pub(crate) async fn run(self, pool: Handle) {
        loop {
            let slot = match self.handler.connection_slots() {
                // The semaphore is never closed.
                Some(slots) => slots.acquire_owned().await.ok(),
                None => None,
            };
            let (stream, from) = self.accept().await;
            let acceptor = Arc::clone(&self.acceptor);
            let pending = self.limiter.admit(from.ip());
            let served = self.handler.serve(Incoming { stream, from, shard: self.shard, acceptor, pending });
            let view = if self.handler.syncs_view() { ViewSync::default() } else { self.view.clone() };
            task::spawn(&pool, "connection", async move {
                view.wait().await;
                served.await;
                drop(slot);
            });
        }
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
