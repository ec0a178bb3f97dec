//! Keys for verifying and signing tokens.
//!
//! [`TokenKey`] and [`SigningKey`] are the content of a key file plus the key's algorithm. Public and private keys are PEM, DER
//! or base64 DER, in PKCS #8 (as Pulsar's `tokens create-key-pair` writes them), PKCS #1 or SEC1. A shared secret is random
//! bytes, their base64 text, or a long passphrase.
//!
//! **Invariants**
//! - I1  the key determines the algorithm: a shared secret verifies HMAC only, an RSA key RSA signatures only, and any other
//!   public key exactly one algorithm.
//! - I2  weak keys are rejected on load: secrets below 32 bytes, RSA below 2048 bits.
//! - K1  a secret that works in Pulsar works here: text is also tried verbatim, byte for byte.
//!
//! **Out of scope**  Locating keys (`source`), reading files, generating RSA and EC keys.

use crate::ConfigError;
use crate::algorithm::Algorithm;
use crate::pem::{KeyKind, as_pem, contains, is_pem, is_public_der, rsa_modulus_bytes};
use crate::text::{base64_key, read_value, trim_value};
use jsonwebtoken::{DecodingKey, EncodingKey};
use std::fmt;

/// Shortest shared secret, in bytes: the output of SHA-256 (RFC 7518 §3.2).
pub const SECRET_BYTES_MIN: usize = 32;
/// The only reason for which the library refuses a secret.
const EMPTY_SECRET: ConfigError = ConfigError::SecretTooShort { bytes: 0, least: SECRET_BYTES_MIN };
/// Shortest RSA modulus, in bytes: 2048 bits.
const RSA_MODULUS_BYTES_MIN: usize = 256;
/// An uncompressed point: one format byte and two coordinates.
const P256_POINT_BYTES: usize = 65;
const P384_POINT_BYTES: usize = 97;
const P521_POINT_BYTES: usize = 133;
const ED25519_KEY_BYTES: usize = 32;

/// The algorithm of a public key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PublicAlg {
    Rs256,
    Rs384,
    Rs512,
    Ps256,
    Ps384,
    Ps512,
    Es256,
    Es384,
    Es512,
    EdDsa,
}

impl PublicAlg {
    const ALL: [Self; 10] = [
        Self::Rs256,
        Self::Rs384,
        Self::Rs512,
        Self::Ps256,
        Self::Ps384,
        Self::Ps512,
        Self::Es256,
        Self::Es384,
        Self::Es512,
        Self::EdDsa,
    ];

    /// Parses the value of `tokenPublicAlg`, case-insensitively.
    ///
    /// # Errors
    /// [`ConfigError::UnknownAlgorithm`].
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        let name = trim_value(text);
        let named = Self::ALL.into_iter().find(|alg| format!("{:?}", alg.algorithm()).eq_ignore_ascii_case(name));
        named.ok_or_else(|| ConfigError::UnknownAlgorithm(name.chars().take(32).collect()))
    }

    pub(crate) fn algorithm(self) -> Algorithm {
        match self {
            Self::Rs256 => Algorithm::RS256,
            Self::Rs384 => Algorithm::RS384,
            Self::Rs512 => Algorithm::RS512,
            Self::Ps256 => Algorithm::PS256,
            Self::Ps384 => Algorithm::PS384,
            Self::Ps512 => Algorithm::PS512,
            Self::Es256 => Algorithm::ES256,
            Self::Es384 => Algorithm::ES384,
            Self::Es512 => Algorithm::ES512,
            Self::EdDsa => Algorithm::EdDSA,
        }
    }

    fn family(self) -> Family {
        match self {
            Self::Rs256 | Self::Rs384 | Self::Rs512 | Self::Ps256 | Self::Ps384 | Self::Ps512 => Family::Rsa,
            Self::Es256 | Self::Es384 | Self::Es512 => Family::Ec,
            Self::EdDsa => Family::Ed,
        }
    }
}

#[derive(Clone, Copy)]
enum Family {
    Rsa,
    Ec,
    Ed,
}

/// A key that tokens are verified with.
#[derive(Clone, PartialEq, Eq)]
pub enum TokenKey {
    /// A shared secret: HS256, and HS384 or HS512 when it is at least as long as their hash.
    Hmac(Vec<u8>),
    /// A public key for `alg`. An RSA key verifies every RSA algorithm, as in Pulsar, whose tools choose one by the key's length.
    Public { alg: PublicAlg, pem_or_der: Vec<u8> },
}

impl fmt::Debug for TokenKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Hmac(_) => f.write_str("Hmac([redacted])"),
            Self::Public { alg, .. } => write!(f, "Public({alg:?})"),
        }
    }
}

impl TokenKey {
    /// Tells keys apart when regions are compared. It reveals less of a secret than any token that is signed with it.
    pub(crate) fn fingerprint(&self) -> String {
        let (Self::Hmac(content) | Self::Public { pem_or_der: content, .. }) = self;
        let content: Vec<u8> = content.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
        crate::credentials::fingerprint(&content)
    }

    /// The key in the library's form, with the algorithms it verifies. A text secret yields several candidates.
    pub(crate) fn open(&self) -> Result<Vec<(Vec<Algorithm>, DecodingKey)>, ConfigError> {
        match self {
            Self::Hmac(content) => {
                let hashes = [(32, Algorithm::HS256), (48, Algorithm::HS384), (64, Algorithm::HS512)];
                let opened = secret_candidates(content)?.into_iter().map(|secret| {
                    let fits = hashes.into_iter().filter(|(bytes, _)| secret.len() >= *bytes).map(|(_, alg)| alg);
                    let key = DecodingKey::from_secret(&secret).map_err(|_| EMPTY_SECRET)?;
                    Ok((fits.collect(), key))
                });
                opened.collect()
            }
            Self::Public { alg, pem_or_der } => {
                let algorithms = match alg.family() {
                    Family::Rsa => Algorithm::RSA.to_vec(),
                    Family::Ec | Family::Ed => vec![alg.algorithm()],
                };
                Ok(vec![(algorithms, open_public(*alg, pem_or_der)?)]) // I1
            }
        }
    }
}

/// A key that tokens are signed with.
#[derive(Clone, PartialEq, Eq)]
pub enum SigningKey {
    /// A shared secret, used with HS256.
    Hmac(Vec<u8>),
    /// A private key; PKCS #8, or PKCS #1 for RSA as PEM.
    Private { alg: PublicAlg, pem_or_der: Vec<u8> },
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Hmac(_) => f.write_str("Hmac([redacted])"),
            Self::Private { alg, .. } => write!(f, "Private({alg:?}, [redacted])"),
        }
    }
}

impl SigningKey {
    pub(crate) fn open(&self) -> Result<(Algorithm, EncodingKey), ConfigError> {
        match self {
            Self::Hmac(content) => {
                let candidates = secret_candidates(content)?;
                let secret = candidates.first().ok_or(ConfigError::NoKey)?;
                let key = EncodingKey::from_secret(secret).map_err(|_| EMPTY_SECRET)?;
                Ok((Algorithm::HS256, key))
            }
            Self::Private { alg, pem_or_der } => {
                let pem = as_pem(pem_or_der, KeyKind::Private);
                let opened = match alg.family() {
                    Family::Rsa => EncodingKey::from_rsa_pem(&pem),
                    Family::Ec => EncodingKey::from_ec_pem(&pem),
                    Family::Ed => EncodingKey::from_ed_pem(&pem),
                };
                let rule = "it is not a private key for the named algorithm, or it is password-protected";
                Ok((alg.algorithm(), opened.map_err(|_| ConfigError::BadKey { rule })?))
            }
        }
    }
}

/// Interpretations of a secret, likeliest first: base64-decoded, trimmed text, raw bytes (K1).
fn secret_candidates(content: &[u8]) -> Result<Vec<Vec<u8>>, ConfigError> {
    let mut candidates = Vec::new();
    if let Some(text) = read_value(content) {
        candidates.extend(base64_key(&text));
        candidates.push(text.into_bytes());
    }
    candidates.push(content.to_vec());
    candidates.dedup();
    // A public key used as a secret would let anyone who has it sign tokens.
    if candidates.iter().any(|secret| is_pem(secret) || is_public_der(secret)) {
        return Err(ConfigError::SecretIsKey);
    }
    candidates.retain(|secret| secret.len() >= SECRET_BYTES_MIN); // I2
    if candidates.is_empty() {
        return Err(ConfigError::SecretTooShort { bytes: content.len(), least: SECRET_BYTES_MIN });
    }
    Ok(candidates)
}

fn open_public(alg: PublicAlg, pem_or_der: &[u8]) -> Result<DecodingKey, ConfigError> {
    let bad = |rule| ConfigError::BadKey { rule };
    let pem = as_pem(pem_or_der, KeyKind::Public);
    if !contains(&pem, b"PUBLIC KEY") {
        return Err(bad("it is a PEM document, but not a public key"));
    }
    let (opened, rule) = match alg.family() {
        Family::Rsa => (DecodingKey::from_rsa_pem(&pem), "it is not an RSA public key"),
        Family::Ec => (DecodingKey::from_ec_pem(&pem), "it is not an EC public key"),
        Family::Ed => (DecodingKey::from_ed_pem(&pem), "it is not an Ed25519 public key"),
    };
    let key = opened.map_err(|_| bad(rule))?;
    let raw = key.try_get_as_bytes().map_err(|_| bad(rule))?;
    let rule = match alg {
        PublicAlg::Es256 if raw.len() != P256_POINT_BYTES => Some("ES256 needs a key on the curve P-256"),
        PublicAlg::Es384 if raw.len() != P384_POINT_BYTES => Some("ES384 needs a key on the curve P-384"),
        PublicAlg::Es512 if raw.len() != P521_POINT_BYTES => Some("ES512 needs a key on the curve P-521"),
        PublicAlg::EdDsa if raw.len() != ED25519_KEY_BYTES => Some("EdDSA needs an Ed25519 key"),
        _ => None,
    };
    match (alg.family(), rule) {
        (_, Some(rule)) => Err(bad(rule)),
        (Family::Rsa, None) => match rsa_modulus_bytes(raw) {
            Some(bytes) if bytes >= RSA_MODULUS_BYTES_MIN => Ok(key), // I2
            Some(_) => Err(bad("its RSA modulus is shorter than 2048 bits")),
            None => Err(bad("it is not an RSA public key")),
        },
        (Family::Ec | Family::Ed, None) => Ok(key),
    }
}

/// Creates a shared secret from the caller's entropy, which must have the desired length.
///
/// # Errors
/// [`ConfigError::SecretTooShort`] below 32 bytes; [`ConfigError::BadKey`] for bytes that are obviously not random.
pub fn secret_from_entropy(entropy: &[u8]) -> Result<Vec<u8>, ConfigError> {
    if entropy.len() < SECRET_BYTES_MIN {
        return Err(ConfigError::SecretTooShort { bytes: entropy.len(), least: SECRET_BYTES_MIN });
    }
    let distinct = entropy.iter().collect::<std::collections::BTreeSet<_>>().len();
    // 32 random bytes hold fewer than 8 different values once in 10^40 draws.
    if distinct < 8 {
        return Err(ConfigError::BadKey { rule: "the entropy repeats a few bytes" });
    }
    Ok(entropy.to_vec())
}
