//! The caller of a request: the authenticated role and, for a proxy, the original principal.
//!
//! [`admit`] runs once per connection and per HTTP request, after authentication. It checks that the two roles are a valid pair
//! and that neither token is revoked. Both roles need the permissions (`authorize`).
//!
//! **Invariants**
//! - I1  a role in `proxyRoles` acts only for others: it names an original principal, which is not itself a proxy.
//! - I2  any other role acts only for itself.
//! - I3  a revoked token authenticates neither the proxy nor the original principal.
//!
//! **Out of scope**  Authentication (`auth`), permissions (`authorize`).
//!
//! **Tests**  `tests/caller.rs`: the table of pairs; `broker::session` and `admin` for both interfaces.

use crate::directory::Directory;
use crate::revocation::RevokedToken;
use auth::{InternalIdentity, Principal};
use std::collections::BTreeSet;

/// Which roles are proxies, and whether the original principal must authenticate too.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProxyRules {
    /// Pulsar's `proxyRoles`.
    pub roles: BTreeSet<String>,
    /// Pulsar's `authenticateOriginalAuthData`: the original principal's credentials are verified here as well.
    pub authenticate_original: bool,
}

/// The identities behind a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caller<'a> {
    /// The principal whose credentials came with the connection or request.
    pub principal: &'a Principal,
    /// The original principal, if `principal` is a proxy.
    pub original: Option<&'a Principal>,
}

impl<'a> From<&'a Principal> for Caller<'a> {
    fn from(principal: &'a Principal) -> Self {
        Self { principal, original: None }
    }
}

/// A [`Caller`] for a request that waits.
#[derive(Clone, Debug)]
pub struct OwnedCaller {
    principal: Principal,
    original: Option<Principal>,
}

impl From<Caller<'_>> for OwnedCaller {
    fn from(caller: Caller<'_>) -> Self {
        Self { principal: caller.principal.clone(), original: caller.original.cloned() }
    }
}

impl OwnedCaller {
    pub fn as_caller(&self) -> Caller<'_> {
        Caller { principal: &self.principal, original: self.original.as_ref() }
    }
}

impl<'a> Caller<'a> {
    /// The role shown in stats and logs: behind a proxy the original principal, as in Pulsar.
    pub fn role(self) -> &'a str {
        &self.original.unwrap_or(self.principal).role
    }

    /// The name under which a limit per role counts it. A tenant's users share one, because it can create any number of them.
    pub fn account(self) -> String {
        let user = self.original.unwrap_or(self.principal).user();
        user.map_or_else(|| self.role().to_owned(), |user| format!("{}.*", user.tenant()))
    }

    /// All roles of the client that [`Self::role`] names.
    pub fn roles(self) -> impl Iterator<Item = &'a str> {
        self.original.unwrap_or(self.principal).roles()
    }
}

/// The interface on which a request arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interface {
    /// The binary protocol.
    Binary,
    /// The admin API. There a request may name its own role as the original one: Pulsar's proxy repeats it.
    Http,
}

/// Why an authenticated caller is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallerError {
    #[error(
        "role '{proxy}' is one of proxyRoles and may only act for other roles, but no original principal was named: \
         configure the proxy to forward its client's role, or use a role that is not a proxy"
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
    #[error("user {role} was deleted, or the secret of this connection has expired: connect with a valid secret")]
    SecretEnded { role: String },
    #[error(transparent)]
    Revoked(#[from] RevokedToken),
}

/// Decides whether to accept a caller that authenticated at `wall_ms` (Unix milliseconds).
///
/// # Errors
/// [`CallerError`] with the violated rule and the remedy. As in Pulsar, an invalid pair of roles is rejected only if
/// authorization is enforced.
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
        if !directory.users().is_current(principal, wall_ms) {
            return Err(CallerError::SecretEnded { role: principal.role.clone() });
        }
    }
    match rules {
        Authorization::Off => Ok(()),
        Authorization::Enforced { .. } => check_pair(&proxies.roles, caller, interface),
    }
}

fn check_pair(proxies: &BTreeSet<String>, caller: Caller<'_>, interface: Interface) -> Result<(), CallerError> {
    let role = &caller.principal.role;
    let original = caller.original.map(|original| &original.role);
    match (caller.principal.user().is_none() && proxies.contains(role), original) {
        (true, None) => Err(CallerError::NoOriginalPrincipal { proxy: role.clone() }),
        (true, Some(original)) if proxies.contains(original) => {
            Err(CallerError::OriginalIsProxy { proxy: role.clone(), original: original.clone() }) // I1
        }
        (true, Some(_)) | (false, None) => Ok(()),
        (false, Some(original)) if interface == Interface::Http && original == role => Ok(()),
        (false, Some(original)) => Err(CallerError::NotAProxy { role: role.clone(), original: original.clone() }), // I2
    }
}

/// Whether authorization is enforced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Authorization {
    /// Every operation is allowed.
    Off,
    Enforced {
        super_users: BTreeSet<String>,
    },
}

impl Authorization {
    /// Whether authorization is enforced and the caller, including any original principal, is a super user.
    pub fn is_super_user(&self, caller: Option<Caller<'_>>) -> bool {
        let (Self::Enforced { super_users }, Some(Caller { principal, original })) = (self, caller) else {
            return false;
        };
        original.into_iter().chain([principal]).all(|one| is_super_user(super_users, one))
    }
}

pub(crate) fn is_super_user(super_users: &BTreeSet<String>, principal: &Principal) -> bool {
    matches!(principal.internal.as_deref(), Some(InternalIdentity::Worker)) || principal.is_listed_in(super_users)
}
