//! What stats and metrics say of a topic while subscriptions, topics and the storage come and go.

use crate::admin_command::{AdminCommand, AdminReply, FailureKind, Force, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use crate::stats::{Dated, TopicFigures, TopicStats};
use base::{SubscriptionName, TopicName};
use meta_api::Write;
use std::time::Duration;
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;

/// Three messages that were delivered 9, 6 and 3 seconds ago, and by the clock of their producer published at 1000, 1001 and 1002.
fn bed() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    bed.subscribe(1, earliest(2, SubType::Shared));
    bed.flow(1, 100);
    for number in 0..3 {
        bed.send(1, number, MessageMetadata { publish_time: 1000 + number, ..MessageMetadata::default() }, b"x");
        bed.pass(Duration::from_secs(3));
    }
    bed
}

fn stats(bed: &mut Bed, dated: Dated) -> TopicStats {
    let replies = bed.ask(TopicOp::DatedStats(dated));
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    (**stats).clone()
}

fn figures(bed: &mut Bed) -> Vec<TopicFigures> {
    let replies = bed.command(AdminCommand::Figures { after: None });
    let [AdminReply::Figures { list, last: None }] = &replies[..] else { panic!("{replies:?}") };
    list.clone()
}

/// The topic is loaded, and none of its entries is in memory.
fn make_cold(bed: &mut Bed) {
    bed.restart();
    bed.ask(TopicOp::Stats);
    bed.broker.topics.by_slot.values_mut().for_each(|topic| topic.ledger.evict_to(0));
}

#[test]
fn the_age_of_a_backlog_is_that_of_its_first_unacknowledged_message() {
    let mut bed = bed();
    let first = stats(&mut bed, Dated::Slowest).storage;
    assert_eq!((first.oldest_backlog_message_age_seconds, first.earliest_msg_publish_time_in_backlogs), (9, 0));
    assert_eq!(first.oldest_backlog_message_subscription_name.as_deref(), Some("s"));
    bed.ack(1, &[0, 2], None);
    let second = stats(&mut bed, Dated::Each);
    assert_eq!(second.storage.oldest_backlog_message_age_seconds, 6);
    assert_eq!(second.subscriptions["s"].backlog.earliest_msg_publish_time_in_backlog, 1001);
    assert_eq!(second.storage.non_contiguous_deleted_messages_ranges, 1);
    bed.ack(1, &[1], None);
    assert_eq!(stats(&mut bed, Dated::Each).storage.oldest_backlog_message_age_seconds, -1);
}

#[test]
fn after_a_restart_times_come_from_the_log_and_are_read_once() {
    let mut bed = bed();
    let before = stats(&mut bed, Dated::Slowest).last_publish_time_stamp;
    make_cold(&mut bed);
    let after = stats(&mut bed, Dated::Each);
    assert_eq!((after.storage.earliest_msg_publish_time_in_backlogs, after.last_publish_time_stamp), (1000, before));
    let reads = figures(&mut bed)[0].entries.reads;
    assert_eq!(stats(&mut bed, Dated::Slowest).storage.oldest_backlog_message_age_seconds, 9);
    assert_eq!(figures(&mut bed)[0].entries.reads, reads, "Dating I2");
}

#[test]
fn stats_do_not_hang_with_the_storage() {
    let mut bed = bed();
    make_cold(&mut bed);
    bed.hold_storage = true;
    assert!(bed.ask(TopicOp::DatedStats(Dated::Slowest)).is_empty());
    assert!(bed.ask(TopicOp::DatedStats(Dated::Each)).is_empty());
    bed.pass(Duration::from_millis(500));
    let replies = bed.replies();
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("Dating I1: {replies:?}") };
    assert_eq!(
        (stats.storage.oldest_backlog_message_age_seconds, stats.subscriptions["s"].backlog.msg_backlog),
        (-1, 3)
    );
    bed.pass(Duration::from_secs(5));
    assert!(matches!(&bed.replies()[..], [AdminReply::Failed(failure)] if failure.kind == FailureKind::Unavailable));
}

#[test]
fn what_went_out_stays_counted_when_its_subscription_ends() {
    let mut bed = bed();
    bed.ask(TopicOp::DeleteSubscription { name: SubscriptionName::parse("s").unwrap(), force: Force::Yes });
    let stats = stats(&mut bed, Dated::Slowest);
    assert_eq!((stats.subscriptions.len(), stats.traffic.msg_out_counter), (0, 3));
}

#[test]
fn a_namespace_counts_each_message_once_and_until_it_is_deleted() {
    let mut bed = bed();
    let counted = |bed: &mut Bed| {
        bed.ask(TopicOp::Stats);
        let topic = figures(bed).remove(0);
        (topic.counters.messages_in, topic.namespace_counters.messages_in)
    };
    assert_eq!([counted(&mut bed), counted(&mut bed)], [(3, 3), (3, 3)]);
    bed.publish(1, 3, "nobody looks before the topic ends");
    bed.ask(TopicOp::Unload);
    assert!(figures(&mut bed).is_empty());
    assert_eq!(counted(&mut bed), (0, 4), "Tally I1");
    bed.ask(TopicOp::Unload);
    bed.write(Write::Delete { key: tenancy::keys::namespace_key(TopicName::parse(TOPIC).unwrap().namespace()) });
    bed.set_policies(|_| ());
    assert_eq!(counted(&mut bed), (0, 0));
}

#[test]
fn a_message_in_chunks_counts_once_for_its_producer() {
    let mut bed = bed();
    assert!(!stats(&mut bed, Dated::Slowest).traffic.msg_chunk_published);
    for chunk_id in [Some(0), Some(1)] {
        let (uuid, num_chunks_from_msg, total_chunk_msg_size) = (Some("p-3".to_owned()), Some(2), Some(2));
        let chunk = MessageMetadata { uuid, chunk_id, num_chunks_from_msg, total_chunk_msg_size, ..Default::default() };
        bed.send(1, 3, chunk, b"x");
    }
    let stats = stats(&mut bed, Dated::Slowest);
    assert_eq!((stats.traffic.msg_chunk_published, stats.publishers[0].chunked_message_rate), (true, 1.0));
}
