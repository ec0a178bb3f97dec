//! Scrubber tests: bit rot is found, reported and read as `Unknown`, within the configured rate.

use super::*;
use crate::options::Damage;

const PASS: Duration = Duration::from_secs(14 * 24 * 3600);

/// A log of several small files, 12 entries of 9000 bytes of ledger 1.
fn filled() -> TestBookie {
    let layout = LayoutOptions { file_bytes: 64 << 10, group_bytes_max: 16 << 10 };
    let options = BookieOptions { entry_bytes_max: 30 << 10, scrub_pass: Some(PASS), ..options() };
    let mut world = TestBookie::with(options, layout, Files::new());
    for entry in 0..12 {
        world.add(1, entry, 9000);
    }
    world
}

/// Runs until a pass has ended; returns the reported damage.
fn pass(world: &mut TestBookie) -> Vec<Damage> {
    let passes = world.bookie.stats().scrub_passes_total;
    for _ in 0..1_000 {
        world.clean(1);
        if world.bookie.stats().scrub_passes_total > passes {
            return std::mem::take(&mut world.damage);
        }
    }
    panic!("a pass ends");
}

/// Flips a bit `before` bytes before the body of an odd entry (the next even one has the same content).
fn flip(world: &mut TestBookie, entry: i64, before: usize) {
    let wanted = data(1, entry, 9000).body;
    for content in world.disk.files.values_mut() {
        if let Some(at) = content.windows(wanted.len()).position(|w| w == &wanted[..]) {
            content[at - before] ^= 1;
            return;
        }
    }
    panic!("{entry} is on the disk");
}

#[test]
fn a_whole_log_is_read_in_the_time_of_a_pass_and_nothing_is_reported() {
    let mut world = filled();
    let start = world.now.mono;
    assert_eq!(pass(&mut world), []);
    let stats = world.bookie.stats();
    assert!(stats.scrubbed_bytes_total * 10 > stats.log_bytes * 5, "the sealed files: {stats:?}");
    let took = world.now.mono.since(start);
    assert!(took > PASS / 3 && took < PASS * 4, "Scrubber I1: {took:?}");
}

#[test]
fn a_corrupt_entry_is_reported_once_per_pass_and_reads_as_unknown() {
    let mut world = filled();
    flip(&mut world, 3, 0);
    let found = pass(&mut world);
    let named: Vec<_> = found.iter().map(|damage| damage.entry).collect();
    assert_eq!(named, [Some((LedgerId(1), EntryId(3)))], "Scrubber I3");
    assert_eq!(world.read(1, 3, 1), ReadOutcome::Unknown, "Scrubber I2");
    assert_eq!(world.read(1, 4, 1), ReadOutcome::Entries(vec![stored(1, 4, 9000)]));
    assert_eq!(pass(&mut world).len(), 1, "again in the next pass, until it is repaired");
    assert_eq!(world.bookie.stats().scrub_damage_total, 2);
    assert_eq!(world.missing(1, 12), (vec![(3, 4)], 12), "Scrubber I2");
    world.send_recovery_add(1, 3, 9000);
    world.settle();
    assert_eq!(pass(&mut world), [], "the damaged record is dead now");
    assert_eq!(world.missing(1, 12), (vec![], 12));
}

#[test]
fn a_group_that_cannot_be_read_is_reported_once_and_the_rest_is_checked() {
    let mut world = filled();
    flip(&mut world, 1, 48); // In the record's header.
    flip(&mut world, 3, 0);
    let found = pass(&mut world);
    let named: Vec<_> = found.iter().map(|damage| damage.entry).collect();
    assert_eq!(named, [None, Some((LedgerId(1), EntryId(3)))], "Scrubber I3");
    assert_eq!(world.read(1, 1, 1), ReadOutcome::Unknown, "Scrubber I2");
    let (missing, _) = world.missing(1, 12);
    assert!(missing.iter().any(|(first, end)| (*first..*end).contains(&1)), "Scrubber I2: {missing:?}");
}

#[test]
fn damage_to_dead_records_is_ignored_but_a_lost_file_is_reported() {
    let mut world = filled();
    flip(&mut world, 3, 0);
    world.delete(1);
    assert_eq!(damage_after_waiting(&mut world), 0);
    let mut world = filled();
    let oldest = *world.disk.files.keys().next().unwrap();
    world.disk.files.remove(&oldest);
    assert_eq!(pass(&mut world).len(), 1);
    assert_eq!(world.read(1, 0, 1), ReadOutcome::Unknown);
}

/// The number of damage reports after several days. A log without sealed files never completes a pass.
fn damage_after_waiting(world: &mut TestBookie) -> usize {
    world.clean(200);
    world.damage.len()
}

#[test]
fn without_a_pass_nothing_is_read_and_nothing_is_due() {
    let mut world = filled();
    world.bookie.options.scrub_pass = None;
    world.clean(50);
    assert_eq!(world.bookie.stats().scrubbed_bytes_total, 0);
}
