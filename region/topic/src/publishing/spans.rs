//! Trace spans for stored and replicated entries (`api::spans`).

use crate::TopicEnv;
use api::io::BrokerEffect;
use api::spans::w3c::TraceContext;
use api::spans::{Span, SpanKind, Spans, stored_id, truncated, w3c};
use base::{Position, TopicName};
use bytes::Bytes;
use context::BrokerContext;
use entry::EntryView;
use std::time::Duration;
use wire::stored::StoredHead;

/// What is kept of an entry with traced messages until it is durable.
#[derive(Debug)]
pub(crate) struct Traced {
    producer: String,
    bytes: u64,
    contexts: Vec<TraceContext>,
}

impl Traced {
    pub(crate) fn find(core: &BrokerContext, view: &EntryView, body: &Bytes) -> Option<Box<Self>> {
        if !core.options.traces {
            return None; // I1
        }
        let contexts = Some(w3c::of_entry(body, view)).filter(|contexts| !contexts.is_empty())?;
        let producer = truncated(&String::from_utf8_lossy(&view.producer_name));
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
        let topic = topic.clone();
        let start_ms = head.broker_timestamp_ms;
        let spans = self.contexts.iter().map(span).collect();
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
