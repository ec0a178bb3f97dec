//! Tests of a region that is started from an old copy of its disk.

use super::regions::{fixture, from_west, to_west};
use super::replicated::{EAST, Regions, WEST};
use crate::fixture::clients::named;
use api::admin_command::{AdminReply, Force, TopicOp};
use base::Position;
use std::time::Duration;
use tenancy::Retention;
use wire::pulsar::command_subscribe::SubType;
use wire::region::RegionFrame;

type Disk = (meta_api::MetaState, managed::testing::Storage);

/// The fixture's own clock is too early to raise ledger ids, so without `has_clock` a restored region reuses them.
fn regions(has_clock: bool, retains: bool) -> Regions {
    let mut regions = Regions::new();
    for broker in &mut regions.brokers {
        broker.now.wall_ms += if has_clock { 100_000_000_000 } else { 0 };
        broker.set_policies(|policies| {
            policies.replication_clusters = [EAST, WEST].map(super::replicated::region).into();
            policies.retention = retains.then_some(Retention::new(-1, -1));
        });
    }
    regions
}

fn copy_east(regions: &Regions) -> Disk {
    (regions.brokers[EAST].meta.clone(), regions.brokers[EAST].storage.clone())
}

/// Restarts east, on another disk if one is given. The regions are not connected afterwards.
fn restart_east(regions: &mut Regions, disk: Option<Disk>) {
    regions.cut();
    let east = &mut regions.brokers[EAST];
    if let Some(disk) = disk {
        (east.meta, east.storage) = disk;
    }
    east.restart();
    east.connect(1);
    east.produce(1, named(1, "p"));
}

fn heal(regions: &mut Regions) {
    regions.connect();
    regions.settle();
}

/// East runs on a copy that has `a`. West also has `lost0` and `lost1`, each from a ledger of its own.
fn restored(has_clock: bool) -> Regions {
    let mut regions = regions(has_clock, true);
    regions.publish(EAST, &["a"]);
    let copy = copy_east(&regions);
    for text in ["lost0", "lost1"] {
        restart_east(&mut regions, None);
        heal(&mut regions);
        regions.publish(EAST, &[text]);
    }
    restart_east(&mut regions, Some(copy));
    regions
}

/// The error message and the backlog of a region's link.
fn link_of(regions: &mut Regions, at: usize) -> (Option<String>, u64) {
    let replies = regions.brokers[at].topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    let link = stats.replication.values().next().unwrap();
    let health = link.watch.as_ref().and_then(|watch| watch.replicator_health.clone());
    (health.and_then(|health| health.message), link.replication_backlog)
}

#[test]
fn new_messages_reach_the_other_region_once_whatever_the_clock_says() {
    for (has_clock, connects_first) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut regions = restored(has_clock);
        if connects_first {
            heal(&mut regions);
        }
        regions.publish(EAST, &["new0", "new1"]);
        restart_east(&mut regions, None);
        heal(&mut regions);
        regions.publish(EAST, &["new2"]);
        let got = regions.consume(WEST, 2, SubType::Shared, false);
        assert_eq!(got, ["a", "lost0", "lost1", "new0", "new1", "new2"], "{has_clock} {connects_first}");
        assert_eq!(link_of(&mut regions, EAST), (None, 0));
        assert!(regions.brokers[EAST].alarms.iter().any(|alarm| alarm.contains("older copy of its disk")));
    }
}

#[test]
fn a_log_that_passes_the_remote_watermark_before_the_link_opens_loses_nothing() {
    let mut regions = regions(true, true);
    regions.publish(EAST, &["a"]);
    let copy = copy_east(&regions);
    restart_east(&mut regions, None);
    heal(&mut regions);
    regions.publish(EAST, &["lost"]);
    restart_east(&mut regions, Some(copy));
    regions.publish(EAST, &["new0", "new1"]);
    heal(&mut regions);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["a", "lost", "new0", "new1"]);
}

#[test]
fn unsent_messages_of_the_right_disk_arrive_when_it_is_put_back() {
    let mut regions = regions(true, true);
    regions.publish(EAST, &["a"]);
    let old = copy_east(&regions);
    regions.cut();
    regions.publish(EAST, &["stranded"]);
    let right = copy_east(&regions);
    restart_east(&mut regions, Some(old));
    heal(&mut regions);
    regions.publish(EAST, &["mistake"]);
    restart_east(&mut regions, Some(right));
    heal(&mut regions);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["a", "mistake", "stranded"]);
}

#[test]
fn old_acknowledgements_do_not_hide_new_messages_and_new_ones_are_replicated() {
    let mut regions = restored(true);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["a", "lost0", "lost1"]);
    regions.brokers[WEST].ack(2, &[0, 1, 2], None);
    regions.publish(EAST, &["new0", "new1"]);
    heal(&mut regions);
    assert_eq!(regions.texts(WEST, 2), ["new0", "new1"]);
    regions.brokers[WEST].ack(2, &[3], None);
    regions.settle();
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, true), ["new1"]);
}

#[test]
fn the_restored_region_receives_again_what_the_other_one_retains() {
    let mut regions = regions(true, true);
    regions.publish(WEST, &["b0"]);
    let copy = copy_east(&regions);
    regions.publish(WEST, &["b1"]);
    restart_east(&mut regions, Some(copy));
    heal(&mut regions);
    regions.publish(WEST, &["b2"]);
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, false), ["b0", "b1", "b2"]);
}

#[test]
fn a_gap_that_is_trimmed_halts_the_link_across_restarts_until_the_topic_is_created_again() {
    let mut regions = regions(true, false);
    regions.publish(WEST, &["b0"]);
    let copy = copy_east(&regions);
    regions.publish(WEST, &["b1"]);
    let restart_west = |regions: &mut Regions| {
        regions.cut();
        regions.brokers[WEST].advance(Duration::from_secs(60)); // For a checkpoint, which trimming waits for.
        regions.brokers[WEST].restart();
        regions.brokers[WEST].connect(1);
        regions.brokers[WEST].produce(1, named(1, "p"));
        regions.brokers[WEST].advance(Duration::from_secs(120));
    };
    restart_west(&mut regions);
    regions.publish(WEST, &["b2"]);
    regions.brokers[WEST].advance(Duration::from_secs(300));
    restart_east(&mut regions, Some(copy));
    for _ in 0..2 {
        heal(&mut regions);
        let (trouble, waiting) = link_of(&mut regions, WEST);
        assert!(trouble.as_ref().is_some_and(|text| text.contains("halted")) && waiting > 0, "{trouble:?}");
        restart_west(&mut regions);
    }
    regions.brokers[EAST].topic_op(TopicOp::Delete { force: Force::Yes });
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, false), [""; 0]);
    heal(&mut regions);
    assert_eq!(regions.texts(EAST, 2), ["b2"]);
}

#[test]
fn an_owner_that_was_replaced_does_not_take_its_successors_entries_for_a_restore() {
    let mut broker = fixture();
    let frames = to_west(&mut broker);
    let [RegionFrame::Open { link, .. }] = frames[..] else { panic!("{frames:?}") };
    broker.publish(1, 0, "a");
    broker.fence();
    let watermark = Some(Position::new(base::LedgerId(broker.id(0).ledger_id + 5), 0));
    from_west(&mut broker, RegionFrame::Opened { link, incarnation: 42, watermark, credit_bytes: 1 << 20 });
    broker.advance(Duration::from_secs(1));
    assert!(!to_west(&mut broker).iter().any(RegionFrame::is_entry));
}
