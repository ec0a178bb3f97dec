//! The filter of a stream's consumer. It is exact, whereas RabbitMQ's Bloom filter also lets other messages through.

use crate::queues::arguments::Arguments;
use crate::queues::error::Result;
use crate::queues::message::Message;
use crate::queues::value::{Value, field};
use std::collections::BTreeSet;

/// A header of 0-9-1, or an annotation of 1.0, which is also stored as an extension of this name.
pub(crate) const STREAM_FILTER_VALUE: &str = "x-stream-filter-value";
const VALUES_MAX: usize = 1_000;
const VALUE_BYTES_MAX: usize = 255;

#[derive(Debug, PartialEq)]
pub(crate) struct StreamFilter {
    values: BTreeSet<String>,
    matches_unfiltered: bool,
}

impl StreamFilter {
    /// `None` if the consumer takes all messages.
    pub(crate) fn parse(arguments: &Arguments<'_>) -> Result<Option<Self>> {
        let text = |value: &Value| value.as_str().filter(|text| text.len() <= VALUE_BYTES_MAX).map(str::to_owned);
        let read = |value: &Value| match value {
            Value::Array(items) if (1..=VALUES_MAX).contains(&items.len()) => items.iter().map(text).collect(),
            _ => text(value).map(|one| BTreeSet::from([one])),
        };
        let rule = format!("a string of at most {VALUE_BYTES_MAX} bytes, or a list of 1 to {VALUES_MAX} of them");
        let values = arguments.get("x-stream-filter", &rule, read)?;
        let flag = |value: &Value| if let Value::Bool(flag) = value { Some(*flag) } else { None };
        let matches_unfiltered = arguments.get("x-stream-match-unfiltered", "a boolean", flag)?.unwrap_or(false);
        Ok(values.map(|values| Self { values, matches_unfiltered }))
    }

    pub(crate) fn matches(&self, message: &Message) -> bool {
        stream_filter_value(message).map_or(self.matches_unfiltered, |value| self.values.contains(value))
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.values.iter().map(|value| 2 * size_of::<String>() + value.len()).sum()
    }
}

pub(crate) fn stream_filter_value(message: &Message) -> Option<&str> {
    message.extension(STREAM_FILTER_VALUE).or_else(|| field(&message.headers, STREAM_FILTER_VALUE)?.as_str())
}
