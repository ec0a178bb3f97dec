//! Authenticates a client as a tenant's user, or else with the configured providers.

use crate::BrokerContext;
use crate::reservations::Reservations;
use auth::{AuthError, Principal, ScramHash, ScramVerifiers, SecretGenerator, SecretHashes, UserLogin, UserName};
use std::cell::RefCell;
use std::collections::BTreeMap;

/// The last use of a secret is stored with this precision.
const USE_PRECISION_MS: u64 = 10 * 60 * 1000;

/// The time of a login with each secret of one user, by its id.
pub type SecretUses = BTreeMap<String, u64>;

/// The state of a shard that accepts tenants' users.
pub struct UserLogins {
    pub generator: SecretGenerator,
    pub pending: Reservations<UserName>,
    /// Those that the metadata lacks. Admin requests hold only a shared reference.
    pub uses: RefCell<BTreeMap<UserName, SecretUses>>,
}

impl UserLogins {
    /// `seed` must be fresh system entropy.
    pub fn new(seed: [u8; 32]) -> Self {
        Self { generator: SecretGenerator::new(seed), pending: Reservations::default(), uses: RefCell::default() }
    }
}

impl BrokerContext {
    /// Takes the arguments of [`auth::Authenticator::authenticate`].
    ///
    /// # Errors
    /// [`AuthError`] with the violated rule.
    pub fn authenticate(
        &self,
        method: &str,
        data: &[u8],
        certificate: Option<&str>,
        peer: &str,
        wall_ms: u64,
    ) -> Result<Principal, AuthError> {
        let by_providers = || self.authenticator.authenticate(method, data, certificate, peer, wall_ms);
        let logins = self.user_logins.as_ref().filter(|_| self.authenticator.is_enabled());
        let Some((logins, login)) = logins.zip(UserLogin::parse(method, data)) else {
            let has_users = logins.is_some() && self.directory.users().tenants().next().is_some();
            return by_providers().map_err(|error| match error {
                AuthError::UnknownMethod { .. } if method == "basic" && has_users => AuthError::WrongSecret,
                other => other,
            });
        };
        match self.directory.users().authenticate(&login, wall_ms) {
            Ok((principal, secret)) => {
                if secret.last_used_at.is_none_or(|at| wall_ms.saturating_sub(at) >= USE_PRECISION_MS) {
                    logins
                        .uses
                        .borrow_mut()
                        .entry(login.user)
                        .or_default()
                        .insert(secret.hashes.id().to_owned(), wall_ms);
                }
                Ok(principal)
            }
            Err(AuthError::WrongSecret) if login.is_scram() && self.authenticator.password_users().is_some() => {
                by_providers()
            }
            Err(error) => Err(error),
        }
    }

    /// `None` if no user can log in with SCRAM.
    pub fn scram_verifiers(&self, role: &str, hash: ScramHash) -> Option<ScramVerifiers> {
        let user = UserName::of_role(role).filter(|_| self.user_logins.is_some());
        let hashes = user.iter().flat_map(|user| self.directory.users().secrets(user)).map(|secret| &secret.hashes);
        // Without a password file, a failed proof for another name would count as an anonymous login.
        (user.is_some() || self.authenticator.password_users().is_some())
            .then(|| self.authenticator.scram_verifiers(role, hash, SecretHashes::scram_verifiers(hashes, hash)))?
    }

    /// Whether all nodes know ACLs, and SCRAM credentials that clients have chosen.
    pub fn knows_acls(&self) -> bool {
        self.is_known_by_all_nodes(14)
    }

    /// # Errors
    /// Why this region cannot have tenants' users.
    pub fn require_users(&self) -> Result<&UserLogins, &'static str> {
        if !self.is_known_by_all_nodes(13) {
            return Err("a node of this region has an older version, which knows no users: upgrade every node");
        }
        self.user_logins
            .as_ref()
            .ok_or("this server accepts no secrets of users: add token or basic to its authentication_providers")
    }
}
