//! Regression tests for the races that Pulsar 5.0.1 fixes.
//!
//! At least one test for each line of its release notes that any broker of this protocol could get wrong. Consumer cases are in
//! this file, producer cases in `pulsar_5_0_1_producers`. A tenant's second admin role over HTTP is
//! `a_tenant_has_as_many_administrators_as_it_names` in `region/admin/src/tests/authentication.rs`.
//!
//! **Out of scope**  The general rules behind these corner cases, which have their own tests.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use base::SubscriptionName;
use context::BrokerOptions;
use tenancy::Policies;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandAck, CommandCloseConsumer, CommandRedeliverUnacknowledgedMessages, CommandSeek, MessageIdData,
    MessageMetadata,
};

/// No cache: each read of the log goes to a bookie, which a test may hold.
fn cold(set: impl FnOnce(&mut Policies)) -> TestBroker {
    connected(BrokerOptions { topic_cache_bytes: 0, ..options() }, set)
}

fn warm(set: impl FnOnce(&mut Policies)) -> TestBroker {
    connected(options(), set)
}

/// A producer on connection 1, and connections 2 and 3 for consumers.
fn connected(options: BrokerOptions, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut fixture = TestBroker::new(options, set);
    (1..=3).for_each(|conn| fixture.connect(conn));
    fixture.produce(1, named(1, "p"));
    fixture.take_commands(1);
    fixture
}

/// Publishes messages of one key.
fn publish(fixture: &mut TestBroker, texts: &[&str]) {
    for (sequence, text) in (0..).zip(texts) {
        let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..MessageMetadata::default() };
        fixture.send(1, sequence, metadata, text.as_bytes());
    }
    assert_eq!(fixture.take_commands(1).len(), texts.len());
}

fn join(fixture: &mut TestBroker, conn: u64, kind: SubType, permits: u32) {
    fixture.subscribe(conn, earliest(10 + conn, kind));
    if permits > 0 {
        fixture.flow(conn, permits);
    }
}

fn leave(fixture: &mut TestBroker, conn: u64) {
    fixture
        .send_command(conn, CommandCloseConsumer { consumer_id: 1, request_id: 90, ..CommandCloseConsumer::default() });
}

fn redeliver(fixture: &mut TestBroker, conn: u64, entries: &[u64]) {
    let message_ids = entries.iter().map(|entry| fixture.id(*entry)).collect();
    fixture.send_command(
        conn,
        CommandRedeliverUnacknowledgedMessages { consumer_id: 1, message_ids, consumer_epoch: None },
    );
}

/// Acknowledges part of a batch; `left` is the remaining ack set.
fn ack_partly(fixture: &mut TestBroker, conn: u64, ack_type: AckType, entry: u64, left: i64) {
    let message_id = vec![MessageIdData { ack_set: vec![left], ..fixture.id(entry) }];
    fixture.send_command(
        conn,
        CommandAck { consumer_id: 1, ack_type: ack_type as i32, message_id, ..CommandAck::default() },
    );
}

fn batch(fixture: &mut TestBroker, sequence: u64, messages: i32) {
    let metadata = MessageMetadata { num_messages_in_batch: Some(messages), ..MessageMetadata::default() };
    fixture.send(1, sequence, metadata, b"batch");
    fixture.take_commands(1);
}

// ---- in-flight reads ----

#[test]
fn an_entry_that_is_being_read_does_not_overtake_an_older_one_of_its_key_that_comes_back() {
    let mut fixture = cold(|_| ());
    publish(&mut fixture, &["a", "b", "c"]);
    join(&mut fixture, 2, SubType::KeyShared, 1);
    assert_eq!(fixture.lines(2), ["success 12", "message 1 at 0 a"]);
    fixture.hold_storage = true;
    fixture.flow(2, 10);
    assert!(fixture.lines(2).is_empty(), "the next ones are being read");
    redeliver(&mut fixture, 2, &[0]);
    fixture.release_storage();
    assert_eq!(fixture.lines(2), ["message 1 at 0 a again 1", "message 1 at 1 b", "message 1 at 2 c"]);
}

#[test]
fn a_replay_in_flight_when_all_consumers_leave_is_sent_once_to_the_next() {
    for kind in [SubType::Shared, SubType::KeyShared] {
        let mut fixture = cold(|_| ());
        publish(&mut fixture, &["a", "b"]);
        join(&mut fixture, 2, kind, 2);
        fixture.take_commands(2);
        fixture.hold_storage = true;
        fixture.flow(2, 10);
        redeliver(&mut fixture, 2, &[0, 1]);
        leave(&mut fixture, 2);
        join(&mut fixture, 3, kind, 10);
        fixture.release_storage();
        assert_eq!(
            fixture.lines(3),
            ["success 13", "message 1 at 0 a again 1", "message 1 at 1 b again 1"],
            "{kind:?}"
        );
        assert_eq!(fixture.lines(2), ["success 90"]);
    }
}

// ---- permits and limits ----

#[test]
fn permits_that_come_while_a_consumer_is_at_its_limit_count_once_it_has_acknowledged() {
    for (kind, flow_first) in [(SubType::Shared, true), (SubType::Shared, false), (SubType::KeyShared, true)] {
        let mut fixture = warm(|policies| policies.max_unacked_messages_per_consumer = Some(2));
        publish(&mut fixture, &["a", "b", "c", "d", "e", "f"]);
        join(&mut fixture, 2, kind, 2);
        assert_eq!(fixture.lines(2).len(), 3, "it is at its limit");
        fixture.hold_storage = true;
        if flow_first {
            fixture.flow(2, 3);
            fixture.ack(2, &[0, 1], None);
        } else {
            fixture.ack(2, &[0, 1], None);
            fixture.flow(2, 3);
        }
        assert!(fixture.lines(2).is_empty(), "the acknowledgement is not stored yet");
        fixture.release_storage();
        assert_eq!(fixture.lines(2), ["message 1 at 2 c", "message 1 at 3 d"], "{kind:?}, permits first: {flow_first}");
        fixture.ack(2, &[2, 3], None);
        assert_eq!(fixture.lines(2), ["message 1 at 4 e"], "five permits are five messages");
    }
}

#[test]
fn redelivering_entries_that_a_consumer_does_not_hold_frees_no_capacity() {
    let mut fixture = warm(|policies| policies.max_unacked_messages_per_consumer = Some(2));
    publish(&mut fixture, &["a", "b", "c", "d", "e", "f"]);
    join(&mut fixture, 2, SubType::Shared, 10);
    join(&mut fixture, 3, SubType::Shared, 10);
    assert_eq!(fixture.lines(2), ["success 12", "message 1 at 0 a", "message 1 at 1 b"]);
    assert_eq!(fixture.lines(3), ["success 13", "message 1 at 2 c", "message 1 at 3 d"]);
    fixture.ack(2, &[0], None);
    assert_eq!(fixture.lines(2), ["message 1 at 4 e"]);
    redeliver(&mut fixture, 2, &[0, 2, 3]);
    assert!(
        fixture.lines(2).is_empty() && fixture.lines(3).is_empty(),
        "one is acknowledged, two lie with another consumer"
    );
    redeliver(&mut fixture, 2, &[1]);
    assert_eq!(fixture.lines(2), ["message 1 at 1 b again 1"], "what it has makes room for itself");
}

#[test]
fn a_batch_costs_as_many_permits_as_it_has_messages_left_when_it_is_sent() {
    let mut fixture = cold(|_| ());
    batch(&mut fixture, 0, 4);
    publish(&mut fixture, &["a", "b", "c"]);
    join(&mut fixture, 2, SubType::Shared, 4);
    assert_eq!(fixture.lines(2), ["success 12", "message 1 at 0 batch"]);
    fixture.hold_storage = true;
    fixture.flow(2, 3);
    redeliver(&mut fixture, 2, &[0]);
    ack_partly(&mut fixture, 2, AckType::Individual, 0, 0b1000);
    fixture.release_storage();
    let rest = ["message 1 at 1 a", "message 1 at 0 batch again 1 left [8]", "message 1 at 2 b"];
    assert_eq!(fixture.lines(2), rest, "three permits for three messages");
}

// ---- acknowledgements and the cursor ----

#[test]
fn a_reset_holds_though_acknowledgements_wait_before_and_behind_it() {
    let mut fixture = warm(|_| ());
    publish(&mut fixture, &["a", "b", "c", "d", "e"]);
    join(&mut fixture, 2, SubType::Shared, 10);
    fixture.ack(2, &[0, 1], None);
    fixture.take_commands(2);
    fixture.hold_storage = true;
    fixture.ack(2, &[2], None);
    let first = fixture.id(0);
    fixture.send_command(
        2,
        CommandSeek { consumer_id: 1, request_id: 9, message_id: Some(first), ..CommandSeek::default() },
    );
    assert_eq!(fixture.lines(2), ["close consumer 1"]);
    join(&mut fixture, 2, SubType::Shared, 0);
    fixture.ack(2, &[3], Some(7));
    fixture.release_storage();
    assert_eq!(fixture.lines(2), ["success 12", "success 9", "acked 1 7"]);
    let left = ["message 1 at 0 a", "message 1 at 1 b", "message 1 at 2 c", "message 1 at 4 e"];
    fixture.flow(2, 10);
    assert_eq!(fixture.lines(2), left);
    fixture.restart();
    fixture.connect(2);
    join(&mut fixture, 2, SubType::Shared, 10);
    assert_eq!(fixture.lines(2)[1..], left, "it is stored like that");
}

#[test]
fn a_cumulative_acknowledgement_keeps_single_ones_within_its_batch() {
    for single_first in [true, false] {
        let mut fixture = warm(|_| ());
        publish(&mut fixture, &["a"]);
        batch(&mut fixture, 1, 4);
        join(&mut fixture, 2, SubType::Exclusive, 10);
        fixture.take_commands(2);
        fixture.hold_storage = true;
        // The third message alone, and everything up to the first.
        let acks = [(AckType::Individual, 0b1011), (AckType::Cumulative, 0b1110)];
        let order = if single_first { [0, 1] } else { [1, 0] };
        order.into_iter().for_each(|index| ack_partly(&mut fixture, 2, acks[index].0, 1, acks[index].1));
        fixture.release_storage();
        leave(&mut fixture, 2);
        join(&mut fixture, 3, SubType::Exclusive, 10);
        assert_eq!(
            fixture.lines(3),
            ["success 13", "message 1 at 1 batch left [10]"],
            "the single one first: {single_first}"
        );
        fixture.restart();
        fixture.connect(3);
        join(&mut fixture, 3, SubType::Exclusive, 10);
        assert_eq!(fixture.lines(3), ["success 13", "message 1 at 1 batch left [10]"]);
    }
}

#[test]
fn a_skip_passes_over_as_many_messages_as_it_says_whatever_is_being_acknowledged() {
    let mut fixture = warm(|_| ());
    publish(&mut fixture, &["a"; 16]);
    join(&mut fixture, 2, SubType::Shared, 100);
    fixture.take_commands(2);
    fixture.hold_storage = true;
    // More commands than may be in flight: the last ones wait.
    (0..12).for_each(|entry| fixture.ack(2, &[entry], None));
    let name = SubscriptionName::parse("s").unwrap();
    assert!(fixture.topic_op(TopicOp::Skip { name, entries: 2 }).is_empty());
    fixture.release_storage();
    assert!(matches!(fixture.replies()[..], [AdminReply::Done]));
    leave(&mut fixture, 2);
    join(&mut fixture, 3, SubType::Shared, 100);
    assert_eq!(fixture.lines(3), ["success 13", "message 1 at 14 a", "message 1 at 15 a"]);
}

// ---- chunks ----

fn chunk(fixture: &mut TestBroker, sequence: u64, uuid: &str, id: i32, count: i32) {
    let metadata = MessageMetadata {
        uuid: Some(uuid.to_owned()),
        chunk_id: Some(id),
        num_chunks_from_msg: Some(count),
        total_chunk_msg_size: Some(count),
        ..MessageMetadata::default()
    };
    fixture.send(1, sequence, metadata, format!("{uuid}{id}").as_bytes());
    fixture.take_commands(1);
}

#[test]
fn a_partly_acknowledged_chunked_message_does_not_block_dispatch() {
    let mut fixture = warm(|_| ());
    (0..3).for_each(|id| chunk(&mut fixture, 0, "x", id, 3));
    publish(&mut fixture, &["a"]);
    join(&mut fixture, 2, SubType::Shared, 2);
    assert_eq!(fixture.lines(2), ["success 12", "message 1 at 0 x0", "message 1 at 1 x1"]);
    fixture.ack(2, &[0, 1], None);
    leave(&mut fixture, 2);
    join(&mut fixture, 3, SubType::Shared, 10);
    assert_eq!(fixture.lines(3), ["success 13", "message 1 at 2 x2", "message 1 at 3 a"]);
    fixture.restart();
    fixture.connect(3);
    join(&mut fixture, 3, SubType::Shared, 10);
    assert_eq!(fixture.lines(3), ["success 13", "message 1 at 2 x2", "message 1 at 3 a"]);
}
