//! I/O for one Pulsar client connection.
//!
//! A reader splits the stream into frames for the node, and a writer drains the write buffer. The node makes all decisions: it
//! may pause reading, raise the frame limit after the handshake, and close.
//!
//! **States**  on the pool (read and written by its threads) ⇄ on the node thread (read and written inline). The pool serves
//! unauthenticated and high-traffic connections, and all of them while the node is busy. Low-traffic connections migrate to the
//! node thread, so that a message wakes only that thread and the log's.

mod first_frame;
mod inbound;
mod outbound;

use crate::acceptor::{AcceptedConn, Acceptor};
use crate::handshake_limiter::UnauthenticatedConn;
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming};
use crate::load::Load;
use crate::node_handle::{NodeHandle, ShardInput};
use crate::task;
use crate::write_buffer::WriteBuffer;
use api::client::ConnInfo;
use api::io::ConnId;
use bytes::BytesMut;
use inbound::{Inbound, StopReason};
use net::transport::SocketReader;
use outbound::Outbound;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinSet;

/// How long a peer may take to read the remaining bytes of a closing connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Context shared by the connections of one shard.
#[derive(Clone, Debug)]
pub(crate) struct ConnContext {
    pub node: NodeHandle,
    /// The runtime of the node's thread.
    pub thread: Handle,
    pub load: Load,
    pub message_bytes_max: u32,
}

/// A newly accepted connection: its id, peer address and listener.
#[derive(Clone, Debug)]
pub(crate) struct NewConn {
    pub conn: ConnId,
    pub from: SocketAddr,
    pub acceptor: Arc<Acceptor>,
}

/// Serves the connections of Pulsar clients.
#[derive(Debug)]
pub(crate) struct PulsarHandler {
    pub shards: Vec<ConnContext>,
    pub shard_by_port: BTreeMap<u16, usize>,
    pub last_conn_id: Arc<AtomicU64>,
}

impl ConnectionHandler for Arc<PulsarHandler> {
    fn serve(&self, Incoming { stream, from, shard, acceptor, pending }: Incoming) -> ConnectionFuture {
        let handler = Self::clone(self);
        Box::pin(async move {
            let new_conn = handler.new_conn(from, Arc::clone(&acceptor));
            let handshake = Box::pin(acceptor.accept(stream, from));
            Box::pin(serve(&handler, new_conn, shard, handshake, pending)).await;
        })
    }
}

impl PulsarHandler {
    /// Serves a connection that has switched from HTTP to Pulsar's protocol.
    pub(crate) async fn serve_upgraded(
        &self,
        accepted: AcceptedConn,
        from: SocketAddr,
        acceptor: Arc<Acceptor>,
        pending: UnauthenticatedConn,
    ) {
        let new_conn = self.new_conn(from, acceptor);
        let handshake = std::future::ready(Some(accepted));
        Box::pin(serve(self, new_conn, 0, handshake, pending)).await;
    }

    fn new_conn(&self, from: SocketAddr, acceptor: Arc<Acceptor>) -> NewConn {
        NewConn { conn: ConnId(self.last_conn_id.fetch_add(1, Ordering::Relaxed) + 1), from, acceptor }
    }
}

/// Serves a connection to a port of `shard` until it closes.
async fn serve(
    handler: &PulsarHandler,
    new_conn: NewConn,
    shard: usize,
    handshake: impl Future<Output = Option<AcceptedConn>>,
    pending: UnauthenticatedConn,
) {
    let NewConn { conn, from: peer, .. } = new_conn;
    let accept = async {
        let mut accepted = handshake.await?;
        if shard > 0 || handler.shards.len() == 1 {
            return Some((accepted, BytesMut::new(), shard));
        }
        let (first, port) =
            tokio::time::timeout(new_conn.acceptor.timeout, first_frame::read(&mut accepted.reader)).await.ok()??;
        Some((accepted, first, port.and_then(|port| handler.shard_by_port.get(&port).copied()).unwrap_or(shard)))
    };
    let evicted = pending.evicted();
    let accepted = tokio::select! {
        accepted = Box::pin(accept) => accepted,
        () = evicted.notified() => return,
    };
    let Some((AcceptedConn { reader, tls, tls_common_name }, first, shard)) = accepted else { return };
    let context = &handler.shards[shard];
    let write_buffer = WriteBuffer::new(pending);
    let info = ConnInfo { peer: peer.to_string(), tls_common_name, tls, listener: new_conn.acceptor.listener.clone() };
    let opened = tokio::select! {
        opened = context.node.send(ShardInput::ConnOpened { conn, info, write_buffer: Arc::clone(&write_buffer) }) => opened,
        () = evicted.notified() => return,
    };
    if opened.is_err() {
        return;
    }
    let mut node_task = JoinSet::new();
    let outcome = tokio::select! {
        outcome = run_io(reader, first, new_conn, &write_buffer, context, &mut node_task) => outcome,
        outcome = close_timeout(&write_buffer) => outcome,
        () = evicted.notified() => Err(io::Error::other("too many connections before the handshake, and this is the oldest")),
    };
    write_buffer.reclaim();
    node_task.shutdown().await; // No input of this connection may follow `ConnClosed`.
    if let Err(error) = outcome {
        tracing::debug!(%peer, "connection ended: {error}");
    }
    // The node is gone only when the process exits.
    let _ = context.node.send(ShardInput::ConnClosed { conn }).await;
}

/// The reader returned by the node thread, and why it stopped.
type NodeThreadResult = io::Result<(Inbound, StopReason)>;

/// Reads and writes until either direction ends. `first` has been read already.
async fn run_io(
    reader: SocketReader,
    first: BytesMut,
    new_conn: NewConn,
    write_buffer: &Arc<WriteBuffer>,
    context: &ConnContext,
    node_task: &mut JoinSet<NodeThreadResult>,
) -> io::Result<()> {
    let mut outbound = Outbound::new(new_conn.conn, Arc::clone(write_buffer), context.node.clone());
    let mut inbound = Inbound::new(new_conn, reader, Arc::clone(write_buffer), context);
    if !first.is_empty() {
        inbound.start_with(first).await;
    }
    loop {
        let socket = Arc::clone(inbound.socket());
        // Both futures are cancel-safe.
        let stop = tokio::select! {
            stop = inbound.read() => stop?,
            outcome = outbound.write(&socket) => return outcome,
        };
        write_buffer.reclaim();
        if stop == StopReason::Closed {
            socket.send_close_notify();
            return Ok(());
        }
        drop(socket);
        task::spawn_in_set(node_task, &context.thread, "connection", inbound.read_on_node());
        let Some(Ok(result)) = node_task.join_next().await else {
            return Err(io::Error::other("the node's thread has ended"));
        };
        let (back, stop) = result?;
        if stop == StopReason::Closed {
            back.socket().send_close_notify();
            return Ok(());
        }
        inbound = back.migrate()?;
    }
}

/// Forces a closing connection to end when its writer and reader are both blocked on the peer.
async fn close_timeout(write_buffer: &WriteBuffer) -> io::Result<()> {
    write_buffer.wait_ended().await;
    if !write_buffer.is_aborted() {
        tokio::time::sleep(CLOSE_TIMEOUT).await;
    }
    Err(peer_not_reading())
}

fn peer_not_reading() -> io::Error {
    io::Error::other("the peer is not reading")
}
