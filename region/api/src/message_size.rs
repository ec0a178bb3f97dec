//! The `maxMessageSize` limit on the content of a message.
//!
//! Content is counted as it is stored: compressed if the producer compressed it, without metadata. The messages of a batch count
//! individually; if the broker does not see them (compression, end-to-end encryption, Kafka's format), their average counts.

use crate::event::{BrokerError, ErrorCode, Limit};
use bytes::Bytes;
use entry::{EntryFormat, EntryView, plain};
use wire::payload::{BatchView, PayloadError, PayloadView};

/// The authentication tag that end-to-end encryption (AES-GCM) appends to the content.
const ENCRYPTION_TAG_BYTES: usize = 16;
/// What a batch may spend on the metadata of each message that the broker cannot see.
const BATCHED_METADATA_BYTES: usize = 256;

/// Refuses an entry with a message whose content exceeds `limit`.
pub fn check(body: &Bytes, hints: &EntryView, limit: u32) -> Result<(), BrokerError> {
    if body.len() <= limit as usize {
        return Ok(());
    }
    let largest = match hints.format {
        EntryFormat::Pulsar => PayloadView::parse(body).map(|view| largest_content(view.payload, hints)),
        EntryFormat::Plain => largest_value(body),
        EntryFormat::Kafka => Ok(average_content(body.len(), hints)),
        EntryFormat::Unknown(_) => Ok(body.len()),
    };
    let largest = largest.map_err(|error| (ErrorCode::Invalid, error.to_string()))?;
    if largest <= limit as usize {
        return Ok(());
    }
    let text = format!(
        "message of {largest} bytes exceeds the maximum message size: maxMessageSize of the broker, the tenant or the topic is \
         {limit}; send smaller messages or raise it"
    );
    Err((too_large(hints.format), text))
}

/// The kind of the error for a message above the maximum message size.
pub fn too_large(format: EntryFormat) -> ErrorCode {
    if format == EntryFormat::Kafka { ErrorCode::TooLarge } else { ErrorCode::LimitReached(Limit::MessageSize) }
}

fn largest_value(body: &[u8]) -> Result<usize, PayloadError> {
    let mut largest = 0;
    plain::Batch::parse(body)?.for_each(|record| largest = largest.max(record.value.map_or(0, <[u8]>::len)))?;
    Ok(largest)
}

fn average_content(bytes: usize, hints: &EntryView) -> usize {
    (bytes / hints.num_messages.max(1) as usize).saturating_sub(BATCHED_METADATA_BYTES)
}

fn largest_content(payload: Bytes, hints: &EntryView) -> usize {
    let tag = if hints.has_encryption_keys { ENCRYPTION_TAG_BYTES } else { 0 };
    let bytes = payload.len().saturating_sub(tag);
    if !hints.is_batch {
        return bytes;
    }
    if hints.has_encryption_keys || hints.is_compressed {
        return average_content(bytes, hints);
    }
    let sizes =
        BatchView::new(payload, hints.num_messages).map(|message| message.map_or(bytes, |one| one.payload.len()));
    sizes.max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::payload::{BatchBuilder, build_body};
    use wire::pulsar::{KeyValue, MessageMetadata, SingleMessageMetadata};

    fn passes(metadata: &MessageMetadata, payload: &[u8]) -> bool {
        let body = build_body(metadata, payload);
        check(&body, &EntryView::scan(EntryFormat::Pulsar, &body).unwrap(), 1_000).is_ok()
    }

    fn batch(sizes: &[usize]) -> (MessageMetadata, Bytes) {
        let mut batch = BatchBuilder::default();
        sizes.iter().for_each(|size| batch.push(SingleMessageMetadata::default(), &vec![7; *size]));
        let num_messages_in_batch = i32::try_from(sizes.len()).ok();
        (MessageMetadata { num_messages_in_batch, ..MessageMetadata::default() }, batch.finish())
    }

    #[test]
    fn the_content_counts_to_the_byte_and_metadata_does_not() {
        let properties = vec![KeyValue { key: "k".to_owned(), value: "v".repeat(5_000) }];
        let metadata = MessageMetadata { properties, ..MessageMetadata::default() };
        assert_eq!([1_000, 1_001, 10_000].map(|size| passes(&metadata, &vec![7; size])), [true, false, false]);
    }

    #[test]
    fn each_message_of_a_batch_counts_by_itself() {
        for (sizes, fits) in [(&[1_000; 5][..], true), (&[1_001, 0, 0, 0, 0], false), (&[10_000], false)] {
            let (metadata, payload) = batch(sizes);
            assert_eq!(passes(&metadata, &payload), fits, "{sizes:?}");
        }
    }

    #[test]
    fn each_value_of_a_plain_batch_counts_by_itself() {
        for (size, fits) in [(1_000, true), (1_001, false)] {
            let header = plain::Header { producer: "p", sequence_id: 0, publish_time_ms: 0 };
            let body = plain::encode(header, &[plain::Record { key: None, value: Some(&vec![7; size]) }; 3]);
            assert_eq!(check(&body, &EntryView::scan(EntryFormat::Plain, &body).unwrap(), 1_000).is_ok(), fits);
        }
    }

    #[test]
    fn a_compressed_batch_counts_by_its_average() {
        let metadata = MessageMetadata { compression: Some(1), ..batch(&[0; 2]).0 };
        assert_eq!([2_000, 10_000].map(|size| passes(&metadata, &vec![7; size])), [true, false]);
    }
}
