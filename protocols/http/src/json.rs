//! JSON output for clients, in Pulsar's format.

use crate::id::MessageId;
use crate::unpack::{Chunk, Message, RawPayloadInfo};
use api::stats::iso_time;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;
use std::collections::BTreeMap;

/// The result of publishing one message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ProducerAck {
    /// Over WebSocket: `ok`, or `send-error:` and a [`SendError`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error_msg: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    pub error_code: i32,
    pub schema_version: u64,
}

/// Pulsar's error codes for a failed message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendError {
    NotJson = 3,
    BadPayload = 7,
    NotStored = 8,
}

impl ProducerAck {
    pub(crate) fn stored(id: MessageId, context: Option<String>) -> Self {
        Self { result: Some("ok".to_owned()), message_id: Some(id.encode()), context, ..Self::default() }
    }

    pub(crate) fn failed(error: SendError, text: String, context: Option<String>) -> Self {
        let result = Some(format!("send-error:{}", error as i32));
        Self { result, error_msg: Some(text), context, ..Self::default() }
    }
}

/// The response to a POST of messages, in their order.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ProducerAcks {
    pub message_publish_results: Vec<ProducerAck>,
    pub schema_version: u64,
}

/// The JSON encoding of a payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PayloadFormat {
    /// Always in Base64: Pulsar's WebSockets.
    Base64,
    /// As text if it is UTF-8, otherwise as `payloadBase64`.
    Readable,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ConsumerMessage<'a> {
    message_id: String,
    /// Not on WebSockets, whose format is Pulsar's.
    #[serde(skip_serializing_if = "Option::is_none")]
    message_id_text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    payload: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    payload_base64: Option<String>,
    properties: &'a BTreeMap<String, String>,
    publish_time: String,
    redelivery_count: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    event_time: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    encryption_context: Option<EncryptionContext<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    chunk: Option<&'a Chunk>,
    /// Why the payload is undecoded, unless it is encrypted or a chunk.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct EncryptionContext<'a> {
    keys: BTreeMap<&'a str, EncryptionKey<'a>>,
    param: String,
    algorithm: &'a str,
    compression_type: &'a str,
    uncompressed_message_size: u32,
    batch_size: Option<i32>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct EncryptionKey<'a> {
    key_value: String,
    metadata: BTreeMap<&'a str, &'a str>,
}

fn context_of(raw: &RawPayloadInfo) -> EncryptionContext<'_> {
    let keys = raw.keys.iter().map(|key| {
        let metadata = key.metadata.iter().map(|pair| (pair.key.as_str(), pair.value.as_str())).collect();
        (key.key.as_str(), EncryptionKey { key_value: STANDARD.encode(&key.value), metadata })
    });
    EncryptionContext {
        keys: keys.collect(),
        param: STANDARD.encode(&raw.param),
        algorithm: &raw.algorithm,
        compression_type: raw.compression,
        uncompressed_message_size: raw.uncompressed_size,
        batch_size: raw.batch_size,
    }
}

/// A message as one line of JSON; `topic` is for a client of several.
pub(crate) fn line_of(message: &Message, format: PayloadFormat, topic: Option<&str>) -> String {
    let text = std::str::from_utf8(&message.payload)
        .ok()
        .filter(|_| format == PayloadFormat::Readable && message.raw.is_none());
    let encoded = text.is_none().then(|| STANDARD.encode(&message.payload));
    let (payload, payload_base64) = match format {
        PayloadFormat::Readable => (text, encoded),
        PayloadFormat::Base64 => (encoded.as_deref(), None),
    };
    let line = ConsumerMessage {
        message_id: message.id.encode_with(topic),
        message_id_text: (format == PayloadFormat::Readable).then(|| message.id.readable()),
        topic,
        payload,
        payload_base64,
        properties: &message.properties,
        publish_time: iso_time(message.publish_ms),
        redelivery_count: message.redeliveries,
        event_time: (message.event_ms > 0).then(|| iso_time(message.event_ms)),
        encryption_context: message.raw.as_deref().map(context_of),
        key: message.key.as_deref(),
        chunk: message.raw.as_deref().and_then(|raw| raw.chunk.as_ref()),
        error: message.raw.as_deref().and_then(|raw| raw.error.as_deref()),
    };
    serde_json::to_string(&line).expect("web: strings and numbers always serialize")
}
