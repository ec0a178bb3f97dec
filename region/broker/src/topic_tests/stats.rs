//! Tests of topic stats and metrics across deletions, restarts and stalled storage.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, FailureKind, Force, TopicOp};
use api::stats::{BacklogAgeScope, TopicMetrics, TopicStats};
use base::{SubscriptionName, TopicName};
use meta_api::Write;
use std::time::Duration;
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;

/// Three messages stored 9, 6 and 3 seconds ago, with publish times 1000, 1001 and 1002.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.subscribe(1, earliest(2, SubType::Shared));
    broker.flow(1, 100);
    for number in 0..3 {
        broker.send(1, number, MessageMetadata { publish_time: 1000 + number, ..MessageMetadata::default() }, b"x");
        broker.advance(Duration::from_secs(3));
    }
    broker
}

fn stats(broker: &mut TestBroker, dated: BacklogAgeScope) -> TopicStats {
    let replies = broker.topic_op(TopicOp::DatedStats(dated));
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    (**stats).clone()
}

fn metrics(broker: &mut TestBroker) -> Vec<TopicMetrics> {
    let replies = broker.command(AdminCommand::TopicMetrics { after: None });
    let [AdminReply::TopicMetrics { list, last: None }] = &replies[..] else { panic!("{replies:?}") };
    list.clone()
}

/// Reloads the topic and empties its cache.
fn make_cold(broker: &mut TestBroker) {
    broker.restart();
    broker.topic_op(TopicOp::Stats);
    broker.broker.topics.by_slot.values_mut().for_each(|topic| topic.path.log.evict_cache());
}

#[test]
fn the_age_of_a_backlog_is_that_of_its_first_unacknowledged_message() {
    let mut broker = fixture();
    let first = stats(&mut broker, BacklogAgeScope::Slowest).storage;
    assert_eq!((first.oldest_backlog_message_age_seconds, first.earliest_msg_publish_time_in_backlogs), (9, 0));
    assert_eq!(first.oldest_backlog_message_subscription_name.as_deref(), Some("s"));
    broker.ack(1, &[0, 2], None);
    let second = stats(&mut broker, BacklogAgeScope::Each);
    assert_eq!(second.storage.oldest_backlog_message_age_seconds, 6);
    assert_eq!(second.subscriptions["s"].backlog.earliest_msg_publish_time_in_backlog, 1001);
    assert_eq!(second.storage.non_contiguous_deleted_messages_ranges, 1);
    broker.ack(1, &[1], None);
    assert_eq!(stats(&mut broker, BacklogAgeScope::Each).storage.oldest_backlog_message_age_seconds, -1);
}

#[test]
fn lag_counts_the_messages_of_batches_and_dates_the_oldest() {
    let mut broker = fixture();
    let lag = |broker: &mut TestBroker| stats(broker, BacklogAgeScope::Lag).subscriptions["s"].lag.unwrap();
    let first = lag(&mut broker);
    assert_eq!(first.messages, 3);
    broker.send(1, 3, MessageMetadata { num_messages_in_batch: Some(40), ..MessageMetadata::default() }, b"x");
    assert_eq!((lag(&mut broker).messages, lag(&mut broker).since_ms), (43, first.since_ms));
    broker.ack(1, &[0, 1], Some(1));
    make_cold(&mut broker);
    assert_eq!((lag(&mut broker).messages, lag(&mut broker).since_ms), (41, Some(first.since_ms.unwrap() + 6_000)));
    assert_eq!(
        stats(&mut broker, BacklogAgeScope::Each).subscriptions["s"].lag,
        None,
        "Pulsar's stats keep their fields"
    );
}

#[test]
fn lag_is_exact_with_uneven_batches_and_acknowledgement_holes() {
    let sizes = [1, 500, 2, 1, 90, 7];
    for acked in 0..1 << sizes.len() {
        let mut broker = TestBroker::new(options(), |_| ());
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        broker.subscribe(1, earliest(2, SubType::Shared));
        broker.flow(1, 1_000);
        for (number, size) in (0..).zip(sizes) {
            broker.send(
                1,
                number,
                MessageMetadata { num_messages_in_batch: Some(size), ..MessageMetadata::default() },
                b"x",
            );
        }
        let (done, left): (Vec<_>, Vec<_>) = (0..).zip(sizes).partition(|(number, _)| (acked >> number) & 1 == 1);
        broker.ack(1, &Vec::from_iter(done.iter().map(|(number, _)| *number)), None);
        let lag = stats(&mut broker, BacklogAgeScope::Lag).subscriptions["s"].lag.unwrap();
        assert_eq!(lag.messages, left.iter().map(|(_, size)| u64::from(size.unsigned_abs())).sum::<u64>(), "{left:?}");
    }
}

#[test]
fn after_a_restart_times_come_from_the_log_and_are_read_once() {
    let mut broker = fixture();
    let before = stats(&mut broker, BacklogAgeScope::Slowest).last_publish_time_stamp;
    make_cold(&mut broker);
    let after = stats(&mut broker, BacklogAgeScope::Each);
    assert_eq!((after.storage.earliest_msg_publish_time_in_backlogs, after.last_publish_time_stamp), (1000, before));
    let reads = metrics(&mut broker)[0].entries.reads;
    assert_eq!(stats(&mut broker, BacklogAgeScope::Slowest).storage.oldest_backlog_message_age_seconds, 9);
    assert_eq!(metrics(&mut broker)[0].entries.reads, reads, "backlog_age I2");
}

#[test]
fn stats_do_not_hang_with_the_storage() {
    let mut broker = fixture();
    make_cold(&mut broker);
    broker.hold_storage = true;
    assert!(broker.topic_op(TopicOp::DatedStats(BacklogAgeScope::Slowest)).is_empty());
    assert!(broker.topic_op(TopicOp::DatedStats(BacklogAgeScope::Each)).is_empty());
    broker.advance(Duration::from_millis(500));
    let replies = broker.replies();
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("backlog_age I1: {replies:?}") };
    assert_eq!(
        (stats.storage.oldest_backlog_message_age_seconds, stats.subscriptions["s"].backlog.msg_backlog),
        (-1, 3)
    );
    broker.advance(Duration::from_secs(5));
    assert!(matches!(&broker.replies()[..], [AdminReply::Failed(failure)] if failure.kind == FailureKind::Unavailable));
}

#[test]
fn outgoing_traffic_stays_counted_after_its_subscription_is_deleted() {
    let mut broker = fixture();
    broker.topic_op(TopicOp::DeleteSubscription { name: SubscriptionName::parse("s").unwrap(), force: Force::Yes });
    let stats = stats(&mut broker, BacklogAgeScope::Slowest);
    assert_eq!((stats.subscriptions.len(), stats.traffic.msg_out_counter), (0, 3));
}

#[test]
fn a_namespace_counts_each_message_once_and_until_it_is_deleted() {
    let mut broker = fixture();
    let counted = |broker: &mut TestBroker| {
        broker.topic_op(TopicOp::Stats);
        let topic = metrics(broker).remove(0);
        (topic.counters.messages_in, topic.namespace_counters.messages_in)
    };
    assert_eq!([counted(&mut broker), counted(&mut broker)], [(3, 3), (3, 3)]);
    broker.publish(1, 3, "nobody looks before the topic ends");
    broker.topic_op(TopicOp::Unload);
    assert!(metrics(&mut broker).is_empty());
    assert_eq!(counted(&mut broker), (0, 4), "Tally I1");
    broker.topic_op(TopicOp::Unload);
    broker.write(Write::Delete { key: tenancy::keys::namespace_key(TopicName::parse(TOPIC).unwrap().namespace()) });
    broker.set_policies(|_| ());
    assert_eq!(counted(&mut broker), (0, 0));
}

#[test]
fn a_message_in_chunks_counts_once_for_its_producer() {
    let mut broker = fixture();
    assert!(!stats(&mut broker, BacklogAgeScope::Slowest).traffic.msg_chunk_published);
    for chunk_id in [Some(0), Some(1)] {
        let uuid = Some("p-3".to_owned());
        let num_chunks_from_msg = Some(2);
        let total_chunk_msg_size = Some(2);
        let chunk = MessageMetadata { uuid, chunk_id, num_chunks_from_msg, total_chunk_msg_size, ..Default::default() };
        broker.send(1, 3, chunk, b"x");
    }
    let stats = stats(&mut broker, BacklogAgeScope::Slowest);
    assert_eq!((stats.traffic.msg_chunk_published, stats.publishers[0].chunked_message_rate), (true, 1.0));
}
