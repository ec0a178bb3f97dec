//! Registering and reading schemas.

use crate::broker::Broker;
use crate::registrar::{Registered, SchemaSubmission, SchemaWait};
use api::admin_command::{AdminReply, FailureKind, SchemaVerdict};
use api::event::{BrokerError, ErrorCode};
use api::io::ConnId;
use base::{Now, TopicName};
use bytes::Bytes;
use context::schema::{NO_STRUCTURE, is_registrable};
use pulsar_protocol::encoder::server_error;
use tenancy::{Object, Operation};
use topic::admin;
use topic::call::{ClientHandle, TopicCall, failure_kind};
use wire::commands;
use wire::pulsar::{CommandGetOrCreateSchema, CommandGetSchema, Schema};

/// No more definitions are copied for a connection with this many unread bytes. The server closes it at half as many.
const UNREAD_BYTES_MAX: u64 = 32 << 20;

impl Broker {
    /// Registers a schema unless it is known, then continues with `then`.
    pub(crate) fn with_schema(&mut self, now: Now, conn: ConnId, topic: &TopicName, schema: Schema, then: SchemaWait) {
        // Producers are already authorized to register; a consumer without the permission reads with the existing schema.
        let permission = self.sessions.check_permission(conn, &self.core, Operation::PutSchema, Object::Topic(topic));
        let permission = permission.map_err(|denied| (ErrorCode::Unauthorized, denied.to_string()));
        self.register_schema(now, SchemaSubmission { topic: topic.clone(), schema, permission, then });
    }

    pub(crate) fn register_schema(&mut self, now: Now, new: SchemaSubmission) {
        let registered = self.schemas.register(now, new, &self.core, &mut self.out);
        self.resume_after_schema(now, registered);
    }

    /// Continues the checks that did not fit into one step, and answers overdue queries.
    pub(crate) fn on_schemas_deadline(&mut self, now: Now) {
        for registered in self.schemas.on_deadline(now, &self.core, &mut self.out) {
            self.resume_after_schema(now, Some(registered));
        }
        self.finish_schema_queries(now, None);
    }

    /// Continues the request that waited for a schema, if its registration has finished.
    pub(crate) fn resume_after_schema(&mut self, now: Now, registered: Option<Registered>) {
        let Some(Registered { topic, then, outcome, warning }) = registered else { return };
        let version = outcome.clone().and_then(|verdict| match verdict {
            SchemaVerdict::Registered(version) => Ok(Some(version)),
            SchemaVerdict::Compatible => Ok(None),
            SchemaVerdict::Invalid(code) => {
                Err((ErrorCode::IncompatibleSchema, format!("topic {topic} does not take this schema: {code}")))
            }
            SchemaVerdict::Incompatible(text) => Err((ErrorCode::IncompatibleSchema, text)),
        });
        match (then, version) {
            (SchemaWait::Cancelled, _) => (),
            (SchemaWait::Admin { id, .. }, _) => match outcome {
                Ok(verdict) => admin::reply(&mut self.out, id, AdminReply::Schema { verdict, warning }),
                Err((ErrorCode::IncompatibleSchema, text)) => admin::reply(
                    &mut self.out,
                    id,
                    AdminReply::Schema { verdict: SchemaVerdict::Invalid(text), warning },
                ),
                Err((ErrorCode::BacklogQuotaExceeded, text)) => {
                    admin::fail(&mut self.out, id, FailureKind::TooMany, text)
                }
                Err((code, text)) => admin::fail(&mut self.out, id, failure_kind(code), text),
            },
            (SchemaWait::Call { create, mut call }, Ok(version)) => {
                if let TopicCall::Produce(spec) = &mut call {
                    spec.schema_version = version;
                }
                let owner = call.handle();
                self.call(now, &topic, create, call);
                self.fill_slot(owner, &topic);
            }
            (SchemaWait::Call { call, .. }, Err((code, text))) => call.reject(code, &text, &mut self.out),
            (SchemaWait::Respond { conn, request_id }, Ok(version)) => {
                self.out.command(conn, &commands::schema_registered(request_id, version.unwrap_or(NO_STRUCTURE)));
            }
            (SchemaWait::Respond { conn, request_id }, Err(error)) => {
                self.reject_schema(conn, request_id, &error);
            }
        }
    }

    /// With schema validation enforced, rejects a producer without a schema on a topic that has one.
    pub(crate) fn require_schema(&self, topic: &TopicName, submitted: Option<&Schema>) -> Result<(), BrokerError> {
        let has_structure = self.core.schemas.latest(topic).is_some_and(|stored| is_registrable(&stored.schema));
        if submitted.is_some_and(is_registrable) || !has_structure {
            return Ok(());
        }
        if !self.core.directory.effective(topic).is_some_and(|policies| policies.schema_validation_enforced) {
            return Ok(());
        }
        let text = format!(
            "Producers cannot connect or send message without a schema to topics with a schema when \
             SchemaValidationEnforced is enabled: give the producer of {topic} its schema"
        );
        Err((ErrorCode::IncompatibleSchema, text))
    }

    fn reject_schema(&mut self, conn: ConnId, request_id: u64, (code, text): &BrokerError) {
        self.out.command(conn, &commands::schema_not_registered(request_id, server_error(*code), text));
    }

    /// Sets the topic slot of a producer or consumer that waited for its schema.
    fn fill_slot(&mut self, owner: Option<ClientHandle>, topic: &TopicName) {
        let Some(slot) = self.topics.by_name.get(topic).copied() else { return };
        match owner {
            Some(ClientHandle::Producer(key)) => {
                let session = self.sessions.get_mut(&key.conn);
                if let Some(handle) = session.and_then(|session| session.producers.get_mut(&key.producer_id)) {
                    handle.slot = slot;
                }
            }
            Some(ClientHandle::Consumer(key)) => {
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
        // Another region's schema may arrive after the message that uses it.
        let topic = || TopicName::parse(&command.topic).ok().filter(|topic| self.core.is_replicated(topic));
        let version = command.schema_version.as_ref().and_then(|bytes| version_of(bytes).ok());
        let awaited = if matches!(outcome, Err((ErrorCode::TopicNotFound, _))) { topic().zip(version) } else { None };
        let request_id = command.request_id;
        if !awaited.is_some_and(|awaited| self.schema_queries.hold(now, conn, awaited, command)) {
            self.send_schema(conn, request_id, outcome);
        }
    }

    pub(crate) fn send_schema(&mut self, conn: ConnId, request_id: u64, outcome: Result<(Schema, u64), BrokerError>) {
        let reply = match outcome {
            Ok((schema, version)) => commands::schema(request_id, schema, version),
            Err((code, text)) => commands::schema_failed(request_id, server_error(code), &text),
        };
        self.out.command(conn, &reply);
    }

    pub(crate) fn find_schema(
        &mut self,
        conn: ConnId,
        command: &CommandGetSchema,
    ) -> Result<(Schema, u64), BrokerError> {
        let topic = self.authorize_topic(conn, &command.topic, Operation::GetSchema)?;
        if self.out.outstanding(conn) > UNREAD_BYTES_MAX {
            return Err((ErrorCode::NotReady, "this connection is not reading its responses".to_owned()));
        }
        let found = match &command.schema_version {
            None => self.core.schemas.latest(&topic),
            Some(bytes) => {
                let wanted = version_of(bytes)?;
                if wanted == NO_STRUCTURE {
                    return Ok((Schema { name: topic.to_string(), ..Schema::default() }, wanted));
                }
                self.core.schemas.get(&topic, wanted)
            }
        };
        found.map(|stored| (stored.schema.clone(), stored.version)).ok_or_else(|| {
            (ErrorCode::TopicNotFound, format!("Topic not found or no-schema: {topic} has no such schema"))
        })
    }

    pub(crate) fn on_get_or_create_schema(&mut self, now: Now, conn: ConnId, command: CommandGetOrCreateSchema) {
        let request_id = command.request_id;
        let topic = self.authorize_topic(conn, &command.topic, Operation::Produce).and_then(|topic| {
            let directory = &self.core.directory;
            let exists = directory.has_topic(&topic) || directory.partitions(&topic).is_some();
            if exists || self.topics.by_name.contains_key(&topic) {
                return Ok(topic);
            }
            Err((ErrorCode::TopicNotFound, format!("Topic not found {topic}")))
        });
        match topic {
            Ok(topic) => self.with_schema(now, conn, &topic, command.schema, SchemaWait::Respond { conn, request_id }),
            Err(error) => self.reject_schema(conn, request_id, &error),
        }
    }
}

fn version_of(bytes: &Bytes) -> Result<u64, BrokerError> {
    commands::schema_version(bytes).ok_or_else(|| (ErrorCode::IncompatibleSchema, "Empty schema version".to_owned()))
}
