//! The metadata record of a non-persistent topic, which is its only stored state.
//!
//! It lets every node list and find the topic. The next owner of the topic's bundle deletes it if the topic is unused.
//!
//! **Invariants**
//! - I5  a node changes the record only while it owns the topic's bundle.

use crate::TopicEnv;
use crate::call::reply as answers;
use crate::log::record::TopicRecord;
use crate::log::replay::CreateTopic;
use crate::non_persistent::{NonPersistentTopic, Phase};
use api::admin_command::{AdminReply, FailureKind};
use api::event::ErrorCode;
use api::io::BrokerEffect;
use base::{OwnerId, RequestId};
use context::owners::TOPIC_RECORD_BIT;
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use tenancy::keys;

/// Indexes of the conditions in the transaction that creates the record.
const NAME_EXISTS: u32 = 0;
const NAME_ABSENT: u32 = 1;

impl NonPersistentTopic {
    /// Reads the record, or creates it if the topic may be created.
    pub(super) fn open_record(&mut self, env: &mut TopicEnv<'_>) {
        let Phase::Opening(create) = &self.phase else { return };
        let key = keys::topic_key(&self.name);
        let request = match create {
            CreateTopic::Never => MetaRequest::Get { key },
            CreateTopic::IfAbsent { properties } => {
                let record =
                    TopicRecord { created_ms: env.now.wall_ms, properties: properties.clone(), ..Default::default() };
                let namespace = keys::namespace_key(self.name.namespace());
                let mut compare = vec![Compare::Exists { key: namespace }, Compare::Absent { key: key.clone() }];
                compare.extend(env.core.guard_of(&self.name)); // I5
                compare.extend(crate::log::non_partitioned_guard(&self.name, env.core));
                let mut writes = vec![Write::Put { key, value: record.encode() }];
                writes.extend(env.core.clear_topic_tombstone(&self.name));
                MetaRequest::Txn { compare, writes }
            }
        };
        self.send_meta(request, env);
    }

    /// Deletes the record, and with it the topic.
    pub(super) fn delete_record(&mut self, env: &mut TopicEnv<'_>) {
        self.phase = Phase::Deleting;
        let compare = env.core.guard_of(&self.name).into_iter().collect(); // I5
        let mut writes = vec![Write::Delete { key: keys::topic_key(&self.name) }];
        if !self.deleting.is_empty() {
            // Only an explicit deletion removes the policies and schemas; an idle topic keeps them for its return.
            writes.push(Write::Delete { key: keys::topic_policies_key(&self.name) });
            writes.extend(env.core.schema_deletions(&self.name));
        }
        self.send_meta(MetaRequest::Txn { compare, writes }, env);
    }

    fn send_meta(&mut self, request: MetaRequest, env: &mut TopicEnv<'_>) {
        self.seq += 1;
        let id = RequestId::new(OwnerId(self.slot.0 | TOPIC_RECORD_BIT), self.seq);
        env.out.effect(BrokerEffect::Meta { id, request });
    }

    /// Handles a metadata response.
    pub fn handle_record(&mut self, id: RequestId, response: MetaResponse, env: &mut TopicEnv<'_>) {
        if id.seq != self.seq {
            return;
        }
        match (&self.phase, response) {
            (Phase::Opening(_), MetaResponse::Committed { .. } | MetaResponse::Value(Some(_)))
            | (Phase::Opening(_), MetaResponse::Conflict { index: NAME_ABSENT, .. }) => self.become_ready(env),
            (Phase::Opening(_), MetaResponse::Value(None)) => {
                self.end(ErrorCode::TopicNotFound, format!("topic {} does not exist; create it first", self.name), env);
            }
            (Phase::Opening(_), MetaResponse::Conflict { index: NAME_EXISTS, .. }) => {
                let reason = format!("topic {} cannot be opened: its namespace does not exist", self.name);
                self.end(ErrorCode::TopicNotFound, reason, env);
            }
            (Phase::Opening(_), other) => {
                let reason =
                    format!("topic {} cannot be opened now, look it up again: {}", self.name, describe_failure(&other));
                self.end(ErrorCode::NotReady, reason, env);
            }
            (Phase::Deleting, MetaResponse::Committed { .. }) => {
                for id in std::mem::take(&mut self.deleting) {
                    answers::reply(env.out, id, AdminReply::Done);
                }
                self.end(ErrorCode::TopicNotFound, format!("topic {} was deleted", self.name), env);
            }
            (Phase::Deleting, other) => {
                let reason =
                    format!("topic {} could not be deleted, try again: {}", self.name, describe_failure(&other));
                for id in std::mem::take(&mut self.deleting) {
                    answers::fail(env.out, id, FailureKind::Unavailable, reason.clone());
                }
                self.phase = Phase::Ready;
            }
            (Phase::Ready | Phase::Gone { .. }, _) => (),
        }
    }

    fn become_ready(&mut self, env: &mut TopicEnv<'_>) {
        self.phase = Phase::Ready;
        for call in std::mem::take(&mut self.waiters) {
            // Not `serve`: an earlier call may delete the topic.
            self.handle_call(call, env);
        }
    }
}

fn describe_failure(response: &MetaResponse) -> String {
    match response {
        MetaResponse::Unavailable { reason } => format!("the metadata is unavailable: {reason}"),
        MetaResponse::Conflict { .. } => "another node serves it now, or it has become partitioned".to_owned(),
        other => format!("unexpected metadata response {other:?}"),
    }
}
