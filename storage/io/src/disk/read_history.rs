//! History of the log ranges that were read, used to choose between direct I/O and the page cache.
//!
//! Most of a backlog is read once, and caching it would waste a page and a copy. A range that is read twice has several readers
//! or interleaved topics, and is likely to be read a third time.
//!
//! **Invariants**
//! - I1  at most [`FILES_MAX`] files are tracked; the oldest is evicted first.

use bookie::disk::FileId;
use std::collections::BTreeMap;

/// Granularity of the history.
const GRAIN_BYTES: u64 = 32 << 10;
/// More than a page cache holds.
const FILES_MAX: usize = 1024;

/// Per file, a flag for each `GRAIN_BYTES` range that was read.
#[derive(Debug, Default)]
pub(crate) struct ReadHistory(BTreeMap<FileId, Vec<bool>>);

impl ReadHistory {
    /// Records a read and returns whether it is the first of that range. Only the midpoint counts, because one reader's
    /// consecutive reads overlap at their ends.
    pub(crate) fn record_read(&mut self, file: FileId, offset: u64, len: u64) -> bool {
        if self.0.len() >= FILES_MAX && !self.0.contains_key(&file) {
            self.0.pop_first(); // I1
        }
        let grain = |at: u64| (at.min(u32::MAX.into()) / GRAIN_BYTES) as usize;
        let read = self.0.entry(file).or_default();
        let end = grain(offset + len);
        read.resize(read.len().max(end + 1), false);
        let is_first = !read[grain(offset + len / 2)];
        read[grain(offset)..end].fill(true);
        is_first
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_read_of_a_range_counts_as_first() {
        let mut history = ReadHistory::default();
        assert!((0..20).all(|step| history.record_read(FileId(1), step * 900_000, 1_000_000)));
        assert!((0..20).all(|step| !history.record_read(FileId(1), 77 + step * 500_000, 500_000)));
        assert!((0..FILES_MAX as u64).all(|file| history.record_read(FileId(file + 2), 0, 1 << 20)));
        assert!(history.record_read(FileId(1), 0, 1 << 20) && history.0.len() == FILES_MAX, "I1");
    }
}
