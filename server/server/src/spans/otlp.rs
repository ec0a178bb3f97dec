//! OTLP protobuf encoding of spans, with only the fields that are used.
//!
//! **Tests**  A live scenario reads them with the official `opentelemetry-proto`.

use crate::config::TracesConfig;
use api::spans::{SpanKind, Spans, truncated};
use base::{NodeId, RegionName};
use bytes::Bytes;
use prost::Message;
use serde::{Deserialize, Deserializer, de};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const KIND_PRODUCER: i32 = 4;
const KIND_CONSUMER: i32 = 5;
const FLAG_SAMPLED: u32 = 1;
const STATUS_ERROR: i32 = 2;

/// Spans that are queued together.
#[derive(Debug)]
pub(super) enum SpanGroup {
    Entry(Box<Spans>),
    Function(Box<FunctionSpan>),
}

impl SpanGroup {
    pub(super) fn count(&self) -> usize {
        match self {
            Self::Entry(entry) => entry.spans.len(),
            Self::Function(_) => 1,
        }
    }
}

/// One invocation of a function, as a worker reports it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct FunctionSpan {
    #[serde(deserialize_with = "hexadecimal")]
    trace_id: u128,
    #[serde(deserialize_with = "hexadecimal")]
    span_id: u64,
    #[serde(deserialize_with = "hexadecimal")]
    parent_span_id: u64,
    function: String,
    topic: String,
    message_id: String,
    start_us: u64,
    end_us: u64,
    error: Option<String>,
}

fn hexadecimal<'de, D: Deserializer<'de>, N: TryFrom<u128>>(input: D) -> Result<N, D::Error> {
    let number = u128::from_str_radix(&String::deserialize(input)?, 16).map_err(de::Error::custom)?;
    number.try_into().map_err(|_| de::Error::custom("a span ID has 16 hexadecimal digits"))
}

#[derive(Message)]
struct ExportRequest {
    #[prost(message, repeated, tag = "1")]
    resource_spans: Vec<ResourceSpans>,
}

#[derive(Message)]
struct ResourceSpans {
    #[prost(message, optional, tag = "1")]
    resource: Option<Resource>,
    #[prost(message, repeated, tag = "2")]
    scope_spans: Vec<ScopeSpans>,
}

/// Identifies the sending process.
#[derive(Clone, Message)]
pub(super) struct Resource {
    #[prost(message, repeated, tag = "1")]
    attributes: Vec<KeyValue>,
}

#[derive(Message)]
struct ScopeSpans {
    #[prost(message, optional, tag = "1")]
    scope: Option<Scope>,
    #[prost(message, repeated, tag = "2")]
    spans: Vec<Span>,
}

#[derive(Message)]
struct Scope {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    version: String,
}

#[derive(Message)]
struct Span {
    #[prost(bytes = "vec", tag = "1")]
    trace_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    span_id: Vec<u8>,
    #[prost(string, tag = "3")]
    trace_state: String,
    #[prost(bytes = "vec", tag = "4")]
    parent_span_id: Vec<u8>,
    #[prost(string, tag = "5")]
    name: String,
    #[prost(int32, tag = "6")]
    kind: i32,
    #[prost(fixed64, tag = "7")]
    start_time_unix_nano: u64,
    #[prost(fixed64, tag = "8")]
    end_time_unix_nano: u64,
    #[prost(message, repeated, tag = "9")]
    attributes: Vec<KeyValue>,
    #[prost(message, optional, tag = "15")]
    status: Option<Status>,
    #[prost(fixed32, tag = "16")]
    flags: u32,
}

#[derive(Message)]
struct Status {
    #[prost(string, tag = "2")]
    message: String,
    #[prost(int32, tag = "3")]
    code: i32,
}

#[derive(Clone, Message)]
struct KeyValue {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(message, optional, tag = "2")]
    value: Option<AnyValue>,
}

/// Exactly one field is set.
#[derive(Clone, Message)]
struct AnyValue {
    #[prost(string, optional, tag = "1")]
    text: Option<String>,
    #[prost(int64, optional, tag = "3")]
    number: Option<i64>,
}

#[derive(Message)]
struct ExportResponse {
    #[prost(message, optional, tag = "1")]
    partial_success: Option<PartialSuccess>,
}

#[derive(Message)]
struct PartialSuccess {
    #[prost(int64, tag = "1")]
    rejected_spans: i64,
    #[prost(string, tag = "2")]
    error_message: String,
}

fn text(key: &str, value: impl ToString) -> KeyValue {
    KeyValue { key: key.to_owned(), value: Some(AnyValue { text: Some(value.to_string()), number: None }) }
}

fn number(key: &str, value: impl Into<u64>) -> KeyValue {
    KeyValue { key: key.to_owned(), value: Some(AnyValue { text: None, number: Some(value.into().cast_signed()) }) }
}

/// The configured attributes replace ours of the same name.
pub(super) fn resource(config: &TracesConfig, region: &RegionName, node: NodeId) -> Resource {
    let mut attributes = vec![
        text("service.name", &config.service_name),
        text("service.version", VERSION),
        text("service.instance.id", format!("{region}-{node}")),
        text("meridian.region", region),
    ];
    attributes.retain(|own| !config.attributes.contains_key(&own.key));
    attributes.extend(config.attributes.iter().map(|(key, value)| text(key, value)));
    Resource { attributes }
}

/// The body of a request.
pub(super) fn request(resource: &Resource, batch: Vec<SpanGroup>) -> Bytes {
    let encoded = batch.into_iter().flat_map(|group| match group {
        SpanGroup::Entry(entry) => spans(*entry).collect(),
        SpanGroup::Function(span) => vec![function_span(*span)],
    });
    let scope = Some(Scope { name: "meridian".to_owned(), version: VERSION.to_owned() });
    let scope_spans = vec![ScopeSpans { scope, spans: encoded.collect() }];
    let resource_spans = vec![ResourceSpans { resource: Some(resource.clone()), scope_spans }];
    ExportRequest { resource_spans }.encode_to_vec().into()
}

/// How many spans a response says were rejected, and the collector's message.
pub(super) fn partial_success(response: &[u8]) -> (u64, String) {
    let partial =
        ExportResponse::decode(response).ok().and_then(|response| response.partial_success).unwrap_or_default();
    (u64::try_from(partial.rejected_spans).unwrap_or(0), partial.error_message)
}

fn spans(Spans { step, topic, position, start_ms, duration, bytes, spans }: Spans) -> impl Iterator<Item = Span> {
    let (operation, kind, mut shared) = match step {
        SpanKind::Stored { producer } => ("store", KIND_CONSUMER, vec![text("messaging.client.id", producer)]),
        SpanKind::Replicated { from } => {
            ("replicate", KIND_CONSUMER, from.iter().map(|from| text("meridian.origin.region", from)).collect())
        }
        SpanKind::Delivered { subscription, consumer, redeliveries } => {
            let subscription = text("messaging.destination.subscription.name", subscription);
            (
                "deliver",
                KIND_PRODUCER,
                vec![
                    subscription,
                    text("messaging.client.id", consumer),
                    number("meridian.redeliveries", redeliveries),
                ],
            )
        }
    };
    let whole = topic.partitioned();
    let partition = topic.partition();
    shared.extend([
        text("messaging.system", "pulsar"),
        text("messaging.operation.name", operation),
        text("messaging.destination.name", &whole),
        number("meridian.entry.size", bytes),
    ]);
    shared.extend(partition.map(|partition| text("messaging.destination.partition.id", partition)));
    let name = format!("{operation} {whole}");
    let id = format!("{position}:{}", partition.map_or(-1, i64::from));
    let start = start_ms.saturating_mul(1_000_000);
    let end = start.saturating_add(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX));
    spans.into_iter().map(move |span| {
        let id = span.context.index.map_or_else(|| id.clone(), |index| format!("{id}:{index}"));
        Span {
            trace_id: span.context.trace.to_be_bytes().into(),
            span_id: span.id.to_be_bytes().into(),
            trace_state: span.context.state,
            parent_span_id: span.parent.to_be_bytes().into(),
            name: name.clone(),
            kind,
            start_time_unix_nano: start,
            end_time_unix_nano: end,
            attributes: shared.iter().cloned().chain([text("messaging.message.id", id)]).collect(),
            status: None,
            flags: FLAG_SAMPLED,
        }
    })
}

fn function_span(span: FunctionSpan) -> Span {
    let error = span.error.filter(|error| !error.is_empty());
    Span {
        trace_id: span.trace_id.to_be_bytes().into(),
        span_id: span.span_id.to_be_bytes().into(),
        trace_state: String::new(),
        parent_span_id: span.parent_span_id.to_be_bytes().into(),
        name: format!("process {}", span.function),
        kind: KIND_CONSUMER,
        start_time_unix_nano: span.start_us.saturating_mul(1000),
        end_time_unix_nano: span.end_us.saturating_mul(1000),
        attributes: vec![
            text("messaging.system", "pulsar"),
            text("messaging.operation.name", "process"),
            text("messaging.destination.name", span.topic),
            text("messaging.message.id", span.message_id),
            text("meridian.function", span.function),
        ],
        status: error.map(|error| Status { message: truncated(&error), code: STATUS_ERROR }),
        flags: FLAG_SAMPLED,
    }
}
