//! Per-tenant storage quota in a region. At the limit, producers are closed and rejected; nothing else changes.
//!
//! **Tests**  `topic/tests/storage_quota.rs`.

use crate::broker::Broker;
use crate::context::BrokerContext;
use base::{Now, TenantName};
use managed::ManagedOptions;
use meta_api::MetaEvent;
use std::time::Duration;

/// Rolls consumed ledgers over early, so that a tenant at its quota does not wait minutes for the space.
const CONSUMED_AGE_WHEN_FULL: Duration = Duration::from_secs(1);

impl BrokerContext {
    /// The tenant's limit, and the bytes that it stores in logs and schemas.
    pub(crate) fn storage_quota(&self, tenant: &TenantName) -> Option<(u64, u64)> {
        let most = self.directory.tenant(tenant)?.max_stored_bytes.filter(|most| *most > 0)?;
        Some((most, self.usage.of(tenant).map_or(0, |usage| usage.stored_bytes()) + self.usage.schema_bytes(tenant)))
    }

    /// # Errors
    /// The error text for producers, if the tenant has reached its limit.
    pub(crate) fn check_storage_quota(&self, tenant: &TenantName) -> Result<(), String> {
        let Some((most, used)) = self.storage_quota(tenant).filter(|(most, used)| used >= most) else { return Ok(()) };
        Err(format!(
            "ProducerBlockedQuotaExceededException: tenant {tenant} has reached its limit maxStoredBytes of {most} bytes, it \
             stores {used}: consume, truncate or delete topics, erase schemas, or have a super user raise it: meridian admin tenants update \
             {tenant} --quota stored-bytes=N"
        ))
    }
}

impl Broker {
    pub(crate) fn handle_usage_changed(&mut self, now: Now, event: &MetaEvent) {
        if let Some(tenant) = self.core.usage.apply(event) {
            self.apply_storage_quota(now, &tenant);
        }
    }

    /// Called when the tenant's limit or usage changed.
    pub(crate) fn apply_storage_quota(&mut self, now: Now, tenant: &TenantName) {
        let is_full = self.core.check_storage_quota(tenant).is_err();
        let full = &mut self.core.usage.full_tenants;
        let changed = if is_full { full.insert(tenant.clone()) } else { full.remove(tenant) };
        if !changed {
            return;
        }
        self.with_topics(
            now,
            |name| name.tenant() == tenant,
            |topic, env| {
                let options = topic.ledger.options();
                let mut age = ManagedOptions::new(options.region, options.replication).consumed_age_min;
                if is_full {
                    topic.enforce_storage_quota(env);
                    age = CONSUMED_AGE_WHEN_FULL;
                }
                topic.ledger.set_consumed_age(env.now, age, &mut topic.ledger_fx);
            },
        );
    }
}
