//! The versions of one owner's key as they are stored: wrapped by a master key.
//!
//! **States**  without a key (the default, and after a deletion) ⇄ with versions.
//!
//! **Invariants**
//! - I1  versions ascend and are never given twice, not after a deletion either.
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

/// Versions of one key: a rotation a week for nineteen years.
pub const VERSIONS_MAX: usize = 1_000;

/// Why a record gives no keys, or takes no more.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    #[error("it is wrapped by master key {0}, which this node does not have")]
    NoMaster(MasterId),
    #[error("its record does not unwrap: it was changed, or is another owner's")]
    Damaged,
    #[error("it has {VERSIONS_MAX} versions, which is the bound")]
    Full,
}

/// What anybody may know of a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VersionRecord {
    pub version: KeyVersion,
    pub created_ms: u64,
}

/// Versions that are gone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Deletion {
    pub up_to_version: KeyVersion,
    pub deleted_ms: u64,
    /// Who has one of these, and an old copy of the record, can still unwrap them.
    pub once_wrapped_by: BTreeSet<MasterId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Wrapped {
    master: MasterId,
    /// Every master key that has wrapped one of these versions.
    ever: BTreeSet<MasterId>,
    /// Nonce, the versions' secrets in their order, tag.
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
    /// With one more version, all of them wrapped by `under`. `masters` are those that may have wrapped it so far.
    ///
    /// # Errors
    /// When it does not unwrap, or is full.
    pub fn rotated(
        &self,
        owner: &str,
        (masters, new_master): (&[MasterKey], &MasterKey),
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

    /// The same versions, wrapped by `under`.
    ///
    /// # Errors
    /// When it does not unwrap.
    pub fn rewrapped(
        &self,
        owner: &str,
        (masters, new_master): (&[MasterKey], &MasterKey),
        entropy: &Entropy,
    ) -> Result<Self, KeyError> {
        let secrets = self.secrets(owner, masters)?;
        Ok(if secrets.is_empty() { self.clone() } else { self.clone().wrap(owner, &secrets, new_master, entropy) })
    }

    /// Without any version; that needs no master key.
    #[must_use]
    pub fn with_keys_deleted(&self, wall_ms: u64) -> Self {
        let (Some(wrapped), Some(up_to_version)) = (&self.wrapped, self.latest_version()) else { return self.clone() };
        let before = self.deleted.iter().flat_map(|deleted| &deleted.once_wrapped_by);
        let once_wrapped_by = before.chain(&wrapped.ever).cloned().collect();
        Self { deleted: Some(Deletion { up_to_version, deleted_ms: wall_ms, once_wrapped_by }), ..Self::default() }
    }

    /// Its versions for logs, whose new ledgers get `salt`.
    ///
    /// # Errors
    /// When it does not unwrap.
    pub fn unwrapped(&self, owner: &str, masters: &[MasterKey], salt: u64) -> Result<LogKeys, KeyError> {
        let versions = self.versions.iter().map(|known| known.version);
        Ok(LogKeys::new(versions.zip(self.secrets(owner, masters)?).collect(), salt))
    }

    /// Oldest first.
    pub fn versions(&self) -> &[VersionRecord] {
        &self.versions
    }

    /// What wraps it; `None` without a version.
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
        // With room for the tag, so that no copy of the secrets is left behind by growing.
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
        let copy = |from: &[u8]| {
            let Ok(secret) = Secret::filled(|to| {
                to.copy_from_slice(from);
                Ok::<(), Infallible>(())
            });
            secret
        };
        // With room for a rotation, for the same reason.
        let mut secrets = Vec::with_capacity(self.versions.len() + 1);
        secrets.extend(plain.chunks_exact(SECRET_BYTES).map(copy));
        Ok(secrets)
    }

    fn aad(&self) -> Aad<Vec<u8>> {
        Aad::from(self.versions.iter().flat_map(|known| known.version.0.to_be_bytes()).collect())
    }
}
