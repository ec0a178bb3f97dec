//! Inactivity policies of a topic: whether one applies, and whether the topic is unused.

use crate::Topic;
use crate::log::group_hold;
use tenancy::InactiveTopicDeleteMode;

impl Topic {
    pub fn has_inactivity_policy(&self) -> bool {
        (self.log.expiry().is_some() || self.log.settings().policies.inactive_topics.delete_while_inactive)
            && self.log.is_ready()
            && !self.publishing.queue.is_closing()
    }

    pub fn is_unused(&self) -> bool {
        self.is_unused_by_clients() && group_hold::is_caught_up(&self.log)
    }

    /// Whether only Kafka's groups may still need the topic.
    pub(super) fn is_unused_by_clients(&self) -> bool {
        let policy = self.log.settings().policies.inactive_topics;
        let are_caught_up = || {
            policy.inactive_topic_delete_mode == InactiveTopicDeleteMode::DeleteWhenSubscriptionsCaughtUp
                && self.subs.index.consumers() == 0
                && !self.subs.index.has_volatile()
                && self
                    .subs
                    .slowest(self.log.ledger())
                    .take(1)
                    .all(|(mark, _)| self.log.chain().entries_after(mark) == 0)
        };
        policy.delete_while_inactive
            && !self.coordinator.is_hosted()
            && self.publishing.producers.is_empty()
            && self.publishing.producers.waiting() == 0
            && self.publishing.awaiting_epoch.is_empty()
            && self.log.ledger().appender().pending() == 0
            && self.log.txns().open().len() == 0
            && self.subs.creating.is_empty()
            && self.clients.waiters.is_empty()
            && self.subs.searches.is_empty()
            && !self.log.keeps_latest_values()
            && !self.compaction.is_running()
            && (self.subs.by_id.is_empty() || are_caught_up())
    }
}
