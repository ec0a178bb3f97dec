//! Adds the state of a lost primary region to one that began empty. The current one wins for each client id and topic name.
//!
//! Wills and receipts are left out. `recovery` then removes the rows of sessions that were not added.

use crate::checkpoints::{self, Checkpoint};
use crate::pages::Run;
use crate::queues::Entry;
use crate::rows::{self, Table};
use crate::sessions::Record;
use crate::subscriptions::Subscription;
use serde::de::DeserializeOwned;
use service::{Change, Table as State};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) fn merge(lost: &State, current: &mut State) {
    for (key, value) in rows_of(lost, Table::Retained) {
        if current.get(key).is_none() && current.get(&Table::Deletions.named(&key[1..])).is_none() {
            current.write(&[Change::Put(key, value)]);
        }
    }
    let known: BTreeSet<_> = decoded::<Record>(current, Table::Sessions).map(|(_, record)| record.client_id).collect();
    for (key, record) in decoded::<Record>(lost, Table::Sessions) {
        if record.expiry_s > 0 && !known.contains(&record.client_id) {
            current.write(&[Change::Put(key, &rows::encode(&Record { will: None, ..record }))]);
        }
    }
    let group_ids = merge_subscriptions(lost, current);
    merge_queues(lost, current, &group_ids);
}

fn rows_of(state: &State, table: Table) -> impl Iterator<Item = (&[u8], &[u8])> {
    state.rows_from(b"", &[table as u8]).take_while(move |(key, _)| key[0] == table as u8)
}

fn decoded<T: DeserializeOwned>(state: &State, table: Table) -> impl Iterator<Item = (&[u8], T)> {
    rows_of(state, table).filter_map(|(key, value)| Some((key, rows::decode(value)?)))
}

/// Returns the current id of each shared group that both states have, by its id in the lost one.
fn merge_subscriptions(lost: &State, current: &mut State) -> BTreeMap<u64, u64> {
    let subscriptions = decoded::<Subscription>(current, Table::Subscriptions);
    let mut groups: BTreeMap<_, _> = subscriptions.filter_map(|(_, one)| Some((one.name, one.group?))).collect();
    groups.extend(remote_members(current).map(|(_, name, (_, group))| (name.into(), group)));
    let mut group_ids = BTreeMap::new();
    for (key, mut subscription) in decoded::<Subscription>(lost, Table::Subscriptions) {
        if let Some(&id) = groups.get(&subscription.name) {
            group_ids.extend(subscription.group.replace(id).map(|old| (old, id)));
        }
        current.write(&[Change::Put(key, &rows::encode(&subscription))]);
    }
    for (key, name, (hash, old)) in remote_members(lost) {
        let id = groups.get(name).copied().unwrap_or(old);
        group_ids.insert(old, id);
        current.write(&[Change::Put(key, &rows::encode(&(hash, id)))]);
    }
    group_ids
}

/// The key, the group's name and the value of each member in another shard.
fn remote_members(state: &State) -> impl Iterator<Item = (&[u8], &str, (u8, u64))> {
    decoded(state, Table::Members)
        .filter_map(|(key, value)| Some((key, str::from_utf8(rows::split_key(key)?.1).ok()?, value)))
}

/// Renumbers the lost entries and bodies, so that they follow the current ones.
fn merge_queues(lost: &State, current: &mut State, group_ids: &BTreeMap<u64, u64>) {
    let checkpoint =
        |state: &State| state.get(checkpoints::KEY).and_then(rows::decode::<Checkpoint>).unwrap_or_default();
    let own = checkpoint(current);
    let shifted = |id: u64| id.saturating_add(own.next_id);
    let shifted_key = |table: Table, key| table.key(rows::split_key(key).map_or(u64::MAX, |(id, _)| shifted(id)));
    // The higher `next_id` would commit the entries of an incomplete checkpoint.
    let uncommitted = current.rows_from(&[Table::Entries as u8], &Table::Entries.key(own.next_id));
    for key in uncommitted.map(|(key, _)| key.to_vec()).collect::<Vec<_>>() {
        current.write(&[Change::Remove(&key)]);
    }
    for (key, entry) in decoded::<Entry>(lost, Table::Entries) {
        let holder = group_ids.get(&entry.holder).copied().unwrap_or(entry.holder);
        let value = rows::encode(&Entry { holder, body: shifted(entry.body), ..entry });
        current.write(&[Change::Put(&shifted_key(Table::Entries, key), &value)]);
    }
    for (key, value) in rows_of(lost, Table::Bodies) {
        current.write(&[Change::Put(&shifted_key(Table::Bodies, key), value)]);
    }
    for (key, run) in decoded::<Run>(lost, Table::Runs) {
        let holder = group_ids.get(&run.holder).copied().unwrap_or(run.holder);
        let run = Run { holder, first: shifted(run.first), id_shift: shifted(run.id_shift), ..run };
        current.write(&[Change::Put(key, &rows::encode(&run))]);
    }
    for (key, value) in rows_of(lost, Table::Pages) {
        current.write(&[Change::Put(key, value)]);
    }
    let next_id = shifted(checkpoint(lost).next_id);
    current.write(&[Change::Put(checkpoints::KEY, &rows::encode(&Checkpoint { next_id, ..own }))]);
}
