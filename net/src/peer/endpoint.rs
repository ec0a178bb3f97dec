//! The public endpoint API: set the nodes, send frames and calls, receive events.

use crate::peer::config::{Hello, OpenError, PeerConfig};
use crate::peer::dial::{dial, handshake_request};
use crate::peer::event::{CallError, CallHandler, Chunks, FrameKind, PeerEvent, PeerStatus, SendOutcome};
use crate::peer::frame::{Header, Shards};
use crate::peer::handshake::{self, ConnectionKind};
use crate::peer::link::{ActiveConnection, Link, LinkState};
use crate::peer::listen;
use crate::peer::owner_thread::OwnerThread;
use crate::peer::reader::ReadError;
use crate::peer::shared::Shared;
use base::NodeId;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;

/// TCP listen backlog.
const BACKLOG: u32 = 1024;

/// The endpoint's handle to the outbound link to one node.
struct LinkHandle {
    state: Arc<LinkState>,
    cancel: watch::Sender<bool>,
}

/// This node's end of all peer connections. Dropping it closes them immediately, and the peers see the disconnect.
pub struct PeerEndpoint {
    local: SocketAddr,
    shared: Arc<Shared>,
    nodes: RwLock<BTreeMap<NodeId, LinkHandle>>,
    /// The listener and one task per node.
    tasks: Mutex<JoinSet<()>>,
    runtime: Handle,
}

impl std::fmt::Debug for PeerEndpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PeerEndpoint").field("local", &self.local).finish_non_exhaustive()
    }
}

impl PeerEndpoint {
    /// Listens and starts to serve; call within a tokio runtime. `events` is called from tasks of that runtime and must not
    /// block.
    ///
    /// # Errors
    /// [`OpenError`] when the address is taken, the identity unusable or a limit out of range.
    pub fn open(
        config: PeerConfig,
        handler: Arc<dyn CallHandler>,
        events: impl Fn(PeerEvent) + Send + Sync + 'static,
    ) -> Result<Self, OpenError> {
        let runtime = Handle::try_current().map_err(|_| OpenError::NoRuntime)?;
        let bind = config.bind;
        let shared = Arc::new(Shared::new(config, handler, Box::new(events))?);
        let listening = listen_on(bind).and_then(|listener| Ok((listener.local_addr()?, listener)));
        let (local, listener) = listening.map_err(|source| OpenError::Bind { bind, source })?;
        let mut tasks = JoinSet::new();
        tasks.spawn(listen::run(Arc::clone(&shared), listener));
        Ok(Self { local, shared, nodes: RwLock::default(), tasks: Mutex::new(tasks), runtime })
    }

    /// The address in use, with the port that the system chose for port 0.
    pub fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// Lets the owner's thread read connections with few, small frames and call `events` while it is not busy. Only the first
    /// call has an effect.
    pub fn set_owner_thread(&self, owner: OwnerThread) {
        // There is only one owner, so later calls are ignored.
        let _ = self.shared.owner_thread.set(owner);
    }

    /// Replaces this node's hello and reconnects its outbound connections.
    pub fn set_hello(&self, hello: Hello) {
        self.shared.hello.send_if_modified(|held| {
            let changed = **held != hello;
            *held = Arc::new(hello);
            changed
        });
    }

    /// Requires `node` to present this cookie, and closes connections that claim its id with another one. A node without an
    /// expected cookie is accepted.
    pub fn expect_cookie(&self, node: NodeId, cookie: u64) {
        self.shared.expect_cookie(node, cookie);
    }

    /// The nodes with an inbound connection to this one, and their advertised `host:port`. Available even before
    /// [`Self::set_nodes`].
    pub fn inbound_peers(&self) -> BTreeMap<NodeId, String> {
        self.shared.inbound_peers()
    }

    /// The advertised addresses of the members that have dialled this node since the last call, while it had no id.
    pub fn take_early_dialers(&self) -> std::collections::BTreeSet<String> {
        self.shared.take_early_dialers()
    }

    /// Replaces the set of nodes and their `host:port`: dials new nodes, disconnects missing ones, and reconnects at once if an
    /// address changed. Skips this node itself. Accepts at most `nodes_max` nodes.
    pub fn set_nodes(&self, nodes: BTreeMap<NodeId, String>) {
        let own = self.shared.hello().node;
        let mut known = self.nodes.write().unwrap_or_else(PoisonError::into_inner);
        known.retain(|node, place| {
            let stays = nodes.contains_key(node) && own != Some(*node);
            if !stays {
                place.cancel.send_replace(true);
            }
            stays
        });
        let mut tasks = self.tasks.lock().unwrap_or_else(PoisonError::into_inner);
        while tasks.try_join_next().is_some() {}
        for (node, address) in nodes.into_iter().filter(|(node, _)| own != Some(*node)) {
            if let Some(place) = known.get(&node) {
                place.state.address.send_if_modified(|held| {
                    let changed = *held != address;
                    *held = address;
                    changed
                });
                continue;
            }
            let Some(peer) = self.shared.peer(node) else {
                tracing::error!(node = node.0, max = self.shared.limits.nodes_max, "peer: too many nodes");
                continue;
            };
            let (sender, receiver) = watch::channel(address);
            let state = Arc::new(LinkState::new(node, peer, sender));
            let (cancel, canceled) = watch::channel(false);
            let link = Link::new(Arc::clone(&self.shared), Arc::clone(&state), receiver);
            tasks.spawn_on(link.run(canceled), &self.runtime);
            known.insert(node, LinkHandle { state, cancel });
        }
    }

    /// Queues a frame and flushes. Frames of one kind arrive in order, or are lost when the connection ends. Never blocks.
    pub fn send(&self, to: NodeId, kind: FrameKind, bytes: impl Into<Chunks>) -> SendOutcome {
        let sent = self.queue(0, to, kind, bytes);
        self.flush(to, false);
        sent
    }

    /// Queues a frame that may stay unwritten until [`Self::flush`]. `to` may be any shard of another node.
    pub fn queue(&self, from_shard: usize, to: NodeId, kind: FrameKind, bytes: impl Into<Chunks>) -> SendOutcome {
        let shards = Shards { from: from_shard, to: to.shard_index() };
        self.active_connection(to).map_or(SendOutcome::Down, |current| current.queue(kind, shards, bytes.into()))
    }

    /// Flushes the frames queued for a node. With `inline`, the caller writes them if they are small and the socket is writable;
    /// otherwise an endpoint task does. Never blocks.
    pub fn flush(&self, to: NodeId, inline: bool) {
        if let Some(current) = self.active_connection(to) {
            current.flush(inline);
        }
    }

    /// Calls a node and waits for its response; bulk frames do not delay it.
    ///
    /// # Errors
    /// [`CallError`].
    pub async fn call(&self, to: NodeId, bytes: Bytes, timeout: Duration) -> Result<Bytes, CallError> {
        match self.active_connection(to) {
            Some(current) => current.call(bytes, timeout).await,
            None => Err(CallError::Down),
        }
    }

    /// Calls the node at `address` (`host:port`) over a dedicated connection; used for bootstrap and joining.
    ///
    /// # Errors
    /// [`CallError`].
    pub async fn call_address(
        &self,
        address: &str,
        bytes: Bytes,
        timeout: Duration,
    ) -> Result<(Hello, Bytes), CallError> {
        let size = bytes.len();
        let max = self.shared.limits.frame_bytes_max;
        if size > max as usize {
            return Err(CallError::TooLarge { size, max });
        }
        let Ok(_permit) = self.shared.outbound_single_calls.try_acquire() else { return Err(CallError::Full) };
        let call = Box::pin(self.call_once(address, bytes));
        tokio::time::timeout(timeout, call).await.unwrap_or(Err(CallError::Timeout(timeout)))
    }

    async fn call_once(&self, address: &str, bytes: Bytes) -> Result<(Hello, Bytes), CallError> {
        let opening = handshake_request(&self.shared, ConnectionKind::Ask, self.shared.next_session(), None);
        let dialled = dial(&self.shared, address, &opening).await;
        let mut dialled = dialled.map_err(|error| CallError::Unreachable {
            reason: error.reason,
            refused: error.refused,
            untrusted: error.untrusted,
        })?;
        // A write error surfaces when the response is read.
        let _ = handshake::write_frame(dialled.reader.socket(), Header::Call(0), bytes).await;
        let answer = dialled.reader.next().await;
        dialled.reader.socket().send_close_notify();
        match answer {
            Ok((Header::Response(_), answer)) => Ok((dialled.hello, answer)),
            Ok((Header::Failed(_), reason)) => Err(CallError::Failed(String::from_utf8_lossy(&reason).into_owned())),
            Ok((Header::Rejected, body)) => Err(CallError::Unreachable {
                reason: handshake::rejection_reason(&body),
                refused: false,
                untrusted: false,
            }),
            Ok(_) | Err(ReadError::Closed | ReadError::Socket(_)) => Err(CallError::Lost),
            Err(ReadError::Protocol(reason)) => {
                Err(CallError::Unreachable { reason, refused: false, untrusted: false })
            }
        }
    }

    /// The status of all nodes, ordered by id.
    pub fn status(&self) -> Vec<PeerStatus> {
        let nodes = self.nodes.read().unwrap_or_else(PoisonError::into_inner);
        nodes.values().map(|known| known.state.status()).collect()
    }

    fn active_connection(&self, node: NodeId) -> Option<Arc<ActiveConnection>> {
        let nodes = self.nodes.read().unwrap_or_else(PoisonError::into_inner);
        nodes.get(&node.node()).and_then(|known| known.state.current())
    }
}

fn listen_on(bind: SocketAddr) -> io::Result<TcpListener> {
    let socket = if bind.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // Lets a restarted node rebind its port immediately.
    socket.set_reuseaddr(true)?;
    socket.bind(bind)?;
    socket.listen(BACKLOG)
}
