//! Inactivity policies of a topic: expiry of subscriptions and deletion of the topic.

use crate::{Topic, TopicEnv};
use api::io::BrokerEffect;
use meta_api::Write;
use std::time::Duration;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};
use tenancy::InactiveTopicDeleteMode;

impl Topic {
    pub fn delete_as_inactive(&mut self, extra_writes: Vec<Write>, env: &mut TopicEnv<'_>) {
        let text =
            format!("topic {} is deleted: it was inactive for the time set in its inactiveTopicPolicies", self.name);
        env.out.effect(BrokerEffect::Alarm { text });
        self.links.stop("the topic is deleted", env.out);
        self.admin.inactive = Some(extra_writes);
        self.delete_when_counted(env);
    }
}

impl Topic {
    pub fn has_inactivity_policy(&self) -> bool {
        (self.expiry().is_some() || self.settings.policies.inactive_topics.delete_while_inactive)
            && self.is_ready()
            && !self.publishing.is_closing()
    }

    pub fn expiry(&self) -> Option<Duration> {
        let minutes = self.settings.policies.storage.subscription_expiration_minutes?;
        Some(Duration::from_secs(u64::from(minutes) * 60))
    }

    pub fn is_unused(&self) -> bool {
        let policy = self.settings.policies.inactive_topics;
        let are_caught_up = || {
            policy.inactive_topic_delete_mode == InactiveTopicDeleteMode::DeleteWhenSubscriptionsCaughtUp
                && self.subs.index.consumers() == 0
                && !self.subs.index.has_volatile()
                && self.subs.slowest(&self.ledger).take(1).all(|(mark, _)| self.ledger.entries_after(mark) == 0)
        };
        policy.delete_while_inactive
            && self.producers.is_empty()
            && self.producers.waiting() == 0
            && self.awaiting_epoch.is_empty()
            && self.ledger.pending_adds() == 0
            && self.subs.creating.is_empty()
            && self.waiters.is_empty()
            && self.searches.is_empty()
            && !self.keeps_latest_values()
            && (self.subs.by_id.is_empty() || are_caught_up())
    }

    pub fn expire_subscription(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        let Some(name) = self.subs.by_id.get(&id).map(Subscription::name) else { return };
        let text = format!(
            "subscription {:?} of topic {} is deleted: it had no consumer for its subscriptionExpirationTime",
            name.as_str(),
            self.name
        );
        env.out.effect(BrokerEffect::Alarm { text });
        self.delete_subscription(id, MoveReply::Ignore, None, env);
    }
}
