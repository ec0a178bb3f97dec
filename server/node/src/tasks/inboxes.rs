//! Routes the outputs of one shard to the inboxes of its tasks.

use super::inbox::{Inbox, InboxItem, LOCAL};
use crate::relay::RelayInput;
use crate::route::Input;
use api::client::ConnInfo;
use api::io::{ClientEffect, ClientInput, ConnId};
use api::remote::{RemoteEvent, RemoteId, RemoteInput, SessionEnd};
use base::{FixedMap, NodeId};
use std::sync::Arc;
use std::task::Waker;

/// The methods that open and close sessions return the input for the shard's node.
#[derive(Debug, Default)]
pub struct Inboxes {
    local: FixedMap<ConnId, Arc<Inbox>>,
    /// Kept until the owner has closed the session, which may be after the connection has closed.
    remote: FixedMap<RemoteId, Arc<Inbox>>,
}

impl Inboxes {
    pub fn open(&mut self, conn: ConnId, info: ConnInfo, inbox: Arc<Inbox>) -> Input {
        self.local.insert(conn, inbox);
        Input::Client(ClientInput::ApiClientOpened { conn, info })
    }

    pub fn open_remote(&mut self, id: RemoteId, owner: NodeId) -> Input {
        self.remote.extend(self.local.get(&id.conn).map(|inbox| (id, Arc::clone(inbox))));
        Input::Relay(RelayInput::Client { id, input: RemoteInput::Open(owner) })
    }

    pub fn close(&mut self, conn: ConnId) -> Input {
        self.local.remove(&conn);
        Input::Client(ClientInput::Closed { conn })
    }

    /// Creates the inbox of a host, whose session the broker has opened itself.
    pub fn add_host(&mut self, conn: ConnId) -> Arc<Inbox> {
        Arc::clone(self.local.entry(conn).or_default())
    }

    pub fn get(&self, conn: ConnId) -> Option<&Arc<Inbox>> {
        self.local.get(&conn)
    }

    pub fn count(&self) -> usize {
        self.local.len()
    }

    /// Returns the effect unless it is for a task. `wake` gets the waker of a waiting task, and may defer it.
    #[inline]
    pub fn route(&self, effect: ClientEffect, wake: impl FnOnce(Waker)) -> Option<ClientEffect> {
        let conn = effect.conn();
        let is_task = || self.local.contains_key(&conn);
        let item = match effect {
            ClientEffect::Emit { event, .. } => InboxItem::Event(LOCAL, event),
            ClientEffect::Close { reason, .. } if is_task() => InboxItem::Closed(reason),
            ClientEffect::PauseReads { .. } if is_task() => InboxItem::Paused(LOCAL),
            ClientEffect::ResumeReads { .. } if is_task() => InboxItem::Resumed(LOCAL),
            other => return Some(other),
        };
        wake(self.local.get(&conn)?.enqueue(item)?);
        None
    }

    pub fn route_remote(&mut self, id: RemoteId, event: RemoteEvent) {
        let Some(inbox) = self.remote.get(&id) else { return };
        match event {
            RemoteEvent::Event(event) => inbox.push(InboxItem::Event(id.index, event)),
            RemoteEvent::Paused => inbox.push(InboxItem::Paused(id.index)),
            RemoteEvent::Resumed => inbox.push(InboxItem::Resumed(id.index)),
            RemoteEvent::Ended(reason) => {
                inbox.push(InboxItem::SessionEnded(id.index, reason));
                self.remote.remove(&id);
            }
        }
    }

    /// The shard exits.
    pub fn close_all(&self, reason: &str) {
        self.local.values().for_each(|inbox| inbox.push(InboxItem::Closed(reason.to_owned())));
        self.remote.iter().for_each(|(id, inbox)| {
            inbox.push(InboxItem::SessionEnded(id.index, SessionEnd::Other(reason.to_owned())))
        });
    }
}
