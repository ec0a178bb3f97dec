//! This node's view of the usage totals of all tenants.

use super::Usage;
use base::{NamespaceName, NodeId, TenantName};
use meta_api::MetaEvent;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::keys;

/// A view of the records under `/usage/`.
#[derive(Debug, Default)]
pub struct UsageView {
    /// Each record with its version.
    records: BTreeMap<(NamespaceName, NodeId), (u64, Usage)>,
    tenants: BTreeMap<TenantName, Usage>,
    /// The size of each tenant's schemas, which are not in the records.
    schema_bytes: BTreeMap<TenantName, u64>,
    /// Tenants whose topics have been notified that the storage quota is reached.
    pub(super) full_tenants: BTreeSet<TenantName>,
}

impl UsageView {
    /// The tenant's usage in the whole region; `None` if it has no record.
    pub fn of(&self, tenant: &TenantName) -> Option<Usage> {
        self.tenants.get(tenant).copied()
    }

    pub fn schema_bytes(&self, tenant: &TenantName) -> u64 {
        self.schema_bytes.get(tenant).copied().unwrap_or(0)
    }

    pub(crate) fn set_schema_bytes(&mut self, tenant: &TenantName, bytes: u64) {
        if bytes == 0 {
            self.schema_bytes.remove(tenant);
        } else {
            self.schema_bytes.insert(tenant.clone(), bytes);
        }
    }

    /// Applies a metadata change and returns the affected tenant.
    pub(super) fn apply(&mut self, event: &MetaEvent) -> Option<TenantName> {
        let key = keys::read_usage_key(&event.key)?;
        let tenant = key.0.tenant().clone();
        let usage = event.value.as_deref().and_then(Usage::decode);
        let before = match usage {
            Some(usage) => self.records.insert(key, (event.revision, usage)),
            None => self.records.remove(&key),
        };
        let sum = self.tenants.entry(tenant.clone()).or_default();
        *sum += usage.unwrap_or_default() - before.map(|(_, usage)| usage).unwrap_or_default();
        if *sum == Usage::default() {
            self.tenants.remove(&tenant);
        }
        Some(tenant)
    }

    pub(super) fn record(&self, namespace: &NamespaceName, node: NodeId) -> Option<(u64, Usage)> {
        self.records.get(&(namespace.clone(), node)).copied()
    }
}
