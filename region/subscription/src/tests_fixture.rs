//! Test fixture: a subscription on a managed ledger over in-memory storage, with simulated clients.

mod limit;
mod timers;

pub(super) use super::tests_draft::{Draft, pair};
use super::{MoveReply, Subscription, SubscriptionOptions};
use crate::env::{Env, StorageRequests, SubId};
use crate::tests_fixture::limit::TestLimit;
use api::admin_command::AdminReply;
use api::client::{ConsumerKey, ConsumerSpec, Durability, KeySharedSpec, SubType};
use api::io::{BrokerEffect, ClientEffect, ConnId, Outgoing};
use base::lazy_box::LazyBox;
use base::{Effects, EntryData, Mono, Now, OwnerId, Position, RegionId, RegionName, SubscriptionName, TopicName};
use bytes::{Bytes, BytesMut};
use context::outbox::{Outbox, Protocol, TopicEvent, WINDOW_BYTES};
use ledger::ReplicationConfig;
use managed::testing::Storage;
use managed::{ManagedEffect, ManagedEvent, ManagedLedger, ManagedOptions, OpenMode, Retention};
use pulsar_protocol::decoder;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use storage_index::delay::DelayIndex;
use wire::commands::message_id;
use wire::frame::decode_command;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{
    BaseCommand, CommandAck, CommandAckResponse, CommandRedeliverUnacknowledgedMessages, MessageIdData,
};
use wire::stored::{EntryFormat, Origin, StoredHead};

static FILL: [u8; 4 << 20] = [0; 4 << 20];
pub(super) const SUB: SubId = SubId(1);

/// One MESSAGE as a client got it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Delivered {
    pub to: ConsumerKey,
    pub position: Position,
    pub redeliveries: u32,
    pub ack_set: Vec<i64>,
    pub epoch: Option<u64>,
    pub partition: i32,
    pub permits: Option<u32>,
}

#[derive(Debug)]
pub(super) struct Fixture {
    pub now: Now,
    storage: Storage,
    pub log: ManagedLedger,
    fx: Effects<ManagedEffect>,
    pub out: Outbox,
    requests: StorageRequests,
    pub limit: TestLimit,
    pub is_short_of_memory: bool,
    pub regions: BTreeMap<RegionId, RegionName>,
    /// The origin of subsequently added entries.
    pub origin: Option<Origin>,
    pub topic: TopicName,
    pub partition: i32,
    pub sub: Subscription,
    pub delays: LazyBox<DelayIndex>,
    /// Storage events not yet delivered to the subscription.
    pub events: VecDeque<ManagedEvent>,
    pub published: Vec<Position>,
    pub delivered: Vec<Delivered>,
    /// Bodies of what was delivered, in order.
    pub bodies: Vec<Bytes>,
    /// Everything else that connections were sent, in order.
    pub commands: Vec<(ConnId, BaseCommand)>,
    pub topic_events: Vec<TopicEvent>,
    pub admin: Vec<AdminReply>,
    conns: BTreeSet<ConnId>,
    next_request: u64,
    next_add: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cache {
    /// Everything is cached. `Large` is the same with long ledgers.
    Warm,
    /// Almost nothing is cached, and few requests may be in flight.
    Cold,
    /// Everything is cached, and few requests may be in flight.
    Busy,
    Large,
}

pub(super) const OPTIONS: SubscriptionOptions = SubscriptionOptions {
    unacked_max_per_consumer: 50_000,
    unacked_max_per_subscription: 200_000,
    unacked_max_of_host: 0,
    delayed_delivery: true,
    is_kafka_compacted: false,
};

fn ledger_options(cache: Cache) -> ManagedOptions {
    let mut options = ManagedOptions::new(RegionId(1), ReplicationConfig::new(3, 3, 2).unwrap());
    let ledger_entries_max = if cache == Cache::Large { 1000 } else { 7 };
    options.ledger_entries_max = ledger_entries_max;
    options.retention = Retention::FOREVER;
    if cache == Cache::Cold {
        options.cache_bytes_max = 500;
        options.read_block_bytes = 300;
    }
    if matches!(cache, Cache::Cold | Cache::Busy) {
        options.pending_requests_max = 3;
    }
    options
}

impl Fixture {
    pub(super) fn new() -> Self {
        Self::with(OPTIONS, Cache::Warm)
    }

    pub(super) fn with(options: SubscriptionOptions, cache: Cache) -> Self {
        let now = Now { mono: Mono(1_000_000_000), wall_ms: 1_700_000_000_000 };
        let mut storage = Storage::new(3);
        let mut fx = Effects::new();
        let mode = OpenMode::CreateIfAbsent;
        let nodes = storage.nodes();
        let mut log = ManagedLedger::open(OwnerId(1), "/ml/t".into(), mode, ledger_options(cache), nodes, now, &mut fx);
        storage.drive(now, &mut log, &mut fx);
        let mut requests = StorageRequests::default();
        let ctx = requests.context(SUB);
        let cursor = log.create_cursor(now, "sub", Position::EARLIEST, BTreeMap::new(), ctx, &mut fx);
        storage.drive(now, &mut log, &mut fx);
        let name = SubscriptionName::parse("sub").unwrap();
        let sub = Subscription::new(SUB, name, cursor, Durability::Durable, options);
        Self {
            now,
            storage,
            log,
            fx,
            out: Outbox::new(),
            requests,
            limit: TestLimit::default(),
            is_short_of_memory: false,
            regions: BTreeMap::new(),
            origin: None,
            topic: TopicName::parse("t").unwrap(),
            partition: -1,
            sub,
            delays: LazyBox::default(),
            events: VecDeque::new(),
            published: Vec::new(),
            delivered: Vec::new(),
            bodies: Vec::new(),
            commands: Vec::new(),
            topic_events: Vec::new(),
            admin: Vec::new(),
            conns: BTreeSet::new(),
            next_request: 0,
            next_add: 0,
        }
    }

    /// Simulates a crash: reopens the topic from its log, without consumers.
    pub(super) fn reopen(&mut self) {
        self.fx.take();
        let mode = OpenMode::MustExist;
        let nodes = self.storage.nodes();
        let options = ledger_options(Cache::Warm);
        self.log = ManagedLedger::open(OwnerId(1), "/ml/t".into(), mode, options, nodes, self.now, &mut self.fx);
        self.drive();
        self.events.clear();
        let (cursor, _) = self.log.cursors().iter().next().expect("the cursor is durable");
        let name = SubscriptionName::parse("sub").unwrap();
        self.sub = Subscription::new(SUB, name, cursor, Durability::Durable, OPTIONS);
        (self.requests, self.delays) = Default::default();
    }

    /// Runs `act` on the subscription with its `Env`, then collects its output.
    pub(super) fn act<R>(&mut self, act: impl FnOnce(&mut Subscription, &mut Env<'_>) -> R) -> R {
        let mut env = Env {
            late: None,
            is_short_of_memory: self.is_short_of_memory,
            now: self.now,
            ledger: &mut self.log,
            ledger_fx: &mut self.fx,
            out: &mut self.out,
            requests: &mut self.requests,
            limit: &mut self.limit,
            outflow: &mut Default::default(),
            regions: &self.regions,
            compaction_cursor: None,
            compacted: &mut Default::default(),
            delays: &mut self.delays,
            txns: &mut Default::default(),
            partition: self.partition,
            traced: None,
        };
        let result = act(&mut self.sub, &mut env);
        self.collect();
        result
    }

    /// Sets the subscription's selector.
    pub(super) fn set_rule(&mut self, rule: &str) {
        let properties = BTreeMap::from([(selector::RULE_PROPERTY.to_owned(), rule.to_owned())]);
        let ctx = self.requests.context(SubId::TOPIC);
        self.log.set_cursor_properties(self.now, self.sub.cursor(), properties, ctx, &mut self.fx);
        self.act(|sub, env| sub.reload_filter(env));
        self.settle();
    }

    /// Runs the storage and queues its results in `events`.
    pub(super) fn drive(&mut self) {
        self.events.extend(self.storage.drive(self.now, &mut self.log, &mut self.fx));
    }

    /// Delivers one storage event to the subscription; false if there is none.
    pub(super) fn next_event(&mut self) -> bool {
        let Some(event) = self.events.pop_front() else { return false };
        match event {
            ManagedEvent::Persisted { position, .. } => {
                self.published.push(position);
                self.act(|sub, env| sub.wake(env));
            }
            ManagedEvent::ReadDone { read, result } => {
                assert_eq!(self.requests.take_read(read), Some(SUB));
                self.act(|sub, env| sub.handle_read_done(read, result, env));
            }
            ManagedEvent::CursorDone { ctx, result } => {
                self.act(|sub, env| sub.handle_cursor_done(ctx, result, env));
            }
            _ => {}
        }
        true
    }

    /// Works until nothing is left to do at this time.
    pub(super) fn settle(&mut self) {
        for _ in 0..100_000 {
            self.drive();
            let handled = self.next_event();
            let due = self.next_deadline().is_some_and(|at| at <= self.now.mono);
            if due {
                self.on_deadline();
            }
            if !handled && !due {
                self.drive();
                if self.events.is_empty() {
                    return;
                }
            }
        }
        panic!("the subscription never becomes idle");
    }

    /// Lets time pass, then settles.
    pub(super) fn advance(&mut self, ms: u64) {
        self.skip_time(ms);
        self.settle();
    }

    pub(super) fn skip_time(&mut self, ms: u64) {
        self.now.mono = self.now.mono + Duration::from_millis(ms);
        self.now.wall_ms += ms;
    }

    /// Adds one entry to the log; it is there after the storage worked.
    pub(super) fn add(&mut self, draft: &Draft) {
        self.add_body(&draft.body(self.next_add, self.now), draft.batch.max(1));
    }

    /// Adds an entry with these messages.
    pub(super) fn add_body(&mut self, body: &Bytes, messages: u32) {
        let mut head = BytesMut::new();
        StoredHead {
            format: EntryFormat::Pulsar,
            broker_timestamp_ms: self.now.wall_ms,
            index: self.next_add,
            messages,
            origin: self.origin,
        }
        .encode(&mut head);
        self.next_add += 1;
        self.log.add(self.now, self.next_add, EntryData::new(head.freeze(), body.clone()), &mut self.fx).unwrap();
    }

    /// Adds `count` plain messages and settles.
    pub(super) fn publish(&mut self, count: usize) {
        (0..count).for_each(|_| self.add(&Draft::default()));
        self.settle();
    }

    /// Adds one message and settles; returns its position.
    pub(super) fn publish_one(&mut self, draft: &Draft) -> Position {
        self.add(draft);
        self.settle();
        *self.published.last().unwrap()
    }

    pub(super) fn spec(conn: u64, sub_type: SubType) -> ConsumerSpec {
        ConsumerSpec {
            key: key(conn),
            name: format!("c{conn}"),
            request_id: conn,
            sub_type,
            priority_level: 0,
            distance: 0,
            key_shared: (sub_type == SubType::KeyShared).then(KeySharedSpec::default),
            epoch: None,
            read_compacted: false,
            is_backup: false,
            is_host: false,
            metadata: BTreeMap::new(),
            options: Default::default(),
            address: format!("127.0.0.1:{conn}"),
            client_version: "Pulsar Test v1".into(),
            connected_since_ms: 1_700_000_000_000,
        }
    }

    /// Opens a connection when it is new and subscribes on it.
    pub(super) fn join(&mut self, spec: ConsumerSpec) -> Result<(), api::event::BrokerError> {
        let key = spec.key;
        let spec = ConsumerSpec { distance: super::distance(&self.topic, &spec.name), ..spec };
        if self.conns.insert(key.conn) {
            self.out.open_window(key.conn, Protocol::plaintext(&pulsar_protocol::Pulsar, 21));
        }
        self.act(|sub, env| sub.add_consumer(spec, env))?;
        self.act(|sub, env| sub.after_added(env));
        Ok(())
    }

    /// Joins with these permits and settles.
    pub(super) fn consumer(&mut self, conn: u64, sub_type: SubType, permits: u32) -> ConsumerKey {
        self.join(Self::spec(conn, sub_type)).unwrap();
        self.flow(conn, permits);
        key(conn)
    }

    pub(super) fn flow(&mut self, conn: u64, permits: u32) {
        if permits > 0 {
            self.act(|sub, env| sub.handle_flow(key(conn), permits, env)).unwrap();
        }
        self.settle();
    }

    pub(super) fn leave(&mut self, conn: u64) {
        self.act(|sub, env| sub.remove_consumer(key(conn), env));
        self.settle();
    }

    /// Sends an acknowledgement that requests a response; returns its request id.
    pub(super) fn send_ack(&mut self, conn: u64, ack_type: AckType, ids: Vec<MessageIdData>) -> u64 {
        self.next_request += 1;
        let ack = CommandAck {
            consumer_id: key(conn).consumer_id,
            ack_type: ack_type as i32,
            message_id: ids,
            request_id: Some(self.next_request),
            ..CommandAck::default()
        };
        self.handle_ack(conn, ack);
        self.next_request
    }

    /// Decodes and handles an acknowledgement as the session would.
    pub(super) fn handle_ack(&mut self, conn: u64, ack: CommandAck) {
        self.act(|sub, env| sub.handle_ack(key(conn), decoder::ack(ack), env));
    }

    /// Decodes and handles a redelivery request as the session would.
    pub(super) fn handle_redeliver(&mut self, conn: u64, command: &CommandRedeliverUnacknowledgedMessages) {
        self.act(|sub, env| sub.handle_redeliver(key(conn), decoder::redeliver(command), env));
    }

    /// Acknowledges individual entries in one command and settles; returns the response.
    pub(super) fn ack(&mut self, conn: u64, positions: &[Position]) -> CommandAckResponse {
        let ids = positions.iter().map(|position| message_id(*position)).collect();
        let request = self.send_ack(conn, AckType::Individual, ids);
        self.settle();
        self.ack_response(request).expect("an acknowledgement is answered")
    }

    pub(super) fn ack_up_to(&mut self, conn: u64, position: Position) -> CommandAckResponse {
        let request = self.send_ack(conn, AckType::Cumulative, vec![message_id(position)]);
        self.settle();
        self.ack_response(request).expect("an acknowledgement is answered")
    }

    pub(super) fn ack_response(&self, request: u64) -> Option<CommandAckResponse> {
        let mut responses = self.commands.iter().filter_map(|(_, command)| match &command.command {
            Some(Command::AckResponse(response)) => Some(response),
            _ => None,
        });
        responses.find(|response| response.request_id == Some(request)).cloned()
    }

    /// Requests redelivery of `positions`, or of everything if empty, and settles.
    pub(super) fn redeliver(&mut self, conn: u64, positions: &[Position]) {
        let command = CommandRedeliverUnacknowledgedMessages {
            consumer_id: key(conn).consumer_id,
            message_ids: positions.iter().map(|position| message_id(*position)).collect(),
            consumer_epoch: None,
        };
        self.handle_redeliver(conn, &command);
        self.settle();
    }

    /// Fills the window of a connection so that nothing more may be sent to it.
    pub(super) fn stall(&mut self, conn: u64) {
        self.out.send(ConnId(conn), Outgoing::One(Bytes::from_static(&FILL)));
        assert!(!self.out.writable(ConnId(conn)), "{WINDOW_BYTES} bytes fill the window");
        self.collect();
    }

    /// Drains a stalled connection.
    pub(super) fn unstall(&mut self, conn: u64) {
        let bytes = self.out.outstanding(ConnId(conn));
        if self.out.handle_written(ConnId(conn), bytes) {
            self.act(|sub, env| sub.wake(env));
        }
    }

    /// What was delivered since the last call, in order.
    pub(super) fn taken(&mut self) -> Vec<Delivered> {
        std::mem::take(&mut self.delivered)
    }

    /// Positions delivered to one consumer since the last call of [`Self::taken`], in order.
    pub(super) fn got(&self, conn: u64) -> Vec<Position> {
        self.delivered.iter().filter(|d| d.to == key(conn)).map(|d| d.position).collect()
    }

    pub(super) fn backlog(&self) -> u64 {
        self.sub.backlog(&self.log)
    }

    pub(super) fn mark_delete(&self) -> Position {
        self.log.cursor(self.sub.cursor()).unwrap().mark_delete()
    }

    pub(super) fn reset(&mut self, to: Position, partial: Option<managed::AckSet>, reply: MoveReply) {
        self.act(|sub, env| sub.begin_reset(to, partial, reply, env));
    }

    /// Collects the output. Bytes count as written at once, except on a stalled connection.
    fn collect(&mut self) {
        for effect in self.out.take_effects() {
            match effect {
                BrokerEffect::Client(ClientEffect::Send { conn, bytes }) => self.collect_bytes(conn, bytes),
                BrokerEffect::Admin { reply, .. } => self.admin.push(reply),
                other => panic!("unexpected {other:?}"),
            }
        }
        self.topic_events.extend(self.out.take_topic_events());
    }

    fn collect_bytes(&mut self, conn: ConnId, bytes: Outgoing) {
        if bytes.len() as u64 >= WINDOW_BYTES {
            return;
        }
        if self.out.writable(conn) {
            self.out.handle_written(conn, bytes.len() as u64);
        }
        match bytes {
            Outgoing::One(frame) => self.commands.push((conn, decode_command(&frame.slice(8..)).unwrap())),
            Outgoing::Two(start, payload) => {
                let command_bytes = u32::from_be_bytes(start[4..8].try_into().unwrap()) as usize;
                let command = decode_command(&start.slice(8..8 + command_bytes)).unwrap().command;
                let total = u32::from_be_bytes(start[..4].try_into().unwrap()) as usize;
                assert_eq!(total + 4, start.len() + payload.len(), "the frame has the size that it announces");
                self.bodies.push([&start[8 + command_bytes..], &payload[..]].concat().into());
                let Some(Command::Message(command)) = command else { panic!("unexpected {command:?}") };
                self.delivered.push(Delivered {
                    to: ConsumerKey { conn, consumer_id: command.consumer_id },
                    position: wire::commands::position(&command.message_id),
                    redeliveries: command.redelivery_count.unwrap_or(0),
                    ack_set: command.ack_set,
                    epoch: command.consumer_epoch,
                    partition: command.message_id.partition.unwrap_or(-1),
                    permits: command.message_permits,
                });
            }
        }
    }
}

/// The consumer that a test runs on connection `conn`.
pub(super) fn key(conn: u64) -> ConsumerKey {
    ConsumerKey { conn: ConnId(conn), consumer_id: conn * 10 }
}

pub(super) fn positions(delivered: &[Delivered]) -> Vec<Position> {
    delivered.iter().map(|d| d.position).collect()
}
