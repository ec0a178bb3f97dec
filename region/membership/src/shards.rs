//! The broker shards of a region's nodes, derived from the node records (ADR 0035).
//!
//! **Invariants**
//! - I1  shards other than 0 are active only while every node knows shards: an older node takes their bundles for unowned.
//!
//! **Tests**  `view/shard_tests.rs`.

use crate::NodeRecord;
use base::{NodeId, SHARDS_MAX};
use std::collections::BTreeMap;

/// The data format that introduces shards.
const SHARDS_FORMAT: u32 = 10;
/// From this many shards on, shard 0 gets no bundles: it runs the bookie, for which all the others wait.
const DEDICATED_FROM: usize = 4;
/// Enough for the balancer to even out the load.
const BUNDLES_PER_SHARD: usize = 4;

/// The index of the first shard that gets bundles.
fn first_owner(shards: usize) -> usize {
    usize::from(shards >= DEDICATED_FROM)
}

/// The number of bundles of a new namespace on a node with this many shards.
pub fn default_bundles(configured: u32, shards: usize) -> u32 {
    let wanted = if shards > 1 { (shards - first_owner(shards)) * BUNDLES_PER_SHARD } else { 0 };
    configured.max(u32::try_from(wanted).unwrap_or(0))
}

/// For each node with several active shards, their records: that of the node with the shard's addresses.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveShards(BTreeMap<NodeId, Vec<NodeRecord>>);

impl ActiveShards {
    pub(crate) fn of(nodes: &[(NodeId, &NodeRecord)]) -> Self {
        // A node that is still joining has not recorded its version, and serves nothing.
        if nodes.iter().any(|(_, record)| record.incarnation > 0 && record.newest_format < Some(SHARDS_FORMAT)) {
            return Self::default(); // I1
        }
        let sharded = nodes.iter().filter(|(_, record)| record.shards.len() > 1).map(|&(node, record)| {
            let common = NodeRecord { shards: Vec::new(), ..record.clone() };
            (node, record.shards.iter().take(SHARDS_MAX).map(|shard| common.clone().with_addresses(shard)).collect())
        });
        Self(sharded.collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn record(&self, shard: NodeId) -> Option<&NodeRecord> {
        self.0.get(&shard.node())?.get(shard.shard_index())
    }

    pub(crate) fn count(&self, node: NodeId) -> usize {
        self.0.get(&node).map_or(1, Vec::len)
    }

    /// The shards of a node that get bundles.
    pub(crate) fn owners(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let count = self.count(node);
        (first_owner(count)..count).map(move |index| node.shard(index))
    }
}
