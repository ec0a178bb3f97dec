//! Incremental application of changed policies to loaded topics.
//!
//! **Invariants**
//! - I1  a step refreshes at most [`REFRESHED_MAX`] topics, then yields to other inputs.
//! - I2  a topic that gets a request before its turn is refreshed first.
//! - I3  a change visits no topic of another tenant or namespace than its own.

use api::admin_command::TopicScope;
use base::{Domain, Mono, NamespaceName, OwnerId, TopicName};
use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::ops::Bound;

pub(crate) const REFRESHED_MAX: usize = 128;
/// Topic names scanned per step.
const SCANNED_MAX: usize = 8_192;
/// Maximum queued changes; more are collapsed into one for the whole region.
const WAITING_MAX: usize = 256;

/// Policy changes not yet applied to all topics.
#[derive(Debug, Default)]
pub(crate) struct PolicyRefresh {
    waiting: VecDeque<TopicScope>,
    /// The last topic scanned for the first change.
    after: Option<TopicName>,
    due: Option<Mono>,
}

impl PolicyRefresh {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Whether a queued change may still apply to a topic (I2).
    pub(crate) fn is_pending_for(&self, name: &TopicName) -> bool {
        self.waiting.iter().any(|scope| scope.covers(name))
    }

    /// Queues a change; returns true if it is the only one, so that its first step can run at once.
    pub(crate) fn push(&mut self, scope: TopicScope) -> bool {
        // The first change may already have passed some topics.
        if self.waiting.iter().skip(1).any(|other| *other == scope || *other == TopicScope::Region) {
            return false;
        }
        self.waiting.push_back(scope);
        if self.waiting.len() > WAITING_MAX {
            self.waiting.truncate(1);
            self.waiting.push_back(TopicScope::Region);
        }
        self.waiting.len() == 1
    }

    /// Advances by one step; returns the topics to refresh now.
    pub(crate) fn step(&mut self, now: Mono, loaded: &BTreeMap<TopicName, OwnerId>) -> Vec<OwnerId> {
        let mut slots = Vec::new();
        let Some(scope) = self.waiting.front() else { return slots };
        for (seen, (name, slot)) in candidates(scope, self.after.take(), loaded).enumerate() {
            slots.extend(scope.covers(name).then_some(*slot));
            if slots.len() == REFRESHED_MAX || seen == SCANNED_MAX {
                self.after = Some(name.clone()); // I1
                break;
            }
        }
        if self.after.is_none() {
            self.waiting.pop_front();
        }
        self.due = (!self.waiting.is_empty()).then_some(now);
        slots
    }
}

/// The topics after `after` in the namespaces of a scope, in the order of their names (I3).
fn candidates<'a>(
    scope: &'a TopicScope,
    after: Option<TopicName>,
    loaded: &'a BTreeMap<TopicName, OwnerId>,
) -> impl Iterator<Item = (&'a TopicName, &'a OwnerId)> {
    // Names compare by domain, tenant and namespace. '-' is the smallest character that the last two can have.
    let first_namespace = match scope {
        TopicScope::Region => NamespaceName::new("-", "-").ok(),
        TopicScope::Tenant(tenant) => NamespaceName::new(tenant.as_str(), "-").ok(),
        TopicScope::Namespace(namespace) => Some(namespace.clone()),
        TopicScope::Topic(topic) => Some(topic.namespace().clone()),
    };
    [Domain::Persistent, Domain::NonPersistent].into_iter().flat_map(move |domain| {
        let first = first_namespace.clone().map(|namespace| TopicName::min_in(domain, namespace));
        let from = match (first, &after) {
            (first, Some(after)) if first.as_ref() <= Some(after) => Bound::Excluded(after.clone()),
            (first, _) => first.map_or(Bound::Unbounded, Bound::Included),
        };
        let following = loaded.range((from, Bound::Unbounded));
        following.take_while(move |(name, _)| name.domain() == domain && scope.covers_namespace(name.namespace()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::TenantName;

    /// The number of topics that each step of a change refreshes.
    fn steps(scope: TopicScope, loaded: &BTreeMap<TopicName, OwnerId>) -> Vec<usize> {
        let mut refresh = PolicyRefresh::default();
        refresh.push(scope);
        let mut counts = vec![refresh.step(Mono(0), loaded).len()];
        while refresh.next_deadline().is_some() {
            counts.push(refresh.step(Mono(0), loaded).len());
        }
        counts
    }

    #[test]
    fn a_change_takes_no_steps_for_the_topics_of_other_namespaces() {
        let sizes = [("a/n", 10_000), ("b/m", 100), ("b/n", 10), ("c/n", 10_000)];
        let names = ["persistent", "non-persistent"].into_iter().flat_map(|domain| {
            let of_namespace =
                move |(namespace, count)| (0..count).map(move |number| format!("{domain}://{namespace}/t{number}"));
            sizes.into_iter().flat_map(of_namespace)
        });
        let loaded = names.map(|name| TopicName::parse(&name).unwrap()).zip((0..).map(OwnerId)).collect();

        assert_eq!(steps(TopicScope::Topic(TopicName::parse("b/n/t3").unwrap()), &loaded), [1]);
        assert_eq!(steps(TopicScope::Namespace(NamespaceName::parse("b/n").unwrap()), &loaded), [20]);
        assert_eq!(steps(TopicScope::Tenant(TenantName::parse("b").unwrap()), &loaded), [128, 92]);
        assert_eq!(steps(TopicScope::Region, &loaded).into_iter().sum::<usize>(), loaded.len());
    }
}
