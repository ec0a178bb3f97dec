//! Applies changed policies to the topic's components.

use crate::data_path::data_path;
use crate::log::{Phase, TopicLog};
use crate::publishing::kafka::warn_of_missing_replicas;
use crate::settings::TopicSettings;
use crate::{Topic, TopicEnv};

impl Topic {
    /// Applies changed policies: rates, limits, retention and links follow at once.
    pub fn handle_policies_changed(&mut self, env: &mut TopicEnv<'_>) {
        self.apply_keys(env);
        let (derived, deduplicated) =
            (self.log.settings.derives_state(), self.log.settings.policies.deduplication_enabled);
        let before = std::mem::replace(&mut self.log.settings, env.settings.of(&self.log.name, env.core));
        self.compaction.handle_settings_changed(&before, &self.log, env.now.mono);
        self.log.is_offload_stale = true;
        env.limits.reconfigure(self.log.slot, &self.log.name, &self.log.settings.policies.rates, env.core);
        if self.log.is_ready() && !self.log.settings.remote_regions.is_empty() && !derived {
            // Reopen, because exact replication needs a replay of the stored entries. In-flight publishes get their receipts as
            // before: there is no link to wait for yet.
            return self.begin_close(env);
        }
        self.checkpointing.apply_dedup_policy(deduplicated, &mut self.log, &self.subs, &self.replication, env);
        self.publishing.queue.apply_durability(&self.log, env);
        if matches!(self.log.phase, Phase::Opening(_) | Phase::Ready) {
            apply_replication(&mut self.log, env);
            self.log.ledger.context_mut().set_segments(self.log.settings.segments());
            self.log.apply_retention(env);
        }
        if !self.log.is_ready() {
            return;
        }
        let replicas = |settings: &TopicSettings| settings.kafka.map(|kafka| (kafka.replicas, kafka.min_insync));
        if replicas(&before) != replicas(&self.log.settings) {
            warn_of_missing_replicas(&self.log, env);
        }
        self.subs.apply_subscription_options(&mut self.log, env);
        self.replication.replicated.refresh_all_replicated(&self.log, &mut self.subs, env);
        self.replication.links.declined.if_used().into_iter().for_each(|unwanted| unwanted.retry_all());
        self.replication.reconcile_links(&mut self.log, &mut self.subs, env);
        self.backlog.arm_backlog(&self.log, &self.subs, env);
        data_path!(self).apply_primary(env);
        self.wake_all(env);
    }
}

/// A ledger keeps its quorums. Kafka's configs apply to the next batch, so more replicas need a new ledger.
fn apply_replication(log: &mut TopicLog, env: &TopicEnv<'_>) {
    let (before, after) = (log.ledger.options().replication, log.settings.replication(env.core));
    log.ledger.context_mut().set_replication(after);
    log.ledger.context_mut().set_acks_min(log.settings.acks_min());
    if after.write_quorum() > before.write_quorum() && log.settings.kafka.is_some() {
        log.ledger.roll_over(env.now, &mut log.ledger_fx);
    }
}
