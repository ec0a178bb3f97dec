//! Basic authentication against an htpasswd file.
//!
//! Lines are `user:hash` with MD5-crypt or SHA-crypt hashes: the kinds that Pulsar's basic provider reads and that are not
//! outright broken. In place of the hash, a line may have comma-separated SCRAM verifiers. The user name is the role.
//!
//! **Invariants**
//! - B1  an unknown user takes as long as a wrong password and gets the same error.
//! - B2  the work per attempt is bounded: passwords, salts and rounds have limits.
//! - B3  a password that was checked costs one fast hash from then on; the total work for all other attempts is bounded.
//!
//! The password cache and work budget use interior mutability, because HTTP requests hold only a shared reference to the broker.
//! No lock is needed: only the broker's thread uses an authenticator, which the compiler enforces.
//!
//! **Out of scope**  Reading the file; classic DES hashes, plain SHA-1 and plain text, which are rejected explicitly.

use crate::crypt::{MD5_ROUNDS, md5_crypt, sha256_crypt, sha512_crypt};
use crate::hash_budget::HashBudget;
use crate::jwt::check_role;
use crate::password_cache::{PasswordCache, PasswordDigest};
use crate::scram::{ScramHash, ScramVerifiers, Verifier};
use crate::{AuthError, AuthMethod, ConfigError, Principal};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use subtle::ConstantTimeEq;

/// Longest accepted password, in bytes.
const PASSWORD_BYTES_MAX: usize = 256;
/// Each this many password bytes add about the cost of one short-password round to every round.
const ROUND_BYTES: usize = 32;
const SHA_ROUNDS_DEFAULT: u32 = 5000;
/// Maximum rounds that a line may specify; about 50 ms of work.
const SHA_ROUNDS_MAX: u32 = 100_000;
const MD5_SALT_BYTES_MAX: usize = 8;
const SHA_SALT_BYTES_MAX: usize = 16;

#[derive(Clone)]
enum Scheme {
    Md5 {
        magic: &'static str,
    },
    Sha256 {
        rounds: u32,
    },
    Sha512 {
        rounds: u32,
    },
    /// At least one. Passwords are checked against the first.
    Scram(Vec<Verifier>),
}

#[derive(Clone)]
struct PasswordHash {
    scheme: Scheme,
    salt: String,
    hash: String,
}

/// The users of a password file.
#[derive(Clone, Default)]
pub struct BasicUsers {
    users: BTreeMap<String, PasswordHash>,
    /// The first verifier of each mechanism, which unknown users seem to have.
    scram_models: Vec<Verifier>,
    cache: RefCell<PasswordCache>,
    work: RefCell<HashBudget>,
}

impl std::fmt::Debug for BasicUsers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "BasicUsers({} users)", self.users.len())
    }
}

impl BasicUsers {
    /// Of the users' names; hashes of one password differ by their salts.
    pub(crate) fn fingerprint(&self) -> String {
        crate::credentials::fingerprint(self.users.keys().map(String::as_str).collect::<Vec<_>>().join(":").as_bytes())
    }

    /// Reads the text of an htpasswd file; empty lines and lines that start with `#` are skipped.
    ///
    /// # Errors
    /// [`ConfigError::BadPasswordLine`] with the line's number and the rule; never the line.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        let mut users = BTreeMap::new();
        for (index, line) in text.lines().enumerate() {
            let refuse = |rule| ConfigError::BadPasswordLine { line: index + 1, rule };
            let line = line.trim();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let (user, hash) = line.split_once(':').ok_or_else(|| refuse("it is not user:hash"))?;
            check_role(user).map_err(|_| refuse("the user name is empty or holds a control character"))?;
            if users.insert(user.to_owned(), PasswordHash::parse(hash).map_err(refuse)?).is_some() {
                return Err(refuse("the user is listed twice"));
            }
        }
        let first = |hash| users.values().flat_map(PasswordHash::verifiers).find(|one| one.hash == hash).cloned();
        Ok(Self { scram_models: ScramHash::ALL.into_iter().filter_map(first).collect(), users, ..Self::default() })
    }

    /// A line of the file, with a verifier for each SCRAM mechanism.
    ///
    /// # Errors
    /// The rule that the user name or the password breaks.
    pub fn line(user: &str, password: &str, salts: [[u8; 16]; 2]) -> Result<String, String> {
        if check_role(user).is_err() || user.contains(':') || user.starts_with('#') || user.trim() != user {
            return Err(
                "a user name must be a valid role, without a colon, a leading # or surrounding spaces".to_owned()
            );
        }
        if password.is_empty() || password.len() > PASSWORD_BYTES_MAX {
            return Err(format!("a password must have 1 to {PASSWORD_BYTES_MAX} bytes"));
        }
        let verifier = |(hash, salt): (_, [u8; 16])| Verifier::new(hash, password.as_bytes(), &salt).text();
        Ok(format!("{user}:{}", ScramHash::ALL.into_iter().zip(salts).map(verifier).collect::<Vec<_>>().join(",")))
    }

    pub fn contains(&self, user: &str) -> bool {
        self.users.contains_key(user)
    }

    /// Returns the users whose lines were removed or changed. Verified passwords stay cached, because their digests cover the
    /// stored hash.
    pub(crate) fn reload(&mut self, new: Self) -> BTreeSet<String> {
        self.cache.get_mut().forget_rejected();
        self.scram_models = new.scram_models;
        let old = std::mem::replace(&mut self.users, new.users);
        let ended = old.into_iter().filter(|(user, line)| self.users.get(user).is_none_or(|new| new.hash != line.hash));
        ended.map(|(user, _)| user).collect()
    }

    pub(crate) fn scram_verifiers(&self, user: &str, hash: ScramHash) -> Option<ScramVerifiers> {
        ScramVerifiers::of(self.users.get(user)?.verifiers().iter().cloned(), hash)
    }

    pub(crate) fn scram_decoy(&self, user: &str, hash: ScramHash) -> Option<ScramVerifiers> {
        self.scram_models.iter().find(|model| model.hash == hash).map(|model| ScramVerifiers::decoy_like(model, user))
    }

    /// Checks `user:password`, which came from `peer` (`ip:port`).
    ///
    /// # Errors
    /// [`AuthError::BasicMalformed`], [`AuthError::PasswordThrottled`], or [`AuthError::WrongPassword`], the latter two also for
    /// unknown users (B1).
    pub fn verify(&self, data: &[u8], peer: &str, wall_ms: u64) -> Result<Principal, AuthError> {
        self.verify_with(data, peer, wall_ms, PasswordHash::matches)
    }

    /// While logins wait for a password check, the others cannot use the budget that is open to all.
    pub fn set_logins_waiting(&self, are_waiting: bool) {
        self.work.borrow_mut().set_logins_waiting(are_waiting);
    }

    /// Like `verify`, with the slow hash comparison injected as `matches`.
    fn verify_with(
        &self,
        data: &[u8],
        peer: &str,
        wall_ms: u64,
        matches: impl FnOnce(&PasswordHash, &[u8]) -> bool,
    ) -> Result<Principal, AuthError> {
        let text = std::str::from_utf8(data).map_err(|_| AuthError::BasicMalformed)?;
        let (user, password) = text.split_once(':').ok_or(AuthError::BasicMalformed)?;
        if password.is_empty() || password.len() > PASSWORD_BYTES_MAX {
            return Err(AuthError::WrongPassword); // B2
        }
        let known = self.users.get(user);
        // B1: for an unknown user, hash against another user's line anyway.
        let Some(line) = known.or_else(|| self.users.values().next()) else { return Err(AuthError::WrongPassword) };
        let digest = PasswordDigest::new(&line.salt, &line.hash, password.as_bytes());
        let is_proven =
            line.verifiers().iter().any(|verifier| verifier.matches_client_key(password)) && known.is_some();
        if !is_proven && !self.cache.borrow().contains(user, &digest) {
            if self.cache.borrow().was_rejected(user, &digest) {
                return Err(AuthError::WrongPassword);
            }
            self.work.borrow_mut().take(peer, line.rounds(password), wall_ms)?; // B3
            let is_correct = matches(line, password.as_bytes());
            if known.is_none() || !is_correct {
                self.cache.borrow_mut().insert_rejected(user, &digest);
                return Err(AuthError::WrongPassword);
            }
            self.cache.borrow_mut().insert(user, digest);
        }
        Ok(Principal::new(user, AuthMethod::Basic))
    }
}

impl PasswordHash {
    fn parse(text: &str) -> Result<Self, &'static str> {
        if text.starts_with("SCRAM-") {
            let verifiers = text.split(',').map(Verifier::parse).collect::<Option<_>>();
            let verifiers = verifiers.ok_or("its SCRAM verifier is invalid: make the line with `meridian password`")?;
            return Ok(Self { scheme: Scheme::Scram(verifiers), salt: String::new(), hash: text.to_owned() });
        }
        let unsupported = "its hash is of an unsupported kind: make the line with `htpasswd -m` or `openssl passwd -6`";
        let Some(rest) = text.strip_prefix('$') else { return Err(unsupported) };
        let (kind, rest) = rest.split_once('$').ok_or(unsupported)?;
        let (scheme, rest) = match kind {
            "apr1" => (Scheme::Md5 { magic: "$apr1$" }, rest),
            "1" => (Scheme::Md5 { magic: "$1$" }, rest),
            "5" => read_rounds(rest).map(|(rounds, rest)| (Scheme::Sha256 { rounds }, rest))?,
            "6" => read_rounds(rest).map(|(rounds, rest)| (Scheme::Sha512 { rounds }, rest))?,
            _ => return Err(unsupported),
        };
        let (salt, hash) = rest.split_once('$').ok_or("its hash has no salt")?;
        let (salt_max, hash_length) = match scheme {
            Scheme::Md5 { .. } => (MD5_SALT_BYTES_MAX, 22),
            Scheme::Sha256 { .. } => (SHA_SALT_BYTES_MAX, 43),
            Scheme::Sha512 { .. } => (SHA_SALT_BYTES_MAX, 86),
            Scheme::Scram(_) => return Err(unsupported),
        };
        if salt.len() > salt_max || hash.len() != hash_length {
            return Err("its salt or hash has the wrong length");
        }
        Ok(Self { scheme, salt: salt.to_owned(), hash: hash.to_owned() })
    }

    fn verifiers(&self) -> &[Verifier] {
        if let Scheme::Scram(verifiers) = &self.scheme { verifiers } else { &[] }
    }

    /// The work for one attempt, in rounds with a short password.
    fn rounds(&self, password: &str) -> u64 {
        let rounds = match self.scheme {
            Scheme::Md5 { .. } => MD5_ROUNDS,
            Scheme::Sha256 { rounds } | Scheme::Sha512 { rounds } => rounds,
            // An iteration hashes two blocks, whatever the length of the password.
            Scheme::Scram(ref verifiers) => return 2 * u64::from(verifiers[0].iterations),
        };
        u64::from(rounds) * (1 + password.len() / ROUND_BYTES) as u64
    }

    fn matches(&self, password: &[u8]) -> bool {
        let salt = self.salt.as_bytes();
        let computed = match self.scheme {
            Scheme::Md5 { magic } => md5_crypt(magic, password, salt),
            Scheme::Sha256 { rounds } => sha256_crypt(password, salt, rounds),
            Scheme::Sha512 { rounds } => sha512_crypt(password, salt, rounds),
            Scheme::Scram(ref verifiers) => return verifiers[0].matches_password(password),
        };
        computed.as_bytes().ct_eq(self.hash.as_bytes()).into()
    }
}

/// Reads the optional `rounds=N$` before a SHA-crypt salt.
fn read_rounds(text: &str) -> Result<(u32, &str), &'static str> {
    let Some(given) = text.strip_prefix("rounds=") else { return Ok((SHA_ROUNDS_DEFAULT, text)) };
    let (count, rest) = given.split_once('$').ok_or("its hash has no salt")?;
    match count.parse::<u32>() {
        Ok(rounds @ 1000..=SHA_ROUNDS_MAX) => Ok((rounds, rest)),
        Ok(_) | Err(_) => Err("its rounds are not between 1000 and 100000"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEER: &str = "10.0.0.1:9";
    const NOW_MS: u64 = 1_767_225_600_000;
    const LONG: &str = "correct horse battery staple, and then some more words";

    /// Made with `openssl passwd` and the C library's crypt.
    const VECTORS: [(&str, &str); 10] = [
        ("a", "$apr1$saltsalt$OEnK0QmmvoDzFw9W2yFYT/"),
        (LONG, "$apr1$saltsalt$gwnCK3QugE2/E.T.Mb4TJ."),
        ("a", "$1$saltsalt$MzDjbImyzEz2m0NTiPzNW/"),
        (LONG, "$1$saltsalt$aU2YanwwU8Dax4wGn3xKV."),
        ("a", "$5$saltsalt$Mtm6KOxb.PwaKES1sp80SDYOu1T0RdwsBVakhLiqA64"),
        (LONG, "$5$saltsalt$JqQwCQXQyzaqdH0dtvfRYx4ye4v6Oxr72MLyqF7xHNC"),
        ("a", "$6$saltsalt$8gzUrz5S2/0AfMGfui2LllQQ2fwu.jYnAVGef2XY7gAo0jNFrzHsTq9lMr2ze7QvIJxr4BYOKdgDpx4Va9Atb1"),
        (LONG, "$6$saltsalt$elWq3omtervEC/rltZatWgvJs1.lhINQqxbScSFzbAnS4gLNqxI5ZDz4hCMlmAdVRjoyJEQnYOs7Fclxh16dv."),
        ("pw", "$5$rounds=1000$0123456789abcdef$Ans0/lK8Pjc5MT61cnUxHBCEiQW7y2S6ekGRm39NdN1"),
        (
            "pw",
            "$6$rounds=1400$0123456789abcdef$SYvsZ5LlbXcJiwpfHiJ77Oy37tQHA0iIEdxcQBuMDc0IKZ8uNdmeaCVIwFafKFrenkYyJLX\
             /NW29dZvLmQSGV/",
        ),
    ];

    #[test]
    fn passwords_hashed_elsewhere_are_accepted_and_others_are_not() {
        for (password, hash) in VECTORS {
            let users = BasicUsers::parse(&format!("# people\n\nalice:{hash}\n")).unwrap();
            let principal = users.verify(format!("alice:{password}").as_bytes(), PEER, NOW_MS).unwrap();
            assert_eq!((principal.role.as_str(), principal.method), ("alice", AuthMethod::Basic), "{hash}");
            assert_eq!(users.verify(b"alice:b", PEER, NOW_MS), Err(AuthError::WrongPassword));
            assert_eq!(users.verify(format!("bob:{password}").as_bytes(), PEER, NOW_MS), Err(AuthError::WrongPassword));
        }
    }

    /// Alice, whose password is `a`, and Bob with his own.
    fn two_users(bob: &str) -> BasicUsers {
        BasicUsers::parse(&format!("alice:{}\nbob:{bob}", VECTORS[6].1)).unwrap()
    }

    /// Authenticates, and counts the hash rounds spent.
    fn log_in(users: &BasicUsers, data: &str, wall_ms: u64, rounds: &mut u64) -> Result<Principal, AuthError> {
        let (_, password) = data.split_once(':').unwrap();
        users.verify_with(data.as_bytes(), PEER, wall_ms, |line, given| {
            *rounds += line.rounds(password);
            line.matches(given)
        })
    }

    #[test]
    fn each_password_is_hashed_once_for_each_name() {
        let users = two_users(VECTORS[4].1);
        let mut rounds = 0;
        for _ in 0..1000 {
            assert_eq!(log_in(&users, "alice:a", NOW_MS, &mut rounds).unwrap().role, "alice");
        }
        assert_eq!(rounds, 5000, "B3");
        for data in ["alice:b", "alice:c", "bob:b", "carol:a", "dave:a"] {
            rounds = 0;
            for _ in 0..3 {
                assert_eq!(log_in(&users, data, NOW_MS, &mut rounds), Err(AuthError::WrongPassword), "{data}");
            }
            assert_eq!(rounds, 5000, "B1: {data}");
        }
    }

    #[test]
    fn a_password_flood_is_throttled_alike_for_all_users_and_spares_cached_ones() {
        let users = two_users(VECTORS[4].1);
        let mut rounds = 0;
        log_in(&users, "alice:a", NOW_MS, &mut rounds).unwrap();
        // A thousand attempts in 100 ms, with the hashing skipped.
        let guess = |n: u64| users.verify_with(format!("bob:wrong{n}").as_bytes(), PEER, NOW_MS + n / 10, |_, _| false);
        let flood = (0..1000).map(|n| guess(n).unwrap_err());
        let (checked, others): (Vec<_>, Vec<_>) = flood.partition(|error| *error == AuthError::WrongPassword);
        assert!(others.iter().all(|error| *error == AuthError::PasswordThrottled));
        assert!((5..20).contains(&checked.len()), "{}", checked.len());
        for data in ["bob:wrong", "bob:a", "carol:a", "alice:b"] {
            assert_eq!(
                log_in(&users, data, NOW_MS + 100, &mut rounds),
                Err(AuthError::PasswordThrottled),
                "B1: {data}"
            );
        }
        assert_eq!(rounds, 5000, "a throttled attempt costs no rounds");
        assert!(log_in(&users, "alice:a", NOW_MS + 100, &mut rounds).is_ok());
        assert!(log_in(&users, "bob:a", NOW_MS + 1100, &mut rounds).is_ok(), "the budget has refilled a second later");
    }

    #[test]
    fn a_rejected_password_is_accepted_once_the_file_has_it() {
        let mut users = two_users(VECTORS[5].1);
        assert_eq!(users.verify(b"bob:a", PEER, NOW_MS), Err(AuthError::WrongPassword));
        assert_eq!(users.verify(b"carol:a", PEER, NOW_MS), Err(AuthError::WrongPassword));
        // An unknown user is checked against the first line, which the new user happens to share.
        let file = format!("alice:{0}\nbob:{1}\ncarol:{0}", VECTORS[6].1, VECTORS[4].1);
        users.reload(BasicUsers::parse(&file).unwrap());
        assert!(users.verify(b"bob:a", PEER, NOW_MS).is_ok());
        assert!(users.verify(b"carol:a", PEER, NOW_MS).is_ok());
    }

    #[test]
    fn a_changed_password_is_not_accepted_from_the_cache() {
        let before = two_users(VECTORS[4].1);
        assert!(before.verify(b"bob:a", PEER, NOW_MS).is_ok());
        let after = two_users(VECTORS[5].1);
        assert_eq!(after.verify(b"bob:a", PEER, NOW_MS), Err(AuthError::WrongPassword));
        assert!(after.verify(format!("bob:{LONG}").as_bytes(), PEER, NOW_MS).is_ok());
    }

    #[test]
    fn malformed_and_oversized_credentials_are_refused() {
        let users = BasicUsers::parse(&format!("alice:{}", VECTORS[0].1)).unwrap();
        assert_eq!(users.verify(b"alice", PEER, NOW_MS), Err(AuthError::BasicMalformed));
        assert_eq!(users.verify(b"\xff:a", PEER, NOW_MS), Err(AuthError::BasicMalformed));
        assert_eq!(users.verify(b"alice:", PEER, NOW_MS), Err(AuthError::WrongPassword));
        assert_eq!(
            users.verify(format!("alice:{}", "a".repeat(10_000)).as_bytes(), PEER, NOW_MS),
            Err(AuthError::WrongPassword)
        );
        assert_eq!(BasicUsers::default().verify(b"alice:a", PEER, NOW_MS), Err(AuthError::WrongPassword));
    }

    #[test]
    fn weak_or_unreadable_hashes_are_refused_with_their_line() {
        for bad in [
            "alice",
            ":$1$s$MzDjbImyzEz2m0NTiPzNW/",
            "alice:plain",
            "alice:mQQQIsyvvKRtU",
            "alice:{SHA}abc=",
            "alice:$2y$05$abc",
            "alice:$6$rounds=999999999$salt$x",
            "alice:$6$salt$short",
            "alice:$1$longersalt$MzDjbImyzEz2m0NTiPzNW/",
            "alice:$1$$",
        ] {
            let error = BasicUsers::parse(&format!("# comment\n{bad}")).unwrap_err();
            assert!(matches!(error, ConfigError::BadPasswordLine { line: 2, .. }), "{bad}: {error}");
        }
        let line = format!("alice:{}", VECTORS[0].1);
        assert!(BasicUsers::parse(&format!("{line}\n{line}")).is_err());
    }
}
