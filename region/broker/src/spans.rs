//! Trace spans for messages: stored, replicated, delivered.
//!
//! A message is traced if its `traceparent` property (W3C Trace Context) is valid and sampled. No message is changed and no state
//! is kept: the id of its store span is a function of that property and its position. So another region, or another node after a
//! restart, can name that span as a parent.
//!
//! **Invariants**
//! - I1  no message is inspected unless `BrokerOptions::traces` is set.
//! - I2  one effect holds at most [`SPANS_MAX`] spans, and client-supplied names of at most [`NAME_CHARS_MAX`] characters.
//!
//! **Out of scope**  Parsing the properties (`context`); the OpenTelemetry protocol (`server`).

mod context;

pub use context::TraceContext;

use crate::context::BrokerContext;
use crate::env::Env;
use crate::io::BrokerEffect;
use crate::subscription::ConsumerSpec;
use crate::topic::TopicEnv;
use base::{Position, RegionName, Rng, SubscriptionName, TopicName};
use bytes::Bytes;
use managed::{AckSet, Entry};
use std::time::Duration;
use wire::payload::PayloadHints;
use wire::stored::StoredHead;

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

/// What is kept of an entry with traced messages until it is durable.
#[derive(Debug)]
pub(crate) struct Traced {
    producer: String,
    bytes: u64,
    contexts: Vec<TraceContext>,
}

impl Traced {
    pub(crate) fn find(core: &BrokerContext, body: &Bytes) -> Option<Box<Self>> {
        if !core.options.traces {
            return None; // I1
        }
        let hints = PayloadHints::scan(body).ok()?;
        let contexts = Some(context::of_entry(body, &hints)).filter(|contexts| !contexts.is_empty())?;
        let producer = truncated(&String::from_utf8_lossy(&hints.producer_name));
        Some(Box::new(Self { producer, bytes: body.len() as u64, contexts }))
    }

    /// Emits the spans of an entry that became durable `duration` after its arrival.
    pub(crate) fn stored(
        &self,
        topic: &TopicName,
        position: Position,
        head: &StoredHead,
        duration: Duration,
        env: &mut TopicEnv<'_>,
    ) {
        let step = match head.origin {
            None => SpanKind::Stored { producer: self.producer.clone() },
            Some(origin) => SpanKind::Replicated { from: env.core.region_names.get(&origin.region).cloned() },
        };
        let span = |context: &TraceContext| Span {
            id: stored_id(context, position),
            parent: head.origin.map_or(context.parent, |origin| stored_id(context, origin.position)),
            context: context.clone(),
        };
        let (topic, start_ms, spans) =
            (topic.clone(), head.broker_timestamp_ms, self.contexts.iter().map(span).collect());
        env.out.effect(BrokerEffect::Spans(Box::new(Spans {
            step,
            topic,
            position,
            start_ms,
            duration,
            bytes: self.bytes,
            spans,
        })));
    }
}

/// Emits the spans of a delivery. `ack_set`: the messages of the batch that are sent; empty for all.
pub(crate) fn delivered(env: &mut Env<'_>, to: &ConsumerSpec, entry: &Entry, ack_set: &[i64], redeliveries: u32) {
    let Some((topic, subscription)) = &env.traced else { return }; // I1
    let (body, position) = (&entry.data.body, entry.position);
    let (Ok(hints), Ok(head)) = (PayloadHints::scan(body), StoredHead::decode(&entry.data.head)) else { return };
    let sent = (!ack_set.is_empty()).then(|| AckSet::from_wire(ack_set));
    let is_sent =
        |context: &TraceContext| sent.as_ref().zip(context.index).is_none_or(|(sent, index)| sent.is_unacked(index));
    let span = |context: TraceContext| {
        let parent = stored_id(&context, position);
        Span {
            id: mixed([parent, to.key.conn.0, to.key.consumer_id, env.now.mono.0, redeliveries.into()]),
            parent,
            context,
        }
    };
    let spans: Vec<Span> = context::of_entry(body, &hints).into_iter().filter(is_sent).map(span).collect();
    if spans.is_empty() {
        return;
    }
    let step = SpanKind::Delivered { subscription: subscription.clone(), consumer: truncated(&to.name), redeliveries };
    let (topic, start_ms, bytes) = ((*topic).clone(), head.broker_timestamp_ms, body.len() as u64);
    let duration = Duration::from_millis(env.now.wall_ms.saturating_sub(start_ms));
    env.out.effect(BrokerEffect::Spans(Box::new(Spans { step, topic, position, start_ms, duration, bytes, spans })));
}

fn truncated(name: &str) -> String {
    name.chars().take(NAME_CHARS_MAX).collect() // I2
}

/// Must be identical in all versions and regions. Positions differ between regions, and between messages of one parent.
fn stored_id(context: &TraceContext, position: Position) -> u64 {
    let index = context.index.map_or(0, |index| u64::from(index) + 1);
    mixed([context.trace as u64, context.parent, position.ledger.0, position.entry.0.cast_unsigned(), index])
}

/// Never 0, which is an invalid span id.
fn mixed(text: [u64; 5]) -> u64 {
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
