//! Changed policies on their way to the loaded topics, in portions.
//!
//! **Invariants**
//! - I1  a portion tells at most [`REFRESHED_MAX`] topics; then other inputs have their turn.
//! - I2  a topic that is asked for something before its turn is told first.

use crate::broker::Broker;
use base::{Mono, NamespaceName, Now, OwnerId, TenantName, TopicName};
use std::collections::VecDeque;
use std::ops::Bound;

pub(super) const REFRESHED_MAX: usize = 128;
/// Names that a portion compares.
const SCANNED_MAX: usize = 8_192;
/// Changes that wait; more than these become one of the whole region.
const WAITING_MAX: usize = 256;

/// Whose policies changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Region,
    Tenant(TenantName),
    Namespace(NamespaceName),
    /// With its partitions.
    Topic(TopicName),
}

impl Scope {
    fn covers(&self, name: &TopicName) -> bool {
        match self {
            Self::Region => true,
            Self::Tenant(tenant) => name.tenant() == tenant,
            Self::Namespace(namespace) => name.namespace() == namespace,
            Self::Topic(topic) => name.local().starts_with(topic.local()) && name.partitioned() == *topic,
        }
    }
}

/// The changes that some topics have not heard of.
#[derive(Debug, Default)]
pub(crate) struct PolicyRefresh {
    waiting: VecDeque<Scope>,
    /// How far the first has come.
    after: Option<TopicName>,
    due: Option<Mono>,
}

impl PolicyRefresh {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }
}

impl Broker {
    /// Policies changed. Where few topics are loaded, they follow before this returns.
    pub(crate) fn refresh_topics(&mut self, now: Now, scope: Scope) {
        self.rounds.handle_policy_change(now.mono, &scope, &self.core);
        let waiting = &mut self.refresh.waiting;
        // The first may be past some topics already.
        if waiting.iter().skip(1).any(|other| *other == scope || *other == Scope::Region) {
            return;
        }
        waiting.push_back(scope);
        if waiting.len() > WAITING_MAX {
            waiting.truncate(1);
            waiting.push_back(Scope::Region);
        } else if waiting.len() == 1 {
            self.refresh_step(now);
        }
    }

    pub(super) fn refresh_step(&mut self, now: Now) {
        let PolicyRefresh { waiting, after, due } = &mut self.refresh;
        let Some(scope) = waiting.front() else { return };
        let from = after.take().map_or(Bound::Unbounded, Bound::Excluded);
        let mut slots = Vec::new();
        for (seen, (name, slot)) in self.topics.by_name.range((from, Bound::Unbounded)).enumerate() {
            slots.extend(scope.covers(name).then_some(*slot));
            if slots.len() == REFRESHED_MAX || seen == SCANNED_MAX {
                *after = Some(name.clone()); // I1
                break;
            }
        }
        if after.is_none() {
            waiting.pop_front();
        }
        *due = (!waiting.is_empty()).then_some(now.mono);
        slots.into_iter().for_each(|slot| self.refresh_topic(now, slot));
    }

    /// Tells a topic now if its turn may still be to come (I2).
    pub(crate) fn refresh_early(&mut self, now: Now, name: &TopicName) {
        if self.refresh.waiting.iter().any(|scope| scope.covers(name))
            && let Some(slot) = self.topics.slot_of(name)
        {
            self.refresh_topic(now, slot);
        }
    }

    fn refresh_topic(&mut self, now: Now, slot: OwnerId) {
        self.with_non_persistent(slot, now, |topic, env| topic.handle_policies_changed(env));
        self.with_topic(slot, now, |topic, env| topic.handle_policies_changed(env));
    }
}
