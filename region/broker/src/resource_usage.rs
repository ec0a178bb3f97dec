//! Each tenant's open producers, consumers and connections on this broker.

use api::event::{BrokerError, ErrorCode, Limit};
use base::{TenantName, TopicName};
use context::remote_counts::RemoteCounts;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::accounts::{Accounts, Charge, MemoryKind};
use tenancy::service::is_mqtt_log;
use tenancy::{Directory, FunctionTopic, LimitReached, Resource, ServiceTopic, TenantUsage};

/// Roughly the memory of a producer or consumer.
const HANDLE_BYTES: usize = 2 << 10;

fn handle_bytes(usage: &TenantUsage) -> usize {
    (usage.used(Resource::Producers) as usize + usage.used(Resource::Consumers) as usize) * HANDLE_BYTES
}

/// Counters of every tenant that has something open.
#[derive(Debug, Default)]
pub(crate) struct ResourceUsage {
    tenants: BTreeMap<TenantName, (TenantUsage, Charge)>,
    pub(crate) accounts: Accounts,
    pub(crate) remote: RemoteCounts,
    /// When each near-quota warning may be repeated, by tenant, limit name and unit.
    pub(crate) warned: BTreeMap<(TenantName, &'static str, &'static str), base::Mono>,
}

impl ResourceUsage {
    /// # Errors
    /// [`LimitReached`] with the limit and how to raise it; nothing is taken then.
    fn take(
        &mut self,
        directory: &Directory,
        topic: &TopicName,
        resource: Resource,
        is_host: bool,
    ) -> Result<(), LimitReached> {
        // Workers are counted but never refused, so that a tenant can stop the function that has used up a limit.
        let is_exempt = matches!(FunctionTopic::of(topic), Some(FunctionTopic::Catalog | FunctionTopic::Code));
        // Nor is the writer of a service's state, without which its consumers cannot run.
        let is_exempt = is_exempt || (resource == Resource::Producers && ServiceTopic::is_internal(topic));
        // Nor is an MQTT shard, for which the others wait.
        let is_exempt = is_exempt || (is_host && is_mqtt_log(topic) && directory.mqtt_shards(topic.namespace()) > 1);
        let tenant = topic.tenant();
        let limits =
            directory.tenant(tenant).filter(|_| !is_exempt).map(tenancy::TenantInfo::limits).unwrap_or_default();
        let new = || (TenantUsage::new(tenant.clone()), self.accounts.of(tenant).charge(MemoryKind::Clients, 0));
        let (usage, memory) = self.tenants.entry(tenant.clone()).or_insert_with(new);
        let taken = usage.try_take(resource, &limits, self.remote.elsewhere(tenant, resource));
        memory.set(handle_bytes(usage));
        self.remote.track(tenant, directory);
        taken
    }

    /// Counts a producer, consumer or connection for the topic's tenant.
    ///
    /// # Errors
    /// The exceeded limit.
    pub(crate) fn admit(
        &mut self,
        directory: &Directory,
        topic: &TopicName,
        resource: Resource,
        is_host: bool,
    ) -> Result<(), BrokerError> {
        let code = match resource {
            Resource::Producers => ErrorCode::LimitReached(Limit::Producers),
            Resource::Consumers => ErrorCode::LimitReached(Limit::Consumers),
            Resource::Connections | Resource::Topics => ErrorCode::NotAllowed,
        };
        self.take(directory, topic, resource, is_host).map_err(|limit| (code, limit.to_string()))
    }

    /// Follows a refusal by [`Self::admit`].
    pub(crate) fn take_beyond_limit(&mut self, tenant: &TenantName, resource: Resource) {
        if let Some((usage, memory)) = self.tenants.get_mut(tenant) {
            usage.take(resource);
            memory.set(handle_bytes(usage));
        }
    }

    /// The tenants that have something open.
    pub(crate) fn tenants(&self) -> impl Iterator<Item = &TenantName> {
        self.tenants.keys()
    }

    pub(crate) fn used(&self, tenant: &TenantName, resource: Resource) -> u32 {
        self.tenants.get(tenant).map_or(0, |(usage, _)| usage.used(resource))
    }

    /// The total over this node and the nodes that share the limit.
    pub(crate) fn used_by_all(&self, tenant: &TenantName, resource: Resource) -> u32 {
        self.used(tenant, resource).saturating_add(self.remote.elsewhere(tenant, resource))
    }

    /// The tenants whose counts are due to be reported to other nodes.
    pub(crate) fn take_due(&mut self, now: base::Mono) -> BTreeSet<TenantName> {
        self.remote.take_due(now, |tenant| self.tenants.contains_key(tenant))
    }

    pub(crate) fn release(&mut self, tenant: &TenantName, resource: Resource) {
        self.remote.record_released(tenant);
        if let Some((usage, memory)) = self.tenants.get_mut(tenant) {
            usage.release(resource);
            memory.set(handle_bytes(usage));
            if usage.is_idle() {
                self.tenants.remove(tenant);
            }
        }
    }
}
