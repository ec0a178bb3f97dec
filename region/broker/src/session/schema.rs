//! Registering the schemas of producers and consumers.

pub(crate) mod queries;

use crate::registrar::{Registered, SchemaSubmission, SchemaWait};
use crate::session::env::SessionEnv;
use api::admin_command::{AdminReply, FailureKind, SchemaVerdict};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use base::OwnerId;
use base::TopicName;
use context::schema::is_registrable;
use tenancy::{Object, Operation};
use topic::call::{ClientHandle, TopicCall, reply};
use wire::pulsar::Schema;

impl SessionEnv<'_> {
    /// Registers a schema unless it is known, then continues with `then`.
    pub(crate) fn with_schema(&mut self, conn: ConnId, topic: &TopicName, schema: Schema, then: SchemaWait) {
        // Producers are already authorized to register; a consumer without the permission reads with the existing schema.
        let permission = self.check_permission(conn, Operation::PutSchema, Object::Topic(topic));
        let permission = permission.map_err(|denied| (ErrorCode::Unauthorized, denied.to_string()));
        self.register_schema(SchemaSubmission { topic: topic.clone(), schema, permission, then });
    }

    pub(crate) fn register_schema(&mut self, new: SchemaSubmission) {
        let registered = self.schemas.register(self.now, new, self.router.core, self.router.out);
        // A producer or consumer that did not have to wait gets its slot when it is registered.
        self.resume_after_schema(registered);
    }

    /// Continues the request that waited for a schema, if its registration has finished. Returns the producer or consumer
    /// that has now reached its topic, with the topic's slot.
    pub(crate) fn resume_after_schema(&mut self, registered: Option<Registered>) -> Option<(ClientHandle, OwnerId)> {
        let Registered { topic, then, outcome, warning } = registered?;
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
                Ok(verdict) => reply::reply(self.router.out, id, AdminReply::Schema { verdict, warning }),
                Err((ErrorCode::IncompatibleSchema, text)) => reply::reply(
                    self.router.out,
                    id,
                    AdminReply::Schema { verdict: SchemaVerdict::Invalid(text), warning },
                ),
                Err((ErrorCode::BacklogQuotaExceeded, text)) => {
                    reply::fail(self.router.out, id, FailureKind::TooMany, text)
                }
                Err((code, text)) => reply::fail(self.router.out, id, code.into(), text),
            },
            (SchemaWait::Call { create, mut call }, Ok(version)) => {
                if let TopicCall::Produce(spec) = &mut call {
                    spec.schema_version = version;
                }
                let owner = call.handle();
                self.router.call(&topic, create, call);
                return owner.zip(self.router.topics.slot_of(&topic));
            }
            (SchemaWait::Call { call, .. }, Err((code, text))) => call.reject(code, &text, self.router.out),
            (SchemaWait::Respond { conn, request_id }, outcome) => {
                self.router.out.emit(conn, ClientEvent::SchemaRegistered { request_id, outcome });
            }
        }
        None
    }

    /// With schema validation enforced, rejects a producer without a schema on a topic that has one.
    pub(crate) fn require_schema(&self, topic: &TopicName, submitted: Option<&Schema>) -> Result<(), BrokerError> {
        let has_structure = self.router.core.schemas.latest(topic).is_some_and(|stored| is_registrable(&stored.schema));
        if submitted.is_some_and(is_registrable) || !has_structure {
            return Ok(());
        }
        if !self.router.core.directory.effective(topic).is_some_and(|policies| policies.schema_validation_enforced) {
            return Ok(());
        }
        let text = format!(
            "Producers cannot connect or send message without a schema to topics with a schema when \
             SchemaValidationEnforced is enabled: give the producer of {topic} its schema"
        );
        Err((ErrorCode::IncompatibleSchema, text))
    }

    pub(crate) fn on_register_schema(&mut self, conn: ConnId, request_id: u64, topic: &str, schema: Schema) {
        let topic = self.authorize_topic(conn, topic, Operation::Produce).and_then(|topic| {
            let directory = &self.router.core.directory;
            let exists = directory.has_topic(&topic) || directory.partitions(&topic).is_some();
            if exists || self.router.topics.by_name.contains_key(&topic) {
                return Ok(topic);
            }
            Err((ErrorCode::TopicNotFound, format!("Topic not found {topic}")))
        });
        match topic {
            Ok(topic) => self.with_schema(conn, &topic, schema, SchemaWait::Respond { conn, request_id }),
            Err(error) => self.router.out.emit(conn, ClientEvent::SchemaRegistered { request_id, outcome: Err(error) }),
        }
    }
}
