//! Turns the credentials of a connection or a request into a principal, by Pulsar's rules.
//!
//! **What**  The methods `token`, `basic` and `tls` as far as they are configured. A method that
//! is not offered, or none at all, becomes the anonymous role when one is configured, and is refused otherwise. Wrong
//! credentials of an offered method are always refused.
//!
//! A token is judged by the configured keys first, then by the issuers of OpenID Connect.
//!
//! **Not here**  What a principal may do; TLS itself: the certificate's common name comes from whoever verified it.

use crate::{AuthError, AuthMethod, BasicUsers, FetchedKeys, OpenIdVerifier, Principal, TokenVerifier};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// The role of everybody while authentication is off.
const ANONYMOUS_ROLE: &str = "anonymous";

/// Whether verified client certificates are a way to log in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsAuth {
    Enabled,
    Disabled,
}

/// The offered ways to log in.
#[derive(Debug)]
pub struct Providers {
    pub token: Option<TokenVerifier>,
    /// Also tokens, but of issuers that publish their keys.
    pub open_id: Option<OpenIdVerifier>,
    pub basic: Option<BasicUsers>,
    pub tls: TlsAuth,
    /// The role of those who use none of the offered ways.
    pub anonymous_role: Option<String>,
}

/// Decides who somebody is.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a broker has one, which stays where it is")]
pub enum Authenticator {
    /// Authentication is off: everybody is let in.
    Off,
    On(Providers),
}

impl Authenticator {
    /// Whether credentials are asked for.
    pub fn is_enabled(&self) -> bool {
        matches!(self, Self::On(_))
    }

    /// Takes what came of fetching an issuer's keys, asked for or not: those who wait for [`AuthError::KeysWanted`] may then
    /// ask again.
    pub fn set_keys(&mut self, issuer: &str, fetched: FetchedKeys, wall_ms: u64) {
        if let Self::On(Providers { open_id: Some(verifier), .. }) = self {
            verifier.set_keys(issuer, fetched, wall_ms);
        }
    }

    /// Judges the credentials of a connection. `method` is the wire's name, empty or `none` when the client gave none;
    /// `tls_cn` is the common name of a client certificate that TLS has verified, `peer` the `ip:port` that they came from.
    ///
    /// # Errors
    /// [`AuthError::KeysWanted`] when an issuer must be asked first; else [`AuthError`] with the broken rule.
    pub fn authenticate(
        &self,
        method: &str,
        data: &[u8],
        tls_cn: Option<&str>,
        peer: &str,
        wall_ms: u64,
    ) -> Result<Principal, AuthError> {
        let Self::On(providers) = self else { return Ok(Principal::new(ANONYMOUS_ROLE, AuthMethod::Anonymous)) };
        match (method, &providers.basic, providers.tls) {
            ("token", _, _) if providers.accepts_tokens() => {
                let not_text = AuthError::TokenMalformed { rule: "it is not text" };
                providers.verify_token(std::str::from_utf8(data).map_err(|_| not_text)?, wall_ms)
            }
            ("basic", Some(users), _) => users.verify(data, peer, wall_ms),
            ("tls", _, TlsAuth::Enabled) => match tls_cn.filter(|name| crate::jwt::check_role(name).is_ok()) {
                Some(name) => Ok(Principal::new(name, AuthMethod::Tls)),
                None => Err(AuthError::NoCertificate),
            },
            _ => providers.anonymous(method),
        }
    }

    /// Judges the credentials of an HTTP request: its `Authorization` header, else its client certificate.
    ///
    /// # Errors
    /// [`AuthError`] with the broken rule: answer 401, or 503 when its class is Retry.
    pub fn authenticate_http(
        &self,
        authorization: Option<&str>,
        tls_cn: Option<&str>,
        peer: &str,
        wall_ms: u64,
    ) -> Result<Principal, AuthError> {
        let Some(header) = authorization else {
            let method = if tls_cn.is_some() { "tls" } else { "" };
            return self.authenticate(method, b"", tls_cn, peer, wall_ms);
        };
        let (scheme, credentials) = header.trim().split_once(' ').unwrap_or((header, ""));
        let credentials = credentials.trim();
        if scheme.eq_ignore_ascii_case("bearer") {
            return self.authenticate("token", credentials.as_bytes(), tls_cn, peer, wall_ms);
        }
        if scheme.eq_ignore_ascii_case("basic") {
            let data = STANDARD.decode(credentials).map_err(|_| AuthError::BasicMalformed)?;
            return self.authenticate("basic", &data, tls_cn, peer, wall_ms);
        }
        // The scheme is not repeated: a header without one may be a bare token.
        self.authenticate("of that header", b"", tls_cn, peer, wall_ms)
    }
}

impl Providers {
    /// Whether anybody can log in at all.
    pub fn has_any_method(&self) -> bool {
        self.accepts_tokens() || self.basic.is_some() || self.tls == TlsAuth::Enabled || self.anonymous_role.is_some()
    }

    fn accepts_tokens(&self) -> bool {
        self.token.is_some() || self.open_id.is_some()
    }

    fn verify_token(&self, token: &str, wall_ms: u64) -> Result<Principal, AuthError> {
        let by_keys = self.token.as_ref().map(|verifier| verifier.verify(token, wall_ms));
        match (by_keys, &self.open_id) {
            (Some(Ok(principal)), _) => Ok(principal),
            (Some(refused), None) => refused,
            (None, None) => Err(AuthError::NoCredentials),
            (by_keys, Some(issuers)) => match (issuers.verify(token, wall_ms), by_keys) {
                // A token of nobody's is one for the configured keys: what they say helps more.
                (Err(AuthError::IssuerRefused { .. }), Some(refused)) => refused,
                (result, _) => result,
            },
        }
    }

    fn anonymous(&self, method: &str) -> Result<Principal, AuthError> {
        match (&self.anonymous_role, method) {
            (Some(role), _) => Ok(Principal::new(role, AuthMethod::Anonymous)),
            (None, "" | "none") => Err(AuthError::NoCredentials),
            (None, _) => {
                let method: String = method.chars().filter(|c| !c.is_control()).take(32).collect();
                Err(AuthError::UnknownMethod { method, offered: self.enabled_methods() })
            }
        }
    }

    fn enabled_methods(&self) -> String {
        let tls = (self.tls == TlsAuth::Enabled).then_some("tls");
        let offered = [self.accepts_tokens().then_some("token"), self.basic.as_ref().map(|_| "basic"), tls];
        let names: Vec<&str> = offered.into_iter().flatten().collect();
        if names.is_empty() { "(none is configured)".to_owned() } else { names.join(", ") }
    }
}
