//! Test fixture: a whole broker on in-memory metadata and storage, with clients identified by connection number.
//!
//! Tests feed in frames, admin commands and time, and inspect what clients and operators receive. [`TestBroker::lines`] returns
//! one line per received command, so a test can compare a whole exchange. Metadata and bookies respond immediately unless held.
//!
//! **Out of scope**  Client commands (`clients`), authenticated clients (`authn`), the line format (`transcript`).

pub(crate) mod authn;
pub(crate) mod clients;
mod transcript;

use crate::Broker;
use api::admin_command::{AdminCommand, AdminReply, FailureKind, TopicOp};
use api::event::ClientEvent;
use api::io::{AdminId, BrokerEffect, BrokerInput, ClientEffect, ClientInput, ConnId, Outgoing};
use auth::{AuditEvent, Authenticator};
use base::{Mono, NamespaceName, NodeId, Now, OwnerId, RegionId, RegionName, RequestId, Rng, TopicName};
use bytes::Bytes;
use clients::frame_of;
use context::{BrokerContext, BrokerOptions, SimOverrides};
use managed::ManagedEffect;
use managed::testing::{Executed, Storage, StorageResponse};
use meta_api::{MetaEvent, MetaRequest, MetaResponse, MetaState, Write};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys::{namespace_key, tenant_key};
use tenancy::{Authorization, BrokerDefaults, Policies, PolicyRecord, TenantInfo};
use transcript::Received;
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse};
use wire::commands::{BrokerUrls, pong};
use wire::frame::decode_command;
use wire::pulsar::MessageIdData;
use wire::pulsar::base_command::Command;
use wire::region::RegionFrame;

pub(crate) const TOPIC: &str = "persistent://acme/orders/t";
/// Start time of every test, in Unix milliseconds.
const START_MS: u64 = 1_700_000_000_000;

pub(crate) struct TestBroker {
    /// Events received by non-Pulsar clients.
    pub(crate) events: BTreeMap<u64, Vec<ClientEvent>>,
    pub broker: Broker,
    /// Builds the context of a newly started process.
    core: Box<dyn Fn() -> BrokerContext>,
    pub now: Now,
    /// Responses queued for the broker.
    inbox: VecDeque<BrokerInput>,
    pub meta: MetaState,
    pub admission: meta_api::Admission,
    pub storage: Storage,
    /// The broker requested process exit.
    pub stopped: bool,
    /// Commands sent to each connection since they were last taken, excluding pings.
    received: BTreeMap<u64, Vec<Received>>,
    /// The message id that clients last received for each entry.
    pub(crate) ids: BTreeMap<u64, MessageIdData>,
    /// Message bodies delivered to consumers.
    pub delivered: Vec<Bytes>,
    /// Connections that do not answer pings.
    pub dead: BTreeSet<u64>,
    /// Connections that the broker closed, with the reason.
    pub closed: BTreeMap<u64, String>,
    /// Connections whose sockets are not read.
    pub paused: BTreeSet<u64>,
    /// Connections whose sockets accept no more bytes.
    pub stuck: BTreeSet<u64>,
    /// Bookies do not respond until [`TestBroker::release_storage`].
    pub hold_storage: bool,
    /// The same for journals alone.
    pub hold_journal: bool,
    pub held_storage: VecDeque<(NodeId, BookieRequest)>,
    /// The bookie rejects adds. [`TestBroker::set_disk_full`] also notifies the broker.
    pub is_bookie_full: bool,
    /// The metadata store does not respond until [`TestBroker::release_meta`].
    pub hold_meta: bool,
    pub held_meta: Vec<(RequestId, MetaRequest)>,
    /// The metadata store responds with `Unavailable`.
    pub meta_unavailable: bool,
    replies: Vec<AdminReply>,
    /// Issuers whose keys the broker requested.
    pub fetches: Vec<String>,
    pub alarms: Vec<String>,
    pub debug_log: Vec<base::LogRecord>,
    /// Audit log events.
    pub audited: Vec<AuditEvent>,
    /// Frames for other regions.
    pub sent: Vec<(RegionName, RegionFrame)>,
    /// Requests to the object store get no response, and are listed in `hanging`.
    pub is_store_hanging: bool,
    pub hanging: Vec<RequestId>,
    requests: u64,
    connections: u64,
}

/// Three entries per ledger, for tests that need several ledgers.
pub(crate) const SMALL_LEDGERS: SimOverrides = SimOverrides {
    ledger_entries_max: 3,
    cursor_log_bytes_max: 1 << 20,
    checkpoint_entries: 1_000,
    index_records: None,
    table_bytes_max: None,
    moves_topics_singly: false,
};

/// Options with keep-alive and credential checks effectively disabled.
pub(crate) fn options() -> BrokerOptions {
    const NEVER: Duration = Duration::from_secs(3600);
    let standard = BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1));
    let plain = Some("pulsar://broker-1:6650".to_owned());
    let tls = Some("pulsar+ssl://[::1]:6651".to_owned());
    BrokerOptions { urls: BrokerUrls { plain, tls }, keep_alive: NEVER, auth_check: NEVER, ..standard }
}

impl TestBroker {
    /// A broker with the namespace of [`TOPIC`] and with authorization off.
    pub(crate) fn new(options: BrokerOptions, set: impl FnOnce(&mut Policies)) -> Self {
        let defaults = BrokerDefaults { max_message_bytes: options.message_bytes_max, ..BrokerDefaults::standalone() };
        Self::with_defaults(options, defaults, set)
    }

    /// Like `new`, with these broker defaults.
    pub(crate) fn with_defaults(
        options: BrokerOptions,
        defaults: BrokerDefaults,
        set: impl FnOnce(&mut Policies),
    ) -> Self {
        let core =
            move || BrokerContext::new(options.clone(), defaults.clone(), Authenticator::Off, Authorization::Off);
        let mut fixture = Self::without_metadata(core);
        fixture.set_tenant(&TenantInfo::default());
        fixture.set_policies(set);
        fixture
    }

    /// A broker without any metadata.
    pub(crate) fn without_metadata(core: impl Fn() -> BrokerContext + 'static) -> Self {
        Self {
            broker: Broker::new(core(), Rng::new(6 + u64::from(core().options.region.0)))
                .with_protocol(&pulsar_protocol::Pulsar),
            core: Box::new(core),
            now: Now { mono: Mono(1_000_000_000), wall_ms: START_MS },
            inbox: VecDeque::new(),
            meta: MetaState::new(),
            admission: meta_api::Admission::default(),
            storage: Storage::new(1),
            stopped: false,
            received: BTreeMap::new(),
            ids: BTreeMap::new(),
            delivered: Vec::new(),
            events: BTreeMap::new(),
            dead: BTreeSet::new(),
            closed: BTreeMap::new(),
            paused: BTreeSet::new(),
            stuck: BTreeSet::new(),
            hold_storage: false,
            hold_journal: false,
            held_storage: VecDeque::new(),
            is_bookie_full: false,
            hold_meta: false,
            held_meta: Vec::new(),
            meta_unavailable: false,
            replies: Vec::new(),
            fetches: Vec::new(),
            alarms: Vec::new(),
            debug_log: Vec::new(),
            audited: Vec::new(),
            sent: Vec::new(),
            is_store_hanging: false,
            hanging: Vec::new(),
            requests: 0,
            connections: 0,
        }
    }

    /// Crashes the broker and starts a new one on the same metadata and storage. Clients must reconnect.
    pub(crate) fn restart(&mut self) {
        self.broker = Broker::new((self.core)(), Rng::new(8)).with_protocol(&pulsar_protocol::Pulsar);
        self.held_storage.clear();
        self.held_meta.clear();
        self.hold_storage = false;
        self.hold_meta = false;
        (self.dead, self.paused, self.stuck) = Default::default();
        self.received.clear();
        let records = self.meta.iter_prefix("").filter(|(key, _)| {
            let mut watched = Broker::watched_prefixes().into_iter();
            watched.any(|prefix| key.starts_with(prefix))
        });
        let mut events: Vec<MetaEvent> = records
            .map(|(key, found)| MetaEvent {
                revision: found.version,
                key: key.to_owned(),
                value: Some(found.value.clone()),
            })
            .collect();
        events.sort_by_key(|event| event.revision);
        self.handle(BrokerInput::MetaEvents(events));
    }

    // ---- metadata ----

    /// Replaces the tenant's record.
    pub(crate) fn set_tenant(&mut self, info: &TenantInfo) {
        let namespace = NamespaceName::parse("acme/orders").unwrap();
        self.put(tenant_key(namespace.tenant()), info);
    }

    /// Replaces all policies of the namespace of [`TOPIC`].
    pub(crate) fn set_policies(&mut self, set: impl FnOnce(&mut Policies)) {
        let mut record = PolicyRecord::default();
        set(&mut record.policies);
        self.put(namespace_key(&NamespaceName::parse("acme/orders").unwrap()), &record);
    }

    pub(crate) fn put(&mut self, key: String, record: &impl serde::Serialize) {
        self.write(Write::Put { key, value: serde_json::to_vec(record).unwrap().into() });
    }

    /// Applies an external metadata write and notifies the broker.
    pub(crate) fn write(&mut self, write: Write) {
        let events = self.write_unnotified(write);
        self.handle(BrokerInput::MetaEvents(events));
    }

    /// Like `write`, but returns the events instead of delivering them.
    pub(crate) fn write_unnotified(&mut self, write: Write) -> Vec<MetaEvent> {
        self.meta.apply(&MetaRequest::Txn { compare: Vec::new(), writes: vec![write] }).1
    }

    // ---- operators ----

    /// Runs an admin operation on [`TOPIC`] and returns the replies.
    pub(crate) fn topic_op(&mut self, op: TopicOp) -> Vec<AdminReply> {
        self.command(AdminCommand::Topic { topic: TopicName::parse(TOPIC).unwrap(), op })
    }

    /// Runs an operation that must fail with a reason that contains all of `names`.
    #[track_caller]
    pub(crate) fn failure(&mut self, op: TopicOp, names: &[&str]) -> FailureKind {
        let replies = self.topic_op(op);
        let [AdminReply::Failed(failure)] = &replies[..] else { panic!("{replies:?}") };
        for name in names {
            assert!(failure.reason.contains(name), "it does not name '{name}': {}", failure.reason);
        }
        failure.kind
    }

    pub(crate) fn command(&mut self, command: AdminCommand) -> Vec<AdminReply> {
        self.requests += 1;
        self.handle(BrokerInput::Admin { id: AdminId(self.requests), command });
        self.replies()
    }

    /// Admin replies since the last call.
    pub(crate) fn replies(&mut self) -> Vec<AdminReply> {
        std::mem::take(&mut self.replies)
    }

    // ---- environment ----

    /// Advances time, firing each deadline at its exact instant.
    pub(crate) fn advance(&mut self, time: Duration) {
        let end = self.now.mono + time;
        while let Some(due) = self.broker.next_deadline().filter(|due| *due <= end) {
            self.advance_to(due.max(self.now.mono));
            self.broker.on_deadline(self.now);
            self.run_effects();
        }
        self.advance_to(end);
    }

    fn advance_to(&mut self, mono: Mono) {
        self.now.wall_ms += u64::try_from(mono.since(self.now.mono).as_millis()).unwrap();
        self.now.mono = mono;
    }

    pub(crate) fn handle(&mut self, input: BrokerInput) {
        self.broker.handle(self.now, input);
        self.run_effects();
    }

    /// Executes the broker's effects in order, then feeds their results back.
    fn run_effects(&mut self) {
        loop {
            for effect in self.broker.take_effects() {
                self.execute(effect);
            }
            let Some(input) = self.inbox.pop_front() else { return };
            self.broker.handle(self.now, input);
        }
    }

    fn execute(&mut self, effect: BrokerEffect) {
        match effect {
            BrokerEffect::Client(effect) => self.execute_client(effect),
            BrokerEffect::Meta { id, request } if self.hold_meta => self.held_meta.push((id, request)),
            BrokerEffect::Meta { id, request } => self.execute_meta(id, &request),
            BrokerEffect::Bookie { to, request } if self.hold_storage || (self.hold_journal && to.is_journal()) => {
                self.held_storage.push_back((to, request))
            }
            BrokerEffect::Bookie { to, request } => self.execute_storage(to, request),
            BrokerEffect::Admin { reply, .. } => self.replies.push(reply),
            BrokerEffect::Region { to, frame, .. } => self.sent.push((to, frame)),
            BrokerEffect::Alarm { text } => self.alarms.push(text),
            BrokerEffect::Job(job) => self.inbox.push_back(BrokerInput::JobDone(job.run())),
            BrokerEffect::Offload { id, .. } if self.is_store_hanging => self.hanging.push(id),
            BrokerEffect::Offload { id, request } => {
                // Locations belong in the broker's metadata.
                std::mem::swap(&mut self.meta, self.storage.meta());
                let result = self.storage.offload(request);
                std::mem::swap(&mut self.meta, self.storage.meta());
                self.inbox.push_back(BrokerInput::Offload { id, result });
            }
            BrokerEffect::BrokerMessage { to, .. } => panic!("there is no node {to}"),
            BrokerEffect::FetchKeys { issuer } => self.fetches.push(issuer),
            BrokerEffect::Log(record) => self.debug_log.push(*record),
            BrokerEffect::Spans(spans) => panic!("spans I1: tracing is off, but got {spans:?}"),
            BrokerEffect::Audit(event) => self.audited.push(*event),
            BrokerEffect::Stop => self.stopped = true,
        }
    }

    fn execute_client(&mut self, effect: ClientEffect) {
        match effect {
            ClientEffect::Send { conn: ConnId(conn), bytes } => self.deliver(conn, bytes),
            ClientEffect::Emit { conn: ConnId(conn), event } => self.events.entry(conn).or_default().push(event),
            ClientEffect::Close { conn, reason } => {
                self.closed.insert(conn.0, reason);
            }
            ClientEffect::PauseReads { conn } => {
                self.paused.insert(conn.0);
            }
            ClientEffect::ResumeReads { conn } => {
                self.paused.remove(&conn.0);
            }
            ClientEffect::StartHost { conn, .. } => _ = self.events.entry(conn.0).or_default(),
            ClientEffect::Authenticated { .. } | ClientEffect::ForgetHost { .. } => (),
        }
    }

    fn execute_meta(&mut self, id: RequestId, request: &MetaRequest) {
        if self.meta_unavailable {
            let response = MetaResponse::Unavailable { reason: "nobody leads".to_owned() };
            return self.inbox.push_back(BrokerInput::Meta { id, response });
        }
        let (response, events) =
            match self.admission.plan(&self.meta, std::slice::from_ref(request)).rejections.pop_first() {
                Some((_, reason)) => (MetaResponse::Refused { reason }, Vec::new()),
                None => self.meta.apply(request),
            };
        self.inbox.extend([BrokerInput::Meta { id, response }, BrokerInput::MetaEvents(events)]);
    }

    /// Resumes the metadata store, starting with the held requests.
    pub(crate) fn release_meta(&mut self) {
        self.hold_meta = false;
        for (id, request) in std::mem::take(&mut self.held_meta) {
            self.execute_meta(id, &request);
            self.run_effects();
        }
    }

    /// Executes the oldest held request, and goes on holding later ones.
    pub(crate) fn execute_first_held_meta(&mut self) {
        let (id, request) = self.held_meta.remove(0);
        self.execute_meta(id, &request);
        self.run_effects();
    }

    fn execute_storage(&mut self, to: NodeId, request: BookieRequest) {
        if let BookieRequest::Add { id, ledger, entry, .. } = &request
            && self.is_bookie_full
            && !to.is_journal()
        {
            let id = *id;
            let ledger = *ledger;
            let entry = *entry;
            let outcome = AddOutcome::ReadOnly;
            let response = BookieResponse::Added { id, ledger, entry, outcome };
            return self.inbox.push_back(BrokerInput::Bookie { from: to, response });
        }
        let executed = self.storage.execute(ManagedEffect::Bookie { to, request });
        let Executed::Response(StorageResponse::Bookie { from, response }) = executed else {
            panic!("expected a bookie response");
        };
        self.inbox.push_back(BrokerInput::Bookie { from, response });
    }

    /// Resumes the bookies and delivers all held responses in one input.
    pub(crate) fn release_storage_at_once(&mut self) {
        self.hold_storage = false;
        self.flush_held_storage();
    }

    /// Delivers the responses to all held bookie requests in one input; later requests are held again.
    pub(crate) fn flush_held_storage(&mut self) {
        while let Some((to, request)) = self.held_storage.pop_front() {
            self.execute_storage(to, request);
        }
        let responses = self.inbox.drain(..).map(|input| match input {
            BrokerInput::Bookie { from, response } => (from, response),
            other => panic!("{other:?} is not a bookie response"),
        });
        let responses = responses.collect();
        self.handle(BrokerInput::Bookies(responses));
    }

    /// Resumes the bookies, starting with the held requests.
    pub(crate) fn release_storage(&mut self) {
        self.hold_storage = false;
        self.hold_journal = false;
        while let Some((to, request)) = self.held_storage.pop_front() {
            self.execute_storage(to, request);
            self.run_effects();
        }
    }

    /// Fences all ledgers, as if another broker had opened the logs.
    pub(crate) fn fence(&mut self) {
        for ledger in self.storage.stored_ledgers() {
            let request = BookieRequest::ReadLac { id: RequestId::new(OwnerId(0), 0), ledger, fence: true };
            self.storage.execute(ManagedEffect::Bookie { to: NodeId(1), request });
        }
    }

    /// Sets whether the bookie's disk is full, and notifies the broker.
    pub(crate) fn set_disk_full(&mut self, full: bool) {
        self.is_bookie_full = full;
        self.broker.set_log_full(full);
        self.run_effects();
    }

    fn deliver(&mut self, conn: u64, bytes: Outgoing) {
        let sent = bytes.len() as u64;
        let (frame, body) = match bytes {
            Outgoing::One(frame) => (frame, None),
            Outgoing::Two(start, body) => (start, Some(body)),
        };
        let command_end = 8 + usize::try_from(u32::from_be_bytes(frame[4..8].try_into().unwrap())).unwrap();
        if body.is_none() && command_end < frame.len() {
            let mut rest = frame;
            while let Some(length) = rest.first_chunk().map(|length| u32::from_be_bytes(*length)) {
                self.deliver(conn, Outgoing::One(rest.split_to(4 + length as usize)));
            }
            return;
        }
        // The body of a message from another region starts in the first buffer.
        let start = frame.slice(command_end..);
        let body = body.map(|body| if start.is_empty() { body } else { [start, body].concat().into() });
        self.delivered.extend(body.clone());
        match decode_command(&frame.slice(8..command_end)).unwrap().command {
            Some(Command::Ping(_))
                if [&self.dead, &self.paused, &self.stuck].iter().all(|silent| !silent.contains(&conn)) =>
            {
                self.inbox.push_back(frame_of(conn, pong(), None));
            }
            Some(Command::Ping(_)) | None => (),
            Some(command) => self.record_received(conn, Received { command, body }),
        }
        if !self.stuck.contains(&conn) {
            self.inbox.push_back(BrokerInput::Client(ClientInput::Written { conn: ConnId(conn), bytes: sent }));
        }
    }
}
