//! Tests of consumers and readers with `readCompacted` on a topic whose compacted ledgers are freed.

use super::replicated::{EAST, Regions, WEST};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use api::log_command::RunState;
use base::{Position, Rng, SubscriptionName};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::commands::{message_id, position};
use wire::payload::BatchBuilder;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandAck, CommandGetLastMessageId, CommandRedeliverUnacknowledgedMessages, CommandSeek, CommandSubscribe,
    MessageIdData, MessageMetadata, SingleMessageMetadata,
};

const PRODUCER: u64 = 1;
const SECOND: Duration = Duration::from_secs(1);

fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    connect_producer(&mut broker);
    broker
}

fn connect_producer(broker: &mut TestBroker) {
    broker.connect(PRODUCER);
    broker.produce(PRODUCER, named(1, "p"));
}

fn restart(broker: &mut TestBroker) {
    broker.restart();
    connect_producer(broker);
}

fn send(broker: &mut TestBroker, metadata: MessageMetadata, payload: &[u8]) -> Position {
    let publish_time = broker.now.wall_ms;
    broker.send(PRODUCER, 0, MessageMetadata { publish_time, ..metadata }, payload);
    match broker.take_commands(PRODUCER).pop() {
        Some(Command::SendReceipt(receipt)) => position(&receipt.message_id.unwrap()),
        other => panic!("{other:?}"),
    }
}

/// Publishes a value of `bytes` bytes; 0 for a tombstone.
fn put(broker: &mut TestBroker, key: &str, bytes: usize) -> Position {
    send(broker, MessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() }, &vec![b'v'; bytes])
}

fn put_each<const N: usize>(broker: &mut TestBroker, keys: [&str; N]) -> [Position; N] {
    keys.map(|key| put(broker, key, 1))
}

fn put_batch(broker: &mut TestBroker, keys: &[&str]) -> Position {
    let mut batch = BatchBuilder::default();
    for key in keys {
        batch.push(SingleMessageMetadata { partition_key: Some((*key).to_owned()), ..Default::default() }, b"v");
    }
    let num_messages_in_batch = Some(batch.messages().cast_signed());
    send(broker, MessageMetadata { num_messages_in_batch, ..Default::default() }, &batch.finish())
}

fn compact(broker: &mut TestBroker) {
    broker.topic_op(TopicOp::Compact);
    broker.advance(SECOND);
    let replies = broker.topic_op(TopicOp::Compaction);
    assert!(matches!(replies[..], [AdminReply::Compaction(RunState::Done)]), "{replies:?}");
}

fn stored_entries(broker: &mut TestBroker) -> u64 {
    let replies = broker.topic_op(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.number_of_entries
}

/// Compacts, and checks that only the compacted log is left.
fn compact_and_free(broker: &mut TestBroker) {
    compact(broker);
    restart(broker);
    broker.advance(120 * SECOND);
    assert_eq!(stored_entries(broker), 0);
}

fn consumer() -> CommandSubscribe {
    CommandSubscribe { read_compacted: Some(true), ..earliest(0, SubType::Exclusive) }
}

fn reader(name: &str, start: Option<Position>) -> CommandSubscribe {
    let subscription = name.to_owned();
    let start_message_id = start.map(message_id);
    CommandSubscribe { subscription, durable: Some(false), start_message_id, ..consumer() }
}

/// The entries, with their ack sets, that a connection got since the last call.
fn received_sets(broker: &mut TestBroker, conn: u64) -> Vec<(Position, Vec<i64>)> {
    broker.advance(Duration::from_millis(1));
    let messages = broker.take_commands(conn).into_iter().filter_map(|command| match command {
        Command::Message(message) => Some((position(&message.message_id), message.ack_set)),
        _ => None,
    });
    messages.collect()
}

fn received(broker: &mut TestBroker, conn: u64) -> Vec<Position> {
    received_sets(broker, conn).into_iter().map(|(position, _)| position).collect()
}

fn join(broker: &mut TestBroker, conn: u64, command: CommandSubscribe, permits: u32) {
    broker.connect(conn);
    broker.subscribe(conn, command);
    broker.flow(conn, permits);
}

fn read(broker: &mut TestBroker, conn: u64, command: CommandSubscribe) -> Vec<Position> {
    join(broker, conn, command, 1_000);
    received(broker, conn)
}

fn ack(broker: &mut TestBroker, conn: u64, kind: AckType, at: Position, left: &[i64]) {
    let message_id = vec![MessageIdData { ack_set: left.to_vec(), ..message_id(at) }];
    let ack_type = kind as i32;
    let request_id = Some(99);
    broker.send_command(conn, CommandAck { consumer_id: 1, ack_type, message_id, request_id, ..Default::default() });
}

fn backlog(broker: &mut TestBroker) -> u64 {
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.subscriptions["s"].backlog.msg_backlog
}

/// The last message with its batch index; `None` if there is none.
fn last_message(broker: &mut TestBroker, conn: u64) -> Option<(Position, i32)> {
    broker.send_command(conn, CommandGetLastMessageId { consumer_id: 1, request_id: 9 });
    let Some(Command::GetLastMessageIdResponse(found)) = broker.take_commands(conn).pop() else {
        panic!("no response")
    };
    let last = (position(&found.last_message_id), found.last_message_id.batch_index());
    (last.0.entry.0 >= 0).then_some(last)
}

#[test]
fn readers_start_at_any_id_and_continue_in_the_log() {
    let mut broker = fixture();
    let [old, b, a, c] = put_each(&mut broker, ["a", "b", "a", "c"]);
    compact_and_free(&mut broker);
    let later = put(&mut broker, "b", 1);
    assert_eq!(read(&mut broker, 2, reader("earliest", None)), [b, a, c, later]);
    assert_eq!(read(&mut broker, 3, reader("removed", Some(old))), [b, a, c, later]);
    assert_eq!(read(&mut broker, 4, reader("live", Some(a))), [a, c, later]);
    assert_eq!(read(&mut broker, 5, reader("latest", Some(Position::LATEST))), []);
    assert_eq!(read(&mut broker, 6, CommandSubscribe { read_compacted: None, ..reader("plain", None) }), [later]);
}

#[test]
fn acknowledgements_of_freed_entries_survive_a_restart() {
    let mut broker = fixture();
    let [_, a, b, c] = put_each(&mut broker, ["a", "a", "b", "c"]);
    let batch = put_batch(&mut broker, &["x", "y", "x", "z"]);
    compact_and_free(&mut broker);
    let later = put(&mut broker, "d", 1);
    assert_eq!(read(&mut broker, 2, consumer()), [a, b, c, batch, later]);
    assert_eq!(backlog(&mut broker), 5);
    [b, later].into_iter().for_each(|at| ack(&mut broker, 2, AckType::Individual, at, &[]));
    ack(&mut broker, 2, AckType::Individual, batch, &[0b1011]);
    assert_eq!(broker.lines(2), ["acked 1 99"; 3]);
    restart(&mut broker);
    join(&mut broker, 2, consumer(), 100);
    assert_eq!(received_sets(&mut broker, 2), [(a, vec![]), (c, vec![]), (batch, vec![0b1010])]);
    ack(&mut broker, 2, AckType::Cumulative, c, &[]);
    broker.send_command(2, CommandRedeliverUnacknowledgedMessages { consumer_id: 1, ..Default::default() });
    assert_eq!((received(&mut broker, 2), backlog(&mut broker)), (vec![batch], 1));
    ack(&mut broker, 2, AckType::Individual, batch, &[0b0101]);
    assert_eq!(backlog(&mut broker), 0);
    restart(&mut broker);
    assert_eq!(read(&mut broker, 2, consumer()), []);
}

#[test]
fn a_consumer_that_acknowledged_all_it_got_has_no_backlog() {
    let mut broker = fixture();
    join(&mut broker, 2, consumer(), 1);
    broker.close(2);
    let batch = put_batch(&mut broker, &["a", "b", "c"]);
    let [_, a, _] = put_each(&mut broker, ["a", "a", "gone"]);
    put(&mut broker, "gone", 0);
    compact(&mut broker);
    assert_eq!(read(&mut broker, 3, consumer()), [batch, a]);
    ack(&mut broker, 3, AckType::Individual, a, &[]);
    ack(&mut broker, 3, AckType::Individual, batch, &[0b101]);
    assert!(backlog(&mut broker) > 0, "c is not acknowledged");
    ack(&mut broker, 3, AckType::Individual, batch, &[0b011]);
    assert_eq!(backlog(&mut broker), 0);
}

#[test]
fn seeks_by_id_and_time_reach_freed_entries() {
    let mut broker = fixture();
    let a = put(&mut broker, "a", 1);
    broker.advance(10 * SECOND);
    let time = broker.now.wall_ms;
    let [_, b, c] = put_each(&mut broker, ["b", "b", "c"]);
    compact_and_free(&mut broker);
    let later = put(&mut broker, "d", 1);
    let by_id = |at| CommandSeek { message_id: Some(message_id(at)), ..Default::default() };
    let by_time = |ms| CommandSeek { message_publish_time: Some(ms), ..Default::default() };
    let all = [a, b, c, later];
    let seeks = [(by_id(c), 2), (by_time(time), 1), (by_time(time + 60_000), 3), (by_id(Position::EARLIEST), 0)];
    for (mut conn, command) in [(10, consumer()), (20, reader("r", None))] {
        assert_eq!(read(&mut broker, conn, command.clone()), all);
        for (seek, first) in seeks.clone() {
            ack(&mut broker, conn, AckType::Cumulative, later, &[]);
            broker.send_command(conn, CommandSeek { consumer_id: 1, request_id: 7, ..seek });
            assert!(broker.lines(conn).contains(&"success 7".to_owned()));
            conn += 1;
            assert_eq!(read(&mut broker, conn, command.clone()), all[first..], "{conn}");
        }
    }
    broker.topic_op(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
    restart(&mut broker);
    assert_eq!(read(&mut broker, 2, consumer()), []);
}

#[test]
fn the_last_message_id_and_the_end_of_the_topic_follow_the_compacted_log() {
    let mut broker = fixture();
    let batch = put_batch(&mut broker, &["a", "b", "c"]);
    put(&mut broker, "c", 0);
    compact_and_free(&mut broker);
    read(&mut broker, 2, CommandSubscribe { read_compacted: None, ..reader("plain", None) });
    assert_eq!(last_message(&mut broker, 2), None);
    broker.topic_op(TopicOp::Terminate);
    for (conn, command) in [(3, consumer()), (4, reader("r", None))] {
        join(&mut broker, conn, command, 10);
        assert!(!broker.lines(conn).contains(&"end of topic 1".to_owned()));
        assert_eq!(last_message(&mut broker, conn), Some((batch, 1)));
        ack(&mut broker, conn, AckType::Cumulative, batch, &[]);
        assert!(broker.lines(conn).contains(&"end of topic 1".to_owned()), "{conn}");
    }
}

#[test]
fn a_topic_of_tombstones_has_no_last_message_and_no_backlog() {
    let mut broker = fixture();
    put(&mut broker, "a", 1);
    put(&mut broker, "a", 0);
    compact(&mut broker);
    assert_eq!(read(&mut broker, 2, consumer()), []);
    assert_eq!((last_message(&mut broker, 2), backlog(&mut broker)), (None, 0));
}

#[test]
fn a_reader_that_lags_behind_a_run_still_gets_the_tombstones_in_the_log() {
    let mut broker = fixture();
    join(&mut broker, 9, CommandSubscribe { read_compacted: None, ..consumer() }, 1);
    let value = put(&mut broker, "a", 1);
    let tombstone = put(&mut broker, "a", 0);
    join(&mut broker, 2, reader("table", None), 1);
    compact(&mut broker);
    broker.flow(2, 10);
    assert_eq!(received(&mut broker, 2), [value, tombstone]);
}

#[test]
fn a_connected_reader_keeps_the_ledgers_until_it_has_their_tombstones() {
    for permits in [1, 3] {
        let mut broker = fixture();
        let [a, b, c] = put_each(&mut broker, ["a", "b", "c"]);
        compact_and_free(&mut broker);
        join(&mut broker, 2, reader("table", None), permits);
        let mut got = received(&mut broker, 2);
        let large = put(&mut broker, "d", 300_000);
        let tombstone = put(&mut broker, "a", 0);
        compact(&mut broker);
        broker.advance(120 * SECOND);
        assert_eq!(last_message(&mut broker, 2), Some((tombstone, -1)));
        broker.flow(2, 10);
        got.extend(received(&mut broker, 2));
        assert_eq!(got, [a, b, c, large, tombstone]);
        broker.advance(120 * SECOND);
        assert_eq!(stored_entries(&mut broker), 0);
    }
}

/// A table view's `refresh` must wait for the tombstones in its receiver queue.
#[test]
fn a_run_does_not_move_the_last_message_id_before_what_a_reader_was_sent() {
    let mut broker = fixture();
    put(&mut broker, "a", 300_000);
    let tombstone = put(&mut broker, "a", 0);
    assert_eq!(read(&mut broker, 2, reader("table", None)).len(), 2);
    compact(&mut broker);
    broker.advance(120 * SECOND);
    assert_eq!((stored_entries(&mut broker), last_message(&mut broker, 2)), (0, Some((tombstone, -1))));
}

#[test]
fn truncation_does_not_wait_for_a_lagging_reader() {
    let mut broker = fixture();
    put(&mut broker, "a", 1);
    put(&mut broker, "a", 0);
    join(&mut broker, 2, reader("table", None), 1);
    compact(&mut broker);
    let mut replies = broker.topic_op(TopicOp::Log(api::log_command::LogOp::Truncate));
    broker.advance(60 * SECOND);
    replies.extend(broker.replies());
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    assert_eq!(stored_entries(&mut broker), 0);
}

#[test]
fn a_reader_of_the_latest_message_is_told_of_the_last_one_that_was_kept() {
    let mut broker = fixture();
    let [a, _] = put_each(&mut broker, ["a", "b"]);
    put(&mut broker, "b", 0);
    compact(&mut broker);
    assert_eq!(read(&mut broker, 2, reader("latest", Some(Position::LATEST))), []);
    broker.send_command(2, CommandGetLastMessageId { consumer_id: 1, request_id: 9 });
    let Some(Command::GetLastMessageIdResponse(found)) = broker.take_commands(2).pop() else { panic!("no response") };
    assert_eq!([position(&found.last_message_id), position(&found.consumer_mark_delete_position.unwrap())], [a, a]);
}

#[test]
fn a_reader_that_lags_for_an_hour_continues_in_the_compacted_log() {
    let mut broker = fixture();
    join(&mut broker, 9, CommandSubscribe { read_compacted: None, ..consumer() }, 1);
    let [a, _, b, c] = put_each(&mut broker, ["a", "b", "b", "c"]);
    restart(&mut broker);
    join(&mut broker, 2, reader("slow", None), 1);
    compact(&mut broker);
    broker.topic_op(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
    broker.advance(1_700 * SECOND);
    assert_eq!(stored_entries(&mut broker), 4);
    broker.advance(2_000 * SECOND);
    assert_eq!(stored_entries(&mut broker), 0);
    broker.flow(2, 10);
    assert_eq!(received(&mut broker, 2), [a, b, c]);
}

#[test]
fn a_replicated_subscription_loses_no_value_in_a_failover() {
    let mut regions = Regions::new();
    let [_, a, b] = put_each(&mut regions.brokers[EAST], ["a", "a", "b"]);
    regions.settle();
    compact(&mut regions.brokers[WEST]);
    // A replicated log is trimmed only up to its checkpoint, which follows the other region's positions.
    (0..80).for_each(|_| regions.settle());
    regions.cut();
    compact_and_free(&mut regions.brokers[EAST]);
    regions.connect();
    let command = CommandSubscribe { replicate_subscription_state: Some(true), ..consumer() };
    assert_eq!(read(&mut regions.brokers[EAST], 2, command.clone()), [a, b]);
    (0..4).for_each(|_| regions.settle());
    assert_eq!(read(&mut regions.brokers[WEST], 2, command.clone()).len(), 2);
    regions.brokers[WEST].close(2);
    [a, b].into_iter().for_each(|at| ack(&mut regions.brokers[EAST], 2, AckType::Individual, at, &[]));
    (0..4).for_each(|_| regions.settle());
    assert_eq!(read(&mut regions.brokers[WEST], 3, command), []);
}

/// A durable consumer acknowledges at random, through runs and restarts. It is never sent what it has acknowledged, and in the end
/// it has got the latest value of every key and has no backlog.
#[test]
fn random_histories_match_a_table() {
    for seed in 0..12 {
        let mut broker = fixture();
        let mut rng = Rng::new(seed);
        let mut latest = BTreeMap::new();
        let mut write = |broker: &mut TestBroker, rng: &mut Rng| {
            let key = format!("k{}", rng.range(0, 25));
            latest.insert(key.clone(), put(broker, &key, 12_000));
        };
        (0..40).for_each(|_| write(&mut broker, &mut rng));
        compact_and_free(&mut broker);
        join(&mut broker, 2, consumer(), 1);
        let mut held = Vec::new();
        let mut acked = Vec::new();
        for _ in 0..80 {
            match rng.range(0, 20) {
                0 => compact(&mut broker),
                1 => {
                    restart(&mut broker);
                    join(&mut broker, 2, consumer(), 1);
                    held.clear();
                }
                2..=5 => write(&mut broker, &mut rng),
                6..=10 => broker.flow(2, 2),
                _ if held.is_empty() => (),
                _ => {
                    let at = held.remove(usize::try_from(rng.next_u64() % held.len() as u64).unwrap());
                    ack(&mut broker, 2, AckType::Individual, at, &[]);
                    acked.push(at);
                }
            }
            held.extend(received(&mut broker, 2));
            assert!(held.is_sorted() && held.iter().all(|at| !acked.contains(at)), "seed {seed}");
        }
        broker.flow(2, 1_000);
        held.extend(received(&mut broker, 2));
        held.iter().for_each(|at| ack(&mut broker, 2, AckType::Individual, *at, &[]));
        assert!(latest.values().all(|at| held.contains(at) || acked.contains(at)), "seed {seed}");
        assert_eq!(backlog(&mut broker), 0, "seed {seed}");
    }
}
