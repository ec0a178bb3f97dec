//! Conversion of a record batch to a Pulsar batch, also if it has one record.
//!
//! A record's timestamp becomes its event time, and the latest one the publish time. Headers become properties: the last one of
//! a name wins, null becomes the empty text, and a value that is not UTF-8 is sent as Base64 under the name plus `.base64`.

use super::{Batch, Record};
use crate::error::EntryError;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use std::collections::BTreeMap;
use wire::payload::{BatchBuilder, build_body};
use wire::pulsar::{CompressionType, KeyValue, MessageMetadata, SingleMessageMetadata};

/// The producer name that Pulsar readers see.
pub(crate) const PRODUCER_NAME: &str = "kafka";

impl Batch<'_> {
    /// Converts the result of [`Self::decompress`]. With `compress` the payload is compressed with LZ4.
    pub(crate) fn to_pulsar(self, records: &[u8], compress: bool) -> Result<Bytes, EntryError> {
        self.check_header()?;
        let sequence_id = self.sequence.map_or(0, |sequence| sequence.first.into());
        let mut messages = BatchBuilder::default();
        self.for_each(records, |record| {
            while messages.messages() < record.offset_delta {
                messages.push(SingleMessageMetadata { compacted_out: Some(true), ..Default::default() }, &[]);
            }
            let sequence_id = Some(sequence_id + u64::from(record.offset_delta));
            let metadata = SingleMessageMetadata { sequence_id, ..metadata_of(&record) };
            messages.push(metadata, record.value.unwrap_or_default());
        })?;
        let count = messages.messages();
        let payload = messages.finish();
        let metadata = MessageMetadata {
            producer_name: PRODUCER_NAME.to_owned(),
            sequence_id,
            highest_sequence_id: Some(sequence_id + u64::from(count) - 1),
            publish_time: self.time_ms(),
            num_messages_in_batch: Some(count.cast_signed()),
            compression: compress.then_some(CompressionType::Lz4.into()),
            uncompressed_size: u32::try_from(payload.len()).ok(),
            ..MessageMetadata::default()
        };
        let payload = if compress { lz4_flex::block::compress(&payload).into() } else { payload };
        Ok(build_body(&metadata, &payload))
    }
}

fn metadata_of(record: &Record<'_>) -> SingleMessageMetadata {
    let mut properties = BTreeMap::new();
    for (name, value) in &record.headers {
        let name = String::from_utf8_lossy(name);
        let value = value.unwrap_or_default();
        match std::str::from_utf8(value) {
            Ok(text) => properties.insert(name.into_owned(), text.to_owned()),
            Err(_) => properties.insert(format!("{name}.base64"), STANDARD.encode(value)),
        };
    }
    SingleMessageMetadata {
        properties: properties.into_iter().map(|(key, value)| KeyValue { key, value }).collect(),
        event_time: u64::try_from(record.timestamp_ms).ok().filter(|time| *time > 0),
        ..crate::plain::Record { key: record.key, value: record.value }.pulsar_metadata()
    }
}
