//! Per-tenant storage quota in a region. At the limit, producers are closed and rejected; nothing else changes.
//!
//! **Tests**  `topic/tests/storage_quota.rs`.

use crate::broker::Broker;
use base::{Now, TenantName};
use managed::ManagedOptions;
use meta_api::MetaEvent;
use std::time::Duration;

/// Rolls consumed ledgers over early, so that a tenant at its quota does not wait minutes for the space.
const CONSUMED_AGE_WHEN_FULL: Duration = Duration::from_secs(1);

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
                let options = topic.log.ledger.options();
                let mut age = ManagedOptions::new(options.region, options.replication).consumed_age_min;
                if is_full {
                    topic.enforce_storage_quota(env);
                    age = CONSUMED_AGE_WHEN_FULL;
                }
                topic.log.ledger.set_consumed_age(env.now, age, &mut topic.log.ledger_fx);
            },
        );
    }
}
