//! Tests of unloading a topic: clients are closed in the right order, and lose nothing when they reconnect.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use base::NamespaceName;
use wire::pulsar::ProducerAccessMode;
use wire::pulsar::command_subscribe::SubType;

/// A producer on connection 1, a consumer on connection 2.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    (1..=3).for_each(|conn| broker.connect(conn));
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 100);
    broker.publish(1, 0, "a");
    assert_eq!((broker.lines(1).len(), broker.lines(2).len()), (2, 2));
    broker
}

#[test]
fn producers_are_closed_after_their_last_receipts_and_consumers_at_once() {
    let mut broker = fixture();
    broker.hold_storage = true;
    broker.publish(1, 1, "b");
    assert!(broker.topic_op(TopicOp::Unload).is_empty(), "the log is still at work");
    assert_eq!((broker.lines(1), broker.lines(2)), (vec![], vec!["close consumer 1".to_owned()]));
    broker.produce(3, named(7, "q"));
    assert_eq!(broker.error_line(3, &["is closing", "look it up again"]), "error 7 ServiceNotReady");
    broker.release_storage();
    assert_eq!(broker.lines(1), ["receipt 1:1 at 1", "close producer 1"]);
    assert!(matches!(broker.replies()[..], [AdminReply::Done]));
    broker.subscribe(2, earliest(8, SubType::Shared));
    broker.flow(2, 100);
    assert_eq!(broker.lines(2), ["success 8", "message 1 at 0 a", "message 1 at 1 b"]);
}

#[test]
fn waiting_producers_and_consumers_are_closed_or_rejected() {
    let mut broker = fixture();
    let access = Some(ProducerAccessMode::WaitForExclusive as i32);
    broker.produce(3, wire::pulsar::CommandProducer { producer_access_mode: access, ..named(7, "q") });
    assert_eq!(broker.lines(3), ["producer 7 q waits"]);
    broker.hold_storage = true;
    let subscription = "new".to_owned();
    broker.subscribe(3, wire::pulsar::CommandSubscribe { subscription, ..earliest(8, SubType::Shared) });
    broker.topic_op(TopicOp::Unload);
    let said = broker.lines(3);
    assert_eq!(said, ["close producer 1", "error 8 ServiceNotReady"], "its cursor was on its way");
}

#[test]
fn a_topic_that_is_not_loaded_or_still_opens_is_unloaded_at_once() {
    let mut broker = fixture();
    broker.topic_op(TopicOp::Unload);
    assert!(matches!(broker.topic_op(TopicOp::Unload)[..], [AdminReply::Done]));
    broker.take_commands(1);
    broker.hold_meta = true;
    broker.produce(1, named(7, "p"));
    let namespace = NamespaceName::parse("acme/orders").unwrap();
    assert!(matches!(broker.command(AdminCommand::UnloadNamespace { namespace })[..], [AdminReply::Done]));
    assert_eq!(broker.error_line(1, &["unloaded"]), "error 7 ServiceNotReady");
    broker.release_meta();
    broker.produce(1, named(8, "p"));
    assert_eq!(broker.lines(1), ["producer 8 p"]);
}

#[test]
fn a_shutdown_ends_when_every_topic_is_closed() {
    let mut broker = fixture();
    broker.hold_storage = true;
    broker.publish(1, 1, "b");
    broker.broker.begin_shutdown(broker.now);
    broker.advance(std::time::Duration::ZERO);
    assert!(!broker.broker.is_idle());
    broker.release_storage();
    assert!(broker.broker.is_idle());
    assert_eq!(broker.lines(1), ["receipt 1:1 at 1", "close producer 1"]);
}

#[test]
fn only_the_cpp_client_gets_a_close_after_a_subscribe_that_it_should_retry() {
    for (client_version, expected) in [
        ("Pulsar-CPP-v4.2.0", "error 8 ServiceNotReady, close consumer 1"),
        ("Pulsar-Go-v0.20.0", "error 8 ServiceNotReady"),
        ("Pulsar-Java-v4.2.4", "error 8 ServiceNotReady"),
    ] {
        let mut broker = fixture();
        broker.open(4);
        let client_version = client_version.to_owned();
        broker.send_command(
            4,
            wire::pulsar::CommandConnect { client_version, protocol_version: Some(21), ..Default::default() },
        );
        broker.take_commands(4);
        broker.hold_storage = true;
        broker.subscribe(
            4,
            wire::pulsar::CommandSubscribe { subscription: "new".into(), ..earliest(8, SubType::Shared) },
        );
        broker.topic_op(TopicOp::Unload);
        assert_eq!(broker.lines(4).join(", "), expected);
    }
}
