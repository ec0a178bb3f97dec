//! The master key (key encryption key), its id and its file format.

use crate::hex;
use crate::secret::Secret;
use ring::aead::LessSafeKey;
use serde::{Deserialize, Serialize};
use std::fmt;
use zeroize::Zeroizing;

/// Identifies a master key without revealing it: 16 hex digits derived from the key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MasterId(String);

impl fmt::Display for MasterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Invalid master key text. The error never echoes the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a master key is one line of 64 hexadecimal digits")]
pub struct MasterKeyError;

/// Wraps the keys of owners.
#[derive(Clone, Debug)]
pub struct MasterKey {
    id: MasterId,
    secret: Secret,
}

impl MasterKey {
    pub fn new(secret: Secret) -> Self {
        let id = MasterId(hex::encode(&secret.derive(&[b"meridian master id"]).into_public::<8>()));
        Self { id, secret }
    }

    /// Parses [`Self::text`], ignoring empty lines and lines that start with `#`.
    ///
    /// # Errors
    /// Unless exactly one line remains and it is a valid key.
    pub fn parse(text: &str) -> Result<Self, MasterKeyError> {
        let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        let (Some(line), None) = (lines.next(), lines.next()) else { return Err(MasterKeyError) };
        Secret::filled(|bytes| hex::decode(line, bytes).ok_or(MasterKeyError)).map(Self::new)
    }

    /// The content of the key file.
    pub fn text(&self) -> Zeroizing<String> {
        let digits = Zeroizing::new(hex::encode(self.secret.bytes()));
        Zeroizing::new(["# Meridian master key ", &self.id.0, "\n", &digits, "\n"].concat())
    }

    pub fn id(&self) -> &MasterId {
        &self.id
    }

    /// The wrapping key specific to this owner.
    pub(crate) fn wrapping_key(&self, owner: &str) -> LessSafeKey {
        self.secret.derive_key(&[b"meridian wrap ", owner.as_bytes()])
    }
}
