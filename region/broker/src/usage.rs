//! Usage accounting above the loaded topics: sweeps unloaded topics, applies storage quotas and reports the use of shared quotas.

pub(crate) mod reports;
pub(crate) mod storage_quota;
pub(crate) mod sweep;

use crate::router::TopicRouter;
use base::TenantName;

/// Frees the memory of a suspended tenant's Kafka groups, unless other regions follow them. Its services stop by themselves.
pub(crate) fn unload_if_suspended(tenant: &TenantName, router: &mut TopicRouter<'_>) {
    if router.core.directory.tenant(tenant).is_some_and(tenancy::TenantInfo::is_suspended) {
        router.with_persistent_topics(
            |name| name.tenant() == tenant && name.is_group_coordinator(),
            |topic, env| {
                if topic::group_host::peer_regions(topic.path.log.name().namespace(), env.core).is_empty() {
                    topic.begin_close(env);
                }
            },
        );
    }
}
