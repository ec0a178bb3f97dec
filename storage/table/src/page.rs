//! The entry that stores a page: all rows of a range of keys, in key order.
//!
//! It begins with two removals of keys that no table has, which name the start and the end of the range. A put for each row follows.
//! So a version that knows no pages replays the entry like any other.

use crate::{Change, CorruptEntry};
use bytes::Bytes;
use std::ops::Range;

const BOUND_PREFIX: &[u8] = b"\xffpage";

pub(crate) type KeyRange = Range<Bytes>;

/// The entry for a range whose rows are encoded as `puts`.
pub(crate) fn encode(range: &KeyRange, puts: &[u8]) -> Bytes {
    let mut entry = Vec::new();
    for bound in [&range.start, &range.end] {
        Change::Remove(&[BOUND_PREFIX, bound].concat()).encode(&mut entry);
    }
    entry.reserve_exact(puts.len());
    entry.extend_from_slice(puts);
    entry.into()
}

fn take_bound(input: &mut &[u8]) -> Option<Bytes> {
    let Ok(Change::Remove(key)) = Change::decode(input) else { return None };
    key.strip_prefix(BOUND_PREFIX).map(Bytes::copy_from_slice)
}

pub(crate) fn is_page(mut entry: &[u8]) -> bool {
    take_bound(&mut entry).is_some()
}

/// The rows of an entry that no later change has replaced.
#[derive(Clone, Debug)]
pub(crate) struct PageRows {
    entry: Bytes,
    /// Where each row starts in the entry.
    offsets: Vec<usize>,
}

fn row_at(entry: &[u8], offset: usize) -> (&[u8], &[u8]) {
    match Change::decode(&mut &entry[offset..]) {
        Ok(Change::Put(key, value)) => (key, value),
        _ => unreachable!("PageRows::decode has found a put at this offset"),
    }
}

fn size((key, value): (&[u8], &[u8])) -> u64 {
    (key.len() + value.len()) as u64
}

impl PageRows {
    pub(crate) fn decode(entry: Bytes) -> Result<(KeyRange, Self), CorruptEntry> {
        let mut input = &entry[..];
        let start = take_bound(&mut input).ok_or(CorruptEntry)?;
        let end = take_bound(&mut input).filter(|end| start < *end).ok_or(CorruptEntry)?;
        let mut offsets = Vec::new();
        while !input.is_empty() {
            offsets.push(entry.len() - input.len());
            let Change::Put(..) = Change::decode(&mut input)? else { return Err(CorruptEntry) };
        }
        Ok((start..end, Self { entry, offsets }))
    }

    /// It does not change when rows are removed.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.entry.len() + self.offsets.capacity() * size_of::<usize>()
    }

    /// The size of all keys and values.
    pub(crate) fn row_bytes(&self) -> u64 {
        self.rows_after(0).map(size).sum()
    }

    /// The number of rows before this key.
    pub(crate) fn rank(&self, key: &[u8]) -> usize {
        self.offsets.partition_point(|offset| row_at(&self.entry, *offset).0 < key)
    }

    pub(crate) fn rows_after(&self, skipped: usize) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.offsets[skipped..].iter().map(|offset| row_at(&self.entry, *offset))
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        let (found, value) = self.rows_after(self.rank(key)).next()?;
        (found == key).then_some(value)
    }

    pub(crate) fn retain(&mut self, is_kept: impl Fn(&[u8]) -> bool) {
        self.offsets.retain(|offset| is_kept(row_at(&self.entry, *offset).0));
    }

    /// Removes the row with this key, or all rows with this prefix. Returns their size.
    pub(crate) fn remove(&mut self, key: &[u8], is_prefix: bool) -> u64 {
        let first = self.rank(key);
        let matches = |(own, _): &(&[u8], &[u8])| if is_prefix { own.starts_with(key) } else { *own == key };
        let count = self.rows_after(first).take_while(matches).count();
        let removed = self.offsets.drain(first..first + count);
        removed.map(|offset| size(row_at(&self.entry, offset))).sum()
    }
}
