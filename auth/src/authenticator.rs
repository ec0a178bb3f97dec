//! Authentication of connections and HTTP requests, following Pulsar's rules.
//!
//! Supports the methods `token`, `basic` and `tls` where configured. A missing or disabled method maps to the anonymous role if
//! one is configured, and is rejected otherwise. Wrong credentials for an enabled method are always rejected.
//!
//! A token is verified against the configured keys first, then against the OpenID Connect issuers.
//!
//! **Out of scope**  Authorization; TLS itself: the caller passes the common name of a verified certificate.

use crate::{AuthError, AuthMethod, BasicUsers, FetchedKeys, InternalKey, OpenIdVerifier, Principal, TokenVerifier};
use crate::{ScramHash, ScramVerifiers};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use std::collections::BTreeSet;

/// The role of every client while authentication is off.
const ANONYMOUS_ROLE: &str = "anonymous";

/// Whether verified client certificates are accepted as credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsAuth {
    Enabled,
    Disabled,
}

/// The enabled authentication providers.
#[derive(Debug)]
pub struct Providers {
    pub token: Option<TokenVerifier>,
    /// Verifies tokens of issuers that publish their keys.
    pub open_id: Option<OpenIdVerifier>,
    pub basic: Option<BasicUsers>,
    pub tls: TlsAuth,
    /// The role of clients that use none of the enabled methods.
    pub anonymous_role: Option<String>,
    /// Signs and verifies the tokens of workers and functions.
    pub internal: Option<InternalKey>,
}

/// Authenticates clients.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "one per broker, never moved")]
pub enum Authenticator {
    /// Authentication is off: every client is accepted.
    Off,
    On(Providers),
}

impl Authenticator {
    /// Whether credentials are required.
    pub fn is_enabled(&self) -> bool {
        matches!(self, Self::On(_))
    }

    /// Stores the result of fetching an issuer's keys, requested or not. Attempts that got [`AuthError::KeysWanted`] can then be
    /// retried.
    pub fn set_keys(&mut self, issuer: &str, fetched: FetchedKeys, wall_ms: u64) {
        if let Self::On(Providers { open_id: Some(verifier), .. }) = self {
            verifier.set_keys(issuer, fetched, wall_ms);
        }
    }

    /// Authenticates a connection. `method` is the name on the wire, empty or `none` if the client sent none; `tls_cn` is the
    /// common name of a verified client certificate, `peer` the client's `ip:port`.
    ///
    /// # Errors
    /// [`AuthError::KeysWanted`] if an issuer's keys must be fetched first; else [`AuthError`] with the violated rule.
    pub fn authenticate(
        &self,
        method: &str,
        data: &[u8],
        tls_cn: Option<&str>,
        peer: &str,
        wall_ms: u64,
    ) -> Result<Principal, AuthError> {
        let Self::On(providers) = self else { return Ok(Principal::new(ANONYMOUS_ROLE, AuthMethod::Anonymous)) };
        let internal = providers.internal.as_ref().filter(|_| method == "token");
        if let Some(outcome) = internal.and_then(|key| key.verify(data, wall_ms)) {
            return outcome;
        }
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

    /// The verifiers for a SCRAM exchange: those of the password file, else those `of_tenant`, else a decoy. So a tenant cannot
    /// take over a name in the file. `None` if no user can log in with SCRAM.
    pub fn scram_verifiers(
        &self,
        user: &str,
        hash: ScramHash,
        of_tenant: Option<ScramVerifiers>,
    ) -> Option<ScramVerifiers> {
        let Self::On(Providers { basic, internal, .. }) = self else { return None };
        let known = basic.as_ref().and_then(|users| users.scram_verifiers(user, hash)).or(of_tenant);
        known
            .or_else(|| basic.as_ref()?.scram_decoy(user, hash))
            .or_else(|| Some(ScramVerifiers::decoy(hash, internal.as_ref()?.derive("scram").as_ref(), user)))
    }

    /// Returns the users whose lines were removed or changed. Does nothing unless passwords are accepted.
    pub fn reload_passwords(&mut self, users: BasicUsers) -> BTreeSet<String> {
        let Self::On(Providers { basic: Some(own), .. }) = self else { return BTreeSet::new() };
        own.reload(users)
    }

    /// The users of the password file, if passwords are accepted.
    pub fn password_users(&self) -> Option<&BasicUsers> {
        let Self::On(providers) = self else { return None };
        providers.basic.as_ref()
    }
}

/// The method and the data of an HTTP request's `Authorization` header, or else of its client certificate.
///
/// # Errors
/// [`AuthError::BasicMalformed`].
pub fn http_credentials(
    authorization: Option<&str>,
    has_certificate: bool,
) -> Result<(&'static str, Vec<u8>), AuthError> {
    let Some(header) = authorization else { return Ok((if has_certificate { "tls" } else { "" }, Vec::new())) };
    let (scheme, credentials) = header.trim().split_once(' ').unwrap_or((header, ""));
    let credentials = credentials.trim();
    if scheme.eq_ignore_ascii_case("bearer") {
        return Ok(("token", credentials.into()));
    }
    if scheme.eq_ignore_ascii_case("basic") {
        return Ok(("basic", STANDARD.decode(credentials).map_err(|_| AuthError::BasicMalformed)?));
    }
    // Do not echo the scheme: a header without one may be a bare token.
    Ok(("of that header", Vec::new()))
}

impl Providers {
    /// Whether any client can authenticate at all.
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
                // A token from no allowed issuer was meant for the configured keys, so their error is more useful.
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
