//! Which consumer of a Failover subscription is active.
//!
//! **What**  One of those with the highest priority. For a partition it is the one that the partition's number points to in the
//! order of names, so that partitions spread over the consumers. For a topic without partitions it is the one whose name stands
//! next to the topic on a ring of hashes: many topics spread as well, and whoever comes or goes changes few of them. Both are
//! Pulsar's rules, with the same hashes: a topic that comes from there keeps its consumer.
//!
//! **Invariants**
//! - I1  consumers of the same name are told apart by who came first, so that a newcomer takes the place of none of them.

use super::consumer::{Consumer, ConsumerKey, Consumers};
use base::{SmallMap, TopicName};
use wire::payload::murmur3_32;

/// Places of each name on the ring.
const RING_POINTS: u32 = 100;
/// The ring has places from 0 to this one.
const RING_END: u32 = u32::MAX >> 1;
/// Bytes of a name that decide its places; each place hashes them again.
const NAME_BYTES_HASHED: usize = 4096;
/// Up to this many consumers, all hear of a new active one, as in Pulsar. Of more, only the two whose state changed do.
const NOTIFY_ALL_MAX: usize = 100;

/// Priority, distance (without partitions), name (with partitions), order of joining (I1).
type Rank = (i32, u32, Box<str>, u64);

/// The consumers in the order in which they are considered.
#[derive(Debug, Default)]
pub(super) struct Candidates(SmallMap<Rank, ConsumerKey>);

impl Candidates {
    pub(super) fn add(&mut self, consumer: &Consumer, partition: i32) {
        self.0.insert(rank(consumer, partition), consumer.spec.key);
    }

    pub(super) fn remove(&mut self, consumer: &Consumer, partition: i32) {
        self.0.remove(&rank(consumer, partition));
    }

    /// Who shall be active.
    pub(super) fn elect(&self, partition: i32) -> Option<ConsumerKey> {
        let highest = self.0.keys().next()?.0;
        let index = usize::try_from(partition).unwrap_or(0);
        let best = self.0.keys().take_while(|rank| rank.0 == highest).take(index + 1).count();
        self.0.values().nth(index % best).copied()
    }
}

fn rank(Consumer { spec, joined, .. }: &Consumer, partition: i32) -> Rank {
    let (distance, name) = if partition < 0 { (spec.distance, "") } else { (0, spec.name.as_str()) };
    (spec.priority_level, distance, name.into(), *joined)
}

/// Adds to `unannounced` those who must hear that the active consumer changed between `changed`.
pub(super) fn record_change(
    unannounced: &mut Vec<ConsumerKey>,
    consumers: &Consumers,
    changed: [Option<ConsumerKey>; 2],
) {
    if consumers.len() <= NOTIFY_ALL_MAX {
        *unannounced = consumers.keys();
        return;
    }
    unannounced.extend(changed.into_iter().flatten().filter(|key| consumers.contains(*key)));
    unannounced.sort_unstable();
    unannounced.dedup();
}

fn ring_point(text: &[u8]) -> u32 {
    murmur3_32(text) & RING_END
}

/// The way from a topic to the next place of a consumer's name, going up and round.
pub(crate) fn distance(topic: &TopicName, name: &str) -> u32 {
    let from = ring_point(topic.to_string().as_bytes());
    let name = &name.as_bytes()[..name.len().min(NAME_BYTES_HASHED)];
    let points = (0..RING_POINTS).map(|number| ring_point(&[name, number.to_string().as_bytes()].concat()));
    points.map(|point| point.wrapping_sub(from) & RING_END).min().unwrap_or(RING_END)
}
