//! The stored form of an owner's key: its versions, wrapped by a master key.
//!
//! **States**  no key (the default, and after a deletion) ⇄ has versions.
//!
//! **Invariants**
//! - I1  versions ascend and are never reused, even after a deletion.
//! - I2  a record unwraps only for its owner, and with the list of versions that it was wrapped with.

use crate::cipher::{KeyVersion, LogKeys};
use crate::hex;
use crate::master::{MasterId, MasterKey};
use crate::secret::{Entropy, SECRET_BYTES, Secret};
use ring::aead::{Aad, NONCE_LEN, Nonce};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::convert::Infallible;
use zeroize::Zeroizing;

/// Maximum versions per key: enough for weekly rotation for nineteen years.
pub const VERSIONS_MAX: usize = 1_000;

/// An error unwrapping or rotating a key record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    #[error("it is wrapped by master key {0}, which this node does not have")]
    NoMaster(MasterId),
    #[error("its record does not unwrap: it is corrupt or belongs to another owner")]
    Damaged,
    #[error("it has {VERSIONS_MAX} versions, which is the maximum")]
    Full,
}

/// The non-secret metadata of a key version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VersionRecord {
    pub version: KeyVersion,
    pub created_ms: u64,
}

/// Deleted key versions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Deletion {
    pub up_to_version: KeyVersion,
    pub deleted_ms: u64,
    /// Any of these master keys, with an old copy of the record, can still unwrap the deleted versions.
    pub once_wrapped_by: BTreeSet<MasterId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Wrapped {
    master: MasterId,
    /// Every master key that has wrapped one of these versions.
    ever: BTreeSet<MasterId>,
    /// Hex of the nonce, the encrypted secrets in version order, and the tag.
    text: String,
}

/// One owner's key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyRecord {
    versions: Vec<VersionRecord>,
    wrapped: Option<Wrapped>,
    deleted: Option<Deletion>,
}

impl KeyRecord {
    /// Adds a version and wraps all versions with `new_master`. `masters` are the candidates for unwrapping.
    ///
    /// # Errors
    /// If the record cannot be unwrapped or is full.
    pub fn rotated(
        &self,
        owner: &str,
        masters: &[MasterKey],
        new_master: &MasterKey,
        entropy: &Entropy,
        wall_ms: u64,
    ) -> Result<Self, KeyError> {
        if self.versions.len() >= VERSIONS_MAX {
            return Err(KeyError::Full);
        }
        let mut secrets = self.secrets(owner, masters)?;
        secrets.push(entropy.draw());
        let version = KeyVersion(self.latest_version().map_or(1, |last| last.0 + 1)); // I1
        let mut record = self.clone();
        record.versions.push(VersionRecord { version, created_ms: wall_ms });
        Ok(record.wrap(owner, &secrets, new_master, entropy))
    }

    /// The same versions, wrapped by `new_master`.
    ///
    /// # Errors
    /// If the record cannot be unwrapped.
    pub fn rewrapped(
        &self,
        owner: &str,
        masters: &[MasterKey],
        new_master: &MasterKey,
        entropy: &Entropy,
    ) -> Result<Self, KeyError> {
        let secrets = self.secrets(owner, masters)?;
        Ok(if secrets.is_empty() { self.clone() } else { self.clone().wrap(owner, &secrets, new_master, entropy) })
    }

    /// Deletes all versions; needs no master key.
    #[must_use]
    pub fn with_keys_deleted(&self, wall_ms: u64) -> Self {
        let (Some(wrapped), Some(up_to_version)) = (&self.wrapped, self.latest_version()) else { return self.clone() };
        let before = self.deleted.iter().flat_map(|deleted| &deleted.once_wrapped_by);
        let once_wrapped_by = before.chain(&wrapped.ever).cloned().collect();
        Self { deleted: Some(Deletion { up_to_version, deleted_ms: wall_ms, once_wrapped_by }), ..Self::default() }
    }

    /// Unwraps the versions for use by logs, whose new ledgers get `salt`.
    ///
    /// # Errors
    /// If the record cannot be unwrapped.
    pub fn unwrapped(&self, owner: &str, masters: &[MasterKey], salt: u64) -> Result<LogKeys, KeyError> {
        let versions = self.versions.iter().map(|known| known.version);
        Ok(LogKeys::new(versions.zip(self.secrets(owner, masters)?).collect(), salt))
    }

    /// Oldest first.
    pub fn versions(&self) -> &[VersionRecord] {
        &self.versions
    }

    /// The master key that wraps this record; `None` if it has no versions.
    pub fn master(&self) -> Option<&MasterId> {
        self.wrapped.as_ref().map(|wrapped| &wrapped.master)
    }

    pub fn deletion(&self) -> Option<&Deletion> {
        self.deleted.as_ref()
    }

    fn latest_version(&self) -> Option<KeyVersion> {
        let deleted = self.deleted.as_ref().map(|deleted| deleted.up_to_version);
        self.versions.last().map(|last| last.version).max(deleted)
    }

    fn wrap(mut self, owner: &str, secrets: &[Secret], new_master: &MasterKey, entropy: &Entropy) -> Self {
        let nonce: [u8; NONCE_LEN] = entropy.draw().into_public();
        // Reserve space for the tag, so that no reallocation leaves a copy of the secrets behind.
        let mut text = Vec::with_capacity(secrets.len() * SECRET_BYTES + crate::TAG_BYTES);
        secrets.iter().for_each(|secret| text.extend_from_slice(secret.bytes()));
        let key = new_master.wrapping_key(owner); // I2
        let sealed = key.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), self.aad(), &mut text);
        assert!(sealed.is_ok(), "a record is far below the 64 GiB that AES-GCM takes");
        let mut ever = self.wrapped.take().map(|wrapped| wrapped.ever).unwrap_or_default();
        ever.insert(new_master.id().clone());
        let text = hex::encode(&nonce) + &hex::encode(&text);
        Self { wrapped: Some(Wrapped { master: new_master.id().clone(), ever, text }), ..self }
    }

    fn secrets(&self, owner: &str, masters: &[MasterKey]) -> Result<Vec<Secret>, KeyError> {
        let Some(wrapped) = &self.wrapped else {
            return if self.versions.is_empty() { Ok(Vec::new()) } else { Err(KeyError::Damaged) };
        };
        let master = masters.iter().find(|master| *master.id() == wrapped.master);
        let master = master.ok_or_else(|| KeyError::NoMaster(wrapped.master.clone()))?;
        let mut bytes = Zeroizing::new(vec![0; NONCE_LEN + self.versions.len() * SECRET_BYTES + crate::TAG_BYTES]);
        hex::decode(&wrapped.text, &mut bytes).ok_or(KeyError::Damaged)?;
        let (nonce, text) = bytes.split_at_mut(NONCE_LEN);
        let nonce = Nonce::try_assume_unique_for_key(nonce).map_err(|_| KeyError::Damaged)?;
        let plain = master.wrapping_key(owner).open_in_place(nonce, self.aad(), text).map_err(|_| KeyError::Damaged)?;
        let copy = |from: &[u8; SECRET_BYTES]| {
            let Ok(secret) = Secret::filled(|to| {
                to.copy_from_slice(from);
                Ok::<(), Infallible>(())
            });
            secret
        };
        // Reserve space for a rotation, so that no reallocation leaves a copy behind.
        let mut secrets = Vec::with_capacity(self.versions.len() + 1);
        secrets.extend(plain.as_chunks().0.iter().map(copy));
        Ok(secrets)
    }

    fn aad(&self) -> Aad<Vec<u8>> {
        Aad::from(self.versions.iter().flat_map(|known| known.version.0.to_be_bytes()).collect())
    }
}
