//! Operator placement rules, resolved against the current nodes.
//!
//! **Invariants** (numbers of `view`)
//! - I6  a namespace with an isolation policy is assigned to its primary nodes, and to its secondary ones only while too few
//!   primaries are available; no other namespace is assigned to a primary node. If no node is left, it stays unassigned.
//!
//! **Out of scope**  Choosing among the allowed nodes (`chooser`), replica placement (`replicas`).

use super::{BundleId, View};
use crate::{CompiledPolicy, Isolation, IsolationRole};
use base::{NamespaceName, NodeId, TenantName};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{BookieAffinity, BundleRange, FailureDomains, LocalPolicies, Racks, ResourceQuota, UnloadScope};

/// A lowercased anti-affinity group, scoped to a tenant so that it cannot affect other tenants' namespaces.
pub(super) type Group = (TenantName, String);

/// A region-wide placement record.
#[derive(Clone, Debug)]
pub enum PlacementRule {
    Isolation(Isolation),
    Domains(FailureDomains),
    Racks(Racks),
    /// The quota of bundles that have none.
    Quota(ResourceQuota),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Rules {
    isolation: Isolation,
    domains: FailureDomains,
    racks: Racks,
    default_quota: ResourceQuota,
    quotas: BTreeMap<NamespaceName, BTreeMap<BundleRange, ResourceQuota>>,
    pub(super) groups: BTreeMap<NamespaceName, Group>,
    pub(super) members: BTreeMap<Group, BTreeSet<NamespaceName>>,
    pub(super) affinities: BTreeMap<NamespaceName, BookieAffinity>,
    pub(super) placements: BTreeMap<NodeId, NodePlacement>,
}

/// The placement attributes of one node.
#[derive(Clone, Debug, Default)]
pub(super) struct NodePlacement {
    /// Keyed by isolation policy name.
    roles: BTreeMap<String, IsolationRole>,
    /// Its failure domain, or else its zone, or nothing.
    pub(super) domain: String,
    /// Its rack, or else the zone that it declares.
    pub(super) zone: Option<String>,
    pub(super) bookie_group: Option<String>,
}

impl View {
    /// Applies a region-wide placement record.
    pub fn set_rule(&mut self, rule: PlacementRule) {
        match rule {
            PlacementRule::Isolation(isolation) => self.rules.isolation = isolation,
            PlacementRule::Domains(domains) => self.rules.domains = domains,
            PlacementRule::Racks(racks) => self.rules.racks = racks,
            PlacementRule::Quota(quota) => self.rules.default_quota = quota,
        }
        for node in self.nodes.keys().copied().collect::<Vec<_>>() {
            self.update_placement(node);
        }
    }

    /// Applies a namespace's local policies; returns whether its bookie affinity changed.
    pub fn set_namespace(&mut self, namespace: &NamespaceName, local: &LocalPolicies) -> bool {
        let rules = &mut self.rules;
        if let Some(left) = rules.groups.remove(namespace)
            && let Some(members) = rules.members.get_mut(&left)
        {
            let was_member = members.remove(namespace);
            if was_member && members.is_empty() {
                rules.members.remove(&left);
            }
        }
        if let Some(name) = &local.anti_affinity_group {
            let group = (namespace.tenant().clone(), name.to_lowercase());
            rules.members.entry(group.clone()).or_default().insert(namespace.clone());
            rules.groups.insert(namespace.clone(), group);
        }
        rules.quotas.remove(namespace);
        if !local.resource_quotas.is_empty() {
            let quotas = local.resource_quotas.iter();
            let quotas = quotas.filter_map(|(range, quota)| Some((BundleRange::parse(range)?, *quota)));
            rules.quotas.insert(namespace.clone(), quotas.collect());
        }
        let before = rules.affinities.remove(namespace);
        rules.affinities.extend(local.bookie_affinity.clone().map(|affinity| (namespace.clone(), affinity)));
        before != local.bookie_affinity
    }

    /// Recomputes a node's placement after its record or a rule changed.
    pub(super) fn update_placement(&mut self, node: NodeId) {
        self.rules.placements.remove(&node);
        let Some(record) = self.node(node) else { return };
        let Rules { isolation, domains, racks, .. } = &*self.rules;
        let role = |(name, pool): (&str, &CompiledPolicy)| pool.role(record.name()).map(|role| (name.to_owned(), role));
        let racked = racks.iter().find_map(|(group, bookies)| {
            bookies.iter().find(|(name, _)| record.is_named(name)).map(|(_, info)| (group, info))
        });
        let rack = racked.and_then(|(_, info)| info.rack.as_deref()).map(|rack| rack.trim_matches('/').to_owned());
        let zone = rack.filter(|rack| !rack.is_empty()).or_else(|| record.zone.clone());
        let domain = domains.iter().find(|(_, domain)| domain.brokers.iter().any(|name| record.is_named(name)));
        let placement = NodePlacement {
            roles: isolation.policies().filter_map(role).collect(),
            domain: domain.map(|(name, _)| name).or(zone.as_ref()).cloned().unwrap_or_default(),
            zone,
            bookie_group: racked.map(|(group, _)| group.clone()),
        };
        self.rules.placements.insert(node, placement);
    }

    /// Whether any isolation policy or anti-affinity group exists.
    pub(crate) fn has_rules(&self) -> bool {
        self.rules.isolation.policies().next().is_some() || !self.rules.groups.is_empty()
    }

    /// The open nodes that may be given bundles of a namespace (I6).
    pub fn allowed(&self, namespace: &NamespaceName) -> Vec<NodeId> {
        let Some((name, pool)) = self.rules.isolation.policy_of(namespace) else {
            return self.open_brokers().filter(|node| self.reserved_by(*node).is_none()).collect();
        };
        let role =
            |node: NodeId| self.rules.placements.get(&node).and_then(|placement| placement.roles.get(name)).copied();
        let able = self
            .open_brokers()
            .filter(|node| role(*node) == Some(IsolationRole::Primary))
            .filter(|node| !self.is_full(*node) && !self.is_unfit_to_serve(*node))
            .count();
        let too_few = able < pool.policy.auto_failover_policy.number("min_limit").unwrap_or(1);
        self.open_brokers()
            .filter(|node| role(*node).is_some_and(|role| role == IsolationRole::Primary || too_few))
            .collect()
    }

    /// The first policy that has this node as a primary one.
    fn reserved_by(&self, node: NodeId) -> Option<&str> {
        let roles = &self.rules.placements.get(&node)?.roles;
        roles.iter().find(|(_, role)| **role == IsolationRole::Primary).map(|(name, _)| name.as_str())
    }

    /// Whether the policy that keeps a namespace off this node leaves bundles where they are.
    pub(crate) fn may_stay(&self, namespace: &NamespaceName, node: NodeId) -> bool {
        let isolation = &self.rules.isolation;
        let reserving = self.reserved_by(node.node());
        let pool =
            isolation.policy_of(namespace).or_else(|| isolation.policies().find(|(name, _)| Some(*name) == reserving));
        pool.is_some_and(|(_, pool)| pool.policy.unload_scope == Some(UnloadScope::None))
    }

    /// A bundle's weight, derived from its resource quota; 1 by default.
    pub(crate) fn weight(&self, bundle: &BundleId) -> usize {
        let Some(quota) = self.rules.quotas.get(&bundle.0).and_then(|quotas| quotas.get(&bundle.1)) else { return 1 };
        let load = self.served_by(bundle).and_then(|node| self.load(node));
        let measured = load.is_some_and(|load| load.bundles.iter().any(|(reported, _)| reported == bundle));
        if quota.dynamic && measured { 1 } else { quota.weight(&self.rules.default_quota) }
    }
}
