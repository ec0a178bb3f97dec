//! Consumer requests, routed to their subscription by name.

use crate::call::{ClientHandle, TopicCall};
use crate::{Phase, Topic, TopicEnv};
use api::admin_command::{Force, StartAt};
use api::client::ConsumerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::{AckRequest, AckedId, OrderedNackRequest, RedeliverRequest};
use base::{Now, Position, SubscriptionName};
use managed::AckSet;
use subscription::{ConsumerReport, FlowError, MoveReply};

/// The error for a command that names an unknown consumer.
pub fn no_consumer() -> BrokerError {
    (ErrorCode::Invalid, "Consumer not found".to_owned())
}

impl Topic {
    pub fn handle_flow(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        permits: u32,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), FlowError> {
        let Some(id) = self.subs.by_name.get(name).copied() else { return Ok(()) };
        self.with_sub(id, env, |sub, sub_env| sub.handle_flow(key, permits, sub_env)).unwrap_or(Ok(()))
    }

    pub fn handle_ack(&mut self, name: &SubscriptionName, key: ConsumerKey, ack: AckRequest, env: &mut TopicEnv<'_>) {
        if let Some((id, cursor)) = self.subs.named(name).map(|sub| (sub.id(), sub.cursor())) {
            let ack = AckRequest { acked: self.local_ack(ack.acked, cursor), ..ack };
            self.with_sub(id, env, |sub, sub_env| sub.handle_ack(key, ack, sub_env));
        }
    }

    /// Handles an acknowledgement without a consumer; responds once it is durable.
    pub(crate) fn handle_ack_for(
        &mut self,
        (conn, request_id): (ConnId, u64),
        name: &SubscriptionName,
        ids: &[AckedId],
        env: &mut TopicEnv<'_>,
    ) {
        let Some(id) = self.subs.by_name.get(name).copied() else {
            let text = format!("topic {} has no subscription {name}: nothing was acknowledged", self.name);
            return env.out.reject(conn, request_id, (ErrorCode::SubscriptionNotFound, text));
        };
        let reply = MoveReply::Client { conn, request_id };
        let ids = self.local_ack_ids(ids.to_vec());
        self.with_sub(id, env, |sub, sub_env| sub.handle_ack_for(&ids, reply, sub_env));
    }

    pub fn handle_redeliver(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        mut request: RedeliverRequest,
        env: &mut TopicEnv<'_>,
    ) {
        request.positions = self.local_positions(&request.positions);
        if let Some(id) = self.subs.by_name.get(name).copied() {
            self.with_sub(id, env, |sub, sub_env| sub.handle_redeliver(key, request, sub_env));
        }
    }

    pub fn handle_failed(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        request: &OrderedNackRequest,
        env: &mut TopicEnv<'_>,
    ) {
        let request = OrderedNackRequest {
            failed: self.local_positions(&request.failed),
            returned: self.local_positions(&request.returned),
            ..*request
        };
        if let Some(id) = self.subs.by_name.get(name).copied() {
            self.with_sub(id, env, |sub, sub_env| sub.handle_failed(key, &request, sub_env));
        }
    }

    /// Removes a consumer that closed or lost its connection, even if it was still waiting to be added.
    pub fn close_consumer(&mut self, name: &SubscriptionName, key: ConsumerKey, env: &mut TopicEnv<'_>) {
        self.waiters.retain(|call| call.handle() != Some(ClientHandle::Consumer(key)));
        self.takeovers.forget(ClientHandle::Consumer(key));
        self.forget_creating(name, key);
        self.forget_forwarded(key);
        self.searches.forget(key);
        if let Some(id) = self.subs.by_name.get(name).copied() {
            self.remove_consumer(id, key, env);
        }
    }

    pub fn unsubscribe(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        request_id: u64,
        force: Force,
        env: &mut TopicEnv<'_>,
    ) {
        match self.subs.by_name.get(name).copied() {
            Some(id) => self.handle_unsubscribe(id, key, request_id, force, env),
            None => env.out.reject(key.conn, request_id, no_consumer()),
        }
    }

    pub fn seek(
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
            None => env.out.reject(key.conn, request_id, no_consumer()),
        }
    }

    /// Responds immediately, or as soon as the topic is open.
    pub fn handle_last_message(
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
        self.send_last_message(key, request_id, name, env);
    }

    pub(crate) fn send_last_message(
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
        env.out.emit(key.conn, ClientEvent::LastMessage { request_id, last, acknowledged });
    }

    fn mark_delete_of(&self, name: &SubscriptionName) -> Option<Position> {
        let sub = self.subs.by_id.get(self.subs.by_name.get(name)?)?;
        Some(self.ledger.cursor(sub.cursor())?.mark_delete())
    }

    /// Whether this consumer has joined the subscription.
    pub fn has_consumer(&self, name: &SubscriptionName, key: ConsumerKey) -> bool {
        let sub = self.subs.by_name.get(name).and_then(|id| self.subs.by_id.get(id));
        sub.is_some_and(|sub| sub.has_consumer(key))
    }

    pub fn consumer_stats(&self, name: &SubscriptionName, key: ConsumerKey, now: Now) -> Option<ConsumerReport> {
        let sub = self.subs.by_id.get(self.subs.by_name.get(name)?)?;
        sub.consumer_stats(key, &self.ledger, now)
    }
}
