//! Tests with many topics on one broker: memory per idle topic, and bounded work per step.

use super::primary::{regions, set_primary, start_switchover};
use super::replicated::EAST;
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use crate::topics::primary_changes::APPLIED_PER_STEP;
use crate::topics::{DUE_AT_ONCE_MAX, UNSHRUNK_MAX};
use context::close_limiter::CONCURRENT_CLOSES_MAX;
use std::ops::Range;
use std::time::Duration;
use topic::Topic;
use wire::payload::build_body;
use wire::pulsar::{CommandProducer, CommandSend, MessageMetadata};

/// Each of these topics gets a durable subscription, a producer of connection 1, and a message.
fn fill(broker: &mut TestBroker, numbers: Range<usize>) {
    for number in numbers {
        let topic = format!("{TOPIC}-{number}");
        let producer_id = number as u64 + 1;
        let initial_subscription_name = Some("s".to_owned());
        broker.produce(
            1,
            CommandProducer { topic, producer_id, initial_subscription_name, ..CommandProducer::default() },
        );
        let body = build_body(&MessageMetadata::default(), b"x");
        broker.frame(1, CommandSend { producer_id, ..CommandSend::default() }, Some(body));
        let said = broker.lines(1);
        assert!(said[1].starts_with("receipt"), "{said:?}");
    }
}

/// Memory that a broker with this many topics holds, excluding metadata and storage.
fn bytes_held(topics: usize) -> usize {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fill(&mut fixture, 0..topics);
    // Topics that are merely opening evict the others from the set that may keep spare capacity.
    fixture.hold_meta = true;
    // They have the same names in every run, because names decide how full the nodes of a map are.
    for number in 0..UNSHRUNK_MAX {
        let topic = format!("{TOPIC}-opening-{number}");
        let producer_id = (topics + number) as u64 + 1;
        fixture.produce(1, CommandProducer { topic, producer_id, ..CommandProducer::default() });
    }
    let broker = fixture.broker;
    usize::try_from(-allocation_counter::measure(|| drop(broker)).bytes_current).unwrap()
}

#[test]
fn an_idle_topic_with_a_subscription_a_producer_and_a_message_is_small() {
    assert!(size_of::<Topic>() <= 3_584, "the next size that the allocator has is 4,096 bytes");
    // With 100,000 topics per GiB each has 10,700 bytes, of which metadata, bookie and allocator need a third.
    let each = (bytes_held(300) - bytes_held(100)) / 200;
    assert!((size_of::<Topic>()..=6_500).contains(&each), "Topics I4: {each} bytes a topic");
}

#[test]
fn deadlines_that_fall_together_leave_room_for_other_inputs() {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    fill(&mut broker, 0..DUE_AT_ONCE_MAX + 1);
    broker.now.mono = broker.broker.topics.next_deadline().unwrap();
    for is_one_left in [true, false] {
        broker.broker.on_deadline(broker.now);
        assert_eq!(broker.broker.topics.next_deadline() == Some(broker.now.mono), is_one_left);
    }
}

#[test]
fn at_shutdown_logs_close_a_few_at_a_time_and_none_reopens() {
    let mut broker = TestBroker::new(options(), |_| ());
    let topics = CONCURRENT_CLOSES_MAX + 10;
    broker.connect(1);
    fill(&mut broker, 0..topics);
    broker.hold_meta = true;
    broker.broker.begin_shutdown(broker.now);
    broker.advance(Duration::from_secs(1));
    assert_eq!(
        broker.held_meta.len(),
        2 * CONCURRENT_CLOSES_MAX,
        "CloseLimiter I1: a ledger of messages and one of cursors each"
    );
    broker.release_meta();
    assert_eq!(broker.lines(1).len(), topics, "every producer is closed");
    broker.produce(1, named(7, "p"));
    assert_eq!(broker.error_line(1, &[TOPIC, "stopping"]), "error 7 ServiceNotReady");
    assert!(broker.broker.is_idle());
}

#[test]
fn a_move_reaches_the_topics_in_steps_and_none_stores_a_message_before_its_turn() {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    let topics = 3 * APPLIED_PER_STEP;
    regions.brokers[EAST].lines(1);
    fill(&mut regions.brokers[EAST], 1..topics);
    start_switchover(&mut regions);

    let east = &mut regions.brokers[EAST];
    let count = |lines: &[String], start: &str| lines.iter().filter(|line| line.starts_with(start)).count();
    let mut lines = east.lines(1);
    assert_eq!(count(&lines, "close producer"), APPLIED_PER_STEP);
    // Its topic is the last by name.
    let producer_id = 100;
    assert!(!lines.contains(&format!("close producer {producer_id}")));
    let body = build_body(&MessageMetadata { sequence_id: 1, ..MessageMetadata::default() }, b"x");
    east.frame(1, CommandSend { producer_id, sequence_id: 1, ..CommandSend::default() }, Some(body));
    east.advance(Duration::ZERO);
    lines.extend(east.lines(1));
    assert_eq!((count(&lines, "close producer"), count(&lines, "receipt")), (topics, 0), "primary_changes I1");
}
