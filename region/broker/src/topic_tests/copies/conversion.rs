//! Tests of a protected namespace whose standby has a replica of its own, and becomes an exact copy.

use super::transactions::process;
use super::{connect_producer, fail_over, log, positions, read, switch_over};
use crate::fixture::options;
use crate::topic_tests::message_ids::Client;
use crate::topic_tests::mirror::{run, with_primary};
use crate::topic_tests::primary::{self, change_primary, namespace};
use crate::topic_tests::replicated::{EAST, Regions, WEST, region};
use crate::topic_tests::txn_fixture::{self, Txn};
use api::admin_command::{AdminReply, Force, TopicOp};
use api::late::LateOp;
use context::BrokerOptions;
use managed::SetName;
use tenancy::{PrimaryRecord, PrimaryTransition, Retention, keys};
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;
use wire::region::RegionFrame;

/// Writes the successor of a region's primary record that `change` returns.
pub(super) fn rewrite(regions: &mut Regions, at: usize, change: impl FnOnce(PrimaryRecord) -> PrimaryRecord) {
    let record = regions.brokers[at].broker.core().directory.primary(&namespace()).cloned().unwrap_or_default();
    let next = PrimaryRecord { step: record.step + 1, home: Some(region(at)), writer: Some(region(at)), ..record };
    regions.brokers[at].put(keys::primary_key(&namespace()), &change(next));
}

pub(super) fn convert(regions: &mut Regions, at: usize) {
    rewrite(regions, at, |record| record.with_protection(true).unwrap().converted(0));
    run(regions, 8);
}

fn retain(regions: &mut Regions) {
    for broker in &mut regions.brokers {
        broker.set_policies(|policies| {
            policies.replication_clusters = [region(EAST), region(WEST)].into();
            policies.retention = Some(Retention::new(-1, -1));
        });
    }
}

/// Both regions have published, in different orders.
fn multi_writer() -> Regions {
    let mut regions = primary::regions();
    retain(&mut regions);
    regions.hold_entries = true;
    regions.publish(EAST, &["e1", "e2"]);
    regions.publish(WEST, &["w1", "w2"]);
    regions.release();
    run(&mut regions, 2);
    regions
}

fn assert_equal_logs(regions: &Regions) {
    assert_eq!(positions(regions, WEST), positions(regions, EAST));
    for at in [EAST, WEST] {
        assert!(log(regions, at).ledger().store().attached(SetName::Tail).is_none());
    }
}

#[test]
fn logs_that_differ_become_the_primarys_and_no_message_is_doubled() {
    for primary in [EAST, WEST] {
        let mut regions = multi_writer();
        let before = positions(&regions, primary);
        let order = read(&mut regions, primary, 5);
        convert(&mut regions, primary);
        assert_equal_logs(&regions);
        assert_eq!(positions(&regions, primary), before);
        assert_eq!(read(&mut regions, 1 - primary, 6), order);
        assert!(regions.brokers.iter().all(|broker| broker.alarms.is_empty()), "{:?}", regions.brokers[primary].alarms);
    }
}

#[test]
fn a_message_that_only_the_standby_had_is_published_once() {
    let mut regions = multi_writer();
    regions.drops = |frame| matches!(frame, RegionFrame::Entry { .. });
    regions.publish(WEST, &["w3"]);
    convert(&mut regions, EAST);
    regions.drops = |_| false;
    run(&mut regions, 20);
    assert_equal_logs(&regions);
    assert_eq!(read(&mut regions, WEST, 5), ["e1", "e2", "w1", "w2", "w3"]);
}

#[test]
fn a_standby_that_takes_over_before_it_has_copied_the_log_loses_no_message() {
    let mut regions = multi_writer();
    regions.drops = |frame| matches!(frame, RegionFrame::Entry { .. });
    convert(&mut regions, EAST);
    assert_eq!(positions(&regions, WEST), []);
    regions.brokers[WEST].replies();
    let replies = regions.brokers[WEST].topic_op(TopicOp::Heard);
    assert!(matches!(&replies[..], [AdminReply::Heard(all)] if all.iter().any(|one| one.is_rejoining)), "{replies:?}");
    fail_over(&mut regions);
    run(&mut regions, 2);
    assert_eq!(read(&mut regions, WEST, 5), ["w1", "w2", "e1", "e2"]);
}

#[test]
fn an_id_of_the_standbys_replica_skips_nothing_in_either_region() {
    let mut regions = multi_writer();
    // In West, `w1` and `w2` came first.
    let stored = positions(&regions, WEST)[1];
    convert(&mut regions, EAST);
    for at in [EAST, WEST] {
        let mut reader = Client::reader(stored);
        reader.connect(&mut regions, at);
        assert_eq!(reader.receive(&mut regions), ["e1", "e2", "w1", "w2"], "conversion I1");
        regions.brokers[at].close(reader.conn);
    }
}

#[test]
fn a_standby_is_reported_as_rejoining_until_it_has_copied_the_log() {
    let rejoining = |regions: &mut Regions| {
        regions.brokers[EAST].replies();
        let mut replies = regions.brokers[EAST].topic_op(TopicOp::Drain);
        // After a restart, the request waits until the summaries are read.
        run(regions, 3);
        replies.extend(regions.brokers[EAST].replies());
        let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
        drain.rejoining.clone()
    };
    let mut regions = multi_writer();
    regions.drops = |frame| matches!(frame, RegionFrame::Entry { .. });
    convert(&mut regions, EAST);
    regions.cut();
    regions.brokers[EAST].restart();
    assert_eq!(rejoining(&mut regions), [region(WEST)], "rejoining I1");

    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 20);
    assert_eq!(rejoining(&mut regions), []);
    assert_equal_logs(&regions);
}

#[test]
fn a_reader_of_the_standby_waits_until_its_id_can_be_translated() {
    let mut regions = multi_writer();
    let stored = *positions(&regions, WEST).last().unwrap();
    regions.hold_entries = true;
    convert(&mut regions, EAST);
    let mut reader = Client::reader(stored);
    reader.connect(&mut regions, WEST);
    let lines = regions.brokers[WEST].lines(reader.conn);
    assert!(lines.iter().any(|line| line.contains("ServiceNotReady")), "conversion I3: {lines:?}");

    regions.release();
    run(&mut regions, 8);
    connect_producer(&mut regions, EAST);
    regions.publish(EAST, &["e3"]);
    reader.connect(&mut regions, WEST);
    assert_eq!(reader.receive(&mut regions).last().map(String::as_str), Some("e3"));
}

#[test]
fn the_ids_of_a_subscription_that_each_region_has_for_itself_keep_growing() {
    for at in [EAST, WEST] {
        let mut regions = multi_writer();
        if at == EAST {
            // East's consumers then get IDs above those of West.
            let mut earlier = Client::served_everywhere();
            earlier.connect(&mut regions, WEST);
            regions.brokers[WEST].close(earlier.conn);
        }
        let mut client = Client::served_everywhere();
        client.connect(&mut regions, at);
        assert_eq!(client.process(&mut regions, 0).len(), 4);

        convert(&mut regions, EAST);
        connect_producer(&mut regions, EAST);
        regions.publish(EAST, &["e3"]);
        client.connect(&mut regions, at);
        assert_eq!(client.receive(&mut regions).last().map(String::as_str), Some("e3"), "conversion I2 in {at}");
    }
}

#[test]
fn a_message_of_the_primary_that_only_the_standby_has_is_held() {
    let mut regions = multi_writer();
    regions.brokers[EAST].close(1);
    regions.brokers[EAST].topic_op(TopicOp::Delete { force: Force::Yes });
    run(&mut regions, 8);
    connect_producer(&mut regions, EAST);
    regions.publish(EAST, &["e3"]);
    assert_eq!(read(&mut regions, EAST, 5), ["w1", "w2", "e3"]);
    convert(&mut regions, EAST);
    run(&mut regions, 8);

    regions.brokers[WEST].topic_op(TopicOp::Late(LateOp::Publish(None)));
    run(&mut regions, 2);
    assert_eq!(read(&mut regions, WEST, 6), ["w1", "w2", "e3", "e1", "e2"]);
}

#[test]
fn the_ids_of_a_consumer_that_has_moved_keep_growing() {
    let mut regions = with_primary(true);
    change_primary(&mut regions, EAST, PrimaryTransition::Set { home: region(WEST) });
    run(&mut regions, 1);
    connect_producer(&mut regions, WEST);
    regions.publish(WEST, &["a", "b", "c", "d"]);
    let mut client = Client::consumer(SubType::Exclusive, true);
    client.connect(&mut regions, WEST);
    client.process(&mut regions, 3);
    change_primary(&mut regions, WEST, PrimaryTransition::Set { home: region(EAST) });
    run(&mut regions, 1);
    client.connect(&mut regions, EAST);
    assert_eq!(client.process(&mut regions, 2), ["b", "c", "d"]);
    let last = client.received.last().copied();

    convert(&mut regions, EAST);
    client.connect(&mut regions, EAST);
    assert_eq!(client.process(&mut regions, 1), ["c", "d"], "conversion I2");
    regions.brokers[EAST].close(client.conn);
    switch_over(&mut regions, EAST);
    client.connect(&mut regions, WEST);
    assert_eq!(client.receive(&mut regions), ["d"]);
    assert_eq!(client.received.last().copied(), last, "conversion I2");
}

#[test]
fn a_transaction_that_is_open_in_the_primary_commits_afterwards_and_holds_a_switchover() {
    let mut regions = with_primary(true);
    regions.brokers.iter_mut().for_each(txn_fixture::enable);
    regions.publish(EAST, &["a"]);
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, true), ["a"]);
    let txn = process(&mut regions, 0, "A");
    convert(&mut regions, EAST);

    regions.brokers[EAST].replies();
    let replies = regions.brokers[EAST].topic_op(TopicOp::Drain);
    assert!(matches!(&replies[..], [AdminReply::Drain(drain)] if drain.untold > 0), "{replies:?}");
    txn.commit(&mut regions.brokers[EAST]);
    run(&mut regions, 2);
    regions.brokers[EAST].close(2);
    switch_over(&mut regions, EAST);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["A"]);
}

#[test]
fn a_standby_ends_its_own_transaction_first() {
    let mut regions = multi_writer();
    regions.brokers.iter_mut().for_each(txn_fixture::enable);
    let txn = Txn::begin(&mut regions.brokers[WEST]);
    txn.publish(&mut regions.brokers[WEST], 1, 100, "t");
    convert(&mut regions, EAST);
    assert!(log(&regions, WEST).copy_role().is_none());

    txn.commit(&mut regions.brokers[WEST]);
    run(&mut regions, 20);
    assert_equal_logs(&regions);
    assert_eq!(read(&mut regions, EAST, 5), ["e1", "e2", "w1", "w2", "t"]);
}

#[test]
fn a_small_namespace_is_converted_once_its_regions_have_been_connected_for_a_while() {
    let mut regions = Regions::with_options(&BrokerOptions { convert_bytes_max: Some(1 << 20), ..options() });
    retain(&mut regions);
    regions.publish(EAST, &["a"]);
    rewrite(&mut regions, EAST, |record| record.with_protection(true).unwrap());
    let is_converted = |regions: &Regions| regions.brokers[EAST].broker.core().log_copies(&namespace()).is_some();
    run(&mut regions, 10);
    regions.cut();
    regions.drops = |_| true;
    run(&mut regions, 30);
    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 10);
    assert!(!is_converted(&regions), "conversions I1");
    run(&mut regions, 20);
    assert!(is_converted(&regions));
    assert_equal_logs(&regions);
}

#[test]
fn a_message_that_was_restricted_to_the_standby_is_held_there_until_that_is_the_primary() {
    let mut regions = multi_writer();
    let metadata = MessageMetadata { replicate_to: vec!["__local__".to_owned()], ..Default::default() };
    regions.brokers[WEST].send(1, 100, metadata, b"local");
    regions.publish(WEST, &["w3"]);
    convert(&mut regions, EAST);
    assert_eq!(read(&mut regions, EAST, 5), ["e1", "e2", "w1", "w2", "w3"]);

    regions.brokers[EAST].close(5);
    switch_over(&mut regions, EAST);
    regions.brokers[WEST].topic_op(TopicOp::Late(LateOp::Publish(None)));
    run(&mut regions, 2);
    assert_eq!(read(&mut regions, WEST, 5), ["e1", "e2", "w1", "w2", "w3", "local"]);
}
