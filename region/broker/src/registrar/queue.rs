//! The schema requests that each tenant has in progress.
//!
//! **Invariants**
//! - I1  tenants take turns, and each tenant's checks run in order. Only the first check of a tenant holds parsed definitions.
//! - I2  a tenant has at most [`REQUESTS_MAX`] requests with [`BYTES_MAX`] bytes waiting for a check or for the metadata store.
//!
//! **Tests**  `registrar/tests.rs`.

use base::TenantName;
use std::collections::{BTreeMap, VecDeque};

pub(super) const REQUESTS_MAX: usize = 10_000;
pub(super) const BYTES_MAX: u64 = 64 << 20;

#[derive(Debug)]
struct Tenant<T> {
    waiting: VecDeque<T>,
    requests: usize,
    bytes: u64,
    /// The size of each version that is being written, by its key. Of several writes to one key at most one succeeds.
    reserved: BTreeMap<String, u64>,
    reserved_bytes: u64,
}

/// Requests of type `T`, by tenant.
#[derive(Debug)]
pub(super) struct FairQueue<T> {
    tenants: BTreeMap<TenantName, Tenant<T>>,
    /// The tenants with waiting requests, in round-robin order.
    round_robin: VecDeque<TenantName>,
}

impl<T> FairQueue<T> {
    pub(super) fn new() -> Self {
        Self { tenants: BTreeMap::new(), round_robin: VecDeque::new() }
    }

    /// Counts a request until [`Self::release`]; false when the tenant has too many (I2).
    pub(super) fn admit(&mut self, name: &TenantName, bytes: u64) -> bool {
        let tenant = self.tenants.entry(name.clone()).or_insert_with(|| Tenant {
            waiting: VecDeque::new(),
            requests: 0,
            bytes: 0,
            reserved: BTreeMap::new(),
            reserved_bytes: 0,
        });
        let fits = tenant.requests < REQUESTS_MAX && tenant.bytes < BYTES_MAX;
        if fits {
            tenant.requests += 1;
            tenant.bytes += bytes;
        }
        fits
    }

    pub(super) fn release(&mut self, name: &TenantName, bytes: u64) {
        let Some(tenant) = self.tenants.get_mut(name) else { return };
        tenant.requests -= 1;
        tenant.bytes -= bytes;
        if tenant.requests == 0 {
            self.tenants.remove(name);
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.round_robin.is_empty()
    }

    pub(super) fn has_waiting(&self, name: &TenantName) -> bool {
        self.tenants.get(name).is_some_and(|tenant| !tenant.waiting.is_empty())
    }

    /// Queues an admitted request: behind the tenant's others, or before them if it `is_started`.
    pub(super) fn push(&mut self, name: &TenantName, request: T, is_started: bool) {
        let Some(tenant) = self.tenants.get_mut(name) else { return };
        if tenant.waiting.is_empty() {
            self.round_robin.push_back(name.clone());
        }
        if is_started { tenant.waiting.push_front(request) } else { tenant.waiting.push_back(request) }
    }

    /// The first request of the tenant whose turn it is (I1).
    pub(super) fn pop(&mut self) -> Option<T> {
        let name = self.round_robin.pop_front()?;
        let waiting = &mut self.tenants.get_mut(&name)?.waiting;
        if waiting.len() > 1 {
            self.round_robin.push_back(name);
        }
        waiting.pop_front()
    }

    pub(super) fn waiting_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.tenants.values_mut().flat_map(|tenant| &mut tenant.waiting)
    }

    /// The number and the size of the versions being written, other than the one under `key`.
    pub(super) fn reserved_except(&self, name: &TenantName, key: &str) -> (usize, u64) {
        let Some(tenant) = self.tenants.get(name) else { return (0, 0) };
        let own = tenant.reserved.get(key);
        (tenant.reserved.len() - usize::from(own.is_some()), tenant.reserved_bytes - own.unwrap_or(&0))
    }

    pub(super) fn reserve(&mut self, name: &TenantName, key: String, bytes: u64) {
        let Some(tenant) = self.tenants.get_mut(name) else { return };
        let reserved = tenant.reserved.entry(key).or_default();
        let more = bytes.saturating_sub(*reserved);
        *reserved += more;
        tenant.reserved_bytes += more;
    }

    pub(super) fn unreserve(&mut self, name: &TenantName, key: &str) {
        if let Some(tenant) = self.tenants.get_mut(name) {
            tenant.reserved_bytes -= tenant.reserved.remove(key).unwrap_or(0);
        }
    }
}
