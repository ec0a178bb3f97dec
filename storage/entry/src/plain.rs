//! The plain format: a fixed binary header, then records of key and value.
//!
//! Layout, big-endian: u32 CRC32C of everything after it, u64 sequence id of the first record, u64 publish time, u32 number of
//! records, the producer's name; then each record's key and value. Name, key and value are a u32 length and that many bytes; the
//! length `u32::MAX` stands for a null key or value. Records have consecutive sequence ids.
//!
//! **Tests**  `tests.rs`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::{Buf, BufMut, Bytes};
use wire::payload::{PULSAR_BATCH_MESSAGES_MAX, PayloadError};
use wire::pulsar::SingleMessageMetadata;

/// The length of a null key or value.
const NULL: u32 = u32::MAX;
const CHECKSUM_BYTES: usize = 4;

/// The fields that all records of a body share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header<'a> {
    pub producer: &'a str,
    /// Of the first record.
    pub sequence_id: u64,
    /// Unix milliseconds, by the producer's clock.
    pub publish_time_ms: u64,
}

/// One message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Record<'a> {
    pub key: Option<&'a [u8]>,
    /// `None` deletes the key in a compacted topic.
    pub value: Option<&'a [u8]>,
}

impl Record<'_> {
    /// Pulsar's keys are text, so any other key is sent as Base64.
    pub(crate) fn pulsar_metadata(self) -> SingleMessageMetadata {
        let key = self.key.map(|key| std::str::from_utf8(key).map_err(|_| STANDARD.encode(key)));
        SingleMessageMetadata {
            partition_key_b64_encoded: matches!(key, Some(Err(_))).then_some(true),
            partition_key: key.map(|key| key.map_or_else(|base64| base64, str::to_owned)),
            null_value: self.value.is_none().then_some(true),
            ..SingleMessageMetadata::default()
        }
    }
}

/// A body whose header has been parsed.
#[derive(Clone, Copy, Debug)]
pub struct Batch<'a> {
    pub header: Header<'a>,
    /// Number of records, 1 to [`PULSAR_BATCH_MESSAGES_MAX`].
    pub count: u32,
    records: &'a [u8],
}

/// Builds a body.
///
/// # Panics
/// When a key or value reaches 4 GiB, which no request can carry.
pub fn encode(header: Header<'_>, records: &[Record<'_>]) -> Bytes {
    let length = |length: usize| u32::try_from(length).expect("plain: lengths are below 4 GiB");
    let mut body = vec![0; CHECKSUM_BYTES];
    body.put_u64(header.sequence_id);
    body.put_u64(header.publish_time_ms);
    body.put_u32(length(records.len()));
    let fields = records.iter().flat_map(|record| [record.key, record.value]);
    for field in [Some(header.producer.as_bytes())].into_iter().chain(fields) {
        body.put_u32(field.map_or(NULL, |bytes| length(bytes.len())));
        body.put_slice(field.unwrap_or_default());
    }
    let checksum = crc32c::crc32c(&body[CHECKSUM_BYTES..]);
    body[..CHECKSUM_BYTES].copy_from_slice(&checksum.to_be_bytes());
    body.into()
}

pub(crate) fn verify_checksum(mut body: &[u8]) -> Result<(), PayloadError> {
    let stored = body.try_get_u32().map_err(|_| PayloadError::Truncated { part: "checksum" })?;
    let computed = crc32c::crc32c(body);
    if stored == computed { Ok(()) } else { Err(PayloadError::ChecksumMismatch { stored, computed }) }
}

impl<'a> Batch<'a> {
    /// Parses the header. The checksum is not compared.
    ///
    /// # Errors
    /// A truncated header, a name that is not UTF-8, or a number of records outside the limits.
    pub fn parse(body: &'a [u8]) -> Result<Self, PayloadError> {
        let truncated = |_| PayloadError::Truncated { part: "header" };
        let mut rest = body.get(CHECKSUM_BYTES..).unwrap_or_default();
        let sequence_id = rest.try_get_u64().map_err(truncated)?;
        let publish_time_ms = rest.try_get_u64().map_err(truncated)?;
        let count = rest.try_get_u32().map_err(truncated)?;
        if !(1..=PULSAR_BATCH_MESSAGES_MAX).contains(&count) {
            return Err(PayloadError::BatchCount { messages: count.cast_signed(), max: PULSAR_BATCH_MESSAGES_MAX });
        }
        let name = take_field(&mut rest, "producer name")?.and_then(|name| std::str::from_utf8(name).ok());
        let producer = name.ok_or(PayloadError::MissingField { field: "a producer name in UTF-8" })?;
        Ok(Self { header: Header { producer, sequence_id, publish_time_ms }, count, records: rest })
    }

    /// The sequence id of the last record.
    pub fn last_sequence_id(&self) -> u64 {
        self.header.sequence_id.saturating_add(u64::from(self.count) - 1)
    }

    pub(crate) fn first(&self) -> Result<Record<'a>, PayloadError> {
        take_record(&mut { self.records })
    }

    /// Calls `visit` with each record.
    ///
    /// # Errors
    /// The records are truncated, or followed by more bytes.
    pub fn for_each(&self, mut visit: impl FnMut(Record<'a>)) -> Result<(), PayloadError> {
        let mut rest = self.records;
        for _ in 0..self.count {
            visit(take_record(&mut rest)?);
        }
        if rest.is_empty() { Ok(()) } else { Err(PayloadError::BatchMismatch { messages: self.count }) }
    }
}

fn take_record<'a>(rest: &mut &'a [u8]) -> Result<Record<'a>, PayloadError> {
    Ok(Record { key: take_field(rest, "key")?, value: take_field(rest, "value")? })
}

fn take_field<'a>(rest: &mut &'a [u8], part: &'static str) -> Result<Option<&'a [u8]>, PayloadError> {
    match rest.try_get_u32().map_err(|_| PayloadError::Truncated { part })? {
        NULL => Ok(None),
        length => rest.split_off(..length as usize).map(Some).ok_or(PayloadError::Truncated { part }),
    }
}
