//! Translates a topic's configs to the policies and properties that the Kafka port would give it.

use api::offsets::{KAFKA_CONFIG_PREFIX, KAFKA_TOPIC};
use api::topic_configs::{COMPACTION_THRESHOLD_BYTES, KAFKA_POLICY_CONFIGS, Retention};
use kafka_client::admin::TopicConfig;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The configs that have an effect as topic properties. Those with a default are also copied if the source's brokers set another value.
const PROPERTIES: [(&str, Option<&str>); 11] = [
    ("cleanup.policy", Some("delete")),
    ("delete.retention.ms", Some("86400000")),
    ("max.compaction.lag.ms", Some("9223372036854775807")),
    ("message.timestamp.after.max.ms", None),
    ("message.timestamp.before.max.ms", None),
    ("message.timestamp.type", Some("CreateTime")),
    ("min.cleanable.dirty.ratio", None),
    ("min.compaction.lag.ms", Some("0")),
    ("min.insync.replicas", Some("1")),
    ("segment.bytes", None),
    ("segment.ms", None),
];

/// The topic's settings, and the configs that have no effect in the target.
pub(super) fn translate(configs: &BTreeMap<String, TopicConfig>) -> (Value, Vec<String>) {
    let limit = |name: &str| configs.get(name)?.value.parse::<u64>().ok();
    let mut policies = json!({ "retention": Retention::exact(limit("retention.ms"), limit("retention.bytes")) });
    let mut properties = json!({ KAFKA_TOPIC: "true" });
    let mut in_policies = Vec::new();
    let mut ignored = Vec::new();
    for (name, TopicConfig { value, is_own }) in configs {
        match PROPERTIES.iter().find(|(known, _)| known == name) {
            Some((_, default)) if *is_own || default.is_some_and(|default| default != value) => {
                properties[format!("{KAFKA_CONFIG_PREFIX}{name}")] = json!(value.replace(' ', ""));
            }
            None if *is_own && ["max.message.bytes", "retention.bytes", "retention.ms"].contains(&name.as_str()) => {
                in_policies.push(name.as_str());
            }
            None if *is_own => ignored.push(format!("{name}={value}")),
            Some(_) | None => (),
        }
    }
    if configs.get("cleanup.policy").is_some_and(|policy| policy.value.contains("compact")) {
        policies["compactionThreshold"] = json!(COMPACTION_THRESHOLD_BYTES);
    }
    if in_policies.contains(&"max.message.bytes") {
        policies["maxMessageSize"] = json!(limit("max.message.bytes").map(|bytes| bytes.max(1)));
    }
    if !in_policies.is_empty() {
        properties[KAFKA_POLICY_CONFIGS] = json!(in_policies.join(","));
    }
    (json!({ "policies": policies, "properties": properties }), ignored)
}
