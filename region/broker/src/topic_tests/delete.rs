//! Tests of topic deletion.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use base::TopicName;
use tenancy::{TopicPolicies, TopicPolicyRecord, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandCloseConsumer, CommandCloseProducer};

/// A topic with a message, a producer and a consumer.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.publish(1, 0, "a");
    broker.take_commands(1);
    broker.take_commands(2);
    broker
}

#[test]
fn delete_without_force_requires_no_clients_and_removes_idle_subscriptions() {
    let mut broker = fixture();
    let delete = || TopicOp::Delete { force: Force::No };
    assert_eq!(
        broker.failure(delete(), &[TOPIC, "active producers/subscriptions", "force"]),
        FailureKind::Precondition
    );
    broker.send_command(1, CommandCloseProducer { producer_id: 1, request_id: 7, ..CommandCloseProducer::default() });
    assert_eq!(broker.failure(delete(), &[TOPIC, "active producers/subscriptions"]), FailureKind::Precondition);
    broker.send_command(2, CommandCloseConsumer { consumer_id: 1, request_id: 7, ..CommandCloseConsumer::default() });
    assert!(matches!(broker.topic_op(delete())[..], [AdminReply::Done]));
    assert_eq!(broker.failure(TopicOp::Stats, &[TOPIC, "not found"]), FailureKind::NotFound);
    assert_eq!(broker.failure(delete(), &[TOPIC, "not found"]), FailureKind::NotFound);
}

#[test]
fn force_disconnects_all_clients_and_the_recreated_topic_is_empty() {
    let mut broker = fixture();
    assert!(matches!(broker.topic_op(TopicOp::Delete { force: Force::Yes })[..], [AdminReply::Done]));
    assert_eq!(
        (broker.lines(1), broker.lines(2)),
        (vec!["close producer 1".to_owned()], vec!["close consumer 1".to_owned()])
    );
    broker.produce(1, named(7, "p"));
    broker.subscribe(2, earliest(8, SubType::Shared));
    broker.flow(2, 10);
    assert_eq!((broker.lines(1), broker.lines(2)), (vec!["producer 7 p".to_owned()], vec!["success 8".to_owned()]));
    broker.publish(1, 0, "b");
    assert_eq!(broker.lines(2), ["message 1 at 0 b"]);
}

#[test]
fn a_client_gets_a_retryable_error_during_deletion() {
    let mut broker = fixture();
    broker.hold_storage = true;
    broker.hold_meta = true;
    assert!(broker.topic_op(TopicOp::Delete { force: Force::Yes }).is_empty());
    broker.take_commands(2);
    broker.subscribe(2, earliest(7, SubType::Shared));
    assert_eq!(broker.error_line(2, &[TOPIC, "is closing"]), "error 7 ServiceNotReady");
    broker.release_meta();
    broker.release_storage();
    assert!(matches!(broker.replies()[..], [AdminReply::Done]));
}

#[test]
fn a_restart_during_a_deletion_leaves_no_empty_topic() {
    let mut broker = fixture();
    broker.hold_storage = true;
    assert!(broker.topic_op(TopicOp::Delete { force: Force::Yes }).is_empty(), "it waits for the bookie");
    broker.hold_storage = false;
    broker.held_storage.clear();
    broker.restart();
    assert_eq!(broker.failure(TopicOp::Stats, &[TOPIC, "not found"]), FailureKind::NotFound, "deletion I1");
}

#[test]
fn a_forced_deletion_waits_for_one_in_progress() {
    let mut broker = fixture();
    broker.hold_meta = true;
    for _ in 0..2 {
        assert!(broker.topic_op(TopicOp::Delete { force: Force::Yes }).is_empty());
    }
    broker.release_meta();
    assert!(matches!(broker.replies()[..], [AdminReply::Done, AdminReply::Done]));
}

#[test]
fn the_policies_of_a_topic_end_with_it() {
    let mut broker = fixture();
    let policies = TopicPolicies { max_producers: Some(1), ..TopicPolicies::default() };
    let key = keys::topic_policies_key(&TopicName::parse(TOPIC).unwrap());
    broker.put(key, &TopicPolicyRecord { policies, ..TopicPolicyRecord::default() });
    broker.produce(2, named(7, "q"));
    assert_eq!(broker.error_line(2, &[TOPIC, "limit of 1 producers"]), "error 7 ProducerBusy");
    broker.topic_op(TopicOp::Delete { force: Force::Yes });
    broker.take_commands(1);
    broker.take_commands(2);
    broker.produce(1, named(8, "p"));
    broker.produce(2, named(9, "q"));
    assert_eq!((broker.lines(1), broker.lines(2)), (vec!["producer 8 p".to_owned()], vec!["producer 9 q".to_owned()]));
}
