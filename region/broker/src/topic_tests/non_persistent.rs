//! Tests of non-persistent topics, with whole brokers and clients.

use crate::fixture::clients::named;
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, FailureKind, Force, TopicOp};
use api::io::{BrokerInput, ClientInput, ConnId};
use api::stats::TopicStats;
use api::stats::drops::DropStats;
use base::TopicName;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{InactiveTopics, Policies};
use wire::pulsar::command_get_topics_of_namespace::Mode;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandAck, CommandCloseConsumer, CommandCloseProducer, CommandGetLastMessageId, CommandGetTopicsOfNamespace,
    CommandProducer, CommandRedeliverUnacknowledgedMessages, CommandSeek, CommandSubscribe, CommandUnsubscribe,
    IntRange, KeySharedMeta, KeySharedMode, KeyValue, MessageIdData, MessageMetadata, ProducerAccessMode,
};

const TOPIC: &str = "non-persistent://acme/orders/t";

fn producer(request_id: u64, name: &str) -> CommandProducer {
    CommandProducer { topic: TOPIC.to_owned(), ..named(request_id, name) }
}

fn consumer(request_id: u64, subscription: &str, kind: SubType) -> CommandSubscribe {
    let topic = TOPIC.to_owned();
    let subscription = subscription.to_owned();
    let sub_type = kind as i32;
    CommandSubscribe { topic, subscription, request_id, sub_type, ..CommandSubscribe::default() }
}

/// A broker with stalled storage, which these tests must not need. Connection 1 has a producer; the others are only connected.
fn fixture(connections: u64, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    broker.hold_storage = true;
    (1..=connections).for_each(|conn| broker.connect(conn));
    broker.produce(1, producer(1, "p"));
    assert_eq!(broker.lines(1), ["producer 1 p"]);
    broker
}

/// Subscribes each connection with 100 permits.
fn consume(broker: &mut TestBroker, subscription: &str, kind: SubType, conns: &[u64]) {
    for conn in conns {
        broker.subscribe(*conn, consumer(2, subscription, kind));
        broker.flow(*conn, 100);
        assert_eq!(
            broker.take_commands(*conn).first().map(std::mem::discriminant),
            Some(std::mem::discriminant(&success()))
        );
    }
    conns.iter().for_each(|conn| drop(broker.take_commands(*conn)));
}

fn success() -> wire::pulsar::base_command::Command {
    wire::pulsar::base_command::Command::Success(Default::default())
}

fn admin(broker: &mut TestBroker, op: TopicOp) -> AdminReply {
    let replies = broker.command(AdminCommand::Topic { topic: TopicName::parse(TOPIC).unwrap(), op });
    let [reply] = <[AdminReply; 1]>::try_from(replies).unwrap();
    reply
}

fn stats(broker: &mut TestBroker) -> TopicStats {
    match admin(broker, TopicOp::Stats) {
        AdminReply::Stats(stats) => *stats,
        other => panic!("{other:?}"),
    }
}

fn reasons(dropped: Option<&DropStats>) -> Vec<(&str, u64)> {
    dropped.unwrap().msg_drop_reasons.iter().map(|(reason, count)| (reason.as_str(), *count)).collect()
}

fn listed(broker: &mut TestBroker, mode: Mode) -> Vec<String> {
    let namespace = "acme/orders".to_owned();
    broker.send_command(
        1,
        CommandGetTopicsOfNamespace { request_id: 9, namespace, mode: Some(mode as i32), ..Default::default() },
    );
    match &broker.take_commands(1)[..] {
        [wire::pulsar::base_command::Command::GetTopicsOfNamespaceResponse(list)] => list.topics.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_message_goes_to_each_subscription_at_once_and_without_storage() {
    let mut broker = fixture(3, |_| ());
    consume(&mut broker, "s", SubType::Exclusive, &[2]);
    consume(&mut broker, "other", SubType::Shared, &[3]);
    for (sequence, text) in [(0, "a"), (1, "b")] {
        broker.publish(1, sequence, text);
    }
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0", "receipt 1:1 at 0"]);
    assert_eq!(broker.lines(2), ["message 1 at 0 a", "message 1 at 0 b"]);
    assert_eq!(broker.lines(3), ["message 1 at 0 a", "message 1 at 0 b"]);
    broker.subscribe(3, CommandSubscribe { consumer_id: 5, ..consumer(4, "late", SubType::Exclusive) });
    broker.send_command(3, wire::pulsar::CommandFlow { consumer_id: 5, message_permits: 10 });
    assert_eq!(broker.lines(3), ["success 4"], "what was sent before is gone");
}

#[test]
fn every_message_that_a_subscription_misses_is_counted_with_the_reason() {
    let mut broker = fixture(4, |_| ());
    broker.publish(1, 0, "nobody subscribes");
    broker.subscribe(2, consumer(2, "idle", SubType::Exclusive));
    broker.publish(1, 1, "no permits");
    consume(&mut broker, "full", SubType::Shared, &[3]);
    broker.stuck.insert(3);
    let large = vec![b'x'; 3 << 20];
    for sequence in 2..5 {
        broker.send(1, sequence, MessageMetadata::default(), &large);
    }
    assert_eq!(broker.lines(1).len(), 4, "the next one waits for room …");
    broker.advance(Duration::from_secs(1));
    assert_eq!(broker.lines(1), ["receipt 1:4 at 0"], "… but not for long");
    let ranges = vec![IntRange { start: 0, end: 1 }];
    let sticky = KeySharedMeta {
        key_shared_mode: KeySharedMode::Sticky as i32,
        hash_ranges: ranges,
        ..KeySharedMeta::default()
    };
    broker.subscribe(4, CommandSubscribe { key_shared_meta: Some(sticky), ..consumer(2, "keys", SubType::KeyShared) });
    broker.flow(4, 100);
    broker.publish(1, 5, "a key of nobody");
    broker.advance(Duration::from_secs(1));
    let stats = stats(&mut broker);
    let of = |name: &str| reasons(stats.subscriptions[name].dropped.as_ref());
    assert_eq!(of("idle"), [("noPermits", 5)]);
    assert_eq!(of("full"), [("connectionFull", 2)], "two fill the window");
    assert_eq!(of("keys"), [("noConsumer", 1)]);
    let all = [("connectionFull", 2), ("noConsumer", 1), ("noPermits", 5), ("noSubscription", 1)];
    assert_eq!(reasons(stats.dropped.as_ref()), all);
    assert_eq!(reasons(stats.publishers[0].dropped.as_ref()), all);
    assert!(stats.dropped.as_ref().unwrap().msg_drop_rate > 0.0);
    let json = serde_json::to_value(&stats).unwrap();
    assert!(json["msgDropRate"].is_number() && json["subscriptions"]["idle"]["msgDropRate"].is_number());
    assert_eq!(serde_json::from_value::<TopicStats>(json).unwrap().dropped, stats.dropped);
    let stored = serde_json::to_value(TopicStats::default()).unwrap();
    assert_eq!(
        (stored.get("msgDropRate"), serde_json::from_value::<TopicStats>(stored.clone()).unwrap().dropped),
        (None, None)
    );
}

#[test]
fn a_burst_waits_for_a_consumer_that_goes_on_reading() {
    let mut broker = fixture(2, |_| ());
    consume(&mut broker, "s", SubType::Exclusive, &[2]);
    broker.stuck.insert(2);
    let large = vec![b'x'; 3 << 20];
    (0..3).for_each(|sequence| broker.send(1, sequence, MessageMetadata::default(), &large));
    assert_eq!((broker.take_commands(2).len(), broker.paused.contains(&1)), (2, true));
    broker.handle(BrokerInput::Client(ClientInput::Written { conn: ConnId(2), bytes: 3 << 20 }));
    broker.advance(Duration::from_millis(2));
    assert_eq!((broker.take_commands(2).len(), broker.paused.contains(&1)), (1, false));
    assert!(reasons(stats(&mut broker).dropped.as_ref()).is_empty());
}

#[test]
fn filtered_messages_are_not_delivered_and_not_counted_as_dropped() {
    let mut broker = fixture(2, |_| ());
    let pair = |key: &str, value: &str| KeyValue { key: key.to_owned(), value: value.to_owned() };
    let subscription_properties = vec![pair("jms.selector", "colour = 'red'")];
    broker.subscribe(2, CommandSubscribe { subscription_properties, ..consumer(2, "s", SubType::Shared) });
    broker.flow(2, 10);
    for (sequence, colour) in [(0, "red"), (1, "blue"), (2, "red")] {
        let metadata = MessageMetadata { properties: vec![pair("colour", colour)], ..MessageMetadata::default() };
        broker.send(1, sequence, metadata, colour.as_bytes());
    }
    assert_eq!(broker.lines(2), ["success 2", "message 1 at 0 red", "message 1 at 0 red"]);
    assert!(reasons(stats(&mut broker).dropped.as_ref()).is_empty());
}

#[test]
fn shared_dispatch_is_round_robin_and_skips_consumers_without_permits() {
    let mut broker = fixture(4, |_| ());
    consume(&mut broker, "s", SubType::Shared, &[2, 3]);
    broker.subscribe(4, consumer(2, "s", SubType::Shared));
    broker.take_commands(4);
    (0..4).for_each(|sequence| broker.publish(1, sequence, &sequence.to_string()));
    assert_eq!(broker.lines(2), ["message 1 at 0 0", "message 1 at 0 2"]);
    assert_eq!(broker.lines(3), ["message 1 at 0 1", "message 1 at 0 3"]);
    assert!(broker.lines(4).is_empty(), "it has no permits");
}

#[test]
fn of_failover_consumers_the_first_by_priority_gets_all_until_it_leaves() {
    let mut broker = fixture(3, |_| ());
    let failover = |priority_level| CommandSubscribe {
        priority_level: Some(priority_level),
        ..consumer(2, "s", SubType::Failover)
    };
    broker.subscribe(2, failover(1));
    broker.flow(2, 10);
    assert_eq!(broker.lines(2), ["success 2", "active 1"]);
    broker.subscribe(3, failover(0));
    broker.flow(3, 10);
    assert_eq!(
        (broker.lines(2), broker.lines(3)),
        (vec!["inactive 1".to_owned()], vec!["success 2".to_owned(), "active 1".to_owned()])
    );
    broker.publish(1, 0, "a");
    broker.close(3);
    broker.publish(1, 1, "b");
    assert_eq!(broker.lines(2), ["active 1", "message 1 at 0 b"]);
}

#[test]
fn a_key_goes_to_one_consumer_in_order() {
    let mut broker = fixture(3, |_| ());
    consume(&mut broker, "s", SubType::KeyShared, &[2, 3]);
    for sequence in 0..40 {
        let metadata = MessageMetadata { partition_key: Some(format!("k{}", sequence % 8)), ..Default::default() };
        broker.send(1, sequence, metadata, format!("k{} {sequence}", sequence % 8).as_bytes());
    }
    let mut seen: BTreeMap<String, (u64, Vec<u64>)> = BTreeMap::new();
    for conn in [2, 3] {
        let heard = broker.lines(conn);
        assert!(!heard.is_empty(), "both have keys");
        for line in heard {
            let words: Vec<&str> = line.split(' ').collect();
            let (owner, sequences) = seen.entry(words[4].to_owned()).or_insert((conn, Vec::new()));
            assert_eq!(*owner, conn);
            sequences.push(words[5].parse().unwrap());
        }
    }
    assert!(seen.len() == 8 && seen.values().all(|(_, all)| all.len() == 5 && all.is_sorted()), "{seen:?}");
}

#[test]
fn an_exclusive_subscription_has_one_consumer_until_that_disconnects() {
    let mut broker = fixture(3, |_| ());
    consume(&mut broker, "s", SubType::Exclusive, &[2]);
    broker.subscribe(3, consumer(2, "s", SubType::Exclusive));
    assert_eq!(broker.error_line(3, &["already connected"]), "error 2 ConsumerBusy");
    broker.subscribe(3, consumer(2, "s", SubType::Shared));
    assert_eq!(broker.error_line(3, &["different type"]), "error 2 ConsumerBusy");
    broker.dead.insert(2);
    broker.subscribe(3, consumer(3, "s", SubType::Shared));
    broker.advance(Duration::from_secs(6));
    assert_eq!(broker.lines(3), ["success 3"], "a dead connection loses its subscription");
}

#[test]
fn ack_redeliver_and_seek_behave_as_in_pulsar() {
    let mut broker = fixture(2, |_| ());
    consume(&mut broker, "s", SubType::Shared, &[2]);
    broker.publish(1, 0, "a");
    broker.take_commands(2);
    let message_id = vec![MessageIdData::default()];
    broker.send_command(2, CommandAck { consumer_id: 1, message_id, request_id: Some(5), ..CommandAck::default() });
    broker.send_command(2, CommandRedeliverUnacknowledgedMessages { consumer_id: 1, ..Default::default() });
    broker.send_command(
        2,
        CommandSeek { consumer_id: 1, request_id: 6, message_publish_time: Some(1), ..CommandSeek::default() },
    );
    assert_eq!(broker.lines(2), ["acked 1 5", "success 6"], "nothing comes again");
    broker.send_command(2, CommandGetLastMessageId { consumer_id: 1, request_id: 7 });
    assert_eq!(broker.error_line(2, &[TOPIC, "keeps no messages"]), "error 7 NotAllowedError");
    broker.send_command(2, CommandUnsubscribe { consumer_id: 1, request_id: 8, ..CommandUnsubscribe::default() });
    assert_eq!(broker.lines(2), ["success 8"]);
    consume(&mut broker, "s", SubType::Exclusive, &[2]);
    broker.send_command(2, CommandCloseConsumer { consumer_id: 1, request_id: 9, ..CommandCloseConsumer::default() });
    assert_eq!(broker.lines(2), ["success 9"]);
    assert!(stats(&mut broker).subscriptions.is_empty(), "a subscription ends with its last consumer");
}

#[test]
fn every_exclusive_producer_access_mode_works() {
    let mut broker = fixture(3, |_| ());
    let access = |request_id, name: &str, mode: ProducerAccessMode| CommandProducer {
        producer_access_mode: Some(mode as i32),
        ..producer(request_id, name)
    };
    broker.produce(2, producer(2, "p"));
    assert_eq!(broker.error_line(2, &["'p'", "already connected"]), "error 2 ProducerBusy");
    broker.produce(2, access(3, "q", ProducerAccessMode::Exclusive));
    assert_eq!(broker.lines(2), ["error 3 ProducerFenced"]);
    broker.produce(2, access(4, "q", ProducerAccessMode::WaitForExclusive));
    assert_eq!(broker.lines(2), ["producer 4 q waits"]);
    broker.send_command(1, CommandCloseProducer { producer_id: 1, request_id: 5, ..CommandCloseProducer::default() });
    assert_eq!(
        (broker.lines(1), broker.lines(2)),
        (vec!["success 5".to_owned()], vec!["producer 4 q epoch 0".to_owned()])
    );
    broker.produce(3, access(6, "r", ProducerAccessMode::ExclusiveWithFencing));
    assert_eq!(
        (broker.lines(2), broker.lines(3)),
        (vec!["close producer 1".to_owned()], vec!["producer 6 r epoch 1".to_owned()])
    );
}

#[test]
fn a_topic_is_listed_while_in_use_and_a_minute_longer() {
    let mut broker = fixture(1, |_| ());
    assert_eq!(listed(&mut broker, Mode::NonPersistent), [TOPIC]);
    assert_eq!(listed(&mut broker, Mode::All), [TOPIC]);
    assert!(listed(&mut broker, Mode::Persistent).is_empty());
    broker.advance(Duration::from_secs(600));
    assert_eq!(listed(&mut broker, Mode::All), [TOPIC], "it has a producer");
    broker.send_command(1, CommandCloseProducer { producer_id: 1, request_id: 5, ..CommandCloseProducer::default() });
    broker.take_commands(1);
    broker.advance(Duration::from_secs(59));
    assert_eq!(listed(&mut broker, Mode::All), [TOPIC]);
    broker.advance(Duration::from_secs(2));
    assert!(listed(&mut broker, Mode::All).is_empty());
    assert_eq!(broker.broker.stats(broker.now).topics, 0);
}

#[test]
fn an_unused_topic_is_deleted_after_a_restart() {
    let mut broker = fixture(1, |_| ());
    broker.restart();
    broker.connect(1);
    assert_eq!(listed(&mut broker, Mode::All), [TOPIC]);
    broker.advance(Duration::from_secs(61));
    assert!(listed(&mut broker, Mode::All).is_empty());
}

#[test]
fn the_policies_decide_when_an_inactive_topic_is_deleted() {
    let policy = |delete_while_inactive, max_inactive_duration_seconds| {
        Some(InactiveTopics { delete_while_inactive, max_inactive_duration_seconds, ..InactiveTopics::default() })
    };
    for (policy, after_s, is_there) in [(policy(false, 5), 3600, true), (policy(true, 5), 6, false)] {
        let mut broker = fixture(1, |policies| policies.inactive_topics = policy);
        broker.close(1);
        broker.connect(1);
        broker.advance(Duration::from_secs(after_s));
        assert_eq!(listed(&mut broker, Mode::All).len(), usize::from(is_there));
    }
}

#[test]
fn delete_and_unload_work_and_unsupported_operations_fail() {
    let mut broker = fixture(2, |_| ());
    consume(&mut broker, "s", SubType::Shared, &[2]);
    let AdminReply::Failed(failure) = admin(&mut broker, TopicOp::Delete { force: Force::No }) else { panic!() };
    assert_eq!(failure.kind, FailureKind::Precondition);
    let AdminReply::Failed(failure) = admin(&mut broker, TopicOp::Terminate) else { panic!() };
    assert!(failure.kind == FailureKind::NotAllowed && failure.reason.contains(TOPIC), "{failure:?}");
    assert!(matches!(admin(&mut broker, TopicOp::Unload), AdminReply::Done));
    assert_eq!(
        (broker.lines(1), broker.lines(2)),
        (vec!["close producer 1".to_owned()], vec!["close consumer 1".to_owned()])
    );
    broker.produce(1, producer(3, "p"));
    assert_eq!(broker.lines(1), ["producer 3 p"]);
    assert!(matches!(admin(&mut broker, TopicOp::Delete { force: Force::Yes }), AdminReply::Done));
    assert_eq!(broker.lines(1), ["close producer 1"]);
    assert!(listed(&mut broker, Mode::All).is_empty());
}
