//! Simulation of crashes and takeovers between any two effects, with lost and reordered responses, against the model.
//!
//! One seed is one run. Owners come and go (even while the previous one still considers itself the owner), and requests and
//! responses are delivered individually, in any order, or never. Then all faults are healed and the system must quiesce. Checked:
//! nothing persisted is lost, moved or stored twice; order per owner; the cursors are in a state that the completions allow;
//! trimming removes only entries that are no longer needed.

use super::model::positions;
use super::world::{Check, World};
use crate::testing::Executed;
use crate::{Entry, ManagedEffect, ManagedEvent, Read, ReadId};
use base::{NodeId, Position};
use std::collections::{BTreeMap, BTreeSet};

impl World {
    // ---- faults ----

    /// Crashes, replaces or closes the newest owner, or stops or restarts a bookie.
    fn inject_fault(&mut self) -> Check {
        let Some(newest) = self.newest() else { return Ok(()) };
        match self.rng.below(8) {
            0..3 => {
                // A crash: its requests may still be executed, but it receives no more responses.
                if let Some(owner) = self.owners.get_mut(&newest) {
                    owner.stopped = true;
                    owner.dead = true;
                }
                self.start_owner();
            }
            3..5 => self.start_owner(),
            5 => {
                if let Some(owner) = self.owners.get_mut(&newest) {
                    owner.log.close(self.now, &mut owner.fx);
                }
            }
            _ => self.down = if self.down.is_none() { Some(NodeId(self.rng.range(1, 4))) } else { None },
        }
        if self.options.replication.ensemble() == 1 {
            self.down = None;
        }
        let ids: Vec<u64> = self.owners.keys().copied().collect();
        ids.into_iter().try_for_each(|id| self.collect(id))
    }

    fn step(&mut self) -> Check {
        if self.newest().is_none_or(|id| self.owners[&id].stopped) {
            self.start_owner();
            let newest = self.next_owner - 1;
            self.collect(newest)?;
        }
        match self.rng.below(200) {
            0..130 => self.deliver_one(),
            130..190 => self.act(),
            190..198 => self.tick(),
            _ => self.inject_fault(),
        }
    }

    /// Heals all faults and runs until the newest owner has nothing pending.
    fn heal(&mut self) -> Check {
        self.healing = true;
        self.down = None;
        for _ in 0..400 {
            while !self.net.is_empty() {
                self.deliver_one()?;
            }
            let newest = self.newest().unwrap();
            let owner = &self.owners[&newest];
            if owner.stopped {
                self.start_owner();
                let newest = self.next_owner - 1;
                self.collect(newest)?;
            } else if owner.log.is_open() && self.is_quiet(newest) {
                return self.check_final_state(newest);
            } else {
                self.tick()?;
            }
        }
        Err(format!("no rest: {:?}", self.owners[&self.newest().unwrap()]))
    }

    fn is_quiet(&self, id: u64) -> bool {
        let owner = &self.owners[&id];
        let answered = owner.history.as_ref().is_none_or(|history| history.done + 1 == history.states.len());
        owner.adds.is_empty() && owner.reads.is_empty() && answered
    }

    /// Reads everything back, from the bookies.
    fn check_final_state(&mut self, id: u64) -> Check {
        self.check_cursors()?;
        let mut next = Position::EARLIEST;
        let mut seen = BTreeSet::new();
        loop {
            let Some(owner) = self.owners.get_mut(&id) else { return Ok(()) };
            owner.log.read_path_mut().evict_to(0);
            let entries = match owner.log.read(self.now, next, 7, 90, &mut owner.fx) {
                Read::AtTail => break,
                Read::Ready(entries) => entries,
                Read::Pending(read) => self.finish_read(id, read)?,
                Read::Busy => return Err("busy at rest".to_owned()),
            };
            self.observe_all(&entries)?;
            seen.extend(entries.iter().map(|entry| entry.position));
            next = entries[entries.len() - 1].position.next();
        }
        if seen != positions(&self.owners[&id].log).into_iter().collect() {
            return Err("reading skips entries".to_owned());
        }
        self.check_gone(id)?;
        self.check_order()
    }

    fn finish_read(&mut self, id: u64, read: ReadId) -> Result<Vec<Entry>, String> {
        for _ in 0..1000 {
            let Some(owner) = self.owners.get_mut(&id) else { break };
            let mut found = None;
            if let (true, Some(due)) = (owner.fx.is_empty(), owner.log.next_deadline()) {
                self.now.mono = self.now.mono.max(due);
                owner.log.on_deadline(self.now, &mut owner.fx);
            }
            for effect in owner.fx.take() {
                match effect {
                    ManagedEffect::Event(ManagedEvent::ReadDone { read: done, result }) if done == read => {
                        found = Some(result.map_err(|error| error.to_string()));
                    }
                    ManagedEffect::Event(_) => (),
                    other => {
                        if let Executed::Response(answer) = self.storage.execute(other) {
                            answer.deliver(self.now, &mut owner.log, &mut owner.fx);
                        }
                    }
                }
            }
            if let Some(result) = found {
                return result;
            }
        }
        Err("a read does not end".to_owned())
    }
}

fn run(seed: u64) -> Result<World, String> {
    let mut world = World::new(seed);
    for _ in 0..700 {
        world.step()?;
        world.check_cursors()?;
    }
    world.heal()?;
    Ok(world)
}

fn number_from(variable: &str, otherwise: u64) -> u64 {
    std::env::var(variable).ok().and_then(|text| text.parse().ok()).unwrap_or(otherwise)
}

#[test]
fn acknowledged_state_survives_any_crash_and_takeover() {
    let first = number_from("MANAGED_SEED", 0);
    let count = number_from("MANAGED_SEEDS", 150);
    let mut events: BTreeMap<&str, u64> = BTreeMap::new();
    for seed in first..first + count {
        match run(seed) {
            Err(violation) => panic!("MANAGED_SEED={seed} MANAGED_SEEDS=1: {violation}"),
            Ok(world) => world.events.iter().for_each(|(kind, n)| *events.entry(kind).or_default() += n),
        }
    }
    println!("{events:?}");
    let wanted =
        ["opened", "persisted", "adds unknown", "fenced", "read", "cursor done", "checkpointed", "trimmed", "closed"];
    assert!(count < 100 || wanted.iter().all(|kind| events.get(kind).is_some_and(|n| *n > count / 4)), "{events:?}");
}

#[test]
fn every_seeded_bug_is_noticed() {
    for bug in crate::testing::SEEDED_BUGS {
        let notices = |seed: &u64| {
            std::panic::catch_unwind(|| base::seeded::with(Some(bug), || run(*seed)))
                .map_or(true, |check| check.is_err())
        };
        let found = (0..400).find(notices);
        assert!(found.is_some(), "{bug:?} goes unnoticed");
        println!("seeded bug: {bug} | tests of managed | {} seeds | ", found.unwrap_or(0) + 1);
    }
}

#[test]
fn the_same_seed_is_the_same_run() {
    let trace = |seed| {
        let mut world = World::new(seed);
        (0..400).for_each(|_| world.step().unwrap());
        format!("{world:?}")
    };
    assert_eq!(trace(3), trace(3));
}
