//! JWT parsing and claim validation, shared by all verifiers.
//!
//! **Invariants** (numbers of lib.rs)
//! - I1  an unknown algorithm, `none` in particular, is `None` here and matches no key.
//! - I4  no part of the token appears in an error.
//!
//! **Out of scope**  Key selection; which claims are required.

use crate::algorithm::Algorithm;
use crate::text::trim_token;
use crate::{AuthError, AuthMethod, Principal, ROLES_MAX};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::DecodingKey;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

/// Maximum token length, in bytes: tokens from large directory services list hundreds of groups.
pub const TOKEN_BYTES_MAX: usize = 32 * 1024;
/// Maximum `jti` length kept per connection, in bytes; a longer one is treated as absent.
const TOKEN_ID_BYTES_MAX: usize = 1024;

/// A parsed, not yet verified token.
pub(crate) struct SignedToken<'a> {
    /// What the signature covers: header and claims.
    message: &'a str,
    claims: &'a str,
    signature: &'a str,
    /// `None`: `none`, or an unknown name.
    pub(crate) algorithm: Option<Algorithm>,
    /// `kid`: which of the issuer's keys signed.
    pub(crate) key_id: Option<String>,
}

/// The part of the header that matters; everything else in it is ignored.
#[derive(Deserialize)]
struct TokenHeader {
    alg: String,
    kid: Option<Value>,
    crit: Option<Value>,
}

/// The error names the rule, never the token's content (I4).
fn malformed(rule: &'static str) -> AuthError {
    AuthError::TokenMalformed { rule }
}

impl<'a> SignedToken<'a> {
    /// Parses a token as it was sent or saved.
    pub(crate) fn parse(text: &'a str) -> Result<Self, AuthError> {
        let token = trim_token(text);
        if token.len() > TOKEN_BYTES_MAX {
            return Err(AuthError::TokenTooLarge { bytes: token.len(), limit: TOKEN_BYTES_MAX });
        }
        let parts: Vec<&str> = token.splitn(4, '.').collect();
        let [header, claims, signature] = parts.as_slice() else {
            return Err(malformed("it does not have three parts"));
        };
        let message = token.get(..header.len() + 1 + claims.len()).unwrap_or_default();
        let header = URL_SAFE_NO_PAD.decode(header).map_err(|_| malformed("its header is not base64url"))?;
        let header: TokenHeader =
            serde_json::from_slice(&header).map_err(|_| malformed("its header is not JSON with an algorithm"))?;
        if header.crit.is_some() {
            return Err(malformed("its header requires extensions, which are not supported"));
        }
        let key_id = header.kid.as_ref().and_then(Value::as_str).map(str::to_owned);
        Ok(Self { message, claims, signature, algorithm: Algorithm::parse(&header.alg), key_id }) // I1
    }

    /// The error for a rejected algorithm. It echoes only known algorithm names, never free text.
    pub(crate) fn algorithm_error(&self, accepted: String) -> AuthError {
        let algorithm = self.algorithm.map_or_else(|| "(none or unknown)".to_owned(), |known| format!("{known:?}"));
        AuthError::AlgorithmRefused { algorithm, accepted }
    }

    /// Whether `key` made the signature. The caller has made sure that the key is for `algorithm`.
    pub(crate) fn is_signed_by(&self, key: &DecodingKey, algorithm: Algorithm) -> Result<bool, AuthError> {
        let checked = algorithm.verify(key, self.message.as_bytes(), self.signature);
        checked.ok_or_else(|| malformed("its signature is not base64url"))
    }

    /// Parses the claims. The library's parser is not used: it reads the system clock and fails on a `sub` that is a list.
    pub(crate) fn claims(&self) -> Result<Claims, AuthError> {
        let claims = URL_SAFE_NO_PAD.decode(self.claims).map_err(|_| malformed("its claims are not base64url"))?;
        serde_json::from_slice(&claims).map(Claims).map_err(|_| malformed("its claims are not a JSON object"))
    }
}

/// A token's header and claims as JSON, for inspection: nothing is verified.
///
/// # Errors
/// [`AuthError::TokenMalformed`].
pub fn token_parts(text: &str) -> Result<(String, String), AuthError> {
    let mut parts = trim_token(text).split('.').map(|part| URL_SAFE_NO_PAD.decode(part).ok());
    let (Some(Some(header)), Some(Some(claims))) = (parts.next(), parts.next()) else {
        return Err(malformed("its header and claims are not base64url with a dot between them"));
    };
    let text = |bytes| String::from_utf8(bytes).map_err(|_| malformed("its header and claims are not UTF-8"));
    Ok((text(header)?, text(claims)?))
}

/// The claims of a token.
pub(crate) struct Claims(Map<String, Value>);

impl Claims {
    pub(crate) fn has(&self, claim: &str) -> bool {
        self.0.get(claim).is_some_and(|value| !value.is_null())
    }

    pub(crate) fn text(&self, claim: &str) -> Option<&str> {
        self.0.get(claim)?.as_str()
    }

    /// Checks `exp` and `nbf`; returns the expiry time.
    pub(crate) fn check_times(&self, skew_s: u64, wall_ms: u64) -> Result<Option<u64>, AuthError> {
        let skew_ms = skew_s.saturating_mul(1000);
        let expires_at_ms = self.time_ms("exp")?.map(|at_ms| at_ms.saturating_add(skew_ms));
        if let Some(at_ms) = expires_at_ms.filter(|at_ms| *at_ms <= wall_ms) {
            return Err(AuthError::TokenExpired { at_ms, now_ms: wall_ms });
        }
        self.check_not_before("nbf", skew_s, wall_ms)?;
        Ok(expires_at_ms)
    }

    /// Checks that the time in `claim`, if present, is not in the future.
    pub(crate) fn check_not_before(&self, claim: &'static str, skew_s: u64, wall_ms: u64) -> Result<(), AuthError> {
        let latest = wall_ms.saturating_add(skew_s.saturating_mul(1000));
        match self.time_ms(claim)? {
            Some(from_ms) if from_ms > latest => Err(AuthError::TokenNotYetValid { from_ms, now_ms: wall_ms }),
            Some(_) | None => Ok(()),
        }
    }

    /// Whether `claim`, a string or a list of strings, names an accepted audience.
    pub(crate) fn has_audience(&self, claim: &str, is_accepted: impl Fn(&str) -> bool) -> bool {
        self.strings(claim).any(is_accepted)
    }

    /// The strings of a claim that is a string or a list.
    fn strings(&self, claim: &str) -> impl Iterator<Item = &str> {
        let values = match self.0.get(claim) {
            Some(Value::Array(many)) => many.as_slice(),
            one => one.map(std::slice::from_ref).unwrap_or_default(),
        };
        values.iter().filter_map(Value::as_str)
    }

    /// The valid role names in `claim`, without `primary`.
    fn other_roles(&self, claim: &str, primary: &str) -> BTreeSet<String> {
        let roles = self.strings(claim).filter(|role| *role != primary && check_role(role).is_ok());
        roles.take(ROLES_MAX).map(str::to_owned).collect()
    }

    /// The token's principal. As in Pulsar, the role is a string or the first string of a list. Additional roles come from
    /// `roles_claim`.
    pub(crate) fn principal(
        &self,
        role_claim: &str,
        roles_claim: Option<&str>,
        expires_at_ms: Option<u64>,
    ) -> Result<Principal, AuthError> {
        let refuse = |rule| AuthError::NoRole { claim: role_claim.to_owned(), rule };
        let role = match self.0.get(role_claim) {
            None | Some(Value::Null) => return Err(refuse("it is missing")),
            Some(Value::String(role)) => role,
            Some(Value::Array(roles)) => match roles.first() {
                Some(Value::String(role)) => role,
                Some(_) | None => return Err(refuse("its list does not start with a string")),
            },
            Some(_) => return Err(refuse("it is not a string")),
        };
        check_role(role).map_err(refuse)?;
        let token_id = self.text("jti").filter(|id| id.len() <= TOKEN_ID_BYTES_MAX).map(str::to_owned);
        // Like Pulsar, do not validate `iat`; only pass it on if it can be parsed.
        let issued_at_ms = self.time_ms("iat").ok().flatten();
        let other_roles = roles_claim.map(|claim| self.other_roles(claim, role)).unwrap_or_default();
        Ok(Principal { other_roles, expires_at_ms, token_id, issued_at_ms, ..Principal::new(role, AuthMethod::Token) })
    }

    /// A claim in (possibly fractional) seconds, as milliseconds. Times before 1970 are clamped to 0.
    fn time_ms(&self, claim: &'static str) -> Result<Option<u64>, AuthError> {
        let Some(value) = self.0.get(claim) else { return Ok(None) };
        if let Some(seconds) = value.as_u64() {
            return Ok(Some(seconds.saturating_mul(1000)));
        }
        let seconds = value.as_f64().filter(|seconds| seconds.is_finite()).ok_or(AuthError::BadTime { claim })?;
        // The cast saturates at both ends.
        Ok(Some((seconds * 1000.0) as u64))
    }
}

/// Roles are compared and printed verbatim, so they must not contain control characters.
pub(crate) fn check_role(role: &str) -> Result<(), &'static str> {
    if role.is_empty() {
        return Err("it is empty");
    }
    if role.chars().any(char::is_control) { Err("it contains a control character") } else { Ok(()) }
}
