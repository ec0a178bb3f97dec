//! Entries in Kafka's format, and entries of any format for Kafka readers.
//!
//! The body of a Kafka entry is one record batch as its producer sent it. Its base offset and leader epoch are ignored: offsets
//! come from the entry's head. The functions here may decompress a batch, so they should run off the node's thread.
//!
//! **Invariants**
//! - I1  a batch that passes [`validate`] can be converted for a Pulsar reader, and then fits in a frame.
//! - I2  [`append_live`] appends one batch that covers all offsets of the entry, so a reader always advances.
//! - I3  a message that the broker cannot decode is not skipped: the reader gets its bytes, with a header that says why.
//!
//! **Tests**  `kafka/tests.rs`.

mod from_pulsar;
mod restored;
#[cfg(test)]
mod tests;

pub use crate::record_batch::{
    Batch, Builder, HEADERS_MAX, ProducerSequence, RECORDS_BYTES_MAX, Record, append_marker, clear_transactional,
    decompress, has_records, verified_entry, with_append_time,
};
pub use from_pulsar::{CHUNK, COMPRESSION, ENCRYPTED};
pub use restored::{RestoredOrigin, has_origin_offset};
pub use wire::payload::murmur2;

use crate::error::EntryError;
use crate::record_batch;
use base::EntryData;
use bytes::{Bytes, BytesMut};
use std::ops::RangeInclusive;
use wire::payload::body_bytes_max;
use wire::stored::{EntryFormat, StoredHead};

/// Cuts the records of a Produce request into batches, at least one.
///
/// # Errors
/// A batch is truncated, or its magic is not 2.
pub fn split(mut records: Bytes) -> Result<Vec<Bytes>, EntryError> {
    let mut batches = Vec::new();
    while batches.is_empty() || !records.is_empty() {
        batches.push(records.split_to(record_batch::first_len(&records)?));
    }
    Ok(batches)
}

/// Checks a new batch in full, and returns it for storing. Its maximum timestamp is corrected, because some clients leave it unset.
///
/// # Errors
/// It is corrupt, transactional or a control batch, or it exceeds a limit ([`EntryError::is_over_limit`]).
pub fn validate(body: &Bytes, message_bytes_max: u32) -> Result<Bytes, EntryError> {
    validate_and_summarize(body, message_bytes_max).map(|(body, _)| body)
}

/// What a topic's configs need to know about the records of a batch, and its header does not say.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordSummary {
    /// The earliest timestamp of the records that have one.
    pub earliest_ms: Option<u64>,
    pub has_keyless: bool,
}

/// Like [`validate`], and also returns a summary of the records.
///
/// # Errors
/// As [`validate`].
pub fn validate_and_summarize(body: &Bytes, message_bytes_max: u32) -> Result<(Bytes, RecordSummary), EntryError> {
    let mut summary = RecordSummary::default();
    let frame_max = body_bytes_max(message_bytes_max) as usize;
    if body.len() > frame_max {
        return Err(EntryError::BatchTooLarge { max: frame_max, unit: "bytes (maxMessageSize)" });
    }
    record_batch::verify_checksum(body)?;
    let batch = Batch::parse(body)?;
    batch.check_header()?;
    if batch.count != batch.offsets {
        return Err(EntryError::InvalidBatch("its last offset delta does not match its number of records"));
    }
    let records = batch.decompress()?;
    let mut headers = 0;
    let mut latest_ms = -1;
    batch.for_each(&records, |record| {
        headers += record.headers.len();
        latest_ms = record.timestamp_ms.max(latest_ms);
        summary.earliest_ms = summary.earliest_ms.into_iter().chain(u64::try_from(record.timestamp_ms)).min();
        summary.has_keyless |= record.key.is_none();
    })?;
    // Pulsar clients discard a compressed payload that is larger than the limit itself.
    let max = if batch.is_compressed() { message_bytes_max as usize } else { frame_max };
    // Most batches fit even in the worst case, in which every byte becomes a replacement character, and need no trial.
    let worst_case = records.len() * 4 + (batch.count as usize + headers + 2) * 64;
    if worst_case > max && batch.to_pulsar(&records, batch.is_compressed())?.len() > max {
        return Err(EntryError::BatchTooLarge { max, unit: "bytes in Pulsar's format (maxMessageSize)" }); // I1
    }
    Ok((record_batch::with_max_timestamp(body, latest_ms), summary))
}

/// What a topic's configs require of each record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordRules {
    pub needs_key: bool,
    /// For the records that have a timestamp, in Unix milliseconds.
    pub timestamps_ms: RangeInclusive<u64>,
}

/// The rule that a record breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordFault {
    MissingKey,
    Timestamp,
}

impl RecordRules {
    /// The index and fault of the first `count_max` records of a valid batch that break a rule.
    pub fn faults(&self, body: &[u8], count_max: usize) -> Vec<(u32, RecordFault)> {
        let mut faults = Vec::new();
        let check = |record: Record<'_>| {
            let fault = match u64::try_from(record.timestamp_ms) {
                _ if faults.len() == count_max => return,
                _ if self.needs_key && record.key.is_none() => RecordFault::MissingKey,
                Ok(time_ms) if !self.timestamps_ms.contains(&time_ms) => RecordFault::Timestamp,
                _ => return,
            };
            faults.push((record.offset_delta, fault));
        };
        let checked = Batch::parse(body).and_then(|batch| batch.for_each(&batch.decompress()?, check));
        checked.map(|()| faults).unwrap_or_default()
    }
}

/// The producer's sequence numbers, if the body is a batch of an idempotent producer. Reads the header only.
#[inline]
pub fn sequence_of(format: EntryFormat, body: &[u8]) -> Option<ProducerSequence> {
    // The copy of a late batch does not continue its producer's sequence.
    let is_copy = || RestoredOrigin::of(body).is_some_and(|origin| origin.age == 0);
    if format == EntryFormat::Kafka && !is_copy() { Batch::parse(body).ok()?.sequence } else { None }
}

/// Appends a stored entry of any format as a record batch with the offsets of its head. The batch has only the messages in
/// `live`: a bitset with 64 indexes per word, or empty for all.
///
/// # Errors
/// The head is damaged. A damaged body is no error (I3).
pub fn append_live(data: &EntryData, live: &[i64], out: &mut BytesMut) -> Result<(), EntryError> {
    append_converted(data, live, false, out)
}

fn append_converted(data: &EntryData, live: &[i64], is_compacted: bool, out: &mut BytesMut) -> Result<(), EntryError> {
    let head = StoredHead::decode(&data.head).map_err(|_| EntryError::InvalidBatch("its stored head is damaged"))?;
    let is_live =
        |index: u32| live.is_empty() || live.get(index as usize / 64).is_some_and(|word| word >> (index % 64) & 1 == 1);
    let own = (head.format == EntryFormat::Kafka).then(|| Batch::parse(&data.body).ok()).flatten();
    let body = own.and_then(|batch| {
        // Compaction has usually removed the other records already.
        if live.is_empty() || live.iter().map(|word| word.count_ones()).sum::<u32>() == batch.count {
            return Some(data.body.clone());
        }
        Some(batch.filter(is_live).ok()?.finish(None))
    });
    let body =
        body.unwrap_or_else(|| from_pulsar::convert(&crate::convert::to_pulsar(data), &head, &is_live, is_compacted));
    record_batch::append_at(&body, head.first_index(), head.messages, out); // I2
    Ok(())
}

/// Like [`append_live`], but appends only the start of a Kafka batch that needs no other change, and returns its rest uncopied.
/// With `is_compacted`, a message of another format with a key and an empty value becomes a tombstone, as it is for compaction.
///
/// # Errors
/// As [`append_live`].
pub fn append_shared(
    data: &EntryData,
    live: &[i64],
    is_compacted: bool,
    out: &mut BytesMut,
) -> Result<Bytes, EntryError> {
    if let Ok(head @ StoredHead { format: EntryFormat::Kafka, .. }) = StoredHead::decode(&data.head)
        && live.is_empty()
        && Batch::parse(&data.body).is_ok_and(|batch| batch.offsets == head.messages)
    {
        record_batch::append_at(&data.body[..record_batch::HEADER_BYTES], head.first_index(), head.messages, out);
        return Ok(data.body.slice(record_batch::HEADER_BYTES..));
    }
    append_converted(data, live, is_compacted, out).map(|()| Bytes::new())
}

/// The offset delta and timestamp of a batch's first record from `delta_min` on whose timestamp is at least `time_ms`, or else the
/// largest.
pub fn find_by_time(body: &[u8], delta_min: u64, time_ms: Option<u64>) -> Option<(u64, u64)> {
    let batch = Batch::parse(body).ok()?;
    let mut found = None;
    let visited = batch.for_each(&batch.decompress().ok()?, |record| {
        let delta = u64::from(record.offset_delta);
        let time = u64::try_from(record.timestamp_ms).unwrap_or(0);
        let is_better = match time_ms {
            Some(time_ms) => found.is_none() && time >= time_ms,
            None => found.is_none_or(|(_, best)| time > best),
        };
        if delta >= delta_min && is_better {
            found = Some((delta, time));
        }
    });
    visited.ok().and(found)
}

/// A batch as an uncompressed Pulsar body, which may be larger than a frame. For compaction.
///
/// # Errors
/// The batch is corrupt or exceeds a limit.
pub fn unpack(body: &[u8]) -> Result<Bytes, EntryError> {
    let batch = Batch::parse(body)?;
    batch.to_pulsar(&batch.decompress()?, false)
}

/// A batch with only the records whose offset deltas pass `keep`. They keep their deltas, timestamps and headers.
///
/// # Errors
/// As [`unpack`].
pub fn retain(body: &[u8], keep: impl Fn(u32) -> bool) -> Result<Bytes, EntryError> {
    let batch = Batch::parse(body)?;
    let kept = batch.filter(keep)?;
    Ok(finish_part(kept, body, batch.is_compressed()))
}

/// An entry of the compacted log without the records that only its live set hides. Compaction has usually removed them.
///
/// # Errors
/// As [`unpack`].
pub fn only_live(data: EntryData, live: &[i64]) -> Result<EntryData, EntryError> {
    let count: u32 = live.iter().map(|word| word.count_ones()).sum();
    if EntryFormat::of_head(&data.head) != EntryFormat::Kafka || Batch::parse(&data.body)?.count <= count {
        return Ok(data);
    }
    let is_live = |index: u32| live.get(index as usize / 64).is_some_and(|word| word >> (index % 64) & 1 == 1);
    Ok(EntryData::new(data.head.clone(), retain(&data.body, is_live)?))
}

/// Builds a part of `whole`, with its origin.
fn finish_part(part: Builder, whole: &[u8], is_compressed: bool) -> Bytes {
    let part = if is_compressed { part.finish_compressed(None) } else { part.finish(None) };
    RestoredOrigin::of(whole).map(|origin| origin.stamp(&part)).unwrap_or(part)
}

/// Like [`retain`], but the records get consecutive offset deltas, as in a new batch. Also returns their number.
///
/// # Errors
/// As [`unpack`].
pub fn extract(body: &[u8], keep: impl Fn(u32) -> bool) -> Result<(Bytes, u32), EntryError> {
    let batch = Batch::parse(body)?;
    let mut kept = batch.builder();
    let mut count = 0;
    batch.for_each(&batch.decompress()?, |mut record| {
        if keep(record.offset_delta) {
            record.offset_delta = count;
            count += 1;
            kept.push(&record);
        }
    })?;
    Ok((finish_part(kept, body, batch.is_compressed()), count))
}

/// Cuts a batch into batches with these numbers of records.
///
/// # Errors
/// As [`unpack`].
pub fn divide(body: &[u8], counts: &[u32]) -> Result<Vec<Bytes>, EntryError> {
    let batch = Batch::parse(body)?;
    let mut parts: Vec<_> = counts.iter().map(|_| batch.builder()).collect();
    let mut places = counts.iter().enumerate().flat_map(|(part, count)| (0..*count).map(move |delta| (part, delta)));
    batch.for_each(&batch.decompress()?, |record| {
        if let Some((part, offset_delta)) = places.next() {
            parts[part].push(&Record { offset_delta, ..record });
        }
    })?;
    Ok(parts.into_iter().map(|part| finish_part(part, body, batch.is_compressed())).collect())
}
