//! Shared subscriptions.

use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS, key, positions};
use super::{MoveReply, SubscriptionOptions};
use api::client::{ConsumerSpec, SubType};
use base::Position;
use std::collections::BTreeSet;
use wire::commands::message_id;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{CommandRedeliverUnacknowledgedMessages, MessageIdData};

#[test]
fn entries_are_delivered_round_robin_to_one_consumer_each() {
    let mut fixture = Fixture::new();
    for conn in 1..=3 {
        fixture.consumer(conn, SubType::Shared, 100);
    }
    for _ in 0..9 {
        fixture.publish(1);
    }
    assert!((1..=3).all(|conn| fixture.got(conn).len() == 3));
    assert_eq!(positions(&fixture.delivered), fixture.published);
}

#[test]
fn a_backlog_is_shared_in_turns() {
    let mut fixture = Fixture::new();
    fixture.publish(80);
    fixture.consumer(1, SubType::Shared, 0);
    fixture.consumer(2, SubType::Shared, 0);
    for conn in [1, 2] {
        fixture.act(|sub, env| sub.handle_flow(key(conn), 10, env)).unwrap();
    }
    assert_eq!((fixture.got(1).len(), fixture.got(2).len()), (10, 10));
    fixture.flow(1, 1000);
    assert_eq!(positions(&fixture.delivered), fixture.published);
}

#[test]
fn lower_priorities_get_only_the_overflow() {
    let mut fixture = Fixture::new();
    fixture.join(ConsumerSpec { priority_level: 1, ..Fixture::spec(1, SubType::Shared) }).unwrap();
    fixture.join(Fixture::spec(2, SubType::Shared)).unwrap();
    fixture.flow(2, 4);
    fixture.flow(1, 10);
    fixture.publish(6);
    assert_eq!(fixture.got(2), fixture.published[..4]);
    assert_eq!(fixture.got(1), fixture.published[4..]);
}

#[test]
fn a_departed_consumers_entries_move_without_a_redelivery_count() {
    for cache in [Cache::Warm, Cache::Cold] {
        let mut fixture = Fixture::with(OPTIONS, cache);
        fixture.publish(10);
        fixture.consumer(1, SubType::Shared, 10);
        fixture.advance(1000);
        let acked = fixture.published[3..6].to_vec();
        fixture.ack(1, &acked);
        fixture.taken();
        fixture.consumer(2, SubType::Shared, 100);
        fixture.leave(1);
        fixture.advance(1000);
        let left: Vec<Position> = [0, 1, 2, 6, 7, 8, 9].map(|n| fixture.published[n]).to_vec();
        assert_eq!(fixture.got(2), left);
        assert!(fixture.delivered.iter().all(|d| d.redeliveries == 0));
    }
}

#[test]
fn redeliveries_that_need_several_reads_stay_in_order() {
    let mut fixture = Fixture::with(OPTIONS, Cache::Large);
    fixture.publish(220);
    fixture.consumer(1, SubType::Shared, 1000);
    fixture.advance(1000);
    fixture.taken();
    // The first group spans more entries than one read returns.
    let wanted: Vec<Position> = (0..200).step_by(4).chain([219]).map(|n| fixture.published[n]).collect();
    fixture.redeliver(1, &wanted);
    fixture.advance(1000);
    assert_eq!(fixture.got(1), wanted);
}

#[test]
fn redeliveries_precede_new_entries_and_are_counted() {
    let mut fixture = Fixture::new();
    fixture.publish(6);
    fixture.consumer(1, SubType::Shared, 4);
    let all = fixture.published.clone();
    fixture.redeliver(1, &[all[2], all[0]]);
    fixture.taken();
    fixture.flow(1, 3);
    assert_eq!(fixture.got(1), vec![all[0], all[2], all[4]]);
    assert_eq!(fixture.delivered.iter().map(|d| d.redeliveries).collect::<Vec<_>>(), vec![1, 1, 0]);
    fixture.redeliver(1, &[all[0]]);
    fixture.flow(1, 1);
    assert_eq!(fixture.delivered.last().map(|d| (d.position, d.redeliveries)), Some((all[0], 2)));
}

#[test]
fn redelivery_counts_survive_consumers() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.consumer(1, SubType::Shared, 2);
    fixture.redeliver(1, &[]);
    fixture.leave(1);
    fixture.taken();
    fixture.consumer(2, SubType::Shared, 10);
    assert_eq!(fixture.delivered.iter().map(|d| d.redeliveries).collect::<Vec<_>>(), vec![1, 1]);
}

#[test]
fn only_the_holder_can_request_redelivery() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.consumer(1, SubType::Shared, 2);
    fixture.consumer(2, SubType::Shared, 2);
    fixture.taken();
    fixture.redeliver(2, &fixture.published.clone());
    assert_eq!(positions(&fixture.delivered), vec![]);
}

#[test]
fn redelivery_of_an_entry_with_an_ack_in_flight_is_ignored() {
    let mut fixture = Fixture::new();
    fixture.publish(1);
    fixture.consumer(1, SubType::Shared, 10);
    let entry = fixture.published[0];
    fixture.send_ack(1, AckType::Individual, vec![message_id(entry)]);
    let command = CommandRedeliverUnacknowledgedMessages {
        consumer_id: 10,
        message_ids: vec![message_id(entry)],
        consumer_epoch: None,
    };
    fixture.handle_redeliver(1, &command);
    assert_eq!(
        fixture.sub.stats(&fixture.log, fixture.now).backlog.unacked_messages,
        1,
        "until the acknowledgement is durable"
    );
    fixture.settle();
    assert_eq!((fixture.delivered.len(), fixture.backlog()), (1, 0));
}

#[test]
fn an_acknowledgement_by_another_consumer_counts() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.consumer(1, SubType::Shared, 3);
    fixture.consumer(2, SubType::Shared, 0);
    assert_eq!(fixture.ack(2, &fixture.published.clone()).error, None);
    assert_eq!(fixture.backlog(), 0);
    let stats = fixture.sub.stats(&fixture.log, fixture.now);
    assert_eq!((stats.backlog.unacked_messages, stats.consumers[0].unacked_messages), (0, 0));
}

#[test]
fn a_cumulative_acknowledgement_changes_nothing_and_succeeds() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.consumer(1, SubType::Shared, 3);
    let response = fixture.ack_up_to(1, fixture.published[2]);
    assert_eq!((response.error, response.message), (None, None));
    assert_eq!(fixture.backlog(), 3);
}

#[test]
fn unacknowledged_messages_stop_a_consumer_at_its_limit_and_others_go_on() {
    let mut fixture = Fixture::with(SubscriptionOptions { unacked_max_per_consumer: 3, ..OPTIONS }, Cache::Warm);
    fixture.publish(10);
    fixture.consumer(1, SubType::Shared, 100);
    assert_eq!(fixture.got(1), fixture.published[..3]);
    assert!(fixture.sub.stats(&fixture.log, fixture.now).consumers[0].blocked_consumer_on_unacked_msgs);
    fixture.consumer(2, SubType::Shared, 100);
    assert_eq!(fixture.got(2), fixture.published[3..6]);
    let acked = fixture.published[..2].to_vec();
    fixture.ack(1, &acked);
    assert_eq!(fixture.got(1).len(), 5);
    fixture.redeliver(2, &[]);
    assert_eq!(fixture.got(2).len(), 6, "what is given back makes room");
}

#[test]
fn unacknowledged_messages_of_all_together_stop_the_subscription() {
    let options = SubscriptionOptions { unacked_max_per_subscription: 5, unacked_max_per_consumer: 0, ..OPTIONS };
    let mut fixture = Fixture::with(options, Cache::Warm);
    fixture.publish(10);
    fixture.consumer(1, SubType::Shared, 100);
    fixture.consumer(2, SubType::Shared, 100);
    assert_eq!(fixture.delivered.len(), 5);
    assert!(fixture.sub.stats(&fixture.log, fixture.now).backlog.blocked_subscription_on_unacked_msgs);
    let acked = fixture.published[..4].to_vec();
    fixture.ack(1, &acked);
    assert_eq!(fixture.delivered.len(), 9);
    let off = SubscriptionOptions { unacked_max_per_subscription: 0, unacked_max_per_consumer: 0, ..OPTIONS };
    fixture.act(|sub, env| sub.set_options(off, env));
    fixture.settle();
    assert_eq!(fixture.delivered.len(), 10);
}

#[test]
fn only_the_tenants_quota_limits_the_unacknowledged_messages_of_a_host() {
    for (unacked_max_of_host, expected) in [(0, (10, false)), (7, (7, true))] {
        let limits = SubscriptionOptions { unacked_max_per_consumer: 2, unacked_max_per_subscription: 3, ..OPTIONS };
        let mut fixture = Fixture::with(SubscriptionOptions { unacked_max_of_host, ..limits }, Cache::Warm);
        fixture.publish(10);
        fixture.join(ConsumerSpec { is_host: true, ..Fixture::spec(1, SubType::Shared) }).unwrap();
        fixture.flow(1, 100);
        let is_blocked = fixture.sub.stats(&fixture.log, fixture.now).backlog.blocked_subscription_on_unacked_msgs;
        assert_eq!((fixture.delivered.len(), is_blocked), expected);
    }
}

#[test]
fn skip_expiry_and_clear_unblock_a_consumer() {
    let options = SubscriptionOptions { unacked_max_per_consumer: 1, unacked_max_per_subscription: 1, ..OPTIONS };
    type Take = fn(&mut Fixture, Position);
    let cases: [(&str, Take); 3] = [
        ("skip", |fixture, _| fixture.act(|sub, env| sub.acks.skip(1, MoveReply::Ignore, env))),
        ("expiry", |fixture, at| fixture.act(|sub, env| sub.acks.expire_up_to(at, MoveReply::Ignore, env))),
        ("clearing", |fixture, at| fixture.act(|sub, env| sub.acks.mark_delete_to(at, MoveReply::Ignore, env))),
    ];
    for (name, take) in cases {
        let mut fixture = Fixture::with(options, Cache::Warm);
        let first = fixture.publish_one(&Draft { batch: 5, ..Draft::default() });
        let second = fixture.publish_one(&Draft { batch: 5, ..Draft::default() });
        fixture.consumer(1, SubType::Shared, 100);
        assert_eq!(fixture.got(1), vec![first], "a limit of 1 lets one batch go");
        take(&mut fixture, first);
        fixture.settle();
        assert_eq!(fixture.got(1), vec![first, second], "{name}");
        let stats = fixture.sub.stats(&fixture.log, fixture.now);
        assert!(stats.backlog.blocked_subscription_on_unacked_msgs, "{name}");
        assert!(stats.consumers[0].blocked_consumer_on_unacked_msgs, "{name}");
        fixture.ack(1, &[second]);
        let stats = fixture.sub.stats(&fixture.log, fixture.now);
        assert!(!stats.backlog.blocked_subscription_on_unacked_msgs, "{name}");
        assert!(!stats.consumers[0].blocked_consumer_on_unacked_msgs, "{name}");
    }
}

#[test]
fn a_batch_with_only_out_of_range_indexes_left_is_acknowledged() {
    let mut fixture = Fixture::new();
    let batch = fixture.publish_one(&Draft { batch: 3, ..Draft::default() });
    fixture.consumer(1, SubType::Shared, 100);
    fixture.send_ack(1, AckType::Individual, vec![MessageIdData { ack_set: vec![0b1_0000], ..message_id(batch) }]);
    fixture.settle();
    fixture.taken();
    fixture.redeliver(1, &[batch]);
    assert_eq!((positions(&fixture.delivered), fixture.backlog()), (vec![], 0));
}

#[test]
fn a_batch_counts_its_messages_and_shrinks_as_they_are_acknowledged() {
    let mut fixture = Fixture::with(SubscriptionOptions { unacked_max_per_consumer: 8, ..OPTIONS }, Cache::Warm);
    let first = fixture.publish_one(&Draft { batch: 8, ..Draft::default() });
    let second = fixture.publish_one(&Draft { batch: 8, ..Draft::default() });
    fixture.consumer(1, SubType::Shared, 100);
    assert_eq!(fixture.got(1), vec![first]);
    fixture.send_ack(1, AckType::Individual, vec![MessageIdData { ack_set: vec![0b1111_0000], ..message_id(first) }]);
    fixture.settle();
    assert_eq!(fixture.got(1), vec![first, second]);
    assert_eq!(fixture.sub.stats(&fixture.log, fixture.now).backlog.unacked_messages, 12);
    fixture.taken();
    fixture.redeliver(1, &[first]);
    fixture.ack(1, &[second]);
    assert_eq!(
        fixture.delivered.iter().map(|d| (d.position, d.ack_set.clone(), d.permits)).collect::<Vec<_>>(),
        vec![(first, vec![0xf0], Some(4))]
    );
}

#[test]
fn delayed_messages_wait_for_their_time_and_let_others_pass() {
    let mut fixture = Fixture::new();
    let due = i64::try_from(fixture.now.wall_ms).unwrap() + 500;
    let delayed = fixture.publish_one(&Draft { deliver_at_ms: Some(due), ..Draft::default() });
    let later = fixture.publish_one(&Draft { deliver_at_ms: Some(due + 500), ..Draft::default() });
    let past = fixture.publish_one(&Draft { deliver_at_ms: Some(due - 600), ..Draft::default() });
    fixture.publish(1);
    fixture.consumer(1, SubType::Shared, 100);
    assert_eq!(fixture.got(1), vec![past, fixture.published[3]]);
    let stats = fixture.backlog_stats();
    assert_eq!((stats.msg_delayed, stats.msg_backlog, stats.msg_backlog_no_delayed), (2, 4, 2));
    fixture.advance(499);
    assert_eq!(fixture.got(1).len(), 2);
    fixture.advance(1);
    assert_eq!(fixture.got(1).last(), Some(&delayed));
    fixture.advance(500);
    assert_eq!(fixture.got(1).last(), Some(&later));
    assert!(fixture.delivered.iter().all(|d| d.redeliveries == 0));
    assert_eq!(fixture.sub.next_deadline(), None);
}

#[test]
fn with_delayed_delivery_disabled_messages_come_at_once() {
    let mut fixture = Fixture::with(SubscriptionOptions { delayed_delivery: false, ..OPTIONS }, Cache::Warm);
    fixture.consumer(1, SubType::Shared, 100);
    let due = i64::try_from(fixture.now.wall_ms).unwrap() + 60_000;
    let delayed = fixture.publish_one(&Draft { deliver_at_ms: Some(due), ..Draft::default() });
    assert_eq!(fixture.got(1), vec![delayed]);
}

#[test]
fn exclusive_consumers_get_delayed_messages_at_once() {
    let mut fixture = Fixture::new();
    let due = i64::try_from(fixture.now.wall_ms).unwrap() + 500;
    let delayed = fixture.publish_one(&Draft { deliver_at_ms: Some(due), ..Draft::default() });
    fixture.consumer(1, SubType::Exclusive, 10);
    assert_eq!(fixture.got(1), vec![delayed]);
}

#[test]
fn a_full_connection_gets_nothing_and_the_others_get_all() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 100);
    fixture.consumer(2, SubType::Shared, 100);
    fixture.stall(1);
    fixture.publish(10);
    assert_eq!(fixture.got(2), fixture.published);
    fixture.stall(2);
    fixture.publish(1);
    assert_eq!(fixture.delivered.len(), 10);
    fixture.unstall(1);
    fixture.settle();
    assert_eq!(fixture.got(1), fixture.published[10..]);
}

#[test]
fn new_entries_are_not_dispatched_without_permits() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 1);
    fixture.publish(3);
    assert_eq!(fixture.got(1), fixture.published[..1]);
    fixture.flow(1, 1);
    assert_eq!(fixture.got(1), fixture.published[..2]);
    fixture.publish(1);
    fixture.flow(1, 10);
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn a_dispatch_limit_applies_to_redeliveries_too() {
    let mut fixture = Fixture::new();
    fixture.publish(9);
    fixture.consumer(1, SubType::Shared, 9);
    fixture.taken();
    fixture.flow(1, 100);
    fixture.limit.budget = Some(3);
    fixture.redeliver(1, &[]);
    assert_eq!(fixture.delivered.len(), 3);
    fixture.advance(10);
    fixture.advance(10);
    assert_eq!(positions(&fixture.delivered), fixture.published);
}

#[test]
fn thousands_of_entries_come_back_in_order_without_gaps() {
    let mut fixture = Fixture::new();
    (0..2500).for_each(|_| fixture.add(&Draft::default()));
    fixture.settle();
    fixture.consumer(1, SubType::Shared, 5000);
    assert_eq!(fixture.delivered.len(), 2500);
    fixture.consumer(2, SubType::Shared, 5000);
    fixture.taken();
    fixture.leave(1);
    assert_eq!(fixture.got(2), fixture.published);
    let distinct: BTreeSet<Position> = fixture.got(2).into_iter().collect();
    assert_eq!(distinct.len(), 2500);
}

#[test]
fn a_host_that_subscribes_again_reads_from_the_log_and_leaves_nothing_queued() {
    let mut fixture = Fixture::new();
    fixture.join(ConsumerSpec { is_host: true, ..Fixture::spec(1, SubType::Shared) }).unwrap();
    fixture.flow(1, 100);
    fixture.publish(10);
    let published = fixture.published.clone();
    fixture.ack(1, &published[3..5]);
    fixture.taken();

    fixture.act(|sub, env| sub.restart_consumer(key(1), None, env));
    fixture.publish(1);
    assert!(fixture.got(1).is_empty(), "its permits are gone");
    assert_eq!(fixture.act(|sub, _| sub.redeliveries.len()), 0);
    fixture.flow(1, 100);
    assert_eq!(fixture.got(1), [&fixture.published[..3], &fixture.published[5..]].concat());
}
