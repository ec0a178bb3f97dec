//! Key material and key derivation. Secrets are never printed and are zeroized on drop.

use ring::aead::{AES_256_GCM, LessSafeKey};
use ring::hkdf::{HKDF_SHA256, Prk};
use std::cell::RefCell;
use std::fmt;
use zeroize::Zeroizing;

pub(crate) const SECRET_BYTES: usize = 32;

/// 256 uniformly random bits.
#[derive(Clone)]
pub struct Secret(Zeroizing<[u8; SECRET_BYTES]>);

impl Secret {
    /// Creates a secret that `fill` writes in place, so that no other copy is needed.
    ///
    /// # Errors
    /// The error of `fill`.
    pub fn filled<E>(fill: impl FnOnce(&mut [u8]) -> Result<(), E>) -> Result<Self, E> {
        let mut secret = Self(Zeroizing::new([0; SECRET_BYTES]));
        fill(secret.0.as_mut_slice()).map(|()| secret)
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        self.0.as_slice()
    }

    /// Derives a secret for `purpose`, whose parts are concatenated. This one is uniform, so HKDF-Extract is skipped.
    pub(crate) fn derive(&self, purpose: &[&[u8]]) -> Self {
        let key = Prk::new_less_safe(HKDF_SHA256, self.bytes());
        let derived = Self::filled(|bytes| key.expand(purpose, HKDF_SHA256)?.fill(bytes));
        derived.unwrap_or_else(|_| panic!("HKDF gives one block"))
    }

    /// Like `derive`, but returns an AES-256-GCM key.
    pub(crate) fn derive_key(&self, purpose: &[&[u8]]) -> LessSafeKey {
        let key = Prk::new_less_safe(HKDF_SHA256, self.bytes());
        let derived = key.expand(purpose, &AES_256_GCM).unwrap_or_else(|_| panic!("HKDF gives one block"));
        LessSafeKey::new(derived.into())
    }

    /// The first `N` bytes. Only for secrets that were derived or drawn to be made public.
    pub(crate) fn into_public<const N: usize>(self) -> [u8; N] {
        std::array::from_fn(|index| self.0[index])
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// A generator of secrets, seeded from the system by the I/O layer. Each draw ratchets the state, so a deleted key cannot be
/// recomputed from memory. Drawing needs only a shared reference, and no two callers get the same value.
#[derive(Debug)]
pub struct Entropy(RefCell<Secret>);

impl Entropy {
    pub fn new(seed: Secret) -> Self {
        Self(RefCell::new(seed))
    }

    pub(crate) fn draw(&self) -> Secret {
        let state = self.0.replace_with(|state| state.derive(&[b"next"]));
        state.derive(&[b"drawn"])
    }

    /// A number that need not be kept secret.
    pub fn salt(&self) -> u64 {
        u64::from_be_bytes(self.draw().into_public())
    }
}
