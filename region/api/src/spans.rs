//! Trace spans for messages: stored, replicated, delivered.
//!
//! A message is traced if its `traceparent` property (W3C Trace Context) is valid and sampled. No message is changed and no state
//! is kept: the id of its store span is a function of that property and its position. So another region, or another node after a
//! restart, can name that span as a parent.
//!
//! **Invariants**
//! - No message is inspected unless `BrokerOptions::traces` is set.
//! - I2  one effect holds at most [`SPANS_MAX`] spans, and client-supplied names of at most [`NAME_CHARS_MAX`] characters.
//!
//! **Out of scope**  Parsing the properties (`w3c`); the OpenTelemetry protocol (`server`).

pub mod w3c;

pub use w3c::TraceContext;

use base::{Position, RegionName, Rng, SubscriptionName, TopicName};
use std::time::Duration;

/// By default, clients put up to 1,000 messages into a batch.
pub const SPANS_MAX: usize = 1024;
const NAME_CHARS_MAX: usize = 256;

/// One step of one entry, with a span for each of its messages that is traced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spans {
    pub step: SpanKind,
    pub topic: TopicName,
    pub position: Position,
    /// When the entry arrived in this region, Unix milliseconds.
    pub start_ms: u64,
    pub duration: Duration,
    pub bytes: u64,
    pub spans: Vec<Span>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SpanKind {
    /// It came from a producer and is durable.
    Stored { producer: String },
    /// It came from another region and is durable.
    Replicated { from: Option<RegionName> },
    /// It was handed to a consumer's connection.
    Delivered { subscription: SubscriptionName, consumer: String, redeliveries: u32 },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The context from the message's properties.
    pub context: TraceContext,
    pub id: u64,
    pub parent: u64,
}

pub fn truncated(name: &str) -> String {
    name.chars().take(NAME_CHARS_MAX).collect() // I2
}

/// Must be identical in all versions and regions. Positions differ between regions, and between messages of one parent.
pub fn stored_id(context: &TraceContext, position: Position) -> u64 {
    let index = context.index.map_or(0, |index| u64::from(index) + 1);
    mixed([context.trace as u64, context.parent, position.ledger.0, position.entry.0.cast_unsigned(), index])
}

/// Never 0, which is an invalid span id.
pub fn mixed(text: [u64; 5]) -> u64 {
    text.into_iter().fold(0, |sum, word| Rng::new(sum ^ word).next_u64()).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    #[test]
    fn the_id_of_a_stored_message_is_the_same_in_every_version_and_differs_by_its_place() {
        let context = TraceContext { trace: 1, parent: 2, state: String::new(), index: None };
        let at = |entry| Position::new(LedgerId(3), entry);
        assert_eq!(stored_id(&context, at(4)), 0x1d87_1aaf_d5a9_b4ea);
        assert_ne!(stored_id(&context, at(5)), stored_id(&context, at(4)));
        assert_ne!(stored_id(&TraceContext { index: Some(0), ..context.clone() }, at(4)), stored_id(&context, at(4)));
    }
}
