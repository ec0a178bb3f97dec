//! Bundle placement: the node selection shared by assignments, handovers, splits and load balancing.
//!
//! Filters in order: nodes that isolation allows; nodes with the keys and the object store; nodes with disk space; nodes furthest
//! from the other namespaces of the anti-affinity group, by failure domain and then by node; the least loaded. A namespace in a group stays within its share of
//! domains and nodes, so that later namespaces find theirs free.
//!
//! Moving a misplaced bundle leaves it beside fewer bundles of the group's other namespaces, or as many and more of its own
//! namespace, so such moves terminate.
//!
//! **Out of scope**  When a bundle moves (`balance`, `controller`).

use super::rules::Group;
use super::{BundleId, View};
use base::{NamespaceName, NodeId};
use std::collections::{BTreeMap, BTreeSet};

type Counts = BTreeMap<NodeId, usize>;

/// Bundle counts per node, computed once for many placements.
#[derive(Debug)]
pub(crate) struct Chooser<'a> {
    view: &'a View,
    /// Weighted bundle count of each shard of the open nodes.
    weights: Counts,
    /// Bundle counts of each namespace that is in an anti-affinity group.
    own: BTreeMap<&'a NamespaceName, Counts>,
    /// Bundle counts of each anti-affinity group.
    groups: BTreeMap<&'a Group, Counts>,
}

impl<'a> Chooser<'a> {
    pub(crate) fn new(view: &'a View) -> Self {
        let weights = view.open_brokers().flat_map(|node| view.shards_of(node)).map(|shard| (shard, 0)).collect();
        let mut chooser = Self { view, weights, own: BTreeMap::new(), groups: BTreeMap::new() };
        for (bundle, record) in view.bundles() {
            if view.alive(record.node).is_some_and(|(incarnation, _)| incarnation == record.incarnation) {
                chooser.add(bundle, record.node);
            }
        }
        chooser
    }

    /// Counts a bundle on a node.
    pub(crate) fn add(&mut self, bundle: &BundleId, node: NodeId) {
        self.count(bundle, node, usize::saturating_add);
    }

    /// Stops counting a bundle on a node.
    pub(crate) fn remove(&mut self, bundle: &BundleId, node: NodeId) {
        self.count(bundle, node, usize::saturating_sub);
    }

    fn count(&mut self, bundle: &BundleId, node: NodeId, by: fn(usize, usize) -> usize) {
        let Some(weight) = self.weights.get_mut(&node) else { return };
        *weight = by(*weight, self.view.weight(bundle));
        let Some((namespace, group)) = self.view.rules.groups.get_key_value(&bundle.0) else { return };
        for counts in [self.own.entry(namespace).or_default(), self.groups.entry(group).or_default()] {
            let count = counts.entry(node.node()).or_default();
            *count = by(*count, 1);
        }
    }

    /// The weighted bundle count of a node.
    pub(crate) fn weight_of(&self, node: NodeId) -> usize {
        self.weights.get(&node).copied().unwrap_or(0)
    }

    /// The best node for a not yet counted bundle of this namespace.
    pub(crate) fn choose(&self, namespace: &NamespaceName) -> Option<NodeId> {
        self.least_loaded(self.candidates(namespace, None))
    }

    pub(crate) fn least_loaded(&self, nodes: Vec<NodeId>) -> Option<NodeId> {
        self.view.least_loaded(nodes.into_iter().map(|node| (node, self.weight_of(node))))
    }

    /// The shards that the rules rank best for a bundle of this namespace; `from` is where it is counted now.
    pub(crate) fn candidates(&self, namespace: &NamespaceName, from: Option<NodeId>) -> Vec<NodeId> {
        let nodes = self.best_nodes(namespace, from.map(NodeId::node));
        nodes.into_iter().flat_map(|node| self.view.shards.owners(node)).collect()
    }

    fn best_nodes(&self, namespace: &NamespaceName, from: Option<NodeId>) -> Vec<NodeId> {
        let mut nodes = self.view.allowed(namespace);
        let rules = &self.view.rules;
        keep_least(&mut nodes, |node| self.view.is_unfit_to_serve(node));
        keep_least(&mut nodes, |node| self.view.is_full(node));
        let Some(group) = rules.groups.get(namespace) else { return nodes };
        let at = |counts: Option<&Counts>, node| counts.and_then(|counts| counts.get(&node)).copied().unwrap_or(0);
        let colocated = |node: &NodeId| {
            let all = at(self.groups.get(group), *node);
            let own = at(self.own.get(namespace), *node);
            let others = all.saturating_sub(own);
            let own = own.saturating_sub(usize::from(from == Some(*node)));
            (*node, Colocated { others, own })
        };
        let colocated: Vec<(NodeId, Colocated)> =
            self.weights.keys().filter(|id| id.shard_index() == 0).map(colocated).collect();
        let members = rules.members.get(group).map_or(1, BTreeSet::len);
        let by_domain =
            crowding(&nodes, &colocated, members, |node| rules.placements.get(&node).map(|site| &site.domain));
        let by_node = crowding(&nodes, &colocated, members, |node| node);
        keep_least(&mut nodes, |node| (by_domain.get(&node), by_node.get(&node)));
        nodes
    }
}

/// Bundles in one domain or node: of the group's other namespaces, and of the namespace itself.
#[derive(Clone, Copy, Debug, Default)]
struct Colocated {
    others: usize,
    own: usize,
}

/// For each node: the bundles of other namespaces in its location, and whether the location is outside the namespace's share,
/// i.e. enough other locations hold more of its bundles.
fn crowding<P: Ord>(
    nodes: &[NodeId],
    colocated: &[(NodeId, Colocated)],
    members: usize,
    location_of: impl Fn(NodeId) -> P,
) -> BTreeMap<NodeId, (usize, bool)> {
    let mut locations: BTreeMap<P, Colocated> =
        nodes.iter().map(|node| (location_of(*node), Colocated::default())).collect();
    for (node, there) in colocated {
        if let Some(sum) = locations.get_mut(&location_of(*node)) {
            sum.others += there.others;
            sum.own += there.own;
        }
    }
    let share = (locations.len() / members.max(1)).max(1);
    let of = |node: &NodeId| {
        let here = locations.get(&location_of(*node))?;
        Some((*node, (here.others, locations.values().filter(|other| other.own > here.own).count() >= share)))
    };
    nodes.iter().filter_map(of).collect()
}

fn keep_least<K: Ord>(nodes: &mut Vec<NodeId>, key: impl Fn(NodeId) -> K) {
    let least = nodes.iter().map(|node| key(*node)).min();
    nodes.retain(|node| Some(key(*node)) == least);
}
