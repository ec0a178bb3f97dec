//! The writer of one connection, on the pool.
//!
//! **Invariants**
//! - I1  it may stop at any time and go on later: what it took from the outlet and has not written or told is kept.

use crate::outlet::Outlet;
use crate::shard::{NodeHandle, ShardInput};
use broker::io::{ClientInput, ConnId, Outgoing};
use bytes::Bytes;
use node::Input;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use transport::{Gather, Socket, Wrote};

/// A peer that takes longer for one window of messages is slow: what waits for it is copied out of the buffers it was read into.
const SLOW_AFTER: Duration = Duration::from_millis(250);

/// The outbound half of a connection.
pub(super) struct Outbound {
    conn: ConnId,
    outlet: Arc<Outlet>,
    node: NodeHandle,
    /// I1: taken and not written.
    pieces: VecDeque<Bytes>,
    /// I1: taken, and the node was not told yet that they left.
    untold_bytes: u64,
}

impl Outbound {
    pub(super) fn new(conn: ConnId, outlet: Arc<Outlet>, node: NodeHandle) -> Self {
        Self { conn, outlet, node, pieces: VecDeque::new(), untold_bytes: 0 }
    }

    /// Writes what the outlet holds, until the connection is closed or cut from this side. The socket is lent while there is
    /// nothing to write: whoever drops this takes it back.
    ///
    /// # Errors
    /// Of the socket.
    pub(super) async fn write(&mut self, socket: &Arc<Socket>) -> io::Result<()> {
        loop {
            self.write_pieces(socket).await?;
            if self.untold_bytes > 0 {
                let written =
                    ShardInput::Node(Input::Client(ClientInput::Written { conn: self.conn, bytes: self.untold_bytes }));
                if self.node.send(written).await.is_err() {
                    return Ok(());
                }
                self.untold_bytes = 0;
            }
            let closing = self.outlet.is_closing();
            let items = self.outlet.take();
            if !items.is_empty() {
                self.untold_bytes = items.iter().map(|item| item.len() as u64).sum();
                self.pieces = pieces(items);
            } else if closing || self.outlet.is_cut() {
                return socket.finish().await;
            } else {
                self.outlet.lend(socket);
                self.outlet.wait_filled().await;
                self.outlet.take_back();
            }
        }
    }

    /// Also what the session holds of earlier ones.
    async fn write_pieces(&mut self, socket: &Socket) -> io::Result<()> {
        let (mut slow_at, mut is_slow) = (None, false);
        loop {
            let wrote = socket.write_some(&mut self.pieces)?;
            if wrote == Wrote::Full && is_slow {
                socket.writable().await?;
            } else if wrote == Wrote::Full {
                let deadline = *slow_at.get_or_insert_with(|| tokio::time::Instant::now() + SLOW_AFTER);
                if let Ok(writable) = tokio::time::timeout_at(deadline, socket.writable()).await {
                    writable?;
                } else {
                    is_slow = true;
                    self.pieces.iter_mut().for_each(|piece| *piece = Bytes::copy_from_slice(piece));
                    self.outlet.note_slow();
                }
            }
            // A peer that takes everything at once must not keep others from their turns.
            tokio::task::consume_budget().await;
            if wrote == Wrote::All {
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
    use crate::entrance::{Entrance, EntranceLimits};
    use std::net::IpAddr;
    use tokio::net::{TcpListener, TcpStream};

    #[tokio::test]
    async fn messages_that_wait_for_a_stalled_consumer_release_their_read_buffer() {
        let entrance = Entrance::new("test", EntranceLimits { guests_max: 1, per_address_max: 1 });
        let outlet = Outlet::new(entrance.admit(IpAddr::from([127, 0, 0, 1])));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let _stalled = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let reader = Socket::plain(listener.accept().await.unwrap().0).unwrap();
        let (node, _inputs) = NodeHandle::channel();
        let mut outbound = Outbound::new(ConnId(1), Arc::clone(&outlet), node);
        let buffer = Bytes::from(vec![7; 1 << 20]);
        let message = || Outgoing::Two(Bytes::from_static(b"command"), buffer.slice(..2000));
        outlet.push_all([Outgoing::One(vec![0; 15 << 20].into()), message()].into_iter());
        let released = async {
            while !buffer.is_unique() {
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            ended = outbound.write(reader.socket()) => panic!("{ended:?}"),
            released = tokio::time::timeout(Duration::from_secs(30), released) => released.unwrap(),
        }
        outlet.push_all([message()].into_iter());
        assert!(buffer.is_unique(), "later messages are copied as they are queued");
    }
}
