//! Thousands of topics on one broker: what each of them costs while nobody uses it.

use crate::bed::{Bed, TOPIC, options};
use crate::topics::ROOMY_MAX;
use std::ops::Range;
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
    let each = (bytes_held(300) - bytes_held(100)) / 200;
    assert!((size_of::<crate::topic::Topic>()..=5_000).contains(&each), "Topics I4: {each} bytes a topic");
}
