//! Authenticates a client as a tenant's user, or else with the configured providers.

use crate::BrokerContext;
use crate::reservations::Reservations;
use auth::{
    AuthError, PasswordChecker, Principal, ScramHash, ScramVerifiers, SecretGenerator, SecretHashes, UserLogin,
    UserName,
};
use base::TenantName;
use std::cell::RefCell;
use std::collections::BTreeMap;
use tenancy::UserSecret;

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
    passwords: PasswordChecker,
}

impl UserLogins {
    /// `seed` must be fresh system entropy.
    pub fn new(seed: [u8; 32]) -> Self {
        Self {
            generator: SecretGenerator::new(seed),
            pending: Reservations::default(),
            uses: RefCell::default(),
            passwords: PasswordChecker::default(),
        }
    }

    fn note_use(&self, user: UserName, secret: &UserSecret, wall_ms: u64) {
        if secret.last_used_at.is_none_or(|at| wall_ms.saturating_sub(at) >= USE_PRECISION_MS) {
            self.uses.borrow_mut().entry(user).or_default().insert(secret.hashes.id().to_owned(), wall_ms);
        }
    }
}

/// The name and the password of `basic` credentials.
fn split_password(data: &[u8]) -> (&str, &str) {
    std::str::from_utf8(data).ok().and_then(|text| text.split_once(':')).unwrap_or_default()
}

/// A name without a tenant is in `public`, like a virtual host.
fn possible_users(name: &str) -> impl Iterator<Item = UserName> {
    UserName::splits(name)
        .chain(TenantName::parse("public").ok().map(|tenant| (tenant, name)))
        .filter_map(|(tenant, name)| UserName::escaped(tenant, name).ok())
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
        let error = match self.check_credentials(method, data, certificate, peer, wall_ms) {
            Ok(principal) => return Ok(principal),
            Err(error) => error,
        };
        let may_be_lost =
            matches!(error, AuthError::WrongSecret | AuthError::WrongPassword | AuthError::UnknownMethod { .. });
        // Clients give up after a rejection, instead of trying their other regions.
        match may_be_lost.then(|| self.lost_tenant_of(method, data)).flatten() {
            Some(tenant) => Err(AuthError::UsersLost { tenant: tenant.to_string() }),
            None => Err(error),
        }
    }

    /// The tenant whose user these credentials name, if this region has lost it.
    fn lost_tenant_of(&self, method: &str, data: &[u8]) -> Option<TenantName> {
        self.user_logins.as_ref()?;
        let tenants: Vec<TenantName> = match UserLogin::parse(method, data) {
            Some(login) => vec![login.user.tenant().clone()],
            None if method == "basic" => {
                possible_users(split_password(data).0).map(|user| user.tenant().clone()).collect()
            }
            None => return None,
        };
        tenants.into_iter().find(|tenant| self.has_lost_tenant(tenant))
    }

    fn check_credentials(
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
            return match logins.filter(|_| method == "basic" && self.directory.users().tenants().next().is_some()) {
                Some(logins) => self.authenticate_password(logins, data, peer, wall_ms),
                None => by_providers(),
            };
        };
        match self.directory.users().authenticate(&login, wall_ms) {
            Ok((principal, secret)) => {
                logins.note_use(login.user, secret, wall_ms);
                Ok(principal)
            }
            Err(AuthError::WrongSecret) if login.is_scram() && self.authenticator.password_users().is_some() => {
                by_providers()
            }
            Err(error) => Err(error),
        }
    }

    /// A name in the password file is never a tenant's user.
    fn authenticate_password(
        &self,
        logins: &UserLogins,
        data: &[u8],
        peer: &str,
        wall_ms: u64,
    ) -> Result<Principal, AuthError> {
        let (name, password) = split_password(data);
        let file = self.authenticator.password_users();
        let mut has_password = false;
        // A name with dots can be that of users in several tenants, and none of them may lock out another.
        let users = possible_users(name).filter(|_| file.is_none_or(|file| !file.contains(name)));
        for user in users {
            for secret in self.directory.users().secrets(&user).filter(|secret| secret.is_valid(wall_ms)) {
                let Some(stored) = secret.hashes.password() else { continue };
                has_password = true;
                if logins.passwords.check(Some(&stored), name, password, peer, wall_ms)? {
                    logins.note_use(user.clone(), secret, wall_ms);
                    return Ok(secret.principal(&user));
                }
            }
        }
        // An unknown user gets the same error as a wrong password, after the same time.
        if has_password {
            return Err(if file.is_some() { AuthError::WrongPassword } else { AuthError::WrongSecret });
        }
        match self.authenticator.authenticate("basic", data, None, peer, wall_ms) {
            Err(AuthError::UnknownMethod { .. }) => {
                logins.passwords.check(None, name, password, peer, wall_ms)?;
                Err(AuthError::WrongSecret)
            }
            other => other,
        }
    }

    /// While logins wait for a password check, new ones cannot overtake them.
    pub fn set_logins_waiting(&self, are_waiting: bool) {
        if let Some(logins) = &self.user_logins {
            logins.passwords.set_logins_waiting(are_waiting);
        }
        if let Some(file) = self.authenticator.password_users() {
            file.set_logins_waiting(are_waiting);
        }
    }

    /// Whether all nodes accept the passwords that admins have chosen.
    pub fn knows_passwords(&self) -> bool {
        self.is_known_by_all_nodes(15)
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
