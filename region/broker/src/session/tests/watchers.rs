//! WATCH_TOPIC_LIST: the updates that pattern subscribers receive.

use crate::fixture::{TestBroker, options};
use auth::Grants;
use base::TopicName;
use meta_api::Write;
use std::time::Duration;
use tenancy::{PartitionedRecord, TopicRecord, keys};
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    CommandGetTopicsOfNamespace, CommandProducer, CommandWatchTopicList, CommandWatchTopicListClose,
    CommandWatchTopicUpdate,
};

/// Updates are batched for this long.
const ROUND_INTERVAL: Duration = Duration::from_millis(100);

fn watch(watcher_id: u64, pattern: &str) -> CommandWatchTopicList {
    let topics_pattern = format!("persistent://acme/orders/{pattern}");
    let namespace = "acme/orders".to_owned();
    CommandWatchTopicList { request_id: 9, watcher_id, namespace, topics_pattern, topics_hash: None }
}

fn name(local: &str) -> TopicName {
    TopicName::parse(&format!("persistent://acme/orders/{local}")).unwrap()
}

/// Creates topics as another node would.
fn make(fixture: &mut TestBroker, locals: &[&str]) {
    for local in locals {
        fixture.put(keys::topic_key(&name(local)), &TopicRecord::default());
    }
}

/// Deletes a topic as another node would.
fn delete(fixture: &mut TestBroker, local: &str) {
    fixture.write(Write::Delete { key: keys::topic_key(&name(local)) });
}

fn set_partitions(fixture: &mut TestBroker, local: &str, partitions: u32) {
    fixture.put(keys::partitioned_key(&name(local)), &PartitionedRecord { partitions, ..Default::default() });
}

/// A broker with the topics `a` and `b`, and a client.
fn setup() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    make(&mut fixture, &["b", "a"]);
    fixture
}

#[test]
fn non_persistent_topics_are_reported_only_to_their_own_watchers() {
    let mut fixture = setup();
    let topics_pattern = "non-persistent://acme/orders/.*".to_owned();
    fixture.send_command(1, CommandWatchTopicList { topics_pattern, ..watch(7, "") });
    fixture.send_command(1, watch(8, ".*"));
    assert_eq!(fixture.lines(1), ["watching 9:7", "watching 9:8 a b"]);
    fixture.connect(2);
    fixture.produce(2, CommandProducer { topic: "non-persistent://acme/orders/c".to_owned(), ..Default::default() });
    assert_eq!(fixture.lines(1), ["topics 7 +c"]);
}

#[test]
fn a_watcher_gets_the_matching_topics_and_then_changes_from_any_node() {
    let mut fixture = setup();
    fixture.send_command(1, watch(7, "[a-c]"));
    assert_eq!(fixture.lines(1), ["watching 9:7 a b"]);
    fixture.connect(2);
    fixture.produce(2, CommandProducer { topic: name("c").to_string(), ..Default::default() });
    assert_eq!(fixture.lines(1), ["topics 7 +c"], "at once, after a quiet time");
    make(&mut fixture, &["d", "__change_events"]);
    delete(&mut fixture, "a");
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(1), ["topics 7 -a"]);
    fixture.send_command(1, CommandWatchTopicListClose { request_id: 10, watcher_id: 7 });
    make(&mut fixture, &["a"]);
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(1), ["success 10"]);
}

#[test]
fn partitions_come_one_by_one_with_their_topic_and_match_by_its_name() {
    let mut fixture = setup();
    fixture.send_command(1, watch(7, "parts"));
    set_partitions(&mut fixture, "parts", 2);
    // Opening a partition writes its record, which causes no update.
    make(&mut fixture, &["parts-partition-1", "parts-partition-0"]);
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(1), ["watching 9:7", "topics 7 +parts-partition-0 +parts-partition-1"]);
    fixture.advance(ROUND_INTERVAL);
    set_partitions(&mut fixture, "parts", 3);
    assert_eq!(fixture.lines(1), ["topics 7 +parts-partition-2"]);
    fixture.write(Write::Delete { key: keys::partitioned_key(&name("parts")) });
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(1), ["topics 7 -parts-partition-2"], "the others have records of their own");
    delete(&mut fixture, "parts-partition-0");
    delete(&mut fixture, "parts-partition-1");
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(1), ["topics 7 -parts-partition-0 -parts-partition-1"]);
}

#[test]
fn a_topic_that_is_recreated_between_two_updates_is_reported_as_deleted_and_new() {
    let mut fixture = setup();
    fixture.send_command(1, watch(7, ".*"));
    set_partitions(&mut fixture, "p", 1);
    fixture.take_commands(1);
    delete(&mut fixture, "a");
    make(&mut fixture, &["a", "b"]);
    fixture.write(Write::Delete { key: keys::partitioned_key(&name("p")) });
    set_partitions(&mut fixture, "p", 1);
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(1), ["topics 7 -a -p-partition-0", "topics 7 +a +p-partition-0"]);
    make(&mut fixture, &["a", "p-partition-0"]);
    delete(&mut fixture, "p-partition-0");
    fixture.advance(ROUND_INTERVAL);
    assert!(fixture.lines(1).is_empty(), "a partition exists for as long as its partitioned topic does");
}

#[test]
fn a_deletion_is_reported_before_the_client_reconnects() {
    let mut fixture = setup();
    fixture.send_command(1, watch(7, ".*"));
    make(&mut fixture, &["c"]);
    fixture.take_commands(1);
    delete(&mut fixture, "a");
    fixture.advance(ROUND_INTERVAL / 10);
    assert_eq!(fixture.lines(1), ["topics 7 -a"]);
}

#[test]
fn the_hash_is_that_of_a_listing_and_a_list_that_the_client_has_is_not_sent_again() {
    let mut fixture = setup();
    let listed = |fixture: &mut TestBroker| {
        let namespace = "acme/orders".to_owned();
        let topics_pattern = Some("acme/orders/[ac]".to_owned());
        fixture.send_command(1, CommandGetTopicsOfNamespace { namespace, topics_pattern, ..Default::default() });
        match &fixture.take_commands(1)[..] {
            [Command::GetTopicsOfNamespaceResponse(list)] => list.topics_hash.clone(),
            other => panic!("{other:?}"),
        }
    };
    fixture.send_command(1, watch(7, "[ac]"));
    let received = fixture.take_commands(1);
    let [Command::WatchTopicListSuccess(list)] = &received[..] else { panic!("{received:?}") };
    assert_eq!(Some(&list.topics_hash), listed(&mut fixture).as_ref());
    make(&mut fixture, &["c"]);
    let received = fixture.take_commands(1);
    let [Command::WatchTopicUpdate(update)] = &received[..] else { panic!("{received:?}") };
    assert_eq!(Some(&update.topics_hash), listed(&mut fixture).as_ref());
    fixture
        .send_command(1, CommandWatchTopicList { topics_hash: Some(update.topics_hash.clone()), ..watch(7, "[ac]") });
    fixture.send_command(1, CommandWatchTopicList { topics_hash: Some(list.topics_hash.clone()), ..watch(7, "[ac]") });
    assert_eq!(fixture.lines(1), ["watching 9:7", "watching 9:7 a c"]);
}

#[test]
fn a_thousand_new_topics_are_sent_in_one_update() {
    let mut fixture = setup();
    fixture.send_command(1, watch(7, ".*"));
    fixture.send_command(1, watch(8, "no-.*"));
    fixture.take_commands(1);
    for index in 0..1_000 {
        make(&mut fixture, &[&format!("t-{index}")]);
    }
    fixture.advance(ROUND_INTERVAL);
    let received = fixture.take_commands(1);
    let updates: Vec<&CommandWatchTopicUpdate> = received
        .iter()
        .map(|command| match command {
            Command::WatchTopicUpdate(update) if update.watcher_id == 7 => update,
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(updates.iter().map(|update| update.new_topics.len()).collect::<Vec<_>>(), [1, 999]);
}

#[test]
fn an_unauthorized_watcher_gets_an_error_and_no_updates_until_granted_again() {
    let mut fixture = TestBroker::with_auth();
    let alice = fixture.log_in("alice");
    let boss = fixture.log_in("boss");
    for conn in [alice, boss] {
        fixture.send_command(conn, watch(7, ".*"));
        fixture.send_command(conn, watch(8, "a"));
    }
    assert_eq!(fixture.lines(alice), ["watching 9:7", "watching 9:8"]);
    fixture.take_commands(boss);
    fixture.set_grants(Grants::default());
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.error_line(alice, &["alice", "acme/orders"]), "error - AuthorizationError");
    make(&mut fixture, &["a", "b"]);
    delete(&mut fixture, "b");
    fixture.advance(ROUND_INTERVAL);
    assert!(fixture.lines(alice).is_empty());
    assert_eq!(fixture.lines(boss), ["topics 7 +a", "topics 8 +a"], "an admin goes on");
    fixture.grant(&["alice"]);
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(alice), ["topics 7 +a", "topics 8 +a"], "what changed meanwhile");
    fixture.send_command(alice, CommandWatchTopicList { namespace: "globex/secrets".to_owned(), ..watch(9, ".*") });
    assert_eq!(fixture.error_line(alice, &["globex/secrets"]), "error 9 AuthorizationError");
}

#[test]
fn a_blocked_client_gets_the_difference_when_it_reads_again() {
    let mut fixture = setup();
    fixture.send_command(1, watch(7, ".*"));
    fixture.take_commands(1);
    let bytes = context::outbox::WINDOW_BYTES;
    fixture.stuck.insert(1);
    let conn = api::io::ConnId(1);
    fixture.broker.out.send(conn, api::io::Outgoing::One(vec![0; usize::try_from(bytes).unwrap()].into()));
    fixture.broker.take_effects();
    make(&mut fixture, &["c", "d"]);
    delete(&mut fixture, "a");
    delete(&mut fixture, "d");
    fixture.advance(ROUND_INTERVAL * 2);
    assert!(fixture.lines(1).is_empty());
    fixture.stuck.remove(&1);
    fixture.handle(api::io::BrokerInput::Client(api::io::ClientInput::Written { conn, bytes }));
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.lines(1), ["topics 7 -a", "topics 7 +c"]);
}

#[test]
fn an_unsupported_pattern_is_rejected_because_clients_do_not_filter_updates() {
    let mut fixture = setup();
    for unsupported in ["(?!a).*", r"(a)\1"] {
        fixture.send_command(1, watch(7, unsupported));
        assert_eq!(fixture.error_line(1, &[unsupported, "list the topics"]), "error 9 NotAllowedError");
    }
    fixture.send_command(1, watch(7, "("));
    assert_eq!(fixture.error_line(1, &["not a regular expression"]), "error 9 InvalidTopicName");
    fixture.send_command(1, CommandWatchTopicList { namespace: "acme".to_owned(), ..watch(7, "a") });
    assert_eq!(fixture.error_line(1, &["tenant/namespace"]), "error 9 InvalidTopicName");
}

#[test]
fn a_large_namespace_is_loaded_in_steps_and_what_changes_meanwhile_counts() {
    let mut fixture = setup();
    set_partitions(&mut fixture, "wide", 10_000);
    fixture.send_command(1, watch(7, "([abc]|wide)"));
    fixture.send_command(1, watch(8, "a"));
    fixture.send_command(1, CommandWatchTopicListClose { request_id: 5, watcher_id: 8 });
    assert_eq!(fixture.lines(1), ["success 5"]);
    set_partitions(&mut fixture, "wide", 1);
    delete(&mut fixture, "b");
    make(&mut fixture, &["c"]);
    fixture.advance(Duration::ZERO);
    assert_eq!(fixture.lines(1), ["watching 9:7 a c wide-partition-0", "error 9 NotAllowedError"]);
}

#[test]
fn many_long_lists_are_updated_in_several_steps() {
    let mut fixture = setup();
    set_partitions(&mut fixture, "wide", 4_000);
    (1..=40).for_each(|id| fixture.send_command(1, watch(id, &format!(".*|{id}"))));
    fixture.advance(ROUND_INTERVAL);
    assert_eq!(fixture.take_commands(1).len(), 40);
    make(&mut fixture, &["c"]);
    fixture.broker.on_deadline(fixture.now);
    let at_once = fixture.broker.take_effects().len();
    assert!((1..40).contains(&at_once), "{at_once} lists in one step");
    fixture.advance(Duration::ZERO);
    assert_eq!(fixture.take_commands(1).len(), 40 - at_once);
}
