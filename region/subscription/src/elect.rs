//! Election of the active consumer of a Failover subscription.
//!
//! Only the highest priority is eligible. For a partition, the partition index selects among the consumers in name order. For a
//! non-partitioned topic, consistent hashing picks the name that follows the topic on a ring, so a join or leave moves few
//! topics. Both rules and their hashes are Pulsar's, so a migrated topic keeps its active consumer.
//!
//! **Invariants**
//! - I1  ties between consumers of the same name go to the oldest, so a newcomer displaces none of them.

use super::consumer::{Consumer, Consumers};
use api::client::ConsumerKey;
use base::{SmallMap, TopicName};
use wire::payload::murmur3_32;

/// Points per consumer name on the hash ring.
const RING_POINTS: u32 = 100;
/// The largest point on the ring.
const RING_END: u32 = u32::MAX >> 1;
/// Bytes of a name that are hashed, once for each point.
const NAME_BYTES_HASHED: usize = 4096;
/// Up to this many consumers, all are notified of a change, as in Pulsar. Above it, only the two affected are.
const NOTIFY_ALL_MAX: usize = 100;

/// Priority, distance (without partitions), name (with partitions), order of joining (I1).
type Rank = (i32, u32, Box<str>, u64);

/// The consumers in the order in which they are considered.
#[derive(Debug, Default)]
pub(crate) struct Candidates(SmallMap<Rank, ConsumerKey>);

impl Candidates {
    pub(super) fn add(&mut self, consumer: &Consumer, partition: i32) {
        self.0.insert(rank(consumer, partition), consumer.spec.key);
    }

    pub(super) fn remove(&mut self, consumer: &Consumer, partition: i32) {
        self.0.remove(&rank(consumer, partition));
    }

    /// The consumer that should be active.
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

/// Adds the consumers to notify to `unannounced`; `changed` is the former and the new active consumer.
pub(crate) fn record_change(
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

/// The clockwise distance on the ring from a topic to the next point of a consumer's name.
pub fn distance(topic: &TopicName, name: &str) -> u32 {
    let from = ring_point(topic.to_string().as_bytes());
    let name = &name.as_bytes()[..name.len().min(NAME_BYTES_HASHED)];
    let points = (0..RING_POINTS).map(|number| ring_point(&[name, number.to_string().as_bytes()].concat()));
    points.map(|point| point.wrapping_sub(from) & RING_END).min().unwrap_or(RING_END)
}
