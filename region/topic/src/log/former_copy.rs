//! A log that was an exact copy, and whose regions each write their own replica again (ADR 0065, section 10).
//!
//! Its entries up to the *common end* have the same position in every region. Each counts as published by the region that its position
//! names, so the log is like a replica that has received them from there. Later entries have a later tenure.
//!
//! **Invariants**
//! - I1  no entry up to the common end is sent again to a region that has it.
//! - I2  a standby shows no entry whose transaction was still open in the primary. It cuts those, and gets the committed ones again.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/unprotected.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use base::lazy_box::LazyBox;
use base::{Position, RegionId};
use link::OriginTracker;
use link::cursors::{OffsetMap, OriginIndex};
use wire::stored::{Origin, StoredHead};

/// The part of a log that its regions have in common.
#[derive(Clone, Copy, Debug)]
pub(super) struct CommonPart {
    end: Position,
    /// The last primary. It counts as the origin of all offsets of that part.
    primary: RegionId,
    /// This region was a standby, and has stored nothing since.
    may_have_open_txns: bool,
}

impl TopicLog {
    /// [`Position::EARLIEST`] unless the log is a former copy.
    pub(crate) fn common_end(&self) -> Position {
        self.rare.common.map_or(Position::EARLIEST, |common| common.end)
    }

    /// Where another region has published an entry; `None` for one of this region.
    pub(crate) fn origin_of(&self, position: Position, head: &StoredHead) -> Option<Origin> {
        if position > self.common_end() {
            return head.origin;
        }
        let region = position.ledger.region();
        (region != self.state.origin_index.own()).then_some(Origin { region, position })
    }

    /// Called before the replay of a log without a role, once its checkpoint is restored.
    pub(super) fn load_common_part(&mut self, env: &TopicEnv<'_>) {
        if !self.was_copied() {
            return;
        }
        let own = env.core.options.region;
        let former = env.core.former_copies(self.name.namespace());
        let tenure = former.map(|former| former.copies.tenure).unwrap_or_default();
        let mut ends = self.tenure_ends();
        while ends.pop_if(|end| end.ledger.region() == own && end.ledger.tenure() >= tenure).is_some() {}
        let Some(&end) = ends.last() else { return };

        let primary =
            former.and_then(|former| env.core.number_of(&former.primary)).unwrap_or_else(|| end.ledger.region());
        let is_last = end == self.ledger.chain().last_stored();
        let may_have_open_txns = former.is_some() && primary != own && is_last && end.ledger.region() != own;
        self.rare.or_default().common = Some(CommonPart { end, primary, may_have_open_txns });

        if self.state.observed() <= end {
            self.derive_common_state(end, primary);
        }
        for position in ends.into_iter().filter(|end| end.ledger.region() != own) {
            self.state.origins.observe(Origin { region: position.ledger.region(), position }); // I1
        }
    }

    /// Replaces what a checkpoint has from before the log was a copy.
    fn derive_common_state(&mut self, end: Position, primary: RegionId) {
        let own = self.state.origin_index.own();
        let mut index = OriginIndex::new(own);
        for info in self.ledger.chain().ledgers().filter(|info| info.ledger <= end.ledger && info.entries > 0) {
            let first = Position::new(info.ledger, 0);
            if info.ledger.region() != own {
                index.observe_range((first, first, u32::try_from(info.entries).unwrap_or(u32::MAX)));
            }
        }
        self.state.origin_index = index;
        self.state.remote_indexes = LazyBox::default();

        // A region whose replica was never converted has its own earlier entries under their first positions.
        let mut origins = OriginTracker::new();
        for position in self.rare.conversions.iter().flat_map(|conversion| conversion.watermarks.iter().copied()) {
            if position.ledger.region() != own {
                origins.observe(Origin { region: position.ledger.region(), position });
            }
        }
        self.state.origins = origins;

        let mut offsets = OffsetMap::new(own, 0, false);
        if self.state.next_index > 0 {
            offsets.observe(0..self.state.next_index, primary, Some(0), 0);
        }
        self.state.offsets = Some(Box::new(offsets));
    }

    /// Called by the replay for each entry up to the common end.
    pub(super) fn observe_common(&mut self, head: &StoredHead) {
        if let Some((common, offsets)) = self.rare.common.zip(self.state.offsets.as_mut()) {
            let first = head.first_index();
            offsets.observe(first..head.index + 1, common.primary, Some(first), head.broker_timestamp_ms);
        }
    }

    pub(super) fn may_have_open_txns_of_primary(&self) -> bool {
        self.rare.common.is_some_and(|common| common.may_have_open_txns)
    }

    /// Where the log must be cut before it is used (I2).
    pub(crate) fn cut_before_open_txns(&self) -> Option<Position> {
        let (first, _) = self.undecided().filter(|_| self.may_have_open_txns_of_primary())?;
        let chain = self.ledger.chain();
        Some(chain.previous(chain.next(first.previous()))).filter(|last| *last < chain.last_stored())
    }
}
