//! Key_Shared: messages that a consumer could not process and will ask for again. Later messages of their keys wait until these
//! are acknowledged.
//!
//! **States**  Of an entry: unknown → tracked when its consumer says so → unknown when it is acknowledged, by whomever. Being
//! redelivered changes nothing, nor that the consumer leaves or the key gets another owner.
//!
//! **Invariants**
//! - I1  both orders hold the same entries.
//! - I2  beyond [`TRACKED_MAX`] only keys that are tracked already go on, so that nothing is sent that could be tracked next.
//!   What was sent before is tracked all the same: that it may come at all is bounded by the limits on unacknowledged messages.

use base::Position;
use std::collections::{BTreeMap, BTreeSet};

/// Entries beyond which no further key goes on.
pub(super) const TRACKED_MAX: usize = 50_000;

/// All of them.
#[derive(Debug, Default)]
pub(super) struct Retrying {
    by_slot: BTreeMap<u16, BTreeSet<Position>>,
    slots: BTreeMap<Position, u16>,
}

impl Retrying {
    /// Tracks an entry; again changes nothing.
    pub(super) fn insert(&mut self, position: Position, slot: u16) {
        if self.slots.insert(position, slot).is_none() {
            self.by_slot.entry(slot).or_default().insert(position);
        }
    }

    /// The entry is acknowledged; answers its slot when it was tracked.
    pub(super) fn remove(&mut self, position: Position) -> Option<u16> {
        let slot = self.slots.remove(&position)?;
        let of_slot = self.by_slot.get_mut(&slot);
        assert!(of_slot.is_some(), "Retrying I1: {position} of slot {slot} is in one order only");
        if of_slot.is_some_and(|of_slot| of_slot.remove(&position) && of_slot.is_empty()) {
            self.by_slot.remove(&slot);
        }
        Some(slot)
    }

    /// Tracked entries at or below `position`.
    pub(super) fn up_to(&self, position: Position) -> Vec<Position> {
        self.slots.range(..=position).map(|(tracked, _)| *tracked).collect()
    }

    /// The last entry of `slot` that may go out: the oldest that is tracked. `None`: any.
    pub(super) fn last_allowed(&self, slot: u16) -> Option<Position> {
        self.by_slot.get(&slot)?.first().copied()
    }

    /// Whether entries of `slot` may go out at all (I2).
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
