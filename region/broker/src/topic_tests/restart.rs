//! Tests of reopening a topic from its log after a crash.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use std::time::Duration;
use tenancy::Policies;
use wire::commands::position;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandAck, CommandGetLastMessageId, MessageIdData, MessageMetadata, ProducerAccessMode};

/// A topic with the messages a, b, c and a batch of three, and the consumer of a subscription that has them all.
fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.subscribe(1, earliest(2, SubType::Shared));
    broker.flow(1, 100);
    for (sequence, text) in [(0, "a"), (1, "b"), (2, "c")] {
        broker.publish(1, sequence, text);
    }
    batch(&mut broker, 3);
    assert_eq!(broker.lines(1).len(), 10);
    broker
}

fn batch(broker: &mut TestBroker, sequence: u64) {
    let metadata = MessageMetadata { num_messages_in_batch: Some(3), ..MessageMetadata::default() };
    broker.send(1, sequence, metadata, b"batch");
}

fn restart(broker: &mut TestBroker) {
    broker.restart();
    broker.connect(1);
}

/// The index of an entry's last message, from the admin API.
fn index(broker: &mut TestBroker, entry: u64) -> u64 {
    let replies = broker.topic_op(TopicOp::Entry { position: position(&broker.id(entry)) });
    let [AdminReply::Entry(found)] = &replies[..] else { panic!("{replies:?}") };
    found.head.index
}

#[test]
fn a_subscription_resumes_with_its_unacknowledged_messages() {
    let mut broker = fixture(|_| ());
    broker.ack(1, &[0, 2], None);
    let rest = MessageIdData { ack_set: vec![0b100], ..broker.id(3) };
    broker.send_command(1, CommandAck { consumer_id: 1, message_id: vec![rest], ..CommandAck::default() });
    restart(&mut broker);
    broker.subscribe(1, earliest(7, SubType::Shared));
    broker.flow(1, 100);
    assert_eq!(broker.lines(1), ["success 7", "message 1 at 1 b", "message 1 at 3 batch left [4]"]);
}

#[test]
fn message_indexes_continue_with_or_without_a_full_replay() {
    for deduplication in [false, true] {
        let mut broker = fixture(|policies| policies.deduplication_enabled = Some(deduplication));
        assert_eq!((index(&mut broker, 2), index(&mut broker, 3)), (2, 5));
        restart(&mut broker);
        broker.produce(1, named(7, "p"));
        batch(&mut broker, 4);
        broker.lines(1);
        assert_eq!(index(&mut broker, 0), 8, "deduplication {deduplication}: the first entry of the next ledger");
    }
}

#[test]
fn a_producer_gets_its_last_sequence_id_and_duplicates_are_detected() {
    // With and without a checkpoint, and with messages after it.
    for (before, after) in [(0, 0), (31, 0), (31, 1)] {
        let mut broker = fixture(|policies| policies.deduplication_enabled = Some(true));
        broker.advance(Duration::from_secs(before));
        for more in 0..after {
            broker.publish(1, 4 + more, "later");
        }
        restart(&mut broker);
        broker.produce(1, named(7, "p"));
        let last = 3 + after;
        assert_eq!(broker.lines(1), [format!("producer 7 p last {last}")]);
        broker.publish(1, last, "again");
        broker.publish(1, last + 1, "new");
        assert_eq!(broker.lines(1), [format!("receipt 1:{last} known"), format!("receipt 1:{} at 0", last + 1)]);
    }
}

#[test]
fn a_message_without_a_receipt_may_be_sent_again_and_is_there_once() {
    for is_stored in [false, true] {
        let mut broker = fixture(|policies| policies.deduplication_enabled = Some(true));
        if is_stored {
            // The process dies before the client reads the receipt.
            broker.publish(1, 4, "d");
        } else {
            broker.hold_storage = true;
            broker.publish(1, 4, "d");
            assert!(broker.lines(1).is_empty());
        }
        restart(&mut broker);
        broker.produce(1, named(7, "p"));
        broker.publish(1, 4, "d");
        broker.publish(1, 5, "e");
        broker.subscribe(1, earliest(8, SubType::Shared));
        broker.take_commands(1);
        broker.flow(1, 100);
        let texts: Vec<String> =
            broker.lines(1).iter().map(|line| line.split(' ').nth(4).unwrap().to_owned()).collect();
        assert_eq!(texts, ["a", "b", "c", "batch", "d", "e"], "stored before: {is_stored}");
    }
}

#[test]
fn the_last_message_and_its_batch_are_known_again() {
    for (seconds, deduplication) in [(0, false), (0, true), (31, true)] {
        let mut broker = fixture(|policies| policies.deduplication_enabled = Some(deduplication));
        broker.advance(Duration::from_secs(seconds));
        restart(&mut broker);
        broker.subscribe(1, earliest(7, SubType::Shared));
        broker.send_command(1, CommandGetLastMessageId { consumer_id: 1, request_id: 8 });
        assert_eq!(broker.lines(1), ["success 7", "last 8 3 batch 2 acked -1"], "deduplication {deduplication}");
    }
}

#[test]
fn an_earlier_exclusive_producer_is_fenced_by_the_next_epoch() {
    let mut broker = TestBroker::new(options(), |_| ());
    let exclusive = |topic_epoch| wire::pulsar::CommandProducer {
        producer_access_mode: Some(ProducerAccessMode::Exclusive as i32),
        topic_epoch,
        ..named(7, "p")
    };
    broker.connect(1);
    broker.produce(1, exclusive(None));
    assert_eq!(broker.lines(1), ["producer 7 p epoch 0"]);
    restart(&mut broker);
    broker.produce(1, exclusive(None));
    assert_eq!(broker.lines(1), ["producer 7 p epoch 1"]);
    restart(&mut broker);
    broker.produce(1, exclusive(Some(0)));
    assert_eq!(broker.lines(1), ["error 7 ProducerFenced"]);
    broker.produce(1, exclusive(Some(1)));
    assert_eq!(broker.lines(1), ["producer 7 p epoch 1"], "the same one comes back");
}

#[test]
fn requests_during_opening_are_served_in_order() {
    let mut broker = fixture(|_| ());
    restart(&mut broker);
    broker.connect(2);
    broker.hold_meta = true;
    broker.produce(1, named(7, "p"));
    broker.produce(2, named(8, "p"));
    broker.subscribe(1, earliest(9, SubType::Exclusive));
    assert!(broker.lines(1).is_empty() && broker.lines(2).is_empty());
    broker.close(2);
    broker.release_meta();
    assert_eq!(broker.lines(1), ["producer 7 p", "success 9"]);
}
