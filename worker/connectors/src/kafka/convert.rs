//! Conversion between Kafka's records and messages, by the rules of the server's Kafka port.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use entry::kafka::Record;
use functions::message::{Message, Output};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Ends the name of a property whose header is not UTF-8.
const BASE64_SUFFIX: &str = ".base64";

/// The text, and whether it is Base64.
fn to_text(bytes: &[u8]) -> (String, bool) {
    std::str::from_utf8(bytes).map_or_else(|_| (STANDARD.encode(bytes), true), |text| (text.to_owned(), false))
}

pub(crate) fn to_output(record: &Record<'_>) -> Output {
    let properties = record.headers.iter().map(|(name, value)| {
        let (text, is_binary) = to_text(value.unwrap_or_default());
        (String::from_utf8_lossy(name).into_owned() + if is_binary { BASE64_SUFFIX } else { "" }, text)
    });
    let (key, key_is_binary) = record.key.map(to_text).unzip();
    Output {
        key,
        key_is_binary: key_is_binary == Some(true),
        value: record.value.map(Bytes::copy_from_slice),
        properties: properties.collect::<BTreeMap<_, _>>().into_iter().collect(),
        event_time_ms: u64::try_from(record.timestamp_ms).unwrap_or(0),
        ..Output::default()
    }
}

pub(crate) fn timestamp_ms(message: &Message) -> u64 {
    if message.event_time_ms > 0 { message.event_time_ms } else { message.publish_time_ms }
}

/// A message with its binary key and headers restored.
pub(crate) struct Decoded<'a> {
    pub(crate) message: &'a Message,
    key: Option<Cow<'a, [u8]>>,
    headers: Vec<(&'a str, Cow<'a, [u8]>)>,
}

impl<'a> Decoded<'a> {
    pub(crate) fn new(message: &'a Message) -> Self {
        let binary = message.key.as_ref().filter(|_| message.key_is_binary).and_then(|key| STANDARD.decode(key).ok());
        let key = binary.map(Cow::Owned).or_else(|| Some(message.key.as_ref()?.as_bytes().into()));
        let headers = message.properties.iter().map(|(name, text)| {
            let binary = name.strip_suffix(BASE64_SUFFIX).and_then(|name| {
                Some((
                    name,
                    Cow::Owned(STANDARD.decode(text).ok().filter(|bytes| std::str::from_utf8(bytes).is_err())?),
                ))
            });
            binary.unwrap_or_else(|| (name.as_str(), text.as_bytes().into()))
        });
        Self { message, key, headers: headers.collect() }
    }

    pub(crate) fn record(&self) -> Record<'_> {
        Record {
            offset_delta: 0,
            timestamp_ms: i64::try_from(timestamp_ms(self.message)).unwrap_or(i64::MAX),
            key: self.key.as_deref(),
            value: self.message.value.as_deref(),
            headers: self.headers.iter().map(|(name, value)| (name.as_bytes(), Some(&**value))).collect(),
        }
    }
}
