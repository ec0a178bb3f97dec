//! The committed offsets of one group. They are only in the table, and must have been fetched (`coordinator::idle`).
//!
//! **Invariants**
//! - I1  an offset is returned only for the incarnation of the partition that it was committed for.

use crate::group::{Group, Step};
use crate::limits::{OFFSET_METADATA_BYTES_MAX, OFFSETS_BYTES_MAX, OFFSETS_RETENTION};
use crate::rows::{self, OffsetRow};
use crate::{Catalog, Outcome};
use api::group::{CommittedOffset, GroupError, GroupReply, GroupState, Partition};
use api::leader_epoch;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use table::{Change, Table};
use tenancy::accounts::Growth;

/// The memory of a row besides its key and value.
const ROW_OVERHEAD_BYTES: usize = 64;

pub(crate) fn row_bytes(key: &[u8], value: &[u8]) -> usize {
    ROW_OVERHEAD_BYTES + key.len() + value.len()
}

/// An existing offset may grow to this size whatever its tenant's quotas.
const USUAL_VALUE_BYTES: usize = 256;

/// Encoded offsets, by key.
pub(crate) type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

/// An offset that open transactions have committed.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    pub transactions: usize,
    pub committed_ms: u64,
}

/// By the key of the offset.
pub(crate) type PendingOffsets = BTreeMap<Vec<u8>, Pending>;

/// A group's offsets during one request.
pub(crate) struct Offsets<'a> {
    pub group: &'a str,
    pub table: &'a mut Table,
    pub catalog: &'a dyn Catalog,
    /// The size of the group's rows.
    pub bytes: &'a mut usize,
    /// The size of what the request has written or read.
    pub traffic: &'a mut usize,
}

impl Offsets<'_> {
    /// Stores committed offsets, also those of a transaction.
    pub(crate) fn store(&mut self, new: &Rows) {
        for (key, value) in new {
            *self.bytes =
                *self.bytes + row_bytes(key, value) - self.table.get(key).map_or(0, |old| row_bytes(key, old));
        }
        self.table.write(&new.iter().map(|(key, value)| Change::Put(key, value)).collect::<Vec<_>>());
    }

    /// The outcome for each offset, and the rows of those that may be stored.
    pub(crate) fn check(
        &mut self,
        offsets: Vec<(Partition, CommittedOffset)>,
        pending: &PendingOffsets,
        step: &Step,
    ) -> (Vec<Result<(), GroupError>>, Rows) {
        let bytes_max = OFFSETS_BYTES_MAX.max(*self.bytes);
        let mut new = Rows::new();
        let mut total = *self.bytes;
        let commit_one = |(partition, mut committed): (Partition, CommittedOffset)| {
            self.authorize(&partition)?;
            let incarnation = self.catalog.incarnation(&partition).ok_or(GroupError::UnknownPartition)?;
            if committed.metadata.len() > OFFSET_METADATA_BYTES_MAX {
                return Err(GroupError::MetadataTooLarge);
            }
            let key = rows::offset_key(self.group, &partition);
            let old = new.get(&key).map(Vec::as_slice).or_else(|| self.table.get(&key));
            // A member that has followed a switchover may still commit what it read before.
            let source = committed.leader_epoch.and_then(leader_epoch::source).map(|(region, _)| region);
            committed.region = source.filter(|source| self.catalog.epoch_region().is_some_and(|own| own != *source));
            // Other regions and transactions keep the later commit, so it must be later on any clock.
            let old_ms = old.and_then(OffsetRow::committed_ms).max(pending.get(&key).map(|own| own.committed_ms));
            let after_old = old_ms.map_or(0, |old_ms| old_ms.saturating_add(1));
            let value = OffsetRow { committed, incarnation, committed_ms: step.now.wall_ms.max(after_old) }.encode();
            let bytes = total + row_bytes(&key, &value) - old.map_or(0, |old| row_bytes(&key, old));
            let grows = old.is_none_or(|old| value.len() > old.len().max(USUAL_VALUE_BYTES));
            if bytes > bytes_max || (grows && step.account.check(Growth::Durable, step.now.mono).is_err()) {
                return Err(GroupError::Full);
            }
            total = bytes;
            *self.traffic += row_bytes(&key, &value);
            new.insert(key, value);
            Ok(())
        };
        let outcomes = offsets.into_iter().map(commit_one).collect();
        (outcomes, new)
    }

    fn authorize(&self, partition: &Partition) -> Result<(), GroupError> {
        if self.catalog.may_consume(self.group, partition) { Ok(()) } else { Err(GroupError::TopicUnauthorized) }
    }

    fn partitions(&self) -> BTreeSet<Partition> {
        let prefix = rows::key(rows::OFFSETS, self.group);
        self.table.rows(&prefix).filter_map(|(key, _)| rows::partition_of(key)).collect()
    }

    fn row(&self, partition: &Partition) -> Option<OffsetRow> {
        OffsetRow::decode(self.table.get(&rows::offset_key(self.group, partition))?)
    }

    /// I1
    fn is_current(&self, partition: &Partition, row: &OffsetRow) -> bool {
        self.catalog.incarnation(partition).is_some_and(|current| current.continues(row.incarnation))
    }

    pub(crate) fn fetch(&mut self, wanted: Option<Vec<Partition>>) -> Outcome {
        let partitions: BTreeSet<Partition> = match wanted {
            Some(wanted) => {
                wanted.into_iter().map(|one| self.authorize(&one).map(|()| one)).collect::<Result<_, _>>()?
            }
            None => self.partitions().into_iter().filter(|one| self.authorize(one).is_ok()).collect(),
        };
        let found = partitions.into_iter().filter_map(|partition| {
            let mut row = self.row(&partition).filter(|row| self.is_current(&partition, row))?;
            // Epoch 0 names no region, so after a failover the consumer would go back needlessly.
            row.committed.leader_epoch.take_if(|epoch| *epoch == 0 && self.catalog.epoch_region().is_some());
            Some((partition, row.committed))
        });
        let found: Vec<_> = found.collect();
        let sizes = found.iter().map(|(partition, one)| row_bytes(partition.topic.as_bytes(), one.metadata.as_bytes()));
        *self.traffic += sizes.sum::<usize>();
        Ok(GroupReply::Offsets(found))
    }

    pub(crate) fn delete(&mut self, partitions: &[Partition], group: &Group) -> Outcome {
        if group.state != GroupState::Empty && group.protocol_type != "consumer" {
            return Err(GroupError::NotEmpty);
        }
        let subscribed = group.subscribed_topics();
        let check = |partition: &Partition| {
            self.authorize(partition)?;
            self.catalog.incarnation(partition).ok_or(GroupError::UnknownPartition)?;
            let is_read = subscribed.as_ref().is_none_or(|topics| topics.contains(partition.topic.as_bytes()));
            if is_read { Err(GroupError::Subscribed) } else { Ok(()) }
        };
        let outcomes: Vec<_> = partitions.iter().map(check).collect();
        self.remove(partitions.iter().zip(&outcomes).filter_map(|(one, outcome)| outcome.is_ok().then_some(one)));
        Ok(GroupReply::Each(outcomes))
    }

    /// Deleting the group needs the permission for every topic in which it has a position.
    pub(crate) fn may_delete_all(&self) -> bool {
        self.partitions().iter().all(|one| self.authorize(one).is_ok() || self.catalog.incarnation(one).is_none())
    }

    /// Removes old offsets of deleted topics, which would otherwise fill a group that is never empty.
    pub(crate) fn remove_obsolete(&mut self, wall_ms: u64) {
        let is_old =
            |row: &OffsetRow| Duration::from_millis(wall_ms.saturating_sub(row.committed_ms)) >= OFFSETS_RETENTION;
        let mut obsolete = self.partitions();
        obsolete.retain(|one| self.row(one).is_some_and(|row| is_old(&row) && !self.is_current(one, &row)));
        self.remove(obsolete.iter());
    }

    fn remove<'p>(&mut self, partitions: impl Iterator<Item = &'p Partition>) {
        for key in partitions.map(|partition| rows::offset_key(self.group, partition)) {
            if let Some(bytes) = self.table.get(&key).map(|value| row_bytes(&key, value)) {
                *self.bytes -= bytes;
                *self.traffic += bytes;
                self.table.write(&[Change::Remove(&key)]);
            }
        }
    }
}
