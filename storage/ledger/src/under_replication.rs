//! Detection of under-replicated entries from ledger metadata alone.
//!
//! A pure function of a metadata listing and the set of available bookies: a fragment that lists any other bookie is missing that
//! bookie's replicas. The result drives repairs, fewest replicas first, and the metric of under-replicated entries.
//!
//! **Invariants**
//! - I1  entries are counted exactly, from the striping, without reading them.
//! - I2  the last fragment of a ledger that is not closed is reported, but not as repairable (LedgerRepair I1).
//!
//! **Out of scope**  Replicas that are missing on an available bookie: it reports them on request (`reader`), and a refill
//! (`repair`) restores them.

use crate::{LedgerMetadata, ReplicationConfig, SlotSet};
use base::{EntryId, LedgerId, NodeId};
use std::collections::BTreeSet;

/// A fragment with too few replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnderReplicatedFragment {
    pub ledger: LedgerId,
    pub first_entry: EntryId,
    /// Its unavailable bookies.
    pub lost: BTreeSet<NodeId>,
    /// Entries with fewer replicas than the write quorum; 0 (unknown) if the fragment is not settled.
    pub entries: u64,
    /// Upper bound on the remaining replicas of its least replicated entry.
    pub replicas_left: u32,
    /// Whether it can be repaired now; otherwise its writer or a recovery must act first.
    pub settled: bool,
}

/// All under-replicated fragments, with totals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnderReplication {
    /// Fewest replicas first, then by ledger and entry.
    pub fragments: Vec<UnderReplicatedFragment>,
    /// Entries with fewer replicas than the write quorum.
    pub entries: u64,
    /// Entries with fewer replicas than the ack quorum, i.e. below their durability guarantee.
    pub entries_below_ack_quorum: u64,
    /// Entries with no replica on an available bookie.
    pub entries_without_replica: u64,
}

impl UnderReplication {
    /// Examines every ledger of a listing.
    pub fn find<'a>(
        ledgers: impl IntoIterator<Item = (LedgerId, &'a LedgerMetadata)>,
        available: &BTreeSet<NodeId>,
    ) -> Self {
        let mut found = Self::default();
        for (ledger, metadata) in ledgers {
            for fragment in &metadata.fragments {
                let lost: BTreeSet<NodeId> = fragment
                    .bookies
                    .iter()
                    .filter(|node| !node.is_journal() && !available.contains(node))
                    .copied()
                    .collect();
                if !lost.is_empty() {
                    found.add_fragment(ledger, metadata, fragment.first_entry, lost);
                }
            }
        }
        found.fragments.sort_by_key(|fragment| (fragment.replicas_left, fragment.ledger, fragment.first_entry));
        found
    }

    fn add_fragment(
        &mut self,
        ledger: LedgerId,
        metadata: &LedgerMetadata,
        first_entry: EntryId,
        lost: BTreeSet<NodeId>,
    ) {
        let replication = metadata.replication;
        let bookies = &metadata.fragment_of(first_entry).bookies;
        let slots: SlotSet = bookies.iter().zip(0..).filter(|(node, _)| lost.contains(node)).map(|(_, s)| s).collect();
        let settled_end = metadata.settled_end(first_entry);
        let end = settled_end.unwrap_or(first_entry);
        let mut fragment = UnderReplicatedFragment {
            ledger,
            first_entry,
            lost,
            entries: 0,
            replicas_left: replication.write_quorum(),
            settled: settled_end.is_some(),
        };
        for (entries, replicas) in replicas_by_stripe(replication, slots, first_entry, end) {
            if replicas < replication.write_quorum() && (entries > 0 || settled_end.is_none()) {
                fragment.replicas_left = fragment.replicas_left.min(replicas);
                fragment.entries += entries;
                self.entries += entries;
                self.entries_below_ack_quorum += if replicas < replication.ack_quorum() { entries } else { 0 };
                self.entries_without_replica += if replicas == 0 { entries } else { 0 };
            }
        }
        self.fragments.push(fragment);
    }
}

/// For each stripe position: its number of entries in `first..end`, and their remaining replicas (I1).
fn replicas_by_stripe(
    replication: ReplicationConfig,
    lost: SlotSet,
    first: EntryId,
    end: EntryId,
) -> impl Iterator<Item = (u64, u32)> {
    let period = i64::from(replication.ensemble());
    (first.0..first.0 + period).map(move |entry| {
        let count = (end.0 - entry + period - 1).max(0) / period;
        (u64::try_from(count).unwrap_or(0), replication.write_set(EntryId(entry)).without(lost).count())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    fn nodes(ids: std::ops::Range<u64>) -> Vec<NodeId> {
        ids.map(NodeId).collect()
    }

    proptest! {
        #[test]
        fn entries_are_counted_as_if_one_looked_at_each(
            e in 1..7_u32, w in 1..7_u32, a in 1..7_u32, split in 0..20_i64, last in -1..40_i64, lost in 0..128_u64
        ) {
            let Ok(replication) = ReplicationConfig::new(e, w, a) else { return Ok(()) };
            let ledger = LedgerId(3);
            let mut metadata = LedgerMetadata::new(replication, nodes(1..1 + u64::from(e)), 0).unwrap();
            if split > 0 {
                metadata = metadata.with_ensemble(EntryId(split), nodes(2..2 + u64::from(e)));
            }
            let metadata = metadata.closed_at(EntryId(last), 0);
            let available: BTreeSet<NodeId> = (1..9).filter(|node| lost & 1 << (node - 1) == 0).map(NodeId).collect();
            let found = UnderReplication::find([(ledger, &metadata)], &available);
            let replicas = |entry: i64| {
                let bookies = &metadata.fragment_of(EntryId(entry)).bookies;
                let slots = replication.write_set(EntryId(entry));
                slots.iter().filter(|slot| available.contains(&bookies[*slot as usize])).count() as u32
            };
            let count = |limit: u32| (0..=last).filter(|entry| replicas(*entry) < limit).count() as u64;
            prop_assert_eq!(found.entries, count(w), "UnderReplication I1");
            prop_assert_eq!(found.entries_below_ack_quorum, count(a));
            prop_assert_eq!(found.entries_without_replica, count(1));
            prop_assert_eq!(found.fragments.iter().map(|fragment| fragment.entries).sum::<u64>(), found.entries);
            prop_assert!(found.fragments.is_sorted_by_key(|fragment| fragment.replicas_left));
            prop_assert!(found.fragments.iter().all(|fragment| fragment.settled));
        }
    }

    #[test]
    fn the_last_fragment_of_an_open_ledger_is_reported_but_not_to_be_repaired() {
        let replication = ReplicationConfig::new(3, 3, 2).unwrap();
        let open = LedgerMetadata::new(replication, nodes(1..4), 0).unwrap();
        let open = open.with_ensemble(EntryId(10), nodes(2..5));
        let available = BTreeSet::from([NodeId(1), NodeId(2), NodeId(4)]);
        let found = UnderReplication::find([(LedgerId(1), &open)], &available);
        let settled: Vec<_> = found.fragments.iter().map(|f| (f.first_entry.0, f.entries, f.settled)).collect();
        assert_eq!(settled, [(0, 10, true), (10, 0, false)], "UnderReplication I2");
        assert_eq!(found.entries, 10);
    }

    #[test]
    fn nothing_is_under_replicated_while_all_bookies_are_available() {
        let metadata = LedgerMetadata::new(ReplicationConfig::SINGLE, nodes(1..2), 0).unwrap();
        let found = UnderReplication::find([(LedgerId(1), &metadata)], &BTreeSet::from([NodeId(1)]));
        assert_eq!(found, UnderReplication::default());
    }
}
