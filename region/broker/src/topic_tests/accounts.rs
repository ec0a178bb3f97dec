//! Tests of usage accounting across crashes, unloading, trimming and deletion.

use super::regions;
use super::regions::{from_west, to_west};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{SMALL_LEDGERS, TOPIC, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use api::io::{BrokerInput, RegionEvent};
use api::log_command::LogOp;
use api::stats::TopicMetrics;
use api::usage::{Amount, Meter, Usage};
use base::{SubscriptionName, TopicName};
use context::BrokerOptions;
use meta_api::{MetaResponse, Write};
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;
use tenancy::keys;
use wire::payload::build_body;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandAck, CommandProducer, CommandSubscribe, MessageMetadata};
use wire::region::RegionFrame;

/// All usage is written within this time, even after a restart.
const SETTLED: Duration = Duration::from_secs(5);

/// A producer on connection 1, and a consumer of this kind on connection 2.
fn fixture_with(options: BrokerOptions, kind: SubType) -> TestBroker {
    let mut broker = TestBroker::new(options, |_| ());
    join(&mut broker, kind);
    broker.flow(2, 100);
    broker
}

fn fixture() -> TestBroker {
    fixture_with(options(), SubType::Shared)
}

fn join(broker: &mut TestBroker, kind: SubType) {
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, kind));
}

fn publish(broker: &mut TestBroker, numbers: Range<u64>) {
    numbers.for_each(|number| broker.publish(1, number, "four"));
}

/// The usage of `count` messages from `publish`.
fn amount(count: u64) -> Amount {
    let metadata = MessageMetadata { producer_name: "p".to_owned(), ..MessageMetadata::default() };
    Amount(count, count * build_body(&metadata, b"four").len() as u64)
}

fn usage(broker: &mut TestBroker) -> Usage {
    broker.advance(SETTLED);
    let mut sum = Usage::default();
    broker.meta.iter_prefix(keys::USAGE).for_each(|(_, record)| sum += Usage::decode(&record.value).unwrap());
    sum
}

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn ack_up_to(broker: &mut TestBroker, entry: u64) {
    let message_id = vec![broker.id(entry)];
    let ack_type = AckType::Cumulative as i32;
    broker.send_command(2, CommandAck { consumer_id: 1, ack_type, message_id, ..CommandAck::default() });
}

#[test]
fn an_entry_counts_as_out_once_and_an_idle_topic_writes_nothing() {
    let mut broker = fixture();
    publish(&mut broker, 0..3);
    broker.close(2);
    broker.connect(2);
    broker.subscribe(2, earliest(3, SubType::Shared));
    broker.flow(2, 100);
    (0..2).for_each(|_| broker.ack(2, &[2, 0], None));
    let used = usage(&mut broker);
    assert_eq!([used[Meter::In], used[Meter::Out], used[Meter::Egress]], [amount(3), amount(2), amount(6)]);
    assert_eq!(used[Meter::Stored], Amount(3, amount(3).1 + 3 * 23));
    broker.hold_meta = true;
    broker.advance(Duration::from_secs(300));
    assert_eq!(broker.held_meta.len(), 0, "an idle topic costs nothing");
}

#[test]
fn usage_left_uncounted_by_a_crash_is_counted_without_a_client() {
    let mut broker = fixture_with(BrokerOptions { load_backlogs: false, ..options() }, SubType::Shared);
    publish(&mut broker, 0..2);
    usage(&mut broker);
    publish(&mut broker, 2..5);
    broker.ack(2, &[0, 3], None);
    broker.restart();
    let used = usage(&mut broker);
    assert_eq!([used[Meter::In], used[Meter::Out]], [amount(5), amount(2)]);
    assert!(!broker.broker.topics.has(&topic()), "it was loaded only to be counted");
    let log = broker.meta.get(&keys::managed_ledger_key(&topic())).cloned();
    broker.restart();
    assert_eq!(usage(&mut broker), used);
    assert_eq!(broker.meta.get(&keys::managed_ledger_key(&topic())).cloned(), log, "and is not loaded again");
}

#[test]
fn a_backlog_shows_again_after_a_restart_though_no_client_comes_back() {
    for is_closed_in_order in [false, true] {
        let mut broker = fixture();
        publish(&mut broker, 0..5);
        broker.ack(2, &[0, 3], None);
        if is_closed_in_order {
            usage(&mut broker);
            broker.topic_op(TopicOp::Unload);
            usage(&mut broker);
            assert!(!broker.broker.topics.has(&topic()), "what an operator unloads stays so until the next sweep");
        }
        broker.restart();
        usage(&mut broker);
        let replies = broker.command(AdminCommand::TopicMetrics { after: None });
        let [AdminReply::TopicMetrics { list, .. }] = &replies[..] else { panic!("{replies:?}") };
        assert_eq!(list.iter().map(TopicMetrics::backlog).collect::<Vec<_>>(), [3]);
        broker.advance(SETTLED * 2);
        broker.hold_meta = true;
        broker.advance(Duration::from_secs(600));
        assert_eq!(broker.held_meta.len(), 0, "Sweep I2");
    }
}

#[test]
fn a_topic_that_holds_nothing_is_not_kept_loaded() {
    let mut broker = fixture();
    publish(&mut broker, 0..2);
    usage(&mut broker);
    broker.topic_op(TopicOp::Log(LogOp::Truncate));
    broker.advance(Duration::from_millis(100));
    broker.restart();
    assert_eq!(usage(&mut broker)[Meter::Stored], Amount::default());
    assert!(!broker.broker.topics.has(&topic()));
}

#[test]
fn messages_without_a_subscription_are_not_trimmed_by_the_sweep() {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    publish(&mut broker, 0..2);
    broker.topic_op(TopicOp::Unload);
    usage(&mut broker);
    broker.advance(Duration::from_secs(3_600));
    broker.restart();
    assert_eq!(usage(&mut broker)[Meter::Stored].0, 2);
    assert!(!broker.broker.topics.has(&topic()));
}

#[test]
fn entries_sent_by_a_previous_owner_count_when_acked_even_after_another_crash() {
    let mut broker = fixture_with(options(), SubType::Exclusive);
    publish(&mut broker, 0..6);
    broker.ack(2, &[2], None);
    broker.restart();
    join(&mut broker, SubType::Exclusive);
    usage(&mut broker);
    broker.broker.topics.by_slot.values_mut().for_each(|topic| topic.path.log.evict_cache());
    broker.hold_storage = true;
    ack_up_to(&mut broker, 4);
    while !broker.held_storage.is_empty() {
        broker.held_storage.retain(|(_, request)| !matches!(request, wire::bookie::BookieRequest::Read { .. }));
        broker.flush_held_storage();
    }
    assert_eq!(usage(&mut broker)[Meter::Out], amount(1), "the acknowledgement is durable, the entries are not read");
    broker.restart();
    assert_eq!(usage(&mut broker)[Meter::Out], amount(5));
}

#[test]
fn the_bytes_of_a_ledger_that_was_recovered_are_measured_and_not_estimated() {
    for counted in 0..=4 {
        let mut broker = fixture();
        for number in 0..4 {
            broker.publish(1, number, &"x".repeat(if number == 3 { 5_000 } else { 1 }));
            if number < counted {
                usage(&mut broker);
            }
        }
        for _ in 0..2 {
            broker.restart();
            let used = usage(&mut broker);
            assert_eq!(used[Meter::Stored], Amount(4, used[Meter::In].1 + 4 * 23), "Account I3, from {counted} on");
            broker.topic_op(TopicOp::Stats);
        }
    }
}

#[test]
fn a_batch_is_out_when_all_of_it_is_acknowledged() {
    let mut broker = fixture();
    broker.send(1, 0, MessageMetadata { num_messages_in_batch: Some(3), ..MessageMetadata::default() }, b"abc");
    for (left, out) in [(0b110, 0), (0b001, 3)] {
        let message_id = vec![wire::pulsar::MessageIdData { ack_set: vec![left], ..broker.id(0) }];
        broker.send_command(2, CommandAck { consumer_id: 1, message_id, ..CommandAck::default() });
        let used = usage(&mut broker);
        assert_eq!((used[Meter::In].0, used[Meter::Out].0, used[Meter::Stored].0), (3, out, 1));
    }
}

#[test]
fn skipped_and_filtered_entries_do_not_count_as_out_but_reader_traffic_does() {
    let mut broker = fixture();
    let name = SubscriptionName::parse("s").unwrap();
    let rule = selector::RULE_PROPERTY.to_owned();
    publish(&mut broker, 0..2);
    broker.topic_op(TopicOp::SkipAll { name: name.clone() });
    let properties = BTreeMap::from([(rule, "colour = 'red'".to_owned())]);
    broker.topic_op(TopicOp::SetSubscriptionProperties { name, properties });
    publish(&mut broker, 2..5);
    let used = usage(&mut broker);
    assert_eq!([used[Meter::Out], used[Meter::Egress]], [amount(0), amount(2)]);
    broker.connect(3);
    let reader = CommandSubscribe { durable: Some(false), subscription: "r".into(), ..earliest(3, SubType::Exclusive) };
    broker.subscribe(3, reader);
    broker.flow(3, 100);
    broker.ack(3, &[4], None);
    assert_eq!(usage(&mut broker)[Meter::Out], amount(5));
}

#[test]
fn nothing_is_trimmed_before_it_is_counted() {
    let mut broker =
        fixture_with(BrokerOptions { sim_overrides: Some(SMALL_LEDGERS), ..options() }, SubType::Exclusive);
    for number in 0..7 {
        publish(&mut broker, number..number + 1);
        ack_up_to(&mut broker, number % 3);
    }
    broker.restart();
    let used = usage(&mut broker);
    assert_eq!([used[Meter::In], used[Meter::Out], used[Meter::Stored]], [amount(7), amount(7), amount(0)]);
}

#[test]
fn unloading_truncating_and_deleting_keep_the_traffic_totals() {
    let mut broker = fixture();
    let ops = [TopicOp::Unload, TopicOp::Log(LogOp::Truncate), TopicOp::Delete { force: Force::Yes }];
    for (round, (op, stored)) in (1..).zip(ops.into_iter().zip([2, 0, 0])) {
        publish(&mut broker, 0..2);
        let mut replies = broker.topic_op(op);
        broker.advance(Duration::from_millis(100));
        replies.extend(broker.replies());
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
        broker.restart();
        let used = usage(&mut broker);
        assert_eq!((used[Meter::In], used[Meter::Stored].0), (amount(2 * round), stored));
        assert_eq!(broker.meta.iter_prefix("/ml/").count(), if round < 3 { 2 } else { 0 });
        join(&mut broker, SubType::Shared);
    }
}

#[test]
fn a_write_whose_outcome_is_unknown_counts_once() {
    let mut broker = fixture();
    for (round, is_applied) in [(1, true), (2, false)] {
        publish(&mut broker, 0..2);
        broker.hold_meta = true;
        broker.advance(Duration::from_secs(1));
        let (id, request) = broker.held_meta.pop().unwrap();
        broker.hold_meta = false;
        let events = if is_applied { broker.meta.apply(&request).1 } else { Vec::new() };
        broker.handle(BrokerInput::MetaEvents(events));
        broker.handle(BrokerInput::Meta { id, response: MetaResponse::Unavailable { reason: "no leader".to_owned() } });
        let used = usage(&mut broker);
        assert_eq!([used[Meter::In], used[Meter::Egress]], [amount(2 * round); 2]);
        assert!(matches!(broker.meta.apply(&request).0, MetaResponse::Conflict { .. }), "it cannot come late");
    }
}

#[test]
fn a_late_write_of_a_former_owner_changes_nothing() {
    let mut broker = fixture();
    publish(&mut broker, 0..2);
    broker.hold_meta = true;
    broker.advance(Duration::from_secs(1));
    let (_, late) = broker.held_meta.pop().unwrap();
    broker.restart();
    join(&mut broker, SubType::Shared);
    assert!(matches!(broker.meta.apply(&late).0, MetaResponse::Conflict { .. }), "MarkUpdate I1");
    assert_eq!(usage(&mut broker)[Meter::In], amount(2));
}

#[test]
fn a_deletion_times_out_waiting_and_its_stored_bytes_are_subtracted_later() {
    let mut broker = fixture();
    publish(&mut broker, 0..2);
    usage(&mut broker);
    broker.hold_meta = true;
    broker.topic_op(TopicOp::Delete { force: Force::Yes });
    broker.held_meta.clear();
    broker.hold_meta = false;
    broker.advance(Duration::from_secs(3));
    assert!(matches!(broker.replies()[..], [AdminReply::Done]));
    broker.advance(Duration::from_secs(10));
    let used = usage(&mut broker);
    assert_eq!([used[Meter::In], used[Meter::Stored]], [amount(2), amount(0)]);
    assert_eq!(broker.meta.iter_prefix("/ml/").count(), 0);
}

#[test]
fn a_mark_that_two_sweeps_find_is_subtracted_once() {
    let mut broker = fixture();
    publish(&mut broker, 0..2);
    usage(&mut broker);
    broker.hold_meta = true;
    broker.topic_op(TopicOp::Delete { force: Force::Yes });
    broker.held_meta.clear();
    broker.hold_meta = false;
    broker.advance(Duration::from_secs(6));
    broker.broker.topics.sweep.schedule(broker.now.mono);
    broker.advance(Duration::from_secs(10));
    assert_eq!(usage(&mut broker)[Meter::Stored], amount(0));
}

#[test]
fn a_log_from_before_accounting_counts_as_stored_but_not_as_incoming() {
    let mut broker = fixture();
    publish(&mut broker, 0..3);
    let key = keys::managed_ledger_key(&topic());
    let record = String::from_utf8(broker.meta.get(&key).unwrap().value.to_vec()).unwrap();
    broker.write_unnotified(Write::Put { key, value: record.replace(r#","metered":true"#, "").into() });
    broker.restart();
    let used = usage(&mut broker);
    assert_eq!((used[Meter::In], used[Meter::Stored].0), (amount(0), 3));
}

#[test]
fn replicated_entries_count_once_even_if_confirmed_after_a_crash() {
    let opened = |broker: &mut TestBroker, watermark| {
        let Some(RegionFrame::Open { link, .. }) = to_west(broker).pop() else { panic!("no link opens") };
        from_west(broker, RegionFrame::Opened { link, incarnation: 42, watermark, credit_bytes: 1 << 20 });
    };
    let mut broker = regions::fixture();
    opened(&mut broker, None);
    broker.send(1, 0, MessageMetadata { replicate_to: vec!["north".to_owned()], ..MessageMetadata::default() }, b"x");
    publish(&mut broker, 1..4);
    let Some(RegionFrame::Entry { position, .. }) = to_west(&mut broker).pop() else { panic!("nothing is sent") };
    broker.advance(Duration::from_secs(1));
    for _ in 0..2 {
        broker.restart();
        broker.handle(BrokerInput::Region(RegionEvent::Up { region: regions::west() }));
        broker.topic_op(TopicOp::Stats);
        opened(&mut broker, Some(position));
        let used = usage(&mut broker);
        assert_eq!([used[Meter::ReplicatedOut], used[Meter::Egress]], [amount(3); 2]);
    }
}

#[test]
fn a_non_persistent_topic_is_counted() {
    let mut broker = TestBroker::new(options(), |_| ());
    let topic = TOPIC.replace("persistent", "non-persistent");
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, CommandProducer { topic: topic.clone(), ..named(1, "p") });
    publish(&mut broker, 0..1);
    broker.subscribe(2, CommandSubscribe { topic, ..earliest(2, SubType::Shared) });
    broker.flow(2, 100);
    publish(&mut broker, 1..3);
    let used = usage(&mut broker);
    assert_eq!(
        [Meter::In, Meter::Out, Meter::Egress, Meter::Stored].map(|meter| used[meter]),
        [3, 2, 2, 0].map(amount)
    );
}
