//! GET_TOPICS_OF_NAMESPACE.

use crate::fixture::{TestBroker, options};
use context::BrokerOptions;
use std::time::Duration;
use tenancy::{PartitionedRecord, keys};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_get_topics_of_namespace::Mode;
use wire::pulsar::{CommandGetTopicsOfNamespace, CommandGetTopicsOfNamespaceResponse, CommandProducer};

/// A namespace with `a`, `b` and the two partitions of `parts`, and a topic that the system keeps for itself.
fn setup() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    for (producer_id, name) in (1..).zip(["b", "a", "__change_events"]) {
        let topic = format!("persistent://acme/orders/{name}");
        fixture.produce(1, CommandProducer { producer_id, topic, ..CommandProducer::default() });
    }
    let parts = base::TopicName::parse("persistent://acme/orders/parts").unwrap();
    fixture.put(keys::partitioned_key(&parts), &PartitionedRecord { partitions: 2, ..Default::default() });
    fixture.take_commands(1);
    fixture
}

fn of(namespace: &str, pattern: Option<&str>) -> CommandGetTopicsOfNamespace {
    let topics_pattern = pattern.map(str::to_owned);
    CommandGetTopicsOfNamespace { request_id: 9, namespace: namespace.to_owned(), topics_pattern, ..Default::default() }
}

fn list(fixture: &mut TestBroker, command: CommandGetTopicsOfNamespace) -> CommandGetTopicsOfNamespaceResponse {
    fixture.send_command(1, command);
    match &fixture.take_commands(1)[..] {
        [Command::GetTopicsOfNamespaceResponse(list)] => list.clone(),
        other => panic!("{other:?}"),
    }
}

/// Names without what they have in common.
fn short(list: &CommandGetTopicsOfNamespaceResponse) -> Vec<&str> {
    list.topics.iter().map(|name| name.strip_prefix("persistent://acme/orders/").unwrap()).collect()
}

#[test]
fn topics_are_listed_in_order_partition_by_partition_without_those_of_the_system() {
    let mut fixture = setup();
    let all = list(&mut fixture, of("acme/orders", None));
    assert_eq!(short(&all), ["a", "b", "parts-partition-0", "parts-partition-1"]);
    assert!(all.changed() && !all.filtered());
    let none = list(&mut fixture, of("acme/other", None));
    assert!(none.topics.is_empty(), "a namespace that does not exist is no error");
    let mode = Some(Mode::NonPersistent as i32);
    assert!(list(&mut fixture, CommandGetTopicsOfNamespace { mode, ..of("acme/orders", None) }).topics.is_empty());
}

#[test]
fn a_pattern_matches_names_without_domain_and_partition_unless_only_its_client_can_evaluate_it() {
    let mut fixture = setup();
    for (pattern, expected) in [
        ("persistent://acme/orders/[ab]", vec!["a", "b"]),
        ("acme/orders/parts", vec!["parts-partition-0", "parts-partition-1"]),
        ("acme/orders/par", vec![]),
    ] {
        let found = list(&mut fixture, of("acme/orders", Some(pattern)));
        assert_eq!((short(&found), found.filtered()), (expected, true), "{pattern}");
    }
    for unsupported in [&format!("acme/orders/a{}", "|a".repeat(500)), "acme/orders/(?!a).*", r"acme/orders/(a)\1"] {
        let whole = list(&mut fixture, of("acme/orders", Some(unsupported)));
        assert_eq!((whole.topics.len(), whole.filtered()), (4, false), "the client chooses itself: {unsupported}");
    }
}

#[test]
fn a_list_that_the_client_has_already_is_not_sent_again() {
    let mut fixture = setup();
    let all = list(&mut fixture, of("acme/orders", None));
    let again = CommandGetTopicsOfNamespace { topics_hash: all.topics_hash.clone(), ..of("acme/orders", None) };
    let unchanged = list(&mut fixture, again.clone());
    assert_eq!((unchanged.topics.len(), unchanged.changed(), &unchanged.topics_hash), (0, false, &all.topics_hash));
    fixture.produce(
        1,
        CommandProducer { producer_id: 9, topic: "persistent://acme/orders/c".into(), ..Default::default() },
    );
    fixture.take_commands(1);
    let changed = list(&mut fixture, again);
    assert_eq!((changed.topics.len(), changed.changed()), (5, true));
    assert_ne!(changed.topics_hash, all.topics_hash);
}

#[test]
fn a_bad_namespace_and_a_bad_pattern_are_refused_by_name() {
    let mut fixture = setup();
    fixture.send_command(1, of("acme", None));
    assert_eq!(fixture.error_line(1, &["acme", "tenant/namespace"]), "error 9 InvalidTopicName");
    fixture.send_command(1, of("acme/orders", Some("acme/orders/(")));
    assert_eq!(fixture.error_line(1, &["'acme/orders/('", "not a regular expression"]), "error 9 InvalidTopicName");
}

fn set_partitions(fixture: &mut TestBroker, local: &str, partitions: u32) {
    let topic = base::TopicName::parse(&format!("persistent://acme/orders/{local}")).unwrap();
    fixture.put(keys::partitioned_key(&topic), &PartitionedRecord { partitions, ..Default::default() });
}

#[test]
fn a_long_listing_takes_several_steps_while_other_commands_are_answered() {
    let mut fixture = setup();
    set_partitions(&mut fixture, "wide", 10_000);
    fixture.send_command(1, of("acme/orders", None));
    fixture.send_command(1, wire::pulsar::CommandPing::default());
    assert_eq!(fixture.lines(1), ["pong"]);
    fixture.advance(Duration::ZERO);
    let [Command::GetTopicsOfNamespaceResponse(all)] = &fixture.take_commands(1)[..] else { panic!("no list") };
    assert!(all.topics.len() == 10_004 && all.topics.is_sorted());
}

#[test]
fn partitions_that_cannot_be_part_of_the_answer_are_not_enumerated() {
    let mut fixture = TestBroker::new(BrokerOptions { message_bytes_max: 10_000, ..options() }, |_| ());
    fixture.connect(1);
    (0..100).for_each(|number| set_partitions(&mut fixture, &format!("wide-{number}"), 10_000));
    assert!(list(&mut fixture, of("acme/orders", Some("acme/orders/narrow"))).topics.is_empty());
    fixture.send_command(1, of("acme/orders", None));
    assert_eq!(fixture.error_line(1, &["acme/orders", "narrower pattern"]), "error 9 TooManyRequests");
}
