//! Ledgers that another region has offloaded, attached to the start of a log without an owner's help.
//!
//! **Invariants**
//! - I1  restored ledgers precede all others, and are released from the start.
//! - I2  a restore raises the epoch, so that an owner of the shorter log can change nothing and opens it again.
//!
//! **Out of scope**  Ledger ids, locations and the transaction (crate `admin`).

use crate::record::{LedgerRecord, LedgerStart, ManagedRecord, NO_TIME};
use base::{Epoch, LedgerId, Position};
use meta_api::Write;
use offload::LedgerDescription;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;

const PAGE_LEDGERS: usize = 256;
/// Later gaps are not remembered.
const GAPS_MAX: usize = 256;

/// The id that a ledger had in the source, and when it was closed.
type SourceLedger = (LedgerId, u64);

/// A history may have been written by one region after another, and ids of different regions have no order.
fn is_at_or_before(description: &LedgerDescription, (ledger, closed_ms): SourceLedger) -> bool {
    if description.ledger.region() == ledger.region() {
        description.ledger <= ledger
    } else {
        description.closed_ms <= closed_ms
    }
}

/// What an owner needs to know of the last restored entry, so that it opens the log without the object store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoredEnd {
    pub next_index: u64,
    /// Of its last message; −1 if it is not a batch.
    pub batch_index: i32,
    pub broker_ms: u64,
}

/// What a log remembers of its restore. It outlives the ledgers, so that a repeated restore adds nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// Identifies the incarnation of the source's topic.
    pub created_ms: u64,
    /// The last restored entry.
    pub last: Position,
    pub end: RestoredEnd,
    /// The ledger of that entry.
    source: SourceLedger,
    /// Neighbours between which the source may have had other ledgers. The first gap precedes all restored ledgers.
    gaps: Vec<[SourceLedger; 2]>,
    /// The first and last entry of each aborted run, for the ledgers that have some and are not trimmed.
    pub aborted: Vec<(LedgerId, Vec<(i64, i64)>)>,
}

impl Restored {
    /// Whether the restore has passed this ledger.
    pub fn covers(&self, description: &LedgerDescription) -> bool {
        is_at_or_before(description, self.source) && description.topic.created_ms == self.created_ms
    }

    /// Whether it has passed this ledger without attaching it.
    pub fn has_skipped(&self, description: &LedgerDescription) -> bool {
        let is_within = |[before, after]: &[SourceLedger; 2]| {
            !is_at_or_before(description, *before)
                && is_at_or_before(description, *after)
                && description.ledger != after.0
        };
        self.covers(description) && self.gaps.iter().any(is_within)
    }
}

impl ManagedRecord {
    pub fn restored(&self) -> Option<&Restored> {
        self.restored.as_deref()
    }

    /// Whether the log has ever had a ledger that was not restored.
    pub fn has_own_ledgers(&self) -> bool {
        let newest = self.ledgers.last().map_or(self.trimmed.ledger, |ledger| ledger.id);
        newest > self.restored().map_or(Position::EARLIEST, |restored| restored.last).ledger
    }

    /// The writes that append these ledgers, under the given ids, to the log with the key `log`. The pages need not be loaded.
    ///
    /// # Panics
    /// If the log has ledgers of its own (I1), or the ids do not ascend.
    pub fn restore<'a>(
        mut self,
        log: &str,
        ledgers: impl IntoIterator<Item = (LedgerId, &'a LedgerDescription)>,
        end: RestoredEnd,
    ) -> Vec<Write> {
        assert!(!self.has_own_ledgers(), "Restored I1: the log has no other ledgers");
        let none = Box::new(Restored {
            created_ms: 0,
            last: Position::EARLIEST,
            end,
            source: Default::default(),
            gaps: Vec::new(),
            aborted: Vec::new(),
        });
        let restored = self.restored.get_or_insert(none);
        let marks = self.marks.get_or_insert_default();
        restored.end = end;
        for (id, description) in ledgers {
            assert!(id > restored.last.ledger, "Restored I1: ledger ids ascend");
            let LedgerDescription { ledger, entries, bytes, closed_ms, key, ref topic, .. } = *description;
            let time_ms = description.first_ms.and_then(NonZeroU64::new).unwrap_or(NO_TIME);
            let start = description.first_index.map(|index| LedgerStart(index, time_ms));
            let row = LedgerRecord { id, entries, bytes, closed_ms: Some(closed_ms), bookies: [].into(), key, start };
            let offloaded = &mut marks.offloaded;
            offloaded.intended = id;
            offloaded.stored = id;
            offloaded.released = id;
            offloaded.bytes += row.plain_bytes();
            offloaded.released_bytes += row.plain_bytes();
            let has_gap = description.previous.is_some_and(|previous| previous != restored.source.0);
            if restored.gaps.is_empty() || (has_gap && restored.gaps.len() < GAPS_MAX) {
                restored.gaps.push([restored.source, (ledger, closed_ms)]);
            }
            restored.created_ms = topic.created_ms;
            restored.source = (ledger, closed_ms);
            restored.last = Position::new(id, entries.cast_signed() - 1);
            restored.aborted.extend((!topic.aborted.is_empty()).then(|| (id, topic.aborted.clone())));
            self.ledgers.push(row);
        }
        let mut writes = Vec::new();
        while self.ledgers.len() > PAGE_LEDGERS {
            self.pages.get_or_insert_default().push(log, self.ledgers.drain(..PAGE_LEDGERS).collect(), &mut writes);
        }
        self.epoch = Epoch(self.epoch.0 + 1);
        self.serial = 0; // I2
        writes.push(Write::Put { key: log.to_owned(), value: self.encode() });
        writes
    }
}
