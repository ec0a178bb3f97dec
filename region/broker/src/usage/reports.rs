//! Usage reports for shared quotas: between the nodes of a region, and between regions for tenants that opt in.
//!
//! Each value is named `KIND/RESOURCE/NAME`. Between regions, a report is a [`RegionMessage::QuotaUsage`].
//!
//! **Invariants**
//! - I1  a tenant's usage is exchanged with another region only if its record here shares its quotas with that region.
//!
//! **Tests**  `session/tests/quotas.rs`, `session/tests/remote_quotas.rs`.

use crate::resource_usage::ResourceUsage;
use base::{NamespaceName, NodeId, Now, RegionName, TenantName};
use context::BrokerContext;
use context::limits::Limits;
use context::limits::pools::{PoolName, Pools};
use context::limits::roles::RolePools;
use context::outbox::Outbox;
use context::remote_counts::COUNTED;
use std::collections::BTreeMap;
use tenancy::{PeerId, Thousandths};
use wire::cluster::{QUOTAS_MAX, RateUsage};
use wire::region::RegionMessage;

const RATES: [&str; 2] = ["publish", "dispatch"];

fn format_name(name: &PoolName, resource: &str) -> String {
    match name {
        PoolName::Node => format!("node/{resource}/"),
        PoolName::Namespace(name) => format!("namespace/{resource}/{name}"),
        PoolName::Group(name) => format!("group/{resource}/{name}"),
        PoolName::Tenant(name) => format!("tenant/{resource}/{name}"),
        PoolName::Role(tenant, role) => format!("role/{resource}/{tenant}/{role}"),
    }
}

fn parse_name(text: &str) -> Option<(PoolName, &str)> {
    let (kind, rest) = text.split_once('/')?;
    let (resource, name) = rest.split_once('/')?;
    match kind {
        "node" => Some((PoolName::Node, resource)),
        "namespace" => Some((PoolName::Namespace(NamespaceName::parse(name).ok()?), resource)),
        "group" => Some((PoolName::Group(name.to_owned()), resource)),
        "tenant" => Some((PoolName::Tenant(TenantName::parse(name).ok()?), resource)),
        "role" => {
            let (tenant, role) = name.split_once('/')?;
            Some((PoolName::Role(TenantName::parse(tenant).ok()?, role.into()), resource))
        }
        _ => None,
    }
}

/// The two kinds of shared quota that reports cover, borrowed for one report.
pub(crate) struct UsageReports<'a> {
    core: &'a BrokerContext,
    /// Publish and dispatch rates.
    pools: &'a mut Pools,
    roles: &'a mut RolePools,
    /// Producer, consumer and connection counts.
    counts: &'a mut ResourceUsage,
}

impl<'a> UsageReports<'a> {
    pub(crate) fn new(core: &'a BrokerContext, limits: &'a mut Limits, counts: &'a mut ResourceUsage) -> Self {
        Self { core, pools: &mut limits.pools, roles: &mut limits.roles, counts }
    }

    /// The report for the other nodes; reports for other regions are emitted as effects.
    pub(crate) fn take(&mut self, now: Now, out: &mut Outbox) -> Vec<RateUsage> {
        let mut uses = Vec::new();
        for (name, both) in self.pools.take_usage(now.mono).into_iter().chain(self.roles.take_usage(now.mono)) {
            uses.extend(RATES.into_iter().zip(both).map(|(resource, used)| (name.clone(), resource, used)));
        }
        for tenant in self.counts.take_due(now.mono) {
            let count = |resource| [self.counts.used(&tenant, resource).into(), 0];
            uses.extend(COUNTED.map(|resource| (PoolName::Tenant(tenant.clone()), resource.as_str(), count(resource))));
        }
        self.report_to_regions(&uses, out);
        uses.into_iter().map(|(name, resource, used)| RateUsage { name: format_name(&name, resource), used }).collect()
    }

    /// Handles a report from another node of this region.
    pub(crate) fn handle_from_node(&mut self, now: Now, from: NodeId, quotas: &[RateUsage]) {
        for RateUsage { name, used } in quotas {
            self.apply_usage(now, (None, from), name, *used);
        }
    }

    /// Handles a report from a node of another region.
    pub(crate) fn handle_from_region(&mut self, now: Now, region: &RegionName, node: NodeId, report: &[u8]) {
        for (name, used) in serde_json::from_slice::<Vec<(String, Thousandths)>>(report).unwrap_or_default() {
            self.apply_usage(now, (Some(region.clone()), node), &name, used);
        }
    }

    fn apply_usage(&mut self, now: Now, from: PeerId, name: &str, used: Thousandths) {
        let Some((name, resource)) = parse_name(name) else { return };
        if from.0.as_ref().is_some_and(|region| !self.regions_sharing(&name).any(|own| own == region)) {
            return; // I1
        }
        if matches!(name, PoolName::Node | PoolName::Namespace(_)) && !self.core.options.is_on_this_node(from.1) {
            return;
        }
        if let Some(index) = RATES.iter().position(|rate| *rate == resource) {
            let rates = match &name {
                PoolName::Role(tenant, role) => self.roles.rates(tenant, role),
                _ => self.pools.rates(&name),
            };
            if let Some(rates) = rates {
                rates[index].handle_report(now.mono, from, used);
            }
        } else if let (PoolName::Tenant(tenant), Some(resource)) =
            (name, COUNTED.into_iter().find(|one| one.as_str() == resource))
        {
            let count = u32::try_from(used[0]).unwrap_or(u32::MAX);
            self.counts.remote.handle_count(now.mono, from, tenant, resource, count);
        }
    }

    fn report_to_regions(&self, uses: &[(PoolName, &str, Thousandths)], out: &mut Outbox) {
        let mut by_region: BTreeMap<RegionName, Vec<(String, Thousandths)>> = BTreeMap::new();
        for (name, resource, used) in uses {
            for region in self.regions_sharing(name).filter(|region| self.core.is_region_up(region)) {
                by_region.entry(region.clone()).or_default().push((format_name(name, resource), *used));
            }
        }
        let options = &self.core.options;
        for (to, uses) in by_region {
            for some in uses.chunks(QUOTAS_MAX) {
                // Names and numbers always serialise.
                let report = serde_json::to_vec(some).unwrap_or_default().into();
                out.send_message(to.clone(), options.region, RegionMessage::QuotaUsage { node: options.node, report });
            }
        }
    }

    fn regions_sharing(&self, name: &PoolName) -> impl Iterator<Item = &RegionName> {
        let regions = match name {
            PoolName::Tenant(tenant) | PoolName::Role(tenant, _) => {
                self.core.directory.tenant(tenant).and_then(|info| info.quota_regions())
            }
            PoolName::Group(_) | PoolName::Node | PoolName::Namespace(_) => None,
        };
        regions.into_iter().flatten().filter(|region| **region != self.core.options.region_name)
    }
}
