//! Encryption at rest: the key hierarchy and the entry cipher.
//!
//! A [`MasterKey`] wraps the versions of an owner's key in a [`KeyRecord`]. Unwrapped, they are [`LogKeys`], from which each
//! ledger derives its own [`LedgerCipher`]. AES-256-GCM and HKDF-SHA256 come from `ring`. No type here prints a key.
//!
//! **Out of scope**  Key owners and record storage (`broker`), the key version of each ledger (`managed`), key files and system
//! entropy (`server`).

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
