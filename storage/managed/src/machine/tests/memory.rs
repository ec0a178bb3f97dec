//! Tests of the tail cache and read-ahead.

use super::fixture::{TestLog, options};
use crate::{ManagedEffect, ManagedOptions, Read, Retention};
use base::Position;

fn rig(cache_bytes_max: u64) -> TestLog {
    TestLog::new(ManagedOptions { read_block_bytes: 1600, cache_bytes_max, ledger_entries_max: 1000, ..options() })
}

#[test]
fn the_tail_keeps_what_the_slowest_cursor_still_needs_and_a_little_for_the_next() {
    let mut rig = rig(1 << 20);
    let slow = rig.cursor("slow", Position::EARLIEST);
    let quick = rig.cursor("quick", Position::EARLIEST);
    let positions = rig.add(0..100);
    rig.ack_up_to(quick, positions[99]).unwrap();
    rig.ack_up_to(slow, positions[49]).unwrap();
    rig.log.evict_consumed(1000);
    assert_eq!(rig.log.read_path_mut().take_counts().evicted_entries, 50);
    rig.ack_up_to(slow, positions[99]).unwrap();
    rig.log.evict_consumed(1000);
    assert!((1..=1000).contains(&rig.log.read_path().cache_bytes()));
}

#[test]
fn without_cursors_only_a_log_with_a_retention_keeps_its_tail() {
    let evicted = [Retention::NONE, Retention::FOREVER].map(|retention| {
        let mut rig =
            TestLog::new(ManagedOptions { retention, cache_bytes_max: 1 << 20, ledger_entries_max: 1000, ..options() });
        rig.add(0..100);
        rig.log.evict_consumed(0);
        rig.log.read_path_mut().take_counts().evicted_entries
    });
    assert_eq!(evicted, [100, 0]);
}

#[test]
fn less_is_read_ahead_after_a_pause() {
    let [steady, paused] = [0, 60].map(|pause_ms| {
        let mut rig = rig(1 << 20);
        let positions = rig.add(0..300);
        rig.log.read_path_mut().evict_to(0);
        for (from, entries_max) in [(0, 1), (1, 10)] {
            let _ = rig.log.read(rig.now, positions[from], entries_max, 1 << 20, &mut rig.fx);
            rig.drive();
            rig.now.mono = rig.now.mono + std::time::Duration::from_millis(pause_ms);
        }
        rig.log.read_path_mut().take_counts().miss_entries
    });
    assert!(paused * 2 < steady, "{paused} {steady}");
}

#[test]
fn more_is_read_ahead_for_a_reader_that_takes_more_within_the_budget() {
    let fetched = |entries_max: u32, budget: u64| {
        let mut rig = rig(budget);
        let positions = rig.add(0..300);
        rig.log.read_path_mut().evict_to(0);
        for from in [0, 5] {
            let read = rig.log.read(rig.now, positions[from], entries_max, 1 << 20, &mut rig.fx);
            assert_eq!(matches!(read, Read::Pending(_)), from == 0);
            rig.drive();
        }
        rig.log.read_path_mut().take_counts().miss_entries
    };
    let sipping = fetched(1, 1 << 20);
    let bounded = fetched(10, 20_000);
    let gulping = fetched(10, 1 << 20);
    assert!(sipping < bounded && bounded < gulping && gulping <= 100, "{sipping} {bounded} {gulping}");
}

#[test]
fn prefetches_run_concurrently_and_fetch_nothing_twice() {
    let mut rig = rig(1 << 20);
    let positions = rig.add(0..300);
    rig.log.read_path_mut().evict_to(0);
    let mut next = 0;
    let mut in_flight_max = 0;
    while next < positions.len() {
        let read = rig.log.read(rig.now, positions[next], 10, 1 << 20, &mut rig.fx);
        let requests = rig.fx.iter().filter(|effect| matches!(effect, ManagedEffect::Bookie { .. }));
        in_flight_max = in_flight_max.max(requests.count());
        if let Read::Ready(entries) = read {
            assert_eq!(entries[0].position, positions[next]);
            // Several reads in a row, like a reader that is faster than the disk.
            next += entries.len();
            if next % 3 != 0 {
                continue;
            }
        }
        rig.drive();
    }
    assert!(in_flight_max >= 2, "{in_flight_max}");
    assert_eq!(rig.log.read_path_mut().take_counts().miss_entries, 300);
}

#[test]
fn a_log_that_keeps_losing_its_blocks_fetches_little_more_than_is_read() {
    let mut rig = TestLog::new(ManagedOptions { read_block_bytes: 32_000, ledger_entries_max: 5000, ..options() });
    let positions = rig.add(0..3200);
    for from in positions.iter().step_by(32) {
        rig.log.read_path_mut().evict_to(0);
        assert!(matches!(rig.log.read(rig.now, *from, 32, 1 << 20, &mut rig.fx), Read::Pending(_)));
        rig.drive();
    }
    let fetched = rig.log.read_path_mut().take_counts().miss_entries;
    assert!(fetched <= 3200 * 3 / 2, "{fetched}");
}

#[test]
fn blocks_that_every_cursor_has_acknowledged_are_evicted_during_a_catch_up() {
    let mut rig = rig(1 << 20);
    let id = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..900);
    rig.log.read_path_mut().evict_to(0);
    for position in positions {
        rig.log.read(rig.now, position, 1, 1 << 20, &mut rig.fx);
        rig.ack_up_to(id, position).unwrap();
        assert!(
            rig.log.read_path().cache_bytes() < 10_000,
            "{} bytes at {position}",
            rig.log.read_path().cache_bytes()
        );
    }
}
