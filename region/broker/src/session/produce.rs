//! A session's producers: create, publish and close.

use crate::broker::Broker;
use crate::ownership::check::{HeldRequest, OwnershipCheck};
use crate::registrar::SchemaWait;
use crate::session::ProducerHandle;
use crate::session::error_pacing::is_final;
use api::client::{HANDLES_MAX, ProducerKey};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::{CreateProducer, PublishRequest};
use base::{Now, OwnerId, TopicName};
use context::limits::{Charge, Throttle};
use std::collections::BTreeMap;
use tenancy::{Object, Operation, Resource};
use topic::call::spec::ProducerSpec;
use topic::call::{ClientHandle, TopicCall};

/// Bytes of a producer's or consumer's own metadata.
const METADATA_BYTES_MAX: usize = 16 * 1024;
/// Bytes of a producer's name.
const NAME_BYTES_MAX: usize = 256;

/// # Errors
/// The metadata of a producer or consumer is too large.
pub(crate) fn check_metadata(metadata: &BTreeMap<String, String>) -> Result<(), BrokerError> {
    let bytes: usize = metadata.iter().map(|(key, value)| key.len() + value.len()).sum();
    if bytes > METADATA_BYTES_MAX {
        let text = format!("the metadata has {bytes} bytes, the limit is {METADATA_BYTES_MAX}");
        return Err((ErrorCode::Invalid, text));
    }
    Ok(())
}

/// # Errors
/// The connection has as many producers and consumers as it may.
pub(crate) fn check_handles(count: usize) -> Result<(), BrokerError> {
    if count >= HANDLES_MAX {
        let text = format!("a connection may have {HANDLES_MAX} producers and consumers; open another one");
        return Err((ErrorCode::NotAllowed, text));
    }
    Ok(())
}

impl Broker {
    pub(crate) fn produce(&mut self, now: Now, conn: ConnId, request: CreateProducer, check: OwnershipCheck) {
        let request_id = request.request_id;
        match self.begin_producer(now, conn, request, check) {
            Ok(()) => (),
            Err((code, text)) if is_final(code) => {
                self.reject_paced(now, conn, ClientEvent::Rejected { request_id, code, text })
            }
            Err(error) => self.out.reject(conn, request_id, error),
        }
    }

    fn begin_producer(
        &mut self,
        now: Now,
        conn: ConnId,
        mut request: CreateProducer,
        check: OwnershipCheck,
    ) -> Result<(), BrokerError> {
        let name = self.authorize_topic(conn, &request.topic, Operation::Produce)?;
        if self.bundles.needs_check(&self.core, &name, check) {
            let held = HeldRequest::Produce(Box::new(request));
            self.with_bundles(now, |bundles, env| bundles.begin_check(conn, &name, held, env));
            return Ok(());
        }
        if let Some(subscription) = &request.initial_subscription {
            let (_, subscription) =
                self.authorize_subscription(conn, &request.topic, subscription, Operation::Consume)?;
            self.authorize(conn, Operation::CreateSubscription, Object::Subscription(&name, &subscription))?;
        }
        let Some(session) = self.sessions.get(&conn) else { return Ok(()) };
        if let Some(slot) = session.producers.get(&request.producer_id).map(|handle| handle.slot) {
            return self.repeat_producer(now, conn, slot, &name, &request);
        }
        check_handles(self.handles(conn))?;
        if let Err((code, text)) = self.take_connection(now, conn, &name) {
            self.reject_paced(now, conn, ClientEvent::Rejected { request_id: request.request_id, code, text });
            return Ok(());
        }
        let create = self.creation_rule(&name, true, check)?;
        let schema = request.schema.take();
        self.require_schema(&name, schema.as_ref())?;
        let spec = self.producer_spec(conn, request)?;
        self.sessions.admit(conn, &self.core.directory, name.tenant(), Resource::Producers)?;
        let key = spec.key;
        let call = TopicCall::Produce(Box::new(spec));
        match schema {
            Some(schema) => {
                // Counted but not yet handed over: the slot is filled in when the schema is known.
                self.with_schema(now, conn, &name, schema, SchemaWait::Call { create, call });
            }
            None => self.call(now, &name, create, call),
        }
        self.register_producer(key, &name);
        Ok(())
    }

    /// A repeated request for the same producer gets the same response, as in Pulsar.
    fn repeat_producer(
        &mut self,
        now: Now,
        conn: ConnId,
        slot: OwnerId,
        name: &TopicName,
        request: &CreateProducer,
    ) -> Result<(), BrokerError> {
        let key = ProducerKey { conn, producer_id: request.producer_id };
        let repeated = self
            .with_topic(slot, now, |topic, env| {
                topic.publishing.repeat_producer(key, name, request.request_id, &topic.log, env)
            })
            .or_else(|| {
                self.with_non_persistent(slot, now, |topic, env| {
                    topic.repeat_producer(key, name, request.request_id, env)
                })
            });
        match repeated {
            Some(true) => Ok(()),
            Some(false) | None => {
                let text = format!("producer id {} is already in use on this connection", request.producer_id);
                Err((ErrorCode::NotReady, text))
            }
        }
    }

    fn producer_spec(&mut self, conn: ConnId, request: CreateProducer) -> Result<ProducerSpec, BrokerError> {
        check_metadata(&request.metadata)?;
        if request.name.as_ref().is_some_and(|name| name.len() > NAME_BYTES_MAX) {
            return Err((ErrorCode::NotAllowed, format!("a producer name has at most {NAME_BYTES_MAX} bytes")));
        }
        let name = request.name.unwrap_or_else(|| self.sessions.name_producer(&self.core.options));
        let Some(session) = self.sessions.get(&conn) else {
            return Err((ErrorCode::NotReady, "the connection is gone".to_owned()));
        };
        Ok(ProducerSpec {
            key: ProducerKey { conn, producer_id: request.producer_id },
            request_id: request.request_id,
            name,
            epoch: request.epoch,
            access: request.access,
            topic_epoch: request.topic_epoch,
            schema_version: None,
            metadata: request.metadata,
            address: session.info.peer.clone(),
            client_version: session.client_version.clone(),
            connected_since_ms: session.since_ms,
            initial_subscription: request.initial_subscription,
            encrypted: request.encrypted,
        })
    }

    fn register_producer(&mut self, key: ProducerKey, name: &TopicName) {
        let slot = self.topics.by_name.get(name).copied().unwrap_or(context::owners::NO_REPLY);
        if let Some(session) = self.sessions.get_mut(&key.conn) {
            session.closed_producers.remove(&key.producer_id);
            session.producers.insert(key.producer_id, ProducerHandle { slot, topic: name.clone() });
        }
    }

    /// # Errors
    /// What the message has to wait for.
    pub(crate) fn publish(
        &mut self,
        now: Now,
        conn: ConnId,
        request: &PublishRequest,
        charge: Charge,
    ) -> Result<(), Throttle> {
        let Some(session) = self.sessions.get(&conn) else { return Ok(()) };
        let Some(handle) = session.producers.get(&request.producer_id) else {
            if !session.closed_producers.contains_key(&request.producer_id) {
                let text = format!("producer {} had already been closed", request.producer_id);
                self.reject_connection(conn, ErrorCode::Failed, &text);
            }
            return Ok(());
        };
        let (slot, key) = (handle.slot, ProducerKey { conn, producer_id: request.producer_id });
        let wait = if handle.topic.is_persistent() {
            self.with_topic(slot, now, |topic, env| topic.handle_publish(key, request, charge, env))
        } else {
            self.with_non_persistent(slot, now, |topic, env| topic.handle_publish(key, request, charge, env))
        };
        wait.unwrap_or(Ok(()))
    }

    pub(crate) fn close_producer(&mut self, now: Now, conn: ConnId, request_id: u64, producer_id: u64) {
        let key = ProducerKey { conn, producer_id };
        let handle = self.sessions.get_mut(&conn).and_then(|session| session.producers.remove(&producer_id));
        self.cancel_pending(|handle| handle == ClientHandle::Producer(key));
        let Some(handle) = handle else {
            return self.out.emit(conn, ClientEvent::Success { request_id });
        };
        self.sessions.usage.release_producer(handle.topic.tenant());
        self.with_non_persistent(handle.slot, now, |topic, env| topic.remove_producer(key, env));
        let answered = self.with_topic(handle.slot, now, |topic, env| topic.close_producer(key, request_id, env));
        if answered.is_none() {
            self.out.emit(conn, ClientEvent::Success { request_id });
        }
    }
}
