//! The task of one host: feeds it the inputs of its clients and sessions, and routes its effects.
//!
//! A turn is: any inputs, `advance`, `take_calls`, `deliver_next` until it is done, and `take_calls` again. Calls go first, so that
//! the shard works while sockets are written.

use super::host_clients::{FromClient, HostClients};
use crate::route;
use crate::tasks::calls::ShardCall;
use crate::tasks::inbox::{Inbox, InboxItem, LOCAL};
use admin::{HttpRequest, Method, Scheme};
use api::admin_command::FailureCause;
use api::event::ClientEvent;
use api::hosted::{HostEvent, HostSpec, ServiceEvent, ServiceId};
use api::io::{ClientInput, ConnId};
use api::remote::RemoteId;
use api::request::ClientRequest;
use auth::{AuditEvent, InternalIdentity, InternalKey};
use base::{Mono, Now, earliest};
use bytes::Bytes;
use hosting::{Effect, Host, HostConfig, Input};
use service::{ClientId, Kind, Metric, Shard};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// Requests in one step of the shard.
const REQUESTS_PER_STEP: usize = 128;
/// What the queues keep of their capacity after a burst.
const IDLE_CAPACITY: usize = 1024;
const ADMIN_TIME_MAX: Duration = Duration::from_secs(30);
const TOKEN_LIFETIME_MS: u64 = 600_000;

/// The settings of all hosts of a node.
#[derive(Debug)]
pub struct HostOptions {
    /// `None` without authentication.
    pub key: Option<InternalKey>,
    pub region: String,
    pub message_bytes_max: u32,
}

#[derive(Debug)]
pub enum HostReport {
    Audit(Box<AuditEvent>),
    Warning(String),
    /// With the reason. The task ends after this turn, with [`HostTask::close`].
    Stopped(String),
}

/// `S` is the socket of a local client.
pub struct HostTask<S> {
    conn: ConnId,
    service: ServiceId,
    shard: Shard,
    host: Box<Host>,
    options: Arc<HostOptions>,
    inbox: Arc<Inbox>,
    clients: HostClients<S>,
    calls: Vec<ShardCall>,
    /// For the host's own shard.
    requests: Vec<ClientRequest>,
    /// The deadline and id of each pending admin request, oldest first.
    admin_requests: VecDeque<(Mono, u64)>,
    output: VecDeque<(ClientId, ServiceEvent)>,
    /// The host has had an input since it last advanced.
    has_input: bool,
}

impl<S> HostTask<S> {
    pub fn new(
        now: Now,
        conn: ConnId,
        spec: HostSpec,
        inbox: Arc<Inbox>,
        options: Arc<HostOptions>,
        seed: u64,
    ) -> Self {
        let HostSpec { service, regions, metadata, account } = spec;
        let shard = metadata.shard;
        let config = HostConfig {
            kind: service.kind,
            namespace: service.namespace.clone(),
            region: options.region.clone(),
            replication: regions,
            metadata,
            account,
            message_bytes_max: options.message_bytes_max,
            seed,
        };
        let logic = match service.kind {
            Kind::Mqtt => mqtt::service(),
            Kind::Amqp => amqp::service(),
        };
        let host = Box::new(Host::new(now, config, logic));
        let clients = HostClients::new();
        let (calls, requests, admin_requests, output) = Default::default();
        Self {
            conn,
            service,
            shard,
            host,
            options,
            inbox,
            clients,
            calls,
            requests,
            admin_requests,
            output,
            has_input: true,
        }
    }

    pub fn service(&self) -> &ServiceId {
        &self.service
    }

    pub fn shard(&self) -> Shard {
        self.shard
    }

    pub fn inbox(&self) -> &Arc<Inbox> {
        &self.inbox
    }

    /// Whether it continues a run that was evicted.
    pub fn was_evicted(&self) -> bool {
        self.host.was_evicted()
    }

    /// Whether it stops because it is idle.
    pub fn is_evicted(&self) -> bool {
        self.host.is_evicted()
    }

    pub fn metrics(&self) -> Vec<Metric> {
        self.host.metrics()
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        if self.has_input {
            return Some(Mono(0));
        }
        earliest(self.host.next_deadline(), self.admin_requests.front().map(|(deadline, _)| *deadline))
    }

    pub fn handle_item(&mut self, now: Now, item: InboxItem) {
        let input = match item {
            InboxItem::Event(_, ClientEvent::Host(event)) => match *event {
                HostEvent::Attached(conn, info) => self.clients.attach(conn, info, None),
                HostEvent::Client(conn, input) => self.clients.receive(conn, input),
                other => Input::Node(other),
            },
            InboxItem::Event(index, event) => Input::Event(index, event),
            InboxItem::Paused(index) => Input::Paused(index),
            InboxItem::Resumed(index) => Input::Resumed(index),
            InboxItem::SessionEnded(index, _) => Input::SessionEnded(index),
            InboxItem::Closed(reason) => Input::Node(HostEvent::Stop(reason.into())),
            InboxItem::AdminResponse { id, status, body, cause } => {
                let Some(place) = self.admin_requests.iter().position(|(_, pending)| *pending == id) else { return };
                self.admin_requests.remove(place);
                Input::HttpResponse(id, status, body, cause)
            }
            InboxItem::ShareAck(..) | InboxItem::ShareAckResponse { .. } => return,
        };
        self.handle(now, input);
    }

    pub fn handle_client(&mut self, now: Now, message: FromClient<S>) {
        let input = match message {
            FromClient::Join(conn, info, local) => self.clients.attach(conn, *info, Some(local)),
            FromClient::Input(conn, input) => self.clients.receive(conn, input),
        };
        self.handle(now, input);
    }

    pub fn begin_shutdown(&mut self, now: Now) {
        self.has_input = true;
        self.host.shut_down(now);
    }

    pub fn advance(&mut self, now: Now) -> Vec<HostReport> {
        while let Some(&(deadline, id)) = self.admin_requests.front()
            && deadline <= now.mono
        {
            self.handle_item(
                now,
                InboxItem::AdminResponse { id, status: 503, body: Bytes::new(), cause: FailureCause::Other },
            );
        }
        self.has_input = false;
        self.host.advance(now).into_iter().filter_map(|effect| self.route(now, effect)).collect()
    }

    pub fn take_calls(&mut self) -> impl Iterator<Item = ShardCall> {
        self.flush_requests();
        self.calls.drain(..)
    }

    /// Passes one output of this turn to its client. Returns false if there was none left.
    ///
    /// `write_now` moves to a socket what it takes without blocking, and returns whether that was everything.
    pub fn deliver_next(&mut self, now: Now, write_now: impl FnOnce(&S, &mut VecDeque<Bytes>) -> bool) -> bool {
        match self.output.pop_front() {
            Some((client, ServiceEvent::Write(bytes))) => {
                if let Some(written) = self.clients.write(client, bytes, write_now, &mut self.requests) {
                    self.handle(now, written);
                }
            }
            Some((client, event)) => self.clients.send(client, event, &mut self.requests),
            None => {
                self.clients.forget_detached();
                self.output.shrink_to(IDLE_CAPACITY);
                self.calls.shrink_to(IDLE_CAPACITY);
                return false;
            }
        }
        true
    }

    /// Returns the last call.
    pub fn close(self) -> ShardCall {
        ShardCall::Close { conn: self.conn }
    }

    fn handle(&mut self, now: Now, input: Input) {
        self.has_input = true;
        self.host.handle(now, input);
    }

    fn route(&mut self, now: Now, effect: Effect) -> Option<HostReport> {
        let conn = self.conn;
        match effect {
            Effect::Write(client, bytes) => self.output.push_back((client, ServiceEvent::Write(bytes))),
            Effect::Consumed(client, bytes) => self.output.push_back((client, ServiceEvent::Consumed(bytes))),
            Effect::Close(client, error) => self.output.push_back((client, ServiceEvent::Close(error))),
            Effect::OpenSession(index, owner) => {
                self.calls.push(ShardCall::OpenRemote { id: RemoteId { conn, index }, owner })
            }
            Effect::Request(LOCAL, request) => self.requests.push(request),
            Effect::Request(index, request) => self.calls.push(ShardCall::request(conn, index, request)),
            Effect::EventsConsumed(index, bytes) => self.calls.push(ShardCall::consumed(conn, index, bytes)),
            Effect::Http { id, method, path, query } => {
                let request = Box::new(self.http_request(now.wall_ms, method, path, query));
                self.admin_requests.push_back((now.mono + ADMIN_TIME_MAX, id));
                self.flush_requests();
                self.calls.push(ShardCall::Admin { id, request, inbox: Arc::clone(&self.inbox) });
            }
            Effect::AuditDenied { client, action, object, reason } => {
                return Some(HostReport::Audit(Box::new(self.clients.denial(client, action, &object, &reason))));
            }
            Effect::AuditChange { client, operation, object } => {
                return Some(HostReport::Audit(Box::new(self.clients.change(client, operation, &object))));
            }
            Effect::Warn(text) => return Some(HostReport::Warning(text)),
            Effect::Stopped(reason) => return Some(HostReport::Stopped(reason)),
        }
        None
    }

    fn flush_requests(&mut self) {
        let mut rest = std::mem::take(&mut self.requests).into_iter();
        while rest.len() > 0 {
            let conn = self.conn;
            let requests = rest.by_ref().take(REQUESTS_PER_STEP).collect();
            self.calls.push(ShardCall::Input(route::Input::Client(ClientInput::Requests { conn, requests })));
        }
    }

    fn http_request(&self, now_ms: u64, method: Method, path: String, query: &str) -> HttpRequest {
        let identity = InternalIdentity::Service(self.service.namespace.clone());
        let token = self.options.key.as_ref().map(|key| key.issue(identity, now_ms, Some(now_ms + TOKEN_LIFETIME_MS)));
        HttpRequest {
            scheme: Scheme::Http,
            method,
            path,
            query: query.to_owned(),
            peer: format!("{}-service:0", self.service.kind.name()),
            host: None,
            listener: None,
            authorization: token.map(|token| format!("Bearer {token}")),
            original_principal: None,
            tls_common_name: None,
            body: Bytes::new(),
        }
    }
}
