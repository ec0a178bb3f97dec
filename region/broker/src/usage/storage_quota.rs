//! Per-tenant storage quota in a region. At the limit, producers are closed and rejected, and the tenant's account refuses new state.
//!
//! **Tests**  `topic_tests/storage_quota.rs`.

use crate::router::TopicRouter;
use base::TenantName;
use managed::ManagedOptions;
use std::time::Duration;

/// Rolls consumed ledgers over early, so that a tenant at its quota does not wait minutes for the space.
const CONSUMED_AGE_WHEN_FULL: Duration = Duration::from_secs(1);

/// Called when the tenant's limit or usage changed.
pub(crate) fn apply(tenant: &TenantName, router: &mut TopicRouter<'_>) {
    router.core.configure_account(tenant);
    let is_full = router.core.check_storage_quota(tenant).is_err();
    let full = &mut router.core.usage.full_tenants;
    let changed = if is_full { full.insert(tenant.clone()) } else { full.remove(tenant) };
    if !changed {
        return;
    }
    router.with_persistent_topics(
        |name| name.tenant() == tenant,
        |topic, env| {
            let options = topic.path.log.ledger().options();
            let mut age = ManagedOptions::new(options.region, options.replication).consumed_age_min;
            if is_full {
                topic.enforce_storage_quota(env);
                age = CONSUMED_AGE_WHEN_FULL;
            }
            topic.path.log.set_consumed_age(env.now, age);
        },
    );
}
