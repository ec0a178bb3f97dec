//! The transactional ids of one coordinator. A row has the key `i`, namespace, `/`, id, and an [`IdRow`] as JSON.
//!
//! Flink makes a new id for every checkpoint, so these rows are paged: memory has only a cache of them, and a sum for each namespace.

use api::event::{BrokerError, ErrorCode};
use api::producer_txn::ProducerEpoch;
use api::txn::Outcome;
use base::{Mono, NamespaceName, Tenure};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use table::{Change, CorruptEntry, Table, Version};
use tenancy::accounts::{Accounts, Charge, Growth, MemoryKind};

/// The first byte of the keys of transactional ids, which a coordinator's table pages.
pub const PAGED_KIND: u8 = b'i';
pub(super) const EXPIRY_MS: u64 = api::producer_txn::ID_EXPIRY_MS;
/// Roughly the size of a row without its id.
const ROW_BYTES: u64 = 200;
/// Roughly the memory of a [`Usage`].
const USAGE_BYTES: usize = 256;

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

/// The ids of one namespace.
#[derive(Debug)]
struct Usage {
    bytes: u64,
    charge: Charge,
    /// No id has an older metadata revision, unless a sweep is about to remove it.
    oldest_revision: u64,
}

#[derive(Debug)]
pub(super) struct IdStore {
    accounts: Accounts,
    usage: BTreeMap<NamespaceName, Usage>,
    /// The first sweep counts the stored ids, and has yet to reach this key.
    uncounted_from: Option<Vec<u8>>,
    /// The revision for the rows of older versions, which have none, and the time before which those were written.
    missing_revision: Option<(u64, u64)>,
}

pub(super) fn encode_key((namespace, id): &Key) -> Vec<u8> {
    format!("{}{namespace}/{id}", char::from(PAGED_KIND)).into_bytes()
}

pub(super) fn namespace_prefix(namespace: &NamespaceName) -> Vec<u8> {
    encode_key(&(namespace.clone(), Arc::from("")))
}

fn decode_key(key: &[u8]) -> Option<Key> {
    let key = str::from_utf8(key.strip_prefix(&[PAGED_KIND])?).ok()?;
    let (end, _) = key.match_indices('/').nth(1)?;
    Some((NamespaceName::parse(&key[..end]).ok()?, key[end + 1..].into()))
}

impl IdStore {
    pub(super) fn new(accounts: Accounts) -> Self {
        Self { accounts, usage: BTreeMap::new(), uncounted_from: Some(Vec::new()), missing_revision: None }
    }

    pub(super) fn set_missing_revision(&mut self, revision: u64, wall_ms: u64) {
        self.missing_revision = Some((revision, wall_ms));
    }

    pub(super) fn decode(&self, key: &[u8], value: &[u8]) -> Result<(Key, IdRow), CorruptEntry> {
        Ok((decode_key(key).ok_or(CorruptEntry)?, self.decode_row(value)?))
    }

    fn decode_row(&self, value: &[u8]) -> Result<IdRow, CorruptEntry> {
        let mut row: IdRow = serde_json::from_slice(value).map_err(|_| CorruptEntry)?;
        let missing = self.missing_revision.filter(|(_, before_ms)| row.used_ms < *before_ms);
        row.revision = row.revision.or_else(|| missing.map(|(revision, _)| revision));
        Ok(row)
    }

    /// The row must be in memory.
    pub(super) fn read(&self, key: &Key, table: &Table) -> Result<Option<IdRow>, CorruptEntry> {
        table.get(&encode_key(key)).map(|value| self.decode_row(value)).transpose()
    }

    /// Like [`Self::read`], after that has succeeded.
    pub(super) fn get(&self, key: &Key, table: &Table) -> Option<IdRow> {
        self.read(key, table).ok()?
    }

    pub(super) fn put(&mut self, key: &Key, row: &IdRow, table: &mut Table) -> Version {
        let encoded = encode_key(key);
        if self.is_counted(&encoded) {
            self.count(key, row, table.get(&encoded).is_none());
        }
        // Text and numbers always serialise.
        table.write(&[Change::Put(&encoded, &serde_json::to_vec(row).unwrap_or_default())])
    }

    /// The id must exist.
    pub(super) fn remove(&mut self, key: &Key, table: &mut Table) {
        let encoded = encode_key(key);
        table.write(&[Change::Remove(&encoded)]);
        let is_counted = self.is_counted(&encoded);
        let Some(usage) = self.usage.get_mut(&key.0).filter(|_| is_counted) else { return };
        usage.bytes = usage.bytes.saturating_sub(ROW_BYTES + key.1.len() as u64);
        usage.charge.set_stored(usage.bytes);
        if usage.bytes == 0 {
            self.usage.remove(&key.0);
        }
    }

    fn is_counted(&self, key: &[u8]) -> bool {
        self.uncounted_from.as_ref().is_none_or(|from| key < &from[..])
    }

    fn count(&mut self, (namespace, id): &Key, row: &IdRow, is_new: bool) {
        let usage = self.usage.entry(namespace.clone()).or_insert_with(|| {
            let charge = self.accounts.of(namespace.tenant()).charge(MemoryKind::Transactions, USAGE_BYTES);
            Usage { bytes: 0, charge, oldest_revision: u64::MAX }
        });
        usage.oldest_revision = usage.oldest_revision.min(row.revision.unwrap_or(u64::MAX));
        if is_new {
            usage.bytes += ROW_BYTES + id.len() as u64;
            usage.charge.set_stored(usage.bytes);
        }
    }

    /// Takes the next ids of a sweep through all namespaces, which continues at `next`. The first one counts them.
    pub(super) fn count_swept(&mut self, rows: &[(Key, IdRow)], next: Option<&[u8]>) {
        if self.uncounted_from.is_some() {
            rows.iter().for_each(|(key, row)| self.count(key, row, true));
            self.uncounted_from = next.map(<[u8]>::to_vec);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.usage.is_empty()
    }

    /// Whether the namespace has ids from this metadata revision or an earlier one. The caller then removes them.
    pub(super) fn take_older(&mut self, namespace: &NamespaceName, revision: u64) -> bool {
        let usage = self.usage.get_mut(namespace).filter(|usage| usage.oldest_revision <= revision);
        let Some(usage) = usage else { return false };
        usage.oldest_revision = revision + 1;
        true
    }

    /// Asks the tenant's account for a new id.
    pub(super) fn check_quota(&self, namespace: &NamespaceName, now: Mono) -> Result<(), BrokerError> {
        self.accounts
            .of(namespace.tenant())
            .check(Growth::Durable, now)
            .map_err(|text| (ErrorCode::BacklogQuotaExceeded, text))
    }
}
