//! WATCH_TOPIC_LIST: what clients that subscribe by a pattern hear of new topics.

use crate::bed::{Bed, options};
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

/// News may wait this long for other news.
const PAUSE: Duration = Duration::from_millis(100);

fn watch(watcher_id: u64, pattern: &str) -> CommandWatchTopicList {
    let topics_pattern = format!("persistent://acme/orders/{pattern}");
    let namespace = "acme/orders".to_owned();
    CommandWatchTopicList { request_id: 9, watcher_id, namespace, topics_pattern, topics_hash: None }
}

fn name(local: &str) -> TopicName {
    TopicName::parse(&format!("persistent://acme/orders/{local}")).unwrap()
}

/// Another node makes topics …
fn make(bed: &mut Bed, locals: &[&str]) {
    for local in locals {
        bed.put(keys::topic_key(&name(local)), &TopicRecord::default());
    }
}

/// … or deletes one.
fn delete(bed: &mut Bed, local: &str) {
    bed.write(Write::Delete { key: keys::topic_key(&name(local)) });
}

fn divide(bed: &mut Bed, local: &str, partitions: u32) {
    bed.put(keys::partitioned_key(&name(local)), &PartitionedRecord { partitions, ..Default::default() });
}

/// A broker with the topics `a` and `b`, and a client.
fn bed() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    make(&mut bed, &["b", "a"]);
    bed
}

#[test]
fn of_topics_without_a_log_hears_who_watches_for_them_and_nobody_else() {
    let mut bed = bed();
    let topics_pattern = "non-persistent://acme/orders/.*".to_owned();
    bed.say(1, CommandWatchTopicList { topics_pattern, ..watch(7, "") });
    bed.say(1, watch(8, ".*"));
    assert_eq!(bed.said(1), ["watching 9:7", "watching 9:8 a b"]);
    bed.connect(2);
    bed.produce(2, CommandProducer { topic: "non-persistent://acme/orders/c".to_owned(), ..Default::default() });
    assert_eq!(bed.said(1), ["topics 7 +c"]);
}

#[test]
fn a_watcher_hears_which_topics_match_and_then_which_come_and_go_wherever_they_were_made() {
    let mut bed = bed();
    bed.say(1, watch(7, "[a-c]"));
    assert_eq!(bed.said(1), ["watching 9:7 a b"]);
    bed.connect(2);
    bed.produce(2, CommandProducer { topic: name("c").to_string(), ..Default::default() });
    assert_eq!(bed.said(1), ["topics 7 +c"], "at once, after a quiet time");
    make(&mut bed, &["d", "__change_events"]);
    delete(&mut bed, "a");
    bed.pass(PAUSE);
    assert_eq!(bed.said(1), ["topics 7 -a"]);
    bed.say(1, CommandWatchTopicListClose { request_id: 10, watcher_id: 7 });
    make(&mut bed, &["a"]);
    bed.pass(PAUSE);
    assert_eq!(bed.said(1), ["success 10"]);
}

#[test]
fn partitions_come_one_by_one_with_their_topic_and_match_by_its_name() {
    let mut bed = bed();
    bed.say(1, watch(7, "parts"));
    divide(&mut bed, "parts", 2);
    // Opening a partition writes its record, which is no news.
    make(&mut bed, &["parts-partition-1", "parts-partition-0"]);
    bed.pass(PAUSE);
    assert_eq!(bed.said(1), ["watching 9:7", "topics 7 +parts-partition-0 +parts-partition-1"]);
    bed.pass(PAUSE);
    divide(&mut bed, "parts", 3);
    assert_eq!(bed.said(1), ["topics 7 +parts-partition-2"]);
    bed.write(Write::Delete { key: keys::partitioned_key(&name("parts")) });
    bed.pass(PAUSE);
    assert_eq!(bed.said(1), ["topics 7 -parts-partition-2"], "the others have records of their own");
    delete(&mut bed, "parts-partition-0");
    delete(&mut bed, "parts-partition-1");
    bed.pass(PAUSE);
    assert_eq!(bed.said(1), ["topics 7 -parts-partition-0 -parts-partition-1"]);
}

#[test]
fn the_hash_is_that_of_a_listing_and_a_list_that_the_client_has_is_not_sent_again() {
    let mut bed = bed();
    let listed = |bed: &mut Bed| {
        let (namespace, topics_pattern) = ("acme/orders".to_owned(), Some("acme/orders/[ac]".to_owned()));
        bed.say(1, CommandGetTopicsOfNamespace { namespace, topics_pattern, ..Default::default() });
        match &bed.taken(1)[..] {
            [Command::GetTopicsOfNamespaceResponse(list)] => list.topics_hash.clone(),
            other => panic!("{other:?}"),
        }
    };
    bed.say(1, watch(7, "[ac]"));
    let heard = bed.taken(1);
    let [Command::WatchTopicListSuccess(list)] = &heard[..] else { panic!("{heard:?}") };
    assert_eq!(Some(&list.topics_hash), listed(&mut bed).as_ref());
    make(&mut bed, &["c"]);
    let heard = bed.taken(1);
    let [Command::WatchTopicUpdate(update)] = &heard[..] else { panic!("{heard:?}") };
    assert_eq!(Some(&update.topics_hash), listed(&mut bed).as_ref());
    bed.say(1, CommandWatchTopicList { topics_hash: Some(update.topics_hash.clone()), ..watch(7, "[ac]") });
    bed.say(1, CommandWatchTopicList { topics_hash: Some(list.topics_hash.clone()), ..watch(7, "[ac]") });
    assert_eq!(bed.said(1), ["watching 9:7", "watching 9:7 a c"]);
}

#[test]
fn a_thousand_new_topics_are_told_together() {
    let mut bed = bed();
    bed.say(1, watch(7, ".*"));
    bed.say(1, watch(8, "no-.*"));
    bed.taken(1);
    for index in 0..1_000 {
        make(&mut bed, &[&format!("t-{index}")]);
    }
    bed.pass(PAUSE);
    let heard = bed.taken(1);
    let updates: Vec<&CommandWatchTopicUpdate> = heard
        .iter()
        .map(|command| match command {
            Command::WatchTopicUpdate(update) if update.watcher_id == 7 => update,
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(updates.iter().map(|update| update.new_topics.len()).collect::<Vec<_>>(), [1, 999]);
}

#[test]
fn who_lost_the_right_hears_why_and_nothing_more_until_it_is_given_back() {
    let mut bed = Bed::guarded();
    let (alice, boss) = (bed.log_in("alice"), bed.log_in("boss"));
    for conn in [alice, boss] {
        bed.say(conn, watch(7, ".*"));
        bed.say(conn, watch(8, "a"));
    }
    assert_eq!(bed.said(alice), ["watching 9:7", "watching 9:8"]);
    bed.taken(boss);
    bed.set_grants(Grants::default());
    bed.pass(PAUSE);
    assert_eq!(bed.refusal(alice, &["alice", "acme/orders"]), "error - AuthorizationError");
    make(&mut bed, &["a", "b"]);
    delete(&mut bed, "b");
    bed.pass(PAUSE);
    assert!(bed.said(alice).is_empty());
    assert_eq!(bed.said(boss), ["topics 7 +a", "topics 8 +a"], "an admin goes on");
    bed.grant(&["alice"]);
    bed.pass(PAUSE);
    assert_eq!(bed.said(alice), ["topics 7 +a", "topics 8 +a"], "what changed meanwhile");
    bed.say(alice, CommandWatchTopicList { namespace: "globex/secrets".to_owned(), ..watch(9, ".*") });
    assert_eq!(bed.refusal(alice, &["globex/secrets"]), "error 9 AuthorizationError");
}

#[test]
fn a_client_that_takes_nothing_hears_the_difference_when_it_takes_again() {
    let mut bed = bed();
    bed.say(1, watch(7, ".*"));
    bed.taken(1);
    let bytes = crate::outbox::WINDOW_BYTES;
    bed.stuck.insert(1);
    let conn = crate::io::ConnId(1);
    bed.broker.out.send(conn, crate::io::Outgoing::One(vec![0; usize::try_from(bytes).unwrap()].into()));
    bed.broker.take_effects();
    make(&mut bed, &["c", "d"]);
    delete(&mut bed, "a");
    delete(&mut bed, "d");
    bed.pass(PAUSE * 2);
    assert!(bed.said(1).is_empty());
    bed.stuck.remove(&1);
    bed.hear(crate::io::BrokerInput::Client(crate::io::ClientInput::Written { conn, bytes }));
    bed.pass(PAUSE);
    assert_eq!(bed.said(1), ["topics 7 +c -a"]);
}

#[test]
fn a_pattern_that_only_the_client_can_evaluate_is_refused_because_clients_do_not_filter_news() {
    let mut bed = bed();
    for beyond in ["(?!a).*", r"(a)\1"] {
        bed.say(1, watch(7, beyond));
        assert_eq!(bed.refusal(1, &[beyond, "list the topics"]), "error 9 NotAllowedError");
    }
    bed.say(1, watch(7, "("));
    assert_eq!(bed.refusal(1, &["not a regular expression"]), "error 9 InvalidTopicName");
    bed.say(1, CommandWatchTopicList { namespace: "acme".to_owned(), ..watch(7, "a") });
    assert_eq!(bed.refusal(1, &["tenant/namespace"]), "error 9 InvalidTopicName");
}

#[test]
fn a_large_namespace_is_loaded_in_steps_and_what_changes_meanwhile_counts() {
    let mut bed = bed();
    divide(&mut bed, "wide", 10_000);
    bed.say(1, watch(7, "([abc]|wide)"));
    bed.say(1, watch(8, "a"));
    bed.say(1, CommandWatchTopicListClose { request_id: 5, watcher_id: 8 });
    assert_eq!(bed.said(1), ["success 5"]);
    divide(&mut bed, "wide", 1);
    delete(&mut bed, "b");
    make(&mut bed, &["c"]);
    bed.pass(Duration::ZERO);
    assert_eq!(bed.said(1), ["watching 9:7 a c wide-partition-0", "error 9 NotAllowedError"]);
}

#[test]
fn many_long_lists_are_updated_in_several_steps() {
    let mut bed = bed();
    divide(&mut bed, "wide", 4_000);
    (1..=40).for_each(|id| bed.say(1, watch(id, &format!(".*|{id}"))));
    bed.pass(PAUSE);
    assert_eq!(bed.taken(1).len(), 40);
    make(&mut bed, &["c"]);
    bed.broker.on_deadline(bed.now);
    let at_once = bed.broker.take_effects().len();
    assert!((1..40).contains(&at_once), "{at_once} lists in one step");
    bed.pass(Duration::ZERO);
    assert_eq!(bed.taken(1).len(), 40 - at_once);
}
