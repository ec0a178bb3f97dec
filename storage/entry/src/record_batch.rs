//! The layout of Kafka's record batch (magic 2).
//!
//! Header, big-endian: i64 base offset, i32 length of the rest, i32 leader epoch, i8 magic, u32 CRC32C of everything after it,
//! i16 attributes, i32 last offset delta, i64 base and maximum timestamp, i64 producer id, i16 producer epoch, i32 base sequence,
//! i32 number of records. The records follow, compressed as a whole.
//!
//! **Invariants**
//! - I1  [`Batch::parse`] reads the header only.
//! - I2  reading the records is bounded by [`RECORDS_BYTES_MAX`] and [`HEADERS_MAX`], whatever the batch declares.
//! - I3  offset deltas ascend. They have gaps only after compaction.
//!
//! **Tests**  `kafka/tests.rs`.

mod codec;
mod pulsar;
mod record;

pub use codec::decompress;
pub(crate) use pulsar::PRODUCER_NAME;
pub use record::Record;

use crate::error::EntryError;
use base::EntryData;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use std::borrow::Cow;
use wire::payload::{BATCH_MESSAGES_MAX, PayloadError};

/// Largest size of a batch's records after decompression. The node's thread converts a batch for Pulsar readers in one piece.
pub const RECORDS_BYTES_MAX: usize = 16 << 20;
/// Most headers in all records of a batch: more than fit into 1 MiB. A header takes far more time and memory to convert
/// than its two bytes.
pub const HEADERS_MAX: usize = 1 << 19;

pub(crate) const HEADER_BYTES: usize = 61;
const LENGTH_AT: usize = 8;
const LEADER_EPOCH_AT: usize = 12;
const MAGIC_AT: usize = 16;
const CRC_AT: usize = 17;
const ATTRIBUTES_AT: usize = 21;
const LAST_DELTA_AT: usize = 23;
const BASE_TIMESTAMP_AT: usize = 27;
const MAX_TIMESTAMP_AT: usize = 35;
const COUNT_AT: usize = 57;
const MAGIC: u8 = 2;

/// Bits of the attributes.
const CODEC: u16 = 0x07;
const LOG_APPEND_TIME: u16 = 0x08;
const TRANSACTIONAL: u16 = 0x10;
const CONTROL: u16 = 0x20;

/// The place of a batch in the sequence of an idempotent producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerSequence {
    pub producer_id: u64,
    pub epoch: u16,
    /// The sequence number of the first record, below 2^31.
    pub first: u32,
    pub records: u32,
}

/// A batch whose header has been parsed.
#[derive(Clone, Copy, Debug)]
pub struct Batch<'a> {
    /// The offsets that it covers, 1 to [`BATCH_MESSAGES_MAX`].
    pub offsets: u32,
    /// Its records, at most `offsets`.
    pub count: u32,
    /// `None` unless the producer is idempotent.
    pub sequence: Option<ProducerSequence>,
    attributes: u16,
    base_timestamp_ms: i64,
    max_timestamp_ms: i64,
    records: &'a [u8],
}

/// The size of the first batch in `bytes`.
pub(crate) fn first_len(bytes: &[u8]) -> Result<usize, EntryError> {
    let truncated = || PayloadError::Truncated { part: "record batch" }.into();
    match bytes.get(MAGIC_AT) {
        Some(&MAGIC) => (),
        Some(other) => return Err(EntryError::UnsupportedMagic(*other)),
        None => return Err(truncated()),
    }
    let length = ((&bytes[LENGTH_AT..]).get_u32() as usize).saturating_add(LEADER_EPOCH_AT);
    if (HEADER_BYTES..=bytes.len()).contains(&length) { Ok(length) } else { Err(truncated()) }
}

pub(crate) fn verify_checksum(body: &[u8]) -> Result<(), EntryError> {
    first_len(body)?;
    let stored = (&body[CRC_AT..]).get_u32();
    let computed = crc32c::crc32c(&body[ATTRIBUTES_AT..]);
    if stored == computed { Ok(()) } else { Err(PayloadError::ChecksumMismatch { stored, computed }.into()) }
}

/// Builds an entry from a batch whose checksum has been verified, without reading its bytes again.
pub fn verified_entry(head: Bytes, body: Bytes) -> EntryData {
    let covered = body.len() - ATTRIBUTES_AT;
    let checksum = (&body[CRC_AT..]).get_u32();
    EntryData::with_suffix_crc(head, body, covered, checksum)
}

fn write_checksum(body: &mut [u8]) {
    let checksum = crc32c::crc32c(&body[ATTRIBUTES_AT..]);
    body[CRC_AT..ATTRIBUTES_AT].copy_from_slice(&checksum.to_be_bytes());
}

/// Turns the batch of a transactional producer into an ordinary one. The log has no markers, so no reader may wait for one.
///
/// # Errors
/// It is corrupt, or not transactional.
pub fn clear_transactional(body: &mut [u8]) -> Result<(), EntryError> {
    let Batch { attributes, sequence, .. } = Batch::parse(body)?;
    verify_checksum(body)?;
    if attributes & TRANSACTIONAL == 0 || sequence.is_none() {
        return Err(EntryError::InvalidBatch("its request has a transactional id, but it is not transactional"));
    }
    body[ATTRIBUTES_AT..LAST_DELTA_AT].copy_from_slice(&(attributes & !TRANSACTIONAL).to_be_bytes());
    write_checksum(body);
    Ok(())
}

/// Copies a parsed batch only if its header has an earlier time.
pub(crate) fn with_max_timestamp(body: &Bytes, time_ms: i64) -> Bytes {
    if (&body[MAX_TIMESTAMP_AT..]).get_i64() >= time_ms {
        return body.clone();
    }
    let mut body = body.to_vec();
    (&mut body[MAX_TIMESTAMP_AT..]).put_i64(time_ms);
    write_checksum(&mut body);
    body.into()
}

/// A copy of a parsed batch in which every record has this time, as its `LogAppendTime`.
pub fn with_append_time(body: &[u8], time_ms: u64) -> Bytes {
    let mut body = body.to_vec();
    let attributes = (&body[ATTRIBUTES_AT..]).get_u16();
    (&mut body[ATTRIBUTES_AT..]).put_u16(attributes | LOG_APPEND_TIME);
    for at in [BASE_TIMESTAMP_AT, MAX_TIMESTAMP_AT] {
        (&mut body[at..]).put_u64(time_ms);
    }
    write_checksum(&mut body);
    body.into()
}

/// Appends a parsed or built batch so that it covers `offsets` offsets from `first`, without a leader epoch.
pub(crate) fn append_at(body: &[u8], first: u64, offsets: u32, out: &mut BytesMut) {
    let start = out.len();
    out.extend_from_slice(body);
    let copy = &mut out[start..];
    copy[..LENGTH_AT].copy_from_slice(&first.to_be_bytes());
    copy[LEADER_EPOCH_AT..MAGIC_AT].fill(0xff);
    let field = &mut copy[LAST_DELTA_AT..][..4];
    let last_delta = offsets.saturating_sub(1).to_be_bytes();
    if *field != last_delta {
        field.copy_from_slice(&last_delta);
        write_checksum(copy);
    }
}

/// Appends a control batch with an abort marker at `offset`. It names no producer, so a client only moves past it.
pub fn append_marker(offset: u64, out: &mut BytesMut) {
    // The key is the version and the type, which is 0 for an abort. The value is the version and the coordinator's epoch.
    let marker = Record { timestamp_ms: -1, key: Some(&[0; 4]), value: Some(&[0; 6]), ..Record::default() };
    let mut batch = Builder::default();
    batch.push(&marker);
    append_at(&batch.encode(TRANSACTIONAL | CONTROL, &batch.records, None), offset, 1, out);
}

/// Whether the batch that starts with this header has a record.
pub fn has_records(header: &[u8]) -> bool {
    header.get(COUNT_AT..HEADER_BYTES).is_some_and(|count| count != [0; 4])
}

impl<'a> Batch<'a> {
    /// Parses the header of a body that is exactly one batch. The checksum is not compared.
    ///
    /// # Errors
    /// A wrong length or magic, or counts outside the limits.
    pub fn parse(body: &'a [u8]) -> Result<Self, EntryError> {
        if first_len(body)? != body.len() {
            return Err(EntryError::InvalidBatch("bytes follow its declared length"));
        }
        let mut rest = &body[ATTRIBUTES_AT..];
        let attributes = rest.get_u16();
        let last_delta = rest.get_i32();
        let base_timestamp_ms = rest.get_i64();
        let max_timestamp_ms = rest.get_i64();
        let producer_id = rest.get_i64();
        let epoch = rest.get_i16();
        let first = rest.get_i32();
        let count = rest.get_u32();
        let offsets = u32::try_from(last_delta).ok().map(|last| last + 1).filter(|offsets| count <= *offsets);
        let offsets = offsets.ok_or(EntryError::InvalidBatch("its last offset delta does not cover its records"))?;
        if attributes & CODEC == 0 && count as usize > rest.len() && !base::seeded::is_active("KafkaFalseCountTooLarge")
        {
            return Err(EntryError::InvalidBatch("it declares more records than it has bytes"));
        }
        if offsets > BATCH_MESSAGES_MAX {
            return Err(EntryError::BatchTooLarge { max: BATCH_MESSAGES_MAX as usize, unit: "records" });
        }
        let sequence = match (u64::try_from(producer_id), u16::try_from(epoch), u32::try_from(first)) {
            (Err(_), ..) => None,
            (Ok(producer_id), Ok(epoch), Ok(first)) => {
                Some(ProducerSequence { producer_id, epoch, first, records: offsets })
            }
            (Ok(_), ..) => return Err(EntryError::InvalidBatch("it has a producer id, but no epoch or sequence")),
        };
        Ok(Self { offsets, count, sequence, attributes, base_timestamp_ms, max_timestamp_ms, records: rest })
    }

    /// The checks of a new batch that need only its header.
    pub(crate) fn check_header(&self) -> Result<(), EntryError> {
        if self.attributes & (TRANSACTIONAL | CONTROL) != 0 {
            return Err(EntryError::InvalidBatch("it is a control batch, or transactional without a transactional id"));
        }
        if self.count == 0 {
            return Err(EntryError::InvalidBatch("it has no records"));
        }
        Ok(())
    }

    pub fn is_compressed(&self) -> bool {
        self.attributes & CODEC != 0
    }

    /// The latest timestamp, in Unix milliseconds; 0 if there is none. Some clients leave the maximum unset.
    pub(crate) fn time_ms(&self) -> u64 {
        u64::try_from(self.max_timestamp_ms.max(self.base_timestamp_ms)).unwrap_or(0)
    }

    /// The key of the first record, if it can be read without decompression.
    pub(crate) fn first_key(&self) -> Option<&'a [u8]> {
        if self.is_compressed() { None } else { record::first_key(self.records) }
    }

    /// The records, decompressed, for [`Self::for_each`].
    ///
    /// # Errors
    /// They are corrupt, or larger than [`RECORDS_BYTES_MAX`].
    pub fn decompress(&self) -> Result<Cow<'a, [u8]>, EntryError> {
        codec::decompress(self.attributes & CODEC, self.records)
    }

    /// Calls `visit` with each record of the result of [`Self::decompress`].
    ///
    /// # Errors
    /// The records are malformed, differ from what the header declares, or have more than [`HEADERS_MAX`] headers.
    pub fn for_each<'r>(&self, mut records: &'r [u8], mut visit: impl FnMut(Record<'r>)) -> Result<(), EntryError> {
        let mut next_delta = 0;
        let mut headers_left = HEADERS_MAX; // I2
        for _ in 0..self.count {
            let Some((mut record, headers)) = record::take_start(&mut records, self.base_timestamp_ms) else {
                return Err(record::MALFORMED);
            };
            record::read_headers(&mut record, headers, headers_left)?;
            if !(next_delta..self.offsets).contains(&record.offset_delta) {
                return Err(EntryError::InvalidBatch("its offset deltas do not ascend from 0 to the last")); // I3
            }
            if self.attributes & LOG_APPEND_TIME != 0 {
                record.timestamp_ms = self.max_timestamp_ms;
            }
            next_delta = record.offset_delta + 1;
            headers_left -= record.headers.len();
            visit(record);
        }
        if records.is_empty() { Ok(()) } else { Err(PayloadError::BatchMismatch { messages: self.count }.into()) }
    }

    /// An empty builder with the batch's timestamp type. Its time stays too, because compaction compares it.
    pub(crate) fn builder(&self) -> Builder {
        let max_timestamp_ms = Some(self.time_ms().cast_signed());
        Builder { timestamp_type: self.attributes & LOG_APPEND_TIME, max_timestamp_ms, ..Builder::default() }
    }

    /// A builder with the records whose offset deltas pass `keep`.
    pub(crate) fn filter(&self, keep: impl Fn(u32) -> bool) -> Result<Builder, EntryError> {
        let mut kept = self.builder();
        self.for_each(&self.decompress()?, |record| {
            if keep(record.offset_delta) {
                kept.push(&record);
            }
        })?;
        Ok(kept)
    }
}

/// Builds a batch with base offset 0.
#[derive(Debug, Default)]
pub struct Builder {
    records: Vec<u8>,
    count: u32,
    last_delta: u32,
    base_timestamp_ms: Option<i64>,
    max_timestamp_ms: Option<i64>,
    /// [`LOG_APPEND_TIME`] or 0.
    timestamp_type: u16,
}

impl Builder {
    /// Appends a record. Offset deltas must ascend.
    pub fn push(&mut self, record: &Record<'_>) {
        record::put(record, *self.base_timestamp_ms.get_or_insert(record.timestamp_ms), &mut self.records);
        self.max_timestamp_ms = self.max_timestamp_ms.max(Some(record.timestamp_ms));
        self.count += 1;
        self.last_delta = record.offset_delta;
    }

    /// The batch, uncompressed. `sequence.records` is ignored.
    pub fn finish(self, sequence: Option<ProducerSequence>) -> Bytes {
        self.encode(0, &self.records, sequence)
    }

    /// The batch compressed with gzip, which every client can read.
    pub(crate) fn finish_compressed(self, sequence: Option<ProducerSequence>) -> Bytes {
        match codec::gzip(&self.records) {
            Some(records) => self.encode(codec::GZIP, &records, sequence),
            None => self.finish(sequence),
        }
    }

    fn encode(&self, attributes: u16, records: &[u8], sequence: Option<ProducerSequence>) -> Bytes {
        let length = HEADER_BYTES + records.len();
        let mut body = Vec::with_capacity(length);
        body.put_u64(0);
        body.put_u32(u32::try_from(length - LEADER_EPOCH_AT).expect("record batch: it is below 4 GiB"));
        body.put_i32(-1);
        body.put_u8(MAGIC);
        body.put_u32(0);
        body.put_u16(attributes | self.timestamp_type);
        body.put_u32(self.last_delta);
        body.put_i64(self.base_timestamp_ms.unwrap_or(-1));
        body.put_i64(self.max_timestamp_ms.unwrap_or(-1));
        // All bits set is −1, which stands for none.
        body.put_u64(sequence.map_or(u64::MAX, |sequence| sequence.producer_id));
        body.put_u16(sequence.map_or(u16::MAX, |sequence| sequence.epoch));
        body.put_u32(sequence.map_or(u32::MAX, |sequence| sequence.first));
        body.put_u32(self.count);
        body.put_slice(records);
        write_checksum(&mut body);
        body.into()
    }
}
