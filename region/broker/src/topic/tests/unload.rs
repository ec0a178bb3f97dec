//! An operator unloads a topic: clients are told in the right order, and find everything when they come back.

use crate::admin_command::{AdminCommand, AdminReply, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, options};
use base::NamespaceName;
use wire::pulsar::ProducerAccessMode;
use wire::pulsar::command_subscribe::SubType;

/// A producer on connection 1, a consumer on connection 2.
fn bed() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    (1..=3).for_each(|conn| bed.connect(conn));
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed.flow(2, 100);
    bed.publish(1, 0, "a");
    assert_eq!((bed.said(1).len(), bed.said(2).len()), (2, 2));
    bed
}

#[test]
fn producers_hear_of_it_behind_their_last_receipts_and_consumers_at_once() {
    let mut bed = bed();
    bed.hold_storage = true;
    bed.publish(1, 1, "b");
    assert!(bed.ask(TopicOp::Unload).is_empty(), "the log is still at work");
    assert_eq!((bed.said(1), bed.said(2)), (vec![], vec!["close consumer 1".to_owned()]));
    bed.produce(3, named(7, "q"));
    assert_eq!(bed.refusal(3, &["is closing", "look it up again"]), "error 7 ServiceNotReady");
    bed.release_storage();
    assert_eq!(bed.said(1), ["receipt 1:1 at 1", "close producer 1"]);
    assert!(matches!(bed.replies()[..], [AdminReply::Done]));
    bed.subscribe(2, earliest(8, SubType::Shared));
    bed.flow(2, 100);
    assert_eq!(bed.said(2), ["success 8", "message 1 at 0 a", "message 1 at 1 b"]);
}

#[test]
fn whoever_waits_for_something_is_sent_away() {
    let mut bed = bed();
    let access = Some(ProducerAccessMode::WaitForExclusive as i32);
    bed.produce(3, wire::pulsar::CommandProducer { producer_access_mode: access, ..named(7, "q") });
    assert_eq!(bed.said(3), ["producer 7 q waits"]);
    bed.hold_storage = true;
    let subscription = "new".to_owned();
    bed.subscribe(3, wire::pulsar::CommandSubscribe { subscription, ..earliest(8, SubType::Shared) });
    bed.ask(TopicOp::Unload);
    let said = bed.said(3);
    assert_eq!(said, ["close producer 1", "error 8 ServiceNotReady"], "its cursor was on its way");
}

#[test]
fn a_topic_that_is_not_loaded_or_still_opens_is_unloaded_at_once() {
    let mut bed = bed();
    bed.ask(TopicOp::Unload);
    assert!(matches!(bed.ask(TopicOp::Unload)[..], [AdminReply::Done]));
    bed.taken(1);
    bed.hold_meta = true;
    bed.produce(1, named(7, "p"));
    let namespace = NamespaceName::parse("acme/orders").unwrap();
    assert!(matches!(bed.command(AdminCommand::UnloadNamespace { namespace })[..], [AdminReply::Done]));
    assert_eq!(bed.refusal(1, &["unloaded"]), "error 7 ServiceNotReady");
    bed.release_meta();
    bed.produce(1, named(8, "p"));
    assert_eq!(bed.said(1), ["producer 8 p"]);
}

#[test]
fn a_shutdown_ends_when_every_topic_is_closed() {
    let mut bed = bed();
    bed.hold_storage = true;
    bed.publish(1, 1, "b");
    bed.broker.begin_shutdown(bed.now);
    bed.pass(std::time::Duration::ZERO);
    assert!(!bed.broker.is_idle());
    bed.release_storage();
    assert!(bed.broker.is_idle());
    assert_eq!(bed.said(1), ["receipt 1:1 at 1", "close producer 1"]);
}

#[test]
fn only_the_cpp_client_gets_a_close_after_a_subscribe_that_it_should_retry() {
    for (client_version, expected) in [
        ("Pulsar-CPP-v4.2.0", "error 8 ServiceNotReady, close consumer 1"),
        ("Pulsar-Go-v0.20.0", "error 8 ServiceNotReady"),
        ("Pulsar-Java-v4.2.4", "error 8 ServiceNotReady"),
    ] {
        let mut bed = bed();
        bed.open(4);
        let client_version = client_version.to_owned();
        bed.say(4, wire::pulsar::CommandConnect { client_version, protocol_version: Some(21), ..Default::default() });
        bed.taken(4);
        bed.hold_storage = true;
        bed.subscribe(4, wire::pulsar::CommandSubscribe { subscription: "new".into(), ..earliest(8, SubType::Shared) });
        bed.ask(TopicOp::Unload);
        assert_eq!(bed.said(4).join(", "), expected);
    }
}
