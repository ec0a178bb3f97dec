//! Verification of tokens signed with a configured key.
//!
//! JSON Web Tokens as Pulsar uses them: the role is a claim (`sub` by default), `exp` is optional, `iat` is not validated, an
//! audience is required only if configured. The `kid`, `jku`, `x5u` and `jwk` headers are ignored: keys come from the
//! configuration only.
//!
//! **Invariants** (numbers of lib.rs)
//! - I1  the header's algorithm only selects among keys for that algorithm; `none` has no key.
//! - I4  no part of the token appears in an error, except the name of a known algorithm.
//!
//! **Out of scope**  OpenID Connect tokens (`openid`). The clock: `wall_ms` is an argument.
//!
//! **Tests**  `tests/token.rs`: an invalid token for each rule.

use crate::algorithm::Algorithm;
use crate::jwt::{Claims, SignedToken};
use crate::{AuthError, ConfigError, Principal, TokenKey};
use jsonwebtoken::DecodingKey;

/// Most keys of one verifier: enough for any rotation.
pub const TOKEN_KEYS_MAX: usize = 16;

/// Verifier configuration.
#[derive(Clone, Debug)]
pub struct TokenVerifierConfig {
    /// All secret or all public.
    pub keys: Vec<TokenKey>,
    /// The claim that holds the role, `sub` in Pulsar's default.
    pub claim: String,
    /// The claim that lists further roles; `None` when only the primary role counts.
    pub roles_claim: Option<String>,
    /// The claim to look for `audience` in.
    pub audience_claim: Option<String>,
    pub audience: Option<String>,
    /// Allowed clock skew, in seconds.
    pub clock_skew_s: u64,
}

impl TokenVerifierConfig {
    /// Pulsar's defaults: role in `sub`, no audience, no skew.
    pub fn new(keys: Vec<TokenKey>) -> Self {
        Self { keys, claim: "sub".to_owned(), roles_claim: None, audience_claim: None, audience: None, clock_skew_s: 0 }
    }
}

/// Verifies tokens against configured keys.
pub struct TokenVerifier {
    keys: Vec<(Vec<Algorithm>, DecodingKey)>,
    claim: String,
    roles_claim: Option<String>,
    /// Claim and the value that it must hold.
    audience: Option<(String, String)>,
    clock_skew_s: u64,
    /// Of each configured key.
    pub(crate) fingerprints: Vec<String>,
}

impl std::fmt::Debug for TokenVerifier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // I4: print the number of keys, never the keys.
        write!(f, "TokenVerifier({} keys, claim {})", self.keys.len(), self.claim)
    }
}

impl TokenVerifier {
    /// # Errors
    /// [`ConfigError`] for no or too many keys, keys of both kinds, an unusable key, or an incomplete audience.
    pub fn new(config: TokenVerifierConfig) -> Result<Self, ConfigError> {
        let count = config.keys.len();
        if count == 0 {
            return Err(ConfigError::NoKey);
        }
        if count > TOKEN_KEYS_MAX {
            return Err(ConfigError::TooManyKeys { count, limit: TOKEN_KEYS_MAX });
        }
        let secrets = config.keys.iter().filter(|key| matches!(key, TokenKey::Hmac(_))).count();
        if secrets != 0 && secrets != count {
            return Err(ConfigError::MixedKeys);
        }
        let audience = match (config.audience_claim, config.audience) {
            (Some(claim), Some(audience)) => Some((claim, audience)),
            (None, None) => None,
            (Some(_), None) | (None, Some(_)) => return Err(ConfigError::IncompleteAudience),
        };
        let mut keys = Vec::with_capacity(count);
        for key in &config.keys {
            keys.extend(key.open()?);
        }
        Ok(Self {
            fingerprints: config.keys.iter().map(TokenKey::fingerprint).collect(),
            keys,
            claim: config.claim,
            roles_claim: config.roles_claim,
            audience,
            clock_skew_s: config.clock_skew_s,
        })
    }

    /// Verifies one token at `wall_ms` (Unix milliseconds).
    ///
    /// # Errors
    /// [`AuthError`] naming the first broken rule; never the token.
    pub fn verify(&self, token: &str, wall_ms: u64) -> Result<Principal, AuthError> {
        let claims = self.verified_claims(&SignedToken::parse(token)?)?;
        let expires_at_ms = claims.check_times(self.clock_skew_s, wall_ms)?;
        if let Some((claim, audience)) = &self.audience
            && !claims.has_audience(claim, |named| named == audience)
        {
            return Err(AuthError::WrongAudience { claim: claim.clone(), audience: audience.clone() });
        }
        claims.principal(&self.claim, self.roles_claim.as_deref(), expires_at_ms)
    }

    /// The claims, once a key made for the token's algorithm has verified the signature.
    fn verified_claims(&self, token: &SignedToken<'_>) -> Result<Claims, AuthError> {
        let usable = token.algorithm.filter(|algorithm| self.keys.iter().any(|(own, _)| own.contains(algorithm)));
        let algorithm = usable.ok_or_else(|| token.algorithm_error(self.accepted()))?;
        let mut verified = false;
        for (_, key) in self.keys.iter().filter(|(own, _)| own.contains(&algorithm)) {
            verified |= token.is_signed_by(key, algorithm)?; // I1
        }
        if verified { token.claims() } else { Err(AuthError::BadSignature) }
    }

    fn accepted(&self) -> String {
        let mut names: Vec<String> =
            self.keys.iter().flat_map(|(own, _)| own).map(|algorithm| format!("{algorithm:?}")).collect();
        names.sort_unstable();
        names.dedup();
        names.join(" or ")
    }
}
