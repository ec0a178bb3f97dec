//! Tests of a former primary that returns with entries that the new one lacks.

use super::transactions::{pipeline, process};
use super::{connect_producer, copied, fail_over, log, positions, read, retaining, subscriptions, switch_over};
use crate::fixture::clients::named;
use crate::topic_tests::mirror::run;
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use crate::topic_tests::txn_fixture::{self, Txn};
use api::admin_command::{AdminReply, Force, StartAt, TopicOp};
use api::late::{HoldReason, LateOp};
use base::SubscriptionName;
use managed::SetName;
use std::time::Duration;
use tenancy::Retention;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSubscribe, MessageMetadata, ProducerAccessMode};
use wire::region::RegionFrame;

fn lose(regions: &mut Regions, texts: &[&str]) {
    regions.drops = |_| true;
    regions.publish(EAST, texts);
    fail_over(regions);
}

pub(super) fn reconnect(regions: &mut Regions) {
    regions.drops = |_| false;
    regions.connect();
    run(regions, 8);
    assert_eq!(positions(regions, EAST), positions(regions, WEST));
}

/// The messages that East holds afterwards.
pub(super) fn late(regions: &mut Regions, op: LateOp) -> Vec<(HoldReason, u64)> {
    regions.brokers[EAST].replies();
    let mut replies = regions.brokers[EAST].topic_op(TopicOp::Late(op));
    run(regions, 2);
    replies.extend(regions.brokers[EAST].replies());
    let [AdminReply::Late(status)] = &replies[..] else { panic!("{replies:?}") };
    assert!(!status.is_publishing);
    status.held.iter().map(|(reason, held)| (*reason, held.messages)).collect()
}

fn has_set(regions: &Regions) -> bool {
    log(regions, EAST).ledger().store().attached(SetName::Tail).is_some()
}

#[test]
fn the_tail_is_published_after_the_new_entries_and_the_region_can_take_over_again() {
    let mut regions = retaining();
    regions.publish(EAST, &["a"]);
    lose(&mut regions, &["x", "y"]);
    regions.publish(WEST, &["b"]);
    reconnect(&mut regions);
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "x", "y"]);
    assert!(!has_set(&regions), "rejoin I3");

    regions.brokers[WEST].close(5);
    switch_over(&mut regions, WEST);
    regions.publish(EAST, &["c"]);
    assert_eq!(read(&mut regions, EAST, 6), ["a", "b", "x", "y", "c"]);
    assert!(regions.brokers.iter().all(|broker| broker.alarms.is_empty()), "{:?}", regions.brokers[EAST].alarms);
}

#[test]
fn a_tail_is_held_while_a_producer_has_exclusive_access_and_keeps_its_topic_from_being_rebuilt() {
    let mut regions = retaining();
    lose(&mut regions, &["tail"]);
    regions.brokers[WEST].close(1);
    regions.brokers[WEST].connect(1);
    let producer_access_mode = Some(ProducerAccessMode::Exclusive as i32);
    regions.brokers[WEST].produce(1, CommandProducer { producer_access_mode, ..named(1, "only") });
    reconnect(&mut regions);
    assert_eq!(late(&mut regions, LateOp::List), [(HoldReason::Exclusive, 1)]);

    regions.brokers[EAST].failure(TopicOp::Delete { force: Force::Yes }, &["1 late message", "geo late"]);
}

#[test]
fn a_tail_that_is_sent_again_after_restarts_is_published_once() {
    let mut regions = retaining();
    lose(&mut regions, &["x"]);
    regions.drops = |frame| matches!(frame, RegionFrame::AckSyncReply { payload, .. } if payload[0] == 0x61);
    regions.connect();
    run(&mut regions, 8);
    assert_eq!(read(&mut regions, WEST, 5), ["x"]);
    assert_eq!(positions(&regions, EAST), [], "rejoin I2");

    regions.cut();
    for broker in &mut regions.brokers {
        broker.restart();
        broker.connect(8);
    }
    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 6);
    connect_producer(&mut regions, WEST);
    run(&mut regions, 6);
    assert_eq!(read(&mut regions, EAST, 6), ["x"], "publishing I1");
    assert!(!has_set(&regions));
}

#[test]
fn a_value_with_a_newer_one_is_held_until_it_is_dropped() {
    let mut regions = copied(|policies| {
        policies.retention = Some(Retention::new(-1, -1));
        policies.compaction_threshold_bytes = Some(1 << 30);
    });
    let put = |regions: &mut Regions, at: usize, sequence, key: &str, value: &str| {
        let metadata = MessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() };
        regions.brokers[at].send(1, sequence, metadata, value.as_bytes());
        regions.settle();
    };
    regions.drops = |_| true;
    put(&mut regions, EAST, 0, "k", "old");
    put(&mut regions, EAST, 1, "other", "kept");
    fail_over(&mut regions);
    put(&mut regions, WEST, 2, "k", "new");
    reconnect(&mut regions);

    assert_eq!(late(&mut regions, LateOp::List), [(HoldReason::Superseded, 1)]);
    assert_eq!(late(&mut regions, LateOp::Publish(None)), [(HoldReason::Superseded, 1)], "publishing I2");
    assert_eq!(read(&mut regions, WEST, 5), ["new", "kept"]);
    assert_eq!(late(&mut regions, LateOp::Drop(Some(HoldReason::Superseded))), []);
    assert!(!has_set(&regions));
}

#[test]
fn a_log_that_is_compacted_beyond_its_cut_gets_the_values_that_only_the_primarys_compacted_log_has() {
    let mut regions = copied(|_| ());
    let mut sequence = 0..;
    let mut put = |regions: &mut Regions, at: usize, key: &str, value: &str| {
        let metadata = MessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() };
        regions.brokers[at].send(1, sequence.next().unwrap(), metadata, value.as_bytes());
        regions.brokers[at].topic_op(TopicOp::Compact);
        run(regions, 3);
    };
    put(&mut regions, EAST, "first", "only compacted");
    regions.brokers.iter_mut().for_each(|broker| broker.advance(Duration::from_secs(3_600)));
    run(&mut regions, 3);
    regions.brokers[WEST].advance(Duration::from_secs(3_600));
    assert_eq!(positions(&regions, WEST), []);

    connect_producer(&mut regions, EAST);
    regions.drops = |_| true;
    put(&mut regions, EAST, "second", "late");
    fail_over(&mut regions);
    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 20);
    regions.brokers[WEST].topic_op(TopicOp::Compact);
    run(&mut regions, 25);
    let summaries =
        [EAST, WEST].map(|at| log(&regions, at).compacted().summary().map(|all| (all.entries, all.horizon)));
    assert_eq!((summaries[EAST], summaries[EAST].unwrap().0), (summaries[WEST], 2), "values I1");
    assert!(!has_set(&regions));
}

#[test]
fn a_former_primary_whose_whole_log_is_cut_rejoins_although_a_transaction_is_open() {
    let mut regions = retaining();
    regions.brokers.iter_mut().for_each(txn_fixture::enable);
    Txn::begin(&mut regions.brokers[EAST]);
    run(&mut regions, 2);
    lose(&mut regions, &["x"]);
    reconnect(&mut regions);
    assert!(log(&regions, EAST).copy_role().is_some());
    assert_eq!(read(&mut regions, EAST, 5), ["x"]);
}

#[test]
fn a_rebuilt_replica_serves_the_values_that_only_the_compacted_log_has() {
    let mut regions = copied(|_| ());
    for (sequence, key) in (0..).zip(["first", "second"]) {
        let metadata = MessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() };
        regions.brokers[EAST].send(1, sequence, metadata, key.as_bytes());
        regions.brokers[EAST].topic_op(TopicOp::Compact);
        run(&mut regions, 3);
        if key == "first" {
            for _ in 0..2 {
                regions.brokers.iter_mut().for_each(|broker| broker.advance(Duration::from_secs(3_600)));
                run(&mut regions, 3);
            }
            connect_producer(&mut regions, EAST);
        }
    }
    assert_eq!(positions(&regions, EAST).len(), 1);
    regions.brokers[WEST].topic_op(TopicOp::Delete { force: Force::Yes });
    run(&mut regions, 25);
    assert_eq!(log(&regions, WEST).ledger().store().trimmed_up_to(), base::Position::EARLIEST, "the replica is new");
    switch_over(&mut regions, EAST);

    let start = wire::pulsar::MessageIdData { ledger_id: u64::MAX, entry_id: u64::MAX, ..Default::default() };
    let reader = CommandSubscribe {
        durable: Some(false),
        start_message_id: Some(start),
        read_compacted: Some(true),
        ..Default::default()
    };
    regions.brokers[WEST].connect(5);
    regions.brokers[WEST].subscribe(5, reader);
    regions.brokers[WEST].flow(5, 10);
    regions.settle();
    assert_eq!(regions.texts(WEST, 5), ["first", "second"]);
}

#[test]
fn a_chunked_message_is_published_with_its_chunks_from_before_the_cut_and_held_without_its_last_one() {
    let mut regions = retaining();
    let send_chunk = |regions: &mut Regions, message: u64, id: i32| {
        let metadata = MessageMetadata {
            uuid: Some(message.to_string()),
            chunk_id: Some(id),
            num_chunks_from_msg: Some(2),
            total_chunk_msg_size: Some(6),
            ..Default::default()
        };
        regions.brokers[EAST].send(1, message, metadata, format!("{message}-{id}").as_bytes());
        regions.settle();
    };
    send_chunk(&mut regions, 0, 0);
    regions.drops = |_| true;
    for (message, id) in [(0, 1), (1, 0), (1, 1), (2, 0)] {
        send_chunk(&mut regions, message, id);
    }
    fail_over(&mut regions);
    reconnect(&mut regions);
    assert_eq!(read(&mut regions, WEST, 5), ["0-0", "0-0", "0-1", "1-0", "1-1"]);
    assert_eq!(late(&mut regions, LateOp::List), [(HoldReason::Incomplete, 1)]);
}

#[test]
fn a_message_that_its_producer_has_sent_again_is_held() {
    let mut regions = copied(|policies| {
        policies.retention = Some(Retention::new(-1, -1));
        policies.deduplication_enabled = Some(true);
    });
    lose(&mut regions, &["confirmed", "retried"]);
    regions.brokers[WEST].publish(1, 1, "retried");
    reconnect(&mut regions);
    regions.brokers[WEST].publish(1, 1, "retried");
    assert_eq!(read(&mut regions, WEST, 5), ["retried", "confirmed"]);
    assert_eq!(late(&mut regions, LateOp::List), [(HoldReason::Repeated, 1)]);
}

#[test]
fn a_connected_producer_that_resends_a_published_late_message_does_not_store_it_again() {
    let mut regions = copied(|policies| {
        policies.retention = Some(Retention::new(-1, -1));
        policies.deduplication_enabled = Some(true);
    });
    lose(&mut regions, &["retried"]);
    regions.brokers[WEST].close(1);
    regions.brokers[WEST].connect(1);
    regions.brokers[WEST].produce(1, CommandProducer { epoch: Some(1), ..named(1, "p") });
    reconnect(&mut regions);

    regions.brokers[WEST].publish(1, 0, "retried");
    regions.brokers[WEST].publish(1, 1, "new");
    assert_eq!(read(&mut regions, WEST, 5), ["retried", "new"]);
    assert_eq!(regions.brokers[WEST].alarms, [""; 0]);
}

#[test]
fn a_late_transaction_is_published_whole_unless_it_has_acknowledged_input() {
    let mut regions = pipeline();
    let with_input = process(&mut regions, 0, "A");
    let east = &mut regions.brokers[EAST];
    let [plain, open] = [Txn::begin(east), Txn::begin(east)];
    plain.publish(east, 1, 200, "first");
    run(&mut regions, 1);

    regions.drops = |_| true;
    let east = &mut regions.brokers[EAST];
    plain.publish(east, 1, 201, "second");
    plain.commit(east);
    with_input.commit(east);
    open.publish(east, 1, 202, "open");
    fail_over(&mut regions);
    reconnect(&mut regions);

    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["a", "b", "first", "second"]);
    assert_eq!(read(&mut regions, EAST, 5), ["a", "b", "first", "second"]);
    assert_eq!(late(&mut regions, LateOp::List), [(HoldReason::Input, 1)]);
    assert_eq!(late(&mut regions, LateOp::Publish(Some(HoldReason::Input))), []);
    assert_eq!(regions.texts(WEST, 2), ["A"]);
}

#[test]
fn a_subscription_that_the_failover_has_lost_returns_with_its_messages_and_a_deleted_one_does_not() {
    let mut regions = copied(|_| ());
    let name = SubscriptionName::parse("deleted").unwrap();
    let create = TopicOp::CreateSubscription { name: name.clone(), start: StartAt::Latest, properties: [].into() };
    regions.brokers[EAST].topic_op(create);
    regions.settle();
    regions.drops = |_| true;
    regions.consume(EAST, 2, SubType::Shared, false);
    lose(&mut regions, &["x"]);
    regions.brokers[WEST].topic_op(TopicOp::DeleteSubscription { name, force: Force::No });
    reconnect(&mut regions);
    assert_eq!(subscriptions(&mut regions, WEST), ["s"], "publishing I3");
    assert_eq!(regions.backlog(WEST), 1);
}

#[test]
fn a_termination_that_the_failover_has_lost_is_undone() {
    let mut regions = retaining();
    regions.drops = |_| true;
    regions.brokers[EAST].topic_op(TopicOp::Terminate);
    fail_over(&mut regions);
    reconnect(&mut regions);
    assert!(!log(&regions, EAST).is_terminated_durably());
}

#[test]
fn the_target_of_a_switchover_stops_if_it_returns_on_disks_from_before_it() {
    let mut regions = retaining();
    regions.publish(EAST, &["a"]);
    let old = (regions.brokers[WEST].meta.clone(), regions.brokers[WEST].storage.clone());
    regions.publish(EAST, &["b"]);
    switch_over(&mut regions, EAST);
    let kept = positions(&regions, EAST);

    regions.cut();
    (regions.brokers[WEST].meta, regions.brokers[WEST].storage) = old;
    regions.brokers[WEST].restart();
    regions.brokers[EAST].restart();
    regions.connect();
    run(&mut regions, 8);
    assert!(regions.brokers[WEST].broker.core().emptied.contains(&super::namespace()));
    assert_eq!(positions(&regions, EAST), kept);
    assert!(!has_set(&regions));
}

#[test]
fn a_cut_leaves_the_exact_size_of_its_ledger() {
    let mut regions = retaining();
    regions.publish(EAST, &[&"a".repeat(5_000)]);
    lose(&mut regions, &["x", "y"]);
    reconnect(&mut regions);
    assert_eq!(log(&regions, EAST).chain().bytes(), log(&regions, WEST).chain().bytes());
}
