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
use transport::{Gather, Socket, Wrote};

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
        loop {
            let wrote = socket.write_some(&mut self.pieces)?;
            if wrote == Wrote::Full {
                socket.writable().await?;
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
