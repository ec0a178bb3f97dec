//! One account per tenant for the state that a node holds (ADR 0048).
//!
//! Each holder of state reports its size through a [`Charge`], and asks the [`Account`] before it grows. All shards and services of
//! a process share the accounts. A check reserves nothing, so each holder can exceed a limit by what it adds in one step.
//!
//! **Invariants**
//! - I1  an account's use is the sum of its live charges.
//! - I2  a tenant with few clients can connect another at any use, so that it can consume and delete.
//! - I3  memory pressure restricts only the largest tenants, and none within its guaranteed share.

#[cfg(test)]
mod tests;

use crate::object_limits::{LimitValues, ObjectLimits};
use base::{Mono, TenantName};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Beyond its limit, a tenant has one reserve for traffic and one for clients. Each is this part of the limit, or the minimum.
const RESERVE_DIVISOR: u64 = 16;
const RESERVE_BYTES_MIN: u64 = 2 << 20;
/// Each tenant is guaranteed an equal share of the pool, as if there were at least this many.
const SHARES_MIN: u64 = 24;
/// A refusal after a gap of this length starts a new period.
const PERIOD_GAP: Duration = Duration::from_secs(5);

/// What holds the memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemoryKind {
    /// Connections, producers, consumers and the members of groups.
    Clients,
    /// Loaded topics and their subscriptions, and the summaries of evicted ones.
    Topics,
    Mqtt,
    Amqp,
    Groups,
    Transactions,
    /// What subscriptions track of single entries, and their properties.
    Subscriptions,
    Delays,
    /// Its records in the view of the metadata, which every node holds.
    Metadata,
}

/// In the order of [`MemoryKind`].
const KIND_NAMES: [&str; 9] =
    ["clients", "topics", "mqtt", "amqp", "groups", "transactions", "subscriptions", "delays", "metadata"];

/// What a holder wants to add. A tenant that keeps growing is refused these in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Growth {
    /// Data that can be read again.
    Cache,
    /// State that is also written to a log, so the storage quota applies too.
    Durable,
    /// A message in a log. Only the storage quota applies.
    Stored,
    /// State that counts only as memory.
    Memory,
    /// Messages on their way through existing state.
    Traffic,
    Client,
}

impl Growth {
    pub fn state(is_durable: bool) -> Self {
        if is_durable { Self::Durable } else { Self::Memory }
    }
}

/// The limit that refuses growth.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StateLimit {
    Storage,
    Memory,
    /// The node is at its memory limit, and the tenant is among the largest.
    Pressure,
}

impl StateLimit {
    pub fn name(self) -> &'static str {
        match self {
            Self::Storage => "maxStoredBytes",
            Self::Memory => "maxMemoryBytes",
            Self::Pressure => "memoryPressure",
        }
    }

    pub fn remedy(self, tenant: &str) -> String {
        let raise = |key| format!("have a super user run: meridian admin tenants update {tenant} --quota {key}=N");
        let other = match self {
            Self::Storage => raise("stored-bytes"),
            Self::Memory => raise("memory"),
            Self::Pressure => "raise the node's --memory-limit".to_owned(),
        };
        format!("consume, delete unused state, or {other}")
    }
}

/// The tenants that memory pressure restricts. One within its guaranteed share never is (I3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restriction {
    None,
    /// Those that use more than half as much as the largest.
    Largest,
    AboveShare,
}

/// A limit that forbids growth now, and the text for the client.
#[derive(Clone, Debug)]
pub struct GrowthRefusal {
    pub limit: StateLimit,
    pub text: String,
}

/// The refusals by one limit.
#[derive(Clone, Copy, Debug, Default)]
pub struct Refusals {
    pub total: u64,
    /// The number, the first and the last of the latest period.
    pub count: u64,
    pub since: Mono,
    pub last: Mono,
}

/// What the metadata says of a tenant. A limit of 0 is unset.
#[derive(Clone, Copy, Debug, Default)]
pub struct AccountQuotas {
    pub memory_bytes_max: u64,
    pub stored_bytes_max: u64,
    /// In the whole region, about a second ago.
    pub stored_bytes: u64,
}

/// The memory that all tenants share.
#[derive(Debug, Default)]
struct Pool {
    /// `None` is unlimited.
    size: Option<u64>,
    used: AtomicU64,
    /// Those that hold more than metadata, at the last review.
    tenants: AtomicU64,
    /// At the last review, the region had no second tenant to keep room for.
    is_unshared: AtomicBool,
    limits: ObjectLimits,
}

impl Pool {
    fn guaranteed(&self) -> u64 {
        self.size.unwrap_or(u64::MAX) / self.tenants.load(Relaxed).max(SHARES_MIN)
    }
}

#[derive(Debug, Default)]
struct Shared {
    tenant: String,
    pool: Arc<Pool>,
    exists: AtomicBool,
    memory: [AtomicU64; KIND_NAMES.len()],
    /// The rows of its tables on this node, which `stored` shows only later.
    rows: AtomicU64,
    stored: AtomicU64,
    memory_max: AtomicU64,
    stored_max: AtomicU64,
    /// Its use when memory pressure restricted it, or 0.
    restricted_at: AtomicU64,
    refusals: Mutex<BTreeMap<StateLimit, Refusals>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn cache_limit(memory_limit: u64) -> u64 {
    memory_limit / 4 * 3
}

fn if_set(value: &AtomicU64) -> Option<u64> {
    Some(value.load(Relaxed)).filter(|value| *value > 0)
}

/// A handle to one tenant's account. The default one has no limits.
#[derive(Clone, Debug, Default)]
pub struct Account(Arc<Shared>);

impl Account {
    /// `None` for a deleted tenant.
    pub fn configure(&self, quotas: Option<AccountQuotas>) {
        self.0.exists.store(quotas.is_some(), Relaxed);
        let AccountQuotas { memory_bytes_max, stored_bytes_max, stored_bytes } = quotas.unwrap_or_default();
        self.0.memory_max.store(memory_bytes_max, Relaxed);
        self.0.stored_max.store(stored_bytes_max, Relaxed);
        self.0.stored.store(stored_bytes, Relaxed);
        if quotas.is_none() {
            lock(&self.0.refusals).clear();
        }
    }

    pub fn charge(&self, kind: MemoryKind, bytes: usize) -> Charge {
        let mut charge = Charge { account: self.clone(), kind, memory: 0, rows: 0 };
        charge.set(bytes);
        charge
    }

    /// Those of the process.
    pub fn limits(&self) -> &ObjectLimits {
        &self.0.pool.limits
    }

    pub fn used(&self) -> u64 {
        self.used_by_kind().map(|(_, bytes)| bytes).sum()
    }

    /// Whether the node holds more of the tenant than its metadata.
    fn is_active(&self) -> bool {
        self.used() > self.0.memory[MemoryKind::Metadata as usize].load(Relaxed)
    }

    pub fn used_by_kind(&self) -> impl Iterator<Item = (&'static str, u64)> {
        KIND_NAMES.into_iter().zip(self.0.memory.iter().map(|bytes| bytes.load(Relaxed)))
    }

    /// Its quota, or else two thirds of what the other tenants leave of the pool.
    pub fn memory_limit(&self) -> Option<u64> {
        let pool = &self.0.pool;
        if_set(&self.0.memory_max).or_else(|| {
            let others = pool.used.load(Relaxed).saturating_sub(self.used());
            let size = pool.size.filter(|_| !pool.is_unshared.load(Relaxed))?;
            Some((size.saturating_sub(others) / 3 * 2).max(pool.guaranteed()))
        })
    }

    /// How much of what can be read again the tenant must free before [`Growth::Cache`] is allowed.
    pub fn cache_excess(&self) -> u64 {
        if self.is_restricted() {
            return self.used();
        }
        self.memory_limit().map_or(0, |max| self.used().saturating_sub(cache_limit(max)))
    }

    /// False after its tenant is deleted, although open connections may still be charged to it.
    pub fn exists(&self) -> bool {
        self.0.exists.load(Relaxed)
    }

    pub fn is_restricted(&self) -> bool {
        if_set(&self.0.restricted_at).is_some()
    }

    /// The current value of a limit, in bytes.
    pub fn value_of(&self, limit: StateLimit) -> Option<u64> {
        match limit {
            StateLimit::Storage => if_set(&self.0.stored_max),
            StateLimit::Memory => self.memory_limit(),
            StateLimit::Pressure => if_set(&self.0.restricted_at),
        }
    }

    pub fn refusals(&self) -> BTreeMap<StateLimit, Refusals> {
        lock(&self.0.refusals).clone()
    }

    /// Like [`Self::check`], but records no refusal.
    pub fn allows(&self, growth: Growth) -> bool {
        self.exceeded(growth).is_none()
    }

    /// # Errors
    /// The text for the client.
    pub fn check(&self, growth: Growth, now: Mono) -> Result<(), String> {
        self.admit(growth, now).map_err(|refusal| refusal.text)
    }

    /// Like [`Self::check`], for a caller that treats the limits differently.
    ///
    /// # Errors
    /// The limit that is reached.
    pub fn admit(&self, growth: Growth, now: Mono) -> Result<(), GrowthRefusal> {
        let Some((limit, bytes)) = self.exceeded(growth) else { return Ok(()) };
        let mut all = lock(&self.0.refusals);
        let own = all.entry(limit).or_default();
        if own.total == 0 || now >= own.last + PERIOD_GAP {
            own.since = now;
            own.count = 0;
        }
        own.total += 1;
        own.count += 1;
        own.last = own.last.max(now);
        let rule = match limit {
            StateLimit::Pressure => "is among the largest on a node that is at its memory limit".to_owned(),
            _ => format!("has reached its limit {} of {bytes} bytes", limit.name()),
        };
        let text = format!("tenant {} {rule}: {}", self.0.tenant, limit.remedy(&self.0.tenant));
        Err(GrowthRefusal { limit, text })
    }

    /// Like [`Self::check`], for a series of changes that needs about `bytes` of memory.
    ///
    /// # Errors
    /// The text for the client.
    pub fn check_room(&self, growth: Growth, bytes: u64, now: Mono) -> Result<(), String> {
        self.check(growth, now)?;
        let tenant = &self.0.tenant;
        let used = self.used();
        let limit = StateLimit::Memory;
        let Some(max) = self.memory_limit().filter(|max| used.saturating_add(bytes) > *max) else { return Ok(()) };
        let name = limit.name();
        let remedy = limit.remedy(tenant);
        Err(format!(
            "tenant {tenant} uses {used} bytes and needs about {bytes} more, but its limit {name} is {max}: {remedy}"
        ))
    }

    fn exceeded(&self, growth: Growth) -> Option<(StateLimit, u64)> {
        let used = self.used();
        let clients = self.0.memory[MemoryKind::Clients as usize].load(Relaxed);
        [StateLimit::Storage, StateLimit::Memory, StateLimit::Pressure].into_iter().find_map(|limit| {
            let max = self.value_of(limit)?;
            let reserve = (max / RESERVE_DIVISOR).max(RESERVE_BYTES_MIN);
            let is_exceeded = match (limit, growth) {
                (StateLimit::Storage, Growth::Durable | Growth::Stored) => {
                    self.0.stored.load(Relaxed).max(self.0.rows.load(Relaxed)) >= max
                }
                (StateLimit::Storage, _) | (_, Growth::Stored) => false,
                (_, Growth::Traffic) => used.saturating_sub(reserve) >= max,
                (StateLimit::Memory, Growth::Cache) => used >= cache_limit(max),
                (StateLimit::Memory, Growth::Durable | Growth::Memory) => used >= max,
                // I2
                (StateLimit::Memory, Growth::Client) => used.saturating_sub(2 * reserve) >= max && clients >= reserve,
                (StateLimit::Pressure, Growth::Client) => clients >= RESERVE_BYTES_MIN,
                (StateLimit::Pressure, _) => true,
            };
            is_exceeded.then_some((limit, max))
        })
    }
}

/// One holder's part of an account, which is returned on drop (I1).
#[derive(Debug)]
pub struct Charge {
    account: Account,
    kind: MemoryKind,
    memory: u64,
    rows: u64,
}

impl Charge {
    pub fn account(&self) -> &Account {
        &self.account
    }

    /// Sets the holder's estimated memory.
    pub fn set(&mut self, bytes: usize) {
        let shared = &self.account.0;
        update(&mut self.memory, bytes as u64, &[&shared.memory[self.kind as usize], &shared.pool.used]);
    }

    /// Sets the size of the rows that the holder keeps in a log.
    pub fn set_stored(&mut self, bytes: u64) {
        update(&mut self.rows, bytes, &[&self.account.0.rows]);
    }
}

fn update(own: &mut u64, new: u64, sums: &[&AtomicU64]) {
    let change = new.wrapping_sub(std::mem::replace(own, new));
    if change != 0 {
        sums.iter().for_each(|sum| _ = sum.fetch_add(change, Relaxed));
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.set(0);
        self.set_stored(0);
    }
}

/// A handle to the accounts of one process. In the default one, only quotas limit memory.
#[derive(Clone, Debug, Default)]
pub struct Accounts {
    pool: Arc<Pool>,
    by_tenant: Arc<Mutex<BTreeMap<TenantName, Account>>>,
}

impl Accounts {
    /// The pool leaves a quarter of the node's limit to caches and buffers.
    pub fn new(memory_limit_bytes: u64) -> Self {
        Self::with_limits(memory_limit_bytes, LimitValues::default())
    }

    pub fn with_limits(memory_limit_bytes: u64, values: LimitValues) -> Self {
        let pool =
            Pool { size: Some(memory_limit_bytes / 4 * 3), limits: ObjectLimits::new(values), ..Pool::default() };
        Self { pool: Arc::new(pool), by_tenant: Arc::default() }
    }

    pub fn limits(&self) -> &ObjectLimits {
        &self.pool.limits
    }

    pub fn of(&self, tenant: &TenantName) -> Account {
        let new = || Shared { tenant: tenant.to_string(), pool: Arc::clone(&self.pool), ..Shared::default() };
        lock(&self.by_tenant).entry(tenant.clone()).or_insert_with(|| Account(Arc::new(new()))).clone()
    }

    /// Called periodically. Returns the tenants that hold memory, largest first.
    pub fn review(&self, restriction: Restriction) -> Vec<(TenantName, Account)> {
        let mut all = Vec::new();
        let mut sharing = 0;
        lock(&self.by_tenant).retain(|tenant, account| {
            match account.used() {
                0 => account.0.restricted_at.store(0, Relaxed),
                used => all.push((used, tenant.clone(), account.clone())),
            }
            // Every region has the first two.
            sharing += usize::from(match tenant.as_str() {
                "pulsar" => false,
                "public" => account.is_active(),
                _ => account.used() > 0 || account.0.exists.load(Relaxed),
            });
            account.0.exists.load(Relaxed) || Arc::strong_count(&account.0) > 1
        });
        all.sort_by_key(|(used, ..)| std::cmp::Reverse(*used));
        self.pool.is_unshared.store(sharing < 2, Relaxed);
        self.pool.tenants.store(all.iter().filter(|(.., account)| account.is_active()).count() as u64, Relaxed);
        let threshold = match restriction {
            Restriction::None => u64::MAX,
            Restriction::Largest => all.first().map_or(0, |(largest, ..)| largest / 2).max(self.pool.guaranteed()),
            Restriction::AboveShare => self.pool.guaranteed(),
        };
        for (used, _, Account(own)) in &all {
            let at = if *used > threshold { if_set(&own.restricted_at).unwrap_or(*used) } else { 0 };
            own.restricted_at.store(at, Relaxed);
        }
        all.into_iter().map(|(_, tenant, account)| (tenant, account)).collect()
    }
}
