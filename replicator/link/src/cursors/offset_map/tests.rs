//! Regions that publish, abort, replicate late and report late, checked against their plain logs.

use super::*;
use base::Rng;

#[derive(Clone, Copy, Debug)]
struct Record {
    offset: u64,
    /// The origin's index, and the origin offset.
    id: (usize, u64),
    is_aborted: bool,
}

struct World {
    logs: Vec<Vec<Record>>,
    maps: Vec<OffsetMap>,
    /// By sender and receiver: the sender's offset up to which the link is done.
    sent: [[u64; 3]; 3],
    now_ms: u64,
}

fn id(region: usize) -> RegionId {
    RegionId(u8::try_from(region).unwrap() + 1)
}

impl World {
    fn new(regions: usize) -> Self {
        let maps = (0..regions).map(|region| OffsetMap::new(id(region), 0, false)).collect();
        Self { logs: vec![Vec::new(); regions], maps, sent: [[0; 3]; 3], now_ms: 0 }
    }

    fn end(&self, region: usize) -> u64 {
        self.maps[region].layout.end
    }

    fn store(&mut self, region: usize, origin: (usize, u64), count: u64, is_aborted: bool) {
        let first = self.end(region).max(origin.1);
        let record = |n| Record { offset: first + n, id: (origin.0, origin.1 + n), is_aborted };
        self.logs[region].extend((0..count).map(record));
        self.now_ms += SYNC_DELAY_MS;
        self.maps[region].observe(first..first + count, id(origin.0), Some(origin.1), self.now_ms);
    }

    fn publish(&mut self, region: usize, count: u64, is_aborted: bool) {
        self.store(region, (region, self.end(region).max(self.maps[region].remote_end())), count, is_aborted);
    }

    fn replicate(&mut self, from: usize, to: usize, count: usize) {
        let unsent = self.logs[from].iter().filter(|record| record.offset >= self.sent[from][to]);
        for record in unsent.take(count).copied().collect::<Vec<_>>() {
            self.sent[from][to] = record.offset + 1;
            if record.id.0 == from && !record.is_aborted {
                self.store(to, record.id, 1, false);
            }
        }
    }

    fn report(&mut self, from: usize, to: usize) {
        let layout = self.maps[from].layout.clone();
        self.maps[to].handle_report(id(from), layout, self.sent[to][from]);
    }

    fn pairs(&self) -> Vec<(usize, usize)> {
        let all = 0..self.logs.len();
        all.clone().flat_map(|from| all.clone().map(move |to| (from, to))).filter(|(from, to)| from != to).collect()
    }

    fn catch_up(&mut self) {
        self.pairs().into_iter().for_each(|(from, to)| self.replicate(from, to, usize::MAX));
        self.pairs().into_iter().for_each(|(from, to)| self.report(from, to));
    }

    /// Where a group resumes, and where a running consumer does.
    fn resume(&self, (from, to): (usize, usize), offset: u64, start: u64) -> [u64; 2] {
        let map = &self.maps[to];
        let passed = self.maps[from].layout.sync_points.partition_point(|at| *at <= offset);
        [map.translate(id(from), offset, start), map.divergence(id(from), passed, start).min(offset)]
    }

    /// The offset of the first record that the consumer has not read.
    fn first_unread(&self, (from, to): (usize, usize), offset: u64, start: u64) -> u64 {
        let read = self.logs[from].iter().filter(|record| record.offset < offset).map(|record| record.id);
        let read: std::collections::BTreeSet<_> = read.collect();
        let unread = self.logs[to].iter().find(|one| one.offset >= start && !one.is_aborted && !read.contains(&one.id));
        unread.map_or_else(|| self.end(to), |record| record.offset)
    }
}

#[test]
fn i2_a_translation_never_skips() {
    for seed in 0..300 {
        let mut rng = Rng::new(seed);
        let mut world = World::new(2 + usize::from(rng.one_in(2)));
        for step in 0..150 {
            let pair @ (from, to) = *rng.pick(&world.pairs()).unwrap();
            match rng.below(20) {
                0..8 => world.publish(from, 1 + rng.below(3), rng.one_in(6)),
                8..14 => world.replicate(from, to, rng.below(9).try_into().unwrap()),
                14..17 => world.report(from, to),
                // A crash loses the reports.
                17 => world.maps[to].remotes.clear(),
                _ => {
                    world.catch_up();
                    // An older version has dropped the map.
                    if rng.one_in(20) {
                        world.maps[to] = OffsetMap::new(id(to), world.end(to), true);
                    }
                }
            }
            let end = world.end(from);
            let start = if rng.one_in(4) { rng.below(world.end(to) + 1) } else { 0 };
            for offset in [end, end.saturating_sub(rng.below(10)), rng.below(end + 1)] {
                let resumed = world.resume(pair, offset, start);
                let unread = world.first_unread(pair, offset, start);
                assert!(resumed.iter().all(|at| *at <= unread), "seed {seed}, step {step}: {resumed:?} > {unread}");
            }
            assert!(world.maps[to].layout.runs.values().all(|runs| runs.len() <= RUNS_MAX), "I3");
        }
    }
}

#[test]
fn switchovers_keep_offsets_equal_and_repeat_nothing() {
    for seed in 0..100 {
        let mut rng = Rng::new(seed);
        let mut world = World::new(3);
        let mut from = 0;
        for _ in 0..12 {
            (0..rng.below(4)).for_each(|_| world.publish(from, 1 + rng.below(3), rng.one_in(3)));
            world.catch_up();
            let to = (from + 1 + usize::from(rng.one_in(2))) % 3;
            assert!(world.logs[to].iter().all(|record| record.offset == record.id.1), "seed {seed}");
            let before = |at| world.logs[to].iter().filter(|one| !one.is_aborted && one.offset < at).count();
            for offset in 0..=world.end(from) {
                assert_eq!(world.resume((from, to), offset, 0).map(before), [before(offset); 2], "seed {seed}");
            }
            from = to;
        }
    }
}

#[test]
fn a_failback_rewinds_only_consumers_that_have_not_passed_the_late_records() {
    let mut world = World::new(2);
    world.publish(0, 10, false);
    world.catch_up();
    world.publish(0, 5, false);
    world.publish(1, 20, false);
    assert_eq!([7, 13].map(|offset| world.resume((0, 1), offset, 0)), [[7; 2], [10; 2]]);
    world.catch_up();
    world.publish(1, 5, false);
    world.catch_up();
    assert_eq!([25, 32, 38].map(|offset| world.resume((1, 0), offset, 0)), [[10; 2], [12, 10], [38; 2]]);
}

#[test]
fn offsets_among_records_that_may_have_lost_a_gap_are_unsafe() {
    let east = RegionId(1);
    let west = RegionId(2);
    let refused = |map: &OffsetMap, start| (0..20).filter(|offset| map.may_skip_unknown(*offset, start, true)).max();
    // West has three of east's records at 0 to 2. In east they end at `end`.
    for (end, highest) in [(3, None), (8, Some(7))] {
        let silent = OffsetMap::new(west, 3, true);
        let report = OffsetMap::new(east, end, false).layout;
        assert_eq!(refused(&silent, 0), Some(19), "nothing is known");
        assert!(!silent.may_skip_unknown(0, 0, true) && !silent.may_skip_unknown(1, 0, false));

        let mut reported = silent.clone();
        reported.handle_report(east, report.clone(), 0);
        assert_eq!(refused(&reported, 0), highest);
        reported.observe(end..end + 1, west, Some(end), 0);
        assert_eq!(refused(&reported, 0), highest);

        let mut reported_late = silent.clone();
        reported_late.observe(3..10, west, Some(3), 0);
        reported_late.handle_report(east, report, 0);
        assert_eq!(refused(&reported_late, 0), highest);

        let mut continued = silent;
        for (offset, is_known) in [(end, true), (end + 1, false), (end + 2, true)] {
            continued.observe(offset..offset + 1, east, is_known.then_some(offset), 0);
        }
        assert_eq!((refused(&continued, 0), refused(&continued, 3)), (highest, None));
    }
}
