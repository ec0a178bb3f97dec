//! Admission of a lookup by key, and its response. A value counts as one delivery to a reader, in usage and dispatch rates.

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::compaction::host::TopicHost;
use crate::log::TopicLog;
use api::admin_command::{AdminReply, FailureKind, MessageIdView};
use api::io::AdminId;
use api::key_lookup::{KEY_BYTES_MAX, KeyValue};
use context::limits::DispatchLimit;
use std::sync::Arc;
use storage_index::keys::{Engine, Found, LookupError, Value};
use subscription::log_start::deleted_before;

pub(super) fn start(id: AdminId, key: &[u8], engine: &mut Engine, host: TopicHost<'_, '_>) {
    let TopicHost { log, env, trigger } = host;
    if key.len() > KEY_BYTES_MAX {
        let reason = format!("the key has {} bytes, and a lookup accepts at most {KEY_BYTES_MAX}", key.len());
        return fail(env.out, id, FailureKind::Precondition, reason);
    }
    if env.limits.dispatch(log.slot()).blocked_until(env.now.mono).is_some() {
        env.limits.record_dispatch_throttled(env.now, log.slot(), log.name(), None);
        let reason = format!("topic {} has reached a dispatch rate limit; try again, or raise the limit", log.name());
        return fail(env.out, id, FailureKind::TooMany, reason);
    }
    if let Err(error) = engine.get(id.0, key, &TopicHost { log, env, trigger }) {
        respond(id, Err(error), log, env);
    }
}

pub(super) fn respond(id: AdminId, result: Result<Found, LookupError>, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
    let is_kept = |value: &Arc<Value>| value.offset.is_none_or(|offset| offset >= deleted_before(log.ledger()));
    let found = match result {
        Ok(found) => found.filter(is_kept).map(Arc::unwrap_or_clone),
        Err(error) => {
            let kind = match error {
                LookupError::TooMany => FailureKind::TooMany,
                LookupError::Behind | LookupError::Failed(_) => FailureKind::Unavailable,
                LookupError::Unreadable(_) | LookupError::Sealed(_) => FailureKind::Precondition,
            };
            return fail(env.out, id, kind, format!("cannot look up a key in topic {}: {error}", log.name()));
        }
    };
    if let Some(payload) = found.as_ref().and_then(|value| value.payload.as_ref()) {
        env.limits.dispatch(log.slot()).charge(env.now.mono, 1, payload.len() as u64);
        log.count_lookup(payload.len());
    }
    reply(env.out, id, AdminReply::Key(found.map(|value| Box::new(key_value(value, log.partition())))));
}

fn key_value(value: Value, partition: i32) -> KeyValue {
    let Value { position, batch_index, publish_time_ms, event_time_ms, properties, schema_version, payload, .. } =
        value;
    let id = MessageIdView { position, partition, batch_index: batch_index.map_or(-1, u32::cast_signed) };
    KeyValue { id, publish_time_ms, event_time_ms, properties, schema_version, payload: payload.map(Vec::from) }
}
