//! Thousands of topics on one broker: what each of them costs while nobody uses it, and that they take turns.

use crate::bed::clients::named;
use crate::bed::{Bed, TOPIC, options};
use crate::closings::CLOSINGS_MAX;
use crate::topic::Topic;
use crate::topics::{DUE_AT_ONCE_MAX, ROOMY_MAX};
use std::ops::Range;
use std::time::Duration;
use wire::payload::build_body;
use wire::pulsar::{CommandProducer, CommandSend, MessageMetadata};

/// Each of these topics gets a durable subscription, a producer of connection 1, and a message.
fn fill(bed: &mut Bed, numbers: Range<usize>) {
    for number in numbers {
        let (topic, producer_id) = (format!("{TOPIC}-{number}"), number as u64 + 1);
        let initial_subscription_name = Some("s".to_owned());
        bed.produce(1, CommandProducer { topic, producer_id, initial_subscription_name, ..CommandProducer::default() });
        let body = build_body(&MessageMetadata::default(), b"x");
        bed.frame(1, CommandSend { producer_id, ..CommandSend::default() }, Some(body));
        let said = bed.said(1);
        assert!(said[1].starts_with("receipt"), "{said:?}");
    }
}

/// Bytes that a broker with so many topics holds, its metadata and storage aside.
fn bytes_held(topics: usize) -> usize {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    fill(&mut bed, 0..topics);
    // Topics that are only asked for push the others out of those with spare room.
    bed.hold_meta = true;
    for number in topics..topics + ROOMY_MAX {
        let (topic, producer_id) = (format!("{TOPIC}-{number}"), number as u64 + 1);
        bed.produce(1, CommandProducer { topic, producer_id, ..CommandProducer::default() });
    }
    let broker = bed.broker;
    usize::try_from(-allocation_counter::measure(|| drop(broker)).bytes_current).unwrap()
}

#[test]
fn an_idle_topic_with_a_subscription_a_producer_and_a_message_is_small() {
    assert!(size_of::<Topic>() <= 3_584, "the next size that the allocator has is 4,096 bytes");
    // Of the 10,700 bytes that each of 100,000 topics has in a GiB, metadata, bookie and allocator need a third.
    let each = (bytes_held(300) - bytes_held(100)) / 200;
    assert!((size_of::<Topic>()..=6_500).contains(&each), "Topics I4: {each} bytes a topic");
}

#[test]
fn deadlines_that_fall_together_leave_room_for_other_inputs() {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    fill(&mut bed, 0..DUE_AT_ONCE_MAX + 1);
    bed.now.mono = bed.broker.topics.next_deadline().unwrap();
    for is_one_left in [true, false] {
        bed.broker.on_deadline(bed.now);
        assert_eq!(bed.broker.topics.next_deadline() == Some(bed.now.mono), is_one_left);
    }
}

#[test]
fn at_a_shutdown_logs_close_in_turns_and_none_opens_again() {
    let (mut bed, topics) = (Bed::new(options(), |_| ()), CLOSINGS_MAX + 10);
    bed.connect(1);
    fill(&mut bed, 0..topics);
    bed.hold_meta = true;
    bed.broker.begin_shutdown(bed.now);
    bed.pass(Duration::from_secs(1));
    assert_eq!(bed.held_meta.len(), 2 * CLOSINGS_MAX, "Closings I1: a ledger of messages and one of cursors each");
    bed.release_meta();
    assert_eq!(bed.said(1).len(), topics, "every producer is closed");
    bed.produce(1, named(7, "p"));
    assert_eq!(bed.refusal(1, &[TOPIC, "stopping"]), "error 7 ServiceNotReady");
    assert!(bed.broker.is_idle());
}
