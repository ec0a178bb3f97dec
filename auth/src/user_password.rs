//! Passwords that an admin has chosen for a tenant's users (ADR 0051).
//!
//! RabbitMQ's tools and files give only a salted SHA-2 hash of a password. That is too fast to store, so the stored form is
//! a slow hash of it.

use crate::AuthError;
use crate::hash_budget::HashBudget;
use crate::password_cache::{PasswordCache, PasswordDigest};
use crate::scram::{ITERATIONS_MIN, SALT_BYTES, ScramHash, Verifier};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest;
use std::cell::RefCell;

const BYTES_MAX: usize = 256;
const PREFIX: &str = "PASSWORD ";

/// The parameters of RabbitMQ's hash.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct FastHash {
    is_sha512: bool,
    salt: [u8; 4],
}

impl FastHash {
    fn of(self, password: &str) -> Vec<u8> {
        let algorithm = if self.is_sha512 { &digest::SHA512 } else { &digest::SHA256 };
        digest::digest(algorithm, &[&self.salt[..], password.as_bytes()].concat()).as_ref().to_vec()
    }
}

/// A password to set.
pub struct Password {
    fast: FastHash,
    digest: Vec<u8>,
}

impl Password {
    /// # Errors
    /// The rule for passwords.
    pub fn plain(text: &str) -> Result<Self, &'static str> {
        if text.is_empty() || text.len() > BYTES_MAX || text.starts_with("token:") {
            return Err("a password must have 1 to 256 bytes, and must not start with 'token:'");
        }
        Ok(Self { fast: FastHash::default(), digest: FastHash::default().of(text) })
    }

    /// # Errors
    /// The rule for hashes.
    pub fn hashed(encoded: &str, algorithm: &str) -> Result<Self, &'static str> {
        let bytes = STANDARD.decode(encoded).unwrap_or_default();
        match bytes.split_first_chunk::<4>() {
            Some((salt, digest)) if matches!((algorithm, digest.len()), ("sha256", 32) | ("sha512", 64)) => {
                Ok(Self { fast: FastHash { is_sha512: algorithm == "sha512", salt: *salt }, digest: digest.to_vec() })
            }
            _ => {
                Err("a password hash must be RabbitMQ's salted sha256 or sha512, in base64: give the password instead")
            }
        }
    }

    /// Not for logins, because it does not take constant time.
    pub fn is(&self, text: &str) -> bool {
        self.fast.of(text) == self.digest
    }

    pub(crate) fn stored(&self, salt: &[u8]) -> StoredPassword {
        StoredPassword {
            fast: self.fast,
            slow: Verifier::derive(ScramHash::Sha256, &self.digest, salt, ITERATIONS_MIN),
        }
    }
}

pub struct StoredPassword {
    fast: FastHash,
    slow: Verifier,
}

impl StoredPassword {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut words = text.strip_prefix(PREFIX)?.split(' ');
        let is_sha512 = words.next()? == "sha512";
        let fast = FastHash { is_sha512, salt: STANDARD.decode(words.next()?).ok()?.try_into().ok()? };
        let slow = Verifier::parse(words.next()?).filter(|slow| slow.iterations == ITERATIONS_MIN)?;
        Some(Self { fast, slow }).filter(|own| own.text() == text)
    }

    pub(crate) fn text(&self) -> String {
        let algorithm = if self.fast.is_sha512 { "sha512" } else { "sha256" };
        format!("{PREFIX}{algorithm} {} {}", STANDARD.encode(self.fast.salt), self.slow.text())
    }

    /// Takes milliseconds.
    pub fn is(&self, password: &Password) -> bool {
        self.fast == password.fast && self.slow.matches_password(&password.digest)
    }
}

/// Checks logins with a cache and a limit on the work, as for the password file.
#[derive(Default)]
pub struct PasswordChecker {
    cache: RefCell<PasswordCache>,
    work: RefCell<HashBudget>,
}

impl PasswordChecker {
    /// See [`crate::BasicUsers::set_logins_waiting`].
    pub fn set_logins_waiting(&self, are_waiting: bool) {
        self.work.borrow_mut().set_logins_waiting(are_waiting);
    }

    /// It takes as long without a `stored` password.
    ///
    /// # Errors
    /// [`AuthError::PasswordThrottled`].
    pub fn check(
        &self,
        stored: Option<&StoredPassword>,
        name: &str,
        password: &str,
        peer: &str,
        wall_ms: u64,
    ) -> Result<bool, AuthError> {
        if password.len() > BYTES_MAX {
            return Ok(false);
        }
        let (key, fast) = stored.map(|own| (own.text(), own.fast)).unwrap_or_default();
        let cached = PasswordDigest::new("", &key, password.as_bytes());
        if self.cache.borrow().contains(&key, &cached) {
            return Ok(true);
        }
        if self.cache.borrow().was_rejected(name, &cached) {
            return Ok(false);
        }
        self.work.borrow_mut().take(peer, 2 * u64::from(ITERATIONS_MIN), wall_ms)?;
        let given = Password { fast, digest: fast.of(password) };
        let is_correct = if let Some(stored) = stored {
            stored.is(&given)
        } else {
            std::hint::black_box(given.stored(&[0; SALT_BYTES]));
            false
        };
        if is_correct {
            self.cache.borrow_mut().insert(&key, cached);
        } else {
            self.cache.borrow_mut().insert_rejected(name, &cached);
        }
        Ok(is_correct)
    }
}
