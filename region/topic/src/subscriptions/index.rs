//! Indexes over the subscriptions of a topic, so that those without consumers cost nothing per message.
//!
//! Tracks which subscriptions have consumers, their deadlines, and the progress of the current wake-up round. A round may take
//! several steps; a wake-up that is requested during a round starts another one after it.
//!
//! **Invariants**
//! - I1  the index agrees with the subscriptions after every call into one of them (`Subscriptions::with_sub`).
//!
//! **Tests**  `region/broker/src/topic_tests/scale.rs`.

use crate::log::TopicLog;
use crate::memory::{GRAIN_BYTES, Meter};
use api::client::Durability;
use base::timers::Timers;
use base::{Mono, earliest, untouched};
use context::BrokerContext;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use subscription::Subscription;
use subscription::env::SubId;
use tenancy::accounts::MemoryKind;

/// How often a subscription that may wait for memory is woken. Other topics and threads free memory without notice.
const MEMORY_POLL: Duration = Duration::from_millis(500);

/// A wake-up round in progress.
#[derive(Clone, Copy, Debug)]
struct WakeRound {
    since: Mono,
    next: SubId,
    repeats: bool,
}

/// Connected subscriptions, their deadlines and the wake-up round of one topic.
#[derive(Debug, Default)]
pub struct SubscriptionIndex {
    connected: BTreeSet<SubId>,
    pub consumers: usize,
    volatile: usize,
    timers: Timers<SubId>,
    round: Option<WakeRound>,
    /// The memory of each subscription that has any, in units of [`GRAIN_BYTES`], and the sum.
    grains: BTreeMap<SubId, usize>,
    grains_total: usize,
    meter: Option<Meter>,
    /// Set while consumers wait for a later step to join.
    pub(crate) joins_due: Option<Mono>,
    /// Subscriptions that were added or removed, gained their first consumer or lost their last, or changed their replication,
    /// since the topic last settled.
    pub changed: Vec<SubId>,
}

untouched!(SubscriptionIndex);

impl SubscriptionIndex {
    /// Whether it holds nothing, so that its memory can be freed.
    pub(crate) fn is_empty(&self) -> bool {
        self.consumers + self.volatile + self.changed.len() + self.grains_total == 0 && self.next_deadline().is_none()
    }

    pub(crate) fn add(&mut self, sub: &Subscription) {
        self.volatile += usize::from(sub.durability() == Durability::NonDurable);
        self.changed.push(sub.id());
        self.update(sub, 0);
    }

    pub(crate) fn remove(&mut self, sub: &Subscription) {
        self.volatile -= usize::from(sub.durability() == Durability::NonDurable);
        self.connected.remove(&sub.id());
        self.consumers -= sub.consumers.len();
        self.timers.set(sub.id(), None);
        self.changed.push(sub.id());
        self.set_grains(sub.id(), 0);
    }

    pub(crate) fn meter(&mut self, log: &TopicLog, core: &BrokerContext) -> &mut Meter {
        self.meter.get_or_insert_with(|| Meter::new(MemoryKind::Subscriptions, log.name(), core))
    }

    /// Reports a subscription's memory to its tenant's account.
    pub(crate) fn charge(&mut self, sub: &Subscription, log: &TopicLog, core: &BrokerContext) {
        let grains = sub.memory_bytes(log.ledger(), log.outflow()) / GRAIN_BYTES;
        if grains != self.grains.get(&sub.id()).copied().unwrap_or(0) {
            self.meter(log, core);
            self.set_grains(sub.id(), grains);
        }
    }

    fn set_grains(&mut self, id: SubId, grains: usize) {
        let before = if grains == 0 { self.grains.remove(&id) } else { self.grains.insert(id, grains) };
        self.grains_total = self.grains_total + grains - before.unwrap_or(0);
        if let Some(meter) = &mut self.meter {
            meter.set(self.grains_total * GRAIN_BYTES);
        }
    }

    /// Follows [`Self::update`] while the tenant is short of memory.
    pub(crate) fn poll_for_memory(&mut self, sub: &Subscription, now: Mono) {
        if sub.is_active() && self.grains.contains_key(&sub.id()) {
            self.timers.set(sub.id(), earliest(sub.next_deadline(), Some(now + MEMORY_POLL)));
        }
    }

    /// Records the state of a subscription that had `consumers_before`.
    pub(crate) fn update(&mut self, sub: &Subscription, consumers_before: usize) {
        self.consumers = self.consumers + sub.consumers.len() - consumers_before;
        if sub.is_active() != (consumers_before > 0) {
            self.changed.push(sub.id());
            let is_new =
                if sub.is_active() { self.connected.insert(sub.id()) } else { self.connected.remove(&sub.id()) };
            assert!(is_new, "SubscriptionIndex I1: the consumers of {} changed unnoticed", sub.name());
        }
        self.timers.set(sub.id(), sub.next_deadline());
    }

    /// Whether the index would wake the subscription in time (I1). An outdated earlier deadline is harmless.
    pub(crate) fn covers(&self, sub: &Subscription) -> bool {
        let is_timely = |due| self.timers.get(sub.id()).is_some_and(|known| known <= due);
        self.connected.contains(&sub.id()) == sub.is_active() && sub.next_deadline().is_none_or(is_timely)
    }

    /// The subscriptions that have consumers, ascending.
    pub(crate) fn connected(&self) -> impl Iterator<Item = SubId> + '_ {
        self.connected.iter().copied()
    }

    /// Consumers of all subscriptions.
    pub fn consumers(&self) -> usize {
        self.consumers
    }

    pub(crate) fn has_volatile(&self) -> bool {
        self.volatile > 0
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(earliest(self.timers.next(), self.round.map(|round| round.since)), self.joins_due)
    }

    /// The subscriptions whose deadlines have passed, the most overdue first.
    pub(crate) fn due(&self, now: Mono) -> impl Iterator<Item = SubId> + '_ {
        self.timers.due(now)
    }

    /// Every subscription with consumers is to be woken at least once from now on.
    pub(crate) fn request_round(&mut self, now: Mono) {
        match &mut self.round {
            Some(round) => round.repeats = true,
            None => self.round = Some(WakeRound { since: now, next: SubId(0), repeats: false }),
        }
    }

    /// Returns the next subscription to wake, and advances the round past it.
    pub(crate) fn next_to_wake(&mut self, now: Mono) -> Option<SubId> {
        let round = self.round.take()?;
        let mut rest = self.connected.range(round.next..).copied();
        let id = rest.next();
        // The round ends with its last subscription, so that it leaves no deadline behind.
        match rest.next() {
            Some(next) => self.round = Some(WakeRound { since: now, next, ..round }),
            None if round.repeats => self.request_round(now),
            None => (),
        }
        id
    }
}
