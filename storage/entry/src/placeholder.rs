//! Placeholders: an exact copy stores one in the place of an entry that its producer has restricted to other regions (ADR 0065).
//!
//! A placeholder has the entry's head, and so its offsets. All placeholders have the same body, which says nothing about the messages.

use base::EntryData;
use bytes::Bytes;
use std::sync::LazyLock;
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;

const PRODUCER: &str = "meridian.placeholder";
/// Compaction and the conversion for Kafka skip all markers. Pulsar's own types are below 100.
pub const MARKER_TYPE: i32 = 1_000;

static BODY: LazyLock<Bytes> = LazyLock::new(|| {
    let producer_name = PRODUCER.to_owned();
    build_body(&MessageMetadata { producer_name, marker_type: Some(MARKER_TYPE), ..Default::default() }, &[])
});

/// The placeholder of an entry in Pulsar's format. No other format can name regions.
pub fn of(data: &EntryData) -> EntryData {
    EntryData::new(data.head.clone(), BODY.clone())
}

#[inline]
pub fn is_placeholder(data: &EntryData) -> bool {
    data.body == *BODY
}
