//! The bookie's in-memory index of durable state: entries, fences, deletions and losses.
//!
//! **Invariants**
//! - I1  a record is indexed only once it is durable, with its location; a deletion takes effect immediately.
//! - I2  a tombstone is kept as long as any file may still contain records of the deleted ledger.
//! - I3  every run, fence, mark, tombstone and loss record pins the file that contains it.
//!
//! **Out of scope**  Requests and in-flight appends (`Bookie`), relocating live records (`cleaner`).

use super::files::{FileNo, FileTable, file_no};
use super::id_ranges::IdRanges;
use super::ledger_table::{Ledger, LedgerTable};
use super::runs::Run;
use crate::disk::Placement;
use crate::layout::{LimboMark, Loss, RECORD_HEADER_BYTES, RecoveredFile};
use base::{EntryId, LedgerId};
use std::borrow::Cow;
use std::collections::BTreeMap;
use wire::bookie::EntryRange;

/// Bytes of a record without content.
const EMPTY_RECORD_BYTES: u32 = RECORD_HEADER_BYTES as u32;

/// A deleted ledger that may still have records in files `first..=last`.
#[derive(Clone, Copy, Debug)]
struct Tombstone {
    /// The file that contains the tombstone; `None` while its append is in flight.
    file: Option<FileNo>,
    first: FileNo,
    last: FileNo,
}

#[derive(Debug)]
pub(crate) struct Index {
    ledgers: LedgerTable,
    deleted: BTreeMap<LedgerId, Tombstone>,
    /// Deleted ledgers without a tombstone.
    forgotten: IdRanges,
    losses: BTreeMap<Loss, FileNo>,
    pub(crate) files: FileTable,
}

impl Index {
    pub(crate) fn new(unpacked_ledgers_max: usize) -> Self {
        Self {
            ledgers: LedgerTable::new(unpacked_ledgers_max),
            deleted: BTreeMap::new(),
            forgotten: IdRanges::default(),
            losses: BTreeMap::new(),
            files: FileTable::default(),
        }
    }

    /// Loads a file recovered at startup; files must be applied oldest first.
    pub(crate) fn apply_file(&mut self, recovered: &RecoveredFile) {
        let file = file_no(recovered.file);
        self.files.add(file, recovered.used, recovered.sealed);
        for &ledger in &recovered.index.deleted {
            self.delete(ledger);
            self.apply_tombstone(ledger, file);
        }
        for (id, found) in recovered.index.ledgers() {
            let is_deleted = self.is_deleted(id);
            let files = &mut self.files;
            self.ledgers.recover(id, |ledger| {
                ledger.lac = ledger.lac.max(found.lac);
                ledger.cached |= found.cached;
                for run in &found.runs {
                    ledger.runs.insert(Run::from_file(file, run), files);
                }
                if found.fenced && !is_deleted {
                    set_fence(ledger, file, files);
                }
                if let Some(mark) = found.mark.filter(|_| !is_deleted) {
                    set_mark(ledger, mark, file, files);
                }
            });
        }
        for &loss in &recovered.index.losses {
            self.apply_loss(loss, file);
        }
    }

    pub(crate) fn get(&self, ledger: LedgerId) -> Option<Cow<'_, Ledger>> {
        self.ledgers.get(ledger)
    }

    pub(crate) fn is_deleted(&self, ledger: LedgerId) -> bool {
        self.deleted.contains_key(&ledger)
    }

    /// Whether the ledger was deleted, even if its tombstone is gone.
    pub(crate) fn was_deleted(&self, ledger: LedgerId) -> bool {
        self.is_deleted(ledger) || self.forgotten.contains(ledger)
    }

    /// Remembers a deleted ledger that has no tombstone.
    pub(crate) fn forget(&mut self, ledger: LedgerId) {
        self.forgotten.insert(ledger);
    }

    pub(crate) fn mark(&self, ledger: LedgerId) -> Option<LimboMark> {
        self.get(ledger)?.mark.map(|(mark, _)| mark)
    }

    pub(crate) fn losses(&self) -> impl Iterator<Item = Loss> {
        self.losses.keys().copied()
    }

    /// Indexes a durable entry (I1). Returns false if its ledger was deleted meanwhile.
    pub(crate) fn apply_entry(&mut self, id: LedgerId, entry: EntryId, lac: EntryId, placement: Placement) -> bool {
        if self.is_deleted(id) {
            return false;
        }
        self.ledgers.update(id, |ledger| {
            ledger.untouched = false;
            ledger.lac = ledger.lac.max(lac);
            ledger.runs.record(entry, placement, &mut self.files);
        });
        true
    }

    pub(crate) fn set_cached(&mut self, id: LedgerId) {
        if self.get(id).is_some_and(|ledger| !ledger.cached) {
            self.ledgers.update(id, |ledger| ledger.cached = true);
        }
    }

    /// Indexes a relocated entry, unless the entry is no longer live in file `from`.
    pub(crate) fn apply_relocated(&mut self, id: LedgerId, entry: EntryId, from: FileNo, placement: Placement) -> bool {
        let Some(ledger) = self.get(id) else {
            return false;
        };
        let wanted = ledger.runs.from(entry).and_then(|r| r.first()).is_some_and(|run| run.file == from);
        if wanted {
            self.ledgers.update(id, |ledger| ledger.runs.record(entry, placement, &mut self.files));
        }
        wanted
    }

    /// Indexes a durable fence, creating the ledger if it is unknown.
    pub(crate) fn apply_fence(&mut self, id: LedgerId, file: FileNo) {
        if self.is_deleted(id) {
            return;
        }
        self.ledgers.update(id, |ledger| set_fence(ledger, file, &mut self.files));
    }

    /// Removes a ledger immediately, while its tombstone is in flight. Returns false if the ledger is unknown.
    pub(crate) fn delete(&mut self, id: LedgerId) -> bool {
        let Some(ledger) = self.ledgers.remove(id) else {
            return false;
        };
        let newest = self.files.newest();
        let bare: Vec<FileNo> = ledger.fence.into_iter().chain(ledger.mark.map(|(_, file)| file)).collect();
        let first = ledger.runs.first_file().into_iter().chain(bare.iter().copied()).min().unwrap_or(newest);
        for file in bare {
            self.files.unpin(file, EMPTY_RECORD_BYTES);
        }
        ledger.runs.release(&mut self.files);
        self.deleted.insert(id, Tombstone { file: None, first, last: newest });
        true
    }

    /// Like `delete`, for a ledger that has only in-flight appends.
    pub(crate) fn delete_unseen(&mut self, id: LedgerId) {
        let newest = self.files.newest();
        self.deleted.insert(id, Tombstone { file: None, first: newest, last: newest });
    }

    /// A tombstone is durable in `file`.
    pub(crate) fn apply_tombstone(&mut self, id: LedgerId, file: FileNo) {
        let Some(tombstone) = self.deleted.get_mut(&id) else {
            return;
        };
        // Entries that were in flight at deletion are in this file or an earlier one.
        if tombstone.file.is_none() {
            tombstone.last = tombstone.last.max(file);
        }
        let old = tombstone.file.replace(file);
        move_pin(&mut self.files, old, file);
    }

    pub(crate) fn apply_loss(&mut self, loss: Loss, file: FileNo) {
        let old = self.losses.insert(loss, file);
        move_pin(&mut self.files, old, file);
    }

    /// Indexes a durable mark, creating the ledger if it is unknown. Ignored if the current mark is newer.
    pub(crate) fn apply_mark(&mut self, id: LedgerId, mark: LimboMark, file: FileNo) {
        if self.is_deleted(id) {
            return;
        }
        self.ledgers.update(id, |ledger| set_mark(ledger, mark, file, &mut self.files));
    }

    /// Drops the tombstones that are no longer needed after a file was freed (I2).
    pub(crate) fn drop_idle_tombstones(&mut self) {
        let files = &mut self.files;
        let forgotten = &mut self.forgotten;
        let mut released = Vec::new();
        self.deleted.retain(|ledger, tombstone| {
            let Some(file) = tombstone.file else {
                return true;
            };
            // Records in the tombstone's own file are freed together with it, so that file does not count.
            let last = tombstone.last.min(file.saturating_sub(1));
            let needed = files.any_within(tombstone.first, last) || files.any_within(file + 1, tombstone.last);
            if !needed {
                released.push(file);
                forgotten.insert(*ledger);
            }
            needed
        });
        for file in released {
            files.unpin(file, EMPTY_RECORD_BYTES);
        }
    }

    /// Whether the ledger's current fence record is in `file`.
    pub(crate) fn is_fence_in(&self, id: LedgerId, file: FileNo) -> bool {
        self.get(id).is_some_and(|ledger| ledger.fence == Some(file))
    }

    pub(crate) fn is_tombstone_in(&self, id: LedgerId, file: FileNo) -> bool {
        self.deleted.get(&id).is_some_and(|tombstone| tombstone.file == Some(file))
    }

    pub(crate) fn is_mark_in(&self, id: LedgerId, mark: LimboMark, file: FileNo) -> bool {
        self.get(id).is_some_and(|ledger| ledger.mark == Some((mark, file)))
    }

    pub(crate) fn is_loss_in(&self, loss: Loss, file: FileNo) -> bool {
        self.losses.get(&loss) == Some(&file)
    }

    #[cfg(test)]
    pub(crate) fn tombstones_in(&self, file: FileNo) -> u64 {
        self.deleted.values().filter(|tombstone| tombstone.file == Some(file)).count() as u64
    }

    /// All ledgers, in no particular order.
    pub(crate) fn ledgers(&self) -> impl Iterator<Item = (LedgerId, Cow<'_, Ledger>)> {
        self.ledgers.iter()
    }

    /// The ledgers from `first` on, in order.
    pub(crate) fn ids_from(&self, first: LedgerId) -> impl Iterator<Item = LedgerId> {
        self.ledgers.ids_from(first)
    }

    pub(crate) fn ledger_count(&self) -> usize {
        self.ledgers.len()
    }

    /// Ledgers that may have lost entries and are not repaired.
    pub(crate) fn suspects(&self) -> impl Iterator<Item = (LedgerId, LimboMark)> {
        self.ledgers.in_limbo()
    }

    /// The entries that overlap this byte range of a file.
    pub(crate) fn entries_within(&self, file: FileNo, from: u64, end: u64) -> Vec<(LedgerId, EntryRange)> {
        let mut entries = Vec::new();
        for (id, ledger) in self.ledgers() {
            entries.extend(ledger.runs.entries_within(file, from, end).map(|range| (id, range)));
        }
        entries
    }

    /// The number of index points in memory.
    pub(crate) fn points(&self) -> usize {
        self.ledgers().map(|(_, ledger)| ledger.runs.len()).sum()
    }
}

fn set_fence(ledger: &mut Ledger, file: FileNo, files: &mut FileTable) {
    let old = ledger.fence.replace(file);
    move_pin(files, old, file);
}

fn set_mark(ledger: &mut Ledger, mark: LimboMark, file: FileNo, files: &mut FileTable) {
    if ledger.mark.is_some_and(|(present, _)| present > mark) {
        return;
    }
    let old = ledger.mark.replace((mark, file)).map(|(_, file)| file);
    move_pin(files, old, file);
}

fn move_pin(files: &mut FileTable, old: Option<FileNo>, new: FileNo) {
    files.pin(new, EMPTY_RECORD_BYTES); // I3; runs manage their own pins.
    if let Some(old) = old {
        files.unpin(old, EMPTY_RECORD_BYTES);
    }
}
