//! Inactivity policies of a topic: whether one applies, and whether the topic is unused.

use crate::Topic;
use crate::log::group_hold;
use tenancy::InactiveTopicDeleteMode;

impl Topic {
    pub fn has_inactivity_policy(&self) -> bool {
        (self.log.expiry().is_some() || self.log.settings.policies.inactive_topics.delete_while_inactive)
            && self.log.is_ready()
            && !self.publishing.queue.is_closing()
    }

    pub fn is_unused(&self) -> bool {
        is_unused_by_clients(self) && group_hold::is_caught_up(&self.log)
    }
}

/// Whether only Kafka's groups may still need the topic.
pub(super) fn is_unused_by_clients(topic: &Topic) -> bool {
    let policy = topic.log.settings.policies.inactive_topics;
    let are_caught_up = || {
        policy.inactive_topic_delete_mode == InactiveTopicDeleteMode::DeleteWhenSubscriptionsCaughtUp
            && topic.subs.index.consumers() == 0
            && !topic.subs.index.has_volatile()
            && topic
                .subs
                .slowest(&topic.log.ledger)
                .take(1)
                .all(|(mark, _)| topic.log.ledger.chain().entries_after(mark) == 0)
    };
    policy.delete_while_inactive
        && !topic.coordinator.is_hosted()
        && topic.publishing.producers.is_empty()
        && topic.publishing.producers.waiting() == 0
        && topic.publishing.awaiting_epoch.is_empty()
        && topic.log.ledger.appender().pending() == 0
        && topic.log.txns.open().len() == 0
        && topic.subs.creating.is_empty()
        && topic.clients.waiters.is_empty()
        && topic.subs.searches.is_empty()
        && !topic.log.keeps_latest_values()
        && !topic.compaction.is_running()
        && (topic.subs.by_id.is_empty() || are_caught_up())
}
