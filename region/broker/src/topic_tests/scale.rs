//! Tests with thousands of consumers or subscriptions on one topic: work is metered, scales linearly and is spread over steps.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use context::work::{HANDLE_UNITS, STEP_UNITS_MAX, SUBSCRIPTION_UNITS, SUBSCRIPTIONS_PER_STEP};
use std::ops::RangeInclusive;
use std::time::Duration;
use subscription::VISITS;
use tenancy::Policies;
use topic::Topic;
use topic::backlog::EXPIRED_AT_ONCE_MAX;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandCloseConsumer, CommandFlow, CommandProducer, CommandSubscribe, MessageMetadata};

const NON_PERSISTENT: &str = "non-persistent://acme/orders/t";
const PRODUCER: u64 = 1;
const CROWD: u64 = 2;
const OTHER: u64 = 3;

fn start(topic: &str, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    (PRODUCER..=OTHER).for_each(|conn| broker.connect(conn));
    broker.produce(PRODUCER, CommandProducer { topic: topic.to_owned(), ..named(1, "p") });
    broker
}

fn join(broker: &mut TestBroker, (conn, consumer_id): (u64, u64), topic: &str, subscription: &str, kind: SubType) {
    let topic = topic.to_owned();
    let subscription = subscription.to_owned();
    broker.subscribe(conn, CommandSubscribe { topic, subscription, consumer_id, ..earliest(0, kind) });
}

/// One subscription per id, each with a consumer of [`CROWD`] that has permits.
fn fan_out(broker: &mut TestBroker, topic: &str, ids: RangeInclusive<u64>) {
    for consumer_id in ids {
        join(broker, (CROWD, consumer_id), topic, &format!("s{consumer_id}"), SubType::Exclusive);
        broker.send_command(CROWD, CommandFlow { consumer_id, message_permits: 100 });
    }
}

fn add_idle_subscriptions(broker: &mut TestBroker, count: u64) {
    fan_out(broker, TOPIC, 1..=count);
    broker.close(CROWD);
    broker.advance(Duration::ZERO);
}

fn publish_keys(broker: &mut TestBroker, numbers: RangeInclusive<u64>) {
    for number in numbers {
        let metadata = MessageMetadata { partition_key: Some(format!("key-{number}")), ..MessageMetadata::default() };
        broker.send(PRODUCER, number, metadata, b"x");
    }
}

fn topic(broker: &TestBroker) -> &Topic {
    broker.broker.topics.by_slot.values().next().unwrap()
}

/// The number of consumers visited while `act` runs.
fn visits(act: impl FnOnce()) -> usize {
    let before = VISITS.get();
    act();
    VISITS.get() - before
}

#[test]
fn idle_subscriptions_add_no_work_to_a_message() {
    let work = [2, 200].map(|idle| {
        let mut broker = start(TOPIC, |_| ());
        add_idle_subscriptions(&mut broker, idle);
        join(&mut broker, (OTHER, 1), TOPIC, "live", SubType::Exclusive);
        broker.flow(OTHER, 100);
        let before = broker.broker.out.work.total();
        for number in 0..10 {
            broker.publish(PRODUCER, number, "x");
            broker.ack(OTHER, &[number], None);
        }
        assert_eq!(broker.delivered.len(), 10);
        broker.broker.out.work.total() - before
    });
    assert_eq!(work[0], work[1], "SubscriptionIndex I1");
}

#[test]
fn a_wide_fan_out_takes_several_steps_and_misses_no_subscription() {
    let mut broker = start(TOPIC, |_| ());
    let count = STEP_UNITS_MAX / SUBSCRIPTION_UNITS;
    fan_out(&mut broker, TOPIC, 1..=count);
    broker.publish(PRODUCER, 0, "first");
    assert!((1..count).contains(&(broker.delivered.len() as u64)), "{} in one step", broker.delivered.len());
    broker.publish(PRODUCER, 1, "arrives during the round");
    broker.advance(Duration::ZERO);
    assert_eq!(broker.delivered.len() as u64, 2 * count);
}

#[test]
fn held_messages_of_a_wide_non_persistent_topic_go_out_in_several_steps() {
    let mut broker = start(NON_PERSISTENT, |_| ());
    let count = 100;
    fan_out(&mut broker, NON_PERSISTENT, 1..=count);
    broker.publish_together(PRODUCER, 0..count);
    assert!((1..STEP_UNITS_MAX).contains(&(broker.delivered.len() as u64)), "{} in one step", broker.delivered.len());
    broker.advance(Duration::ZERO);
    assert_eq!(broker.delivered.len() as u64, count * count);
    assert!(broker.paused.is_empty());
}

#[test]
fn consumers_of_every_type_join_and_leave_with_linear_work() {
    let partition = format!("{TOPIC}-partition-0");
    for name in [TOPIC, &partition, NON_PERSISTENT] {
        for kind in [SubType::Shared, SubType::KeyShared, SubType::Failover] {
            let cost = |count: u64| {
                let mut broker = start(name, |_| ());
                visits(|| {
                    (1..=count).for_each(|id| join(&mut broker, (CROWD, id), name, "s", kind));
                    assert_eq!(
                        broker.lines(CROWD).iter().filter(|line| line.starts_with("success")).count() as u64,
                        count
                    );
                    broker.close(CROWD);
                    broker.advance(Duration::ZERO);
                })
            };
            let few = cost(120);
            let many = cost(360);
            assert!(many <= 4 * few, "{kind:?} on {name}: {few} and {many} visits");
        }
    }
}

#[test]
fn a_connection_with_many_consumers_is_torn_down_in_steps_and_their_messages_go_to_the_survivor() {
    let mut broker = start(TOPIC, |_| ());
    let at_once = STEP_UNITS_MAX / HANDLE_UNITS;
    for consumer_id in 1..=3 * at_once {
        join(&mut broker, (CROWD, consumer_id), TOPIC, "s", SubType::KeyShared);
        broker.send_command(CROWD, CommandFlow { consumer_id, message_permits: 1 });
    }
    join(&mut broker, (OTHER, 1), TOPIC, "s", SubType::KeyShared);
    broker.flow(OTHER, 1_000);
    publish_keys(&mut broker, 1..=500);
    broker.close(CROWD);
    assert!(topic(&broker).path.subs.index.consumers() as u64 > 2 * at_once);
    broker.advance(Duration::ZERO);
    assert_eq!(topic(&broker).path.subs.index.consumers(), 1);
    assert_eq!(broker.lines(OTHER).iter().filter(|line| line.starts_with("message")).count(), 500);
}

#[test]
fn an_exclusive_consumer_reconnects_while_its_old_connection_is_still_being_torn_down() {
    let mut broker = start(TOPIC, |_| ());
    let count = 3 * STEP_UNITS_MAX / HANDLE_UNITS;
    fan_out(&mut broker, TOPIC, 1..=count);
    broker.close(CROWD);
    let subscription = format!("s{count}");
    broker.subscribe(OTHER, CommandSubscribe { subscription, ..earliest(9, SubType::Exclusive) });
    assert_eq!(broker.lines(OTHER), ["success 9"]);
    broker.advance(Duration::ZERO);
    assert_eq!(topic(&broker).path.subs.index.consumers(), 1);
}

#[test]
fn consumers_without_permits_add_no_work_to_a_message() {
    for (name, kind) in [(TOPIC, SubType::Shared), (TOPIC, SubType::KeyShared), (NON_PERSISTENT, SubType::Shared)] {
        let cost = |busy: u64| {
            let mut broker = start(name, |_| ());
            (1..=busy).for_each(|id| join(&mut broker, (CROWD, id), name, "s", kind));
            join(&mut broker, (OTHER, 1), name, "s", kind);
            broker.flow(OTHER, 10_000);
            publish_keys(&mut broker, 1..=300);
            visits(|| publish_keys(&mut broker, 301..=400))
        };
        let few = cost(10);
        let many = cost(200);
        assert!(many <= 2 * few, "{kind:?} on {name}: {few} and {many} visits");
    }
}

#[test]
fn a_failover_change_notifies_only_the_two_affected_consumers() {
    let mut broker = start(TOPIC, |_| ());
    for consumer_id in 1..=150 {
        broker.subscribe(
            CROWD,
            CommandSubscribe { consumer_id, priority_level: Some(1), ..earliest(0, SubType::Failover) },
        );
    }
    broker.lines(CROWD);
    broker.subscribe(OTHER, earliest(9, SubType::Failover));
    assert_eq!(
        (broker.lines(OTHER), broker.lines(CROWD)),
        (vec!["success 9".into(), "active 1".into()], vec!["inactive 1".into()])
    );
    broker.close(OTHER);
    assert_eq!(broker.lines(CROWD), ["active 1"]);
}

#[test]
fn the_time_to_live_moves_a_bounded_number_of_subscriptions_per_check_and_all_in_the_end() {
    let mut broker = start(TOPIC, |policies| policies.message_ttl_s = Some(1));
    add_idle_subscriptions(&mut broker, EXPIRED_AT_ONCE_MAX as u64 + 7);
    broker.publish(PRODUCER, 0, "x");
    let mut behind: Vec<usize> = Vec::new();
    for _ in 0..40 {
        let path = &topic(&broker).path;
        let subs = &path.subs;
        let ledger = path.log.ledger();
        behind.push(subs.by_id.values().filter(|sub| sub.backlog(ledger) > 0).count());
        broker.advance(Duration::from_millis(100));
    }
    behind.dedup();
    assert_eq!(behind, [EXPIRED_AT_ONCE_MAX + 7, 7, 0]);
}

#[test]
fn stats_of_many_subscriptions_take_several_steps_and_are_complete_or_refused() {
    let mut broker = start(TOPIC, |_| ());
    let count = 2_500;
    add_idle_subscriptions(&mut broker, count as u64);
    assert!(broker.topic_op(TopicOp::Stats).is_empty() && broker.topic_op(TopicOp::InternalStats).is_empty());
    broker.advance(Duration::ZERO);
    let [AdminReply::Stats(stats), AdminReply::Internal(internal)] = &broker.replies()[..] else { panic!("no stats") };
    assert_eq!((stats.subscriptions.len(), internal.cursors.len()), (count, count));
    assert!(broker.topic_op(TopicOp::Stats).is_empty());
    let replies = broker.topic_op(TopicOp::Unload);
    assert!(matches!(replies[..], [AdminReply::Done, AdminReply::Failed(_)]), "{replies:?}");
}

const JOINS_PER_STEP: u64 = STEP_UNITS_MAX / HANDLE_UNITS;

fn count_received(broker: &mut TestBroker, conn: u64, word: &str) -> u64 {
    broker.lines(conn).iter().filter(|line| line.starts_with(word)).count() as u64
}

/// Key_Shared consumers of [`CROWD`] subscribe while storage does not answer; their request ids are their consumer ids.
fn join_together(broker: &mut TestBroker, count: u64) {
    broker.hold_storage = true;
    (1..=count).for_each(|id| {
        broker.subscribe(CROWD, CommandSubscribe { consumer_id: id, ..earliest(id, SubType::KeyShared) })
    });
    assert!(broker.lines(CROWD).is_empty());
    broker.release_storage();
}

#[test]
fn consumers_that_waited_for_their_subscription_or_topic_join_in_several_steps_and_in_order() {
    let mut broker = start(TOPIC, |_| ());
    let count = 3 * JOINS_PER_STEP;
    let expected: Vec<String> = (1..=count).map(|id| format!("success {id}")).collect();
    for waits_for in ["the cursor", "the topic"] {
        join_together(&mut broker, count);
        let joined = topic(&broker).path.subs.index.consumers() as u64;
        assert!((1..=JOINS_PER_STEP).contains(&joined), "{joined} in one step after waiting for {waits_for}");
        broker.advance(Duration::ZERO);
        assert_eq!(broker.lines(CROWD), expected, "Subscribe I3");
        broker.topic_op(TopicOp::Unload);
        broker.lines(CROWD);
    }
}

#[test]
fn a_consumer_that_waits_for_a_later_step_can_close_and_is_refused_by_an_unload() {
    let mut broker = start(TOPIC, |_| ());
    let count = 2 * JOINS_PER_STEP;
    join_together(&mut broker, count);
    let joined = count_received(&mut broker, CROWD, "success");
    broker.send_command(
        CROWD,
        CommandCloseConsumer { consumer_id: count, request_id: 999, ..CommandCloseConsumer::default() },
    );
    assert_eq!(broker.lines(CROWD), ["success 999"]);
    broker.topic_op(TopicOp::Unload);
    broker.advance(Duration::ZERO);
    assert_eq!(count_received(&mut broker, CROWD, "error"), count - joined - 1);
}

#[test]
fn consumers_join_a_terminated_topic_with_linear_work_and_one_notice_each() {
    let cost = |count: u64| {
        let mut broker = start(TOPIC, |_| ());
        broker.topic_op(TopicOp::Terminate);
        let cost = visits(|| (1..=count).for_each(|id| join(&mut broker, (CROWD, id), TOPIC, "s", SubType::Shared)));
        assert_eq!(count_received(&mut broker, CROWD, "end"), count);
        cost
    };
    let few = cost(50);
    let many = cost(150);
    assert!(many <= 4 * few, "{few} and {many} visits");
}

#[test]
fn expiring_all_subscriptions_takes_several_steps_and_is_complete_or_refused() {
    let mut broker = start(TOPIC, |_| ());
    let count = SUBSCRIPTIONS_PER_STEP;
    add_idle_subscriptions(&mut broker, count as u64);
    let behind = |broker: &TestBroker| {
        let path = &topic(broker).path;
        let subs = &path.subs;
        let ledger = path.log.ledger();
        subs.by_id.values().filter(|sub| sub.backlog(ledger) > 0).count()
    };
    let begin = |broker: &mut TestBroker, number: u64| {
        broker.publish(PRODUCER, number, "x");
        broker.advance(Duration::from_secs(2));
        assert!(broker.topic_op(TopicOp::Expire { name: None, older_than_s: 1 }).is_empty());
        assert!((1..count).contains(&behind(broker)), "{} remain after one step", behind(broker));
    };
    begin(&mut broker, 0);
    broker.advance(Duration::ZERO);
    assert!(matches!(broker.replies()[..], [AdminReply::Done]));
    assert_eq!(behind(&broker), 0);
    begin(&mut broker, 1);
    let replies = broker.topic_op(TopicOp::Unload);
    assert!(matches!(replies[..], [AdminReply::Done, AdminReply::Failed(_)]), "{replies:?}");
}

#[test]
fn many_subscriptions_are_freed_and_loaded_in_several_steps_and_follow_a_policy_set_meanwhile() {
    let mut broker = start(TOPIC, |_| ());
    let count = SUBSCRIPTIONS_PER_STEP + 10;
    add_idle_subscriptions(&mut broker, count as u64);
    (0..3).for_each(|number| broker.publish(PRODUCER, number, "x"));
    broker.topic_op(TopicOp::Unload);
    assert_eq!(broker.broker.topics.retired.subscriptions(), count);
    broker.broker.on_deadline(broker.now);
    assert_eq!(broker.broker.topics.retired.subscriptions(), 10);
    broker.advance(Duration::ZERO);
    assert_eq!(broker.broker.topics.retired.next_deadline(), None);

    assert!(broker.topic_op(TopicOp::Subscriptions).is_empty());
    assert!(!topic(&broker).is_ready());
    broker.set_policies(|policies| policies.max_unacked_messages_per_consumer = Some(1));
    broker.advance(Duration::ZERO);
    assert!(matches!(&broker.replies()[..], [AdminReply::Names(names)] if names.len() == count));
    join(&mut broker, (OTHER, 1), TOPIC, "s1", SubType::Shared);
    broker.flow(OTHER, 10);
    assert_eq!(count_received(&mut broker, OTHER, "message"), 1);
}
