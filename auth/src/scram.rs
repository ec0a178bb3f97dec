//! SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802): stored verifiers, and the server's side of an exchange.
//!
//! An exchange does not authenticate. It recovers the client key from the proof, and the broker accepts that key in
//! place of the password. So a SCRAM login is checked and audited like any other, and has credentials for the admin API.
//!
//! **Invariants**
//! - C1  an unknown user gets a challenge with a stable salt, like a known one.
//! - C2  a verifier alone does not yield the client key.

#[cfg(test)]
mod tests;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::{digest, hmac, pbkdf2};
use std::fmt;
use std::num::NonZeroU32;
use subtle::ConstantTimeEq;

/// The range that Kafka's clients accept.
pub(crate) const ITERATIONS_MIN: u32 = 4096;
const ITERATIONS_MAX: u32 = 16384;
pub(crate) const SALT_BYTES: usize = 16;
/// librdkafka generates 64.
const SALT_BYTES_MAX: usize = 128;
/// Marks a password that is a Base64-encoded client key.
pub(crate) const KEY_PREFIX: &str = "scram-client-key:";
const MALFORMED: &str = "the SCRAM message is malformed";

/// The hash function of a SCRAM mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScramHash {
    Sha256,
    Sha512,
}

impl ScramHash {
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    pub const fn mechanism(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    fn algorithms(self) -> (hmac::Algorithm, pbkdf2::Algorithm) {
        match self {
            Self::Sha256 => (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
            Self::Sha512 => (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
        }
    }

    fn key_bytes(self) -> usize {
        self.algorithms().0.digest_algorithm().output_len()
    }

    fn digest(self, data: &[u8]) -> Vec<u8> {
        digest::digest(self.algorithms().0.digest_algorithm(), data).as_ref().to_vec()
    }

    fn hmac(self, key: &[u8], text: &str) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.algorithms().0, key), text.as_bytes()).as_ref().to_vec()
    }
}

/// What a server stores of a password for one mechanism.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Verifier {
    pub hash: ScramHash,
    pub iterations: u32,
    pub salt: Vec<u8>,
    stored_key: Vec<u8>,
    server_key: Vec<u8>,
}

impl Verifier {
    pub(crate) fn new(hash: ScramHash, password: &[u8], salt: &[u8]) -> Self {
        Self::derive(hash, password, salt, ITERATIONS_MIN)
    }

    pub(crate) fn derive(hash: ScramHash, password: &[u8], salt: &[u8], iterations: u32) -> Self {
        let mut salted = vec![0; hash.key_bytes()];
        let count = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
        pbkdf2::derive(hash.algorithms().1, count, salt, password, &mut salted);
        Self::of_salted(hash, &salted, salt, iterations)
    }

    fn of_salted(hash: ScramHash, salted: &[u8], salt: &[u8], iterations: u32) -> Self {
        let stored_key = hash.digest(&hash.hmac(salted, "Client Key")); // C2
        Self { hash, iterations, salt: salt.to_vec(), stored_key, server_key: hash.hmac(salted, "Server Key") }
    }

    /// Reads the format of RFC 5803: `MECHANISM$ITERATIONS:SALT$STORED_KEY:SERVER_KEY`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let [name, iterations, salt, stored, server] = text.split(['$', ':']).collect::<Vec<_>>()[..] else {
            return None;
        };
        let hash = ScramHash::ALL.into_iter().find(|hash| hash.mechanism() == name)?;
        let iterations = iterations.parse().ok().filter(|count| (ITERATIONS_MIN..=ITERATIONS_MAX).contains(count))?;
        let key = |text| STANDARD.decode(text).ok().filter(|key| key.len() == hash.key_bytes());
        let salt = STANDARD.decode(salt).ok().filter(|salt| (1..=SALT_BYTES_MAX).contains(&salt.len()))?;
        Some(Self { hash, iterations, salt, stored_key: key(stored)?, server_key: key(server)? })
    }

    pub(crate) fn text(&self) -> String {
        let [salt, stored, server] = [&self.salt, &self.stored_key, &self.server_key].map(|part| STANDARD.encode(part));
        format!("{}${}:{salt}${stored}:{server}", self.hash.mechanism(), self.iterations)
    }

    pub(crate) fn matches_password(&self, password: &[u8]) -> bool {
        Self::derive(self.hash, password, &self.salt, self.iterations).stored_key.ct_eq(&self.stored_key).into()
    }

    pub(crate) fn matches_client_key(&self, password: &str) -> bool {
        let key = password.strip_prefix(KEY_PREFIX).and_then(|key| STANDARD.decode(key).ok());
        key.is_some_and(|key| self.hash.digest(&key).ct_eq(&self.stored_key).into())
    }
}

/// The verifier of a password that a client has hashed itself, in the format of RFC 5803.
///
/// # Errors
/// The rule for the parameters.
pub fn scram_verifier(hash: ScramHash, salted_password: &[u8], salt: &[u8], iterations: u32) -> Result<String, String> {
    let fits = salted_password.len() == hash.key_bytes() && salt.len() <= SALT_BYTES_MAX;
    let text = fits.then(|| Verifier::of_salted(hash, salted_password, salt, iterations).text());
    text.filter(|text| Verifier::parse(text).is_some()).ok_or_else(|| {
        let parameters =
            format!("{ITERATIONS_MIN} to {ITERATIONS_MAX} iterations, a salt of 1 to {SALT_BYTES_MAX} bytes");
        format!("{} needs {parameters}, and a salted password of {} bytes", hash.mechanism(), hash.key_bytes())
    })
}

/// A user's verifiers for one mechanism: at least one. A challenge has the salt of the first.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramVerifiers(Vec<Verifier>);

impl fmt::Debug for ScramVerifiers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ScramVerifiers({})", self.0.len())
    }
}

impl ScramVerifiers {
    pub(crate) fn of(all: impl Iterator<Item = Verifier>, hash: ScramHash) -> Option<Self> {
        Some(Self(all.filter(|verifier| verifier.hash == hash).collect())).filter(|own| !own.0.is_empty())
    }

    /// For an unknown user; it looks like `model` (C1).
    pub(crate) fn decoy_like(model: &Verifier, user: &str) -> Self {
        let secret = |purpose: &str| model.hash.hmac(&model.server_key, &format!("{purpose} {user}"));
        let mut decoy =
            Verifier { salt: secret("salt"), stored_key: secret("stored"), server_key: secret("server"), ..*model };
        decoy.salt.truncate(model.salt.len());
        Self(vec![decoy])
    }

    /// The same from a secret `key`, with the default parameters.
    pub(crate) fn decoy(hash: ScramHash, key: &[u8], user: &str) -> Self {
        let salt = vec![0; SALT_BYTES];
        let stored_key = Vec::new();
        let server_key = key.to_vec();
        Self::decoy_like(&Verifier { hash, iterations: ITERATIONS_MIN, salt, stored_key, server_key }, user)
    }
}

/// The client's first message.
#[derive(Clone)]
pub struct ScramFirst {
    /// The user name as the client sent it.
    pub name: String,
    /// The two parts of the message.
    header: String,
    body: String,
    nonce: String,
}

impl ScramFirst {
    /// # Errors
    /// The reason, which does not repeat the message.
    pub fn parse(message: &str) -> Result<Self, &'static str> {
        let [binding, identity, name, nonce] = message.split(',').take(4).collect::<Vec<_>>()[..] else {
            return Err(MALFORMED);
        };
        let (name, nonce) = name.strip_prefix("n=").zip(nonce.strip_prefix("r=")).ok_or(MALFORMED)?;
        if !matches!(binding, "n" | "y") || !(identity.is_empty() || identity.strip_prefix("a=") == Some(name)) {
            return Err("SCRAM supports neither channel binding nor an authorization identity other than the user");
        }
        let name = name.replace("=2C", ",").replace("=3D", "=");
        let header = format!("{binding},{identity},");
        Ok(Self { name, body: message[header.len()..].to_owned(), header, nonce: nonce.to_owned() })
    }

    /// `nonce` is unpredictable and has no comma.
    pub fn challenge(self, verifiers: ScramVerifiers, nonce: &str) -> ScramExchange {
        let Verifier { salt, iterations, .. } = &verifiers.0[0];
        let nonce = format!("{}{nonce}", self.nonce);
        let challenge = format!("r={nonce},s={},i={iterations}", STANDARD.encode(salt));
        ScramExchange { first: self, challenge, verifiers, nonce }
    }
}

/// An exchange that waits for the client's proof.
#[derive(Clone)]
pub struct ScramExchange {
    pub first: ScramFirst,
    /// The server's first message.
    pub challenge: String,
    verifiers: ScramVerifiers,
    nonce: String,
}

/// The result of an exchange, not yet checked.
pub struct ScramProof {
    /// Accepted as the user's password if the proof is correct.
    pub password: String,
    /// The server's final message. Send it only after `password` has been accepted.
    pub server_final: String,
}

impl ScramExchange {
    /// Handles the client's final message.
    ///
    /// # Errors
    /// The reason, which does not repeat the message.
    pub fn finish(&self, message: &str) -> Result<ScramProof, &'static str> {
        let verifiers = &self.verifiers.0;
        let hash = self.verifiers.0[0].hash;
        let (signed, proof) = message.rsplit_once(",p=").ok_or(MALFORMED)?;
        let proof = STANDARD.decode(proof).ok().filter(|proof| proof.len() == hash.key_bytes()).ok_or(MALFORMED)?;
        let rest = signed.strip_prefix(&format!("c={},r=", STANDARD.encode(&self.first.header))).ok_or(MALFORMED)?;
        // Older versions of librdkafka repeat their own nonce before the combined one.
        if !rest.split(',').next().is_some_and(|nonce| nonce.ends_with(&self.nonce)) {
            return Err("the SCRAM nonce is not the one of this exchange");
        }
        let transcript = format!("{},{},{signed}", self.first.body, self.challenge);
        let password = |verifier: &Verifier| {
            let key: Vec<u8> =
                proof.iter().zip(hash.hmac(&verifier.stored_key, &transcript)).map(|(a, b)| a ^ b).collect();
            format!("{KEY_PREFIX}{}", STANDARD.encode(key))
        };
        let proven = verifiers.iter().find(|one| one.matches_client_key(&password(one))).unwrap_or(&verifiers[0]);
        Ok(ScramProof {
            password: password(proven),
            server_final: format!("v={}", STANDARD.encode(hash.hmac(&proven.server_key, &transcript))),
        })
    }
}
