//! OpenID Connect token verification, like Pulsar's `AuthenticationProviderOpenID`.
//!
//! **States** of an issuer  not fetched → fresh keys ⇄ stale keys (still used, refetched) → expired (as not fetched).
//!
//! **Invariants**
//! - O1  only configured issuers are trusted, and each only with its own keys.
//! - O2  after a fetch, successful or not, no token triggers another one within `miss_refresh_s`.
//! - O3  the keys of an unreachable issuer stay valid until `keys_ttl_s` after they were fetched.
//! - O4  `iss`, `aud`, `exp`, `iat` and `sub` are required, as in the standard.
//!
//! **Out of scope**  Fetching keys: [`AuthError::KeysNeeded`] requests it, [`OpenIdVerifier::set_keys`] takes the result. The
//! token headers `jku`, `x5u` and `jwk` are ignored.
//!
//! **Tests**  `tests/openid.rs`: an invalid token for each rule.

use crate::algorithm::Algorithm;
use crate::jwks::{IssuerError, IssuerKeys, KeyLookup, is_https, issuer_name};
use crate::jwt::{Claims, SignedToken};
use crate::{AuthError, ConfigError, Principal};
use jsonwebtoken::DecodingKey;
use std::collections::{BTreeMap, BTreeSet};

/// Most issuers of one server.
pub const ISSUERS_MAX: usize = 32;
/// Minimum interval between fetches, so that one token cannot trigger two.
const MISS_REFRESH_S_MIN: u64 = 1;
/// Algorithms that issuers may sign with: never a shared secret.
const ACCEPTED: &str = "RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 or EdDSA";

/// The result of fetching an issuer's keys.
pub type FetchedKeys = Result<IssuerKeys, IssuerError>;

/// Verifier configuration: Pulsar's `openID…` settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenIdConfig {
    /// URLs, as in the claim `iss`.
    pub issuers: BTreeSet<String>,
    /// A token must name one of these.
    pub audiences: BTreeSet<String>,
    /// The claim that holds the role.
    pub role_claim: String,
    /// The claim that lists further roles; `None` when only the primary role counts.
    pub roles_claim: Option<String>,
    /// Allowed clock skew, in seconds.
    pub leeway_s: u64,
    pub require_https: bool,
    /// How long fetched keys stay valid, in seconds.
    pub keys_ttl_s: u64,
    /// Minimum interval between fetches caused by an unknown key id, in seconds.
    pub miss_refresh_s: u64,
}

impl OpenIdConfig {
    /// Pulsar's defaults.
    pub fn new(issuers: BTreeSet<String>, audiences: BTreeSet<String>) -> Self {
        Self {
            issuers,
            audiences,
            role_claim: "sub".to_owned(),
            roles_claim: None,
            leeway_s: 0,
            require_https: true,
            keys_ttl_s: 24 * 3600,
            miss_refresh_s: 5 * 60,
        }
    }

    fn check(&self) -> Result<(), ConfigError> {
        if self.issuers.is_empty() {
            return Err(ConfigError::NoIssuer);
        }
        if self.issuers.len() > ISSUERS_MAX {
            return Err(ConfigError::TooManyIssuers { count: self.issuers.len(), limit: ISSUERS_MAX });
        }
        if self.audiences.is_empty() {
            return Err(ConfigError::NoAudience);
        }
        for issuer in &self.issuers {
            let is_http = issuer.split_at_checked(7).is_some_and(|(scheme, _)| scheme.eq_ignore_ascii_case("http://"));
            if !is_https(issuer) && (self.require_https || !is_http) {
                return Err(ConfigError::BadIssuer { issuer: issuer.clone() });
            }
        }
        Ok(())
    }
}

/// A trusted issuer.
#[derive(Debug, Default)]
struct Issuer {
    /// As written in the configuration.
    url: String,
    keys: IssuerKeys,
    /// Expiry of `keys`, in Unix milliseconds.
    valid_until_ms: u64,
    /// Time of the last fetch, successful or not, in Unix milliseconds.
    fetched_ms: Option<u64>,
}

/// Verifies tokens of the configured issuers.
#[derive(Debug)]
pub struct OpenIdVerifier {
    config: Box<OpenIdConfig>,
    /// Keyed by issuer URL without a trailing slash.
    issuers: BTreeMap<String, Issuer>,
}

impl OpenIdVerifier {
    pub(crate) fn issuer_urls(&self) -> impl Iterator<Item = &String> {
        self.issuers.keys()
    }

    /// # Errors
    /// [`ConfigError`] if issuers or audiences are missing, or an issuer URL has the wrong scheme.
    pub fn new(config: OpenIdConfig) -> Result<Self, ConfigError> {
        config.check()?;
        let issuer = |url: &String| (issuer_name(url).to_owned(), Issuer { url: url.clone(), ..Issuer::default() });
        let issuers = config.issuers.iter().map(issuer).collect();
        Ok(Self { config: Box::new(config), issuers })
    }

    /// Stores the result of a key fetch at `wall_ms` (Unix milliseconds). Ignores issuers that are not configured.
    pub fn set_keys(&mut self, issuer: &str, fetched: FetchedKeys, wall_ms: u64) {
        let Some(own) = self.issuers.get_mut(issuer_name(issuer)) else { return };
        own.fetched_ms = Some(wall_ms); // O2
        if let Ok(keys) = fetched {
            own.keys = keys;
            own.valid_until_ms = wall_ms.saturating_add(self.config.keys_ttl_s.saturating_mul(1000)); // O3
        }
    }

    /// Verifies one token at `wall_ms` (Unix milliseconds).
    ///
    /// # Errors
    /// [`AuthError::KeysNeeded`] if keys must be fetched first; else the first violated rule, never the token.
    pub fn verify(&self, token: &str, wall_ms: u64) -> Result<Principal, AuthError> {
        let token = SignedToken::parse(token)?;
        let claims = token.claims()?;
        let issuer = claims.text("iss").and_then(|name| self.issuers.get(issuer_name(name)));
        let issuer = issuer.ok_or_else(|| AuthError::IssuerRefused { allowed: self.allowed() })?; // O1
        let (key, algorithm) = self.key_of(issuer, &token, wall_ms)?;
        if !token.is_signed_by(key, algorithm)? {
            return Err(AuthError::BadSignature);
        }
        self.check_claims(&claims, wall_ms)
    }

    fn allowed(&self) -> String {
        self.issuers.values().map(|issuer| issuer.url.as_str()).collect::<Vec<_>>().join(" or ")
    }

    /// The key that the token names, which must be made for the token's algorithm.
    fn key_of<'a>(
        &self,
        issuer: &'a Issuer,
        token: &SignedToken<'_>,
        wall_ms: u64,
    ) -> Result<(&'a DecodingKey, Algorithm), AuthError> {
        let algorithm = token.algorithm.filter(|algorithm| !Algorithm::HMAC.contains(algorithm));
        let algorithm = algorithm.ok_or_else(|| token.algorithm_error(ACCEPTED.to_owned()))?;
        let has_keys = issuer.valid_until_ms > wall_ms;
        let found = if has_keys { issuer.keys.find(token.key_id.as_deref(), algorithm) } else { KeyLookup::NotFound };
        let name = || issuer.url.clone();
        match found {
            KeyLookup::Key(key) => Ok((key, algorithm)),
            KeyLookup::OtherAlgorithm(accepted) => Err(token.algorithm_error(accepted)),
            KeyLookup::NotFound if self.may_fetch(issuer, wall_ms) => Err(AuthError::KeysNeeded { issuer: name() }),
            KeyLookup::NotFound if has_keys => Err(AuthError::UnknownKey { issuer: name() }),
            KeyLookup::NotFound => Err(AuthError::NoIssuerKeys { issuer: name() }),
        }
    }

    /// O2. A clock that was set back does not block fetches.
    fn may_fetch(&self, issuer: &Issuer, wall_ms: u64) -> bool {
        let since_ms = issuer.fetched_ms.and_then(|fetched_ms| wall_ms.checked_sub(fetched_ms));
        let pause_ms = self.config.miss_refresh_s.max(MISS_REFRESH_S_MIN).saturating_mul(1000);
        since_ms.is_none_or(|since_ms| since_ms >= pause_ms)
    }

    /// Validates the claims after the signature has been verified (O4).
    fn check_claims(&self, claims: &Claims, wall_ms: u64) -> Result<Principal, AuthError> {
        for claim in ["exp", "iat", "sub"] {
            if !claims.has(claim) {
                return Err(AuthError::ClaimMissing { claim });
            }
        }
        let expires_at_ms = claims.check_times(self.config.leeway_s, wall_ms)?;
        claims.check_not_before("iat", self.config.leeway_s, wall_ms)?;
        if !claims.has_audience("aud", |named| self.config.audiences.contains(named)) {
            let audience = self.config.audiences.iter().map(String::as_str).collect::<Vec<_>>().join("' or '");
            return Err(AuthError::WrongAudience { claim: "aud".to_owned(), audience });
        }
        claims.principal(&self.config.role_claim, self.config.roles_claim.as_deref(), expires_at_ms)
    }
}
