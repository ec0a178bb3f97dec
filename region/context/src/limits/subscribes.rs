//! The per-consumer subscribe rate limit.
//!
//! As in Pulsar, a consumer is identified by topic, host, name and id, which survive reconnects. Its period starts with its first
//! subscribe. Rejected attempts do not count.

use api::client::ConsumerSpec;
use api::event::{BrokerError, ErrorCode};
use base::{FixedMap, Mono, TopicName};
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;
use tenancy::Rate;

/// Maximum number of tracked consumers; those whose periods end first are evicted.
const CONSUMERS_MAX: usize = 100_000;
/// Expired periods removed per subscribe.
const EXPIRED_AT_ONCE: usize = 8;

/// Recent subscribers, keyed by hash because their names may be long.
#[derive(Debug, Default)]
pub struct SubscribeLimiter {
    /// When the period ends, and the subscribes in it.
    periods: FixedMap<u64, (Mono, u64)>,
    by_end: BTreeSet<(Mono, u64)>,
}

impl SubscribeLimiter {
    /// Counts a subscribe.
    ///
    /// # Errors
    /// The rate is exceeded.
    pub fn try_take(
        &mut self,
        now: Mono,
        topic: &TopicName,
        consumer: &ConsumerSpec,
        rate: Rate,
    ) -> Result<(), BrokerError> {
        let Some(limit) = rate.messages else { return Ok(()) };
        self.expire(now);
        let host = consumer.address.rsplit_once(':').map_or(consumer.address.as_str(), |(host, _)| host);
        let mut hasher = DefaultHasher::new();
        (topic, host, &consumer.name, consumer.key.consumer_id, rate.period_s).hash(&mut hasher);
        let key = hasher.finish();
        let (end, count) = self.periods.entry(key).or_default();
        if *end <= now {
            self.by_end.remove(&(*end, key));
            *end = now + Duration::from_secs(rate.period_s.into());
            *count = 0;
            self.by_end.insert((*end, key));
        }
        if *count >= limit {
            let text = format!(
                "Subscribe limited by subscribe rate limit per consumer. Topic {topic} allows {limit} in {} s: try again in {} s, \
                 or raise subscribeRate",
                rate.period_s,
                end.since(now).as_millis().div_ceil(1_000)
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        *count += 1;
        Ok(())
    }

    fn expire(&mut self, now: Mono) {
        for _ in 0..EXPIRED_AT_ONCE {
            let is_full = self.periods.len() >= CONSUMERS_MAX;
            let Some((_, key)) = self.by_end.first().filter(|(end, _)| is_full || *end <= now) else { return };
            self.periods.remove(key);
            self.by_end.pop_first();
        }
    }
}
