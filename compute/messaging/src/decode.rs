//! Turns entries into messages: joins chunks, decompresses, and splits batches.

use crate::Position;
use crate::inbox::Delivery;
use bytes::Bytes;
use entry::compression::{DECOMPRESSED_BYTES_MAX, decompress};
use functions::message::{Message, MessageId, Properties};
use std::collections::VecDeque;
use std::sync::Arc;
use wire::payload::{BatchView, PayloadView};
use wire::pulsar::{KeyValue, MessageMetadata, SingleMessageMetadata};

const INCOMPLETE_MAX: usize = 100;
const METADATA_BYTES_MAX: usize = 1 << 20;
const BATCH_PROPERTIES_MAX: usize = 1_000_000;

pub struct Received {
    pub message: Message,
    pub ticket: Ticket,
}

/// What acknowledges a message.
#[derive(Clone, Debug)]
pub struct Ticket {
    pub(crate) entry: Arc<Entry>,
    pub(crate) index: u32,
}

/// What the messages of an entry have in common.
#[derive(Debug, Default)]
pub(crate) struct Entry {
    pub partition: usize,
    pub position: Position,
    pub messages: u32,
    pub earlier_chunks: Vec<Position>,
    pub schema_version: Option<Bytes>,
    /// The region in which it was published; empty for this one.
    pub origin: String,
}

#[derive(Default)]
struct Incomplete {
    key: (usize, String),
    next_chunk: i32,
    payload: Vec<u8>,
    positions: Vec<Position>,
}

#[derive(Default)]
pub(crate) struct Decoder {
    incomplete: VecDeque<Incomplete>,
    pub has_seen_chunks: bool,
}

impl Decoder {
    /// Appends the unacknowledged messages of an entry, and returns their size. `template` has the topic and the entry's ID.
    pub(crate) fn decode(
        &mut self,
        delivery: &Delivery,
        template: &Message,
        out: &mut VecDeque<Received>,
    ) -> Result<usize, String> {
        let PayloadView { mut metadata, mut payload, .. } =
            PayloadView::parse(&delivery.body).map_err(|error| error.to_string())?;
        if !metadata.encryption_keys.is_empty() {
            return Err("it is encrypted end to end".to_owned());
        }
        let mut entry = Entry {
            partition: delivery.partition,
            position: (template.id.ledger, template.id.entry),
            messages: metadata.num_messages_in_batch().unsigned_abs(),
            earlier_chunks: Vec::new(),
            schema_version: metadata.schema_version.take().filter(|version| !version.is_empty()),
            origin: metadata.replicated_from.take().unwrap_or_default(),
        };
        if metadata.num_chunks_from_msg() > 1 {
            let Some(whole) = self.join(&entry, &metadata, &payload)? else { return Ok(0) };
            (payload, entry.earlier_chunks) = (whole.payload.into(), whole.positions);
        }
        let payload = decompress(metadata.compression(), &payload, metadata.uncompressed_size())?;
        let (entry, bytes, publish_time_ms) = (Arc::new(entry), payload.len(), metadata.publish_time);
        let mut push = |batch_index: i32, single: SingleMessageMetadata, value: Bytes| {
            let message = Message {
                topic: Arc::clone(&template.topic),
                id: MessageId { batch_index, ..template.id },
                key_is_binary: single.partition_key_b64_encoded(),
                value: (!single.null_value()).then_some(value),
                publish_time_ms,
                event_time_ms: single.event_time(),
                key: single.partition_key,
                ordering_key: single.ordering_key,
                properties: pairs(single.properties),
                schema: None,
            };
            out.push_back(Received {
                message,
                ticket: Ticket { entry: Arc::clone(&entry), index: batch_index.max(0).cast_unsigned() },
            });
        };
        if metadata.num_messages_in_batch.is_none() {
            push(-1, as_single(metadata), payload);
            return Ok(bytes);
        }
        let unacked = &delivery.command.ack_set;
        let (mut batch, mut offset, mut properties) = (BatchView::new(payload.clone(), entry.messages), 0, 0);
        for index in 0..entry.messages as usize {
            // The server cannot check the properties in a compressed batch, and decoded ones take many times their size.
            let metadata_bytes = payload[offset..].first_chunk().map_or(0, |size| u32::from_be_bytes(*size) as usize);
            if metadata_bytes > METADATA_BYTES_MAX || properties > BATCH_PROPERTIES_MAX {
                return Err("its batch has too many properties".to_owned());
            }
            let Some(message) = batch.next().transpose().map_err(|error| error.to_string())? else { break };
            offset += 4 + metadata_bytes + message.payload.len();
            properties += message.metadata.properties.len();
            let is_unacked = unacked.get(index / 64).map_or(unacked.is_empty(), |word| word >> (index % 64) & 1 == 1);
            if is_unacked && !message.metadata.compacted_out() {
                push(index as i32, message.metadata, message.payload);
            }
        }
        Ok(bytes)
    }

    /// Chunks that are dropped here stay unacknowledged, and are delivered to the next consumer.
    fn join(&mut self, entry: &Entry, metadata: &MessageMetadata, chunk: &[u8]) -> Result<Option<Incomplete>, String> {
        self.has_seen_chunks = true;
        let key = (entry.partition, metadata.uuid().to_owned());
        let found = self.incomplete.iter().position(|message| message.key == key);
        let mut message = found
            .and_then(|at| self.incomplete.remove(at))
            .unwrap_or_else(|| Incomplete { key, ..Incomplete::default() });
        // Any other chunk is one that the producer sent twice.
        if metadata.chunk_id() == message.next_chunk {
            message.payload.extend_from_slice(chunk);
            message.next_chunk += 1;
        }
        if message.payload.len() + size_of_val(&message.positions[..]) > DECOMPRESSED_BYTES_MAX {
            return Err(format!("its chunks have more than {} MiB", DECOMPRESSED_BYTES_MAX >> 20));
        }
        if message.next_chunk == metadata.num_chunks_from_msg() {
            return Ok(Some(message));
        }
        message.positions.push(entry.position);
        self.incomplete.push_back(message);
        while self.incomplete.len() > INCOMPLETE_MAX || self.bytes() > 4 * DECOMPRESSED_BYTES_MAX {
            self.incomplete.pop_front();
        }
        Ok(None)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.incomplete.iter().map(|message| message.payload.len()).sum()
    }
}

fn as_single(metadata: MessageMetadata) -> SingleMessageMetadata {
    let MessageMetadata {
        properties,
        partition_key,
        partition_key_b64_encoded,
        event_time,
        ordering_key,
        null_value,
        ..
    } = metadata;
    SingleMessageMetadata {
        properties,
        partition_key,
        partition_key_b64_encoded,
        event_time,
        ordering_key,
        null_value,
        ..Default::default()
    }
}

fn pairs(properties: Vec<KeyValue>) -> Properties {
    properties.into_iter().map(|KeyValue { key, value }| (key, value)).collect()
}
