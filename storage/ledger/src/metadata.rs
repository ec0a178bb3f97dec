//! Ledger metadata: state, replication settings and fragments.
//!
//! **States**  Open → InRecovery → Closed;  Open → Closed when its own writer closes it. Closed is final.
//!
//! **Invariants**
//! - I1  there is at least one fragment; the first starts at entry 0; first entries strictly ascend.
//! - I2  every fragment has exactly `ensemble` slots; no bookie occupies two, and at most `write_quorum − ack_quorum`
//!   are [`VACANT`], so that every entry can have its ack quorum.
//! - I3  in a closed ledger no fragment but the first starts above `last_entry`.

#[cfg(test)]
mod tests;

use crate::{ENSEMBLE_MAX, ReplicationConfig, SlotSet};
use base::{EntryData, EntryId, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;
use wire::bookie::EntryRange;

/// Marks an ensemble slot whose bookie is unavailable and has no replacement. The fragment is visibly under-replicated until a
/// repair fills the slot. Real node ids start at 1.
pub const VACANT: NodeId = NodeId(0);

/// The lifecycle state of a ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum LedgerState {
    /// One writer may append.
    Open,
    /// A recovery is in progress; the writer may no longer change anything.
    InRecovery,
    /// Final. `last_entry` is [`EntryId::NONE`] if the ledger is empty. `length` is the total size of the entries (head and
    /// body): exact if the writer closed it, estimated for entries that a recovery did not read.
    Closed { last_entry: EntryId, length: u64 },
}

/// The bookies that hold the entries from `first_entry` to the next fragment's.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Fragment {
    pub first_entry: EntryId,
    /// The ensemble, indexed by slot. A [`VACANT`] slot stores nothing.
    pub bookies: Vec<NodeId>,
}

/// The metadata record of one ledger. Changed only by compare-and-put. The order of its fields is part of [`Self::stored_form`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LedgerMetadata {
    pub state: LedgerState,
    pub replication: ReplicationConfig,
    pub fragments: Vec<Fragment>,
    /// Unix milliseconds; informational.
    pub created_ms: u64,
    /// Set when a recovery closed the ledger: the writer's knowledge of in-flight replicas is lost, so bookies may be missing
    /// entries of their slots. Cleared once each bookie has been checked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unchecked: bool,
    /// A recovery closed it after a power loss, perhaps before entries that were confirmed with write caching.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub truncated: bool,
    /// Entries whose loss is recorded (ADR 0063). A repair or an upload writes fillers in their place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost: Option<Box<LostRanges>>,
    /// A bookie with `unclean_recovery` let a recovery close it, perhaps before entries that were confirmed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_end_lost: bool,
    /// An operator has given up entries of it, so its owner records their loss unasked: an object by `unclean_recovery`, or bookies
    /// by the recovery of the region.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_loss: bool,
    /// With `accepts_loss`: its bookies that were lost with the region's majority, and for which nothing waits (ADR 0068).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given_up: Option<Box<GivenUpBookies>>,
}

/// A list that is boxed, because every loaded topic holds the metadata of two ledgers.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct GivenUpBookies(Vec<NodeId>);

/// Ranges of entries in ascending order; never empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LostRanges(Vec<Range<u64>>);

/// A metadata record that violates an invariant: corrupt, or written by other software.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetadataError {
    #[error("ledger metadata has no fragment that starts at entry 0")]
    NoFirstFragment,
    #[error("ledger metadata has a fragment at entry {0} that does not start above the one before")]
    FragmentOrder(EntryId),
    #[error(
        "ledger metadata has a fragment at entry {first_entry} with {bookies} different bookies instead of {ensemble}"
    )]
    FragmentBookies { first_entry: EntryId, bookies: usize, ensemble: u32 },
    #[error("ledger metadata is closed at entry {last_entry} but has a fragment that starts at {first_entry}")]
    FragmentAboveEnd { first_entry: EntryId, last_entry: EntryId },
}

impl Fragment {
    /// The vacant slots.
    pub fn vacant(&self) -> SlotSet {
        self.bookies.iter().zip(0..ENSEMBLE_MAX).filter(|(node, _)| **node == VACANT).map(|(_, slot)| slot).collect()
    }
}

impl LedgerMetadata {
    /// A new, open ledger on these bookies.
    ///
    /// # Errors
    /// [`MetadataError::FragmentBookies`] unless there are exactly `ensemble` different bookies.
    pub fn new(replication: ReplicationConfig, bookies: Vec<NodeId>, created_ms: u64) -> Result<Self, MetadataError> {
        let fragments = vec![Fragment { first_entry: EntryId(0), bookies }];
        let metadata = Self {
            state: LedgerState::Open,
            replication,
            fragments,
            created_ms,
            unchecked: false,
            truncated: false,
            lost: None,
            is_end_lost: false,
            accepts_loss: false,
            given_up: None,
        };
        metadata.check()?;
        Ok(metadata)
    }

    /// Checks I1–I3; call it on every decoded record.
    ///
    /// # Errors
    /// The first violated invariant.
    pub fn check(&self) -> Result<(), MetadataError> {
        let mut before: Option<EntryId> = None;
        for fragment in &self.fragments {
            let first_entry = fragment.first_entry;
            match before {
                None if first_entry != EntryId(0) => return Err(MetadataError::NoFirstFragment),
                Some(before) if first_entry <= before => return Err(MetadataError::FragmentOrder(first_entry)),
                None | Some(_) => before = Some(first_entry),
            }
            let taken = fragment.bookies.iter().filter(|node| **node != VACANT).collect::<BTreeSet<_>>().len();
            let vacant = fragment.vacant().count();
            let bookies = taken + usize::try_from(vacant).unwrap_or(usize::MAX).min(fragment.bookies.len());
            let ensemble = self.replication.ensemble();
            let enough = vacant <= self.replication.vacancies_max();
            if u32::try_from(bookies) != Ok(ensemble) || bookies != fragment.bookies.len() || !enough {
                return Err(MetadataError::FragmentBookies { first_entry, bookies, ensemble });
            }
        }
        match (before, self.state) {
            (None, _) => Err(MetadataError::NoFirstFragment),
            (Some(first_entry), LedgerState::Closed { last_entry, .. })
                if first_entry > last_entry && self.fragments.len() > 1 =>
            {
                Err(MetadataError::FragmentAboveEnd { first_entry, last_entry })
            }
            (Some(_), LedgerState::Open | LedgerState::InRecovery | LedgerState::Closed { .. }) => Ok(()),
        }
    }

    /// The form in which the record is stored. A closed ledger may stay for years, so its fields are written as arrays, without
    /// their names, in a third of the space. The derived `Deserialize` of every version reads both forms.
    pub fn stored_form(&self) -> impl Serialize + '_ {
        #[derive(Serialize)]
        enum State {
            Closed(EntryId, u64),
        }
        #[derive(Serialize)]
        #[serde(untagged)]
        enum Form<'a> {
            Named(&'a LedgerMetadata),
            Positional(State, [u32; 3], Vec<(EntryId, &'a [NodeId])>, u64),
        }
        let Self {
            state: LedgerState::Closed { last_entry, length },
            replication,
            fragments,
            created_ms,
            unchecked: false,
            truncated: false,
            lost: None,
            is_end_lost: false,
            accepts_loss: false,
            given_up: _,
        } = self
        else {
            return Form::Named(self);
        };
        let counts = [replication.ensemble(), replication.write_quorum(), replication.ack_quorum()];
        let fragments = fragments.iter().map(|Fragment { first_entry, bookies }| (*first_entry, &bookies[..]));
        Form::Positional(State::Closed(*last_entry, *length), counts, fragments.collect(), *created_ms)
    }

    /// The fragment that holds (or would hold) `entry`.
    pub fn fragment_of(&self, entry: EntryId) -> &Fragment {
        let index = self.fragments.partition_point(|fragment| fragment.first_entry <= entry);
        &self.fragments[index.saturating_sub(1)]
    }

    /// The first entry that is no longer in the fragment of `entry`; `None` when that is the last fragment.
    pub fn fragment_end(&self, entry: EntryId) -> Option<EntryId> {
        let index = self.fragments.partition_point(|fragment| fragment.first_entry <= entry);
        self.fragments.get(index.max(1)).map(|fragment| fragment.first_entry)
    }

    /// The exclusive end of the fragment that starts at `first_entry`, if it is settled (no writer or recovery can add to it);
    /// `None` for the last fragment of a ledger that is not closed.
    pub fn settled_end(&self, first_entry: EntryId) -> Option<EntryId> {
        self.fragment_end(first_entry).or_else(|| self.closed().map(|(last_entry, _)| last_entry.next()))
    }

    /// The fragment that takes new entries.
    pub fn last_fragment(&self) -> &Fragment {
        assert!(!self.fragments.is_empty(), "LedgerMetadata I1: at least one fragment");
        &self.fragments[self.fragments.len() - 1]
    }

    pub fn given_up_bookies(&self) -> &[NodeId] {
        self.given_up.as_ref().map_or(&[], |bookies| &bookies.0)
    }

    /// The same ledger with its losses accepted, so that nothing waits for these bookies.
    #[must_use]
    pub fn giving_up(self, bookies: Vec<NodeId>) -> Self {
        Self { accepts_loss: true, given_up: Some(Box::new(GivenUpBookies(bookies))), ..self }
    }

    /// The slots of the last fragment whose bookies are given up.
    pub fn given_up_slots(&self) -> SlotSet {
        let slots = self.last_fragment().bookies.iter().zip(0..ENSEMBLE_MAX);
        slots.filter(|(node, _)| self.given_up_bookies().contains(node)).map(|(_, slot)| slot).collect()
    }

    /// The journal of a ledger of the storage class `object`, which is its only bookie.
    pub fn journal(&self) -> Option<NodeId> {
        self.last_fragment().bookies.first().copied().filter(|node| node.is_journal())
    }

    /// Every bookie that holds a part of the ledger.
    pub fn bookies(&self) -> BTreeSet<NodeId> {
        let ensemble = self.fragments.iter().flat_map(|fragment| fragment.bookies.iter().copied());
        ensemble.filter(|node| *node != VACANT).collect()
    }

    /// Whether `node` should have a replica of any entry in `range`, which must lie within the ledger.
    pub fn is_assigned(&self, node: NodeId, range: EntryRange) -> bool {
        self.fragments.iter().any(|fragment| {
            let end = self.fragment_end(fragment.first_entry).unwrap_or(range.end);
            let first = range.first.max(fragment.first_entry);
            let end = range.end.min(end);
            // The striping repeats after `ensemble` entries.
            let end = end.0.min(first.0 + i64::from(self.replication.ensemble()));
            let mut ensemble = fragment.bookies.iter().zip(0..).filter(|(bookie, _)| **bookie == node);
            ensemble.any(|(_, slot)| (first.0..end).any(|at| self.replication.write_set(EntryId(at)).contains(slot)))
        })
    }

    /// Records the loss of entries that are not recorded yet.
    pub fn add_lost(&mut self, entries: Range<u64>) {
        let ranges = &mut self.lost.get_or_insert_default().0;
        let index = ranges.partition_point(|range| range.start < entries.start);
        ranges.insert(index, entries);
    }

    fn lost_ranges(&self) -> impl Iterator<Item = &Range<u64>> {
        self.lost.iter().flat_map(|ranges| &ranges.0)
    }

    /// The end of the lost range that has `entry`.
    pub fn end_of_lost(&self, entry: u64) -> Option<u64> {
        self.lost_ranges().find(|range| range.contains(&entry)).map(|range| range.end)
    }

    /// If `from` is lost, a filler for it and for each lost entry that follows it.
    pub fn fillers(&self, from: EntryId, entries_max: u32) -> Option<Vec<(EntryId, EntryData)>> {
        let first = from.0.cast_unsigned();
        let end = self.end_of_lost(first)?.min(first + u64::from(entries_max));
        Some((first..end).map(|entry| (EntryId(entry.cast_signed()), EntryData::filler())).collect())
    }

    /// Shortens a read so that it ends before the next lost entry.
    pub fn limit_read(&self, from: EntryId, entries_max: u32) -> u32 {
        let first = from.0.cast_unsigned();
        let next = self.lost_ranges().find(|range| range.start > first);
        next.and_then(|range| u32::try_from(range.start - first).ok()).map_or(entries_max, |kept| kept.min(entries_max))
    }

    /// The last entry and the length of a closed ledger.
    pub fn closed(&self) -> Option<(EntryId, u64)> {
        match self.state {
            LedgerState::Closed { last_entry, length } => Some((last_entry, length)),
            LedgerState::Open | LedgerState::InRecovery => None,
        }
    }

    /// The same ledger with `bookies` from `first_entry` on. Fragments at or above it are replaced.
    #[must_use]
    pub fn with_ensemble(&self, first_entry: EntryId, bookies: Vec<NodeId>) -> Self {
        let mut changed = self.clone();
        changed.fragments.retain(|fragment| fragment.first_entry < first_entry);
        changed.fragments.push(Fragment { first_entry, bookies });
        changed
    }

    /// A copy in which the slot of `node` is vacant for the entries `from..below`, which were confirmed without it. Fragments
    /// that cannot afford another vacancy are unchanged.
    #[must_use]
    pub fn with_vacated(&self, node: NodeId, from: EntryId, below: EntryId) -> Self {
        let mut fragments: Vec<Fragment> = Vec::with_capacity(self.fragments.len() + 2);
        for fragment in &self.fragments {
            let end = self.fragment_end(fragment.first_entry).unwrap_or(EntryId(i64::MAX));
            let from = from.max(fragment.first_entry);
            let below = below.min(end);
            let can_vacate = from < below && fragment.vacant().count() < self.replication.vacancies_max();
            let index = fragment.bookies.iter().position(|bookie| *bookie == node).filter(|_| can_vacate);
            let Some(index) = index else {
                fragments.push(fragment.clone());
                continue;
            };
            if fragment.first_entry < from {
                fragments.push(fragment.clone());
            }
            let mut bookies = fragment.bookies.clone();
            bookies[index] = VACANT;
            fragments.push(Fragment { first_entry: from, bookies });
            if below < end {
                fragments.push(Fragment { first_entry: below, bookies: fragment.bookies.clone() });
            }
        }
        Self { fragments, ..self.clone() }
    }

    /// A copy with new bookies in these slots of the fragment that starts at `first_entry`. The ranges in `except` (ascending,
    /// not adjacent) become separate fragments that keep the old bookies.
    #[must_use]
    pub fn with_replaced(&self, first_entry: EntryId, slots: &[(u32, NodeId)], except: &[EntryRange]) -> Self {
        let mut fragments = Vec::with_capacity(self.fragments.len() + 2 * except.len());
        for fragment in &self.fragments {
            if fragment.first_entry != first_entry {
                fragments.push(fragment.clone());
                continue;
            }
            // The only fragment of an empty closed ledger is kept.
            let end = self.settled_end(first_entry).unwrap_or(EntryId(i64::MAX)).max(first_entry.next());
            let mut next = first_entry;
            for range in except.iter().chain([&EntryRange { first: end, end }]) {
                if next < range.first {
                    fragments
                        .push(Fragment { first_entry: next, bookies: with_slots_replaced(&fragment.bookies, slots) });
                }
                if range.first < range.end {
                    fragments.push(Fragment { first_entry: range.first, bookies: fragment.bookies.clone() });
                }
                next = range.end;
            }
        }
        Self { fragments, ..self.clone() }
    }

    /// A ledger with one replica, changed to this many. The new slots are vacant, so that a repair fills them. `None` for any
    /// other ledger, and for one in a journal. The ledger must have no writer.
    pub fn with_more_replicas(&self, replicas: u32) -> Option<Self> {
        if self.replication != ReplicationConfig::SINGLE || self.journal().is_some() || replicas <= 1 {
            return None;
        }
        // Its entries were confirmed with one replica, which a recovery must take into account.
        let replication = ReplicationConfig::new(replicas, replicas, 1).ok()?;
        let mut changed = Self { replication, ..self.clone() };
        for fragment in &mut changed.fragments {
            fragment.bookies.resize(replicas as usize, VACANT);
        }
        Some(changed)
    }

    /// The same ledger in recovery.
    #[must_use]
    pub fn in_recovery(&self) -> Self {
        Self { state: LedgerState::InRecovery, ..self.clone() }
    }

    /// A copy with `unchecked` cleared, after all bookies have reported their missing entries. A later loss needs a new acceptance.
    #[must_use]
    pub fn checked(&self) -> Self {
        Self { unchecked: false, accepts_loss: false, given_up: None, ..self.clone() }
    }

    /// A closed copy. Empty fragments are dropped, except for the first.
    #[must_use]
    pub fn closed_at(&self, last_entry: EntryId, length: u64) -> Self {
        let mut closed = Self { state: LedgerState::Closed { last_entry, length }, ..self.clone() };
        closed.fragments.retain(|fragment| fragment.first_entry <= last_entry || fragment.first_entry == EntryId(0));
        closed
    }
}

/// The ensemble with the given slots replaced.
fn with_slots_replaced(bookies: &[NodeId], slots: &[(u32, NodeId)]) -> Vec<NodeId> {
    let other = |index: u32| slots.iter().find(|(slot, _)| *slot == index).map(|(_, node)| *node);
    bookies.iter().zip(0..).map(|(node, index)| other(index).unwrap_or(*node)).collect()
}
