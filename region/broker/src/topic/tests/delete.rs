//! An operator deletes a topic.

use crate::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use base::TopicName;
use tenancy::{TopicPolicies, TopicPolicyRecord, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandCloseConsumer, CommandCloseProducer};

/// A topic with a message, a producer and a consumer.
fn bed() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    (1..=2).for_each(|conn| bed.connect(conn));
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed.publish(1, 0, "a");
    bed.taken(1);
    bed.taken(2);
    bed
}

#[test]
fn without_force_nobody_may_be_connected_and_idle_subscriptions_go_with_it() {
    let mut bed = bed();
    let delete = || TopicOp::Delete { force: Force::No };
    assert_eq!(bed.failure(delete(), &[TOPIC, "active producers/subscriptions", "force"]), FailureKind::Precondition);
    bed.say(1, CommandCloseProducer { producer_id: 1, request_id: 7, ..CommandCloseProducer::default() });
    assert_eq!(bed.failure(delete(), &[TOPIC, "active producers/subscriptions"]), FailureKind::Precondition);
    bed.say(2, CommandCloseConsumer { consumer_id: 1, request_id: 7, ..CommandCloseConsumer::default() });
    assert!(matches!(bed.ask(delete())[..], [AdminReply::Done]));
    assert_eq!(bed.failure(TopicOp::Stats, &[TOPIC, "not found"]), FailureKind::NotFound);
    assert_eq!(bed.failure(delete(), &[TOPIC, "not found"]), FailureKind::NotFound);
}

#[test]
fn force_disconnects_everybody_and_the_next_topic_of_that_name_is_empty() {
    let mut bed = bed();
    assert!(matches!(bed.ask(TopicOp::Delete { force: Force::Yes })[..], [AdminReply::Done]));
    assert_eq!((bed.said(1), bed.said(2)), (vec!["close producer 1".to_owned()], vec!["close consumer 1".to_owned()]));
    bed.produce(1, named(7, "p"));
    bed.subscribe(2, earliest(8, SubType::Shared));
    bed.flow(2, 10);
    assert_eq!((bed.said(1), bed.said(2)), (vec!["producer 7 p".to_owned()], vec!["success 8".to_owned()]));
    bed.publish(1, 0, "b");
    assert_eq!(bed.said(2), ["message 1 at 0 b"]);
}

#[test]
fn whoever_comes_while_it_is_deleted_is_sent_away_for_now() {
    let mut bed = bed();
    bed.hold_storage = true;
    bed.hold_meta = true;
    assert!(bed.ask(TopicOp::Delete { force: Force::Yes }).is_empty());
    bed.taken(2);
    bed.subscribe(2, earliest(7, SubType::Shared));
    assert_eq!(bed.refusal(2, &[TOPIC, "is closing"]), "error 7 ServiceNotReady");
    bed.release_meta();
    bed.release_storage();
    assert!(matches!(bed.replies()[..], [AdminReply::Done]));
}

#[test]
fn the_policies_of_a_topic_end_with_it() {
    let mut bed = bed();
    let policies = TopicPolicies { max_producers: Some(1), ..TopicPolicies::default() };
    let key = keys::topic_policies_key(&TopicName::parse(TOPIC).unwrap());
    bed.put(key, &TopicPolicyRecord { policies, ..TopicPolicyRecord::default() });
    bed.produce(2, named(7, "q"));
    assert_eq!(bed.refusal(2, &[TOPIC, "limit of 1 producers"]), "error 7 ProducerBusy");
    bed.ask(TopicOp::Delete { force: Force::Yes });
    bed.taken(1);
    bed.taken(2);
    bed.produce(1, named(8, "p"));
    bed.produce(2, named(9, "q"));
    assert_eq!((bed.said(1), bed.said(2)), (vec!["producer 8 p".to_owned()], vec!["producer 9 q".to_owned()]));
}
