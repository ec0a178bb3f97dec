//! The header names of CloudEvents attributes in the bindings for AMQP 1.0 and RabbitMQ.

use crate::queues::typed_text;
use crate::queues::value::Value;
use chrono::{DateTime, SecondsFormat};

pub(crate) const PREFIX: &str = "cloudEvents_";
const RABBITMQ_PREFIX: &str = "ce-";
pub(crate) const PREFIXES: [&str; 3] = [PREFIX, "cloudEvents:", RABBITMQ_PREFIX];

/// A version of AMQP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    V091,
    V10,
}

impl Dialect {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::V091 => "0-9-1",
            Self::V10 => "1.0",
        }
    }

    /// The header in this version's binding, if it is an attribute in another.
    pub(crate) fn translate(self, (name, value): &(String, Value)) -> Option<(String, Value)> {
        let attribute = attribute(name)?;
        match self {
            Self::V091 if !name.starts_with(RABBITMQ_PREFIX) => {
                let text = time_text(attribute, value).unwrap_or_else(|| typed_text::text(value).into_owned());
                Some((format!("{RABBITMQ_PREFIX}{attribute}"), Value::Text(text)))
            }
            Self::V10 if !name.starts_with(PREFIX) => Some((format!("{PREFIX}{attribute}"), value.clone())),
            _ => None,
        }
    }
}

pub(crate) fn attribute(header: &str) -> Option<&str> {
    PREFIXES.iter().find_map(|prefix| header.strip_prefix(prefix))
}

/// An attribute in RFC 3339, if it is a time in milliseconds between the years 1970 and 9999.
pub(crate) fn time_text(attribute: &str, value: &Value) -> Option<String> {
    let ms = match value {
        Value::Timestamp(ms) => i64::try_from(*ms).ok(),
        _ => value.as_i64().filter(|_| attribute == "time"),
    };
    let ms = ms.filter(|ms| (0..253_402_300_800_000).contains(ms))?;
    Some(DateTime::from_timestamp_millis(ms)?.to_rfc3339_opts(SecondsFormat::Millis, true))
}
