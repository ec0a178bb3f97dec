//! Tests of admin operations on a topic and its subscriptions.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, FailureKind, Force, StartAt, TopicOp};
use base::{EntryId, Position, SubscriptionName};
use std::time::Duration;
use wire::commands::position;
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;

fn sub(name: &str) -> SubscriptionName {
    SubscriptionName::parse(name).unwrap()
}

/// A topic with one message from each of the last four seconds, and a consumer of `s` without permits.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    for (sequence, text) in [(0, "a"), (1, "b"), (2, "c"), (3, "d")] {
        let metadata = MessageMetadata { publish_time: broker.now.wall_ms, ..MessageMetadata::default() };
        broker.send(1, sequence, metadata, text.as_bytes());
        broker.advance(Duration::from_secs(1));
    }
    broker.take_commands(1);
    broker.take_commands(2);
    broker
}

#[track_caller]
fn done(broker: &mut TestBroker, op: TopicOp) {
    let replies = broker.topic_op(op);
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
}

fn names(broker: &mut TestBroker) -> Vec<String> {
    let replies = broker.topic_op(TopicOp::Subscriptions);
    let [AdminReply::Names(names)] = &replies[..] else { panic!("{replies:?}") };
    names.clone()
}

/// The further messages that the consumer of `s` gets.
fn left(broker: &mut TestBroker) -> Vec<String> {
    broker.flow(2, 100);
    broker.lines(2)
}

#[test]
fn a_topic_is_created_once() {
    let mut broker = TestBroker::new(options(), |_| ());
    let create = || TopicOp::Create { properties: [("team".to_owned(), "blue".to_owned())].into() };
    let replies = broker.topic_op(create());
    let [AdminReply::MessageId(last)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(last.position, Position::EARLIEST);
    assert_eq!(broker.failure(create(), &[TOPIC, "already exists"]), FailureKind::AlreadyExists);
    broker.restart();
    assert_eq!(broker.failure(create(), &[TOPIC, "already exists"]), FailureKind::AlreadyExists);
}

#[test]
fn operations_on_a_missing_topic_or_subscription_return_not_found() {
    let mut empty = TestBroker::new(options(), |_| ());
    assert_eq!(empty.failure(TopicOp::Subscriptions, &[TOPIC, "not found"]), FailureKind::NotFound);
    let mut broker = fixture();
    let name = sub("none");
    for op in [
        TopicOp::DeleteSubscription { name: name.clone(), force: Force::Yes },
        TopicOp::SkipAll { name: name.clone() },
        TopicOp::Skip { name: name.clone(), entries: 1 },
        TopicOp::Expire { name: Some(name.clone()), older_than_s: 1 },
        TopicOp::Reset { name: name.clone(), to: StartAt::Earliest },
        TopicOp::Peek { name, nth: 1 },
    ] {
        assert_eq!(broker.failure(op, &["Subscription none", TOPIC]), FailureKind::NotFound);
    }
}

#[test]
fn subscriptions_are_created_where_the_operator_says_and_listed_by_name() {
    let mut broker = fixture();
    let create = |name, start| TopicOp::CreateSubscription { name: sub(name), start, properties: Default::default() };
    done(&mut broker, create("new", StartAt::Latest));
    let second = position(&broker.id(1));
    done(&mut broker, create("after", StartAt::After(second)));
    assert_eq!(names(&mut broker), ["after", "new", "s"]);
    assert_eq!(broker.failure(create("new", StartAt::Latest), &["new", TOPIC]), FailureKind::AlreadyExists);
    for (name, first) in [("new", None), ("after", Some("message 1 at 2 c"))] {
        let command = wire::pulsar::CommandSubscribe { subscription: name.to_owned(), ..earliest(7, SubType::Shared) };
        broker.subscribe(1, command);
        broker.flow(1, 1);
        assert_eq!(broker.lines(1), ["success 7"].into_iter().chain(first).collect::<Vec<_>>(), "{name}");
        broker.close(1);
        broker.connect(1);
    }
}

#[test]
fn a_subscription_with_consumers_is_deleted_by_force_alone() {
    let mut broker = fixture();
    let delete = |force| TopicOp::DeleteSubscription { name: sub("s"), force };
    assert_eq!(broker.failure(delete(Force::No), &["Subscription s", "use force"]), FailureKind::Precondition);
    done(&mut broker, delete(Force::Yes));
    assert_eq!(broker.lines(2), ["close consumer 1"]);
    assert!(names(&mut broker).is_empty());
    broker.restart();
    assert!(names(&mut broker).is_empty(), "it is gone for good");
}

#[test]
fn pending_requests_get_a_response_when_their_subscription_is_deleted() {
    let mut broker = fixture();
    broker.flow(2, 1);
    broker.take_commands(2);
    broker.hold_storage = true;
    broker.ack(2, &[0], Some(9));
    assert!(broker.topic_op(TopicOp::SkipAll { name: sub("s") }).is_empty());
    let replies = broker.topic_op(TopicOp::DeleteSubscription { name: sub("s"), force: Force::Yes });
    let [AdminReply::Failed(failure)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(
        (failure.kind, failure.reason.as_str()),
        (FailureKind::NotFound, "subscription 's' was deleted meanwhile")
    );
    assert_eq!(broker.lines(2), ["close consumer 1", "ServiceNotReady 1 9"]);
    broker.release_storage();
    assert!(matches!(broker.replies()[..], [AdminReply::Done]));
}

#[test]
fn messages_are_skipped_by_number_or_all_at_once_without_disturbing_consumers() {
    let mut broker = fixture();
    broker.flow(2, 1);
    broker.ack(2, &[0], None);
    assert_eq!(broker.lines(2), ["message 1 at 0 a"]);
    done(&mut broker, TopicOp::Skip { name: sub("s"), entries: 2 });
    assert_eq!(left(&mut broker), ["message 1 at 3 d"]);
    done(&mut broker, TopicOp::SkipAll { name: sub("s") });
    broker.publish(1, 4, "e");
    assert_eq!(left(&mut broker), ["message 1 at 4 e"]);
}

#[test]
fn messages_expire_by_age_for_one_subscription_or_all() {
    for name in [Some(sub("s")), None] {
        let mut broker = fixture();
        done(&mut broker, TopicOp::Expire { name, older_than_s: 2 });
        assert_eq!(left(&mut broker), ["message 1 at 2 c", "message 1 at 3 d"]);
    }
}

#[test]
fn a_reset_disconnects_and_goes_back_or_forth() {
    let mut broker = fixture();
    broker.flow(2, 100);
    broker.ack(2, &[0, 1, 2, 3], None);
    broker.take_commands(2);
    let ago = broker.now.wall_ms - 1_500;
    let third = position(&broker.id(2));
    for (to, first) in [
        (StartAt::Earliest, Some("message 1 at 0 a")),
        (StartAt::Position(third), Some("message 1 at 2 c")),
        (StartAt::Time(ago), Some("message 1 at 3 d")),
        (StartAt::Latest, None),
    ] {
        done(&mut broker, TopicOp::Reset { name: sub("s"), to });
        assert_eq!(broker.lines(2), ["close consumer 1"], "{to:?}");
        broker.subscribe(2, earliest(7, SubType::Shared));
        broker.flow(2, 1);
        assert_eq!(broker.lines(2), ["success 7"].into_iter().chain(first).collect::<Vec<_>>(), "{to:?}");
    }
}

#[test]
fn a_message_is_read_by_backlog_offset_or_by_position() {
    let mut broker = fixture();
    broker.flow(2, 2);
    broker.ack(2, &[1], None);
    let found = |broker: &mut TestBroker, op| match &broker.topic_op(op)[..] {
        [AdminReply::Entry(found)] => found.position.entry,
        other => panic!("{other:?}"),
    };
    let peek = |nth| TopicOp::Peek { name: sub("s"), nth };
    assert_eq!((found(&mut broker, peek(1)), found(&mut broker, peek(2))), (EntryId(0), EntryId(2)));
    assert_eq!(broker.failure(peek(4), &["subscription s", "fewer than 4"]), FailureKind::NotFound);
    let last = position(&broker.id(3));
    assert_eq!(found(&mut broker, TopicOp::Entry { position: last }), EntryId(3));
    assert_eq!(broker.failure(TopicOp::Entry { position: last.next() }, &[TOPIC, "no entry"]), FailureKind::NotFound);
    broker.restart();
    assert_eq!(found(&mut broker, TopicOp::Entry { position: last }), EntryId(3), "it is read from storage");
}

#[test]
fn stats_show_connected_clients_and_the_backlog() {
    let mut broker = fixture();
    broker.flow(2, 3);
    broker.ack(2, &[0], None);
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(stats.traffic.msg_in_counter, 4);
    let [publisher] = &stats.publishers[..] else { panic!("{:?}", stats.publishers) };
    assert_eq!((publisher.producer_name.as_str(), publisher.address.as_str()), ("p", "/127.0.0.1:1"));
    let s = &stats.subscriptions["s"];
    assert_eq!((s.sub_type.as_deref(), s.backlog.msg_backlog, s.consumers.len()), (Some("Shared"), 3, 1));
    assert_eq!((s.consumers[0].unacked_messages, s.traffic.msg_out_counter), (2, 3));
    let replies = broker.topic_op(TopicOp::InternalStats);
    let [AdminReply::Internal(internal)] = &replies[..] else { panic!("{replies:?}") };
    let last = position(&broker.id(3)).to_string();
    assert_eq!((internal.number_of_entries, internal.last_confirmed_entry.as_str()), (4, last.as_str()));
    assert_eq!(internal.cursors["s"].mark_delete_position, position(&broker.id(0)).to_string());
}
