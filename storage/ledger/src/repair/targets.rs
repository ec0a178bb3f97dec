//! The target bookies of one fragment's repair, and the entries that each is missing.
//!
//! Each target reports its own missing entries: an earlier repair may have copied much of the fragment, and an add that the
//! writer did not wait for may have arrived after all.
//!
//! **Invariants**
//! - I1  missing entries count only below the entry up to which every target has responded.

use super::RepairEffects;
use crate::{LedgerEffect, ReplicationConfig, RequestIds};
use base::{EntryId, LedgerId, NodeId, RequestId};
use wire::bookie::{BookieRequest, EntryRange};

#[derive(Debug)]
struct Target {
    slot: u32,
    node: NodeId,
    /// In order.
    missing: Vec<EntryRange>,
    /// The outstanding query.
    pending: Option<RequestId>,
    /// The end of the range that its last response covered.
    until: EntryId,
}

#[derive(Debug)]
pub(super) struct Targets {
    replication: ReplicationConfig,
    all: Vec<Target>,
    /// The missing entries of all targets are known below this.
    known_until: EntryId,
}

impl Targets {
    /// Targets whose missing entries, from `first` on, must be queried.
    pub(super) fn unknown(replication: ReplicationConfig, slots: Vec<(u32, NodeId)>, first: EntryId) -> Self {
        let target = |(slot, node)| Target { slot, node, missing: Vec::new(), pending: None, until: first };
        Self { replication, all: slots.into_iter().map(target).collect(), known_until: first }
    }

    /// Targets that are missing exactly these entries below `end`.
    pub(super) fn with_missing(
        replication: ReplicationConfig,
        slots: Vec<(u32, NodeId)>,
        missing: &[EntryRange],
        end: EntryId,
    ) -> Self {
        let target = |(slot, node)| Target { slot, node, missing: missing.to_vec(), pending: None, until: end };
        Self { replication, all: slots.into_iter().map(target).collect(), known_until: end }
    }

    /// Which bookie takes which slot.
    pub(super) fn slots(&self) -> Vec<(u32, NodeId)> {
        self.all.iter().map(|target| (target.slot, target.node)).collect()
    }

    /// The missing entries of all targets are known below this.
    pub(super) fn known_until(&self) -> EntryId {
        self.known_until
    }

    /// Stops querying and treats all unknown entries up to `end` as missing.
    pub(super) fn assume_missing(&mut self, end: EntryId) {
        let rest = EntryRange { first: self.known_until, end };
        if rest.first < rest.end {
            self.all.iter_mut().for_each(|target| {
                target.missing.retain(|range| range.end <= rest.first);
                target.missing.push(rest);
            });
            self.known_until = end;
        }
    }

    /// Nothing from `end` on is of interest.
    pub(super) fn limit(&mut self, end: EntryId) {
        self.known_until = self.known_until.min(end);
    }

    /// The first entry at or after `from` that some target needs, through the end of that target's missing range.
    pub(super) fn next_missing(&self, from: EntryId) -> Option<EntryRange> {
        self.all.iter().filter_map(|target| self.next_missing_of(target, from)).min_by_key(|range| range.first)
    }

    fn next_missing_of(&self, target: &Target, from: EntryId) -> Option<EntryRange> {
        let period = i64::from(self.replication.ensemble());
        let ranges = target.missing.iter().skip(target.missing.partition_point(|range| range.end <= from));
        ranges.take_while(|range| range.first < self.known_until).find_map(|range| {
            let first = range.first.max(from);
            let end = range.end.min(self.known_until); // I1
            let period_range = first.0..end.0.min(first.0.saturating_add(period));
            let mut here = period_range.map(EntryId);
            let first = here.find(|entry| self.replication.write_set(*entry).contains(target.slot))?;
            Some(EntryRange { first, end })
        })
    }

    /// The targets that need this entry.
    pub(super) fn targets_for(&self, entry: EntryId) -> impl Iterator<Item = NodeId> {
        let write_set = self.replication.write_set(entry);
        let missing = move |target: &&Target| {
            let index = target.missing.partition_point(|range| range.end <= entry);
            write_set.contains(target.slot) && target.missing.get(index).is_some_and(|range| range.first <= entry)
        };
        let known = entry < self.known_until; // I1
        self.all.iter().filter(move |target| known && missing(target)).map(|target| target.node)
    }

    /// Queries the targets that have not yet reported on `range`. Returns one that has yet to respond.
    pub(super) fn query(
        &mut self,
        ledger: LedgerId,
        range: EntryRange,
        ids: &mut RequestIds,
        fx: &mut RepairEffects,
    ) -> Option<NodeId> {
        for target in self.all.iter_mut().filter(|target| target.until <= range.first) {
            let id = ids.allocate();
            target.pending = Some(id);
            fx.push(LedgerEffect::Bookie { to: target.node, request: BookieRequest::Missing { id, ledger, range } });
        }
        self.all.iter().find(|target| target.pending.is_some()).map(|target| target.node)
    }

    /// Records one target's missing entries; returns whether all have responded. An empty page is queried again.
    pub(super) fn handle_missing(&mut self, id: RequestId, until: EntryId, ranges: Vec<EntryRange>) -> bool {
        let asked = self.all.iter_mut().find(|target| target.pending == Some(id) && until > target.until);
        let Some(target) = asked else { return false };
        target.pending = None;
        target.until = until;
        target.missing = ranges;
        if self.all.iter().any(|target| target.pending.is_some()) {
            return false;
        }
        let until = self.all.iter().map(|target| target.until).min().unwrap_or(self.known_until);
        assert!(until >= self.known_until, "Targets I1: {until} after {}", self.known_until);
        self.known_until = until;
        // Queries cover all targets alike, so those that reported further are queried again from here.
        self.all.iter_mut().for_each(|target| target.until = until);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{Effects, OwnerId};

    fn range(first: i64, end: i64) -> EntryRange {
        EntryRange { first: EntryId(first), end: EntryId(end) }
    }

    fn wanted(targets: &Targets, from: i64) -> Option<(i64, i64)> {
        targets.next_missing(EntryId(from)).map(|range| (range.first.0, range.end.0))
    }

    #[test]
    fn i1_missing_entries_count_only_as_far_as_all_targets_responded() {
        let replication = ReplicationConfig::new(3, 3, 1).unwrap();
        let slots = vec![(0, NodeId(5)), (2, NodeId(6))];
        let mut targets = Targets::unknown(replication, slots, EntryId(0));
        let mut ids = RequestIds::new(OwnerId(1), 1);
        let mut ask = |targets: &mut Targets, first: i64| {
            let mut fx = Effects::new();
            targets.query(LedgerId(1), range(first, 100), &mut ids, &mut fx);
            let asked = fx.take().into_iter().map(|effect| match effect {
                LedgerEffect::Bookie { request, .. } => request.id(),
                other => panic!("{other:?}"),
            });
            asked.collect::<Vec<_>>()
        };
        let asked = ask(&mut targets, 0);
        assert!(!targets.handle_missing(asked[0], EntryId(0), vec![]), "it cannot say");
        assert!(!targets.handle_missing(asked[0], EntryId(100), vec![range(3, 4), range(50, 60)]));
        assert_eq!(wanted(&targets, 0), None, "Targets I1");
        let again = ask(&mut targets, 0);
        assert_eq!(again.len(), 1, "only the target that has not responded");
        assert!(targets.handle_missing(again[0], EntryId(40), vec![range(9, 11)]));
        assert_eq!(
            (wanted(&targets, 0), wanted(&targets, 4), wanted(&targets, 11)),
            (Some((3, 4)), Some((9, 11)), None)
        );
        assert_eq!(targets.targets_for(EntryId(10)).collect::<Vec<_>>(), [NodeId(6)]);
        assert_eq!((targets.known_until(), ask(&mut targets, 40).len()), (EntryId(40), 2));
    }

    #[test]
    fn a_striped_target_needs_only_the_entries_of_its_slot() {
        let replication = ReplicationConfig::new(3, 2, 2).unwrap();
        let targets = Targets::with_missing(replication, vec![(0, NodeId(5))], &[range(1, 2), range(4, 9)], EntryId(8));
        assert_eq!((wanted(&targets, 0), wanted(&targets, 6)), (Some((5, 8)), Some((6, 8))));
        assert_eq!(targets.targets_for(EntryId(7)).count() + targets.targets_for(EntryId(8)).count(), 0);
    }
}
