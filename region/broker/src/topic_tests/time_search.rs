//! Tests of seeks and expiry by time when producer clocks are wrong.

use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, StartAt, TopicOp};
use base::{EntryId, SubscriptionName};
use std::time::Duration;
use tenancy::Policies;
use wire::pulsar::{CommandProducer, CommandSubscribe, KeyValue, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);

/// A producer, and a subscription that acknowledges nothing.
fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    broker.connect(1);
    broker.produce(1, CommandProducer::default());
    broker.subscribe(1, CommandSubscribe::default());
    broker.take_commands(1);
    broker
}

fn publish(broker: &mut TestBroker, sequence_id: u64, publish_time: u64) {
    broker.send(1, sequence_id, MessageMetadata { publish_time, ..MessageMetadata::default() }, b"x");
}

/// Unacknowledged entries of the subscription.
fn backlog(broker: &mut TestBroker) -> u64 {
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.subscriptions["s"].backlog.msg_backlog
}

fn first_at(broker: &mut TestBroker, publish_time_ms: u64) -> EntryId {
    let replies = broker.topic_op(TopicOp::FirstAt { publish_time_ms });
    let [AdminReply::MessageId(found)] = &replies[..] else { panic!("{replies:?}") };
    found.position.entry
}

#[test]
fn a_slow_producer_clock_does_not_expire_fresh_messages() {
    let mut broker = fixture(|policies| policies.message_ttl_s = Some(60));
    let now = broker.now.wall_ms;
    publish(&mut broker, 0, now);
    publish(&mut broker, 1, now - 3_600_000);
    publish(&mut broker, 2, now + 3_600_000);
    broker.advance(50 * SECOND);
    assert_eq!(backlog(&mut broker), 3);
    let now = broker.now.wall_ms;
    publish(&mut broker, 3, now - 3_600_000);
    broker.advance(15 * SECOND);
    assert_eq!(backlog(&mut broker), 1, "what was stored a minute ago is gone, whatever its producer said");
    broker.advance(60 * SECOND);
    assert_eq!(backlog(&mut broker), 0);
}

#[test]
fn imported_messages_are_found_by_their_publish_times_and_their_ttl_starts_over() {
    let mut broker = fixture(|policies| policies.message_ttl_s = Some(60));
    let metadata = vec![KeyValue { key: api::request::IMPORTER.to_owned(), value: "true".to_owned() }];
    broker.connect(2);
    broker.produce(2, CommandProducer { metadata, ..CommandProducer::default() });
    let now = broker.now.wall_ms;
    let start = broker.now.wall_ms - 3_600_000;
    // The third clock is slow, and the last one is ahead of the broker's.
    for (sequence, publish_time) in (0..).zip([start, start + 20_000, 0, start + 40_000, now + 3_600_000]) {
        broker.send(2, sequence, MessageMetadata { publish_time, ..MessageMetadata::default() }, b"x");
    }
    let found = [0, 10_000, 20_000, 30_000, 50_000].map(|after_ms| first_at(&mut broker, start + after_ms).0);
    assert_eq!(found, [0, 1, 1, 3, 4]);
    broker.advance(50 * SECOND);
    assert_eq!(backlog(&mut broker), 5);
    broker.advance(20 * SECOND);
    assert_eq!(backlog(&mut broker), 0);
}

#[test]
fn a_seek_by_time_is_correct_despite_wrong_producer_clocks() {
    let mut broker = fixture(|_| ());
    let start = broker.now.wall_ms;
    for sequence in 0..20 {
        let slow = if sequence % 3 == 0 { 7_200_000 } else { 0 };
        let now = broker.now.wall_ms;
        publish(&mut broker, sequence, now - slow);
        broker.advance(SECOND);
    }
    for wanted in 0..20 {
        assert_eq!(first_at(&mut broker, start + u64::try_from(wanted).unwrap() * 1000), EntryId(wanted));
    }
    let name = SubscriptionName::parse("s").unwrap();
    broker.topic_op(TopicOp::Reset { name, to: StartAt::Time(start + 15_000) });
    assert_eq!(backlog(&mut broker), 5);
}

#[test]
fn a_seek_to_its_publish_time_finds_a_message_whose_producers_clock_is_ahead() {
    let mut broker = fixture(|_| ());
    let mut published = Vec::new();
    for sequence in 0..60 {
        // Three producers, one of which has a correct clock.
        let time = broker.now.wall_ms + [0, 900, 37][usize::try_from(sequence % 3).unwrap()];
        publish(&mut broker, sequence, time);
        published.push(time);
        broker.advance(Duration::from_millis(20));
    }
    for (own, time) in (0..).zip(&published) {
        let first = published.iter().position(|other| other >= time).unwrap();
        assert!(first <= own);
        assert_eq!(first_at(&mut broker, *time), EntryId(i64::try_from(first).unwrap()), "I2 {own}");
    }
}

#[test]
fn a_clock_hours_ahead_shifts_a_seek_by_one_second_and_does_not_delay_expiry() {
    let mut broker = fixture(|policies| policies.message_ttl_s = Some(60));
    let now = broker.now.wall_ms;
    publish(&mut broker, 0, now + 3_600_000);
    broker.advance(30 * SECOND);
    publish(&mut broker, 1, now + 30_000);
    assert_eq!(first_at(&mut broker, now + 1_000), EntryId(0));
    assert_eq!(first_at(&mut broker, now + 1_001), EntryId(1));
    broker.advance(35 * SECOND);
    assert_eq!(backlog(&mut broker), 1, "expiry goes by the broker's clock alone");
}

#[test]
fn a_seek_that_hits_the_scan_limit_lands_early_and_never_late() {
    let mut broker = fixture(|_| ());
    let now = broker.now.wall_ms;
    let large = vec![0; usize::try_from(topic::subscriptions::time_search::SCAN_BYTES).unwrap()];
    for sequence in 0..20 {
        let metadata = MessageMetadata { publish_time: now + sequence, ..MessageMetadata::default() };
        broker.send(1, sequence, metadata, &large);
    }
    assert_eq!(first_at(&mut broker, now + 5), EntryId(5));
    assert_eq!(first_at(&mut broker, now + 19), EntryId(i64::from(topic::subscriptions::time_search::SCANS_MAX)), "I2");
}

#[test]
fn a_node_with_a_slow_clock_does_not_make_messages_old() {
    let mut broker = fixture(|policies| policies.message_ttl_s = Some(60));
    publish(&mut broker, 0, 0);
    let right = broker.now.wall_ms;
    broker.now.wall_ms -= 3_600_000; // Another node takes over, or this one's clock is set back.
    publish(&mut broker, 1, 0);
    broker.now.wall_ms = right;
    broker.advance(SECOND);
    assert_eq!(backlog(&mut broker), 2, "PublishQueue I4");
}

#[test]
fn the_last_message_is_known_after_a_restart_from_a_checkpoint_of_everything() {
    let mut broker = fixture(|policies| policies.deduplication_enabled = Some(true));
    publish(&mut broker, 0, 1);
    publish(&mut broker, 1, 1);
    broker.advance(31 * SECOND);
    broker.topic_op(TopicOp::Unload);
    let replies = broker.topic_op(TopicOp::LastMessageId);
    let [AdminReply::MessageId(last)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(last.position.entry, EntryId(1));
}
