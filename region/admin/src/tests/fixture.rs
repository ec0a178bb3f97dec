//! Test fixture: a broker and an admin API on in-memory metadata and storage.

mod response;

pub(crate) use response::TestResponse;

use crate::{
    AdminApi, AdminEffect, AdminOptions, HttpBody, HttpId, HttpRequest, HttpResponse, Method, Requester, Scheme,
};
use api::io::{BrokerEffect, BrokerInput};
use auth::{AuditEvent, Authenticator, BasicUsers, OpenIdConfig, OpenIdVerifier, Providers, TlsAuth};
use base::{Effects, Mono, NodeId, Now, OwnerId, RegionId, RegionName, Rng};
use broker::Broker;
use bytes::Bytes;
use context::{BrokerContext, BrokerOptions};
use managed::ManagedEffect;
use managed::testing::{Executed, Storage, StorageResponse};
use membership::{AliveRecord, NodeRecord};
use meta_api::{MetaEvent, MetaRequest, MetaResponse, MetaState, Write};
use serde_json::Value;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::{Authorization, BrokerDefaults, keys};
use wire::commands::BrokerUrls;

const OWNER: OwnerId = OwnerId(8);

/// The order in which a commit's response and its events reach the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    ResponseFirst,
    EventsFirst,
    /// Events are held until [`Fixture::release_events`].
    EventsHeld,
}

pub(crate) struct Fixture {
    pub broker: Broker,
    pub api: AdminApi,
    pub meta: MetaState,
    pub now: Now,
    pub order: Order,
    pub responses: Vec<(HttpId, HttpResponse)>,
    /// Injected responses for the next transactions, which are then not applied.
    pub meta_faults: VecDeque<MetaResponse>,
    /// Events committed here, to be passed to other nodes.
    pub committed: Vec<MetaEvent>,
    /// Outgoing peer requests and responses.
    pub out: Vec<AdminEffect>,
    pub storage: Storage,
    /// Audit events.
    pub audited: Vec<AuditEvent>,
    /// Lines for the server log.
    pub logged: Vec<String>,
    /// The node's request to stop has succeeded.
    pub may_stop: bool,
    held: Vec<MetaEvent>,
    /// The scheme of subsequent requests.
    pub scheme: Scheme,
    http_ids: u64,
    role: Option<String>,
    /// Issuers whose keys the broker has requested.
    pub fetches: Vec<String>,
    /// The original principal of subsequent requests.
    pub original: Option<String>,
    /// The host of subsequent requests.
    pub host: Option<String>,
}

pub(crate) fn options() -> BrokerOptions {
    BrokerOptions {
        urls: BrokerUrls { plain: Some("pulsar://127.0.0.1:6650".to_owned()), tls: None },
        http_url: "http://127.0.0.1:8080".to_owned(),
        ..BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1))
    }
}

impl Fixture {
    /// An empty region `east` with certificate authentication. Requests use the role `super` by default.
    pub(crate) fn empty() -> Self {
        Self::with(options())
    }

    /// Like `empty`, as node 1 of `count` live voters; node 1 leads.
    pub(crate) fn of_nodes(count: u64) -> Self {
        let mut fixture = Self::node(1, count);
        for write in Self::records(count) {
            fixture.write(write);
        }
        fixture
    }

    /// One of `count` nodes, without any node records yet; node 1 leads.
    pub(crate) fn node(node: u64, count: u64) -> Self {
        let mut fixture = Self::with(BrokerOptions { node: NodeId(node), incarnation: 1, shared: true, ..options() });
        fixture.broker.set_members((1..=count).map(NodeId).collect(), Vec::new());
        fixture.broker.set_leader(Some(NodeId(1)), 1);
        fixture.broker.refresh_gateways();
        fixture
    }

    /// The metadata records of `count` live nodes.
    pub(crate) fn records(count: u64) -> Vec<Write> {
        let mut writes = Vec::new();
        for node in (1..=count).map(NodeId) {
            let record = NodeRecord {
                incarnation: 1,
                newest_format: Some(6),
                http_url: format!("http://10.0.0.{}:8080", node.0),
                zone: Some(format!("z{}", node.0)),
                ..NodeRecord::default()
            };
            writes.push(Write::Put { key: keys::node_key(node), value: record.encode() });
            let value = AliveRecord { incarnation: 1 }.encode();
            writes.push(Write::Put { key: keys::alive_key(node), value });
        }
        writes
    }

    /// Writes a record as an external writer.
    pub(crate) fn put(&mut self, key: String, value: Bytes) {
        self.write(Write::Put { key, value });
    }

    /// Deletes a record as an external writer.
    pub(crate) fn delete(&mut self, key: String) {
        self.write(Write::Delete { key });
    }

    pub(crate) fn write(&mut self, write: Write) {
        let (_, events) = self.meta.apply(&MetaRequest::Txn { compare: Vec::new(), writes: vec![write] });
        self.committed.extend(events.iter().cloned());
        self.apply_events(events);
    }

    pub(crate) fn request_stop(&mut self) {
        self.request_stop_as(crate::StopKind::Restart);
    }

    pub(crate) fn request_stop_as(&mut self, kind: crate::StopKind) {
        let mut fx = Effects::new();
        self.api.request_stop(self.now, kind, self.broker.core(), &mut fx);
        self.settle(fx);
    }

    /// Delivers metadata events.
    pub(crate) fn apply_events(&mut self, events: Vec<MetaEvent>) {
        let mut fx = Effects::new();
        self.feed_events(events, &mut fx);
        self.settle(fx);
    }

    // ── Other nodes

    pub(crate) fn peer_request(&mut self, requester: Requester, content: &Bytes) {
        let mut fx = Effects::new();
        self.api.handle_peer_request(self.now, requester, content, self.broker.core(), &mut fx);
        self.settle(fx);
    }

    pub(crate) fn peer_response(&mut self, from: NodeId, id: u64, content: &Bytes) {
        let mut fx = Effects::new();
        self.api.handle_peer_response(self.now, from, id, content, self.broker.core(), &mut fx);
        self.settle(fx);
    }

    pub(crate) fn fail_send(&mut self, to: NodeId, id: u64) {
        let mut fx = Effects::new();
        self.api.handle_unsent(self.now, to, id, self.broker.core(), &mut fx);
        self.settle(fx);
    }

    pub(crate) fn node_down(&mut self, node: NodeId) {
        let mut fx = Effects::new();
        self.broker.set_peer(self.now, node, false);
        self.api.handle_node_down(self.now, node, self.broker.core(), &mut fx);
        self.settle(fx);
    }

    pub(crate) fn with(options: BrokerOptions) -> Self {
        Self::with_core(options, |_| ())
    }

    fn with_core(options: BrokerOptions, set: impl FnOnce(&mut BrokerContext)) -> Self {
        let tls = TlsAuth::Enabled;
        let anonymous_role = None;
        let issuer = "https://id.example.com".to_owned();
        let audience = "meridian".to_owned();
        let issuers = OpenIdConfig::new(BTreeSet::from([issuer]), BTreeSet::from([audience]));
        let open_id = Some(OpenIdVerifier::new(issuers).unwrap());
        // The password is "a".
        let basic = Some(BasicUsers::parse("super:$apr1$saltsalt$OEnK0QmmvoDzFw9W2yFYT/").unwrap());
        let internal = Some(auth::InternalKey::new(b"east"));
        let providers = Providers { token: None, open_id, basic, tls, anonymous_role, internal };
        let rules = Authorization::Enforced { super_users: BTreeSet::from(["super".to_owned()]) };
        let mut core = BrokerContext::new(options, BrokerDefaults::standalone(), Authenticator::On(providers), rules);
        core.proxies.roles.insert("proxy".to_owned());
        core.user_logins = Some(context::logins::UserLogins::new([7; 32]));
        set(&mut core);
        Self {
            broker: Broker::new(core, Rng::new(7)),
            api: AdminApi::new(AdminOptions { owner: OWNER, metrics: crate::MetricsAccess::Open }),
            meta: MetaState::new(),
            now: Now { mono: Mono(1_000_000_000), wall_ms: 1_700_000_000_000 },
            order: Order::ResponseFirst,
            responses: Vec::new(),
            meta_faults: VecDeque::new(),
            committed: Vec::new(),
            out: Vec::new(),
            storage: Storage::new(1),
            audited: Vec::new(),
            logged: Vec::new(),
            may_stop: false,
            held: Vec::new(),
            scheme: Scheme::Http,
            http_ids: 0,
            role: Some("super".to_owned()),
            fetches: Vec::new(),
            original: None,
            host: None,
        }
    }

    /// Cluster `east`, tenants `acme` (admin `boss`) and `globex` (admin `other-boss`), namespaces `acme/orders` (open to
    /// `producer` and `consumer`) and `globex/events`.
    pub(crate) fn seeded() -> Self {
        Self::empty().seed()
    }

    /// Like `seeded`, for a server that detected its own hostname.
    pub(crate) fn self_named() -> Self {
        Self::with_core(options(), |core| core.keep_client_address = true).seed()
    }

    /// Like `seeded`, with other settings.
    pub(crate) fn with_defaults(defaults: BrokerDefaults) -> Self {
        let directory = tenancy::Directory::new(RegionName::parse("east").unwrap(), defaults);
        Self::with_core(options(), |core| core.directory = directory).seed()
    }

    /// Sends POST requests that all arrive before the first metadata response.
    pub(crate) fn post_together(&mut self, posts: impl Iterator<Item = (String, String)>) -> Vec<u16> {
        self.send_together(Method::Post, posts)
    }

    pub(crate) fn send_together(
        &mut self,
        method: Method,
        requests: impl Iterator<Item = (String, String)>,
    ) -> Vec<u16> {
        let mut fx = Effects::new();
        for (path, body) in requests {
            self.http_ids += 1;
            let request = self.request(method, &path, &body);
            self.api.handle_http(self.now, HttpId(self.http_ids), request, self.broker.core(), &mut fx);
        }
        self.settle(fx);
        self.responses.drain(..).map(|(_, response)| response.status).collect()
    }

    pub(crate) fn seed(self) -> Self {
        let mut fixture = self;
        fixture.ok(
            Method::Put,
            "/admin/v2/clusters/east",
            r#"{"serviceUrl":"http://127.0.0.1:8080","regionNumber":1}"#,
        );
        for (tenant, admin) in [("acme", "boss"), ("globex", "other-boss")] {
            let info = format!(r#"{{"adminRoles":["{admin}"],"allowedClusters":["east"]}}"#);
            fixture.ok(Method::Put, &format!("/admin/v2/tenants/{tenant}"), &info);
        }
        fixture.ok(Method::Put, "/admin/v2/namespaces/acme/orders", "");
        fixture.ok(Method::Put, "/admin/v2/namespaces/globex/events", "null");
        fixture.ok(Method::Post, "/admin/v2/namespaces/acme/orders/permissions/producer", r#"["produce"]"#);
        fixture.ok(Method::Post, "/admin/v2/namespaces/acme/orders/permissions/consumer", r#"["consume"]"#);
        fixture
    }

    pub(crate) fn restrict_metrics(&mut self, access: fn(BTreeSet<String>) -> crate::MetricsAccess) {
        self.api = AdminApi::new(AdminOptions { owner: OWNER, metrics: access(["prometheus".to_owned()].into()) });
    }

    /// Sets the role of subsequent requests; `None` for no credentials.
    pub(crate) fn set_role(&mut self, role: Option<&str>) {
        self.role = role.map(str::to_owned);
    }

    /// Sends a request and returns its response, unless it has to wait.
    pub(crate) fn call(&mut self, method: Method, path: &str, body: &str) -> Option<TestResponse> {
        let id = self.start(method, path, body);
        self.response_to(id)
    }

    pub(crate) fn start(&mut self, method: Method, path: &str, body: &str) -> HttpId {
        self.send(self.request(method, path, body))
    }

    pub(crate) fn request(&self, method: Method, path: &str, body: &str) -> HttpRequest {
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        HttpRequest {
            scheme: self.scheme,
            method,
            path: path.to_owned(),
            query: query.to_owned(),
            peer: "10.0.0.7:51234".to_owned(),
            host: self.host.clone(),
            listener: None,
            authorization: None,
            original_principal: self.original.clone(),
            tls_common_name: self.role.clone(),
            body: Bytes::from(body.to_owned()),
        }
    }

    pub(crate) fn send(&mut self, request: HttpRequest) -> HttpId {
        self.http_ids += 1;
        let id = HttpId(self.http_ids);
        let mut fx = Effects::new();
        self.api.handle_http(self.now, id, request, self.broker.core(), &mut fx);
        self.settle(fx);
        id
    }

    pub(crate) fn sample_traffic(&mut self) {
        let mut fx = Effects::new();
        self.api.sample_traffic(self.now, self.broker.core(), &mut fx);
        self.settle(fx);
        (0..100).for_each(|_| self.advance(Duration::ZERO));
    }

    /// Gives the broker an input.
    pub(crate) fn feed_broker(&mut self, input: BrokerInput) {
        self.broker.handle(self.now, input);
        self.settle(Effects::new());
    }

    pub(crate) fn response_to(&mut self, id: HttpId) -> Option<TestResponse> {
        let index = self.responses.iter().position(|(own, _)| *own == id)?;
        let (_, response) = self.responses.remove(index);
        assert!(!self.responses.iter().any(|(own, _)| *own == id), "AdminApi I1: one response per request");
        let body = match response.body {
            HttpBody::Compressed(packed) => panic!("this fixture has no producers: {packed:?}"),
            HttpBody::Whole(bytes) => String::from_utf8(bytes.to_vec()).unwrap(),
            HttpBody::StoreCheck | HttpBody::Recovery(_) => "{}".to_owned(),
            HttpBody::Worker(call) => format!("{call:?}"),
            HttpBody::Metrics(page) => page.into_chunks().collect(),
            HttpBody::Report(report) => String::from_utf8(report.write(&crate::ProcessUsage::default)).unwrap(),
        };
        Some(TestResponse { status: response.status, body, headers: response.headers })
    }

    /// Sends a request that must get an immediate response.
    pub(crate) fn exec(&mut self, method: Method, path: &str, body: &str) -> TestResponse {
        self.call(method, path, body).unwrap_or_else(|| panic!("{method:?} {path} got no response"))
    }

    /// A request that must succeed.
    pub(crate) fn ok(&mut self, method: Method, path: &str, body: &str) -> TestResponse {
        let response = self.exec(method, path, body);
        assert!(
            (200..300).contains(&response.status),
            "{method:?} {path} {body}: {} {}",
            response.status,
            response.body
        );
        response
    }

    pub(crate) fn get(&mut self, path: &str) -> Value {
        let response = self.ok(Method::Get, path, "");
        assert_eq!(response.status, 200, "{path}");
        response.json()
    }

    /// Sends a request that must fail; returns its status and reason.
    pub(crate) fn rejected(&mut self, method: Method, path: &str, body: &str) -> (u16, String) {
        let response = self.exec(method, path, body);
        assert!(response.status >= 400, "{method:?} {path} {body}: {} {}", response.status, response.body);
        let reason = response.reason();
        (response.status, reason)
    }

    pub(crate) fn release_events(&mut self) {
        let events = std::mem::take(&mut self.held);
        let mut fx = Effects::new();
        self.feed_events(events, &mut fx);
        self.settle(fx);
    }

    pub(crate) fn advance(&mut self, time: Duration) {
        self.now.mono = self.now.mono + time;
        let mut fx = Effects::new();
        self.api.poll(self.now, self.broker.core(), &mut fx);
        if self.api.next_deadline().is_some_and(|at| at <= self.now.mono) {
            self.api.on_deadline(self.now, self.broker.core(), &mut fx);
        }
        self.settle(fx);
    }

    fn feed_events(&mut self, events: Vec<MetaEvent>, fx: &mut Effects<AdminEffect>) {
        let watched = Broker::watched_prefixes();
        let events: Vec<MetaEvent> =
            events.into_iter().filter(|event| watched.iter().any(|prefix| event.key.starts_with(prefix))).collect();
        if events.is_empty() {
            return;
        }
        self.broker.handle(self.now, BrokerInput::MetaEvents(events));
        self.api.poll(self.now, self.broker.core(), fx);
    }

    /// Applies a request; returns the response and the events to deliver after it.
    fn apply(&mut self, request: &MetaRequest, fx: &mut Effects<AdminEffect>) -> (MetaResponse, Vec<MetaEvent>) {
        let (response, events) = self.meta.apply(request);
        self.committed.extend(events.iter().cloned());
        match self.order {
            Order::ResponseFirst => (response, events),
            Order::EventsFirst => {
                self.feed_events(events, fx);
                (response, Vec::new())
            }
            Order::EventsHeld => {
                self.held.extend(events);
                (response, Vec::new())
            }
        }
    }

    /// Executes the effects of both state machines until none are left.
    fn settle(&mut self, mut fx: Effects<AdminEffect>) {
        loop {
            for effect in fx.take() {
                self.execute(effect, &mut fx);
            }
            for effect in self.broker.take_effects() {
                self.execute_broker(effect, &mut fx);
            }
            self.run_deadlines();
            if fx.is_empty() && self.broker.next_deadline().is_none_or(|at| at > self.now.mono) {
                let rest = self.broker.take_effects();
                if rest.is_empty() {
                    return;
                }
                for effect in rest {
                    self.execute_broker(effect, &mut fx);
                }
            }
        }
    }

    fn run_deadlines(&mut self) {
        if self.broker.next_deadline().is_some_and(|at| at <= self.now.mono) {
            self.broker.on_deadline(self.now);
        }
    }

    fn execute(&mut self, effect: AdminEffect, fx: &mut Effects<AdminEffect>) {
        match effect {
            AdminEffect::Reply { id, response } => self.responses.push((id, response)),
            AdminEffect::Broker { id, command } => self.broker.handle(self.now, BrokerInput::Admin { id, command }),
            AdminEffect::PeerRequest { .. } | AdminEffect::PeerResponse { .. } => self.out.push(effect),
            AdminEffect::Stop => self.may_stop = true,
            AdminEffect::Audit(event) => self.audited.push(*event),
            AdminEffect::Job(job) => self.api.handle_job(self.now, job.run(), self.broker.core(), fx),
            AdminEffect::Read(job) => self.execute(AdminEffect::Job(job.bind(std::sync::Arc::new(()))), fx),
            AdminEffect::Warn { text } => self.logged.push(text),
            AdminEffect::Store { id, request } => {
                self.api.handle_store(self.now, id, self.storage.objects.execute(&request), self.broker.core(), fx);
            }
            AdminEffect::Meta { id, request } => {
                assert_eq!(id.owner, OWNER);
                let fault = if request.is_write() { self.meta_faults.pop_front() } else { None };
                let (response, events) = match fault {
                    Some(response) => (response, Vec::new()),
                    None => self.apply(&request, fx),
                };
                self.api.handle_meta(self.now, id, response, self.broker.core(), fx);
                self.feed_events(events, fx);
            }
        }
    }

    fn execute_broker(&mut self, effect: BrokerEffect, fx: &mut Effects<AdminEffect>) {
        match effect {
            BrokerEffect::Admin { id, reply } => self.api.handle_broker(self.now, id, reply, self.broker.core(), fx),
            BrokerEffect::Meta { id, request } => {
                let (response, events) = self.apply(&request, fx);
                self.broker.handle(self.now, BrokerInput::Meta { id, response });
                self.feed_events(events, fx);
            }
            BrokerEffect::Bookie { to, request } => {
                if let Executed::Response(StorageResponse::Bookie { from, response }) =
                    self.storage.execute(ManagedEffect::Bookie { to, request })
                {
                    self.broker.handle(self.now, BrokerInput::Bookie { from, response });
                }
            }
            BrokerEffect::Job(job) => self.broker.handle(self.now, BrokerInput::JobDone(job.run())),
            BrokerEffect::Offload { id, request } => {
                self.broker.handle(self.now, BrokerInput::Offload { id, result: self.storage.offload(request) });
            }
            BrokerEffect::FetchKeys { issuer } => self.fetches.push(issuer),
            // The response repeats this warning in a header.
            BrokerEffect::Alarm { text } if text.contains("accepted a schema that Apache Pulsar refuses") => (),
            BrokerEffect::Alarm { text } => panic!("alarm: {text}"),
            BrokerEffect::Log(record) => panic!("debug logging is off, but got {record:?}"),
            BrokerEffect::Spans(spans) => panic!("nothing is traced here: {spans:?}"),
            BrokerEffect::Audit(event) => panic!("the broker has no clients here: {event:?}"),
            _ => (),
        }
    }
}
