//! Loads evicted topics when their policies have work for them, or have changed (ADR 0070).
//!
//! **Invariants**
//! - I1  at most [`OPENING_MAX`] topics are opened at a time, to leave storage capacity for topics with clients.
//! - I2  a change of policies loads only the topics whose summaries it outdates.
//!
//! **Tests**  `topic_tests/eviction.rs`.

use crate::router::TopicRouter;
use crate::topics::evicted::EvictedTopics;
use api::admin_command::TopicScope;
use base::{Mono, NamespaceName, Now, OwnerId, TopicName, earliest};
use std::collections::BTreeSet;
use std::time::Duration;
use topic::settings::TopicSettings;

pub(crate) const OPENING_MAX: usize = 32;
const STEP_INTERVAL: Duration = Duration::from_millis(10);
/// How long a topic that is still opening counts for I1, and the pause after a topic could not be loaded.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// Bounds how late a jump of the wall clock is noticed.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Topics whose settings one step compares.
const COMPARED_PER_STEP: usize = 1_024;

#[derive(Debug, Default)]
pub(crate) struct EvictedMaintenance {
    /// The time of the last input, which converts wall times to deadlines.
    clock: Option<Now>,
    paused_until: Mono,
    /// Topics that are opening, each with its timeout.
    opening: Vec<(OwnerId, Mono)>,
    /// The namespaces whose settings may have changed.
    changed: BTreeSet<NamespaceName>,
    /// The one that is being compared, and the hash at which that continues.
    comparing: Option<(NamespaceName, u32)>,
}

impl EvictedMaintenance {
    #[inline]
    pub(crate) fn set_clock(&mut self, now: Now) {
        self.clock = Some(now);
    }

    #[inline]
    pub(crate) fn next_deadline(&self, evicted: &EvictedTopics) -> Option<Mono> {
        if evicted.has_dropped() {
            return Some(Mono(0));
        }
        let now = self.clock?;
        let wait = |due_ms: u64| Duration::from_millis(due_ms.saturating_sub(now.wall_ms)).min(WAIT_MAX);
        let load_at = evicted.next_due_ms().map(|due_ms| now.mono + wait(due_ms));
        let compare_at = (self.comparing.is_some() || !self.changed.is_empty()).then_some(now.mono);
        earliest(load_at, compare_at).map(|at| at.max(self.paused_until))
    }

    pub(super) fn handle_policy_change(&mut self, scope: &TopicScope, router: &mut TopicRouter<'_>) {
        let evicted = &router.topics.evicted;
        match scope {
            TopicScope::Topic(topic) if evicted.namespace(topic.namespace()).is_some() => {
                let partitions = router.core.directory.partitions(topic).unwrap_or(0);
                if partitions as usize > COMPARED_PER_STEP {
                    self.changed.insert(topic.namespace().clone());
                } else {
                    let names = (0..partitions).map(|index| topic.with_partition(index));
                    names.chain([topic.clone()]).for_each(|name| compare(&name, router));
                }
            }
            TopicScope::Topic(_) => (),
            TopicScope::Namespace(namespace) => {
                self.changed.extend(evicted.namespace(namespace).map(|_| namespace.clone()));
            }
            TopicScope::Tenant(_) | TopicScope::Region => {
                let all = evicted.namespaces_from(0).map(|(_, topics)| &topics.name);
                self.changed.extend(all.filter(|name| scope.covers_namespace(name)).cloned());
            }
        }
    }

    pub(crate) fn step(&mut self, router: &mut TopicRouter<'_>) {
        if router.topics.evicted.has_dropped() {
            return router.topics.evicted.free_step();
        }
        self.paused_until = router.now.mono + STEP_INTERVAL;
        self.compare_next(router);
        self.load_due(router);
    }

    fn compare_next(&mut self, router: &mut TopicRouter<'_>) {
        let mut budget = COMPARED_PER_STEP;
        while budget > 0
            && let Some((name, from)) = self.comparing.take().or_else(|| Some((self.changed.pop_first()?, 0)))
        {
            let mut names = Vec::new();
            let mut last_hash = None;
            if let Some(namespace) = router.topics.evicted.namespace(&name) {
                for (hash, local, _) in namespace.from(from) {
                    if names.len() >= budget && last_hash != Some(hash) {
                        self.comparing = Some((name.clone(), hash));
                        break;
                    }
                    last_hash = Some(hash);
                    names.extend(namespace.name_of(local));
                }
            }
            budget = budget.saturating_sub(names.len().max(1));
            names.iter().for_each(|name| compare(name, router));
        }
    }

    fn load_due(&mut self, router: &mut TopicRouter<'_>) {
        let now = router.now;
        let is_loading = |slot: &OwnerId| router.topics.by_slot.get(slot).is_some_and(|topic| topic.is_loading());
        self.opening.retain(|(slot, until)| now.mono < *until && is_loading(slot));
        // I1
        for _ in self.opening.len()..OPENING_MAX {
            let Some(name) = router.topics.evicted.first_due(now.wall_ms) else { return };
            match router.load_or_assign(&name) {
                Some(slot) => self.opening.push((slot, now.mono + OPEN_TIMEOUT)),
                None => {
                    let retry_ms = topic::summary::wall_ms_at(now.mono + OPEN_TIMEOUT, now);
                    router.topics.evicted.set_due(&name, retry_ms, router.core);
                }
            }
        }
    }
}

/// Makes an evicted topic due if its settings are no longer those of its summary (I2).
fn compare(name: &TopicName, router: &mut TopicRouter<'_>) {
    let Some(topic) = router.topics.evicted.get(name) else { return };
    let settings = TopicSettings::resolve(name, router.core);
    if topic.summary.is_outdated(name, &settings, router.settings, router.core) {
        let summarized = |region| topic.summary.replicas(router.core).any(|(own, _)| own == region);
        if !settings.remote_regions.iter().all(summarized) {
            router.topics.comparisons.invalidate(name, router.core);
        }
        router.topics.evicted.set_due(name, router.now.wall_ms, router.core);
    }
}
