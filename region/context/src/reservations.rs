//! The parts of tenants' quotas that creations in progress take, until the metadata view shows their results.

use base::{Mono, TenantName};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

/// An admin request that fails releases nothing, so its reservation expires.
const BRIEF_TIME: Duration = Duration::from_secs(5);

#[derive(Debug)]
struct Reservation {
    amount: usize,
    expires_at: Option<Mono>,
}

impl Reservation {
    fn counts(&self, now: Mono) -> bool {
        self.expires_at.is_none_or(|at| now < at)
    }
}

/// By the name of the thing that is being created. Admin requests hold only a shared reference.
#[derive(Debug)]
pub struct Reservations<N>(RefCell<BTreeMap<TenantName, BTreeMap<N, Reservation>>>);

impl<N> Default for Reservations<N> {
    fn default() -> Self {
        Self(RefCell::default())
    }
}

impl<N: Ord> Reservations<N> {
    /// Until it is released.
    pub fn hold(&self, tenant: &TenantName, name: N, amount: usize) {
        self.0.borrow_mut().entry(tenant.clone()).or_default().insert(name, Reservation { amount, expires_at: None });
    }

    /// For a few seconds at most.
    pub fn hold_briefly(&self, now: Mono, tenant: &TenantName, name: N, amount: usize) {
        let mut all = self.0.borrow_mut();
        let own =
            all.entry(tenant.clone()).or_default().entry(name).or_insert(Reservation { amount, expires_at: Some(now) });
        *own = Reservation { amount: own.amount.max(amount), expires_at: own.expires_at.map(|_| now + BRIEF_TIME) };
    }

    pub fn release(&self, tenant: &TenantName, name: &N) {
        let mut all = self.0.borrow_mut();
        let Some(own) = all.get_mut(tenant) else { return };
        let removed = own.remove(name);
        if removed.is_some() && own.is_empty() {
            all.remove(tenant);
        }
    }

    pub fn amount(&self, now: Mono, tenant: &TenantName, name: &N) -> usize {
        self.0
            .borrow()
            .get(tenant)
            .and_then(|own| own.get(name))
            .filter(|one| one.counts(now))
            .map_or(0, |one| one.amount)
    }

    /// Also drops the tenant's expired reservations.
    pub fn sum(&self, now: Mono, tenant: &TenantName, is_counted: impl Fn(&N) -> bool) -> usize {
        let mut all = self.0.borrow_mut();
        let Some(own) = all.get_mut(tenant) else { return 0 };
        own.retain(|_, one| one.counts(now));
        own.iter().filter(|(name, _)| is_counted(name)).map(|(_, one)| one.amount).sum()
    }

    /// Whether [`Self::hold`] was called for such a name.
    pub fn holds_any(&self, tenant: &TenantName, matches: impl Fn(&N) -> bool) -> bool {
        self.0
            .borrow()
            .get(tenant)
            .is_some_and(|own| own.iter().any(|(name, one)| one.expires_at.is_none() && matches(name)))
    }
}
