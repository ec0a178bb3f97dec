//! What other regions acknowledged and this copy has not taken over yet.
//!
//! **What**  An acknowledgement may come before the entry that it names. It is kept, and counts from the moment the entry is
//! here, before anybody gets that. The same holds for what a seek in another region has passed over.
//!
//! **Invariants**
//! - I1  it holds at most [`INBOX_WEIGHT_MAX`] pieces and one frame. Beyond, frames are refused whole, and told again later.

use crate::replicated_cursor::{CursorView, last_of};
use crate::{AckedSet, EpochState};
use base::{LedgerId, Position, RegionId};
use std::collections::BTreeMap;

/// Ranges, and words of batches.
pub(crate) const INBOX_WEIGHT_MAX: usize = 200_000;

/// What counts of one region without being named: after the first entry up to the second.
type AckedRange = (Position, Position);

/// Of one subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AckInbox {
    received: AckedSet,
    ranges: BTreeMap<RegionId, AckedRange>,
    /// By region, how far what it told of its own entries was taken over.
    applied: BTreeMap<RegionId, Position>,
}

pub(crate) fn floor_of(floors: &[Position], region: RegionId) -> Position {
    let floor = floors.iter().find(|floor| floor.ledger.region() == region);
    floor.copied().unwrap_or_else(|| Position::new(LedgerId::compose(region, 0), -1))
}

impl AckInbox {
    /// Takes what was told; false when there is no room (I1), and then nothing was taken.
    pub(crate) fn try_add(&mut self, acked: &AckedSet) -> bool {
        let full = self.received.weight() > INBOX_WEIGHT_MAX;
        if !full {
            self.received.merge(acked);
        }
        !full
    }

    /// A region has everything acknowledged that it published after one entry up to another; here everything up to the floors is.
    pub(crate) fn add_range(&mut self, (after, up_to): (Position, Position), floors: &[Position]) {
        let region = up_to.ledger.region();
        let done = self.applied.get(&region).copied();
        let from = after.max(floor_of(floors, region)).max(done.unwrap_or(Position::EARLIEST));
        match self.ranges.get_mut(&region) {
            // Behind a gap it waits: the region says it again with its next words.
            Some((_, before)) if *before < from => (),
            Some((_, before)) => *before = up_to.max(*before),
            None if from < up_to => {
                self.ranges.insert(region, (from, up_to));
            }
            None => (),
        }
    }

    /// What could not be applied waits on, whatever room there is.
    pub(crate) fn put_back(&mut self, acked: &AckedSet) {
        self.received.merge(acked);
    }

    /// The subscription stands here: what lies before the base counts, above the floors it is still to be taken over. What was told
    /// of another epoch is void.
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

    /// Takes out what is here by now: the places that count as acknowledged.
    pub(crate) fn take_ready(&mut self, own: RegionId, view: &impl CursorView) -> AckedSet {
        let mut ready = AckedSet::default();
        if self.is_empty() {
            return ready;
        }
        let index = view.index();
        for held in index.floors(last_of(view)) {
            let region = held.ledger.region();
            // What this region published is here, or trimmed.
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
