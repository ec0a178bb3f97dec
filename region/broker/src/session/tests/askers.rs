//! Clients of other protocols than Pulsar's: they bring asks and hear facts.

use crate::BrokerOptions;
use crate::ask::{
    AckAsk, AckForAsk, Acked, AckedId, Ask, ONLY_EXISTING, ProduceAsk, PublishAsk, SubscribeAsk, TopicsAsk,
};
use crate::bed::{Bed, TOPIC, options};
use crate::fact::{Delivered, Fact, Why};
use crate::io::{BrokerInput, ClientInput, ConnId, ConnInfo};
use crate::subscription::{Durability, SubType};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;

fn opened(conn: u64) -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    open(&mut bed, conn);
    bed
}

fn open(bed: &mut Bed, conn: u64) {
    let info = ConnInfo { peer: format!("10.0.0.{conn}:1"), tls_common_name: None, tls: false };
    bed.hear(BrokerInput::Client(ClientInput::AskerOpened { conn: ConnId(conn), info }));
    assert_eq!(ask(bed, conn, Ask::Login(Box::default())), [Fact::Welcome]);
}

fn ask(bed: &mut Bed, conn: u64, ask: Ask) -> Vec<Fact> {
    bed.hear(BrokerInput::Client(ClientInput::Ask { conn: ConnId(conn), ask }));
    bed.told.remove(&conn).unwrap_or_default()
}

fn produce(bed: &mut Bed, conn: u64) -> Vec<Fact> {
    let wanted = ProduceAsk { request_id: 1, producer_id: 7, topic: TOPIC.to_owned(), ..ProduceAsk::default() };
    ask(bed, conn, Ask::Produce(Box::new(wanted)))
}

fn body(text: &str) -> Bytes {
    build_body(&MessageMetadata { producer_name: "p".into(), ..MessageMetadata::default() }, text.as_bytes())
}

fn publish(bed: &mut Bed, conn: u64, sequence_id: u64, text: &str) -> Vec<Fact> {
    let publish = PublishAsk { producer_id: 7, sequence_id, highest_sequence_id: None, body: body(text) };
    ask(bed, conn, Ask::Publish(publish))
}

fn subscribe(topic: &str) -> Ask {
    Ask::Subscribe(Box::new(SubscribeAsk {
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
        start: crate::admin_command::StartAt::Earliest,
        properties: BTreeMap::new(),
        schema: None,
        read_compacted: false,
        replicated: false,
        create_topic: true,
    }))
}

fn entries(facts: Vec<Fact>) -> Vec<Delivered> {
    let entry = |fact| match fact {
        Fact::Entry(entry) => *entry,
        other => panic!("an entry, not {other:?}"),
    };
    facts.into_iter().map(entry).collect()
}

#[test]
fn a_message_is_stored_delivered_and_acknowledged_without_a_pulsar_frame() {
    let mut bed = opened(1);
    assert!(matches!(&produce(&mut bed, 1)[..], [Fact::ProducerReady(ready)] if ready.request_id == 1));
    let stored = publish(&mut bed, 1, 0, "hello");
    let [Fact::Stored { producer_id: 7, sequence_id: 0, position: Some(position), .. }] = stored[..] else {
        panic!("{stored:?}");
    };
    open(&mut bed, 2);
    assert_eq!(ask(&mut bed, 2, subscribe(TOPIC)), [Fact::Done { request_id: 2 }]);
    let sent = entries(ask(&mut bed, 2, Ask::Flow { consumer_id: 9, messages: 10 }));
    assert_eq!((sent.len(), sent[0].position, &sent[0].body), (1, position, &body("hello")));
    let acked = Acked::Each(vec![AckedId { position, left: Vec::new() }]);
    let told = ask(&mut bed, 2, Ask::Ack(AckAsk { consumer_id: 9, request_id: Some(5), acked }));
    assert_eq!(told, [Fact::Acked { consumer_id: 9, request_id: 5, outcome: Ok(()) }]);
}

#[test]
fn nobody_asks_for_anything_before_the_login_and_nobody_logs_in_twice() {
    let mut bed = Bed::new(options(), |_| ());
    for conn in [1, 2] {
        let info = ConnInfo { peer: "10.0.0.1:1".to_owned(), tls_common_name: None, tls: false };
        bed.hear(BrokerInput::Client(ClientInput::AskerOpened { conn: ConnId(conn), info }));
    }
    let first = ask(&mut bed, 1, subscribe(TOPIC));
    assert!(matches!(first[..], [Fact::Trouble { why: Why::NotAllowed, .. }]), "{first:?}");
    ask(&mut bed, 2, Ask::Login(Box::default()));
    let second = ask(&mut bed, 2, Ask::Login(Box::default()));
    assert!(matches!(second[..], [Fact::Trouble { why: Why::NotAllowed, .. }]), "{second:?}");
}

#[test]
fn what_was_told_fills_the_window_until_it_is_reported_read() {
    let mut bed = opened(1);
    produce(&mut bed, 1);
    let text = "x".repeat(1 << 20);
    for sequence in 0..6 {
        publish(&mut bed, 1, sequence, &text);
    }
    open(&mut bed, 2);
    ask(&mut bed, 2, subscribe(TOPIC));
    let first = ask(&mut bed, 2, Ask::Flow { consumer_id: 9, messages: 10 });
    assert!((4..6).contains(&first.len()), "a window of 4 MiB holds {} messages of 1 MiB", first.len());
    let bytes = first.iter().map(Fact::bytes).sum();
    bed.hear(BrokerInput::Client(ClientInput::Written { conn: ConnId(2), bytes }));
    let rest = bed.told.remove(&2).unwrap_or_default();
    assert_eq!(first.len() + rest.len(), 6);
}

#[test]
fn an_unknown_namespace_is_refused_in_words_that_name_it() {
    let mut bed = opened(1);
    let told = ask(&mut bed, 1, subscribe("persistent://acme/nowhere/t"));
    let [Fact::ConsumerRefused { why: Why::NoTopic, text, .. }] = &told[..] else { panic!("{told:?}") };
    assert!(text.contains("acme/nowhere"), "{text}");
}

#[test]
fn a_silent_client_is_asked_whether_it_lives_and_ended_when_it_does_not_say() {
    let mut bed = Bed::new(BrokerOptions { keep_alive: Duration::from_secs(10), ..options() }, |_| ());
    open(&mut bed, 1);
    open(&mut bed, 2);
    bed.pass(Duration::from_secs(11));
    assert_eq!((bed.told.remove(&1), bed.told.remove(&2)), (Some(vec![Fact::Ping]), Some(vec![Fact::Ping])));
    assert_eq!(ask(&mut bed, 1, Ask::Here), []);
    bed.pass(Duration::from_secs(11));
    assert_eq!((bed.ended.contains_key(&1), bed.ended.contains_key(&2)), (false, true));
}

#[test]
fn whoever_comes_back_acknowledges_without_a_consumer() {
    let mut bed = opened(1);
    produce(&mut bed, 1);
    for sequence in 0..2 {
        publish(&mut bed, 1, sequence, "hello");
    }
    open(&mut bed, 2);
    ask(&mut bed, 2, subscribe(TOPIC));
    let sent = entries(ask(&mut bed, 2, Ask::Flow { consumer_id: 9, messages: 10 }));
    bed.hear(BrokerInput::Client(ClientInput::Closed { conn: ConnId(2) }));
    open(&mut bed, 3);
    let mut ack = |conn, subscription: &str| {
        let ids = vec![AckedId { position: sent[0].position, left: Vec::new() }];
        let (topic, subscription) = (TOPIC.to_owned(), subscription.to_owned());
        ask(&mut bed, conn, Ask::AckFor(Box::new(AckForAsk { request_id: 4, topic, subscription, ids })))
    };
    assert!(matches!(ack(3, "other")[..], [Fact::Refused { request_id: 4, why: Why::NoSubscription, .. }]));
    assert_eq!(ack(3, "s"), [Fact::Done { request_id: 4 }]);
    open(&mut bed, 4);
    ask(&mut bed, 4, subscribe(TOPIC));
    let rest = entries(ask(&mut bed, 4, Ask::Flow { consumer_id: 9, messages: 10 }));
    assert_eq!(rest.iter().map(|entry| entry.position).collect::<Vec<_>>(), [sent[1].position]);
}

#[test]
fn whoever_wants_only_an_existing_subscription_makes_none() {
    let mut bed = opened(1);
    produce(&mut bed, 1);
    let Ask::Subscribe(mut wanted) = subscribe(TOPIC) else { panic!("a consumer") };
    wanted.metadata.insert(ONLY_EXISTING.to_owned(), "true".to_owned());
    open(&mut bed, 2);
    let told = ask(&mut bed, 2, Ask::Subscribe(wanted.clone()));
    assert!(matches!(told[..], [Fact::ConsumerRefused { why: Why::NoSubscription, .. }]), "{told:?}");
    open(&mut bed, 3);
    assert_eq!(ask(&mut bed, 3, subscribe(TOPIC)), [Fact::Done { request_id: 2 }]);
    assert_eq!(ask(&mut bed, 2, Ask::Subscribe(wanted)), [Fact::Done { request_id: 2 }]);
}

#[test]
fn topics_are_listed_by_a_pattern_that_the_broker_can_evaluate() {
    let mut bed = opened(1);
    let parts = base::TopicName::parse("persistent://acme/orders/parts").unwrap();
    let record = tenancy::PartitionedRecord { partitions: 2, properties: BTreeMap::new(), created_ms: None };
    bed.put(tenancy::keys::partitioned_key(&parts), &record);
    let mut list = |namespace: &str, pattern: &str| {
        let (namespace, domain) = (base::NamespaceName::parse(namespace).unwrap(), base::Domain::Persistent);
        let topics = TopicsAsk { pattern: format!("{namespace}/{pattern}"), namespace, domain };
        match ask(&mut bed, 1, Ask::Topics(Box::new(topics))).remove(0) {
            Fact::Topics(outcome) => outcome.map_err(|(why, _)| why),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(list("acme/orders", "pa.*s"), Ok([0, 1].map(|index| parts.with_partition(index).to_string()).to_vec()));
    assert_eq!(list("acme/orders", "x.*"), Ok(Vec::new()));
    assert_eq!(list("acme/orders", "("), Err(Why::BadName));
    assert_eq!(list("acme/orders", "(?!x).*"), Err(Why::NotAllowed));
    assert_eq!(list("acme/missing", ".*"), Err(Why::NoTopic));
}
