//! Tests of non-Pulsar clients, which submit requests and receive events.

use crate::fixture::{TOPIC, TestBroker, options};
use api::client::{ConnInfo, Durability, SubType};
use api::event::{ClientEvent, ErrorCode, OwnedDelivery};
use api::io::{BrokerInput, ClientInput, ConnId};
use api::publish::{MessagePublish, PublishKind};
use api::remote::AuthenticatedClient;
use api::request::{
    AckRequest, AckSubscriptionRequest, AckedId, AckedIds, ClientRequest, CreateProducer, ListTopicsRequest,
    ONLY_EXISTING, PublishRequest, SubscribeRequest,
};
use bytes::Bytes;
use context::BrokerOptions;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;

fn opened(conn: u64) -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    open(&mut fixture, conn);
    fixture
}

fn open(fixture: &mut TestBroker, conn: u64) {
    let info = ConnInfo { peer: format!("10.0.0.{conn}:1"), tls_common_name: None, tls: false, listener: None };
    fixture.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: ConnId(conn), info }));
    assert_eq!(request(fixture, conn, ClientRequest::Authenticate(Box::default())), [ClientEvent::Connected]);
}

fn request(fixture: &mut TestBroker, conn: u64, req: ClientRequest) -> Vec<ClientEvent> {
    fixture.handle(BrokerInput::Client(ClientInput::Request { conn: ConnId(conn), request: req }));
    fixture.events.remove(&conn).unwrap_or_default()
}

fn produce(fixture: &mut TestBroker, conn: u64) -> Vec<ClientEvent> {
    let wanted = CreateProducer { request_id: 1, producer_id: 7, topic: TOPIC.to_owned(), ..CreateProducer::default() };
    request(fixture, conn, ClientRequest::CreateProducer(Box::new(wanted)))
}

fn body(text: &str) -> Bytes {
    build_body(&MessageMetadata { producer_name: "p".into(), ..MessageMetadata::default() }, text.as_bytes())
}

fn publish(fixture: &mut TestBroker, conn: u64, sequence_id: u64, text: &str) -> Vec<ClientEvent> {
    let kind = PublishKind::Message(MessagePublish::single(sequence_id, Default::default()));
    let publish = PublishRequest { producer_id: 7, body: body(text), kind };
    request(fixture, conn, ClientRequest::Publish(publish))
}

fn subscribe(topic: &str) -> ClientRequest {
    ClientRequest::Subscribe(Box::new(SubscribeRequest {
        request_id: 2,
        consumer_id: 9,
        topic: topic.to_owned(),
        subscription: "s".to_owned(),
        sub_type: SubType::Shared,
        durability: Durability::Durable,
        consumer_name: String::new(),
        priority_level: 0,
        key_shared: None,
        epoch: None,
        metadata: BTreeMap::new(),
        start: api::admin_command::StartAt::Earliest,
        properties: BTreeMap::new(),
        schema: None,
        read_compacted: false,
        replicated: false,
        create_topic: true,
    }))
}

fn entries(events: Vec<ClientEvent>) -> Vec<OwnedDelivery> {
    let entry = |event| match event {
        ClientEvent::Entry(entry) => *entry,
        other => panic!("an entry, not {other:?}"),
    };
    events.into_iter().map(entry).collect()
}

#[test]
fn a_message_is_stored_delivered_and_acknowledged_without_a_pulsar_frame() {
    let mut fixture = opened(1);
    assert!(matches!(&produce(&mut fixture, 1)[..], [ClientEvent::ProducerReady(ready)] if ready.request_id == 1));
    let stored = publish(&mut fixture, 1, 0, "hello");
    let [ClientEvent::SendReceipt { producer_id: 7, sequence_id: 0, position: Some(position), .. }] = stored[..] else {
        panic!("{stored:?}");
    };
    open(&mut fixture, 2);
    assert_eq!(request(&mut fixture, 2, subscribe(TOPIC)), [ClientEvent::Success { request_id: 2 }]);
    let sent = entries(request(&mut fixture, 2, ClientRequest::Flow { consumer_id: 9, messages: 10 }));
    assert_eq!((sent.len(), sent[0].position, &sent[0].body), (1, position, &body("hello")));
    let acked = AckedIds::Individual(vec![AckedId { position, ack_set: Vec::new() }]);
    let events = request(
        &mut fixture,
        2,
        ClientRequest::Ack(AckRequest { consumer_id: 9, request_id: Some(5), acked, txn: None }),
    );
    assert_eq!(events, [ClientEvent::Acked { consumer_id: 9, request_id: 5, outcome: Ok(()) }]);
}

#[test]
fn a_client_must_authenticate_first_and_only_once() {
    let mut fixture = TestBroker::new(options(), |_| ());
    for conn in [1, 2] {
        let info = ConnInfo { peer: "10.0.0.1:1".to_owned(), tls_common_name: None, tls: false, listener: None };
        fixture.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: ConnId(conn), info }));
    }
    let first = request(&mut fixture, 1, subscribe(TOPIC));
    assert!(matches!(first[..], [ClientEvent::ConnectionError { code: ErrorCode::NotAllowed, .. }]), "{first:?}");
    request(&mut fixture, 2, ClientRequest::Authenticate(Box::default()));
    let second = request(&mut fixture, 2, ClientRequest::Authenticate(Box::default()));
    assert!(matches!(second[..], [ClientEvent::ConnectionError { code: ErrorCode::NotAllowed, .. }]), "{second:?}");
}

#[test]
fn events_fill_the_window_until_they_are_reported_written() {
    let mut fixture = opened(1);
    produce(&mut fixture, 1);
    let text = "x".repeat(1 << 20);
    for sequence in 0..6 {
        publish(&mut fixture, 1, sequence, &text);
    }
    open(&mut fixture, 2);
    request(&mut fixture, 2, subscribe(TOPIC));
    let first = request(&mut fixture, 2, ClientRequest::Flow { consumer_id: 9, messages: 10 });
    assert!((4..6).contains(&first.len()), "a window of 4 MiB holds {} messages of 1 MiB", first.len());
    let bytes = first.iter().map(ClientEvent::bytes).sum();
    fixture.handle(BrokerInput::Client(ClientInput::Written { conn: ConnId(2), bytes }));
    let rest = fixture.events.remove(&2).unwrap_or_default();
    assert_eq!(first.len() + rest.len(), 6);
}

#[test]
fn the_error_for_an_unknown_namespace_names_it() {
    let mut fixture = opened(1);
    let events = request(&mut fixture, 1, subscribe("persistent://acme/nowhere/t"));
    let [ClientEvent::ConsumerRejected { code: ErrorCode::TopicNotFound, text, .. }] = &events[..] else {
        panic!("{events:?}")
    };
    assert!(text.contains("acme/nowhere"), "{text}");
}

#[test]
fn an_idle_client_is_pinged_and_closed_without_a_pong() {
    let mut fixture = TestBroker::new(BrokerOptions { keep_alive: Duration::from_secs(10), ..options() }, |_| ());
    open(&mut fixture, 1);
    open(&mut fixture, 2);
    fixture.advance(Duration::from_secs(11));
    assert_eq!(
        (fixture.events.remove(&1), fixture.events.remove(&2)),
        (Some(vec![ClientEvent::Ping]), Some(vec![ClientEvent::Ping]))
    );
    assert_eq!(request(&mut fixture, 1, ClientRequest::Pong), []);
    fixture.advance(Duration::from_secs(11));
    assert_eq!((fixture.closed.contains_key(&1), fixture.closed.contains_key(&2)), (false, true));
}

#[test]
fn a_returning_client_acknowledges_without_a_consumer() {
    let mut fixture = opened(1);
    produce(&mut fixture, 1);
    for sequence in 0..2 {
        publish(&mut fixture, 1, sequence, "hello");
    }
    open(&mut fixture, 2);
    request(&mut fixture, 2, subscribe(TOPIC));
    let sent = entries(request(&mut fixture, 2, ClientRequest::Flow { consumer_id: 9, messages: 10 }));
    fixture.handle(BrokerInput::Client(ClientInput::Closed { conn: ConnId(2) }));
    open(&mut fixture, 3);
    let mut ack = |conn, subscription: &str| {
        let ids = vec![AckedId { position: sent[0].position, ack_set: Vec::new() }];
        let topic = TOPIC.to_owned();
        let subscription = subscription.to_owned();
        request(
            &mut fixture,
            conn,
            ClientRequest::AckSubscription(Box::new(AckSubscriptionRequest {
                request_id: 4,
                topic,
                subscription,
                ids,
            })),
        )
    };
    assert!(matches!(
        ack(3, "other")[..],
        [ClientEvent::Rejected { request_id: 4, code: ErrorCode::SubscriptionNotFound, .. }]
    ));
    assert_eq!(ack(3, "s"), [ClientEvent::Success { request_id: 4 }]);
    open(&mut fixture, 4);
    request(&mut fixture, 4, subscribe(TOPIC));
    let rest = entries(request(&mut fixture, 4, ClientRequest::Flow { consumer_id: 9, messages: 10 }));
    assert_eq!(rest.iter().map(|entry| entry.position).collect::<Vec<_>>(), [sent[1].position]);
}

#[test]
fn only_existing_never_creates_a_topic() {
    let mut fixture = opened(1);
    let metadata = BTreeMap::from([(ONLY_EXISTING.to_owned(), "true".to_owned())]);
    let wanted = Box::new(CreateProducer { topic: TOPIC.to_owned(), metadata, ..CreateProducer::default() });
    let events = request(&mut fixture, 1, ClientRequest::CreateProducer(wanted.clone()));
    assert!(matches!(events[..], [ClientEvent::Rejected { code: ErrorCode::TopicNotFound, .. }]), "{events:?}");
    produce(&mut fixture, 1);
    let events = request(&mut fixture, 1, ClientRequest::CreateProducer(wanted));
    assert!(matches!(events[..], [ClientEvent::ProducerReady(_)]), "{events:?}");
}

#[test]
fn only_existing_never_creates_a_subscription() {
    let mut fixture = opened(1);
    produce(&mut fixture, 1);
    let ClientRequest::Subscribe(mut wanted) = subscribe(TOPIC) else { panic!("a consumer") };
    wanted.metadata.insert(ONLY_EXISTING.to_owned(), "true".to_owned());
    open(&mut fixture, 2);
    let events = request(&mut fixture, 2, ClientRequest::Subscribe(wanted.clone()));
    assert!(
        matches!(events[..], [ClientEvent::ConsumerRejected { code: ErrorCode::SubscriptionNotFound, .. }]),
        "{events:?}"
    );
    open(&mut fixture, 3);
    assert_eq!(request(&mut fixture, 3, subscribe(TOPIC)), [ClientEvent::Success { request_id: 2 }]);
    assert_eq!(request(&mut fixture, 2, ClientRequest::Subscribe(wanted)), [ClientEvent::Success { request_id: 2 }]);
}

#[test]
fn topics_are_listed_by_a_pattern_that_the_broker_can_evaluate() {
    let mut fixture = opened(1);
    let parts = base::TopicName::parse("persistent://acme/orders/parts").unwrap();
    let record = tenancy::PartitionedRecord { partitions: 2, ..Default::default() };
    fixture.put(tenancy::keys::partitioned_key(&parts), &record);
    let mut list = |namespace: &str, pattern: &str| {
        let namespace = base::NamespaceName::parse(namespace).unwrap();
        let domain = base::Domain::Persistent;
        let topics = ListTopicsRequest { pattern: format!("{namespace}/{pattern}"), namespace, domain };
        match request(&mut fixture, 1, ClientRequest::ListTopics(Box::new(topics))).remove(0) {
            ClientEvent::Topics(outcome) => outcome.map_err(|(code, _)| code),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(list("acme/orders", "pa.*s"), Ok([0, 1].map(|index| parts.with_partition(index).to_string()).to_vec()));
    assert_eq!(list("acme/orders", "x.*"), Ok(Vec::new()));
    assert_eq!(list("acme/orders", "("), Err(ErrorCode::InvalidName));
    assert_eq!(list("acme/orders", "(?!x).*"), Err(ErrorCode::NotAllowed));
    assert_eq!(list("acme/missing", ".*"), Err(ErrorCode::TopicNotFound));
}

#[test]
fn an_api_client_gets_layouts_and_pongs_as_events() {
    let mut fixture = opened(1);
    produce(&mut fixture, 1);
    let watch = ClientRequest::WatchLayout { session_id: 3, topic: TOPIC.to_owned(), create: false };
    let layout = api::event::TopicLayout { topic: base::TopicName::parse(TOPIC).unwrap(), partitions: 0 };
    assert_eq!(request(&mut fixture, 1, watch), [ClientEvent::Layout { session_id: 3, outcome: Ok(Box::new(layout)) }]);
    assert_eq!(request(&mut fixture, 1, ClientRequest::Ping), [ClientEvent::Pong]);
}

/// Subscribes on a new remote session of a service's host.
fn subscribe_as_host(fixture: &mut TestBroker, conn: u64, epoch: u64) -> Vec<ClientEvent> {
    let namespace = base::TopicName::parse(TOPIC).unwrap().namespace().clone();
    let client = Box::new(AuthenticatedClient {
        info: ConnInfo { peer: "amqp-service:0".to_owned(), tls_common_name: None, tls: false, listener: None },
        principal: auth::InternalIdentity::Service(namespace).into_principal(),
        original: None,
        is_original_verified: false,
    });
    fixture.handle(BrokerInput::Client(ClientInput::RelayedClientOpened { conn: ConnId(conn), client }));
    fixture.events.remove(&conn);
    subscribe_with_epoch(fixture, conn, epoch)
}

fn subscribe_with_epoch(fixture: &mut TestBroker, conn: u64, epoch: u64) -> Vec<ClientEvent> {
    let ClientRequest::Subscribe(mut wanted) = subscribe(TOPIC) else { panic!("a consumer") };
    wanted.epoch = Some(epoch);
    request(fixture, conn, ClientRequest::Subscribe(wanted))
}

#[test]
fn a_host_fences_earlier_hosts_and_its_own_lost_session_but_no_other_consumer() {
    let success = [ClientEvent::Success { request_id: 2 }];
    let flow = || ClientRequest::Flow { consumer_id: 9, messages: 10 };
    let mut fixture = opened(1);
    produce(&mut fixture, 1);
    publish(&mut fixture, 1, 0, "first");
    publish(&mut fixture, 1, 1, "second");
    assert_eq!(subscribe_as_host(&mut fixture, 2, 5), success);
    assert_eq!(subscribe_with_epoch(&mut fixture, 1, 100), success);
    assert_eq!(entries(request(&mut fixture, 2, flow())).len(), 2);

    for (old, new) in [(2, 3), (3, 4)] {
        assert_eq!(subscribe_as_host(&mut fixture, new, 6), success);
        assert_eq!(fixture.events.remove(&old).unwrap(), [ClientEvent::ConsumerClosed { consumer_id: 9 }]);
        let bodies: Vec<_> = entries(request(&mut fixture, new, flow())).into_iter().map(|entry| entry.body).collect();
        assert_eq!(bodies, [body("first"), body("second")]);
    }

    let events = subscribe_with_epoch(&mut fixture, 2, 5);
    assert!(matches!(events[..], [ClientEvent::ConsumerRejected { code: ErrorCode::ConsumerBusy, .. }]), "{events:?}");
    assert_eq!((fixture.events.get(&1), fixture.events.get(&4)), (None, None));
}

#[test]
fn topics_with_backlogs_fill_the_window_in_turn() {
    let mut fixture = opened(1);
    let text = "x".repeat(1 << 20);
    let mut delivered = Vec::new();
    for id in 2..5 {
        let topic = format!("{TOPIC}-{id}");
        let ClientRequest::Subscribe(mut consumer) = subscribe(&topic) else { unreachable!() };
        consumer.consumer_id = id;
        delivered.extend(request(&mut fixture, 1, ClientRequest::Subscribe(consumer)));
        open(&mut fixture, id);
        let producer = CreateProducer { request_id: 1, producer_id: 7, topic, ..CreateProducer::default() };
        request(&mut fixture, id, ClientRequest::CreateProducer(Box::new(producer)));
        (0..12).for_each(|sequence| drop(publish(&mut fixture, id, sequence, &text)));
    }
    for consumer_id in 2..5 {
        delivered.extend(request(&mut fixture, 1, ClientRequest::Flow { consumer_id, messages: 100 }));
    }
    let mut served = [(); 3].map(|()| {
        let bytes = delivered.iter().map(ClientEvent::bytes).sum();
        fixture.handle(BrokerInput::Client(ClientInput::Written { conn: ConnId(1), bytes }));
        delivered = fixture.events.remove(&1).unwrap();
        entries(delivered.clone())[0].consumer_id
    });
    served.sort_unstable();
    assert_eq!(served, [2, 3, 4]);
}

#[test]
fn local_topics_are_listed_once_each_and_beyond_the_size_of_a_frame() {
    let mut fixture = TestBroker::new(BrokerOptions { message_bytes_max: 1_000, ..options() }, |_| ());
    let mut expected: Vec<_> = (0..100).map(|number| format!("a-rather-long-name-{number:03}")).collect();
    for name in &expected {
        let topic = base::TopicName::parse(&format!("persistent://acme/orders/{name}")).unwrap();
        let record = tenancy::PartitionedRecord { partitions: 2_000, ..Default::default() };
        fixture.put(tenancy::keys::partitioned_key(&topic), &record);
    }
    open(&mut fixture, 1);
    produce(&mut fixture, 1);
    expected.push(base::TopicName::parse(TOPIC).unwrap().local().to_owned());
    let list = api::request::ListNamespaceRequest {
        request_id: 5,
        namespace: "acme/orders".to_owned(),
        domains: &[base::Domain::Persistent],
        pattern: None,
        style: api::request::ListingStyle::LocalTopics,
        known_hash: None,
    };
    let events = request(&mut fixture, 1, ClientRequest::ListNamespace(Box::new(list)));
    let [ClientEvent::LocalTopics { names, .. }] = &events[..] else { panic!("{events:?}") };
    assert_eq!(Vec::from_iter(names.iter().map(ToString::to_string)), expected);
}
