//! Selects the namespaces of a round of announcements, so that unchanged ones cost almost nothing.
//!
//! **Invariants**
//! - I1  an inventory is announced in the first round after it may have changed, and the other regions reply in their next one.
//! - I2  every inventory is announced in turn, [`UNCHANGED_PER_ROUND`] per round, which repairs whatever I1 has missed.

use base::{NamespaceName, NodeId, Now};
use context::BrokerContext;
use parity::RegionInventory;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::BrokerDefaults;

const UNCHANGED_PER_ROUND: usize = 100;

/// What the inventories of all namespaces depend on.
#[derive(Debug, PartialEq)]
struct RegionState {
    inventory: RegionInventory,
    defaults: BrokerDefaults,
    /// With their incarnations: a node that has started has no inventories of other regions.
    nodes: Vec<(NodeId, u64)>,
    is_gateway: bool,
}

/// Why a namespace is announced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The other regions must reply.
    Changed,
    Unchanged,
}

#[derive(Debug, Default)]
pub(super) struct Selection {
    region: Option<RegionState>,
    /// Of the last announcements.
    stamps: BTreeMap<NamespaceName, u64>,
    requested: BTreeSet<NamespaceName>,
    round: usize,
    /// The rounds of one turn, and the namespaces that this round has passed.
    rounds: usize,
    passed: usize,
}

impl Selection {
    pub(super) fn begin_round(&mut self, now: Now, core: &BrokerContext) {
        let nodes = core.cluster.view().into_iter().flat_map(|view| view.nodes());
        let state = RegionState {
            inventory: RegionInventory { taken_at: 0, connected: [].into(), ..core.region_inventory(now) },
            defaults: core.directory.defaults().clone(),
            nodes: nodes.map(|(node, record, _)| (node, record.incarnation)).collect(),
            is_gateway: core.is_gateway,
        };
        if self.region.as_ref() != Some(&state) {
            self.forget();
            self.region = Some(state);
        }
        let count = core.directory.primaries(None).count();
        if self.stamps.len() > count {
            self.stamps.retain(|namespace, _| core.directory.primary(namespace).is_some());
            self.requested.retain(|namespace| self.stamps.contains_key(namespace));
        }
        self.round += 1;
        self.rounds = count.div_ceil(UNCHANGED_PER_ROUND).max(1);
        self.passed = 0;
    }

    /// The rounds after which an unchanged inventory is repeated.
    pub(super) fn rounds(&self) -> u32 {
        u32::try_from(self.rounds).unwrap_or(u32::MAX)
    }

    /// All namespaces count as changed.
    pub(super) fn forget(&mut self) {
        self.stamps.clear();
        self.requested.clear();
    }

    pub(super) fn request(&mut self, namespace: NamespaceName) {
        if self.stamps.contains_key(&namespace) {
            self.requested.insert(namespace);
        }
    }

    /// Called for each namespace of a round, in order. One that `differs` from another region's is announced in every round.
    pub(super) fn select(&mut self, namespace: &NamespaceName, differs: bool, core: &BrokerContext) -> Option<Reason> {
        self.passed += 1;
        let stamp = core.inventory_stamp(namespace);
        let is_requested = self.requested.remove(namespace);
        if differs || self.stamps.get(namespace) != Some(&stamp) {
            self.stamps.insert(namespace.clone(), stamp);
            return Some(Reason::Changed); // I1
        }
        (is_requested || (self.passed + self.round).is_multiple_of(self.rounds)).then_some(Reason::Unchanged) // I2
    }
}
