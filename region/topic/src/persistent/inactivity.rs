//! Inactivity policies of a topic: whether one applies, and whether the topic is unused.

use crate::Topic;
use crate::data_path::DataPath;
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
        let DataPath { log, subs, publishing, .. } = &self.path;
        let policy = log.settings().policies.inactive_topics;
        let are_caught_up = || {
            policy.inactive_topic_delete_mode == InactiveTopicDeleteMode::DeleteWhenSubscriptionsCaughtUp
                && subs.index.consumers() == 0
                && !subs.index.has_volatile()
                && subs.slowest(log.ledger()).take(1).all(|(mark, _)| log.chain().entries_after(mark) == 0)
        };
        policy.delete_while_inactive
            && !self.coordinator.is_hosted()
            && self.path.replication.copies.0.subscribers.is_empty()
            && publishing.producers.is_empty()
            && publishing.producers.waiting() == 0
            && publishing.unconfirmed.is_empty()
            && log.ledger().appender().pending() == 0
            && log.txns().open().len() == 0
            && subs.creating.is_empty()
            && self.clients.waiters.is_empty()
            && subs.searches.is_empty()
            && !log.keeps_latest_values()
            && !self.compaction.is_running()
            && (subs.by_id.is_empty() || are_caught_up())
    }
}
