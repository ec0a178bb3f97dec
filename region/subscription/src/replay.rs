//! The replay queue and the delayed delivery tracker: entries that were read and wait to be sent.
//!
//! Both store positions only; the data is read again, mostly from the cache. [`Replay`] holds redeliveries and entries blocked on
//! a key's owner, indexed by position and by slot. [`Delayed`] is ordered by delivery time. An entry is in at most one of them
//! (`shared`).
//!
//! **Invariants**
//! - I1  both indexes of [`Replay`] hold the same positions.

use base::Position;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The replay queue.
#[derive(Debug, Default)]
pub(crate) struct Replay {
    slots: BTreeMap<Position, u16>,
    by_slot: BTreeSet<(u16, Position)>,
}

const BEFORE_ALL: Position = Position::EARLIEST;
const AFTER_ALL: Position = Position::LATEST;

impl Replay {
    pub(super) fn insert(&mut self, position: Position, slot: u16) {
        if let Some(before) = self.slots.insert(position, slot) {
            self.by_slot.remove(&(before, position));
        }
        self.by_slot.insert((slot, position));
        debug_assert_eq!(self.slots.len(), self.by_slot.len(), "Replay I1: both indexes hold the same positions");
    }

    /// Returns the entry's slot if it was queued.
    pub(super) fn remove(&mut self, position: Position) -> Option<u16> {
        let slot = self.slots.remove(&position)?;
        self.by_slot.remove(&(slot, position));
        Some(slot)
    }

    pub(super) fn slot(&self, position: Position) -> Option<u16> {
        self.slots.get(&position).copied()
    }

    /// The oldest position of a slot.
    pub(super) fn first_of(&self, slot: u16) -> Option<Position> {
        self.of(slot).next()
    }

    /// The positions of a slot, ascending.
    pub(super) fn of(&self, slot: u16) -> impl Iterator<Item = Position> + '_ {
        self.by_slot.range((slot, BEFORE_ALL)..=(slot, AFTER_ALL)).map(|(_, position)| *position)
    }

    /// The slots within `slots` that have queued entries, ascending.
    pub(super) fn occupied_slots(&self, slots: RangeInclusive<u16>) -> impl Iterator<Item = u16> + '_ {
        let (first, last) = slots.into_inner();
        let from = |slot: u16| self.by_slot.range((slot, BEFORE_ALL)..).next().map(|(slot, _)| *slot);
        std::iter::successors(from(first), move |slot| from(slot.checked_add(1)?)).take_while(move |slot| *slot <= last)
    }

    /// Positions at or below `position`.
    pub(super) fn up_to(&self, position: Position) -> Vec<Position> {
        self.slots.range(..=position).map(|(p, _)| *p).collect()
    }

    pub(super) fn len(&self) -> usize {
        self.slots.len()
    }
}

/// Delayed messages that are not due yet.
#[derive(Debug, Default)]
pub(crate) struct Delayed {
    /// Due time in Unix milliseconds, position → slot.
    waiting: BTreeMap<(u64, Position), u16>,
}

/// Delayed entries that one subscription keeps track of. Beyond them it stops reading ahead until the earliest is due.
pub(super) const DELAYED_MAX: usize = 50_000;
/// Memory of one delayed entry, for stats.
pub(crate) const DELAYED_BYTES: u64 = 32;

impl Delayed {
    pub(super) fn is_full(&self) -> bool {
        self.waiting.len() >= DELAYED_MAX
    }

    pub(super) fn insert(&mut self, due_ms: u64, position: Position, slot: u16) {
        assert!(!self.is_full(), "Delayed: at most {DELAYED_MAX} entries");
        self.waiting.insert((due_ms, position), slot);
    }

    /// Takes one entry that is due.
    pub(super) fn take_due(&mut self, wall_ms: u64) -> Option<(Position, u16)> {
        let due = self.waiting.first_entry().filter(|first| first.key().0 <= wall_ms)?;
        let ((_, position), slot) = due.remove_entry();
        Some((position, slot))
    }

    /// When the next entry is due, Unix milliseconds.
    pub(super) fn next_due_ms(&self) -> Option<u64> {
        self.waiting.first_key_value().map(|((due_ms, _), _)| *due_ms)
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Keeps only entries after `position`.
    pub(super) fn forget_up_to(&mut self, position: Position) {
        self.waiting.retain(|(_, waiting), _| *waiting > position);
    }
}
