//! Tests of compaction runs and lookups by key: freed storage, migration, limits and failures.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{SMALL_LEDGERS, TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use api::key_lookup::KEY_BYTES_MAX;
use api::log_command::{LogOp, RunState};
use api::usage::{Amount, Meter, Usage};
use base::{OwnerId, Position, SubscriptionName};
use context::BrokerOptions;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{DispatchRate, Policies};
use topic::Topic;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandSubscribe, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(BrokerOptions { sim_overrides: Some(SMALL_LEDGERS), ..options() }, set);
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker
}

/// Keeps every message until the first run, which it never starts.
fn threshold(policies: &mut Policies) {
    policies.compaction_threshold_bytes = Some(1 << 30);
}

/// Sends `key=value` pairs, separated by spaces.
fn put(broker: &mut TestBroker, pairs: &str) {
    for (key, value) in pairs.split(' ').map(|pair| pair.split_once('=').unwrap()) {
        let metadata = MessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() };
        broker.send(1, 0, metadata, value.as_bytes());
    }
}

fn get_key(key: &str) -> TopicOp {
    TopicOp::GetKey { key: key.into() }
}

fn get(broker: &mut TestBroker, key: &str) -> Option<String> {
    let replies = broker.topic_op(get_key(key));
    let [AdminReply::Key(found)] = &replies[..] else { panic!("{replies:?}") };
    Some(String::from_utf8(found.as_ref()?.payload.clone()?).unwrap())
}

fn status(broker: &mut TestBroker) -> RunState {
    let replies = broker.topic_op(TopicOp::Compaction);
    let [AdminReply::Compaction(status)] = &replies[..] else { panic!("{replies:?}") };
    status.clone()
}

fn compact(broker: &mut TestBroker) -> RunState {
    assert!(matches!(broker.topic_op(TopicOp::Compact)[..], [AdminReply::Done]));
    broker.advance(SECOND);
    status(broker)
}

fn loaded(broker: &mut TestBroker) -> &mut Topic {
    broker.topic_op(TopicOp::Stats);
    broker.broker.topics.by_slot.values_mut().next().unwrap()
}

fn log_entries(broker: &mut TestBroker) -> u64 {
    loaded(broker).path.log.chain().entries()
}

/// The number of entries that a new compacted reader gets.
fn read_compacted(broker: &mut TestBroker, conn: u64) -> usize {
    let subscription = format!("reader-{conn}");
    let read_compacted = Some(true);
    let durable = Some(false);
    broker.connect(conn);
    broker.subscribe(
        conn,
        CommandSubscribe { subscription, read_compacted, durable, ..earliest(conn, SubType::Exclusive) },
    );
    broker.flow(conn, 100);
    let count = broker.lines(conn).iter().filter(|line| line.starts_with("message")).count();
    broker.close(conn);
    count
}

#[test]
fn a_run_frees_the_log_and_what_follows_is_kept_for_the_next() {
    let mut broker = fixture(threshold);
    put(&mut broker, "still=1 a=1 a=2 b=1 a=3 b= a=4");
    assert_eq!(compact(&mut broker), RunState::Done);
    broker.advance(5 * SECOND);
    assert_eq!(log_entries(&mut broker), 1, "closed ledgers are freed at once, also without a subscription");
    broker.advance(HOUR);
    assert_eq!((log_entries(&mut broker), loaded(&mut broker).compaction.totals().removed_messages), (0, 5));
    broker.set_policies(|_| ());
    put(&mut broker, "a=5 c=1 c=2 c=3");
    broker.restart();
    broker.advance(HOUR);
    assert_eq!(log_entries(&mut broker), 4, "Compaction I2");
    broker.advance(HOUR);
    let values = ["still", "a", "b", "c"].map(|key| get(&mut broker, key));
    assert_eq!(values, [Some("1"), Some("5"), None, Some("3")].map(|value| value.map(str::to_owned)));
    assert_eq!(read_compacted(&mut broker, 2), 6);
}

#[test]
fn a_lookup_needs_no_compaction_and_sees_what_the_topic_stores() {
    let mut broker = fixture(|_| ());
    assert_eq!(get(&mut broker, "a"), None);
    broker.connect(2);
    broker.subscribe(2, earliest(2, SubType::Shared));
    for value in ["1", "2", "3", "4"] {
        put(&mut broker, &format!("a={value}"));
        assert_eq!(get(&mut broker, "a").as_deref(), Some(value));
    }
    assert_eq!(status(&mut broker), RunState::NotRun);
    broker.topic_op(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
    broker.advance(HOUR / 2);
    assert_eq!((log_entries(&mut broker), get(&mut broker, "a")), (0, None));
    assert_eq!(broker.failure(get_key(&"k".repeat(KEY_BYTES_MAX + 1)), &["at most"]), FailureKind::Precondition);
    broker.advance(2 * HOUR);
    assert_eq!(loaded(&mut broker).compaction.totals().index_memory_bytes, 0);
}

#[test]
fn a_lookup_counts_as_a_delivery() {
    let mut broker = fixture(|policies| {
        threshold(policies);
        let rate = DispatchRate { dispatch_throttling_rate_in_msg: 10, ..DispatchRate::default() };
        policies.namespace_dispatch_rate = Some(rate);
    });
    put(&mut broker, "a=four");
    let served =
        (0..100).take_while(|_| matches!(broker.topic_op(get_key("a"))[..], [AdminReply::Key(_)])).count() as u64;
    assert!((1..=11).contains(&served), "{served}");
    assert_eq!(broker.failure(get_key("a"), &[TOPIC, "dispatch rate"]), FailureKind::TooMany);
    broker.advance(5 * SECOND);
    let mut usage = Usage::default();
    broker.meta.iter_prefix(tenancy::keys::USAGE).for_each(|(_, one)| usage += Usage::decode(&one.value).unwrap());
    assert_eq!(usage[Meter::Egress], Amount(served, 4 * served));
    assert_eq!(get(&mut broker, "a").as_deref(), Some("four"));
}

#[test]
fn a_waiting_lookup_fails_when_the_topic_is_unloaded() {
    let mut broker = fixture(threshold);
    put(&mut broker, "a=1");
    compact(&mut broker);
    broker.hold_storage = true;
    assert!(broker.topic_op(get_key("a")).is_empty());
    broker.hold_storage = false;
    let replies = broker.topic_op(TopicOp::Unload);
    let is_retryable =
        |reply: &AdminReply| matches!(reply, AdminReply::Failed(it) if it.kind == FailureKind::Unavailable);
    assert!(replies.iter().any(is_retryable), "{replies:?}");
}

#[test]
fn a_requested_run_of_a_compacted_topic_continues_after_a_restart() {
    let mut broker = fixture(|_| ());
    compact(&mut broker);
    put(&mut broker, "a=1 a=2 b=1");
    let others = [OwnerId(9_001), OwnerId(9_002)];
    let now = broker.now.mono;
    others.into_iter().for_each(|other| broker.broker.limits.key_indexes.admit_run(now, other).unwrap());
    assert_eq!(compact(&mut broker), RunState::Running);
    broker.restart();
    status(&mut broker);
    broker.advance(60 * SECOND);
    assert_eq!((status(&mut broker), read_compacted(&mut broker, 2)), (RunState::Done, 2));
    assert_eq!(loaded(&mut broker).path.log.compaction_cursor(), None);
}

#[test]
fn a_full_disk_fails_the_run_and_loses_nothing() {
    let mut broker = fixture(threshold);
    put(&mut broker, "a=1 a=2 b=1");
    broker.set_disk_full(true);
    broker.topic_op(TopicOp::Compact);
    broker.advance(60 * SECOND);
    assert!(matches!(status(&mut broker), RunState::Failed { reason } if reason.contains(TOPIC)));
    assert_eq!((log_entries(&mut broker), get(&mut broker, "a").as_deref()), (3, Some("2")));
    broker.set_disk_full(false);
    assert_eq!((compact(&mut broker), read_compacted(&mut broker, 2)), (RunState::Done, 2));
}

#[test]
fn deleting_the_subscription_or_truncating_removes_compacted_values() {
    let name = SubscriptionName::parse("__compaction").unwrap();
    for (op, after) in [
        (TopicOp::DeleteSubscription { name, force: Force::No }, RunState::NotRun),
        (TopicOp::Log(LogOp::Truncate), RunState::Done),
    ] {
        let mut broker = fixture(threshold);
        put(&mut broker, "a=1 a=2 b=1");
        compact(&mut broker);
        broker.advance(HOUR);
        assert_eq!((log_entries(&mut broker), get(&mut broker, "a").as_deref()), (0, Some("2")));
        let mut replies = broker.topic_op(op);
        broker.advance(SECOND);
        replies.extend(broker.replies());
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
        assert_eq!((get(&mut broker, "a"), read_compacted(&mut broker, 2), status(&mut broker)), (None, 0, after));
        put(&mut broker, "b=2");
        assert_eq!((compact(&mut broker), read_compacted(&mut broker, 3)), (RunState::Done, 1));
    }
}

#[test]
fn a_topic_with_the_cursor_of_an_earlier_version_migrates() {
    let mut broker = fixture(|_| ());
    put(&mut broker, "a=1 a=2");
    let now = broker.now;
    let log = &mut loaded(&mut broker).path.log;
    let first = log.chain().first();
    let properties = BTreeMap::new();
    log.create_cursor(topic::log::requests::Requester::Log, now, "__compaction", first, properties);
    put(&mut broker, "b=1 b=2");
    broker.restart();
    let others = [OwnerId(9_001), OwnerId(9_002)];
    let now = broker.now.mono;
    others.into_iter().for_each(|other| broker.broker.limits.key_indexes.admit_run(now, other).unwrap());
    assert_eq!(status(&mut broker), RunState::Running);
    broker.advance(60 * SECOND);
    assert_eq!(read_compacted(&mut broker, 2), 3, "Compaction I4");
    broker.broker.limits.key_indexes.end_run(others[0]);
    broker.advance(HOUR);
    broker.restart();
    assert_eq!((status(&mut broker), read_compacted(&mut broker, 3)), (RunState::Done, 2));
    let log = &loaded(&mut broker).path.log;
    assert_eq!((log.compaction_cursor(), log.chain().entries_after(Position::EARLIEST)), (None, 0));
}

#[test]
fn i2_a_request_for_the_first_run_survives_a_crash() {
    let mut broker = fixture(|_| ());
    put(&mut broker, "a=1 a=2 b=1 c=1 c=2");
    let now = broker.now.mono;
    for other in [OwnerId(9_001), OwnerId(9_002)] {
        broker.broker.limits.key_indexes.admit_run(now, other).unwrap();
    }
    assert_eq!(compact(&mut broker), RunState::Running);
    broker.restart();
    loaded(&mut broker);
    broker.advance(HOUR);
    assert_eq!((status(&mut broker), log_entries(&mut broker)), (RunState::Done, 0));
    assert_eq!(read_compacted(&mut broker, 2), 3);
}

#[test]
fn an_empty_topic_is_compacted_once_and_keeps_later_values() {
    let mut broker = fixture(|_| ());
    assert_eq!(compact(&mut broker), RunState::Done);
    put(&mut broker, "a=1 b=1 c=1 d=1 e=1");
    broker.advance(HOUR);
    assert_eq!((loaded(&mut broker).compaction.totals().succeeded, read_compacted(&mut broker, 2)), (1, 5));
}

#[test]
fn neither_a_lookup_nor_a_run_returns_a_held_value_whose_successor_was_freed() {
    use crate::topic_tests::delayed_backlog::{ack, received};
    let mut broker = fixture(|_| ());
    broker.connect(2);
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 100);
    put(&mut broker, "k=old a=1 a=2 k=new a=3 a=4 a=5");
    let ids = received(&mut broker);
    ack(&mut broker, ids[1..].to_vec(), None);
    broker.advance(70 * SECOND);
    assert_eq!((get(&mut broker, "k"), get(&mut broker, "a")), (None, Some("5".to_owned())));
    for _ in 0..2 {
        broker.topic_op(TopicOp::Compact);
        broker.advance(5 * SECOND);
        assert_eq!(loaded(&mut broker).path.log.compacted().summary().unwrap().messages, 1);
        assert_eq!((get(&mut broker, "k"), get(&mut broker, "a")), (None, Some("5".to_owned())));
    }
}
