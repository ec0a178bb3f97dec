//! Crash tests at every step of building, receiving, installing and purging a snapshot.

use super::*;
use openraft::storage::Snapshot;
use openraft::{RaftSnapshotBuilder as _, StorageHelper};
use std::collections::BTreeSet;

/// A directory as a crashed process left it.
struct CrashImage {
    step: String,
    dir: TempDir,
}

/// Copies the directory as it is, and again with each kind of partly written draft.
fn crash(step: &str, dir: &Path, images: &mut Vec<CrashImage>) {
    let drafts = ["", "snapshot.new", "snapshot.received"];
    for draft in drafts {
        let copy = tempfile::tempdir().unwrap();
        for file in std::fs::read_dir(dir).unwrap().map(Result::unwrap) {
            std::fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
        }
        if !draft.is_empty() {
            std::fs::write(copy.path().join(draft), b"MDNSNAP\x01half").unwrap();
        }
        images.push(CrashImage { step: format!("{step} {draft}"), dir: copy });
    }
}

fn open_covered(dir: &Path) -> (LogStore, StateMachine) {
    open_directory(dir, 1, SMALL, Peers::Reachable, &no_fatal()).unwrap()
}

/// What the leader holds when it has applied its entries up to `last`.
async fn leaders_snapshot(last: LogId) -> Snapshot<RaftTypes> {
    let dir = tempfile::tempdir().unwrap();
    let (_log, mut machine) = open_covered(dir.path());
    let before = (0..last.index).map(|index| entry(1, index, 20));
    machine.apply(before.chain([Entry { log_id: last, ..entry(1, last.index, 20) }])).await.unwrap();
    machine.get_snapshot_builder().await.build_snapshot().await.unwrap();
    machine.get_current_snapshot().await.unwrap().unwrap()
}

/// A follower with a partly applied log; with `purged`, the applied part is snapshotted and purged.
async fn follower(dir: &Path, entries: u64, applied: u64, purged: bool) -> (LogStore, StateMachine) {
    let (mut log, mut machine) = open_covered(dir);
    log.save_vote(&Vote::new_committed(1, 2)).await.unwrap();
    log.blocking_append((0..entries).map(|index| entry(1, index, 20))).await.unwrap();
    if applied > 0 {
        log.save_committed(Some(log_id(1, applied - 1))).await.unwrap();
        machine.apply((0..applied).map(|index| entry(1, index, 20))).await.unwrap();
    }
    if purged {
        machine.get_snapshot_builder().await.build_snapshot().await.unwrap();
        log.purge(log_id(1, applied - 1)).await.unwrap();
    }
    (log, machine)
}

/// Restarts from a crash image as openraft does. It must find either the old state with its whole log or the snapshot, and
/// continue from there.
async fn restart_from(images: CrashImage, old_last: Option<LogId>, snapshot: &Snapshot<RaftTypes>) -> Option<LogId> {
    let CrashImage { step, dir } = images;
    let (mut log, mut machine) = open_covered(dir.path());
    let state = StorageHelper::new(&mut log, &mut machine).get_initial_state().await;
    state.unwrap_or_else(|error| panic!("{step}: {error}"));
    let applied = machine.applied_state().await.unwrap().0;
    let found = log.get_log_state().await.unwrap();
    let last = found.last_log_id;
    if applied == snapshot.meta.last_log_id {
        assert!(last >= applied, "{step}: the log goes on behind the snapshot");
    } else {
        assert_eq!(last, old_last, "{step}: nothing that was confirmed is gone");
    }
    // The leader sends the snapshot again, and then what follows.
    let covered = snapshot.meta.last_log_id.unwrap();
    if applied < Some(covered) {
        if last.is_some_and(|last| last.index >= covered.index) {
            log.truncate(log_id(1, applied.map_or(0, |applied| applied.index + 1))).await.unwrap();
        }
        log.purge(covered).await.unwrap();
        let bytes = transfer(&machine.snapshots(), &snapshot.meta, &snapshot.snapshot);
        machine.install_snapshot(&snapshot.meta, bytes).await.unwrap();
    }
    let next = log.get_log_state().await.unwrap().last_log_id.unwrap().index + 1;
    log.blocking_append([entry(9, next, 5)]).await.unwrap();
    drop((log, machine));
    let (mut log, mut machine) = open_covered(dir.path());
    assert_eq!(log.get_log_state().await.unwrap().last_log_id, Some(log_id(9, next)), "{step}");
    assert!(machine.applied_state().await.unwrap().0 >= Some(covered), "{step}");
    applied
}

#[tokio::test]
async fn a_follower_that_dies_while_it_installs_a_snapshot_starts_again() {
    // The log ends before the snapshot, extends past it, or conflicts with it; with and without a local snapshot.
    for (entries, applied, purged, last) in [
        (0, 0, false, log_id(1, 40)),
        (20, 10, false, log_id(1, 40)),
        (20, 10, true, log_id(1, 40)),
        (20, 10, true, log_id(1, 15)),
        (20, 10, true, log_id(2, 15)),
        (20, 10, true, log_id(2, 40)),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let mut images = Vec::new();
        let (mut log, mut machine) = follower(dir.path(), entries, applied, purged).await;
        let snapshot = leaders_snapshot(last).await;
        let mut lasts = BTreeSet::from([log.get_log_state().await.unwrap().last_log_id]);
        crash("received", dir.path(), &mut images);
        if last.leader_id.term == 2 && entries > last.index {
            log.truncate(log_id(1, applied)).await.unwrap();
            lasts.insert(log.get_log_state().await.unwrap().last_log_id);
            crash("truncated", dir.path(), &mut images);
        }
        // Openraft asks for the purge as soon as the installation has begun.
        log.purge(last).await.unwrap();
        log.save_vote(&Vote::new_committed(2, 3)).await.unwrap();
        crash("purging", dir.path(), &mut images);
        let bytes = transfer(&machine.snapshots(), &snapshot.meta, &snapshot.snapshot);
        machine.install_snapshot(&snapshot.meta, bytes).await.unwrap();
        crash("installed", dir.path(), &mut images);
        log.save_vote(&Vote::new_committed(3, 3)).await.unwrap();
        crash("purged", dir.path(), &mut images);
        drop((log, machine));
        crash("closed", dir.path(), &mut images);
        let mut found = BTreeSet::new();
        for images in images {
            let old_last = if images.step.starts_with("received") { lasts.last() } else { lasts.first() };
            found.insert(restart_from(images, *old_last.unwrap(), &snapshot).await);
        }
        assert!(found.contains(&Some(last)), "some died behind the installation");
    }
}

#[tokio::test]
async fn a_node_that_dies_while_it_builds_a_snapshot_or_purges_behind_it_starts_again() {
    let dir = tempfile::tempdir().unwrap();
    let mut images = Vec::new();
    let (mut log, mut machine) = follower(dir.path(), 20, 10, true).await;
    log.save_committed(Some(log_id(1, 15))).await.unwrap();
    machine.apply((10..16).map(|index| entry(1, index, 20))).await.unwrap();
    crash("before", dir.path(), &mut images);
    machine.get_snapshot_builder().await.build_snapshot().await.unwrap();
    crash("built", dir.path(), &mut images);
    log.purge(log_id(1, 12)).await.unwrap();
    log.save_vote(&Vote::new_committed(2, 3)).await.unwrap();
    crash("purged", dir.path(), &mut images);
    for CrashImage { step, dir } in images {
        let (mut log, mut machine) = open_covered(dir.path());
        StorageHelper::new(&mut log, &mut machine).get_initial_state().await.unwrap();
        assert_eq!(log.get_log_state().await.unwrap().last_log_id, Some(log_id(1, 19)), "{step}");
        assert!(machine.applied_state().await.unwrap().0 >= Some(log_id(1, 9)), "{step}");
    }
}
