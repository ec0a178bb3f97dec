//! Token creation, for the CLI and for tests.
//!
//! Claims in Pulsar's form, signed with HS256 or the algorithm of a private key. RSA and ES512 signing use system entropy inside
//! their libraries; a running server never calls this.

use crate::jwt::check_role;
use crate::{ConfigError, ROLES_CLAIM, SigningKey};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value};

/// The claims of a new token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TokenClaims {
    /// The role, in the claim `sub`.
    pub subject: String,
    /// Further roles, in the claim `roles`.
    pub roles: Vec<String>,
    /// Unix seconds.
    pub expires_at_s: Option<u64>,
    /// Unix seconds.
    pub not_before_s: Option<u64>,
    /// Unix seconds.
    pub issued_at_s: Option<u64>,
    /// In the claim `aud`.
    pub audience: Option<String>,
    /// The token id, in the claim `jti`.
    pub token_id: Option<String>,
}

impl TokenClaims {
    /// A token for `role` that does not expire.
    pub fn of_role(role: &str) -> Self {
        Self { subject: role.to_owned(), ..Self::default() }
    }

    fn json(&self) -> Map<String, Value> {
        let numbers = [("exp", self.expires_at_s), ("nbf", self.not_before_s), ("iat", self.issued_at_s)];
        let mut json = Map::from_iter([("sub".to_owned(), Value::from(self.subject.as_str()))]);
        json.extend(numbers.into_iter().filter_map(|(claim, at_s)| Some((claim.to_owned(), Value::from(at_s?)))));
        let texts = [("aud", &self.audience), ("jti", &self.token_id)];
        json.extend(
            texts.into_iter().filter_map(|(claim, text)| Some((claim.to_owned(), Value::from(text.as_deref()?)))),
        );
        if !self.roles.is_empty() {
            json.insert(ROLES_CLAIM.to_owned(), Value::from(self.roles.clone()));
        }
        json
    }
}

/// Signs a token.
///
/// # Errors
/// [`ConfigError`] when the key is unusable or a role name is invalid.
pub fn create_token(key: &SigningKey, claims: &TokenClaims) -> Result<String, ConfigError> {
    let mut roles = std::iter::once(&claims.subject).chain(&claims.roles);
    roles.try_for_each(|role| check_role(role)).map_err(|rule| ConfigError::BadSubject { rule })?;
    let (algorithm, key) = key.open()?;
    let header = URL_SAFE_NO_PAD.encode(format!(r#"{{"typ":"JWT","alg":"{algorithm:?}"}}"#));
    let message = format!("{header}.{}", URL_SAFE_NO_PAD.encode(Value::Object(claims.json()).to_string()));
    let signature = algorithm.sign(&key, message.as_bytes());
    let signature = signature.ok_or(ConfigError::BadKey { rule: "it does not sign with the named algorithm" })?;
    Ok(format!("{message}.{signature}"))
}
