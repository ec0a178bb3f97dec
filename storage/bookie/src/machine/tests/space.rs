//! Space reclamation and behaviour on a full disk.

use super::*;

#[test]
fn files_without_live_records_are_freed_and_recycled() {
    let mut world = TestBookie::new();
    for round in 0..10 {
        for entry in 0..20 {
            world.add(round, entry, 10_000);
        }
        world.delete(round);
        world.clean(10);
    }
    let stats = world.bookie.stats();
    assert!(stats.files <= 3 && stats.files_freed_total >= 10, "{stats:?}");
    assert!(world.disk.files.len() <= 4 && world.disk.pool.len() <= 4);
    let world = world.crash();
    assert!(world.bookie.stats().ledgers <= 1, "nothing was resurrected: {:?}", world.bookie.stats());
}

#[test]
fn one_slow_ledger_does_not_pin_the_space_of_others() {
    let mut world = TestBookie::new();
    for round in 0..12 {
        world.add(1000, round, 300);
        world.lac(2000 + u64::try_from(round).unwrap(), true);
        for entry in 0..12 {
            world.add(u64::try_from(round).unwrap(), entry, 10_000);
        }
    }
    assert!(world.bookie.stats().files >= 12);
    for round in 0..12 {
        world.delete(round);
    }
    world.clean(200);
    let stats = world.bookie.stats();
    assert!(stats.files <= 2, "{stats:?}");
    let mut world = world.crash();
    for entry in 0..12 {
        assert_eq!(world.read(1000, entry, 1), ReadOutcome::Entries(vec![stored(1000, entry, 300)]));
        let fenced = 2000 + u64::try_from(entry).unwrap();
        assert_eq!(world.add(fenced, 0, 10), AddOutcome::Fenced, "fences move along");
    }
}

#[test]
fn the_cleaner_keeps_to_its_rate() {
    let mut world = TestBookie::new();
    for entry in 0..60 {
        world.add(1, entry, 4000);
        world.add(2, entry, 8000);
    }
    world.delete(2);
    let start = world.now.mono;
    world.clean(300);
    let copied = world.bookie.stats().relocated_bytes_total;
    let allowed = world.now.mono.since(start).as_secs_f64() * (1 << 20) as f64;
    assert!(copied > 100_000, "{copied}");
    assert!((copied as f64) < allowed + 300_000.0, "copied {copied} of {allowed} allowed");
}

#[test]
fn a_read_follows_an_entry_that_the_cleaner_moves() {
    let mut world = TestBookie::new();
    for entry in 0..30 {
        world.add(1, entry, 1000);
        world.add(2, entry, 8000);
    }
    world.delete(2);
    let id = world.send_read(1, 0, 1, false);
    // The read stays in flight while the file is compacted and freed.
    let waiting = std::mem::take(&mut world.disk.reads);
    world.clean(100);
    world.disk.reads = waiting;
    world.settle();
    assert_eq!(world.read_outcome(id), Some(ReadOutcome::Entries(vec![stored(1, 0, 1000)])));
}

#[test]
fn low_space_rejects_only_adds() {
    let mut world = TestBookie::with(BookieOptions { reserve_bytes: 1000, ..options() }, LAYOUT, Files::new());
    world.add(1, 0, 100);
    world.event(Some(DiskEvent::Space { free_bytes: 999, total_bytes: 5000 }));
    assert!(world.bookie.stats().read_only);
    assert_eq!(world.add(1, 1, 100), AddOutcome::ReadOnly);
    assert_eq!(world.add(1, 0, 100), AddOutcome::Stored, "what is stored is stored");
    assert_eq!(world.read(1, 0, 1), ReadOutcome::Entries(vec![stored(1, 0, 100)]));
    assert!(matches!(world.lac(1, true), LacOutcome::Lac { .. }), "fences use the reserve");
    world.delete(1);
    world.event(Some(DiskEvent::Space { free_bytes: 1200, total_bytes: 5000 }));
    assert_eq!(world.add(2, 0, 100), AddOutcome::ReadOnly, "not yet: it would flip back at once");
    world.event(Some(DiskEvent::Space { free_bytes: 1500, total_bytes: 5000 }));
    assert_eq!(world.add(2, 0, 100), AddOutcome::Stored);
}

#[test]
fn a_full_disk_blocks_appends_until_a_file_is_available() {
    let mut world = TestBookie::new();
    world.disk.files_max = 3;
    for entry in 0..80 {
        world.send_add(1, entry, 2000);
    }
    world.settle();
    world.add(2, 0, 10);
    world.disk.files_max = world.disk.files.len();
    let stuck: Vec<RequestId> = (0..100).map(|entry| world.send_add(3, entry, 2000)).collect();
    world.settle();
    assert!(stuck.iter().any(|id| world.added(*id).is_none()), "no space, so no response");
    world.disk.files_max += 1;
    world.settle();
    assert!(stuck.iter().all(|id| world.added(*id) == Some(AddOutcome::Stored)));
}

#[test]
fn tombstones_do_not_pile_up() {
    let mut world = TestBookie::new();
    world.add(1_000_000, 0, 100);
    for ledger in 0..600 {
        world.add(ledger, 0, 3000);
        world.delete(ledger);
        if ledger % 20 == 0 {
            world.clean(20);
        }
    }
    world.clean(100);
    let stats = world.bookie.stats();
    assert!(stats.files <= 3 && stats.live_bytes < 20_000, "{stats:?}");
    let mut world = world.crash();
    assert_eq!(world.bookie.stats().ledgers, 1);
    assert_eq!(world.read(1_000_000, 0, 1), ReadOutcome::Entries(vec![stored(1_000_000, 0, 100)]));
}

#[test]
fn the_index_is_sparse() {
    let mut world = TestBookie::new();
    for entry in 0..2000 {
        world.send_add(1, entry, 100);
    }
    world.settle();
    let stats = world.bookie.stats();
    let chunks = stats.log_bytes / crate::layout::CHUNK_BYTES + stats.files;
    assert!(stats.index_points <= chunks, "{stats:?}");
    for entry in [0, 999, 1999] {
        assert!(matches!(world.read(1, entry, 1), ReadOutcome::Entries(_)));
    }
}

/// Large files, so that padding is as small a part of them as on a real disk.
const LARGE: LayoutOptions = LayoutOptions { file_bytes: 1 << 20, group_bytes_max: 1 << 20 };
const ENTRY_BYTES: usize = 8000;

impl TestBookie {
    /// A bookie on a disk of `files` files, two of which are its reserve.
    fn on_small_disk(files: usize) -> Self {
        let options =
            BookieOptions { reserve_bytes: 2 * LARGE.file_bytes, pending_bytes_max: u64::MAX / 2, ..options() };
        let mut world = Self::with(options, LARGE, Files::new());
        world.disk.files_max = files;
        world.report_space();
        world
    }

    /// Reports the files that are not in use, as the device does.
    fn report_space(&mut self) {
        let bytes = |files: usize| files as u64 * LARGE.file_bytes;
        let total_bytes = bytes(self.disk.files_max);
        let free_bytes = total_bytes - self.bookie.stats().files * LARGE.file_bytes;
        self.event(Some(DiskEvent::Space { free_bytes, total_bytes }));
    }

    /// Fills the disk in bursts, with every `period`th entry in ledger 2 and the others in ledger 1, whose entries it returns.
    fn fill(&mut self, period: usize) -> i64 {
        let mut next = [0, 0];
        for index in 0.. {
            let ledger = usize::from(index % period == 0);
            let id = self.send_add(ledger as u64 + 1, next[ledger], ENTRY_BYTES);
            if self.added(id) == Some(AddOutcome::ReadOnly) {
                break;
            }
            next[ledger] += 1;
            if index % 500 == 499 {
                self.settle();
                self.report_space();
            }
        }
        self.settle();
        self.report_space();
        next[0]
    }

    /// Runs the cleaner until it has nothing left to do.
    fn clean_all(&mut self) {
        for _ in 0..1000 {
            self.report_space();
            self.clean(1);
            if self.bookie.next_deadline().is_none() {
                return;
            }
        }
        panic!("the cleaner does not stop: {:?}", self.bookie.stats());
    }
}

#[test]
fn a_deletion_on_a_full_disk_lets_adds_resume_whatever_share_of_each_file_is_live() {
    for (period, files, restarts) in [(2, 10, false), (3, 12, true), (10, 30, false)] {
        let mut world = TestBookie::on_small_disk(files);
        let entries = world.fill(period);
        world.clean_all();
        assert_eq!(world.bookie.stats().relocated_bytes_total, 0, "nothing was deleted, so nothing can be gained");
        assert_eq!(world.add(3, 0, 10), AddOutcome::ReadOnly);
        world.delete(2);
        if restarts {
            world = world.crash();
        }
        world.clean_all();
        let stats = world.bookie.stats();
        let copied_twice = stats.relocated_bytes_total.saturating_sub(stats.live_bytes);
        assert!(copied_twice < LARGE.file_bytes, "only copies into the file that was open move again: {stats:?}");
        assert_eq!(world.add(3, 0, 10), AddOutcome::Stored, "one entry in {period} deleted: {stats:?}");
        for entry in (0..entries).step_by(97) {
            assert_eq!(world.read(1, entry, 1), ReadOutcome::Entries(vec![stored(1, entry, ENTRY_BYTES)]));
        }
    }
}

#[test]
fn mostly_live_files_are_cleaned_only_when_space_is_short_and_their_records_fit() {
    let mut world = TestBookie::on_small_disk(8);
    world.fill(4);
    world.delete(2);
    for (free_bytes, is_cleaned) in [(100 << 20, false), (100 << 10, false), (1 << 20, true)] {
        world.event(Some(DiskEvent::Space { free_bytes, total_bytes: 1 << 30 }));
        world.clean(3);
        assert_eq!(world.bookie.stats().relocated_bytes_total > 0, is_cleaned, "{free_bytes} bytes are free");
    }
}
