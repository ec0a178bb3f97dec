//! Leader epochs: they tell a client that the primary region or a partition's owner has changed, and tell the broker whose offsets a client has (ADR 0029).
//!
//! A log never diverges within a region, so the epoch of an offset does not depend on the node. It is 0 until the namespace first
//! gets a primary region, and from then on has these bits, highest first:
//!
//! | bits | field | in [`current`] |
//! |---|---|---|
//! | 7, 10 | term and step of the primary record | the same |
//! | 8 | the region that served the offset | all set |
//! | 6 | the sync points of that region's log before the offset | all set |
//!
//! A partition's metadata adds the epoch of its owner ([`of_partition`]), so that a client ignores the metadata of a former owner.

use base::RegionId;
use tenancy::PrimaryRecord;

const POINT_BITS: u32 = 6;
const POINTS_MAX: u8 = (1 << POINT_BITS) - 1;
const SOURCE_BITS: u32 = u8::BITS + POINT_BITS;
const SOURCE_MASK: i32 = (1 << SOURCE_BITS) - 1;
const STEP_BITS: u32 = 10;

/// The epoch of a namespace. No offset has a higher one.
pub fn current(record: Option<&PrimaryRecord>) -> i32 {
    let changes = record.map_or(0, |record| record.term.saturating_mul(1 << STEP_BITS).saturating_add(record.step));
    let epoch = i32::try_from(changes.saturating_mul(1 << SOURCE_BITS)).unwrap_or(i32::MAX);
    if epoch == 0 { 0 } else { epoch | SOURCE_MASK }
}

/// The lowest epoch that any region issues under this record.
pub fn first(record: Option<&PrimaryRecord>) -> i32 {
    current(record) & !SOURCE_MASK
}

/// The epoch in a partition's metadata. It stays below the namespace's next epoch, and so stops growing after 16,383 owners.
pub fn of_partition(namespace_epoch: i32, owner_epoch: u64) -> i32 {
    namespace_epoch.saturating_add(i32::try_from(owner_epoch).map_or(SOURCE_MASK, |epoch| epoch.min(SOURCE_MASK)))
}

/// The region of an offset with this epoch, and the number of sync points before it, if the epoch has them.
pub fn source(epoch: i32) -> Option<(RegionId, usize)> {
    let source = Some(epoch & SOURCE_MASK).filter(|source| epoch > SOURCE_MASK && *source != SOURCE_MASK)?;
    Some((RegionId(u8::try_from(source >> POINT_BITS).ok()?), usize::try_from(source & i32::from(POINTS_MAX)).ok()?))
}

/// The epochs of a partition's offsets in one region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaderEpochs {
    pub current: i32,
    pub region: RegionId,
    pub sync_points: Vec<u64>,
}

impl LeaderEpochs {
    pub fn at(&self, offset: u64) -> i32 {
        let points = u8::try_from(self.sync_points.partition_point(|point| *point <= offset)).unwrap_or(u8::MAX);
        self.current & (!SOURCE_MASK | (i32::from(self.region.0) << POINT_BITS) | i32::from(points.min(POINTS_MAX - 1)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epochs_grow_with_the_primary_record_and_name_their_source() {
        let mut before = current(None);
        assert_eq!(LeaderEpochs { current: before, region: RegionId(9), sync_points: vec![1] }.at(5), 0);
        for (term, step, region) in [(0, 1, 255), (0, 1_023, 1), (1, 0, 7), (127, 0, 2)] {
            let record = PrimaryRecord { term, step, ..PrimaryRecord::default() };
            let region = RegionId(region);
            let epochs = LeaderEpochs { current: current(Some(&record)), region, sync_points: vec![10] };
            assert!([before, epochs.at(9), epochs.at(10), epochs.current].is_sorted_by(|low, high| low < high));
            assert_eq!([epochs.at(10), epochs.current, 5, -1].map(source), [Some((region, 1)), None, None, None]);
            assert!(of_partition(before, 1) > before && of_partition(before, u64::MAX) < epochs.current);
            before = epochs.current;
        }
    }
}
