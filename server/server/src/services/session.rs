//! A client's session on this node, and its path to the host: a channel to the host's task, or a remote session.

use super::host_clients::{FromClient, WRITTEN_STEP_BYTES};
use crate::inbox::{Inbox, InboxItem};
use crate::node_handle::{NodeHandle, ShardInput};
use api::client::ConnInfo;
use api::event::ClientEvent;
use api::hosted::{ServiceInput, ServiceRequest};
use api::io::ConnId;
use api::remote::{RemoteId, RemoteInput};
use api::request::ClientRequest;
use base::NodeId;
use hosting::LOCAL;
use node::{Input, RelayInput};
use std::sync::Arc;
use tokio::sync::mpsc;

/// Errors of sends are ignored: the inbox reports the end of the node or the host.
pub(super) struct Session {
    pub(super) conn: ConnId,
    pub(super) inbox: Arc<Inbox>,
    /// Set once the client has joined a host on this node.
    pub(super) local_host: Option<mpsc::Sender<FromClient>>,
    pub(super) shard: usize,
    node: NodeHandle,
    is_open: bool,
    /// The remote session in use, or [`LOCAL`].
    index: usize,
    last_index: usize,
    /// Written bytes that a remote host has not been told of.
    unreported: usize,
}

impl Session {
    pub(super) fn new(conn: ConnId, (shard, node): (usize, NodeHandle)) -> Self {
        let inbox = Inbox::new();
        Self {
            conn,
            inbox,
            local_host: None,
            shard,
            node,
            is_open: false,
            index: LOCAL,
            last_index: LOCAL,
            unreported: 0,
        }
    }

    pub(super) async fn open(&mut self, info: ConnInfo) {
        if !self.is_open {
            let (conn, inbox) = (self.conn, Arc::clone(&self.inbox));
            self.is_open = self.node.send_low_priority(ShardInput::ApiClientOpened { conn, info, inbox }).await.is_ok();
        }
    }

    /// Sends later requests to another node, or with `None` to this one.
    pub(super) async fn select_node(&mut self, owner: Option<NodeId>) {
        self.index = LOCAL;
        if let Some(owner) = owner {
            self.last_index += 1;
            self.index = self.last_index;
            let id = RemoteId { conn: self.conn, index: self.index };
            let _ = self.node.send_low_priority(ShardInput::RemoteOpened { id, owner, guard: None }).await;
        }
    }

    pub(super) async fn request(&self, request: ClientRequest) {
        let id = RemoteId { conn: self.conn, index: self.index };
        let input = match id.index {
            LOCAL => ShardInput::Requests { conn: id.conn, requests: vec![request] },
            _ => ShardInput::Node(Input::Relay(RelayInput::Client { id, input: RemoteInput::Request(request) })),
        };
        let _ = self.node.send_low_priority(input).await;
    }

    /// The next event, or the reason why the session in use has ended. Cancel-safe.
    pub(super) async fn next(&self) -> Result<ClientEvent, String> {
        loop {
            self.inbox.shrink();
            match self.inbox.next().await {
                // Each attempt to attach counts as the response, and an attached client is not pinged.
                InboxItem::Event(_, ClientEvent::Ping) => (),
                InboxItem::Event(index, event) if index == self.index || index == LOCAL => return Ok(event),
                InboxItem::NodeLost(index, reason) if index == self.index => return Err(reason),
                InboxItem::Closed(reason) => return Err(reason),
                // The client's window is smaller than that of a remote session, so it is never paused for long.
                _ => (),
            }
        }
    }

    pub(super) async fn send_to_host(&mut self, mut input: ServiceInput) {
        if let Some(host) = &self.local_host {
            let _ = host.send(FromClient::Input(self.conn, input)).await;
            return;
        }
        if let ServiceInput::Written(bytes) = &mut input {
            self.unreported += *bytes;
            if self.unreported < WRITTEN_STEP_BYTES {
                return;
            }
            *bytes = std::mem::take(&mut self.unreported);
        }
        Box::pin(self.request(ClientRequest::Service(Box::new(ServiceRequest::Input(input))))).await;
    }

    /// The host learns of it after all the client's data.
    pub(super) async fn close(&mut self) {
        if self.local_host.is_some() {
            self.send_to_host(ServiceInput::Detached).await;
        }
        if self.is_open {
            let _ = self.node.send_low_priority(ShardInput::ConnClosed { conn: self.conn }).await;
        }
    }
}
