//! Translates a topic's configs to the policies and properties that the Kafka port would give it.

use api::offsets::{KAFKA_CONFIG_PREFIX, KAFKA_TOPIC};
use kafka_client::admin::TopicConfig;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const COMPACTION_THRESHOLD_BYTES: u64 = 16 << 20;

/// The topic's settings, and the configs that have no effect in the target.
pub(super) fn translate(configs: &BTreeMap<String, TopicConfig>) -> (Value, Vec<String>) {
    let limit = |name: &str, unit| {
        let units =
            configs.get(name).and_then(|config| config.value.parse::<u64>().ok()).map(|value| value.div_ceil(unit));
        units.and_then(|units| i32::try_from(units.max(1)).ok()).unwrap_or(-1)
    };
    let retention = json!({ "retentionTimeInMinutes": limit("retention.ms", 60_000), "retentionSizeInMB": limit("retention.bytes", 1 << 20) });
    let (mut policies, mut properties, mut ignored) =
        (json!({ "retention": retention }), json!({ KAFKA_TOPIC: "true" }), Vec::new());
    for (name, TopicConfig { value, is_own }) in configs {
        match name.as_str() {
            "cleanup.policy" if value.contains("compact") => {
                policies["compactionThreshold"] = json!(COMPACTION_THRESHOLD_BYTES)
            }
            "max.message.bytes" if *is_own => policies["maxMessageSize"] = json!(limit(name, 1)),
            "cleanup.policy" | "retention.ms" | "retention.bytes" | "delete.retention.ms" => (),
            _ => {
                let matters = value == "LogAppendTime" || (*is_own && value != "CreateTime");
                ignored.extend(matters.then(|| format!("{name}={value}")));
                continue;
            }
        }
        properties[format!("{KAFKA_CONFIG_PREFIX}{name}")] = json!(value.replace(' ', ""));
    }
    (json!({ "policies": policies, "properties": properties }), ignored)
}
