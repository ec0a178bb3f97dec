//! The layout of one record.
//!
//! Length, u8 attributes, timestamp delta, offset delta, key, value, number of headers, then each header's name and value. Numbers
//! are zigzag varints. A byte string is its length and its bytes; the length −1 stands for null.

use super::HEADERS_MAX;
use crate::error::EntryError;

pub(super) const MALFORMED: EntryError = EntryError::InvalidBatch("a record is malformed or missing");
/// Varints of 32 and 64 bits have at most this many bytes. Clients fail on longer ones.
const INT_BYTES: u32 = 5;
const LONG_BYTES: u32 = 10;

/// One message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record<'a> {
    /// Its index in the batch as it was published.
    pub offset_delta: u32,
    /// Unix milliseconds; negative for none.
    pub timestamp_ms: i64,
    pub key: Option<&'a [u8]>,
    /// `None` deletes the key in a compacted topic; an empty value does not.
    pub value: Option<&'a [u8]>,
    pub headers: Vec<(&'a [u8], Option<&'a [u8]>)>,
}

/// Completes the record of [`take_start`] in place: moving it through a `Result` costs as much as parsing it.
#[inline(always)]
pub(super) fn read_headers<'a>(
    record: &mut Record<'a>,
    mut fields: &'a [u8],
    headers_max: usize,
) -> Result<(), EntryError> {
    let Some(headers) = take_count(&mut fields) else { return Err(MALFORMED) };
    if headers as usize > headers_max {
        return Err(EntryError::BatchTooLarge { max: HEADERS_MAX, unit: "headers" });
    }
    for _ in 0..headers {
        let (Some(Some(name)), Some(value)) = (take_bytes(&mut fields), take_bytes(&mut fields)) else {
            return Err(MALFORMED);
        };
        record.headers.push((name, value));
    }
    if fields.is_empty() { Ok(()) } else { Err(MALFORMED) }
}

pub(super) fn first_key(mut records: &[u8]) -> Option<&[u8]> {
    take_start(&mut records, 0)?.0.key
}

/// A record without its headers, and their bytes.
#[inline(always)]
pub(super) fn take_start<'a>(rest: &mut &'a [u8], base_ms: i64) -> Option<(Record<'a>, &'a [u8])> {
    let mut fields = take_bytes(rest)??.get(1..)?;
    let timestamp_ms = base_ms.wrapping_add(take_varint(&mut fields, LONG_BYTES)?);
    let offset_delta = take_count(&mut fields)?;
    let key = take_bytes(&mut fields)?;
    let value = take_bytes(&mut fields)?;
    Some((Record { offset_delta, timestamp_ms, key, value, headers: Vec::new() }, fields))
}

/// The outer `None` is an error, the inner one is null.
#[inline(always)]
fn take_bytes<'a>(rest: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    match take_varint(rest, INT_BYTES)? {
        -1 => Some(None),
        length => rest.split_off(..usize::try_from(length).ok()?).map(Some),
    }
}

#[inline(always)]
fn take_count(rest: &mut &[u8]) -> Option<u32> {
    take_varint(rest, INT_BYTES)?.try_into().ok()
}

#[inline(always)]
fn take_varint(rest: &mut &[u8], bytes_max: u32) -> Option<i64> {
    let mut zigzag = 0_u64;
    for index in 0..bytes_max {
        let byte = *rest.split_off_first()?;
        zigzag |= u64::from(byte & 0x7f) << (7 * index);
        if byte < 0x80 {
            return Some((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed());
        }
    }
    None
}

pub(super) fn put(record: &Record<'_>, base_ms: i64, out: &mut Vec<u8>) {
    let start = out.len();
    out.push(0);
    put_varint(record.timestamp_ms.wrapping_sub(base_ms), out);
    put_varint(record.offset_delta.into(), out);
    put_bytes(record.key, out);
    put_bytes(record.value, out);
    put_length(record.headers.len(), out);
    for (name, value) in &record.headers {
        put_bytes(Some(name), out);
        put_bytes(*value, out);
    }
    // The length comes first, but its own size is known only now.
    let end = out.len();
    put_length(end - start, out);
    let length_bytes = out.len() - end;
    out[start..].rotate_right(length_bytes);
}

fn put_bytes(bytes: Option<&[u8]>, out: &mut Vec<u8>) {
    let Some(bytes) = bytes else { return put_varint(-1, out) };
    put_length(bytes.len(), out);
    out.extend_from_slice(bytes);
}

fn put_length(length: usize, out: &mut Vec<u8>) {
    put_varint((length as u64).cast_signed(), out);
}

fn put_varint(number: i64, out: &mut Vec<u8>) {
    let zigzag = (number << 1) ^ (number >> 63);
    base::varint::put(out, zigzag.cast_unsigned());
}
