//! Paging of the stats of all loaded topics: 100,000 topics in one step would stall connections.
//!
//! **Invariants**
//! - I1  a page holds at least one remaining topic, and ends with the first that reaches the weight set by [`PagePacer`].
//! - I2  a topic that stays loaded throughout is in exactly one page; slots are never reused.
//!
//! **Out of scope**  A topic's own stats (`topic::stats`), requesting the next page (`admin`).

use crate::topics::Topics;
use crate::topics::evicted::Place;
use crate::topics::evicted_metrics::{cursor_at, place_of};
use api::admin_command::AdminReply;
use api::stats::TopicMetrics;
use base::{Domain, Mono, OwnerId, TenantName, TopicName};
use std::ops::Bound;
use topic::TopicEnv;

/// Bounds on a page's topics, subscriptions, producers and consumers. The maximum takes about two milliseconds for stats, and a
/// fraction of that for metrics.
const WEIGHT_MIN: usize = 24;
const WEIGHT_MAX: usize = 300;
/// Time between pages that earns one unit of weight. More than one unit's metrics take, or pages would make each other grow.
const MICROS_PER_WEIGHT: u128 = 4;
/// The minimum page weight grows by one per this many loaded topics.
const TOPICS_PER_WEIGHT: usize = 500;
/// Up to this many topics of a tenant are found by name, so that its pages cost the same however many topics other tenants have.
const TENANT_TOPICS_MAX: usize = 2_000;

/// Chooses page weights. A message waits for one page at each of its steps, so pages are small on an idle node. They grow on a
/// busy node, whose steps are long anyway, and with the topic count, so that the last page is not late.
#[derive(Debug, Default)]
pub(crate) struct PagePacer {
    last: Mono,
}

impl PagePacer {
    /// The weight of the next page.
    pub(crate) fn weight(&mut self, now: Mono, after: Option<OwnerId>, topics: usize) -> usize {
        let waited = now.since(std::mem::replace(&mut self.last, now)).as_micros();
        let earned = after.map_or(0, |_| usize::try_from(waited / MICROS_PER_WEIGHT).unwrap_or(usize::MAX));
        earned.max(topics / TOPICS_PER_WEIGHT).clamp(WEIGHT_MIN, WEIGHT_MAX)
    }
}

impl Topics {
    /// The stats of the page that starts after `after`.
    pub(crate) fn stats_page(&mut self, after: Option<OwnerId>, env: &TopicEnv<'_>) -> AdminReply {
        let (slots, last) = self.slots_after(after, env.now.mono);
        let stats = |slot| {
            let stored = self.by_slot.get(slot).map(|topic| (topic.path.log.name().clone(), topic.stats(env)));
            stored.or_else(|| self.non_persistent.get(slot).map(|topic| (topic.name.clone(), topic.stats(env))))
        };
        AdminReply::Topics { list: slots.iter().filter_map(stats).collect(), last }
    }

    /// The metrics of the page that starts after `after`. The evicted topics follow the loaded ones.
    pub(crate) fn metrics_page(
        &mut self,
        tenant: Option<&TenantName>,
        after: Option<OwnerId>,
        env: &TopicEnv<'_>,
    ) -> AdminReply {
        if let Some(place) = after.and_then(place_of) {
            return self.evicted_page(tenant, place, env);
        }
        let (slots, last) = match tenant {
            Some(tenant) => self.slots_of(tenant, after, env),
            None => self.slots_after(after, env.now.mono),
        };
        let mut list = Vec::with_capacity(slots.len());
        for slot in slots {
            let stored = self.by_slot.get(&slot).map(|topic| match &topic.expected {
                // It is being loaded again, and knows nothing yet.
                Some(summary) => summary.metrics(topic.path.log.name().clone(), env),
                None => TopicMetrics { features: topic.feature_metrics(env.now.mono), ..topic.metrics(env) },
            });
            if let Some(mut one) = stored.or_else(|| self.non_persistent.get(&slot).map(|topic| topic.metrics(env))) {
                one.namespace_counters = self.namespace_counters.add(slot, &one);
                list.push(one);
            }
        }
        let first_evicted = (self.evicted.len() > 0).then(|| cursor_at(Place::default()));
        AdminReply::TopicMetrics { list, last: last.or(first_evicted) }
    }

    /// Like [`Self::slots_after`], for one tenant. A page may be empty.
    fn slots_of(&mut self, tenant: &TenantName, after: Option<OwnerId>, env: &TopicEnv<'_>) -> Page {
        let Some((first, _)) = env.core.directory.namespaces_of(tenant).next() else { return (Vec::new(), None) };
        let own = [Domain::Persistent, Domain::NonPersistent].into_iter().flat_map(|domain| {
            let from = self.by_name.range(TopicName::min_in(domain, first.clone())..);
            from.take_while(move |(name, _)| name.domain() == domain && name.tenant() == tenant)
        });
        let mut own: Vec<OwnerId> = own.map(|(_, slot)| *slot).take(TENANT_TOPICS_MAX + 1).collect();
        if own.len() > TENANT_TOPICS_MAX {
            let (mut slots, last) = self.slots_after(after, env.now.mono);
            slots.retain(|slot| {
                self.by_slot.get(slot).is_some_and(|topic| topic.path.log.name().tenant() == tenant)
                    || self.non_persistent.get(slot).is_some_and(|topic| topic.name.tenant() == tenant)
            });
            return (slots, last);
        }
        own.retain(|slot| Some(*slot) > after);
        own.sort_unstable();
        page(own.into_iter().flat_map(|slot| self.weighted((Bound::Included(slot), Bound::Included(slot)))), WEIGHT_MAX)
    }

    fn slots_after(&mut self, after: Option<OwnerId>, now: Mono) -> Page {
        let weight_max = self.pacer.weight(now, after, self.by_name.len());
        page(self.weighted((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded)), weight_max) // I2
    }

    fn weighted(&self, slots: (Bound<OwnerId>, Bound<OwnerId>)) -> impl Iterator<Item = WeightedSlot> {
        let stored = self.by_slot.range(slots).map(|(slot, topic)| {
            (
                *slot,
                topic.path.publishing.producers.len() + topic.path.subs.by_id.len() + topic.path.subs.index.consumers(),
            )
        });
        let non_persistent = self.non_persistent.range(slots).map(|(slot, topic)| {
            let consumers: usize = topic.subs.values().map(|sub| 1 + sub.consumers.len()).sum();
            (*slot, topic.producers.len() + consumers)
        });
        merged(stored, non_persistent)
    }
}

/// The topics of a page, and its last topic if more follow.
type Page = (Vec<OwnerId>, Option<OwnerId>);

fn page(mut rest: impl Iterator<Item = WeightedSlot>, weight_max: usize) -> Page {
    let mut slots = Vec::new();
    let mut weight = 0;
    while weight < weight_max
        && let Some((slot, more)) = rest.next()
    {
        weight += 1 + more;
        slots.push(slot); // I1
    }
    let last = if rest.next().is_some() { slots.last().copied() } else { None };
    (slots, last)
}

type WeightedSlot = (OwnerId, usize);

/// Merges two sorted lists of distinct slots.
fn merged(
    one: impl Iterator<Item = WeightedSlot>,
    other: impl Iterator<Item = WeightedSlot>,
) -> impl Iterator<Item = WeightedSlot> {
    let mut one = one.peekable();
    let mut other = other.peekable();
    std::iter::from_fn(move || match (one.peek(), other.peek()) {
        (Some((a, _)), Some((b, _))) if a < b => one.next(),
        (Some(_), None) => one.next(),
        (_, Some(_)) => other.next(),
        (None, None) => None,
    })
}
