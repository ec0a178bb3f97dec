//! One HTTP request or WebSocket that publishes or consumes: routes the effects of its session to the nodes.
//!
//! **States**  connected → (draining, after the client has disconnected →) closed → released by all nodes.

use super::calls::ShardCall;
use super::inbox::{Inbox, InboxItem, LOCAL};
use api::client::ConnInfo;
use api::io::ConnId;
use api::remote::RemoteId;
use api::request::ClientRequest;
use base::{Effects, Mono, Now, earliest};
use bytes::Bytes;
use http_protocol::{Effect, Request, RequestParams, Route, Session, SessionEnd};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Timeout for releasing a client's resources before its last response, and for sending that response.
pub const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a disconnected client's requests are still processed: as long as a moving topic may be unavailable.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);

/// An action that the session requests from the HTTP layer.
#[derive(Debug)]
pub enum SessionEvent {
    /// Accept the WebSocket, or start the streamed response.
    Begin,
    ReadBody,
    End(SessionEnd),
}

/// A command for a session on another node.
#[derive(Debug)]
pub enum RelayCommand {
    Request(ClientRequest),
    /// The client has consumed this many bytes of the node's events.
    Consumed(u64),
}

#[derive(Debug)]
pub enum HttpCall {
    Shard(ShardCall),
    /// Opens a Pulsar connection to an owner of an older version, which has no remote sessions.
    ConnectLegacy {
        index: usize,
        url: String,
    },
    Legacy {
        index: usize,
        command: RelayCommand,
    },
}

#[derive(Debug)]
pub struct HttpTask {
    conn: ConnId,
    inbox: Arc<Inbox>,
    session: Session,
    fx: Effects<Effect>,
    calls: Vec<HttpCall>,
    /// Requests for this node, held back while it has paused the client.
    requests: Vec<ClientRequest>,
    /// The indexes of the remote sessions that have not ended.
    remotes: BTreeSet<usize>,
    /// The indexes of the sessions that have paused the client.
    paused_by: BTreeSet<usize>,
    event: Option<SessionEvent>,
    /// The session has produced text, and has not been asked for more. Asking tells it that the text was consumed.
    is_sending: bool,
    has_input_ended: bool,
    drain_until: Option<Mono>,
    is_closed: bool,
    /// The time of the last input.
    now: Now,
}

impl HttpTask {
    pub fn open(now: Now, conn: ConnId, info: ConnInfo, request: &Request, params: RequestParams) -> Self {
        let inbox = Inbox::new();
        let mut fx = Effects::new();
        Self {
            conn,
            calls: vec![HttpCall::Shard(ShardCall::Open { conn, info, inbox: Arc::clone(&inbox) })],
            inbox,
            session: Session::open(now, request, params, &mut fx),
            fx,
            requests: Vec::new(),
            remotes: BTreeSet::new(),
            paused_by: BTreeSet::new(),
            event: None,
            is_sending: false,
            has_input_ended: false,
            drain_until: None,
            is_closed: false,
            now,
        }
    }

    pub fn conn(&self) -> ConnId {
        self.conn
    }

    pub fn inbox(&self) -> &Arc<Inbox> {
        &self.inbox
    }

    pub fn handle_item(&mut self, now: Now, item: InboxItem) {
        self.now = now;
        if let InboxItem::SessionEnded(index, _) = &item {
            self.paused_by.remove(index);
            self.remotes.remove(index);
        }
        match item {
            _ if self.is_closed => (),
            InboxItem::Event(index, event) => self.session.handle_event(now, index, event, &mut self.fx),
            InboxItem::Paused(index) => _ = self.paused_by.insert(index),
            InboxItem::Resumed(index) => _ = self.paused_by.remove(&index),
            InboxItem::SessionEnded(index, reason) => {
                self.session.handle_node_lost(now, index, &reason.to_string(), &mut self.fx)
            }
            InboxItem::Closed(reason) => self.session.abort(&reason, &mut self.fx),
            InboxItem::AdminResponse { .. } | InboxItem::ShareAck(..) | InboxItem::ShareAckResponse { .. } => (),
        }
    }

    pub fn handle_body(&mut self, now: Now, body: Bytes) {
        self.session.handle_body(now, body, &mut self.fx);
    }

    /// Whether the next WebSocket message may be read.
    pub fn may_read(&self) -> bool {
        !self.has_input_ended && self.paused_by.is_empty() && self.session.may_read()
    }

    pub fn handle_message(&mut self, now: Now, message: &[u8]) {
        self.now = now;
        self.session.handle_message(now, message, &mut self.fx);
    }

    pub fn is_connected(&self) -> bool {
        self.drain_until.is_none()
    }

    /// When the task of a disconnected client stops processing its requests.
    pub fn drain_deadline(&self) -> Option<Mono> {
        self.drain_until
    }

    /// The client reads no more. What it has sent is still processed, above all acknowledgements.
    pub fn handle_disconnect(&mut self, now: Now) {
        self.now = now;
        if self.is_connected() {
            self.drain_until = Some(now.mono + DRAIN_TIMEOUT);
            self.session.handle_disconnect();
        }
    }

    /// The client has disconnected, and all its messages have been read.
    pub fn handle_end_of_input(&mut self, now: Now) {
        self.has_input_ended = true;
        self.handle_disconnect(now);
    }

    /// Whether to call [`Self::next_text`] once the client has room.
    pub fn wants_to_write(&self) -> bool {
        self.is_connected() && (self.is_sending || self.session.has_text())
    }

    pub fn next_text(&mut self, now: Now) -> Option<String> {
        let text = self.session.next_text(now, &mut self.fx);
        self.is_sending = text.is_some();
        text
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        earliest(self.session.next_deadline(), self.drain_until)
    }

    pub fn on_deadline(&mut self, now: Now) {
        self.now = now;
        if self.session.next_deadline().is_some_and(|at| at <= now.mono) {
            self.session.on_deadline(now, &mut self.fx);
        }
    }

    /// Routes the effects of the last input. Follow it with [`Self::take_event`] and [`Self::is_drained`].
    pub fn take_calls(&mut self) -> impl Iterator<Item = HttpCall> {
        // Discarding the responses of a disconnected client makes room for more of its input.
        while !self.is_connected() && self.session.has_text() && self.next_text(self.now).is_some() {}
        let conn = self.conn;
        let mut consumed_bytes = 0;
        for effect in self.fx.take() {
            match effect {
                Effect::Connect { node: index, route: Route::Peer(owner) } => {
                    self.remotes.insert(index);
                    self.calls.push(HttpCall::Shard(ShardCall::OpenRemote { id: RemoteId { conn, index }, owner }));
                }
                Effect::Connect { node: index, route: Route::Legacy(url) } => {
                    self.calls.push(HttpCall::ConnectLegacy { index, url })
                }
                Effect::Request { node: LOCAL, request } => self.requests.push(request),
                Effect::Request { node, request } => self.send_to_owner(node, RelayCommand::Request(request)),
                Effect::Consumed { node: LOCAL, bytes } => consumed_bytes += bytes,
                Effect::Consumed { node, bytes } => self.send_to_owner(node, RelayCommand::Consumed(bytes)),
                Effect::Begin => self.event = Some(SessionEvent::Begin),
                Effect::ReadBody => self.event = Some(SessionEvent::ReadBody),
                Effect::SessionEnd(end) => self.event = Some(SessionEvent::End(end)),
            }
        }
        if !self.requests.is_empty() && !self.paused_by.contains(&LOCAL) {
            self.calls
                .push(HttpCall::Shard(ShardCall::Requests { conn, requests: std::mem::take(&mut self.requests) }));
        }
        if consumed_bytes > 0 {
            self.calls.push(HttpCall::Shard(ShardCall::consumed(conn, LOCAL, consumed_bytes)));
        }
        self.calls.drain(..)
    }

    pub fn take_event(&mut self) -> Option<SessionEvent> {
        self.event.take()
    }

    /// Whether the task of a disconnected client has nothing more to do.
    pub fn is_drained(&self) -> bool {
        let is_done = || self.has_input_ended && self.paused_by.is_empty() && self.session.is_drained();
        self.drain_until.is_some_and(|until| until <= self.now.mono || is_done())
    }

    /// Returns the last call, which releases the client's unacknowledged messages, name and slot. A connected client gets its last
    /// response once [`Self::is_released`], so that it finds them free when it reconnects.
    pub fn close(&mut self) -> ShardCall {
        self.is_closed = true;
        ShardCall::Close { conn: self.conn }
    }

    /// Whether the other nodes have processed all requests of a closed task.
    pub fn is_released(&self) -> bool {
        self.remotes.is_empty()
    }

    fn send_to_owner(&mut self, index: usize, command: RelayCommand) {
        self.calls.push(match command {
            command if !self.remotes.contains(&index) => HttpCall::Legacy { index, command },
            RelayCommand::Request(request) => HttpCall::Shard(ShardCall::request(self.conn, index, request)),
            RelayCommand::Consumed(bytes) => HttpCall::Shard(ShardCall::consumed(self.conn, index, bytes)),
        });
    }
}
