//! The lowest committed offsets of all groups, for a table whose offsets are not all in memory.
//!
//! Adding a group can only lower them. So they are never too high, and the next survey raises them again.

use crate::Incarnation;
use crate::rows::OffsetRow;
use api::group::Partition;
use base::RegionId;
use std::collections::{BTreeMap, BTreeSet};

/// Roughly the memory for one partition.
const PARTITION_BYTES: usize = 320;

#[derive(Debug)]
struct Floor {
    incarnation: Incarnation,
    region: Option<RegionId>,
    offset: u64,
}

#[derive(Debug, Default)]
pub(super) struct Floors {
    lowest: BTreeMap<Partition, Vec<Floor>>,
    /// For each topic and incarnation that subscribing groups have offsets in: the partitions in which all of them have one.
    committed_by_all: BTreeMap<(String, u64), BTreeSet<i32>>,
}

impl Floors {
    pub(super) fn memory_bytes(&self) -> usize {
        self.lowest.len() * PARTITION_BYTES
    }

    /// Adds all offsets of a group, in key order.
    pub(super) fn add_group(&mut self, offsets: &[(Partition, OffsetRow)], is_subscribed: bool) {
        for (partition, row) in offsets {
            self.add_offset(partition, row);
        }
        if !is_subscribed {
            return;
        }
        let mut by_topic = BTreeMap::<_, BTreeSet<i32>>::new();
        for (partition, row) in offsets {
            by_topic.entry((&partition.topic, row.incarnation.topic)).or_default().insert(partition.index);
        }
        for ((topic, incarnation), own) in by_topic {
            let common = self.committed_by_all.entry((topic.clone(), incarnation));
            common.and_modify(|common| common.retain(|index| own.contains(index))).or_insert(own);
        }
    }

    fn add_offset(&mut self, partition: &Partition, row: &OffsetRow) {
        let Ok(offset) = u64::try_from(row.committed.offset) else { return };
        let new = Floor { incarnation: row.incarnation, region: row.committed.region, offset };
        let Some(floors) = self.lowest.get_mut(partition) else {
            self.lowest.insert(partition.clone(), vec![new]);
            return;
        };
        match floors.iter_mut().find(|own| own.incarnation == new.incarnation && own.region == new.region) {
            Some(own) => own.offset = own.offset.min(offset),
            None => floors.push(new),
        }
    }

    /// The lowest offsets in the `current` incarnation of a partition, each with the region whose log it refers to.
    pub(super) fn lowest(&self, partition: &Partition, current: Incarnation) -> Vec<(Option<RegionId>, u64)> {
        let floors = || self.lowest.get(partition).into_iter().flatten();
        let valid = floors().filter(|floor| current.continues(floor.incarnation));
        let mut lowest: Vec<_> = valid.map(|floor| (floor.region, floor.offset)).collect();

        // As `Coordinator::has_yet_to_commit`. In a partitioned topic, the offset of a deleted log counts as none.
        let is_void = |floor: &Floor| floor.incarnation.topic == current.topic && !current.continues(floor.incarnation);
        let common = self.committed_by_all.get(&(partition.topic.clone(), current.topic));
        if common
            .is_some_and(|common| !common.contains(&partition.index) || (current.topic != 0 && floors().any(is_void)))
        {
            lowest.push((None, 0));
        }
        lowest
    }
}
