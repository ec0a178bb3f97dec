//! Decoding of a stored entry into its messages: decompression and batch splitting. Runs off the node thread.
//!
//! **Out of scope**  Decoding payloads by schema (the console's pages).

use api::admin_command::LocatedEntry;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use entry::compression::decompress;
use serde::Serialize;
use std::collections::BTreeMap;
use wire::payload::{BATCH_MESSAGES_MAX, BatchView, PayloadView};
use wire::pulsar::{MessageMetadata, SingleMessageMetadata};
use wire::stored::EntryFormat;

/// Size of a truncated payload.
pub(super) const SHOWN_BYTES_MAX: usize = 64 << 10;
/// Approximate JSON overhead per message.
const OVERHEAD_BYTES: usize = 128;

#[derive(Clone, Copy, Debug)]
pub(super) enum Payloads {
    Truncated,
    Whole,
}

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Entry {
    /// `ledger:entry`.
    id: String,
    /// Of its first message.
    offset: u64,
    is_kafka: bool,
    publish_time: u64,
    producer: String,
    schema_version: Option<u64>,
    /// Why the entry cannot be decoded.
    sealed: Option<String>,
    /// Empty for a marker.
    messages: Vec<Message>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Message {
    /// Index within the batch.
    index: Option<usize>,
    key: Option<String>,
    is_key_base64: bool,
    properties: BTreeMap<String, String>,
    event_time: Option<u64>,
    /// Size of the untruncated payload.
    size: usize,
    /// Base64; `None` for a null value.
    payload: Option<String>,
    /// The message has an ordering key or a binary key, which publishing over HTTP cannot express.
    has_binary_key: bool,
}

impl Entry {
    /// Approximate size in the response.
    pub(super) fn bytes(&self) -> usize {
        let of_message = |message: &Message| {
            let properties: usize = message.properties.iter().map(|(key, value)| key.len() + value.len()).sum();
            OVERHEAD_BYTES + properties + message.key.iter().chain(&message.payload).map(String::len).sum::<usize>()
        };
        self.messages.iter().map(of_message).sum()
    }
}

pub(super) fn decode_entry(found: &LocatedEntry, payloads: Payloads) -> Entry {
    let offset = found.head.first_index();
    let is_kafka = found.head.format == EntryFormat::Kafka;
    let mut entry = Entry { id: found.position.to_string(), offset, is_kafka, ..Entry::default() };
    let decoded = PayloadView::parse(&found.body).map_err(|error| error.to_string()).and_then(|view| {
        let metadata = &view.metadata;
        entry.publish_time = metadata.publish_time;
        entry.producer = metadata.producer_name.clone();
        let version = metadata.schema_version.as_deref().and_then(|bytes| bytes.try_into().ok());
        entry.schema_version = version.map(u64::from_be_bytes);
        messages_of(&view, payloads)
    });
    match decoded {
        Ok(messages) => Entry { messages, ..entry },
        Err(reason) => Entry { sealed: Some(reason), ..entry },
    }
}

fn messages_of(view: &PayloadView, payloads: Payloads) -> Result<Vec<Message>, String> {
    let metadata = &view.metadata;
    if metadata.marker_type.is_some() {
        return Ok(Vec::new());
    }
    if !metadata.encryption_keys.is_empty() {
        return Err("its producer has encrypted it".to_owned());
    }
    if metadata.num_chunks_from_msg() > 1 {
        let chunk = i64::from(metadata.chunk_id()) + 1;
        let chunks = metadata.num_chunks_from_msg();
        return Err(format!("it is chunk {chunk} of {chunks} of a large message"));
    }
    let plain = decompress(metadata.compression(), &view.payload, metadata.uncompressed_size())?;
    match metadata.num_messages_in_batch.map(u32::try_from) {
        None => Ok(vec![message(None, as_single(metadata), &plain, payloads)]),
        Some(Ok(count)) if (1..=BATCH_MESSAGES_MAX).contains(&count) => {
            let batch =
                BatchView::new(plain, count).collect::<Result<Vec<_>, _>>().map_err(|error| error.to_string())?;
            let kept = batch.into_iter().enumerate().filter(|(_, one)| !one.metadata.compacted_out());
            Ok(kept.map(|(index, one)| message(Some(index), one.metadata, &one.payload, payloads)).collect())
        }
        Some(_) => Err("it declares an invalid batch size".to_owned()),
    }
}

fn as_single(metadata: &MessageMetadata) -> SingleMessageMetadata {
    SingleMessageMetadata {
        properties: metadata.properties.clone(),
        partition_key: metadata.partition_key.clone(),
        event_time: metadata.event_time,
        partition_key_b64_encoded: metadata.partition_key_b64_encoded,
        ordering_key: metadata.ordering_key.clone(),
        null_value: metadata.null_value,
        ..SingleMessageMetadata::default()
    }
}

fn message(index: Option<usize>, metadata: SingleMessageMetadata, payload: &[u8], payloads: Payloads) -> Message {
    let shown = match payloads {
        Payloads::Truncated => payload.get(..SHOWN_BYTES_MAX).unwrap_or(payload),
        Payloads::Whole => payload,
    };
    Message {
        index,
        event_time: metadata.event_time.filter(|time| *time > 0),
        size: payload.len(),
        payload: (!metadata.null_value()).then(|| STANDARD.encode(shown)),
        has_binary_key: metadata.ordering_key.is_some() || metadata.partition_key_b64_encoded(),
        is_key_base64: metadata.partition_key_b64_encoded(),
        key: metadata.partition_key,
        properties: metadata.properties.into_iter().map(|pair| (pair.key, pair.value)).collect(),
    }
}
