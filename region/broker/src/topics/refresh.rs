//! Incremental application of changed policies to loaded topics.
//!
//! **Invariants**
//! - I1  a step refreshes at most [`REFRESHED_MAX`] topics, then yields to other inputs.
//! - I2  a topic that gets a request before its turn is refreshed first.

use api::admin_command::TopicScope;
use base::{Mono, OwnerId, TopicName};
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
        let from = self.after.take().map_or(Bound::Unbounded, Bound::Excluded);
        for (seen, (name, slot)) in loaded.range((from, Bound::Unbounded)).enumerate() {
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
