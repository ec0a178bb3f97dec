//! One client's sessions on the other nodes that own its topics.
//!
//! **Out of scope**  Flow control and failure detection (`node::relay`, `legacy_relay`).

use super::legacy_relay::{LegacyRelays, RelayCommand};
use crate::inbox::Inbox;
use crate::node_handle::{NodeGone, NodeHandle, ShardInput};
use api::io::ConnId;
use api::remote::{RemoteId, RemoteInput};
use http_protocol::Route;
use node::{Input, RelayInput};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::mpsc;
use wire::frame::FrameLimits;

#[derive(Debug)]
pub(super) struct Remotes {
    conn: ConnId,
    node: NodeHandle,
    /// By node index. Each channel carries nothing, and closes when its session has ended.
    sessions: BTreeMap<usize, mpsc::Receiver<()>>,
    legacy: LegacyRelays,
}

impl Remotes {
    pub(super) fn new(conn: ConnId, node: NodeHandle, inbox: Arc<Inbox>, limits: FrameLimits) -> Self {
        Self { conn, node, sessions: BTreeMap::new(), legacy: LegacyRelays::new(inbox, limits) }
    }

    pub(super) async fn connect(&mut self, index: usize, route: Route) -> Result<(), NodeGone> {
        match route {
            Route::Peer(owner) => {
                let (id, (guard, ended)) = (RemoteId { conn: self.conn, index }, mpsc::channel(1));
                self.sessions.insert(index, ended);
                self.node.send(ShardInput::RemoteOpened { id, owner, guard: Some(guard) }).await?;
            }
            Route::Legacy(url) => self.legacy.connect(index, url),
        }
        Ok(())
    }

    pub(super) async fn send(&self, index: usize, command: RelayCommand) -> Result<(), NodeGone> {
        if !self.sessions.contains_key(&index) {
            self.legacy.send(index, command).await;
            return Ok(());
        }
        let input = match command {
            RelayCommand::Request(request) => RemoteInput::Request(request),
            RelayCommand::Consumed(bytes) => RemoteInput::Consumed(bytes),
        };
        let id = RemoteId { conn: self.conn, index };
        self.node.send(ShardInput::Node(Input::Relay(RelayInput::Client { id, input }))).await
    }

    /// Releases a session that has ended.
    pub(super) fn remove(&mut self, index: usize) {
        self.sessions.remove(&index);
    }

    /// After the client's connection has closed, waits until the other nodes have taken all its requests. Cancel-safe.
    pub(super) async fn finish(&mut self) {
        self.legacy.finish().await;
        for ended in self.sessions.values_mut() {
            ended.recv().await;
        }
    }
}
