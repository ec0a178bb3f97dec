//! Turns entries into messages: joins chunks, decompresses, and splits batches. An encrypted or corrupt entry is one message with
//! the stored bytes.

use base::{Mono, Position};
use bytes::Bytes;
use entry::compression::{DECOMPRESSED_BYTES_MAX, decompress};
use service::Message;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::payload::{BATCH_MESSAGES_MAX, BatchView};
use wire::pulsar::{KeyValue, MessageMetadata};

/// The chunks of one partition that wait for the rest of their messages. Beyond it, chunks are delivered as messages.
const CHUNK_BYTES_MAX: usize = 2 * DECOMPRESSED_BYTES_MAX;
/// The chunks of a message that stays incomplete are discarded after this much reading.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(600);

fn pairs(properties: Vec<KeyValue>) -> Vec<(String, String)> {
    properties.into_iter().map(|pair| (pair.key, pair.value)).collect()
}

/// By batch index; `None` for a message that compaction has removed.
pub(super) fn messages(metadata: MessageMetadata, stored: Bytes) -> Vec<Option<Message>> {
    let plain = metadata
        .encryption_keys
        .is_empty()
        .then(|| decompress(metadata.compression(), &stored, metadata.uncompressed_size()));
    let plain = plain.and_then(Result::ok);
    let count =
        metadata.num_messages_in_batch.map(i32::cast_unsigned).filter(|count| (1..=BATCH_MESSAGES_MAX).contains(count));
    if let Some(batch) = plain.as_ref().zip(count).and_then(|(plain, count)| batch(plain, count)) {
        return batch;
    }
    vec![Some(Message {
        key: metadata.partition_key,
        properties: pairs(metadata.properties),
        payload: plain.unwrap_or(stored),
        event_time_ms: metadata.event_time.filter(|time| *time > 0),
        deliver_at_ms: metadata.deliver_at_time.and_then(|time| time.try_into().ok()),
    })]
}

fn batch(plain: &Bytes, count: u32) -> Option<Vec<Option<Message>>> {
    let messages = BatchView::new(plain.clone(), count).map(|single| {
        let single = single.ok()?;
        Some((!single.metadata.compacted_out()).then(|| Message {
            key: single.metadata.partition_key,
            properties: pairs(single.metadata.properties),
            payload: single.payload,
            event_time_ms: single.metadata.event_time.filter(|time| *time > 0),
            deliver_at_ms: None,
        }))
    });
    messages.collect()
}

#[derive(Default)]
struct Assembly {
    parts: BTreeMap<i32, Bytes>,
    /// Includes chunks that their producer sent twice.
    positions: Vec<Position>,
    bytes: usize,
    touched_at: Mono,
}

/// Incomplete chunked messages, by their UUID.
#[derive(Default)]
pub(super) struct Chunks {
    open: BTreeMap<String, Assembly>,
    bytes: usize,
}

impl Chunks {
    /// Returns the payload of a complete message, and the positions of its other chunks.
    pub(super) fn add(
        &mut self,
        at: Position,
        metadata: &MessageMetadata,
        payload: Bytes,
        now: Mono,
    ) -> Option<(Bytes, Vec<Position>)> {
        let (count, size) = (metadata.num_chunks_from_msg(), payload.len() + metadata.uuid().len() + 1024);
        let room = if self.open.contains_key(metadata.uuid()) { 2 * CHUNK_BYTES_MAX } else { CHUNK_BYTES_MAX };
        if count <= 1 || metadata.total_chunk_msg_size() as usize > DECOMPRESSED_BYTES_MAX || self.bytes + size > room {
            return Some((payload, Vec::new()));
        }
        let assembly = self.open.entry(metadata.uuid().to_owned()).or_default();
        assembly.parts.insert(metadata.chunk_id(), payload);
        (assembly.bytes, assembly.touched_at) = (assembly.bytes + size, now);
        self.bytes += size;
        if assembly.parts.len() < count as usize {
            assembly.positions.push(at);
            return None;
        }
        let Assembly { parts, positions, bytes, .. } = self.open.remove(metadata.uuid())?;
        self.bytes -= bytes;
        Some((parts.into_values().collect::<Vec<_>>().concat().into(), positions))
    }

    /// Returns the chunks of messages that their producers have abandoned.
    pub(super) fn expire(&mut self, reading_since: Mono, now: Mono) -> Vec<Position> {
        let expired = self.open.extract_if(.., |_, one| now.since(one.touched_at.max(reading_since)) > CHUNK_TIMEOUT);
        expired.inspect(|(_, one)| self.bytes -= one.bytes).flat_map(|(_, one)| one.positions).collect()
    }
}
