//! The inboxes of clients that use the internal client API, and their remote sessions.

use crate::inbox::{Inbox, InboxItem};
use api::io::ConnId;
use api::remote::{RemoteEvent, RemoteId, RemoteInput};
use base::{FixedMap, NodeId};
use node::{Input, RelayInput};
use std::sync::Arc;
use tokio::sync::mpsc;

#[derive(Debug, Default)]
pub(super) struct ApiClients {
    inboxes: FixedMap<ConnId, Arc<Inbox>>,
    /// Held until the owner has closed the session, which may be after the connection has closed.
    guards: FixedMap<RemoteId, mpsc::Sender<()>>,
}

impl ApiClients {
    pub(super) fn insert(&mut self, conn: ConnId, inbox: Arc<Inbox>) {
        self.inboxes.insert(conn, inbox);
    }

    pub(super) fn remove(&mut self, conn: ConnId) {
        self.inboxes.remove(&conn);
    }

    pub(super) fn len(&self) -> usize {
        self.inboxes.len()
    }

    /// Returns the input that opens the session.
    pub(super) fn open_remote(&mut self, id: RemoteId, owner: NodeId, guard: Option<mpsc::Sender<()>>) -> Input {
        self.guards.extend(guard.map(|guard| (id, guard)));
        Input::Relay(RelayInput::Client { id, input: RemoteInput::Open(owner) })
    }

    /// Does nothing for a Pulsar connection.
    pub(super) fn push(&self, conn: ConnId, item: InboxItem) {
        if let Some(inbox) = self.inboxes.get(&conn) {
            inbox.push(item);
        }
    }

    pub(super) fn push_remote(&mut self, id: RemoteId, event: RemoteEvent) {
        if matches!(event, RemoteEvent::Ended(_)) {
            self.guards.remove(&id);
        }
        self.push(id.conn, InboxItem::remote(id.index, event));
    }

    pub(super) fn close_all(&self, reason: &str) {
        self.inboxes.values().for_each(|inbox| inbox.push(InboxItem::Closed(reason.to_owned())));
    }
}
