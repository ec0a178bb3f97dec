//! Random publishes from several regions, lookups, compactions, transactions, crashes and full disks, against a list of messages.

use super::world::{World, batch, message, single, text_of};
use crate::keys::Host;
use base::Position;
use managed::SetName;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::pulsar::MessageMetadata;

const KEYS: u64 = 40;

struct Message {
    position: Position,
    region: u8,
    time: u64,
    key: String,
    value: String,
}

#[derive(Default)]
struct Model(Vec<Message>);

impl Model {
    /// The index of each key's latest message up to a position.
    fn winners(&self, last: Position) -> BTreeMap<&str, usize> {
        let mut times = BTreeMap::new();
        let mut best = BTreeMap::new();
        for (index, message) in self.0.iter().enumerate().filter(|(_, message)| message.position <= last) {
            let time = times.entry((&message.key, message.region)).or_insert(0);
            *time = message.time.max(*time);
            let rank = best.entry(message.key.as_str()).or_insert((0, 0, 0));
            *rank = (*time, message.region, index).max(*rank);
        }
        best.into_iter().filter(|(key, _)| !key.is_empty()).map(|(key, (.., index))| (key, index)).collect()
    }

    fn get(&self, key: &str, last: Position) -> Option<String> {
        self.winners(last).get(key).map(|index| self.0[*index].value.clone()).filter(|value| !value.is_empty())
    }

    fn compacted(&self, horizon: Position) -> Vec<String> {
        let mut indexes: Vec<_> = self.winners(horizon).into_values().collect();
        indexes.sort_unstable();
        let live = indexes.into_iter().map(|index| &self.0[index]).filter(|message| !message.value.is_empty());
        live.map(|message| format!("{}={}", message.key, message.value)).collect()
    }

    fn publish(&mut self, world: &mut World, regions: u64) {
        let rng = &mut world.rng;
        let region = 1 + rng.below(regions) as u8;
        let time = 900_000 + self.0.len() as u64 / 8 + rng.below(12);
        let pair = |number| {
            let key = if rng.one_in(12) { String::new() } else { format!("k{}", rng.below(KEYS)) };
            (key, if rng.one_in(5) { String::new() } else { format!("v{}", self.0.len() + number) })
        };
        let pairs: Vec<_> = (0..1 + self.0.len() % 7).map(pair).collect();
        let texts: Vec<_> = pairs.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let metadata = MessageMetadata { publish_time: time, ..Default::default() };
        let data = if pairs.len() == 1 { single(region, metadata, &texts[0]) } else { batch(region, metadata, &texts) };
        let position = world.append(data);
        if world.topic.held_at.is_some() && world.rng.one_in(2) {
            world.topic.aborted.insert(position);
        } else {
            self.0.extend(pairs.into_iter().map(|(key, value)| Message { position, region, time, key, value }));
        }
        world.poll();
    }

    fn check_compacted(&self, world: &mut World) {
        let messages = world.compacted_messages();
        let horizon = world.topic.compacted().map_or(Position::EARLIEST, |summary| summary.horizon);
        assert!(horizon <= world.topic.stable());
        assert_eq!(messages, self.compacted(horizon));
    }

    fn check_all(&self, world: &mut World) {
        self.check_compacted(world);
        for key in (0..KEYS).map(|key| format!("k{key}")) {
            assert_eq!(world.get(&key), self.get(&key, world.topic.stable()), "{key}");
        }
    }
}

/// Only the chain and the committed sets have ledgers. Bookies delete the replicas of a ledger without metadata.
fn assert_no_leak(world: &mut World) {
    world.run_until(|_| true);
    let log = world.topic.log();
    let sets = [SetName::Keys, SetName::Compacted].into_iter().filter_map(|name| log.store().attached(name));
    let mut known: Vec<_> = sets.flat_map(|set| &set.ledgers).map(|ledger| ledger.id).collect();
    known.extend(log.chain().ledgers().map(|info| info.ledger));
    let storage = &mut world.topic.fixture.storage;
    let mut stored = storage.stored_ledgers();
    stored.retain(|ledger| !known.contains(ledger) && storage.meta().get(&format!("/ledgers/{}", ledger.0)).is_some());
    assert_eq!(stored, [], "host I1");
}

fn run_random(seed: u64) {
    let regions = 1 + seed % 3;
    let mut world = World::new(seed, 1_000);
    let mut model = Model::default();
    world.topic.is_replicated = regions > 1;
    // Each with the stable positions since it started.
    let mut lookups: BTreeMap<u64, (String, Vec<Position>)> = BTreeMap::new();
    for _ in 0..300 {
        match world.rng.below(100) {
            0..35 => model.publish(&mut world, regions),
            35..55 => {
                let key = format!("k{}", world.rng.below(KEYS));
                lookups.insert(world.start_lookup(key.as_bytes()), (key, Vec::new()));
            }
            55..59 => {
                world.engine.compact();
                world.poll();
            }
            59..62 => world.topic.held_at = world.topic.held_at.xor(Some(world.topic.stable())),
            62..64 => world.topic.roll_over(),
            64 => {
                world.crash();
                lookups.clear();
            }
            65 => model.check_compacted(&mut world),
            _ => (0..world.rng.below(40)).for_each(|_| _ = world.step()),
        }
        lookups.values_mut().for_each(|(_, positions)| positions.push(world.topic.stable()));
        for (id, result) in std::mem::take(&mut world.lookups) {
            let (key, positions) = lookups.remove(&id).unwrap();
            let value = text_of(result.unwrap());
            let entries = model.0.iter().map(|message| message.position);
            let since = entries.filter(|position| (positions[0]..=world.topic.stable()).contains(position));
            assert!(since.chain([positions[0]]).any(|last| model.get(&key, last) == value), "engine I1: seed {seed}");
        }
    }
    world.run_until(|world| !world.engine.is_compacting());
    world.compact().unwrap();
    assert!(world.compactions.iter().all(Result::is_ok), "seed {seed}: {:?}", world.compactions);
    model.check_all(&mut world);
    assert_no_leak(&mut world);
}

#[test]
fn lookups_and_compactions_agree_with_the_model() {
    (0..12).for_each(run_random);
}

/// A topic with a compacted log, flushed runs and a tail, whose next compaction has just started.
fn second_compaction() -> (World, Model) {
    let mut world = World::new(7, 2_000);
    let mut model = Model::default();
    (0..12).for_each(|_| model.publish(&mut world, 1));
    world.compact().unwrap();
    (0..12).for_each(|_| model.publish(&mut world, 1));
    world.topic.roll_over();
    world.engine.compact();
    world.poll();
    (world, model)
}

/// Calls `interrupt` after each number of steps of a compaction.
fn at_every_step(interrupt: impl Fn(&mut World, &Model)) {
    for steps in 0.. {
        let (mut world, model) = second_compaction();
        if !(0..steps).all(|_| world.step()) {
            return assert!(steps > 30 && world.compactions.len() == 1);
        }
        interrupt(&mut world, &model);
        assert_no_leak(&mut world);
    }
}

#[test]
fn a_crash_at_any_step_loses_nothing() {
    at_every_step(|world, model| {
        world.crash();
        model.check_compacted(world);
        assert_eq!(world.get("k3"), model.get("k3", Position::LATEST), "index I2, compaction I1");
        world.compact().unwrap();
        assert_eq!(world.compacted_messages(), model.compacted(Position::LATEST));
    });
}

#[test]
fn a_full_disk_at_any_step_fails_only_the_run() {
    at_every_step(|world, model| {
        world.topic.fixture.storage.is_full = true;
        world.run_until(|world| !world.engine.is_compacting());
        model.check_compacted(world);
        world.topic.fixture.storage.is_full = false;
        world.advance(Duration::from_secs(60));
        world.compact().unwrap();
        assert_eq!(world.compacted_messages(), model.compacted(Position::LATEST));
    });
}

#[test]
fn a_reset_at_any_step_leaves_nothing() {
    at_every_step(|world, _| {
        world.engine.reset(None);
        world.run_until(|world| !world.engine.is_resetting());
        let store = world.topic.log().store();
        assert_eq!((store.attached(SetName::Keys), store.attached(SetName::Compacted)), (None, None), "engine I3");
        assert!(!world.engine.is_compacting());
    });
}

#[test]
fn a_lookup_at_any_step_finds_the_value() {
    at_every_step(|world, model| {
        let keys = (0..KEYS).step_by(5).map(|key| format!("k{key}"));
        let ids: Vec<_> = keys.map(|key| (world.start_lookup(key.as_bytes()), key)).collect();
        world.run_until(|world| world.lookups.len() == ids.len());
        for (id, key) in ids {
            let found = world.lookups.remove(&id).unwrap().unwrap();
            assert_eq!(text_of(found), model.get(&key, Position::LATEST), "lookup I1");
        }
    });
}

#[test]
fn a_lost_index_is_rebuilt_from_both_logs() {
    let (mut world, mut model) = second_compaction();
    world.run_until(|world| !world.engine.is_compacting());
    (0..3).for_each(|_| model.publish(&mut world, 1));
    let request = managed::AttachmentRequest::Commit { sets: vec![crate::keys::stored::removal()] };
    world.topic.fixture.request(request).unwrap();
    world.crash();
    model.check_all(&mut world);
}

#[test]
fn regions_agree_whatever_the_order_of_arrival() {
    let at = |region, publish_time, pair| single(region, MessageMetadata { publish_time, ..Default::default() }, pair);
    // The clock of region 1 steps back.
    let first = at(1, 200, "k=first");
    let second = at(1, 50, "k=second");
    let remote = at(2, 100, "k=remote");
    for order in [[&first, &second, &remote], [&first, &remote, &second], [&remote, &first, &second]] {
        for compacted_after in 0..3 {
            let mut world = World::new(1, 1 << 20);
            for (index, entry) in order.into_iter().enumerate() {
                world.append(entry.clone());
                if index == compacted_after {
                    world.compact().unwrap();
                }
            }
            assert_eq!(world.get("k").as_deref(), Some("second"), "resolve I1, I2");
        }
    }
}

#[test]
fn a_replicated_topic_remembers_a_tombstone_for_the_grace_period() {
    let mut world = World::new(1, 1 << 20);
    world.topic.is_replicated = true;
    let at = |region, publish_time, pair| single(region, MessageMetadata { publish_time, ..Default::default() }, pair);
    world.append(at(1, 900_000, "k="));
    world.compact().unwrap();
    world.append(at(2, 800_000, "k=stranded"));
    world.compact().unwrap();
    assert_eq!((world.get("k"), world.compacted_messages()), (None, Vec::new()));
    assert!(world.lookup(b"k").unwrap().is_some());
    world.advance(Duration::from_millis(crate::keys::GRACE_MS));
    world.append(message("other=1"));
    world.compact().unwrap();
    assert_eq!(world.lookup(b"k"), Ok(None));
}
