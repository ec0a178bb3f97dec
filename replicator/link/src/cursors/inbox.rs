//! Buffer of acks from other regions that this replica has not applied yet.
//!
//! An ack may arrive before its entry. It is buffered and applied as soon as the entry arrives, before any consumer receives that
//! entry. The same holds for entries that a seek in another region skipped.
//!
//! **Invariants**
//! - I1  it holds at most [`INBOX_WEIGHT_MAX`] plus one frame. Further frames are rejected whole, and resent later.

use crate::cursors::view::{CursorView, last_of};
use crate::cursors::{AckedSet, EpochState};
use base::{LedgerId, Position, RegionId};
use std::collections::BTreeMap;

/// In ranges and bitset words.
pub(crate) const INBOX_WEIGHT_MAX: usize = 200_000;

/// A cumulatively acknowledged range of one origin region (start exclusive, end inclusive).
type AckedRange = (Position, Position);

/// The buffered acks of one subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AckInbox {
    received: AckedSet,
    ranges: BTreeMap<RegionId, AckedRange>,
    /// Per region, how far its cumulative acks of its own entries have been applied.
    applied: BTreeMap<RegionId, Position>,
}

pub(crate) fn floor_of(floors: &[Position], region: RegionId) -> Position {
    let floor = floors.iter().find(|floor| floor.ledger.region() == region);
    floor.copied().unwrap_or_else(|| Position::new(LedgerId::compose(region, 0), -1))
}

impl AckInbox {
    /// Buffers received acks. Returns false and adds nothing if the inbox is full (I1).
    pub(crate) fn try_add(&mut self, acked: &AckedSet) -> bool {
        let full = self.received.weight() > INBOX_WEIGHT_MAX;
        if !full {
            self.received.merge(acked);
        }
        !full
    }

    /// Buffers a region's cumulative ack of its own entries. Everything up to `floors` is already acknowledged here.
    pub(crate) fn add_range(&mut self, (after, up_to): (Position, Position), floors: &[Position]) {
        let region = up_to.ledger.region();
        let done = self.applied.get(&region).copied();
        let from = after.max(floor_of(floors, region)).max(done.unwrap_or(Position::EARLIEST));
        match self.ranges.get_mut(&region) {
            // There is a gap before it: ignore it, the region repeats the range in its next frame.
            Some((_, before)) if *before < from => (),
            Some((_, before)) => *before = up_to.max(*before),
            None if from < up_to => {
                self.ranges.insert(region, (from, up_to));
            }
            None => (),
        }
    }

    /// Returns acks that could not be applied to the inbox, regardless of the limit.
    pub(crate) fn put_back(&mut self, acked: &AckedSet) {
        self.received.merge(acked);
    }

    /// Starts an epoch and drops acks of the previous one. Entries up to the base count as acknowledged; those above `floors`
    /// still have to be applied.
    pub(crate) fn reset(&mut self, epoch_state: &EpochState, floors: &[Position]) {
        *self = Self::default();
        let passed = epoch_state.base.iter().map(|base| {
            let region = base.ledger.region();
            (region, (floor_of(floors, region), *base))
        });
        self.ranges = passed.filter(|(_, (done, up_to))| done < up_to).collect();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.received.is_empty() && self.ranges.is_empty()
    }

    /// Removes the acks whose entries have arrived and returns their local positions.
    pub(crate) fn take_ready(&mut self, own: RegionId, view: &impl CursorView) -> AckedSet {
        let mut ready = AckedSet::default();
        if self.is_empty() {
            return ready;
        }
        let index = view.index();
        for held in index.floors(last_of(view)) {
            let region = held.ledger.region();
            // Entries published in this region are always present or trimmed.
            let up_to = if region == own { Position::LATEST } else { held };
            ready.merge(&index.to_local(&self.received.take_up_to(region, up_to)));
            if let Some((done, up_to)) = self.ranges.remove(&region) {
                let now = held.min(up_to);
                if done < now {
                    ready.merge(&index.between(done, now, view.ledgers_from(done.ledger)));
                }
                if now < up_to {
                    self.ranges.insert(region, (done.max(now), up_to));
                } else {
                    self.applied.insert(region, up_to);
                }
            }
        }
        ready
    }
}
