//! The replay queue: entries that were read and wait to be sent.
//!
//! It stores positions only; the data is read again, mostly from the cache. It holds redeliveries and entries blocked on a key's
//! owner, indexed by position and by slot.
//!
//! **Invariants**
//! - I1  both indexes of [`Replay`] hold the same positions.

use base::Position;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included};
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

    /// The positions of a slot that follow `after`, ascending.
    pub(super) fn of_after(&self, slot: u16, after: Position) -> impl Iterator<Item = Position> + '_ {
        self.by_slot.range((Excluded((slot, after)), Included((slot, AFTER_ALL)))).map(|(_, position)| *position)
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
