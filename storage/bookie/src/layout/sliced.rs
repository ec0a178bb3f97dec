//! A large record that is written in slices ahead of the log's end, so that small groups commit in the meantime.
//!
//! ```text
//! | group | group | header of the last group, padding record | slice | slice | rest |
//!  <------------------------ gap --------------------------> <------ record ------>
//! ```
//!
//! The last group closes the gap, and is an ordinary group once it is written. Until then recovery ignores the slices, like any
//! stale content of a recycled file.

use super::group::GROUP_ALIGN;
use super::types::{AppendId, Record};
use bytes::Bytes;
use std::ops::Range;

/// The gap is this many times smaller than the record, which bounds the padding.
const GAP_DIVISOR: u64 = 32;

#[derive(Debug)]
pub(super) struct SlicedRecord {
    pub(super) id: AppendId,
    pub(super) record: Record,
    /// Where the record begins in the open file; `None` until the records before it are written.
    pub(super) offset: Option<u64>,
    pub(super) written: u64,
    slice_bytes: u64,
}

impl SlicedRecord {
    pub(super) fn new(id: AppendId, record: Record, slice_bytes: u64) -> Self {
        // Equal slices, because a short last one would waste an fsync.
        let slices = (record.len() as u64 / slice_bytes).max(1);
        let slice_bytes = (record.len() as u64).div_ceil(slices).next_multiple_of(GROUP_ALIGN);
        Self { id, record, offset: None, written: 0, slice_bytes }
    }

    pub(super) fn gap_bytes(&self) -> u64 {
        (self.record.len() as u64 / GAP_DIVISOR).next_multiple_of(GROUP_ALIGN) + GROUP_ALIGN
    }

    /// The next slice and its file offset; `None` if the rest goes with the last group.
    pub(super) fn next_slice(&mut self) -> Option<(u64, Vec<Bytes>)> {
        let range = self.written..self.written + self.slice_bytes;
        let offset = self.offset.filter(|_| range.end < self.record.len() as u64)?;
        self.written = range.end;
        let Record { header, head, body } = self.record.clone();
        Some((offset + range.start, byte_range(&[Bytes::copy_from_slice(&header), head, body], range)))
    }
}

/// A range of the concatenated buffers, without copying.
pub(super) fn byte_range(buffers: &[Bytes], range: Range<u64>) -> Vec<Bytes> {
    let mut start = 0;
    let overlap = |buffer: &Bytes| {
        let index = |at: u64| at.saturating_sub(start).min(buffer.len() as u64) as usize;
        let part = buffer.slice(index(range.start)..index(range.end));
        start += buffer.len() as u64;
        part
    };
    buffers.iter().map(overlap).filter(|part| !part.is_empty()).collect()
}
