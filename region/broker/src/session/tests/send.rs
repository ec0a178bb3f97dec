//! SEND and CLOSE_PRODUCER: receipts, their order, errors.

use crate::fixture::{TestBroker, options};
use api::admin_command::{Force, TopicOp};
use bytes::Bytes;
use std::time::Duration;
use tenancy::Policies;
use wire::payload::build_body;
use wire::pulsar::{CommandCloseProducer, CommandProducer, CommandSend, EncryptionKeys, MessageMetadata};

/// A producer `p` with the id 1 on each of two connections.
fn setup(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut fixture = TestBroker::new(options(), set);
    for conn in [1, 2] {
        fixture.connect(conn);
        let producer_name = Some(format!("p{conn}"));
        fixture.produce(conn, CommandProducer { producer_name, encrypted: Some(true), ..CommandProducer::default() });
        assert!(fixture.lines(conn)[0].starts_with("producer"));
    }
    fixture
}

fn close(producer_id: u64, request_id: u64) -> CommandCloseProducer {
    CommandCloseProducer { producer_id, request_id, ..CommandCloseProducer::default() }
}

#[test]
fn receipts_come_in_the_order_of_the_sends_once_storage_has_the_messages() {
    let mut fixture = setup(|_| ());
    fixture.hold_storage = true;
    fixture.publish(1, 0, "a");
    fixture.publish(2, 0, "b");
    fixture.publish(1, 1, "c");
    assert!(fixture.lines(1).is_empty() && fixture.lines(2).is_empty());
    fixture.release_storage();
    assert_eq!(fixture.lines(1), ["receipt 1:0 at 0", "receipt 1:1 at 2"]);
    assert_eq!(fixture.lines(2), ["receipt 1:0 at 1"]);
}

#[test]
fn the_receipt_of_a_batch_has_both_of_its_sequence_ids() {
    let mut fixture = setup(|_| ());
    let metadata = MessageMetadata {
        sequence_id: 3,
        highest_sequence_id: Some(7),
        num_messages_in_batch: Some(5),
        ..MessageMetadata::default()
    };
    let command = CommandSend {
        producer_id: 1,
        sequence_id: 3,
        highest_sequence_id: Some(7),
        num_messages: Some(5),
        ..CommandSend::default()
    };
    fixture.frame(1, command, Some(build_body(&metadata, b"five")));
    assert_eq!(fixture.lines(1), ["receipt 1:3-7 at 0"]);
}

#[test]
fn a_duplicate_is_answered_in_order_and_stored_once() {
    let mut fixture = setup(|policies| policies.deduplication_enabled = Some(true));
    fixture.publish(1, 0, "a");
    fixture.publish(1, 0, "a");
    assert_eq!(fixture.lines(1), ["receipt 1:0 at 0", "receipt 1:0 known"]);
    fixture.hold_storage = true;
    for sequence in [1, 1, 0, 2] {
        fixture.publish(1, sequence, "b");
    }
    assert!(fixture.lines(1).is_empty(), "no receipt for a duplicate of what is not stored yet");
    fixture.release_storage();
    assert_eq!(fixture.lines(1), ["receipt 1:1 at 1", "receipt 1:1 known", "receipt 1:0 known", "receipt 1:2 at 2"]);
}

#[test]
fn duplicates_are_detected_by_the_commands_sequence_ids_and_the_producer_name() {
    let mut fixture = setup(|policies| policies.deduplication_enabled = Some(true));
    for (conn, sequence_ids, in_message) in
        [(1, (0, None), 0), (1, (1, Some(4)), 0), (1, (4, None), 9), (2, (4, None), 4)]
    {
        let (sequence_id, highest_sequence_id) = sequence_ids;
        let metadata =
            MessageMetadata { producer_name: "same".to_owned(), sequence_id: in_message, ..MessageMetadata::default() };
        let command = CommandSend { producer_id: 1, sequence_id, highest_sequence_id, ..CommandSend::default() };
        fixture.frame(conn, command, Some(build_body(&metadata, b"x")));
    }
    assert_eq!(fixture.lines(1), ["receipt 1:0 at 0", "receipt 1:1-4 at 1", "receipt 1:4 known"]);
    assert_eq!(fixture.lines(2), ["receipt 1:4 at 2"]);
}

#[test]
fn messages_from_a_pulsar_replicator_are_deduplicated_by_original_producer() {
    let mut fixture = TestBroker::new(options(), |policies| policies.deduplication_enabled = Some(true));
    fixture.connect(1);
    let producer_name = Some("pulsar.repl.west-->east".to_owned());
    fixture.produce(1, CommandProducer { producer_name, ..CommandProducer::default() });
    fixture.take_commands(1);
    for (producer_name, sequence_id) in [("a", 7), ("b", 3), ("a", 7), ("b", 4)] {
        let metadata =
            MessageMetadata { producer_name: producer_name.to_owned(), sequence_id, ..MessageMetadata::default() };
        let command = CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() };
        fixture.frame(1, command, Some(build_body(&metadata, b"x")));
    }
    let expected = ["receipt 1:7 at 0", "receipt 1:3 at 1", "receipt 1:7 known", "receipt 1:4 at 2"];
    assert_eq!(fixture.lines(1), expected);
}

#[test]
fn a_damaged_message_is_refused_and_the_next_one_stored() {
    let mut fixture = setup(|_| ());
    let send = |sequence_id| CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() };
    let mut damaged = build_body(&MessageMetadata::default(), b"payload").to_vec();
    *damaged.last_mut().unwrap() ^= 1;
    fixture.frame(1, send(0), Some(damaged.into()));
    assert_eq!(fixture.error_line(1, &["checksum"]), "refused 1:0 ChecksumError");
    fixture.frame(1, send(1), Some(Bytes::from_static(&[0, 0, 1, 0, 7])));
    assert_eq!(fixture.error_line(1, &["metadata"]), "refused 1:1 MetadataError");
    fixture.frame(1, send(2), None);
    assert_eq!(fixture.error_line(1, &["metadata"]), "refused 1:2 MetadataError", "there is no message at all");
    let wrong = CommandSend { highest_sequence_id: Some(4), ..send(9) };
    fixture.frame(1, wrong, Some(build_body(&MessageMetadata::default(), b"payload")));
    assert_eq!(fixture.error_line(1, &["sequence id 9", "highest sequence id 4"]), "refused 1:9 MetadataError");
    fixture.publish(1, 10, "good");
    assert_eq!(fixture.lines(1), ["receipt 1:10 at 0"]);
    assert!(fixture.closed.is_empty());
}

#[test]
fn a_namespace_that_requires_encryption_refuses_what_is_not() {
    let mut fixture = setup(|policies| policies.encryption_required = true);
    fixture.publish(1, 0, "plain");
    assert_eq!(fixture.error_line(1, &["acme/orders", "encrypted messages"]), "refused 1:0 MetadataError");
    let key = EncryptionKeys { key: "k".to_owned(), value: Bytes::from_static(b"v"), metadata: Vec::new() };
    fixture.send(1, 1, MessageMetadata { encryption_keys: vec![key], ..MessageMetadata::default() }, b"secret");
    assert_eq!(fixture.lines(1), ["receipt 1:1 at 0"]);
}

#[test]
fn a_terminated_topic_takes_no_message_and_no_producer() {
    let mut fixture = setup(|_| ());
    fixture.publish(1, 0, "last");
    fixture.topic_op(TopicOp::Terminate);
    fixture.publish(1, 1, "late");
    fixture.take_commands(2);
    fixture.produce(2, CommandProducer { producer_id: 2, request_id: 9, ..CommandProducer::default() });
    assert_eq!(fixture.lines(1), ["receipt 1:0 at 0", "close producer 1"]);
    assert_eq!(fixture.error_line(2, &["persistent://acme/orders/t is terminated"]), "error 9 TopicTerminatedError");
}

#[test]
fn a_message_of_an_unknown_producer_closes_the_connection() {
    let mut fixture = setup(|_| ());
    let command = CommandSend { producer_id: 5, sequence_id: 0, ..CommandSend::default() };
    fixture.frame(1, command, Some(build_body(&MessageMetadata::default(), b"x")));
    assert_eq!(fixture.error_line(1, &["producer 5", "already been closed"]), "error - UnknownError");
    assert!(fixture.closed.contains_key(&1));
    fixture.send_command(2, close(1, 7));
    fixture.publish(2, 0, "after its close");
    assert_eq!(fixture.lines(2), ["success 7", "error - UnknownError"]);
}

#[test]
fn in_flight_messages_of_a_producer_that_the_broker_closed_are_dropped() {
    let mut fixture = setup(|_| ());
    fixture.topic_op(TopicOp::Unload);
    assert_eq!(fixture.lines(1), ["close producer 1"]);
    fixture.publish(1, 0, "a");
    assert_eq!((fixture.lines(1), fixture.closed.len()), (vec![], 0), "the client sends it again");
    fixture.produce(1, CommandProducer { request_id: 8, producer_name: Some("p1".to_owned()), ..Default::default() });
    fixture.publish(1, 0, "a");
    assert_eq!(fixture.lines(1), ["producer 8 p1", "receipt 1:0 at 0"]);
}

#[test]
fn a_close_is_answered_behind_the_receipts_of_what_was_sent_before_it() {
    let mut fixture = setup(|_| ());
    fixture.hold_storage = true;
    fixture.publish(1, 0, "a");
    fixture.publish(2, 0, "b");
    fixture.publish(1, 1, "c");
    fixture.send_command(1, close(1, 7));
    fixture.send_command(1, close(5, 8));
    assert_eq!(fixture.lines(1), ["success 8"], "a producer that never was is closed at once");
    fixture.release_storage();
    assert_eq!(fixture.lines(1), ["receipt 1:0 at 0", "receipt 1:1 at 2", "success 7"]);
    assert_eq!(fixture.lines(2), ["receipt 1:0 at 1"]);
}

#[test]
fn a_close_is_answered_though_its_topic_ends_before_the_messages_are_stored() {
    for is_deleted in [true, false] {
        let mut fixture = setup(|_| ());
        fixture.publish(1, 0, "a");
        fixture.take_commands(1);
        fixture.hold_storage = true;
        fixture.publish(1, 1, "b");
        fixture.send_command(1, close(1, 7));
        assert!(fixture.lines(1).is_empty());
        if is_deleted {
            fixture.topic_op(TopicOp::Delete { force: Force::Yes });
        } else {
            fixture.fence();
        }
        fixture.release_storage();
        assert_eq!(fixture.lines(1), ["success 7"], "deleted: {is_deleted}");
    }
}

#[test]
fn a_full_disk_refuses_messages_and_sends_new_producers_away_until_there_is_space() {
    let mut fixture = setup(|_| ());
    fixture.broker.set_log_full(true);
    fixture.publish(1, 0, "a");
    assert_eq!(fixture.error_line(1, &["disk of this region is nearly full"]), "refused 1:0 PersistenceError");
    fixture.produce(1, CommandProducer { producer_id: 2, request_id: 9, ..CommandProducer::default() });
    assert_eq!(fixture.error_line(1, &["disk of this region is nearly full"]), "error 9 ServiceNotReady");
    fixture.broker.set_log_full(false);
    fixture.advance(Duration::from_secs(1));
    fixture.publish(1, 0, "a");
    assert_eq!(fixture.lines(1), ["receipt 1:0 at 0"]);
}
