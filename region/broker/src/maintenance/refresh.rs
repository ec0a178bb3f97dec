//! Incremental application of changed policies to loaded topics.
//!
//! **Invariants**
//! - I1  a step refreshes at most [`REFRESHED_MAX`] topics, then yields to other inputs.
//! - I2  a topic that gets a request before its turn is refreshed first.

use crate::broker::Broker;
use base::{Mono, NamespaceName, Now, TenantName, TopicName};
use std::collections::VecDeque;
use std::ops::Bound;

pub(super) const REFRESHED_MAX: usize = 128;
/// Topic names scanned per step.
const SCANNED_MAX: usize = 8_192;
/// Maximum queued changes; more are collapsed into one for the whole region.
const WAITING_MAX: usize = 256;

/// The scope of a policy change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Region,
    Tenant(TenantName),
    Namespace(NamespaceName),
    /// Includes its partitions.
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

/// Policy changes not yet applied to all topics.
#[derive(Debug, Default)]
pub(crate) struct PolicyRefresh {
    waiting: VecDeque<Scope>,
    /// The last topic scanned for the first change.
    after: Option<TopicName>,
    due: Option<Mono>,
}

impl PolicyRefresh {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Whether a queued change may still apply to a topic (I2).
    pub(crate) fn is_pending_for(&self, name: &TopicName) -> bool {
        self.waiting.iter().any(|scope| scope.covers(name))
    }
}

impl Broker {
    /// Queues a policy change. If few topics are loaded, they are refreshed before this returns.
    pub(crate) fn refresh_topics(&mut self, now: Now, scope: Scope) {
        self.loader.handle_policy_change(now.mono, &scope, &self.core);
        let waiting = &mut self.topics.refresh.waiting;
        // The first change may already have passed some topics.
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
        let PolicyRefresh { waiting, after, due } = &mut self.topics.refresh;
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
        for slot in slots {
            self.router(now).with_topic(slot, |topic, env| topic.handle_policies_changed(env));
        }
    }
}
