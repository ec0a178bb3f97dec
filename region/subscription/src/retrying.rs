//! Key_Shared tracking of negatively acknowledged entries. Later messages of their keys wait until they are acknowledged.
//!
//! **States**  Of an entry: untracked → tracked on a negative ack → untracked when any client acknowledges it. Redelivery, the
//! consumer leaving, and a change of the key's owner do not affect it.
//!
//! **Invariants**
//! - I1  both indexes hold the same entries.
//! - I2  beyond [`TRACKED_MAX`], only slots that are already tracked are dispatched. Entries sent earlier can still
//!   become tracked; the limits on unacknowledged messages bound their number.

use base::Position;
use std::collections::{BTreeMap, BTreeSet};

/// Tracked entries beyond which untracked slots are not dispatched.
pub(crate) const TRACKED_MAX: usize = 50_000;

/// The tracked entries, by slot and by position.
#[derive(Debug, Default)]
pub(crate) struct Retrying {
    by_slot: BTreeMap<u16, BTreeSet<Position>>,
    slots: BTreeMap<Position, u16>,
}

impl Retrying {
    /// Tracks an entry. Idempotent.
    pub(super) fn insert(&mut self, position: Position, slot: u16) {
        if self.slots.insert(position, slot).is_none() {
            self.by_slot.entry(slot).or_default().insert(position);
        }
    }

    /// Stops tracking an acknowledged entry; returns its slot if it was tracked.
    pub(super) fn remove(&mut self, position: Position) -> Option<u16> {
        let slot = self.slots.remove(&position)?;
        let Some(of_slot) = self.by_slot.get_mut(&slot) else {
            panic!("Retrying I1: {position} of slot {slot} is in one index only")
        };
        let was_tracked = of_slot.remove(&position);
        if was_tracked && of_slot.is_empty() {
            self.by_slot.remove(&slot);
        }
        Some(slot)
    }

    /// Tracked entries at or below `position`.
    pub(super) fn up_to(&self, position: Position) -> Vec<Position> {
        self.slots.range(..=position).map(|(tracked, _)| *tracked).collect()
    }

    /// The last entry of `slot` that may be sent: the oldest tracked one. `None` means no limit.
    pub(super) fn last_allowed(&self, slot: u16) -> Option<Position> {
        self.by_slot.get(&slot)?.first().copied()
    }

    /// Whether entries of `slot` may be sent at all (I2).
    pub(super) fn may_dispatch(&self, slot: u16) -> bool {
        self.slots.len() < TRACKED_MAX || self.by_slot.contains_key(&slot)
    }

    /// Slots with tracked entries.
    pub(super) fn slots(&self) -> usize {
        self.by_slot.len()
    }

    /// Tracked entries.
    pub(super) fn len(&self) -> usize {
        self.slots.len()
    }
}
