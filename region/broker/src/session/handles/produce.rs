//! A session's producers: create, publish and close.
//!
//! **Invariants**
//! - I1  generated producer names are unique: they contain the region, the node, its boot id and a counter.

use crate::ownership::check::OwnershipCheck;
use crate::registrar::SchemaWait;
use crate::session::env::SessionEnv;
use crate::session::error_pacing::is_final;
use crate::session::handles::throttle_queue::ThrottleQueues;
use crate::session::handles::{charge_metadata, check_handles, check_metadata};
use crate::session::stale_view::depends_on_settings;
use api::client::{ProducerKey, ProducerOptions};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::publish::PublishKind;
use api::request::{ClientRequest, CreateProducer, PublishRequest, WORKER_CLIENT};
use base::{Mono, OwnerId, TopicName};
use context::BrokerOptions;
use context::limits::{Charge, Throttle};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::accounts;
use tenancy::{Object, Operation, Resource};
use topic::call::spec::ProducerSpec;
use topic::call::{ClientHandle, TopicCall};

/// Bytes of a producer's name.
const NAME_BYTES_MAX: usize = 256;

/// The digits of generated names, and how many of them 32 bits need.
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const BOOT_DIGITS: usize = 6;

/// A producer of the connection.
#[derive(Debug)]
pub(crate) struct ProducerHandle {
    pub slot: OwnerId,
    pub topic: TopicName,
    _metadata: accounts::Charge,
}

/// The producers of one connection, by id.
#[derive(Debug, Default)]
struct ConnProducers {
    open: BTreeMap<u64, ProducerHandle>,
    /// Recently closed by the broker; until this time, their in-flight messages are dropped without an error.
    closed: BTreeMap<u64, Mono>,
    /// Open producers that may choose offsets, and send them with each publish. They are rare, and a flag would enlarge every handle.
    keeping_offsets: BTreeSet<u64>,
}

impl ConnProducers {
    fn remove(&mut self, producer_id: u64) -> Option<ProducerHandle> {
        self.keeping_offsets.remove(&producer_id);
        self.open.remove(&producer_id)
    }
}

/// The producers of all connections.
#[derive(Debug)]
pub(crate) struct Producers {
    by_conn: BTreeMap<ConnId, ConnProducers>,
    /// Throttled publishes.
    pub(crate) throttled: ThrottleQueues,
    /// Distinguishes this start's producer names from those of earlier starts.
    boot_id: u64,
    names_given: u64,
}

impl Producers {
    /// `boot_id` is a number that no other start of this node has.
    pub(crate) fn new(boot_id: u64) -> Self {
        Self { by_conn: BTreeMap::new(), throttled: ThrottleQueues::default(), boot_id, names_given: 0 }
    }

    pub(super) fn get(&self, key: ProducerKey) -> Option<&ProducerHandle> {
        self.by_conn.get(&key.conn)?.open.get(&key.producer_id)
    }

    pub(super) fn of(&self, conn: ConnId) -> impl Iterator<Item = (&u64, &ProducerHandle)> {
        self.by_conn.get(&conn).into_iter().flat_map(|own| &own.open)
    }

    pub(super) fn count(&self, conn: ConnId) -> usize {
        self.by_conn.get(&conn).map_or(0, |own| own.open.len())
    }

    pub(super) fn set_slot(&mut self, key: ProducerKey, slot: OwnerId) {
        if let Some(handle) = self.by_conn.get_mut(&key.conn).and_then(|own| own.open.get_mut(&key.producer_id)) {
            handle.slot = slot;
        }
    }

    /// Forgets a connection, and returns the producers that must still leave their topics.
    pub(super) fn take_all_of(&mut self, conn: ConnId) -> BTreeMap<u64, ProducerHandle> {
        self.by_conn.remove(&conn).unwrap_or_default().open
    }

    /// Removes a producer that its topic closed; its in-flight messages are dropped for one keep-alive interval.
    pub(crate) fn forget(&mut self, conn: ConnId, producer_id: u64, env: &mut SessionEnv<'_>) {
        let (Some(session), Some(own)) = (env.sessions.get(&conn), self.by_conn.get_mut(&conn)) else { return };
        if let Some(handle) = own.remove(producer_id) {
            own.closed.insert(producer_id, session.last_received + env.router.core.options.keep_alive);
            env.sessions.usage.release(handle.topic.tenant(), Resource::Producers);
        }
    }

    pub(super) fn expire_closed(&mut self, at: Mono) {
        self.by_conn.values_mut().for_each(|own| own.closed.retain(|_, until| *until > at));
    }

    /// Generates a producer name (I1). It is short because it is in every message and counts towards the maximum size.
    fn name_producer(&mut self, options: &BrokerOptions) -> String {
        self.names_given += 1;
        let boot = base62(self.boot_id, BOOT_DIGITS);
        let count = base62(self.names_given, 1);
        format!("{}-{}-{boot}{count}", options.region_name, options.node)
    }

    /// `open`: the number of producers and consumers that the connection has.
    pub(crate) fn produce(
        &mut self,
        conn: ConnId,
        request: CreateProducer,
        check: OwnershipCheck,
        open: usize,
        env: &mut SessionEnv<'_>,
    ) {
        let request_id = request.request_id;
        let retry = env.can_check(check).then(|| request.clone());
        match self.begin_producer(conn, request, check, open, env) {
            Ok(()) => (),
            Err((code, _)) if let Some(retry) = retry.filter(|_| depends_on_settings(code)) => {
                env.hold_until_current(conn, ClientRequest::CreateProducer(Box::new(retry)));
            }
            Err((code, text)) if is_final(code) => {
                env.reject_paced(conn, ClientEvent::Rejected { request_id, code, text })
            }
            Err(error) => env.router.out.reject(conn, request_id, error),
        }
    }

    fn begin_producer(
        &mut self,
        conn: ConnId,
        mut request: CreateProducer,
        check: OwnershipCheck,
        open: usize,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let name = env.authorize_topic(conn, &request.topic, Operation::Produce)?;
        if env.router.bundles.needs_check(env.router.core, &name, check) {
            let held = ClientRequest::CreateProducer(Box::new(request));
            env.router.with_bundles(|bundles, env| bundles.begin_check(conn, &name, held, env));
            return Ok(());
        }
        let options = ProducerOptions::decode(&request.metadata);
        if options.keeps_offsets {
            env.authorize(conn, Operation::UpdateTopic, Object::Topic(&name))?;
        }
        if let Some(subscription) = &request.initial_subscription {
            let (_, subscription) = env.authorize_subscription(conn, &request.topic, subscription, false)?;
            env.authorize(conn, Operation::CreateSubscription, Object::Subscription(&name, &subscription))?;
        }

        if let Some(slot) = self.get(ProducerKey { conn, producer_id: request.producer_id }).map(|handle| handle.slot) {
            return Self::repeat_producer(conn, slot, &name, &request, env);
        }
        let is_host = env.sessions.is_host(conn);
        check_handles(open, is_host)?;
        if let Err((code, text)) = env.take_connection(conn, &name) {
            env.reject_paced(conn, ClientEvent::Rejected { request_id: request.request_id, code, text });
            return Ok(());
        }
        // A host creates topics explicitly, so that a retry does not bring a deleted one back.
        let create =
            env.creation_rule(&name, !is_host && !options.only_existing && env.may_auto_create(conn, &name), check)?;
        let schema = request.schema.take();
        env.require_schema(&name, schema.as_ref())?;
        let mut spec = self.producer_spec(conn, request, options, env)?;
        spec.refusal_if_new = env.sessions.admit(conn, &env.router.core.directory, &name, Resource::Producers)?;
        let key = spec.key;
        let metadata = charge_metadata(&spec.metadata, &name, env);
        let call = TopicCall::Produce(Box::new(spec));
        match schema {
            Some(schema) => {
                // Counted but not yet handed over: the slot is filled in when the schema is known.
                env.with_schema(conn, &name, schema, SchemaWait::Call { create, call });
            }
            None => env.router.call(&name, create, call),
        }
        self.register_producer(key, &name, options, metadata, env);
        Ok(())
    }

    /// A repeated request for the same producer gets the same response, as in Pulsar.
    fn repeat_producer(
        conn: ConnId,
        slot: OwnerId,
        name: &TopicName,
        request: &CreateProducer,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let key = ProducerKey { conn, producer_id: request.producer_id };
        let repeated =
            env.router.with_topic(slot, |topic, env| topic.repeat_producer(key, name, request.request_id, env));
        match repeated {
            Some(true) => Ok(()),
            Some(false) | None => {
                let text = format!("producer id {} is already in use on this connection", request.producer_id);
                Err((ErrorCode::NotReady, text))
            }
        }
    }

    fn producer_spec(
        &mut self,
        conn: ConnId,
        request: CreateProducer,
        mut options: ProducerOptions,
        env: &SessionEnv<'_>,
    ) -> Result<ProducerSpec, BrokerError> {
        check_metadata(&request.metadata)?;
        if request.name.as_ref().is_some_and(|name| name.len() > NAME_BYTES_MAX) {
            return Err((ErrorCode::NotAllowed, format!("a producer name has at most {NAME_BYTES_MAX} bytes")));
        }
        let name = request.name.unwrap_or_else(|| self.name_producer(&env.router.core.options));
        let Some(session) = env.sessions.get(&conn) else {
            return Err((ErrorCode::NotReady, "the connection is gone".to_owned()));
        };
        // After a receipt, the worker acknowledges an input or advances a source.
        options.awaits_fsync |= session.client_version.starts_with(WORKER_CLIENT);
        options.is_host = env.sessions.is_host(conn);
        options.checks_storage_quota &= options.is_host;
        Ok(ProducerSpec {
            key: ProducerKey { conn, producer_id: request.producer_id },
            request_id: request.request_id,
            name,
            epoch: request.epoch,
            access: request.access,
            topic_epoch: request.topic_epoch,
            schema_version: None,
            metadata: request.metadata,
            options,
            address: session.info.peer.clone(),
            client_version: session.client_version.clone(),
            connected_since_ms: session.since_ms,
            initial_subscription: request.initial_subscription,
            encrypted: request.encrypted,
            role: env.txn_role(conn),
            refusal_if_new: None,
        })
    }

    fn register_producer(
        &mut self,
        key: ProducerKey,
        name: &TopicName,
        options: ProducerOptions,
        metadata: accounts::Charge,
        env: &SessionEnv<'_>,
    ) {
        let slot = env.router.topics.by_name.get(name).copied().unwrap_or(context::owners::NO_REPLY);
        let own = self.by_conn.entry(key.conn).or_default();
        own.closed.remove(&key.producer_id);
        if options.keeps_offsets {
            own.keeping_offsets.insert(key.producer_id);
        } else {
            own.keeping_offsets.remove(&key.producer_id);
        }
        own.open.insert(key.producer_id, ProducerHandle { slot, topic: name.clone(), _metadata: metadata });
    }

    /// Passes a message to its producer's topic.
    ///
    /// # Errors
    /// What the message has to wait for.
    pub(super) fn publish(
        &self,
        conn: ConnId,
        request: &PublishRequest,
        charge: Charge,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), Throttle> {
        let key = ProducerKey { conn, producer_id: request.producer_id };
        let own = self.by_conn.get(&conn);
        let Some(handle) = own.and_then(|own| own.open.get(&key.producer_id)) else {
            // The client may have sent the message before it learned that the broker has closed its producer.
            let is_recently_closed = own.is_some_and(|own| own.closed.contains_key(&key.producer_id));
            if !is_recently_closed {
                let text = format!("producer {} had already been closed", key.producer_id);
                env.reject_connection(conn, ErrorCode::Failed, &text);
            }
            return Ok(());
        };

        // A protocol's decoder keeps no state, so it cannot know that this producer's numbers are offsets.
        let keeps_offsets = own.is_some_and(|own| own.keeping_offsets.contains(&key.producer_id));
        let import = keeps_offsets.then(|| request.to_import());
        let request = import.as_ref().unwrap_or(request);
        let outcome = env.router.with_topic(handle.slot, |topic, env| topic.handle_publish(key, request, charge, env));
        let Some(Err(throttle)) = outcome else { return Ok(()) };

        // Kafka's responses report the time for which a quota has delayed the client. A retry is not charged again.
        if let Throttle::Quota(until) = throttle
            && charge == Charge::Due
            && matches!(request.kind, PublishKind::Kafka(_))
        {
            env.router.out.emit(conn, ClientEvent::PublishThrottled(until.since(env.now.mono)));
        }
        Err(throttle)
    }

    pub(crate) fn close(&mut self, conn: ConnId, request_id: u64, producer_id: u64, env: &mut SessionEnv<'_>) {
        let key = ProducerKey { conn, producer_id };
        let handle = self.by_conn.get_mut(&conn).and_then(|own| own.remove(producer_id));
        env.cancel_pending(|handle| handle == ClientHandle::Producer(key));
        let Some(handle) = handle else {
            return env.router.out.emit(conn, ClientEvent::Success { request_id });
        };
        env.sessions.usage.release(handle.topic.tenant(), Resource::Producers);
        let answered = env.router.with_topic(handle.slot, |topic, env| topic.close_producer(key, request_id, env));
        if answered.is_none() {
            env.router.out.emit(conn, ClientEvent::Success { request_id });
        }
    }
}

/// A number in base 62, padded to `width` digits.
fn base62(mut number: u64, width: usize) -> String {
    let mut digits = Vec::with_capacity(width);
    while number > 0 || digits.len() < width {
        digits.push(char::from(DIGITS[usize::try_from(number % 62).unwrap_or(0)]));
        number /= 62;
    }
    digits.into_iter().rev().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{RegionId, RegionName};
    use std::collections::BTreeSet;

    #[test]
    fn names_of_producers_are_short_and_never_given_twice() {
        let options = BrokerOptions::standard(RegionName::parse("standalone").unwrap(), RegionId(1));
        let starts = [0, 1, 62, u64::from(u32::MAX)];
        let names = starts.into_iter().flat_map(|boot| {
            let mut producers = Producers::new(boot);
            (0..3_000).map(|_| producers.name_producer(&options)).collect::<Vec<_>>()
        });
        let names: BTreeSet<String> = names.collect();
        assert_eq!(names.len(), 12_000, "Producers I1");
        // The C++ client's tests leave 32 bytes of the largest message for its metadata.
        assert!(names.iter().all(|name| name.len() <= 21), "{names:?}");
    }
}
