//! One interface to persistent and non-persistent topics, so that callers do not branch on the kind.
//!
//! **Tests**  The broker's `session/tests/` and `region/broker/src/topic_tests/non_persistent.rs`.

use crate::call::TopicCall;
use crate::clients::unsubscribe::unsubscribe;
use crate::non_persistent::NonPersistentTopic;
use crate::{Topic, TopicEnv};
use api::admin_command::{Force, StartAt};
use api::client::{ConsumerKey, ProducerKey};
use api::event::{ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::{AckRequest, PublishRequest, RedeliverRequest, Redelivery};
use base::{Now, RequestId, SubscriptionName, TopicName};
use context::limits::{Charge, Throttle};
use managed::AckSet;
use meta_api::MetaResponse;
use subscription::{ConsumerReport, FlowError};

/// A loaded topic of either kind.
pub enum AnyTopic<'a> {
    Persistent(&'a mut Topic),
    NonPersistent(&'a mut NonPersistentTopic),
}

/// Evaluates the same expression for either kind of topic.
macro_rules! either {
    ($any:expr, $topic:ident => $body:expr) => {
        match $any {
            AnyTopic::Persistent($topic) => $body,
            AnyTopic::NonPersistent($topic) => $body,
        }
    };
}

impl AnyTopic<'_> {
    /// The topic, if it is persistent.
    pub fn persistent(&mut self) -> Option<&mut Topic> {
        match self {
            Self::Persistent(topic) => Some(topic),
            Self::NonPersistent(_) => None,
        }
    }

    // ---- lifecycle ----

    /// Handles a request now, or queues it until the topic is ready.
    pub fn handle_call(&mut self, call: TopicCall, env: &mut TopicEnv<'_>) {
        either!(self, topic => topic.handle_call(call, env));
    }

    /// Handles a metadata response for the topic's own record.
    pub fn handle_record(&mut self, id: RequestId, response: MetaResponse, env: &mut TopicEnv<'_>) {
        either!(self, topic => topic.handle_record(id, response, env));
    }

    pub fn on_deadline(&mut self, env: &mut TopicEnv<'_>) {
        either!(self, topic => topic.on_deadline(env));
    }

    pub fn handle_policies_changed(&mut self, env: &mut TopicEnv<'_>) {
        either!(self, topic => topic.handle_policies_changed(env));
    }

    /// Called when the namespace's primary region changed.
    pub fn apply_primary(&mut self, env: &mut TopicEnv<'_>) {
        either!(self, topic => topic.apply_primary(env));
    }

    /// Starts a graceful close. A non-persistent topic has nothing to store and closes at once.
    pub fn begin_close(&mut self, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.begin_close(env),
            Self::NonPersistent(topic) => topic.close(env),
        }
    }

    /// Closes the topic at an operator's request. A non-persistent topic without clients is deleted.
    pub fn unload(&mut self, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.begin_close(env),
            Self::NonPersistent(topic) => topic.unload(env),
        }
    }

    /// Ends the topic without waiting for pending writes.
    pub fn abort(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.abort(reason.to_owned(), env),
            Self::NonPersistent(topic) => topic.close(env),
        }
    }

    // ---- connections ----

    /// A probed connection has ended: removes its producers and consumers.
    pub fn handle_conn_ended(&mut self, conn: ConnId, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.clients.handle_conn_ended(conn, &mut topic.path, env),
            Self::NonPersistent(topic) => topic.handle_conn_ended(conn, env),
        }
    }

    /// A probed connection is alive: rejects the takeovers that wait for it.
    pub fn handle_conn_alive(&mut self, conn: ConnId, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.clients.takeovers.reject_waiting_for(conn, env.out),
            Self::NonPersistent(topic) => topic.takeovers.reject_waiting_for(conn, env.out),
        }
    }

    // ---- producers ----

    /// # Errors
    /// The condition that the message must wait for.
    #[inline]
    pub fn handle_publish(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        charge: Charge,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Throttle> {
        either!(self, topic => topic.handle_publish(key, request, charge, env))
    }

    /// Resends the success response to a producer; false if it belongs to another topic or is not admitted yet.
    pub fn repeat_producer(
        &mut self,
        key: ProducerKey,
        name: &TopicName,
        request_id: u64,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        match self {
            Self::Persistent(topic) => {
                topic.path.publishing.repeat_producer(key, name, request_id, &topic.path.log, env)
            }
            Self::NonPersistent(topic) => topic.repeat_producer(key, name, request_id, env),
        }
    }

    /// Removes a producer that lost its connection.
    pub fn remove_producer(&mut self, key: ProducerKey, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.clients.remove_producer(key, &mut topic.path, env),
            Self::NonPersistent(topic) => topic.remove_producer(key, env),
        }
    }

    /// Closes a producer at its client's request. The response follows those to its earlier messages.
    pub fn close_producer(&mut self, key: ProducerKey, request_id: u64, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.clients.close_producer(key, request_id, &mut topic.path, env),
            Self::NonPersistent(topic) => {
                topic.remove_producer(key, env);
                env.out.emit(key.conn, ClientEvent::Success { request_id });
            }
        }
    }

    /// Closes a producer from the broker's side; false if the topic is not ready.
    pub fn revoke_producer(&mut self, key: ProducerKey, reason: Option<&str>, env: &mut TopicEnv<'_>) -> bool {
        match self {
            Self::Persistent(topic) => topic.clients.revoke_producer(key, reason, &mut topic.path, env),
            Self::NonPersistent(topic) => topic.revoke_producer(key, reason, env),
        }
    }

    // ---- consumers ----

    /// Whether this consumer has joined the subscription.
    pub fn has_consumer(&self, name: &SubscriptionName, key: ConsumerKey) -> bool {
        match self {
            Self::Persistent(topic) => topic.path.subs.has_consumer(name, key),
            Self::NonPersistent(topic) => topic.has_consumer(name, key),
        }
    }

    pub fn consumer_stats(&self, name: &SubscriptionName, key: ConsumerKey, now: Now) -> Option<ConsumerReport> {
        match self {
            Self::Persistent(topic) => {
                let mut report = topic.path.subs.named(name)?.consumer_stats(key, topic.path.log.ledger(), now)?;
                report.backlog += topic.path.pending_mqtt_backlog(name);
                Some(report)
            }
            Self::NonPersistent(topic) => topic.subs.get(name)?.consumer_stats(key, now),
        }
    }

    /// # Errors
    /// The permits are invalid; the connection must be closed.
    pub fn handle_flow(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        permits: u32,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), FlowError> {
        // Permits for a subscription that is gone are ignored.
        match self {
            Self::Persistent(topic) => {
                let outcome = topic.path.with_named(name, env, |sub, env| sub.handle_flow(key, permits, env));
                outcome.unwrap_or(Ok(()))
            }
            Self::NonPersistent(topic) => match topic.subs.get_mut(name) {
                Some(sub) => sub.handle_flow(key, permits, env.now),
                None => Ok(()),
            },
        }
    }

    /// A non-persistent topic delivers at most once, so it only confirms the acknowledgement.
    #[inline]
    pub fn handle_ack(&mut self, name: &SubscriptionName, key: ConsumerKey, ack: AckRequest, env: &mut TopicEnv<'_>) {
        match (self, ack.request_id) {
            (Self::Persistent(topic), _) => {
                topic.path.with_local_ack(name, ack, env, |sub, ack, env| sub.handle_ack(key, ack, env));
            }
            (Self::NonPersistent(_), Some(request_id)) => {
                env.out
                    .emit(key.conn, ClientEvent::Acked { consumer_id: key.consumer_id, request_id, outcome: Ok(()) });
            }
            (Self::NonPersistent(_), None) => (),
        }
    }

    /// Handles an acknowledgement by `role` within a transaction; its response follows once it is durable.
    pub fn handle_txn_ack(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        ack: AckRequest,
        role: Option<&str>,
        env: &mut TopicEnv<'_>,
    ) {
        let request_id = ack.request_id;
        let closing = || Err((ErrorCode::NotReady, "the subscription is closing or was deleted".to_owned()));
        let outcome = match self {
            Self::Persistent(topic) if !topic.is_ready() => closing(),
            Self::Persistent(topic) => topic
                .path
                .with_local_ack(name, ack, env, |sub, ack, env| sub.txn_acks().acknowledge(key, &ack, role, env))
                .unwrap_or_else(closing),
            Self::NonPersistent(_) => {
                Err((ErrorCode::NotAllowed, "a non-persistent topic takes no part in transactions".to_owned()))
            }
        };
        if let (Err(_), Some(request_id)) = (&outcome, request_id) {
            env.out.emit(key.conn, ClientEvent::Acked { consumer_id: key.consumer_id, request_id, outcome });
        }
    }

    /// A non-persistent topic has nothing to redeliver.
    pub fn handle_redeliver(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        mut request: RedeliverRequest,
        env: &mut TopicEnv<'_>,
    ) {
        if let Self::Persistent(topic) = self {
            if let Redelivery::Only(positions) = &mut request.entries {
                *positions = topic.path.log.local_positions(positions);
            }
            topic.path.with_named(name, env, |sub, env| sub.handle_redeliver(key, request, env));
        }
    }

    /// A non-persistent topic has no position to seek to. As in Pulsar, its consumer continues with the next message.
    pub fn seek(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        request_id: u64,
        target: (StartAt, Option<AckSet>),
        env: &mut TopicEnv<'_>,
    ) {
        match self {
            Self::Persistent(topic) => crate::clients::seek::seek(name, key, request_id, target, &mut topic.path, env),
            Self::NonPersistent(_) => env.out.emit(key.conn, ClientEvent::Success { request_id }),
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
        match self {
            Self::Persistent(topic) => {
                unsubscribe(name, key, request_id, force, &mut topic.path, &mut topic.checkpointing, env)
            }
            Self::NonPersistent(topic) => topic.unsubscribe(name, key, request_id, force, env),
        }
    }

    /// Removes a consumer that closed or lost its connection, even if it was still waiting to be added.
    pub fn close_consumer(&mut self, name: &SubscriptionName, key: ConsumerKey, env: &mut TopicEnv<'_>) {
        match self {
            Self::Persistent(topic) => topic.clients.close_consumer(name, key, &mut topic.path, env),
            Self::NonPersistent(topic) => topic.close_consumer(name, key, env),
        }
    }

    /// Closes a consumer from the broker's side; false while it has not joined its subscription.
    pub fn revoke_consumer(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        reason: Option<&str>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        match self {
            Self::Persistent(topic) => topic.clients.revoke_consumer(name, key, reason, &mut topic.path, env),
            Self::NonPersistent(topic) => topic.revoke_consumer(name, key, reason, env),
        }
    }
}
