//! The keys of tenants as this node has them: the records of the metadata, unwrapped with its master keys.
//!
//! **What**  The region names one master key, under which keys are made; each node says which ones it has. A tenant without a record is
//! not encrypted, unless all are to be.
//!
//! **Invariants**
//! - I1  the logs of a tenant that has a record, or is to have one, never write in clear, whatever is wrong with its key.
//! - I2  a master key becomes the region's only when every node has said, in its present life, that it has it. So no node is left
//!   that knows no encryption.
//! - I3  a key is made only in a transaction that sees the region's master key unchanged: a rewrap misses none.
//!
//! **Not here**  Ciphers and wrapping (`crypt`), what operators ask (`admin`), what is written unasked (`chores`), topics without
//! their key (`topic::encryption`).

mod maintenance;
#[cfg(test)]
mod tests;

use crate::event::{BrokerError, ErrorCode};
use base::{NodeId, TenantName};
use bytes::Bytes;
use cluster::View;
use crypt::{Entropy, KeyError, KeyRecord, KeyVersion, LogKeys, MasterId, MasterKey, Secret};
use maintenance::KeyMaintenance;
use meta_api::{Compare, MetaEvent, Write};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;
use tenancy::keys::{MASTER_KEY, NODE_MASTER_KEYS, TENANT_KEYS};

/// Which tenants are encrypted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EncryptionScope {
    #[default]
    OnRequest,
    All,
}

/// Why a key cannot be made, changed or used. Each says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyringError {
    #[error(
        "this node has no master key: make one with `meridian master-key create`, and name it on every node in [encryption] \
         master_key_file"
    )]
    NoMaster,
    #[error(
        "master key {0} is needed, which this node does not have: name its file in [encryption] master_key_file or \
         previous_master_key_files, and start the node again"
    )]
    MissingMaster(MasterId),
    #[error(
        "node {0} has not said that it has master key {1}: start it with that key and a version that encrypts, or remove it from \
         the region"
    )]
    NodeLacksMaster(NodeId, MasterId),
    #[error("the stored key does not unwrap: restore the metadata from a backup, or delete the tenant")]
    Corrupt,
    #[error("the key has {} versions, which is the bound: the newest stays in use", crypt::VERSIONS_MAX)]
    TooManyVersions,
}

impl From<KeyError> for KeyringError {
    fn from(error: KeyError) -> Self {
        match error {
            KeyError::NoMaster(master) => Self::MissingMaster(master),
            KeyError::Damaged => Self::Corrupt,
            KeyError::Full => Self::TooManyVersions,
        }
    }
}

/// A tenant's key as this node sees it.
#[derive(Debug)]
pub struct TenantKey {
    /// Empty when it cannot be read.
    pub record: KeyRecord,
    /// Of the record in the metadata.
    pub version: u64,
    keys: Result<Arc<LogKeys>, KeyringError>,
}

impl TenantKey {
    /// Why this node cannot use it.
    pub fn error(&self) -> Option<&KeyringError> {
        self.keys.as_ref().err()
    }
}

/// Which master keys a life of a node has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct NodeKeys {
    incarnation: u64,
    masters: Vec<MasterId>,
}

/// What a node has that was given a master key.
#[derive(Debug)]
struct LocalKeys {
    /// The newest first.
    masters: Vec<MasterKey>,
    entropy: Entropy,
    /// Of the ledgers that this process begins.
    salt: u64,
}

/// All keys of one node. The default has no master key.
#[derive(Debug, Default)]
pub struct Keyring {
    local: Option<LocalKeys>,
    scope: EncryptionScope,
    /// The version of the record that names the region's master key, and that name if it can be read.
    region: Option<(u64, Option<MasterId>)>,
    nodes: BTreeMap<NodeId, (u64, Option<NodeKeys>)>,
    tenants: BTreeMap<TenantName, TenantKey>,
    maintenance: KeyMaintenance,
}

impl Keyring {
    /// `seed` is fresh from the system: every key that this process makes comes from it.
    pub fn new(newest: MasterKey, previous: Vec<MasterKey>, scope: EncryptionScope, seed: Secret) -> Self {
        let (masters, entropy) = (std::iter::once(newest).chain(previous).collect(), Entropy::new(seed));
        Self { local: Some(LocalKeys { masters, salt: entropy.salt(), entropy }), scope, ..Self::default() }
    }

    /// Takes a change of the metadata; answers the tenant whose key it is.
    fn apply(&mut self, event: &MetaEvent) -> Option<TenantName> {
        let (key, version, value) = (event.key.as_str(), event.revision, event.value.as_deref());
        if key == MASTER_KEY {
            self.region = value.map(|value| (version, serde_json::from_slice(value).ok()));
        } else if let Some(node) = key.strip_prefix(NODE_MASTER_KEYS) {
            let node = NodeId(node.parse().ok()?);
            match value {
                Some(value) => self.nodes.insert(node, (version, serde_json::from_slice(value).ok())),
                None => self.nodes.remove(&node),
            };
        }
        let tenant = TenantName::parse(key.strip_prefix(TENANT_KEYS)?).ok()?;
        match value.map(|value| self.read(&tenant, version, value)) {
            Some(key) => self.tenants.insert(tenant.clone(), key),
            None => self.tenants.remove(&tenant),
        };
        Some(tenant)
    }

    fn read(&self, tenant: &TenantName, version: u64, value: &[u8]) -> TenantKey {
        let Ok(record) = serde_json::from_slice::<KeyRecord>(value) else {
            return TenantKey { record: KeyRecord::default(), version, keys: Err(KeyringError::Corrupt) };
        };
        let keys = record.unwrapped(tenant.as_str(), self.masters(), self.local.as_ref().map_or(0, |local| local.salt));
        TenantKey { keys: keys.map(Arc::new).map_err(KeyringError::from), record, version }
    }

    // ---- for topics ----

    /// What the tenant's logs read and write with; `None`: they are not encrypted.
    pub(crate) fn log_keys(&self, tenant: &TenantName) -> Option<Arc<LogKeys>> {
        match self.tenants.get(tenant) {
            Some(key) => Some(key.keys.clone().unwrap_or_default()), // I1
            None => (self.scope == EncryptionScope::All).then(Arc::default),
        }
    }

    /// Why a topic of the tenant cannot be served, whose log needs the version `missing` and was not given it.
    pub(crate) fn key_error(&self, tenant: &TenantName, missing: Option<KeyVersion>) -> Option<BrokerError> {
        let key = self.tenants.get(tenant);
        if let Some(error) = key.and_then(TenantKey::error) {
            return Some((
                ErrorCode::NotAllowed,
                format!("the key of tenant {tenant} cannot be used, and nothing is lost: {error}"),
            ));
        }
        let deleted = key.and_then(|key| key.record.deletion()).map(|deleted| deleted.up_to_version);
        match missing {
            Some(version) if Some(version) <= deleted => {
                let text = format!(
                    "its messages are encrypted under version {version} of the key of tenant {tenant}, which was deleted: they \
                     cannot be read again; delete the topic, with force if it is partitioned or replicated"
                );
                Some((ErrorCode::NotAllowed, text))
            }
            // The log may be ahead of this node's view.
            Some(version) => {
                let text =
                    format!("this node does not know version {version} of the key of tenant {tenant}; try again");
                Some((ErrorCode::NotReady, text))
            }
            None if key.is_some_and(|key| key.record.versions().is_empty()) => {
                let text = format!(
                    "the key of tenant {tenant} was deleted: make a new one with `meridian admin tenants encrypt {tenant}`"
                );
                Some((ErrorCode::NotAllowed, text))
            }
            None => None,
        }
    }

    /// Why a tenant that is to get a key unasked does not get it.
    pub(crate) fn auto_key_error(&self, tenant: &TenantName, view: Option<&View>) -> Option<KeyringError> {
        let is_awaited = self.scope == EncryptionScope::All && !self.tenants.contains_key(tenant);
        is_awaited.then(|| self.master_in_use(view).err()).flatten()
    }

    // ---- for operators ----

    /// The record with one more version, and what its transaction must compare and write besides.
    ///
    /// # Errors
    /// When the master keys do not allow it.
    pub fn rotate(
        &self,
        (tenant, record): (&TenantName, &KeyRecord),
        view: Option<&View>,
        wall_ms: u64,
    ) -> Result<(KeyRecord, Compare, Option<Write>), KeyringError> {
        let (local, master) = (self.local()?, self.master_in_use(view)?);
        let record = record.rotated(tenant.as_str(), (&local.masters, master), &local.entropy, wall_ms)?;
        let first = self.region_master().is_none().then(|| put_region_master(master.id()));
        Ok((record, self.master_unchanged(), first)) // I3
    }

    /// What makes this node's newest master key the region's.
    ///
    /// # Errors
    /// When a node lacks it.
    pub fn adopt_newest(&self, view: Option<&View>) -> Result<(Compare, Write), KeyringError> {
        Ok((self.master_unchanged(), put_region_master(self.newest_shared_master(view)?.id())))
    }

    /// The record wrapped by the region's master key.
    ///
    /// # Errors
    /// When this node lacks that, or the one that wraps it now.
    pub fn rewrap(
        &self,
        tenant: &TenantName,
        record: &KeyRecord,
        view: Option<&View>,
    ) -> Result<KeyRecord, KeyringError> {
        let (local, master) = (self.local()?, self.master_in_use(view)?);
        Ok(record.rewrapped(tenant.as_str(), (&local.masters, master), &local.entropy)?)
    }

    /// That the region's master key is the one that this node knows of.
    pub fn master_unchanged(&self) -> Compare {
        unchanged(MASTER_KEY.to_owned(), self.region.as_ref().map(|(version, _)| *version))
    }

    pub fn scope(&self) -> EncryptionScope {
        self.scope
    }

    /// Under which keys are made; `None` before the first.
    pub fn region_master(&self) -> Option<&MasterId> {
        self.region.as_ref()?.1.as_ref()
    }

    /// Of this node, the newest first.
    pub fn master_ids(&self) -> Vec<MasterId> {
        self.masters().iter().map(|master| master.id().clone()).collect()
    }

    /// Of each other node of the region, as far as its present life has said.
    pub fn masters_of_others<'a>(&'a self, view: Option<&'a View>) -> impl Iterator<Item = (NodeId, &'a [MasterId])> {
        let others = view.into_iter().flat_map(|view| view.nodes().filter(|(node, ..)| *node != view.me()));
        others.map(|(node, record, _)| {
            let announced = self.nodes.get(&node).and_then(|(_, announced)| announced.as_ref());
            let announced = announced.filter(|announced| announced.incarnation >= record.incarnation);
            (node, announced.map_or(&[][..], |announced| &announced.masters))
        })
    }

    pub fn tenant(&self, tenant: &TenantName) -> Option<&TenantKey> {
        self.tenants.get(tenant)
    }

    /// Those that have a record and stand after `after`, sorted.
    pub fn tenants(&self, after: Option<&TenantName>) -> impl Iterator<Item = (&TenantName, &TenantKey)> {
        self.tenants.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded))
    }

    fn local(&self) -> Result<&LocalKeys, KeyringError> {
        self.local.as_ref().ok_or(KeyringError::NoMaster)
    }

    fn masters(&self) -> &[MasterKey] {
        self.local.as_ref().map_or(&[], |local| &local.masters)
    }

    /// The region's master key, or the one that may become it.
    fn master_in_use(&self, view: Option<&View>) -> Result<&MasterKey, KeyringError> {
        let Some(id) = self.region_master() else { return self.newest_shared_master(view) };
        self.masters().iter().find(|master| master.id() == id).ok_or_else(|| KeyringError::MissingMaster(id.clone()))
    }

    fn newest_shared_master(&self, view: Option<&View>) -> Result<&MasterKey, KeyringError> {
        let newest = self.masters().first().ok_or(KeyringError::NoMaster)?;
        match self.masters_of_others(view).find(|(_, masters)| !masters.contains(newest.id())) {
            Some((node, _)) => Err(KeyringError::NodeLacksMaster(node, newest.id().clone())), // I2
            None => Ok(newest),
        }
    }
}

fn put_region_master(master: &MasterId) -> Write {
    Write::Put { key: MASTER_KEY.to_owned(), value: json(master) }
}

fn unchanged(key: String, version: Option<u64>) -> Compare {
    match version {
        Some(version) => Compare::Version { key, version },
        None => Compare::Absent { key },
    }
}

fn json(record: &impl Serialize) -> Bytes {
    // These records hold only numbers, strings and lists.
    serde_json::to_vec(record).unwrap_or_else(|error| panic!("a record of keys has a JSON form: {error}")).into()
}
