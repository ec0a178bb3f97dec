//! Barrier that holds back the entries of a newly opened link until the other region has their acknowledgements.
//!
//! After a partition or an outage, a region has entries that the other region lacks and that consumers have already acknowledged.
//! Entries and acknowledgements travel on different streams, so the entries wait until the acknowledgements are confirmed. A link
//! without acknowledged pending entries does not wait.
//!
//! **Invariants**
//! - I1  a link waits at most [`WAIT_MAX`]: a region of an older version may never confirm.

use base::{Mono, Position, RegionName};
use managed::{Cursor, ManagedLedger};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use subscription::env::SubId;

pub(crate) const WAIT_MAX: Duration = Duration::from_secs(5);

/// By region: the subscriptions that its link waits for, and until when.
#[derive(Debug, Default)]
pub(crate) struct AckBarriers(BTreeMap<RegionName, (BTreeSet<SubId>, Mono)>);

impl AckBarriers {
    /// Replaces the barrier of a region; without subscriptions there is none.
    pub(crate) fn raise(&mut self, now: Mono, region: &RegionName, subs: BTreeSet<SubId>) {
        if subs.is_empty() {
            self.0.remove(region);
        } else {
            self.0.insert(region.clone(), (subs, now + WAIT_MAX)); // I1
        }
    }

    /// The deadline of a region's barrier; `None` if it has none.
    pub(crate) fn blocks_until(&self, now: Mono, region: &RegionName) -> Option<Mono> {
        self.0.get(region).map(|(_, until)| *until).filter(|until| *until > now)
    }

    /// The region has the acknowledgements of this subscription, or no use for them. Returns true when that lifts the barrier.
    pub(crate) fn confirm(&mut self, region: &RegionName, sub: SubId) -> bool {
        let Some((unconfirmed, _)) = self.0.get_mut(region) else { return false };
        let was_unconfirmed = unconfirmed.remove(&sub);
        if !was_unconfirmed || !unconfirmed.is_empty() {
            return false;
        }
        self.0.remove(region);
        true
    }
}

/// Whether a cursor has acknowledged any entry after `sent`, wholly or in part.
pub(crate) fn has_acks_after(cursor: &Cursor, sent: Position, ledger: &ManagedLedger) -> bool {
    ledger.chain().entries_after(cursor.last_acked()) < ledger.chain().entries_after(sent)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_a_barrier_ends_with_the_last_confirmation_or_at_its_deadline() {
        let mut barriers = AckBarriers::default();
        let west = RegionName::parse("west").unwrap();
        let now = Mono(1);
        barriers.raise(now, &west, [SubId(1), SubId(2)].into());
        assert!(!barriers.confirm(&west, SubId(1)) && !barriers.confirm(&west, SubId(1)));
        assert_eq!(barriers.blocks_until(now, &west), Some(now + WAIT_MAX));
        assert_eq!(barriers.blocks_until(now + WAIT_MAX, &west), None);
        assert!(barriers.confirm(&west, SubId(2)));
        assert_eq!(barriers.blocks_until(now, &west), None);
    }
}
