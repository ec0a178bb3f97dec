//! A session's consumers: subscribe, flow, acknowledgements, seek and close.

use crate::broker::Broker;
use crate::ownership::check::{HeldRequest, OwnershipCheck};
use crate::registrar::SchemaWait;
use crate::session::ConsumerHandle;
use crate::session::error_pacing::is_final;
use crate::session::produce::{check_handles, check_metadata};
use api::admin_command::Force;
use api::client::{ConsumerKey, ConsumerSpec, Durability, SubType};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::properties::is_own_property;
use api::request::{
    AckRequest, AckSubscriptionRequest, BACKUP_READER, OrderedNackRequest, RedeliverRequest, SeekRequest,
    SubscribeRequest,
};
use base::{Now, SubscriptionName, TopicName};
use managed::AckSet;
use selector::check_rule;
use subscription::distance;
use tenancy::{Authorization, EffectivePolicies, Object, Operation, Resource};
use topic::call::{ClientHandle, TopicCall};
use topic::subscribe::SubscribeSpec;
use topic::{Topic, TopicEnv};
use wire::pulsar::schema;

impl Broker {
    pub(crate) fn subscribe(&mut self, now: Now, conn: ConnId, request: SubscribeRequest, check: OwnershipCheck) {
        let (request_id, consumer_id) = (request.request_id, request.consumer_id);
        self.out.take_redirect(conn, consumer_id);
        let Err((code, text)) = self.begin_subscribe(now, conn, request, check) else { return };
        if self.sessions.get(&conn).is_some_and(|session| session.consumers.contains_key(&consumer_id)) {
            return self.out.reject(conn, request_id, (code, text)); // The existing consumer is unaffected.
        }
        let error = ClientEvent::ConsumerRejected { request_id, consumer_id, code, text };
        if is_final(code) { self.reject_paced(now, conn, error) } else { self.out.emit(conn, error) }
    }

    fn begin_subscribe(
        &mut self,
        now: Now,
        conn: ConnId,
        mut request: SubscribeRequest,
        check: OwnershipCheck,
    ) -> Result<(), BrokerError> {
        let backup = self.backup_reader(conn, &request);
        let is_backup = backup.is_some();
        let (name, subscription) = match backup {
            Some(names) => names,
            None => self.authorize_subscription(conn, &request.topic, &request.subscription, Operation::Consume)?,
        };
        if self.bundles.needs_check(&self.core, &name, check) {
            let held = HeldRequest::Subscribe(Box::new(request));
            self.with_bundles(now, |bundles, env| bundles.begin_check(conn, &name, held, env));
            return Ok(());
        }
        let Some(session) = self.sessions.get(&conn) else { return Ok(()) };
        if let Some(handle) = session.consumers.get(&request.consumer_id) {
            let same = handle.topic == name && handle.subscription == subscription;
            return self.repeat_consumer(now, conn, &request, same);
        }
        check_handles(self.handles(conn))?;
        if !is_backup && let Err((code, text)) = self.take_connection(now, conn, &name) {
            let (request_id, consumer_id) = (request.request_id, request.consumer_id);
            self.reject_paced(now, conn, ClientEvent::ConsumerRejected { request_id, consumer_id, code, text });
            return Ok(());
        }
        if request.read_compacted {
            check_compacted(&name, request.sub_type)?;
        }
        let create = self.creation_rule(&name, request.create_topic, check)?;
        let schema = request.schema.take().filter(|schema| schema.r#type != schema::Type::AutoConsume as i32);
        let spec = self.subscribe_spec(conn, request, &name, subscription, is_backup)?;
        if !is_backup {
            if let Some(policies) = self.core.directory.effective(&name) {
                Self::check_type_enabled(&policies, &name, spec.consumer.sub_type)?;
                self.limits.subscribes.try_take(now.mono, &name, &spec.consumer, policies.rates.subscribe)?;
            }
            self.sessions.admit(conn, &self.core.directory, name.tenant(), Resource::Consumers)?;
        }
        let (key, subscription) = (spec.consumer.key, spec.name.clone());
        let call = TopicCall::Subscribe(Box::new(spec));
        match schema {
            Some(schema) => self.with_schema(now, conn, &name, schema, SchemaWait::Call { create, call }),
            None => self.call(now, &name, create, call),
        }
        self.register_consumer(key, name, subscription, is_backup);
        Ok(())
    }

    /// The topic and subscription of a request that is exempt from the tenant's limits and suspension. Without authorization, every
    /// client is an operator.
    fn backup_reader(&self, conn: ConnId, request: &SubscribeRequest) -> Option<(TopicName, SubscriptionName)> {
        let is_reader = request.durability == Durability::NonDurable && request.sub_type == SubType::Exclusive;
        if !is_reader || !request.metadata.contains_key(BACKUP_READER) {
            return None;
        }
        if self.core.authorization != Authorization::Off && !self.is_super_user(conn) {
            return None;
        }
        let topic = TopicName::parse(&request.topic).ok().filter(TopicName::is_persistent)?;
        Some((topic, SubscriptionName::parse(&request.subscription).ok()?))
    }

    /// A repeated SUBSCRIBE succeeds, as in Pulsar. Clients empty their receive queue before they send it, so everything that the
    /// consumer has not acknowledged is redelivered.
    fn repeat_consumer(
        &mut self,
        now: Now,
        conn: ConnId,
        request: &SubscribeRequest,
        same: bool,
    ) -> Result<(), BrokerError> {
        let joined =
            self.with_consumer(now, conn, request.consumer_id, |topic, name, key, _| topic.has_consumer(name, key));
        let joined = joined.or_else(|| self.has_non_persistent_consumer(now, conn, request.consumer_id));
        if same && joined == Some(true) {
            self.out.emit(conn, ClientEvent::Success { request_id: request.request_id });
            self.with_consumer(now, conn, request.consumer_id, |topic, name, key, env| {
                let id = topic.subs.by_name.get(name).copied()?;
                topic.with_sub(id, env, |sub, env| sub.restart_consumer(key, request.epoch, env))
            });
            return Ok(());
        }
        let text = format!("consumer id {} is already in use on this connection", request.consumer_id);
        Err((ErrorCode::NotReady, text))
    }

    fn check_type_enabled(policies: &EffectivePolicies, name: &TopicName, kind: SubType) -> Result<(), BrokerError> {
        let enabled = &policies.subscription_types_enabled;
        let wanted = match kind {
            SubType::Exclusive => tenancy::SubscriptionKind::Exclusive,
            SubType::Shared => tenancy::SubscriptionKind::Shared,
            SubType::Failover => tenancy::SubscriptionKind::Failover,
            SubType::KeyShared => tenancy::SubscriptionKind::KeyShared,
        };
        if enabled.is_empty() || enabled.contains(&wanted) {
            return Ok(());
        }
        Err((ErrorCode::NotAllowed, format!("Subscription type {} is not enabled on topic {name}", kind.name())))
    }

    fn subscribe_spec(
        &self,
        conn: ConnId,
        request: SubscribeRequest,
        topic: &TopicName,
        name: SubscriptionName,
        is_backup: bool,
    ) -> Result<SubscribeSpec, BrokerError> {
        let Some(session) = self.sessions.get(&conn) else {
            return Err((ErrorCode::NotReady, "the connection is gone".to_owned()));
        };
        check_metadata(&request.metadata)?;
        check_metadata(&request.properties)?;
        check_rule(&request.properties).map_err(|text| (ErrorCode::NotAllowed, text))?;
        let is_chosen = request.sub_type == SubType::Failover;
        let distance = if is_chosen { distance(topic, &request.consumer_name) } else { 0 };
        let consumer = ConsumerSpec {
            key: ConsumerKey { conn, consumer_id: request.consumer_id },
            name: request.consumer_name,
            request_id: request.request_id,
            sub_type: request.sub_type,
            priority_level: request.priority_level,
            distance,
            key_shared: request.key_shared,
            epoch: request.epoch,
            read_compacted: request.read_compacted,
            is_backup,
            metadata: request.metadata,
            address: session.info.peer.clone(),
            client_version: session.client_version.clone(),
            connected_since_ms: session.since_ms,
        };
        let (durability, start, mut properties) = (request.durability, request.start, request.properties);
        properties.retain(|name, _| !is_own_property(name));
        Ok(SubscribeSpec { name, durability, consumer, start, properties, replicated: request.replicated })
    }

    fn register_consumer(
        &mut self,
        key: ConsumerKey,
        topic: TopicName,
        subscription: SubscriptionName,
        is_backup: bool,
    ) {
        let slot = self.topics.by_name.get(&topic).copied().unwrap_or(context::owners::NO_REPLY);
        if let Some(session) = self.sessions.get_mut(&key.conn) {
            session.redirected.remove(&key.consumer_id);
            session.consumers.insert(key.consumer_id, ConsumerHandle { slot, topic, subscription, is_backup });
        }
    }

    /// Runs `act` on the topic of a consumer; `None` when the connection has no such consumer.
    pub(crate) fn with_consumer<R>(
        &mut self,
        now: Now,
        conn: ConnId,
        consumer_id: u64,
        act: impl FnOnce(&mut Topic, &SubscriptionName, ConsumerKey, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let handle = self.sessions.get(&conn)?.consumers.get(&consumer_id)?;
        let (slot, name) = (handle.slot, handle.subscription.clone());
        let key = ConsumerKey { conn, consumer_id };
        self.with_topic(slot, now, |topic, env| act(topic, &name, key, env))
    }

    pub(crate) fn flow(&mut self, now: Now, conn: ConnId, consumer_id: u64, messages: u32) {
        if let Some(urls) = self.out.take_redirect(conn, consumer_id) {
            return self.out.redirect_consumer(conn, consumer_id, urls);
        }
        let outcome = self
            .with_consumer(now, conn, consumer_id, |topic, name, key, env| topic.handle_flow(name, key, messages, env));
        if let Some(Err(error)) = outcome {
            self.reject_connection(conn, ErrorCode::NotAllowed, &error.to_string());
        }
    }

    pub(crate) fn ack(&mut self, now: Now, conn: ConnId, request: AckRequest) {
        let Some(session) = self.sessions.get(&conn) else { return };
        let gone = session.redirected.get(&request.consumer_id).map(|sent| (sent.slot, sent.subscription.clone()));
        match gone {
            Some((slot, name)) => {
                self.with_topic(slot, now, |topic, env| topic.handle_late_ack(&name, conn, request, env));
            }
            None => {
                self.with_consumer(now, conn, request.consumer_id, |topic, name, key, env| {
                    topic.handle_ack(name, key, request, env);
                });
            }
        }
    }

    /// Acknowledges messages without a consumer.
    pub(crate) fn ack_subscription(&mut self, now: Now, conn: ConnId, request: AckSubscriptionRequest) {
        let AckSubscriptionRequest { request_id, topic, subscription, ids } = request;
        let permitted = self.authorize_subscription(conn, &topic, &subscription, Operation::Consume);
        let created = permitted.and_then(|(name, subscription)| {
            Ok((self.creation_rule(&name, false, OwnershipCheck::NotDone)?, name, subscription))
        });
        match created {
            Ok((create, name, subscription)) => {
                self.call(now, &name, create, TopicCall::AckFor { conn, request_id, subscription, ids });
            }
            Err(error) => self.out.reject(conn, request_id, error),
        }
    }

    pub(crate) fn redeliver(&mut self, now: Now, conn: ConnId, request: RedeliverRequest) {
        self.with_consumer(now, conn, request.consumer_id, |topic, name, key, env| {
            topic.handle_redeliver(name, key, request, env);
        });
    }

    /// If ordered negative acks are off, only `returned` is applied, because the client has dropped those entries.
    pub(crate) fn ordered_nack(&mut self, now: Now, conn: ConnId, mut request: OrderedNackRequest) {
        if !self.core.options.ordered_negative_ack {
            request.failed.clear();
        }
        self.with_consumer(now, conn, request.consumer_id, |topic, name, key, env| {
            topic.handle_failed(name, key, &request, env);
        });
    }

    pub(crate) fn close_consumer(&mut self, now: Now, conn: ConnId, request_id: u64, consumer_id: u64) {
        self.with_consumer(now, conn, consumer_id, |topic, name, key, env| topic.close_consumer(name, key, env));
        self.end_consumer(conn, request_id, consumer_id);
    }

    /// Finishes closing a consumer that has left its topic or never joined it.
    pub(crate) fn end_consumer(&mut self, conn: ConnId, request_id: u64, consumer_id: u64) {
        let key = ConsumerKey { conn, consumer_id };
        self.cancel_pending(|handle| handle == ClientHandle::Consumer(key));
        self.sessions.forget_consumer(conn, consumer_id);
        self.out.take_redirect(conn, consumer_id);
        self.out.emit(conn, ClientEvent::Success { request_id });
    }

    pub(crate) fn unsubscribe(&mut self, now: Now, conn: ConnId, request_id: u64, consumer_id: u64, force: Force) {
        if let Err(error) = self.authorize_consumer(conn, consumer_id, Operation::Unsubscribe) {
            return self.out.reject(conn, request_id, error);
        }
        self.with_consumer(now, conn, consumer_id, |topic, name, key, env| {
            topic.unsubscribe(name, key, request_id, force, env);
        });
    }

    /// Authorizes an operation that changes a consumer's subscription.
    pub(crate) fn authorize_consumer(
        &mut self,
        conn: ConnId,
        consumer_id: u64,
        operation: Operation,
    ) -> Result<(), BrokerError> {
        let handle = self.sessions.get(&conn).and_then(|session| session.consumers.get(&consumer_id));
        let Some(handle) = handle else {
            return Err((ErrorCode::Invalid, format!("Consumer not found: id {consumer_id}")));
        };
        let (topic, subscription) = (handle.topic.clone(), handle.subscription.clone());
        self.authorize(conn, operation, Object::Subscription(&topic, &subscription))
    }

    pub(crate) fn seek(&mut self, now: Now, conn: ConnId, request: SeekRequest) {
        let SeekRequest { request_id, consumer_id, to, ack_set } = request;
        if let Err(error) = self.authorize_consumer(conn, consumer_id, Operation::Seek) {
            return self.out.reject(conn, request_id, error);
        }
        let partial = (!ack_set.is_empty()).then(|| AckSet::from_wire(&ack_set));
        self.with_consumer(now, conn, consumer_id, |topic, name, key, env| {
            topic.seek(name, key, request_id, (to, partial), env);
        });
    }
}

/// Checks that `read_compacted` is allowed for this topic and subscription type.
fn check_compacted(name: &TopicName, kind: SubType) -> Result<(), BrokerError> {
    let rule = match kind {
        _ if !name.is_persistent() => "on a non-persistent topic, which keeps nothing to compact",
        SubType::Shared | SubType::KeyShared => "by several consumers at once: subscribe as Exclusive or Failover",
        SubType::Exclusive | SubType::Failover => return Ok(()),
    };
    Err((ErrorCode::NotAllowed, format!("readCompacted is not possible {rule}")))
}
