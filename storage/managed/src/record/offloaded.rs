//! How much of a log is in the object store: marks that each cover the oldest ledgers of the chain.
//!
//! **Invariants**
//! - I1  `released` ≤ `stored` ≤ `intended`, and none moves back.
//! - I2  a ledger up to `intended` leaves the chain only together with a deletion record for the collector.
//! - I3  a ledger's metadata is deleted only together with a check that its verified location is still the current one.
//!
//! **Out of scope**  When the marks move (`offloading`).

use crate::record::{LedgerRecord, ManagedRecord};
use base::LedgerId;
use bytes::Bytes;
use meta_api::{Compare, Write};
use serde::{Deserialize, Serialize};

/// More times are merged, which only delays a release.
const TIMES_MAX: usize = 16;

/// Each mark is the last ledger that it covers, or ledger 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offloaded {
    /// To be offloaded on request, whatever the thresholds say.
    pub requested: LedgerId,
    /// May have a location in the object store.
    pub intended: LedgerId,
    /// Has one.
    pub stored: LedgerId,
    /// Has no replicas on bookies any more.
    pub released: LedgerId,
    /// [`LedgerRecord::plain_bytes`] of the ledgers up to `stored`.
    pub bytes: u64,
    /// The same up to `released`.
    pub released_bytes: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Marks {
    #[serde(flatten)]
    pub(crate) offloaded: Offloaded,
    /// When `stored` reached these ledgers, in Unix milliseconds; only those that are not released.
    pub(crate) times: Vec<(LedgerId, u64)>,
}

/// A change of the marks. Its ledgers ascend, and may have left the chain meanwhile.
#[derive(Clone, Debug)]
pub(crate) enum OffloadChange {
    Requested(LedgerId),
    Intended(LedgerId),
    Stored {
        ledgers: Vec<LedgerId>,
        at_ms: u64,
    },
    /// With the metadata version of each verified location.
    Released(Vec<(LedgerId, u64)>),
}

impl OffloadChange {
    pub(crate) fn apply(&self, record: &mut ManagedRecord, compare: &mut Vec<Compare>, writes: &mut Vec<Write>) {
        let mut marks = record.marks.take().unwrap_or_default();
        let offloaded = &mut marks.offloaded;
        match self {
            Self::Requested(ledger) => offloaded.requested = offloaded.requested.max(*ledger),
            Self::Intended(ledger) => offloaded.intended = offloaded.intended.max(*ledger),
            Self::Stored { ledgers, at_ms } => {
                for ledger in ledgers.iter().filter_map(|ledger| record.ledger(*ledger)) {
                    assert!(offloaded.stored < ledger.id && ledger.id <= offloaded.intended, "Marks I1: stored");
                    offloaded.stored = ledger.id;
                    offloaded.bytes += ledger.plain_bytes();
                }
                marks.record_time(*at_ms);
            }
            Self::Released(ledgers) => {
                for (ledger, version) in ledgers.iter().filter_map(|(id, at)| Some((record.ledger(*id)?, *at))) {
                    assert!(offloaded.released < ledger.id && ledger.id <= offloaded.stored, "Marks I1: released");
                    offloaded.released = ledger.id;
                    offloaded.released_bytes += ledger.plain_bytes();
                    compare.push(Compare::Version { key: offload::keys::location(ledger.id), version }); // I3
                    writes.push(Write::Delete { key: ledger.id.key() });
                }
                marks.times.retain(|(ledger, _)| *ledger > offloaded.released);
            }
        }
        record.marks = Some(marks);
    }
}

impl ManagedRecord {
    /// Whether an owner would upload or release a ledger without any threshold; with `is_early`, every ledger is due. The pages
    /// need not be loaded.
    pub fn awaits_offload(&self, is_early: bool) -> bool {
        let marks = self.offloaded();
        // It is never released.
        let newest = self.ledgers.iter().rev().find(|ledger| ledger.entries > 0 || ledger.closed_ms.is_none());
        let kept = newest.filter(|ledger| is_early || ledger.id <= marks.stored).map_or(0, LedgerRecord::plain_bytes);
        let due = if is_early { self.plain_bytes() } else { marks.bytes };
        let mut unstored = self.ledgers.iter().rev().take_while(|ledger| ledger.id > marks.stored);
        unstored.any(|ledger| ledger.closed_ms.is_some() && ledger.is_in_journal())
            || marks.requested.max(marks.intended) > marks.stored
            || due > marks.released_bytes + kept
    }
}

impl Marks {
    fn record_time(&mut self, at_ms: u64) {
        self.times.push((self.offloaded.stored, at_ms));
        if self.times.len() > TIMES_MAX {
            let merged_span = |index: &usize| self.times[index + 1].1.saturating_sub(self.times[index - 1].1);
            self.times.remove((1..TIMES_MAX).min_by_key(merged_span).unwrap_or(1));
        }
    }

    /// No earlier than when this ledger was stored.
    pub(crate) fn stored_ms(&self, ledger: LedgerId) -> Option<u64> {
        self.times.iter().find(|(last, _)| ledger <= *last).map(|(_, at_ms)| *at_ms)
    }
}

impl Offloaded {
    /// Adds the writes with which a ledger leaves the chain (I2).
    pub(crate) fn remove(&mut self, ledger: &LedgerRecord, writes: &mut Vec<Write>) {
        self.resize(ledger, 0);
        if ledger.id > self.released {
            writes.push(Write::Delete { key: ledger.id.key() });
        }
        if ledger.id <= self.intended {
            writes.push(Write::Put { key: offload::keys::deleted(ledger.id), value: Bytes::new() });
        }
    }

    /// Counts a ledger with another size from now on.
    pub(crate) fn resize(&mut self, ledger: &LedgerRecord, bytes: u64) {
        for (mark, total) in [(self.stored, &mut self.bytes), (self.released, &mut self.released_bytes)] {
            if ledger.id <= mark {
                *total = total.saturating_sub(ledger.plain_bytes()) + bytes;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_times_are_never_early_and_stay_close() {
        let mut marks = Marks::default();
        for ledger in 1..=1_000 {
            marks.offloaded.stored = LedgerId(ledger);
            marks.record_time(ledger * 10);
        }
        assert_eq!(marks.times.len(), TIMES_MAX);
        for ledger in 1..=1_000 {
            assert!((ledger * 10..ledger * 10 + 2_000).contains(&marks.stored_ms(LedgerId(ledger)).unwrap()));
        }
    }
}
