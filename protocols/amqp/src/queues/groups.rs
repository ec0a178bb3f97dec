//! Message groups: the messages with one `group-id` go to one consumer of a queue, until that consumer leaves.
//!
//! Groups are hashed into buckets, which bounds the memory. Consumers with different selectors own buckets independently, or one
//! could own a group whose messages it never takes.

use crate::queues::api::ConsumerHandle;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

const BUCKETS: usize = 1_024;

/// One bit for each bucket.
type BucketSet = [u64; BUCKETS / 64];

#[derive(Clone, Copy)]
pub(crate) struct Bucket(u16);

impl Bucket {
    pub(crate) fn of(group: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        hasher.write(group.as_bytes());
        Self((hasher.finish() % BUCKETS as u64) as u16)
    }

    fn is_in(self, set: Option<&BucketSet>) -> bool {
        set.and_then(|set| set.get(usize::from(self.0 / 64))).is_some_and(|word| word & (1 << (self.0 % 64)) != 0)
    }

    fn add_to(self, set: &mut BucketSet) {
        if let Some(word) = set.get_mut(usize::from(self.0 / 64)) {
            *word |= 1 << (self.0 % 64);
        }
    }
}

#[derive(Default)]
pub(crate) struct Groups {
    by_consumer: BTreeMap<ConsumerHandle, BucketSet>,
    /// The buckets that have an owner. Consumers without a selector have the empty one.
    by_selector: BTreeMap<String, BucketSet>,
    /// Grows when buckets lose their owner. The other consumers must then look at the messages that they have passed.
    pub epoch: u64,
}

impl Groups {
    /// Whether the bucket is the consumer's, or has no owner.
    pub(crate) fn allows(&self, bucket: Bucket, consumer: ConsumerHandle, selector: &str) -> bool {
        bucket.is_in(self.by_consumer.get(&consumer)) || !bucket.is_in(self.by_selector.get(selector))
    }

    pub(crate) fn assign(&mut self, bucket: Bucket, consumer: ConsumerHandle, selector: &str) {
        if !bucket.is_in(self.by_consumer.get(&consumer)) {
            bucket.add_to(self.by_consumer.entry(consumer).or_default());
            bucket.add_to(self.by_selector.entry(selector.to_owned()).or_default());
        }
    }

    /// Returns whether the consumer had any bucket.
    pub(crate) fn release(&mut self, consumer: ConsumerHandle, selector: &str) -> bool {
        let Some((own, all)) = self.by_consumer.remove(&consumer).zip(self.by_selector.get_mut(selector)) else {
            return false;
        };
        all.iter_mut().zip(own).for_each(|(word, own)| *word &= !own);
        if *all == BucketSet::default() {
            self.by_selector.remove(selector);
        }
        self.epoch += 1;
        true
    }
}
