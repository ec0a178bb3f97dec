//! The payload and properties of a message follow from its number, so that every receiver can verify them.

use super::codec::{Property, Publish};
use crate::history::apps::mqtt::Message;
use bytes::Bytes;

/// Enough for any number.
pub(super) const PAYLOAD_BYTES_MIN: usize = 8;

pub(super) fn payload(number: usize, message: &Message) -> Bytes {
    let mut payload = format!("{number}:").into_bytes();
    payload.resize(message.payload_bytes, b'a' + (number % 26) as u8);
    payload.into()
}

pub(super) fn number_in(payload: &[u8]) -> Option<usize> {
    str::from_utf8(payload.split(|byte| *byte == b':').next()?).ok()?.parse().ok()
}

/// The number of the message with exactly this topic name and payload.
pub(super) fn identify(messages: &[Message], topic: &str, bytes: &[u8]) -> Option<usize> {
    let number = number_in(bytes)?;
    let message = messages.get(number)?;
    (message.topic == topic && payload(number, message) == bytes).then_some(number)
}

/// The properties that the server must forward unchanged, sorted.
pub(super) fn properties(number: usize, message: &Message) -> Vec<Property> {
    // Some of these names have a meaning for other protocols.
    const NAMES: [&str; 5] = ["unit", "specversion", "content-type", "meridian.mqtt.qos", "ce_id"];
    if !message.has_properties {
        return Vec::new();
    }
    vec![
        Property::PayloadFormat(1),
        Property::ContentType("text/plain".to_owned()),
        Property::ResponseTopic(format!("replies/{number}")),
        Property::CorrelationData(vec![(number * 37) as u8].into()),
        Property::User(NAMES[number % NAMES.len()].to_owned(), number.to_string()),
    ]
}

pub(super) fn packet(number: usize, message: &Message) -> Publish {
    let mut properties = properties(number, message);
    properties.extend(message.expiry_s.map(Property::MessageExpiry));
    Publish {
        topic: message.topic.clone(),
        qos: message.qos,
        retain: message.retain,
        properties,
        payload: payload(number, message),
        ..Publish::default()
    }
}
