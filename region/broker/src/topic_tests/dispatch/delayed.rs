//! Tests of the index of delayed messages: restarts, listing, cancelling and rescheduling, in one region and in two.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use api::admin_command::{AdminReply, FailureKind, TopicOp};
use api::delayed::{DelayedMessage, DelayedOp, DelayedPage};
use base::Position;
use std::time::Duration;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandSubscribe, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);

/// A producer on connection 1, and the Shared subscription `s` without consumers.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    consume(&mut broker, 9, "s");
    broker.close(9);
    broker
}

fn consume(broker: &mut TestBroker, conn: u64, subscription: &str) {
    broker.connect(conn);
    broker.subscribe(conn, CommandSubscribe { subscription: subscription.to_owned(), ..earliest(2, SubType::Shared) });
    broker.take_commands(conn);
    broker.flow(conn, 1_000);
}

fn texts(broker: &mut TestBroker, conn: u64) -> Vec<String> {
    broker.lines(conn).iter().map(|line| line.split(' ').nth(4).unwrap().to_owned()).collect()
}

fn publish_after(broker: &mut TestBroker, sequence: u64, seconds: u64, text: &str) {
    let deliver_at_time = i64::try_from(broker.now.wall_ms + seconds * 1_000).ok();
    broker.send(1, sequence, MessageMetadata { deliver_at_time, ..MessageMetadata::default() }, text.as_bytes());
}

fn run(broker: &mut TestBroker, op: DelayedOp) -> Vec<AdminReply> {
    let mut replies = broker.topic_op(TopicOp::Delayed(op));
    broker.advance(Duration::ZERO);
    replies.extend(broker.replies());
    replies
}

fn page(broker: &mut TestBroker, after: Option<DelayedMessage>, limit: u32) -> DelayedPage {
    let replies = run(broker, DelayedOp::List { after, limit });
    let [AdminReply::Delayed(page)] = &replies[..] else { panic!("{replies:?}") };
    (**page).clone()
}

fn ids(broker: &mut TestBroker) -> Vec<Position> {
    page(broker, None, 100).messages.iter().map(|message| message.id).collect()
}

fn cancel(broker: &mut TestBroker, id: Position) {
    let replies = run(broker, DelayedOp::Cancel { id });
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
}

fn reschedule(broker: &mut TestBroker, id: Position, seconds: u64) {
    let replies = run(broker, DelayedOp::Reschedule { id, due_ms: broker.now.wall_ms + seconds * 1_000 });
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
}

/// `msgBacklog`, `msgDelayed` and `msgBacklogNoDelayed` of `s`.
fn backlog(broker: &mut TestBroker) -> (u64, u64, u64) {
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    let backlog = &stats.subscriptions["s"].backlog;
    (backlog.msg_backlog, backlog.msg_delayed, backlog.msg_backlog_no_delayed)
}

#[test]
fn a_restart_reads_the_index_and_not_the_log() {
    let mut broker = fixture();
    (0..300).for_each(|n| publish_after(&mut broker, n, 3_600 - n, "later"));
    publish_after(&mut broker, 300, 100, "soon");
    broker.advance(6 * SECOND);
    broker.restart();
    consume(&mut broker, 2, "s");
    consume(&mut broker, 3, "new");
    assert_eq!(backlog(&mut broker), (301, 301, 0));
    broker.advance(93 * SECOND);
    let reads = broker.storage.reads;
    assert!(broker.lines(2).is_empty());
    broker.advance(SECOND);
    assert_eq!([texts(&mut broker, 2), texts(&mut broker, 3)], [["soon"], ["soon"]]);
    broker.close(2);
    consume(&mut broker, 4, "s");
    assert_eq!(texts(&mut broker, 4), ["soon"]);
    assert!(broker.storage.reads - reads <= 3, "one entry for each consumer");
}

#[test]
fn a_backlog_without_a_stored_index_is_listed_in_pages() {
    let mut broker = fixture();
    (0..5).for_each(|n| publish_after(&mut broker, n, 50 - n, "later"));
    broker.publish(1, 5, "now");
    broker.restart();
    let first = page(&mut broker, None, 3);
    let second = page(&mut broker, first.messages.last().copied(), 3);
    let entries: Vec<i64> = first.messages.iter().chain(&second.messages).map(|message| message.id.entry.0).collect();
    assert_eq!((entries, first.has_more, second.has_more, second.total), (vec![4, 3, 2, 1, 0], true, false, 5));
    assert_eq!(backlog(&mut broker), (6, 5, 1));
}

#[test]
fn cancellations_and_reschedules_survive_a_crash_and_apply_to_new_subscriptions() {
    let mut broker = fixture();
    for (sequence, text) in (0..).zip(["cancelled", "earlier", "later", "same"]) {
        publish_after(&mut broker, sequence, 20, text);
    }
    let [cancelled, earlier, later, same] = ids(&mut broker)[..] else { panic!() };
    cancel(&mut broker, cancelled);
    reschedule(&mut broker, earlier, 10);
    reschedule(&mut broker, later, 30);
    broker.restart();
    assert_eq!((ids(&mut broker), backlog(&mut broker)), (vec![earlier, same, later], (3, 3, 0)));
    cancel(&mut broker, cancelled);
    consume(&mut broker, 2, "s");
    for expected in ["earlier", "same", "later"] {
        broker.advance(10 * SECOND - Duration::from_millis(1));
        assert!(broker.lines(2).is_empty());
        broker.advance(Duration::from_millis(1));
        assert_eq!(texts(&mut broker, 2), [expected]);
    }
    consume(&mut broker, 3, "new");
    assert_eq!(texts(&mut broker, 3), ["earlier", "later", "same"]);
}

#[test]
fn only_a_waiting_message_can_be_changed() {
    let mut broker = fixture();
    publish_after(&mut broker, 0, 1, "due");
    publish_after(&mut broker, 1, 100 * 365 * 86_400, "cancelled");
    broker.publish(1, 2, "plain");
    let [due, cancelled] = ids(&mut broker)[..] else { panic!() };
    cancel(&mut broker, cancelled);
    broker.advance(SECOND);
    let plain = cancelled.next();
    let refused =
        [(due, "due since"), (cancelled, "is cancelled"), (plain, "no delivery time"), (plain.next(), "no such")];
    for (id, reason) in refused {
        let op = TopicOp::Delayed(DelayedOp::Reschedule { id, due_ms: u64::MAX });
        assert_eq!(broker.failure(op, &[reason, "acme/orders/t"]), FailureKind::NotFound);
    }
}

#[test]
fn a_full_disk_fails_a_change_and_delays_no_delivery() {
    let mut broker = fixture();
    publish_after(&mut broker, 0, 10, "soon");
    publish_after(&mut broker, 1, 1_000, "later");
    consume(&mut broker, 2, "s");
    let id = ids(&mut broker)[1];
    broker.set_disk_full(true);
    let mut replies = run(&mut broker, DelayedOp::Cancel { id });
    broker.advance(10 * SECOND);
    assert_eq!(texts(&mut broker, 2), ["soon"]);
    broker.advance(60 * SECOND);
    replies.extend(broker.replies());
    assert!(
        matches!(&replies[..], [AdminReply::Failed(failure)] if failure.kind == FailureKind::Unavailable),
        "{replies:?}"
    );
    broker.set_disk_full(false);
    cancel(&mut broker, id);
}

#[test]
fn changes_reach_the_other_region_in_both_directions_also_after_an_outage() {
    let mut regions = Regions::new();
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.consume(WEST, 2, SubType::Shared, false);
    publish_after(&mut regions.brokers[EAST], 0, 20, "cancelled");
    publish_after(&mut regions.brokers[EAST], 1, 21, "moved");
    regions.settle();
    let east = ids(&mut regions.brokers[EAST]);
    let west = ids(&mut regions.brokers[WEST]);
    reschedule(&mut regions.brokers[WEST], west[1], 40);
    regions.settle();
    assert_eq!(
        page(&mut regions.brokers[EAST], None, 9).messages[1].due_ms,
        page(&mut regions.brokers[WEST], None, 9).messages[1].due_ms
    );
    regions.cut();
    publish_after(&mut regions.brokers[EAST], 2, 22, "unsent");
    let unsent = ids(&mut regions.brokers[EAST])[1];
    [east[0], unsent].into_iter().for_each(|id| cancel(&mut regions.brokers[EAST], id));
    regions.connect();
    (0..6).for_each(|_| regions.settle());
    regions.brokers.iter_mut().for_each(|broker| broker.advance(30 * SECOND));
    assert!(regions.texts(EAST, 2).is_empty() && regions.texts(WEST, 2).is_empty());
    regions.brokers.iter_mut().for_each(|broker| broker.advance(10 * SECOND));
    assert_eq!([regions.texts(EAST, 2), regions.texts(WEST, 2)], [["moved"], ["moved"]]);
    assert!(regions.brokers.iter().all(|broker| broker.alarms.is_empty()));
}

#[test]
fn a_cancellation_after_a_restart_spares_an_exclusive_subscription() {
    let mut broker = fixture();
    let exclusive = || CommandSubscribe { subscription: "audit".to_owned(), ..earliest(2, SubType::Exclusive) };
    broker.connect(2);
    broker.subscribe(2, exclusive());
    publish_after(&mut broker, 0, 20, "cancelled");
    broker.advance(6 * SECOND);
    broker.restart();
    let id = ids(&mut broker)[0];
    cancel(&mut broker, id);
    broker.connect(2);
    broker.subscribe(2, exclusive());
    broker.take_commands(2);
    broker.flow(2, 10);
    consume(&mut broker, 3, "s");
    broker.advance(20 * SECOND);
    assert_eq!((texts(&mut broker, 2), texts(&mut broker, 3)), (vec!["cancelled".to_owned()], vec![]));
    assert_eq!(backlog(&mut broker), (0, 0, 0));
}

#[test]
fn truncated_messages_are_not_listed() {
    let mut broker = fixture();
    publish_after(&mut broker, 0, 3_600, "later");
    broker.topic_op(TopicOp::Log(api::log_command::LogOp::Truncate));
    broker.advance(2 * SECOND);
    assert!(matches!(broker.replies()[..], [] | [AdminReply::Done]));
    assert_eq!((ids(&mut broker), backlog(&mut broker)), (Vec::new(), (0, 0, 0)));
}

/// Another node may have taken over meanwhile, and cancelled the message.
#[test]
fn a_node_that_was_suspended_waits_briefly_before_it_releases_messages() {
    let mut broker = fixture();
    consume(&mut broker, 2, "s");
    publish_after(&mut broker, 0, 5, "due");
    broker.now.mono = broker.now.mono + 8 * SECOND;
    broker.now.wall_ms += 8_000;
    broker.advance(SECOND / 10);
    assert!(broker.lines(2).is_empty());
    broker.advance(SECOND / 5);
    assert_eq!(texts(&mut broker, 2), ["due"]);
}
