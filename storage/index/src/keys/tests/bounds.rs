//! Memory, reads, stored size, job size and waiting lookups.

use super::world::{World, batch, compressed, message};
use crate::keys::{Host, LOOKUP_TIMEOUT, LOOKUPS_MAX, LookupError};
use managed::SetName;
use wire::pulsar::{CompressionType, MessageMetadata};

const BATCH: usize = 200;

/// Publishes one value for each of these keys, while a lookup keeps the index current.
fn fill(world: &mut World, keys: std::ops::Range<usize>) {
    for first in keys.step_by(BATCH) {
        let pairs: Vec<_> = (first..first + BATCH).map(|key| format!("key-{key}={key}")).collect();
        world.append(batch(1, MessageMetadata { publish_time: first as u64, ..Default::default() }, &pairs));
        world.get("absent");
    }
}

fn runs(world: &World) -> usize {
    world.topic.log().store().attached(SetName::Keys).unwrap().ledgers.len()
}

#[test]
fn many_keys_take_bounded_memory_and_a_small_index() {
    const KEYS: usize = 12_000;
    let mut world = World::new(1, 32 << 10);
    fill(&mut world, 0..KEYS);
    assert!((2..=12).contains(&runs(&world)), "{}", runs(&world));
    assert_eq!(world.compact(), Ok(0));
    assert!(world.memory_max <= 64 << 10, "index I3: {}", world.memory_max);
    let index = world.topic.log().store().attached(SetName::Keys).unwrap();
    assert!(index.ledgers.len() == 1 && index.bytes() < 22 * KEYS as u64, "{}", index.bytes());
    assert!(world.compacted_messages().into_iter().eq((0..KEYS).map(|key| format!("key-{key}={key}"))));
    assert_eq!(world.topic.log().chain().ledgers().filter(|info| info.closed_ms.is_some()).count(), 0);
}

#[test]
fn a_lookup_takes_two_reads_cold_and_none_from_the_cache() {
    let mut world = World::new(2, 32 << 10);
    fill(&mut world, 0..2_000);
    world.compact().unwrap();
    fill(&mut world, 2_000..4_000);
    assert!(runs(&world) > 3);
    world.topic.allowance = 1 << 20;
    world.crash();
    world.get("key-0"); // Loads the sparse indexes.
    for key in (1..4_000).step_by(331) {
        for reads_max in [2, 0] {
            let before = world.topic.fixture.storage.reads;
            assert_eq!(world.get(&format!("key-{key}")), Some(key.to_string()));
            let reads = world.topic.fixture.storage.reads - before;
            assert!(reads <= reads_max, "lookup I2: {reads} reads for key {key}");
        }
    }
}

#[test]
fn highly_compressed_batches_are_opened_a_few_per_job() {
    let mut world = World::new(3, 1 << 20);
    let entry = batch(1, compressed(CompressionType::Lz4), &[format!("a={}", "0".repeat(2 << 20))]);
    (0..6).for_each(|_| _ = world.append(entry.clone()));
    assert_eq!(world.get("b"), None);
    assert_eq!(world.topic.jobs_run, 3);
}

#[test]
fn lookups_that_wait_for_the_index_are_limited_in_number_and_time() {
    let mut world = World::new(4, 1 << 20);
    world.append(message("a=1"));
    (0..LOOKUPS_MAX).for_each(|_| _ = world.start_lookup(b"a"));
    assert_eq!(world.engine.get(0, b"a", &world.topic), Err(LookupError::TooMany), "engine I2");
    world.advance(LOOKUP_TIMEOUT);
    assert_eq!(world.lookups.values().filter(|result| **result == Err(LookupError::Behind)).count(), LOOKUPS_MAX);
    assert_eq!(world.get("a").as_deref(), Some("1"));
}
