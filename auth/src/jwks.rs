//! OpenID Connect discovery documents and JSON Web Key Sets (JWKS).
//!
//! **Invariants** (numbers of lib.rs)
//! - I1  a key verifies the algorithm that it names, or else those of its own type: an RSA key never verifies a MAC.
//! - J1  an unusable key (unknown type, for encryption, too short) is skipped; the others remain valid.
//! - J2  an https issuer must publish its keys over https.
//!
//! **Out of scope**  Fetching; selecting the key for a token (`openid`).

use crate::algorithm::Algorithm;
use crate::text::base64;
use jsonwebtoken::DecodingKey;
use serde::Deserialize;
use serde_json::Value;

/// Maximum keys per issuer: large ones publish about ten.
pub const ISSUER_KEYS_MAX: usize = 100;
/// Maximum length of a key id, in bytes.
const KEY_ID_BYTES_MAX: usize = 1024;
/// Accepted RSA modulus lengths, in bytes: 2048 bits up to the library's limit of 4096 bits.
const RSA_MODULUS_BYTES: std::ops::RangeInclusive<usize> = 256..=512;
/// Longest RSA exponent, in bytes; all in use have three.
const RSA_EXPONENT_BYTES_MAX: usize = 4;
const ED25519_KEY_BYTES: usize = 32;

/// Why an issuer's keys could not be loaded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IssuerError {
    #[error("{0}")]
    Unreachable(String),
    #[error("its configuration document is not the JSON of OpenID Connect: is this the address of an issuer?")]
    BadDiscovery,
    #[error("its configuration document names the issuer '{found}': write the issuer in the same way")]
    OtherIssuer { found: String },
    #[error("its configuration document says that the keys are at {url}, which is not https")]
    InsecureKeys { url: String },
    #[error("its keys are not a JSON Web Key Set")]
    BadKeys,
    #[error("it publishes {count} keys, the limit is {limit}")]
    TooManyKeys { count: usize, limit: usize },
    #[error(
        "none of its {skipped} keys can be used: RSA of 2048 to 4096 bits, P-256, P-384, P-521 or Ed25519 are needed"
    )]
    NoUsableKey { skipped: usize },
}

/// An issuer's discovery document.
#[derive(Deserialize)]
struct Discovery {
    issuer: String,
    jwks_uri: String,
}

/// The URL of an issuer's discovery document.
pub fn discovery_url(issuer: &str) -> String {
    format!("{}/.well-known/openid-configuration", issuer_name(issuer))
}

/// Issuers are compared without a trailing slash: some include it in tokens but not in their documents.
pub(crate) fn issuer_name(issuer: &str) -> &str {
    issuer.trim_end_matches('/')
}

pub(crate) fn is_https(url: &str) -> bool {
    url.split_at_checked("https://".len()).is_some_and(|(scheme, _)| scheme.eq_ignore_ascii_case("https://"))
}

/// Parses an issuer's discovery document and returns the JWKS URL.
///
/// # Errors
/// [`IssuerError`] if it is malformed, names another issuer, or violates J2.
pub fn keys_url(issuer: &str, document: &[u8]) -> Result<String, IssuerError> {
    let discovery: Discovery = serde_json::from_slice(document).map_err(|_| IssuerError::BadDiscovery)?;
    if issuer_name(&discovery.issuer) != issuer_name(issuer) {
        return Err(IssuerError::OtherIssuer { found: sanitize(&discovery.issuer) });
    }
    if is_https(issuer) && !is_https(&discovery.jwks_uri) {
        return Err(IssuerError::InsecureKeys { url: sanitize(&discovery.jwks_uri) }); // J2
    }
    Ok(discovery.jwks_uri)
}

fn sanitize(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(200).collect()
}

/// The keys of one issuer.
#[derive(Clone, Default)]
pub struct IssuerKeys {
    keys: Vec<IssuerKey>,
}

impl std::fmt::Debug for IssuerKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "IssuerKeys({} keys)", self.keys.len())
    }
}

#[derive(Clone)]
struct IssuerKey {
    id: Option<String>,
    algorithms: Vec<Algorithm>,
    key: DecodingKey,
}

/// The result of looking up a token's key.
pub(crate) enum KeyLookup<'a> {
    Key(&'a DecodingKey),
    /// The key exists, but for other algorithms.
    OtherAlgorithm(String),
    NotFound,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

/// One published key; absent members are `None`.
#[derive(Deserialize)]
struct Jwk {
    kty: String,
    kid: Option<String>,
    alg: Option<String>,
    #[serde(rename = "use")]
    purpose: Option<String>,
    crv: Option<String>,
    n: Option<String>,
    e: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

impl IssuerKeys {
    /// Parses a JSON Web Key Set (RFC 7517).
    ///
    /// # Errors
    /// [`IssuerError`] if it is malformed, too long, or has no usable key.
    pub fn parse(document: &[u8]) -> Result<Self, IssuerError> {
        let set: KeySet = serde_json::from_slice(document).map_err(|_| IssuerError::BadKeys)?;
        let count = set.keys.len();
        if count > ISSUER_KEYS_MAX {
            return Err(IssuerError::TooManyKeys { count, limit: ISSUER_KEYS_MAX });
        }
        let published = set.keys.into_iter().filter_map(|key| serde_json::from_value::<Jwk>(key).ok());
        let keys: Vec<IssuerKey> = published.filter_map(|key| key.open()).collect(); // J1
        if keys.is_empty() { Err(IssuerError::NoUsableKey { skipped: count }) } else { Ok(Self { keys }) }
    }

    /// How many of the published keys can be used.
    pub fn count(&self) -> usize {
        self.keys.len()
    }

    /// The key that a token names. Without a key id, the issuer's only key for the algorithm.
    pub(crate) fn find(&self, key_id: Option<&str>, algorithm: Algorithm) -> KeyLookup<'_> {
        let named: Vec<&IssuerKey> =
            self.keys.iter().filter(|key| key_id.is_none() || key.id.as_deref() == key_id).collect();
        let mut fitting = named.iter().filter(|key| key.algorithms.contains(&algorithm)); // I1
        match (fitting.next(), fitting.next()) {
            (Some(key), None) => KeyLookup::Key(&key.key),
            (Some(key), Some(_)) if key_id.is_some() => KeyLookup::Key(&key.key),
            (None, _) if key_id.is_some() && !named.is_empty() => {
                let names = named.iter().flat_map(|key| &key.algorithms).map(|algorithm| format!("{algorithm:?}"));
                KeyLookup::OtherAlgorithm(names.collect::<Vec<_>>().join(" or "))
            }
            _ => KeyLookup::NotFound,
        }
    }
}

impl Jwk {
    fn open(self) -> Option<IssuerKey> {
        let is_for_signatures = self.purpose.as_deref().is_none_or(|purpose| purpose == "sig");
        let id = self.kid.clone().filter(|id| id.len() <= KEY_ID_BYTES_MAX);
        if !is_for_signatures || id.is_some() != self.kid.is_some() {
            return None;
        }
        let (key, own) = self.key()?;
        let algorithms = match &self.alg {
            Some(name) => own.iter().copied().filter(|algorithm| format!("{algorithm:?}") == *name).collect(),
            // Without `alg`, Pulsar uses the token's algorithm. PSS padding is allowed only if the key names it.
            None => own.iter().copied().filter(|algorithm| !PSS.contains(algorithm)).collect::<Vec<_>>(),
        };
        (!algorithms.is_empty()).then_some(IssuerKey { id, algorithms, key })
    }

    /// The key, and the algorithms that its type allows.
    fn key(&self) -> Option<(DecodingKey, &'static [Algorithm])> {
        let bytes = |member: &Option<String>| base64(member.as_deref()?);
        match (self.kty.as_str(), self.crv.as_deref()) {
            ("RSA", _) => {
                let n = strip_leading_zeros(bytes(&self.n)?);
                let e = strip_leading_zeros(bytes(&self.e)?);
                let fits = RSA_MODULUS_BYTES.contains(&n.len()) && (1..=RSA_EXPONENT_BYTES_MAX).contains(&e.len());
                fits.then(|| (DecodingKey::from_rsa_raw_components(&n, &e), Algorithm::RSA))
            }
            ("EC", Some("P-256")) => Some((point(32, &bytes(&self.x)?, &bytes(&self.y)?)?, &[Algorithm::ES256])),
            ("EC", Some("P-384")) => Some((point(48, &bytes(&self.x)?, &bytes(&self.y)?)?, &[Algorithm::ES384])),
            ("EC", Some("P-521")) => Some((point(66, &bytes(&self.x)?, &bytes(&self.y)?)?, &[Algorithm::ES512])),
            ("OKP", Some("Ed25519")) => {
                let key = bytes(&self.x).filter(|key| key.len() == ED25519_KEY_BYTES)?;
                Some((DecodingKey::from_ed_der(&key), &[Algorithm::EdDSA]))
            }
            _ => None,
        }
    }
}

const PSS: &[Algorithm] = &[Algorithm::PS256, Algorithm::PS384, Algorithm::PS512];

fn strip_leading_zeros(number: Vec<u8>) -> Vec<u8> {
    number.into_iter().skip_while(|byte| *byte == 0).collect()
}

/// An uncompressed point of a curve whose coordinates have `length` bytes. Some issuers leave out leading zeros.
fn point(length: usize, x: &[u8], y: &[u8]) -> Option<DecodingKey> {
    let mut point = vec![4];
    for coordinate in [x, y] {
        point.extend(std::iter::repeat_n(0, length.checked_sub(coordinate.len())?));
        point.extend_from_slice(coordinate);
    }
    Some(DecodingKey::from_ec_der(&point))
}
