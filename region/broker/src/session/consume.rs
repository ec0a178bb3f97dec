//! Consumers of a client: coming, everything they say, leaving.

use crate::admin_command::Force;
use crate::ask::{AckAsk, AckForAsk, BACKUP_READER, FailAsk, GiveBackAsk, SeekAsk, SubscribeAsk};
use crate::broker::Broker;
use crate::fact::{Fact, Refusal, Why};
use crate::io::ConnId;
use crate::ownership::proof::{Held, Proof};
use crate::registrar::SchemaWait;
use crate::session::ConsumerHandle;
use crate::session::produce::{check_handles, check_metadata};
use crate::session::refusals::is_final;
use crate::subscription::{ConsumerKey, ConsumerSpec, Durability, SubType, check_rule, distance};
use crate::topic::call::{Handle, TopicCall};
use crate::topic::replicated::is_own_property;
use crate::topic::subscribe::SubscribeSpec;
use crate::topic::{Topic, TopicEnv};
use base::{Now, SubscriptionName, TopicName};
use managed::AckSet;
use tenancy::{Authorization, EffectivePolicies, Object, Operation, Resource};
use wire::pulsar::schema;

impl Broker {
    pub(crate) fn subscribe(&mut self, now: Now, conn: ConnId, ask: SubscribeAsk, proof: Proof) {
        let (request_id, consumer_id) = (ask.request_id, ask.consumer_id);
        self.out.take_redirect(conn, consumer_id);
        let Err((why, text)) = self.begin_subscribe(now, conn, ask, proof) else { return };
        if self.sessions.get(&conn).is_some_and(|session| session.consumers.contains_key(&consumer_id)) {
            return self.out.refuse(conn, request_id, (why, text)); // The other consumer goes on.
        }
        let refusal = Fact::ConsumerRefused { request_id, consumer_id, why, text };
        if is_final(why) { self.turn_down(now, conn, refusal) } else { self.out.tell(conn, refusal) }
    }

    fn begin_subscribe(&mut self, now: Now, conn: ConnId, mut ask: SubscribeAsk, proof: Proof) -> Result<(), Refusal> {
        let backup = self.backup_reader(conn, &ask);
        let is_backup = backup.is_some();
        let (name, subscription) = match backup {
            Some(names) => names,
            None => self.permitted_subscription(conn, &ask.topic, &ask.subscription, Operation::Consume)?,
        };
        if self.bundles.must_prove(&self.core, &name, proof) {
            let held = Held::Subscribe(Box::new(ask));
            self.with_bundles(now, |bundles, env| bundles.prove(conn, &name, held, env));
            return Ok(());
        }
        let Some(session) = self.sessions.get(&conn) else { return Ok(()) };
        if let Some(handle) = session.consumers.get(&ask.consumer_id) {
            let same = handle.topic == name && handle.subscription == subscription;
            return self.repeat_consumer(now, conn, &ask, same);
        }
        check_handles(self.handles(conn))?;
        if !is_backup && let Err((why, text)) = self.take_connection(now, conn, &name) {
            let (request_id, consumer_id) = (ask.request_id, ask.consumer_id);
            self.turn_down(now, conn, Fact::ConsumerRefused { request_id, consumer_id, why, text });
            return Ok(());
        }
        if ask.read_compacted {
            check_compacted(&name, ask.sub_type)?;
        }
        let create = self.creation_rule(&name, ask.create_topic, proof)?;
        let schema = ask.schema.take().filter(|schema| schema.r#type != schema::Type::AutoConsume as i32);
        let spec = self.subscribe_spec(conn, ask, &name, subscription, is_backup)?;
        if !is_backup {
            if let Some(policies) = self.core.directory.effective(&name) {
                Self::check_type_enabled(&policies, &name, spec.consumer.sub_type)?;
                self.limits.subscribes.try_take(now.mono, &name, &spec.consumer, policies.rates.subscribe)?;
            }
            self.sessions.count_in(conn, &self.core.directory, name.tenant(), Resource::Consumers)?;
        }
        let (key, subscription) = (spec.consumer.key, spec.name.clone());
        let call = TopicCall::Subscribe(Box::new(spec));
        match schema {
            Some(schema) => self.with_schema(now, conn, &name, schema, SchemaWait::Call { create, call }),
            None => self.call(now, &name, create, call),
        }
        self.remember_consumer(key, name, subscription, is_backup);
        Ok(())
    }

    /// The topic and subscription of a request that is exempt from the tenant's limits and suspension. Without authorization, every
    /// client is an operator.
    fn backup_reader(&self, conn: ConnId, ask: &SubscribeAsk) -> Option<(TopicName, SubscriptionName)> {
        let is_reader = ask.durability == Durability::Volatile && ask.sub_type == SubType::Exclusive;
        if !is_reader || !ask.metadata.contains_key(BACKUP_READER) {
            return None;
        }
        if self.core.authorization != Authorization::Off && !self.is_super_user(conn) {
            return None;
        }
        let topic = TopicName::parse(&ask.topic).ok().filter(TopicName::is_persistent)?;
        Some((topic, SubscriptionName::parse(&ask.subscription).ok()?))
    }

    /// A repeated SUBSCRIBE succeeds, as in Pulsar. Clients empty their receive queue before they send it, so everything that the
    /// consumer has not acknowledged is redelivered.
    fn repeat_consumer(&mut self, now: Now, conn: ConnId, ask: &SubscribeAsk, same: bool) -> Result<(), Refusal> {
        let joined =
            self.with_consumer(now, conn, ask.consumer_id, |topic, name, key, _| topic.has_consumer(name, key));
        let joined = joined.or_else(|| self.has_fleeting_consumer(now, conn, ask.consumer_id));
        if same && joined == Some(true) {
            self.out.tell(conn, Fact::Done { request_id: ask.request_id });
            self.with_consumer(now, conn, ask.consumer_id, |topic, name, key, env| {
                let id = topic.subs.by_name.get(name).copied()?;
                topic.with_sub(id, env, |sub, env| sub.restart_consumer(key, ask.epoch, env))
            });
            return Ok(());
        }
        let text = format!("consumer id {} is already in use on this connection", ask.consumer_id);
        Err((Why::NotReady, text))
    }

    fn check_type_enabled(policies: &EffectivePolicies, name: &TopicName, kind: SubType) -> Result<(), Refusal> {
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
        Err((Why::NotAllowed, format!("Subscription type {} is not enabled on topic {name}", kind.name())))
    }

    fn subscribe_spec(
        &self,
        conn: ConnId,
        ask: SubscribeAsk,
        topic: &TopicName,
        name: SubscriptionName,
        is_backup: bool,
    ) -> Result<SubscribeSpec, Refusal> {
        let Some(session) = self.sessions.get(&conn) else {
            return Err((Why::NotReady, "the connection is gone".to_owned()));
        };
        check_metadata(&ask.metadata)?;
        check_metadata(&ask.properties)?;
        check_rule(&ask.properties).map_err(|text| (Why::NotAllowed, text))?;
        let is_chosen = ask.sub_type == SubType::Failover;
        let distance = if is_chosen { distance(topic, &ask.consumer_name) } else { 0 };
        let consumer = ConsumerSpec {
            key: ConsumerKey { conn, consumer_id: ask.consumer_id },
            name: ask.consumer_name,
            request_id: ask.request_id,
            sub_type: ask.sub_type,
            priority_level: ask.priority_level,
            distance,
            key_shared: ask.key_shared,
            epoch: ask.epoch,
            read_compacted: ask.read_compacted,
            is_backup,
            metadata: ask.metadata,
            address: session.info.peer.clone(),
            client_version: session.client_version.clone(),
            connected_since_ms: session.since_ms,
        };
        let (durability, start, mut properties) = (ask.durability, ask.start, ask.properties);
        properties.retain(|name, _| !is_own_property(name));
        Ok(SubscribeSpec { name, durability, consumer, start, properties, replicated: ask.replicated })
    }

    fn remember_consumer(
        &mut self,
        key: ConsumerKey,
        topic: TopicName,
        subscription: SubscriptionName,
        is_backup: bool,
    ) {
        let slot = self.topics.by_name.get(&topic).copied().unwrap_or(crate::broker::NOBODY);
        if let Some(session) = self.sessions.get_mut(&key.conn) {
            session.sent_away.remove(&key.consumer_id);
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
            self.refuse_connection(conn, Why::NotAllowed, &error.to_string());
        }
    }

    pub(crate) fn ack(&mut self, now: Now, conn: ConnId, ask: AckAsk) {
        let Some(session) = self.sessions.get(&conn) else { return };
        let gone = session.sent_away.get(&ask.consumer_id).map(|sent| (sent.slot, sent.subscription.clone()));
        match gone {
            Some((slot, name)) => {
                self.with_topic(slot, now, |topic, env| topic.handle_late_ack(&name, conn, ask, env));
            }
            None => {
                self.with_consumer(now, conn, ask.consumer_id, |topic, name, key, env| {
                    topic.handle_ack(name, key, ask, env);
                });
            }
        }
    }

    /// Somebody without a consumer acknowledges.
    pub(crate) fn ack_for(&mut self, now: Now, conn: ConnId, ask: AckForAsk) {
        let AckForAsk { request_id, topic, subscription, ids } = ask;
        let permitted = self.permitted_subscription(conn, &topic, &subscription, Operation::Consume);
        let created = permitted.and_then(|(name, subscription)| {
            Ok((self.creation_rule(&name, false, Proof::Missing)?, name, subscription))
        });
        match created {
            Ok((create, name, subscription)) => {
                self.call(now, &name, create, TopicCall::AckFor { conn, request_id, subscription, ids });
            }
            Err(refusal) => self.out.refuse(conn, request_id, refusal),
        }
    }

    pub(crate) fn give_back(&mut self, now: Now, conn: ConnId, ask: GiveBackAsk) {
        self.with_consumer(now, conn, ask.consumer_id, |topic, name, key, env| {
            topic.handle_redeliver(name, key, ask, env);
        });
    }

    /// Where the server does not promise the order, only what is returned counts: its client has it no more.
    pub(crate) fn fail(&mut self, now: Now, conn: ConnId, mut ask: FailAsk) {
        if !self.core.options.ordered_negative_ack {
            ask.failed.clear();
        }
        self.with_consumer(now, conn, ask.consumer_id, |topic, name, key, env| {
            topic.handle_failed(name, key, &ask, env);
        });
    }

    pub(crate) fn close_consumer(&mut self, now: Now, conn: ConnId, request_id: u64, consumer_id: u64) {
        self.with_consumer(now, conn, consumer_id, |topic, name, key, env| topic.close_consumer(name, key, env));
        self.end_consumer(conn, request_id, consumer_id);
    }

    /// The consumer has left its topic, or never came there.
    pub(crate) fn end_consumer(&mut self, conn: ConnId, request_id: u64, consumer_id: u64) {
        let key = ConsumerKey { conn, consumer_id };
        self.drop_coming(|handle| handle == Handle::Consumer(key));
        self.sessions.forget_consumer(conn, consumer_id);
        self.out.take_redirect(conn, consumer_id);
        self.out.tell(conn, Fact::Done { request_id });
    }

    pub(crate) fn unsubscribe(&mut self, now: Now, conn: ConnId, request_id: u64, consumer_id: u64, force: Force) {
        if let Err(refusal) = self.permit_consumer(conn, consumer_id, Operation::Unsubscribe) {
            return self.out.refuse(conn, request_id, refusal);
        }
        self.with_consumer(now, conn, consumer_id, |topic, name, key, env| {
            topic.unsubscribe(name, key, request_id, force, env);
        });
    }

    /// A consumer's right is asked anew for what changes its subscription.
    pub(crate) fn permit_consumer(&mut self, conn: ConnId, consumer_id: u64, what: Operation) -> Result<(), Refusal> {
        let handle = self.sessions.get(&conn).and_then(|session| session.consumers.get(&consumer_id));
        let Some(handle) = handle else {
            return Err((Why::Invalid, format!("Consumer not found: id {consumer_id}")));
        };
        let (topic, subscription) = (handle.topic.clone(), handle.subscription.clone());
        self.permit(conn, what, Object::Subscription(&topic, &subscription))
    }

    pub(crate) fn seek(&mut self, now: Now, conn: ConnId, ask: SeekAsk) {
        let SeekAsk { request_id, consumer_id, to, left } = ask;
        if let Err(refusal) = self.permit_consumer(conn, consumer_id, Operation::Seek) {
            return self.out.refuse(conn, request_id, refusal);
        }
        let partial = (!left.is_empty()).then(|| AckSet::from_wire(&left));
        self.with_consumer(now, conn, consumer_id, |topic, name, key, env| {
            topic.seek(name, key, request_id, (to, partial), env);
        });
    }
}

/// Whether the newest values of a topic can be read so.
fn check_compacted(name: &TopicName, kind: SubType) -> Result<(), Refusal> {
    let rule = match kind {
        _ if !name.is_persistent() => "on a non-persistent topic, which keeps nothing to compact",
        SubType::Shared | SubType::KeyShared => "by several consumers at once: subscribe as Exclusive or Failover",
        SubType::Exclusive | SubType::Failover => return Ok(()),
    };
    Err((Why::NotAllowed, format!("readCompacted is not possible {rule}")))
}
