//! Read amplification and memory use when reading interleaved ledgers.

use super::*;

const LARGE: LayoutOptions = LayoutOptions { file_bytes: 8 << 20, group_bytes_max: 256 << 10 };

fn written(ledgers: u64, entries: i64, len: usize) -> TestBookie {
    let mut world = TestBookie::with(BookieOptions { pending_bytes_max: 8 << 20, ..options() }, LARGE, Files::new());
    for entry in 0..entries {
        (1..=ledgers).for_each(|ledger| _ = world.send_add(ledger, entry, len));
    }
    world.settle();
    world.crash()
}

fn entries(outcome: ReadOutcome) -> Vec<StoredEntry> {
    let ReadOutcome::Entries(entries) = outcome else { panic!("{outcome:?}") };
    entries
}

#[test]
fn catching_up_reads_at_most_three_times_the_backlog() {
    for (ledgers, len) in [(1, 1024), (2, 1024), (4, 1024), (10, 1024), (100, 1024), (10, 100), (100, 100)] {
        let count = 2000 / ledgers as i64;
        let mut world = written(ledgers, count, len);
        // One ledger after the other, so that no cache of recent blocks could help.
        for ledger in 1..=ledgers {
            let mut next = 0;
            while next < count {
                for entry in entries(world.read(ledger, next, 1000)) {
                    assert_eq!(entry, stored(ledger, next, len));
                    next += 1;
                }
            }
        }
        let read = world.disk.bytes_read;
        let backlog = 2000 * len as u64;
        assert!(read <= 3 * backlog, "{ledgers} ledgers, entries of {len} bytes: read {read} for {backlog}");
    }
}

#[test]
fn a_few_entries_do_not_keep_a_large_read_buffer_alive() {
    let mut world = written(1, 600, 1024);
    for (entries_max, is_slice) in [(1, false), (600, true)] {
        let id = world.send_read(1, 0, entries_max, false);
        let Some(DiskEvent::Read { id: read, outcome: Ok(buffer) }) = world.disk.read_one() else { panic!("no read") };
        world.event(Some(DiskEvent::Read { id: read, outcome: Ok(buffer.clone()) }));
        let found = entries(world.read_outcome(id).unwrap());
        assert_eq!(found[0], stored(1, 0, 1024));
        assert_eq!(buffer.as_ptr_range().contains(&found[0].data.body.as_ptr()), is_slice, "{entries_max} entries");
    }
}
