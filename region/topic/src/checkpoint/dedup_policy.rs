//! Deduplication policy: enabling and disabling it on a topic.
//!
//! It can be toggled while producers are connected, and applies to later publishes. Messages stored while it was off are ignored,
//! because restarted producers reuse sequence ids for different messages.
//!
//! **Out of scope**  Detecting duplicates (`dedup`), saving the state (`checkpoint`).
//!
//! **Tests**  `region/broker/src/topic_tests/deduplication.rs`.

use crate::TopicEnv;
use crate::checkpoint::Checkpointing;
use crate::log::TopicLog;
use crate::replication::Replication;
use crate::subscriptions::Subscriptions;

impl Checkpointing {
    /// Called after the policies were reloaded.
    pub(crate) fn apply_dedup_policy(
        &mut self,
        was_enabled: bool,
        log: &mut TopicLog,
        subs: &Subscriptions,
        replication: &Replication,
        env: &mut TopicEnv<'_>,
    ) {
        if !log.is_ready() {
            return;
        }
        if was_enabled == log.is_dedup_enabled() {
            return self.reschedule_checkpoint(log, subs, replication, env); // The snapshot interval may have become shorter.
        }
        log.apply_checkpoint_rule(env);
        log.clear_sequence_ids();
        self.checkpoint_change(log, subs, replication, env); // So that a restart neither restores the cleared state nor replays the whole log.
    }

    /// Called when the topic is open. Clears state left from a time when deduplication was on.
    pub(crate) fn init_dedup(
        &mut self,
        log: &mut TopicLog,
        subs: &Subscriptions,
        replication: &Replication,
        env: &mut TopicEnv<'_>,
    ) {
        if !log.is_dedup_enabled() && !log.state().dedup.is_empty() {
            log.clear_sequence_ids();
            self.checkpoint_change(log, subs, replication, env);
        }
        self.start_for_idempotence(log, subs, replication, env);
        log.mark_all_producers_idle(env);
    }
}
