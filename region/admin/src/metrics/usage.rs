//! Region-wide usage metrics per tenant. Every node reports the same values, so they survive the loss of a node.

use super::number;
use super::text::{Families, Labels};
use api::usage::{Meter, Usage};
use base::TenantName;
use context::BrokerContext;
use tenancy::object_limits::ObjectLimit;

/// In the order of [`Usage::fields`].
const FAMILIES: [(&str, &str); 16] = [
    ("meridian_tenant_in_messages_total", "Messages of producers that the region stored."),
    ("meridian_tenant_in_bytes_total", "Bytes of producers that the region stored."),
    ("meridian_tenant_out_messages_total", "Messages that consumers acknowledged or readers got."),
    ("meridian_tenant_out_bytes_total", "Bytes that consumers acknowledged or readers got."),
    ("meridian_tenant_replicated_in_messages_total", "Messages of other regions that this one stored."),
    ("meridian_tenant_replicated_in_bytes_total", "Bytes of other regions that this one stored."),
    ("meridian_tenant_replicated_out_messages_total", "Messages that other regions confirmed."),
    ("meridian_tenant_replicated_out_bytes_total", "Bytes that other regions confirmed."),
    ("meridian_tenant_egress_messages_total", "Messages sent to consumers and regions, with resends."),
    ("meridian_tenant_egress_bytes_total", "Bytes sent to consumers and regions, with resends."),
    ("meridian_tenant_stored_entries", "Entries in the logs of the region."),
    ("meridian_tenant_stored_bytes", "Bytes of one replica of the logs of the region."),
    ("meridian_tenant_offloaded_bytes", "Stored bytes that are in tiered storage."),
    ("meridian_tenant_released_bytes", "Stored bytes that are only in tiered storage."),
    ("meridian_tenant_delivered_messages_total", "Messages sent to consumers, with resends."),
    ("meridian_tenant_delivered_bytes_total", "Bytes sent to consumers, after the server's decompression."),
];

/// The tenants with recorded usage.
#[derive(Clone, Debug, Default)]
pub(crate) struct TenantsUsage {
    shown: Vec<(TenantName, Usage)>,
    left_out: usize,
    users: Vec<(TenantName, usize)>,
    acls: Vec<(TenantName, usize)>,
}

impl TenantsUsage {
    pub(crate) fn of(core: &BrokerContext) -> Self {
        let tenants_max = core.accounts.limits().values[ObjectLimit::MeteredTenants];
        let mut all = core.directory.tenants().filter_map(|(tenant, _)| Some((tenant.clone(), core.usage.of(tenant)?)));
        let users = core.directory.users();
        let users = users.tenants().take(tenants_max).map(|tenant| (tenant.clone(), users.count(tenant))).collect();
        let acls =
            core.directory.acls().counts().take(tenants_max).map(|(tenant, count)| (tenant.clone(), count)).collect();
        Self { shown: all.by_ref().take(tenants_max).collect(), left_out: all.count(), users, acls }
    }

    pub(crate) fn of_tenant(core: &BrokerContext, tenant: &TenantName) -> Self {
        let shown = vec![(tenant.clone(), core.usage.of(tenant).unwrap_or_default())];
        let counts = [core.directory.users().count(tenant), core.directory.acls().count(tenant)];
        let [users, acls] = counts.map(|count| vec![(tenant.clone(), count)]);
        Self { shown, left_out: 0, users, acls }
    }

    pub(super) fn add(&self, families: &mut Families, cluster: &Labels) {
        for (tenant, usage) in &self.shown {
            let labels = cluster.and("tenant", tenant.as_str());
            for ((name, help), (_, value)) in FAMILIES.into_iter().zip(usage.fields()) {
                families.add(name, help, &labels, number(value));
            }
            let help = "CPU time of the nodes for the tenant's clients and topics.";
            families.add("meridian_tenant_cpu_seconds_total", help, &labels, number(usage[Meter::Cpu].0) / 1e6);
        }
        for (tenant, count) in &self.users {
            let labels = cluster.and("tenant", tenant.as_str());
            families.add("meridian_tenant_users", "Users that the tenant has created.", &labels, *count as f64);
        }
        for (tenant, count) in &self.acls {
            let labels = cluster.and("tenant", tenant.as_str());
            families.add("meridian_tenant_acls", "ACLs in the tenant's namespaces.", &labels, *count as f64);
        }
        let help = "Tenants whose usage has no series on this page.";
        families.add("meridian_metrics_tenants_left_out", help, cluster, self.left_out as f64);
    }
}
