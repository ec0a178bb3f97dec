//! Consumers of a non-persistent topic. A subscription is there while it has consumers.

use crate::fact::{Fact, Refusal, Why};
use crate::fleeting::{Fleeting, produce};
use crate::outbox::Note;
use crate::subscription::{ConsumerKey, FleetingSubscription, FlowError};
use crate::topic::TopicEnv;
use crate::topic::call::{Handle, TopicCall};
use crate::topic::contest::{Busy, Silent};
use crate::topic::subscribe::{SubscribeSpec, refuse_consumer};
use base::SubscriptionName;

impl Fleeting {
    /// A client wants to consume.
    pub(super) fn handle_subscribe(&mut self, spec: SubscribeSpec, asked: &Silent, env: &mut TopicEnv<'_>) {
        let key = spec.consumer.key;
        if !env.out.is_open(key.conn) {
            return;
        }
        if let Err((why, text)) = self.check_consumer(&spec) {
            return refuse_consumer(&spec.consumer, why, &text, env.out);
        }
        let partition = self.partition();
        let mut fresh = None;
        let sub = match self.subs.get_mut(&spec.name) {
            Some(sub) => sub,
            None => fresh.insert(FleetingSubscription::for_first(&spec.consumer)),
        };
        match sub.add(spec.consumer.clone(), &spec.name, partition) {
            Ok(()) => {
                env.out.tell(key.conn, Fact::Done { request_id: spec.consumer.request_id });
                sub.announce(env.out);
                if let Some(mut sub) = fresh {
                    sub.follow(&spec.properties);
                    self.subs.insert(spec.name, sub);
                }
            }
            Err(error) => {
                let holders = sub.in_the_way(&spec.consumer, &error).into_iter().map(|key| key.conn).collect();
                let busy = Busy { why: error.why, text: error.message, holders };
                self.contests.contest(self.slot, TopicCall::Subscribe(Box::new(spec)), busy, asked, env.out);
            }
        }
    }

    fn check_consumer(&self, spec: &SubscribeSpec) -> Result<(), Refusal> {
        let limits = &self.settings.policies.limits;
        let over = |max: Option<u32>, count: usize| max.is_some_and(|max| count >= max as usize);
        let sub = self.subs.get(&spec.name);
        if sub.is_none() && over(limits.subscriptions_per_topic, self.subs.len()) {
            return Err((Why::NotAllowed, format!("topic {} has reached its limit of subscriptions", self.name)));
        }
        let all = || self.subs.values().map(FleetingSubscription::len).sum::<usize>();
        if limits.consumers_per_topic.is_some_and(|max| all() >= max as usize) {
            return Err((Why::ConsumerBusy, format!("topic {} has reached its limit of consumers", self.name)));
        }
        if over(limits.consumers_per_subscription, sub.map_or(0, FleetingSubscription::len)) {
            return Err((Why::ConsumerBusy, format!("subscription {} has reached its limit of consumers", spec.name)));
        }
        Ok(())
    }

    pub(crate) fn has_consumer(&self, name: &SubscriptionName, key: ConsumerKey) -> bool {
        self.subs.get(name).is_some_and(|sub| sub.has(key))
    }

    pub(crate) fn handle_flow(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        permits: u32,
        env: &TopicEnv<'_>,
    ) -> Result<(), FlowError> {
        self.subs.get_mut(name).map_or(Ok(()), |sub| sub.handle_flow(key, permits, env.now))
    }

    /// A consumer closed, or its connection is gone, perhaps while it still waited to be added.
    pub(crate) fn close_consumer(&mut self, name: &SubscriptionName, key: ConsumerKey, env: &mut TopicEnv<'_>) {
        self.forget_waiting(Handle::Consumer(key));
        let partition = self.partition();
        let Some(sub) = self.subs.get_mut(name) else { return };
        sub.remove(key, partition, env.out);
        if sub.len() == 0 {
            self.meters.keep_sent(&sub.traffic(env.now.mono));
            self.subs.remove(name);
        }
        self.contests.note_left();
    }

    /// A client ends its subscription, which it may while it is the only one there.
    pub(crate) fn unsubscribe(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        request_id: u64,
        force: crate::admin_command::Force,
        env: &mut TopicEnv<'_>,
    ) {
        let others = self.subs.get(name).filter(|sub| sub.has(key)).map(|sub| sub.len() - 1);
        match others {
            None => return env.out.refuse(key.conn, request_id, crate::topic::consume::no_consumer()),
            Some(others) if others > 0 && force == crate::admin_command::Force::No => {
                let text = format!(
                    "subscription '{name}' has {others} other connected consumers; close them or unsubscribe with force"
                );
                return env.out.refuse(key.conn, request_id, (Why::Invalid, text));
            }
            Some(_) => (),
        }
        self.close_consumer(name, key, env);
        env.out.note(Note::ConsumerGone { conn: key.conn, consumer_id: key.consumer_id });
        self.delete_subscription(name, env);
        env.out.tell(key.conn, Fact::Done { request_id });
    }

    /// Ends a subscription with its consumers; false when there is none of this name.
    pub(super) fn delete_subscription(&mut self, name: &SubscriptionName, env: &mut TopicEnv<'_>) -> bool {
        let Some(mut sub) = self.subs.remove(name) else { return false };
        self.meters.keep_sent(&sub.traffic(env.now.mono));
        sub.disconnect_all(env.out);
        self.contests.note_left();
        true
    }

    /// Closes a consumer whose role has lost its right; false while it has not joined its subscription.
    pub(crate) fn expel_consumer(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        reason: Option<&str>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if !self.is_ready() || !self.has_consumer(name, key) {
            return false;
        }
        produce::explain(key.conn, reason, env);
        self.close_consumer(name, key, env);
        env.out.tell(key.conn, Fact::ConsumerClosed { consumer_id: key.consumer_id });
        env.out.note(Note::ConsumerGone { conn: key.conn, consumer_id: key.consumer_id });
        true
    }
}
