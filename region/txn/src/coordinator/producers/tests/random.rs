//! Two producers compete for one id while the coordinator crashes and messages are lost, repeated and reordered. Each transaction
//! writes its number to two topics. With an epoch per transaction, old requests and batches also arrive again at any time.

use super::{Fixture, INIT, Op, TIMEOUT_MS, add, end, topic};
use api::event::ErrorCode;
use api::producer_txn::ProducerEpoch;
use base::Rng;
use std::collections::{BTreeMap, BTreeSet};

struct Client {
    /// The index of its current request.
    request: usize,
    record: u64,
}

struct World {
    fixture: Fixture,
    rng: Rng,
    bumps: bool,
    requests: Vec<Op>,
    batches: Vec<(ProducerEpoch, String, u64)>,
    may_commit: BTreeSet<u64>,
    /// The outcomes that clients have learned.
    confirmed: BTreeMap<u64, bool>,
}

impl World {
    fn step(&mut self, client: &mut Client) {
        let op = self.requests[client.request].clone();
        let next = match (self.fixture.responses.remove(&(client.request as u64)), op) {
            (None | Some(Err(ErrorCode::TooMany)), op) => return self.fixture.send(client.request as u64, op),
            (Some(Err(_)), Op::Add { producer, .. }) => end(producer, false, self.bumps),
            (Some(Err(_)), _) => INIT,
            (Some(Ok(producer)), Op::Add { members, .. }) => {
                let name = members[0].0.local();
                self.batches.push((producer, name.to_owned(), client.record));
                if !self.fixture.produce(producer, name, client.record) || self.rng.one_in(8) {
                    end(producer, false, self.bumps)
                } else if name == "a" {
                    add(producer, "b")
                } else {
                    self.may_commit.insert(client.record);
                    end(producer, true, self.bumps)
                }
            }
            (Some(Ok(producer)), op) => {
                if let Op::End { commits, .. } = op {
                    assert_eq!(self.stored(client.record), [commits; 2], "the response follows the outcome");
                    self.confirmed.insert(client.record, commits);
                }
                client.record = self.requests.len() as u64;
                add(producer, "a")
            }
        };
        client.request = self.requests.len();
        self.requests.push(next);
    }

    fn stored(&self, record: u64) -> [bool; 2] {
        ["a", "b"].map(|name| self.fixture.committed.contains(&(record, topic(name))))
    }

    fn deliver(&mut self) {
        let network = &mut self.fixture.network;
        let message = network.swap_remove(usize::try_from(self.rng.below(network.len() as u64)).unwrap());
        match self.rng.below(10) {
            0 => return,
            1 => network.push(message.clone()),
            _ => (),
        }
        self.fixture.deliver(message);
    }

    fn replay(&mut self) {
        let recent = &self.requests[self.requests.len().saturating_sub(8)..];
        if let Some(op) = self.rng.pick(recent).filter(|op| **op != INIT) {
            self.fixture.send(u64::MAX, op.clone());
        }
        if let Some((producer, name, record)) = self.rng.pick(&self.batches) {
            self.fixture.produce(*producer, name, *record);
        }
    }
}

#[test]
fn transactions_are_atomic_under_crashes_zombies_and_delays() {
    let mut commits = 0;
    for seed in 0..60 {
        let (batches, may_commit, confirmed) = Default::default();
        let fixture = Fixture::new();
        let rng = Rng::new(seed);
        let bumps = seed % 3 > 0;
        let mut world = World { fixture, rng, bumps, requests: vec![INIT; 2], batches, may_commit, confirmed };
        let mut clients = [0, 1].map(|request| Client { request, record: 0 });
        for _ in 0..3_000 {
            match world.rng.below(500) {
                0 => world.fixture.advance(TIMEOUT_MS),
                1 => clients.swap(0, 1),
                2..6 => world.step(&mut clients[1]),
                6..12 => world.fixture.restart(),
                12..40 => world.fixture.advance(150),
                40..70 if bumps => world.replay(),
                70..170 => world.step(&mut clients[0]),
                170..380 if !world.fixture.network.is_empty() => world.deliver(),
                _ => world.fixture.store(),
            }
            world.fixture.execute();
        }
        world.fixture.advance(TIMEOUT_MS);
        world.fixture.settle();
        assert!(world.fixture.coordinator.unfinished.is_empty(), "seed {seed}");
        for (record, _) in &world.fixture.committed {
            assert!(world.may_commit.contains(record) && world.stored(*record) == [true; 2], "seed {seed}: {record}");
        }
        commits += world.confirmed.values().filter(|commits| **commits).count();
    }
    assert!(commits > 500, "only {commits} commits");
}
