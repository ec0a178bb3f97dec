//! Message payloads in JSON output. A payload that is JSON is embedded, which is easier to use with jq than a string.

use base::json::minify;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;

/// The object `details`, with the payload as its last field.
#[derive(Serialize)]
pub(crate) struct JsonMessage {
    #[serde(flatten)]
    pub(crate) details: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) payload: Option<JsonPayload>,
}

#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum JsonPayload {
    Value(Value),
    /// JSON that a [`Value`] would change, for example by rounding a number or dropping a duplicate key.
    Verbatim(Box<RawValue>),
}

impl JsonPayload {
    pub(crate) fn new(payload: &[u8]) -> Self {
        let text = String::from_utf8_lossy(payload);
        let Ok(value) = serde_json::from_slice::<Value>(payload) else { return Self::Value(text.into()) };
        let original = minify(&text);
        let rewritten = value.to_string();
        if original == rewritten {
            return Self::Value(value);
        }
        RawValue::from_string(original).map_or_else(|_| Self::Value(text.into()), Self::Verbatim)
    }
}
