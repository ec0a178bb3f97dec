//! Registers schemas: a schema has its version in the metadata before anybody hears of it.
//!
//! **What**  Clients bring a schema with their producer or consumer, or by itself. What waits for its version comes back as
//! [`Registered`]: at once when the schema is known, otherwise when the metadata has answered.
//!
//! **Invariants**
//! - I1  what waits comes back once, with a version or with the reason why there is none.
//! - I2  a version is written once: who loses a race for it takes the winner's when it is the same schema, or else the next.
//!
//! **Not here**  What is known of schemas ([`SchemaRegistry`]), who may register (`session::schema`).

use crate::broker::SCHEMAS;
use crate::core::Core;
use crate::fact::{Refusal, Why};
use crate::io::ConnId;
use crate::outbox::Outbox;
use crate::schema::{self, Registration, SchemaRegistry};
use crate::topic::call::{Handle, TopicCall};
use crate::topic::open::CreateTopic;
use crate::waits::Waits;
use base::{Now, RequestId, TopicName};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use tenancy::{SchemaCompatibility, keys};
use wire::pulsar::Schema;

/// Largest schema definition, in bytes.
const SCHEMA_BYTES_MAX: usize = 512 * 1024;
/// Registrations that may be under way at the same time.
const WRITES_MAX: usize = 10_000;

/// What goes on when the version is known.
#[derive(Debug)]
pub(crate) enum SchemaWait {
    /// A producer or consumer.
    Call {
        create: CreateTopic,
        call: TopicCall,
    },
    Answer {
        conn: ConnId,
        request_id: u64,
    },
}

impl SchemaWait {
    /// The producer or consumer that comes of it.
    fn handle(&self) -> Option<Handle> {
        match self {
            Self::Call { call, .. } => call.handle(),
            Self::Answer { .. } => None,
        }
    }
}

/// What waited for a schema of this topic goes on.
#[derive(Debug)]
pub(crate) struct Registered {
    pub topic: TopicName,
    pub then: SchemaWait,
    /// `None`: the topic keeps no such schema, and none is needed.
    pub version: Result<Option<u64>, Refusal>,
}

/// A schema that a client brings.
#[derive(Debug)]
pub(crate) struct Brought {
    pub topic: TopicName,
    pub schema: Schema,
    pub then: SchemaWait,
}

impl Brought {
    fn ends(self, version: Result<Option<u64>, Refusal>) -> Option<Registered> {
        Some(Registered { topic: self.topic, then: self.then, version }) // I1
    }

    fn refused(self, reason: &str) -> Option<Registered> {
        let text = format!("topic {} does not take this schema: {reason}", self.topic);
        self.ends(Err((Why::Schema, text)))
    }

    fn key(&self, version: u64) -> String {
        keys::schema_version_key(&self.topic.partitioned(), version)
    }
}

/// A registration under way.
#[derive(Debug)]
struct Registering {
    new: Brought,
    version: u64,
    strategy: SchemaCompatibility,
}

/// All schemas, and those that are being registered.
pub(crate) struct Registrar {
    pub(crate) known: SchemaRegistry,
    writes: Waits<Registering>,
}

impl Registrar {
    pub(crate) fn new() -> Self {
        Self { known: SchemaRegistry::default(), writes: Waits::new(SCHEMAS, WRITES_MAX) }
    }

    /// Registers a schema unless it is known; `may`: whether whoever brings it has the right to.
    pub(crate) fn register(
        &mut self,
        now: Now,
        new: Brought,
        may: impl FnOnce() -> Result<(), Refusal>,
        core: &Core,
        out: &mut Outbox,
    ) -> Option<Registered> {
        if !schema::is_registrable(&new.schema) {
            return new.ends(Ok(None));
        }
        let strategy = strategy_of(&new.topic, core);
        let reads = matches!(new.then, SchemaWait::Call { call: TopicCall::Subscribe(_), .. });
        if reads && self.known.latest(&new.topic).is_some() {
            // It brings what it can read, not what the topic is to have.
            let checked = self.known.check_reader(&new.topic, &new.schema, strategy);
            let topic = new.topic.clone();
            let refused = |why| (Why::Schema, format!("topic {topic} cannot be read with this schema: {why}"));
            return new.ends(checked.map(|()| None).map_err(refused));
        }
        match self.known.judge(&new.topic, &new.schema, strategy, core.shares(&new.topic)) {
            Registration::Known(version) => new.ends(Ok(Some(version))),
            Registration::Refused(reason) => new.refused(&reason),
            Registration::New(version) => match may().and_then(|()| self.check_new(&new, core)) {
                Ok(()) => self.write(now, Registering { new, version, strategy }, out),
                // A consumer without the right to register reads with what is there.
                Err(_) if reads => new.ends(Ok(None)),
                Err(refusal) => new.ends(Err(refusal)),
            },
        }
    }

    fn write(&mut self, now: Now, write: Registering, out: &mut Outbox) -> Option<Registered> {
        let (key, namespace) = (write.new.key(write.version), keys::namespace_key(write.new.topic.namespace()));
        let value = schema::encode(&write.new.schema, now.wall_ms);
        let compare = vec![Compare::Exists { key: namespace }, Compare::Absent { key: key.clone() }]; // I2
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] };
        let tenant = write.new.topic.tenant().clone();
        let Registering { new, .. } = self.writes.ask_for(Some(tenant), request, write, out).err()?;
        let text = format!("too many schemas are being registered, that of topic {} is not; try again", new.topic);
        new.ends(Err((Why::NotReady, text)))
    }

    /// The metadata answered a registration.
    pub(crate) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        core: &Core,
        out: &mut Outbox,
    ) -> Option<Registered> {
        let Registering { new, version, strategy } = self.writes.take(id)?;
        match response {
            MetaResponse::Committed { .. } => {
                let value = schema::encode(&new.schema, now.wall_ms);
                self.known.apply(&new.key(version), Some(&value));
                new.ends(Ok(Some(version)))
            }
            // Somebody registered at the same time (I2).
            MetaResponse::Conflict { index: 1, actual } => {
                self.known.apply(&new.key(version), actual.as_ref().map(|versioned| versioned.value.as_ref()));
                match self.known.judge(&new.topic, &new.schema, strategy, core.shares(&new.topic)) {
                    Registration::Known(version) => new.ends(Ok(Some(version))),
                    Registration::New(version) => self.write(now, Registering { new, version, strategy }, out),
                    Registration::Refused(reason) => new.refused(&reason),
                }
            }
            other => {
                let text = format!("the schema of topic {} could not be stored: {other:?}", new.topic);
                new.ends(Err((Why::NotReady, text)))
            }
        }
    }

    /// Whether the topic takes another version of its schema.
    fn check_new(&self, new: &Brought, core: &Core) -> Result<(), Refusal> {
        let bytes = new.schema.schema_data.len();
        if bytes > SCHEMA_BYTES_MAX {
            return Err((Why::Schema, format!("a schema has at most {SCHEMA_BYTES_MAX} bytes, this one {bytes}")));
        }
        let policies = core.directory.effective(&new.topic);
        if !self.known.is_empty(&new.topic) && policies.is_some_and(|policies| !policies.allow_auto_update_schema) {
            let text = format!("Schema not found and schema auto updating is disabled on topic {}", new.topic);
            return Err((Why::Schema, text));
        }
        Ok(())
    }

    /// Producers and consumers that ended before their schema was registered: nothing is to come of them any more.
    pub(crate) fn drop_coming(&mut self, has_ended: impl Fn(Handle) -> bool) {
        self.writes.retain(|write| !write.new.then.handle().is_some_and(&has_ended));
    }
}

fn strategy_of(topic: &TopicName, core: &Core) -> SchemaCompatibility {
    core.directory.effective(topic).map_or(SchemaCompatibility::Full, |policies| policies.schema_compatibility)
}

#[cfg(test)]
mod tests;
