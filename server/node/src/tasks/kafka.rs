//! One Kafka connection: routes the effects of its session to the shard, the socket and other connections.
//!
//! **States**  connected → (draining, after the client has disconnected →) closed.

mod request_memory;
mod share_sessions;

pub use kafka::Connection;
pub use request_memory::RequestMemoryPool;
pub use share_sessions::ShareSessions;

use super::calls::ShardCall;
use super::inbox::{Inbox, InboxItem, LOCAL};
use crate::route::Input;
use admin::{HttpRequest, Scheme};
use api::client::ConnInfo;
use api::event::ClientEvent;
use api::io::{BufferReporter, ConnId};
use api::remote::{RemoteId, RemoteInput};
use api::request::ClientRequest;
use base::{Mono, earliest};
use bytes::{Bytes, BytesMut};
use kafka::{AdminReply, AdminRequest, Effect, Session};
use request_memory::RequestMemory;
use share_sessions::ShareEndpoint;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// How long the batches of a disconnected client are still processed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a share session with locked records outlives its connection. franz-go disconnects before its last acknowledgement.
const SHARE_LINGER: Duration = Duration::from_secs(1);

/// The result of [`KafkaTask::advance`].
#[derive(Debug, PartialEq, Eq)]
pub enum Progress {
    /// Another call would do more.
    Runnable,
    /// The task waits for its socket, inbox or deadline.
    Waiting,
    /// The connection is to be closed after the remaining output, with the error to log if there is one.
    Closed(Option<String>),
}

/// The deadlines of a disconnected client.
struct Drain {
    until: Mono,
    /// `None` once it has passed.
    linger_until: Option<Mono>,
}

pub struct KafkaTask {
    conn: ConnId,
    info: ConnInfo,
    session: Session,
    inbox: Arc<Inbox>,
    memory: RequestMemory,
    reporter: BufferReporter,
    share: ShareEndpoint,
    /// The deadline and id of each timer of the session.
    timers: BTreeSet<(Mono, u64)>,
    calls: Vec<ShardCall>,
    /// These two are collected into one call each.
    requests: Vec<ClientRequest>,
    consumed_bytes: u64,
    /// The part of `consumed_bytes` that receipts have used.
    receipt_bytes: u64,
    deferred_bytes_max: u64,
    output: VecDeque<Bytes>,
    /// The socket has not taken all responses yet.
    is_writing: bool,
    is_paused: bool,
    /// The shard knows the connection.
    is_open: bool,
    drain: Option<Drain>,
}

impl KafkaTask {
    pub fn new(
        now: Mono,
        conn: ConnId,
        info: ConnInfo,
        connection: Connection,
        memory: RequestMemoryPool,
        shares: ShareSessions,
    ) -> Self {
        let inbox = Inbox::new();
        Self {
            conn,
            session: Session::new(now, connection).with_listener(info.listener.clone()),
            info,
            memory: RequestMemory::new(memory),
            reporter: BufferReporter::default(),
            share: ShareEndpoint::new(shares, Arc::clone(&inbox)),
            inbox,
            timers: BTreeSet::new(),
            calls: Vec::new(),
            requests: Vec::new(),
            consumed_bytes: 0,
            receipt_bytes: 0,
            deferred_bytes_max: 0,
            output: VecDeque::new(),
            is_writing: false,
            is_paused: false,
            is_open: false,
            drain: None,
        }
    }

    /// Receipts may use this much of the connection's window before a call returns it, which wakes the shard.
    #[must_use]
    pub fn with_deferred_credit(mut self, bytes_max: u64) -> Self {
        self.deferred_bytes_max = bytes_max;
        self
    }

    pub fn inbox(&self) -> &Arc<Inbox> {
        &self.inbox
    }

    pub fn is_authenticated(&self) -> bool {
        self.session.is_authenticated()
    }

    /// The buffer for bytes from the client, and how many more it takes now.
    pub fn input(&mut self) -> (&mut BytesMut, usize) {
        let (buffer, room) = self.session.input();
        (buffer, if self.drain.is_some() { 0 } else { room })
    }

    /// The responses to write. No request starts until [`Self::handle_written`].
    pub fn output(&mut self) -> Option<&mut VecDeque<Bytes>> {
        self.is_writing.then_some(&mut self.output)
    }

    /// The socket has taken all output.
    pub fn handle_written(&mut self) {
        self.is_writing = false;
    }

    /// The task goes on to store the batches that the client has sent, and to wait for its last acknowledgements.
    pub fn handle_disconnect(&mut self, now: Mono) {
        self.session.handle_disconnect();
        self.output.clear();
        self.is_writing = false;
        self.drain = Some(Drain { until: now + DRAIN_TIMEOUT, linger_until: Some(now + SHARE_LINGER) });
    }

    pub fn handle_item(&mut self, now: Mono, item: InboxItem) {
        match item {
            InboxItem::Event(LOCAL, event) => {
                if matches!(event, ClientEvent::OffsetReceipt { .. }) {
                    self.receipt_bytes += event.bytes();
                }
                self.session.handle_event(now, event);
            }
            InboxItem::Paused(LOCAL) => self.is_paused = true,
            InboxItem::Resumed(LOCAL) => self.is_paused = false,
            InboxItem::Event(index, event) => self.session.handle_remote_event(now, index, event),
            // Only readers use remote sessions, and they wait for the owner's events anyway.
            InboxItem::Paused(_) | InboxItem::Resumed(_) => (),
            InboxItem::SessionEnded(index, _) => self.session.handle_remote_ended(index),
            InboxItem::Closed(reason) => self.session.close(reason),
            InboxItem::AdminResponse { id, status, body, cause } => {
                self.session.handle_admin_reply(now, id, AdminReply { status, body, cause })
            }
            InboxItem::ShareAck(request, reply) => self.share.receive(request, reply),
            InboxItem::ShareAckResponse { id, response } => self.session.handle_forwarded_response(now, id, response),
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let own = match &self.drain {
            Some(drain) => drain.linger_until.or(Some(drain.until)),
            None => earliest(self.session.next_deadline(), self.memory.deadline()),
        };
        earliest(own, self.timers.first().map(|(at, _)| *at))
    }

    /// Runs one step of the session. Call it after any input and at the deadline.
    pub fn advance(&mut self, now: Mono) -> Progress {
        while let Some(&(at, id)) = self.timers.first()
            && at <= now
        {
            self.timers.pop_first();
            self.session.handle_timer(now, id);
        }
        let (effects, has_more) = self.session.advance(now, !self.is_writing && !self.is_paused);
        for effect in effects {
            if let Some(closed) = self.route(now, effect) {
                return closed;
            }
        }
        if has_more {
            return Progress::Runnable;
        }
        if let Some(request) = self.share.next_request() {
            self.session.handle_forwarded(request);
            return Progress::Runnable;
        }
        let Some(reason) = self.reason_to_close(now) else { return Progress::Waiting };
        self.session.close(reason.to_owned());
        Progress::Runnable
    }

    pub fn take_calls(&mut self) -> impl Iterator<Item = ShardCall> {
        self.flush();
        self.calls.drain(..)
    }

    /// Returns the last call.
    pub fn close(self) -> Option<ShardCall> {
        self.is_open.then_some(ShardCall::Close { conn: self.conn })
    }

    fn reason_to_close(&mut self, now: Mono) -> Option<&'static str> {
        let Some(drain) = &mut self.drain else {
            let listing_bytes = self.session.listing_bytes();
            let (buffer, _) = self.session.input();
            let report = self.reporter.update(self.conn, buffer.len() + listing_bytes);
            self.calls.extend(report.map(|input| ShardCall::Input(Input::Client(input))));
            return self.memory.resize(now, buffer.len()).err();
        };
        drain.linger_until.take_if(|until| *until <= now);
        let awaits_acks = drain.linger_until.is_some() && self.session.has_locked_records();
        let has_work = self.session.is_producing() || self.share.owes_response() || awaits_acks;
        (!has_work || drain.until <= now).then_some("the client has disconnected")
    }

    /// Returns [`Progress::Closed`] if the session closes.
    fn route(&mut self, now: Mono, effect: Effect) -> Option<Progress> {
        match effect {
            Effect::Open => {
                self.is_open = true;
                self.calls.push(ShardCall::Open {
                    conn: self.conn,
                    info: self.info.clone(),
                    inbox: Arc::clone(&self.inbox),
                });
            }
            Effect::Request(request) => self.requests.push(request),
            Effect::Remote(index, RemoteInput::Open(owner)) => {
                self.calls.push(ShardCall::OpenRemote { id: RemoteId { conn: self.conn, index }, owner });
            }
            Effect::Remote(index, input) => self.calls.push(ShardCall::remote(self.conn, index, input)),
            Effect::Admin(id, request) => {
                self.flush();
                let request = Box::new(http_request(&self.info, request));
                self.calls.push(ShardCall::Admin { id, request, inbox: Arc::clone(&self.inbox) });
            }
            Effect::Timer(id, time) => _ = self.timers.insert((now + time, id)),
            Effect::RegisterShareSession(key) => self.share.register(key),
            Effect::Forward(id, request) => self.share.forward(id, request),
            Effect::ForwardedResponse(response) => self.share.respond(response),
            Effect::Consumed(bytes) => self.consumed_bytes += bytes,
            Effect::Write(_) if self.drain.is_some() => (),
            Effect::Write(frame) => {
                self.output.push_back(frame);
                self.is_writing = true;
            }
            Effect::Close(_) if self.drain.is_some() => return Some(Progress::Closed(None)),
            Effect::Close(reason) => return Some(Progress::Closed(reason)),
        }
        None
    }

    fn flush(&mut self) {
        if self.consumed_bytes > self.receipt_bytes.min(self.deferred_bytes_max) {
            self.receipt_bytes = 0;
            self.calls.push(ShardCall::consumed(self.conn, LOCAL, std::mem::take(&mut self.consumed_bytes)));
        }
        if !self.requests.is_empty() {
            self.calls.push(ShardCall::Requests { conn: self.conn, requests: std::mem::take(&mut self.requests) });
        }
    }
}

fn http_request(
    info: &ConnInfo,
    AdminRequest { method, path, query, body, authorization }: AdminRequest,
) -> HttpRequest {
    HttpRequest {
        scheme: if info.tls { Scheme::Https } else { Scheme::Http },
        method,
        path,
        query,
        peer: info.peer.clone(),
        host: None,
        listener: None,
        authorization,
        original_principal: None,
        tls_common_name: info.tls_common_name.clone(),
        body,
    }
}
