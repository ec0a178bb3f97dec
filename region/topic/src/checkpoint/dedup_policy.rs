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
use crate::data_path::DataPath;

impl Checkpointing {
    /// Called after the policies were reloaded.
    pub(crate) fn apply_dedup_policy(&mut self, was_enabled: bool, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if !path.log.is_ready() {
            return;
        }
        if was_enabled == path.log.is_dedup_enabled() {
            return self.reschedule_checkpoint(path, env); // The snapshot interval may have become shorter.
        }
        path.log.apply_checkpoint_rule(env);
        path.log.clear_sequence_ids();
        self.checkpoint_change(path, env); // So that a restart neither restores the cleared state nor replays the whole log.
    }

    /// Called when the topic is open. Clears state left from a time when deduplication was on.
    pub(crate) fn init_dedup(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if !path.log.is_dedup_enabled() && !path.log.state().dedup.is_empty() {
            path.log.clear_sequence_ids();
            self.checkpoint_change(path, env);
        }
        self.start_for_idempotence(path, env);
        path.log.mark_all_producers_idle(env);
    }
}
