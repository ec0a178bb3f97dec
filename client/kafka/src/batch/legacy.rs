//! Converts the message formats 0 and 1 to record batches. Brokers serve old segments as they were written.
//!
//! A message has, big-endian: i64 offset, i32 length of the rest, u32 CRC32 of everything after it, u8 magic, u8 attributes, in
//! format 1 an i64 timestamp, and then key and value, each with an i32 length that is −1 for null. The value of a compressed
//! message holds further messages, and its offset is that of the last one.

use crate::batch::{MAGIC_AT, RecordBatch, first_len};
use bytes::{Buf, Bytes};
use entry::EntryError;
use entry::kafka::{Builder, Record, decompress, with_append_time};
use twox_hash::XxHash32;

const CODEC: u8 = 0x07;
const LZ4: u8 = 3;
const LOG_APPEND_TIME: u8 = 0x08;
const NO_TIMESTAMP: i64 = -1;
/// Uncompressed messages are joined until a batch has this size.
const JOINED_BYTES: usize = 16 << 10;

const LZ4_FLAGS_AT: usize = 4;
const LZ4_HAS_CONTENT_SIZE: u8 = 0x08;

const MALFORMED: EntryError = EntryError::InvalidBatch("a message of format 0 or 1 is malformed");

struct Message<'a> {
    offset: i64,
    magic: u8,
    attributes: u8,
    timestamp_ms: i64,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
}

impl<'a> Message<'a> {
    fn take(rest: &mut &'a [u8]) -> Result<Self, EntryError> {
        let whole = first_len(rest).and_then(|length| rest.split_off(..length)).ok_or(MALFORMED)?;
        let (mut head, body) = whole.split_at_checked(MAGIC_AT).ok_or(MALFORMED)?;
        let offset = head.get_i64();
        let _length = head.get_u32();
        let stored = head.get_u32();
        let mut checksum = flate2::Crc::new();
        checksum.update(body);
        if checksum.sum() != stored {
            return Err(EntryError::InvalidBatch("a message of format 0 or 1 has a wrong checksum"));
        }
        Self::parse(offset, body).ok_or(MALFORMED)
    }

    fn parse(offset: i64, mut body: &'a [u8]) -> Option<Self> {
        let magic = body.try_get_u8().ok()?;
        let attributes = body.try_get_u8().ok()?;
        let timestamp_ms = if magic == 0 { NO_TIMESTAMP } else { body.try_get_i64().ok()? };
        let key = take_bytes(&mut body)?;
        let value = take_bytes(&mut body)?;
        (magic <= 1 && body.is_empty()).then_some(Self { offset, magic, attributes, timestamp_ms, key, value })
    }

    fn codec(&self) -> u8 {
        self.attributes & CODEC
    }

    /// The broker's time, which replaces that of all inner messages.
    fn append_time_ms(&self) -> Option<u64> {
        u64::try_from(self.timestamp_ms).ok().filter(|_| self.attributes & LOG_APPEND_TIME != 0)
    }

    fn can_join(&self, next: &Self) -> bool {
        next.codec() == 0
            && self.offset.checked_add(1) == Some(next.offset)
            && self.append_time_ms() == next.append_time_ms()
    }
}

/// The outer `None` is an error, the inner one is null.
fn take_bytes<'a>(rest: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    match rest.try_get_i32().ok()? {
        -1 => Some(None),
        length => rest.split_off(..usize::try_from(length).ok()?).map(Some),
    }
}

pub(crate) fn is_legacy(records: &[u8]) -> bool {
    matches!(records.get(MAGIC_AT), Some(0 | 1))
}

/// Removes one compressed message, or consecutive uncompressed ones, and returns them as an uncompressed batch.
pub(crate) fn take_batch(records: &mut Bytes) -> Result<RecordBatch, EntryError> {
    let mut rest = &records[..];
    let first = Message::take(&mut rest)?;
    let batch = if first.codec() == 0 { join(first, &mut rest)? } else { unpack(&first)? };
    let used = records.len() - rest.len();
    records.advance(used);
    Ok(batch)
}

fn join<'a>(first: Message<'a>, rest: &mut &'a [u8]) -> Result<RecordBatch, EntryError> {
    let available = rest.len();
    let append_time_ms = first.append_time_ms();
    let mut ahead = *rest;
    let mut messages = vec![first];
    // A damaged message fails when it starts the next batch, so that the error names its offset.
    while let Ok(next) = Message::take(&mut ahead)
        && available - ahead.len() <= JOINED_BYTES
        && messages.last().is_some_and(|last| last.can_join(&next))
    {
        messages.push(next);
        *rest = ahead;
    }
    build(&messages, 0, append_time_ms)
}

fn unpack(wrapper: &Message<'_>) -> Result<RecordBatch, EntryError> {
    let mut compressed = wrapper.value.ok_or(MALFORMED)?.to_vec();
    if wrapper.magic == 0 && wrapper.codec() == LZ4 {
        repair_lz4_header(&mut compressed).ok_or(MALFORMED)?;
    }
    let plain = decompress(wrapper.codec().into(), &compressed)?;
    let mut rest = &plain[..];
    let mut messages = Vec::new();
    while !rest.is_empty() {
        messages.push(Message::take(&mut rest)?);
    }
    if messages.iter().any(|inner| inner.codec() != 0) {
        return Err(MALFORMED);
    }
    // In format 1 the inner offsets are relative. Old versions of librdkafka leave the outer one at 0.
    let is_relative = wrapper.magic == 1 && wrapper.offset != 0;
    let last = messages.last().ok_or(MALFORMED)?.offset;
    let base = if is_relative { wrapper.offset.checked_sub(last).ok_or(MALFORMED)? } else { 0 };
    build(&messages, base, wrapper.append_time_ms())
}

/// In format 0, the checksum of the frame's descriptor wrongly covers the magic number too (KIP-57).
fn repair_lz4_header(frame: &mut [u8]) -> Option<()> {
    let has_size = frame.get(LZ4_FLAGS_AT)? & LZ4_HAS_CONTENT_SIZE != 0;
    let checksum_at = LZ4_FLAGS_AT + if has_size { 10 } else { 2 };
    let hash = XxHash32::oneshot(0, frame.get(LZ4_FLAGS_AT..checksum_at)?);
    *frame.get_mut(checksum_at)? = hash.to_le_bytes()[1];
    Some(())
}

/// `base` is added to the messages' offsets.
fn build(messages: &[Message<'_>], base: i64, append_time_ms: Option<u64>) -> Result<RecordBatch, EntryError> {
    if !messages.is_sorted_by(|one, next| one.offset < next.offset) {
        return Err(MALFORMED);
    }
    let first = messages.first().ok_or(MALFORMED)?.offset;
    let mut builder = Builder::default();
    for &Message { offset, timestamp_ms, key, value, .. } in messages {
        let offset_delta = u32::try_from(offset.abs_diff(first)).map_err(|_| MALFORMED)?;
        builder.push(&Record { offset_delta, timestamp_ms, key, value, headers: Vec::new() });
    }
    let batch = builder.finish(None);
    let mut batch = Vec::from(append_time_ms.map(|time_ms| with_append_time(&batch, time_ms)).unwrap_or(batch));
    batch[..8].copy_from_slice(&base.checked_add(first).ok_or(MALFORMED)?.to_be_bytes());
    RecordBatch::parse(batch.into())
}

#[cfg(test)]
mod tests {
    use crate::batch::committed;
    use bytes::Bytes;
    use entry::EntryError;

    /// Written by Kafka's own library; `fixtures/MakeSegment.java` describes the records.
    const SEGMENT: &[u8] = include_bytes!("../../fixtures/old-formats.segment");

    type Row = (i64, i64, Option<Vec<u8>>, Option<Vec<u8>>);

    fn read(bytes: &[u8], next: &mut i64, mut budget: usize) -> Result<Vec<Row>, EntryError> {
        let mut rows = Vec::new();
        for batch in committed(Bytes::copy_from_slice(bytes), Vec::new(), next, &mut budget)? {
            batch.for_each(|offset, one| {
                rows.push((offset, one.timestamp_ms, one.key.map(Vec::from), one.value.map(Vec::from)));
            })?;
        }
        Ok(rows)
    }

    fn expected() -> Vec<Row> {
        let row = |offset: i64| {
            let timestamp_ms = match offset {
                0..20 => -1,
                40..60 => 5000,
                _ => 1000 + offset,
            };
            let text = |prefix, null_at| (offset % 5 != null_at).then(|| format!("{prefix}{offset}").into_bytes());
            (offset, timestamp_ms, text("key", 0), text("value", 4))
        };
        (0..80).filter(|offset| offset % 5 != 2).map(row).collect()
    }

    #[test]
    fn all_formats_and_codecs_keep_offsets_timestamps_and_nulls() {
        let mut next = 0;
        assert_eq!(read(SEGMENT, &mut next, usize::MAX).unwrap(), expected());
        assert_eq!(next, 80);
    }

    #[test]
    fn a_cut_response_or_a_used_up_budget_skips_no_record() {
        for size in (1..SEGMENT.len()).step_by(37) {
            for (bytes, budget) in [(&SEGMENT[..size], usize::MAX), (SEGMENT, size)] {
                let mut next = 0;
                let rows = read(bytes, &mut next, budget).unwrap();
                assert_eq!(rows, Vec::from_iter(expected().into_iter().filter(|row| row.0 < next)));
            }
        }
        assert_eq!(read(SEGMENT, &mut 0, 1).unwrap().len(), 2);
    }

    #[test]
    fn a_damaged_message_fails_at_its_offset() {
        let mut bytes = SEGMENT.to_vec();
        let mut next = 0;
        bytes[SEGMENT.windows(6).position(|window| window == b"value1").unwrap()] ^= 1;
        assert!(read(&bytes, &mut next, usize::MAX).unwrap_err().to_string().contains("wrong checksum"));
        assert_eq!(next, 1);
    }
}
