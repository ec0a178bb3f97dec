//! Usage accounting above the loaded topics: sweeps unloaded topics, applies storage quotas and reports the use of shared quotas.

pub(crate) mod reports;
pub(crate) mod storage_quota;
pub(crate) mod sweep;

use crate::router::TopicRouter;
use base::TenantName;

/// Frees the memory of a tenant that was just suspended, or loads its state again. Its services stop by themselves.
fn apply_suspension(tenant: &TenantName, router: &mut TopicRouter<'_>) {
    let now = router.now.mono;
    let is_suspended = router.core.is_suspended(tenant);
    if !router.topics.suspended.set_tenant(tenant, is_suspended) {
        return;
    }
    if !is_suspended {
        return router.topics.sweep.schedule(now);
    }
    for slot in router.topics.slots_matching(|name| name.tenant() == tenant) {
        router.topics.suspended.close_later(slot, now);
    }
}

pub(crate) fn handle_tenant_change(tenant: &TenantName, router: &mut TopicRouter<'_>) {
    apply_suspension(tenant, router);
    // A tenant without namespaces may be new, and must not inherit unwritten usage.
    let directory = &router.core.directory;
    if directory.tenant(tenant).is_some() && directory.namespaces_of(tenant).next().is_none() {
        router.topics.accountant.forget_tenant(tenant);
    }
}
