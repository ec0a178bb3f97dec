//! The task of one host: feeds it the inputs of its clients and sessions, and executes its effects.

use super::host_clients::{FromClient, HostClients};
use crate::audit::AuditLog;
use crate::clock::{Clock, DeadlineTimer};
use crate::inbox::{Inbox, InboxItem};
use crate::metrics::{Encoding, ServerMetrics};
use crate::node_handle::{NodeGone, NodeHandle, ShardInput};
use admin::{HttpBody, HttpRequest, HttpResponse, Scheme};
use api::event::ClientEvent;
use api::hosted::{HostEvent, HostRequest, HostSpec, NamespaceRegions, ServiceEvent, ServiceId};
use api::io::{ClientInput, ConnId};
use api::remote::{RemoteId, RemoteInput};
use api::request::ClientRequest;
use auth::{InternalIdentity, InternalKey};
use base::{Mono, earliest};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt};
use hosting::{Effect, Host, HostConfig, Input, LOCAL, Method, Replication};
use node::RelayInput;
use service::{Kind, MetricKind};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};

/// Inputs of each source that are handled before the host advances.
const INPUTS_PER_TURN: usize = 1024;
/// Requests in one step of the node thread.
const REQUESTS_PER_STEP: usize = 128;
const METRICS_INTERVAL: Duration = Duration::from_secs(1);
/// For a request to the admin API.
const CALL_TIME_MAX: Duration = Duration::from_secs(30);
const TOKEN_LIFETIME_MS: u64 = 600_000;

/// What all hosts of a node use.
#[derive(Debug)]
pub(super) struct HostContext {
    pub clock: Clock,
    pub metrics: ServerMetrics,
    pub audit: AuditLog,
    /// `None` without authentication.
    pub key: Option<InternalKey>,
    pub region: String,
    pub message_bytes_max: u32,
}

pub(super) struct HostTask {
    /// The shard that owns the service's state topic.
    node: NodeHandle,
    conn: ConnId,
    service: ServiceId,
    host: Box<Host>,
    context: Arc<HostContext>,
    inbox: Arc<Inbox>,
    clients: HostClients,
    /// For this node.
    requests: Vec<ClientRequest>,
    calls: FuturesUnordered<BoxFuture<'static, Input>>,
    /// The host has had an input since it last advanced.
    has_input: bool,
}

fn replication(NamespaceRegions { primary, regions }: NamespaceRegions) -> Replication {
    Replication { primary, regions }
}

impl HostTask {
    pub(super) fn new(
        node: NodeHandle,
        conn: ConnId,
        spec: HostSpec,
        inbox: Arc<Inbox>,
        context: Arc<HostContext>,
    ) -> Self {
        let HostSpec { service, regions, metadata } = spec;
        let config = HostConfig {
            kind: service.kind,
            namespace: service.namespace.clone(),
            region: context.region.clone(),
            replication: replication(regions),
            metadata,
            message_bytes_max: context.message_bytes_max,
            // The standard library seeds its hashers with system entropy.
            seed: RandomState::new().hash_one(conn),
        };
        let logic = match service.kind {
            Kind::Mqtt => mqtt::service(),
            Kind::Amqp => amqp::service(),
        };
        let host = Box::new(Host::new(context.clock.now(), config, logic));
        let (clients, requests, calls) = Default::default();
        Self { node, conn, service, host, context, inbox, clients, requests, calls, has_input: true }
    }

    pub(super) async fn run(mut self, mut clients: mpsc::Receiver<FromClient>, mut is_stopping: watch::Receiver<bool>) {
        tracing::info!("started {}", self.service);
        // The node is gone only when the process exits.
        let Ok(reason) = self.serve(&mut clients, &mut is_stopping).await else { return };
        tracing::info!("stopped {}: {reason}", self.service);
        let (prefix, namespace) = (format!("meridian_{}_", self.service.kind.name()), self.service.namespace);
        self.context.metrics.remove(&prefix, &[("namespace", &namespace.to_string())]);
        let _ = self.node.send(ShardInput::ConnClosed { conn: self.conn }).await;
    }

    /// Returns the reason why the host has stopped.
    async fn serve(
        &mut self,
        clients: &mut mpsc::Receiver<FromClient>,
        is_stopping: &mut watch::Receiver<bool>,
    ) -> Result<String, NodeGone> {
        let (clock, inbox) = (self.context.clock, Arc::clone(&self.inbox));
        let (mut timer, mut metrics_due) = (DeadlineTimer::new(clock), Mono(0));
        loop {
            let deadline = earliest(self.host.next_deadline(), Some(metrics_due));
            let is_due = self.has_input || deadline <= Some(clock.now().mono);
            let (mut item, mut message) = (None, None);
            tokio::select! {
                biased;
                Ok(()) = is_stopping.changed() => self.handle(Input::Stop("the server is stopping".into())),
                Some(response) = self.calls.next() => self.handle(response),
                () = std::future::ready(()), if is_due => (),
                first = inbox.next() => item = Some(first),
                Some(first) = clients.recv() => message = Some(first),
                () = timer.wait(deadline) => (),
            }
            // Other tasks get the thread, and the connections among them add to this batch.
            tokio::task::yield_now().await;
            let now = clock.now();
            for item in item.into_iter().chain(std::iter::from_fn(|| inbox.take())).take(INPUTS_PER_TURN) {
                let input = self.input_of(item);
                self.host.handle(now, input);
            }
            let messages = message.into_iter().chain(std::iter::from_fn(|| clients.try_recv().ok()));
            for message in messages.take(INPUTS_PER_TURN) {
                let input = match message {
                    FromClient::Join(conn, info, local) => self.clients.attach(conn, *info, Some(local)),
                    FromClient::Input(conn, input) => self.clients.receive(conn, input),
                };
                self.host.handle(now, input);
            }
            self.has_input = false;
            let effects = self.host.advance(now);
            if let Some(reason) = self.execute(effects).await? {
                return Ok(reason);
            }
            self.clients.forget_detached();
            if metrics_due <= now.mono {
                metrics_due = now.mono + METRICS_INTERVAL;
                self.export_metrics();
            }
        }
    }

    fn handle(&mut self, input: Input) {
        self.has_input = true;
        self.host.handle(self.context.clock.now(), input);
    }

    fn input_of(&mut self, item: InboxItem) -> Input {
        match item {
            InboxItem::Event(_, ClientEvent::Host(event)) => match *event {
                HostEvent::Attached(conn, info) => self.clients.attach(conn, info, None),
                HostEvent::Client(conn, input) => self.clients.receive(conn, input),
                HostEvent::Admin(id, request) => Input::Admin(id, request),
                HostEvent::Regions(regions) => Input::Replication(replication(regions)),
                HostEvent::Metadata(metadata) => Input::Metadata(metadata),
                HostEvent::Throttled(time) => Input::Throttled(time),
                HostEvent::OwnershipConfirmed => Input::OwnershipConfirmed,
                HostEvent::Stop(reason) => Input::Stop(reason),
            },
            InboxItem::Event(index, event) => Input::Event(index, event),
            InboxItem::Paused(index) => Input::Paused(index),
            InboxItem::Resumed(index) => Input::Resumed(index),
            InboxItem::NodeLost(index, _) => Input::SessionEnded(index),
            InboxItem::Closed(reason) => Input::Stop(reason.into()),
        }
    }

    /// Returns the reason if the host has stopped. Requests go first, so that the node works while sockets are written.
    async fn execute(&mut self, effects: Vec<Effect>) -> Result<Option<String>, NodeGone> {
        let (conn, mut output, mut stopped) = (self.conn, Vec::new(), None);
        let relayed = |index, input| {
            ShardInput::Node(node::Input::Relay(RelayInput::Client { id: RemoteId { conn, index }, input }))
        };
        for effect in effects {
            let node = &self.node;
            match effect {
                Effect::Write(client, bytes) => output.push((client, ServiceEvent::Write(bytes))),
                Effect::Consumed(client, bytes) => output.push((client, ServiceEvent::Consumed(bytes))),
                Effect::Close(client, error) => output.push((client, ServiceEvent::Close(error))),
                Effect::ConfirmOwnership => self.request(HostRequest::ConfirmOwnership),
                Effect::Started => self.request(HostRequest::Started),
                Effect::RenewCredentials(client, token) => {
                    self.request(HostRequest::RenewCredentials(ConnId(client.0), token))
                }
                Effect::AuditDenied { client, action, object, reason } => {
                    self.context.audit.write(Box::new(self.clients.denial(client, action, &object, &reason)));
                }
                Effect::Warn(text) => tracing::warn!("{}: {text}", self.service),
                Effect::ChargeDeliveries { messages, bytes } => {
                    self.request(HostRequest::ChargeDeliveries { messages, bytes });
                }
                Effect::AdminResponse(id, response) => self.request(HostRequest::AdminResponse(id, response)),
                Effect::OpenSession(index, owner) => {
                    node.send(ShardInput::RemoteOpened { id: RemoteId { conn, index }, owner, guard: None }).await?;
                }
                Effect::Request(LOCAL, request) => self.requests.push(request),
                Effect::Request(index, request) => node.send(relayed(index, RemoteInput::Request(request))).await?,
                Effect::EventsConsumed(LOCAL, bytes) => {
                    node.send(ShardInput::Node(node::Input::Client(ClientInput::Written { conn, bytes }))).await?;
                }
                Effect::EventsConsumed(index, bytes) => node.send(relayed(index, RemoteInput::Consumed(bytes))).await?,
                Effect::Http { id, method, path, query } => {
                    let call = self.begin_call(id, method, path, query);
                    self.flush_requests().await?;
                    self.node.send(call).await?;
                }
                Effect::Stopped(reason) => stopped = Some(reason),
            }
        }
        self.flush_requests().await?;
        for (client, event) in output {
            match event {
                ServiceEvent::Write(bytes) => {
                    if let Some(written) = self.clients.write(client, bytes, &mut self.requests) {
                        self.handle(written);
                    }
                }
                event => self.clients.send(client, event, &mut self.requests),
            }
            tokio::task::consume_budget().await;
        }
        self.flush_requests().await.map(|()| stopped)
    }

    fn request(&mut self, request: HostRequest) {
        self.requests.push(ClientRequest::Host(Box::new(request)));
    }

    async fn flush_requests(&mut self) -> Result<(), NodeGone> {
        let mut rest = std::mem::take(&mut self.requests).into_iter();
        while rest.len() > 0 {
            let (conn, requests) = (self.conn, rest.by_ref().take(REQUESTS_PER_STEP).collect());
            let input = node::Input::Client(ClientInput::Requests { conn, requests });
            self.node.send(ShardInput::Node(input)).await?;
        }
        Ok(())
    }

    /// Returns the request for the node.
    fn begin_call(&mut self, id: u64, method: Method, path: String, query: &str) -> ShardInput {
        let (identity, now_ms) =
            (InternalIdentity::Service(self.service.namespace.clone()), self.context.clock.now().wall_ms);
        let token = self.context.key.as_ref().map(|key| key.issue(identity, now_ms, Some(now_ms + TOKEN_LIFETIME_MS)));
        let request = HttpRequest {
            scheme: Scheme::Http,
            method: match method {
                Method::Get => admin::Method::Get,
                Method::Put => admin::Method::Put,
                Method::Delete => admin::Method::Delete,
            },
            path,
            query: query.to_owned(),
            peer: format!("{}-service:0", self.service.kind.name()),
            host: None,
            authorization: token.map(|token| format!("Bearer {token}")),
            original_principal: None,
            tls_common_name: None,
            body: Bytes::new(),
        };
        let (reply, response) = oneshot::channel();
        let metrics = self.context.metrics.clone();

        self.calls.push(Box::pin(async move {
            let (status, body) = receive(response, &metrics).await.unwrap_or_else(|| (503, Bytes::new()));
            Input::HttpResponse(id, status, body)
        }));
        ShardInput::Http { request, reply }
    }

    fn export_metrics(&self) {
        let (metrics, namespace) = (&self.context.metrics, self.service.namespace.to_string());
        for metric in self.host.metrics() {
            let (labels, value) = (&[("namespace", namespace.as_str())], metric.value as f64);
            match metric.kind {
                MetricKind::Counter => metrics.counter(metric.name, metric.help, labels, value),
                MetricKind::Gauge => metrics.gauge(metric.name, metric.help, labels, value),
            }
        }
    }
}

/// The status and body of a response of the admin API, which leaves the rendering of stats to its caller.
async fn receive(response: oneshot::Receiver<HttpResponse>, metrics: &ServerMetrics) -> Option<(u16, Bytes)> {
    let HttpResponse { status, body, .. } = tokio::time::timeout(CALL_TIME_MAX, response).await.ok()?.ok()?;
    if !matches!(body, HttpBody::Report(_)) {
        return Some((status, Bytes::copy_from_slice(body.whole())));
    }
    let rendered = metrics.body(body, Encoding::Identity).await?;
    Some((status, axum::body::to_bytes(rendered, usize::MAX).await.ok()?))
}
