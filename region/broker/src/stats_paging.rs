//! The stats of all loaded topics, a few at a time: with 100,000 topics they take longer than connections should wait.
//!
//! **Invariants**
//! - I1  a portion holds at least one topic that is left, and ends with the first that makes it as heavy as the [`PagePacer`] allows.
//! - I2  a topic that is loaded all the while is in exactly one portion; slots are never reused.
//!
//! **Not here**  What a topic tells of itself (`topic::snapshot`), and who asks for the next portion (`admin`).

use crate::admin_command::AdminReply;
use crate::topic::TopicEnv;
use crate::topics::Topics;
use base::{Mono, OwnerId};
use std::ops::Bound;

/// Topics, subscriptions, producers and consumers of one portion. The most are some two milliseconds of work for their stats, and
/// a fraction of that for their bare numbers.
const WEIGHT_MIN: usize = 24;
const WEIGHT_MAX: usize = 300;
/// From one portion to the next, for each of them that the next may hold. More than the bare numbers of one take, or portions would
/// make each other grow.
const MICROS_PER_WEIGHT: u128 = 4;
/// The least portion grows by one with so many loaded topics.
const TOPICS_PER_WEIGHT: usize = 500;

/// How heavy portions are. A message waits for one at each of its steps, so on a calm node they are light. They grow with
/// the turns of a busy node, which are long anyway, and with its topics: else the last would come too late.
#[derive(Debug, Default)]
pub(crate) struct PagePacer {
    last: Mono,
}

impl PagePacer {
    /// Of the portion that is taken now.
    pub(crate) fn weight(&mut self, now: Mono, after: Option<OwnerId>, topics: usize) -> usize {
        let waited = now.since(std::mem::replace(&mut self.last, now)).as_micros();
        let earned = after.map_or(0, |_| usize::try_from(waited / MICROS_PER_WEIGHT).unwrap_or(usize::MAX));
        earned.max(topics / TOPICS_PER_WEIGHT).clamp(WEIGHT_MIN, WEIGHT_MAX)
    }
}

impl Topics {
    /// The stats of the portion that follows `after`, where an earlier one ended.
    pub(crate) fn stats_page(&mut self, after: Option<OwnerId>, env: &TopicEnv<'_>) -> AdminReply {
        let (slots, last) = self.slots_after(after, env.now.mono);
        let stats = |slot| {
            let stored = self.by_slot.get(slot).map(|topic| (topic.name.clone(), topic.stats(env)));
            stored.or_else(|| self.non_persistent.get(slot).map(|topic| (topic.name.clone(), topic.stats(env))))
        };
        AdminReply::Topics { list: slots.iter().filter_map(stats).collect(), last }
    }

    /// Its bare numbers.
    pub(crate) fn metrics_page(&mut self, after: Option<OwnerId>, env: &TopicEnv<'_>) -> AdminReply {
        let (slots, last) = self.slots_after(after, env.now.mono);
        let mut list = Vec::with_capacity(slots.len());
        for slot in slots {
            let stored = self.by_slot.get(&slot).map(|topic| topic.metrics(env));
            if let Some(mut one) = stored.or_else(|| self.non_persistent.get(&slot).map(|topic| topic.metrics(env))) {
                one.namespace_counters = self.namespace_counters.add(slot, &one);
                list.push(one);
            }
        }
        AdminReply::TopicMetrics { list, last }
    }

    /// The topics of a portion, and the last of them if there are more.
    fn slots_after(&mut self, after: Option<OwnerId>, now: Mono) -> (Vec<OwnerId>, Option<OwnerId>) {
        let weight_max = self.pacer.weight(now, after, self.by_name.len());
        let from = after.map_or(Bound::Unbounded, Bound::Excluded); // I2
        let (mut slots, mut weight) = (Vec::new(), 0);
        let stored = self.by_slot.range((from, Bound::Unbounded)).map(|(slot, topic)| {
            (*slot, topic.producers.len() + topic.subs.by_id.len() + topic.subs.index.consumers())
        });
        let non_persistent = self.non_persistent.range((from, Bound::Unbounded)).map(|(slot, topic)| {
            let consumers: usize = topic.subs.values().map(|sub| 1 + sub.len()).sum();
            (*slot, topic.producers.len() + consumers)
        });
        let mut rest = merged(stored, non_persistent);
        while weight < weight_max
            && let Some((slot, more)) = rest.next()
        {
            weight += 1 + more;
            slots.push(slot); // I1
        }
        let last = if rest.next().is_some() { slots.last().copied() } else { None };
        (slots, last)
    }
}

type WeightedSlot = (OwnerId, usize);

/// Both in the order of their slots, of which no two are the same.
fn merged(
    one: impl Iterator<Item = WeightedSlot>,
    other: impl Iterator<Item = WeightedSlot>,
) -> impl Iterator<Item = WeightedSlot> {
    let (mut one, mut other) = (one.peekable(), other.peekable());
    std::iter::from_fn(move || match (one.peek(), other.peek()) {
        (Some((a, _)), Some((b, _))) if a < b => one.next(),
        (Some(_), None) => one.next(),
        (_, Some(_)) => other.next(),
        (None, None) => None,
    })
}
