//! Conversion of stored bodies for Pulsar readers.
//!
//! **Invariants**
//! - I1  a Pulsar body is not copied.
//! - I2  a converted entry has as many messages as the stored one, so permits and batch indexes stay valid.
//! - I3  an entry that cannot be converted is not skipped: the reader gets its stored bytes, marked with [`UNREADABLE_FORMAT`].
//!
//! **Tests**  `tests.rs`.

use crate::plain::{Batch, Record};
use crate::view::EntryView;
use base::EntryData;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use std::borrow::Cow;
use wire::payload::{BATCH_MESSAGES_MAX, BatchBuilder, PayloadError, build_body};
use wire::pulsar::{KeyValue, MessageMetadata, SingleMessageMetadata};
use wire::stored::EntryFormat;

/// Property of each message of an entry that cannot be converted; its value is the number of the format. The first message has
/// the stored body as its payload, the others are empty.
pub const UNREADABLE_FORMAT: &str = "meridian.unreadable-format";

/// The body of a stored entry in Pulsar's format.
#[inline]
pub fn to_pulsar(data: &EntryData) -> Cow<'_, Bytes> {
    try_to_pulsar(data).unwrap_or_else(|| Cow::Owned(unreadable(data)))
}

/// Like [`to_pulsar`]; `None` if the entry cannot be converted.
#[inline]
pub fn try_to_pulsar(data: &EntryData) -> Option<Cow<'_, Bytes>> {
    match EntryFormat::of_head(&data.head) {
        EntryFormat::Pulsar => Some(Cow::Borrowed(&data.body)), // I1
        EntryFormat::Plain => from_plain(&data.body).ok().map(Cow::Owned),
        EntryFormat::Unknown(_) => None,
    }
}

/// A copy of an encoded head that names another format, for a converted body. Every version has the format in its second byte.
pub fn with_format(head: &[u8], format: EntryFormat) -> Bytes {
    head.iter().enumerate().map(|(offset, byte)| if offset == 1 { format.number() } else { *byte }).collect()
}

/// The size of a body after conversion for a Pulsar reader; `None` if it needs none or cannot be converted.
#[inline]
pub fn converted_len(format: EntryFormat, body: &[u8]) -> Option<usize> {
    match format {
        EntryFormat::Plain => from_plain(body).ok().map(|converted| converted.len()),
        EntryFormat::Pulsar | EntryFormat::Unknown(_) => None,
    }
}

fn from_plain(body: &[u8]) -> Result<Bytes, PayloadError> {
    let batch = Batch::parse(body)?;
    let first = batch.first()?;
    let SingleMessageMetadata { partition_key, partition_key_b64_encoded, null_value, .. } = metadata_of(first);
    let metadata = MessageMetadata {
        producer_name: batch.header.producer.to_owned(),
        sequence_id: batch.header.sequence_id,
        publish_time: batch.header.publish_time_ms,
        partition_key,
        partition_key_b64_encoded,
        ..MessageMetadata::default()
    };
    if batch.count == 1 {
        return Ok(build_body(&MessageMetadata { null_value, ..metadata }, first.value.unwrap_or_default()));
    }
    let mut messages = BatchBuilder::default();
    batch.for_each(|record| {
        let sequence_id = Some(batch.header.sequence_id.saturating_add(messages.messages().into()));
        messages.push(SingleMessageMetadata { sequence_id, ..metadata_of(record) }, record.value.unwrap_or_default());
    })?;
    Ok(batch_body(MessageMetadata { highest_sequence_id: Some(batch.last_sequence_id()), ..metadata }, messages))
}

/// Pulsar's keys are text, so any other key is sent as Base64.
fn metadata_of(record: Record<'_>) -> SingleMessageMetadata {
    let key = record.key.map(|key| std::str::from_utf8(key).map_err(|_| STANDARD.encode(key)));
    SingleMessageMetadata {
        partition_key_b64_encoded: matches!(key, Some(Err(_))).then_some(true),
        partition_key: key.map(|key| key.map_or_else(|base64| base64, str::to_owned)),
        null_value: record.value.is_none().then_some(true),
        ..SingleMessageMetadata::default()
    }
}

/// I3
fn unreadable(data: &EntryData) -> Bytes {
    let format = EntryFormat::of_head(&data.head);
    let view = EntryView::of_unknown(format, &data.head);
    let properties = vec![KeyValue { key: UNREADABLE_FORMAT.to_owned(), value: format.number().to_string() }];
    let metadata = MessageMetadata { publish_time: view.publish_time_ms, properties, ..MessageMetadata::default() };
    if !view.is_batch {
        return build_body(&metadata, &data.body);
    }
    let mut messages = BatchBuilder::default();
    for index in 0..view.num_messages.min(BATCH_MESSAGES_MAX) {
        let single = SingleMessageMetadata { properties: metadata.properties.clone(), ..Default::default() };
        messages.push(single, if index == 0 { &data.body } else { &[] }); // I2
    }
    batch_body(metadata, messages)
}

fn batch_body(metadata: MessageMetadata, messages: BatchBuilder) -> Bytes {
    let num_messages_in_batch = Some(messages.messages().cast_signed());
    build_body(&MessageMetadata { num_messages_in_batch, ..metadata }, &messages.finish())
}
