//! Joins the chunks of large messages. Chunks may be interleaved, repeated or out of order.
//!
//! The caller bounds the memory, since only it knows what may happen to the chunks of a message that it gives up.

use bytes::Bytes;
use std::collections::BTreeMap;
use wire::pulsar::MessageMetadata;

/// Estimates of the memory for bookkeeping.
const MESSAGE_OVERHEAD_BYTES: usize = 1024;
const CHUNK_OVERHEAD_BYTES: usize = 128;

/// Incomplete messages by a key `K` that includes their UUID. `E` describes the entry of a chunk.
#[derive(Debug)]
pub struct Joiner<K, E> {
    incomplete: BTreeMap<K, ChunkedMessage<E>>,
    bytes: usize,
}

#[derive(Debug)]
pub struct ChunkedMessage<E> {
    /// In order of arrival, with duplicates, and without the entry that completed the message.
    pub entries: Vec<E>,
    parts: BTreeMap<i32, Bytes>,
    count: i32,
    payload_bytes: usize,
    overhead_bytes: usize,
}

impl<E> ChunkedMessage<E> {
    pub fn has_first_chunk(&self) -> bool {
        self.parts.contains_key(&0)
    }

    /// The joined payload, still compressed.
    pub fn payload(&self) -> Bytes {
        self.parts.values().map(|part| &part[..]).collect::<Vec<_>>().concat().into()
    }

    pub fn payload_bytes(&self) -> usize {
        self.payload_bytes
    }

    fn bytes(&self) -> usize {
        self.payload_bytes + self.overhead_bytes
    }

    /// Returns the bytes that are freed.
    fn clear_parts(&mut self) -> usize {
        self.parts.clear();
        std::mem::take(&mut self.payload_bytes)
    }

    fn insert(&mut self, metadata: &MessageMetadata, chunk: Bytes) {
        // A restarted producer may use the UUID of a message that it never finished.
        if self.count != metadata.num_chunks_from_msg() {
            self.count = metadata.num_chunks_from_msg();
            self.clear_parts();
        }
        self.overhead_bytes += CHUNK_OVERHEAD_BYTES;
        if (0..self.count).contains(&metadata.chunk_id()) {
            self.payload_bytes += chunk.len();
            self.payload_bytes -= self.parts.insert(metadata.chunk_id(), chunk).map_or(0, |replaced| replaced.len());
        }
    }
}

impl<K, E> Default for Joiner<K, E> {
    fn default() -> Self {
        Self { incomplete: BTreeMap::new(), bytes: 0 }
    }
}

impl<K: Ord, E> Joiner<K, E> {
    /// Adds a chunk, and returns its message if that is now complete.
    pub fn add(&mut self, key: K, entry: E, metadata: &MessageMetadata, chunk: Bytes) -> Option<ChunkedMessage<E>> {
        let mut message = self.remove(&key).unwrap_or_else(|| ChunkedMessage {
            entries: Vec::new(),
            parts: BTreeMap::new(),
            count: 0,
            payload_bytes: 0,
            overhead_bytes: MESSAGE_OVERHEAD_BYTES + metadata.uuid().len(),
        });
        message.insert(metadata, chunk);
        if message.parts.len() == message.count as usize {
            return Some(message);
        }
        message.entries.push(entry);
        self.bytes += message.bytes();
        self.incomplete.insert(key, message);
        None
    }

    /// Drops the payload that a message has so far, and keeps its entries.
    pub fn restart(&mut self, key: &K) {
        self.bytes -= self.incomplete.get_mut(key).map_or(0, ChunkedMessage::clear_parts);
    }

    pub fn remove(&mut self, key: &K) -> Option<ChunkedMessage<E>> {
        let message = self.incomplete.remove(key)?;
        self.bytes -= message.bytes();
        Some(message)
    }

    /// Gives up the messages whose latest entry `is_stale`, and returns their entries.
    pub fn expire(&mut self, is_stale: impl Fn(&E) -> bool) -> Vec<E> {
        let expired = self.incomplete.extract_if(.., |_, message| message.entries.last().is_some_and(&is_stale));
        let mut entries = Vec::new();
        for (_, message) in expired {
            self.bytes -= message.bytes();
            entries.extend(message.entries);
        }
        entries
    }

    pub fn incomplete(&self) -> &BTreeMap<K, ChunkedMessage<E>> {
        &self.incomplete
    }

    /// About the memory that the incomplete messages take.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a1` is chunk 1 of message `a`. Returns the payload and the earlier entries of each completed message.
    fn add(joiner: &mut Joiner<String, u32>, count: i32, chunks: &str) -> Vec<String> {
        let complete = (0..).zip(chunks.split(' ')).filter_map(|(entry, name)| {
            let chunk_id = name[1..].parse().ok();
            let metadata = MessageMetadata { chunk_id, num_chunks_from_msg: Some(count), ..Default::default() };
            joiner.add(name[..1].to_lowercase(), entry, &metadata, name.to_owned().into())
        });
        complete.map(|whole| format!("{} {:?}", String::from_utf8_lossy(&whole.payload()), whole.entries)).collect()
    }

    #[test]
    fn interleaved_repeated_reordered_and_headless_chunks() {
        let mut joiner = Joiner::default();
        let whole = add(&mut joiner, 3, "x1 a0 b0 a1 x2 b1 a1 b0 a2 b1 b2 y0 y2 y7 c2 c0 c1");
        assert_eq!(whole, ["a0a1a2 [1, 3, 6]", "b0b1b2 [2, 5, 7, 9]", "c0c1c2 [14, 15]"]);
        assert_eq!(joiner.expire(|entry| *entry < 13), [0, 4]);
        assert_eq!(joiner.expire(|_| true), [11, 12, 13]);
        assert_eq!(joiner.bytes(), 0);
    }

    #[test]
    fn a_reused_uuid_does_not_mix_two_messages() {
        for count in [3, 4] {
            let mut joiner = Joiner::default();
            assert!(add(&mut joiner, count, if count == 3 { "a0 a1" } else { "a0 a1 a2" }).is_empty());
            assert!(add(&mut joiner, 3, "A0 A1 A2")[0].starts_with("A0A1A2 "));
        }
    }
}
