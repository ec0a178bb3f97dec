//! Consumers of a non-persistent topic. A subscription exists only while it has consumers.

use crate::TopicEnv;
use crate::call::spec::{SubscribeSpec, reject_consumer, send_revoke_reason};
use crate::call::takeover::{Conflict, ConnSet};
use crate::call::{ClientHandle, TopicCall};
use crate::non_persistent::NonPersistentTopic;
use crate::subscriptions::consume::no_consumer;
use api::client::ConsumerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode, Limit};
use base::SubscriptionName;
use context::outbox::TopicEvent;
use subscription::NonPersistentSubscription;

impl NonPersistentTopic {
    /// Handles a subscribe request.
    pub(super) fn handle_subscribe(&mut self, spec: SubscribeSpec, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        let key = spec.consumer.key;
        if !env.out.is_open(key.conn) {
            return;
        }
        if let Err((code, text)) = self.check_consumer(&spec) {
            return reject_consumer(&spec.consumer, code, &text, env.out);
        }
        let partition = self.partition();
        let mut fresh = None;
        let sub = match self.subs.get_mut(&spec.name) {
            Some(sub) => sub,
            None => fresh.insert(NonPersistentSubscription::for_first(&spec.consumer)),
        };
        match sub.add(spec.consumer.clone(), &spec.name, partition) {
            Ok(()) => {
                env.out.emit(key.conn, ClientEvent::Success { request_id: spec.consumer.request_id });
                sub.announce(env.out);
                if let Some(mut sub) = fresh {
                    sub.configure_filter(&spec.properties);
                    self.subs.insert(spec.name, sub);
                }
            }
            Err((code, text)) => {
                let holders = sub.conflicting_consumers(&spec.consumer, code).into_iter().map(|key| key.conn).collect();
                let busy = Conflict { code, text, holders };
                self.takeovers.add(self.slot, TopicCall::Subscribe(Box::new(spec)), busy, probed, env.out);
            }
        }
    }

    fn check_consumer(&self, spec: &SubscribeSpec) -> Result<(), BrokerError> {
        let limits = &self.settings.policies.limits;
        let over = |max: Option<u32>, count: usize| max.is_some_and(|max| count >= max as usize);
        let sub = self.subs.get(&spec.name);
        if sub.is_none() && over(limits.subscriptions_per_topic, self.subs.len()) {
            return Err((
                ErrorCode::LimitReached(Limit::Subscriptions),
                format!("topic {} has reached its limit of subscriptions", self.name),
            ));
        }
        let all = || self.subs.values().map(|sub| sub.consumers.len()).sum::<usize>();
        if limits.consumers_per_topic.is_some_and(|max| all() >= max as usize) {
            return Err((
                ErrorCode::LimitReached(Limit::Consumers),
                format!("topic {} has reached its limit of consumers", self.name),
            ));
        }
        if over(limits.consumers_per_subscription, sub.map_or(0, |sub| sub.consumers.len())) {
            return Err((
                ErrorCode::LimitReached(Limit::Consumers),
                format!("subscription {} has reached its limit of consumers", spec.name),
            ));
        }
        Ok(())
    }

    pub fn has_consumer(&self, name: &SubscriptionName, key: ConsumerKey) -> bool {
        self.subs.get(name).is_some_and(|sub| sub.consumers.contains(key))
    }

    /// Removes a consumer that closed or lost its connection, even if it was still waiting to be added.
    pub fn close_consumer(&mut self, name: &SubscriptionName, key: ConsumerKey, env: &mut TopicEnv<'_>) {
        self.forget_waiting(ClientHandle::Consumer(key));
        let partition = self.partition();
        let Some(sub) = self.subs.get_mut(name) else { return };
        sub.remove(key, partition, env.out);
        if sub.consumers.is_empty() {
            self.meters.retain_sent(&sub.traffic(env.now.mono));
            self.subs.remove(name);
        }
        self.takeovers.record_departure();
    }

    /// Handles an unsubscribe request. Without `force`, the consumer must be the only one.
    pub fn unsubscribe(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        request_id: u64,
        force: api::admin_command::Force,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(sub) = self.subs.get(name) else { return env.out.reject(key.conn, request_id, no_consumer()) };
        if let Err(error) = sub.consumers.can_unsubscribe(key, force, name) {
            return env.out.reject(key.conn, request_id, error);
        }
        self.close_consumer(name, key, env);
        env.out.notify(TopicEvent::ConsumerGone { conn: key.conn, consumer_id: key.consumer_id });
        self.delete_subscription(name, env);
        env.out.emit(key.conn, ClientEvent::Success { request_id });
    }

    /// Deletes a subscription and closes its consumers; false if it does not exist.
    pub(super) fn delete_subscription(&mut self, name: &SubscriptionName, env: &mut TopicEnv<'_>) -> bool {
        let Some(mut sub) = self.subs.remove(name) else { return false };
        self.meters.retain_sent(&sub.traffic(env.now.mono));
        sub.disconnect_all(env.out);
        self.takeovers.record_departure();
        true
    }

    /// Closes a consumer whose role lost its permission; false if it has not joined its subscription yet.
    pub fn revoke_consumer(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        reason: Option<&str>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if !self.is_ready() || !self.has_consumer(name, key) {
            return false;
        }
        send_revoke_reason(key.conn, reason, env);
        self.close_consumer(name, key, env);
        env.out.close_consumer(key);
        true
    }
}
