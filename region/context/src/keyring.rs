//! Tenant keys for encryption at rest: the metadata records, unwrapped with this node's master keys.
//!
//! The region designates one master key, which wraps new keys; each node announces the master keys it has. A tenant without a key
//! record is not encrypted, unless encryption is enabled for all tenants.
//!
//! **Invariants**
//! - I1  the logs of a tenant that has or must have a key record never write plaintext, whatever is wrong with its key.
//! - I2  a master key becomes the region's only after every node has announced it in its current incarnation, so no node without
//!   encryption support remains.
//! - I3  a key is created only in a transaction that finds the region's master key unchanged, so a rewrap misses none.
//!
//! **Out of scope**  Ciphers and wrapping (`crypt`), operator commands (`admin`), background writes (`maintenance`), topics
//! without their key (`topic::persistent::encryption`).

use api::event::{BrokerError, ErrorCode};
use base::{NodeId, TenantName};
use bytes::Bytes;
use crypt::{Entropy, KeyError, KeyRecord, KeyVersion, LogKeys, MasterId, MasterKey, Secret};
use membership::View;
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

/// Why a key cannot be created, changed or used. Each message names the remedy.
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
        "node {0} has not announced that it has master key {1}: start it with that key and a version that encrypts, \
         or remove it from the region"
    )]
    NodeLacksMaster(NodeId, MasterId),
    #[error("the stored key does not unwrap: restore the metadata from a backup, or delete the tenant")]
    Corrupt,
    #[error("the key has {} versions, which is the maximum: the newest stays in use", crypt::VERSIONS_MAX)]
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
    /// Version of the metadata record.
    pub version: u64,
    keys: Result<Arc<LogKeys>, KeyringError>,
}

impl TenantKey {
    /// Why this node cannot use it.
    pub fn error(&self) -> Option<&KeyringError> {
        self.keys.as_ref().err()
    }
}

/// The master keys of one incarnation of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeKeys {
    pub incarnation: u64,
    pub masters: Vec<MasterId>,
}

/// The key material of a node that has a master key.
#[derive(Debug)]
pub struct LocalKeys {
    /// The newest first.
    masters: Vec<MasterKey>,
    entropy: Entropy,
    /// Salt for the ledgers that this process creates.
    salt: u64,
}

/// All keys of one node. The default has no master key.
#[derive(Debug, Default)]
pub struct Keyring {
    pub local: Option<LocalKeys>,
    pub scope: EncryptionScope,
    /// Version of the record that names the region's master key, and the key's id if readable.
    region: Option<(u64, Option<MasterId>)>,
    pub nodes: BTreeMap<NodeId, (u64, Option<NodeKeys>)>,
    pub tenants: BTreeMap<TenantName, TenantKey>,
}

impl Keyring {
    /// `seed` must be fresh system entropy: every key that this process creates is derived from it.
    pub fn new(newest: MasterKey, previous: Vec<MasterKey>, scope: EncryptionScope, seed: Secret) -> Self {
        let masters = std::iter::once(newest).chain(previous).collect();
        let entropy = Entropy::new(seed);
        Self { local: Some(LocalKeys { masters, salt: entropy.salt(), entropy }), scope, ..Self::default() }
    }

    /// Applies a metadata change; returns the tenant if it changed a tenant's key.
    pub fn apply(&mut self, event: &MetaEvent) -> Option<TenantName> {
        let key = event.key.as_str();
        let version = event.revision;
        let value = event.value.as_deref();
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
        TenantKey { keys: self.unwrap_keys(tenant, &record), record, version }
    }

    /// # Errors
    /// If this node lacks the record's master key, or the record is not the tenant's.
    pub fn unwrap_keys(&self, tenant: &TenantName, record: &KeyRecord) -> Result<Arc<LogKeys>, KeyringError> {
        let salt = self.local.as_ref().map_or(0, |local| local.salt);
        Ok(Arc::new(record.unwrapped(tenant.as_str(), self.masters(), salt)?))
    }

    // ---- for topics ----

    /// The keys for the tenant's logs; `None` if they are not encrypted.
    pub fn log_keys(&self, tenant: &TenantName) -> Option<Arc<LogKeys>> {
        match self.tenants.get(tenant) {
            Some(key) => Some(key.keys.clone().unwrap_or_default()), // I1
            None => (self.scope == EncryptionScope::All).then(Arc::default),
        }
    }

    /// Why the tenant's topic cannot be served, if so. `missing`: a key version that its log needs and lacks.
    pub fn key_error(&self, tenant: &TenantName, missing: Option<KeyVersion>) -> Option<BrokerError> {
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

    /// Why the tenant's key cannot be created automatically, if one is due.
    pub fn auto_key_error(&self, tenant: &TenantName, view: Option<&View>) -> Option<KeyringError> {
        let is_awaited = self.scope == EncryptionScope::All && !self.tenants.contains_key(tenant);
        is_awaited.then(|| self.master_in_use(view).err()).flatten()
    }

    /// Whether this node lacks the region's master key, or one that wraps a tenant's key.
    pub fn lacks_master(&self) -> bool {
        let lacks_region_master =
            self.region_master().is_some_and(|id| self.masters().iter().all(|master| master.id() != id));
        let is_missing =
            |error: &KeyringError| matches!(error, KeyringError::NoMaster | KeyringError::MissingMaster(_));
        lacks_region_master || self.tenants.values().filter_map(TenantKey::error).any(is_missing)
    }

    // ---- for operators ----

    /// The record with a new key version, and the extra compare and write for its transaction.
    ///
    /// # Errors
    /// When the master keys do not allow it.
    pub fn rotate(
        &self,
        tenant: &TenantName,
        record: &KeyRecord,
        view: Option<&View>,
        wall_ms: u64,
    ) -> Result<(KeyRecord, Compare, Option<Write>), KeyringError> {
        let local = self.local()?;
        let master = self.master_in_use(view)?;
        let record = record.rotated(tenant.as_str(), &local.masters, master, &local.entropy, wall_ms)?;
        let first = self.region_master().is_none().then(|| put_region_master(master.id()));
        Ok((record, self.master_unchanged(), first)) // I3
    }

    /// Like [`Self::rotate`], for a record that another region has exported: it is wrapped with this region's master key.
    ///
    /// # Errors
    /// Also when this node lacks the master key that wraps it now.
    pub fn import(
        &self,
        tenant: &TenantName,
        record: &KeyRecord,
        view: Option<&View>,
    ) -> Result<(KeyRecord, Compare, Option<Write>), KeyringError> {
        let record = self.rewrap(tenant, record, view)?;
        let first = record.master().filter(|_| self.region_master().is_none()).map(put_region_master);
        Ok((record, self.master_unchanged(), first)) // I3
    }

    /// The compare and write that make this node's newest master key the region's.
    ///
    /// # Errors
    /// When a node lacks it.
    pub fn adopt_newest(&self, view: Option<&View>) -> Result<(Compare, Write), KeyringError> {
        Ok((self.master_unchanged(), put_region_master(self.newest_shared_master(view)?.id())))
    }

    /// The record rewrapped with the region's master key.
    ///
    /// # Errors
    /// When this node lacks that key, or the one that wraps the record now.
    pub fn rewrap(
        &self,
        tenant: &TenantName,
        record: &KeyRecord,
        view: Option<&View>,
    ) -> Result<KeyRecord, KeyringError> {
        let local = self.local()?;
        let master = self.master_in_use(view)?;
        Ok(record.rewrapped(tenant.as_str(), &local.masters, master, &local.entropy)?)
    }

    /// A compare that the region's master key is still the one known to this node.
    pub fn master_unchanged(&self) -> Compare {
        Compare::unchanged(MASTER_KEY.to_owned(), self.region.as_ref().map(|(version, _)| *version))
    }

    pub fn scope(&self) -> EncryptionScope {
        self.scope
    }

    /// The master key that wraps new keys; `None` until the first key is created.
    pub fn region_master(&self) -> Option<&MasterId> {
        self.region.as_ref()?.1.as_ref()
    }

    /// This node's master keys, newest first.
    pub fn master_ids(&self) -> Vec<MasterId> {
        self.masters().iter().map(|master| master.id().clone()).collect()
    }

    /// The master keys that each other node has announced in its current incarnation.
    pub fn masters_of_others<'a>(&'a self, view: Option<&'a View>) -> impl Iterator<Item = (NodeId, &'a [MasterId])> {
        let others = view.into_iter().flat_map(|view| view.nodes().filter(|(node, ..)| *node != view.me().node()));
        // A broker that died while it joined never announces any.
        others.filter(|(_, record, _)| record.role.stores() || record.incarnation > 0).map(|(node, record, _)| {
            let announced = self.nodes.get(&node).and_then(|(_, announced)| announced.as_ref());
            let announced = announced.filter(|announced| announced.incarnation >= record.incarnation);
            (node, announced.map_or(&[][..], |announced| &announced.masters))
        })
    }

    pub fn tenant(&self, tenant: &TenantName) -> Option<&TenantKey> {
        self.tenants.get(tenant)
    }

    /// Tenants with a key record that sort after `after`, in order.
    pub fn tenants(&self, after: Option<&TenantName>) -> impl Iterator<Item = (&TenantName, &TenantKey)> {
        self.tenants.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded))
    }

    pub fn local(&self) -> Result<&LocalKeys, KeyringError> {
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

pub fn json(record: &impl Serialize) -> Bytes {
    // These records hold only numbers, strings and lists.
    serde_json::to_vec(record).unwrap_or_else(|error| panic!("a key record must serialize to JSON: {error}")).into()
}
