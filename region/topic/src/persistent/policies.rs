//! Applies changed policies to the topic's components.

use crate::data_path::data_path;
use crate::log::Phase;
use crate::publishing::kafka::warn_of_missing_replicas;
use crate::settings::TopicSettings;
use crate::{Topic, TopicEnv};

impl Topic {
    /// Applies changed policies: rates, limits, retention and links follow at once.
    pub fn handle_policies_changed(&mut self, env: &mut TopicEnv<'_>) {
        self.apply_keys(env);
        let before = self.log.reload_settings(env);
        self.compaction.handle_settings_changed(&before, &self.log, env.now.mono);
        env.limits.reconfigure(self.log.slot(), self.log.name(), &self.log.settings().policies.rates, env.core);
        if self.log.is_ready() && !self.log.settings().remote_regions.is_empty() && !before.derives_state() {
            // Reopen, because exact replication needs a replay of the stored entries. In-flight publishes get their receipts as
            // before: there is no link to wait for yet.
            return self.begin_close(env);
        }
        self.checkpointing.apply_dedup_policy(
            before.policies.deduplication_enabled,
            &mut self.log,
            &self.subs,
            &self.replication,
            env,
        );
        self.publishing.queue.apply_durability(&self.log, env);
        if matches!(self.log.phase(), Phase::Opening(_) | Phase::Ready) {
            self.log.apply_storage_settings(env);
        }
        if !self.log.is_ready() {
            return;
        }
        let replicas = |settings: &TopicSettings| settings.kafka.map(|kafka| (kafka.replicas, kafka.min_insync));
        if replicas(&before) != replicas(self.log.settings()) {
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
