//! The writer of one connection, running on the pool.
//!
//! **Invariants**
//! - I1  it is cancel-safe: bytes taken from the write buffer are kept until they are written and reported.

use crate::node_handle::{NodeHandle, ShardInput};
use crate::write_buffer::WriteBuffer;
use api::io::{ClientInput, ConnId, Outgoing};
use bytes::Bytes;
use net::transport::{Gather, Socket, WriteStatus};
use node::Input;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// A peer that takes longer for one window of messages is slow: its queued payloads are copied out of their read buffers.
const SLOW_AFTER: Duration = Duration::from_millis(250);

/// The outbound half of a connection.
pub(super) struct Outbound {
    conn: ConnId,
    write_buffer: Arc<WriteBuffer>,
    node: NodeHandle,
    /// I1: taken from the write buffer but not yet written.
    chunks: VecDeque<Bytes>,
    /// I1: taken but not yet reported to the node as written.
    unreported_bytes: u64,
}

impl Outbound {
    pub(super) fn new(conn: ConnId, write_buffer: Arc<WriteBuffer>, node: NodeHandle) -> Self {
        Self { conn, write_buffer, node, chunks: VecDeque::new(), unreported_bytes: 0 }
    }

    /// Drains the write buffer until this side closes or aborts the connection. The socket is lent while idle, so a caller that
    /// drops this future must reclaim it.
    ///
    /// # Errors
    /// Socket errors.
    pub(super) async fn write(&mut self, socket: &Arc<Socket>) -> io::Result<()> {
        loop {
            self.write_chunks(socket).await?;
            if self.unreported_bytes > 0 {
                let written = ShardInput::Node(Input::Client(ClientInput::Written {
                    conn: self.conn,
                    bytes: self.unreported_bytes,
                }));
                if self.node.send(written).await.is_err() {
                    return Ok(());
                }
                self.unreported_bytes = 0;
            }
            let closing = self.write_buffer.is_closing();
            let items = self.write_buffer.take();
            if !items.is_empty() {
                self.unreported_bytes = items.iter().map(|item| item.len() as u64).sum();
                self.chunks = pieces(items);
            } else if closing || self.write_buffer.is_aborted() {
                return socket.finish().await;
            } else {
                self.write_buffer.lend(socket);
                self.write_buffer.wait_filled().await;
                self.write_buffer.reclaim();
            }
        }
    }

    /// Writes the pending chunks, and any earlier data that the TLS session still buffers.
    async fn write_chunks(&mut self, socket: &Socket) -> io::Result<()> {
        let mut slow_at = None;
        let mut is_slow = false;
        loop {
            let wrote = socket.write_some(&mut self.chunks)?;
            if wrote == WriteStatus::Blocked && is_slow {
                socket.writable().await?;
            } else if wrote == WriteStatus::Blocked {
                let deadline = *slow_at.get_or_insert_with(|| tokio::time::Instant::now() + SLOW_AFTER);
                if let Ok(writable) = tokio::time::timeout_at(deadline, socket.writable()).await {
                    writable?;
                } else {
                    is_slow = true;
                    self.chunks.iter_mut().for_each(|piece| *piece = Bytes::copy_from_slice(piece));
                    self.write_buffer.mark_slow();
                }
            }
            // An always writable socket must not starve other tasks.
            tokio::task::consume_budget().await;
            if wrote == WriteStatus::All {
                return Ok(());
            }
        }
    }
}

fn pieces(items: VecDeque<Outgoing>) -> VecDeque<Bytes> {
    let mut gather = Gather::default();
    for item in items {
        match item {
            Outgoing::One(piece) => gather.add(piece),
            Outgoing::Two(head, body) => {
                gather.add(head);
                gather.add(body);
            }
        }
    }
    gather.take()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::handshake_limiter::{HandshakeLimiter, HandshakeLimits};
    use std::net::IpAddr;
    use tokio::net::{TcpListener, TcpStream};

    #[tokio::test]
    async fn messages_that_wait_for_a_stalled_consumer_release_their_read_buffer() {
        let limiter = HandshakeLimiter::new("test", HandshakeLimits { total_max: 1, per_address_max: 1 });
        let write_buffer = WriteBuffer::new(limiter.admit(IpAddr::from([127, 0, 0, 1])));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let _stalled = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let reader = Socket::plain(listener.accept().await.unwrap().0).unwrap();
        let (node, _inputs) = NodeHandle::channel();
        let mut outbound = Outbound::new(ConnId(1), Arc::clone(&write_buffer), node);
        let buffer = Bytes::from(vec![7; 1 << 20]);
        let message = || Outgoing::Two(Bytes::from_static(b"command"), buffer.slice(..2000));
        write_buffer.push_all([Outgoing::One(vec![0; 15 << 20].into()), message()].into_iter());
        let released = async {
            while !buffer.is_unique() {
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            ended = outbound.write(reader.socket()) => panic!("{ended:?}"),
            released = tokio::time::timeout(Duration::from_secs(30), released) => released.unwrap(),
        }
        write_buffer.push_all([message()].into_iter());
        assert!(buffer.is_unique(), "later messages are copied as they are queued");
    }
}
