//! Extraction of the name that rejected credentials claim, e.g. to find the application with an expired token.
//!
//! **Invariants**
//! - A3  (of `audit`) only the name field is read; input that is not shaped like credentials yields no name.

use super::known_method;
use crate::TOKEN_BYTES_MAX;
use crate::jwt::check_role;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde_json::Value;

/// Maximum length of a name taken from an unauthenticated client.
const NAME_CHARS_MAX: usize = 128;

type Claim = (Option<&'static str>, Option<String>);

/// The method and name that a connection's credentials claim.
pub(super) fn of_connection(method: &str, data: &[u8], tls_common_name: Option<&str>) -> Claim {
    let method = known_method(method);
    if let Some(login) = method.and_then(|method| crate::UserLogin::parse(method, data)) {
        return (method, name(&login.user.to_string()));
    }
    let name = match method {
        Some("token") => subject_of(data),
        Some("basic") => user_of(data),
        Some(_) | None => tls_common_name.and_then(name),
    };
    (method, name)
}

/// The method and name that an HTTP request's credentials claim.
pub(super) fn of_request(authorization: Option<&str>, tls_common_name: Option<&str>) -> Claim {
    let Some(header) = authorization else {
        let method = if tls_common_name.is_some() { "tls" } else { "" };
        return of_connection(method, b"", tls_common_name);
    };
    let (scheme, credentials) = header.trim().split_once(' ').unwrap_or((header, ""));
    let credentials = credentials.trim();
    if scheme.eq_ignore_ascii_case("bearer") {
        return of_connection("token", credentials.as_bytes(), tls_common_name);
    }
    if scheme.eq_ignore_ascii_case("basic") {
        return of_connection("basic", &STANDARD.decode(credentials).unwrap_or_default(), tls_common_name);
    }
    (None, None)
}

/// The subject of a token, unverified.
fn subject_of(token: &[u8]) -> Option<String> {
    let token = std::str::from_utf8(token).ok().filter(|token| token.len() <= TOKEN_BYTES_MAX)?;
    let mut parts = token.split('.');
    let (Some(_), Some(claims), Some(_), None) = (parts.next(), parts.next(), parts.next(), parts.next()) else {
        return None;
    };
    let claims: Value = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(claims).ok()?).ok()?;
    claims.get("sub").and_then(Value::as_str).and_then(name)
}

/// The user of `user:password`. `None` without a colon, because the text may be a bare password.
fn user_of(data: &[u8]) -> Option<String> {
    let (user, _) = std::str::from_utf8(data).ok()?.split_once(':')?; // A3
    name(user)
}

fn name(text: &str) -> Option<String> {
    // A client can send its secret in place of its name.
    (check_role(text).is_ok() && !text.contains(crate::SECRET_PREFIX) && text.chars().count() <= NAME_CHARS_MAX)
        .then(|| text.to_owned())
}
