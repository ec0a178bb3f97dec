//! Settings as JSON: their one stored form, updates, differences, and hidden secrets.

use super::fields::spelling;
use super::{Pattern, Runtime, inputs, resources};
use crate::guest::Limits;
use crate::name::FunctionName;
use base::TopicName;
use serde_json::{Map, Value, json};

const CONFIG_BYTES_MAX: usize = 256 << 10;
const DEPTH_MAX: usize = 64;
/// Shown in place of a secret. An update that sends it back keeps the secret.
const HIDDEN: &str = "<hidden>";
const INPUT_FIELDS: [&str; 5] = ["inputs", "topicsPattern", "customSerdeInputs", "customSchemaInputs", "inputSpecs"];
const CODE_FIELDS: [(&str, Runtime); 3] = [("wasm", Runtime::Wasm), ("py", Runtime::Python), ("jar", Runtime::Java)];

/// Removes unset fields, completes topic names, collects all inputs in `inputSpecs` and adds the defaults that clients expect.
///
/// # Errors
/// The settings are too large, name another function, or have an invalid topic.
pub fn normalize(name: &FunctionName, mut config: Value) -> Result<Value, String> {
    identify(name, "function", &mut config)?;
    let (runtime, _) = runtime_of(&config)?;
    config["inputSpecs"] = collect_inputs(&mut config)?.into();
    // Pulsar's clients cannot parse the name of another runtime.
    config["runtime"] = (runtime != Runtime::Wasm).then(|| runtime.as_str()).into();
    add_defaults(name, runtime, &mut config);
    complete_topics(&mut config, &["/output", "/logTopic", "/deadLetterTopic", "/windowConfig/lateDataTopic"])?;
    prune(&mut config);
    Ok(config)
}

/// Removes unset fields, checks the size, and sets the name.
pub(super) fn identify(name: &FunctionName, kind: &str, config: &mut Value) -> Result<(), String> {
    prune(config);
    if !config.is_object() || config.to_string().len() > CONFIG_BYTES_MAX || depth(config) > DEPTH_MAX {
        return Err(format!(
            "{kind}Config must be a JSON object of at most {} KiB and {DEPTH_MAX} levels",
            CONFIG_BYTES_MAX >> 10
        ));
    }
    let full_name = name.to_string();
    let identity = [name.namespace.tenant().as_str(), name.namespace.local(), &name.local, &full_name];
    for (field, expected) in ["tenant", "namespace", "name", "fqfn"].into_iter().zip(identity) {
        if config.get(field).is_some_and(|given| given != expected) {
            return Err(format!(
                "{field} is {} in the settings and '{expected}' in the URL; make them equal",
                config[field]
            ));
        }
        config[field] = expected.into();
    }
    config["fqfn"] = Value::Null;
    Ok(())
}

pub(super) fn complete_topics(config: &mut Value, pointers: &[&str]) -> Result<(), String> {
    for pointer in pointers {
        if let Some(Value::String(topic)) = config.pointer_mut(pointer) {
            *topic = full_topic(topic)?;
        }
    }
    Ok(())
}

pub(super) fn set_default(field: &mut Value, value: Value) {
    if field.is_null() {
        *field = value;
    }
}

/// The first choice is the default.
pub(super) fn correct_choice(field: &mut Value, choices: &[&'static str]) {
    set_default(field, choices[0].into());
    if let Some(choice) = field.as_str().and_then(|text| spelling(text, choices)) {
        *field = choice.into();
    }
}

pub(super) fn add_resources(runtime: Runtime, config: &mut Value) {
    set_default(&mut config["parallelism"], 1.into());
    set_default(&mut config["resources"], json!({}));
    if let resources @ Value::Object(_) = &mut config["resources"] {
        set_default(&mut resources["cpu"], 1.0.into());
        set_default(&mut resources["ram"], resources::default_memory_bytes(runtime).into());
        set_default(&mut resources["disk"], Limits::default().disk_bytes.into());
    }
}

fn add_defaults(name: &FunctionName, runtime: Runtime, config: &mut Value) {
    set_default(&mut config["subName"], name.to_string().into());
    set_default(&mut config["cleanupSubscription"], true.into());
    add_resources(runtime, config);
    match config["maxMessageRetries"].as_i64() {
        Some(..0) => config["maxMessageRetries"] = Value::Null,
        Some(_) => set_default(&mut config["deadLetterTopic"], format!("{name}-DLQ").into()),
        None => (),
    }
    correct_choice(&mut config["processingGuarantees"], &["ATLEAST_ONCE", "ATMOST_ONCE", "EFFECTIVELY_ONCE", "MANUAL"]);
    correct_choice(&mut config["subscriptionPosition"], &["Latest", "Earliest"]);
    if let Some(options @ Value::Object(_)) = config.get_mut("customRuntimeOptions") {
        *options = options.to_string().into();
    }
}

/// The runtime, and the name of the code's file.
pub(super) fn runtime_of(config: &Value) -> Result<(Runtime, String), String> {
    let declared = config["runtime"].as_str().map(str::to_ascii_uppercase);
    if config.get("go").is_some() || declared.as_deref() == Some("GO") {
        return Err("Go executables are not supported: build the function with `meridian functions build`".to_owned());
    }
    let is_named = |(field, runtime): &&(&str, Runtime)| {
        config.get(field).is_some() || declared.as_deref() == Some(runtime.as_str())
    };
    match CODE_FIELDS.iter().filter(is_named).collect::<Vec<_>>()[..] {
        [(field, runtime)] => Ok((*runtime, config[field].as_str().unwrap_or_default().to_owned())),
        _ => Err("a function has one runtime: set exactly one of wasm, py and jar".to_owned()),
    }
}

pub(super) fn collect_inputs(config: &mut Value) -> Result<Map<String, Value>, String> {
    let mut given: Vec<(String, Value)> = Vec::new();
    for field in INPUT_FIELDS {
        match (field, config[field].take()) {
            (_, Value::Null) => (),
            ("inputs", Value::Array(topics)) if topics.iter().all(Value::is_string) => {
                given.extend(topics.iter().filter_map(Value::as_str).map(|topic| (topic.to_owned(), json!({}))));
            }
            ("topicsPattern", Value::String(pattern)) => given.push((pattern, json!({"regexPattern": true}))),
            ("customSerdeInputs", Value::Object(topics)) => {
                given.extend(topics.into_iter().map(|(topic, class)| (topic, json!({"serdeClassName": class}))));
            }
            ("customSchemaInputs", Value::Object(topics)) => given.extend(topics.into_iter().map(|(topic, schema)| {
                let parsed = schema.as_str().and_then(|text| serde_json::from_str(text).ok()).filter(Value::is_object);
                (topic, parsed.unwrap_or_else(|| json!({"schemaType": schema})))
            })),
            ("inputSpecs", Value::Object(topics)) if topics.values().all(Value::is_object) => given.extend(topics),
            _ => {
                return Err(format!(
                    "{field} has the wrong type: inputs is a list, topicsPattern a string, the others maps"
                ));
            }
        }
    }
    for (_, spec) in &mut given {
        spec["regexPattern"] = (spec["isRegexPattern"].take() == true || spec["regexPattern"] == true).into();
    }
    let patterns: Vec<_> =
        given.iter().filter(|(_, spec)| spec["regexPattern"] == true).map(|(name, _)| name.clone()).collect();
    inputs::check_counts(given.len(), patterns.len())?;
    let complete = |(name, spec): (String, Value)| {
        Ok((if patterns.contains(&name) { Pattern::parse(&name)?.text } else { full_topic(&name)? }, spec))
    };
    given.into_iter().map(complete).collect()
}

fn full_topic(name: &str) -> Result<String, String> {
    match TopicName::parse(name.trim()) {
        Ok(topic) if topic.is_system() => Err(format!("topic {topic} is reserved; use another name")),
        Ok(topic) => Ok(topic.to_string()),
        Err(error) => Err(error.to_string()),
    }
}

/// Removes nulls and empty values, which Pulsar's clients send for unset fields.
pub(super) fn prune(config: &mut Value) {
    let Value::Object(fields) = config else { return };
    fields.retain(|name, value| {
        match (name.as_str(), &mut *value) {
            ("userConfig" | "configs" | "secrets", _) => (),
            ("inputSpecs", Value::Object(specs)) => specs.values_mut().for_each(prune),
            (_, other) => prune(other),
        }
        !is_empty(value)
    });
}

fn depth(value: &Value) -> usize {
    let children = value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(Map::values));
    1 + children.map(depth).max().unwrap_or(0)
}

fn is_empty(value: &Value) -> bool {
    value.is_null() || *value == "" || *value == json!([]) || *value == json!({})
}

/// Applies an update, in which null leaves a field as it is.
pub fn merge(old: &Value, update: &Value) -> Value {
    let mut merged = old.clone();
    if INPUT_FIELDS.iter().any(|field| !is_empty(&update[field])) {
        merged["inputSpecs"] = Value::Null;
    }
    if CODE_FIELDS.iter().any(|(field, _)| !is_empty(&update[field])) {
        ["wasm", "py", "jar", "runtime"].into_iter().for_each(|field| merged[field] = Value::Null);
    }
    if update["maxMessageRetries"].as_i64().is_some_and(i64::is_negative) {
        merged["deadLetterTopic"] = Value::Null;
    }
    for (name, value) in update.as_object().into_iter().flatten() {
        match (name.as_str(), value) {
            (_, Value::Null) => (),
            ("inputSpecs" | "windowConfig", _) if is_empty(value) => (),
            ("resources", Value::Object(limits)) if merged[name].is_object() => {
                limits
                    .iter()
                    .filter(|(_, limit)| !limit.is_null())
                    .for_each(|(key, limit)| merged[name][key] = limit.clone());
            }
            _ => merged[name] = value.clone(),
        }
    }
    merged
}

fn secrets_of(config: &mut Value) -> impl Iterator<Item = (&String, &mut Value)> {
    config.get_mut("secrets").and_then(Value::as_object_mut).into_iter().flatten()
}

pub fn redact(config: &Value) -> Value {
    let mut shown = config.clone();
    secrets_of(&mut shown).filter(|(_, value)| value.is_string()).for_each(|(_, value)| *value = HIDDEN.into());
    shown
}

/// Undoes [`redact`]. A hidden secret that `old` lacks becomes null, which is invalid.
pub fn restore_secrets(config: &mut Value, old: &Value) {
    secrets_of(config)
        .filter(|(_, value)| **value == HIDDEN)
        .for_each(|(name, value)| *value = old["secrets"][name].clone());
}

/// `{field, from, to}` for each setting that differs, without the values of secrets.
pub fn differences(old: &Value, new: &Value) -> Vec<Value> {
    let mut names: Vec<_> = [old, new].into_iter().filter_map(Value::as_object).flat_map(Map::keys).collect();
    names.sort();
    names.dedup();
    let from = redact(old);
    let to = redact(new);
    names.retain(|name| old[name] != new[name]);
    names.into_iter().map(|name| json!({"field": name, "from": from[name], "to": to[name]})).collect()
}
