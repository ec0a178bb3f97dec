//! The users that tenants have created, as this node's view of the metadata has them (ADR 0046).
//!
//! **Out of scope**  Secrets and their hashes (`auth`); what a user may do (`authorize`).
//!
//! **Tests**  `region/admin/src/tests/users.rs`, `region/broker/src/topic_tests/users.rs`.

pub(crate) mod record;

use auth::{AuthError, Principal, UserLogin, UserName};
use base::TenantName;
use record::{UserRecord, UserSecret};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// For a tenant without the quota `maxUsers`.
pub const USERS_DEFAULT_MAX: u32 = 10_000;
/// Per tenant; older ones are deleted.
pub const USER_TOMBSTONES_MAX: usize = 10_000;

#[derive(Debug, Default)]
struct TenantUsers {
    records: BTreeMap<Box<str>, UserRecord>,
    /// By the time of the deletion.
    tombstones: BTreeSet<(u64, Box<str>)>,
    digest: u64,
}

#[derive(Debug, Default)]
pub struct Users {
    tenants: BTreeMap<TenantName, TenantUsers>,
    /// How many secrets expire at each time.
    expiries: BTreeMap<u64, usize>,
}

impl Users {
    pub(crate) fn set(&mut self, user: &UserName, record: Option<UserRecord>) {
        let own = self.tenants.entry(user.tenant().clone()).or_default();
        let name = user.name();
        if let Some(old) = own.records.remove(name) {
            own.digest ^= old.digest(name);
            old.deleted_at.into_iter().for_each(|at| _ = own.tombstones.remove(&(at, name.into())));
            for at in old.secrets.iter().filter_map(|secret| secret.expires_at) {
                let others = self.expiries.remove(&at).filter(|count| *count > 1);
                self.expiries.extend(others.map(|count| (at, count - 1)));
            }
        }
        if let Some(mut new) = record {
            own.digest ^= new.digest(name);
            own.tombstones.extend(new.deleted_at.map(|at| (at, name.into())));
            for at in new.secrets.iter().filter_map(|secret| secret.expires_at) {
                *self.expiries.entry(at).or_default() += 1;
            }
            new.secrets.shrink_to_fit();
            own.records.insert(name.into(), new);
        } else if own.records.is_empty() {
            self.tenants.remove(user.tenant());
        }
    }

    /// The user's record, or its tombstone.
    pub fn get(&self, user: &UserName) -> Option<&UserRecord> {
        self.tenants.get(user.tenant())?.records.get(user.name())
    }

    pub fn secrets(&self, user: &UserName) -> impl Iterator<Item = &UserSecret> + use<'_> {
        self.get(user).into_iter().flat_map(|record| &record.secrets)
    }

    /// The tenants that have users or tombstones.
    pub fn tenants(&self) -> impl Iterator<Item = &TenantName> {
        self.tenants.keys()
    }

    /// A tenant's records and tombstones, by name.
    pub fn after<'a>(
        &'a self,
        tenant: &TenantName,
        after: &str,
    ) -> impl Iterator<Item = (&'a str, &'a UserRecord)> + use<'a> {
        let later =
            self.tenants.get(tenant).map(|own| own.records.range::<str, _>((Bound::Excluded(after), Bound::Unbounded)));
        later.into_iter().flatten().map(|(name, record)| (&**name, record))
    }

    pub fn count(&self, tenant: &TenantName) -> usize {
        self.tenants.get(tenant).map_or(0, |own| own.records.len() - own.tombstones.len())
    }

    pub fn digest(&self, tenant: &TenantName) -> u64 {
        self.tenants.get(tenant).map_or(0, |own| own.digest)
    }

    /// The time and the name of the tenant's oldest tombstone, if it has at least `count`.
    pub fn oldest_tombstone(&self, tenant: &TenantName, count: usize) -> Option<(u64, &str)> {
        let (at, name) = self.tenants.get(tenant).filter(|own| own.tombstones.len() >= count)?.tombstones.first()?;
        Some((*at, name))
    }

    /// The first time after `after_ms` at which a secret expires.
    pub fn next_expiry(&self, after_ms: u64) -> Option<u64> {
        self.expiries.range((Bound::Excluded(after_ms), Bound::Unbounded)).next().map(|(at, _)| *at)
    }

    /// Every form of login counts as a token, so that revocations cover all of them. The principal has no expiry, because a
    /// rotation changes that: see [`Self::is_current`].
    ///
    /// # Errors
    /// The same for an unknown user as for a wrong secret.
    pub fn authenticate(&self, login: &UserLogin<'_>, now_ms: u64) -> Result<(Principal, &UserSecret), AuthError> {
        let secret =
            self.secrets(&login.user).find(|secret| login.matches(&secret.hashes)).ok_or(AuthError::WrongSecret)?;
        if !secret.is_valid(now_ms) {
            return Err(AuthError::SecretExpired { role: login.user.to_string() });
        }
        Ok((secret.principal(&login.user), secret))
    }

    /// Whether a user's secret has reached its expiry or the end of an overlap, as opposed to being ended at once.
    pub fn has_expired(&self, principal: &Principal, now_ms: u64) -> bool {
        let is_own = |secret: &&UserSecret| principal.token_id.as_deref() == Some(secret.hashes.id());
        let expiry = principal.user().and_then(|user| self.secrets(user).find(is_own)?.expires_at);
        expiry.is_some_and(|at| (1..=now_ms).contains(&at))
    }

    /// False for a user whose secret is no longer valid.
    pub(crate) fn is_current(&self, principal: &Principal, now_ms: u64) -> bool {
        let is_own = |secret: &UserSecret| principal.token_id.as_deref() == Some(secret.hashes.id());
        principal.user().is_none_or(|user| self.secrets(user).any(|secret| is_own(secret) && secret.is_valid(now_ms)))
    }
}
