//! Decoding of stored entries: their keys, the value of one message, and a batch reduced to its live messages. Runs in the pool.
//!
//! As in Pulsar, a binary key is decoded as its Base64 text, and a message with a null or empty payload is a tombstone.
//! In a Kafka batch only a null value is.
//!
//! **Tests**  `tests/formats.rs`.

use crate::compacted::LiveEntry;
use base::{EntryData, Position};
use bytes::Bytes;
use entry::compression::{DECOMPRESSED_BYTES_MAX, compress, decompress};
use entry::{EntryFormat, kafka};
use managed::AckSet;
use std::borrow::Cow;
use std::collections::BTreeMap;
use wire::payload::{BATCH_MESSAGES_MAX, BatchBuilder, BatchMessage, BatchView, PayloadView, build_body};
use wire::pulsar::{CompressionType, KeyValue, MessageMetadata, SingleMessageMetadata};
use wire::stored::StoredHead;

/// A rewritten batch may be this much larger than the original. Frames leave more room than that above the largest message.
const GROWTH_BYTES_MAX: usize = 1 << 10;

/// The latest message of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Value {
    /// Of a chunked message: that of its last chunk.
    pub position: Position,
    pub batch_index: Option<u32>,
    /// Its offset for a Kafka consumer; `None` for a tombstone.
    pub offset: Option<u64>,
    pub publish_time_ms: u64,
    pub event_time_ms: Option<u64>,
    pub properties: BTreeMap<String, String>,
    pub schema_version: Option<u64>,
    /// The producer gave the key as bytes.
    pub has_binary_key: bool,
    /// Decompressed; `None` for a tombstone.
    pub payload: Option<Bytes>,
}

/// Why the broker cannot read a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    #[error("is encrypted end to end")]
    Encrypted,
    #[error("is larger than {DECOMPRESSED_BYTES_MAX} bytes")]
    TooLarge,
    #[error("cannot be decoded")]
    Malformed,
}

/// An entry in Pulsar's format, with decoded metadata.
pub(crate) struct Decoded {
    pub metadata: MessageMetadata,
    payload: Bytes,
    pub is_kafka: bool,
}

impl Decoded {
    /// Adds the bytes that were decompressed to `cost`.
    pub(crate) fn of(data: &EntryData, cost: &mut usize) -> Result<Self, Unreadable> {
        let is_kafka = EntryFormat::of_head(&data.head) == EntryFormat::Kafka;
        let body = if is_kafka {
            let body = kafka::unpack(&data.body).ok();
            *cost += body.as_ref().map_or(kafka::RECORDS_BYTES_MAX, Bytes::len);
            body.map(Cow::Owned)
        } else {
            entry::try_to_pulsar(data)
        };
        let body = body.ok_or(Unreadable::Malformed)?;
        let PayloadView { metadata, payload, .. } = PayloadView::parse(&body).map_err(|_| Unreadable::Malformed)?;
        Ok(Self { metadata, payload, is_kafka })
    }

    /// For a message of this batch.
    pub(crate) fn deletes_key(&self, message: &BatchMessage) -> bool {
        message.metadata.null_value() || (message.payload.is_empty() && !self.is_kafka)
    }

    pub(crate) fn is_chunk(&self) -> bool {
        self.metadata.num_chunks_from_msg() > 1
    }

    pub(crate) fn is_batch(&self) -> bool {
        self.metadata.num_messages_in_batch.is_some() && !self.is_chunk()
    }

    /// For an entry that is neither a batch nor a chunk.
    pub(crate) fn is_tombstone(&self) -> bool {
        let metadata = &self.metadata;
        let is_encoded = metadata.compression() != CompressionType::None || !metadata.encryption_keys.is_empty();
        metadata.null_value() || self.payload.is_empty() || (is_encoded && metadata.uncompressed_size == Some(0))
    }

    /// Adds the bytes that were decompressed to `cost`.
    fn plain(&self, cost: &mut usize) -> Result<Bytes, Unreadable> {
        let codec = self.metadata.compression();
        let size = self.metadata.uncompressed_size();
        if !self.metadata.encryption_keys.is_empty() {
            return Err(Unreadable::Encrypted);
        }
        if codec == CompressionType::None {
            return Ok(self.payload.clone());
        }
        if size as usize > DECOMPRESSED_BYTES_MAX {
            return Err(Unreadable::TooLarge);
        }
        let plain = decompress(codec, &self.payload, size).map_err(|_| Unreadable::Malformed);
        // The declared size may be false, and a failed decompression may have run up to the limit.
        *cost += plain.as_ref().map_or(DECOMPRESSED_BYTES_MAX, |plain| plain.len().max(size as usize));
        plain
    }

    pub(crate) fn batch(
        &self,
        cost: &mut usize,
    ) -> Result<impl Iterator<Item = Result<BatchMessage, Unreadable>> + use<>, Unreadable> {
        let count = u32::try_from(self.metadata.num_messages_in_batch()).ok();
        let count = count.filter(|count| (1..=BATCH_MESSAGES_MAX).contains(count)).ok_or(Unreadable::Malformed)?;
        Ok(BatchView::new(self.plain(cost)?, count).map(|message| message.map_err(|_| Unreadable::Malformed)))
    }
}

/// The value in an entry, or in the chunks of a message, given in log order. `None` if it is no longer stored in full.
pub(crate) fn extract(entries: &[LiveEntry], batch_index: Option<u32>) -> Result<Option<Value>, Unreadable> {
    let Some(last) = entries.last() else { return Ok(None) };
    let mut decoded = Decoded::of(&last.data, &mut 0)?;
    if decoded.is_chunk() {
        let Some(payload) = join_chunks(entries, decoded.metadata.num_chunks_from_msg())? else { return Ok(None) };
        decoded.payload = payload;
    }
    let metadata = &decoded.metadata;
    let value = |properties: &[KeyValue], event_time: u64, has_binary_key, payload: &[u8]| Value {
        position: last.position,
        batch_index,
        offset: StoredHead::decode(&last.data.head)
            .ok()
            .map(|head| head.first_index() + u64::from(batch_index.unwrap_or(0))),
        publish_time_ms: metadata.publish_time,
        event_time_ms: Some(event_time).filter(|time| *time > 0),
        properties: properties.iter().map(|pair| (pair.key.clone(), pair.value.clone())).collect(),
        schema_version: metadata
            .schema_version
            .as_deref()
            .and_then(|bytes| bytes.try_into().ok())
            .map(u64::from_be_bytes),
        has_binary_key,
        payload: Some(Bytes::copy_from_slice(payload)),
    };
    let Some(index) = batch_index else {
        let is_binary = metadata.partition_key_b64_encoded();
        return Ok(Some(value(&metadata.properties, metadata.event_time(), is_binary, &decoded.plain(&mut 0)?)));
    };
    if last.live.as_ref().is_some_and(|live| !live.is_unacked(index)) {
        return Ok(None);
    }
    let BatchMessage { metadata: single, payload } =
        decoded.batch(&mut 0)?.nth(index as usize).ok_or(Unreadable::Malformed)??;
    Ok(Some(value(&single.properties, single.event_time(), single.partition_key_b64_encoded(), &payload)))
}

/// A producer may have resent chunks; the last copy of each counts.
fn join_chunks(entries: &[LiveEntry], count: i32) -> Result<Option<Bytes>, Unreadable> {
    let mut chunks = BTreeMap::new();
    for entry in entries {
        let Decoded { metadata, payload, .. } = Decoded::of(&entry.data, &mut 0)?;
        chunks.insert(metadata.chunk_id(), payload);
    }
    let is_complete = chunks.keys().copied().eq(0..count);
    Ok(is_complete.then(|| chunks.into_values().collect::<Vec<_>>().concat().into()))
}

/// Reduces a batch to the messages with the given ascending indexes. Adds the bytes that were decompressed to `cost`.
pub(crate) fn retain(mut entry: LiveEntry, indexes: &[u32], cost: &mut usize) -> LiveEntry {
    let Some(last) = indexes.last().filter(|_| indexes.len() < entry.messages() as usize) else { return entry };
    let mut words = vec![0_i64; *last as usize / 64 + 1];
    indexes.iter().for_each(|index| words[*index as usize / 64] |= 1 << (index % 64));
    let live = AckSet::from_wire(&words);
    // If the batch cannot be rewritten, the live set alone hides the other messages.
    if EntryFormat::of_head(&entry.data.head) == EntryFormat::Kafka {
        entry.data = rewrite_kafka(&entry.data, &live, cost).unwrap_or(entry.data);
    } else if let Ok(Some(body)) = rewrite(&entry.data, &live, *last, GROWTH_BYTES_MAX, cost) {
        entry.data = EntryData::new(entry::with_format(&entry.data.head, EntryFormat::Pulsar), body);
    }
    entry.live = Some(live);
    entry
}

/// The key of each message of an entry. Adds the bytes that were decompressed to `cost`.
///
/// # Errors
/// The entry cannot be decoded.
pub fn keys_of(data: &EntryData, cost: &mut usize) -> Result<Vec<Option<String>>, Unreadable> {
    let decoded = Decoded::of(data, cost)?;
    if !decoded.is_batch() {
        return Ok(vec![decoded.metadata.partition_key]);
    }
    decoded.batch(cost)?.map(|message| Ok(message?.metadata.partition_key)).collect()
}

/// A batch with only the messages at these ascending indexes. Adds the bytes that were decompressed to `cost`.
///
/// # Errors
/// The entry cannot be decoded.
pub fn only_messages(data: EntryData, indexes: &[u32], cost: &mut usize) -> Result<EntryData, Unreadable> {
    only_live(retain(LiveEntry { position: Position::EARLIEST, data, live: None }, indexes, cost))
}

/// An entry of the compacted log without the messages that only its live set hides, for a reader that gets no such set.
///
/// # Errors
/// The entry cannot be decoded.
pub fn only_live(LiveEntry { data, live, .. }: LiveEntry) -> Result<EntryData, Unreadable> {
    let Some(live) = live else { return Ok(data) };
    if EntryFormat::of_head(&data.head) == EntryFormat::Kafka {
        return kafka::only_live(data, &live.to_wire()).map_err(|_| Unreadable::Malformed);
    }
    let mut last = 0;
    let mut has_dead = false;
    for (message, index) in Decoded::of(&data, &mut 0)?.batch(&mut 0)?.zip(0..) {
        if live.is_unacked(index) {
            last = index;
        } else {
            has_dead |= !message?.metadata.compacted_out();
        }
    }
    if !has_dead {
        return Ok(data);
    }
    let body = rewrite(&data, &live, last, usize::MAX, &mut 0)?.ok_or(Unreadable::Malformed)?;
    Ok(EntryData::new(entry::with_format(&data.head, EntryFormat::Pulsar), body))
}

/// A Kafka batch keeps its format, because Pulsar's cannot hold every header. It must not outgrow a frame in either format.
fn rewrite_kafka(data: &EntryData, live: &AckSet, cost: &mut usize) -> Option<EntryData> {
    Decoded::of(data, cost).ok()?;
    let kept = EntryData::new(data.head.clone(), kafka::retain(&data.body, |index| live.is_unacked(index)).ok()?);
    let fits = kept.body.len() <= data.body.len() + GROWTH_BYTES_MAX
        && entry::try_to_pulsar(&kept)?.len() <= entry::try_to_pulsar(data)?.len() + GROWTH_BYTES_MAX;
    fits.then_some(kept)
}

/// Replaces every dead message by a placeholder, so that the others keep their batch indexes. Those after `last` are cut off,
/// because a client completes a cumulative acknowledgement only with the last index of a batch.
fn rewrite(
    data: &EntryData,
    live: &AckSet,
    last: u32,
    growth_max: usize,
    cost: &mut usize,
) -> Result<Option<Bytes>, Unreadable> {
    let decoded = Decoded::of(data, cost)?;
    let mut batch = BatchBuilder::default();
    for (message, index) in decoded.batch(cost)?.zip(0..=last) {
        let BatchMessage { metadata, payload } = message?;
        if live.is_unacked(index) {
            batch.push(metadata, &payload);
        } else {
            batch.push(SingleMessageMetadata { compacted_out: Some(true), ..SingleMessageMetadata::default() }, &[]);
        }
    }
    let num_messages_in_batch = Some(batch.messages().cast_signed());
    let plain = batch.finish();
    let uncompressed_size = u32::try_from(plain.len()).ok();
    let metadata = MessageMetadata { num_messages_in_batch, uncompressed_size, ..decoded.metadata };
    let payload = compress(metadata.compression(), plain);
    let payload = payload.filter(|payload| payload.len() <= decoded.payload.len().saturating_add(growth_max));
    Ok(payload.map(|payload| build_body(&metadata, &payload)))
}
