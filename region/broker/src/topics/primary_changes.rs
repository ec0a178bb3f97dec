//! Tells the loaded topics that their namespace's primary region has changed, in several steps if they are many.
//!
//! **Invariants**
//! - I1  a topic learns of the change before its next input, so it serves nothing in its former role.
//!
//! **Tests**  `topic_tests/many_topics.rs`.

use crate::topics::Topics;
use base::{Mono, NamespaceName, OwnerId};
use std::collections::BTreeSet;
use topic::TopicEnv;

/// A topic closes its clients, and perhaps its log, in about 30 µs.
pub(crate) const APPLIED_PER_STEP: usize = 128;
/// Simulations have few topics. With this pause, other inputs arrive between two of them.
const SIMULATED_PAUSE: std::time::Duration = std::time::Duration::from_millis(2);

#[derive(Debug, Default)]
pub(crate) struct PrimaryChanges {
    /// The topics that have yet to learn of a change.
    waiting: BTreeSet<OwnerId>,
    next_step: Mono,
}

impl PrimaryChanges {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        (!self.waiting.is_empty()).then_some(self.next_step)
    }

    pub(crate) fn is_waiting(&self, slot: OwnerId) -> bool {
        self.waiting.contains(&slot)
    }
}

impl Topics {
    /// Applies the primary records of these namespaces to their first topics, and queues the others.
    pub(crate) fn begin_primary_change(&mut self, namespaces: &BTreeSet<NamespaceName>, env: &mut TopicEnv<'_>) {
        let slots = self.slots_matching(|name| namespaces.contains(name.namespace()));
        self.primary_changes.waiting.extend(&slots);
        for slot in slots.into_iter().take(applied_per_step(env)) {
            self.apply_primary_change(slot, env);
        }
    }

    pub(crate) fn continue_primary_changes(&mut self, env: &mut TopicEnv<'_>) {
        for _ in 0..applied_per_step(env) {
            let Some(&slot) = self.primary_changes.waiting.first() else { return };
            self.apply_primary_change(slot, env);
        }
        if is_simulated(env) {
            self.primary_changes.next_step = env.now.mono + SIMULATED_PAUSE;
        }
    }

    /// Called before every input of a topic (I1).
    #[inline]
    pub(super) fn apply_primary_change(&mut self, slot: OwnerId, env: &mut TopicEnv<'_>) {
        if !self.primary_changes.waiting.is_empty()
            && self.primary_changes.waiting.remove(&slot)
            && let Some(mut topic) = self.mark_touched(slot)
        {
            topic.apply_primary(env);
        }
    }
}

fn is_simulated(env: &TopicEnv<'_>) -> bool {
    env.core.options.sim_overrides.is_some_and(|overrides| overrides.moves_topics_singly)
}

fn applied_per_step(env: &TopicEnv<'_>) -> usize {
    if is_simulated(env) { 1 } else { APPLIED_PER_STEP }
}
