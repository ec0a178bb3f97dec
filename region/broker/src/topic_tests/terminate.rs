//! Tests of topic termination.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, MessageIdView, TopicOp};
use base::EntryId;
use wire::pulsar::CommandSubscribe;
use wire::pulsar::command_subscribe::SubType;

fn terminate(broker: &mut TestBroker) -> MessageIdView {
    let replies = broker.topic_op(TopicOp::Terminate);
    let [AdminReply::MessageId(last)] = &replies[..] else { panic!("{replies:?}") };
    *last
}

/// A consumer that has the two messages of the topic.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 10);
    broker.publish(1, 0, "a");
    broker.publish(1, 1, "b");
    assert_eq!(broker.lines(2).len(), 3);
    broker
}

#[test]
fn terminate_returns_the_last_message_id_and_is_idempotent() {
    let mut broker = fixture();
    let last = terminate(&mut broker);
    assert_eq!((last.position.entry, last.partition, last.batch_index), (EntryId(1), -1, -1));
    assert_eq!(terminate(&mut broker), last);
}

#[test]
fn consumers_get_end_of_topic_once_they_have_acknowledged_everything() {
    let mut broker = fixture();
    terminate(&mut broker);
    broker.ack(2, &[1], None);
    assert!(broker.lines(2).is_empty());
    broker.ack(2, &[0], None);
    assert_eq!(broker.lines(2), ["end of topic 1"]);
    broker.subscribe(1, earliest(7, SubType::Shared));
    assert_eq!(broker.lines(1).pop().unwrap(), "end of topic 1", "a later consumer gets it too");
}

#[test]
fn termination_is_not_announced_before_it_is_stored() {
    let mut broker = fixture();
    broker.ack(2, &[0, 1], None);
    broker.hold_meta = true;
    assert!(broker.topic_op(TopicOp::Terminate).is_empty());
    assert!(broker.topic_op(TopicOp::Terminate).is_empty(), "the second one waits for the same");
    assert!(broker.lines(2).is_empty());
    broker.release_meta();
    assert_eq!((broker.replies().len(), broker.lines(2)), (2, vec!["end of topic 1".to_owned()]));
}

#[test]
fn a_subscription_created_after_termination_gets_end_of_topic() {
    let mut broker = fixture();
    terminate(&mut broker);
    broker.subscribe(1, CommandSubscribe { subscription: "late".to_owned(), ..earliest(7, SubType::Shared) });
    broker.flow(1, 10);
    broker.take_commands(1);
    broker.ack(1, &[0, 1], None);
    assert_eq!(broker.lines(1), ["end of topic 1"]);
}

#[test]
fn a_terminated_topic_stays_so_after_a_restart() {
    let mut broker = fixture();
    terminate(&mut broker);
    broker.restart();
    broker.connect(1);
    broker.produce(1, named(7, "p"));
    assert_eq!(broker.lines(1), ["error 7 TopicTerminatedError"]);
    broker.subscribe(1, earliest(8, SubType::Shared));
    broker.flow(1, 10);
    assert_eq!(broker.lines(1), ["success 8", "message 1 at 0 a", "message 1 at 1 b"]);
    broker.ack(1, &[0, 1], None);
    assert_eq!(broker.lines(1), ["end of topic 1"]);
}
