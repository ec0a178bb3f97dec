//! Tests of the transaction log: transactions are whole after a failover, and outlast a switchover.

use super::{allow_no_loss, connect_producer, fail_over, read, retaining, switch_over};
use crate::fixture::TOPIC;
use crate::topic_tests::mirror::run;
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use crate::topic_tests::txn_fixture::{self, CONTROL, Txn};
use link::copy::channel::Chunk;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandAddPartitionToTxn, CommandEndTxn, TxnAction};
use wire::region::RegionFrame;

/// East's consumer on connection 2 has received two inputs. The results go to the same topic.
pub(super) fn pipeline() -> Regions {
    let mut regions = retaining();
    regions.brokers.iter_mut().for_each(txn_fixture::enable);
    regions.publish(EAST, &["a", "b"]);
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, true), ["a", "b"]);
    Txn::begin(&mut regions.brokers[EAST]).abort(&mut regions.brokers[EAST]);
    run(&mut regions, 2);
    regions
}

/// A transaction that has acknowledged an input and published its result.
pub(super) fn process(regions: &mut Regions, input: u64, result: &str) -> Txn {
    let east = &mut regions.brokers[EAST];
    let txn = Txn::begin(east);
    let ids = east.ids.clone();
    txn.publish(east, 1, 100 + input, result);
    east.ids = ids;
    east.lines(2);
    assert_eq!(txn.ack(east, 2, input), "acked");
    txn
}

pub(in crate::topic_tests) fn is_progress(frame: &RegionFrame) -> bool {
    matches!(frame, RegionFrame::AckSync { payload, .. } if Chunk::decode(payload).is_some())
}

/// The error of a request that may need the other region.
fn end(regions: &mut Regions, at: usize, txn: Txn, action: TxnAction) -> Option<String> {
    let request = CommandEndTxn {
        txnid_most_bits: Some(0),
        txnid_least_bits: Some(txn.0),
        txn_action: Some(action.into()),
        ..Default::default()
    };
    regions.brokers[at].send_command(CONTROL, request);
    run(regions, 1);
    match regions.brokers[at].take_commands(CONTROL).pop() {
        Some(Command::EndTxnResponse(response)) => response.message,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_commit_whose_progress_is_lost_is_redone_and_an_open_transaction_is_aborted() {
    for restarts in [false, true] {
        let mut regions = pipeline();
        regions.drops = is_progress;
        let committed = process(&mut regions, 0, "A");
        process(&mut regions, 1, "B");
        committed.commit(&mut regions.brokers[EAST]);
        run(&mut regions, 2);
        assert_eq!(read(&mut regions, WEST, 5), ["a", "b"], "a standby decides nothing");

        if restarts {
            regions.brokers[WEST].restart();
        }
        fail_over(&mut regions);
        assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["b", "A"]);
        regions.brokers[WEST].restart();
        regions.brokers[WEST].connect(8);
        run(&mut regions, 6);
        assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["b", "A"]);
    }
}

#[test]
fn a_commit_whose_record_is_lost_leaves_nothing() {
    let mut regions = pipeline();
    let txn = process(&mut regions, 0, "A");
    run(&mut regions, 1);
    regions.drops = |_| true;
    txn.commit(&mut regions.brokers[EAST]);
    fail_over(&mut regions);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["a", "b"]);
}

#[test]
fn with_no_loss_a_restarted_primary_shows_no_commit_that_the_standby_lacks() {
    let mut regions = pipeline();
    let txn = process(&mut regions, 0, "A");
    run(&mut regions, 1);
    allow_no_loss(&mut regions);
    regions.hold_entries = true;
    assert!(!txn.try_end(&mut regions.brokers[EAST], TxnAction::Commit));
    run(&mut regions, 1);

    regions.cut();
    regions.held.clear();
    regions.brokers[EAST].restart();
    regions.connect();
    run(&mut regions, 6);
    assert_eq!(read(&mut regions, EAST, 5), ["a", "b"]);
    regions.release();
    run(&mut regions, 6);
    assert_eq!(regions.texts(EAST, 5), ["A"]);
}

#[test]
fn a_redo_repeats_no_acknowledgement_that_a_seek_has_undone() {
    let mut regions = pipeline();
    process(&mut regions, 0, "A").commit(&mut regions.brokers[EAST]);
    regions.brokers[EAST].close(2);
    let name = base::SubscriptionName::parse("s").unwrap();
    let to = api::admin_command::StartAt::Earliest;
    txn_fixture::admin(&mut regions.brokers[EAST], api::admin_command::TopicOp::Reset { name, to });
    regions.settle(); // The cursor of the transaction log takes longer.
    fail_over(&mut regions);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["a", "b", "A"], "preparation I1");
}

#[test]
fn an_open_transaction_outlasts_a_switchover_and_commits_through_either_region() {
    for through in [EAST, WEST] {
        let mut regions = pipeline();
        let txn = process(&mut regions, 0, "A");
        regions.brokers[EAST].close(2);
        switch_over(&mut regions, EAST);
        assert_eq!(read(&mut regions, WEST, 5), ["a", "b"]);

        assert_eq!(end(&mut regions, through, txn, TxnAction::Commit), None);
        assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["b", "A"]);
        let refusal = end(&mut regions, 1 - through, txn, TxnAction::Abort).unwrap();
        assert!(refusal.contains("is committed"), "delegation I2: {refusal}");
    }
}

#[test]
fn a_transaction_does_not_time_out_because_the_clock_of_its_log_is_ahead() {
    let mut regions = pipeline();
    regions.brokers[WEST].now.wall_ms -= 3_600_000;
    let txn = Txn::begin_empty(&mut regions.brokers[WEST]);
    let request = CommandAddPartitionToTxn {
        txnid_most_bits: Some(0),
        txnid_least_bits: Some(txn.0),
        partitions: vec![TOPIC.to_owned()],
        ..Default::default()
    };
    regions.brokers[WEST].send_command(CONTROL, request);
    run(&mut regions, 1);
    assert_eq!(end(&mut regions, WEST, txn, TxnAction::Commit), None);
}

#[test]
fn a_transaction_that_a_failover_may_have_shortened_cannot_commit() {
    for is_known in [false, true] {
        let mut regions = pipeline();
        regions.drops = if is_known { |_| false } else { |_| true };
        let txn = process(&mut regions, 0, "A");
        run(&mut regions, 1);
        fail_over(&mut regions);
        regions.drops = |_| false;
        regions.connect();
        run(&mut regions, 3);

        let refusal = end(&mut regions, EAST, txn, TxnAction::Commit).unwrap();
        assert!(refusal.contains("was aborted"), "own_log I2: {refusal}");
        connect_producer(&mut regions, WEST);
        assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["a", "b"]);
    }
}
