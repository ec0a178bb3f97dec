//! Randomized test: each request gets exactly one response while topics are created, unloaded and deleted.
//!
//! **Not checked**  Responses to a producer or consumer that its client closed meanwhile, and to acknowledgements of a closed
//! consumer: official clients have forgotten these by then.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{SMALL_LEDGERS, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, Force, StartAt, TopicOp};
use base::{Rng, SubscriptionName, TopicName};
use context::BrokerOptions;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType, PublishRate, TenantInfo};
use wire::commands::UNSOLICITED;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::schema::Type;
use wire::pulsar::{
    BaseCommand, CommandAck, CommandCloseConsumer, CommandCloseProducer, CommandConsumerStats, CommandFlow,
    CommandGetLastMessageId, CommandGetOrCreateSchema, CommandLookupTopic, CommandPartitionedTopicMetadata,
    CommandProducer, CommandRedeliverUnacknowledgedMessages, CommandSeek, CommandSend, CommandSubscribe,
    CommandUnsubscribe, MessageIdData, MessageMetadata, ProducerAccessMode, Schema,
};

const CLIENTS: u64 = 3;
/// Producers that each client has at once, and consumers.
const HANDLES: usize = 2;
const TOPICS: [&str; 2] = ["persistent://acme/orders/a", "persistent://acme/orders/b"];
const SUBSCRIPTIONS: [&str; 2] = ["s", "u"];

/// What a client waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Awaited {
    Anything,
    Producer(u64),
    Consumer(u64),
    /// An acknowledgement of this consumer.
    Ack(u64),
    /// The unsubscribe of this consumer.
    Unsubscribe(u64),
}

#[derive(Debug, Default)]
struct Client {
    conn: u64,
    pending: BTreeMap<u64, Awaited>,
    /// Ready producers, with the sequence ids that have no response yet.
    producers: BTreeMap<u64, VecDeque<u64>>,
    consumers: BTreeSet<u64>,
    /// Ids of producers and consumers that the broker closed: their clients open them again.
    lost: Vec<u64>,
    /// Received messages.
    received: Vec<(u64, MessageIdData)>,
}

struct Scenario {
    fixture: TestBroker,
    rng: Rng,
    clients: Vec<Client>,
    requests: u64,
    conns: u64,
    /// Number of admin commands without a reply.
    operators: usize,
    log: Vec<String>,
}

impl Scenario {
    fn new(seed: u64) -> Self {
        // Without a cache every read waits for storage.
        let topic_cache_bytes = if seed.is_multiple_of(3) { 1 << 20 } else { 0 };
        let sim_overrides = seed.is_multiple_of(5).then_some(SMALL_LEDGERS);
        let mut made = Self {
            fixture: TestBroker::new(BrokerOptions { topic_cache_bytes, sim_overrides, ..options() }, |policies| {
                policies.deduplication_enabled = Some(seed.is_multiple_of(2))
            }),
            rng: Rng::new(seed),
            clients: Vec::new(),
            requests: 0,
            conns: 0,
            operators: 0,
            log: Vec::new(),
        };
        (0..CLIENTS).for_each(|_| made.clients.push(Client::default()));
        (0..made.clients.len()).for_each(|index| made.connect(index));
        made
    }

    fn connect(&mut self, index: usize) {
        self.conns += 1;
        self.fixture.connect(self.conns);
        self.clients[index] = Client { conn: self.conns, ..Client::default() };
    }

    fn pick(&mut self, names: &[&str]) -> String {
        (*self.rng.pick(names).unwrap()).to_owned()
    }

    fn request(&mut self, index: usize, awaited: Awaited, command: impl Into<BaseCommand>) {
        let command = command.into();
        self.log.push(format!("{index}: {:?}", command.command));
        let client = &mut self.clients[index];
        assert!(client.pending.insert(self.requests, awaited).is_none());
        self.fixture.send_command(client.conn, command);
    }

    /// Sends a random command from a random client.
    fn send_random(&mut self) {
        let index = usize::try_from(self.rng.below(CLIENTS)).unwrap();
        self.requests += 1;
        let request_id = self.requests;
        let topic = self.pick(&TOPICS);
        let client = &mut self.clients[index];
        let producer = self.rng.pick(&Vec::from_iter(client.producers.keys().copied())).copied();
        let consumer = self.rng.pick(&Vec::from_iter(client.consumers.iter().copied())).copied();
        match (self.rng.below(16), producer, consumer) {
            (0..2, Some(id), _) => {
                client.producers.remove(&id);
                let close = CommandCloseProducer { producer_id: id, request_id, ..CommandCloseProducer::default() };
                self.request(index, Awaited::Anything, close);
            }
            (0..3, ..) if client.producers.len() < HANDLES => self.produce(index, topic),
            (3..7, Some(id), _) => self.send(index, id),
            (7, _, Some(id)) => {
                client.consumers.remove(&id);
                client.pending.retain(|_, awaited| *awaited != Awaited::Ack(id));
                let close = CommandCloseConsumer { consumer_id: id, request_id, ..CommandCloseConsumer::default() };
                self.request(index, Awaited::Anything, close);
            }
            (7..9, ..) if client.consumers.len() < HANDLES => self.subscribe(index, topic),
            (9..12, ..) => self.acknowledge(index),
            (12, _, Some(id)) => {
                self.fixture.send_command(client.conn, CommandFlow { consumer_id: id, message_permits: 5 });
                let again = CommandRedeliverUnacknowledgedMessages { consumer_id: id, ..Default::default() };
                self.fixture.send_command(client.conn, again);
            }
            (_, _, consumer) => self.query(index, consumer.unwrap_or(request_id), topic),
        }
    }

    fn produce(&mut self, index: usize, topic: String) {
        let producer_id = self.clients[index].lost.pop().unwrap_or(self.requests);
        let access = [ProducerAccessMode::Shared, ProducerAccessMode::Shared, ProducerAccessMode::WaitForExclusive];
        let access = *self.rng.pick(&access).unwrap();
        let schema = Schema { r#type: Type::Json as i32, ..Schema::default() };
        let command = CommandProducer {
            topic,
            producer_id,
            producer_access_mode: Some(access as i32),
            schema: self.rng.one_in(3).then_some(schema),
            ..named(self.requests, ["p", "q"][index % 2])
        };
        self.request(index, Awaited::Producer(producer_id), command);
    }

    fn subscribe(&mut self, index: usize, topic: String) {
        let consumer_id = self.clients[index].lost.pop().unwrap_or(self.requests);
        let types = [SubType::Shared, SubType::Shared, SubType::Failover, SubType::Exclusive];
        let kind = *self.rng.pick(&types).unwrap();
        let command = CommandSubscribe {
            topic,
            subscription: self.pick(&SUBSCRIPTIONS),
            consumer_id,
            durable: Some(!self.rng.one_in(4)),
            start_message_rollback_duration_sec: self.rng.one_in(4).then_some(3),
            ..earliest(self.requests, kind)
        };
        self.request(index, Awaited::Consumer(consumer_id), command);
    }

    fn send(&mut self, index: usize, producer_id: u64) {
        let client = &mut self.clients[index];
        let Some(sent) = client.producers.get_mut(&producer_id) else { return };
        sent.push_back(self.requests);
        self.log.push(format!("{index}: sends {producer_id}:{}", self.requests));
        let sequence_id = self.requests;
        let metadata = MessageMetadata { producer_name: "p".to_owned(), sequence_id, ..MessageMetadata::default() };
        let command = CommandSend { producer_id, sequence_id, ..CommandSend::default() };
        self.fixture.frame(client.conn, command, Some(wire::payload::build_body(&metadata, b"x")));
    }

    fn acknowledge(&mut self, index: usize) {
        let Some((consumer_id, id)) = self.clients[index].received.pop() else { return };
        if self.clients[index].consumers.contains(&consumer_id) {
            let message_id = vec![id];
            let request_id = Some(self.requests);
            let ack_type = i32::from(self.rng.one_in(3));
            let ack = CommandAck { consumer_id, ack_type, message_id, request_id, ..CommandAck::default() };
            self.request(index, Awaited::Ack(consumer_id), ack);
        }
    }

    /// Sends a request that always gets a response.
    fn query(&mut self, index: usize, consumer_id: u64, topic: String) {
        let request_id = self.requests;
        let command: BaseCommand = match self.rng.below(7) {
            0 => CommandLookupTopic { topic, request_id, ..Default::default() }.into(),
            1 => CommandPartitionedTopicMetadata { topic, request_id, ..Default::default() }.into(),
            2 => CommandGetLastMessageId { consumer_id, request_id }.into(),
            3 => CommandConsumerStats { consumer_id, request_id }.into(),
            4 => {
                let schema = Schema { r#type: Type::Json as i32, ..Schema::default() };
                CommandGetOrCreateSchema { topic, request_id, schema, ..Default::default() }.into()
            }
            5 => CommandUnsubscribe { consumer_id, request_id, force: Some(self.rng.one_in(2)) }.into(),
            _ => {
                let message_publish_time = Some(self.fixture.now.wall_ms - self.rng.below(5_000));
                CommandSeek { consumer_id, request_id, message_publish_time, ..Default::default() }.into()
            }
        };
        let leaves = matches!(command.command, Some(Command::Unsubscribe(_)));
        self.request(index, if leaves { Awaited::Unsubscribe(consumer_id) } else { Awaited::Anything }, command);
    }

    /// Disrupts a topic, storage, the metadata or a connection.
    fn inject_fault(&mut self) {
        let topic = TopicName::parse(&self.pick(&TOPICS)).unwrap();
        let name = SubscriptionName::parse(&self.pick(&SUBSCRIPTIONS)).unwrap();
        let what = self.rng.below(24);
        self.log.push(format!("disturbed by {what} at {topic} {name}"));
        let op = match what {
            0..2 => return self.fixture.hold_storage = true,
            2..4 => return self.fixture.release_storage(),
            4 => return self.fixture.hold_meta = true,
            5..7 => return self.fixture.release_meta(),
            7 => return self.fixture.fence(),
            8 => {
                let index = usize::try_from(self.rng.below(CLIENTS)).unwrap();
                self.fixture.close(self.clients[index].conn);
                return self.connect(index);
            }
            9 => TopicOp::Unload,
            10 => TopicOp::Delete { force: Force::Yes },
            11 => TopicOp::DeleteSubscription { name, force: Force::Yes },
            12 => TopicOp::Reset { name, to: StartAt::Earliest },
            13 if self.rng.one_in(3) => TopicOp::Terminate,
            14..16 => return self.change_policies(),
            16 => TopicOp::Expire { name: self.rng.one_in(2).then_some(name), older_than_s: 1 },
            17 => TopicOp::FirstAt { publish_time_ms: self.fixture.now.wall_ms - 1_000 },
            18 => TopicOp::Peek { name, nth: 1 },
            19 => TopicOp::CreateSubscription { name, start: StartAt::Time(1), properties: BTreeMap::new() },
            20 => TopicOp::Create { properties: BTreeMap::new() },
            21 => TopicOp::Skip { name, entries: 2 },
            _ => TopicOp::SkipAll { name },
        };
        self.operators += 1;
        self.operators -= self.fixture.command(AdminCommand::Topic { topic, op }).len();
    }

    fn change_policies(&mut self) {
        let deduplication = self.rng.one_in(2);
        let hard = self.rng.below(4);
        self.fixture.set_policies(|policies| {
            policies.deduplication_enabled = Some(deduplication);
            match hard {
                0 => policies.max_consumers_per_topic = Some(1),
                1 => {
                    let rate = PublishRate { publish_throttling_rate_in_msg: 5, ..PublishRate::default() };
                    policies.namespace_publish_rate = Some(rate);
                }
                2 => {
                    let limit_bytes = Some(200);
                    let policy = BacklogPolicy::ProducerRequestHold;
                    let quota = BacklogQuota { limit_bytes, limit_s: None, policy };
                    policies.backlog_quotas.insert(BacklogQuotaType::DestinationStorage, quota);
                }
                _ => (),
            }
        });
    }

    /// Lets all clients process their responses.
    fn receive_all(&mut self) {
        for index in 0..self.clients.len() {
            for command in self.fixture.take_commands(self.clients[index].conn) {
                self.log.push(format!("{index} receives {command:?}"));
                self.receive(index, command);
            }
        }
    }

    fn receive(&mut self, index: usize, command: Command) {
        let client = &mut self.clients[index];
        let (request_id, granted) = match command {
            Command::Success(c) => (c.request_id, true),
            Command::ProducerSuccess(c) if !c.producer_ready() => return,
            Command::ProducerSuccess(c) => (c.request_id, true),
            Command::Error(c) => (c.request_id, false),
            Command::AckResponse(c) => {
                // Its consumer may have closed while the response was in flight.
                client.pending.remove(&c.request_id());
                return;
            }
            Command::LookupTopicResponse(c) => (c.request_id, true),
            Command::PartitionMetadataResponse(c) => (c.request_id, true),
            Command::GetLastMessageIdResponse(c) => (c.request_id, true),
            Command::ConsumerStatsResponse(c) => (c.request_id, true),
            Command::GetOrCreateSchemaResponse(c) => (c.request_id, true),
            Command::Message(c) => return client.received.push((c.consumer_id, c.message_id)),
            Command::SendReceipt(c) => {
                // A closing producer still gets its receipts.
                let Some(sent) = client.producers.get_mut(&c.producer_id) else { return };
                assert_eq!(sent.pop_front(), Some(c.sequence_id), "receipts in order: {:#?}", self.log);
                return;
            }
            Command::SendError(c) => {
                let sent = client.producers.get_mut(&c.producer_id);
                return sent.into_iter().for_each(|sent| sent.retain(|sequence| *sequence != c.sequence_id));
            }
            Command::CloseProducer(c) => {
                client.producers.remove(&c.producer_id);
                client.pending.retain(|_, awaited| *awaited != Awaited::Producer(c.producer_id));
                client.lost.push(c.producer_id);
                return;
            }
            Command::CloseConsumer(c) => {
                if client.consumers.remove(&c.consumer_id) {
                    client.lost.push(c.consumer_id);
                }
                client.pending.retain(|_, awaited| *awaited != Awaited::Ack(c.consumer_id));
                return;
            }
            _ => return,
        };
        assert_ne!(request_id, UNSOLICITED, "{:#?}", self.log);
        match client.pending.remove(&request_id) {
            Some(Awaited::Producer(id)) if granted => {
                client.producers.insert(id, VecDeque::new());
            }
            Some(Awaited::Consumer(id)) if granted => {
                client.consumers.insert(id);
                self.fixture.send_command(client.conn, CommandFlow { consumer_id: id, message_permits: 5 });
            }
            Some(Awaited::Unsubscribe(id)) if granted => {
                client.consumers.remove(&id);
                client.pending.retain(|_, awaited| *awaited != Awaited::Ack(id));
            }
            Some(_) => (),
            None => panic!("{index} was answered {request_id}, for which it does not wait: {:#?}", self.log),
        }
    }

    fn run(mut self) {
        for _ in 0..150 {
            match self.rng.below(10) {
                0 => self.inject_fault(),
                1 => {
                    let time = Duration::from_millis(self.rng.below(1_500));
                    self.fixture.advance(time);
                }
                _ => self.send_random(),
            }
            if self.rng.percent(80) {
                self.receive_all();
            }
        }
        self.fixture.release_meta();
        self.fixture.release_storage();
        self.receive_all();
        self.fixture.advance(Duration::from_secs(60));
        self.receive_all();
        self.operators -= self.fixture.replies().len();
        assert_eq!(self.operators, 0, "operators wait: {:#?}", self.log);
        for (index, client) in self.clients.iter().enumerate() {
            // A producer may wait for others to leave.
            let unanswered = client.pending.iter().filter(|(_, awaited)| !matches!(awaited, Awaited::Producer(_)));
            let unanswered: Vec<_> = unanswered.collect();
            assert!(unanswered.is_empty(), "{index} waits for {unanswered:?}: {:#?}", self.log);
            let silent = client.producers.values().flatten().count();
            assert_eq!(silent, 0, "{index} has no receipts for {:?}: {:#?}", client.producers, self.log);
        }
        self.leave();
    }

    /// Closes all clients and checks that none of their state is left.
    fn leave(mut self) {
        (1..=self.conns).for_each(|conn| self.fixture.close(conn));
        self.fixture.advance(Duration::from_secs(61));
        let stats = self.fixture.broker.stats(self.fixture.now);
        assert_eq!((stats.connections, stats.pending_publish_bytes), (0, 0), "{:#?}", self.log);
        for topic in TOPICS.map(|topic| TopicName::parse(topic).unwrap()) {
            let replies = self.fixture.command(AdminCommand::Topic { topic, op: TopicOp::Stats });
            let [AdminReply::Stats(stats)] = &replies[..] else { continue };
            assert!(stats.publishers.is_empty(), "{:?} {:#?}", stats.publishers, self.log);
            for (name, sub) in &stats.subscriptions {
                assert!(sub.consumers.is_empty() && sub.is_durable, "{name}: {sub:?} {:#?}", self.log);
            }
        }
        let max_producers = Some(1);
        let max_consumers = Some(1);
        let max_connections = Some(1);
        self.fixture.set_tenant(&TenantInfo { max_producers, max_consumers, max_connections, ..TenantInfo::default() });
        self.fixture.set_policies(|_| ());
        self.fixture.connect(99);
        self.fixture.produce(99, named(1, "p"));
        self.fixture.subscribe(99, earliest(2, SubType::Shared));
        assert_eq!(self.fixture.lines(99), ["producer 1 p", "success 2"], "{:#?}", self.log);
    }
}

#[test]
fn each_request_is_answered_once_whatever_happens_to_its_topic() {
    for seed in 0..30 {
        Scenario::new(seed).run();
    }
}
