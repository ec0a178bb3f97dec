//! Tests of a whole host, with a broker that accepts every request.

use super::*;
use api::event::{BrokerUrls, LookupResult, OwnedDelivery, ProducerReady, RelayTarget};
use api::request::{AccessMode, PublishRequest, SubscribeRequest};
use api::usage::Amount;
use base::{LedgerId, NodeId, Position};
use service::{Clients, ConsumerId, ConsumerSpec, Env, Kind, Message, MessageId, Mode, Received, Start, Topics};

const EPOCH: u64 = 7;

/// The tests use the host's environment in place of this service.
struct IdleService;

impl Service for IdleService {
    fn handle(&mut self, _: Event, _: &mut dyn Env) {}

    fn advance(&mut self, _: &mut dyn Env) {}

    fn next_deadline(&self) -> Option<Mono> {
        None
    }

    fn handle_admin(&mut self, _: &AdminRequest, _: &mut dyn Env) -> AdminResponse {
        Err((404, String::new()))
    }

    fn memory_bytes(&self) -> usize {
        0
    }

    fn metrics(&self) -> Vec<Metric> {
        Vec::new()
    }
}

struct Fixture {
    host: Host,
    now: Now,
    state_producer: u64,
    /// The first is that of the state topic.
    subscriptions: Vec<SubscribeRequest>,
    /// Messages in other topics than the state topic.
    stored: usize,
    /// The permits that the consumers of other topics have sent.
    queue_permits: u32,
    /// The node of the other topics, unless it is the host's own.
    owner: Option<NodeId>,
    /// The deliveries that the host has reported.
    billed: Amount,
}

impl Fixture {
    fn running(kind: Kind) -> Self {
        let Context { now, config, .. } = Context::for_test();
        let host = Host::new(now, HostConfig { kind, message_bytes_max: 1 << 20, ..config }, Box::new(IdleService));
        let mut fixture = Self {
            host,
            now,
            state_producer: 0,
            subscriptions: Vec::new(),
            stored: 0,
            queue_permits: 0,
            owner: None,
            billed: Amount::default(),
        };
        fixture.run();
        assert!(fixture.host.phase == Phase::Running);
        fixture
    }

    /// Runs for longer than a host takes to stop.
    fn run(&mut self) {
        let end = self.now.mono + 2 * STOP_TIMEOUT;
        while let Some(deadline) = self.host.next_deadline().filter(|deadline| *deadline < end) {
            self.now.mono = self.now.mono.max(deadline);
            for effect in self.host.advance(self.now) {
                if let Effect::Request(_, request) = effect {
                    self.respond(request);
                }
            }
        }
    }

    fn emit(&mut self, event: ClientEvent) {
        self.host.handle(self.now, Input::Event(LOCAL, event));
    }

    fn respond(&mut self, request: ClientRequest) {
        match request {
            ClientRequest::GetPartitions { request_id, .. } => {
                self.emit(ClientEvent::Partitions { request_id, outcome: Ok(0), is_kafka: false });
            }
            ClientRequest::Lookup { request_id, .. } => {
                let found = LookupResult {
                    is_local: self.owner.is_none(),
                    keep_address: true,
                    region: None,
                    urls: BrokerUrls::default(),
                    http_url: None,
                    https_url: None,
                    relay_to: self.owner.and_then(RelayTarget::new),
                };
                self.emit(ClientEvent::Lookup { request_id, outcome: Ok(found) });
            }
            ClientRequest::Subscribe(request) => {
                self.emit(ClientEvent::Success { request_id: request.request_id });
                self.subscriptions.push(*request);
            }
            ClientRequest::CreateProducer(request) => {
                let is_state = request.access == AccessMode::ExclusiveWithFencing;
                if is_state {
                    self.state_producer = request.producer_id;
                }
                let ready = ProducerReady {
                    request_id: request.request_id,
                    name: String::new(),
                    last_sequence_id: None,
                    schema_version: None,
                    topic_epoch: is_state.then_some(EPOCH),
                };
                self.emit(ClientEvent::ProducerReady(Box::new(ready)));
            }
            ClientRequest::Flow { consumer_id, messages } if consumer_id != self.subscriptions[0].consumer_id => {
                self.queue_permits += messages;
            }
            ClientRequest::Publish(request) => self.store(request),
            ClientRequest::Host(request) if let HostRequest::ChargeDeliveries { amount, .. } = *request => {
                self.billed += amount
            }
            _ => (),
        }
    }

    fn store(&mut self, PublishRequest { producer_id, body, kind }: PublishRequest) {
        let api::publish::PublishKind::Message(message) = kind else { panic!("{kind:?}") };
        let sequence_id = message.numbering.sequence_ids().first;
        let position = Position::new(LedgerId(1), sequence_id.cast_signed());
        self.emit(ClientEvent::SendReceipt {
            producer_id,
            sequence_id,
            highest_sequence_id: None,
            position: Some(position),
        });
        if producer_id == self.state_producer {
            let consumer_id = self.subscriptions[0].consumer_id;
            let entry = OwnedDelivery {
                consumer_id,
                position,
                partition: -1,
                redeliveries: 0,
                ack_set: Vec::new(),
                origin: None,
                body,
            };
            self.emit(ClientEvent::Entry(Box::new(entry)));
        } else {
            self.stored += 1;
        }
    }
}

/// Shuts down an MQTT host that has a message but no producer yet. Returns how many messages it stores.
fn stored_at_shutdown(meanwhile: impl FnOnce(&mut Fixture)) -> usize {
    let mut fixture = Fixture::running(Kind::Mqtt);
    fixture.host.env.publish("mqtt", Message::default(), None);
    fixture.host.shut_down(fixture.now);
    meanwhile(&mut fixture);
    fixture.run();
    assert!(fixture.host.phase == Phase::Stopped);
    fixture.stored
}

#[test]
fn a_shutdown_stores_the_pending_messages() {
    assert_eq!(stored_at_shutdown(|_| ()), 1);
}

#[test]
fn a_shutdown_opens_no_producer_once_another_host_may_be_running() {
    assert_eq!(
        stored_at_shutdown(|fixture| fixture.host.handle(fixture.now, Input::Node(HostEvent::Stop("moved".into())))),
        0
    );
    let fence =
        |fixture: &mut Fixture| fixture.emit(ClientEvent::ProducerClosed { producer_id: fixture.state_producer });
    assert_eq!(stored_at_shutdown(fence), 0);
}

#[test]
fn the_consumer_of_a_queue_has_the_epoch_of_the_state_producer() {
    let mut fixture = Fixture::running(Kind::Amqp);
    // A partition needs no topic id.
    let topic = "orders-partition-0".to_owned();
    fixture.host.env.publish(&topic, Message::default(), None);
    fixture.run();
    let spec = ConsumerSpec {
        topic,
        subscription: "amqp".to_owned(),
        mode: Mode::Queue,
        start: Start::Earliest,
        create_topic: false,
    };
    fixture.host.env.subscribe(spec);
    fixture.run();
    assert_eq!(fixture.subscriptions[1].epoch, Some(EPOCH));
}

/// A running AMQP host that reads one queue.
fn reading_a_queue() -> (Fixture, ConsumerId) {
    reading_a_queue_of(None)
}

fn reading_a_queue_of(owner: Option<NodeId>) -> (Fixture, ConsumerId) {
    let mut fixture = Fixture::running(Kind::Amqp);
    fixture.owner = owner;
    let consumer = fixture.host.env.subscribe(ConsumerSpec {
        topic: "orders-partition-0".to_owned(),
        subscription: "amqp".to_owned(),
        mode: Mode::Queue,
        start: Start::Earliest,
        create_topic: false,
    });
    fixture.host.env.set_read_limit(consumer, 3);
    fixture.host.env.set_reading(consumer, true);
    fixture.run();
    (fixture, consumer)
}

fn message_at(entry: i64) -> MessageId {
    MessageId { partition: 0, position: Position::new(LedgerId(1), entry), index: 0 }
}

/// Sends an entry to the queue's consumer, and returns what the service would get.
fn receive(fixture: &mut Fixture, entry: i64) -> Option<Received> {
    let delivery = OwnedDelivery {
        consumer_id: fixture.subscriptions[1].consumer_id,
        position: message_at(entry).position,
        partition: -1,
        redeliveries: 0,
        ack_set: Vec::new(),
        origin: None,
        body: wire::payload::build_body(&wire::pulsar::MessageMetadata::default(), b"body"),
    };
    let HostEnv { topics, cx, .. } = &mut fixture.host.env;
    topics.handle_event(ClientEvent::Entry(Box::new(delivery)), cx);
    let Event::Message(_, received) = cx.events.pop_back()? else { panic!("another event") };
    Some(received)
}

#[test]
fn a_consumer_requests_no_more_than_its_read_limit() {
    let (fixture, _) = reading_a_queue();
    assert_eq!(fixture.queue_permits, 3);
}

#[test]
fn a_released_entry_returns_as_a_new_one_and_is_not_overtaken() {
    let (mut fixture, consumer) = reading_a_queue();
    assert!(receive(&mut fixture, 0).is_some());
    assert!(receive(&mut fixture, 1).is_some());
    fixture.host.env.set_reading(consumer, false);
    assert!(!fixture.host.env.release(consumer, message_at(1), 2), "it has one message");
    assert!(fixture.host.env.release(consumer, message_at(1), 1));
    assert!(receive(&mut fixture, 2).is_none(), "it was sent before the release");

    fixture.run();
    assert_eq!(fixture.subscriptions[2].consumer_id, fixture.subscriptions[1].consumer_id);
    assert!(receive(&mut fixture, 0).is_none(), "the service still has it");
    assert!(receive(&mut fixture, 1).is_some_and(|received| !received.is_rewound));
    assert!(receive(&mut fixture, 2).is_some());
}

#[test]
fn a_message_that_an_older_owner_has_billed_is_not_billed_again() {
    for (owner, expected) in [(NodeId(2), 1), (NodeId(3), 3)] {
        let (mut fixture, _) = reading_a_queue_of(Some(owner));
        fixture.host.env.cx.config.metadata.nodes_billing_reads.insert(NodeId(2));
        for entry in 0..2 {
            assert!(receive(&mut fixture, entry).is_some());
        }
        // One of the messages has two subscribers.
        for _ in 0..3 {
            fixture.host.env.charge_delivery(ClientId(1), 4);
        }
        fixture.host.shut_down(fixture.now);
        fixture.run();
        assert_eq!(fixture.billed.0, expected, "DeliveryMeter I4");
    }
}
