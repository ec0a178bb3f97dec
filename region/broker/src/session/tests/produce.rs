//! PRODUCER: access modes, names and limits.

use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use std::time::Duration;
use tenancy::{AutoSubscriptionCreation, AutoTopicCreation, Policies, TenantInfo};
use wire::pulsar::command_subscribe::InitialPosition;
use wire::pulsar::{
    CommandCloseProducer, CommandPartitionedTopicMetadata, CommandProducer, CommandSubscribe, KeyValue,
};
use wire::pulsar::{ProducerAccessMode as Access, command_subscribe::SubType};

fn setup(connections: u64, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut fixture = TestBroker::new(options(), set);
    (1..=connections).for_each(|conn| fixture.connect(conn));
    fixture
}

fn with_access(request_id: u64, name: &str, access: Access) -> CommandProducer {
    CommandProducer { producer_access_mode: Some(access as i32), ..named(request_id, name) }
}

fn on(request_id: u64, topic: &str) -> CommandProducer {
    CommandProducer { topic: topic.to_owned(), ..named(request_id, "p") }
}

fn close(request_id: u64) -> CommandCloseProducer {
    CommandCloseProducer { producer_id: 1, request_id, ..CommandCloseProducer::default() }
}

#[test]
fn a_producer_has_the_name_that_it_gives_or_one_of_its_own() {
    let mut fixture = setup(3, |_| ());
    fixture.produce(1, named(11, "orders"));
    assert_eq!(fixture.lines(1), ["producer 11 orders"]);
    fixture.produce(2, named(12, ""));
    fixture.produce(3, CommandProducer { request_id: 13, ..CommandProducer::default() });
    let second = fixture.lines(2).remove(0);
    let third = fixture.lines(3).remove(0);
    assert!(second.starts_with("producer 12 east-"), "{second}");
    assert!(third.starts_with("producer 13 east-"), "{third}");
    assert_ne!(second.split(' ').next_back(), third.split(' ').next_back());
}

#[test]
fn a_repeated_producer_request_succeeds_and_another_topic_needs_another_id() {
    let mut fixture = setup(1, |_| ());
    fixture.produce(1, named(11, "p"));
    fixture.produce(1, named(12, "p"));
    assert_eq!(fixture.lines(1), ["producer 11 p", "producer 12 p"]);
    fixture.produce(1, on(13, "persistent://acme/orders/other"));
    assert_eq!(fixture.error_line(1, &["producer id 1", "already in use"]), "error 13 ServiceNotReady");
    fixture.publish(1, 0, "a");
    assert_eq!(fixture.lines(1), ["receipt 1:0 at 0"], "the first one goes on");
}

#[test]
fn a_name_is_taken_once_and_free_after_its_producer_closed() {
    let mut fixture = setup(2, |_| ());
    fixture.produce(1, named(11, "p"));
    fixture.produce(1, CommandProducer { producer_id: 2, ..named(12, "p") });
    assert_eq!(fixture.lines(1), ["producer 11 p", "error 12 ProducerBusy"], "no liveness check of its own connection");
    fixture.produce(2, named(21, "p"));
    assert_eq!(fixture.error_line(2, &["'p'", "already connected"]), "error 21 ProducerBusy");
    fixture.send_command(1, close(13));
    assert_eq!(fixture.lines(1), ["success 13"]);
    fixture.produce(2, named(22, "p"));
    assert_eq!(fixture.lines(2), ["producer 22 p"]);
}

#[test]
fn an_exclusive_producer_is_alone_and_each_has_a_later_epoch() {
    let mut fixture = setup(2, |_| ());
    fixture.produce(1, with_access(11, "a", Access::Exclusive));
    assert_eq!(fixture.lines(1), ["producer 11 a epoch 0"]);
    fixture.produce(2, named(21, "b"));
    assert_eq!(fixture.error_line(2, &["exclusive producer"]), "error 21 ProducerBusy");
    fixture.produce(2, with_access(22, "b", Access::Exclusive));
    assert_eq!(fixture.error_line(2, &["must be alone"]), "error 22 ProducerFenced");
    fixture.send_command(1, close(12));
    fixture.take_commands(1);
    fixture.produce(2, with_access(23, "b", Access::Exclusive));
    assert_eq!(fixture.lines(2), ["producer 23 b epoch 1"]);
}

#[test]
fn an_epoch_is_stored_before_it_is_sent_to_the_producer() {
    let mut fixture = setup(1, |_| ());
    fixture.produce(1, named(11, "p"));
    fixture.send_command(1, close(12));
    fixture.take_commands(1);
    fixture.hold_meta = true;
    fixture.produce(1, with_access(13, "p", Access::Exclusive));
    assert!(fixture.lines(1).is_empty());
    fixture.release_meta();
    assert_eq!(fixture.lines(1), ["producer 13 p epoch 0"]);
}

#[test]
fn producers_that_wait_become_exclusive_in_the_order_in_which_they_came() {
    let mut fixture = setup(3, |_| ());
    for conn in 1..=3 {
        fixture.produce(conn, with_access(conn * 10, "p", Access::WaitForExclusive));
    }
    assert_eq!(fixture.lines(1), ["producer 10 p epoch 0"]);
    assert_eq!(
        (fixture.lines(2), fixture.lines(3)),
        (vec!["producer 20 p waits".into()], vec!["producer 30 p waits".into()])
    );
    fixture.close(1);
    assert_eq!((fixture.lines(2), fixture.lines(3)), (vec!["producer 20 p epoch 1".to_owned()], vec![]));
    fixture.send_command(2, close(21));
    assert_eq!(fixture.lines(3), ["producer 30 p epoch 2"]);
}

#[test]
fn a_fencing_producer_fences_active_and_waiting_producers() {
    let mut fixture = setup(4, |_| ());
    fixture.produce(1, with_access(11, "a", Access::Exclusive));
    fixture.produce(2, with_access(21, "b", Access::WaitForExclusive));
    fixture.take_commands(1);
    fixture.take_commands(2);
    fixture.produce(3, with_access(31, "c", Access::ExclusiveWithFencing));
    assert_eq!(fixture.lines(3), ["producer 31 c epoch 1"]);
    assert_eq!(fixture.lines(1), ["close producer 1"]);
    assert_eq!(fixture.error_line(2, &["took over"]), "error 21 ProducerFenced");
    fixture.produce(4, CommandProducer { topic_epoch: Some(0), ..with_access(41, "a", Access::ExclusiveWithFencing) });
    assert_eq!(fixture.error_line(4, &["epoch 0", "epoch 1"]), "error 41 ProducerFenced", "it was fenced before");
    fixture.produce(4, CommandProducer { topic_epoch: Some(1), ..with_access(42, "a", Access::ExclusiveWithFencing) });
    assert_eq!(fixture.lines(4), ["producer 42 a epoch 1"]);
}

#[test]
fn a_topic_takes_as_many_producers_as_its_namespace_allows() {
    let mut fixture = setup(3, |policies| policies.max_producers_per_topic = Some(2));
    (1..=3).for_each(|conn| fixture.produce(conn, named(conn, &format!("p{conn}"))));
    assert_eq!(fixture.error_line(3, &[TOPIC, "limit of 2 producers"]), "error 3 ProducerBusy");
    fixture.close(1);
    fixture.produce(3, named(4, "p3"));
    assert_eq!(fixture.lines(3), ["producer 4 p3"]);
}

#[test]
fn a_tenant_has_as_many_producers_and_connections_as_its_record_says() {
    let mut fixture = setup(3, |_| ());
    fixture.set_tenant(&TenantInfo { max_producers: Some(1), max_connections: Some(2), ..TenantInfo::default() });
    fixture.produce(1, on(11, TOPIC));
    fixture.produce(1, CommandProducer { producer_id: 2, ..on(12, "persistent://acme/orders/other") });
    assert_eq!(fixture.lines(1), ["producer 11 p", "error 12 ProducerBusy"]);
    fixture.produce(2, on(21, TOPIC));
    assert_eq!(fixture.error_line(2, &["tenant acme", "maxProducers is 1"]), "error 21 ProducerBusy");
    fixture.produce(3, on(31, TOPIC));
    assert_eq!(fixture.error_line(3, &["tenant acme", "maxConnections is 2"]), "error 31 NotAllowedError");
    fixture.send_command(1, close(13));
    fixture.close(2);
    fixture.produce(3, named(32, "q"));
    assert_eq!(fixture.lines(3), ["producer 32 q"]);
}

#[test]
fn a_namespace_that_requires_encryption_takes_only_producers_that_encrypt() {
    let mut fixture = setup(1, |policies| policies.encryption_required = true);
    fixture.produce(1, named(11, "p"));
    assert_eq!(fixture.error_line(1, &["acme/orders", "requires encryption"]), "error 11 MetadataError");
    fixture.produce(1, CommandProducer { encrypted: Some(true), ..named(12, "p") });
    assert_eq!(fixture.lines(1), ["producer 12 p"]);
}

#[test]
fn invalid_producer_requests_are_rejected() {
    let mut fixture = setup(1, |policies| policies.auto_topic_creation = Some(AutoTopicCreation::default()));
    for (topic, line, name) in [
        ("persistent://acme", "InvalidTopicName", "persistent://acme"),
        ("persistent://acme/other/t", "TopicNotFound", "namespace acme/other"),
        (TOPIC, "TopicNotFound", "persistent://acme/orders/t does not exist"),
    ] {
        fixture.produce(1, on(11, topic));
        assert_eq!(fixture.error_line(1, &[name]), format!("error 11 {line}"));
    }
    fixture.set_policies(|_| ());
    fixture.produce(1, named(12, &"n".repeat(257)));
    assert_eq!(fixture.error_line(1, &["256 bytes"]), "error 12 NotAllowedError");
    let metadata = vec![KeyValue { key: "k".to_owned(), value: "v".repeat(16 * 1024) }];
    fixture.produce(1, CommandProducer { metadata, ..named(13, "p") });
    assert_eq!(fixture.error_line(1, &["16385 bytes", "16384"]), "error 13 MetadataError");
    fixture.produce(1, named(14, "p"));
    assert_eq!(fixture.lines(1), ["producer 14 p"], "the id is free after each refusal");
}

#[test]
fn of_a_partitioned_topic_only_the_partitions_take_producers() {
    let mut fixture = setup(1, |policies| {
        let topic_type = Some("partitioned".to_owned());
        let default_num_partitions = Some(2);
        policies.auto_topic_creation =
            Some(AutoTopicCreation { allow_auto_topic_creation: true, topic_type, default_num_partitions });
    });
    fixture.send_command(1, CommandPartitionedTopicMetadata { topic: TOPIC.to_owned(), ..Default::default() });
    fixture.take_commands(1);
    fixture.set_policies(|policies| policies.auto_topic_creation = Some(AutoTopicCreation::default()));
    fixture.produce(1, on(11, TOPIC));
    assert_eq!(fixture.error_line(1, &[TOPIC, "use its partitions"]), "error 11 NotAllowedError");
    fixture.produce(1, on(12, &format!("{TOPIC}-partition-1")));
    assert_eq!(fixture.lines(1), ["producer 12 p"], "it exists with its topic");
    fixture.produce(1, CommandProducer { producer_id: 2, ..on(13, &format!("{TOPIC}-partition-2")) });
    assert_eq!(fixture.lines(1), ["error 13 TopicNotFound"]);
}

#[test]
fn no_topic_is_created_beyond_the_limits_of_its_namespace_and_tenant() {
    let other = "persistent://acme/orders/other";
    let mut fixture = setup(1, |policies| policies.max_topics_per_namespace = Some(1));
    fixture.produce(1, on(11, TOPIC));
    fixture.take_commands(1);
    fixture.produce(1, CommandProducer { producer_id: 2, ..on(12, other) });
    assert_eq!(fixture.error_line(1, &["acme/orders", "maxTopicsPerNamespace is 1"]), "error 12 NotAllowedError");
    fixture.set_policies(|_| ());
    fixture.set_tenant(&TenantInfo { max_topics: Some(1), ..TenantInfo::default() });
    fixture.produce(1, CommandProducer { producer_id: 2, ..on(13, other) });
    assert_eq!(fixture.error_line(1, &["tenant acme", "maxTopics of 1"]), "error 13 NotAllowedError");
}

#[test]
fn the_initial_subscription_receives_all_of_the_producers_messages() {
    let mut fixture = setup(1, |_| ());
    let initial_subscription_name = Some("s".to_owned());
    fixture
        .produce(1, CommandProducer { initial_subscription_name: initial_subscription_name.clone(), ..named(11, "p") });
    fixture.publish(1, 0, "a");
    fixture.subscribe(1, CommandSubscribe { request_id: 12, sub_type: SubType::Shared as i32, ..Default::default() });
    fixture.flow(1, 10);
    assert_eq!(fixture.lines(1), ["producer 11 p", "receipt 1:0 at 0", "success 12", "message 1 at 0 a"]);
    let allow_auto_subscription_creation = false;
    fixture.set_policies(|policies| {
        policies.auto_subscription_creation = Some(AutoSubscriptionCreation { allow_auto_subscription_creation });
    });
    fixture.produce(1, CommandProducer { producer_id: 2, initial_subscription_name, ..named(13, "q") });
    assert_eq!(fixture.error_line(1, &["subscription s", "automatic creation is off"]), "error 13 NotAllowedError");
}

#[test]
fn an_empty_initial_subscription_name_creates_none() {
    let mut fixture = setup(1, |_| ());
    fixture.produce(1, CommandProducer { initial_subscription_name: Some(String::new()), ..named(11, "p") });
    fixture.publish(1, 0, "a");
    let initial_position = Some(InitialPosition::Latest as i32);
    fixture.subscribe(1, CommandSubscribe { request_id: 12, initial_position, ..CommandSubscribe::default() });
    fixture.flow(1, 10);
    assert_eq!(fixture.lines(1), ["producer 11 p", "receipt 1:0 at 0", "success 12"]);
}

#[test]
fn a_connection_has_ten_thousand_producers_and_consumers_at_most() {
    let mut fixture = setup(2, |_| ());
    fixture.hold_meta = true; // None of them has to join for this.
    for producer_id in 1..=10_000 {
        fixture.produce(1, CommandProducer { producer_id, ..CommandProducer::default() });
    }
    assert!(fixture.lines(1).is_empty());
    fixture.produce(1, CommandProducer { producer_id: 10_001, ..named(7, "p") });
    assert_eq!(fixture.error_line(1, &["10000 producers and consumers", "another"]), "error 7 NotAllowedError");
    fixture.send_command(1, close(8));
    fixture.produce(1, CommandProducer { producer_id: 10_001, ..named(9, "p") });
    assert_eq!(fixture.lines(1), ["success 8"], "there is room again");
    fixture.produce(2, named(10, "q"));
    assert_eq!(fixture.error_line(2, &["10000 requests already wait", "try again"]), "error 10 TooManyRequests");
}

#[test]
fn a_producer_whose_topic_cannot_be_opened_now_comes_back() {
    let mut fixture = setup(1, |_| ());
    fixture.meta_unavailable = true;
    fixture.produce(1, named(11, "p"));
    assert_eq!(fixture.error_line(1, &["metadata is unavailable"]), "error 11 ServiceNotReady");
    fixture.meta_unavailable = false;
    fixture.advance(Duration::from_secs(1));
    fixture.produce(1, named(12, "p"));
    assert_eq!(fixture.lines(1), ["producer 12 p"]);
}
