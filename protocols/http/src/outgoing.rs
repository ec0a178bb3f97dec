//! Conversion of a client's JSON message to Pulsar's message format.

use crate::lenient;
use crate::query::shorten;
use crate::response::WebError;
use crate::text::{Json, decode_base64};
use crate::time;
use base::Now;
use bytes::Bytes;
use serde::Deserialize;
use std::collections::BTreeMap;
use wire::payload::build_body;
use wire::pulsar::{CompressionType, EncryptionKeys, KeyValue, MessageMetadata};

/// The replication target that keeps a message in its region.
const LOCAL_ONLY: &str = "__local__";

/// A message as clients write it, over WebSocket and HTTP alike.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct ProducerMessage {
    pub payload: Json,
    /// Over HTTP, for binary payloads.
    pub payload_base64: Option<String>,
    #[serde(deserialize_with = "lenient::properties")]
    pub properties: BTreeMap<String, String>,
    #[serde(deserialize_with = "lenient::text")]
    pub context: Option<String>,
    #[serde(deserialize_with = "lenient::text")]
    pub key: Option<String>,
    #[serde(deserialize_with = "lenient::texts")]
    pub replication_clusters: Vec<String>,
    pub event_time: Json,
    #[serde(deserialize_with = "lenient::integer")]
    pub sequence_id: Option<i128>,
    #[serde(deserialize_with = "lenient::boolean")]
    pub disable_replication: bool,
    #[serde(deserialize_with = "lenient::integer")]
    pub deliver_at: Option<i64>,
    #[serde(deserialize_with = "lenient::integer")]
    pub deliver_after_ms: Option<i64>,
    #[serde(deserialize_with = "lenient::integer")]
    pub schema_version: Option<i64>,
    pub encryption_param: Option<String>,
    #[serde(deserialize_with = "lenient::text")]
    pub compression_type: Option<String>,
    #[serde(deserialize_with = "lenient::integer")]
    pub uncompressed_message_size: Option<u32>,
}

/// A message before its producer is known.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct OutgoingMessage {
    pub payload: Bytes,
    pub key: Option<String>,
    pub is_key_base64: bool,
    pub properties: BTreeMap<String, String>,
    pub replicate_to: Vec<String>,
    pub event_ms: Option<u64>,
    pub deliver_at_ms: Option<i64>,
    pub sequence_id: Option<u64>,
    pub schema_version: Option<u64>,
    pub encryption: Option<PayloadEncryption>,
}

/// Metadata of a payload that the client has encrypted, and possibly compressed first.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PayloadEncryption {
    /// Empty to use the producer's keys.
    pub keys: Vec<EncryptionKeys>,
    pub param: Bytes,
    pub algorithm: Option<String>,
    pub compression: CompressionType,
    pub uncompressed_size: Option<u32>,
    /// `None` for a single message.
    pub batch_size: Option<i32>,
}

impl ProducerMessage {
    /// Combines these fields with the decoded payload.
    ///
    /// # Errors
    /// When the event time is invalid.
    pub(crate) fn into_outgoing(self, now: Now, payload: Bytes) -> Result<OutgoingMessage, WebError> {
        let event_ms = event_ms(&self.event_time)?;
        let now_ms = i64::try_from(now.wall_ms).unwrap_or(i64::MAX);
        let after = self.deliver_after_ms.filter(|wait| *wait > 0).map(|wait| now_ms.saturating_add(wait));
        let deliver_at_ms = self.deliver_at.filter(|at| *at > 0).or(after);
        let replicate_to = match self.disable_replication {
            true => vec![LOCAL_ONLY.to_owned()],
            false => self.replication_clusters,
        };
        Ok(OutgoingMessage {
            payload,
            key: self.key,
            is_key_base64: false,
            properties: self.properties,
            replicate_to,
            event_ms,
            deliver_at_ms,
            // Pulsar's clients write -1 for none.
            sequence_id: self.sequence_id.and_then(|id| u64::try_from(id).ok()),
            schema_version: self.schema_version.and_then(|version| u64::try_from(version).ok()),
            encryption: None,
        })
    }

    /// The encryption fields of a client that encrypts its payloads itself.
    ///
    /// # Errors
    /// When they are incomplete or invalid.
    pub(crate) fn encryption(&self) -> Result<PayloadEncryption, WebError> {
        let param = self.encryption_param.as_deref().unwrap_or_default();
        let param = decode_base64(param).map_err(|_| WebError::bad_request("encryptionParam is not valid Base64"))?;
        let word = self.compression_type.as_deref().unwrap_or("NONE");
        let by_number = word.parse::<i32>().ok().and_then(|number| CompressionType::try_from(number).ok());
        let compression = by_number.or_else(|| CompressionType::from_str_name(&word.to_ascii_uppercase()));
        let compression = compression.ok_or_else(|| {
            WebError::bad_request(format!(
                "compressionType is {}: it is one of NONE, LZ4, ZLIB, ZSTD, SNAPPY",
                shorten(word)
            ))
        })?;
        if (compression == CompressionType::None) != self.uncompressed_message_size.is_none() {
            return Err(WebError::bad_request(
                "compressionType and uncompressedMessageSize are given together or not at all",
            ));
        }
        let keys = Vec::new();
        let algorithm = None;
        let batch_size = None;
        let param = param.into();
        let uncompressed_size = self.uncompressed_message_size;
        Ok(PayloadEncryption { keys, param, algorithm, compression, uncompressed_size, batch_size })
    }
}

fn event_ms(value: &Json) -> Result<Option<u64>, WebError> {
    let (ms, text) = match value {
        Json::Null => return Ok(None),
        Json::Text(text) if text.is_empty() => return Ok(None),
        Json::Text(text) => (time::parse(text), text),
        Json::Other(number) => (number.parse().ok(), number),
    };
    ms.map(Some).ok_or_else(|| {
        let shown = shorten(text);
        WebError::bad_request(format!("eventTime is {shown}: write 2026-01-02T03:04:05.678Z, or Unix milliseconds"))
    })
}

/// The producer's fields of a message.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProducerInfo<'a> {
    pub producer_name: &'a str,
    pub sequence_id: u64,
    /// The version of the producer's schema, if it has one.
    pub schema_version: Option<u64>,
    /// The keys of a client that encrypts its payloads itself.
    pub keys: &'a [EncryptionKeys],
}

impl OutgoingMessage {
    /// Metadata and payload as Pulsar's clients build them.
    pub(crate) fn into_body(self, now: Now, producer: &ProducerInfo<'_>) -> Bytes {
        let pair = |(key, value)| KeyValue { key, value };
        let schema_version = self.schema_version.or(producer.schema_version);
        let mut metadata = MessageMetadata {
            producer_name: producer.producer_name.to_owned(),
            sequence_id: producer.sequence_id,
            publish_time: now.wall_ms,
            properties: self.properties.into_iter().map(pair).collect(),
            replicate_to: self.replicate_to,
            partition_key: self.key,
            partition_key_b64_encoded: self.is_key_base64.then_some(true),
            event_time: self.event_ms,
            deliver_at_time: self.deliver_at_ms,
            schema_version: schema_version.map(|version| Bytes::copy_from_slice(&version.to_be_bytes())),
            uncompressed_size: u32::try_from(self.payload.len()).ok(),
            ..MessageMetadata::default()
        };
        if let Some(encryption) = self.encryption {
            metadata.encryption_keys =
                if encryption.keys.is_empty() { producer.keys.to_vec() } else { encryption.keys };
            metadata.encryption_param = Some(encryption.param);
            metadata.encryption_algo = encryption.algorithm;
            metadata.num_messages_in_batch = encryption.batch_size;
            if let Some(size) = encryption.uncompressed_size {
                metadata.uncompressed_size = Some(size);
                metadata.set_compression(encryption.compression);
            }
        }
        build_body(&metadata, &self.payload)
    }
}
