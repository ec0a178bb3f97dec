//! A virtual host on `service::testing`, with calls that wait for their replies.

use crate::queues::{
    BindingSpec, ChannelId, ConsumeSpec, ConsumerHandle, Declare, Delivery, Destination, ErrorKind, ExchangeSpec,
    Message, Notice, Outcome, Published, QueueSpec, Reply, Request, Table, Target, Value, VirtualHost,
};
use base::Mono;
use service::testing::TestHost;
use service::{AdminRequest, AdminResponse, ClientInfo, Env, Event, IdleState, Metric, Permissions, Service};
use std::cell::RefCell;
use std::time::Duration;

// `TestHost` owns its service, so the tests reach the state here.
thread_local! {
    static VHOST: RefCell<VirtualHost> = RefCell::default();
    static NOTICES: RefCell<Vec<Notice>> = RefCell::default();
}

struct Adapter;

impl Service for Adapter {
    fn handle(&mut self, event: Event, env: &mut dyn Env) {
        VHOST.with_borrow_mut(|vhost| vhost.handle(event, env));
    }

    fn advance(&mut self, env: &mut dyn Env) {
        VHOST.with_borrow_mut(|vhost| {
            vhost.advance(env);
            NOTICES.with_borrow_mut(|notices| notices.extend(std::iter::from_fn(|| vhost.poll(env))));
        });
    }

    fn next_deadline(&self) -> Option<Mono> {
        VHOST.with_borrow(VirtualHost::next_deadline)
    }

    fn handle_admin(&mut self, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
        VHOST.with_borrow_mut(|vhost| vhost.handle_admin(request, env))
    }

    fn memory_bytes(&self) -> usize {
        0
    }

    fn metrics(&self) -> Vec<Metric> {
        VHOST.with_borrow(VirtualHost::metrics)
    }
}

fn create() -> Box<dyn Service> {
    VHOST.take();
    NOTICES.take();
    Box::new(Adapter)
}

pub(super) fn table(fields: &[(&str, Value)]) -> Table {
    fields.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect()
}

pub(super) fn durable(name: &str, arguments: &[(&str, Value)]) -> QueueSpec {
    QueueSpec { name: name.into(), is_durable: true, arguments: table(arguments), ..QueueSpec::default() }
}

pub(super) fn exchange(name: &str, kind: &str, arguments: &[(&str, Value)]) -> ExchangeSpec {
    ExchangeSpec {
        name: name.into(),
        kind: kind.into(),
        is_durable: true,
        arguments: table(arguments),
        ..ExchangeSpec::default()
    }
}

pub(super) fn binding(source: &str, key: &str, queue: &str) -> BindingSpec {
    BindingSpec {
        source: source.into(),
        destination: Destination::Queue(queue.into()),
        key: key.into(),
        arguments: Table::new(),
    }
}

pub(super) fn from(queue: &str) -> ConsumeSpec {
    ConsumeSpec { queue: queue.into(), ..ConsumeSpec::default() }
}

pub(super) fn deletion(name: &str) -> Request {
    Request::DeleteQueue { name: name.into(), if_unused: false, if_empty: false }
}

/// It has the number as its body of 8 bytes, and in the header `n`.
pub(super) fn numbered(key: &str, number: i64) -> Message {
    let body = number.to_be_bytes().to_vec().into();
    let headers = table(&[("n", Value::I64(number))]);
    Message { key: Some(key.into()), body, headers, ..Message::default() }
}

pub(super) fn number(delivery: &Delivery) -> i64 {
    i64::from_be_bytes(delivery.message.body[..8].try_into().unwrap())
}

pub(super) fn admin() -> Permissions {
    Permissions { is_admin: true, ..Permissions::default() }
}

pub(super) fn take_notices(is_wanted: impl Fn(&Notice) -> bool) -> Vec<Notice> {
    NOTICES.with_borrow_mut(|notices| notices.extract_if(.., |notice| is_wanted(notice)).collect())
}

fn connect(host: &mut TestHost, permissions: Permissions) -> ChannelId {
    let client = host.attach(ClientInfo::default());
    host.step();
    VHOST.with_borrow_mut(|vhost| {
        vhost.attach(client, permissions.into());
        vhost.open_channel(client, 1)
    })
}

pub(super) struct Fixture {
    pub host: TestHost,
    /// The channel that the calls use.
    pub channel: ChannelId,
}

impl Fixture {
    pub(super) fn new(seed: u64) -> Self {
        let mut host = TestHost::new(create, seed);
        Self { channel: connect(&mut host, admin()), host }
    }

    /// With the durable queue `q`.
    pub(super) fn with_queue(arguments: &[(&str, Value)]) -> Self {
        let mut fixture = Self::new(1);
        fixture.declare(durable("q", arguments));
        fixture
    }

    /// Changes to a new connection, and returns the previous channel.
    pub(super) fn connect(&mut self, permissions: Permissions) -> ChannelId {
        std::mem::replace(&mut self.channel, connect(&mut self.host, permissions))
    }

    pub(super) fn reconnect(&mut self) {
        self.with(|vhost, channel, env| vhost.detach(channel.client, env));
        self.connect(admin());
    }

    pub(super) fn crash(&mut self) {
        self.host.crash();
        self.connect(admin());
    }

    /// Closes the connection, and lets pending writes finish. `None` if the virtual host must keep running.
    pub(super) fn idle_state(&mut self) -> Option<IdleState> {
        self.reconnect();
        self.elapse(10_000);
        self.with(|vhost, _, env| vhost.idle_state(env))
    }

    /// Stops the idle virtual host, and starts it again after this time.
    pub(super) fn evict(&mut self, ms: u64) {
        self.host.env.metadata.memo = self.idle_state().expect("an idle virtual host").memo;
        self.host.env.now.mono = self.host.env.now.mono + Duration::from_millis(ms);
        self.host.env.now.wall_ms += ms;
        self.crash();
    }

    pub(super) fn elapse(&mut self, ms: u64) {
        self.host.elapse(Duration::from_millis(ms));
    }

    pub(super) fn with<T>(&mut self, call: impl FnOnce(&mut VirtualHost, ChannelId, &mut dyn Env) -> T) -> T {
        VHOST.with_borrow_mut(|vhost| call(vhost, self.channel, &mut self.host.env))
    }

    /// Runs no further than the reply, so that a crash can follow at once.
    pub(super) fn request(&mut self, request: Request) -> Result<Reply, ErrorKind> {
        self.with(|vhost, channel, env| vhost.request(channel, 0, request.clone(), env));
        for _ in 0..10_000 {
            self.host.step();
            if let Some(Notice::Reply { result, .. }) =
                take_notices(|notice| matches!(notice, Notice::Reply { .. })).pop()
            {
                return result.map_err(|error| error.kind);
            }
        }
        panic!("no reply to {request:?}");
    }

    pub(super) fn ok(&mut self, request: Request) -> Reply {
        self.request(request).unwrap()
    }

    pub(super) fn declare(&mut self, spec: QueueSpec) -> String {
        let Reply::Queue { name, .. } = self.ok(Request::DeclareQueue(spec)) else { panic!("another reply") };
        name
    }

    pub(super) fn count(&mut self, queue: &str) -> Result<u64, ErrorKind> {
        let reply = self.request(Request::DeclareQueue(QueueSpec { mode: Declare::Passive, ..durable(queue, &[]) }))?;
        let Reply::Queue { messages, .. } = reply else { panic!("{reply:?}") };
        Ok(messages)
    }

    /// Returns whether it was routed, without waiting.
    pub(super) fn send(&mut self, target: Target<'_>, message: Message, token: Option<u64>) -> Result<bool, ErrorKind> {
        let published = self.with(|vhost, channel, env| vhost.publish(channel, target, message, token, env));
        published.map(|published| published == Published::Routed).map_err(|error| error.kind)
    }

    pub(super) fn fill(&mut self, queue: &str, numbers: std::ops::Range<i64>) {
        numbers.for_each(|number| assert_eq!(self.send(Target::Exchange(""), numbered(queue, number), None), Ok(true)));
    }

    /// Waits for the confirm.
    pub(super) fn publish(&mut self, exchange: &str, message: Message) -> Result<bool, ErrorKind> {
        let is_routed = self.send(Target::Exchange(exchange), message, Some(1))?;
        self.host.settle();
        match take_notices(|notice| matches!(notice, Notice::Confirm { .. })).as_slice() {
            [Notice::Confirm { result, .. }] if is_routed => result.clone().map(|()| true).map_err(|error| error.kind),
            [] if !is_routed => Ok(false),
            confirms => panic!("{confirms:?}"),
        }
    }

    pub(super) fn get(&mut self, queue: &str, is_auto_ack: bool) -> Option<Delivery> {
        let Reply::Got { delivery, .. } = self.ok(Request::Get { queue: queue.into(), is_auto_ack }) else {
            panic!("another reply")
        };
        delivery
    }

    pub(super) fn take_all(&mut self, queue: &str) -> Vec<i64> {
        std::iter::from_fn(|| self.get(queue, true)).map(|delivery| number(&delivery)).collect()
    }

    pub(super) fn consume(&mut self, spec: ConsumeSpec) -> ConsumerHandle {
        let Reply::Consuming(handle) = self.ok(Request::Consume(spec)) else { panic!("another reply") };
        handle
    }

    pub(super) fn received(&mut self, handle: ConsumerHandle) -> Vec<i64> {
        self.host.settle();
        let own = take_notices(|notice| matches!(notice, Notice::Deliver { consumer, .. } if *consumer == handle));
        own.iter()
            .filter_map(
                |notice| if let Notice::Deliver { delivery, .. } = notice { Some(number(delivery)) } else { None },
            )
            .collect()
    }

    pub(super) fn settle(&mut self, tag: u64, outcome: Outcome) {
        assert!(self.with(|vhost, channel, env| vhost.settle(channel, tag, outcome, env)));
    }

    /// Gets the next message of a queue, and settles it.
    pub(super) fn refuse(&mut self, queue: &str, outcome: Outcome) -> Delivery {
        let delivery = self.get(queue, false).unwrap();
        self.settle(delivery.tag, outcome);
        self.host.settle();
        delivery
    }

    /// Takes the logged warnings, and returns whether one has this text.
    pub(super) fn has_warned(&mut self, text: &str) -> bool {
        std::mem::take(&mut self.host.env.warnings).iter().any(|warning| warning.contains(text))
    }

    pub(super) fn topics(&mut self) -> Vec<String> {
        self.host.settle();
        self.host.env.topics.by_name.keys().cloned().collect()
    }

    pub(super) fn metric(&self, name: &str) -> u64 {
        self.host.service.metrics().iter().find(|metric| metric.name == format!("meridian_amqp_{name}")).unwrap().value
    }

    /// In the windows of all queues.
    pub(super) fn held_messages(&mut self) -> usize {
        self.host.settle();
        VHOST.with_borrow(VirtualHost::window_entries)
    }

    pub(super) fn put_policy(&mut self, name: &str, body: serde_json::Value) -> AdminResponse {
        let path = [AdminRequest::DECLARE, "policies", name].map(str::to_owned).to_vec();
        let request = AdminRequest { path, body: Some(body), ..AdminRequest::default() };
        self.host.settle();
        self.host.service.handle_admin(&request, &mut self.host.env)?;
        self.host.settle();
        self.host.env.admin_responses.pop().flatten().unwrap()
    }

    /// Sets the policy `p` for the name `q`.
    pub(super) fn set_policy(&mut self, definition: serde_json::Value) {
        self.put_policy("p", serde_json::json!({ "pattern": "^q$", "definition": definition })).unwrap();
    }

    pub(super) fn admin(&mut self, is_delete: bool, path: &str, query: &[(&str, &str)]) -> serde_json::Value {
        let query = query.iter().map(|&(name, value)| (name.into(), value.into())).collect();
        let request = AdminRequest {
            is_delete,
            path: path.split_terminator('/').map(str::to_owned).collect(),
            query,
            ..AdminRequest::default()
        };
        self.host.settle();
        let response = self.host.service.handle_admin(&request, &mut self.host.env);
        for _ in 0..10_000 {
            if self.host.env.admin_responses != [None] {
                return self.host.env.admin_responses.pop().flatten().unwrap_or(response).unwrap();
            }
            self.host.step();
        }
        panic!("no response to {path}");
    }
}
