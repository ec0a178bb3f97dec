//! Registering and reading schemas.

use crate::admin_command::{AdminReply, FailureKind};
use crate::broker::Broker;
use crate::fact::{Refusal, Why};
use crate::io::ConnId;
use crate::registrar::{Brought, Registered, SchemaWait};
use crate::schema::{NO_STRUCTURE, Verdict, is_registrable};
use crate::session::speech::code;
use crate::topic::admin;
use crate::topic::call::{Handle, TopicCall, failure_kind};
use base::{Now, TopicName};
use bytes::Bytes;
use tenancy::{Object, Operation};
use wire::commands;
use wire::pulsar::{CommandGetOrCreateSchema, CommandGetSchema, Schema};

/// No more definitions are copied for a connection with this many unread bytes. The server closes it at half as many.
const UNREAD_BYTES_MAX: u64 = 32 << 20;

impl Broker {
    /// Registers a schema unless it is known, then goes on with `then`.
    pub(crate) fn with_schema(&mut self, now: Now, conn: ConnId, topic: &TopicName, schema: Schema, then: SchemaWait) {
        // Whoever must register has the right to produce proven; a consumer without it reads with what is there.
        let permission = self.sessions.may(conn, &self.core, Operation::PutSchema, Object::Topic(topic));
        let permission = permission.map_err(|denied| (Why::Unauthorized, denied.to_string()));
        self.register_schema(now, Brought { topic: topic.clone(), schema, permission, then });
    }

    pub(crate) fn register_schema(&mut self, now: Now, new: Brought) {
        let registered = self.schemas.register(now, new, &self.core, &mut self.out);
        self.go_on(now, registered);
    }

    /// Continues the checks that did not fit into one step, and answers overdue questions.
    pub(crate) fn on_schemas_deadline(&mut self, now: Now) {
        for registered in self.schemas.on_deadline(now, &self.core, &mut self.out) {
            self.go_on(now, Some(registered));
        }
        self.answer_schema_questions(now, None);
    }

    /// What waited for a schema goes on, if it need not wait for longer.
    pub(crate) fn go_on(&mut self, now: Now, registered: Option<Registered>) {
        let Some(Registered { topic, then, outcome, warning }) = registered else { return };
        let version = outcome.clone().and_then(|verdict| match verdict {
            Verdict::Registered(version) => Ok(Some(version)),
            Verdict::Compatible => Ok(None),
            Verdict::Invalid(why) => Err((Why::Schema, format!("topic {topic} does not take this schema: {why}"))),
            Verdict::Incompatible(text) => Err((Why::Schema, text)),
        });
        match (then, version) {
            (SchemaWait::Cancelled, _) => (),
            (SchemaWait::Admin { id, .. }, _) => match outcome {
                Ok(verdict) => admin::reply(&mut self.out, id, AdminReply::Schema { verdict, warning }),
                Err((Why::Schema, text)) => {
                    admin::reply(&mut self.out, id, AdminReply::Schema { verdict: Verdict::Invalid(text), warning })
                }
                Err((Why::BacklogRefuses, text)) => admin::fail(&mut self.out, id, FailureKind::TooMany, text),
                Err((why, text)) => admin::fail(&mut self.out, id, failure_kind(why), text),
            },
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
        let topic = || TopicName::parse(&command.topic).ok().filter(|topic| self.core.is_replicated(topic));
        let version = command.schema_version.as_ref().and_then(|bytes| version_of(bytes).ok());
        let awaited = if matches!(outcome, Err((Why::NoTopic, _))) { topic().zip(version) } else { None };
        let request_id = command.request_id;
        if !awaited.is_some_and(|awaited| self.schema_questions.keep(now, conn, awaited, command)) {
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
        if self.out.outstanding(conn) > UNREAD_BYTES_MAX {
            return Err((Why::NotReady, "this connection is not reading its responses".to_owned()));
        }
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
