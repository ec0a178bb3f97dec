//! Exclusive and Failover.

use super::FlowError;
use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS, key, positions};
use api::client::{ConsumerSpec, SubType};
use api::event::ErrorCode;
use api::io::ConnId;
use base::{Position, TopicName};
use context::outbox::Protocol;
use managed::AckSet;
use std::time::Duration;
use wire::commands::message_id;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{CommandRedeliverUnacknowledgedMessages, MessageIdData};

/// `(conn, is_active)` of every ActiveConsumerChange so far; forgets them.
fn active_changes(fixture: &mut Fixture) -> Vec<(u64, bool)> {
    let commands = std::mem::take(&mut fixture.commands);
    let change = |(conn, command): &(api::io::ConnId, wire::pulsar::BaseCommand)| match &command.command {
        Some(Command::ActiveConsumerChange(change)) => Some((conn.0, change.is_active.unwrap_or(false))),
        _ => None,
    };
    commands.iter().filter_map(change).collect()
}

fn failover(conn: u64, priority_level: i32, name: &str) -> ConsumerSpec {
    ConsumerSpec { priority_level, name: name.into(), ..Fixture::spec(conn, SubType::Failover) }
}

#[test]
fn an_exclusive_consumer_gets_everything_in_order_as_far_as_its_permits_go() {
    for cache in [Cache::Warm, Cache::Cold] {
        let mut fixture = Fixture::with(OPTIONS, cache);
        fixture.publish(20);
        fixture.consumer(1, SubType::Exclusive, 5);
        fixture.advance(1000);
        assert_eq!(fixture.got(1), fixture.published[..5]);
        fixture.flow(1, 100);
        fixture.advance(1000);
        assert_eq!(fixture.got(1), fixture.published);
        fixture.publish(3);
        fixture.advance(1000);
        assert_eq!(fixture.got(1), fixture.published);
        assert!(fixture.delivered.iter().all(|d| d.redeliveries == 0 && d.epoch.is_none() && d.partition == -1));
    }
}

#[test]
fn a_batch_costs_as_many_permits_as_it_has_messages_and_may_overdraw_once() {
    let mut fixture = Fixture::new();
    (0..3).for_each(|_| fixture.add(&Draft { batch: 10, ..Draft::default() }));
    fixture.settle();
    fixture.consumer(1, SubType::Exclusive, 11);
    assert_eq!(fixture.got(1).len(), 2, "11 permits pay for one batch and begin a second");
    assert!(
        fixture.delivered.iter().all(|d| d.permits == Some(10)),
        "deliver I2: the client hears what it was charged"
    );
    fixture.flow(1, 9);
    assert_eq!(fixture.got(1).len(), 2, "the debt is paid first");
    fixture.flow(1, 1);
    assert_eq!(fixture.got(1).len(), 3);
}

#[test]
fn a_second_exclusive_consumer_and_other_types_are_refused() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Exclusive, 0);
    for other in [SubType::Exclusive, SubType::Shared, SubType::Failover, SubType::KeyShared] {
        let error = fixture.join(Fixture::spec(2, other)).unwrap_err();
        assert_eq!(error.0, ErrorCode::ConsumerBusy);
    }
    assert_eq!(fixture.sub.consumers.len(), 1);
    fixture.leave(1);
    fixture.join(Fixture::spec(2, SubType::Shared)).unwrap();
    assert_eq!(fixture.sub.kind(), Some(SubType::Shared));
}

#[test]
fn permit_overflow_is_rejected() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Exclusive, 1_000_000);
    let error = fixture.act(|sub, env| sub.handle_flow(key(1), i32::MAX as u32, env)).unwrap_err();
    assert_eq!(
        error,
        FlowError { consumer_id: 10, requested: i32::MAX as u32, held: 1_000_000, permits_max: i64::from(i32::MAX) }
    );
    fixture.act(|sub, env| sub.handle_flow(key(9), 1, env)).unwrap();
}

#[test]
fn what_was_not_acknowledged_comes_again_in_order_to_the_next_consumer() {
    let mut fixture = Fixture::new();
    fixture.publish(10);
    fixture.consumer(1, SubType::Exclusive, 100);
    let all = fixture.published.clone();
    fixture.ack_up_to(1, all[2]);
    fixture.ack(1, &[all[4], all[5]]);
    fixture.leave(1);
    assert_eq!(fixture.sub.read_position(), None);
    fixture.taken();
    fixture.consumer(2, SubType::Exclusive, 100);
    let left: Vec<Position> = [3, 6, 7, 8, 9].map(|n| all[n]).to_vec();
    assert_eq!(fixture.got(2), left);
}

#[test]
fn redelivery_rewinds_and_carries_the_new_epoch() {
    let mut fixture = Fixture::new();
    fixture.publish(4);
    fixture.join(ConsumerSpec { epoch: Some(0), ..Fixture::spec(1, SubType::Exclusive) }).unwrap();
    fixture.flow(1, 100);
    fixture.ack_up_to(1, fixture.published[0]);
    assert!(fixture.taken().iter().all(|d| d.epoch == Some(0)));
    let command =
        CommandRedeliverUnacknowledgedMessages { consumer_id: 10, consumer_epoch: Some(1), ..Default::default() };
    fixture.handle_redeliver(1, &command);
    fixture.settle();
    assert_eq!(fixture.got(1), fixture.published[1..]);
    assert!(fixture.delivered.iter().all(|d| d.epoch == Some(1) && d.redeliveries == 0));
}

#[test]
fn a_read_invalidated_by_a_rewind_is_ignored() {
    let mut fixture = Fixture::with(OPTIONS, Cache::Cold);
    fixture.publish(6);
    fixture.join(Fixture::spec(1, SubType::Exclusive)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(key(1), 100, env)).unwrap();
    fixture.redeliver(1, &[]);
    fixture.advance(1000);
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn a_partly_acknowledged_batch_comes_again_with_what_is_left() {
    let mut fixture = Fixture::new();
    let batch = fixture.publish_one(&Draft { batch: 4, ..Draft::default() });
    fixture.consumer(1, SubType::Exclusive, 100);
    let id = MessageIdData { ack_set: vec![0b1010], ..message_id(batch) };
    fixture.send_ack(1, AckType::Individual, vec![id]);
    fixture.settle();
    fixture.leave(1);
    fixture.taken();
    fixture.consumer(2, SubType::Exclusive, 100);
    assert_eq!(fixture.delivered[0].ack_set, vec![0b1010]);
    let stats = fixture.sub.stats(&fixture.log, fixture.now);
    assert_eq!(stats.consumers[0].available_permits, 98, "only what is left costs permits");
    fixture.ack(2, &[batch]);
    assert_eq!(fixture.backlog(), 0);
}

#[test]
fn a_cumulative_acknowledgement_inside_a_batch_keeps_its_rest() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    let batch = fixture.publish_one(&Draft { batch: 4, ..Draft::default() });
    fixture.consumer(1, SubType::Exclusive, 100);
    let id = MessageIdData { ack_set: vec![0b1100], ..message_id(batch) };
    fixture.send_ack(1, AckType::Cumulative, vec![id]);
    fixture.settle();
    assert_eq!(fixture.mark_delete(), fixture.published[1]);
    let left = fixture.log.cursor(fixture.sub.cursor()).unwrap().batch_ack(batch).cloned();
    assert_eq!(left, Some(AckSet::from_wire(&[0b1100])));
}

#[test]
fn nothing_is_sent_to_a_full_connection_until_it_drains() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Exclusive, 100);
    fixture.stall(1);
    fixture.publish(5);
    assert_eq!(fixture.got(1), vec![]);
    fixture.unstall(1);
    fixture.settle();
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn a_dispatch_limit_delays_and_loses_nothing() {
    let mut fixture = Fixture::new();
    fixture.limit.budget = Some(3);
    fixture.publish(10);
    fixture.consumer(1, SubType::Exclusive, 100);
    assert_eq!(fixture.got(1).len(), 3);
    let at = fixture.sub.next_deadline().unwrap();
    assert_eq!(at, fixture.now.mono + Duration::from_millis(10));
    fixture.advance(5);
    assert_eq!(fixture.got(1).len(), 3);
    for _ in 0..4 {
        fixture.advance(10);
    }
    assert_eq!(fixture.got(1), fixture.published);
    assert_eq!(fixture.sub.next_deadline(), fixture.limit.blocked_until.filter(|until| *until > fixture.now.mono));
    assert_eq!(fixture.limit.messages, 10);
}

#[test]
fn a_long_backlog_is_sent_in_several_calls() {
    let mut fixture = Fixture::new();
    (0..3000).for_each(|_| fixture.add(&Draft::default()));
    fixture.settle();
    fixture.join(Fixture::spec(1, SubType::Exclusive)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(key(1), 5000, env)).unwrap();
    assert!(fixture.delivered.len() < 1500, "one call sends a bounded share");
    assert_eq!(fixture.sub.next_deadline(), Some(fixture.now.mono));
    fixture.settle();
    assert_eq!(fixture.got(1), fixture.published);
    assert_eq!(fixture.sub.next_deadline(), None);
}

#[test]
fn of_failover_consumers_one_is_active_and_the_next_takes_over() {
    let mut fixture = Fixture::new();
    fixture.topic = TopicName::parse("ring-3-dispatch").unwrap();
    fixture.publish(4);
    fixture.join(failover(2, 0, "b")).unwrap();
    fixture.join(failover(1, 0, "a")).unwrap();
    assert_eq!(active_changes(&mut fixture), vec![(2, true), (1, false)]);
    fixture.flow(1, 100);
    fixture.flow(2, 100);
    assert_eq!((fixture.got(1), fixture.got(2)), (vec![], fixture.published.clone()));
    fixture.ack_up_to(2, fixture.published[1]);
    fixture.taken();
    fixture.commands.clear();
    fixture.leave(2);
    assert_eq!(active_changes(&mut fixture), vec![(1, true)]);
    assert_eq!(fixture.got(1), fixture.published[2..]);
}

#[test]
fn topics_without_partitions_spread_over_failover_consumers_as_in_pulsar() {
    // The active consumers observed on Apache Pulsar 4.2.4 for these topics.
    for (number, active) in "aaabaaccbcba".chars().enumerate() {
        let mut fixture = Fixture::new();
        fixture.topic = TopicName::parse(&format!("ring-{number}-dispatch")).unwrap();
        for (conn, name) in [(1, "a"), (2, "b"), (3, "c")] {
            fixture.join(failover(conn, 0, name)).unwrap();
        }
        let stats = fixture.sub.stats(&fixture.log, fixture.now);
        assert_eq!(stats.active_consumer_name, Some(active.to_string()), "topic {number}");
    }
}

#[test]
fn a_failover_newcomer_of_the_same_name_stays_inactive() {
    let mut fixture = Fixture::new();
    fixture.join(failover(2, 0, "a")).unwrap();
    fixture.join(failover(1, 0, "a")).unwrap();
    fixture.join(failover(3, 0, "a")).unwrap();
    assert_eq!(active_changes(&mut fixture), vec![(2, true), (1, false), (3, false)]);
    fixture.leave(2);
    assert_eq!(active_changes(&mut fixture), vec![(1, true), (3, false)]);
}

#[test]
fn failover_resumes_after_all_consumers_left() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.consumer(1, SubType::Failover, 100);
    fixture.consumer(2, SubType::Failover, 100);
    fixture.leave(1);
    fixture.leave(2);
    fixture.taken();
    fixture.commands.clear();
    fixture.consumer(3, SubType::Failover, 100);
    assert_eq!(active_changes(&mut fixture), vec![(3, true)]);
    assert_eq!(fixture.got(3), fixture.published);
}

#[test]
fn a_failover_newcomer_of_higher_priority_takes_over_once_the_former_has_acknowledged() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.join(failover(1, 1, "a")).unwrap();
    fixture.flow(1, 100);
    fixture.commands.clear();
    fixture.taken();
    fixture.join(failover(2, 0, "b")).unwrap();
    assert_eq!(active_changes(&mut fixture), vec![(1, false), (2, true)]);
    fixture.flow(2, 100);
    fixture.publish(1);
    assert_eq!(positions(&fixture.delivered), vec![], "the former consumer may still acknowledge");
    fixture.ack_up_to(1, fixture.published[2]);
    assert_eq!((fixture.got(1), fixture.got(2)), (vec![], fixture.published[3..].to_vec()), "so nothing comes twice");
}

#[test]
fn a_failover_handover_ends_on_timeout_or_disconnect() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.join(failover(1, 1, "a")).unwrap();
    fixture.flow(1, 100);
    fixture.join(failover(2, 0, "b")).unwrap();
    fixture.flow(2, 100);
    assert_eq!(fixture.got(2), vec![]);
    fixture.advance(999);
    assert_eq!(fixture.got(2), vec![]);
    fixture.advance(1);
    assert_eq!(fixture.got(2), fixture.published);
    fixture.join(failover(3, -1, "c")).unwrap();
    fixture.flow(3, 100);
    assert_eq!(fixture.got(3), vec![]);
    fixture.leave(2);
    assert_eq!(fixture.got(3), fixture.published);
}

#[test]
fn the_partitions_of_a_topic_spread_over_the_failover_consumers_of_the_highest_priority() {
    for (partition, expected) in [(0, 3), (1, 1), (2, 3), (3, 1)] {
        let mut fixture = Fixture::new();
        fixture.partition = partition;
        fixture.join(failover(1, 0, "z")).unwrap();
        fixture.join(failover(2, 5, "a")).unwrap();
        fixture.join(failover(3, 0, "b")).unwrap();
        (1..=3).for_each(|conn| fixture.flow(conn, 10));
        fixture.publish(1);
        assert_eq!(fixture.delivered[0].to, key(expected), "partition {partition}");
        assert_eq!(fixture.delivered[0].partition, partition);
    }
}

#[test]
fn old_clients_get_no_active_consumer_change() {
    let mut fixture = Fixture::new();
    fixture.join(Fixture::spec(1, SubType::Failover)).unwrap();
    active_changes(&mut fixture);
    fixture.out.open_window(ConnId(1), Protocol::plaintext(&pulsar_protocol::Pulsar, 11));
    fixture.join(Fixture::spec(2, SubType::Failover)).unwrap();
    assert_eq!(active_changes(&mut fixture), vec![(2, false)]);
}

#[test]
fn only_the_active_failover_consumer_can_ask_for_redelivery() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.consumer(1, SubType::Failover, 10);
    fixture.consumer(2, SubType::Failover, 10);
    fixture.taken();
    fixture.redeliver(2, &[]);
    assert_eq!(positions(&fixture.delivered), vec![]);
    let first = fixture.published[0];
    fixture.redeliver(1, &[first]);
    assert_eq!(fixture.got(1), fixture.published, "single ids rewind as well");
}

#[test]
fn an_idle_subscription_holds_no_dispatcher_and_wants_no_deadline() {
    let mut fixture = Fixture::new();
    fixture.publish(5);
    assert_eq!(
        (fixture.sub.read_position(), fixture.sub.next_deadline(), fixture.sub.is_active()),
        (None, None, false)
    );
    assert_eq!(fixture.backlog(), 5);
    assert!(std::mem::size_of::<super::Subscription>() < 512, "{}", std::mem::size_of::<super::Subscription>());
}

#[test]
fn end_of_topic_is_sent_once_everything_is_acknowledged() {
    let notified = |fixture: &Fixture| {
        let ended =
            |command: &wire::pulsar::BaseCommand| matches!(command.command, Some(Command::ReachedEndOfTopic(_)));
        fixture.commands.iter().filter(|(_, command)| ended(command)).map(|(conn, _)| conn.0).collect::<Vec<_>>()
    };
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.consumer(1, SubType::Failover, 10);
    fixture.act(|sub, env| sub.handle_terminated(env));
    assert_eq!(notified(&fixture), Vec::<u64>::new());
    fixture.ack_up_to(1, fixture.published[1]);
    assert_eq!(notified(&fixture), vec![1]);
    fixture.consumer(2, SubType::Failover, 10);
    assert_eq!(notified(&fixture), vec![1, 2], "newcomers hear of it too, others not again");
}
