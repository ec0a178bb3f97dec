//! Turns entries into messages: joins chunks, decompresses, and splits batches. An encrypted or corrupt entry is one message with
//! the stored bytes.

use base::{Mono, Position};
use bytes::Bytes;
use entry::batch::Batch;
use entry::chunks::Joiner;
use entry::compression::{DECOMPRESSED_BYTES_MAX, decompress_for_delivery};
use service::Message;
use std::time::Duration;
use wire::pulsar::{KeyValue, MessageMetadata};
use wire::stored::{EntryFormat, StoredHead};

/// The chunks of one partition that wait for the rest of their messages. Beyond it, chunks are delivered as messages.
const CHUNK_BYTES_MAX: usize = 2 * DECOMPRESSED_BYTES_MAX;
/// The chunks of a message that stays incomplete are discarded after this much reading.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(600);

fn pairs(properties: Vec<KeyValue>) -> Vec<(String, String)> {
    properties.into_iter().map(|pair| (pair.key, pair.value)).collect()
}

/// A Kafka batch has only the times of its events, from which no TTL may count.
pub(super) fn publish_time_ms(metadata: &MessageMetadata, head: Option<StoredHead>) -> u64 {
    head.filter(|head| head.format == EntryFormat::Kafka).map_or(metadata.publish_time, |head| head.broker_timestamp_ms)
}

/// By batch index; `None` for a message that compaction has removed.
pub(super) fn messages(metadata: MessageMetadata, stored: Bytes) -> Vec<Option<Message>> {
    let plain = metadata
        .encryption_keys
        .is_empty()
        .then(|| decompress_for_delivery(metadata.compression(), &stored, metadata.uncompressed_size()));
    let plain = plain.and_then(Result::ok);
    let count = metadata.num_messages_in_batch;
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

fn batch(plain: &Bytes, count: i32) -> Option<Vec<Option<Message>>> {
    let mut messages = Vec::new();
    for single in Batch::new(plain.clone(), count, Vec::new()).ok()? {
        let (index, single) = single.ok()?;
        messages.resize_with(index as usize, || None);
        messages.push(Some(Message {
            key: single.metadata.partition_key,
            properties: pairs(single.metadata.properties),
            payload: single.payload,
            event_time_ms: single.metadata.event_time.filter(|time| *time > 0),
            deliver_at_ms: None,
        }));
    }
    messages.resize_with(count as usize, || None);
    Some(messages)
}

/// Incomplete chunked messages by their UUID, with the position and arrival time of each chunk.
#[derive(Default)]
pub(super) struct Chunks(Joiner<String, (Position, Mono)>);

impl Chunks {
    /// Returns the payload of a complete message, and the positions of its other chunks.
    pub(super) fn add(
        &mut self,
        at: Position,
        metadata: &MessageMetadata,
        payload: Bytes,
        now: Mono,
    ) -> Option<(Bytes, Vec<Position>)> {
        let count = metadata.num_chunks_from_msg();
        let size = payload.len() + metadata.uuid().len() + 1024;
        let room =
            if self.0.incomplete().contains_key(metadata.uuid()) { 2 * CHUNK_BYTES_MAX } else { CHUNK_BYTES_MAX };
        if count <= 1
            || metadata.total_chunk_msg_size() as usize > DECOMPRESSED_BYTES_MAX
            || self.0.bytes() + size > room
        {
            return Some((payload, Vec::new()));
        }
        // A first chunk that is stored after the others begins a new attempt, possibly with another payload.
        let uuid = metadata.uuid().to_owned();
        let mut known = self.0.incomplete().get(&uuid).into_iter().flat_map(|message| &message.entries);
        if metadata.chunk_id() == 0 && known.all(|(position, _)| *position < at) {
            self.0.restart(&uuid);
        }
        let whole = self.0.add(uuid, (at, now), metadata, payload)?;
        Some((whole.payload(), whole.entries.into_iter().map(|(position, _)| position).collect()))
    }

    /// Returns the chunks of messages that their producers have abandoned.
    pub(super) fn expire(&mut self, reading_since: Mono, now: Mono) -> Vec<Position> {
        let expired = self.0.expire(|(_, arrived)| now.since(reading_since.max(*arrived)) > CHUNK_TIMEOUT);
        expired.into_iter().map(|(position, _)| position).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each chunk is its entry id and a payload that ends with its chunk id.
    fn join(arrivals: &[(i64, &'static str)]) -> Vec<Bytes> {
        let mut chunks = Chunks::default();
        let joined = arrivals.iter().filter_map(|&(entry, payload)| {
            let chunk_id = payload[1..].parse().ok();
            let metadata = MessageMetadata { chunk_id, num_chunks_from_msg: Some(3), ..Default::default() };
            chunks.add(Position::new(base::LedgerId(1), entry), &metadata, payload.into(), Mono(0))
        });
        joined.map(|(payload, _)| payload).collect()
    }

    #[test]
    fn a_reused_uuid_starts_a_new_message_but_a_redelivered_first_chunk_does_not() {
        assert_eq!(join(&[(1, "a1"), (2, "a2"), (3, "A0"), (4, "A1"), (5, "A2")]), ["A0A1A2"]);
        assert_eq!(join(&[(1, "a1"), (2, "a2"), (0, "a0")]), ["a0a1a2"]);
    }
}
