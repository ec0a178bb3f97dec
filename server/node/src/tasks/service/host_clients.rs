//! The clients of one host, and the way of its output to each.
//!
//! The host's task writes to a local socket itself. What the socket does not take goes to the connection's task, and so does all
//! later output until that task has caught up.

use crate::tasks::inbox::{Inbox, InboxItem, LOCAL};
use api::event::ClientEvent;
use api::hosted::{HostEvent, HostRequest, ServiceEvent, ServiceInput};
use api::io::ConnId;
use api::request::ClientRequest;
use auth::{AuditCaller, AuditEvent};
use base::FixedMap;
use bytes::Bytes;
use hosting::Input;
use service::{Action, ClientId, ClientInfo};
use std::collections::VecDeque;
use std::sync::Arc;

/// Written bytes are reported to a host once they add up to this.
pub(super) const WRITTEN_STEP_BYTES: usize = 16 << 10;
/// The largest write in one message to another node.
const FORWARDED_BYTES_MAX: usize = 256 << 10;

/// A message from the task of a local connection.
pub enum FromClient<S> {
    Join(ConnId, Box<ClientInfo>, LocalClient<S>),
    Input(ConnId, ServiceInput),
}

pub struct LocalClient<S> {
    inbox: Arc<Inbox>,
    /// `None` for WebSocket.
    socket: Option<S>,
    /// Bytes that the connection's task has yet to write.
    queued: usize,
    /// Bytes written directly that the host has not been told of.
    unreported: usize,
}

impl<S> LocalClient<S> {
    pub fn new(inbox: Arc<Inbox>, socket: Option<S>) -> Self {
        Self { inbox, socket, queued: 0, unreported: 0 }
    }

    fn send(&self, event: ServiceEvent) {
        self.inbox.push(InboxItem::Event(LOCAL, ClientEvent::Service(event)));
    }
}

struct Client<S> {
    peer: Box<str>,
    role: Box<str>,
    /// `None` if another node forwards it.
    local: Option<LocalClient<S>>,
}

pub(super) struct HostClients<S> {
    by_id: FixedMap<ClientId, Client<S>>,
    /// Kept until the host has processed their last input, for the audit log.
    detached: Vec<ClientId>,
    scratch: VecDeque<Bytes>,
}

impl<S> HostClients<S> {
    pub(super) fn new() -> Self {
        Self { by_id: FixedMap::default(), detached: Vec::new(), scratch: VecDeque::new() }
    }

    pub(super) fn attach(&mut self, conn: ConnId, info: ClientInfo, local: Option<LocalClient<S>>) -> Input {
        let id = ClientId(conn.0);
        let peer = info.peer.as_str().into();
        let role = info.role.as_str().into();
        self.by_id.insert(id, Client { peer, role, local });
        Input::Node(HostEvent::Attached(conn, info))
    }

    pub(super) fn receive(&mut self, conn: ConnId, input: ServiceInput) -> Input {
        let id = ClientId(conn.0);
        match input {
            ServiceInput::Written(bytes) => {
                if let Some(Client { local: Some(local), .. }) = self.by_id.get_mut(&id) {
                    local.queued = local.queued.saturating_sub(bytes);
                }
            }
            ServiceInput::Detached => self.detached.push(id),
            _ => (),
        }
        Input::Node(HostEvent::Client(conn, input))
    }

    pub(super) fn forget_detached(&mut self) {
        self.detached.drain(..).for_each(|id| _ = self.by_id.remove(&id));
    }

    /// An event for a forwarded client is appended to the `requests` for the node.
    pub(super) fn send(&self, id: ClientId, event: ServiceEvent, requests: &mut Vec<ClientRequest>) {
        match self.by_id.get(&id) {
            Some(Client { local: Some(local), .. }) => local.send(event),
            Some(_) => requests.push(ClientRequest::Host(Box::new(HostRequest::Forward(ConnId(id.0), event)))),
            None => (),
        }
    }

    /// Returns a report of written bytes, if one is due.
    pub(super) fn write(
        &mut self,
        id: ClientId,
        bytes: Bytes,
        write_now: impl FnOnce(&S, &mut VecDeque<Bytes>) -> bool,
        requests: &mut Vec<ClientRequest>,
    ) -> Option<Input> {
        let Some(local) = &mut self.by_id.get_mut(&id).filter(|_| !bytes.is_empty())?.local else {
            for chunk in bytes.chunks(FORWARDED_BYTES_MAX) {
                self.send(id, ServiceEvent::Write(bytes.slice_ref(chunk)), requests);
            }
            return None;
        };
        let total = bytes.len();
        self.scratch.push_back(bytes);
        // After an error, the connection's task meets it again.
        let socket = local.socket.as_ref().filter(|_| local.queued == 0);
        let is_written = socket.is_some_and(|socket| write_now(socket, &mut self.scratch));
        let rest = self.scratch.pop_front().unwrap_or_default();
        local.unreported += total - rest.len();
        if !is_written {
            local.queued += rest.len();
            local.send(ServiceEvent::Write(rest));
        }
        if local.unreported < WRITTEN_STEP_BYTES {
            return None;
        }
        let written = std::mem::take(&mut local.unreported);
        Some(Input::Node(HostEvent::Client(ConnId(id.0), ServiceInput::Written(written))))
    }

    pub(super) fn change(&self, id: ClientId, operation: &str, object: &str) -> AuditEvent {
        let kind = auth::AuditKind::Change;
        let result = auth::AuditResult::Allowed;
        let operation = operation.to_owned();
        AuditEvent { kind, result, operation, code: String::new(), ..self.denial(id, Action::Consume, object, "") }
    }

    pub(super) fn denial(&self, id: ClientId, action: Action, object: &str, reason: &str) -> AuditEvent {
        let client = self.by_id.get(&id);
        let caller = AuditCaller { role: client.map(|client| client.role.to_string()), ..AuditCaller::default() };
        let peer = client.map_or("", |client| &client.peer);
        AuditEvent::denied(peer, caller, (format!("{action:?}"), object), "AuthorizationError", reason)
    }
}
