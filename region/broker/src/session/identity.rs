//! Who a connection is: its own credentials or, behind a proxy, also those of the one for whom the proxy connects.
//!
//! **What**  The credentials of a client become a [`ConnIdentity`], by Pulsar's rules. It says whose rights
//! count, and whose credentials are watched until they end.
//!
//! **Invariants**
//! - I1  the credentials of a proxy are not watched while those of its client are: the proxy stands between many clients and
//!   the broker, and only its client can answer a challenge.
//!
//! **Not here**  Commands and answers (`connect`), whether the two roles belong together (`tenancy::admit`).

use crate::io::ConnInfo;
use crate::request::Credentials;
use ::auth::{AuditCaller, AuthError, AuthMethod, AuthSession, Authenticator, Principal, RefreshSupport};
use tenancy::{Caller, ProxyRules};

/// A proven connection.
#[derive(Debug)]
pub(crate) enum ConnIdentity {
    /// The client itself.
    Direct(AuthSession),
    /// A proxy that only says for whom it connects.
    Proxied { proxy: AuthSession, original: Principal },
    /// A proxy that passed its client's credentials on, which were verified here.
    ProxiedVerified { proxy: Principal, original: AuthSession },
}

impl ConnIdentity {
    /// Verifies what a client brings. `refresh`: whether it can be asked for new credentials.
    ///
    /// # Errors
    /// [`AuthError`] with the broken rule.
    pub(crate) fn authenticate(
        authenticator: &Authenticator,
        credentials: &Credentials,
        refresh: RefreshSupport,
        info: &ConnInfo,
        proxies: &ProxyRules,
        wall_ms: u64,
    ) -> Result<Self, AuthError> {
        let Credentials { method, data, .. } = credentials;
        let certificate = info.tls_common_name.as_deref();
        let principal = authenticator.authenticate(method, data, certificate, &info.peer, wall_ms)?;
        let original = credentials.original_principal.as_deref().filter(|role| !role.trim().is_empty());
        let Some(original) = original.filter(|_| authenticator.is_enabled()) else {
            return Ok(Self::Direct(AuthSession::new(principal, refresh)));
        };
        if !proxies.authenticate_original {
            // The client behind cannot be asked for new credentials when those of the proxy end.
            let proxy = AuthSession::new(principal, RefreshSupport::Unsupported);
            return Ok(Self::Proxied { proxy, original: Principal::new(original, AuthMethod::Anonymous) });
        }
        let method = credentials.original_method.as_deref().unwrap_or_default();
        let data = credentials.original_data.as_deref().unwrap_or_default();
        // The certificate of this connection is the proxy's: it proves nothing of who is behind.
        let original = authenticator.authenticate(method, data.as_bytes(), None, &info.peer, wall_ms)?;
        Ok(Self::ProxiedVerified { proxy: principal, original: AuthSession::new(original, refresh) })
    }

    /// Whose rights count.
    pub(crate) fn caller(&self) -> Caller<'_> {
        match self {
            Self::Direct(auth) => Caller::from(auth.principal()),
            Self::Proxied { proxy, original } => Caller { principal: proxy.principal(), original: Some(original) },
            Self::ProxiedVerified { proxy, original } => {
                Caller { principal: proxy, original: Some(original.principal()) }
            }
        }
    }

    /// The credentials that end and may be renewed (I1).
    pub(crate) fn expiring_session(&mut self) -> &mut AuthSession {
        match self {
            Self::Direct(auth) | Self::Proxied { proxy: auth, .. } | Self::ProxiedVerified { original: auth, .. } => {
                auth
            }
        }
    }

    /// Verifies a client's answer to a challenge and takes it over.
    ///
    /// # Errors
    /// [`AuthError`] with the broken rule, or because it is another role's.
    pub(crate) fn renew(
        &mut self,
        authenticator: &Authenticator,
        data: &[u8],
        info: &ConnInfo,
        wall_ms: u64,
    ) -> Result<(), AuthError> {
        let certificate = info.tls_common_name.as_deref().filter(|_| !matches!(self, Self::ProxiedVerified { .. }));
        let watched = self.expiring_session();
        // The method is that of the login, whatever the answer names, as in Pulsar.
        let method = watched.principal().method.as_str();
        watched.refresh(authenticator.authenticate(method, data, certificate, &info.peer, wall_ms)?)
    }
}

/// What the audit log says of somebody with proven credentials, or of nobody.
pub(crate) fn audit_caller(caller: Option<Caller<'_>>) -> AuditCaller {
    let original = caller.and_then(|caller| caller.original).map(|original| original.role.as_str());
    AuditCaller::of(caller.map(|caller| caller.principal)).on_behalf_of(original)
}

/// The same of somebody whose credentials were refused.
pub(crate) fn claimed_caller(credentials: &Credentials, certificate: Option<&str>) -> AuditCaller {
    let caller = AuditCaller::claiming(&credentials.method, &credentials.data, certificate);
    caller.on_behalf_of(credentials.original_principal.as_deref())
}
