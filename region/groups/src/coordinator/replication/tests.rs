//! Two coordinators, with lost and reordered frames and crashes.

use super::RegionRole::{Joining, Leaving, Serving, Standby};
use super::*;
use crate::coordinator::tests::{Fixture, Topics, commit, join};
use api::group::{GroupOp, GroupReply, Member};
use base::Rng;

const IDS: [RegionId; 2] = [RegionId(1), RegionId(2)];

struct Pair {
    regions: [(Fixture, GroupReplication); 2],
    roles: [RegionRole; 2],
    /// Frames on their way, each with the index of its receiver.
    network: Vec<(usize, Vec<u8>)>,
}

impl Pair {
    fn new() -> Self {
        let regions = IDS.map(|id| {
            let mut f = Fixture::new();
            let replication = GroupReplication::new(id, &mut f.coordinator);
            (f, replication)
        });
        Self { regions, roles: [Serving, Standby], network: Vec::new() }
    }

    fn restart(&mut self, index: usize) {
        let (f, replication) = &mut self.regions[index];
        f.restart();
        *replication = GroupReplication::new(IDS[index], &mut f.coordinator);
    }

    fn tick(&mut self) {
        for (index, (f, replication)) in self.regions.iter_mut().enumerate() {
            f.advance(Duration::from_millis(200));
            replication.configure(self.roles[index], &[IDS[1 - index]], &mut f.coordinator, f.now);
            let frames = replication.take_frames(&mut f.coordinator, &Topics(1), f.now);
            self.network.extend(frames.into_iter().map(|(_, frame)| (1 - index, frame)));
        }
    }

    fn deliver(&mut self, at: usize) {
        let (to, frame) = self.network.remove(at);
        let (f, replication) = &mut self.regions[to];
        replication.handle_frame((IDS[1 - to], &frame), &mut f.coordinator, &Topics(1), f.now);
    }

    fn run(&mut self, roles: [RegionRole; 2]) {
        self.roles = roles;
        for _ in 0..10 {
            self.tick();
            (0..self.network.len()).for_each(|_| self.deliver(0));
        }
    }

    fn is_behind(&self) -> bool {
        self.regions[0].1.is_behind(IDS[1])
    }
}

#[test]
fn i1_a_region_that_is_not_behind_has_all_offsets_durably() {
    for seed in 0..100 {
        let (mut rng, mut pair) = (Rng::new(seed), Pair::new());
        for _ in 0..200 {
            let any = usize::try_from(rng.below(pair.network.len().max(1) as u64)).unwrap();
            match rng.below(14) {
                0 => pair.restart(usize::from(rng.one_in(2))),
                1 => pair.regions[1].0.is_stalled ^= true,
                2 => pair.network.truncate(any),
                3 => {
                    let (topic, offset) = (*rng.pick(&["a", "b", "c"]).unwrap(), rng.below(99).cast_signed());
                    pair.regions[0].0.call(commit(&Member::default(), -1, &[topic], offset)).unwrap();
                }
                _ if any < pair.network.len() => pair.deliver(any),
                _ => (),
            }
            pair.tick();
            if !pair.is_behind() {
                pair.restart(1);
                pair.regions[1].0.is_stalled = false;
                assert_eq!(pair.regions[0].0.offsets(), pair.regions[1].0.offsets(), "seed {seed}");
            }
        }
        pair.regions[1].0.is_stalled = false;
        pair.run([Serving, Standby]);
        assert!(!pair.is_behind(), "seed {seed}");
    }
}

#[test]
fn an_offset_names_its_region_only_elsewhere_and_is_deleted_everywhere() {
    let mut pair = Pair::new();
    pair.regions[0].0.call(commit(&Member::default(), -1, &["t"], 7)).unwrap();
    pair.run([Serving, Serving]);
    for ((f, _), region) in pair.regions.iter_mut().zip([None, Some(IDS[0])]) {
        let Ok(GroupReply::Offsets(found)) = f.call(GroupOp::FetchOffsets { partitions: None, member: None }) else {
            panic!()
        };
        assert_eq!((found[0].1.offset, found[0].1.region), (7, region));
    }
    pair.regions[1].0.call(GroupOp::Delete).unwrap();
    pair.run([Serving, Serving]);
    assert!(pair.regions[0].0.offsets().is_empty());
}

#[test]
fn i2_members_follow_a_switchover_but_no_failover() {
    let mut pair = Pair::new();
    let member = &pair.regions[0].0.form(vec![join(&Member::default(), &["range"])])[0];
    pair.run([Leaving(IDS[1]), Standby]);
    assert!(pair.is_behind(), "the target has not seen the switchover");
    pair.run([Serving, Standby]);
    assert!(!pair.is_behind(), "after the rollback");
    pair.run([Leaving(IDS[1]), Joining]);
    assert!(!pair.is_behind());
    pair.run([Standby, Serving]);
    assert_eq!(pair.regions[1].0.heartbeat(member, 1), Ok(()));
    pair.run([Serving, Serving]);
    assert_eq!(pair.regions[0].0.heartbeat(member, 1), Err(GroupError::UnknownMember));
}
