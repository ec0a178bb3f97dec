//! CloudEvents: the HTTP binding on publishing, and the JSON event format on consuming.
//!
//! An event is stored in the mode in which it arrives, as in Kafka's binding (`docs/reference/message-model.md`).

use crate::lenient;
use crate::response::WebError;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use std::collections::BTreeMap;
use tenancy::keys;

const PROPERTY_PREFIX: &str = "ce_";
const SPEC_VERSION: &str = "ce_specversion";
const CONTENT_TYPE: &str = "content-type";
/// Precedes the event format in the media type of structured mode.
const STRUCTURED_PREFIX: &str = "application/cloudevents+";
const STRUCTURED_JSON: &str = "application/cloudevents+json";

/// What an event adds to the message that carries its body.
#[derive(Debug)]
pub(crate) struct EventMetadata {
    /// The extension `partitionkey`.
    pub key: Option<String>,
    pub properties: BTreeMap<String, String>,
}

/// The members of a JSON event that are read or required.
#[derive(Deserialize)]
struct JsonEvent {
    #[serde(rename = "specversion")]
    _version: String,
    #[serde(default, deserialize_with = "lenient::text")]
    partitionkey: Option<String>,
}

/// A content type in lower case, without its parameters.
pub(crate) fn media_type(content_type: Option<&str>) -> String {
    content_type.unwrap_or_default().split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

pub(crate) fn is_json(media_type: &str) -> bool {
    media_type.ends_with("/json") || media_type.ends_with("+json")
}

/// `None` if the request is not an event. `headers` is [`crate::Request::event_headers`].
///
/// # Errors
/// When the content type announces a JSON event, and the body is not one.
pub(crate) fn metadata_of(
    headers: &[(String, String)],
    content_type: Option<&str>,
    body: &[u8],
) -> Result<Option<EventMetadata>, WebError> {
    let mut properties = BTreeMap::from_iter(content_type.map(|value| (CONTENT_TYPE.to_owned(), value.to_owned())));
    let key = match media_type(content_type).as_str() {
        STRUCTURED_JSON => {
            let event = serde_json::from_slice::<JsonEvent>(body).map_err(|_| {
                WebError::bad_request(
                    "the body is not a CloudEvent: send a JSON object with specversion, or use another Content-Type",
                )
            })?;
            event.partitionkey
        }
        other if other.starts_with(STRUCTURED_PREFIX) => None,
        _ => {
            properties.extend(headers.iter().map(|(name, value)| (format!("{PROPERTY_PREFIX}{name}"), decode(value))));
            if !properties.contains_key(SPEC_VERSION) {
                return Ok(None);
            }
            properties.get("ce_partitionkey").cloned()
        }
    };
    Ok(Some(EventMetadata { key, properties }))
}

/// Removes quoting, then percent-encoding. Invalid escapes are kept, because some senders do not encode values.
fn decode(value: &str) -> String {
    let unquoted = match value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(quoted) => {
            let mut chars = quoted.chars();
            std::iter::from_fn(|| chars.next().and_then(|c| if c == '\\' { chars.next() } else { Some(c) })).collect()
        }
        None => value.to_owned(),
    };
    keys::decode(&unquoted).unwrap_or(unquoted)
}

/// A message's event in the JSON format, on one line. `None` if it has none, or one in another format.
pub(crate) fn to_json(properties: &BTreeMap<String, String>, payload: &[u8]) -> Option<String> {
    let content_type =
        properties.get(CONTENT_TYPE).or_else(|| properties.get("ce_datacontenttype")).map(String::as_str);
    let media_type = media_type(content_type);
    let text = std::str::from_utf8(payload).ok();
    if media_type.starts_with(STRUCTURED_PREFIX) {
        return text.filter(|text| is_json(&media_type) && text.trim_start().starts_with('{')).and_then(single_line);
    }
    if !properties.contains_key(SPEC_VERSION) {
        return None;
    }
    let attributes: BTreeMap<&str, &str> = properties
        .iter()
        .filter_map(|(name, value)| Some((name.strip_prefix(PROPERTY_PREFIX)?, value.as_str())))
        .filter(|(name, _)| !matches!(*name, "data" | "data_base64"))
        .chain(content_type.map(|value| ("datacontenttype", value)))
        .collect();
    let mut event = serde_json::to_string(&attributes).ok()?;
    let data = if content_type.is_none() || is_json(&media_type) {
        text.and_then(single_line)
    } else {
        text.filter(|_| media_type.starts_with("text/")).map(|text| json!(text).to_string())
    };
    match data {
        Some(data) => append_member(&mut event, "data", &data),
        None if payload.is_empty() => (),
        None => append_member(&mut event, "data_base64", &format!("\"{}\"", STANDARD.encode(payload))),
    }
    Some(event)
}

/// `None` for invalid JSON. It is not serialized again, which would round its numbers.
fn single_line(json: &str) -> Option<String> {
    // Valid JSON has line breaks only between tokens.
    serde_json::from_str::<IgnoredAny>(json).ok().map(|_| json.replace(['\n', '\r'], ""))
}

/// Adds a serialized value to a serialized object that is not empty.
pub(crate) fn append_member(object: &mut String, name: &str, json: &str) {
    object.pop();
    object.extend([",\"", name, "\":", json, "}"]);
}
