//! Tests of write caching. Each crash of the in-memory disk is a reboot.

use super::*;
use crate::layout::{SyncRule, WritePlan};

/// Adds a cached entry to ledger 1, and reports it as written without storing it. Returns the response so far.
fn write_cached(world: &mut TestBookie, entry: i64) -> (WritePlan, Option<AddOutcome>) {
    let id = world.id();
    let data = data(1, entry, 100);
    let ledger = LedgerId(1);
    let entry = EntryId(entry);
    world.send(BookieRequest::Add { id, ledger, entry, lac: EntryId::NONE, recovery: false, cached: true, data });
    let plan = world.disk.next_plan().unwrap();
    world.event(Some(DiskEvent::Written { ids: plan.cached.clone() }));
    (plan, world.added(id))
}

/// Ledger 1 has a durable cached entry, and ledger 2 an uncached one.
fn caching() -> TestBookie {
    let mut world = TestBookie::new();
    world.add(2, 0, 100);
    let (plan, response) = write_cached(&mut world, 0);
    assert_eq!((plan.sync, response), (SyncRule::Barrier, None), "I1");
    world.disk.write_part(&plan, usize::MAX);
    world.disk.writer.set_unsynced_from(Some(plan.end));
    world.event(Some(DiskEvent::Appended { done: plan.placements }));
    world
}

fn recovery_read(world: &mut TestBookie, ledger: u64, entry: i64) -> ReadOutcome {
    let id = world.send_read(ledger, entry, 1, true);
    world.settle();
    world.read_outcome(id).unwrap()
}

#[test]
fn i2_any_subset_of_unsynced_groups_leaves_a_prefix_whose_end_is_not_denied() {
    for kept in 0..32_u32 {
        let mut world = caching();
        for entry in 1..=5 {
            let (plan, response) = write_cached(&mut world, entry);
            assert_eq!((plan.sync, response), (SyncRule::Deferred, Some(AddOutcome::Written)));
            world.disk.write_part(&plan, if kept & (1 << (entry - 1)) == 0 { 0 } else { usize::MAX });
        }
        let end = i64::from(kept.trailing_ones()) + 1;
        // Later starts find new groups beside the stale ones, and then the mark in a footer.
        for round in 0..5 {
            world = world.crash();
            assert_eq!(world.bookie.stats().damaged_at_open, 0, "{kept:b}");
            assert_eq!(recovery_read(&mut world, 1, end), ReadOutcome::NotSynced, "{kept:b}");
            assert_eq!(world.missing(1, 9), (vec![(end, 9)], 9));
            if round > 0 {
                world.add(3, round, 50_000);
            }
        }
        assert_eq!((world.read(1, end, 1), world.add(1, end, 1)), (ReadOutcome::Unknown, AddOutcome::Fenced));
        assert_eq!(recovery_read(&mut world, 2, 1), ReadOutcome::NoSuchEntry, "a ledger with fsync");
        assert!(world.repaired(1));
        assert_eq!(recovery_read(&mut world.crash(), 1, end), ReadOutcome::NoSuchEntry);
    }
}

#[test]
fn a_reboot_after_a_shutdown_is_no_power_loss() {
    let mut world = caching();
    world.disk.writer.close();
    world.settle();
    assert_eq!(world.crash().limbo(), []);
}

#[test]
fn another_loss_replaces_a_power_loss() {
    let mut world = caching().crash_into(BookieStart::MayHaveLost);
    world.retain(&[1, 2]);
    assert_eq!(recovery_read(&mut world, 1, 1), ReadOutcome::Unknown);
}

#[test]
fn an_unclean_recovery_learns_that_cached_entries_may_be_lost() {
    let mut world = caching().crash();
    world.bookie.options.unclean_recovery = true;
    assert_eq!(
        [1, 2].map(|ledger| recovery_read(&mut world, ledger, 1)),
        [ReadOutcome::GivenUp, ReadOutcome::NoSuchEntry]
    );
}
