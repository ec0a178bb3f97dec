//! A stored entry as an HTTP response: the payload as the body, the metadata in the headers that Pulsar's tools expect.

use crate::handler::access::{Access, Target, is_allowed};
use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::single;
use crate::http::compressed::CompressedPayload;
use crate::http::response::{ApiError, ok};
use crate::{HttpBody, HttpResponse};
use api::admin_command::{AdminReply, FailureKind, LocatedEntry, StartAt, TopicOp};
use api::log_command::{LogEnd, LogOp};
use api::stats::iso_time;
use base::{LedgerId, Position, SubscriptionName, TopicName};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost::Message;
use std::collections::BTreeMap;
use std::fmt::Write;
use tenancy::Operation;
use wire::payload::PayloadView;
use wire::pulsar::{CompressionType, MessageMetadata};

pub(crate) fn examine(context: &Context<'_>, call: Call) -> Next {
    let from = match call.query.get("initialPosition").map(|end| end.to_ascii_lowercase()).as_deref() {
        Some("earliest") => LogEnd::Earliest,
        Some("latest" | "") | None => LogEnd::Latest,
        Some(_) => return Err(ApiError::bad_value("initialPosition is earliest or latest")),
    };
    let nth = call.query.get("messagePosition").map_or(Ok(1), |text| text.parse::<i64>());
    let nth = nth.map_err(|_| ApiError::bad_value("messagePosition is a whole number, from 1"))?;
    fetch(context, &call, TopicOp::Log(LogOp::Examine { from, nth: nth.max(1).unsigned_abs() }))
}

pub(crate) fn by_id(context: &Context<'_>, call: Call) -> Next {
    let ledger = u64::try_from(call.number::<i64>("ledger")?);
    let ledger = ledger.map_err(|_| ApiError::new(404, "Message id not found: no ledger has a negative number"))?;
    let position = Position::new(LedgerId(ledger), call.number("entry")?);
    fetch(context, &call, TopicOp::Entry { position })
}

pub(crate) fn peek(context: &Context<'_>, call: Call) -> Next {
    let nth: u64 = call.number("nth")?;
    if nth == 0 {
        return Err(ApiError::bad_value("message positions count from 1"));
    }
    let topic = single(context, &call)?;
    let name = call.subscription()?;
    let op = TopicOp::Peek { name: name.clone(), nth };
    Step::commands(vec![command(topic.clone(), op.clone())], move |context, mut replies| match replies.pop() {
        Some(AdminReply::Entry(found)) => Ok(Step::Reply(render(context, &found)?)),
        Some(AdminReply::Failed(failure))
            if failure.kind == FailureKind::NotFound && may_create(context, &call, &topic) =>
        {
            create_and_peek(call, topic, name, op)
        }
        Some(AdminReply::Failed(failure)) => Err(failure.into()),
        _ => Err(unexpected()),
    })
}

/// A peek creates a missing subscription under the same conditions as a consumer would.
fn may_create(context: &Context<'_>, call: &Call, topic: &TopicName) -> bool {
    context.directory().effective(topic).is_some_and(|policies| policies.auto_subscription_creation)
        && is_allowed(context, Access::On(Operation::CreateSubscription, Target::Subscription), call)
}

/// The topic enforces its limit on subscriptions. If the subscription exists, only the message was missing.
fn create_and_peek(call: Call, topic: TopicName, name: SubscriptionName, peek: TopicOp) -> Next {
    let text = format!("this peek created subscription {name}, which retains messages until it is deleted");
    let create = TopicOp::CreateSubscription { name, start: StartAt::Earliest, properties: BTreeMap::new() };
    Step::commands(vec![command(topic, create)], move |context, mut replies| {
        match replies.pop() {
            Some(AdminReply::Failed(failure)) if failure.kind == FailureKind::AlreadyExists => (),
            Some(AdminReply::Failed(failure)) => return Err(failure.into()),
            _ => call.warnings.add("subscription created by a peek", text),
        }
        fetch(context, &call, peek)
    })
}

fn fetch(context: &Context<'_>, call: &Call, op: TopicOp) -> Next {
    Step::command(command(single(context, call)?, op), |context, reply| match reply {
        AdminReply::Entry(found) => Ok(Step::Reply(render(context, &found)?)),
        _ => Err(unexpected()),
    })
}

fn render(context: &Context<'_>, found: &LocatedEntry) -> Result<HttpResponse, ApiError> {
    let damaged = |error| ApiError::new(500, format!("entry {} cannot be read: {error}", found.position));
    let mut view = PayloadView::parse(&found.body).map_err(damaged)?;
    if let Some(origin) = found.head.origin {
        let region = context.directory().clusters().find(|(_, data)| data.number == Some(origin.region));
        view.metadata.replicated_from = region.map(|(name, _)| name.to_string());
    }
    let metadata = &view.metadata;
    let position = found.position;
    let mut headers = Headers::default();
    headers.of_entry(found, metadata);
    headers.of_message(metadata);
    headers.of_encoding(metadata);
    // Producers compress first, so neither ciphertext nor a single chunk can be decompressed.
    let is_opaque = !metadata.encryption_keys.is_empty() || metadata.num_chunks_from_msg() > 1;
    let kind = metadata.compression();
    let size = metadata.uncompressed_size();
    let body = match is_opaque || kind == CompressionType::None {
        true => view.payload.into(),
        false => HttpBody::Compressed(Box::new(CompressedPayload { position, kind, size, bytes: view.payload })),
    };
    Ok(HttpResponse { headers: headers.0, ..ok("application/octet-stream", body) })
}

#[derive(Default)]
pub(super) struct Headers(pub Vec<(String, String)>);

impl Headers {
    /// One header for each value.
    pub(super) fn add(&mut self, name: &str, values: impl IntoIterator<Item = impl ToString>) {
        self.0.extend(values.into_iter().map(|value| (format!("X-Pulsar-{name}"), sanitize(&value.to_string()))));
    }

    fn add_bytes(&mut self, name: &str, values: impl IntoIterator<Item = impl AsRef<[u8]>>) {
        self.add(&format!("Base64-{name}"), values.into_iter().map(|value| STANDARD.encode(value)));
    }

    fn of_entry(&mut self, found: &LocatedEntry, metadata: &MessageMetadata) {
        self.add("Message-ID", [found.position]);
        self.add("Broker-Entry-METADATA-timestamp", [iso_time(found.head.broker_timestamp_ms)]);
        self.add("Broker-Entry-METADATA-index", [found.head.index]);
        self.add("num-batch-message", metadata.num_messages_in_batch);
        let bytes = found.body.len().saturating_sub(metadata.encoded_len());
        self.add("batch-size", metadata.num_messages_in_batch.map(|_| bytes));
        self.add("marker-type", metadata.marker_type);
        self.add("txn-uncommitted", [false]);
    }

    fn of_message(&mut self, metadata: &MessageMetadata) {
        let properties = metadata.properties.iter().map(|pair| (pair.key.as_str(), pair.value.as_str()));
        self.add("PROPERTY", [ascii_json(&properties.collect())]);
        self.add("publish-time", [iso_time(metadata.publish_time)]);
        self.add("event-time", metadata.event_time.filter(|time| *time > 0).map(iso_time));
        self.add("deliver-at-time", metadata.deliver_at_time.map(|time| iso_time(time.max(0).unsigned_abs())));
        self.add("producer-name", [&metadata.producer_name]);
        // Java reads them as signed.
        self.add("sequence-id", [metadata.sequence_id.cast_signed()]);
        self.add("highest-sequence-id", metadata.highest_sequence_id.map(u64::cast_signed));
        self.add("replicated-from", &metadata.replicated_from);
        self.add("replicated-to", &metadata.replicate_to);
        self.add("partition-key", &metadata.partition_key);
        self.add("partition-key-b64-encoded", metadata.partition_key_b64_encoded);
        self.add("null-partition-key", metadata.null_partition_key);
        self.add("null-value", metadata.null_value);
        self.add_bytes("ordering-key", &metadata.ordering_key);
    }

    fn of_encoding(&mut self, metadata: &MessageMetadata) {
        self.add_bytes("schema-version", &metadata.schema_version);
        self.add("compression", metadata.compression.map(|_| metadata.compression().as_str_name()));
        self.add("uncompressed-size", metadata.uncompressed_size);
        self.add("Is-Encrypted", [!metadata.encryption_keys.is_empty()]);
        self.add("encryption-algo", &metadata.encryption_algo);
        self.add_bytes("encryption-keys", metadata.encryption_keys.iter().map(Message::encode_to_vec));
        self.add_bytes("encryption-param", &metadata.encryption_param);
        self.add("uuid", &metadata.uuid);
        self.add("num-chunks-from-msg", metadata.num_chunks_from_msg);
        self.add("total-chunk-msg-size", metadata.total_chunk_msg_size);
        self.add("chunk-id", metadata.chunk_id);
        self.add("PROPERTY-TOTAL-CHUNKS", metadata.num_chunks_from_msg);
        self.add("PROPERTY-CHUNK-ID", metadata.num_chunks_from_msg.map(|_| metadata.chunk_id()));
    }
}

/// Header values are printable ASCII only, so that producer input cannot terminate a header.
fn sanitize(text: &str) -> String {
    text.chars().map(|c| if c == ' ' || c.is_ascii_graphic() { c } else { '?' }).collect()
}

/// JSON with everything outside of ASCII as `\u` escapes.
pub(super) fn ascii_json(properties: &BTreeMap<&str, &str>) -> String {
    let json = serde_json::to_string(properties).unwrap_or_default();
    let mut ascii = String::with_capacity(json.len());
    for c in json.chars() {
        if c.is_ascii() && !c.is_ascii_control() {
            ascii.push(c);
            continue;
        }
        for unit in c.encode_utf16(&mut [0; 2]) {
            // Writing to a String cannot fail.
            let _ = write!(ascii, "\\u{unit:04x}");
        }
    }
    ascii
}
