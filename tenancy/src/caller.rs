//! Who asks: the role that was proven and, when that is a proxy, the one for whom it asks.
//!
//! **What**  [`admit`] is asked once for every connection and every HTTP request, after the credentials are proven: do the two
//! roles belong together, and is no token of theirs revoked? Rights are asked of both (`authorize`).
//!
//! **Invariants**
//! - I1  a role of `proxyRoles` asks for others only: it names one, and that one is no proxy itself.
//! - I2  whoever is no proxy asks for itself.
//! - I3  a revoked token proves nothing, neither of the proxy nor of the one behind it.
//!
//! **Not here**  Proving credentials (`auth`), what the roles may do (`authorize`).
//!
//! **Tests**  `tests/caller.rs`: the table of pairs; `broker::session` and `admin` for both doors.

use crate::authorize::Authorization;
use crate::directory::Directory;
use crate::revocation::RevokedToken;
use auth::Principal;
use base::ErrorClass;
use std::collections::BTreeSet;

/// Which roles connect for others, and whether their word is enough.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProxyRules {
    /// Pulsar's `proxyRoles`.
    pub roles: BTreeSet<String>,
    /// Pulsar's `authenticateOriginalAuthData`: the credentials of the one behind the proxy are verified here as well.
    pub authenticate_original: bool,
}

/// Who asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caller<'a> {
    /// Whose credentials came with the connection or the request.
    pub principal: &'a Principal,
    /// For whom it asks, when it is a proxy.
    pub original: Option<&'a Principal>,
}

impl<'a> From<&'a Principal> for Caller<'a> {
    fn from(principal: &'a Principal) -> Self {
        Self { principal, original: None }
    }
}

impl<'a> Caller<'a> {
    /// Whom statistics and logs name: the one behind a proxy, as in Pulsar.
    pub fn role(self) -> &'a str {
        &self.original.unwrap_or(self.principal).role
    }

    /// All roles of the client that [`Self::role`] names.
    pub fn roles(self) -> impl Iterator<Item = &'a str> {
        self.original.unwrap_or(self.principal).roles()
    }
}

/// Through which door somebody comes in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interface {
    /// The binary protocol.
    Binary,
    /// The admin API. There a request may name its own role as the original one: Pulsar's proxy repeats it.
    Http,
}

/// Why somebody whose credentials are good is not let in.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallerError {
    #[error(
        "role '{proxy}' is one of proxyRoles and may ask for others only, but no original principal was named: let the \
         proxy pass on who its client is, or use a role that is no proxy"
    )]
    NoOriginalPrincipal { proxy: String },
    #[error(
        "role '{proxy}' asks for '{original}', which is itself one of proxyRoles: give the clients of a proxy roles of \
         their own"
    )]
    OriginalIsProxy { proxy: String, original: String },
    #[error(
        "role '{role}' asks for '{original}', but is not one of proxyRoles: add '{role}' to proxyRoles of the server if \
         it is a proxy, else connect without an original principal"
    )]
    NotAProxy { role: String, original: String },
    #[error(transparent)]
    Revoked(#[from] RevokedToken),
}

impl CallerError {
    pub fn class(&self) -> ErrorClass {
        ErrorClass::Reject
    }
}

/// Decides whether somebody whose credentials were proven at `wall_ms` (Unix milliseconds) may come in.
///
/// # Errors
/// [`CallerError`] with the broken rule and the remedy. Roles that do not belong together are only refused where rights are
/// enforced, as in Pulsar.
pub fn admit(
    directory: &Directory,
    rules: &Authorization,
    proxies: &ProxyRules,
    caller: Caller<'_>,
    interface: Interface,
    wall_ms: u64,
) -> Result<(), CallerError> {
    for principal in std::iter::once(caller.principal).chain(caller.original) {
        directory.revocations().check(principal, wall_ms)?; // I3
    }
    match rules {
        Authorization::Off => Ok(()),
        Authorization::Enforced { .. } => check_pair(&proxies.roles, caller, interface),
    }
}

fn check_pair(proxies: &BTreeSet<String>, caller: Caller<'_>, interface: Interface) -> Result<(), CallerError> {
    let role = &caller.principal.role;
    let original = caller.original.map(|original| &original.role);
    match (proxies.contains(role), original) {
        (true, None) => Err(CallerError::NoOriginalPrincipal { proxy: role.clone() }),
        (true, Some(original)) if proxies.contains(original) => {
            Err(CallerError::OriginalIsProxy { proxy: role.clone(), original: original.clone() }) // I1
        }
        (true, Some(_)) | (false, None) => Ok(()),
        (false, Some(original)) if interface == Interface::Http && original == role => Ok(()),
        (false, Some(original)) => Err(CallerError::NotAProxy { role: role.clone(), original: original.clone() }), // I2
    }
}
