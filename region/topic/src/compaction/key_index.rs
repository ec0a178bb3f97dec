//! Key index of a compaction run: finds the messages that a later one with the same key supersedes.
//!
//! Entries are added in log order; messages to hide are returned oldest first. As in Pulsar, a tombstone (an empty message) hides
//! its key's value and itself, and a message without a key is hidden. Encrypted or oversized batches, whose keys are not read,
//! and chunked messages are always kept, and so is a tombstone that may apply to one of them.
//!
//! **Invariants**
//! - I1  a value is returned before its tombstone, so a crash between two cursor writes never resurrects a deleted value.
//! - I2  keys take at most [`KEYS_BYTES_MAX`].

use base::{FixedMap, FixedSet, Position};
use bytes::Bytes;
use entry::compression::decompress_within;
use managed::AckSet;
use std::collections::BTreeMap;
use wire::payload::{BatchView, PayloadView};

/// Memory limit for the keys of one topic, including per-key overhead.
pub(crate) const KEYS_BYTES_MAX: usize = 256 << 20;
const KEY_BYTES: usize = 96;
/// The largest batch that is decompressed: this runs on the node's thread. Clients build batches of at most 5 MiB by default.
const BATCH_BYTES_MAX: usize = 6 << 20;
/// Processing one message of a batch takes about as long as decompressing this many bytes.
const MESSAGE_COST: usize = 128;

/// A message's position and batch index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MessageLocation {
    pub position: Position,
    /// −1 if the entry is not a batch.
    pub index: i32,
    /// Number of messages in the batch.
    messages: u32,
}

/// The keys exceed their memory limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("its keys take more than {KEYS_BYTES_MAX} bytes: use shorter or fewer keys, or more partitions")]
pub(crate) struct TooManyKeys;

/// The parts of a message that compaction needs.
#[derive(Debug)]
pub(crate) struct KeyedMessage {
    key: Option<String>,
    is_tombstone: bool,
}

#[derive(Debug)]
enum Content {
    Single(KeyedMessage),
    Batch(Vec<KeyedMessage>),
    /// A chunk of a chunked message.
    Chunk(Option<String>),
    Opaque,
}

/// The newest value of each key so far.
#[derive(Debug, Default)]
pub(crate) struct KeyIndex {
    newest: FixedMap<String, MessageLocation>,
    /// Keys of chunked messages.
    chunked_keys: FixedSet<String>,
    has_opaque: bool,
    /// The last entry that is kept unconditionally.
    last_pinned: Option<MessageLocation>,
    hidden: BTreeMap<Position, AckSet>,
    key_bytes: usize,
    pub hidden_messages: u64,
    /// Work done on batches, in decompressed bytes; the caller resets it.
    pub cost: usize,
}

impl KeyIndex {
    /// Adds the next entry; `remaining` is the part of its batch that earlier runs kept.
    ///
    /// # Errors
    /// [`TooManyKeys`] (I2).
    pub(crate) fn add_entry(
        &mut self,
        position: Position,
        body: &Bytes,
        remaining: Option<&AckSet>,
    ) -> Result<(), TooManyKeys> {
        let whole = MessageLocation { position, index: -1, messages: 1 };
        match content(body, &mut self.cost) {
            Content::Single(message) => self.add_message(message, whole),
            Content::Batch(batch) => {
                let messages = u32::try_from(batch.len()).unwrap_or(u32::MAX);
                for (message, index) in batch.into_iter().zip(0_u32..) {
                    if remaining.is_none_or(|left| left.is_unacked(index)) {
                        self.add_message(message, MessageLocation { position, index: index.cast_signed(), messages });
                    }
                }
            }
            Content::Chunk(key) => {
                self.last_pinned = Some(whole);
                if let Some(key) = key {
                    self.key_bytes += key.len() + KEY_BYTES;
                    self.chunked_keys.insert(key);
                }
            }
            Content::Opaque => {
                self.last_pinned = Some(whole);
                self.has_opaque = true;
            }
        }
        if self.key_bytes > KEYS_BYTES_MAX { Err(TooManyKeys) } else { Ok(()) }
    }

    fn add_message(&mut self, message: KeyedMessage, location: MessageLocation) {
        let Some(key) = message.key else { return self.hide(location) };
        if message.is_tombstone && !self.has_opaque && !self.chunked_keys.contains(&key) {
            if let Some(ended) = self.newest.remove(&key) {
                self.key_bytes -= key.len() + KEY_BYTES;
                self.hide(ended); // I1
            }
            return self.hide(location);
        }
        let bytes = key.len() + KEY_BYTES;
        match self.newest.insert(key, location) {
            Some(replaced) => self.hide(replaced),
            None => self.key_bytes += bytes,
        }
    }

    fn hide(&mut self, location: MessageLocation) {
        self.hidden_messages += 1;
        let left = self.hidden.entry(location.position).or_insert_with(|| AckSet::all_unacked(location.messages));
        left.ack(u32::try_from(location.index).unwrap_or(0));
    }

    /// Number of entries that wait to be hidden.
    pub(crate) fn pending_hidden(&self) -> usize {
        self.hidden.len()
    }

    /// Takes the oldest entries to hide, as acknowledgements (I1).
    pub(crate) fn take_hidden(&mut self, entries_max: usize) -> Vec<(Position, Option<AckSet>)> {
        let first = std::iter::from_fn(|| self.hidden.pop_first()).take(entries_max);
        first.map(|(position, left)| (position, Some(left).filter(|left| !left.is_empty()))).collect()
    }

    /// The last message that is not hidden.
    pub(crate) fn last(&self) -> Option<MessageLocation> {
        self.newest.values().copied().max().max(self.last_pinned)
    }
}

fn content(body: &Bytes, cost: &mut usize) -> Content {
    let Ok(view) = PayloadView::parse(body) else { return Content::Opaque };
    let (metadata, payload) = (&view.metadata, &view.payload);
    if metadata.num_chunks_from_msg() > 1 {
        return Content::Chunk(view.metadata.partition_key);
    }
    if let Some(messages) = metadata.num_messages_in_batch {
        return batch(&view, messages, cost).map_or(Content::Opaque, Content::Batch);
    }
    let is_compressed = metadata.compression.is_some_and(|kind| kind != 0);
    let is_tombstone =
        metadata.null_value() || payload.is_empty() || (is_compressed && metadata.uncompressed_size() == 0);
    Content::Single(KeyedMessage { key: view.metadata.partition_key, is_tombstone })
}

/// The messages of a batch, if the broker can decode them.
pub(crate) fn batch(
    PayloadView { metadata, payload, .. }: &PayloadView,
    messages: i32,
    cost: &mut usize,
) -> Option<Vec<KeyedMessage>> {
    if !metadata.encryption_keys.is_empty() {
        return None;
    }
    let plain = decompress_within(metadata.compression(), payload, metadata.uncompressed_size(), BATCH_BYTES_MAX);
    *cost += plain.as_ref().map_or(BATCH_BYTES_MAX, Bytes::len); // A failed decompression may have run up to the limit.
    let one = |message: Result<wire::payload::BatchMessage, _>| {
        let message = message.ok()?;
        *cost += MESSAGE_COST;
        let is_tombstone = message.metadata.null_value() || message.payload.is_empty();
        Some(KeyedMessage { key: message.metadata.partition_key, is_tombstone })
    };
    BatchView::new(plain.ok()?, u32::try_from(messages).ok()?).map(one).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;
    use wire::payload::build_body;
    use wire::pulsar::{EncryptionKeys, MessageMetadata};

    fn at(entry: i64) -> Position {
        Position::new(LedgerId(7), entry)
    }

    fn take(keys: &mut KeyIndex, entry: i64, metadata: MessageMetadata, value: &[u8]) {
        let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..metadata };
        keys.add_entry(at(entry), &build_body(&metadata, value), None).unwrap();
    }

    fn hidden(keys: &mut KeyIndex) -> Vec<i64> {
        keys.take_hidden(100).into_iter().map(|(position, _)| position.entry.0).collect()
    }

    #[test]
    fn a_tombstone_is_kept_while_it_may_delete_a_pinned_value() {
        let piece = MessageMetadata { num_chunks_from_msg: Some(2), ..MessageMetadata::default() };
        let keys = vec![EncryptionKeys { key: "pub".to_owned(), ..EncryptionKeys::default() }];
        let sealed =
            MessageMetadata { encryption_keys: keys, num_messages_in_batch: Some(1), ..MessageMetadata::default() };
        for fixed in [piece, sealed] {
            let mut key_index = KeyIndex::default();
            take(&mut key_index, 0, fixed, b"large");
            take(&mut key_index, 1, MessageMetadata::default(), b"");
            assert!(hidden(&mut key_index).is_empty());
            take(&mut key_index, 2, MessageMetadata::default(), b"new");
            assert_eq!(hidden(&mut key_index), [1]);
            assert_eq!(key_index.last().unwrap().position, at(2));
        }
    }

    #[test]
    fn a_value_is_hidden_before_its_tombstone() {
        let mut keys = KeyIndex::default();
        take(&mut keys, 0, MessageMetadata::default(), b"old");
        take(&mut keys, 5, MessageMetadata::default(), b"");
        assert_eq!(keys.take_hidden(1), [(at(0), None)], "KeyIndex I1");
        assert_eq!(keys.take_hidden(1), [(at(5), None)]);
        assert_eq!((keys.last(), keys.key_bytes), (None, 0));
    }

    #[test]
    fn keys_take_a_bounded_part_of_memory() {
        let mut keys = KeyIndex { key_bytes: KEYS_BYTES_MAX, ..KeyIndex::default() };
        let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..MessageMetadata::default() };
        assert_eq!(keys.add_entry(at(0), &build_body(&metadata, b"v"), None), Err(TooManyKeys), "KeyIndex I2");
    }
}
