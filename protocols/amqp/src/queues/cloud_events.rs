//! The header names of CloudEvents attributes in the bindings for AMQP 1.0 and RabbitMQ.

use crate::queues::typed_text;
use crate::queues::value::Value;

pub(crate) const PREFIX: &str = "cloudEvents_";
const RABBITMQ_PREFIX: &str = "ce-";
pub(crate) const PREFIXES: [&str; 3] = [PREFIX, "cloudEvents:", RABBITMQ_PREFIX];

/// A version of AMQP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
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
    // Counts from 1 March of the year 0, so that a leap day is the last of its year, century and cycle of 400 years.
    let (mut year, mut day) = (0, ms / 86_400_000 + 719_468);
    for (years, days, most) in [(400, 146_097, i64::MAX), (100, 36_524, 3), (4, 1_461, 24), (1, 365, 3)] {
        let periods = (day / days).min(most);
        (year, day) = (year + periods * years, day - periods * days);
    }
    let mut month = 2;
    for days in [31, 30, 31, 30, 31, 31, 30, 31, 30, 31, 31] {
        if day < days {
            break;
        }
        (month, day) = (month + 1, day - days);
    }
    let date = format!("{}-{:02}-{:02}", year + month / 12, month % 12 + 1, day + 1);
    Some(format!("{date}T{:02}:{:02}:{:02}.{:03}Z", ms / 3_600_000 % 24, ms / 60_000 % 60, ms / 1_000 % 60, ms % 1_000))
}
