//! A client's session on this node, and its path to the host: a channel to the host's task, or a remote session.
//!
//! **Invariants**
//! - I1  the socket is not read while the host has [`WINDOW_BYTES`] of unprocessed input. The host bounds its own output.

use super::host_clients::WRITTEN_STEP_BYTES;
use crate::tasks::calls::ShardCall;
use crate::tasks::inbox::{Inbox, InboxItem, LOCAL};
use api::client::ConnInfo;
use api::event::ClientEvent;
use api::hosted::{ServiceEvent, ServiceInput, ServiceRequest};
use api::io::ConnId;
use api::remote::{RemoteId, SessionEnd};
use api::request::ClientRequest;
use base::NodeId;
use bytes::Bytes;
use std::sync::Arc;

pub const WINDOW_BYTES: usize = 192 << 10;
/// The most that one read returns, and one write takes.
pub const CHUNK_BYTES: usize = 64 << 10;

#[derive(Debug)]
pub enum SessionEffect {
    /// For the shard with this index. Boxed, which keeps the tasks of idle connections small.
    Shard(usize, Box<ShardCall>),
    /// For the host on this node, if the client has joined one.
    Host(ServiceInput),
    /// For the socket. Progress is reported as [`ServiceInput::Written`].
    Write(Bytes),
    /// The connection ends, with the error to log if there is one.
    Close(Option<String>),
}

pub struct Session {
    conn: ConnId,
    inbox: Arc<Inbox>,
    shard: usize,
    is_open: bool,
    /// The remote session in use, or [`LOCAL`].
    index: usize,
    last_index: usize,
    /// Bytes of the client that the host has not processed.
    unconsumed: usize,
    /// Written bytes that a remote host has not been told of.
    unreported: usize,
}

impl Session {
    pub fn new(conn: ConnId, shard: usize) -> Self {
        let inbox = Inbox::new();
        Self { conn, inbox, shard, is_open: false, index: LOCAL, last_index: LOCAL, unconsumed: 0, unreported: 0 }
    }

    pub(super) fn conn(&self) -> ConnId {
        self.conn
    }

    pub fn shard(&self) -> usize {
        self.shard
    }

    pub fn inbox(&self) -> &Arc<Inbox> {
        &self.inbox
    }

    /// Whether the host is reached through a remote session.
    pub fn is_forwarded(&self) -> bool {
        self.index != LOCAL
    }

    /// How many bytes may be read from the socket now.
    pub fn room(&self) -> usize {
        WINDOW_BYTES.saturating_sub(self.unconsumed).min(CHUNK_BYTES) // I1
    }

    /// Handles an item of an attached client.
    pub fn handle_item(&mut self, item: InboxItem) -> Option<SessionEffect> {
        let event = match self.event_of(item)? {
            Ok(ClientEvent::Service(event)) => event,
            Ok(_) => return None,
            Err(end) => return Some(SessionEffect::Close(Some(end.to_string()))),
        };
        match event {
            ServiceEvent::Write(bytes) => Some(SessionEffect::Write(bytes)),
            ServiceEvent::Consumed(bytes) => {
                self.unconsumed = self.unconsumed.saturating_sub(bytes);
                None
            }
            ServiceEvent::PermissionsChanged(new) => self.send_to_host(ServiceInput::PermissionsChanged(new)),
            ServiceEvent::CredentialsRevoked => self.send_to_host(ServiceInput::CredentialsRevoked),
            ServiceEvent::Close(error) => Some(SessionEffect::Close(error)),
            _ => None,
        }
    }

    pub fn send_to_host(&mut self, mut input: ServiceInput) -> Option<SessionEffect> {
        if let ServiceInput::Data(bytes) = &input {
            self.unconsumed += bytes.len();
        }
        if !self.is_forwarded() {
            return Some(SessionEffect::Host(input));
        }
        if let ServiceInput::Written(bytes) = &mut input {
            self.unreported += *bytes;
            if self.unreported < WRITTEN_STEP_BYTES {
                return None;
            }
            *bytes = std::mem::take(&mut self.unreported);
        }
        Some(self.request(ClientRequest::Service(Box::new(ServiceRequest::Input(input)))))
    }

    /// The last effects. The host learns of the end after all the client's data.
    pub fn close(&self) -> impl Iterator<Item = SessionEffect> + use<> {
        let close = self.is_open.then(|| self.call(ShardCall::Close { conn: self.conn }));
        std::iter::once(SessionEffect::Host(ServiceInput::Detached)).chain(close)
    }

    pub(super) fn open(&mut self, info: ConnInfo) -> Option<SessionEffect> {
        let was_open = std::mem::replace(&mut self.is_open, true);
        (!was_open).then(|| self.call(ShardCall::Open { conn: self.conn, info, inbox: Arc::clone(&self.inbox) }))
    }

    /// Sends later requests to another node, or with `None` to this one.
    pub(super) fn select_node(&mut self, owner: Option<NodeId>) -> Option<SessionEffect> {
        self.index = LOCAL;
        let owner = owner?;
        self.last_index += 1;
        self.index = self.last_index;
        Some(self.call(ShardCall::OpenRemote { id: RemoteId { conn: self.conn, index: self.index }, owner }))
    }

    pub(super) fn request(&self, request: ClientRequest) -> SessionEffect {
        self.call(ShardCall::request(self.conn, self.index, request))
    }

    /// The event in an item, or the reason why the session in use has ended.
    pub(super) fn event_of(&self, item: InboxItem) -> Option<Result<ClientEvent, SessionEnd>> {
        match item {
            InboxItem::Event(index, event) if index == self.index || index == LOCAL => Some(Ok(event)),
            InboxItem::SessionEnded(index, reason) if index == self.index => Some(Err(reason)),
            InboxItem::Closed(reason) => Some(Err(SessionEnd::Other(reason))),
            // The client's window is smaller than that of a remote session, so it is never paused for long.
            _ => None,
        }
    }

    fn call(&self, call: ShardCall) -> SessionEffect {
        SessionEffect::Shard(self.shard, Box::new(call))
    }
}
