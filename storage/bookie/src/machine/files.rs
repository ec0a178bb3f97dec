//! Live-data accounting per log file.
//!
//! **Invariants**
//! - I1  a file's pins are the index runs, fences, marks, tombstones and loss records that point into it; a sealed file
//!   without pins contains no live data.
//! - I2  a file counts as open until a record is seen in a newer one: until then it may contain records not yet known here.

use crate::disk::{FileId, Placement};
use std::collections::BTreeMap;

/// Cleaning for lack of space skips a file of which less than one part in this many was deleted. The copies are padded too, so
/// it could gain nothing.
const GAIN_PARTS_MAX: u64 = 256;

/// A file's number; the id without its upper half, to keep index points small.
pub(crate) type FileNo = u32;

pub(crate) fn file_no(file: FileId) -> FileNo {
    let Ok(number) = u32::try_from(file.0) else {
        panic!("FileTable: file ids stay below 2^32, which is 2^58 bytes of log at 64 MiB a file");
    };
    number
}

pub(crate) fn file_id(file: FileNo) -> FileId {
    FileId(u64::from(file))
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FileUsage {
    /// Bytes written, padding included.
    pub(crate) used: u64,
    /// Bytes of live records; an estimate if overlapping runs were split.
    pub(crate) live: u64,
    /// Bytes of the entries of deleted ledgers. Unlike padding, they do not come back when the file is rewritten.
    pub(crate) deleted: u64,
    pub(crate) pins: u64,
    pub(crate) sealed: bool,
    /// The cleaner could not relocate everything (damage) and skips this file.
    pub(crate) stuck: bool,
}

#[derive(Debug, Default)]
pub(crate) struct FileTable {
    files: BTreeMap<FileNo, FileUsage>,
    /// Sealed files without pins, waiting to be freed.
    empty: Vec<FileNo>,
    /// Incremented whenever a file may have become worth cleaning.
    changes: u64,
}

impl FileTable {
    /// Registers a file found at startup.
    pub(crate) fn add(&mut self, file: FileNo, used: u64, sealed: bool) {
        self.files.insert(file, FileUsage { used, sealed, ..FileUsage::default() });
        self.changes += 1;
    }

    /// Accounts for a durable record, which implies that all older files are sealed.
    pub(crate) fn record_written(&mut self, placement: Placement) {
        let file = file_no(placement.file);
        let end = placement.offset + u64::from(placement.len);
        if let Some(known) = self.files.get_mut(&file) {
            known.used = known.used.max(end);
            return;
        }
        self.seal_all(); // I2
        self.files.insert(file, FileUsage { used: end, ..FileUsage::default() });
    }

    /// Queues the sealed files without pins for freeing; called after startup.
    pub(crate) fn collect_empty(&mut self) {
        let empty = self.files.iter().filter(|(_, f)| f.sealed && f.pins == 0).map(|(no, _)| *no);
        self.empty.extend(empty);
    }

    fn seal_all(&mut self) {
        for (no, file) in &mut self.files {
            if !file.sealed {
                file.sealed = true;
                if file.pins == 0 {
                    self.empty.push(*no);
                }
            }
        }
        self.changes += 1;
    }

    pub(crate) fn pin(&mut self, file: FileNo, bytes: u32) {
        let entry = self.files.entry(file).or_default();
        entry.pins += 1;
        entry.live += u64::from(bytes);
    }

    /// Adds live bytes to an existing pin.
    pub(crate) fn grow(&mut self, file: FileNo, bytes: u32) {
        self.files.entry(file).or_default().live += u64::from(bytes);
    }

    pub(crate) fn unpin(&mut self, file: FileNo, bytes: u32) {
        let Some(entry) = self.files.get_mut(&file) else {
            panic!("FileTable I1: file {file} is pinned, so it is known");
        };
        assert!(entry.pins > 0, "FileTable I1: file {file} has a pin to release");
        entry.pins -= 1;
        entry.live = entry.live.saturating_sub(u64::from(bytes));
        self.changes += 1;
        if entry.pins == 0 && entry.sealed {
            self.empty.push(file);
        }
    }

    /// Like [`Self::unpin`], for entries of a deleted ledger.
    pub(crate) fn unpin_deleted(&mut self, file: FileNo, bytes: u32) {
        self.unpin(file, bytes);
        self.files.entry(file).or_default().deleted += u64::from(bytes);
    }

    /// Removes and returns the next file without live data.
    pub(crate) fn take_empty(&mut self) -> Option<FileNo> {
        while let Some(no) = self.empty.pop() {
            if self.files.get(&no).is_some_and(|f| f.sealed && f.pins == 0) {
                self.files.remove(&no);
                return Some(no);
            }
        }
        None
    }

    /// The sealed file with the lowest live ratio among those worth cleaning, and whose live records fit into `free_bytes`.
    ///
    /// A file is worth cleaning if it is less than `percent` live, or if the log would gain more than `spare_bytes` were every
    /// file as dead. So the threshold rises as the disk fills.
    pub(crate) fn cleaning_candidate(&self, percent: u32, free_bytes: u64, spare_bytes: u64) -> Option<FileNo> {
        let (log_bytes, _) = self.totals();
        let scaled = |part: u64, f: &FileUsage, to: u64| u128::from(part) * u128::from(to) / u128::from(f.used.max(1));
        let is_worthwhile = |f: &FileUsage| {
            let is_needed = scaled(f.used.saturating_sub(f.live), f, log_bytes) > u128::from(spare_bytes);
            scaled(f.live, f, 100) < u128::from(percent) || (is_needed && f.deleted >= f.used / GAIN_PARTS_MAX)
        };
        self.files
            .iter()
            .filter(|(_, f)| f.sealed && !f.stuck && f.pins > 0 && f.live < free_bytes && is_worthwhile(f))
            .min_by_key(|(_, f)| scaled(f.live, f, u64::MAX))
            .map(|(no, _)| *no)
    }

    /// The first sealed file with live data at or after `first`, and the bytes written to it.
    pub(crate) fn sealed_from(&self, first: FileNo) -> Option<(FileNo, u64)> {
        let mut files = self.files.range(first..).filter(|(_, f)| f.sealed && f.pins > 0);
        files.next().map(|(no, f)| (*no, f.used))
    }

    pub(crate) fn mark_stuck(&mut self, file: FileNo) {
        if let Some(file) = self.files.get_mut(&file) {
            file.stuck = true;
        }
    }

    /// Lets the cleaner retry the files that it could not empty.
    pub(crate) fn clear_stuck(&mut self) {
        self.files.values_mut().for_each(|file| file.stuck = false);
        self.changes += 1;
    }

    pub(crate) fn get(&self, file: FileNo) -> Option<&FileUsage> {
        self.files.get(&file)
    }

    /// Whether any file in this range is in use.
    pub(crate) fn any_within(&self, first: FileNo, last: FileNo) -> bool {
        first <= last && self.files.range(first..=last).next().is_some()
    }

    pub(crate) fn newest(&self) -> FileNo {
        self.files.keys().next_back().copied().unwrap_or(0)
    }

    pub(crate) fn changes(&self) -> u64 {
        self.changes
    }

    pub(crate) fn len(&self) -> usize {
        self.files.len()
    }

    /// Written and live bytes of all files.
    pub(crate) fn totals(&self) -> (u64, u64) {
        self.files.values().fold((0, 0), |(used, live), f| (used + f.used, live + f.live))
    }
}
