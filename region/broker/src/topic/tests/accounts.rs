//! What a tenant has used, through crashes, unloading, trimming and deletion.

use super::regions::{self, from_west, to_west};
use crate::accounting::{Amount, Meter, Usage};
use crate::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, SMALL_LEDGERS, TOPIC, options};
use crate::io::{BrokerInput, RegionEvent};
use crate::log_command::LogOp;
use crate::stats::TopicFigures;
use crate::{BrokerOptions, subscription};
use base::{SubscriptionName, TopicName};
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

/// Everything is written by then, also after a restart.
const SETTLED: Duration = Duration::from_secs(5);

/// A producer on connection 1, and a consumer of this kind on connection 2.
fn bed_with(options: BrokerOptions, kind: SubType) -> Bed {
    let mut bed = Bed::new(options, |_| ());
    join(&mut bed, kind);
    bed.flow(2, 100);
    bed
}

fn bed() -> Bed {
    bed_with(options(), SubType::Shared)
}

fn join(bed: &mut Bed, kind: SubType) {
    (1..=2).for_each(|conn| bed.connect(conn));
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, kind));
}

fn publish(bed: &mut Bed, numbers: Range<u64>) {
    numbers.for_each(|number| bed.publish(1, number, "four"));
}

/// So many of those messages.
fn some(count: u64) -> Amount {
    let metadata = MessageMetadata { producer_name: "p".to_owned(), ..MessageMetadata::default() };
    Amount(count, count * build_body(&metadata, b"four").len() as u64)
}

fn usage(bed: &mut Bed) -> Usage {
    bed.pass(SETTLED);
    let mut sum = Usage::default();
    bed.meta.iter_prefix(keys::USAGE).for_each(|(_, record)| sum += Usage::decode(&record.value).unwrap());
    sum
}

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn ack_up_to(bed: &mut Bed, entry: u64) {
    let (message_id, ack_type) = (vec![bed.id(entry)], AckType::Cumulative as i32);
    bed.say(2, CommandAck { consumer_id: 1, ack_type, message_id, ..CommandAck::default() });
}

#[test]
fn an_entry_is_out_once_however_often_it_is_sent_or_acknowledged_and_then_nothing_is_written() {
    let mut bed = bed();
    publish(&mut bed, 0..3);
    bed.close(2);
    bed.connect(2);
    bed.subscribe(2, earliest(3, SubType::Shared));
    bed.flow(2, 100);
    (0..2).for_each(|_| bed.ack(2, &[2, 0], None));
    let used = usage(&mut bed);
    assert_eq!([used[Meter::In], used[Meter::Out], used[Meter::Egress]], [some(3), some(2), some(6)]);
    assert_eq!(used[Meter::Stored], Amount(3, some(3).1 + 3 * 23));
    bed.hold_meta = true;
    bed.pass(Duration::from_secs(300));
    assert_eq!(bed.held_meta.len(), 0, "an idle topic costs nothing");
}

#[test]
fn what_a_crash_left_uncounted_is_counted_though_no_client_comes_back() {
    let mut bed = bed_with(BrokerOptions { load_backlogs: false, ..options() }, SubType::Shared);
    publish(&mut bed, 0..2);
    usage(&mut bed);
    publish(&mut bed, 2..5);
    bed.ack(2, &[0, 3], None);
    bed.restart();
    let used = usage(&mut bed);
    assert_eq!([used[Meter::In], used[Meter::Out]], [some(5), some(2)]);
    assert!(!bed.broker.topics.has(&topic()), "it was loaded only to be counted");
    let log = bed.meta.get(&keys::managed_ledger_key(&topic())).cloned();
    bed.restart();
    assert_eq!(usage(&mut bed), used);
    assert_eq!(bed.meta.get(&keys::managed_ledger_key(&topic())).cloned(), log, "and is not loaded again");
}

#[test]
fn a_backlog_shows_again_after_a_restart_though_no_client_comes_back() {
    for is_closed_in_order in [false, true] {
        let mut bed = bed();
        publish(&mut bed, 0..5);
        bed.ack(2, &[0, 3], None);
        if is_closed_in_order {
            usage(&mut bed);
            bed.ask(TopicOp::Unload);
            usage(&mut bed);
            assert!(!bed.broker.topics.has(&topic()), "what an operator unloads stays so until the next sweep");
        }
        bed.restart();
        usage(&mut bed);
        let replies = bed.command(AdminCommand::Figures { after: None });
        let [AdminReply::Figures { list, .. }] = &replies[..] else { panic!("{replies:?}") };
        assert_eq!(list.iter().map(TopicFigures::backlog).collect::<Vec<_>>(), [3]);
        bed.pass(SETTLED * 2);
        bed.hold_meta = true;
        bed.pass(Duration::from_secs(600));
        assert_eq!(bed.held_meta.len(), 0, "Sweep I2");
    }
}

#[test]
fn a_topic_that_holds_nothing_is_not_kept_loaded() {
    let mut bed = bed();
    publish(&mut bed, 0..2);
    usage(&mut bed);
    bed.ask(TopicOp::Log(LogOp::Truncate));
    bed.pass(Duration::from_millis(100));
    bed.restart();
    assert_eq!(usage(&mut bed)[Meter::Stored], Amount::default());
    assert!(!bed.broker.topics.has(&topic()));
}

#[test]
fn what_was_published_before_any_subscription_waits_for_the_first_after_a_long_stop() {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    publish(&mut bed, 0..2);
    bed.ask(TopicOp::Unload);
    usage(&mut bed);
    bed.pass(Duration::from_secs(3_600));
    bed.restart();
    assert_eq!(usage(&mut bed)[Meter::Stored].0, 2);
    assert!(!bed.broker.topics.has(&topic()));
}

#[test]
fn what_a_former_owner_sent_is_out_when_it_is_acknowledged_also_after_another_crash() {
    let mut bed = bed_with(options(), SubType::Exclusive);
    publish(&mut bed, 0..6);
    bed.ack(2, &[2], None);
    bed.restart();
    join(&mut bed, SubType::Exclusive);
    usage(&mut bed);
    bed.broker.topics.by_slot.values_mut().for_each(|topic| topic.ledger.evict_to(0));
    bed.hold_storage = true;
    ack_up_to(&mut bed, 4);
    while !bed.held_storage.is_empty() {
        bed.held_storage.retain(|(_, request)| !matches!(request, wire::bookie::BookieRequest::Read { .. }));
        bed.answer_held_storage();
    }
    assert_eq!(usage(&mut bed)[Meter::Out], some(1), "the acknowledgement is durable, the entries are not read");
    bed.restart();
    assert_eq!(usage(&mut bed)[Meter::Out], some(5));
}

#[test]
fn the_bytes_of_a_ledger_that_was_recovered_are_measured_and_not_estimated() {
    for counted in 0..=4 {
        let mut bed = bed();
        for number in 0..4 {
            bed.publish(1, number, &"x".repeat(if number == 3 { 5_000 } else { 1 }));
            if number < counted {
                usage(&mut bed);
            }
        }
        for _ in 0..2 {
            bed.restart();
            let used = usage(&mut bed);
            assert_eq!(used[Meter::Stored], Amount(4, used[Meter::In].1 + 4 * 23), "Account I3, from {counted} on");
            bed.ask(TopicOp::Stats);
        }
    }
}

#[test]
fn a_batch_is_out_when_all_of_it_is_acknowledged() {
    let mut bed = bed();
    bed.send(1, 0, MessageMetadata { num_messages_in_batch: Some(3), ..MessageMetadata::default() }, b"abc");
    for (left, out) in [(0b110, 0), (0b001, 3)] {
        let message_id = vec![wire::pulsar::MessageIdData { ack_set: vec![left], ..bed.id(0) }];
        bed.say(2, CommandAck { consumer_id: 1, message_id, ..CommandAck::default() });
        let used = usage(&mut bed);
        assert_eq!((used[Meter::In].0, used[Meter::Out].0, used[Meter::Stored].0), (3, out, 1));
    }
}

#[test]
fn what_is_skipped_or_filtered_is_not_out_and_what_a_reader_gets_is() {
    let mut bed = bed();
    let (name, rule) = (SubscriptionName::parse("s").unwrap(), subscription::RULE_PROPERTY.to_owned());
    publish(&mut bed, 0..2);
    bed.ask(TopicOp::SkipAll { name: name.clone() });
    let properties = BTreeMap::from([(rule, "colour = 'red'".to_owned())]);
    bed.ask(TopicOp::SetSubscriptionProperties { name, properties });
    publish(&mut bed, 2..5);
    let used = usage(&mut bed);
    assert_eq!([used[Meter::Out], used[Meter::Egress]], [some(0), some(2)]);
    bed.connect(3);
    let reader = CommandSubscribe { durable: Some(false), subscription: "r".into(), ..earliest(3, SubType::Exclusive) };
    bed.subscribe(3, reader);
    bed.flow(3, 100);
    bed.ack(3, &[4], None);
    assert_eq!(usage(&mut bed)[Meter::Out], some(5));
}

#[test]
fn nothing_is_trimmed_before_it_is_counted() {
    let mut bed = bed_with(BrokerOptions { rehearsal: Some(SMALL_LEDGERS), ..options() }, SubType::Exclusive);
    for number in 0..7 {
        publish(&mut bed, number..number + 1);
        ack_up_to(&mut bed, number % 3);
    }
    bed.restart();
    let used = usage(&mut bed);
    assert_eq!([used[Meter::In], used[Meter::Out], used[Meter::Stored]], [some(7), some(7), some(0)]);
}

#[test]
fn unloading_truncating_and_deleting_take_nothing_back() {
    let mut bed = bed();
    let ops = [TopicOp::Unload, TopicOp::Log(LogOp::Truncate), TopicOp::Delete { force: Force::Yes }];
    for (round, (op, stored)) in (1..).zip(ops.into_iter().zip([2, 0, 0])) {
        publish(&mut bed, 0..2);
        let mut replies = bed.ask(op);
        bed.pass(Duration::from_millis(100));
        replies.extend(bed.replies());
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
        bed.restart();
        let used = usage(&mut bed);
        assert_eq!((used[Meter::In], used[Meter::Stored].0), (some(2 * round), stored));
        assert_eq!(bed.meta.iter_prefix("/ml/").count(), if round < 3 { 2 } else { 0 });
        join(&mut bed, SubType::Shared);
    }
}

#[test]
fn a_write_whose_outcome_is_unknown_counts_once() {
    let mut bed = bed();
    for (round, is_applied) in [(1, true), (2, false)] {
        publish(&mut bed, 0..2);
        bed.hold_meta = true;
        bed.pass(Duration::from_secs(1));
        let (id, request) = bed.held_meta.pop().unwrap();
        bed.hold_meta = false;
        let events = if is_applied { bed.meta.apply(&request).1 } else { Vec::new() };
        bed.hear(BrokerInput::MetaEvents(events));
        bed.hear(BrokerInput::Meta { id, response: MetaResponse::Unavailable { reason: "no leader".to_owned() } });
        let used = usage(&mut bed);
        assert_eq!([used[Meter::In], used[Meter::Egress]], [some(2 * round); 2]);
        assert!(matches!(bed.meta.apply(&request).0, MetaResponse::Conflict { .. }), "it cannot come late");
    }
}

#[test]
fn a_late_write_of_a_former_owner_changes_nothing() {
    let mut bed = bed();
    publish(&mut bed, 0..2);
    bed.hold_meta = true;
    bed.pass(Duration::from_secs(1));
    let (_, late) = bed.held_meta.pop().unwrap();
    bed.restart();
    join(&mut bed, SubType::Shared);
    assert!(matches!(bed.meta.apply(&late).0, MetaResponse::Conflict { .. }), "Claim I1");
    assert_eq!(usage(&mut bed)[Meter::In], some(2));
}

#[test]
fn a_deletion_does_not_wait_for_ever_and_what_it_stored_is_taken_off_later() {
    let mut bed = bed();
    publish(&mut bed, 0..2);
    usage(&mut bed);
    bed.hold_meta = true;
    bed.ask(TopicOp::Delete { force: Force::Yes });
    bed.held_meta.clear();
    bed.hold_meta = false;
    bed.pass(Duration::from_secs(3));
    assert!(matches!(bed.replies()[..], [AdminReply::Done]));
    bed.pass(Duration::from_secs(10));
    let used = usage(&mut bed);
    assert_eq!([used[Meter::In], used[Meter::Stored]], [some(2), some(0)]);
    assert_eq!(bed.meta.iter_prefix("/ml/").count(), 0);
}

#[test]
fn a_mark_that_two_sweeps_find_is_taken_off_once() {
    let mut bed = bed();
    publish(&mut bed, 0..2);
    usage(&mut bed);
    bed.hold_meta = true;
    bed.ask(TopicOp::Delete { force: Force::Yes });
    bed.held_meta.clear();
    bed.hold_meta = false;
    bed.pass(Duration::from_secs(6));
    bed.broker.topics.sweep.begin_soon(bed.now.mono);
    bed.pass(Duration::from_secs(10));
    assert_eq!(usage(&mut bed)[Meter::Stored], some(0));
}

#[test]
fn a_log_of_a_version_that_did_not_count_is_stored_but_did_not_come_in() {
    let mut bed = bed();
    publish(&mut bed, 0..3);
    let key = keys::managed_ledger_key(&topic());
    let record = String::from_utf8(bed.meta.get(&key).unwrap().value.to_vec()).unwrap();
    bed.write_unheard(Write::Put { key, value: record.replace(r#","metered":true"#, "").into() });
    bed.restart();
    let used = usage(&mut bed);
    assert_eq!((used[Meter::In], used[Meter::Stored].0), (some(0), 3));
}

#[test]
fn a_region_counts_once_for_what_it_confirms_even_if_that_is_heard_only_after_a_crash() {
    let opened = |bed: &mut Bed, watermark| {
        let Some(RegionFrame::Open { link, .. }) = to_west(bed).pop() else { panic!("no link opens") };
        from_west(bed, RegionFrame::Opened { link, incarnation: 42, watermark, credit_bytes: 1 << 20 });
    };
    let mut bed = regions::bed();
    opened(&mut bed, None);
    bed.send(1, 0, MessageMetadata { replicate_to: vec!["north".to_owned()], ..MessageMetadata::default() }, b"x");
    publish(&mut bed, 1..4);
    let Some(RegionFrame::Entry { position, .. }) = to_west(&mut bed).pop() else { panic!("nothing is sent") };
    bed.pass(Duration::from_secs(1));
    for _ in 0..2 {
        bed.restart();
        bed.hear(BrokerInput::Region(RegionEvent::Up { region: regions::west() }));
        bed.ask(TopicOp::Stats);
        opened(&mut bed, Some(position));
        let used = usage(&mut bed);
        assert_eq!([used[Meter::ReplicatedOut], used[Meter::Egress]], [some(3); 2]);
    }
}

#[test]
fn a_topic_that_stores_nothing_counts_too() {
    let mut bed = Bed::new(options(), |_| ());
    let topic = TOPIC.replace("persistent", "non-persistent");
    (1..=2).for_each(|conn| bed.connect(conn));
    bed.produce(1, CommandProducer { topic: topic.clone(), ..named(1, "p") });
    publish(&mut bed, 0..1);
    bed.subscribe(2, CommandSubscribe { topic, ..earliest(2, SubType::Shared) });
    bed.flow(2, 100);
    publish(&mut bed, 1..3);
    let used = usage(&mut bed);
    assert_eq!([Meter::In, Meter::Out, Meter::Egress, Meter::Stored].map(|meter| used[meter]), [3, 2, 2, 0].map(some));
}
