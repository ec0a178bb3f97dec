//! How often a consumer may subscribe.
//!
//! **What**  A consumer is known by topic, host, name and number, as in Pulsar: it stays the same over new connections. Its period
//! begins with its first subscribe. Refused ones do not count.

use crate::fact::{Refusal, Why};
use crate::subscription::ConsumerSpec;
use base::{FixedMap, Mono, TopicName};
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;
use tenancy::Rate;

/// Consumers that are remembered; beyond that, those whose periods end first are forgotten.
const CONSUMERS_MAX: usize = 100_000;
/// Periods that are over and are forgotten with one subscribe.
const FORGOTTEN_AT_ONCE: usize = 8;

/// The consumers that subscribed lately, by hashes: their names may be long.
#[derive(Debug, Default)]
pub(crate) struct Subscribes {
    /// When the period ends, and the subscribes in it.
    periods: FixedMap<u64, (Mono, u64)>,
    by_end: BTreeSet<(Mono, u64)>,
}

impl Subscribes {
    /// Counts a subscribe.
    ///
    /// # Errors
    /// It is one too many.
    pub(crate) fn try_take(
        &mut self,
        now: Mono,
        topic: &TopicName,
        consumer: &ConsumerSpec,
        rate: Rate,
    ) -> Result<(), Refusal> {
        let Some(most) = rate.messages else { return Ok(()) };
        self.forget(now);
        let host = consumer.address.rsplit_once(':').map_or(consumer.address.as_str(), |(host, _)| host);
        let mut hasher = DefaultHasher::new();
        (topic, host, &consumer.name, consumer.key.consumer_id, rate.period_s).hash(&mut hasher);
        let who = hasher.finish();
        let (end, count) = self.periods.entry(who).or_default();
        if *end <= now {
            self.by_end.remove(&(*end, who));
            (*end, *count) = (now + Duration::from_secs(rate.period_s.into()), 0);
            self.by_end.insert((*end, who));
        }
        if *count >= most {
            let text = format!(
                "Subscribe limited by subscribe rate limit per consumer. Topic {topic} allows {most} in {} s: try again in {} s, \
                 or raise subscribeRate",
                rate.period_s,
                end.since(now).as_millis().div_ceil(1_000)
            );
            return Err((Why::NotAllowed, text));
        }
        *count += 1;
        Ok(())
    }

    fn forget(&mut self, now: Mono) {
        for _ in 0..FORGOTTEN_AT_ONCE {
            let is_full = self.periods.len() >= CONSUMERS_MAX;
            let Some((_, who)) = self.by_end.first().filter(|(end, _)| is_full || *end <= now) else { return };
            self.periods.remove(who);
            self.by_end.pop_first();
        }
    }
}
