//! Cache of verified passwords, so that the slow hash runs only once.
//!
//! Holds a fast digest of each user's last correct password, salted with the user's line of the password file. The digests expose
//! nothing beyond the passwords that pass through the same memory.
//!
//! Rejected passwords are remembered too. Clients that keep retrying an outdated password then cost one slow hash, and a login that
//! needs several checks continues where the budget stopped it.
//!
//! **Invariants**
//! - P1  a password itself is never stored.
//! - P2  at most [`CACHED_MAX`] users are cached, and as many rejected passwords.
//! - P3  an entry is valid for one line only: with another hash or salt the same password has another digest.
//! - P4  a rejection is valid for one name only, so that an attempt with an unknown name does not speed up that of another.
//!
//! **Out of scope**  Verifying passwords (`basic`), limiting the cost of that (`hash_budget`).

use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use subtle::ConstantTimeEq;

/// Cache capacity in users; evicted users pay for the slow hash again.
const CACHED_MAX: usize = 4096;

/// A cached password digest.
#[derive(Clone, Copy)]
pub(crate) struct PasswordDigest([u8; 32]);

impl PasswordDigest {
    /// The digest of a password for the line with this salt and hash.
    pub(crate) fn new(salt: &str, hash: &str, password: &[u8]) -> Self {
        let line = Sha256::new().chain_update(salt).chain_update("$").chain_update(hash).chain_update("$");
        Self(line.chain_update(password).finalize().into()) // P1
    }

    fn with_name(&self, user: &str) -> [u8; 32] {
        Sha256::new().chain_update(self.0).chain_update(user).finalize().into() // P4
    }
}

/// The verified passwords of one password file.
#[derive(Clone, Default)]
pub(crate) struct PasswordCache {
    by_user: BTreeMap<String, PasswordDigest>,
    rejected: BTreeSet<[u8; 32]>,
}

impl PasswordCache {
    pub(crate) fn contains(&self, user: &str, digest: &PasswordDigest) -> bool {
        self.by_user.get(user).is_some_and(|cache| cache.0.ct_eq(&digest.0).into())
    }

    pub(crate) fn insert(&mut self, user: &str, digest: PasswordDigest) {
        if self.by_user.len() >= CACHED_MAX && !self.by_user.contains_key(user) {
            // Evict pseudo-randomly, by the digest. Evicting the oldest would miss every time when more users than the capacity
            // authenticate in rotation.
            let victim = usize::from(u16::from_le_bytes([digest.0[0], digest.0[1]])) % CACHED_MAX;
            if let Some(other) = self.by_user.keys().nth(victim).cloned() {
                self.by_user.remove(&other);
            }
        }
        self.by_user.insert(user.to_owned(), digest);
        assert!(self.by_user.len() <= CACHED_MAX, "PasswordCache P2");
    }

    pub(crate) fn was_rejected(&self, user: &str, digest: &PasswordDigest) -> bool {
        self.rejected.contains(&digest.with_name(user))
    }

    pub(crate) fn forget_rejected(&mut self) {
        self.rejected.clear();
    }

    pub(crate) fn insert_rejected(&mut self, user: &str, digest: &PasswordDigest) {
        let new = digest.with_name(user);
        if self.rejected.len() >= CACHED_MAX {
            // The neighbour of a digest is a pseudo-random one.
            let victim = self.rejected.range(new..).next().or_else(|| self.rejected.first()).copied();
            self.rejected.remove(&victim.unwrap_or_default());
        }
        self.rejected.insert(new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cached_password_is_valid_for_its_user_and_line_only() {
        let mut cache = PasswordCache::default();
        let digest = PasswordDigest::new("salt", "hash", b"secret");
        cache.insert("alice", digest);
        assert!(cache.contains("alice", &digest));
        assert!(!cache.contains("bob", &digest));
        for (salt, hash, password) in
            [("salt", "hash", "Secret"), ("salt", "other", "secret"), ("pepper", "hash", "secret")]
        {
            let other = PasswordDigest::new(salt, hash, password.as_bytes());
            assert!(!cache.contains("alice", &other), "{salt} {hash} {password}"); // P3
        }
    }

    #[test]
    fn the_cache_is_bounded_and_mostly_hits_when_slightly_over_capacity() {
        let mut cache = PasswordCache::default();
        let users: Vec<(String, PasswordDigest)> = (0..CACHED_MAX + 400)
            .map(|number| (format!("user-{number:05}"), PasswordDigest::new(&number.to_string(), "hash", b"secret")))
            .collect();
        let mut hits = 0;
        for _ in 0..2 {
            hits = 0;
            for (user, digest) in &users {
                hits += usize::from(cache.contains(user, digest));
                cache.insert(user, *digest);
                assert!(cache.contains(user, digest), "the latest user is cached");
            }
        }
        assert_eq!(cache.by_user.len(), CACHED_MAX); // P2
        assert!(hits > CACHED_MAX * 3 / 4, "{hits}");
    }
}
