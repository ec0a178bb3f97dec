//! Rolling restarts between the two protocols, with lost responses, stalls of the log and crashes of both sides.
//!
//! Ownership is checked as the clients see it: a partition is owned from the response that assigns it until the client releases it.

use super::tests::{Fixture, Topics, commit, join};
use crate::{Catalog, Incarnation, Requester};
use api::group::consumer::{ConsumerHeartbeat, ConsumerOp, LEAVE_EPOCH, STATIC_LEAVE_EPOCH};
use api::group::{GroupError, GroupKind, GroupOp, GroupReply, GroupState, Join, Member, Partition};
use api::io::ConnId;
use api::topic_id::TopicInfo;
use base::Rng;
use bytes::{Buf, BufMut, Bytes};
use std::collections::BTreeSet;
use std::time::Duration;

const CLIENTS: usize = 4;
const PARTITIONS: i32 = 9;
/// Version 1 of a subscription to `t`, up to the owned partitions.
const SUBSCRIPTION: &[u8] = b"\0\x01\0\0\0\x01\0\x01t\xff\xff\xff\xff";
const ASSIGNMENT: &[u8] = b"\0\0";
const ONE_TOPIC: &[u8] = b"\0\0\0\x01\0\x01t";

type Indexes = BTreeSet<i32>;

fn encode(prefix: &[u8], indexes: &Indexes) -> Bytes {
    let mut out = [prefix, ONE_TOPIC].concat();
    out.put_uint(indexes.len() as u64, 4);
    indexes.iter().for_each(|index| out.put_i32(*index));
    out.into()
}

fn decode(prefix: &[u8], bytes: &[u8]) -> Indexes {
    let Some(mut input) = bytes[prefix.len()..].strip_prefix(ONE_TOPIC) else { return Indexes::new() };
    (0..input.get_u32()).map(|_| input.get_i32()).collect()
}

/// A leader's round-robin assignments. A partition that another member still owns waits for the next generation.
fn assign(members: &[(Member, Bytes)]) -> Vec<(String, Bytes)> {
    let owned: Indexes = members.iter().flat_map(|(_, data)| decode(SUBSCRIPTION, data)).collect();
    let shares = (0..).zip(members).map(|(first, (member, data))| {
        let taken = &owned - &decode(SUBSCRIPTION, data);
        let share = (first..PARTITIONS).step_by(members.len()).filter(|index| !taken.contains(index));
        (member.id.clone(), encode(ASSIGNMENT, &share.collect()))
    });
    shares.collect()
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Protocol {
    Eager,
    Cooperative,
    #[default]
    Consumer,
}

#[derive(Clone, Debug, Default)]
enum Phase {
    #[default]
    Join,
    Sync(Vec<(String, Bytes)>),
    Stable,
}

#[derive(Debug, Default)]
struct Client {
    protocol: Protocol,
    member: Member,
    epoch: i32,
    phase: Phase,
    assigned: Indexes,
    /// Includes the partitions that it has yet to release.
    owned: Indexes,
    request: Option<u64>,
}

impl Client {
    fn heartbeat(&self, epoch: i32, topic: &str, fixture: &Fixture) -> GroupOp {
        let id = fixture.topics.topic(topic).unwrap().id;
        GroupOp::Consumer(ConsumerOp::Heartbeat(Box::new(ConsumerHeartbeat {
            member: self.member.clone(),
            epoch,
            rebalance_timeout_ms: Some(60_000),
            topics: Some([topic.to_owned()].into()),
            owned: Some(self.owned.iter().map(|index| (id, *index)).collect()),
            ..ConsumerHeartbeat::default()
        })))
    }

    fn next_request(&mut self, fixture: &Fixture, rng: &mut Rng) -> GroupOp {
        if self.owned != self.assigned && (rng.one_in(3) || matches!(self.phase, Phase::Join)) {
            self.owned.clone_from(&self.assigned);
            self.phase = Phase::Join;
        }
        let member = self.member.clone();
        let generation = self.epoch;
        match self.phase.clone() {
            _ if self.protocol == Protocol::Consumer => self.heartbeat(self.epoch, "t", fixture),
            Phase::Join => {
                if self.protocol == Protocol::Eager {
                    (self.assigned, self.owned) = Default::default();
                }
                let protocols = vec![("any".to_owned(), encode(SUBSCRIPTION, &self.owned))];
                GroupOp::Join(Join { can_rejoin_with_id: true, protocols, ..join(&member, &[]) })
            }
            Phase::Sync(assignments) => GroupOp::Sync { member, generation, assignments, protocol: [None, None] },
            Phase::Stable => GroupOp::Heartbeat { member, generation },
        }
    }

    fn act(&mut self, fixture: &mut Fixture, rng: &mut Rng) {
        let Some(request) = self.request else {
            let op = self.next_request(fixture, rng);
            self.request = Some(fixture.send(op));
            return;
        };
        let Some(outcome) = fixture.responses.remove(&request) else { return };
        self.request = None;
        match outcome {
            Ok(GroupReply::Joined(joined)) => {
                self.phase = Phase::Sync(assign(&joined.members));
                self.member.id = joined.member_id;
                self.epoch = joined.generation;
            }
            Ok(GroupReply::Synced { assignment, .. }) => {
                self.assigned = decode(ASSIGNMENT, &assignment);
                self.phase = Phase::Stable;
            }
            Ok(GroupReply::ConsumerHeartbeat(reply)) => {
                self.assigned = reply.assignment.unwrap().into_iter().map(|(_, index)| index).collect();
                self.epoch = reply.epoch;
                self.phase = Phase::Stable;
            }
            Err(GroupError::MemberIdRequired(id)) => self.member.id = id,
            Err(GroupError::RebalanceInProgress | GroupError::IllegalGeneration) => self.phase = Phase::Join,
            Err(GroupError::NotCoordinator) if matches!(self.phase, Phase::Sync(_)) => self.phase = Phase::Join,
            Err(GroupError::UnknownMember) if self.owned.is_empty() && self.protocol != Protocol::Consumer => {
                self.member.id = String::new();
                self.phase = Phase::Join;
            }
            Ok(_) | Err(GroupError::NotCoordinator | GroupError::Unavailable | GroupError::UnreleasedInstance) => (),
            Err(other) => panic!("a correct client gets {other:?}: {self:?}"),
        }
        self.owned.extend(&self.assigned);
    }
}

struct World {
    fixture: Fixture,
    rng: Rng,
    clients: [Client; CLIENTS],
}

impl World {
    fn new(seed: u64, protocol: Protocol) -> Self {
        let mut world = Self { fixture: Fixture::new(), rng: Rng::new(seed), clients: Default::default() };
        world.fixture.topics.0 = u64::from(PARTITIONS.unsigned_abs()) - 3;
        (0..CLIENTS).for_each(|index| world.start(index, protocol));
        world
    }

    fn start(&mut self, index: usize, protocol: Protocol) {
        let id = if protocol == Protocol::Consumer { self.rng.next_u64().to_string() } else { String::new() };
        let member = Member { id, instance_id: index.is_multiple_of(2).then(|| index.to_string()) };
        self.clients[index] = Client { protocol, member, ..Client::default() };
    }

    fn restart(&mut self, index: usize, protocol: Protocol) {
        let old = &self.clients[index];
        let leave = match (old.protocol, old.member.instance_id.is_some()) {
            _ if self.rng.one_in(8) => None,
            (Protocol::Consumer, true) => Some(old.heartbeat(STATIC_LEAVE_EPOCH, "t", &self.fixture)),
            (Protocol::Consumer, false) => Some(old.heartbeat(LEAVE_EPOCH, "t", &self.fixture)),
            (_, true) => None,
            (_, false) => Some(GroupOp::Leave(vec![old.member.clone()])),
        };
        if let Some(op) = leave {
            self.fixture.send(op);
        }
        self.start(index, protocol);
    }

    /// Returns the number of owned partitions.
    fn act(&mut self, index: usize) -> usize {
        self.clients[index].act(&mut self.fixture, &mut self.rng);
        let owned = || self.clients.iter().flat_map(|client| &client.owned);
        assert_eq!(owned().count(), BTreeSet::from_iter(owned()).len(), "I1: two owners in {:#?}", self.clients);
        owned().count()
    }

    fn run_with_faults(&mut self) {
        for _ in 0..self.rng.below(120) {
            let index = usize::try_from(self.rng.below(CLIENTS as u64)).unwrap();
            match self.rng.below(80) {
                0 => self.fixture.restart(),
                1..=4 => self.fixture.is_stalled = self.rng.one_in(4),
                5 | 6 => self.clients[index].request = None,
                _ => self.fixture.advance(Duration::from_millis(10)),
            }
            self.act(index);
        }
    }

    /// Outlasts the sessions of killed clients.
    fn converge(&mut self) {
        self.fixture.is_stalled = false;
        for _ in 0..160 {
            (0..CLIENTS).for_each(|index| _ = self.act(index));
            self.fixture.advance(Duration::from_millis(500));
        }
        assert_eq!(self.act(0), PARTITIONS as usize, "{:#?}", self.clients);
        assert_eq!(self.fixture.state(), (GroupState::Stable, CLIENTS));
        let has_consumer = self.clients.iter().any(|client| client.protocol == Protocol::Consumer);
        assert_eq!(kind(&mut self.fixture) == GroupKind::Consumer, has_consumer);
        assert_eq!(self.fixture.coordinator.table.rows(b"k").next().is_some(), has_consumer);
        for Client { member, epoch, owned, .. } in &self.clients {
            assert!(owned.len() >= 2, "{:#?}", self.clients);
            assert_eq!(self.fixture.call(commit(member, *epoch, &["t"], 7)), Ok(GroupReply::Each(vec![Ok(())])));
        }
    }
}

fn kind(fixture: &mut Fixture) -> GroupKind {
    let Ok(GroupReply::Described(group)) = fixture.call(GroupOp::Describe) else { panic!("no description") };
    group.kind
}

#[test]
fn rolling_restarts_change_the_protocol_and_no_partition_has_two_owners() {
    let seeds = std::env::var("GROUP_SEEDS").map_or(60, |count| count.parse().unwrap());
    for (seed, classic) in (0..seeds).zip([Protocol::Eager, Protocol::Cooperative].into_iter().cycle()) {
        println!("seed {seed}");
        let mut world = World::new(seed, classic);
        for protocol in [classic, Protocol::Consumer, classic, Protocol::Consumer, classic] {
            let first = usize::try_from(world.rng.below(CLIENTS as u64)).unwrap();
            for index in (first..CLIENTS).chain(0..first) {
                world.restart(index, protocol);
                world.run_with_faults();
                if world.rng.one_in(6) {
                    world.converge();
                }
            }
        }
        world.converge();
    }
}

#[test]
fn a_refused_member_does_not_convert_the_group() {
    let mut world = World::new(0, Protocol::Cooperative);
    world.converge();
    let fixture = &mut world.fixture;
    let old = &world.clients[1];
    for (epoch, topic, error) in [(0, "secret", GroupError::TopicUnauthorized), (3, "t", GroupError::UnknownMember)] {
        let op = Client::default().heartbeat(epoch, topic, fixture);
        assert_eq!(fixture.call(op), Err(error));
        assert_eq!((kind(fixture), fixture.heartbeat(&old.member, old.epoch)), (GroupKind::Classic, Ok(())), "I2");
    }
}

#[test]
fn other_protocol_types_and_assignors_with_own_data_do_not_mix() {
    let with = |name: &str, data: &'static [u8]| Join {
        protocols: vec![(name.to_owned(), Bytes::from(data))],
        ..join(&Member::default(), &[])
    };
    for refused in [
        Join { protocol_type: "connect".to_owned(), ..with("range", SUBSCRIPTION) },
        with("stream", b"\0\0\0\0\0\x01\0\x01t\0\0\0\x01x"),
        with("range", b"\0\0\x7f\xff\xff\xff"),
    ] {
        let mut classic = Fixture::new();
        let mut modern = Fixture::new();
        let heartbeat = Client::default().heartbeat(0, "t", &modern);
        classic.send(GroupOp::Join(refused.clone()));
        assert_eq!(classic.call(heartbeat.clone()), Err(GroupError::InconsistentProtocol));
        modern.call(heartbeat).unwrap();
        assert_eq!(modern.call(GroupOp::Join(refused)), Err(GroupError::InconsistentProtocol));
    }
}

#[test]
fn a_classic_member_that_does_not_join_again_is_removed() {
    let mut world = World::new(0, Protocol::Eager);
    world.converge();
    let fixture = &mut world.fixture;
    let old = &world.clients[1];
    let op = Client::default().heartbeat(0, "t", fixture);
    fixture.call(op).unwrap();
    assert_eq!(fixture.call(commit(&old.member, old.epoch + 1, &["t"], 7)), Err(GroupError::IllegalGeneration));
    for _ in 0..5 {
        assert_eq!(fixture.heartbeat(&old.member, old.epoch), Err(GroupError::RebalanceInProgress));
        fixture.advance(Duration::from_secs(5));
    }
    assert_eq!(fixture.heartbeat(&old.member, old.epoch), Err(GroupError::UnknownMember));
}

struct WithOlderNode;

impl Catalog for WithOlderNode {
    fn topic(&self, name: &str) -> Option<TopicInfo> {
        Topics(1).topic(name)
    }

    fn incarnation(&self, partition: &Partition) -> Option<Incarnation> {
        Topics(1).incarnation(partition)
    }

    fn may_consume(&self, _: &str, _: &Partition) -> bool {
        true
    }

    fn may_use(&self, _: &str) -> bool {
        true
    }

    fn allows_mixed_groups(&self) -> bool {
        false
    }
}

#[test]
fn protocols_mix_only_once_every_node_can_read_that() {
    let protocols = vec![("any".to_owned(), encode(SUBSCRIPTION, &Indexes::new()))];
    let classic = GroupOp::Join(Join { protocols, ..join(&Member::default(), &[]) });
    let modern = Client::default().heartbeat(0, "t", &Fixture::new());
    for ops in [[&classic, &modern], [&modern, &classic]] {
        let mut fixture = Fixture::new();
        for (request_id, op) in (100..).zip(ops) {
            let to = Requester::Client { conn: ConnId(1), request_id };
            fixture.coordinator.handle(to, "g".to_owned(), op.clone(), &WithOlderNode, fixture.now);
            fixture.settle();
        }
        assert_eq!(fixture.responses[&101], Err(GroupError::InconsistentProtocol));
        fixture.call(ops[1].clone()).unwrap();
    }
}
