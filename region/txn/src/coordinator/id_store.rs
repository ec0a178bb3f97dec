//! The transactional ids of one coordinator. A row has the key `i`, namespace, `/`, id, and an [`IdRow`] as JSON.
//!
//! Flink makes a new id for every checkpoint, so a full store evicts an idle id instead of refusing a new one.

use api::event::{BrokerError, ErrorCode};
use api::producer_txn::ProducerEpoch;
use api::txn::Outcome;
use base::{Mono, NamespaceName, NodeId, Tenure};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use table::{Change, CorruptEntry, Table, Version};
use tenancy::accounts::{Accounts, Charge, Growth, MemoryKind};

const IDS: &str = "i";
pub(super) const NAMESPACE_IDS_MAX: usize = if cfg!(test) { 8 } else { 5_000 };
const IDS_MAX: usize = if cfg!(test) { 12 } else { 50_000 };
pub(super) const EXPIRY_MS: u64 = api::producer_txn::ID_EXPIRY_MS;
const EXPIRED_AT_ONCE_MAX: usize = 16;
/// Roughly the size of a row without its id, and how many times larger its memory is.
const ROW_BYTES: usize = 200;
const MEMORY_FACTOR: usize = 4;

/// The last request that changed an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Phase {
    Initialized { by: Option<ProducerEpoch> },
    Begun,
    Ended { by: ProducerEpoch, outcome: Outcome },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct IdRow {
    pub producer: ProducerEpoch,
    pub owner: Option<String>,
    pub timeout_ms: u64,
    pub phase: Phase,
    /// The sequence number of its newest transaction; 0 before the first.
    pub txn: u64,
    /// Unix milliseconds.
    pub used_ms: u64,
    /// A metadata revision at which its namespace existed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// Only in a transaction log: the tenure in which its producer was initialized.
    #[serde(default, skip_serializing_if = "super::rows::is_first_tenure")]
    pub tenure: Tenure,
    /// Only in a region's coordinator: a transaction log has got this row, and may have raised the epoch.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_handed_over: bool,
    /// The node and its connection that began the transaction explicitly.
    #[serde(skip)]
    pub begun_on: Option<(NodeId, u64)>,
}

impl IdRow {
    /// The outcome of its transaction, unless that already has one.
    pub(super) fn decision(&self) -> Option<Outcome> {
        match self.phase {
            Phase::Initialized { .. } => Some(Outcome::Abort),
            Phase::Begun => None,
            Phase::Ended { outcome, .. } => Some(outcome),
        }
    }
}

pub(super) type Key = (NamespaceName, Arc<str>);

#[derive(Debug, Default)]
pub(super) struct IdStore {
    accounts: Accounts,
    rows: BTreeMap<Key, IdRow>,
    charges: BTreeMap<Key, Charge>,
    /// Least recently used first.
    by_age: BTreeSet<(u64, Key)>,
    by_namespace: BTreeMap<NamespaceName, BTreeSet<(u64, Arc<str>)>>,
    /// Namespaces whose idle ids are only in the table, each with their charge and their newest revision.
    unloaded: BTreeMap<NamespaceName, (Charge, Option<u64>)>,
}

fn encode_key((namespace, id): &Key) -> Vec<u8> {
    format!("{IDS}{namespace}/{id}").into_bytes()
}

fn decode_key(key: &[u8]) -> Option<Key> {
    let key = str::from_utf8(key).ok()?.strip_prefix(IDS)?;
    let (end, _) = key.match_indices('/').nth(1)?;
    Some((NamespaceName::parse(&key[..end]).ok()?, key[end + 1..].into()))
}

impl IdStore {
    pub(super) fn open(table: &Table, accounts: Accounts) -> Result<Self, CorruptEntry> {
        let mut store = Self { accounts, ..Self::default() };
        for (key, value) in table.rows(IDS.as_bytes()) {
            store
                .insert(decode_key(key).ok_or(CorruptEntry)?, serde_json::from_slice(value).map_err(|_| CorruptEntry)?);
        }
        Ok(store)
    }

    pub(super) fn get(&self, key: &Key) -> Option<&IdRow> {
        self.rows.get(key)
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = &IdRow> {
        self.rows.values()
    }

    /// Completes the rows of older versions.
    pub(super) fn set_missing_revisions(&mut self, revision: u64) {
        self.rows.values_mut().for_each(|row| _ = row.revision.get_or_insert(revision));
    }

    pub(super) fn namespaces(&self) -> impl Iterator<Item = &NamespaceName> {
        self.by_namespace.keys()
    }

    pub(super) fn of_namespace<'a>(
        &'a self,
        namespace: &'a NamespaceName,
    ) -> impl Iterator<Item = (&'a Key, &'a IdRow)> {
        self.rows.range((namespace.clone(), Arc::from(""))..).take_while(move |(key, _)| key.0 == *namespace)
    }

    pub(super) fn put(&mut self, key: &Key, row: IdRow, table: &mut Table) -> Version {
        // Text and numbers always serialise.
        let version = table.write(&[Change::Put(&encode_key(key), &serde_json::to_vec(&row).unwrap_or_default())]);
        self.take(key);
        self.insert(key.clone(), row);
        version
    }

    fn insert(&mut self, key: Key, row: IdRow) {
        self.charges.entry(key.clone()).or_insert_with(|| {
            let bytes = ROW_BYTES + key.1.len();
            let mut charge = self.accounts.of(key.0.tenant()).charge(MemoryKind::Transactions, MEMORY_FACTOR * bytes);
            charge.set_stored(bytes as u64);
            charge
        });
        self.by_namespace.entry(key.0.clone()).or_default().insert((row.used_ms, Arc::clone(&key.1)));
        self.by_age.insert((row.used_ms, key.clone()));
        self.rows.insert(key, row);
    }

    fn take(&mut self, key: &Key) {
        let Some(row) = self.rows.remove(key) else { return };
        self.by_age.remove(&(row.used_ms, key.clone()));
        let Some(ids) = self.by_namespace.get_mut(&key.0) else { return };
        let was_listed = ids.remove(&(row.used_ms, Arc::clone(&key.1)));
        if was_listed && ids.is_empty() {
            self.by_namespace.remove(&key.0);
        }
    }

    pub(super) fn remove(&mut self, key: &Key, table: &mut Table) {
        self.take(key);
        self.charges.remove(key);
        table.write(&[Change::Remove(&encode_key(key))]);
    }

    pub(super) fn unloaded(&self) -> impl Iterator<Item = &NamespaceName> {
        self.unloaded.keys()
    }

    /// Frees all but the table's rows of a namespace's idle ids.
    pub(super) fn unload(&mut self, namespace: &NamespaceName, is_idle: impl Fn(&IdRow) -> bool) {
        if self.unloaded.contains_key(namespace) {
            return;
        }
        let idle = self.of_namespace(namespace).filter(|(_, row)| is_idle(row));
        let (keys, revisions): (Vec<Key>, Vec<_>) = idle.map(|(key, row)| (key.clone(), row.revision)).unzip();
        let Some(revision) = revisions.into_iter().max() else { return };
        for key in &keys {
            self.take(key);
            self.charges.remove(key);
        }
        let bytes: usize = keys.iter().map(|key| ROW_BYTES + key.1.len()).sum();
        let mut charge = self.accounts.of(namespace.tenant()).charge(MemoryKind::Transactions, bytes);
        charge.set_stored(bytes as u64);
        self.unloaded.insert(namespace.clone(), (charge, revision));
    }

    /// Undoes [`Self::unload`], if that was called. Every row has been decoded or encoded before.
    pub(super) fn load(&mut self, namespace: &NamespaceName, table: &Table) {
        let Some((_, revision)) = self.unloaded.remove(namespace) else { return };
        for (key, value) in table.rows(&encode_key(&(namespace.clone(), Arc::from("")))) {
            if let Some(key) = decode_key(key).filter(|key| !self.rows.contains_key(key))
                && let Ok(row) = serde_json::from_slice::<IdRow>(value)
            {
                self.insert(key, IdRow { revision: row.revision.or(revision), ..row });
            }
        }
    }

    /// Removes a few ids that have expired.
    pub(super) fn expire(&mut self, wall_ms: u64, is_idle: impl Fn(&IdRow) -> bool, table: &mut Table) {
        let old = self.by_age.iter().take_while(|(used_ms, _)| wall_ms.saturating_sub(*used_ms) > EXPIRY_MS);
        let expired = old.take(EXPIRED_AT_ONCE_MAX).filter(|(_, key)| self.rows.get(key).is_some_and(&is_idle));
        for (_, key) in expired.cloned().collect::<Vec<_>>() {
            self.remove(&key, table);
        }
    }

    /// Asks the tenant's account for a new id.
    pub(super) fn check_quota(&self, namespace: &NamespaceName, now: Mono) -> Result<(), BrokerError> {
        self.accounts
            .of(namespace.tenant())
            .check(Growth::Durable, now)
            .map_err(|text| (ErrorCode::BacklogQuotaExceeded, text))
    }

    /// Makes room for a new id. A full store takes it from the largest namespace, so no tenant evicts a smaller one's ids.
    pub(super) fn make_room(
        &mut self,
        (namespace, namespace_max): (&NamespaceName, usize),
        is_idle: impl Fn(&IdRow) -> bool,
        table: &mut Table,
    ) -> Result<(), BrokerError> {
        let own = self.by_namespace.get_key_value(namespace).filter(|(_, ids)| ids.len() >= namespace_max);
        let largest = || self.by_namespace.iter().max_by_key(|(_, ids)| ids.len());
        let full = own.or_else(|| if self.rows.len() >= IDS_MAX { largest() } else { None });
        let Some((full, ids)) = full else { return Ok(()) };
        let mut keys = ids.iter().map(|(_, id)| (full.clone(), Arc::clone(id)));
        let Some(evicted) = keys.find(|key| self.rows.get(key).is_some_and(&is_idle)) else {
            let text = format!("namespace {namespace} has no room for another transactional id: end some transactions");
            return Err((ErrorCode::TooMany, text));
        };
        self.remove(&evicted, table);
        Ok(())
    }
}
