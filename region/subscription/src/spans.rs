//! Trace spans for deliveries (`api::spans`).

use crate::env::Env;
use api::client::ConsumerSpec;
use api::io::BrokerEffect;
use api::spans::w3c::TraceContext;
use api::spans::{Span, SpanKind, Spans, mixed, stored_id, truncated, w3c};
use entry::EntryView;
use managed::{AckSet, Entry};
use std::time::Duration;
use wire::stored::StoredHead;

/// Emits the spans of a delivery. `ack_set`: the messages of the batch that are sent; empty for all.
pub(crate) fn delivered(env: &mut Env<'_>, to: &ConsumerSpec, entry: &Entry, ack_set: &[i64], redeliveries: u32) {
    let Some((topic, subscription)) = &env.traced else { return };
    let body = &entry.data.body;
    let position = entry.position;
    let (Ok(view), Ok(head)) = (EntryView::of(&entry.data), StoredHead::decode(&entry.data.head)) else { return };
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
    let spans: Vec<Span> = w3c::of_entry(body, &view).into_iter().filter(is_sent).map(span).collect();
    if spans.is_empty() {
        return;
    }
    let step = SpanKind::Delivered { subscription: subscription.clone(), consumer: truncated(&to.name), redeliveries };
    let topic = (*topic).clone();
    let start_ms = head.broker_timestamp_ms;
    let bytes = body.len() as u64;
    let duration = Duration::from_millis(env.now.wall_ms.saturating_sub(start_ms));
    env.out.effect(BrokerEffect::Spans(Box::new(Spans { step, topic, position, start_ms, duration, bytes, spans })));
}
