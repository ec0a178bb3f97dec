//! Disk sets on in-memory disks: single rules, and random histories of failures, losses and returns.

mod fixture;
mod histories;

use super::*;
use fixture::{Health, TestNode};

/// Three disks with entry 0 of ledgers 1 to 30, and the disk of ledger 1.
fn filled() -> (TestNode, usize) {
    let mut node = TestNode::new(3);
    (1..=30).for_each(|ledger| assert_eq!(node.add(ledger, 0, false), AddOutcome::Stored));
    let home = node.home(1);
    (node, home)
}

fn ledgers_on(node: &TestNode, disk: usize) -> Vec<u64> {
    (1..=30).filter(|ledger| node.home(*ledger) == disk).collect()
}

#[test]
fn new_ledgers_follow_free_space_and_avoid_busy_disks() {
    let mut node = TestNode::new(3);
    [0, 1 << 30, 3 << 30].into_iter().enumerate().for_each(|(disk, free)| node.set_free(disk, free));
    let share = |node: &TestNode, disk| (1..=1000).filter(|ledger| node.home(*ledger) == disk).count();
    assert_eq!(share(&node, 0), 0);
    assert!((700..800).contains(&share(&node, 2)));
    let heavy = ledgers_on(&node, 2)[0];
    (0..2500).for_each(|entry| node.send_add(heavy, entry, false));
    assert!(share(&node, 2) < 300);
}

#[test]
fn i1_only_the_ledgers_of_a_failed_disk_enter_limbo_until_they_are_refilled() {
    let (mut node, disk) = filled();
    let lost = ledgers_on(&node, disk);
    let other = ledgers_on(&node, (disk + 1) % 3)[0];
    node.send_add(1, 1, false);
    node.fail(disk);
    assert!(matches!(node.responses.pop(), Some(BookieResponse::Added { outcome: AddOutcome::Unknown, .. })));
    for _ in 0..2 {
        assert_eq!((node.read(1, 0), node.add(1, 1, false)), (ReadOutcome::Unknown, AddOutcome::Fenced));
        assert_eq!((node.limbo(), node.add(other, 1, false)), (lost.clone(), AddOutcome::Stored));
        node.restart();
    }
    assert_eq!(node.add(1, 0, true), AddOutcome::Stored);
    node.lift(1);
    assert_eq!((node.read(1, 1), node.add(1, 1, false)), (ReadOutcome::NoSuchEntry, AddOutcome::Fenced));
}

#[test]
fn a_disk_lost_at_startup_leaves_the_ledgers_of_the_others_writable() {
    let (mut node, disk) = filled();
    let lost = ledgers_on(&node, disk);
    node.replace(disk, Default::default());
    node.restart();
    assert_eq!(node.limbo(), lost);
    for ledger in 1..=31 {
        assert_eq!(node.add(ledger, 1, false) == AddOutcome::Fenced, lost.contains(&ledger));
    }
}

#[test]
fn i2_a_returning_disk_ends_limbo_and_its_ledgers_stay_fenced() {
    let (mut node, disk) = filled();
    node.fail(disk);
    node.settle();
    assert_eq!(node.add(1, 1, true), AddOutcome::Stored);
    node.disks[disk].health = Health::Online;
    node.restart();
    assert!(node.limbo().is_empty());
    assert!((0..2).all(|entry| matches!(node.read(1, entry), ReadOutcome::Entries(_))));
    assert_eq!((node.read(1, 2), node.add(1, 2, false)), (ReadOutcome::NoSuchEntry, AddOutcome::Fenced));
    assert_eq!(node.missing(1, 3), [2]);
}

#[test]
fn i3_a_deleted_ledger_stays_deleted_after_its_disk_fails() {
    let (mut node, disk) = filled();
    node.call(BookieRequest::Delete { id: fixture::ID, ledger: LedgerId(1) });
    node.fail(disk);
    assert_eq!(node.add(1, 1, false), AddOutcome::Fenced);
}

#[test]
fn a_full_disk_ends_its_ledgers_and_their_repair_continues_on_another() {
    let (mut node, disk) = filled();
    node.set_free(disk, 0);
    assert_eq!((node.add(1, 1, false), node.add(31, 0, false)), (AddOutcome::Fenced, AddOutcome::Stored));
    assert_eq!(
        [0, 1, 1].map(|at| node.add(1, at, true)),
        [AddOutcome::Stored, AddOutcome::Unknown, AddOutcome::Stored]
    );
    assert_eq!((node.missing(1, 3), node.read(1, 2)), (vec![2], ReadOutcome::NoSuchEntry));
    (0..3).for_each(|disk| node.set_free(disk, 0));
    assert_eq!((node.set.is_read_only(), node.add(31, 1, false)), (true, AddOutcome::ReadOnly));
}

#[test]
fn the_failure_of_the_last_disk_stops_the_node() {
    let (mut node, _) = filled();
    let stopped = [0, 0, 1, 2].map(|disk| {
        node.fail(disk);
        node.is_stopped
    });
    assert_eq!(stopped, [false, false, false, true]);
}

#[test]
fn a_power_loss_stays_recoverable_if_another_disk_is_lost_or_its_own_returns() {
    for has_returned in [false, true] {
        let (mut node, disk) = filled();
        let id = fixture::ID;
        let ledger = LedgerId(1);
        let data = base::EntryData::new("h".into(), "b".into());
        node.call(BookieRequest::Add {
            id,
            ledger,
            entry: EntryId(1),
            lac: EntryId(0),
            recovery: false,
            cached: true,
            data,
        });
        if has_returned {
            node.fail(disk);
            node.settle();
            node.disks[disk].health = Health::Online;
        } else {
            node.replace((disk + 1) % 3, Default::default());
        }
        node.restart();
        let read =
            node.call(BookieRequest::Read { id, ledger, from: EntryId(2), entries_max: 1, bytes_max: 1, fence: true });
        assert!(
            matches!(read, BookieResponse::Read { outcome: ReadOutcome::NotSynced, .. }),
            "{has_returned}: {read:?}"
        );
        node.lift(1);
        assert_eq!((node.read(1, 2), node.limbo().contains(&1)), (ReadOutcome::NoSuchEntry, false));
    }
}
