//! Reads and writes a topic's configs as its policies and properties.
//!
//! The policies decide. The property `kafka.NAME` remembers what a client has set, and is shown as long as the policy matches it,
//! so that a tool which compares configs sees no difference after rounding.

use crate::configs::settings::{
    CLEANUP_POLICY, Changes, Config, MAX_MESSAGE_BYTES, RETENTION_BYTES, RETENTION_MS, with_defaults,
};
use crate::scope::{Fallible, Scope};
use crate::task::AdminMethod::{Delete, Get, Post, Put};
use crate::task::{AdminMethod, Task};
use api::offsets::{KAFKA_CONFIG_PREFIX as PREFIX, KAFKA_CONFIG_VERSION, KAFKA_RETENTION_MINUTES};
use base::TopicName;
use kafka_protocol::ResponseError as Code;
use serde_json::{Map, Value, json};

/// New data after which a compacted topic is compacted again.
const COMPACTION_THRESHOLD_BYTES: i64 = 16 << 20;
/// The halves of the retention policy: the config, the policy's field, and its unit.
const RETENTION: [(&str, &str, i64); 2] =
    [(RETENTION_MS, "retentionTimeInMinutes", 60_000), (RETENTION_BYTES, "retentionSizeInMB", 1 << 20)];

/// Rounds up, because 0 in a policy would keep nothing. −1 is without limit in both.
fn in_units(value: &str, unit: i64) -> Option<i64> {
    let value: i64 = value.parse().ok()?;
    let units = if value < 0 { -1 } else { ((value - 1) / unit + 1).max(1) };
    Some(if units > i32::MAX.into() { -1 } else { units })
}

fn all(scope: &Scope, topic: &TopicName, calls: Vec<(AdminMethod, String, Value)>) -> Fallible<Vec<Value>> {
    let call =
        |(method, target, body): (_, String, _)| scope.admin(method, (topic, &target), &body, Code::InvalidConfig);
    Task::all(calls.into_iter().map(call)).map(|replies| replies.into_iter().collect())
}

pub(crate) fn load(scope: &Scope, topic: &TopicName) -> Fallible<Vec<Config>> {
    let policies = ["retention", "compactionThreshold", "maxMessageSize"].map(|name| format!("/{name}?applied=true"));
    let targets = std::iter::once("/properties".to_owned()).chain(policies);
    all(scope, topic, targets.map(|target| (Get, target, Value::Null)).collect()).map(|replies| {
        let [properties, retention, threshold, size] = replies?.try_into().unwrap_or_default();
        let mut configs = with_defaults(|name| {
            Some(properties[format!("{PREFIX}{name}")].as_str().filter(|value| !value.is_empty())?.to_owned())
        });
        for Config { name, value, .. } in &mut configs {
            let is_compacted = threshold.as_i64().is_some_and(|bytes| bytes > 0);
            if let Some((_, field, unit)) = RETENTION.iter().find(|(own, ..)| own == name) {
                let units = retention[field].as_i64().unwrap_or(0);
                if in_units(value, *unit) != Some(units) {
                    *value = units.saturating_mul(*unit).max(-1).to_string();
                }
            } else if *name == CLEANUP_POLICY && is_compacted != value.contains("compact") {
                *value = if is_compacted { "compact" } else { "delete" }.to_owned();
            } else if *name == MAX_MESSAGE_BYTES && size.is_number() {
                *value = size.to_string();
            }
        }
        Ok(configs)
    })
}

/// The `policies` and `properties` for the request that creates a topic.
pub(crate) fn initial(scope: &Scope, changes: Changes) -> Fallible<Value> {
    if changes.0.is_empty() {
        return Task::Done(Ok(json!({})));
    }
    let target = format!("/admin/v2/namespaces/{}/retention", scope.namespace);
    let retention = match RETENTION.iter().any(|(name, ..)| changes.0.contains_key(name)) {
        true => scope
            .admin_at(Get, &target, &Value::Null, Code::InvalidConfig)
            .map(|inherited| inherited.map(|inherited| if inherited.is_object() { inherited } else { json!({}) })),
        false => Task::Done(Ok(Value::Null)),
    };
    retention.map(|retention| {
        let calls = policy_calls(&changes, retention?).into_iter();
        let policies: Map<_, _> = calls.map(|(_, path, value)| (path.replace('/', ""), value)).collect();
        Ok(json!({ "policies": policies, "properties": property_call(changes, &Value::Null).2 }))
    })
}

pub(crate) fn apply(scope: &Scope, topic: &TopicName, changes: Changes) -> Fallible<()> {
    if changes.0.is_empty() {
        return Task::Done(Ok(()));
    }
    let (scope, topic) = (scope.clone(), topic.clone());
    let retention = match RETENTION.iter().any(|(name, ..)| changes.0.contains_key(name)) {
        true => scope.admin(Get, (&topic, "/retention?applied=true"), &Value::Null, Code::InvalidConfig),
        false => Task::Done(Ok(Value::Null)),
    };
    let properties = scope.admin(Get, (&topic, "/properties"), &Value::Null, Code::InvalidConfig);
    let calls = retention.and_then(|retention| {
        properties.map(|stored| Ok((policy_calls(&changes, retention), [property_call(changes, &stored?)])))
    });
    // One at a time: they change the same records, and the properties must not show a policy that was refused.
    calls.and_then(move |(policies, properties)| {
        policies.into_iter().chain(properties).fold(Task::Done(Ok(())), |before, call| {
            let next = all(&scope, &topic, vec![call]);
            before.and_then(|()| next.map(|replies| replies.map(drop)))
        })
    })
}

/// `retention` is the applied policy, if the changes concern it.
fn policy_calls(changes: &Changes, mut retention: Value) -> Vec<(AdminMethod, String, Value)> {
    let mut calls = Vec::new();
    let mut set = |policy: &str, value: Option<Value>| {
        calls.push((if value.is_some() { Post } else { Delete }, format!("/{policy}"), value.unwrap_or_default()));
    };
    if let Some(value) = changes.0.get(CLEANUP_POLICY) {
        let threshold = |value: &String| json!(if value.contains("compact") { COMPACTION_THRESHOLD_BYTES } else { 0 });
        set("compactionThreshold", value.as_ref().map(threshold));
    }
    if let Some(value) = changes.0.get(MAX_MESSAGE_BYTES) {
        set("maxMessageSize", value.as_ref().and_then(|value| value.parse().ok()));
    }
    if retention.is_object() {
        for ((name, field, unit), default) in RETENTION.into_iter().zip([KAFKA_RETENTION_MINUTES.into(), -1]) {
            let units = match changes.0.get(name) {
                Some(value) => value.as_ref().and_then(|value| in_units(value, unit)),
                None => retention[field].as_i64().filter(|units| *units != 0),
            };
            retention[field] = json!(units.unwrap_or(default));
        }
        set("retention", Some(retention));
    }
    calls
}

/// One write, because other regions take all configs with their version. A config that is reset becomes empty.
fn property_call(changes: Changes, stored: &Value) -> (AdminMethod, String, Value) {
    let version = stored[KAFKA_CONFIG_VERSION].as_str().and_then(|text| text.parse().ok()).unwrap_or(0_u64);
    let named = changes.0.into_iter().map(|(name, value)| (format!("{PREFIX}{name}"), value));
    let changed = named.filter(|(name, value)| value.is_some() || stored.get(name).is_some());
    let mut properties: Map<_, _> = changed.map(|(name, value)| (name, value.unwrap_or_default().into())).collect();
    properties.insert(KAFKA_CONFIG_VERSION.to_owned(), version.saturating_add(1).to_string().into());
    (Put, "/properties".to_owned(), properties.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retention_is_rounded_up_and_keeps_its_other_half() {
        let minutes = ["0", "1", "60000", "60001", "-1", "9223372036854775807"].map(|ms| in_units(ms, 60_000).unwrap());
        assert_eq!(minutes, [1, 1, 1, 2, -1, -1]);
        let changes = Changes::parse([(RETENTION_MS, Some("90000"))].into_iter()).unwrap();
        for (before, after) in [(64, 64), (0, -1)] {
            let calls = policy_calls(&changes, json!({ "retentionTimeInMinutes": 0, "retentionSizeInMB": before }));
            let expected = json!({ "retentionTimeInMinutes": 2, "retentionSizeInMB": after });
            assert_eq!(calls, [(Post, "/retention".to_owned(), expected)]);
        }
    }
}
