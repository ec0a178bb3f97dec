//! Per-tenant rate and concurrency limits on admin requests.
//!
//! **Invariants**
//! - I1  a tenant has at most [`CONCURRENT_MAX`] requests in progress, which leaves capacity for other tenants.

use crate::HttpId;
use crate::handler::step::Context;
use crate::http::response::ApiError;
use base::TenantName;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::RequestRates;

pub(crate) const CONCURRENT_MAX: usize = 256;

#[derive(Debug)]
pub(crate) struct TenantLimiter {
    rates: RequestRates,
    holders: BTreeMap<HttpId, TenantName>,
}

impl TenantLimiter {
    pub(crate) fn new() -> Self {
        Self { rates: RequestRates::new(|tenant| tenant.admin_rate), holders: BTreeMap::new() }
    }

    /// # Errors
    /// 429 with the limit.
    pub(crate) fn acquire(
        &mut self,
        context: &Context<'_>,
        id: HttpId,
        tenant: TenantName,
        is_rated: bool,
    ) -> Result<(), ApiError> {
        let too_many = |reason| ApiError { retry_after: Some(Duration::from_secs(1)), ..ApiError::new(429, reason) };
        self.release(id);
        if self.holders.values().filter(|holder| **holder == tenant).count() >= CONCURRENT_MAX {
            let reason =
                format!("tenant {tenant} has {CONCURRENT_MAX} admin requests in progress: wait for their responses"); // I1
            return Err(too_many(reason));
        }
        let taken = if is_rated { self.rates.try_take(context.now.mono, &tenant, context.directory()) } else { Ok(()) };
        taken.map_err(|rate| {
            too_many(format!(
                "tenant {tenant} has reached its limit adminRate of {rate} requests a second: try again, or have a super \
                 user raise it"
            ))
        })?;
        self.holders.insert(id, tenant);
        Ok(())
    }

    /// The tenant that a request is charged to; `None` for a super user's request.
    pub(crate) fn tenant_of(&self, id: HttpId) -> Option<&TenantName> {
        self.holders.get(&id)
    }

    pub(crate) fn release(&mut self, id: HttpId) {
        self.holders.remove(&id);
    }
}
