//! Producers of a client: coming, publishing, leaving.

use crate::ask::{ProduceAsk, PublishAsk};
use crate::broker::Broker;
use crate::fact::{Fact, Refusal, Why};
use crate::io::ConnId;
use crate::limits::{Charge, Wait};
use crate::ownership::proof::{Held, Proof};
use crate::registrar::SchemaWait;
use crate::session::refusals::is_final;
use crate::session::{HANDLES_MAX, ProducerHandle};
use crate::topic::call::{Handle, TopicCall};
use crate::topic::producers::{ProducerKey, ProducerSpec};
use base::{Now, OwnerId, TopicName};
use std::collections::BTreeMap;
use tenancy::{Object, Operation, Resource};

/// Bytes of a producer's or consumer's own metadata.
const METADATA_BYTES_MAX: usize = 16 * 1024;
/// Bytes of a producer's name.
const NAME_BYTES_MAX: usize = 256;

/// # Errors
/// The metadata of a producer or consumer is too large.
pub(crate) fn check_metadata(metadata: &BTreeMap<String, String>) -> Result<(), Refusal> {
    let bytes: usize = metadata.iter().map(|(key, value)| key.len() + value.len()).sum();
    if bytes > METADATA_BYTES_MAX {
        let text = format!("the metadata has {bytes} bytes, the limit is {METADATA_BYTES_MAX}");
        return Err((Why::Invalid, text));
    }
    Ok(())
}

/// # Errors
/// The connection has as many producers and consumers as it may.
pub(crate) fn check_handles(count: usize) -> Result<(), Refusal> {
    if count >= HANDLES_MAX {
        let text = format!("a connection may have {HANDLES_MAX} producers and consumers; open another one");
        return Err((Why::NotAllowed, text));
    }
    Ok(())
}

impl Broker {
    pub(crate) fn produce(&mut self, now: Now, conn: ConnId, ask: ProduceAsk, proof: Proof) {
        let request_id = ask.request_id;
        match self.begin_producer(now, conn, ask, proof) {
            Ok(()) => (),
            Err((why, text)) if is_final(why) => self.turn_down(now, conn, Fact::Refused { request_id, why, text }),
            Err(refusal) => self.out.refuse(conn, request_id, refusal),
        }
    }

    fn begin_producer(&mut self, now: Now, conn: ConnId, mut ask: ProduceAsk, proof: Proof) -> Result<(), Refusal> {
        let name = self.permitted_topic(conn, &ask.topic, Operation::Produce)?;
        if self.bundles.must_prove(&self.core, &name, proof) {
            let held = Held::Produce(Box::new(ask));
            self.with_bundles(now, |bundles, env| bundles.prove(conn, &name, held, env));
            return Ok(());
        }
        if let Some(subscription) = &ask.initial_subscription {
            let (_, subscription) = self.permitted_subscription(conn, &ask.topic, subscription, Operation::Consume)?;
            self.permit(conn, Operation::CreateSubscription, Object::Subscription(&name, &subscription))?;
        }
        let Some(session) = self.sessions.get(&conn) else { return Ok(()) };
        if let Some(slot) = session.producers.get(&ask.producer_id).map(|handle| handle.slot) {
            return self.repeat_producer(now, conn, slot, &name, &ask);
        }
        check_handles(self.handles(conn))?;
        if let Err((why, text)) = self.take_connection(now, conn, &name) {
            self.turn_down(now, conn, Fact::Refused { request_id: ask.request_id, why, text });
            return Ok(());
        }
        let create = self.creation_rule(&name, true, proof)?;
        let schema = ask.schema.take();
        self.check_schema_is_there(&name, schema.as_ref())?;
        let spec = self.producer_spec(conn, ask)?;
        self.sessions.count_in(conn, &self.core.directory, name.tenant(), Resource::Producers)?;
        let key = spec.key;
        let call = TopicCall::Produce(Box::new(spec));
        match schema {
            Some(schema) => {
                // Counted but not yet handed over: the slot is filled in when the schema is known.
                self.with_schema(now, conn, &name, schema, SchemaWait::Call { create, call });
            }
            None => self.call(now, &name, create, call),
        }
        self.remember_producer(key, &name);
        Ok(())
    }

    /// The same producer asked for again is told the same again, as in Pulsar.
    fn repeat_producer(
        &mut self,
        now: Now,
        conn: ConnId,
        slot: OwnerId,
        name: &TopicName,
        ask: &ProduceAsk,
    ) -> Result<(), Refusal> {
        let key = ProducerKey { conn, producer_id: ask.producer_id };
        let repeated =
            self.with_topic(slot, now, |topic, env| topic.repeat_producer(key, name, ask.request_id, env)).or_else(
                || self.with_fleeting(slot, now, |topic, env| topic.repeat_producer(key, name, ask.request_id, env)),
            );
        match repeated {
            Some(true) => Ok(()),
            Some(false) | None => {
                let text = format!("producer id {} is already in use on this connection", ask.producer_id);
                Err((Why::NotReady, text))
            }
        }
    }

    fn producer_spec(&mut self, conn: ConnId, ask: ProduceAsk) -> Result<ProducerSpec, Refusal> {
        check_metadata(&ask.metadata)?;
        if ask.name.as_ref().is_some_and(|name| name.len() > NAME_BYTES_MAX) {
            return Err((Why::NotAllowed, format!("a producer name has at most {NAME_BYTES_MAX} bytes")));
        }
        let name = ask.name.unwrap_or_else(|| self.sessions.name_producer(&self.core.options));
        let Some(session) = self.sessions.get(&conn) else {
            return Err((Why::NotReady, "the connection is gone".to_owned()));
        };
        Ok(ProducerSpec {
            key: ProducerKey { conn, producer_id: ask.producer_id },
            request_id: ask.request_id,
            name,
            epoch: ask.epoch,
            access: ask.access,
            topic_epoch: ask.topic_epoch,
            schema_version: None,
            metadata: ask.metadata,
            address: session.info.peer.clone(),
            client_version: session.client_version.clone(),
            connected_since_ms: session.since_ms,
            initial_subscription: ask.initial_subscription,
            encrypted: ask.encrypted,
        })
    }

    fn remember_producer(&mut self, key: ProducerKey, name: &TopicName) {
        let slot = self.topics.by_name.get(name).copied().unwrap_or(crate::broker::NOBODY);
        if let Some(session) = self.sessions.get_mut(&key.conn) {
            session.closed_producers.remove(&key.producer_id);
            session.producers.insert(key.producer_id, ProducerHandle { slot, topic: name.clone() });
        }
    }

    /// # Errors
    /// What the message has to wait for.
    pub(crate) fn publish(&mut self, now: Now, conn: ConnId, ask: &PublishAsk, charge: Charge) -> Result<(), Wait> {
        let Some(session) = self.sessions.get(&conn) else { return Ok(()) };
        let Some(handle) = session.producers.get(&ask.producer_id) else {
            if !session.closed_producers.contains_key(&ask.producer_id) {
                let text = format!("producer {} had already been closed", ask.producer_id);
                self.refuse_connection(conn, Why::Failed, &text);
            }
            return Ok(());
        };
        let (slot, key) = (handle.slot, ProducerKey { conn, producer_id: ask.producer_id });
        let wait = if handle.topic.is_persistent() {
            self.with_topic(slot, now, |topic, env| topic.handle_publish(key, ask, charge, env))
        } else {
            self.with_fleeting(slot, now, |topic, env| topic.handle_publish(key, ask, charge, env))
        };
        wait.unwrap_or(Ok(()))
    }

    pub(crate) fn close_producer(&mut self, now: Now, conn: ConnId, request_id: u64, producer_id: u64) {
        let key = ProducerKey { conn, producer_id };
        let handle = self.sessions.get_mut(&conn).and_then(|session| session.producers.remove(&producer_id));
        self.drop_coming(|handle| handle == Handle::Producer(key));
        let Some(handle) = handle else {
            return self.out.tell(conn, Fact::Done { request_id });
        };
        self.sessions.usage.release_producer(handle.topic.tenant());
        self.with_fleeting(handle.slot, now, |topic, env| topic.remove_producer(key, env));
        let answered = self.with_topic(handle.slot, now, |topic, env| topic.close_producer(key, request_id, env));
        if answered.is_none() {
            self.out.tell(conn, Fact::Done { request_id });
        }
    }
}
