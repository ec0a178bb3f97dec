//! The rate pools of roles. Like a tenant's pool, each holds this shard's share of a regional rate.
//!
//! A default quota applies to any number of roles, so a pool exists only while its role has traffic or debt.
//!
//! A subscription that finds a role's dispatch rate used up gets a *turn*: it may send one entry once the debt of that moment is
//! paid, whatever is charged meanwhile. So no topic or protocol of the role starves another.
//!
//! **Tests**  `region/broker/src/session/tests/role_quotas.rs`.

use super::pools::PoolName;
use api::io::ConnId;
use api::usage::Amount;
use base::{FixedMap, Mono, OwnerId, TenantName};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tenancy::{Direction, Directory, Rate, RoleQuotas, SharedRate, Thousandths};

const REPORTS_PER_STEP: usize = 500;
/// Reports are due at multiples of this, so that they share frames.
const REPORT_GRID_NS: u64 = 100_000_000;
/// A host that charges again this soon after its wait has ended was held back by the quota.
const HOST_LAG_MAX: Duration = Duration::from_millis(50);

/// A topic's slot and the number of one of its subscriptions.
pub type SubscriptionKey = (OwnerId, u32);

#[derive(Debug)]
struct RolePool {
    /// By [`Direction`], like the next.
    rates: [SharedRate; 2],
    hosts_wait_until: [Option<Mono>; 2],
    turns: BTreeMap<SubscriptionKey, Mono>,
}

impl RolePool {
    fn reconfigure(&mut self, now: Mono, totals: [Rate; 2]) {
        self.rates.iter_mut().zip(totals).for_each(|(rate, total)| rate.reconfigure(now, total));
    }
}

#[derive(Debug, Default)]
struct TenantRoles {
    quotas: Arc<RoleQuotas>,
    pools: BTreeMap<Arc<str>, RolePool>,
}

#[derive(Debug, Default)]
pub struct RolePools {
    /// Only those that have quotas or pools.
    tenants: BTreeMap<TenantName, TenantRoles>,
    roles: FixedMap<ConnId, Arc<str>>,
    /// One for each pool.
    reports: BTreeSet<(Mono, TenantName, Arc<str>)>,
    wakeups: BTreeSet<(Mono, SubscriptionKey)>,
}

fn next_report_after(now: Mono) -> Mono {
    Mono(now.0 - now.0 % REPORT_GRID_NS) + SharedRate::REPORT_INTERVAL
}

impl RolePools {
    /// Applies a changed or deleted tenant record.
    pub fn update(&mut self, now: Mono, tenant: &TenantName, directory: &Directory) {
        let quotas = directory.tenant(tenant).and_then(|info| info.role_quotas.clone()).unwrap_or_default();
        let own = self.tenants.entry(tenant.clone()).or_default();
        if *own.quotas != quotas {
            for (role, pool) in &mut own.pools {
                pool.reconfigure(now, quotas.rates(role).unwrap_or_default());
                for (key, at) in std::mem::take(&mut pool.turns) {
                    self.wakeups.remove(&(at, key));
                    self.wakeups.insert((now, key));
                }
            }
            own.quotas = Arc::new(quotas);
        }
        self.remove_if_unused(tenant);
    }

    fn remove_if_unused(&mut self, tenant: &TenantName) {
        if self.tenants.get(tenant).is_some_and(|own| own.quotas.is_empty() && own.pools.is_empty()) {
            self.tenants.remove(tenant);
        }
    }

    /// The same allocation until they change.
    pub fn quotas(&self, tenant: &TenantName) -> Option<&Arc<RoleQuotas>> {
        self.tenants.get(tenant).map(|own| &own.quotas).filter(|quotas| !quotas.is_empty())
    }

    pub fn set_role(&mut self, conn: ConnId, role: &str) {
        self.roles.entry(conn).or_insert_with(|| role.into());
    }

    pub fn close(&mut self, conn: ConnId) {
        self.roles.remove(&conn);
    }

    /// `None` if no quota of this tenant can apply to the connection.
    pub(super) fn role_of(&self, tenant: &TenantName, conn: ConnId) -> Option<&Arc<str>> {
        self.quotas(tenant).and_then(|_| self.roles.get(&conn))
    }

    fn pool(&self, tenant: &TenantName, role: &str) -> Option<&RolePool> {
        self.tenants.get(tenant)?.pools.get(role)
    }

    /// `None` for a role without limits.
    fn open(&mut self, now: Mono, tenant: &TenantName, role: &Arc<str>) -> Option<&mut RolePool> {
        let own = self.tenants.get_mut(tenant)?;
        if !own.pools.contains_key(role) {
            let totals = own.quotas.rates(role)?;
            let rates = [(); 2].map(|()| SharedRate::new(now));
            let mut pool = RolePool { rates, hosts_wait_until: [None; 2], turns: BTreeMap::new() };
            pool.reconfigure(now, totals);
            own.pools.insert(Arc::clone(role), pool);
            self.reports.insert((next_report_after(now), tenant.clone(), Arc::clone(role)));
        }
        own.pools.get_mut(role)
    }

    pub(super) fn publish_rate(&mut self, now: Mono, tenant: &TenantName, role: &Arc<str>) -> Option<&mut SharedRate> {
        Some(&mut self.open(now, tenant, role)?.rates[Direction::Publish as usize])
    }

    /// Until when the subscription may send nothing to the role.
    pub(super) fn dispatch_wait(
        &self,
        now: Mono,
        tenant: &TenantName,
        role: &str,
        key: SubscriptionKey,
    ) -> Option<Mono> {
        let pool = self.pool(tenant, role)?;
        let paid_at = pool.rates[Direction::Dispatch as usize].wait_until(now);
        Some(pool.turns.get(&key).map_or(paid_at, |turn| paid_at.min(*turn))).filter(|until| *until > now)
    }

    /// Ends the subscription's turn, and returns the rate to charge.
    pub(super) fn take_turn(
        &mut self,
        now: Mono,
        tenant: &TenantName,
        conn: ConnId,
        key: SubscriptionKey,
    ) -> Option<&mut SharedRate> {
        let role = Arc::clone(self.role_of(tenant, conn)?);
        let pool = self.open(now, tenant, &role)?;
        pool.turns.remove(&key);
        Some(&mut pool.rates[Direction::Dispatch as usize])
    }

    /// Returns when the subscription is woken.
    pub(super) fn await_turn(&mut self, now: Mono, tenant: &TenantName, role: &Arc<str>, key: SubscriptionKey) -> Mono {
        let Some(pool) = self.open(now, tenant, role) else { return now };
        let paid_at = pool.rates[Direction::Dispatch as usize].wait_until(now);
        let at = *pool.turns.entry(key).or_insert(paid_at);
        self.wakeups.insert((at, key));
        at
    }

    /// Returns when the role's debt is paid, and whether the quota has held this traffic back.
    pub(super) fn charge_host(
        &mut self,
        now: Mono,
        (tenant, role): (&TenantName, &Arc<str>),
        direction: Direction,
        Amount(messages, bytes): Amount,
    ) -> Option<(Mono, bool)> {
        let pool = self.open(now, tenant, role)?;
        let rate = &mut pool.rates[direction as usize];
        rate.reserve(now, u32::try_from(messages).unwrap_or(u32::MAX), bytes);
        let until = Some(rate.wait_until(now)).filter(|until| *until > now)?;
        let before = pool.hosts_wait_until[direction as usize].replace(until);
        Some((until, before.is_some_and(|before| now < before + HOST_LAG_MAX)))
    }

    /// For a read that cannot wait. Returns false, and charges nothing, while the role is in debt.
    pub fn try_charge_read(&mut self, now: Mono, tenant: &TenantName, role: &Arc<str>, bytes: u64) -> bool {
        let Some(pool) = self.open(now, tenant, role) else { return true };
        let rate = &mut pool.rates[Direction::Dispatch as usize];
        let is_paid = rate.wait_until(now) <= now;
        if is_paid {
            rate.reserve(now, 1, bytes);
        }
        is_paid
    }

    /// When to call [`Self::take_wakeup`].
    pub fn next_wakeup(&self) -> Option<Mono> {
        self.wakeups.first().map(|(at, _)| *at)
    }

    /// A subscription whose turn has come.
    pub fn take_wakeup(&mut self, now: Mono) -> Option<SubscriptionKey> {
        self.next_wakeup().filter(|at| *at <= now)?;
        self.wakeups.pop_first().map(|(_, key)| key)
    }

    pub fn next_report(&self) -> Option<Mono> {
        self.reports.first().map(|(at, ..)| *at)
    }

    /// The usage of the pools whose reports are due. Removes the idle ones among them.
    pub fn take_usage(&mut self, now: Mono) -> Vec<(PoolName, [Thousandths; 2])> {
        let mut used = Vec::new();
        while used.len() < REPORTS_PER_STEP
            && self.next_report().is_some_and(|at| at <= now)
            && let Some((_, tenant, role)) = self.reports.pop_first()
            && let Some(own) = self.tenants.get_mut(&tenant)
            && let Some(pool) = own.pools.get_mut(&role)
        {
            let both = pool.rates.each_mut().map(|rate| rate.take_report(now));
            pool.turns.retain(|_, at| now < *at + SharedRate::REPORT_INTERVAL);
            if both == [[0; 2]; 2] && pool.turns.is_empty() && pool.rates.iter().all(|rate| rate.wait_until(now) <= now)
            {
                own.pools.remove(&role);
                self.remove_if_unused(&tenant);
            } else {
                self.reports.insert((next_report_after(now), tenant.clone(), Arc::clone(&role)));
            }
            used.push((PoolName::Role(tenant, role), both));
        }
        used
    }

    /// The publish and dispatch rates of a pool that exists on this shard.
    pub fn rates(&mut self, tenant: &TenantName, role: &str) -> Option<[&mut SharedRate; 2]> {
        Some(self.tenants.get_mut(tenant)?.pools.get_mut(role)?.rates.each_mut())
    }
}
