//! Deduplication policy: enabling and disabling it on a topic, and expiry of idle producers.
//!
//! It can be toggled while producers are connected, and applies to later publishes. Messages stored while it was off are ignored,
//! because restarted producers reuse sequence ids for different messages.
//!
//! **Out of scope**  Detecting duplicates (`dedup`), saving the state (`checkpoint`).
//!
//! **Tests**  `topic/tests/deduplication.rs`.

use crate::{Topic, TopicEnv};
use api::client::ProducerKey;
use base::Mono;
use managed::CheckpointRule;
use std::time::Duration;

/// Minimum interval between scans for idle producer names.
const EXPIRY_INTERVAL_MIN: Duration = Duration::from_secs(60);

impl Topic {
    fn is_dedup_enabled(&self) -> bool {
        self.settings.policies.deduplication_enabled
    }

    /// Called after the policies were reloaded.
    pub(crate) fn apply_dedup_policy(&mut self, was_enabled: bool, env: &mut TopicEnv<'_>) {
        if !self.is_ready() {
            return;
        }
        if was_enabled == self.is_dedup_enabled() {
            return self.reschedule_checkpoint(env); // The snapshot interval may have become shorter.
        }
        let rule = if self.settings.derives_state() { CheckpointRule::Required } else { CheckpointRule::Unused };
        self.ledger.set_checkpoint_rule(env.now, rule, &mut self.ledger_fx);
        self.log.dedup.clear();
        self.checkpoint_change(env); // So that a restart neither restores the cleared state nor replays the whole log.
    }

    /// Called when the topic is open. Clears state left from a time when deduplication was on.
    pub(crate) fn init_dedup(&mut self, env: &mut TopicEnv<'_>) {
        if !self.is_dedup_enabled() && !self.log.dedup.is_empty() {
            self.log.dedup.clear();
            self.checkpoint_change(env);
        }
        self.log.dedup.record_all_disconnected(env.now.wall_ms);
        self.schedule_dedup_expiry(env);
    }

    /// Removes a producer and starts the idle time of its name.
    pub(crate) fn drop_producer(&mut self, key: ProducerKey, env: &TopicEnv<'_>) {
        if let Some(producer) = self.producers.get(key) {
            self.log.dedup.record_disconnect(&producer.spec.name, env.now.wall_ms);
            self.schedule_dedup_expiry(env);
        }
        self.producers.remove(key);
    }

    /// Schedules the expiry of idle names, if any name is tracked.
    pub(crate) fn schedule_dedup_expiry(&mut self, env: &TopicEnv<'_>) {
        if self.dedup_expiry.is_none() && !self.log.dedup.is_empty() {
            self.dedup_expiry = Some(env.now.mono + idle_max(env));
        }
    }

    pub(crate) fn on_dedup_deadline(&mut self, env: &TopicEnv<'_>) {
        if self.dedup_expiry.is_some_and(|at| at <= env.now.mono) {
            self.forget_idle_producers(env);
        }
    }

    fn forget_idle_producers(&mut self, env: &TopicEnv<'_>) {
        let (now, idle_max) = (env.now, idle_max(env));
        let idle_ms = u64::try_from(idle_max.as_millis()).unwrap_or(u64::MAX);
        let producers = &self.producers;
        let until_ms = now.wall_ms.saturating_sub(idle_ms);
        let next = self.log.dedup.forget_idle(until_ms, |name| producers.has_name(name));
        let wait = |since_ms: u64| Duration::from_millis(since_ms.saturating_add(idle_ms).saturating_sub(now.wall_ms));
        self.dedup_expiry = next
            .map(|since_ms| now.mono + wait(since_ms).clamp(EXPIRY_INTERVAL_MIN, idle_max.max(EXPIRY_INTERVAL_MIN)));
    }

    /// When the next idle name expires.
    pub(crate) fn dedup_deadline(&self) -> Option<Mono> {
        self.dedup_expiry
    }
}

/// How long an unused producer name is remembered.
fn idle_max(env: &TopicEnv<'_>) -> Duration {
    Duration::from_secs(60 * u64::from(env.core.directory.defaults().deduplication_inactivity_minutes))
}
