//! Converts between an AMQP message and the stored one (`docs/reference/message-model.md`).
//!
//! `meridian.amqp.types` has the shape of each header that is not text, or whose property would be read back as something else.

use crate::queues::limits::TYPED_PROPERTY_BYTES_MAX;
use crate::queues::message::Message;
use crate::queues::value::Value;
use crate::queues::{cloud_events, typed_text};
use bytes::Bytes;
use serde_json::{Map, Value as Json};
use service::property::{
    CLOUD_EVENTS_PREFIX, CONTENT_ENCODING, CONTENT_TYPE, CORRELATION_ID, CORRELATION_ID_BASE64, INTERNAL_PREFIX,
    MESSAGE_ID, PRIORITY, REPLY_TO, TTL, is_internal,
};

const PREFIX: &str = "meridian.amqp.";
const TYPES: &str = "meridian.amqp.types";
const MESSAGE_ID_TYPE: &str = "meridian.amqp.message-id-type";
const CORRELATION_ID_TYPE: &str = "meridian.amqp.correlation-id-type";
/// Precedes a header whose own name is taken by a field of the same message.
const DISPLACED: &str = "meridian.amqp.header.";
const FIELDS: [&str; 8] =
    [CONTENT_TYPE, CONTENT_ENCODING, MESSAGE_ID, CORRELATION_ID, CORRELATION_ID_BASE64, REPLY_TO, PRIORITY, TTL];
pub(crate) const PERSISTENT: u8 = 2;

type Properties = Vec<(String, String)>;

pub(crate) fn encode(message: &Message) -> service::Message {
    let mut properties = Properties::new();
    encode_fields(message, &mut properties);
    encode_headers(message, &mut properties);
    // Kafka's timestamps are signed, and Pulsar reads 0 as no event time.
    let event_time_ms = message.timestamp_ms.filter(|ms| (1..=i64::MAX.into()).contains(ms)).map(|ms| ms as u64);
    let mode = message.delivery_mode.unwrap_or(0);
    let own = [
        ("exchange", Some(&message.exchange).filter(|name| !name.is_empty()).cloned()),
        ("delivery-mode", (mode != PERSISTENT).then(|| mode.to_string())),
        ("timestamp", message.timestamp_ms.filter(|_| event_time_ms.is_none()).map(|ms| ms.to_string())),
        ("type", message.kind.clone()),
        ("user-id", message.user_id.clone()),
        ("app-id", message.app_id.clone()),
        ("group-id", message.group_id.clone()),
        ("origin", message.origin.clone()),
    ];
    properties.extend(own.into_iter().filter_map(|(name, text)| text.map(|text| ([PREFIX, name].concat(), text))));
    properties.extend(message.extensions.iter().map(|(name, text)| ([PREFIX, name].concat(), text.clone())));
    let key = message.key.clone();
    let payload = message.body.clone();
    service::Message { key, properties, payload, event_time_ms, deliver_at_ms: message.deliver_at_ms }
}

fn encode_fields(message: &Message, properties: &mut Properties) {
    let mut put = |name: &str, text: Option<String>| properties.extend(text.map(|text| (name.to_owned(), text)));
    put(CONTENT_TYPE, message.content_type.clone());
    put(CONTENT_ENCODING, message.content_encoding.clone());
    put(REPLY_TO, message.reply_to.clone());
    put(PRIORITY, message.priority.map(|priority| priority.to_string()));
    put(TTL, message.ttl_ms.map(|ms| ms.to_string()));
    let kind = |id, default| Some(typed_text::type_name(id)).filter(|kind| *kind != default).map(str::to_owned);
    if let Some(id) = &message.message_id {
        put(MESSAGE_ID, Some(typed_text::text(id).into_owned()));
        put(MESSAGE_ID_TYPE, kind(id, "text"));
    }
    if let Some(id) = &message.correlation_id {
        let (name, text, kind) = match id {
            Value::Binary(bytes) | Value::RawText(bytes) => match str::from_utf8(bytes) {
                Ok(text) => (CORRELATION_ID, text.into(), Some("utf8".to_owned())),
                Err(_) => (CORRELATION_ID_BASE64, typed_text::text(id), kind(id, "binary")),
            },
            _ => (CORRELATION_ID, typed_text::text(id), kind(id, "text")),
        };
        put(name, Some(text.into_owned()));
        put(CORRELATION_ID_TYPE, kind);
    }
}

fn encode_headers(message: &Message, properties: &mut Properties) {
    let fields = properties.len();
    let mut shapes = Map::new();
    for (name, value) in message.headers.iter().filter(|(name, _)| !name.starts_with(INTERNAL_PREFIX)) {
        let attribute = cloud_events::attribute(name);
        let is_displaced = properties[..fields].iter().any(|(field, _)| field == name);
        let (property, is_ambiguous) = match attribute {
            Some(attribute) => ([CLOUD_EVENTS_PREFIX, attribute].concat(), !name.starts_with(cloud_events::PREFIX)),
            None if is_displaced => ([DISPLACED, name].concat(), false),
            None => (name.clone(), FIELDS.contains(&name.as_str()) || name.starts_with(CLOUD_EVENTS_PREFIX)),
        };
        let time = attribute.and_then(|attribute| cloud_events::time_text(attribute, value));
        if is_ambiguous || !matches!(value, Value::Text(_)) {
            let shape = if time.is_some() { typed_text::exact_shape(value) } else { typed_text::shape(value) };
            shapes.insert(if is_displaced { property.clone() } else { name.clone() }, shape);
        }
        properties.push((property, time.unwrap_or_else(|| typed_text::text(value).into_owned())));
    }
    if !shapes.is_empty() {
        properties.push((TYPES.to_owned(), Json::Object(shapes).to_string()));
    }
}

pub(crate) fn decode(stored: service::Message) -> Message {
    let bytes: usize = stored.properties.iter().map(|(_, text)| text.len()).sum();
    let types = stored.property(TYPES).filter(|_| bytes <= TYPED_PROPERTY_BYTES_MAX);
    let mut shapes: Map<_, _> = types.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let id = |name, kind, default| {
        let text = stored.property(name).filter(|_| !shapes.contains_key(name))?;
        Some(typed_text::parse_scalar(text, stored.property(kind).unwrap_or(default)).unwrap_or_else(|| text.into()))
    };
    let mut message = Message {
        message_id: id(MESSAGE_ID, MESSAGE_ID_TYPE, "text"),
        correlation_id: id(CORRELATION_ID, CORRELATION_ID_TYPE, "text")
            .or_else(|| id(CORRELATION_ID_BASE64, CORRELATION_ID_TYPE, "binary")),
        key: stored.key,
        // A slice would keep its whole batch in memory.
        body: Bytes::copy_from_slice(&stored.payload),
        delivery_mode: Some(PERSISTENT),
        timestamp_ms: stored.event_time_ms.map(i128::from),
        deliver_at_ms: stored.deliver_at_ms,
        ..Message::default()
    };
    for (name, text) in stored.properties {
        let name = header_name(name, &shapes);
        // Each shape is used once, or a repeated name could multiply a large one.
        let value = match shapes.swap_remove(&name) {
            Some(shape) => typed_text::parse(&text, &shape).or(Some(Value::Text(text))),
            None => decode_field(&mut message, &name, text).map(Value::Text),
        };
        let name = name.strip_prefix(DISPLACED).map(str::to_owned).unwrap_or(name);
        message.headers.extend(value.filter(|_| !is_internal(&name)).map(|value| (name, value)));
    }
    message
}

/// Restores the publisher's spelling of a CloudEvents attribute.
fn header_name(property: String, shapes: &Map<String, Json>) -> String {
    let Some(attribute) = property.strip_prefix(CLOUD_EVENTS_PREFIX).filter(|_| !shapes.contains_key(&property)) else {
        return property;
    };
    let mut spellings = cloud_events::PREFIXES.iter().map(|prefix| [prefix, attribute].concat());
    spellings.find(|name| shapes.contains_key(name)).unwrap_or_else(|| [cloud_events::PREFIX, attribute].concat())
}

/// Returns the text if the property is a header.
fn decode_field(message: &mut Message, name: &str, text: String) -> Option<String> {
    match (name, name.strip_prefix(PREFIX)) {
        (MESSAGE_ID | CORRELATION_ID | CORRELATION_ID_BASE64 | MESSAGE_ID_TYPE | CORRELATION_ID_TYPE | TYPES, _) => (),
        (CONTENT_TYPE, _) => message.content_type = Some(text),
        (CONTENT_ENCODING, _) => message.content_encoding = Some(text),
        (REPLY_TO, _) => message.reply_to = Some(text),
        (PRIORITY, _) if text.parse::<u8>().is_ok() => message.priority = text.parse().ok(),
        (TTL, _) if text.parse::<u64>().is_ok() => message.ttl_ms = text.parse().ok(),
        (_, Some("exchange")) => message.exchange = text,
        (_, Some("delivery-mode")) => message.delivery_mode = text.parse().ok().filter(|mode| *mode != 0),
        (_, Some("timestamp")) => message.timestamp_ms = text.parse().ok(),
        (_, Some("type")) => message.kind = Some(text),
        (_, Some("user-id")) => message.user_id = Some(text),
        (_, Some("app-id")) => message.app_id = Some(text),
        (_, Some("group-id")) => message.group_id = Some(text),
        (_, Some("origin")) => message.origin = Some(text),
        (_, Some(extension)) if !name.starts_with(DISPLACED) => message.extensions.push((extension.to_owned(), text)),
        _ => return Some(text),
    }
    None
}
