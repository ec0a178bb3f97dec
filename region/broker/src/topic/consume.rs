//! What consumers say, passed to their subscription by name.

use crate::admin_command::{Force, StartAt};
use crate::ask::{AckAsk, AckedId, FailAsk, GiveBackAsk};
use crate::fact::{Fact, Refusal, Why};
use crate::io::ConnId;
use crate::subscription::{ConsumerKey, ConsumerReport, FlowError, MoveReply};
use crate::topic::call::{Handle, TopicCall};
use crate::topic::{Phase, Topic, TopicEnv};
use base::{Now, Position, SubscriptionName};
use managed::AckSet;

/// What is said of a consumer that a command names and nobody knows.
pub(crate) fn no_consumer() -> Refusal {
    (Why::Invalid, "Consumer not found".to_owned())
}

impl Topic {
    pub(crate) fn handle_flow(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        permits: u32,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), FlowError> {
        let Some(id) = self.subs.by_name.get(name).copied() else { return Ok(()) };
        self.with_sub(id, env, |sub, sub_env| sub.handle_flow(key, permits, sub_env)).unwrap_or(Ok(()))
    }

    pub(crate) fn handle_ack(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        ack: AckAsk,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some((id, cursor)) = self.subs.named(name).map(|sub| (sub.id(), sub.cursor())) {
            let ack = AckAsk { acked: self.acked_here(ack.acked, cursor), ..ack };
            self.with_sub(id, env, |sub, sub_env| sub.handle_ack(key, ack, sub_env));
        }
    }

    /// Somebody without a consumer acknowledges, and hears when that is durable.
    pub(crate) fn handle_ack_for(
        &mut self,
        (conn, request_id): (ConnId, u64),
        name: &SubscriptionName,
        ids: &[AckedId],
        env: &mut TopicEnv<'_>,
    ) {
        let Some(id) = self.subs.by_name.get(name).copied() else {
            let text = format!("topic {} has no subscription {name}: nothing was acknowledged", self.name);
            return env.out.refuse(conn, request_id, (Why::NoSubscription, text));
        };
        let reply = MoveReply::Client { conn, request_id };
        let ids = self.each_here(ids.to_vec());
        self.with_sub(id, env, |sub, sub_env| sub.handle_ack_for(&ids, reply, sub_env));
    }

    pub(crate) fn handle_redeliver(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        mut ask: GiveBackAsk,
        env: &mut TopicEnv<'_>,
    ) {
        ask.positions = self.positions_here(&ask.positions);
        if let Some(id) = self.subs.by_name.get(name).copied() {
            self.with_sub(id, env, |sub, sub_env| sub.handle_redeliver(key, ask, sub_env));
        }
    }

    pub(crate) fn handle_failed(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        ask: &FailAsk,
        env: &mut TopicEnv<'_>,
    ) {
        let ask =
            FailAsk { failed: self.positions_here(&ask.failed), returned: self.positions_here(&ask.returned), ..*ask };
        if let Some(id) = self.subs.by_name.get(name).copied() {
            self.with_sub(id, env, |sub, sub_env| sub.handle_failed(key, &ask, sub_env));
        }
    }

    /// A consumer closed, or its connection is gone, perhaps while it still waited to be added.
    pub(crate) fn close_consumer(&mut self, name: &SubscriptionName, key: ConsumerKey, env: &mut TopicEnv<'_>) {
        self.waiters.retain(|call| call.handle() != Some(Handle::Consumer(key)));
        self.contests.forget(Handle::Consumer(key));
        self.forget_creating(name, key);
        self.forget_forwarded(key);
        self.searches.forget(key);
        if let Some(id) = self.subs.by_name.get(name).copied() {
            self.remove_consumer(id, key, env);
        }
    }

    pub(crate) fn unsubscribe(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        request_id: u64,
        force: Force,
        env: &mut TopicEnv<'_>,
    ) {
        match self.subs.by_name.get(name).copied() {
            Some(id) => self.handle_unsubscribe(id, key, request_id, force, env),
            None => env.out.refuse(key.conn, request_id, no_consumer()),
        }
    }

    pub(crate) fn seek(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        request_id: u64,
        (start, partial): (StartAt, Option<AckSet>),
        env: &mut TopicEnv<'_>,
    ) {
        let reply = MoveReply::Client { conn: key.conn, request_id };
        match self.subs.by_name.get(name).copied() {
            Some(id) => {
                let is_accepted = self.subs.by_id.get(&id).is_some_and(|sub| !sub.is_resetting());
                let is_continued = is_accepted && self.continue_ids_above(id, start, env);
                let to = self.mark_delete_for(start);
                self.reset_subscription(id, start, partial, reply, env);
                if is_continued {
                    self.keep_start_id(id, start, to);
                }
            }
            None => env.out.refuse(key.conn, request_id, no_consumer()),
        }
    }

    /// Answers at once, or as soon as the topic is open.
    pub(crate) fn ask_last_message(
        &mut self,
        key: ConsumerKey,
        request_id: u64,
        name: &SubscriptionName,
        env: &mut TopicEnv<'_>,
    ) {
        if matches!(self.phase, Phase::Opening(_)) {
            let subscription = name.clone();
            return self.handle_call(TopicCall::LastMessage { key, request_id, subscription }, env);
        }
        self.tell_last_message(key, request_id, name, env);
    }

    pub(crate) fn tell_last_message(
        &self,
        key: ConsumerKey,
        request_id: u64,
        name: &SubscriptionName,
        env: &mut TopicEnv<'_>,
    ) {
        let (mut last, acknowledged) = (self.last_message_id_for(name, key), self.mark_delete_of(name));
        let mut acknowledged = acknowledged.unwrap_or(Position::EARLIEST);
        if let Some(sub) = self.subs.by_name.get(name).and_then(|id| self.subs.by_id.get(id)) {
            (last.position, acknowledged) = (sub.ids().id_of(last.position), sub.ids().id_of(acknowledged));
        }
        env.out.tell(key.conn, Fact::LastMessage { request_id, last, acknowledged });
    }

    fn mark_delete_of(&self, name: &SubscriptionName) -> Option<Position> {
        let sub = self.subs.by_id.get(self.subs.by_name.get(name)?)?;
        Some(self.ledger.cursor(sub.cursor())?.mark_delete())
    }

    /// Whether the subscription has taken this consumer in.
    pub(crate) fn has_consumer(&self, name: &SubscriptionName, key: ConsumerKey) -> bool {
        let sub = self.subs.by_name.get(name).and_then(|id| self.subs.by_id.get(id));
        sub.is_some_and(|sub| sub.has_consumer(key))
    }

    pub(crate) fn consumer_stats(&self, name: &SubscriptionName, key: ConsumerKey, now: Now) -> Option<ConsumerReport> {
        let sub = self.subs.by_id.get(self.subs.by_name.get(name)?)?;
        sub.consumer_stats(key, &self.ledger, now)
    }
}
