//! Keeps the loaded topics without clients within their memory budget, and within their tenants' limits (ADR 0070).
//!
//! **States**  A topic: in use → idle (it has no clients) → selected (it finishes its work) → closing → evicted (`evicted`).
//! A request returns it to the first state.
//!
//! **Invariants**
//! - I1  a topic with a client is never evicted, whatever the budget.
//! - I2  the tenant that is furthest over its share of the budget loses its least recently used topic.
//! - I3  no request fails because of an eviction. A topic that is requested while it closes is loaded again at once, and its new
//!   instance opens the log when the old one has closed it.
//!
//! **Out of scope**  Whether a topic has work, and its summary (`topic::persistent::eviction`).
//!
//! **Tests**  `topic_tests/eviction.rs`.

mod replicas;

use crate::topics::cache_usage::CacheUsage;
use base::timers::Timers;
use base::{Backoff, Mono, OwnerId, RequestId, earliest};
use context::BrokerContext;
use context::scheduling::{SchedulingClass, Share};
use meta_api::MetaResponse;
use replicas::IdleReplicas;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use topic::Topic;

/// Topics that one step selects, and the pause between steps.
pub(crate) const SELECTED_PER_STEP: usize = 64;
const STEP_INTERVAL: Duration = Duration::from_millis(5);
/// A selected topic is left alone for this long, because a client often follows the request that has loaded it.
const GRACE: Duration = Duration::from_millis(100);
/// The pause between two attempts to evict a selected topic.
const RETRY: Backoff = Backoff::new(Duration::from_millis(10), Duration::from_secs(30));
/// After this many attempts, other topics are selected in its place.
const QUICK_ATTEMPTS: u32 = 8;
const TENANTS_PER_REVIEW: usize = 250;
/// Roughly the memory that replication to one region adds to a topic.
const LINK_BYTES: usize = 24 << 10;
/// The same for a group coordinator.
const COORDINATOR_BYTES: usize = 32 << 10;

#[derive(Debug, Default)]
pub(crate) struct Eviction {
    idle: CacheUsage,
    /// The replicated ones among them.
    replicas: IdleReplicas,
    /// The selected topics whose memory is expected to be free soon.
    leaving: CacheUsage,
    /// For each selected topic, the attempts so far.
    attempts: BTreeMap<OwnerId, u32>,
    timers: Timers,
    /// Each closing topic, with the instance that waits for it (I3).
    closing: BTreeMap<OwnerId, Option<OwnerId>>,
    /// Each waiting instance, with the response to its first request.
    successors: BTreeMap<OwnerId, Option<(RequestId, MetaResponse)>>,
    /// The idle topics that another region has evicted. They are selected first, whatever the budget.
    following: BTreeSet<OwnerId>,
    /// The tenants that may be over their limit for caches.
    short: BTreeSet<SchedulingClass>,
    /// The next review of tenants continues after this one.
    last_reviewed: Option<SchedulingClass>,
    /// When to select topics next.
    review_at: Option<Mono>,
    paused_until: Mono,
    pub(crate) evictions_total: u64,
}

/// What follows when a topic is gone.
pub(super) enum Departure {
    /// It has closed for an eviction, and was not requested meanwhile.
    Evicted,
    /// A new instance has waited for it, and gets this response now.
    Succeeded(RequestId, MetaResponse),
    Other,
}

impl Eviction {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let review_at = earliest(self.review_at, self.replicas.next_deadline());
        earliest(self.timers.next(), review_at.map(|at| at.max(self.paused_until)))
    }

    /// Called when the budget has changed.
    pub(crate) fn review_now(&mut self) {
        self.review_at = Some(Mono(0));
    }

    /// Called periodically, because a tenant's other state may have grown. Many tenants take turns.
    pub(crate) fn review_tenants(&mut self) {
        let next: Vec<_> = self.idle.classes_after(self.last_reviewed).take(TENANTS_PER_REVIEW).collect();
        self.last_reviewed = next.get(TENANTS_PER_REVIEW - 1).copied();
        self.short.extend(next);
        if !self.short.is_empty() {
            self.review_now();
        }
    }

    /// Called after a topic has settled.
    pub(super) fn observe(&mut self, now: Mono, topic: &mut Topic, share: Share, core: &BrokerContext) {
        if !topic.is_evictable(core) {
            return self.record_use(topic); // I1
        }
        let slot = topic.path.log.slot();
        if topic.is_evicted_elsewhere() && !self.attempts.contains_key(&slot) {
            self.following.insert(slot);
            self.review_now();
        }
        if topic.is_listed_for_eviction {
            return;
        }
        topic.is_listed_for_eviction = true;
        let regions = topic.path.log.settings().remote_regions.len();
        let coordinator_bytes = if topic.path.log.name().is_group_coordinator() { COORDINATOR_BYTES } else { 0 };
        self.idle.record(slot, share, (topic.memory_bytes() + regions * LINK_BYTES + coordinator_bytes) as u64);
        if regions > 0 && core.options.evicts_topics() {
            self.replicas.add(now, slot);
        }
        if topic.tenant_account().cache_excess() > 0 {
            self.short.insert(share.class);
        }
        if self.idle.total() > core.options.idle_topic_bytes_max || !self.short.is_empty() {
            self.review_now();
        }
    }

    /// Takes a topic off the lists. If it is idle when it has settled, it is the most recently used one.
    pub(super) fn record_use(&mut self, topic: &mut Topic) {
        if std::mem::take(&mut topic.is_listed_for_eviction) {
            let slot = topic.path.log.slot();
            self.idle.forget(slot);
            self.replicas.remove(slot);
            self.leaving.forget(slot);
            self.following.remove(&slot);
            self.attempts.remove(&slot);
            self.timers.set(slot, None);
        }
    }

    /// Selects the next topics, if a budget or a limit is exceeded.
    pub(super) fn review(&mut self, now: Mono, topics: &BTreeMap<OwnerId, Box<Topic>>, bytes_max: u64) {
        if self.paused_until > now || (self.review_at.take().is_none() && self.replicas.due(now).is_none()) {
            return;
        }
        self.paused_until = now + STEP_INTERVAL;
        for _ in 0..SELECTED_PER_STEP {
            let Some(slot) = self.next_victim(topics, bytes_max).or_else(|| self.replicas.due(now)) else { return };
            self.replicas.remove(slot);
            if let Some((share, bytes)) = self.idle.take(slot) {
                self.leaving.record(slot, share, bytes);
            }
            self.attempts.insert(slot, 0);
            self.timers.set(slot, Some(now + GRACE));
        }
        self.review_now();
    }

    fn next_victim(&mut self, topics: &BTreeMap<OwnerId, Box<Topic>>, bytes_max: u64) -> Option<OwnerId> {
        if let Some(slot) = self.following.pop_first() {
            return Some(slot);
        }
        while let Some(&class) = self.short.first() {
            let is_short = |slot: &OwnerId| {
                let excess = topics.get(slot).map_or(0, |topic| topic.tenant_account().cache_excess());
                excess > self.leaving.bytes_of(class)
            };
            if let Some(slot) = self.idle.oldest_of(class).filter(is_short) {
                return Some(slot);
            }
            self.short.remove(&class);
        }
        if self.idle.total() > bytes_max { self.idle.next_victim() } else { None } // I2
    }

    /// Takes a selected topic whose next attempt is due, with the number of earlier ones. The attempt after it is scheduled.
    pub(super) fn pop_due(&mut self, now: Mono) -> Option<(OwnerId, u32)> {
        let slot = self.timers.pop_due(now)?;
        let attempts = self.attempts.get_mut(&slot)?;
        let earlier = *attempts;
        *attempts = earlier.saturating_add(1);
        self.timers.set(slot, Some(now + RETRY.delay(earlier)));
        if earlier == QUICK_ATTEMPTS {
            self.leaving.forget(slot);
        }
        Some((slot, earlier))
    }

    pub(super) fn begin_close(&mut self, slot: OwnerId) {
        self.closing.insert(slot, None);
    }

    /// Whether the topic closes for an eviction, and no new instance waits for it.
    pub(super) fn is_closing(&self, slot: OwnerId) -> bool {
        self.closing.get(&slot) == Some(&None)
    }

    /// Makes a new instance wait for a closing one (I3).
    pub(super) fn add_successor(&mut self, closing: OwnerId, successor: OwnerId) {
        self.closing.insert(closing, Some(successor));
        self.successors.insert(successor, None);
    }

    /// Passes on the response to a request for a topic's record, unless the topic waits for its earlier instance.
    pub(super) fn pass(&mut self, slot: OwnerId, id: RequestId, response: MetaResponse) -> Option<MetaResponse> {
        match self.successors.get_mut(&slot) {
            Some(held) => *held = Some((id, response)),
            None => return Some(response),
        }
        None
    }

    /// Called when a topic is gone.
    pub(super) fn forget(&mut self, topic: &mut Topic) -> Departure {
        let slot = topic.path.log.slot();
        self.record_use(topic);
        self.successors.remove(&slot);
        match self.closing.remove(&slot) {
            Some(None) => Departure::Evicted,
            Some(Some(successor)) => match self.successors.remove(&successor).flatten() {
                Some((id, response)) => Departure::Succeeded(id, response),
                None => Departure::Other,
            },
            None => Departure::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_tenants_take_turns_in_the_reviews() {
        let mut eviction = Eviction::default();
        for number in 0..600 {
            eviction.idle.record(OwnerId(number), Share { class: SchedulingClass(number), weight: 1 }, 1);
        }
        let reviewed = [(); 4].map(|()| {
            eviction.review_tenants();
            let classes = std::mem::take(&mut eviction.short);
            (classes.first().map(|class| class.0), classes.len())
        });
        assert_eq!(reviewed, [(Some(0), 250), (Some(250), 250), (Some(500), 100), (Some(0), 250)]);
    }
}
