//! Options of runs with separate storage nodes and brokers.

use super::{Options, Pins, Scale, Workload};
use crate::clocks::Clocks;
use base::NodeId;
use membership::NodeRole;

/// The first nodes of each region; the others are brokers.
const STORAGE_NODES: u64 = 3;
const BROKERS: u64 = 2;

impl Options {
    /// The options of a seed for each workload in turn, a mix of them, and the basic kinds of run with several nodes.
    pub fn of_roles_seed(seed: u64, pins: &Pins) -> Self {
        let pins = Pins { nodes: Some(STORAGE_NODES), ..pins.clone() };
        let turn = usize::try_from(seed).unwrap_or(0) % (Workload::ALL.len() + 3);
        let base = match turn.checked_sub(Workload::ALL.len()) {
            None => Self::compose(vec![Workload::ALL[turn]], seed, &pins),
            Some(0) => Self::of_mixed_seed(seed, &pins),
            Some(1) => Self::of_cluster_seed(seed),
            Some(_) => Self::of_takeover_seed(seed),
        };
        base.with_roles()
    }

    /// Makes the three nodes of each region storage nodes, and adds brokers. Other shapes are unchanged.
    pub fn with_roles(self) -> Self {
        if self.nodes != STORAGE_NODES || self.nodes_in(0) != STORAGE_NODES {
            return self;
        }
        let nodes = STORAGE_NODES + BROKERS;
        let hosts = (0..self.sites()).flat_map(|_| 0..nodes).count();
        let clocks: Vec<Clocks> = self.clocks.iter().copied().cycle().take(hosts).collect();
        let scale = self.scale.map(|scale| Scale { first_region_nodes: nodes, has_rollbacks: false, ..scale });
        Self { has_roles: true, nodes, clocks, scale, ..self }
    }

    pub(super) fn bookies_in(&self, region: usize) -> u64 {
        if self.has_roles { STORAGE_NODES } else { self.nodes_in(region) }
    }

    pub(crate) fn role_of(&self, node: NodeId) -> NodeRole {
        match node.node().0 {
            _ if !self.has_roles => NodeRole::All,
            ..=STORAGE_NODES => NodeRole::Storage,
            _ => NodeRole::Broker,
        }
    }
}
