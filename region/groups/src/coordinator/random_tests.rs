//! Clients that follow the protocol, with lost responses, stalls of the log and crashes of both sides.

use super::tests::{Fixture, commit, join};
use api::group::{GroupError, GroupOp, GroupReply, GroupState, Member};
use base::Rng;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const CLIENTS: usize = 4;

#[derive(Clone, Debug, Default)]
enum Phase {
    #[default]
    Join,
    Sync(Vec<(String, Bytes)>),
    Stable,
}

#[derive(Debug, Default)]
struct Client {
    member: Member,
    generation: i32,
    phase: Phase,
    /// The request that it waits for.
    request: Option<u64>,
}

struct World {
    fixture: Fixture,
    rng: Rng,
    clients: Vec<Client>,
    ids: BTreeSet<String>,
    /// A commit's offset is the number of its request.
    commits: BTreeSet<u64>,
    acknowledged: i64,
    /// The id of the leader whose assignments each generation has.
    assigners: BTreeMap<i32, Bytes>,
}

fn new_client(index: usize) -> Client {
    let instance_id = index.is_multiple_of(2).then(|| index.to_string());
    Client { member: Member { id: String::new(), instance_id }, ..Client::default() }
}

impl World {
    fn act(&mut self, index: usize) {
        if let Some(request) = self.clients[index].request {
            return self.receive(index, request);
        }
        let Client { member, generation, phase, .. } = &self.clients[index];
        let member = member.clone();
        let generation = *generation;
        let next = self.fixture.requests + 1;
        let op = match phase.clone() {
            Phase::Join => GroupOp::Join(api::group::Join { can_rejoin_with_id: true, ..join(&member, &["range"]) }),
            Phase::Sync(assignments) => GroupOp::Sync { member, generation, assignments, protocol: [None, None] },
            Phase::Stable if self.rng.one_in(2) => GroupOp::Heartbeat { member, generation },
            Phase::Stable => {
                self.commits.insert(next);
                commit(&member, generation, &["t"], next.cast_signed())
            }
        };
        self.clients[index].request = Some(self.fixture.send(op));
    }

    fn receive(&mut self, index: usize, request: u64) {
        let Some(outcome) = self.fixture.responses.get(&request).cloned() else { return };
        let client = &mut self.clients[index];
        client.request = None;
        match outcome {
            Ok(GroupReply::Joined(joined)) => {
                assert!(joined.member_id == client.member.id || self.ids.insert(joined.member_id.clone()), "I4");
                let signed = joined.members.into_iter().map(|(one, _)| (one.id, Bytes::from(joined.member_id.clone())));
                client.phase = Phase::Sync(signed.collect());
                client.member.id = joined.member_id;
                client.generation = joined.generation;
            }
            Ok(GroupReply::Synced { assignment, .. }) => {
                let first = self.assigners.entry(client.generation).or_insert_with(|| assignment.clone());
                assert_eq!(*first, assignment, "I2: a generation has one assignment");
                client.phase = Phase::Stable;
            }
            Ok(GroupReply::Each(_)) => self.acknowledged = self.acknowledged.max(request.cast_signed()),
            Ok(_) => (),
            Err(GroupError::MemberIdRequired(id)) => {
                assert!(self.ids.insert(id.clone()), "I4");
                client.member.id = id;
            }
            Err(GroupError::UnknownMember) => *client = new_client(index),
            Err(GroupError::NotCoordinator) if matches!(client.phase, Phase::Stable) => (),
            Err(GroupError::NotCoordinator | GroupError::IllegalGeneration | GroupError::RebalanceInProgress) => {
                client.phase = Phase::Join;
            }
            Err(other) => panic!("{other:?}"),
        }
    }

    fn disturb(&mut self, index: usize) {
        match self.rng.below(120) {
            0 => {
                self.fixture.restart();
                self.check_offset();
            }
            1 => self.clients[index] = new_client(index),
            2 => {
                let leaving = std::mem::replace(&mut self.clients[index], new_client(index));
                self.fixture.send(GroupOp::Leave(vec![leaving.member]));
            }
            3..=5 => self.fixture.is_stalled = !self.fixture.is_stalled && self.rng.one_in(2),
            6 => self.clients[index].request = None,
            7 => self.fixture.advance(Duration::from_millis(self.rng.below(30_000))),
            8..=30 => self.fixture.advance(Duration::from_millis(self.rng.below(500))),
            _ => (),
        }
    }

    fn check_offset(&mut self) {
        self.fixture.is_stalled = false;
        let stored = self.fixture.offsets().pop().unwrap_or(0);
        assert!(stored >= self.acknowledged && (stored == 0 || self.commits.contains(&stored.cast_unsigned())));
        self.acknowledged = stored;
        // Taken by `offsets`.
        self.fixture.responses.insert(self.fixture.requests, Ok(GroupReply::Done));
    }
}

#[test]
fn groups_converge_and_lose_nothing_acknowledged() {
    for seed in 0..150 {
        let mut world = World {
            fixture: Fixture::evicting(seed % 2 == 1),
            rng: Rng::new(seed),
            clients: (0..CLIENTS).map(new_client).collect(),
            ids: BTreeSet::new(),
            commits: BTreeSet::new(),
            acknowledged: 0,
            assigners: BTreeMap::new(),
        };
        for _ in 0..2_000 {
            let index = usize::try_from(world.rng.below(CLIENTS as u64)).unwrap();
            world.disturb(index);
            world.act(index);
        }
        world.fixture.is_stalled = false;
        for _ in 0..200 {
            (0..CLIENTS).for_each(|index| world.act(index));
            world.fixture.advance(Duration::from_millis(500));
        }
        assert!(world.clients.iter().all(|client| matches!(client.phase, Phase::Stable)), "seed {seed}");
        assert_eq!(world.fixture.responses.len() as u64, world.fixture.requests, "I1, seed {seed}");
        let bytes = world.fixture.bytes();
        world.fixture.restart();
        world.check_offset();
        assert!(world.acknowledged > 0);
        assert_eq!((world.fixture.state(), world.fixture.bytes()), ((GroupState::Stable, CLIENTS), bytes));
    }
}
