//! Which messages of a log a later one with the same key has replaced.
//!
//! **What**  Entries go in, in the order of the log; what is to be hidden comes out, oldest first. A message without content hides the
//! value of its key and itself, and a message without a key is hidden, as in Pulsar. Keys inside an encrypted or oversized batch are not read,
//! and a large message is several entries: these stay, and so does a message without content that may end one of them.
//!
//! **Invariants**
//! - I1  a value comes out before the message without content that ended it: whatever storage has of them when a process dies, no
//!   value comes back.
//! - I2  keys take at most [`KEYS_BYTES_MAX`].

use crate::compression::decompress_within;
use base::{FixedMap, FixedSet, Position};
use bytes::Bytes;
use managed::AckSet;
use std::collections::BTreeMap;
use wire::payload::{BatchView, PayloadView};

/// Memory for the keys of one topic, with what each takes beside its text.
pub(crate) const KEYS_BYTES_MAX: usize = 256 << 20;
const KEY_BYTES: usize = 96;
/// The largest batch that is decompressed: this runs on the node's thread. Clients build batches of at most 5 MiB by default.
const BATCH_BYTES_MAX: usize = 6 << 20;
/// One message of a batch costs about as much time as decompressing so many bytes.
const MESSAGE_COST: usize = 128;

/// Where a message stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub position: Position,
    /// −1 when the entry is no batch.
    pub index: i32,
    /// Of the whole batch.
    messages: u32,
}

/// The keys do not fit in the memory that they may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("its keys take more than {KEYS_BYTES_MAX} bytes: use shorter or fewer keys, or more partitions")]
pub(crate) struct TooManyKeys;

/// What compaction looks at.
#[derive(Debug)]
struct Keyed {
    key: Option<String>,
    is_empty: bool,
}

#[derive(Debug)]
enum Content {
    One(Keyed),
    Batch(Vec<Keyed>),
    /// A part of a large message.
    Piece(Option<String>),
    Sealed,
}

/// The newest value of each key so far.
#[derive(Debug, Default)]
pub(crate) struct Sieve {
    newest: FixedMap<String, Place>,
    /// Keys of large messages.
    in_pieces: FixedSet<String>,
    has_sealed: bool,
    /// The last one that stays whatever comes.
    fixed: Option<Place>,
    hidden: BTreeMap<Position, AckSet>,
    key_bytes: usize,
    pub hidden_messages: u64,
    /// Work done on batches, in decompressed bytes; the caller resets it.
    pub cost: usize,
}

impl Sieve {
    /// Takes the next entry; `shown` is what earlier compactions have left of it.
    ///
    /// # Errors
    /// [`TooManyKeys`] (I2).
    pub(crate) fn take(&mut self, position: Position, body: &Bytes, shown: Option<&AckSet>) -> Result<(), TooManyKeys> {
        let whole = Place { position, index: -1, messages: 1 };
        match content(body, &mut self.cost) {
            Content::One(message) => self.sift(message, whole),
            Content::Batch(batch) => {
                let messages = u32::try_from(batch.len()).unwrap_or(u32::MAX);
                for (message, index) in batch.into_iter().zip(0_u32..) {
                    if shown.is_none_or(|left| left.is_unacked(index)) {
                        self.sift(message, Place { position, index: index.cast_signed(), messages });
                    }
                }
            }
            Content::Piece(key) => {
                self.fixed = Some(whole);
                if let Some(key) = key {
                    self.key_bytes += key.len() + KEY_BYTES;
                    self.in_pieces.insert(key);
                }
            }
            Content::Sealed => {
                self.fixed = Some(whole);
                self.has_sealed = true;
            }
        }
        if self.key_bytes > KEYS_BYTES_MAX { Err(TooManyKeys) } else { Ok(()) }
    }

    fn sift(&mut self, message: Keyed, place: Place) {
        let Some(key) = message.key else { return self.hide(place) };
        if message.is_empty && !self.has_sealed && !self.in_pieces.contains(&key) {
            if let Some(ended) = self.newest.remove(&key) {
                self.key_bytes -= key.len() + KEY_BYTES;
                self.hide(ended); // I1
            }
            return self.hide(place);
        }
        let bytes = key.len() + KEY_BYTES;
        match self.newest.insert(key, place) {
            Some(replaced) => self.hide(replaced),
            None => self.key_bytes += bytes,
        }
    }

    fn hide(&mut self, place: Place) {
        self.hidden_messages += 1;
        let left = self.hidden.entry(place.position).or_insert_with(|| AckSet::all_unacked(place.messages));
        left.ack(u32::try_from(place.index).unwrap_or(0));
    }

    /// Entries that wait to be hidden.
    pub(crate) fn waiting(&self) -> usize {
        self.hidden.len()
    }

    /// The oldest of them, as acknowledgements (I1).
    pub(crate) fn take_hidden(&mut self, entries_max: usize) -> Vec<(Position, Option<AckSet>)> {
        let first = std::iter::from_fn(|| self.hidden.pop_first()).take(entries_max);
        first.map(|(position, left)| (position, Some(left).filter(|left| !left.is_empty()))).collect()
    }

    /// The last message that is not hidden.
    pub(crate) fn last(&self) -> Option<Place> {
        self.newest.values().copied().max().max(self.fixed)
    }
}

fn content(body: &Bytes, cost: &mut usize) -> Content {
    let Ok(view) = PayloadView::parse(body) else { return Content::Sealed };
    let (metadata, payload) = (&view.metadata, &view.payload);
    if metadata.num_chunks_from_msg() > 1 {
        return Content::Piece(view.metadata.partition_key);
    }
    if let Some(messages) = metadata.num_messages_in_batch {
        return batch(&view, messages, cost).map_or(Content::Sealed, Content::Batch);
    }
    let is_packed = metadata.compression.is_some_and(|kind| kind != 0);
    let is_empty = metadata.null_value() || payload.is_empty() || (is_packed && metadata.uncompressed_size() == 0);
    Content::One(Keyed { key: view.metadata.partition_key, is_empty })
}

/// The messages of a batch, if they can be read here.
fn batch(PayloadView { metadata, payload, .. }: &PayloadView, messages: i32, cost: &mut usize) -> Option<Vec<Keyed>> {
    if !metadata.encryption_keys.is_empty() {
        return None;
    }
    let plain = decompress_within(metadata.compression(), payload, metadata.uncompressed_size(), BATCH_BYTES_MAX);
    *cost += plain.as_ref().map_or(BATCH_BYTES_MAX, Bytes::len); // A failure may have come at the limit.
    let one = |message: Result<wire::payload::BatchMessage, _>| {
        let message = message.ok()?;
        *cost += MESSAGE_COST;
        let is_empty = message.metadata.null_value() || message.payload.is_empty();
        Some(Keyed { key: message.metadata.partition_key, is_empty })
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

    fn take(sieve: &mut Sieve, entry: i64, metadata: MessageMetadata, value: &[u8]) {
        let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..metadata };
        sieve.take(at(entry), &build_body(&metadata, value), None).unwrap();
    }

    fn hidden(sieve: &mut Sieve) -> Vec<i64> {
        sieve.take_hidden(100).into_iter().map(|(position, _)| position.entry.0).collect()
    }

    #[test]
    fn a_message_without_content_stays_while_it_may_end_a_value_that_stays() {
        let piece = MessageMetadata { num_chunks_from_msg: Some(2), ..MessageMetadata::default() };
        let keys = vec![EncryptionKeys { key: "pub".to_owned(), ..EncryptionKeys::default() }];
        let sealed =
            MessageMetadata { encryption_keys: keys, num_messages_in_batch: Some(1), ..MessageMetadata::default() };
        for fixed in [piece, sealed] {
            let mut sieve = Sieve::default();
            take(&mut sieve, 0, fixed, b"large");
            take(&mut sieve, 1, MessageMetadata::default(), b"");
            assert!(hidden(&mut sieve).is_empty());
            take(&mut sieve, 2, MessageMetadata::default(), b"new");
            assert_eq!(hidden(&mut sieve), [1]);
            assert_eq!(sieve.last().unwrap().position, at(2));
        }
    }

    #[test]
    fn a_value_comes_out_before_what_ended_it() {
        let mut sieve = Sieve::default();
        take(&mut sieve, 0, MessageMetadata::default(), b"old");
        take(&mut sieve, 5, MessageMetadata::default(), b"");
        assert_eq!(sieve.take_hidden(1), [(at(0), None)], "Sieve I1");
        assert_eq!(sieve.take_hidden(1), [(at(5), None)]);
        assert_eq!((sieve.last(), sieve.key_bytes), (None, 0));
    }

    #[test]
    fn keys_take_a_bounded_part_of_memory() {
        let mut sieve = Sieve { key_bytes: KEYS_BYTES_MAX, ..Sieve::default() };
        let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..MessageMetadata::default() };
        assert_eq!(sieve.take(at(0), &build_body(&metadata, b"v"), None), Err(TooManyKeys), "Sieve I2");
    }
}
