//! Inactivity policies of a topic: whether one applies, and whether the topic is unused.

use crate::Topic;
use crate::log::group_hold;
use tenancy::InactiveTopicDeleteMode;

impl Topic {
    pub fn has_inactivity_policy(&self) -> bool {
        (self.path.log.expiry().is_some() || self.path.log.settings().policies.inactive_topics.delete_while_inactive)
            && self.path.log.is_ready()
            && !self.path.publishing.queue.is_closing()
    }

    pub fn is_unused(&self) -> bool {
        self.is_unused_by_clients() && group_hold::is_caught_up(&self.path.log)
    }

    /// Whether only Kafka's groups may still need the topic.
    pub(super) fn is_unused_by_clients(&self) -> bool {
        let policy = self.path.log.settings().policies.inactive_topics;
        let are_caught_up = || {
            policy.inactive_topic_delete_mode == InactiveTopicDeleteMode::DeleteWhenSubscriptionsCaughtUp
                && self.path.subs.index.consumers() == 0
                && !self.path.subs.index.has_volatile()
                && self
                    .path
                    .subs
                    .slowest(self.path.log.ledger())
                    .take(1)
                    .all(|(mark, _)| self.path.log.chain().entries_after(mark) == 0)
        };
        policy.delete_while_inactive
            && !self.coordinator.is_hosted()
            && self.path.publishing.producers.is_empty()
            && self.path.publishing.producers.waiting() == 0
            && self.path.publishing.unconfirmed.is_empty()
            && self.path.log.ledger().appender().pending() == 0
            && self.path.log.txns().open().len() == 0
            && self.path.subs.creating.is_empty()
            && self.clients.waiters.is_empty()
            && self.path.subs.searches.is_empty()
            && !self.path.log.keeps_latest_values()
            && !self.compaction.is_running()
            && (self.path.subs.by_id.is_empty() || are_caught_up())
    }
}
