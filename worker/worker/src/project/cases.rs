//! The format of `tests.json`. Unknown fields are errors, so that a misspelled expectation does not pass.

use crate::project::expect::Expect;
use base64::prelude::{BASE64_STANDARD, Engine};
use client::exit::Failure;
use functions::guest::Limits;
use functions::message::{Message, Schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub(crate) const INPUT_TOPIC: &str = "persistent://public/default/input";

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Suite {
    pub user_config: Map<String, Value>,
    pub secrets: BTreeMap<String, String>,
    pub cases: Vec<Case>,
    ram: Option<u64>,
    timeout_ms: Option<u64>,
    fuel: Option<u64>,
    directories: Vec<PathBuf>,
    network: Vec<SocketAddr>,
}

impl Suite {
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let file = path.display();
        let text = std::fs::read_to_string(path).map_err(|error| {
            Failure::usage(format!("cannot read {file}: {error}; pass --cases FILE or --input TEXT"))
        })?;
        serde_json::from_str(text.trim_start_matches('\u{feff}'))
            .map_err(|error| Failure::usage(format!("{file}: {error}")))
    }

    pub(crate) fn limits(&self) -> Limits {
        let default = Limits::default();
        Limits {
            memory_bytes: self.ram.unwrap_or(default.memory_bytes),
            timeout: self.timeout_ms.map_or(default.timeout, Duration::from_millis),
            fuel: self.fuel.unwrap_or(default.fuel),
            directories: self.directories.clone(),
            network: self.network.clone(),
            ..default
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Case {
    pub name: Option<String>,
    pub user_config: Map<String, Value>,
    /// The initial state. An integer is a counter.
    pub state: Map<String, Value>,
    #[serde(deserialize_with = "inputs")]
    pub inputs: Vec<Message>,
    /// With a window, one invocation gets all inputs.
    pub window: Option<Window>,
    pub expect: Expect,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Window {
    pub start: u64,
    pub end: u64,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct Input {
    value: Option<Value>,
    value_base64: Option<String>,
    topic: Option<String>,
    key: Option<String>,
    properties: BTreeMap<String, String>,
    publish_time: u64,
    event_time: u64,
    schema: Option<Schema>,
}

fn inputs<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Message>, D::Error> {
    Vec::deserialize(deserializer)?.into_iter().map(|input| message(input).map_err(D::Error::custom)).collect()
}

/// An object has the message's fields, and anything else is its value.
pub(crate) fn message(input: Value) -> serde_json::Result<Message> {
    let input: Input = serde_json::from_value(if input.is_object() { input } else { json!({ "value": input }) })?;
    let binary = input.value_base64.map(|text| BASE64_STANDARD.decode(text)).transpose();
    let binary = binary.map_err(|error| serde_json::Error::custom(format!("valueBase64 is not Base64: {error}")))?;
    Ok(Message {
        topic: input.topic.as_deref().unwrap_or(INPUT_TOPIC).into(),
        key: input.key,
        value: binary.or_else(|| input.value.as_ref().map(bytes)).map(Into::into),
        properties: input.properties.into_iter().collect(),
        publish_time_ms: input.publish_time,
        event_time_ms: input.event_time,
        schema: input.schema.map(Arc::new),
        ..Message::default()
    })
}

/// A string as it is, and anything else as JSON.
pub(crate) fn bytes(value: &Value) -> Vec<u8> {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned).into_bytes()
}
