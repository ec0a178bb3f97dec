//! Marks the messages of an entry that a lost region has sent after a failover.

use crate::compression::{DECOMPRESSED_BYTES_MAX, compress, decompress};
use crate::kafka::{ProducerSequence, RestoredOrigin, sequence_of};
use crate::record_batch::Batch;
use base::{EntryData, RegionId};
use bytes::Bytes;
use wire::payload::{
    BATCH_MESSAGES_MAX, BatchBuilder, BatchMessage, BatchView, PayloadView, ReplicatedBody, build_body,
};
use wire::pulsar::KeyValue;
use wire::stored::EntryFormat;

/// The property or header of a late message. Its value is the region where the message was published.
pub const PROPERTY: &str = "meridian.late";

/// A marked entry may be this much larger than the largest message: clients allow more than that for metadata.
const GROWTH_BYTES_MAX: usize = 1 << 10;

/// Whether a consumer that accepts the stored entry, and messages of this size, accepts the marked one.
pub fn fits(marked: &EntryData, stored: &EntryData, message_bytes_max: usize) -> bool {
    marked.body.len() <= message_bytes_max.max(stored.body.len()) + GROWTH_BYTES_MAX
}

/// An entry to publish again in the place of a hidden one. It is marked if possible, and names its origin for compaction.
pub fn copy(data: &EntryData, origin: (RegionId, &str), message_bytes_max: usize, cost: &mut usize) -> EntryData {
    let (region, name) = origin;
    let marked = mark(data, name, cost).filter(|marked| fits(marked, data, message_bytes_max));
    let EntryData { head, body, .. } = marked.unwrap_or_else(|| data.clone());
    let body = match EntryFormat::of_head(&head) {
        EntryFormat::Kafka => RestoredOrigin { age: 0, region, is_in_order: false }.stamp(&body),
        EntryFormat::Pulsar => ReplicatedBody::new(&body, name).map_or_else(|_| body.clone(), |named| named.to_bytes()),
        EntryFormat::Plain | EntryFormat::Unknown(_) => body,
    };
    EntryData::new(head, body)
}

/// A stored entry with marked messages; `None` if it cannot be decoded. Adds the bytes that were decompressed to `cost`.
pub fn mark(data: &EntryData, region: &str, cost: &mut usize) -> Option<EntryData> {
    mark_batch(data, region, None, cost)
}

/// Like [`mark`], but a Kafka batch keeps its producer's sequence, so that the log recognizes a retry.
pub fn mark_to_store(data: &EntryData, region: &str, cost: &mut usize) -> Option<EntryData> {
    mark_batch(data, region, sequence_of(EntryFormat::of_head(&data.head), &data.body), cost)
}

fn mark_batch(
    data: &EntryData,
    region: &str,
    sequence: Option<ProducerSequence>,
    cost: &mut usize,
) -> Option<EntryData> {
    if EntryFormat::of_head(&data.head) != EntryFormat::Kafka {
        let body = mark_pulsar(crate::try_to_pulsar(data)?.as_ref(), region, cost)?;
        return Some(EntryData::new(crate::with_format(&data.head, EntryFormat::Pulsar), body));
    }
    let batch = Batch::parse(&data.body).ok()?;
    let records = batch.decompress().ok()?;
    let mut marked = batch.builder();
    *cost += records.len();
    let visited = batch.for_each(&records, |mut record| {
        record.headers.push((PROPERTY.as_bytes(), Some(region.as_bytes())));
        marked.push(&record);
    });
    visited.ok()?;
    Some(EntryData::new(
        data.head.clone(),
        if batch.is_compressed() { marked.finish_compressed(sequence) } else { marked.finish(sequence) },
    ))
}

/// Like [`mark`], for a body in Pulsar's format. The messages of a batch that is encrypted end to end cannot be marked.
pub fn mark_pulsar(body: &Bytes, region: &str, cost: &mut usize) -> Option<Bytes> {
    let PayloadView { mut metadata, payload, .. } = PayloadView::parse(body).ok()?;
    let property = || KeyValue { key: PROPERTY.to_owned(), value: region.to_owned() };
    let Some(count) = metadata.num_messages_in_batch.filter(|_| metadata.num_chunks_from_msg() <= 1) else {
        metadata.properties.push(property());
        return Some(build_body(&metadata, &payload));
    };
    let count = u32::try_from(count).ok().filter(|count| (1..=BATCH_MESSAGES_MAX).contains(count))?;
    let codec = metadata.compression();
    let size = metadata.uncompressed_size();
    if !metadata.encryption_keys.is_empty() || size as usize > DECOMPRESSED_BYTES_MAX {
        return None;
    }
    let plain =
        if codec == wire::pulsar::CompressionType::None { payload } else { decompress(codec, &payload, size).ok()? };
    *cost += plain.len();
    let mut marked = BatchBuilder::default();
    for message in BatchView::new(plain, count) {
        let BatchMessage { mut metadata, payload } = message.ok()?;
        metadata.properties.push(property());
        marked.push(metadata, &payload);
    }
    let plain = marked.finish();
    metadata.uncompressed_size = u32::try_from(plain.len()).ok();
    Some(build_body(&metadata, &compress(codec, plain)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record_batch::{Builder, Record};
    use wire::pulsar::{CompressionType, MessageMetadata, SingleMessageMetadata};

    fn is_marked(properties: &[KeyValue]) -> bool {
        matches!(properties, [one] if one.key == PROPERTY && one.value == "east")
    }

    #[test]
    fn a_single_message_and_each_message_of_a_compressed_batch_get_the_property() {
        let single = mark_pulsar(&build_body(&MessageMetadata::default(), b"one"), "east", &mut 0).unwrap();
        let view = PayloadView::parse(&single).unwrap();
        assert!(is_marked(&view.metadata.properties) && view.payload == b"one"[..]);

        let mut batch = BatchBuilder::default();
        (0..3).for_each(|number| batch.push(SingleMessageMetadata::default(), &[number]));
        let plain = batch.finish();
        let codec = CompressionType::Lz4;
        let metadata = MessageMetadata {
            num_messages_in_batch: Some(3),
            compression: Some(codec as i32),
            uncompressed_size: u32::try_from(plain.len()).ok(),
            ..Default::default()
        };
        let marked = mark_pulsar(&build_body(&metadata, &compress(codec, plain).unwrap()), "east", &mut 0).unwrap();
        let view = PayloadView::parse(&marked).unwrap();
        let plain = decompress(codec, &view.payload, view.metadata.uncompressed_size()).unwrap();
        let messages: Vec<_> = BatchView::new(plain, 3).map(Result::unwrap).collect();
        assert!(messages.iter().all(|message| is_marked(&message.metadata.properties)));
        assert_eq!(Vec::from_iter(messages.iter().map(|message| message.payload[0])), [0, 1, 2]);
    }

    #[test]
    fn a_kafka_record_keeps_its_offset_time_and_headers() {
        let headers = vec![(&b"own"[..], None)];
        let mut record = Record { offset_delta: 2, timestamp_ms: 7, key: Some(b"k"), value: None, headers };
        let mut builder = Builder::default();
        builder.push(&record);
        let data = EntryData::new(crate::with_format(&[1, 0], EntryFormat::Kafka), builder.finish(None));
        let marked = mark(&data, "east", &mut 0).unwrap();
        let batch = Batch::parse(&marked.body).unwrap();
        let mut found = 0;
        record.headers.push((PROPERTY.as_bytes(), Some(b"east")));
        batch.for_each(&batch.decompress().unwrap(), |read| found += usize::from(read == record)).unwrap();
        assert_eq!(found, 1);
    }
}
