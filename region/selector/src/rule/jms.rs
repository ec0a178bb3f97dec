//! The encoding of JMS headers and property types in a Pulsar message, as used by DataStax's pulsar-jms.
//!
//! **Out of scope**  How selectors use them (`rule`).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use std::borrow::Cow;
use wire::payload::Labels;

/// The property `x_jsmtype` (spelled so by pulsar-jms) holds the Java type of the property `x`. Strings have none.
pub(crate) const TYPE_SUFFIX: &str = "_jsmtype";
/// Every pulsar-jms producer sets this property.
const MESSAGE_TYPE: &str = "JMSPulsarMessageType";
/// The value of `JMSDeliveryMode` for a persistent message.
const PERSISTENT: i32 = 2;

/// A message, and the batch whose labels it inherits.
#[derive(Clone, Copy)]
pub(crate) struct Message<'a> {
    pub own: &'a Labels<'a>,
    pub batch: Option<&'a Labels<'a>>,
}

impl<'a> Message<'a> {
    /// Of two properties with the same name the later one counts.
    pub(super) fn properties(self) -> impl DoubleEndedIterator<Item = (&'a str, &'a str)> {
        self.batch.into_iter().chain([self.own]).flat_map(|labels| labels.properties.iter().copied())
    }

    pub(super) fn property(self, name: &str) -> Option<&'a str> {
        self.properties().rfind(|(own, _)| *own == name).map(|(_, value)| value)
    }

    pub(super) fn is_from_jms_producer(self) -> bool {
        self.properties().any(|(name, _)| name == MESSAGE_TYPE || name.ends_with(TYPE_SUFFIX))
    }

    /// Empty if the message has none.
    pub(super) fn key(self) -> &'a str {
        let key = self.own.key.as_ref().or_else(|| self.batch?.key.as_ref());
        key.and_then(|key| std::str::from_utf8(key).ok()).unwrap_or("")
    }
}

/// A JMS header, which takes precedence over a property of the same name in a selector.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Header {
    pub name: &'static str,
    /// As in a type property.
    pub java_type: &'static str,
    /// Its value in a message, given the property of the same name.
    pub value: for<'a> fn(Message<'a>, Option<&'a str>) -> Option<Cow<'a, str>>,
}

pub(crate) const HEADERS: [Header; 11] = [
    Header { name: "JMSPriority", java_type: "int", value: |_, stored| Some(stored.unwrap_or("4").into()) },
    Header { name: "JMSDeliveryMode", java_type: "string", value: |_, stored| Some(delivery_mode(stored).into()) },
    Header { name: "JMSCorrelationID", java_type: "string", value: |_, stored| stored.map(correlation_id) },
    Header {
        name: "JMSTimestamp",
        java_type: "long",
        value: |message, _| Some(event_time(message).to_string().into()),
    },
    Header {
        name: "JMSReplyTo",
        java_type: "string",
        value: |message, stored| Some(reply_to(message, stored?).into()),
    },
    Header {
        name: "JMSMessageID",
        java_type: "string",
        value: |message, stored| stored.or_else(|| message.property("JMSMessageId")).map(Cow::from),
    },
    Header { name: "JMSExpiration", java_type: "long", value: |_, stored| Some(stored.unwrap_or("0").into()) },
    Header { name: "JMSDeliveryTime", java_type: "long", value: |_, stored| stored.map(Cow::from) },
    Header { name: "JMSXGroupSeq", java_type: "long", value: |_, stored| stored.map(Cow::from) },
    // A filter always sees the first delivery.
    Header { name: "JMSRedelivered", java_type: "boolean", value: |_, _| Some("false".into()) },
    Header { name: "JMSXDeliveryCount", java_type: "int", value: |_, _| Some("1".into()) },
];

fn delivery_mode(stored: Option<&str>) -> &str {
    match stored.map(|text| text.parse::<i32>().map_err(|_| text)) {
        None | Some(Ok(PERSISTENT)) => "PERSISTENT",
        Some(Ok(_)) => "NON_PERSISTENT",
        Some(Err(text)) => text,
    }
}

fn correlation_id(stored: &str) -> Cow<'_, str> {
    match STANDARD.decode(stored) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned().into(),
        Err(_) => stored.into(),
    }
}

fn event_time(message: Message<'_>) -> u64 {
    message.own.event_time_ms.or_else(|| message.batch?.event_time_ms).unwrap_or(0)
}

fn reply_to(message: Message<'_>, name: &str) -> String {
    let scheme = if message.property("JMSReplyToType") == Some("topic") { "topic" } else { "queue" };
    format!("{scheme}://{name}")
}
