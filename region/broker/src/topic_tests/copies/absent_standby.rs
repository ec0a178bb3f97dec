//! Tests of what a primary keeps for a standby that is behind, and of when it gives that standby up.

use super::transactions::is_progress;
use super::{connect_producer, copied, first_offset_of_last_ledger, positions, read, retaining};
use crate::topic_tests::lost_data::{last_ledger, lose, salvage};
use crate::topic_tests::mirror::{drain, run};
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use api::admin_command::TopicOp;
use api::log_command::SalvageOp;
use std::time::Duration;
use wire::pulsar::command_subscribe::SubType;

fn wait_minutes(regions: &mut Regions, minutes: u32) {
    for _ in 0..minutes {
        regions.brokers.iter_mut().for_each(|broker| broker.advance(Duration::from_secs(60)));
        regions.settle();
    }
}

fn is_given_up(regions: &mut Regions) -> bool {
    drain(regions, EAST).missing_in.iter().any(|(_, obstacle)| obstacle.what.contains("given up"))
}

#[test]
fn the_primary_trims_only_what_the_standby_knows_to_be_acknowledged() {
    let mut regions = copied(|_| ());
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.publish(EAST, &["a", "b"]);
    run(&mut regions, 1);
    regions.drops = is_progress;
    regions.brokers[EAST].ack(2, &[0, 1], None);
    wait_minutes(&mut regions, 15);
    assert_eq!(positions(&regions, EAST).len(), 2, "retention I1");

    regions.drops = |_| false;
    wait_minutes(&mut regions, 3);
    assert_eq!([EAST, WEST].map(|at| positions(&regions, at)), [[], []]);
}

#[test]
fn a_primary_that_is_short_of_space_gives_an_absent_standby_up_and_that_catches_up_later() {
    let mut regions = copied(|_| ());
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.publish(EAST, &["a"]);
    regions.cut();
    regions.drops = |_| true;
    regions.publish(EAST, &["b"]);
    regions.brokers[EAST].ack(2, &[0, 1], None);
    wait_minutes(&mut regions, 15);
    assert_eq!((positions(&regions, EAST).len(), is_given_up(&mut regions)), (2, false));

    regions.brokers[EAST].set_disk_usage(95);
    wait_minutes(&mut regions, 2);
    assert_eq!(positions(&regions, EAST), [], "retention I2");
    assert!(regions.brokers[EAST].alarms.iter().any(|alarm| alarm.contains("gives up region west")));
    regions.publish(EAST, &["c"]);
    regions.brokers[EAST].topic_op(TopicOp::Unload);
    run(&mut regions, 3);
    assert!(is_given_up(&mut regions), "retention I3");

    regions.drops = |_| false;
    regions.connect();
    wait_minutes(&mut regions, 2);
    assert_eq!(positions(&regions, WEST), positions(&regions, EAST));
    assert_eq!((regions.backlog(WEST), is_given_up(&mut regions)), (1, false));
}

#[test]
fn a_standby_is_not_given_up_if_that_would_free_nothing() {
    let mut regions = retaining();
    regions.cut();
    regions.drops = |_| true;
    regions.publish(EAST, &["a"]);
    regions.brokers[EAST].set_disk_usage(95);
    wait_minutes(&mut regions, 15);
    assert!(!is_given_up(&mut regions));
}

/// East loses the last of its two entries, which West has. Its next offset is then 2^32.
fn lose_last_entry(regions: &mut Regions) {
    regions.publish(EAST, &["a", "b"]);
    run(regions, 1);
    regions.cut();
    regions.drops = |_| true;
    let east = &mut regions.brokers[EAST];
    east.replies();
    let ledger = last_ledger(east);
    east.restart();
    east.topic_op(TopicOp::Stats);
    lose(east, ledger, 1..2);
    east.restart();
    salvage(east, SalvageOp::Accept);
    run(regions, 6);
    connect_producer(regions, EAST);
}

#[test]
fn a_standby_keeps_the_entries_that_the_primary_has_lost() {
    let mut regions = retaining();
    lose_last_entry(&mut regions);
    regions.drops = |_| false;
    regions.connect();
    regions.publish(EAST, &["c"]);
    run(&mut regions, 3);
    assert_eq!(read(&mut regions, EAST, 5), ["a", "c"]);
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "c"]);
    assert_eq!(first_offset_of_last_ledger(&regions, WEST), 1 << 32);
}

#[test]
fn a_standby_that_lacks_more_offsets_than_a_failover_skips_is_given_up() {
    let mut regions = retaining();
    lose_last_entry(&mut regions);
    wait_minutes(&mut regions, 1);
    assert!(is_given_up(&mut regions));
}
