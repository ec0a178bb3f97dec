//! Seek, reset, skip, expiry, unsubscribe.

use super::MoveReply;
use super::cursor_ops::ACK_OPS_MAX;
use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS, key};
use api::admin_command::{AdminReply, Force};
use api::client::SubType;
use api::event::ErrorCode;
use api::io::{AdminId, ConnId};
use api::request::AckedId;
use base::Position;
use context::outbox::{Protocol, TopicEvent};
use managed::AckSet;
use wire::commands::message_id;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;

const CLIENT: MoveReply = MoveReply::Client { conn: ConnId(1), request_id: 99 };
const ADMIN: MoveReply = MoveReply::Admin(AdminId(7));

/// The commands sent to connections, in order, as short strings.
fn sent(fixture: &Fixture) -> Vec<String> {
    let describe = |(conn, command): &(ConnId, wire::pulsar::BaseCommand)| {
        let what = match command.command.as_ref().unwrap() {
            Command::CloseConsumer(close) => format!("close {}", close.consumer_id),
            Command::Success(success) => format!("success {}", success.request_id),
            Command::Error(error) => format!("error {} {}", error.request_id, error.message),
            other => format!("{other:?}"),
        };
        format!("{} {what}", conn.0)
    };
    fixture.commands.iter().map(describe).collect()
}

#[test]
fn a_reset_disconnects_all_consumers_before_success_and_reads_from_its_target() {
    let mut fixture = Fixture::new();
    fixture.publish(10);
    fixture.consumer(1, SubType::Shared, 100);
    fixture.consumer(2, SubType::Shared, 100);
    let acked = fixture.published[..8].to_vec();
    fixture.ack(1, &acked);
    fixture.commands.clear();
    fixture.taken();
    fixture.reset(fixture.published[3], None, CLIENT);
    assert_eq!(sent(&fixture), vec!["1 close 10", "2 close 20"]);
    assert!(matches!(
        fixture.topic_events[..],
        [TopicEvent::ConsumerGone { consumer_id: 10, .. }, TopicEvent::ConsumerGone { consumer_id: 20, .. }]
    ));
    assert!(fixture.sub.reset.is_running() && !fixture.sub.is_active());
    fixture.settle();
    assert_eq!(sent(&fixture).last().unwrap(), "1 success 99");
    assert!(!fixture.sub.reset.is_running());
    fixture.consumer(1, SubType::Shared, 100);
    assert_eq!(fixture.got(1), fixture.published[4..]);
}

#[test]
fn a_consumer_that_returns_during_a_reset_is_served_after_success() {
    for kind in [SubType::Exclusive, SubType::Failover, SubType::Shared, SubType::KeyShared] {
        let mut fixture = Fixture::new();
        fixture.publish(5);
        fixture.consumer(1, kind, 100);
        fixture.taken();
        fixture.reset(Position::EARLIEST, None, CLIENT);
        fixture.join(Fixture::spec(1, kind)).unwrap();
        fixture.act(|sub, env| sub.handle_flow(key(1), 100, env)).unwrap();
        fixture.act(|sub, env| sub.wake(env));
        assert_eq!(fixture.got(1), vec![], "the cursor has not moved yet");
        fixture.settle();
        assert_eq!(fixture.got(1), fixture.published);
        assert!(sent(&fixture).contains(&"1 success 99".to_owned()));
    }
}

#[test]
fn a_reset_into_a_batch_skips_its_first_messages() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    let batch = fixture.publish_one(&Draft { batch: 4, ..Draft::default() });
    fixture.reset(fixture.published[1], Some(AckSet::from_wire(&[0b1100])), ADMIN);
    fixture.settle();
    assert!(matches!(fixture.admin[..], [AdminReply::Done]));
    fixture.consumer(1, SubType::Exclusive, 100);
    assert_eq!(
        fixture.delivered.iter().map(|d| (d.position, d.ack_set.clone())).collect::<Vec<_>>(),
        vec![(batch, vec![0b1100])]
    );
}

#[test]
fn expiry_during_a_reset_into_a_batch_acknowledges_nothing_else() {
    let mut fixture = Fixture::new();
    fixture.publish(6);
    fixture.reset(fixture.published[0], Some(AckSet::default()), ADMIN);
    fixture.drive();
    let up_to = fixture.published[3];
    fixture.act(|sub, env| sub.acks.expire_up_to(up_to, MoveReply::Ignore, env));
    fixture.settle();
    assert_eq!((fixture.mark_delete(), fixture.backlog()), (fixture.published[3], 2));
}

#[test]
fn a_concurrent_reset_is_rejected() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.reset(Position::EARLIEST, None, ADMIN);
    fixture.out.open_window(ConnId(1), Protocol::plaintext(&pulsar_protocol::Pulsar, 21));
    fixture.reset(Position::EARLIEST, None, CLIENT);
    assert!(
        sent(&fixture)[0]
            .starts_with("1 error 99 Error when resetting subscription: subscription 'sub' is being reset")
    );
    fixture.settle();
    assert!(matches!(fixture.admin[..], [AdminReply::Done]));
}

#[test]
fn acknowledgements_from_before_a_reset_do_not_touch_what_comes_after() {
    let mut fixture = Fixture::new();
    fixture.publish(30);
    fixture.consumer(1, SubType::Shared, 100);
    for position in fixture.published.clone() {
        fixture.send_ack(1, AckType::Individual, vec![message_id(position)]);
    }
    fixture.reset(Position::EARLIEST, None, CLIENT);
    fixture.settle();
    assert_eq!(fixture.backlog(), 30);
    fixture.taken();
    fixture.consumer(1, SubType::Shared, 100);
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn a_reset_starts_redelivery_counts_anew() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.consumer(1, SubType::Shared, 2);
    fixture.redeliver(1, &[]);
    fixture.reset(Position::EARLIEST, None, CLIENT);
    fixture.settle();
    fixture.taken();
    fixture.consumer(1, SubType::Shared, 2);
    assert!(fixture.delivered.iter().all(|d| d.redeliveries == 0));
}

#[test]
fn skipping_counts_only_entries_that_are_not_acknowledged() {
    let mut fixture = Fixture::new();
    fixture.publish(20);
    fixture.consumer(1, SubType::Shared, 100);
    let all = fixture.published.clone();
    fixture.ack(1, &[all[1], all[2], all[8], all[9]]);
    for (nth, expected) in [(1, 0), (2, 3), (6, 7), (7, 10), (16, 19)] {
        assert_eq!(
            crate::backlog::nth_unacked(fixture.sub.cursor(), nth, &fixture.log),
            Some(all[expected]),
            "the {nth}th"
        );
    }
    assert_eq!(
        (
            crate::backlog::nth_unacked(fixture.sub.cursor(), 17, &fixture.log),
            crate::backlog::nth_unacked(fixture.sub.cursor(), 0, &fixture.log)
        ),
        (None, None)
    );
    fixture.act(|sub, env| sub.acks.skip(7, ADMIN, env));
    fixture.settle();
    assert_eq!((fixture.mark_delete(), fixture.backlog()), (all[10], 9));
    assert_eq!(
        fixture.sub.stats(&fixture.log, fixture.now).backlog.unacked_messages,
        9,
        "skipped entries are not pending"
    );
    fixture.act(|sub, env| sub.acks.skip(u64::MAX, ADMIN, env));
    fixture.settle();
    assert_eq!(fixture.backlog(), 0);
    assert_eq!(fixture.admin.len(), 2);
}

#[test]
fn expiry_acknowledges_and_counts_without_disconnecting() {
    let mut fixture = Fixture::new();
    fixture.publish(10);
    fixture.consumer(1, SubType::Shared, 4);
    let all = fixture.published.clone();
    fixture.ack(1, &[all[2]]);
    fixture.act(|sub, env| sub.acks.expire_up_to(all[5], MoveReply::Ignore, env));
    fixture.settle();
    let stats = fixture.sub.stats(&fixture.log, fixture.now);
    assert_eq!((stats.traffic.total_msg_expired, stats.backlog.unacked_messages), (5, 0));
    assert_eq!(stats.times.last_expire_timestamp, fixture.now.wall_ms);
    assert_eq!(fixture.sub.consumers.len(), 1);
    fixture.taken();
    fixture.flow(1, 100);
    assert_eq!(fixture.got(1), all[6..]);
}

#[test]
fn a_mark_delete_beyond_the_log_stops_at_its_end() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.consumer(1, SubType::Exclusive, 1);
    fixture.act(|sub, env| sub.acks.mark_delete_to(Position::LATEST, ADMIN, env));
    fixture.settle();
    assert_eq!((fixture.mark_delete(), fixture.backlog()), (fixture.published[2], 0));
    fixture.publish(1);
    fixture.flow(1, 5);
    assert_eq!(fixture.got(1), vec![fixture.published[0], fixture.published[3]]);
}

#[test]
fn only_a_sole_consumer_may_unsubscribe_without_force() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 0);
    assert_eq!(fixture.sub.consumers.can_unsubscribe(key(1), Force::No, fixture.sub.name()), Ok(()));
    assert_eq!(
        fixture.sub.consumers.can_unsubscribe(key(2), Force::Yes, fixture.sub.name()).unwrap_err().1,
        "Consumer not found"
    );
    fixture.consumer(2, SubType::Shared, 0);
    assert_eq!(
        fixture.sub.consumers.can_unsubscribe(key(1), Force::No, fixture.sub.name()).unwrap_err().0,
        ErrorCode::Invalid
    );
    assert_eq!(fixture.sub.consumers.can_unsubscribe(key(1), Force::Yes, fixture.sub.name()), Ok(()));
}

#[test]
fn disconnecting_all_closes_every_consumer_and_keeps_the_backlog() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.consumer(1, SubType::KeyShared, 10);
    fixture.consumer(2, SubType::KeyShared, 10);
    fixture.commands.clear();
    fixture.act(|sub, env| sub.disconnect_all(env));
    assert_eq!(sent(&fixture), vec!["1 close 10", "2 close 20"]);
    assert_eq!((fixture.sub.consumers.len(), fixture.backlog(), fixture.sub.next_deadline()), (0, 3, None));
    fixture.taken();
    fixture.consumer(3, SubType::Exclusive, 10);
    assert_eq!(fixture.got(3), fixture.published);
}

#[test]
fn a_read_completed_while_paused_is_repeated_on_resume() {
    for kind in [SubType::Exclusive, SubType::Shared, SubType::KeyShared] {
        let mut fixture = Fixture::with(OPTIONS, Cache::Cold);
        fixture.publish(20);
        fixture.consumer(1, kind, 0);
        fixture.act(|sub, env| sub.handle_flow(key(1), 100, env)).unwrap();
        assert!(fixture.got(1).is_empty(), "a read is under way");
        fixture.act(|sub, env| sub.set_paused(true, env));
        fixture.settle();
        assert!(fixture.got(1).is_empty());
        fixture.act(|sub, env| sub.set_paused(false, env));
        fixture.settle();
        assert_eq!(fixture.got(1), fixture.published);
    }
}

#[test]
fn a_skip_that_a_busy_log_refused_does_not_undo_the_reset_behind_it() {
    let mut fixture = Fixture::with(OPTIONS, Cache::Busy);
    fixture.publish(10);
    fixture.consumer(1, SubType::Shared, 100);
    for index in 0..3 {
        fixture.send_ack(1, AckType::Individual, vec![message_id(fixture.published[index])]);
    }
    fixture.act(|sub, env| sub.acks.skip(2, ADMIN, env));
    fixture.drive();
    while fixture.next_event() {}
    assert!(fixture.admin.is_empty() && !fixture.sub.acks.ops.is_idle(), "the log was busy: the skip is tried again");
    fixture.reset(Position::EARLIEST, None, CLIENT);
    fixture.settle();
    fixture.advance(100);
    assert_eq!((fixture.admin.len(), fixture.backlog()), (1, 10), "CursorOps I4");
    assert_eq!(sent(&fixture).last().unwrap(), "1 success 99");
}

#[test]
fn a_reset_fails_a_queued_ack_without_a_consumer() {
    let mut fixture = Fixture::new();
    fixture.publish(ACK_OPS_MAX + 1);
    fixture.consumer(1, SubType::Shared, 100);
    for index in 0..ACK_OPS_MAX {
        fixture.send_ack(1, AckType::Individual, vec![message_id(fixture.published[index])]);
    }
    let last = AckedId { position: fixture.published[ACK_OPS_MAX], ack_set: Vec::new() };
    fixture.act(|sub, env| sub.handle_ack_for(&[last], CLIENT, env));
    fixture.commands.clear();
    fixture.reset(Position::EARLIEST, None, ADMIN);
    assert_eq!(sent(&fixture), ["1 close 10", "1 error 99 the subscription is being reset"]);
    fixture.settle();
    assert_eq!(fixture.backlog(), fixture.published.len() as u64);
}
