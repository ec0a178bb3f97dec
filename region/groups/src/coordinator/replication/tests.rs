//! Two coordinators, with lost and reordered frames and crashes.

use super::RegionRole::{Joining, Leaving, Serving, Standby};
use super::*;
use crate::coordinator::tests::{Fixture, Topics, commit, join};
use api::group::{GroupOp, GroupReply, Member};
use api::topic_id::TopicInfo;
use base::Rng;

const IDS: [RegionId; 2] = [RegionId(1), RegionId(2)];

struct Pair {
    regions: [(Fixture, GroupReplication); 2],
    roles: [RegionRole; 2],
    /// Frames on their way, each with the index of its receiver.
    network: Vec<(usize, Vec<u8>)>,
    /// The other region lacks messages, so no barrier is passed.
    lags: bool,
    /// The incarnation of each region's topics.
    topics: [u64; 2],
    /// Whether each region knows that the serving one has taken over in a failover.
    has_failed_over: [bool; 2],
    is_protected: bool,
}

struct Namespace {
    topics: Topics,
    is_protected: bool,
}

impl Catalog for Namespace {
    fn topics_digest(&self) -> u64 {
        self.topics.topics_digest()
    }

    fn topic(&self, name: &str) -> Option<TopicInfo> {
        self.topics.topic(name)
    }

    fn incarnation(&self, partition: &Partition) -> Option<Incarnation> {
        self.topics.incarnation(partition)
    }

    fn may_consume(&self, group: &str, partition: &Partition) -> bool {
        self.topics.may_consume(group, partition)
    }

    fn may_use(&self, group: &str) -> bool {
        self.topics.may_use(group)
    }

    fn is_protected(&self) -> bool {
        self.is_protected
    }
}

impl Pair {
    fn new() -> Self {
        let regions = IDS.map(|id| {
            let mut f = Fixture::new();
            let replication = GroupReplication::new(id, &mut f.coordinator);
            (f, replication)
        });
        Self {
            regions,
            roles: [Serving, Standby],
            network: Vec::new(),
            lags: false,
            topics: [1; 2],
            has_failed_over: [false; 2],
            is_protected: false,
        }
    }

    fn restart(&mut self, index: usize) {
        let (f, replication) = &mut self.regions[index];
        f.restart();
        *replication = GroupReplication::new(IDS[index], &mut f.coordinator);
    }

    fn tick(&mut self) {
        for (index, (f, replication)) in self.regions.iter_mut().enumerate() {
            let catalog = Namespace { topics: Topics(self.topics[index]), is_protected: self.is_protected };
            f.advance(Duration::from_millis(200));
            let sends = self.roles[index] != Standby || self.has_failed_over[index];
            let targets = Vec::from_iter(sends.then_some(IDS[1 - index]));
            replication.configure(self.roles[index], &targets, &mut f.coordinator, f.now);
            let takes_over = self.roles[index] == Serving && self.has_failed_over[index];
            replication.set_takeover_sources(if takes_over { &targets } else { &[] });
            let mut due = replication.take_outgoing(&mut f.coordinator, &catalog, f.now);
            while f.read_pages() {
                due.extend(replication.take_outgoing(&mut f.coordinator, &catalog, f.now));
            }
            for (to, outgoing) in due {
                match outgoing {
                    Outgoing::Frame(frame) => self.network.push((1 - index, frame)),
                    Outgoing::Barrier(_) if self.lags => (),
                    Outgoing::Barrier(ticket) => replication.handle_barrier(to, ticket, f.now.mono),
                }
            }
        }
    }

    fn deliver(&mut self, at: usize) {
        let (to, frame) = self.network.remove(at);
        let catalog = Namespace { topics: Topics(self.topics[to]), is_protected: self.is_protected };
        let (f, replication) = &mut self.regions[to];
        replication.handle_frame((IDS[1 - to], &frame), &mut f.coordinator, &catalog, f.now);
        f.read_pages();
        for (from, frame) in replication.take_held_frames() {
            replication.handle_frame((from, &frame), &mut f.coordinator, &catalog, f.now);
        }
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
    for seed in 0..130 {
        let mut rng = Rng::new(seed);
        let mut pair = Pair::new();
        pair.regions.iter_mut().for_each(|(f, _)| f.evicts = seed >= 100);
        for _ in 0..200 {
            let any = usize::try_from(rng.below(pair.network.len().max(1) as u64)).unwrap();
            match rng.below(14) {
                0 => pair.restart(usize::from(rng.one_in(2))),
                1 => pair.regions[1].0.is_stalled ^= true,
                2 => pair.network.truncate(any),
                3 => {
                    let topic = *rng.pick(&["a", "b", "c"]).unwrap();
                    let offset = rng.below(99).cast_signed();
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
        // A probe that has just been sent is confirmed in the next round (I7).
        if pair.regions[0].1.peers[&IDS[1]].batch_since == pair.regions[0].0.now.mono {
            pair.run([Serving, Standby]);
        }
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

impl Pair {
    /// The standby's row for topic `a`.
    fn replicated(&self) -> Option<OffsetRow> {
        self.regions[1].0.coordinator.table.rows(rows::OFFSETS).next().and_then(|(_, value)| OffsetRow::decode(value))
    }

    fn commit(&mut self, offset: i64) {
        self.regions[0].0.call(commit(&Member::default(), -1, &["a"], offset)).unwrap();
    }
}

#[test]
fn i6_only_the_offsets_of_a_transaction_wait_for_the_messages() {
    let mut pair = Pair::new();
    pair.lags = true;
    pair.run([Serving, Standby]);
    for (offset, is_transactional, expected) in [(5, false, 5), (9, true, 5), (12, false, 5)] {
        pair.commit(offset);
        pair.regions[0].0.coordinator.has_txn_commits = is_transactional;
        pair.run([Serving, Standby]);
        assert_eq!(pair.replicated().map(|row| row.committed.offset), Some(expected), "I6");
    }
    pair.restart(0);
    pair.run([Serving, Standby]);
    assert_eq!(
        pair.replicated().map(|row| row.committed.offset),
        Some(5),
        "I6: any stored offset may be a transaction's"
    );
    pair.lags = false;
    pair.run([Serving, Standby]);
    assert_eq!(pair.replicated().map(|row| row.committed.offset), Some(12));
}

#[test]
fn i7_a_region_that_returns_with_an_older_table_gets_the_offsets_again() {
    let mut pair = Pair::new();
    pair.commit(50);
    pair.run([Serving, Standby]);
    let mut older = Fixture::new();
    older.advance(Duration::from_secs(60));
    pair.regions[1].0 = older;
    pair.restart(1);
    (0..4).for_each(|_| pair.run([Serving, Standby]));
    assert_eq!(pair.replicated().map(|row| row.committed.offset), Some(50));
}

#[test]
fn i7_a_recreated_replica_gets_the_offsets_again() {
    let mut pair = Pair::new();
    pair.commit(50);
    pair.run([Serving, Standby]);
    for (incarnation, roles, runs) in [(2, [Serving, Standby], 4), (3, [Leaving(IDS[1]), Joining], 1)] {
        pair.topics[1] = incarnation;
        (0..runs).for_each(|_| pair.run(roles));
        assert_eq!(
            pair.replicated().map(|row| (row.committed.offset, row.incarnation.log)),
            Some((50, incarnation)),
            "I7"
        );
    }
}

#[test]
fn i8_a_new_primary_knows_when_it_has_the_offsets_of_another_standby() {
    let mut pair = Pair::new();
    let is_complete = |pair: &Pair| pair.regions[1].1.has_offsets_of(IDS[0]);
    pair.commit(50);
    pair.has_failed_over = [false, true];
    pair.run([Standby, Serving]);
    assert!(!is_complete(&pair), "the standby does not know of the failover");

    pair.has_failed_over = [true; 2];
    pair.regions[1].0.is_stalled = true;
    pair.run([Standby, Serving]);
    assert!(!is_complete(&pair), "the offsets are not durable");

    pair.regions[1].0.is_stalled = false;
    pair.run([Standby, Serving]);
    assert!(is_complete(&pair));
    assert_eq!(pair.replicated().map(|row| row.committed.offset), Some(50));

    pair.run([Serving, Standby]);
    assert!(!is_complete(&pair), "the next takeover asks again");
}

#[test]
fn i8_a_standby_does_not_respond_before_it_has_found_its_stored_groups() {
    let mut pair = Pair::new();
    pair.regions[0].0.evicts = true;
    pair.commit(50);
    pair.restart(0);
    let (f, replication) = &mut pair.regions[0];
    replication.configure(Standby, &[IDS[1]], &mut f.coordinator, f.now);
    replication.handle_frame((IDS[1], &Frame::TakeoverRequest.encode()), &mut f.coordinator, &f.topics, f.now);
    assert_eq!(replication.take_outgoing(&mut f.coordinator, &f.topics, f.now), []);
    assert_eq!(replication.next_deadline(), None);

    pair.has_failed_over = [true; 2];
    pair.run([Standby, Serving]);
    assert!(pair.regions[1].1.has_offsets_of(IDS[0]));
    assert_eq!(pair.replicated().map(|row| row.committed.offset), Some(50));
}

#[test]
fn offsets_of_the_commit_log_are_durable_only_after_they_have_waited_for_their_pages() {
    let mut f = Fixture::evicting(true);
    let mut replication = GroupReplication::new(IDS[0], &mut f.coordinator);
    f.call(commit(&Member::default(), -1, &["a"], 5)).unwrap();
    f.fetch(&GroupOp::Delete);
    let (key, value) = f.coordinator.table.rows(rows::OFFSETS).next().unwrap();
    let mut row = OffsetRow::decode(value).unwrap();
    row.committed.offset = 9;
    let described = [Frame::Batch(0, vec![Item { key: key.to_vec(), value: row.encode(), time_ms: 0 }]).encode()];
    f.settle();

    let version = replication.apply_described(&described, &mut f.coordinator, &f.topics, f.now).unwrap();
    assert_eq!(replication.apply_described(&described, &mut f.coordinator, &f.topics, f.now), None);
    f.settle();
    assert!(!replication.is_described_durable(version, &f.coordinator));
    for _ in 0..2 {
        f.read_pages();
        replication.resume_described(&mut f.coordinator, &f.topics, f.now);
    }
    assert!(!replication.is_described_durable(version, &f.coordinator));
    f.settle();
    assert!(replication.is_described_durable(version, &f.coordinator));
    assert_eq!(f.offsets(), [9]);
}

#[test]
fn i8_a_standby_without_groups_responds_too() {
    let mut pair = Pair::new();
    pair.has_failed_over = [true; 2];
    pair.run([Standby, Serving]);
    assert!(pair.regions[1].1.has_offsets_of(IDS[0]));
}

#[test]
fn i9_a_group_that_was_deleted_while_the_standby_was_away_does_not_return() {
    let mut pair = Pair { is_protected: true, has_failed_over: [true; 2], ..Pair::new() };
    pair.regions[0].0.call(commit(&Member::default(), -1, &["t"], 7)).unwrap();
    pair.run([Serving, Standby]);
    assert_eq!(pair.regions[1].0.offsets().len(), 1);

    pair.regions[0].0.call(GroupOp::Delete).unwrap();
    pair.tick();
    pair.network.clear();
    pair.restart(1);
    pair.run([Serving, Standby]);
    assert!(pair.regions.iter_mut().all(|(f, _)| f.offsets().is_empty()), "I9");

    pair.regions[0].0.call(commit(&Member::default(), -1, &["t"], 3)).unwrap();
    pair.run([Serving, Standby]);
    assert_eq!(pair.regions[1].0.offsets().len(), 1, "the name can be used again");
}
