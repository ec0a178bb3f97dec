//! SUBSCRIBE, FLOW, CLOSE_CONSUMER and UNSUBSCRIBE.

use crate::fixture::clients::earliest;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{StartAt, TopicOp};
use base::SubscriptionName;
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{AutoSubscriptionCreation, AutoTopicCreation, Policies, TenantInfo};
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{CommandCloseConsumer, CommandFlow, CommandProducer, CommandSubscribe, CommandUnsubscribe};

/// Connected clients, the first of which has a producer and published three messages.
fn setup(connections: u64, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut fixture = TestBroker::new(options(), set);
    (1..=connections).for_each(|conn| fixture.connect(conn));
    fixture.produce(1, CommandProducer::default());
    for (sequence, text) in [(0, "a"), (1, "b"), (2, "c")] {
        fixture.publish(1, sequence, text);
    }
    assert_eq!(fixture.lines(1).len(), 4);
    fixture
}

fn to(request_id: u64, topic: &str, subscription: &str) -> CommandSubscribe {
    let topic = topic.to_owned();
    let subscription = subscription.to_owned();
    CommandSubscribe { topic, subscription, ..earliest(request_id, SubType::Shared) }
}

fn unsubscribe(request_id: u64) -> CommandUnsubscribe {
    CommandUnsubscribe { consumer_id: 1, request_id, ..CommandUnsubscribe::default() }
}

fn close(request_id: u64) -> CommandCloseConsumer {
    CommandCloseConsumer { consumer_id: 1, request_id, ..CommandCloseConsumer::default() }
}

#[test]
fn every_type_gets_as_many_messages_as_it_permits_after_its_success() {
    for kind in [SubType::Exclusive, SubType::Shared, SubType::Failover, SubType::KeyShared] {
        let mut fixture = setup(2, |_| ());
        fixture.subscribe(2, earliest(7, kind));
        fixture.flow(2, 2);
        let active = if kind == SubType::Failover { vec!["active 1"] } else { vec![] };
        let first = [vec!["success 7"], active, vec!["message 1 at 0 a", "message 1 at 1 b"]].concat();
        assert_eq!(fixture.lines(2), first, "{kind:?}");
        fixture.flow(2, 5);
        fixture.publish(1, 3, "d");
        assert_eq!(fixture.lines(2), ["message 1 at 2 c", "message 1 at 3 d"], "{kind:?}");
    }
}

#[test]
fn success_is_not_sent_before_the_subscription_is_stored() {
    let mut fixture = setup(2, |_| ());
    fixture.hold_storage = true;
    fixture.subscribe(2, earliest(7, SubType::Shared));
    fixture.flow(2, 10);
    assert!(fixture.lines(2).is_empty());
    fixture.release_storage();
    assert_eq!(fixture.lines(2)[0], "success 7");
}

#[test]
fn a_repeated_subscribe_succeeds_and_another_subscription_needs_another_id() {
    let mut fixture = setup(2, |_| ());
    fixture.subscribe(2, earliest(7, SubType::Shared));
    fixture.subscribe(2, earliest(8, SubType::Shared));
    assert_eq!(fixture.lines(2), ["success 7", "success 8"]);
    fixture.subscribe(2, to(9, TOPIC, "other"));
    assert_eq!(fixture.error_line(2, &["consumer id 1", "already in use"]), "error 9 ServiceNotReady");
    fixture.flow(2, 1);
    assert_eq!(fixture.lines(2), ["message 1 at 0 a"], "the first one goes on");
}

#[test]
fn a_repeated_subscribe_redelivers_unacknowledged_messages_after_the_next_flow() {
    for kind in [SubType::Exclusive, SubType::Shared, SubType::Failover, SubType::KeyShared] {
        let mut fixture = setup(2, |_| ());
        fixture.subscribe(2, earliest(7, kind));
        fixture.flow(2, 1_000);
        fixture.ack(2, &[0], None);
        fixture.take_commands(2);
        fixture.subscribe(2, earliest(8, kind));
        assert_eq!(fixture.lines(2), ["success 8"], "{kind:?}: the old permits are void");
        fixture.flow(2, 1_000);
        let redelivered: Vec<_> = fixture.lines(2).iter().map(|line| line.replace(" again 1", "")).collect();
        assert_eq!(redelivered, ["message 1 at 1 b", "message 1 at 2 c"], "{kind:?}");
    }
}

#[test]
fn a_subscription_keeps_its_type_while_a_consumer_is_connected() {
    let mut fixture = setup(3, |_| ());
    fixture.subscribe(2, earliest(7, SubType::Exclusive));
    fixture.subscribe(3, earliest(8, SubType::Exclusive));
    assert_eq!(fixture.error_line(3, &["Exclusive consumer is already connected", "'s'"]), "error 8 ConsumerBusy");
    fixture.subscribe(3, earliest(9, SubType::Shared));
    assert_eq!(fixture.error_line(3, &["different type", "'s'"]), "error 9 ConsumerBusy");
    fixture.send_command(2, close(10));
    fixture.subscribe(3, earliest(11, SubType::Shared));
    assert_eq!(
        (fixture.lines(2), fixture.lines(3)),
        (vec!["success 7".into(), "success 10".into()], vec!["success 11".into()])
    );
}

#[test]
fn a_type_that_the_namespace_does_not_enable_is_refused() {
    let mut fixture =
        setup(2, |policies| policies.subscription_types_enabled = BTreeSet::from([tenancy::SubType::Shared]));
    fixture.subscribe(2, earliest(7, SubType::KeyShared));
    assert_eq!(fixture.error_line(2, &["Key_Shared", "not enabled", TOPIC]), "error 7 NotAllowedError");
    fixture.subscribe(2, earliest(8, SubType::Shared));
    assert_eq!(fixture.lines(2), ["success 8"]);
}

#[test]
fn invalid_subscribe_requests_are_rejected() {
    let mut fixture = setup(2, |_| ());
    for (topic, subscription, line, name) in [
        ("persistent://acme", "s", "InvalidTopicName", "persistent://acme"),
        ("persistent://acme/other/t", "s", "TopicNotFound", "namespace acme/other"),
        (TOPIC, "pulsar.repl.west", "ProducerBusy", "pulsar.repl"),
    ] {
        fixture.subscribe(2, to(7, topic, subscription));
        assert_eq!(fixture.error_line(2, &[name]), format!("error 7 {line}"));
    }
    fixture.subscribe(2, CommandSubscribe { read_compacted: Some(true), ..earliest(8, SubType::Shared) });
    assert_eq!(fixture.error_line(2, &["readCompacted", "Exclusive"]), "error 8 NotAllowedError");
}

#[test]
fn a_compacted_read_of_a_topic_that_was_never_compacted_gets_every_message() {
    let mut fixture = setup(2, |_| ());
    fixture.subscribe(2, CommandSubscribe { read_compacted: Some(true), ..earliest(7, SubType::Exclusive) });
    assert_eq!(fixture.lines(2), ["success 7"]);
}

#[test]
fn a_topic_is_not_created_for_a_consumer_that_does_not_want_it_or_where_that_is_off() {
    let missing = "persistent://acme/orders/missing";
    let mut fixture = setup(2, |_| ());
    fixture.subscribe(2, CommandSubscribe { force_topic_creation: Some(false), ..to(7, missing, "s") });
    assert_eq!(fixture.error_line(2, &[missing, "create it first"]), "error 7 TopicNotFound");
    fixture.set_policies(|policies| policies.auto_topic_creation = Some(AutoTopicCreation::default()));
    fixture.subscribe(2, to(8, missing, "s"));
    assert_eq!(fixture.error_line(2, &[missing, "create it first"]), "error 8 TopicNotFound");
    fixture.set_policies(|_| ());
    fixture.subscribe(2, to(9, missing, "s"));
    assert_eq!(fixture.lines(2), ["success 9"]);
}

#[test]
fn where_subscriptions_are_not_created_on_use_an_operator_creates_them() {
    let allow_auto_subscription_creation = false;
    let mut fixture = setup(2, |policies| {
        policies.auto_subscription_creation = Some(AutoSubscriptionCreation { allow_auto_subscription_creation });
    });
    fixture.subscribe(2, earliest(7, SubType::Shared));
    assert_eq!(fixture.error_line(2, &["subscription s", TOPIC, "create it first"]), "error 7 SubscriptionNotFound");
    fixture.subscribe(2, CommandSubscribe { durable: Some(false), ..to(8, TOPIC, "reader") });
    assert_eq!(fixture.lines(2), ["success 8"], "a reader needs none");
    let name = SubscriptionName::parse("s").unwrap();
    fixture.topic_op(TopicOp::CreateSubscription { name, start: StartAt::Earliest, properties: Default::default() });
    fixture.subscribe(2, CommandSubscribe { consumer_id: 2, ..earliest(9, SubType::Shared) });
    assert_eq!(fixture.lines(2), ["success 9"]);
}

#[test]
fn consumers_and_subscriptions_are_counted_against_every_limit() {
    let mut fixture = setup(3, |policies| {
        policies.max_consumers_per_topic = Some(3);
        policies.max_consumers_per_subscription = Some(2);
        policies.max_subscriptions_per_topic = Some(2);
    });
    let consumer = |consumer_id, name| CommandSubscribe { consumer_id, ..to(consumer_id, TOPIC, name) };
    fixture.subscribe(2, consumer(1, "s"));
    fixture.subscribe(2, consumer(2, "s"));
    assert_eq!(fixture.lines(2), ["success 1", "success 2"]);
    fixture.subscribe(2, consumer(3, "s"));
    assert_eq!(fixture.error_line(2, &["subscription s", "limit of consumers"]), "error 3 ConsumerBusy");
    fixture.subscribe(2, consumer(4, "u"));
    assert_eq!(fixture.lines(2), ["success 4"]);
    fixture.subscribe(2, consumer(5, "u"));
    assert_eq!(fixture.error_line(2, &[TOPIC, "limit of consumers"]), "error 5 ConsumerBusy");
    fixture.subscribe(2, consumer(6, "v"));
    assert_eq!(fixture.error_line(2, &[TOPIC, "limit of 2 subscriptions"]), "error 6 NotAllowedError");
    fixture.set_tenant(&TenantInfo { max_consumers: Some(3), ..TenantInfo::default() });
    fixture.subscribe(3, consumer(7, "s"));
    assert_eq!(fixture.error_line(3, &["tenant acme", "maxConsumers is 3"]), "error 7 ConsumerBusy");
}

#[test]
fn a_subscription_starts_where_its_first_consumer_says() {
    let mut fixture = setup(2, |_| ());
    fixture.advance(Duration::from_secs(60));
    fixture.publish(1, 3, "d");
    let start = |subscription: &str, command| CommandSubscribe {
        subscription: subscription.to_owned(),
        consumer_id: 1,
        request_id: 7,
        ..command
    };
    let id = Some(fixture.id(1));
    let latest = CommandSubscribe { initial_position: Some(InitialPosition::Latest as i32), ..Default::default() };
    let rollback = CommandSubscribe { start_message_rollback_duration_sec: Some(30), ..latest.clone() };
    let reader = CommandSubscribe { durable: Some(false), start_message_id: id.clone(), ..latest.clone() };
    let durable = CommandSubscribe { start_message_id: id, ..earliest(7, SubType::Exclusive) };
    for (name, command, first) in [
        ("latest", latest, None),
        ("rollback", rollback, Some("message 1 at 3 d")),
        ("reader", reader, Some("message 1 at 1 b")),
        ("durable", durable, Some("message 1 at 0 a")),
    ] {
        fixture.subscribe(2, start(name, command));
        fixture.flow(2, 1);
        let expected: Vec<&str> = ["success 7"].into_iter().chain(first).collect();
        assert_eq!(fixture.lines(2), expected, "{name}");
        fixture.send_command(2, close(8));
        fixture.take_commands(2);
    }
}

/// A reader on connection 2 whose start position is still being searched, on a newly opened topic.
fn searching() -> TestBroker {
    let mut fixture = setup(3, |_| ());
    fixture.advance(std::time::Duration::from_secs(1)); // Once accounted, the entries are not read into the cache after the restart.
    fixture.restart();
    (1..=3).for_each(|conn| fixture.connect(conn));
    fixture.produce(1, CommandProducer::default());
    fixture.hold_storage = true;
    let start_message_rollback_duration_sec = Some(60);
    fixture.subscribe(
        2,
        CommandSubscribe {
            durable: Some(false),
            start_message_rollback_duration_sec,
            ..earliest(7, SubType::Exclusive)
        },
    );
    assert!(fixture.lines(2).is_empty());
    fixture
}

#[test]
fn a_reader_that_closes_during_its_position_search_does_not_join() {
    let mut fixture = searching();
    fixture.send_command(2, close(8));
    fixture.release_storage();
    assert_eq!((fixture.lines(2), fixture.handle_counts()), (vec!["success 8".to_owned()], (1, 0)));
}

#[test]
fn two_subscribes_during_a_position_search_create_one_subscription() {
    let mut fixture = searching();
    fixture.subscribe(3, earliest(8, SubType::Exclusive));
    fixture.release_storage();
    assert_eq!(fixture.lines(3), ["success 8"]);
    assert_eq!(fixture.error_line(2, &["subscription s exists and is Durable"]), "error 7 NotAllowedError");
    assert_eq!(fixture.handle_counts(), (1, 1));
}

#[test]
fn a_durable_subscription_takes_no_reader_and_the_other_way_round() {
    let mut fixture = setup(3, |_| ());
    fixture.subscribe(2, earliest(7, SubType::Shared));
    fixture.subscribe(3, CommandSubscribe { durable: Some(false), ..earliest(8, SubType::Shared) });
    assert_eq!(fixture.error_line(3, &["subscription s", "Durable"]), "error 8 NotAllowedError");
}

#[test]
fn more_permits_than_can_be_counted_end_the_connection() {
    let mut fixture = setup(2, |_| ());
    fixture.subscribe(2, to(7, TOPIC, "s"));
    fixture.take_commands(2);
    fixture.send_command(2, CommandFlow { consumer_id: 9, message_permits: u32::MAX });
    assert_eq!((fixture.lines(2), fixture.closed.len()), (vec![], 0), "an unknown consumer has none");
    fixture.flow(2, u32::MAX);
    assert_eq!(fixture.error_line(2, &["consumer 1", "4294967295", "2147483647"]), "error - NotAllowedError");
    assert!(fixture.closed.contains_key(&2));
}

#[test]
fn unacked_messages_of_a_closed_consumer_go_to_the_next_one() {
    let mut fixture = setup(3, |_| ());
    for conn in [2, 3] {
        fixture.subscribe(conn, earliest(conn, SubType::Shared));
    }
    fixture.flow(2, 10);
    assert_eq!(fixture.lines(2).len(), 4);
    fixture.ack(2, &[1], None);
    fixture.flow(3, 10);
    fixture.send_command(2, close(8));
    fixture.send_command(2, close(9));
    assert_eq!(fixture.lines(2), ["success 8", "success 9"], "one that never was is closed, too");
    assert_eq!(fixture.lines(3), ["success 3", "message 1 at 0 a", "message 1 at 2 c"]);
}

#[test]
fn a_subscription_ends_with_its_only_consumer_or_by_force() {
    let mut fixture = setup(3, |_| ());
    fixture.send_command(2, unsubscribe(6));
    assert_eq!(fixture.error_line(2, &["Consumer not found", "id 1"]), "error 6 MetadataError");
    for conn in [2, 3] {
        fixture.subscribe(conn, earliest(7, SubType::Shared));
        fixture.take_commands(conn);
    }
    fixture.send_command(2, unsubscribe(8));
    assert_eq!(fixture.error_line(2, &["'s'", "1 other connected", "force"]), "error 8 MetadataError");
    fixture.send_command(2, CommandUnsubscribe { force: Some(true), ..unsubscribe(9) });
    assert_eq!(
        (fixture.lines(2), fixture.lines(3)),
        (vec!["success 9".to_owned()], vec!["close consumer 1".to_owned()])
    );
    let latest = Some(InitialPosition::Latest as i32);
    fixture.subscribe(2, CommandSubscribe { initial_position: latest, ..earliest(10, SubType::Shared) });
    fixture.flow(2, 10);
    assert_eq!(fixture.lines(2), ["success 10"], "it begins anew");
    fixture.send_command(2, unsubscribe(11));
    assert_eq!(fixture.lines(2), ["success 11"]);
}

#[test]
fn an_unsubscribe_that_fails_sends_its_client_back_to_the_subscription() {
    let mut fixture = setup(2, |_| ());
    fixture.subscribe(2, earliest(7, SubType::Shared));
    fixture.take_commands(2);
    fixture.fence();
    fixture.send_command(2, unsubscribe(8));
    assert_eq!(fixture.error_line(2, &["unknown"]), "error 8 UnknownError, close consumer 1");
    fixture.subscribe(2, earliest(9, SubType::Shared));
    fixture.flow(2, 1);
    assert_eq!(fixture.lines(2), ["success 9", "message 1 at 0 a"]);
}

#[test]
fn a_subscribe_to_a_topic_that_cannot_be_opened_gets_a_retriable_error() {
    let mut fixture = setup(2, |_| ());
    fixture.meta_unavailable = true;
    fixture.subscribe(2, to(7, "persistent://acme/orders/other", "s"));
    let received = fixture.error_line(2, &["metadata is unavailable"]);
    assert_eq!(received, "error 7 ServiceNotReady");
}

#[test]
fn subscriptions_that_are_being_created_count_towards_the_limit() {
    let mut fixture = TestBroker::new(options(), |policies| policies.max_subscriptions_per_topic = Some(1));
    fixture.connect(1);
    fixture.subscribe(1, CommandSubscribe { subscription: "a".to_owned(), ..earliest(5, SubType::Shared) });
    fixture.send_command(1, CommandUnsubscribe { consumer_id: 1, request_id: 6, ..CommandUnsubscribe::default() });
    assert_eq!(fixture.lines(1), ["success 5", "success 6"]);
    fixture.hold_storage = true;
    for (consumer_id, name) in [(2, "b"), (3, "c")] {
        let command = CommandSubscribe { consumer_id, subscription: name.to_owned(), ..earliest(0, SubType::Shared) };
        fixture.subscribe(1, CommandSubscribe { request_id: 7 + consumer_id, ..command });
    }
    assert_eq!(fixture.error_line(1, &["limit of 1 subscriptions"]), "error 10 NotAllowedError");
    fixture.release_storage();
    assert_eq!(fixture.lines(1), ["success 9"]);
}
