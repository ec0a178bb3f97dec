//! Log keys and the per-ledger entry cipher.
//!
//! Head and body are encrypted as one message. The boundary between them is preserved, and the tag follows the body.
//!
//! **Invariants**
//! - I1  no nonce is used twice under one key. The key is derived from the log, the ledger and a salt; the nonce is the entry
//!   id, which the ledger's single writer assigns once. Each process draws its own salt, because metadata restored from a
//!   backup reuses ledger ids.
//! - I2  an entry decrypts only with the log, ledger and entry id for which it was encrypted.

use crate::secret::Secret;
use base::{EntryData, EntryId, LedgerId};
use bytes::Bytes;
use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};
use serde::{Deserialize, Serialize};
use std::fmt;

/// Size of the authentication tag added to each entry.
pub const TAG_BYTES: usize = 16;

/// The version of an owner's key, from 1; never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyVersion(pub u32);

impl fmt::Display for KeyVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The non-secret parameters needed to derive an encrypted ledger's key again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyParams {
    pub version: KeyVersion,
    pub salt: u64,
}

/// The key versions that logs read with; they write with the latest. If empty, logs can neither read nor write.
#[derive(Debug, Default)]
pub struct LogKeys {
    versions: Vec<(KeyVersion, Secret)>,
    salt: u64,
}

impl LogKeys {
    pub(crate) fn new(versions: Vec<(KeyVersion, Secret)>, salt: u64) -> Self {
        Self { versions, salt }
    }

    /// The parameters for a new ledger.
    pub fn current_params(&self) -> Option<KeyParams> {
        self.versions.last().map(|(version, _)| KeyParams { version: *version, salt: self.salt })
    }

    pub fn has(&self, version: KeyVersion) -> bool {
        self.secret(version).is_some()
    }

    /// The cipher of a ledger of the log named `log`; `None` without that version.
    pub fn cipher(&self, log: &str, ledger: LedgerId, params: KeyParams) -> Option<LedgerCipher> {
        let purpose = [b"meridian ledger ", &params.salt.to_be_bytes()[..], &ledger.0.to_be_bytes(), log.as_bytes()]; // I1
        Some(LedgerCipher { key: self.secret(params.version)?.derive_key(&purpose), ledger, params })
    }

    fn secret(&self, version: KeyVersion) -> Option<&Secret> {
        let index = self.versions.binary_search_by_key(&version, |(version, _)| *version).ok()?;
        Some(&self.versions[index].1)
    }
}

/// An entry failed authentication.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "entry {ledger}:{entry} does not decrypt under key version {version}: it was changed, or written under another key"
)]
pub struct DecryptError {
    pub ledger: LedgerId,
    pub entry: EntryId,
    pub version: KeyVersion,
}

/// Encrypts and decrypts the entries of one ledger.
pub struct LedgerCipher {
    key: LessSafeKey,
    ledger: LedgerId,
    params: KeyParams,
}

impl LedgerCipher {
    pub fn params(&self) -> KeyParams {
        self.params
    }

    /// Encrypts `plain`. The caller must use each `entry` id only once (I1).
    pub fn encrypt(&self, entry: EntryId, plain: &EntryData) -> EntryData {
        let mut buffer = concat(plain, TAG_BYTES);
        let sealed = self.key.seal_in_place_append_tag(nonce(entry), self.aad(entry, plain), &mut buffer);
        assert!(sealed.is_ok(), "an entry is far below the 64 GiB that AES-GCM takes");
        split(buffer, plain.head.len())
    }

    /// Decrypts a stored entry.
    ///
    /// # Errors
    /// If `stored` was modified or belongs to another position.
    pub fn decrypt(&self, entry: EntryId, stored: &EntryData) -> Result<EntryData, DecryptError> {
        let mut buffer = concat(stored, 0);
        match self.key.open_in_place(nonce(entry), self.aad(entry, stored), &mut buffer) {
            Ok(_) => buffer.truncate(stored.len() - TAG_BYTES),
            Err(_) => return Err(DecryptError { ledger: self.ledger, entry, version: self.params.version }),
        }
        Ok(split(buffer, stored.head.len()))
    }

    /// Associated data: the entry's position and the length of its head (I2).
    fn aad(&self, entry: EntryId, data: &EntryData) -> Aad<[u8; 24]> {
        let mut bytes = [0; 24];
        bytes[..8].copy_from_slice(&self.ledger.0.to_be_bytes());
        bytes[8..16].copy_from_slice(&entry.0.to_be_bytes());
        bytes[16..].copy_from_slice(&(data.head.len() as u64).to_be_bytes());
        Aad::from(bytes)
    }
}

impl fmt::Debug for LedgerCipher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LedgerCipher({}, version {})", self.ledger, self.params.version)
    }
}

fn nonce(entry: EntryId) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[4..].copy_from_slice(&entry.0.to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}

fn concat(data: &EntryData, extra_capacity: usize) -> Vec<u8> {
    let mut buffer = Vec::with_capacity(data.len() + extra_capacity);
    buffer.extend_from_slice(&data.head);
    buffer.extend_from_slice(&data.body);
    buffer
}

fn split(buffer: Vec<u8>, head_bytes: usize) -> EntryData {
    let mut body = Bytes::from(buffer);
    EntryData::new(body.split_to(head_bytes), body)
}
