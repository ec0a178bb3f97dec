//! A signed token taken apart, and what its claims say: the part that is the same whoever signed it.
//!
//! **Invariants** (numbers of lib.rs)
//! - I1  an unknown algorithm, `none` above all, is `None` here, and no key is made for it.
//! - I4  nothing of the token appears in an error.
//!
//! **Not here**  Which key is asked; which claims are demanded.

use crate::algorithm::Algorithm;
use crate::text::trim_token;
use crate::{AuthError, AuthMethod, Principal, ROLES_MAX};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::DecodingKey;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

/// Longest accepted token, in bytes: those of large directories name hundreds of groups.
pub const TOKEN_BYTES_MAX: usize = 32 * 1024;
/// Longest `jti` that is kept for each connection, in bytes; a token with a longer one counts as one without.
const TOKEN_ID_BYTES_MAX: usize = 1024;

/// A token of three parts. Nothing of it is believed yet.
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

/// The rule is named, never what stands in the token (I4).
fn malformed(rule: &'static str) -> AuthError {
    AuthError::TokenMalformed { rule }
}

impl<'a> SignedToken<'a> {
    /// Takes a token apart, as it was sent or saved.
    pub(crate) fn parse(text: &'a str) -> Result<Self, AuthError> {
        let token = trim_token(text);
        if token.len() > TOKEN_BYTES_MAX {
            return Err(AuthError::TokenTooLarge { bytes: token.len(), limit: TOKEN_BYTES_MAX });
        }
        let parts: Vec<&str> = token.splitn(4, '.').collect();
        let [header, claims, signature] = parts.as_slice() else { return Err(malformed("it has not three parts")) };
        let message = token.get(..header.len() + 1 + claims.len()).unwrap_or_default();
        let header = URL_SAFE_NO_PAD.decode(header).map_err(|_| malformed("its header is not base64url"))?;
        let header: TokenHeader =
            serde_json::from_slice(&header).map_err(|_| malformed("its header is not JSON with an algorithm"))?;
        if header.crit.is_some() {
            return Err(malformed("its header demands extensions, which are not supported"));
        }
        let key_id = header.kid.as_ref().and_then(Value::as_str).map(str::to_owned);
        Ok(Self { message, claims, signature, algorithm: Algorithm::parse(&header.alg), key_id }) // I1
    }

    /// The refusal of the token's algorithm. Only the name of a known algorithm is repeated, never free text.
    pub(crate) fn algorithm_error(&self, accepted: String) -> AuthError {
        let algorithm = self.algorithm.map_or_else(|| "(none or unknown)".to_owned(), |known| format!("{known:?}"));
        AuthError::AlgorithmRefused { algorithm, accepted }
    }

    /// Whether `key` made the signature. The caller has made sure that the key is for `algorithm`.
    pub(crate) fn is_signed_by(&self, key: &DecodingKey, algorithm: Algorithm) -> Result<bool, AuthError> {
        let checked = algorithm.verify(key, self.message.as_bytes(), self.signature);
        checked.ok_or_else(|| malformed("its signature is not base64url"))
    }

    /// The claims. The library's own reading is not used: it would ask its own clock, and it stumbles over a `sub` that is
    /// a list.
    pub(crate) fn claims(&self) -> Result<Claims, AuthError> {
        let claims = URL_SAFE_NO_PAD.decode(self.claims).map_err(|_| malformed("its claims are not base64url"))?;
        serde_json::from_slice(&claims).map(Claims).map_err(|_| malformed("its claims are not a JSON object"))
    }
}

/// Header and claims of a token as JSON texts, for somebody who looks at it: nothing is verified.
///
/// # Errors
/// [`AuthError::TokenMalformed`].
pub fn token_parts(text: &str) -> Result<(String, String), AuthError> {
    let mut parts = trim_token(text).split('.').map(|part| URL_SAFE_NO_PAD.decode(part).ok());
    let (Some(Some(header)), Some(Some(claims))) = (parts.next(), parts.next()) else {
        return Err(malformed("its header and claims are not base64url with a dot between them"));
    };
    let text = |bytes| String::from_utf8(bytes).map_err(|_| malformed("its header and claims are no text"));
    Ok((text(header)?, text(claims)?))
}

/// What a token says.
pub(crate) struct Claims(Map<String, Value>);

impl Claims {
    pub(crate) fn has(&self, claim: &str) -> bool {
        self.0.get(claim).is_some_and(|value| !value.is_null())
    }

    pub(crate) fn text(&self, claim: &str) -> Option<&str> {
        self.0.get(claim)?.as_str()
    }

    /// Checks `exp` and `nbf`; answers when the token expires.
    pub(crate) fn check_times(&self, skew_s: u64, wall_ms: u64) -> Result<Option<u64>, AuthError> {
        let skew_ms = skew_s.saturating_mul(1000);
        let expires_at_ms = self.time_ms("exp")?.map(|at_ms| at_ms.saturating_add(skew_ms));
        if let Some(at_ms) = expires_at_ms.filter(|at_ms| *at_ms <= wall_ms) {
            return Err(AuthError::TokenExpired { at_ms, now_ms: wall_ms });
        }
        self.check_not_before("nbf", skew_s, wall_ms)?;
        Ok(expires_at_ms)
    }

    /// Checks that the time in `claim`, if it is there, has come.
    pub(crate) fn check_not_before(&self, claim: &'static str, skew_s: u64, wall_ms: u64) -> Result<(), AuthError> {
        let latest = wall_ms.saturating_add(skew_s.saturating_mul(1000));
        match self.time_ms(claim)? {
            Some(from_ms) if from_ms > latest => Err(AuthError::TokenNotYetValid { from_ms, now_ms: wall_ms }),
            Some(_) | None => Ok(()),
        }
    }

    /// Whether `claim`, a text or a list of texts, names one of the audiences.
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

    /// Who the token speaks of. The role is a text, or the first text of a list, as Pulsar reads it. Further roles come from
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
                Some(_) | None => return Err(refuse("its list does not start with a text")),
            },
            Some(_) => return Err(refuse("it is not a text")),
        };
        check_role(role).map_err(refuse)?;
        let token_id = self.text("jti").filter(|id| id.len() <= TOKEN_ID_BYTES_MAX).map(str::to_owned);
        // Like Pulsar's, this server asks nothing of `iat`; who needs it finds it where it can be read.
        let issued_at_ms = self.time_ms("iat").ok().flatten();
        let other_roles = roles_claim.map(|claim| self.other_roles(claim, role)).unwrap_or_default();
        Ok(Principal { other_roles, expires_at_ms, token_id, issued_at_ms, ..Principal::new(role, AuthMethod::Token) })
    }

    /// A claim in seconds, which may have a fraction, as milliseconds. What lies before 1970 counts as 1970.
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

/// Roles are compared and printed as they are, so they hold no invisible characters.
pub(crate) fn check_role(role: &str) -> Result<(), &'static str> {
    if role.is_empty() {
        return Err("it is empty");
    }
    if role.chars().any(char::is_control) { Err("it holds a control character") } else { Ok(()) }
}
