//! Tests of policy changes while clients are connected.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use base::{NamespaceName, TopicName};
use meta_api::Write;
use tenancy::{Policies, TopicPolicies, TopicPolicyRecord, keys};
use wire::pulsar::command_subscribe::SubType;

/// A producer that published three messages, and a consumer.
fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    (0..3).for_each(|sequence| broker.publish(1, sequence, "x"));
    assert_eq!(broker.lines(1).len(), 4);
    broker.take_commands(2);
    broker
}

fn set_topic_policies(broker: &mut TestBroker, policies: TopicPolicies) {
    let key = keys::topic_policies_key(&TopicName::parse(TOPIC).unwrap());
    broker.put(key, &TopicPolicyRecord { policies, ..TopicPolicyRecord::default() });
}

#[test]
fn raising_the_unacked_limit_resumes_dispatch_at_once() {
    let mut broker = fixture(|policies| policies.max_unacked_messages_per_consumer = Some(2));
    broker.flow(2, 100);
    assert_eq!(broker.lines(2), ["message 1 at 0 x", "message 1 at 1 x"]);
    broker.set_policies(|policies| policies.max_unacked_messages_per_consumer = Some(3));
    assert_eq!(broker.lines(2), ["message 1 at 2 x"]);
}

#[test]
fn a_topic_has_its_own_limits_and_its_namespaces_again_when_they_are_gone() {
    let mut broker = fixture(|_| ());
    set_topic_policies(
        &mut broker,
        TopicPolicies { max_message_size: Some(0), max_producers: Some(1), ..Default::default() },
    );
    broker.produce(2, named(7, "q"));
    assert_eq!(broker.error_line(2, &[TOPIC, "limit of 1 producers"]), "error 7 ProducerBusy");
    set_topic_policies(&mut broker, TopicPolicies { max_message_size: Some(1_000), ..TopicPolicies::default() });
    broker.publish(1, 3, &"x".repeat(20_000));
    assert_eq!(broker.error_line(1, &["maxMessageSize", "is 1000"]), "refused 1:3 NotAllowedError");
    set_topic_policies(&mut broker, TopicPolicies::default());
    broker.publish(1, 4, &"x".repeat(20_000));
    broker.produce(2, named(8, "q"));
    assert_eq!(
        (broker.lines(1), broker.lines(2)),
        (vec!["receipt 1:4 at 3".to_owned()], vec!["producer 8 q".to_owned()])
    );
}

#[test]
fn the_topics_of_a_deleted_namespace_close() {
    let mut broker = fixture(|_| ());
    broker.write(Write::Delete { key: keys::namespace_key(&NamespaceName::parse("acme/orders").unwrap()) });
    assert_eq!(
        (broker.lines(1), broker.lines(2)),
        (vec!["close producer 1".to_owned()], vec!["close consumer 1".to_owned()])
    );
    broker.produce(1, named(7, "p"));
    assert_eq!(broker.error_line(1, &["namespace acme/orders does not exist"]), "error 7 TopicNotFound");
}
