//! Parsing of a POST body into messages.

use crate::cloud_events;
use crate::lenient;
use crate::outgoing::{OutgoingMessage, ProducerMessage};
use crate::publish::{ProducerSpec, Routing};
use crate::query::{Query, shorten};
use crate::response::WebError;
use crate::text::{Json, decode_base64, strip_bom};
use base::Now;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde::Deserialize;
use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};
use std::collections::BTreeMap;
use std::fmt;
use wire::pulsar::schema::Type;
use wire::pulsar::{KeyValue, Schema};

/// Maximum messages per request.
const MESSAGES_MAX: usize = 1000;
const EXPECTED_BODY: &str =
    r#"send {"messages":[{"payload":"…"}]}, or use another Content-Type to publish the body as one message"#;

/// The parameters and body of a publish request.
#[derive(Debug)]
pub(crate) struct PostParams {
    pub spec: ProducerSpec,
    /// The key for a body that is one message.
    key: Option<String>,
    is_key_base64: bool,
    event_headers: Vec<(String, String)>,
    content: Content,
}

#[derive(Debug)]
enum Content {
    /// The body as it is, and its properties.
    Plain(Bytes, BTreeMap<String, String>),
    Messages(Vec<ProducerMessage>),
}

/// The body in the format of Pulsar's REST producer.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ProducerMessages {
    #[serde(deserialize_with = "lenient::integer")]
    schema_version: Option<i64>,
    key_schema: Json,
    value_schema: Json,
    #[serde(deserialize_with = "lenient::text")]
    producer_name: Option<String>,
    #[serde(deserialize_with = "first_messages")]
    messages: Vec<ProducerMessage>,
}

impl ProducerMessages {
    fn has_payloads(&self) -> bool {
        let has_payload = |message: &ProducerMessage| message.payload != Json::Null || message.payload_base64.is_some();
        !self.messages.is_empty() && self.messages.iter().all(has_payload)
    }
}

/// Keeps at most one message more than the limit: parsed messages take much more memory than their JSON.
fn first_messages<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<ProducerMessage>, D::Error> {
    struct First;

    impl<'de> Visitor<'de> for First {
        type Value = Vec<ProducerMessage>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list of messages")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut values: A) -> Result<Self::Value, A::Error> {
            let mut messages = Vec::new();
            while messages.len() <= MESSAGES_MAX {
                let Some(message) = values.next_element()? else { return Ok(messages) };
                messages.push(message);
            }
            while values.next_element::<IgnoredAny>()?.is_some() {}
            Ok(messages)
        }
    }
    from.deserialize_seq(First)
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct SchemaInfo {
    name: Option<String>,
    r#type: String,
    schema: Json,
    #[serde(deserialize_with = "lenient::properties")]
    properties: BTreeMap<String, String>,
}

impl PostParams {
    pub(crate) fn of(query: &Query, event_headers: &[(String, String)]) -> Result<Self, WebError> {
        let spec = ProducerSpec::of(query, Routing::RoundRobin)?;
        let content = Content::Plain(Bytes::new(), BTreeMap::new());
        let binary_key = query.binary_key.as_ref().map(|key| STANDARD.encode(key));
        let is_key_base64 = binary_key.is_some();
        let key = binary_key.or_else(|| query.text("key").map(str::to_owned));
        Ok(Self { spec, key, is_key_base64, event_headers: event_headers.to_vec(), content })
    }

    pub(crate) fn is_single(&self) -> bool {
        matches!(self.content, Content::Plain(..))
    }

    /// # Errors
    /// When the content type is JSON and the body is neither a valid list of messages nor a CloudEvent.
    pub(crate) fn set_body(&mut self, body: Bytes, content_type: Option<&str>) -> Result<(), WebError> {
        let is_json = cloud_events::is_json(&cloud_events::media_type(content_type));
        let envelope = is_json.then(|| serde_json::from_slice::<ProducerMessages>(strip_bom(&body)));
        // An envelope keeps its meaning when an event router forwards it with `ce-` headers.
        if !matches!(&envelope, Some(Ok(sent)) if sent.has_payloads())
            && let Some(event) = cloud_events::metadata_of(&self.event_headers, content_type, &body)?
        {
            self.key = self.key.take().or(event.key);
            self.content = Content::Plain(body, event.properties);
            return Ok(());
        }
        let Some(envelope) = envelope else {
            self.content = Content::Plain(body, BTreeMap::new());
            return Ok(());
        };
        let sent = envelope.map_err(|error| {
            WebError::bad_request(format!("the body is not a valid JSON list of messages: {error}; {EXPECTED_BODY}"))
        })?;
        if sent.messages.is_empty() || sent.messages.len() > MESSAGES_MAX {
            let count = if sent.messages.is_empty() { "no messages" } else { "more messages" };
            return Err(WebError::bad_request(format!(
                "the body has {count}, and a request takes 1 to {MESSAGES_MAX}; {EXPECTED_BODY}"
            )));
        }
        if !is_empty(&sent.key_schema) {
            let text = "keySchema: keys have no schema over HTTP; leave it out, or use a Pulsar client";
            return Err(WebError::new(501, text));
        }
        self.spec.schema = schema_of(&sent.value_schema)?;
        self.spec.name = sent.producer_name.filter(|name| !name.is_empty()).or_else(|| self.spec.name.take());
        let mut messages = sent.messages;
        for message in &mut messages {
            message.schema_version = message.schema_version.filter(|version| *version > 0).or(sent.schema_version);
        }
        self.content = Content::Messages(messages);
        Ok(())
    }

    /// The messages, in their order.
    ///
    /// # Errors
    /// When one of them is invalid; then none is published.
    pub(crate) fn take_messages(&mut self, now: Now) -> Result<Vec<OutgoingMessage>, WebError> {
        let messages = match &mut self.content {
            Content::Plain(body, properties) => {
                return Ok(vec![OutgoingMessage {
                    payload: body.clone(),
                    key: self.key.take(),
                    is_key_base64: self.is_key_base64,
                    properties: std::mem::take(properties),
                    ..OutgoingMessage::default()
                }]);
            }
            Content::Messages(messages) => std::mem::take(messages),
        };
        let is_json = self.spec.schema.as_ref().is_some_and(|schema| schema.r#type() == Type::Json);
        let outgoing = messages.into_iter().enumerate().map(|(index, mut message)| {
            let result = payload_of(&mut message, is_json).and_then(|payload| message.into_outgoing(now, payload));
            result.map_err(|error| WebError { reason: format!("messages[{index}]: {}", error.reason), ..error })
        });
        outgoing.collect()
    }
}

/// A JSON string's contents, or any other JSON value as its text.
fn payload_of(message: &mut ProducerMessage, is_json: bool) -> Result<Bytes, WebError> {
    if let Some(text) = &message.payload_base64 {
        let payload = decode_base64(text);
        return payload
            .map(Bytes::from)
            .map_err(|error| WebError::bad_request(format!("payloadBase64 is not valid Base64: {error}")));
    }
    match std::mem::take(&mut message.payload) {
        Json::Null => Err(WebError::bad_request("payload is missing")),
        Json::Text(text) if is_json && serde_json::from_str::<IgnoredAny>(&text).is_err() => {
            Err(WebError::bad_request("the topic's messages are JSON, and the payload is not"))
        }
        Json::Text(text) | Json::Other(text) => Ok(text.into()),
    }
}

fn is_empty(value: &Json) -> bool {
    matches!(value, Json::Null) || matches!(value, Json::Text(text) if text.is_empty())
}

/// The schema that a producer registers; none for plain bytes.
fn schema_of(value: &Json) -> Result<Option<Schema>, WebError> {
    // Pulsar's clients send the schema's JSON inside a string.
    let (Json::Text(text) | Json::Other(text)) = value else { return Ok(None) };
    if text.is_empty() {
        return Ok(None);
    }
    let info: SchemaInfo = serde_json::from_str(text).map_err(|error| {
        WebError::bad_request(format!("valueSchema is not a valid JSON schema description: {error}"))
    })?;
    let kind = match info.r#type.to_ascii_uppercase().as_str() {
        "BYTES" | "NONE" => return Ok(None),
        "STRING" => Type::String,
        "JSON" => Type::Json,
        _ => {
            let text =
                format!("valueSchema has type '{}': over HTTP it is BYTES, STRING or JSON", shorten(&info.r#type));
            return Err(WebError::new(501, text));
        }
    };
    let properties = info.properties.into_iter().map(|(key, value)| KeyValue { key, value }).collect();
    Ok(Some(Schema {
        name: info.name.unwrap_or(info.r#type),
        schema_data: definition_of(&info.schema),
        r#type: kind.into(),
        properties,
    }))
}

/// A schema definition is a JSON value, a string with JSON, or Base64 of that.
fn definition_of(value: &Json) -> Bytes {
    match value {
        Json::Null => Bytes::new(),
        // `null`, which the Python client registers for STRING, happens to be valid Base64.
        Json::Text(text) if text.trim_start().starts_with('{') || text == "null" => text.clone().into(),
        Json::Text(text) => STANDARD.decode(text).map_or_else(|_| text.clone().into(), Bytes::from),
        Json::Other(text) => text.clone().into(),
    }
}

#[cfg(test)]
mod tests {
    use super::{Json, definition_of};

    #[test]
    fn a_definition_is_decoded_only_if_it_is_not_json() {
        for (given, expected) in [("{}", "{}"), ("e30=", "{}"), ("null", "null")] {
            assert_eq!(definition_of(&Json::Text(given.to_owned())), expected);
        }
    }
}
