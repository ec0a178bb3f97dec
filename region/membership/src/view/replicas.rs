//! Replica placement: zones and preferred bookie groups.
//!
//! A bookie affinity is only a preference. If its groups have too few bookies, other bookies take replicas: it never causes
//! under-replication.
//!
//! **Out of scope**  Choosing the ensemble (`ledger::Placement`).

use super::View;
use base::{NamespaceName, NodeId};
use ledger::Zones;
use tenancy::BookieAffinity;

const PRIMARY: u8 = 2;
const SECONDARY: u8 = 1;

impl View {
    /// The zone of each node that has a rack or declares a zone.
    pub fn zones(&self) -> impl Iterator<Item = (NodeId, String)> {
        self.rules.placements.iter().filter_map(|(node, site)| Some((*node, site.zone.clone()?)))
    }

    /// The zones with the bookies that a namespace prefers; `None` when it prefers none.
    pub fn zones_of(&self, namespace: &NamespaceName) -> Option<Zones> {
        self.rules.affinities.get(namespace).map(|affinity| self.ranked_zones(affinity))
    }

    /// The zones for new replicas of a ledger on these bookies. A ledger does not record its namespace, so one that lies within
    /// the groups of an affinity stays within them.
    pub(crate) fn zones_for_repair(&self, bookies: impl IntoIterator<Item = NodeId>) -> Zones {
        let known: Vec<NodeId> = bookies.into_iter().filter(|node| self.node(*node).is_some()).collect();
        let fit = |affinity: &BookieAffinity| -> Option<usize> {
            known.iter().map(|node| self.rank(affinity, *node).map(usize::from)).sum()
        };
        let fitting = self.rules.affinities.values().filter_map(|affinity| Some((fit(affinity)?, affinity)));
        let best = fitting.max_by_key(|(fit, _)| *fit);
        best.map_or_else(|| self.zones().collect(), |(_, affinity)| self.ranked_zones(affinity))
    }

    fn ranked_zones(&self, affinity: &BookieAffinity) -> Zones {
        let ranks = self.nodes.keys().filter_map(|node| Some((*node, self.rank(affinity, *node)?)));
        self.zones().collect::<Zones>().ranked(ranks)
    }

    fn rank(&self, affinity: &BookieAffinity, node: NodeId) -> Option<u8> {
        let group = self.rules.placements.get(&node)?.bookie_group.as_deref()?;
        let names = |list: &Option<String>| list.iter().flat_map(|list| list.split(',')).any(|one| one.trim() == group);
        if names(&affinity.bookkeeper_affinity_group_primary) {
            return Some(PRIMARY);
        }
        names(&affinity.bookkeeper_affinity_group_secondary).then_some(SECONDARY)
    }
}
