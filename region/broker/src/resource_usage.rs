//! Each tenant's open producers, consumers and connections on this broker.

use api::event::{BrokerError, ErrorCode};
use base::{TenantName, TopicName};
use context::remote_counts::RemoteCounts;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{Directory, FunctionTopic, LimitReached, Resource, TenantUsage};

/// Counters of every tenant that has something open.
#[derive(Debug, Default)]
pub(crate) struct ResourceUsage {
    tenants: BTreeMap<TenantName, TenantUsage>,
    pub(crate) remote: RemoteCounts,
    /// When each near-quota warning may be repeated, by tenant, limit name and unit.
    pub(crate) warned: BTreeMap<(TenantName, &'static str, &'static str), base::Mono>,
}

impl ResourceUsage {
    /// # Errors
    /// [`LimitReached`] with the limit and how to raise it; nothing is taken then.
    fn take(&mut self, directory: &Directory, topic: &TopicName, resource: Resource) -> Result<(), LimitReached> {
        // Workers are counted but never refused, so that a tenant can stop the function that has used up a limit.
        let is_exempt = matches!(FunctionTopic::of(topic), Some(FunctionTopic::Catalog | FunctionTopic::Code));
        let tenant = topic.tenant();
        let limits =
            directory.tenant(tenant).filter(|_| !is_exempt).map(tenancy::TenantInfo::limits).unwrap_or_default();
        let usage = self.tenants.entry(tenant.clone()).or_insert_with(|| TenantUsage::new(tenant.clone()));
        usage.try_take(resource, &limits, self.remote.elsewhere(tenant, resource))?;
        self.remote.track(tenant, directory);
        Ok(())
    }

    /// Counts a producer or consumer, and its connection on first use of the tenant. `touched`: the tenants that already count
    /// the connection.
    ///
    /// # Errors
    /// The exceeded limit.
    pub(crate) fn admit(
        &mut self,
        directory: &Directory,
        touched: &mut BTreeSet<TenantName>,
        topic: &TopicName,
        resource: Resource,
    ) -> Result<(), BrokerError> {
        if !touched.contains(topic.tenant()) {
            let taken = self.take(directory, topic, Resource::Connections);
            taken.map_err(|limit| (ErrorCode::NotAllowed, limit.to_string()))?;
            touched.insert(topic.tenant().clone());
        }
        let code = if resource == Resource::Producers { ErrorCode::ProducerBusy } else { ErrorCode::ConsumerBusy };
        self.take(directory, topic, resource).map_err(|limit| (code, limit.to_string()))
    }

    /// The tenants that have something open.
    pub(crate) fn tenants(&self) -> impl Iterator<Item = &TenantName> {
        self.tenants.keys()
    }

    pub(crate) fn used(&self, tenant: &TenantName, resource: Resource) -> u32 {
        self.tenants.get(tenant).map_or(0, |usage| usage.used(resource))
    }

    /// The total over this node and the nodes that share the limit.
    pub(crate) fn used_by_all(&self, tenant: &TenantName, resource: Resource) -> u32 {
        self.used(tenant, resource).saturating_add(self.remote.elsewhere(tenant, resource))
    }

    /// The tenants whose counts are due to be reported to other nodes.
    pub(crate) fn take_due(&mut self, now: base::Mono) -> BTreeSet<TenantName> {
        self.remote.take_due(now, |tenant| self.tenants.contains_key(tenant))
    }

    fn release(&mut self, tenant: &TenantName, resource: Resource) {
        self.remote.record_released(tenant);
        if let Some(usage) = self.tenants.get_mut(tenant) {
            usage.release(resource);
            if usage.is_idle() {
                self.tenants.remove(tenant);
            }
        }
    }

    pub(crate) fn release_producer(&mut self, tenant: &TenantName) {
        self.release(tenant, Resource::Producers);
    }

    pub(crate) fn release_consumer(&mut self, tenant: &TenantName) {
        self.release(tenant, Resource::Consumers);
    }

    pub(crate) fn release_connection(&mut self, tenant: &TenantName) {
        self.release(tenant, Resource::Connections);
    }
}
