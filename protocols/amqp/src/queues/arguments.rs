//! The names of all arguments that have an effect, and how their values are read. `tests::arguments` checks each effect.

use crate::queues::error::{Result, invalid};
use crate::queues::limits::NAME_BYTES_MAX;
use crate::queues::value::{Table, Value, field};
use serde::de::DeserializeOwned;

pub(crate) const QUEUE: &[&str] = &[
    "x-queue-type",
    "x-expires",
    "x-message-ttl",
    "x-max-length",
    "x-max-length-bytes",
    "x-overflow",
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
    "x-dead-letter-strategy",
    "x-max-priority",
    "x-delivery-limit",
    "x-single-active-consumer",
    "x-consumer-timeout",
];
pub(crate) const STREAM: &[&str] = &["x-queue-type", "x-max-age", "x-max-length-bytes", "x-consumer-timeout"];
pub(crate) const STREAM_CONSUMER: &[&str] = &["x-stream-offset", "x-stream-filter", "x-stream-match-unfiltered"];
pub(crate) const EXCHANGE: &[&str] = &["alternate-exchange", "x-delayed-type", "hash-header", "hash-property"];
pub(crate) const CONSUMER: &[&str] = &["x-priority"];
/// These tune where RabbitMQ keeps a queue. They change no delivery, so ignoring them needs no warning.
pub(crate) const TUNING: &[&str] = &[
    "x-queue-mode",
    "x-queue-version",
    "x-max-in-memory-length",
    "x-max-in-memory-bytes",
    "x-queue-leader-locator",
    "x-queue-master-locator",
    "x-stream-max-segment-size-bytes",
    "x-stream-filter-size-bytes",
];

/// The warnings about one table.
const IGNORED_MAX: usize = 8;

pub(crate) struct Arguments<'a> {
    table: &'a Table,
    known: &'static [&'static str],
    /// With `name`, the object in errors and warnings.
    kind: &'static str,
    name: &'a str,
}

impl<'a> Arguments<'a> {
    pub(crate) fn of_queue(name: &'a str, table: &'a Table) -> Self {
        Self { table, known: QUEUE, kind: "queue", name }
    }

    pub(crate) fn of_stream(name: &'a str, table: &'a Table) -> Self {
        Self { table, known: STREAM, kind: "stream", name }
    }

    pub(crate) fn of_stream_consumer(stream: &'a str, table: &'a Table) -> Self {
        Self { table, known: STREAM_CONSUMER, kind: "a consumer of stream", name: stream }
    }

    pub(crate) fn of_exchange(name: &'a str, table: &'a Table) -> Self {
        Self { table, known: EXCHANGE, kind: "exchange", name }
    }

    pub(crate) fn of_consumer(queue: &'a str, table: &'a Table) -> Self {
        Self { table, known: CONSUMER, kind: "a consumer of queue", name: queue }
    }

    pub(crate) fn get<T>(&self, argument: &str, rule: &str, read: impl Fn(&Value) -> Option<T>) -> Result<Option<T>> {
        debug_assert!(self.known.contains(&argument), "'{argument}' must be listed, so that a test checks its effect");
        match field(self.table, argument).filter(|value| **value != Value::Null).map(read) {
            Some(None) => {
                invalid(format!("invalid arg '{argument}' for {} '{}': it must be {rule}", self.kind, self.name))
            }
            found => Ok(found.flatten()),
        }
    }

    pub(crate) fn count(&self, argument: &str) -> Result<Option<u64>> {
        self.get(argument, "an integer of at least 0", integer)
    }

    pub(crate) fn positive(&self, argument: &str) -> Result<Option<u64>> {
        self.get(argument, "a positive integer", |value| integer(value).filter(|number| *number > 0))
    }

    pub(crate) fn name(&self, argument: &str) -> Result<Option<String>> {
        let read = |value: &Value| value.as_str().filter(|text| text.len() <= NAME_BYTES_MAX).map(str::to_owned);
        self.get(argument, "a string of at most 255 bytes", read)
    }

    /// A warning for each unknown argument with the prefix `x-`. Other names are the application's own.
    pub(crate) fn ignored(&self) -> Vec<String> {
        let is_unknown = |name: &&str| name.starts_with("x-") && !self.known.contains(name) && !TUNING.contains(name);
        let unknown = self.table.iter().map(|(name, _)| name.as_str()).filter(is_unknown).take(IGNORED_MAX);
        let warning = |argument| {
            let remedy = match argument {
                "x-quorum-initial-group-size" | "x-initial-cluster-size" => {
                    "the namespace's persistence policy sets the number of replicas"
                }
                _ => "it is not supported, so remove it",
            };
            format!("argument '{argument}' for {} '{}' is ignored; {remedy}", self.kind, self.name)
        };
        unknown.map(warning).collect()
    }
}

pub(crate) fn integer<T: TryFrom<i64>>(value: &Value) -> Option<T> {
    value.as_i64()?.try_into().ok()
}

pub(crate) fn variant<T: DeserializeOwned>(value: &Value) -> Option<T> {
    serde_json::from_value(value.as_str()?.into()).ok()
}

pub(crate) const AGE_RULE: &str = "a positive number followed by Y, M, D, h, m or s, such as 7D";

pub(crate) fn age_ms(text: &str) -> Option<u64> {
    const DAY: u64 = 86_400;
    let units = [('Y', 365 * DAY), ('M', 30 * DAY), ('D', DAY), ('h', 3_600), ('m', 60), ('s', 1)];
    let (digits, seconds) = units.into_iter().find_map(|(unit, seconds)| Some((text.strip_suffix(unit)?, seconds)))?;
    digits.parse::<u64>().ok().filter(|count| *count > 0 && digits.len() <= 20)?.checked_mul(seconds * 1_000)
}
