//! Steps that are sources or sinks. They are chained with the settings of a function, and deployed with those of a connector.

use crate::admin::api::entries;
use crate::admin::functions::{Component, Wiring};
use serde_json::{Value, json};

/// A setting of a function, and its name in a connector.
const RENAMED: [(&str, &str); 3] = [
    ("output", "topicName"),
    ("subName", "sourceSubscriptionName"),
    ("subscriptionPosition", "sourceSubscriptionPosition"),
];

pub(super) fn component_of(step: &Value) -> Component {
    let mut kinds = [Component::Source, Component::Sink].into_iter();
    kinds.find(|kind| step[kind.name()].is_string()).unwrap_or_default()
}

pub(super) fn with_function_keys(step: &Value) -> Value {
    let is_connector = component_of(step) != Component::Function;
    let renamed = |key: &str| RENAMED.iter().find(|(_, own)| is_connector && *own == key).map(|(name, _)| *name);
    entries(step).map(|(key, value)| (renamed(key).unwrap_or(key), value.clone())).collect()
}

/// Turns the settings of a chained step into Pulsar's `SourceConfig` or `SinkConfig`.
pub(super) fn convert(config: &mut Value, wiring: &Wiring) -> Result<(), String> {
    match wiring.component {
        Component::Function => return Ok(()),
        Component::Source if !wiring.inputs.is_empty() || !wiring.patterns.is_empty() => {
            return Err("a source reads no topic: remove its input".to_owned());
        }
        Component::Source if wiring.output.is_none() => {
            return Err("a source needs an output: add `output`, or a step after it".to_owned());
        }
        Component::Source => {
            for key in ["inputs", "subscriptionPosition", "cleanupSubscription"] {
                config[key] = Value::Null;
            }
        }
        Component::Sink if wiring.output.is_some() => {
            return Err("a sink writes no topic: remove its output".to_owned());
        }
        Component::Sink => config["subName"] = json!(wiring.subscription),
    }
    let kind = wiring.component.name();
    config[format!("{kind}Type")] = config[kind].take();
    for (name, own) in RENAMED {
        config[own] = config[name].take();
    }
    Ok(())
}
