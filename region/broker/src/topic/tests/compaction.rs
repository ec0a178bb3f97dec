//! Compacted topics: who sees what, and how operators hear of it.

use crate::admin_command::{AdminReply, CompactionStatus, FailureKind, Force, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use base::SubscriptionName;
use std::time::Duration;
use wire::payload::BatchBuilder;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandGetLastMessageId, CommandSubscribe, CompressionType, MessageMetadata, SingleMessageMetadata,
};

fn bed() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    bed
}

/// Sends `key=value`; a tombstone without a value.
fn put(bed: &mut Bed, sequence: u64, pair: &str) {
    let (key, value) = pair.split_once('=').unwrap();
    let partition_key = Some(key.to_owned()).filter(|key| !key.is_empty());
    let null_value = value.is_empty().then_some(true);
    bed.send(1, sequence, MessageMetadata { partition_key, null_value, ..Default::default() }, value.as_bytes());
}

fn compact(bed: &mut Bed) {
    let replies = bed.ask(TopicOp::Compact);
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    bed.pass(Duration::from_secs(1));
    assert_eq!(status(bed), CompactionStatus::Done);
}

fn status(bed: &mut Bed) -> CompactionStatus {
    let replies = bed.ask(TopicOp::Compaction);
    let [AdminReply::Compaction(status)] = &replies[..] else { panic!("{replies:?}") };
    status.clone()
}

fn newest(conn: u64) -> CommandSubscribe {
    CommandSubscribe {
        subscription: format!("newest-{conn}"),
        read_compacted: Some(true),
        ..earliest(conn, SubType::Exclusive)
    }
}

/// What a new consumer gets, by connection: entry and text.
fn read(bed: &mut Bed, conn: u64, command: CommandSubscribe) -> Vec<String> {
    bed.connect(conn);
    bed.subscribe(conn, command);
    bed.flow(conn, 100);
    let lines = bed.said(conn).into_iter();
    lines.filter_map(|line| line.strip_prefix("message 1 at ").map(str::to_owned)).collect()
}

#[test]
fn whoever_reads_compacted_gets_the_newest_value_of_each_key_and_what_came_later() {
    let mut bed = bed();
    for (sequence, pair) in (0..).zip(["a=1", "b=1", "a=2", "c=1", "c=", "=x"]) {
        put(&mut bed, sequence, pair);
    }
    assert_eq!(read(&mut bed, 2, newest(2)).len(), 6, "nothing is hidden before the first compaction");
    compact(&mut bed);
    put(&mut bed, 6, "b=2");
    assert_eq!(read(&mut bed, 3, newest(3)), ["1 1", "2 2", "6 2"]);
    assert_eq!(read(&mut bed, 4, earliest(4, SubType::Exclusive)).len(), 7, "others get everything");
    compact(&mut bed);
    assert_eq!(read(&mut bed, 5, newest(5)), ["2 2", "6 2"]);
    bed.restart();
    assert_eq!(read(&mut bed, 6, newest(6)), ["2 2", "6 2"]);
    assert_eq!(status(&mut bed), CompactionStatus::Done);
}

#[test]
fn a_batch_is_hidden_message_by_message() {
    let mut bed = bed();
    let mut batch = BatchBuilder::default();
    for key in ["a", "b", "a"] {
        let metadata = SingleMessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() };
        batch.push(metadata, b"v");
    }
    let metadata = MessageMetadata { num_messages_in_batch: Some(3), ..Default::default() };
    bed.send(1, 0, metadata, &batch.finish());
    put(&mut bed, 3, "b=2");
    compact(&mut bed);
    let lines = read(&mut bed, 2, newest(2));
    assert!(lines[0].starts_with("0 ") && lines[0].ends_with("left [4]"), "{lines:?}");
    assert_eq!(lines[1..], ["1 2"]);
}

/// Sends a batch with one message of key `a` that is `bytes` large when decompressed.
fn put_compressed(bed: &mut Bed, sequence: u64, bytes: usize) {
    let mut batch = BatchBuilder::default();
    batch.push(SingleMessageMetadata { partition_key: Some("a".to_owned()), ..Default::default() }, &vec![0; bytes]);
    let plain = batch.finish();
    let (compression, uncompressed_size) = (Some(CompressionType::Lz4 as i32), u32::try_from(plain.len()).ok());
    let metadata =
        MessageMetadata { num_messages_in_batch: Some(1), compression, uncompressed_size, ..Default::default() };
    bed.send(1, sequence, metadata, &lz4_flex::block::compress(&plain));
}

#[test]
fn highly_compressed_batches_are_opened_a_few_per_step_and_an_oversized_one_stays() {
    let mut bed = bed();
    put_compressed(&mut bed, 0, 7 << 20);
    (1..=6).for_each(|sequence| put_compressed(&mut bed, sequence, 2 << 20));
    bed.ask(TopicOp::Compact);
    let mut reads = 0;
    while status(&mut bed) == CompactionStatus::Running {
        bed.broker.on_deadline(bed.now);
        let topic = bed.broker.topics.by_slot.values().next().unwrap();
        reads += usize::from(topic.compaction.next_deadline() == Some(bed.now.mono));
        bed.now.mono = bed.now.mono + Duration::from_secs(1);
    }
    assert_eq!(reads, 4, "the oversized batch, then two batches per step");
    let entries: Vec<char> = read(&mut bed, 2, newest(2)).iter().filter_map(|line| line.chars().next()).collect();
    assert_eq!(entries, ['0', '6']);
}

#[test]
fn the_last_message_id_is_one_that_the_consumer_can_get() {
    let mut bed = bed();
    for (sequence, pair) in (0..).zip(["a=1", "b=1", "b="]) {
        put(&mut bed, sequence, pair);
    }
    compact(&mut bed);
    read(&mut bed, 2, newest(2));
    read(&mut bed, 3, earliest(3, SubType::Exclusive));
    let ask = CommandGetLastMessageId { consumer_id: 1, request_id: 9 };
    bed.say(2, ask);
    bed.say(3, ask);
    assert_eq!(bed.said(2), ["last 9 0 batch -1 acked -1"]);
    assert_eq!(bed.said(3), ["last 9 2 batch -1 acked -1"]);
    put(&mut bed, 3, "a=");
    compact(&mut bed);
    bed.taken(2);
    bed.say(2, ask);
    assert_eq!(bed.said(2), ["last 9 -1 batch -1 acked -1"]);
}

#[test]
fn compaction_ends_with_its_subscription() {
    let mut bed = bed();
    put(&mut bed, 0, "a=1");
    put(&mut bed, 1, "a=2");
    let name = SubscriptionName::parse("__compaction").unwrap();
    let delete = || TopicOp::DeleteSubscription { name: name.clone(), force: Force::No };
    assert_eq!(status(&mut bed), CompactionStatus::NotRun);
    assert_eq!(bed.failure(delete(), &[TOPIC, "never compacted"]), FailureKind::NotFound);
    compact(&mut bed);
    let replies = bed.ask(delete());
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    assert_eq!(read(&mut bed, 2, newest(2)).len(), 2);
}

#[test]
fn a_topic_is_compacted_when_it_has_grown_by_its_threshold() {
    let mut bed = Bed::new(options(), |policies| policies.compaction_threshold_bytes = Some(1_000));
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    for sequence in 0..40 {
        put(&mut bed, sequence, "a=some text that takes its place in the log");
    }
    bed.pass(Duration::from_secs(1));
    assert!(read(&mut bed, 2, newest(2)).len() < 40);
}
