//! Per-tenant rate and concurrency limits on admin requests.
//!
//! **Invariants**
//! - I1  a tenant has at most [`CONCURRENT_MAX`] requests in progress, which leaves capacity for other tenants.

use crate::HttpId;
use crate::handler::step::Context;
use crate::http::response::ApiError;
use crate::monitoring::tenant_views::VIEWS_MAX;
use api::admin_command::FailureCause;
use base::TenantName;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::RequestRates;

pub(crate) const CONCURRENT_MAX: usize = 256;
/// A tenant's requests for its metrics and its audit log, per second and in progress. Each makes every node work.
const VIEW_RATE: u32 = 5;
const TENANT_VIEWS_MAX: usize = 4;

#[derive(Debug)]
pub(crate) struct TenantLimiter {
    rates: RequestRates,
    holders: BTreeMap<HttpId, TenantName>,
    view_rates: RequestRates,
    views: BTreeMap<HttpId, TenantName>,
}

impl TenantLimiter {
    pub(crate) fn new() -> Self {
        Self {
            rates: RequestRates::new(|tenant| tenant.admin_rate),
            holders: BTreeMap::new(),
            view_rates: RequestRates::new(|_| Some(VIEW_RATE)),
            views: BTreeMap::new(),
        }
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
            .with_cause(FailureCause::LimitReached)
        })?;
        self.holders.insert(id, tenant);
        Ok(())
    }

    /// Like [`Self::acquire`], for a tenant's metrics or audit log.
    pub(crate) fn acquire_view(
        &mut self,
        context: &Context<'_>,
        id: HttpId,
        tenant: TenantName,
    ) -> Result<(), ApiError> {
        if self.views.len() >= VIEWS_MAX {
            return Err(too_many(format!(
                "{VIEWS_MAX} requests for tenants' metrics and audit logs are in progress: try again"
            )));
        }
        if self.views.values().filter(|holder| **holder == tenant).count() >= TENANT_VIEWS_MAX
            || self.view_rates.try_take(context.now.mono, &tenant, context.directory()).is_err()
        {
            return Err(too_many(format!(
                "the metrics and the audit log of tenant {tenant} can be read {VIEW_RATE} times a second, and \
                 {TENANT_VIEWS_MAX} times at once: try again"
            )));
        }
        self.views.insert(id, tenant);
        Ok(())
    }

    /// The tenant that a request is charged to; `None` for a super user's request.
    pub(crate) fn tenant_of(&self, id: HttpId) -> Option<&TenantName> {
        self.holders.get(&id)
    }

    pub(crate) fn release(&mut self, id: HttpId) {
        self.holders.remove(&id);
        self.views.remove(&id);
    }
}

fn too_many(reason: String) -> ApiError {
    ApiError { retry_after: Some(Duration::from_secs(1)), ..ApiError::new(429, reason) }
}
