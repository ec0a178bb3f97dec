//! Per-tenant storage quota in a region. At the limit, producers are closed and rejected, and the tenant's account refuses new state.
//!
//! **Tests**  `topic_tests/storage_quota.rs`.

use crate::router::TopicRouter;
use base::TenantName;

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
            if is_full {
                topic.enforce_storage_quota(env);
            }
            topic.path.log.fit_consumed_age(env);
        },
    );
}
