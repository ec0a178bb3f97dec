//! The in-memory part of the index: held entries, the newest records, recent releases, cancellations and reschedules.
//!
//! **Invariants**
//! - I1  every held entry has a record, here or in a run, that releases it. Other records are stale and are ignored.
//! - I2  an entry that stops being held is reported by [`DelayIndex::released`], or that reports a gap.
//! - I3  a cancelled entry is not held.
//!
//! **Tests**  `tests.rs`.

use crate::delay::positions::PositionSet;
use crate::delay::record::Record;
use base::{LedgerId, Position};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Rescheduled messages of one topic whose original or new time has not come yet.
pub const RESCHEDULED_MAX: usize = 100_000;
/// While memory is full, a ledger is read again at most this often.
const LEDGER_RELEASE_MS: u64 = 5_000;
/// Memory of one record in a B-tree.
const RECORD_BYTES: u64 = 40;

/// The times of a rescheduled entry. Of two reschedules, the greater wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reschedule {
    /// When it was rescheduled.
    pub(crate) changed_ms: u64,
    pub(crate) due_ms: u64,
    /// The time in the entry's metadata.
    pub(crate) original_ms: u64,
}

/// What an operator has done to an entry. Of two edits, the greater wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Edit {
    Rescheduled(Reschedule),
    Cancelled,
}

/// The result of [`DelayIndex::released`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Released {
    Entry(Position),
    /// That release is no longer known: any entry that is not held may have been released.
    Gap,
    NotYet,
}

/// One topic's index, as its subscriptions see it.
#[derive(Debug, Default)]
pub struct DelayIndex {
    pub(crate) held: PositionSet,
    /// The records that are in no run yet.
    pub(crate) recent: BTreeSet<Record>,
    pub(crate) cancelled: PositionSet,
    pub(crate) rescheduled: BTreeMap<Position, Reschedule>,
    /// The due times of the records that stand for whole ledgers.
    by_ledger: BTreeMap<LedgerId, u64>,
    released: VecDeque<Position>,
    /// The number of releases before the first one in `released`.
    forgotten: u64,
    /// Counts the changes that a snapshot would record.
    pub(crate) changes: u64,
    /// The count of changes at the last edit, until a save covers it.
    pub(crate) unsaved_edit: Option<u64>,
    edited: Vec<Position>,
    pub(crate) is_loading: bool,
    /// There is no memory for more records.
    pub(crate) is_full: bool,
    /// A lower bound of the due times in the runs.
    pub(crate) runs_due_ms: Option<u64>,
}

base::untouched!(DelayIndex);

impl DelayIndex {
    /// The entries that are known not to be due.
    pub fn held(&self) -> &PositionSet {
        &self.held
    }

    /// Whether the stored index is still being read. Cancellations and reschedules are unknown until then.
    pub fn is_loading(&self) -> bool {
        self.is_loading
    }

    pub fn is_cancelled(&self, position: Position) -> bool {
        self.cancelled.contains(position)
    }

    /// Whether there is no memory for more records, so that entries are held by whole ledgers.
    pub fn is_full(&self) -> bool {
        self.is_full
    }

    /// The delivery time of an entry, given the one in its metadata; 0 without any.
    pub fn due_ms(&self, position: Position, deliver_at_ms: Option<i64>) -> u64 {
        let Some(original) = deliver_at_ms else { return 0 };
        self.rescheduled.get(&position).map_or_else(|| original.max(0).cast_unsigned(), |moved| moved.due_ms)
    }

    /// No held entry is due before this time.
    pub fn next_due_ms(&self) -> Option<u64> {
        let recent = self.recent.first().map(|record| record.due_ms);
        recent.into_iter().chain(self.runs_due_ms).min().filter(|_| !self.held.is_empty())
    }

    /// Grows with every change.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// Approximate memory use.
    pub fn bytes(&self) -> u64 {
        let records = (self.recent.len() + self.rescheduled.len()) as u64 * RECORD_BYTES;
        self.held.bytes() + self.cancelled.bytes() + records + (self.released.len() * size_of::<Position>()) as u64
    }

    /// Holds an entry until `due_ms`, unless it is held already or cancelled.
    pub fn hold(&mut self, position: Position, due_ms: u64, now_ms: u64) {
        if self.is_cancelled(position) {
            return; // I3
        }
        let is_new = self.held.insert(position);
        if !is_new {
            return;
        }
        self.changes += 1;
        if !self.is_full {
            self.recent.insert(Record { due_ms, position }); // I1
            return;
        }
        // One record releases the whole ledger, and dispatchers then hold again what is not due.
        let ledger = position.ledger;
        let due_ms = due_ms.max(now_ms + LEDGER_RELEASE_MS);
        if self.by_ledger.get(&ledger).is_none_or(|known| due_ms < *known) {
            if let Some(later) = self.by_ledger.insert(ledger, due_ms) {
                self.recent.remove(&Record::of_ledger(later, ledger));
            }
            self.recent.insert(Record::of_ledger(due_ms, ledger));
        }
    }

    /// The cancelled entries from a position on, in order.
    pub fn cancelled_from(&self, from: Position) -> impl Iterator<Item = Position> {
        std::iter::successors(self.cancelled.next_member(from), |last| self.cancelled.next_member(last.next()))
    }

    /// The rescheduled entries from a position on, in order, with their new times.
    pub fn rescheduled_from(&self, from: Position) -> impl Iterator<Item = (Position, u64)> {
        self.rescheduled.range(from..).map(|(position, moved)| (*position, moved.due_ms))
    }

    /// Marks an entry that is never to be delivered. It is released, so that dispatchers acknowledge it.
    pub fn cancel(&mut self, position: Position) {
        self.merge(position, Edit::Cancelled);
    }

    /// Gives an entry a new delivery time; false if it is cancelled, or at [`RESCHEDULED_MAX`].
    pub fn reschedule(&mut self, position: Position, original_ms: u64, due_ms: u64, now_ms: u64) -> bool {
        let before = self.rescheduled.get(&position);
        let has_room = before.is_some() || self.rescheduled.len() < RESCHEDULED_MAX;
        let changed_ms = before.map_or(0, |before| before.changed_ms.saturating_add(1)).max(now_ms);
        has_room && self.merge(position, Edit::Rescheduled(Reschedule { changed_ms, due_ms, original_ms }))
    }

    /// Applies an edit; false if the entry has that one or a greater one.
    pub fn merge(&mut self, position: Position, edit: Edit) -> bool {
        if self.edit_of(position) >= Some(edit) {
            return false;
        }
        match edit {
            Edit::Rescheduled(moved) => {
                self.rescheduled.insert(position, moved);
                self.held.insert(position);
                self.recent.insert(Record { due_ms: moved.due_ms, position }); // I1
            }
            Edit::Cancelled => {
                self.cancelled.insert(position);
                self.rescheduled.remove(&position);
                self.released.extend(self.held.remove(position).then_some(position)); // I2, I3
            }
        }
        self.changes += 1;
        self.unsaved_edit = Some(self.changes);
        self.edited.push(position);
        true
    }

    /// The entries that were edited since the last call.
    pub fn take_edited(&mut self) -> Vec<Position> {
        std::mem::take(&mut self.edited)
    }

    pub fn has_unsaved_edits(&self) -> bool {
        self.unsaved_edit.is_some()
    }

    pub(crate) fn edit_of(&self, position: Position) -> Option<Edit> {
        let moved = || self.rescheduled.get(&position).copied().map(Edit::Rescheduled);
        self.is_cancelled(position).then_some(Edit::Cancelled).or_else(moved)
    }

    /// The first entry at or after `from` that has an edit.
    pub(crate) fn next_edited(&self, from: Position) -> Option<Position> {
        let moved = self.rescheduled.range(from..).next().map(|(position, _)| *position);
        moved.into_iter().chain(self.cancelled.next_member(from)).min()
    }

    /// The number of the next release.
    pub fn releases(&self) -> u64 {
        self.forgotten + self.released.len() as u64
    }

    /// The release with this number (I2).
    pub fn released(&self, number: u64) -> Released {
        let Some(index) = number.checked_sub(self.forgotten) else { return Released::Gap };
        let position = usize::try_from(index).ok().and_then(|index| self.released.get(index));
        position.map_or(Released::NotYet, |position| Released::Entry(*position))
    }

    /// Releases the first record in memory if it is due by `now_ms`.
    pub fn release_recent(&mut self, now_ms: u64) -> bool {
        let Some(record) = self.recent.first().copied().filter(|first| first.due_ms <= now_ms) else { return false };
        self.recent.pop_first();
        self.release(record);
        true
    }

    /// Forgets the releases before the one with this number.
    pub fn forget_releases(&mut self, number: u64) {
        let count = number.min(self.releases()).saturating_sub(self.forgotten);
        self.released.drain(..usize::try_from(count).unwrap_or(0));
        self.forgotten += count;
        if self.released.len() * 4 < self.released.capacity() {
            self.released.shrink_to(self.released.len() * 2);
        }
    }

    /// The records and releases in memory.
    pub(crate) fn buffered(&self) -> usize {
        self.recent.len() + self.released.len()
    }

    pub fn has_edits(&self) -> bool {
        !self.cancelled.is_empty() || !self.rescheduled.is_empty()
    }

    /// Whether the record is the one that releases its entry (I1).
    pub(crate) fn is_current(&self, record: Record) -> bool {
        self.held.contains(record.position)
            && self.rescheduled.get(&record.position).is_none_or(|moved| moved.due_ms == record.due_ms)
    }

    /// Handles a record whose time has come.
    pub(crate) fn release(&mut self, record: Record) {
        self.changes += 1;
        if record.is_of_ledger() {
            self.by_ledger.remove(&record.position.ledger);
            self.held.retain_ledgers(|ledger| ledger != record.position.ledger);
            self.report_gap();
        } else if self.is_current(record) {
            self.held.remove(record.position);
            self.released.push_back(record.position); // I2
        }
    }

    /// Stops holding anything, and drops the records in memory. The caller drops the runs.
    pub(crate) fn release_all(&mut self) {
        if !self.held.is_empty() {
            self.report_gap();
        }
        (self.held, self.recent, self.by_ledger) = Default::default();
        self.changes += 1;
    }

    fn report_gap(&mut self) {
        self.forgotten = self.releases() + 1; // I2
        self.released.clear();
    }

    /// Forgets the entries of ledgers that are gone, and the reschedules that no longer make a difference.
    pub(crate) fn prune(&mut self, has_ledger: impl Fn(LedgerId) -> bool, now_ms: u64) {
        let size = |index: &Self| index.held.len() + index.cancelled.len() + index.rescheduled.len() as u64;
        let before = size(self);
        self.held.retain_ledgers(&has_ledger);
        self.cancelled.retain_ledgers(&has_ledger);
        let held = &self.held;
        self.rescheduled.retain(|position, moved| {
            held.contains(*position) || (moved.original_ms.max(moved.due_ms) > now_ms && has_ledger(position.ledger))
        });
        self.changes += before - size(self);
    }
}
