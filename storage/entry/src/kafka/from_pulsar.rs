//! Conversion of a Pulsar body to an uncompressed record batch.
//!
//! Properties become headers, and the event time, or else the publish time, becomes the timestamp.

use crate::compression::decompress_for_delivery;
use crate::convert::UNREADABLE_FORMAT;
use crate::record_batch::{Builder, Record};
use bytes::Bytes;
use wire::payload::{BatchView, PULSAR_BATCH_MESSAGES_MAX, PayloadView, decode_key};
use wire::pulsar::{CompressionType, KeyValue, MessageMetadata, SingleMessageMetadata};
use wire::stored::StoredHead;

/// Header of the records of an entry that is encrypted end to end. The first has the whole Pulsar body, which includes the
/// encrypted data keys, as its value; the others are empty.
pub const ENCRYPTED: &str = "meridian.encrypted";
/// Header of a record whose value is one chunk of a message: `INDEX/COUNT/UUID`, with indexes from 0.
pub const CHUNK: &str = "meridian.chunk";
/// Header of a chunk: the Pulsar codec with which to decompress the joined chunks, if any.
pub const COMPRESSION: &str = "meridian.compression";

/// The records of one entry.
struct Records<'a> {
    batch: Builder,
    head: &'a StoredHead,
    is_live: &'a dyn Fn(u32) -> bool,
    is_compacted: bool,
    publish_time_ms: u64,
}

pub(super) fn convert(body: &Bytes, head: &StoredHead, is_live: &dyn Fn(u32) -> bool, is_compacted: bool) -> Bytes {
    let mut records =
        Records { batch: Builder::default(), head, is_live, is_compacted, publish_time_ms: head.broker_timestamp_ms };
    if records.push_entry(body).is_none() {
        records.batch = Builder::default();
        let properties = vec![property(UNREADABLE_FORMAT, head.format.number())];
        records.push_opaque(&SingleMessageMetadata { properties, ..Default::default() }, body);
    }
    records.batch.finish(None)
}

impl Records<'_> {
    /// `None` if the body cannot be decoded.
    fn push_entry(&mut self, body: &Bytes) -> Option<()> {
        let PayloadView { metadata, payload, .. } = PayloadView::parse(body).ok()?;
        if metadata.marker_type.is_some() {
            return Some(());
        }
        self.publish_time_ms = metadata.publish_time;
        let mut whole = as_single(&metadata);
        let codec = CompressionType::try_from(metadata.compression.unwrap_or(0)).ok()?;
        let is_chunk = metadata.num_chunks_from_msg() > 1;
        if is_chunk {
            let place = format!("{}/{}/{}", metadata.chunk_id(), metadata.num_chunks_from_msg(), metadata.uuid());
            whole.properties.push(property(CHUNK, place));
            whole
                .properties
                .extend((codec != CompressionType::None).then(|| property(COMPRESSION, codec.as_str_name())));
        }
        if !metadata.encryption_keys.is_empty() {
            whole.properties.push(property(ENCRYPTED, true));
            self.push_opaque(&SingleMessageMetadata { null_value: None, ..whole }, body);
            return Some(());
        }
        let is_raw = is_chunk || payload.is_empty();
        let payload = if is_raw {
            payload
        } else {
            decompress_for_delivery(codec, &payload, metadata.uncompressed_size()).ok()?
        };
        let Some(count) = metadata.num_messages_in_batch.filter(|_| !is_chunk) else {
            self.push(0, &whole, &payload);
            return Some(());
        };
        let count = u32::try_from(count).ok().filter(|count| *count <= self.head.messages)?;
        for (message, index) in BatchView::new(payload, count).zip(0..) {
            let message = message.ok()?;
            self.push(index, &message.metadata, &message.payload);
        }
        Some(())
    }

    /// Pushes a record for each live message. The first one has the body.
    fn push_opaque(&mut self, first: &SingleMessageMetadata, body: &[u8]) {
        // Only the mark is repeated, so that large properties are not multiplied by the batch size.
        let properties = first.properties.last().cloned().into_iter().collect();
        let other = SingleMessageMetadata { properties, ..Default::default() };
        let is_live = self.is_live;
        let mut live = (0..self.head.messages.min(PULSAR_BATCH_MESSAGES_MAX)).filter(|index| is_live(*index));
        live.next().into_iter().for_each(|index| self.push(index, first, body));
        live.for_each(|index| self.push(index, &other, &[]));
    }

    fn push(&mut self, index: u32, message: &SingleMessageMetadata, payload: &[u8]) {
        if message.compacted_out() || !(self.is_live)(index) {
            return;
        }
        let key = message.partition_key.as_ref().filter(|_| !message.null_partition_key());
        let key = key.map(|key| decode_key(key.as_bytes(), message.partition_key_b64_encoded()));
        let time_ms = message.event_time.filter(|time| *time > 0).unwrap_or(self.publish_time_ms);
        let is_tombstone = message.null_value() || (self.is_compacted && key.is_some() && payload.is_empty());
        self.batch.push(&Record {
            offset_delta: index,
            timestamp_ms: i64::try_from(time_ms).unwrap_or(i64::MAX),
            key: key.as_deref(),
            value: (!is_tombstone).then_some(payload),
            headers: message.properties.iter().map(|pair| (pair.key.as_bytes(), Some(pair.value.as_bytes()))).collect(),
        });
    }
}

fn as_single(metadata: &MessageMetadata) -> SingleMessageMetadata {
    SingleMessageMetadata {
        properties: metadata.properties.clone(),
        partition_key: metadata.partition_key.clone(),
        partition_key_b64_encoded: metadata.partition_key_b64_encoded,
        null_partition_key: metadata.null_partition_key,
        event_time: metadata.event_time,
        null_value: metadata.null_value,
        ..SingleMessageMetadata::default()
    }
}

fn property(key: &str, value: impl ToString) -> KeyValue {
    KeyValue { key: key.to_owned(), value: value.to_string() }
}
