//! SEEK, GET_LAST_MESSAGE_ID and CONSUMER_STATS.

use crate::fixture::clients::earliest;
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use std::time::Duration;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandConsumerStats, CommandGetLastMessageId, CommandProducer, CommandSeek, CommandSubscribe, MessageIdData,
    MessageMetadata,
};

const SECOND: Duration = Duration::from_secs(1);

fn consumer(request_id: u64) -> CommandSubscribe {
    CommandSubscribe { consumer_name: Some("reader".to_owned()), ..earliest(request_id, SubType::Shared) }
}

/// A consumer on connection 2 and a topic with a message of each of the last four seconds.
fn setup() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture.connect(2);
    fixture.produce(1, CommandProducer::default());
    for (sequence, text) in [(0, "a"), (1, "b"), (2, "c"), (3, "d")] {
        let metadata = MessageMetadata { publish_time: fixture.now.wall_ms, ..MessageMetadata::default() };
        fixture.send(1, sequence, metadata, text.as_bytes());
        fixture.advance(SECOND);
    }
    fixture.subscribe(2, consumer(7));
    assert_eq!(fixture.lines(2), ["success 7"]);
    fixture
}

fn seek() -> CommandSeek {
    CommandSeek { consumer_id: 1, request_id: 9, ..CommandSeek::default() }
}

/// The first message after the client reconnects.
fn first(fixture: &mut TestBroker) -> Vec<String> {
    fixture.subscribe(2, consumer(10));
    fixture.flow(2, 1);
    fixture.lines(2)
}

#[test]
fn a_seek_disconnects_first_and_the_named_message_is_the_next() {
    let mut fixture = setup();
    fixture.send_command(2, CommandSeek { message_id: Some(fixture.id(2)), ..seek() });
    assert_eq!(fixture.lines(2), ["close consumer 1", "success 9"]);
    assert_eq!(first(&mut fixture), ["success 10", "message 1 at 2 c"]);
    let earliest = MessageIdData { ledger_id: u64::MAX, entry_id: u64::MAX, ..MessageIdData::default() };
    fixture.send_command(2, CommandSeek { message_id: Some(earliest), ..seek() });
    fixture.take_commands(2);
    assert_eq!(first(&mut fixture), ["success 10", "message 1 at 0 a"]);
    let latest = MessageIdData { ledger_id: i64::MAX as u64, entry_id: i64::MAX as u64, ..MessageIdData::default() };
    fixture.send_command(2, CommandSeek { message_id: Some(latest), ..seek() });
    fixture.take_commands(2);
    assert_eq!(first(&mut fixture), ["success 10"]);
}

#[test]
fn a_reader_that_seeks_has_a_minute_to_come_back() {
    for (away, left) in [(59, ["reader", "s"].as_slice()), (60, &["s"])] {
        let mut fixture = setup();
        let reader = CommandSubscribe { durable: Some(false), subscription: "reader".to_owned(), ..consumer(8) };
        fixture.subscribe(1, reader);
        fixture.send_command(1, CommandSeek { message_id: Some(fixture.id(2)), ..seek() });
        fixture.close(1);
        fixture.advance(away * SECOND);
        let replies = fixture.topic_op(TopicOp::Stats);
        let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
        assert_eq!(Vec::from_iter(stats.subscriptions.keys()), left);
    }
}

#[test]
fn a_seek_by_time_finds_the_first_message_published_then_or_later() {
    let mut fixture = setup();
    let now = fixture.now.wall_ms;
    for (ago_ms, expected) in [(2_000, Some("message 1 at 2 c")), (2_500, Some("message 1 at 2 c")), (0, None)] {
        fixture.send_command(2, CommandSeek { message_publish_time: Some(now - ago_ms), ..seek() });
        assert_eq!(fixture.lines(2), ["close consumer 1", "success 9"]);
        let expected: Vec<&str> = ["success 10"].into_iter().chain(expected).collect();
        assert_eq!(first(&mut fixture), expected, "{ago_ms} ms ago");
    }
}

#[test]
fn a_seek_needs_exactly_one_target_and_an_existing_consumer() {
    let mut fixture = setup();
    fixture.send_command(2, seek());
    assert_eq!(fixture.error_line(2, &["message id or a publish time", "exactly one"]), "error 9 MetadataError");
    fixture.send_command(2, CommandSeek { message_id: Some(fixture.id(2)), message_publish_time: Some(1), ..seek() });
    assert_eq!(fixture.error_line(2, &["exactly one"]), "error 9 MetadataError");
    fixture.send_command(2, CommandSeek { consumer_id: 5, message_publish_time: Some(1), ..seek() });
    assert_eq!(fixture.error_line(2, &["Consumer not found", "id 5"]), "error 9 MetadataError");
}

#[test]
fn a_seek_into_a_batch_leaves_its_first_messages_out() {
    let mut fixture = setup();
    fixture.send(1, 4, MessageMetadata { num_messages_in_batch: Some(3), ..MessageMetadata::default() }, b"batch");
    let message_id = Some(MessageIdData { ack_set: vec![0b100], ..fixture.id(4) });
    fixture.send_command(2, CommandSeek { message_id, ..seek() });
    assert_eq!(fixture.lines(2), ["close consumer 1", "success 9"]);
    assert_eq!(first(&mut fixture), ["success 10", "message 1 at 4 batch left [4]"]);
}

#[test]
fn the_last_message_id_is_the_newest_stored_one_with_the_mark_delete_position() {
    let request = CommandGetLastMessageId { consumer_id: 1, request_id: 9 };
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture.subscribe(1, consumer(7));
    fixture.send_command(1, request);
    assert_eq!(fixture.lines(1), ["success 7", "last 9 -1 batch -1 acked -1"]);
    fixture.produce(1, CommandProducer { request_id: 8, producer_name: Some("p".to_owned()), ..Default::default() });
    fixture.publish(1, 0, "a");
    fixture.send(1, 1, MessageMetadata { num_messages_in_batch: Some(3), ..MessageMetadata::default() }, b"batch");
    fixture.take_commands(1);
    fixture.send_command(1, request);
    assert_eq!(fixture.lines(1), ["last 9 1 batch 2 acked -1"]);
    fixture.ack(1, &[0], None);
    fixture.hold_storage = true;
    fixture.publish(1, 2, "on its way");
    fixture.send_command(1, request);
    assert_eq!(fixture.lines(1), ["last 9 1 batch 2 acked 0"]);
    fixture.send_command(1, CommandGetLastMessageId { consumer_id: 5, ..request });
    assert_eq!(fixture.error_line(1, &["Consumer not found", "id 5"]), "error 9 MetadataError");
}

#[test]
fn a_topic_that_is_still_opening_is_not_taken_for_an_empty_one() {
    let mut fixture = setup();
    fixture.topic_op(TopicOp::Unload);
    fixture.take_commands(1);
    fixture.take_commands(2);
    fixture.hold_meta = true;
    fixture.subscribe(2, consumer(7));
    fixture.send_command(2, CommandGetLastMessageId { consumer_id: 1, request_id: 9 });
    assert!(fixture.lines(2).is_empty());
    fixture.release_meta();
    assert_eq!(fixture.lines(2), ["success 7", "last 9 3 batch -1 acked -1"]);
}

#[test]
fn a_consumer_can_query_its_stats() {
    let mut fixture = setup();
    fixture.flow(2, 10);
    fixture.ack(2, &[0], None);
    fixture.take_commands(2);
    fixture.send_command(2, CommandConsumerStats { consumer_id: 1, request_id: 9 });
    let received = fixture.take_commands(2);
    let [Command::ConsumerStatsResponse(stats)] = &received[..] else { panic!("{received:?}") };
    assert_eq!((stats.request_id, stats.error_code, stats.consumer_name()), (9, None, "reader"));
    assert_eq!((stats.available_permits(), stats.unacked_messages(), stats.msg_backlog()), (6, 3, 3));
    assert_eq!((stats.r#type(), stats.address()), ("Shared", "/127.0.0.1:2"));
    fixture.send_command(2, CommandConsumerStats { consumer_id: 5, request_id: 9 });
    assert_eq!(fixture.error_line(2, &["Consumer not found", "id 5"]), "stats 9 ConsumerNotFound");
}
