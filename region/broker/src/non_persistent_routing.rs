//! Routing to non-persistent topics from sessions, other regions and the rest of the broker.

use crate::broker::Broker;
use crate::topics::Topics;
use api::client::ConsumerKey;
use api::event::{ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::{AckRequest, ClientRequest};
use base::{Domain, Now, OwnerId, RegionName, SubscriptionName, TopicName};
use membership::Ownership;
use subscription::ConsumerReport;
use tenancy::Operation;
use topic::TopicEnv;
use topic::non_persistent::NonPersistentTopic;
use wire::region::RegionFrame;

impl Topics {
    /// Runs `act` on a non-persistent topic and marks it for settling.
    pub(crate) fn with_non_persistent<'e, R>(
        &mut self,
        slot: OwnerId,
        env: &mut TopicEnv<'e>,
        act: impl FnOnce(&mut NonPersistentTopic, &mut TopicEnv<'e>) -> R,
    ) -> Option<R> {
        let topic = self.non_persistent.get_mut(&slot)?;
        self.touched.insert(slot);
        Some(act(topic, env))
    }
}

impl Broker {
    /// Runs `act` on a non-persistent topic and marks it for settling; `None` if the slot holds no such topic.
    pub(crate) fn with_non_persistent<R>(
        &mut self,
        slot: OwnerId,
        now: Now,
        act: impl FnOnce(&mut NonPersistentTopic, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let (topics, mut env) = self.topics_at(now);
        topics.with_non_persistent(slot, &mut env, act)
    }

    /// Runs `act` on every loaded non-persistent topic whose name matches `concerns`.
    pub(crate) fn with_non_persistent_topics(
        &mut self,
        now: Now,
        concerns: impl Fn(&TopicName) -> bool,
        mut act: impl FnMut(&mut NonPersistentTopic, &mut TopicEnv<'_>),
    ) {
        let concerned = self.topics.non_persistent.iter().filter(|(_, topic)| concerns(&topic.name));
        for slot in concerned.map(|(slot, _)| *slot).collect::<Vec<_>>() {
            self.with_non_persistent(slot, now, &mut act);
        }
    }

    /// On a single-node region, loads the topics left by an earlier process, so that unused ones are deleted. With several nodes,
    /// the bundle's owner does that.
    pub(crate) fn load_non_persistent(&mut self, now: Now) {
        if !matches!(self.core.cluster, Ownership::Sole) {
            return;
        }
        let directory = &self.core.directory;
        let all = directory.namespaces().map(|(namespace, _)| namespace);
        let names = all.flat_map(|namespace| directory.topics_of(namespace, Domain::NonPersistent, None, usize::MAX));
        for name in names.collect::<Vec<_>>() {
            let (topics, mut env) = self.topics_at(now);
            if !topics.has(&name) {
                topics.open(&name, topic::log::replay::CreateTopic::Never, &mut env);
            }
        }
    }

    // ---- consumer requests ----

    fn is_non_persistent(&self, conn: ConnId, consumer_id: u64) -> bool {
        let session = self.sessions.get(&conn);
        session.and_then(|session| session.consumers.get(&consumer_id)).is_some_and(|own| !own.topic.is_persistent())
    }

    fn with_non_persistent_consumer<R>(
        &mut self,
        now: Now,
        conn: ConnId,
        consumer_id: u64,
        act: impl FnOnce(&mut NonPersistentTopic, &SubscriptionName, ConsumerKey, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let handle = self.sessions.get(&conn)?.consumers.get(&consumer_id)?;
        let (slot, name) = (handle.slot, handle.subscription.clone());
        self.with_non_persistent(slot, now, |topic, env| act(topic, &name, ConsumerKey { conn, consumer_id }, env))
    }

    /// Handles a request for a consumer of a non-persistent topic; returns any other request unhandled.
    pub(crate) fn route_non_persistent(
        &mut self,
        now: Now,
        conn: ConnId,
        request: ClientRequest,
    ) -> Option<ClientRequest> {
        if self.topics.non_persistent.is_empty() {
            return Some(request); // Fast path: this runs for every command, and most nodes have no such topic.
        }
        let consumer_id = match &request {
            ClientRequest::Flow { consumer_id, .. } | ClientRequest::CloseConsumer { consumer_id, .. } => *consumer_id,
            ClientRequest::Unsubscribe { consumer_id, .. } => *consumer_id,
            ClientRequest::Ack(request) => request.consumer_id,
            ClientRequest::Redeliver(request) => request.consumer_id,
            ClientRequest::Seek(request) => request.consumer_id,
            _ => return Some(request),
        };
        if !self.is_non_persistent(conn, consumer_id) {
            return Some(request);
        }
        match request {
            ClientRequest::Flow { messages, .. } => {
                let outcome = self.with_non_persistent_consumer(now, conn, consumer_id, |topic, name, key, env| {
                    topic.handle_flow(name, key, messages, env)
                });
                if let Some(Err(error)) = outcome {
                    self.reject_connection(conn, ErrorCode::NotAllowed, &error.to_string());
                }
            }
            // Delivery is at most once, so acks and redelivery requests have no effect.
            ClientRequest::Ack(AckRequest { request_id: Some(request_id), .. }) => {
                self.out.emit(conn, ClientEvent::Acked { consumer_id, request_id, outcome: Ok(()) });
            }
            ClientRequest::Ack(_) | ClientRequest::Redeliver(_) => (),
            ClientRequest::Seek(request) => match self.authorize_consumer(conn, consumer_id, Operation::Seek) {
                // There is no position to seek to. As in Pulsar, the consumer continues with the next message.
                Ok(()) => self.out.emit(conn, ClientEvent::Success { request_id: request.request_id }),
                Err(rejection) => self.out.reject(conn, request.request_id, rejection),
            },
            ClientRequest::CloseConsumer { request_id, .. } => {
                self.with_non_persistent_consumer(now, conn, consumer_id, |topic, name, key, env| {
                    topic.close_consumer(name, key, env);
                });
                self.end_consumer(conn, request_id, consumer_id);
            }
            ClientRequest::Unsubscribe { request_id, force, .. } => {
                if let Err(rejection) = self.authorize_consumer(conn, consumer_id, Operation::Unsubscribe) {
                    self.out.reject(conn, request_id, rejection);
                    return None;
                }
                self.with_non_persistent_consumer(now, conn, consumer_id, |topic, name, key, env| {
                    topic.unsubscribe(name, key, request_id, force, env);
                });
            }
            other => return Some(other),
        }
        None
    }

    /// Whether a consumer has joined its subscription; `None` if its topic is not non-persistent.
    pub(crate) fn has_non_persistent_consumer(&mut self, now: Now, conn: ConnId, consumer_id: u64) -> Option<bool> {
        self.with_non_persistent_consumer(now, conn, consumer_id, |topic, name, key, _| topic.has_consumer(name, key))
    }

    pub(crate) fn non_persistent_consumer_stats(
        &mut self,
        now: Now,
        conn: ConnId,
        consumer_id: u64,
    ) -> Option<ConsumerReport> {
        self.with_non_persistent_consumer(now, conn, consumer_id, |topic, name, key, _| {
            topic.subs.get(name).and_then(|sub| sub.consumer_stats(key, now))
        })?
    }

    /// The error text for a last-message-id request on a non-persistent topic; `None` for a persistent one.
    pub(crate) fn last_message_error(&self, conn: ConnId, consumer_id: u64) -> Option<String> {
        let topic = &self.sessions.get(&conn)?.consumers.get(&consumer_id)?.topic;
        let text = format!("topic {topic} is non-persistent: it keeps no messages, so it has no last message id");
        (!topic.is_persistent()).then_some(text)
    }
}

impl Broker {
    /// Handles a message from another region, or a report that messages to it were dropped. Ignored if the topic is not loaded.
    pub(crate) fn handle_non_persistent_frame(&mut self, now: Now, from: &RegionName, frame: RegionFrame) {
        let (RegionFrame::NonPersistent { topic, .. } | RegionFrame::Dropped { topic, .. }) = &frame else { return };
        let Some(slot) = self.topics.slot_of(topic) else { return };
        self.with_non_persistent(slot, now, |topic, env| match frame {
            RegionFrame::NonPersistent { body, .. } if topic.settings.replicates_with(from) => {
                topic.receive_from_region(from, &body, env); // L1
            }
            RegionFrame::Dropped { messages, .. } => topic.handle_missed(from, messages, env),
            _ => (),
        });
    }
}
