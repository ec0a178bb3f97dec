//! The trace span of one invocation, for an input with a W3C trace context.

use super::Instance;
use crate::region::random_id;
use client::clock::wall_us;
use functions::message::{Message, Output};
use serde_json::{Value, json};

const TRACEPARENT: &str = "traceparent";
const ERROR_CHARS_MAX: usize = 200;

pub(super) struct Span {
    /// For the outputs.
    context: String,
    /// `None` if the trace is not sampled, or the region exports no spans.
    record: Option<Value>,
}

impl Span {
    pub(super) fn start(instance: &Instance, input: &Message) -> Option<Self> {
        let parent = input.property(TRACEPARENT).filter(|text| text.len() == 55)?;
        let ["00", trace_id, parent_id, flags] = parent.split('-').collect::<Vec<_>>()[..] else { return None };
        let is_id = |text: &str, digits| {
            text.len() == digits && text.bytes().all(|c| c.is_ascii_hexdigit()) && text.bytes().any(|c| c != b'0')
        };
        if !is_id(trace_id, 32) || !is_id(parent_id, 16) {
            return None;
        }
        if u8::from_str_radix(flags, 16).ok()? & 1 == 0 || !instance.worker.region.view().tracing {
            return Some(Self { context: parent.to_owned(), record: None });
        }
        let id = random_id();
        let record = json!({"traceId": trace_id, "spanId": id, "parentSpanId": parent_id, "startUs": wall_us(),
            "function": instance.function.name.to_string(), "topic": input.topic, "messageId": input.id.to_string()});
        Some(Self { context: format!("00-{trace_id}-{id}-{flags}"), record: Some(record) })
    }

    /// Makes the span the parent of a message, unless the function has given it a context of its own.
    pub(super) fn adopt(&self, output: &mut Output, input: &Message) {
        if !output
            .properties
            .iter()
            .any(|(name, value)| name == TRACEPARENT && Some(&**value) != input.property(TRACEPARENT))
        {
            output.set_property(TRACEPARENT, self.context.clone());
        }
    }

    pub(super) fn end(self, instance: &Instance, error: Option<&String>) {
        let Some(mut record) = self.record else { return };
        record["endUs"] = wall_us().into();
        record["error"] = error.map(|text| text.chars().take(ERROR_CHARS_MAX).collect::<String>()).into();
        instance.worker.usage.add_span(record);
    }
}
