//! A session's consumers: subscribe, flow, acknowledgements, seek and close.

use crate::ownership::check::OwnershipCheck;
use crate::registrar::SchemaWait;
use crate::resource_usage::ResourceUsage;
use crate::session::env::SessionEnv;
use crate::session::error_pacing::is_final;
use crate::session::handles::{charge_metadata, check_handles, check_metadata};
use crate::session::stale_view::depends_on_settings;
use api::admin_command::Force;
use api::client::{ConsumerKey, ConsumerOptions, ConsumerSpec, Durability, HANDLES_MAX, SubType};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::properties::{REPLICATED, is_own_property};
use api::request::{
    AckRequest, AckSubscriptionRequest, ClientRequest, OrderedNackRequest, RedeliverRequest, SeekRequest,
    SubscribeRequest,
};
use base::{Mono, OwnerId, SubscriptionName, TopicName};
use managed::AckSet;
use selector::check_rule;
use std::collections::{BTreeMap, BTreeSet};
use subscription::distance;
use tenancy::accounts::Charge;
use tenancy::{Authorization, EffectivePolicies, Object, Operation, Resource};
use topic::TopicEnv;
use topic::any::AnyTopic;
use topic::call::spec::SubscribeSpec;
use topic::call::{ClientHandle, TopicCall};
use wire::pulsar::schema;

/// A consumer of the connection.
#[derive(Debug)]
pub(crate) struct ConsumerHandle {
    pub slot: OwnerId,
    pub topic: TopicName,
    pub subscription: SubscriptionName,
    /// It reads for a super user's backup, and does not count for the tenant.
    pub is_backup: bool,
    is_reader: bool,
    _metadata: Charge,
}

impl ConsumerHandle {
    pub(super) fn object(&self) -> Object<'_> {
        crate::session::authorization::consumed(&self.topic, &self.subscription, self.is_reader)
    }

    /// Stops counting the consumer for its tenant.
    pub(super) fn release(&self, usage: &mut ResourceUsage) {
        if !self.is_backup {
            usage.release(self.topic.tenant(), Resource::Consumers);
        }
    }
}

/// A consumer that was redirected to another region.
#[derive(Debug)]
struct RedirectedConsumer {
    slot: OwnerId,
    subscription: SubscriptionName,
    until: Mono,
}

/// The consumers of one connection, by id.
#[derive(Debug, Default)]
struct ConnConsumers {
    open: BTreeMap<u64, ConsumerHandle>,
    /// Recently redirected to another region; they may still acknowledge what they received.
    redirected: BTreeMap<u64, RedirectedConsumer>,
}

/// The consumers of all connections.
#[derive(Debug, Default)]
pub(crate) struct Consumers {
    by_conn: BTreeMap<ConnId, ConnConsumers>,
}

impl Consumers {
    pub(crate) fn get(&self, conn: ConnId, consumer_id: u64) -> Option<&ConsumerHandle> {
        self.by_conn.get(&conn)?.open.get(&consumer_id)
    }

    pub(super) fn of(&self, conn: ConnId) -> impl Iterator<Item = (&u64, &ConsumerHandle)> {
        self.by_conn.get(&conn).into_iter().flat_map(|own| &own.open)
    }

    pub(super) fn count(&self, conn: ConnId) -> usize {
        self.by_conn.get(&conn).map_or(0, |own| own.open.len())
    }

    pub(super) fn set_slot(&mut self, key: ConsumerKey, slot: OwnerId) {
        if let Some(handle) = self.by_conn.get_mut(&key.conn).and_then(|own| own.open.get_mut(&key.consumer_id)) {
            handle.slot = slot;
        }
    }

    /// Forgets a connection, and returns the consumers that must still leave their topics.
    pub(super) fn take_all_of(&mut self, conn: ConnId) -> BTreeMap<u64, ConsumerHandle> {
        self.by_conn.remove(&conn).unwrap_or_default().open
    }

    /// Removes a consumer that has left its topic.
    pub(crate) fn forget(&mut self, conn: ConnId, consumer_id: u64, env: &mut SessionEnv<'_>) {
        if let Some(handle) = self.by_conn.get_mut(&conn).and_then(|own| own.open.remove(&consumer_id)) {
            handle.release(&mut env.sessions.usage);
        }
    }

    /// Removes a consumer redirected to another region; it may still acknowledge here for one keep-alive interval.
    pub(crate) fn record_redirected(&mut self, conn: ConnId, consumer_id: u64, env: &mut SessionEnv<'_>) {
        let (Some(session), Some(own)) = (env.sessions.get(&conn), self.by_conn.get_mut(&conn)) else { return };
        let until = session.last_received + env.router.core.options.keep_alive;
        if let Some(handle) = own.open.remove(&consumer_id) {
            handle.release(&mut env.sessions.usage);
            if own.redirected.len() < HANDLES_MAX {
                own.redirected.insert(
                    consumer_id,
                    RedirectedConsumer { slot: handle.slot, subscription: handle.subscription, until },
                );
            }
        }
    }

    pub(super) fn expire_redirected(&mut self, at: Mono) {
        self.by_conn.values_mut().for_each(|own| own.redirected.retain(|_, consumer| consumer.until > at));
    }

    /// Resumes dispatch to a connection that became writable. Its topics fill the window in turn.
    pub(crate) fn wake(&self, conn: ConnId, env: &mut SessionEnv<'_>) {
        let slots: BTreeSet<OwnerId> = self.of(conn).map(|(_, handle)| handle.slot).collect();
        let Some(session) = env.sessions.get_mut(&conn) else { return };
        for &slot in slots.range(session.next_woken..).chain(slots.range(..session.next_woken)) {
            if !env.router.out.writable(conn) {
                session.next_woken = slot;
                break;
            }
            env.router.with_persistent(slot, |topic, env| {
                if topic.is_ready() {
                    topic.wake_all(env);
                }
            });
        }
    }

    /// `open`: the number of producers and consumers that the connection has.
    pub(crate) fn subscribe(
        &mut self,
        conn: ConnId,
        request: SubscribeRequest,
        check: OwnershipCheck,
        open: usize,
        env: &mut SessionEnv<'_>,
    ) {
        let request_id = request.request_id;
        let consumer_id = request.consumer_id;
        env.router.out.take_redirect(conn, consumer_id);
        let retry = env.can_check(check).then(|| request.clone());
        let Err((code, text)) = self.begin_subscribe(conn, request, check, open, env) else { return };
        if let Some(retry) = retry.filter(|_| depends_on_settings(code)) {
            return env.hold_until_current(conn, ClientRequest::Subscribe(Box::new(retry)));
        }
        if self.get(conn, consumer_id).is_some() {
            return env.router.out.reject(conn, request_id, (code, text)); // The existing consumer is unaffected.
        }
        let error = ClientEvent::ConsumerRejected { request_id, consumer_id, code, text };
        if is_final(code) { env.reject_paced(conn, error) } else { env.router.out.emit(conn, error) }
    }

    fn begin_subscribe(
        &mut self,
        conn: ConnId,
        mut request: SubscribeRequest,
        check: OwnershipCheck,
        open: usize,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let is_reader = request.durability == Durability::NonDurable && request.sub_type == SubType::Exclusive;
        let backup = Self::backup_reader(conn, &request, env).filter(|_| is_reader);
        // It must not change a durable subscription of the same name.
        request.replicated &= !is_reader;
        let is_backup = backup.is_some();
        let (name, subscription) = match backup {
            Some(names) => names,
            None => env.authorize_subscription(conn, &request.topic, &request.subscription, is_reader)?,
        };
        if env.router.bundles.needs_check(env.router.core, &name, check) {
            let held = ClientRequest::Subscribe(Box::new(request));
            env.router.with_bundles(|bundles, env| bundles.begin_check(conn, &name, held, env));
            return Ok(());
        }

        if let Some(handle) = self.get(conn, request.consumer_id) {
            let same = handle.topic == name && handle.subscription == subscription;
            return self.repeat_consumer(conn, &request, same, env);
        }
        let is_host = env.sessions.is_host(conn);
        check_handles(open, is_host)?;
        // A host reads its state on the same terms as a backup.
        let is_backup = is_backup || (is_host && tenancy::ServiceTopic::is_internal(&name));
        if !is_backup && let Err((code, text)) = env.take_connection(conn, &name) {
            let request_id = request.request_id;
            let consumer_id = request.consumer_id;
            env.reject_paced(conn, ClientEvent::ConsumerRejected { request_id, consumer_id, code, text });
            return Ok(());
        }
        if request.read_compacted {
            check_compacted(&name, request.sub_type)?;
        }
        request.read_compacted |= request.sub_type == SubType::Exclusive
            && name.is_persistent()
            && ConsumerOptions::decode(&request.metadata).with_compacted;
        let create = env.creation_rule(&name, request.create_topic && env.may_auto_create(conn, &name), check)?;
        let schema = request.schema.take().filter(|schema| schema.r#type != schema::Type::AutoConsume as i32);
        let mut spec = Self::subscribe_spec(conn, request, &name, subscription, is_backup, env)?;
        if !is_backup {
            if let Some(policies) = env.router.core.directory.effective(&name) {
                Self::check_type_enabled(&policies, &name, spec.consumer.sub_type)?;
                let rate = if is_host { tenancy::Rate::NONE } else { policies.rates.subscribe };
                env.router.limits.subscribes.try_take(env.now.mono, &name, &spec.consumer, rate)?;
            }
            spec.refusal_if_new = env.sessions.admit(conn, &env.router.core.directory, &name, Resource::Consumers)?;
        }
        let key = spec.consumer.key;
        let subscription = spec.name.clone();
        let metadata = charge_metadata(&spec.consumer.metadata, &name, env);
        let call = TopicCall::Subscribe(Box::new(spec));
        match schema {
            Some(schema) => env.with_schema(conn, &name, schema, SchemaWait::Call { create, call }),
            None => env.router.call(&name, create, call),
        }
        let slot = env.router.topics.by_name.get(&name).copied().unwrap_or(context::owners::NO_REPLY);
        let handle = ConsumerHandle { slot, topic: name, subscription, is_backup, is_reader, _metadata: metadata };
        self.register_consumer(key, handle);
        Ok(())
    }

    /// The topic and subscription of a request that is exempt from the tenant's limits and suspension. Without authorization, every
    /// client is an operator.
    fn backup_reader(
        conn: ConnId,
        request: &SubscribeRequest,
        env: &SessionEnv<'_>,
    ) -> Option<(TopicName, SubscriptionName)> {
        if !ConsumerOptions::decode(&request.metadata).claims_backup {
            return None;
        }
        if env.router.core.authorization != Authorization::Off && !env.is_super_user(conn) {
            return None;
        }
        let topic = TopicName::parse(&request.topic).ok().filter(TopicName::is_persistent)?;
        Some((topic, SubscriptionName::parse(&request.subscription).ok()?))
    }

    /// A repeated SUBSCRIBE succeeds, as in Pulsar. Clients empty their receive queue before they send it, so everything that the
    /// consumer has not acknowledged is redelivered.
    fn repeat_consumer(
        &self,
        conn: ConnId,
        request: &SubscribeRequest,
        same: bool,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let joined =
            self.with_consumer(conn, request.consumer_id, env, |topic, name, key, _| topic.has_consumer(name, key));
        if same && joined == Some(true) {
            env.router.out.emit(conn, ClientEvent::Success { request_id: request.request_id });
            self.with_consumer(conn, request.consumer_id, env, |topic, name, key, env| {
                topic.persistent()?.path.with_named(name, env, |sub, env| sub.restart_consumer(key, request.epoch, env))
            });
            return Ok(());
        }
        let text = format!("consumer id {} is already in use on this connection", request.consumer_id);
        Err((ErrorCode::NotReady, text))
    }

    fn check_type_enabled(policies: &EffectivePolicies, name: &TopicName, kind: SubType) -> Result<(), BrokerError> {
        let enabled = &policies.subscription_types_enabled;
        if enabled.is_empty() || enabled.contains(&kind) {
            return Ok(());
        }
        Err((ErrorCode::NotAllowed, format!("Subscription type {} is not enabled on topic {name}", kind.name())))
    }

    fn subscribe_spec(
        conn: ConnId,
        request: SubscribeRequest,
        topic: &TopicName,
        name: SubscriptionName,
        is_backup: bool,
        env: &SessionEnv<'_>,
    ) -> Result<SubscribeSpec, BrokerError> {
        let Some(session) = env.sessions.get(&conn) else {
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
            is_host: env.sessions.is_host(conn),
            options: ConsumerOptions::decode(&request.metadata),
            metadata: request.metadata,
            address: session.info.peer.clone(),
            client_version: session.client_version.clone(),
            connected_since_ms: session.since_ms,
        };
        let durability = request.durability;
        let start = request.start;
        let mut properties = request.properties;
        properties.retain(|name, _| !is_own_property(name));
        // The property overrides the policy that replicates all subscriptions.
        let is_local = env.sessions.is_host(conn)
            && (service::queue_names::is_temporary_subscription(topic.local(), name.as_str())
                || (!request.replicated && env.router.core.replicates_all(topic)));
        properties.extend(is_local.then(|| (REPLICATED.to_owned(), "0".to_owned())));
        let replicated = request.replicated && !is_local;
        Ok(SubscribeSpec { name, durability, consumer, start, properties, replicated, refusal_if_new: None })
    }

    fn register_consumer(&mut self, key: ConsumerKey, handle: ConsumerHandle) {
        let own = self.by_conn.entry(key.conn).or_default();
        own.redirected.remove(&key.consumer_id);
        own.open.insert(key.consumer_id, handle);
    }

    /// Runs `act` on the topic of a consumer; `None` when the connection has no such consumer.
    pub(crate) fn with_consumer<R>(
        &self,
        conn: ConnId,
        consumer_id: u64,
        env: &mut SessionEnv<'_>,
        act: impl FnOnce(&mut AnyTopic<'_>, &SubscriptionName, ConsumerKey, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let handle = self.get(conn, consumer_id)?;
        let key = ConsumerKey { conn, consumer_id };
        env.router.with_topic(handle.slot, |topic, env| act(topic, &handle.subscription, key, env))
    }

    pub(crate) fn flow(&self, conn: ConnId, consumer_id: u64, messages: u32, env: &mut SessionEnv<'_>) {
        if let Some(urls) = env.router.out.take_redirect(conn, consumer_id) {
            return env.router.out.redirect_consumer(conn, consumer_id, urls);
        }
        let outcome = self
            .with_consumer(conn, consumer_id, env, |topic, name, key, env| topic.handle_flow(name, key, messages, env));
        if let Some(Err(error)) = outcome {
            env.reject_connection(conn, ErrorCode::NotAllowed, &error.to_string());
        }
    }

    pub(crate) fn ack(&self, conn: ConnId, request: AckRequest, env: &mut SessionEnv<'_>) {
        match self.by_conn.get(&conn).and_then(|own| own.redirected.get(&request.consumer_id)) {
            gone if request.txn.is_some() => {
                let role = env.txn_role(conn);
                let key = ConsumerKey { conn, consumer_id: request.consumer_id };
                let open = || self.get(conn, key.consumer_id).map(|open| (open.slot, &open.subscription));
                let Some((slot, name)) = gone.map(|gone| (gone.slot, &gone.subscription)).or_else(open) else { return };
                env.router
                    .with_topic(slot, |topic, env| topic.handle_txn_ack(name, key, request, role.as_deref(), env));
            }
            Some(gone) => {
                env.router.with_persistent(gone.slot, |topic, env| {
                    let name = &gone.subscription;
                    topic.path.with_local_ack(name, request, env, |sub, ack, env| sub.handle_late_ack(conn, ack, env))
                });
            }
            None => {
                self.with_consumer(conn, request.consumer_id, env, |topic, name, key, env| {
                    topic.handle_ack(name, key, request, env);
                });
            }
        }
    }

    /// Acknowledges messages without a consumer.
    pub(crate) fn ack_subscription(conn: ConnId, request: AckSubscriptionRequest, env: &mut SessionEnv<'_>) {
        let AckSubscriptionRequest { request_id, topic, subscription, ids } = request;
        let permitted = env.authorize_subscription(conn, &topic, &subscription, false);
        let created = permitted.and_then(|(name, subscription)| {
            Ok((env.creation_rule(&name, false, OwnershipCheck::NotDone)?, name, subscription))
        });
        match created {
            Ok((create, name, subscription)) => {
                env.router.call(&name, create, TopicCall::AckFor { conn, request_id, subscription, ids });
            }
            Err(error) => env.router.out.reject(conn, request_id, error),
        }
    }

    pub(crate) fn redeliver(&self, conn: ConnId, request: RedeliverRequest, env: &mut SessionEnv<'_>) {
        self.with_consumer(conn, request.consumer_id, env, |topic, name, key, env| {
            topic.handle_redeliver(name, key, request, env);
        });
    }

    /// If ordered negative acks are off, only `returned` is applied, because the client has dropped those entries.
    pub(crate) fn ordered_nack(&self, conn: ConnId, mut request: OrderedNackRequest, env: &mut SessionEnv<'_>) {
        if !env.router.core.options.ordered_negative_ack {
            request.failed.clear();
        }
        self.with_consumer(conn, request.consumer_id, env, |topic, name, key, env| {
            if let Some(topic) = topic.persistent() {
                request.failed = topic.path.log.local_positions(&request.failed);
                request.returned = topic.path.log.local_positions(&request.returned);
                topic.path.with_named(name, env, |sub, env| sub.handle_failed(key, &request, env));
            }
        });
    }

    pub(crate) fn close(&mut self, conn: ConnId, request_id: u64, consumer_id: u64, env: &mut SessionEnv<'_>) {
        self.with_consumer(conn, consumer_id, env, |topic, name, key, env| topic.close_consumer(name, key, env));
        let key = ConsumerKey { conn, consumer_id };
        env.cancel_pending(|handle| handle == ClientHandle::Consumer(key));
        self.forget(conn, consumer_id, env);
        env.router.out.take_redirect(conn, consumer_id);
        env.router.out.emit(conn, ClientEvent::Success { request_id });
    }

    pub(crate) fn unsubscribe(
        &self,
        conn: ConnId,
        request_id: u64,
        consumer_id: u64,
        force: Force,
        env: &mut SessionEnv<'_>,
    ) {
        if let Err(error) = self.authorize_consumer(conn, consumer_id, Operation::Unsubscribe, env) {
            return env.router.out.reject(conn, request_id, error);
        }
        self.with_consumer(conn, consumer_id, env, |topic, name, key, env| {
            topic.unsubscribe(name, key, request_id, force, env);
        });
    }

    pub(crate) fn on_last_message_id(&self, conn: ConnId, request_id: u64, consumer_id: u64, env: &mut SessionEnv<'_>) {
        if let Some(ConsumerHandle { topic, .. }) = self.get(conn, consumer_id).filter(|own| !own.topic.is_persistent())
        {
            let text = format!("topic {topic} is non-persistent: it keeps no messages, so it has no last message id");
            return env.router.out.reject(conn, request_id, (ErrorCode::NotAllowed, text));
        }
        let handled = self.with_consumer(conn, consumer_id, env, |topic, name, key, env| {
            topic.persistent().map(|topic| topic.handle_last_message(key, request_id, name, env))
        });
        if handled.flatten().is_none() {
            let text = format!("Consumer not found: id {consumer_id}");
            env.router.out.reject(conn, request_id, (ErrorCode::Invalid, text));
        }
    }

    pub(crate) fn on_consumer_stats(&self, conn: ConnId, request_id: u64, consumer_id: u64, env: &mut SessionEnv<'_>) {
        let report = self
            .with_consumer(conn, consumer_id, env, |topic, name, key, env| topic.consumer_stats(name, key, env.now));
        let outcome = report.flatten().map(Box::new);
        let outcome =
            outcome.ok_or_else(|| (ErrorCode::ConsumerNotFound, format!("Consumer not found: id {consumer_id}")));
        env.router.out.emit(conn, ClientEvent::ConsumerStats { request_id, outcome });
    }

    /// Authorizes an operation that changes a consumer's subscription.
    fn authorize_consumer(
        &self,
        conn: ConnId,
        consumer_id: u64,
        operation: Operation,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let Some(handle) = self.get(conn, consumer_id) else {
            return Err((ErrorCode::Invalid, format!("Consumer not found: id {consumer_id}")));
        };

        env.authorize(conn, operation, handle.object())
    }

    pub(crate) fn seek(&self, conn: ConnId, request: SeekRequest, env: &mut SessionEnv<'_>) {
        let SeekRequest { request_id, consumer_id, to, ack_set } = request;
        if let Err(error) = self.authorize_consumer(conn, consumer_id, Operation::Seek, env) {
            return env.router.out.reject(conn, request_id, error);
        }
        let partial = (!ack_set.is_empty()).then(|| AckSet::from_wire(&ack_set));
        self.with_consumer(conn, consumer_id, env, |topic, name, key, env| {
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
