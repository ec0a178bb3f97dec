//! Per-tenant rate limit for one kind of request.
//!
//! A request over the limit is rejected and not charged, so a client that keeps retrying gets exactly the rate. The burst is one
//! second's worth, because clients look up all partitions of a topic at once.

use crate::directory::Directory;
use crate::limiter::RateLimiter;
use crate::rates::Rate;
use crate::tenant::TenantInfo;
use base::{Mono, TenantName};
use std::collections::BTreeMap;

/// The limiters of the tenants that have such a rate.
#[derive(Debug)]
pub struct RequestRates {
    rate_of: fn(&TenantInfo) -> Option<u32>,
    by_tenant: BTreeMap<TenantName, RateLimiter>,
}

impl RequestRates {
    /// `rate_of` reads the rate from a tenant's record; 0 is no limit.
    pub fn new(rate_of: fn(&TenantInfo) -> Option<u32>) -> Self {
        Self { rate_of, by_tenant: BTreeMap::new() }
    }

    /// Counts one request.
    ///
    /// # Errors
    /// The tenant's rate limit, if it is exceeded.
    pub fn try_take(&mut self, now: Mono, tenant: &TenantName, directory: &Directory) -> Result<(), u32> {
        let rate_of = self.rate_of;
        let limit = |tenant: &TenantName| directory.tenant(tenant).and_then(rate_of).filter(|rate| *rate > 0);
        let Some(rate) = limit(tenant) else { return Ok(()) };
        if !self.by_tenant.contains_key(tenant) {
            self.by_tenant.retain(|tenant, _| limit(tenant).is_some());
        }
        let limiter = self.by_tenant.entry(tenant.clone()).or_insert_with(|| RateLimiter::new(now, Rate::NONE));
        limiter.set_burst(now, 1);
        limiter.reconfigure(now, Rate::messages_per_s(rate.into()));
        limiter.try_charge(now, 1, 0).map(drop).map_err(|_| rate)
    }
}
