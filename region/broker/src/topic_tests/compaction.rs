//! Tests of compaction: what consumers read, and the status that the admin API reports.

mod runs;

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use api::log_command::RunState;
use base::SubscriptionName;
use std::time::Duration;
use wire::payload::BatchBuilder;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandGetLastMessageId, CommandSubscribe, KeyValue, MessageMetadata, SingleMessageMetadata};

fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker
}

/// Sends `key=value`; a tombstone without a value.
fn put(broker: &mut TestBroker, sequence: u64, pair: &str) {
    let (key, value) = pair.split_once('=').unwrap();
    let partition_key = Some(key.to_owned()).filter(|key| !key.is_empty());
    let null_value = value.is_empty().then_some(true);
    broker.send(1, sequence, MessageMetadata { partition_key, null_value, ..Default::default() }, value.as_bytes());
}

fn compact(broker: &mut TestBroker) {
    let replies = broker.topic_op(TopicOp::Compact);
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    broker.advance(Duration::from_secs(1));
    assert_eq!(status(broker), RunState::Done);
}

fn status(broker: &mut TestBroker) -> RunState {
    let replies = broker.topic_op(TopicOp::Compaction);
    let [AdminReply::Compaction(status)] = &replies[..] else { panic!("{replies:?}") };
    status.clone()
}

fn read_compacted(conn: u64) -> CommandSubscribe {
    CommandSubscribe {
        subscription: format!("newest-{conn}"),
        read_compacted: Some(true),
        ..earliest(conn, SubType::Exclusive)
    }
}

/// Entry id and text of each message that a new consumer on `conn` gets.
fn read(broker: &mut TestBroker, conn: u64, command: CommandSubscribe) -> Vec<String> {
    broker.connect(conn);
    broker.subscribe(conn, command);
    broker.flow(conn, 100);
    let lines = broker.lines(conn).into_iter();
    lines.filter_map(|line| line.strip_prefix("message 1 at ").map(str::to_owned)).collect()
}

#[test]
fn read_compacted_gets_the_latest_value_of_each_key_and_later_messages() {
    let mut broker = fixture();
    for (sequence, pair) in (0..).zip(["a=1", "b=1", "a=2", "c=1", "c=", "=x"]) {
        put(&mut broker, sequence, pair);
    }
    assert_eq!(read(&mut broker, 2, read_compacted(2)).len(), 6, "nothing is hidden before the first compaction");
    compact(&mut broker);
    put(&mut broker, 6, "b=2");
    assert_eq!(read(&mut broker, 3, read_compacted(3)), ["1 1", "2 2", "6 2"]);
    assert_eq!(read(&mut broker, 4, earliest(4, SubType::Exclusive)).len(), 7, "others get everything");
    compact(&mut broker);
    assert_eq!(read(&mut broker, 5, read_compacted(5)), ["2 2", "6 2"]);
    broker.restart();
    assert_eq!(read(&mut broker, 6, read_compacted(6)), ["2 2", "6 2"]);
    assert_eq!(status(&mut broker), RunState::Done);
}

#[test]
fn the_command_line_gets_retained_messages_and_compacted_values_in_place_of_deleted_ones() {
    let mut broker = fixture();
    put(&mut broker, 0, "a=1");
    put(&mut broker, 1, "a=2");
    compact(&mut broker);
    let command = |conn| {
        let metadata = vec![KeyValue { key: api::request::WITH_COMPACTED.to_owned(), value: String::new() }];
        CommandSubscribe { metadata, durable: Some(false), read_compacted: None, ..read_compacted(conn) }
    };
    assert_eq!(read(&mut broker, 2, command(2)), ["0 1", "1 2"]);
    broker.restart();
    broker.topic_op(TopicOp::Stats);
    broker.advance(Duration::from_secs(3_600));
    assert_eq!(read(&mut broker, 3, command(3)), ["1 2"]);
}

#[test]
fn a_batch_is_hidden_message_by_message() {
    let mut broker = fixture();
    let mut batch = BatchBuilder::default();
    for key in ["a", "b", "a"] {
        let metadata = SingleMessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() };
        batch.push(metadata, b"v");
    }
    let metadata = MessageMetadata { num_messages_in_batch: Some(3), ..Default::default() };
    broker.send(1, 0, metadata, &batch.finish());
    put(&mut broker, 3, "b=2");
    compact(&mut broker);
    let lines = read(&mut broker, 2, read_compacted(2));
    assert!(lines[0].starts_with("0 ") && lines[0].ends_with("left [4]"), "{lines:?}");
    assert_eq!(lines[1..], ["1 2"]);
}

#[test]
fn the_last_message_id_is_one_that_the_consumer_can_get() {
    let mut broker = fixture();
    for (sequence, pair) in (0..).zip(["a=1", "b=1", "b="]) {
        put(&mut broker, sequence, pair);
    }
    compact(&mut broker);
    read(&mut broker, 2, read_compacted(2));
    read(&mut broker, 3, earliest(3, SubType::Exclusive));
    let request = CommandGetLastMessageId { consumer_id: 1, request_id: 9 };
    broker.send_command(2, request);
    broker.send_command(3, request);
    assert_eq!(broker.lines(2), ["last 9 0 batch -1 acked -1"]);
    assert_eq!(broker.lines(3), ["last 9 2 batch -1 acked -1"]);
    put(&mut broker, 3, "a=");
    compact(&mut broker);
    assert!(broker.lines(2)[0].starts_with("message 1 at 3"), "it is sent the tombstone");
    assert!(read(&mut broker, 4, read_compacted(4)).is_empty());
    broker.send_command(2, request);
    broker.send_command(4, request);
    assert_eq!(broker.lines(2), ["last 9 3 batch -1 acked -1"]);
    assert!(broker.lines(4)[0].starts_with("last 9 -1 batch -1"));
}

#[test]
fn compaction_ends_with_its_subscription() {
    let mut broker = fixture();
    put(&mut broker, 0, "a=1");
    put(&mut broker, 1, "a=2");
    let name = SubscriptionName::parse("__compaction").unwrap();
    let delete = || TopicOp::DeleteSubscription { name: name.clone(), force: Force::No };
    assert_eq!(status(&mut broker), RunState::NotRun);
    assert_eq!(broker.failure(delete(), &[TOPIC, "never compacted"]), FailureKind::NotFound);
    compact(&mut broker);
    let replies = broker.topic_op(delete());
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    assert_eq!(read(&mut broker, 2, read_compacted(2)).len(), 2);
}

#[test]
fn a_topic_is_compacted_when_it_has_grown_by_its_threshold() {
    let mut broker = TestBroker::new(options(), |policies| policies.compaction_threshold_bytes = Some(1_000));
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    for sequence in 0..40 {
        put(&mut broker, sequence, "a=some text that takes its place in the log");
    }
    broker.advance(Duration::from_secs(1));
    assert!(read(&mut broker, 2, read_compacted(2)).len() < 40);
}
