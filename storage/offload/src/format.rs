//! The object format, version 1 (docs/reference/object-format.md). Integers are little-endian.
//!
//! ```text
//! object    = magic section* directory footer
//! section   = block* index
//! block     = (head length u16, body length u32, entry checksum u32, head, body)*
//! index     = (entries u32, length u32, checksum u32, latest seek time u64) for each block
//! directory = JSON: a description and an extent for each section
//! footer    = directory length u32, directory checksum u32, version u32, magic
//! ```
//!
//! **Invariants**
//! - I1  nothing is decoded before its checksum matches. A location has that of the index, and the index those of the blocks.

use crate::{Extent, LedgerDescription};
use base::{EntryData, LedgerId};
use bytes::{Buf, BufMut, Bytes};
use crc32c::crc32c;
use entry::seek_time_ms;
use serde::{Deserialize, Serialize};
use std::ops::Range;

pub const VERSION: u32 = 1;
pub(crate) const MAGIC: &[u8; 8] = b"MERIDIAN";
pub const FOOTER_BYTES: usize = 12 + MAGIC.len();
/// A block ends with the entry that reaches this size.
pub const BLOCK_BYTES: usize = 1 << 20;
/// What a block adds to each entry.
pub const ENTRY_OVERHEAD: usize = 10;
const INDEX_ROW_BYTES: usize = 20;

/// Consecutive entries of one ledger, to be written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    pub description: LedgerDescription,
    pub first_entry: u64,
    pub entries: Vec<EntryData>,
}

/// A section as the object's directory lists it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedSection {
    pub description: LedgerDescription,
    pub extent: Extent,
}

/// A row of an index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    pub entries: Range<u64>,
    /// Its place in the object.
    pub bytes: Range<u64>,
    pub checksum: u32,
    /// The latest [`seek_time_ms`] of its entries; 0 if they are encrypted.
    pub latest_ms: u64,
}

/// Why stored bytes cannot be used. The text continues "object …".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    #[error("was changed or cut short: its {0} does not match the checksum")]
    Checksum(&'static str),
    #[error("has a malformed {0}")]
    Malformed(&'static str),
    #[error("has format version {0}, and this version of Meridian reads only {VERSION}")]
    Version(u32),
}

/// An object, and the extent of each section.
pub fn encode(sections: &[Section]) -> (Bytes, Vec<Extent>) {
    let entries = sections.iter().flat_map(|section| &section.entries);
    let size: usize = entries.map(|entry| entry.len() + ENTRY_OVERHEAD).sum();
    let mut object = Vec::with_capacity(size + 4096 + 1024 * sections.len());
    object.put_slice(MAGIC);
    let list = |section: &Section| ListedSection {
        extent: encode_section(section.first_entry, &section.entries, section.description.key.is_none(), &mut object),
        description: section.description.clone(),
    };
    let listed: Vec<_> = sections.iter().map(list).collect();
    encode_trailer(&listed, &mut object);
    (object.into(), listed.iter().map(|section| section.extent).collect())
}

/// Appends the directory and the footer.
pub(crate) fn encode_trailer(directory: &impl Serialize, object: &mut Vec<u8>) {
    let directory = to_json(directory);
    object.put_slice(&directory);
    [length(directory.len()), crc32c(&directory), VERSION].into_iter().for_each(|word| object.put_u32_le(word));
    object.put_slice(MAGIC);
}

pub(crate) fn encode_section(first_entry: u64, all: &[EntryData], has_times: bool, object: &mut Vec<u8>) -> Extent {
    let start = object.len();
    let mut index = Vec::new();
    let mut entries = all.iter().peekable();
    let mut section_ms = 0;
    while entries.peek().is_some() {
        let block = object.len();
        let mut count = 0;
        let mut latest_ms = 0;
        while let Some(entry) = entries.next_if(|_| object.len() - block < BLOCK_BYTES) {
            object.put_u16_le(u16::try_from(entry.head.len()).unwrap_or(u16::MAX));
            object.put_u32_le(length(entry.body.len()));
            object.put_u32_le(entry.checksum());
            object.put_slice(&entry.head);
            object.put_slice(&entry.body);
            count += 1;
            if has_times {
                latest_ms = latest_ms.max(seek_time_ms(entry));
            }
        }
        let row = [count, length(object.len() - block), crc32c(&object[block..])];
        row.into_iter().for_each(|word| index.put_u32_le(word));
        index.put_u64_le(latest_ms);
        section_ms = section_ms.max(latest_ms);
    }
    object.put_slice(&index);
    Extent {
        first_entry,
        entries: all.len() as u64,
        start: start as u64,
        index: (object.len() - index.len()) as u64,
        end: object.len() as u64,
        checksum: crc32c(&index).into(),
        latest_ms: section_ms,
    }
}

fn length(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

/// The JSON form of one of this crate's records.
pub fn to_json<T: Serialize>(value: &T) -> Bytes {
    match serde_json::to_vec(value) {
        Ok(bytes) => bytes.into(),
        Err(error) => panic!("a record of numbers, strings and lists has a JSON form: {error}"),
    }
}

/// Decodes the bytes from `extent.index` to `extent.end`.
///
/// # Errors
/// If they are not the ones that were written.
pub fn decode_index(extent: &Extent, stored: &[u8]) -> Result<Vec<Block>, FormatError> {
    if u64::from(crc32c(stored)) != extent.checksum {
        return Err(FormatError::Checksum("index")); // I1
    }
    let mut entry = extent.first_entry;
    let mut offset = extent.start;
    let mut blocks = Vec::new();
    for row in stored.as_chunks::<INDEX_ROW_BYTES>().0 {
        let mut row = row.as_slice();
        let entries = entry..entry.saturating_add(row.get_u32_le().into());
        let bytes = offset..offset.saturating_add(row.get_u32_le().into());
        entry = entries.end;
        offset = bytes.end;
        blocks.push(Block { entries, bytes, checksum: row.get_u32_le(), latest_ms: row.get_u64_le() });
    }
    let is_whole = (entry - extent.first_entry, offset) == (extent.entries, extent.index);
    if is_whole { Ok(blocks) } else { Err(FormatError::Malformed("index")) }
}

impl Block {
    /// # Errors
    /// If `stored` is not the block that was written.
    pub fn check(&self, stored: &[u8]) -> Result<(), FormatError> {
        let is_intact = stored.len() as u64 == self.bytes.end - self.bytes.start && crc32c(stored) == self.checksum;
        if is_intact { Ok(()) } else { Err(FormatError::Checksum("block")) }
    }

    /// The entries from `from` on of a block that passed [`Self::check`] (I1). At least one is returned, whatever its size. They
    /// are slices of `stored`.
    ///
    /// # Errors
    /// If the block does not have that entry.
    pub fn entries(&self, stored: &Bytes, from: u64, limits: (u32, u32)) -> Result<Vec<EntryData>, FormatError> {
        let entries_max = limits.0 as usize;
        let bytes_max = limits.1 as usize;
        let mut found = Vec::new();
        let mut bytes = 0;
        let mut at = 0;
        for entry in self.entries.clone() {
            let mut frame = stored.get(at..at + ENTRY_OVERHEAD).ok_or(FormatError::Malformed("block"))?;
            let head = at + ENTRY_OVERHEAD;
            let body = head + usize::from(frame.get_u16_le());
            at = body + frame.get_u32_le() as usize;
            if at > stored.len() {
                return Err(FormatError::Malformed("block"));
            }
            if entry < from {
                continue;
            }
            bytes += at - head;
            if !found.is_empty() && (found.len() >= entries_max || bytes > bytes_max) {
                break;
            }
            found.push(EntryData::with_checksum(stored.slice(head..body), stored.slice(body..at), frame.get_u32_le()));
        }
        if found.is_empty() || from < self.entries.start { Err(FormatError::Malformed("block")) } else { Ok(found) }
    }

    /// The first entry whose seek time is at least `time_ms`, in a block that passed [`Self::check`].
    ///
    /// # Errors
    /// If the block has none, which contradicts a [`Self::latest_ms`] of at least that time.
    pub fn find_time(&self, stored: &Bytes, time_ms: u64) -> Result<u64, FormatError> {
        let entries = self.entries(stored, self.entries.start, (u32::MAX, u32::MAX))?;
        let found = entries.iter().position(|entry| seek_time_ms(entry) >= time_ms);
        found.map(|index| self.entries.start + index as u64).ok_or(FormatError::Malformed("index"))
    }
}

/// How many bytes at the end of an object [`decode_directory`] needs, given at least its last [`FOOTER_BYTES`].
///
/// # Errors
/// If the object is not one of ours, or has a later version.
pub fn trailer_bytes(tail: &[u8]) -> Result<usize, FormatError> {
    footer(tail).map(|(length, _)| length + FOOTER_BYTES)
}

fn footer(tail: &[u8]) -> Result<(usize, u32), FormatError> {
    let start = tail.len().checked_sub(FOOTER_BYTES).filter(|_| tail.ends_with(MAGIC));
    let mut footer = &tail[start.ok_or(FormatError::Malformed("footer"))?..];
    match (footer.get_u32_le(), footer.get_u32_le(), footer.get_u32_le()) {
        (length, checksum, VERSION) => Ok((length as usize, checksum)),
        (_, _, version) => Err(FormatError::Version(version)),
    }
}

/// The sections of an object, given at least its last [`trailer_bytes`].
///
/// # Errors
/// If they are not the ones that were written.
pub fn decode_directory(tail: &[u8]) -> Result<Vec<ListedSection>, FormatError> {
    decode_trailer(tail)
}

pub(crate) fn decode_trailer<T: serde::de::DeserializeOwned>(tail: &[u8]) -> Result<T, FormatError> {
    let (length, checksum) = footer(tail)?;
    let end = tail.len() - FOOTER_BYTES;
    let directory = end.checked_sub(length).map(|start| &tail[start..end]).filter(|json| crc32c(json) == checksum);
    serde_json::from_slice(directory.ok_or(FormatError::Checksum("directory"))?)
        .map_err(|_| FormatError::Malformed("directory"))
}

/// What `whole`, which starts at offset `start`, has of a range of the object.
pub fn slice(whole: &Bytes, start: u64, range: Range<u64>) -> Bytes {
    let bound = |at: u64| usize::try_from(at.saturating_sub(start)).map_or(whole.len(), |at| at.min(whole.len()));
    whole.slice(bound(range.start)..bound(range.end.max(range.start)))
}

/// The content of [`crate::Upload::live_key`].
pub fn encode_live(ledgers: &[LedgerId]) -> Bytes {
    to_json(&ledgers)
}

#[cfg(test)]
mod tests;
