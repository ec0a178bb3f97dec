//! A simulated host for the tests of services: topics and state in memory, writes that complete in a seeded order, and crashes.

mod clients;
mod shards;
mod topics;

use crate::{
    AdminResponse, Change, ClientId, ClientInfo, Env, Event, Handshake, Metadata, Permissions, Service, State, Step,
    Ticket, Version,
};
use base::{Mono, NamespaceName, Now, Rng};
use bytes::{Bytes, BytesMut};
pub use clients::TestClient;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use table::{LogEntry, Table};
pub use topics::{MemoryTopic, MemoryTopics};

pub struct MemoryEnv {
    pub now: Now,
    pub region: String,
    pub is_replicated: bool,
    pub has_primary: bool,
    pub is_standby_behind: bool,
    pub primary_term: u64,
    pub metadata: Metadata,
    pub account: crate::Account,
    pub clients: BTreeMap<ClientId, TestClient>,
    pub topics: MemoryTopics,
    /// The objects of [`crate::Clients::audit_denied`].
    pub denied: Vec<String>,
    /// The operations and objects of [`crate::Clients::audit_change`].
    pub audited: Vec<String>,
    pub warnings: Vec<String>,
    /// The deferred admin responses, by ticket.
    pub admin_responses: Vec<Option<AdminResponse>>,
    /// The bytes of each [`crate::Clients::charge_delivery`].
    pub deliveries: Vec<u64>,
    /// How many more deliveries the dispatch rate allows; see [`TestHost::allow_deliveries`].
    delivery_allowance: u64,
    /// All that were written. One without a row counts as removed.
    pub pages: BTreeMap<u64, Bytes>,
    /// They complete in any order.
    pub page_reads: Vec<u64>,
    pub events: VecDeque<Event>,
    namespace: NamespaceName,
    rng: Rng,
    table: Table,
    unwritten: VecDeque<LogEntry>,
    written: Vec<Bytes>,
}

pub struct TestHost {
    pub env: MemoryEnv,
    pub service: Box<dyn Service>,
    create: fn() -> Box<dyn Service>,
    /// The other shards, which run when this one does.
    peers: Vec<TestHost>,
    /// It does nothing, as if its node were down.
    pub is_paused: bool,
}

impl TestHost {
    /// Like the other inputs, the start takes effect in `step` or `settle`.
    pub fn new(create: fn() -> Box<dyn Service>, seed: u64) -> Self {
        let env = MemoryEnv {
            now: Now { mono: Mono(0), wall_ms: 1_800_000_000_000 },
            region: "east".to_owned(),
            is_replicated: false,
            has_primary: false,
            is_standby_behind: false,
            primary_term: 0,
            metadata: Metadata::default(),
            account: crate::Account::default(),
            clients: BTreeMap::new(),
            topics: MemoryTopics::default(),
            denied: Vec::new(),
            audited: Vec::new(),
            warnings: Vec::new(),
            admin_responses: Vec::new(),
            deliveries: Vec::new(),
            delivery_allowance: u64::MAX,
            pages: BTreeMap::new(),
            page_reads: Vec::new(),
            events: [Event::Started].into(),
            namespace: NamespaceName::parse("public/default").expect("a valid name"),
            rng: Rng::new(seed),
            table: Table::new(u64::MAX),
            unwritten: VecDeque::new(),
            written: Vec::new(),
        };
        Self { env, service: create(), create, peers: Vec::new(), is_paused: false }
    }

    pub fn attach(&mut self, info: ClientInfo) -> ClientId {
        let id = ClientId(self.env.clients.len() as u64 + 1);
        self.env.clients.insert(id, TestClient::default());
        self.env.events.push_back(Event::Attached(id, info));
        id
    }

    /// Runs a whole handshake and attaches the client as an admin. A failure has the handshake's output.
    pub fn connect(&mut self, mut handshake: Box<dyn Handshake>, input: &[u8]) -> Result<ClientId, Vec<u8>> {
        let mut input = BytesMut::from(input);
        let mut output = Vec::new();
        let hello = loop {
            match handshake.advance(&mut input, &mut output) {
                Step::Authenticate(_) => (),
                Step::Attach { hello, .. } => break hello,
                Step::NeedMore | Step::Close(_) => return Err(output),
            }
        };
        let permissions = Arc::new(Permissions { is_admin: true, may_create_topics: true, ..Permissions::default() });
        let id = self.attach(ClientInfo { permissions, hello, ..ClientInfo::default() });
        self.client(id).output = output;
        self.send(id, &input);
        Ok(id)
    }

    pub fn client(&mut self, id: ClientId) -> &mut TestClient {
        self.env.clients.get_mut(&id).expect("an attached client")
    }

    pub fn send(&mut self, id: ClientId, bytes: &[u8]) {
        let data = bytes.chunks(64 << 10).map(|chunk| Event::Data(id, Bytes::copy_from_slice(chunk)));
        self.client(id).input.extend(data);
    }

    pub fn detach(&mut self, id: ClientId) {
        self.client(id).input.push_back(Event::Detached(id));
    }

    /// Takes what was written to a client.
    pub fn receive(&mut self, id: ClientId) -> Vec<u8> {
        if self.client(id).is_full() {
            self.env.events.push_back(Event::Writable(id));
        }
        std::mem::take(&mut self.client(id).output)
    }

    /// Throttles all clients after this many further deliveries.
    pub fn allow_deliveries(&mut self, count: u64) {
        let env = &mut self.env;
        env.delivery_allowance = count;
        let open = env.clients.iter().filter(|(_, client)| !client.is_closed);
        env.events.extend(open.map(|(id, _)| Event::Writable(*id)));
    }

    /// Completes some of the pending work. Returns whether there may be more.
    pub fn step(&mut self) -> bool {
        self.step_peers() | (!self.is_paused && self.step_alone())
    }

    fn step_alone(&mut self) -> bool {
        let env = &mut self.env;
        if env.rng.one_in(2)
            && let Some(entry) = env.unwritten.pop_front()
        {
            env.written.push(entry.bytes);
            env.events.push_back(Event::Durable(entry.version));
        }
        env.complete_page_reads();
        let mut is_busy = env.topics.step(env.now.wall_ms, &mut env.rng, &mut env.events);
        env.events.extend(env.clients.values_mut().filter_map(TestClient::next_input));
        while let Some(event) = env.events.pop_front() {
            is_busy = true;
            if !matches!(event, Event::Data(id, _) | Event::Detached(id) if env.clients[&id].is_closed) {
                self.service.handle(event, env);
            }
        }
        self.service.advance(env);
        env.unwritten.extend(std::iter::from_fn(|| env.table.take_entry()));
        is_busy |= !env.page_reads.is_empty();
        is_busy || !env.unwritten.is_empty() || self.service.next_deadline().is_some_and(|at| at <= env.now.mono)
    }

    /// Completes everything that needs no time.
    pub fn settle(&mut self) {
        // The first step may only start work.
        let is_idle = (0..10_000_000).any(|_| (0..2).all(|_| !self.step()));
        assert!(is_idle, "the service never becomes idle");
    }

    /// Lets time pass, and settles at each deadline.
    pub fn elapse(&mut self, time: Duration) {
        let end = self.env.now.mono + time;
        self.settle();
        while self.env.now.mono < end {
            let running = self.peers.iter().chain([&*self]).filter(|host| !host.is_paused);
            let next = running.filter_map(|host| host.service.next_deadline()).fold(end, Mono::min);
            self.env.now.wall_ms += next.0 / 1_000_000 - self.env.now.mono.0 / 1_000_000;
            self.env.now.mono = next;
            self.settle();
        }
    }

    /// Loses the connections and everything that is not durable, and starts a new service.
    pub fn crash(&mut self) {
        let env = &mut self.env;
        // A write may be durable although the service has not been told.
        env.written.extend(env.unwritten.drain(..).take(env.rng.below(2) as usize).map(|entry| entry.bytes));
        env.topics.step(env.now.wall_ms, &mut env.rng, &mut env.events);
        env.topics.crash();
        env.page_reads.clear();
        env.clients.values_mut().for_each(|client| client.is_closed = true);
        env.table = Table::new(u64::MAX);
        env.written.iter().for_each(|entry| env.table.replay(entry).expect("an entry of the table"));
        env.events = [Event::Started].into();
        self.service = (self.create)();
    }

    /// Restarts the service with the state of another one merged into its own.
    pub fn merge_state(&mut self, lost: &Self) {
        self.crash();
        self.env.pages.extend(lost.env.pages.clone());
        self.service.merge_state(&lost.env.table, &mut self.env.table);
    }
}

impl MemoryEnv {
    fn complete_page_reads(&mut self) {
        for page in self.page_reads.extract_if(.., |_| self.rng.one_in(2)) {
            let bytes = self.table.get(&crate::page_key(page)).and_then(|_| self.pages.get(&page));
            self.events.push_back(Event::Page(page, bytes.cloned()));
        }
    }
}

impl Env for MemoryEnv {
    fn account(&self) -> &crate::Account {
        &self.account
    }

    fn now(&self) -> Now {
        self.now
    }

    fn namespace(&self) -> &NamespaceName {
        &self.namespace
    }

    fn region(&self) -> &str {
        &self.region
    }

    fn is_replicated(&self) -> bool {
        self.is_replicated
    }

    fn has_primary(&self) -> bool {
        self.has_primary
    }

    fn primary_term(&self) -> u64 {
        self.primary_term
    }

    fn message_bytes_max(&self) -> usize {
        5 << 20
    }

    fn metadata(&self) -> &Metadata {
        &self.metadata
    }

    fn random(&mut self) -> u64 {
        self.rng.next_u64()
    }

    fn warn(&mut self, text: String) {
        self.warnings.push(text);
    }

    fn defer_admin(&mut self) -> Ticket {
        self.admin_responses.push(None);
        Ticket(self.admin_responses.len() as u64 - 1)
    }

    fn respond_admin(&mut self, ticket: Ticket, response: AdminResponse) {
        self.admin_responses[ticket.0 as usize] = Some(response);
    }
}

impl State for MemoryEnv {
    fn check_replication(&mut self) -> Ticket {
        let ticket = Ticket(self.topics.next_id());
        let error =
            self.is_standby_behind.then(|| crate::Error { kind: crate::ErrorKind::Unavailable, text: String::new() });
        self.events.push_back(Event::Done(ticket, error.map_or(Ok(()), Err)));
        ticket
    }

    fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.table.get(key)
    }

    fn rows<'a>(&'a self, prefix: &'a [u8], from: &[u8]) -> Box<dyn Iterator<Item = (&'a [u8], &'a [u8])> + 'a> {
        Box::new(self.table.rows_from(prefix, from))
    }

    fn update(&mut self, changes: &[Change<'_>]) -> Version {
        self.table.write(changes)
    }

    fn write_page(&mut self, page: u64, bytes: &[u8]) {
        self.pages.insert(page, Bytes::copy_from_slice(bytes));
    }

    fn read_page(&mut self, page: u64) {
        if !self.page_reads.contains(&page) {
            self.page_reads.push(page);
        }
    }
}
