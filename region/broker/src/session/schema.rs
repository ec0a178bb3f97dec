//! Registering and reading schemas.

use crate::broker::Broker;
use crate::fact::{Refusal, Why};
use crate::io::ConnId;
use crate::registrar::{Brought, Registered, SchemaWait};
use crate::schema::{NO_STRUCTURE, is_registrable};
use crate::session::speech::code;
use crate::topic::call::{Handle, TopicCall};
use base::{Now, TopicName};
use bytes::Bytes;
use tenancy::{Object, Operation};
use wire::commands;
use wire::pulsar::{CommandGetOrCreateSchema, CommandGetSchema, Schema};

impl Broker {
    /// Registers a schema unless it is known, then goes on with `then`.
    pub(crate) fn with_schema(&mut self, now: Now, conn: ConnId, topic: &TopicName, schema: Schema, then: SchemaWait) {
        let Self { sessions, schemas, core, out, .. } = self;
        // Whoever must register has the right to produce proven; a consumer without it reads with what is there.
        let may = || {
            let may = sessions.may(conn, core, Operation::PutSchema, Object::Topic(topic));
            may.map_err(|denied| (Why::Unauthorized, denied.to_string()))
        };
        let new = Brought { topic: topic.clone(), schema, then };
        let registered = schemas.register(now, new, may, core, out);
        self.go_on(now, registered);
    }

    /// What waited for a schema goes on, if it need not wait for longer.
    pub(crate) fn go_on(&mut self, now: Now, registered: Option<Registered>) {
        let Some(Registered { topic, then, version }) = registered else { return };
        match (then, version) {
            (SchemaWait::Call { create, mut call }, Ok(version)) => {
                if let TopicCall::Produce(spec) = &mut call {
                    spec.schema_version = version;
                }
                let owner = call.handle();
                self.call(now, &topic, create, call);
                self.fill_slot(owner, &topic);
            }
            (SchemaWait::Call { call, .. }, Err((why, text))) => call.refuse(why, &text, &mut self.out),
            (SchemaWait::Answer { conn, request_id }, Ok(version)) => {
                self.out.command(conn, &commands::schema_registered(request_id, version.unwrap_or(NO_STRUCTURE)));
            }
            (SchemaWait::Answer { conn, request_id }, Err(refusal)) => {
                self.refuse_schema(conn, request_id, &refusal);
            }
        }
    }

    /// Where schemas are enforced, nobody publishes without one to a topic that has one.
    pub(crate) fn check_schema_is_there(&self, topic: &TopicName, brought: Option<&Schema>) -> Result<(), Refusal> {
        let has_structure = self.schemas.known.latest(topic).is_some_and(|stored| is_registrable(&stored.schema));
        if brought.is_some_and(is_registrable) || !has_structure {
            return Ok(());
        }
        if !self.core.directory.effective(topic).is_some_and(|policies| policies.schema_validation_enforced) {
            return Ok(());
        }
        let text = format!(
            "Producers cannot connect or send message without a schema to topics with a schema when \
             SchemaValidationEnforced is enabled: give the producer of {topic} its schema"
        );
        Err((Why::Schema, text))
    }

    fn refuse_schema(&mut self, conn: ConnId, request_id: u64, (why, text): &Refusal) {
        self.out.command(conn, &commands::schema_not_registered(request_id, code(*why), text));
    }

    /// The topic of a producer or consumer that waited for its schema is known now.
    fn fill_slot(&mut self, owner: Option<Handle>, topic: &TopicName) {
        let Some(slot) = self.topics.by_name.get(topic).copied() else { return };
        match owner {
            Some(Handle::Producer(key)) => {
                let session = self.sessions.get_mut(&key.conn);
                if let Some(handle) = session.and_then(|session| session.producers.get_mut(&key.producer_id)) {
                    handle.slot = slot;
                }
            }
            Some(Handle::Consumer(key)) => {
                let session = self.sessions.get_mut(&key.conn);
                if let Some(handle) = session.and_then(|session| session.consumers.get_mut(&key.consumer_id)) {
                    handle.slot = slot;
                }
            }
            None => (),
        }
    }

    pub(crate) fn on_get_schema(&mut self, now: Now, conn: ConnId, command: CommandGetSchema) {
        let outcome = self.find_schema(conn, &command);
        // Another region's schema may come behind the message that names it.
        let may_come = matches!(outcome, Err((Why::NoTopic, _)))
            && command.schema_version.is_some()
            && TopicName::parse(&command.topic).is_ok_and(|topic| self.core.is_replicated(&topic));
        let request_id = command.request_id;
        if !may_come || self.schema_questions.keep(now, conn, command).is_some() {
            self.answer_schema(conn, request_id, outcome);
        }
    }

    pub(crate) fn answer_schema(&mut self, conn: ConnId, request_id: u64, outcome: Result<(Schema, u64), Refusal>) {
        let reply = match outcome {
            Ok((schema, version)) => commands::schema(request_id, schema, version),
            Err((why, text)) => commands::schema_failed(request_id, code(why), &text),
        };
        self.out.command(conn, &reply);
    }

    pub(crate) fn find_schema(&mut self, conn: ConnId, command: &CommandGetSchema) -> Result<(Schema, u64), Refusal> {
        let topic = self.permitted_topic(conn, &command.topic, Operation::GetSchema)?;
        let found = match &command.schema_version {
            None => self.schemas.known.latest(&topic),
            Some(bytes) => {
                let wanted = version_of(bytes)?;
                if wanted == NO_STRUCTURE {
                    return Ok((Schema { name: topic.to_string(), ..Schema::default() }, wanted));
                }
                self.schemas.known.get(&topic, wanted)
            }
        };
        found
            .map(|stored| (stored.schema.clone(), stored.version))
            .ok_or_else(|| (Why::NoTopic, format!("Topic not found or no-schema: {topic} has no such schema")))
    }

    pub(crate) fn on_get_or_create_schema(&mut self, now: Now, conn: ConnId, command: CommandGetOrCreateSchema) {
        let request_id = command.request_id;
        let topic = self.permitted_topic(conn, &command.topic, Operation::Produce).and_then(|topic| {
            let directory = &self.core.directory;
            let exists = directory.has_topic(&topic) || directory.partitions(&topic).is_some();
            if exists || self.topics.by_name.contains_key(&topic) {
                return Ok(topic);
            }
            Err((Why::NoTopic, format!("Topic not found {topic}")))
        });
        match topic {
            Ok(topic) => self.with_schema(now, conn, &topic, command.schema, SchemaWait::Answer { conn, request_id }),
            Err(refusal) => self.refuse_schema(conn, request_id, &refusal),
        }
    }
}

fn version_of(bytes: &Bytes) -> Result<u64, Refusal> {
    commands::schema_version(bytes).ok_or_else(|| (Why::Schema, "Empty schema version".to_owned()))
}
