//! Encryption at rest: which key comes from which, and what is done to an entry.
//!
//! **What**  A [`MasterKey`] wraps the versions of an owner's key in a [`KeyRecord`]. Unwrapped they are [`LogKeys`], from which every
//! ledger derives a [`LedgerCipher`] of its own. AES-256-GCM and HKDF-SHA256 are `ring`'s. No type here prints a key.
//!
//! **Not here**  Who owners are and where their records stand (`broker`), which ledger is under which version (`managed`), files and
//! the system's entropy (`server`).

mod cipher;
mod hex;
mod master;
mod record;
mod secret;
#[cfg(test)]
mod tests;

pub use cipher::{DecryptError, KeyParams, KeyVersion, LedgerCipher, LogKeys, TAG_BYTES};
pub use master::{MasterId, MasterKey, MasterKeyError};
pub use record::{Deletion, KeyError, KeyRecord, VERSIONS_MAX, VersionRecord};
pub use secret::{Entropy, Secret};
