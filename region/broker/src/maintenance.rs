//! Policy-driven background maintenance.
//!
//! `loader` loads topics with time-based policies, and `evicted` those that have a summary when their time comes. `inactive` deletes
//! inactive subscriptions and topics, and `keys` creates encryption keys. None of them sets a deadline unless a policy requires it.
//!
//! **Tests**  `tests/`: whole brokers; `tests/effects.rs` shows what each policy does.

pub(crate) mod evicted;
pub(crate) mod inactive;
pub(crate) mod keys;
pub(crate) mod loader;
pub(crate) mod offload;
#[cfg(test)]
mod tests;

use crate::maintenance::evicted::EvictedMaintenance;
use crate::maintenance::inactive::InactiveCleanup;
use crate::maintenance::keys::KeyMaintenance;
use crate::maintenance::loader::BackgroundLoader;
use crate::maintenance::offload::OffloadConditions;
use crate::router::TopicRouter;
use api::admin_command::TopicScope;

/// The background jobs that policies require.
#[derive(Debug, Default)]
pub(crate) struct Maintenance {
    pub keys: KeyMaintenance,
    pub loader: BackgroundLoader,
    pub evicted: EvictedMaintenance,
    pub inactive: InactiveCleanup,
    pub offload: OffloadConditions,
}

impl Maintenance {
    /// Queues a policy change for loaded and unloaded topics. If few topics are loaded, they are refreshed before this returns.
    pub(crate) fn handle_policy_change(&mut self, scope: TopicScope, router: &mut TopicRouter<'_>) {
        self.loader.handle_policy_change(router.now.mono, &scope, router.core);
        self.evicted.handle_policy_change(&scope, router);
        if router.topics.refresh.push(scope) {
            router.refresh_step();
        }
    }
}
