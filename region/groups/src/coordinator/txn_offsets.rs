//! Offsets that are committed in transactions. They are pending, in rows of their own, until the transaction's outcome arrives.
//!
//! A row has the key `T`, the transaction's id and the key of the offset, and the value of the offset.
//!
//! **Invariants**
//! - I1  a pending offset is durable before its response, and every check precedes that, so a commit cannot fail.
//! - I2  a commit stores the offsets before it removes their pending rows. After a crash it is repeated.
//! - I3  a transaction counts as ended only when that is durable, and takes no further offsets meanwhile.
//! - I4  a request that was delayed on an older connection does not replace the offsets of a newer one.
//! - I5  as in Kafka, the offset that was sent last wins, whenever its transaction ends.
//!
//! **Tests**  `txn_offsets/tests.rs`.

#[cfg(test)]
mod tests;

use super::{Coordinator, ITEM_BYTES, Slot};
use crate::group::Step;
use crate::limits::{OFFSETS_BYTES_MAX, PENDING_BYTES_MAX};
use crate::offsets::{Offsets, PendingOffsets, Rows, row_bytes};
use crate::rows::OffsetRow;
use crate::{Catalog, Outcome, Requester, rows};
use api::group::{GroupError, GroupOp, GroupReply, Partition};
use api::io::ConnId;
use api::txn::Outcome as Decision;
use api::txn_log::Encoded;
use base::{Now, TxnId};
use bytes::Buf;
use std::collections::BTreeMap;
use table::{Change, Table, Version};

const PENDING: &[u8] = b"T";
const PREFIX_BYTES: usize = PENDING.len() + 2 * size_of::<u64>();

fn prefix(txn: TxnId) -> Vec<u8> {
    [PENDING, &txn.coordinator.to_be_bytes(), &txn.sequence.to_be_bytes()].concat()
}

/// The pending offsets in a [`Coordinator`]'s table.
#[derive(Debug, Default)]
pub struct TxnOffsets {
    bytes: usize,
    newest_conn: BTreeMap<TxnId, ConnId>,
    ending: BTreeMap<TxnId, (Version, Decision)>,
    /// The transactions whose end waits for the stored offsets of their groups.
    held: BTreeMap<TxnId, Decision>,
}

pub(super) fn read_pending(table: &Table) -> PendingOffsets {
    let mut all = PendingOffsets::new();
    for (key, value) in pending_rows(table) {
        let pending = all.entry(key.to_vec()).or_default();
        pending.transactions += 1;
        pending.committed_ms = pending.committed_ms.max(OffsetRow::committed_ms(value).unwrap_or(0));
    }
    all
}

/// The key and value of each pending offset, as its commit would store them.
pub(super) fn pending_rows(table: &Table) -> impl Iterator<Item = (&[u8], &[u8])> {
    table.rows(PENDING).filter_map(|(key, value)| Some((key.get(PREFIX_BYTES..)?, value)))
}

/// Maps those of one transaction.
pub(super) fn map_rows<T>(table: &Table, txn: TxnId, map: impl Fn(&[u8], &[u8]) -> Option<T>) -> Vec<T> {
    table.rows(&prefix(txn)).filter_map(|(key, value)| map(key.get(PREFIX_BYTES..)?, value)).collect()
}

impl Coordinator {
    /// Whether none of these offsets, or none of the group's, is pending.
    pub fn are_stable(&self, group: &str, partitions: Option<&[Partition]>) -> bool {
        let all = rows::key(rows::OFFSETS, group);
        let has_any = self.pending.range(all.clone()..).next().is_some_and(|(key, _)| key.starts_with(&all));
        let is_stable = |partition| !self.pending.contains_key(&rows::offset_key(group, partition));
        !has_any || partitions.is_some_and(|partitions| partitions.iter().all(is_stable))
    }
}

impl TxnOffsets {
    pub fn open(coordinator: &Coordinator) -> Self {
        Self { bytes: size_of_rows(&coordinator.table, PENDING), ..Self::default() }
    }

    /// Handles a [`GroupOp::Commit`] within a transaction; `None` if the producer has no open one.
    pub fn add(
        &mut self,
        txn: Option<TxnId>,
        (to, name, op): (Requester, String, GroupOp),
        coordinator: &mut Coordinator,
        catalog: &dyn Catalog,
        now: Now,
    ) {
        if let Err(error) = coordinator.admit(&name, &op, catalog) {
            return coordinator.responses.push((to, Err(error)));
        }
        let (mut slot, step) = coordinator.take(&name, now);
        let mut traffic = op.items() * ITEM_BYTES;
        let txn = txn.filter(|txn| !self.has_ended(*txn)).ok_or(GroupError::FencedProducer); // I3
        let outcome = txn.and_then(|txn| {
            check_member(&mut slot, &op, now)?;
            let Requester::Client { conn, .. } = to else { return Err(GroupError::FencedProducer) };
            if self.newest_conn.get(&txn) > Some(&conn) {
                return Err(GroupError::Unavailable); // I4
            }
            self.newest_conn.insert(txn, conn);
            let table = &mut coordinator.table;
            let bytes = &mut slot.offset_bytes;
            let mut stored = Offsets { group: &name, table, catalog, bytes, traffic: &mut traffic };
            self.write(txn, op, &mut stored, &mut coordinator.pending, &step)
        });
        let version = coordinator.table.write(&[]); // I1
        coordinator.defer(version, vec![(to, outcome)], traffic);
        coordinator.finish(name, slot, step);
    }

    fn write(
        &mut self,
        txn: TxnId,
        op: GroupOp,
        stored: &mut Offsets<'_>,
        pending: &mut PendingOffsets,
        step: &Step,
    ) -> Outcome {
        let GroupOp::Commit { offsets, .. } = op else { return Err(GroupError::Unavailable) };
        let (outcomes, new) = stored.check(offsets, pending, step);
        let prefix = prefix(txn);
        let bytes = new.iter().map(|(key, value)| row_bytes(key, value)).sum::<usize>();
        if bytes + size_of_rows(stored.table, &prefix) > OFFSETS_BYTES_MAX {
            return Err(GroupError::Full);
        }
        if self.bytes + bytes > PENDING_BYTES_MAX {
            return Err(GroupError::Unavailable);
        }
        for (offset_key, value) in new {
            self.put(txn, (offset_key, &value), stored.table, pending);
        }
        Ok(GroupReply::Each(outcomes))
    }

    /// The transactions that have pending offsets.
    pub fn transactions(coordinator: &Coordinator) -> Vec<TxnId> {
        let id_of = |(mut key, _): (&[u8], &[u8])| {
            key.advance(PENDING.len());
            Some(TxnId { coordinator: key.try_get_u64().ok()?, sequence: key.try_get_u64().ok()? })
        };
        let mut all: Vec<TxnId> = coordinator.table.rows(PENDING).filter_map(id_of).collect();
        all.dedup();
        all
    }

    /// The key and value of each of a transaction's offsets.
    pub fn rows_of(txn: TxnId, coordinator: &Coordinator) -> Vec<(Encoded, Encoded)> {
        map_rows(&coordinator.table, txn, |key, value| Some((Encoded(key.to_vec()), Encoded(value.to_vec()))))
    }

    /// Makes such rows pending again, after a failover.
    pub fn restore(&mut self, txn: TxnId, rows: &[(Encoded, Encoded)], coordinator: &mut Coordinator) {
        if self.has_ended(txn) {
            return;
        }
        for (Encoded(offset_key), Encoded(value)) in rows {
            self.put(txn, (offset_key.clone(), value), &mut coordinator.table, &mut coordinator.pending);
        }
    }

    fn put(
        &mut self,
        txn: TxnId,
        (offset_key, value): (Vec<u8>, &[u8]),
        table: &mut Table,
        pending: &mut PendingOffsets,
    ) {
        let key = [&prefix(txn)[..], &offset_key].concat();
        let pending = pending.entry(offset_key).or_default();
        pending.committed_ms = OffsetRow::committed_ms(value).unwrap_or(0);
        match table.get(&key) {
            Some(old) => self.bytes -= row_bytes(&key, old),
            None => pending.transactions += 1,
        }
        self.bytes += row_bytes(&key, value);
        table.write(&[Change::Put(&key, value)]);
    }

    pub fn is_ending(&self) -> bool {
        !self.ending.is_empty() || !self.held.is_empty()
    }

    fn has_ended(&self, txn: TxnId) -> bool {
        self.ending.contains_key(&txn) || self.held.contains_key(&txn)
    }

    /// Continues the ends that have waited for pages. Call it when [`Coordinator::advance`] returns true.
    pub fn resume(&mut self, coordinator: &mut Coordinator, catalog: &dyn Catalog, now: Now) {
        for (txn, decision) in std::mem::take(&mut self.held) {
            self.end(txn, decision, coordinator, catalog, now);
        }
    }

    /// Stores or discards a transaction's offsets. [`Self::take_ended`] reports when that is durable.
    pub fn end(
        &mut self,
        txn: TxnId,
        decision: Decision,
        coordinator: &mut Coordinator,
        catalog: &dyn Catalog,
        now: Now,
    ) {
        if self.has_ended(txn) {
            return;
        }
        let commits = decision == Decision::Commit || base::seeded::is_active("KafkaAbortedOffsetsStored");
        let names =
            map_rows(&coordinator.table, txn, |key, _| rows::group_of(key).filter(|_| commits).map(str::to_owned));
        if !coordinator.fetch_groups(names.iter().map(String::as_str), now) {
            self.held.insert(txn, decision);
            return;
        }
        self.newest_conn.remove(&txn);
        let prefix = prefix(txn);
        let mut by_group = BTreeMap::<String, Rows>::new();
        for (key, value) in coordinator.table.rows(&prefix) {
            self.bytes -= row_bytes(key, value);
            let key = &key[PREFIX_BYTES..];
            match coordinator.pending.get_mut(key) {
                Some(pending) if pending.transactions > 1 => pending.transactions -= 1,
                _ => _ = coordinator.pending.remove(key),
            }
            let Some(group) = rows::group_of(key).filter(|_| commits) else { continue };
            let stored_ms = coordinator.table.get(key).and_then(OffsetRow::committed_ms);
            let is_latest = stored_ms < OffsetRow::committed_ms(value); // I5
            if is_latest {
                by_group.entry(group.to_owned()).or_default().insert(key.to_vec(), value.to_vec());
            }
        }
        coordinator.has_txn_commits |= !by_group.is_empty();
        for (name, new) in by_group {
            let (mut slot, step) = coordinator.take(&name, now);
            let table = &mut coordinator.table;
            let bytes = &mut slot.offset_bytes;
            Offsets { group: &name, table, catalog, bytes, traffic: &mut 0 }.store(&new);
            slot.group.used_ms = now.wall_ms;
            coordinator.idle.record_change(&name);
            coordinator.finish(name, slot, step);
        }
        self.ending.insert(txn, (coordinator.table.write(&[Change::RemovePrefix(&prefix)]), decision)); // I2
    }

    /// The transactions whose end has become durable (I3).
    pub fn take_ended(&mut self, coordinator: &Coordinator) -> Vec<(TxnId, Decision)> {
        let durable = self.ending.extract_if(.., |_, (version, _)| coordinator.table.is_durable(*version));
        durable.map(|(txn, (_, decision))| (txn, decision)).collect()
    }
}

fn size_of_rows(table: &Table, prefix: &[u8]) -> usize {
    table.rows(prefix).map(|(key, value)| row_bytes(key, value)).sum()
}

/// Fences a consumer that has lost its partitions. As in Kafka, a producer need not name a member, and may commit in a rebalance.
fn check_member(slot: &mut Slot, op: &GroupOp, now: Now) -> Result<(), GroupError> {
    match op {
        GroupOp::Commit { member, generation, .. } if *generation >= 0 || !member.id.is_empty() => {
            match slot.group.check_commit(member, *generation, now.mono) {
                Err(GroupError::RebalanceInProgress) => Ok(()),
                checked => checked,
            }
        }
        _ => Ok(()),
    }
}
