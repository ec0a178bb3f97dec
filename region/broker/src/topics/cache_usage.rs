//! Cache memory accounting across topics, and the choice of the topic to evict from.
//!
//! **Invariants**
//! - I1  `total` is the sum of all records; topics and tenants with nothing cached are not listed.
//! - I2  a tenant within its share of the total is never evicted in favour of another. Within a tenant, the least recently used
//!   topic is evicted first.

use base::OwnerId;
use context::scheduling::{SchedulingClass, Share};
use std::collections::BTreeMap;
use std::ops::Bound;

#[derive(Debug, Default)]
struct Account {
    weight: u64,
    bytes: u64,
    by_age: BTreeMap<u64, OwnerId>,
}

#[derive(Clone, Copy, Debug)]
struct CachedTopic {
    class: SchedulingClass,
    age: u64,
    bytes: u64,
}

/// Cached bytes by tenant and topic, in the order of their last use.
#[derive(Debug, Default)]
pub(crate) struct CacheUsage {
    by_topic: BTreeMap<OwnerId, CachedTopic>,
    accounts: BTreeMap<SchedulingClass, Account>,
    total: u64,
    weights: u64,
    clock: u64,
    /// The last tenant evicted from. It stays the victim while over its share, which avoids scanning all tenants.
    victim: SchedulingClass,
}

impl CacheUsage {
    /// Marks a topic as used and records its cache size.
    pub(crate) fn record(&mut self, topic: OwnerId, Share { class, weight }: Share, bytes: u64) {
        if bytes == 0 {
            return self.forget(topic);
        }
        self.clock += 1;
        let account = self.accounts.entry(class).or_default();
        self.weights = self.weights + u64::from(weight) - std::mem::replace(&mut account.weight, weight.into());
        account.by_age.insert(self.clock, topic);
        account.bytes += bytes;
        self.total += bytes;
        if let Some(before) = self.by_topic.insert(topic, CachedTopic { class, age: self.clock, bytes }) {
            self.subtract(before);
        }
    }

    /// Removes a topic whose cache is empty.
    pub(crate) fn forget(&mut self, topic: OwnerId) {
        if let Some(before) = self.by_topic.remove(&topic) {
            self.subtract(before);
        }
    }

    /// Like [`Self::forget`], and returns what was recorded.
    pub(crate) fn take(&mut self, topic: OwnerId) -> Option<(Share, u64)> {
        let CachedTopic { class, bytes, .. } = *self.by_topic.get(&topic)?;
        let weight = self.accounts.get(&class)?.weight.try_into().ok()?;
        self.forget(topic);
        Some((Share { class, weight }, bytes))
    }

    /// The tenants that have something cached, from the one after `after`.
    pub(crate) fn classes_after(&self, after: Option<SchedulingClass>) -> impl Iterator<Item = SchedulingClass> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.accounts.range((from, Bound::Unbounded)).map(|(class, _)| *class)
    }

    /// A tenant's least recently used topic.
    pub(crate) fn oldest_of(&self, class: SchedulingClass) -> Option<OwnerId> {
        self.accounts.get(&class)?.by_age.first_key_value().map(|(_, topic)| *topic)
    }

    pub(crate) fn total(&self) -> u64 {
        self.total
    }

    pub(crate) fn bytes_of(&self, class: SchedulingClass) -> u64 {
        self.accounts.get(&class).map_or(0, |account| account.bytes)
    }

    /// The topic whose cache is evicted next (I2).
    pub(crate) fn next_victim(&mut self) -> Option<OwnerId> {
        let even = self.total / self.weights.max(1);
        let held = |account: &Account| account.bytes / account.weight.max(1);
        if self.accounts.get(&self.victim).is_none_or(|account| held(account) <= even) {
            self.victim = *self.accounts.iter().max_by_key(|(_, account)| held(account))?.0;
        }
        self.oldest_of(self.victim)
    }

    fn subtract(&mut self, CachedTopic { class, age, bytes }: CachedTopic) {
        let Some(account) = self.accounts.get_mut(&class) else { panic!("CacheUsage I1: a topic is in its account") };
        account.by_age.remove(&age);
        account.bytes -= bytes;
        self.total -= bytes;
        if account.by_age.is_empty() {
            self.weights -= account.weight;
            self.accounts.remove(&class);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(class: u64, weight: u32) -> Share {
        Share { class: SchedulingClass(class), weight }
    }

    #[test]
    fn the_total_follows_every_record_and_the_oldest_is_the_longest_untouched() {
        let mut cache = CacheUsage::default();
        for (topic, bytes) in [(1, 10), (2, 20), (1, 5)] {
            cache.record(OwnerId(topic), share(1, 1), bytes);
        }
        assert_eq!((cache.total(), cache.next_victim()), (25, Some(OwnerId(2))), "I1");
        cache.record(OwnerId(2), share(1, 1), 0);
        assert_eq!((cache.total(), cache.next_victim()), (5, Some(OwnerId(1))), "I1");
    }

    #[test]
    fn a_heavy_reader_evicts_only_its_own_topics_and_shares_follow_weights() {
        let mut cache = CacheUsage::default();
        cache.record(OwnerId(1), share(1, 3), 70);
        for topic in 2..100 {
            cache.record(OwnerId(topic), share(2, 1), 10);
            while cache.total() > 100 {
                let victim = cache.next_victim().unwrap();
                cache.forget(victim);
            }
        }
        assert_eq!([1, 2].map(|class| cache.bytes_of(SchedulingClass(class))), [70, 30], "CacheUsage I2");
        cache.record(OwnerId(1), share(1, 3), 100);
        assert_eq!(cache.next_victim(), Some(OwnerId(1)));
    }
}
